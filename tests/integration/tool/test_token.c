/* SPDX-License-Identifier: MIT */
/* test_token.c - `redlatch lock`, `extend` and `unlock`: a lock that scripts pass from one process to the next by its token. */
#include "tool.h"

#include <sys/stat.h>

static char directory[64], file[96];

static void by_the_environment(void **state)
{
    (void)state;
    ts_equal(run_tool("lock", "token"), 64); /* without a time it would be lost unseen */
    output_of((const char *[]){TOOL, "lock", "-t", "30s", "token", NULL});
    ts_equal(output_end, 0);
    output[strcspn(output, "\n")] = '\0';
    ts_between(ts_pttl(server, "rl:token"), 20000, 30000);
    ts_equal(run_tool("lock", "-n", "-t", "30s", "token"), 75);
    ts_equal(run_tool("unlock", "token"), 64); /* no token */
    setenv("REDLATCH_TOKEN", output, 1);
    ts_equal(run_tool("extend", "-t", "90s", "--max-ttl", "90s", "token"), 0);
    ts_between(ts_pttl(server, "rl:token"), 80000, 90000);
    ts_equal(run_tool("unlock", "token"), 0);
    ts_check(!ts_exists(server, "rl:token"), "not released");
    ts_equal(run_tool("unlock", "token"), 79);
    ts_equal(run_tool("extend", "-t", "90s", "--max-ttl", "90s", "token"), 79);
    unsetenv("REDLATCH_TOKEN");
}

/* Case X18 */
static void by_a_file(void **state)
{
    (void)state;
    struct stat info;
    ts_equal(run_tool("lock", "-t", "30s", "--fence", "quorum", "--token-file", file, "token"), 0);
    ts_equal(stat(file, &info), 0);
    ts_equal(info.st_mode & 0777, 0600);
    ts_equal(run_tool("extend", "-t", "90s", "--max-ttl", "90s", "--token-file", file, "token"), 0);
    ts_equal(run_tool("unlock", "--token-file", file, "token"), 0);
    ts_check(!ts_exists(server, "rl:token"), "not released");
    ts_equal(run_tool("lock", "-t", "30s", "--token-file", "/no/such/directory/file", "token"), 71);
    ts_check(!ts_exists(server, "rl:token"), "a lock whose token nobody has is kept");
}

/* Only a regular file is replaced. The link stands for /dev/stdout when that leads to a file. */
static void by_a_pipe_or_a_link_to_the_output(void **state)
{
    static const char script[] = "cd \"$1\" && mkfifo pipe && ln -s out link && exec 3<>pipe || exit\n"
                                 "\"$0\" lock -t 30s --token-file pipe token && test -p pipe || exit\n"
                                 "read -r line <&3; REDLATCH_TOKEN=$line \"$0\" unlock token || exit\n"
                                 "\"$0\" lock -t 30s --token-file link token >out && test -L link || exit\n"
                                 "\"$0\" unlock --token-file out token";
    (void)state;
    output_of((const char *[]){"sh", "-c", script, TOOL, directory, NULL});
    ts_del(server, "rl:token");
    ts_check(output_end == 0, "status %d: %s", output_end, output);
}

static void a_token_that_cannot_be_written_is_released(void **state)
{
    static const char *const cases[][2] = {
        {"mkfifo gone; exec 3<>gone 4>gone 3<&-; exec \"$0\" lock -t 10m --max-ttl 10m token >&4", "stdout: Broken pipe"},
        {"ulimit -f 0; exec \"$0\" lock -t 10m --max-ttl 10m --token-file large token", "large: File too large"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        output_of((const char *[]){"sh", "-c", "cd \"$1\" && eval \"$2\"", TOOL, directory, cases[i][0], NULL});
        ts_check(!ts_del(server, "rl:token"), "the lock stays closed after: %s", cases[i][0]);
        ts_check(output_end == 71 && strstr(output, cases[i][1]), "status %d: %s", output_end, output);
    }
}

static void a_long_ttl_is_refused_with_advice(void **state)
{
    (void)state;
    for (int extends = 0; extends < 2; extends++) {
        output_of((const char *[]){TOOL, extends ? "extend" : "lock", "-t", "31s", "--token-file", file, "token", NULL});
        const char *renewal = strstr(output, "renew a lease, so use --ttl 30s or less");
        ts_check(output_end == 64 && renewal && strstr(renewal, "raise --max-ttl in every client"), "%d: %s", output_end, output);
        ts_equal(run_tool(extends ? "unlock" : "lock", "--token-file", file, "token", extends ? NULL : "-t30s"), 0);
    }
}

/* Case X17 */
static void a_stale_token(void **state)
{
    (void)state;
    ts_equal(run_tool("lock", "-t", "30s", "--token-file", file, "token"), 0);
    ts_set_px(server, "rl:token", "0123456789abcdef0123456789abcdef:another", 0);
    ts_equal(run_tool("unlock", "--token-file", file, "token"), 79);
    ts_equal(run_tool("extend", "-t", "90s", "--max-ttl", "90s", "--token-file", file, "token"), 79);
    ts_check(ts_exists(server, "rl:token"), "another's lock was released");
    ts_del(server, "rl:token");
}

static void ends_while_it_waits(void **state)
{
    (void)state;
    ts_set_px(server, "rl:token", "0123456789abcdef0123456789abcdef:another", 0);
    struct tool tool = start("lock", "-t", "30s", "token");
    int64_t end = ts_mono_ms() + SOON;
    while (!ts_exists(server, "{rl:token}:queue") && !ts_is_past(end))
        ts_sleep_ms(2);
    kill(tool.child.pid, SIGTERM);
    ts_equal(end_of(&tool), -SIGTERM);
    ts_check(!ts_exists(server, "{rl:token}:queue"), "its place in the queue is left");
    ts_del(server, "rl:token");
}

static int start_with_file(void **state)
{
    ts_make_dir(directory, sizeof directory);
    snprintf(file, sizeof file, "%s/token", directory);
    return start_server(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {ts_test(by_the_environment),
                                       ts_test(by_a_file),
                                       ts_test(a_stale_token),
                                       ts_test(by_a_pipe_or_a_link_to_the_output),
                                       ts_test(ends_while_it_waits),
                                       ts_test(a_long_ttl_is_refused_with_advice),
                                       ts_test(a_token_that_cannot_be_written_is_released)};
    ts_need_server();
    return ts_run_group("token", tests, sizeof tests / sizeof *tests, start_with_file, stop_server);
}
