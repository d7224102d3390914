/* SPDX-License-Identifier: MIT */
/* test_outages.c - `wait` and `run --reenter` while the servers fail or refuse. */
#include "proxy.h"
#include "tool.h"

#define TOKEN "0123456789abcdef0123456789abcdef:web-3:812"
#define OLD_TOKEN "fedcba9876543210fedcba9876543210:db:1"

enum { RETRY_MS = 10000 };

/* Reads the rest of its output, and returns how it ended. */
static int read_to_end(struct tool *tool)
{
    for (ssize_t n; (n = read(tool->child.in, tool->text + tool->length, sizeof tool->text - 1 - tool->length)) > 0;)
        tool->length += (size_t)n;
    tool->text[tool->length] = '\0';
    return end_of(tool);
}

static int count_reports(const struct tool *tool)
{
    int count = 0;

    for (const char *at = tool->text; (at = strstr(at, ", retrying")); at++)
        count++;
    return count;
}

/* ---- wait ---------------------------------------------------------------------------------------------------------------------- */

static bool has_looked_twice(void *at)
{
    return ts_calls(at, "zcard") >= 2;
}

/* The tool has then taken the answer to one look. */
static void await_looks(ts_server *at)
{
    ts_ok(at, "CONFIG RESETSTAT");
    ts_check(ts_eventually(SOON, has_looked_twice, at), "it does not look");
}

static void await_report(struct tool *tool, const char *text)
{
    tool->text[tool->length = 0] = '\0';
    await_text(tool, text);
}

static void wait_reports_each_outage_once(void **state)
{
    ts_server *own = ts_server_start(NULL);
    ts_proxy *proxy = ts_proxy_to(own);

    (void)state;
    ts_set_px(own, "rl:job", TOKEN, 600000);
    struct tool tool = start("wait", "--node-timeout=5s", "--urls", ts_proxy_url(proxy), "job");
    for (int outage = 0; outage < 2; outage++) {
        await_looks(own);
        ts_proxy_refuse(proxy, true);
        ts_proxy_reset(proxy);
        await_report(&tool, "unavailable, retrying");
        ts_sleep_ms(outage ? 3000 : 0); /* for several further looks */
        ts_proxy_refuse(proxy, false);
    }
    ts_del(own, "rl:job");
    ts_equal(read_to_end(&tool), 0);
    ts_equal(count_reports(&tool), 1);
}

static void write_password(const char *path, const char *password)
{
    FILE *file = fopen(path, "we");

    ts_check(file && fprintf(file, "redis://app:%s@127.0.0.1:%d", password, ts_server_port(server)) > 0 && !fclose(file), "%s",
             path);
}

static void change_password(const char *password)
{
    ts_ok(server, "ACL SETUSER app on resetpass >%s ~* +@all", password);
    ts_ok(server, "CLIENT KILL USER app");
}

static void wait_gives_a_new_password_time(void **state)
{
    char path[300];

    (void)state;
    (void)snprintf(path, sizeof path, "%s/urls", ts_server_dir(server));
    ts_set_px(server, "rl:job", TOKEN, 600000);
    ts_ok(server, "ACL SETUSER app on >first ~* +@all");
    write_password(path, "wrong");
    output_of((const char *[]){TOOL, "wait", "--node-timeout=5s", "--urls-file", path, "job", NULL});
    ts_check(output_end == 77 && !strstr(output, "retrying"), "status %d: %s", output_end, output);

    write_password(path, "first");
    struct tool tool = start("wait", "--node-timeout=5s", "--urls-file", path, "job");
    await_looks(server);
    change_password("second");
    await_report(&tool, "access denied, retrying");
    write_password(path, "second");
    await_looks(server);

    int64_t refused_at = ts_mono_ms();
    change_password("third");
    await_report(&tool, "access denied, retrying");
    ts_equal(end_of(&tool), 77);
    ts_took(ts_mono_ms() - refused_at, RETRY_MS, RETRY_MS + 5000 + ts_held_up_ms());
}

/* ---- run --reenter -------------------------------------------------------------------------------------------------------------- */

/* As under a `run job` that has TOKEN. The command exits with 3. */
#define start_nested(urls, ...)                                                                                                    \
    start_program("env", "REDLATCH_HELD=01234567:7:30000", "REDLATCH_HOLDERS=c07e7fef77b67d2c:job", TOOL, "run", "--reenter",      \
                  "--trust=all", "--urls", urls, __VA_ARGS__, "-c", "job", "exit 3")

static void reentry_outlasts_a_stall(void **state)
{
    ts_server *own = ts_server_start(NULL);

    (void)state;
    ts_set_px(own, "rl:job", TOKEN, 600000);
    ts_server_pause(own);
    struct tool tool = start_nested(ts_server_url(own), "-w1m");
    await_text(&tool, "unavailable, retrying");
    ts_server_resume(own);
    ts_equal(read_to_end(&tool), 3);
    ts_equal(count_reports(&tool), 1);
}

static void expect_to_give_up(const char *option, int64_t retry_ms)
{
    int64_t began = ts_mono_ms();
    struct tool tool = start_nested("unix:///nonexistent/socket", option);

    ts_equal(read_to_end(&tool), 69);
    ts_took(ts_mono_ms() - began, retry_ms, retry_ms + 2900 + ts_held_up_ms());
    ts_check(!strstr(option, "every") || !count_reports(&tool), "cron would mail: %s", tool.text);
}

static void reentry_retries_for_as_long_as_run(void **state)
{
    (void)state;
    expect_to_give_up("-n", 0);
    expect_to_give_up("-w3s", 3000);
    expect_to_give_up("--every=20s", 5000);
    expect_to_give_up("-x", RETRY_MS);
}

/* The first server has an older holder's key, and the third, which completes the enclosing lock's majority, is silent. */
static void reentry_waits_for_the_server_that_decides(void **state)
{
    ts_servers three;

    (void)state;
    ts_servers_start(&three, 3, NULL);
    for (int i = 0; i < 3; i++)
        ts_set_px(three.at[i], "rl:job", i ? TOKEN : OLD_TOKEN, 600000);
    ts_server_pause(three.at[2]);
    struct tool tool = start_nested(three.urls, "-n");
    ts_equal(read_to_end(&tool), 69);
    tool = start_nested(three.urls, "-w1m");
    await_text(&tool, "retrying");
    ts_server_resume(three.at[2]);
    ts_equal(read_to_end(&tool), 3);
}

/* No server shows the enclosing lock, so the silent one cannot give it a majority. */
static void a_stranger_is_no_reason_to_retry(void **state)
{
    ts_servers three;

    (void)state;
    ts_servers_start(&three, 3, NULL);
    ts_set_px(three.at[0], "rl:job", OLD_TOKEN, 600000);
    ts_server_kill(three.at[2]);
    struct tool tool = start_nested(three.urls, "-n", "--node-timeout=5s");
    ts_equal(read_to_end(&tool), 75);
}

TOOL_MAIN(4, "outages", ts_test(reentry_retries_for_as_long_as_run), ts_test(wait_gives_a_new_password_time),
          ts_test(wait_reports_each_outage_once), ts_test(reentry_waits_for_the_server_that_decides),
          ts_test(a_stranger_is_no_reason_to_retry), ts_test(reentry_outlasts_a_stall))
