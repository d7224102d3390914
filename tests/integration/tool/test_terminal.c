/* SPDX-License-Identifier: MIT */
/* test_terminal.c - what a person sees: the tool runs on a pseudo-terminal of 80 by 24, whose screen is kept here. */
#define MAX_TTL "1h"
#include "deployment.h"
#include "proxy.h"
#include "tool.h"

#include <termios.h>

#define TOKEN "0123456789abcdef0123456789abcdef"
#define HOSTILE "a\x1b[2J\x1b]0;x\a\r\n"
#define HOSTILE_SHOWN "a\\x1b[2J\\x1b]0;x\\x07\\x0d\\x0a"

/* ---- The terminal ---- */

enum { COLUMNS = 80, LINES = 24, HISTORY = 200 };

/* It knows only the sequences that the tool means to send. Any other, or a line that is too long, fails the test. */
static struct terminal {
    struct tool tool;
    char rows[HISTORY][COLUMNS + 1], text[HISTORY * (COLUMNS + 1) + 1], sequence[16];
    size_t row, column;
    bool alternate, cursor_hidden;
} terminal;

static void on_sequence(void)
{
    const char *sequence = terminal.sequence + 1;

    if (!strcmp(sequence, "[K")) {
        terminal.rows[terminal.row][terminal.column] = '\0';
    } else if (!strcmp(sequence, "[H")) {
        terminal.row = terminal.column = 0;
    } else if (!strcmp(sequence, "[?25l") || !strcmp(sequence, "[?25h")) {
        terminal.cursor_hidden = strchr(sequence, 'l');
    } else {
        ts_check(!strcmp(sequence, "[?1049h") || !strcmp(sequence, "[?1049l"), "it has sent ESC %s", sequence);
        terminal.alternate = strchr(sequence, 'h');
        memset(terminal.rows, 0, sizeof terminal.rows);
        terminal.row = terminal.column = 0;
    }
    memset(terminal.sequence, 0, sizeof terminal.sequence);
}

static void on_byte(char byte)
{
    size_t pending = strlen(terminal.sequence);
    char *row = terminal.rows[terminal.row];

    if (pending || byte == '\x1b') {
        ts_check(pending < sizeof terminal.sequence - 1, "it has sent ESC %s", terminal.sequence + 1);
        terminal.sequence[pending] = byte;
        if (pending > 1 && byte >= '@')
            on_sequence();
    } else if (byte == '\r') {
        terminal.column = 0;
    } else if (byte == '\n') {
        ts_check(++terminal.row < (terminal.alternate ? LINES : HISTORY), "too many lines");
    } else {
        ts_check(byte >= ' ' && byte <= '~' && terminal.column < COLUMNS, "byte %d after: %s", byte, row);
        if (!row[terminal.column])
            row[terminal.column + 1] = '\0';
        row[terminal.column++] = byte;
    }
}

/* Returns false once the tool has closed the terminal. */
static bool read_screen(void)
{
    char bytes[4096], *end = terminal.text;
    ssize_t count = 0;

    if (poll(&(struct pollfd){terminal.tool.child.in, POLLIN, 0}, 1, 100) > 0 &&
        (count = read(terminal.tool.child.in, bytes, sizeof bytes)) <= 0)
        return false;
    for (ssize_t i = 0; i < count; i++)
        on_byte(bytes[i]);
    for (size_t i = 0; i < HISTORY; i++)
        end = stpcpy(stpcpy(end, terminal.rows[i]), "\n");
    while (end > terminal.text && end[-1] == '\n')
        *--end = '\0';
    return true;
}

#define open_terminal(...) open_terminal_with((const char *[]){__VA_ARGS__, NULL})
static void open_terminal_with(const char **arguments)
{
    memset(&terminal, 0, sizeof terminal);
    terminal.tool = start_on_terminal_with(arguments);
}

static void await_screen(const char *text, bool present)
{
    for (int64_t end = ts_mono_ms() + (int64_t)SOON * ts_slowness(); !strstr(terminal.text, text) == present;)
        ts_check(read_screen() && !ts_is_past(end), "%s \"%s\" in:\n%s", present ? "no" : "still", text, terminal.text);
}

static void sees(const char *text)
{
    await_screen(text, true);
}

/* Returns as end_of, and checks that the terminal is as it was. */
static int close_terminal(void)
{
    struct termios modes;

    for (int64_t end = ts_mono_ms() + (int64_t)SOON * ts_slowness(); read_screen();)
        ts_check(!ts_is_past(end), "it does not end:\n%s", terminal.text);
    ts_equal(tcgetattr(terminal.tool.child.in, &modes), 0);
    ts_check((modes.c_lflag & ECHO) && (modes.c_lflag & ICANON) && !terminal.alternate && !terminal.cursor_hidden, "not restored");
    return end_of(&terminal.tool);
}

static void type(const char *keys)
{
    ts_equal(write(terminal.tool.child.in, keys, strlen(keys)), strlen(keys));
}

static void hold(const char *key)
{
    ts_set_px(server, key, TOKEN ":web-3:812", 600000);
}

/* A server that has granted a lock and was then restarted. */
static ts_server *server_in_grace(void)
{
    ts_server *own = ts_server_start(NULL);

    ts_equal(run_tool("run", "--urls", ts_server_url(own), "first", "true"), 0);
    ts_save(own);
    ts_server_restart(own);
    return own;
}

/* ---- Tables and findings ---- */

static void tables_fit(void **state)
{
    static const char name[] = "monthly invoices of all customers in the northern region, second attempt of the night " HOSTILE;
    (void)state;

    ts_vouch(server, "fit:");
    ts_vouch(server, "none:");
    ts_equal(run_tool("lock", "--prefix", "fit:", "-t", "1h", "--fence", "quorum", "--label", "worker-7.eu-west.example.com:81234",
                      name),
             0);
    open_terminal(TOOL, "status", "--prefix", "fit:", "--all");
    ts_equal(close_terminal(), 0);
    sees("EXPIRES  WAITING\nmonthly invoices of all  ");
    sees("\ncustomers in the northern");
    sees("\\x1b[2J");
    open_terminal(TOOL, "status", "--prefix", "fit:", name);
    ts_equal(close_terminal(), 0);
    sees("at the latest, unless it is renewed");
    open_terminal(TOOL, "run", "-n", "-t", "1h", "--prefix", "fit:", name, "true");
    ts_equal(close_terminal(), 75);
    sees("renewed)");
    open_terminal(TOOL, "status", "--prefix", "none:", "--all");
    ts_equal(close_terminal(), 1);
    ts_check(!strcmp(terminal.text, "No lock is held."), "%s", terminal.text);
}

static void squeeze(char *text)
{
    char *to = text;

    for (const char *from = text; *from; from++)
        if (!strchr(" \n", *from) || (from[1] && !strchr(" \n", from[1])))
            *to++ = (char)(*from == '\n' ? ' ' : *from);
    *to = '\0';
}

/* A terminal gets the same words as a pipe, whose lines stay whole. */
static void findings_and_help_break_between_words(void **state)
{
    static const char *const commands[] = {
        "doctor --samples 1 --urls unix:///no/such/socket,unix:///nor/is/there/this/other/socket",
        "help",
        "help run",
        "help status",
        "help handover",
        "help wait",
        "help elect"};
    (void)state;

    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        output_of((const char *[]){"sh", "-c", "exec \"$0\" $1", TOOL, commands[i], NULL});
        open_terminal("sh", "-c", "exec \"$0\" $1", TOOL, commands[i]);
        ts_equal(close_terminal(), output_end);
        ts_check(i > 0 || strcspn(output, "\n") > COLUMNS, "%s", output);
        squeeze(output);
        squeeze(terminal.text);
        ts_check(!strcmp(output, terminal.text), "%s\ninstead of\n%s", terminal.text, output);
    }
}

/* ---- Grace periods ---- */

/* Moves the start of the server's grace period into the past. */
static void backdate(ts_server *own, int hours)
{
    char key[64], older[300];

    snprintf(key, sizeof key, "%s", ts_ok(own, "KEYS rl:redlatch-trust*"));
    char *canary = ts_get(own, key);
    ts_check(canary, "no canary");
    char *born = strrchr(canary, ':') + 1;

    snprintf(older, sizeof older, "%.*s%lld", (int)(born - canary), canary, strtoll(born, NULL, 10) - hours * 3600000LL);
    ts_set_px(own, key, older, 0);
    free(canary);
}

/* Returns a server whose grace period began so many hours ago. */
static ts_server *server_restarted(int hours_ago)
{
    ts_server *own = server_in_grace();

    ts_equal(run_tool("run", "--urls", ts_server_url(own), "-n", "first", "true"), 75);
    backdate(own, hours_ago);
    return own;
}

static void a_grace_period_is_reported_until_its_end(void **state)
{
    static const struct {
        const char *max_ttl;
        int hours_ago;
        bool reported;
    } rows[] = {{"--max-ttl=24h", 25, false}, {"--max-ttl=48h", 25, true}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        ts_server *own = server_restarted(rows[i].hours_ago);
        const char *url = ts_server_url(own);

        open_terminal(TOOL, "status", "--urls", url, rows[i].max_ttl, "job");
        ts_equal(close_terminal(), rows[i].reported ? 75 : 1);
        ts_check((strstr(terminal.text, "job   free\n") == NULL) == rows[i].reported, "%s", terminal.text);
        ts_check((strstr(terminal.text, "lost data") != NULL) == rows[i].reported, "%s", terminal.text);
        output_of((const char *[]){TOOL, "status", "--urls", url, rows[i].max_ttl, "job", NULL});
        ts_check((strstr(output, "job   in a grace period: a forgotten holder may still be working") != NULL) == rows[i].reported,
                 "%s", output);
        output_of((const char *[]){TOOL, "doctor", "--urls", url, rows[i].max_ttl, "--samples=1", NULL});
        ts_check((strstr(output, "is new or has lost") != NULL) == rows[i].reported, "%s", output);
        ts_server_stop(own);
    }
}

static void a_grace_period_comes_first(void **state)
{
    ts_server *own = server_in_grace();
    const char *url = ts_server_url(own);
    (void)state;

    ts_set_px(own, "rl:kept", TOKEN ":web-3:812", 600000);
    open_terminal(TOOL, "status", "--urls", url, "--all");
    ts_equal(close_terminal(), 0);
    ts_check(strstr(terminal.text, "Grace period on 1 of 1 server: requests wait") == terminal.text, "%s", terminal.text);
    sees("is new or has lost data");
    sees("\n\nNAME  STATE");
    output_of((const char *[]){"sh", "-c", "\"$0\" status --urls $1 --all 2>&1 >/dev/null", TOOL, url, NULL});
    ts_check(strstr(output, "redlatch: grace period on 1 of 1") == output && strstr(output, "is new or has lost"), "%s", output);
    output_of((const char *[]){"sh", "-c", "\"$0\" status --urls $1 --all 2>/dev/null", TOOL, url, NULL});
    ts_check(strstr(output, "kept   held by") == output && !strstr(output, "grace"), "%s", output);
    says("", "status", "--urls", url, "--all", "-q");

    open_terminal(TOOL, "run", "--urls", url, "-n", "-t", "1h", "job", "true");
    ts_equal(close_terminal(), 75);
    sees("left)\nredlatch: hint: this precaution");
    open_terminal(TOOL, "lock", "--urls", url, "--max-ttl", "25m", "-t", "25m", "job");
    sees("waiting for job, in a grace period: a server is new");
    sees("for job: a grace period ends in 2");
    kill(terminal.tool.child.pid, SIGTERM);
    ts_equal(close_terminal(), -SIGTERM);

    open_terminal(TOOL, "status", "--urls", url, "--watch");
    sees("Grace period on 1 of 1 server");
    ts_server_kill(own);
    sees("0 of 1 server up");
    sees("some may be missing");
    type("q");
    ts_equal(close_terminal(), 0);
    ts_server_stop(own);
}

/* A flat denial would invite vouching. */
static void an_empty_list_allows_for_forgotten_locks(void **state)
{
    ts_server *own = server_in_grace();
    const char *url = ts_server_url(own), *patterns[] = {NULL, "job*"};
    (void)state;

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        open_terminal(TOOL, "status", "--urls", url, "--all", patterns[i]);
        ts_equal(close_terminal(), 75);
        ts_check(!strcmp(strrchr(terminal.text, '\n'), "\nNo lock was found, but the servers may have forgotten one."), "%s",
                 terminal.text);
    }
    output_of((const char *[]){"sh", "-c", "\"$0\" status --urls $1 --all 2>/dev/null", TOOL, url, NULL});
    ts_check(output_end == 75 && !*output, "the piped form has changed: %s", output);
    ts_server_stop(own);
}

/* The connections stay open throughout, so the tool meets no new handshake by itself. */
static void watch_notices_the_end_of_a_grace_period(void **state)
{
    ts_server *own = server_in_grace();
    (void)state;

    open_terminal(TOOL, "status", "--urls", ts_server_url(own), "--watch", "none*");
    sees("Grace period on 1 of 1 server");
    ts_equal(run_with((const char *[]){TOOL, "trust", "--urls", ts_server_url(own), "--vouch", "--yes", NULL}), 0);
    sees("q quits\n\n0 locks");
    type("q");
    ts_equal(close_terminal(), 0);
    ts_server_stop(own);
}

static void a_grace_period_is_found_on_any_shard(void **state)
{
    ts_deployment *cluster = ts_cluster_start(&(ts_deployment_options){0});
    (void)state;

    for (int i = 0; i < 3; i++) {
        char expected[40];

        ts_equal(run_tool("trust", "--urls", cluster->url, "--vouch", "--yes"), 0);
        ts_command(cluster->members[i].server, "FLUSHALL");
        open_terminal(TOOL, "status", "--urls", cluster->url, "--all");
        ts_equal(close_terminal(), 75);
        sees("Grace period on 1 of 3 servers: requests wait");
        snprintf(expected, sizeof expected, ":%d ", cluster->members[i].port);
        const char *row = strstr(terminal.text, expected);
        ts_check(row && strstr(row, "is new or has lost") && strstr(row, "is new or has lost") < strchr(row, '\n'), "%s",
                 terminal.text);
    }
    ts_deployment_stop(cluster);
}

/* Every shard has a note, since waiters cannot subscribe. In the second round, each also has an old restart. Which shard doctor
 * looks at first is chance. */
static void doctor_names_the_latest_grace_period(void **state)
{
    ts_deployment *cluster = ts_cluster_start(&(ts_deployment_options){0});
    (void)state;

    ts_equal(run_tool("trust", "--urls", cluster->url, "--vouch", "--yes"), 0);
    for (int i = 0; i < 3; i++)
        ts_ok(cluster->members[i].server, "ACL SETUSER default -subscribe");
    for (int i = 0; i < 6; i++) {
        const ts_member *shard = &cluster->members[i % 3];
        char expected[100];

        ts_flush(shard->server);
        snprintf(expected, sizeof expected, ":%d\",\"text\":\"waiters poll: no SUBSCRIBE; the server is new", shard->port);
        for (int run = 0; run < 3; run++) {
            output_of((const char *[]){TOOL, "doctor", "--urls", cluster->url, "--max-ttl=24h", "--node-timeout=10s", "--samples=1",
                                       "--json", NULL});
            ts_check(strstr(output, expected), "flush %d: %s", i, output);
        }
        backdate(shard->server, 1); /* Its grace period still runs. */
    }
    ts_deployment_stop(cluster);
}

/* ---- Waiting ---- */

static void a_wait_keeps_one_line_current(void **state)
{
    static const char *const commands[][2] = {
        {"run \"$1\" echo ran", "ran"}, {"lock -t 30s \"$1\" | wc -l", "1"}, {"wait \"$1\"", ""}};
    (void)state;

    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        char script[80], name[32], key[40];

        snprintf(script, sizeof script, "exec \"$0\" %s", commands[i][0]);
        snprintf(name, sizeof name, "%zu" HOSTILE, i);
        snprintf(key, sizeof key, "rl:%s", name);
        ts_set_px(server, key, TOKEN ":web-3:812", 300000);
        open_terminal("sh", "-c", script, TOOL, name);
        sees("redlatch: waiting ");
        sees(i < 2 ? "...: held by web-3:812, 1 waiting" : HOSTILE_SHOWN ": held by web-3:812");
        ts_check(!strstr(terminal.text, "left"), "%s", terminal.text);
        if (i == 0) {
            ts_set_px(server, key, TOKEN ":db:1", 300000);
            sees(": held by db:1, 1 waiting");
            await_screen("waiting 1s", false);
        }
        ts_equal(terminal.row, 0);
        output_of((const char *[]){TOOL, "status", name, NULL});
        strstr(output, "   id ")[strlen("   id ") + 16] = '\0';
        ts_equal(run_tool("break", "--yes", "--id", strstr(output, "   id ") + strlen("   id "), name), 0);
        ts_equal(close_terminal(), 0);
        ts_check(!strcmp(terminal.text, commands[i][1]), "%s", terminal.text);
    }
}

/* Redrawing would overwrite the shell's prompt. */
static void a_wait_in_the_background_says_one_line(void **state)
{
    (void)state;
    hold("rl:back");
    open_terminal("bash", "-mc", "\"$0\" wait back & read -r; kill %1", TOOL);
    sees("redlatch: waiting for back, held by web-3:812");
    type("\n");
    close_terminal();
    says("", "run", "-w", "1.2s", "-E", "0", "-t", "10m", "back", "true");
}

/* ---- status --watch ---- */

static void watch_follows_the_locks(void **state)
{
    (void)state;
    ts_vouch(server, "w:");
    hold("w:" HOSTILE);
    open_terminal(TOOL, "status", "--prefix", "w:", "--watch");
    sees(HOSTILE_SHOWN "  held   web-3:812");
    sees("1 of 1 server up");
    sees("\n1 lock");
    ts_del(server, "w:" HOSTILE);
    char longest[500] = "w:";
    memset(longest + 2, 'a', sizeof longest - 3);
    hold(longest);
    sees("a...");
    ts_del(server, longest);
    static const char script[] =
        "exec \"$0\" run --prefix w: $1 sh -c 'until \"$0\" status -q --prefix w: $1; do sleep 0.05; done; "
        "exec \"$0\" run --prefix w: $1 true' \"$0\" $2";
    struct tool one = start_program("sh", "-c", script, TOOL, "left", "right"),
                other = start_program("sh", "-c", script, TOOL, "right", "left");
    sees("\nright  DEADLOCK  ");
    sees(", waits for left  ");
    await_screen("\\x1b", false);
    kill(one.child.pid, SIGTERM);
    end_of(&one);
    end_of(&other);
    type("q");
    ts_equal(close_terminal(), 0);
    ts_equal(run_tool("status", "--watch"), 64);
}

static long commands_sent(ts_server *own, const char *counter)
{
    const char *at = strstr(ts_command(own, "INFO commandstats"), counter);

    return at ? strtol(at + strlen(counter), NULL, 10) : 0;
}

static void watch_is_light_and_says_what_is_missing(void **state)
{
    ts_server *own = ts_server_start(NULL);
    (void)state;

    ts_command(own, "EVAL %s 0", "for i = 1000, 1049 do redis.call('SET', 'rl:' .. i, '" TOKEN ":web', 'PX', 600000) end");
    ts_command(own, "ZADD {rl:1049}:queue 1 waiter");
    open_terminal(TOOL, "status", "--urls", ts_server_url(own), "--watch");
    sees("WAITING\n1049  held");
    sees("Showing 19 of 50 locks");
    type("q");
    ts_equal(close_terminal(), 0);

    for (int batch = 0; batch < 40; batch++)
        ts_command(own, "EVAL %s 0 %d", "for i = 1, 500 do redis.call('SET', 'rl:' .. ARGV[1] .. ':' .. i, 'x', 'PX', 600000) end",
                   batch);
    ts_command(own, "CONFIG RESETSTAT");
    int64_t since = ts_mono_ms();
    open_terminal(TOOL, "status", "--urls", ts_server_url(own), "--watch");
    sees(" or more locks");
    type("q");
    ts_equal(close_terminal(), 0);
    long refreshes = 1 + (long)(ts_mono_ms() - since) / 1000;
    ts_between(commands_sent(own, "cmdstat_scan:calls="), 1, 1000 * refreshes); /* of 10 keys each */
    ts_between(commands_sent(own, "cmdstat_evalsha:calls="), 1, 160 * refreshes);
    ts_server_stop(own);
}

static void watch_needs_no_search_for_a_name(void **state)
{
    long scans = commands_sent(server, "cmdstat_scan:calls=");
    (void)state;

    open_terminal(TOOL, "status", "--watch", "exact");
    for (int round = 0; round < 2; round++) {
        sees("\n0 locks");
        hold("rl:exact");
        sees("exact  held   web-3:812");
        sees("\n1 lock");
        ts_del(server, "rl:exact");
    }
    type("q");
    ts_equal(close_terminal(), 0);
    ts_equal(commands_sent(server, "cmdstat_scan:calls="), scans);
}

static void watch_restores_the_terminal(void **state)
{
    (void)state;
    for (int typed = 0; typed < 2; typed++) {
        open_terminal(TOOL, "status", "--watch", "none*");
        sees("0 locks");
        ts_check(terminal.alternate && terminal.cursor_hidden, "it draws on the shell's screen");
        if (typed)
            type("\x03");
        else
            kill(terminal.tool.child.pid, SIGTERM);
        ts_equal(close_terminal(), typed ? -SIGINT : -SIGTERM);
    }
    open_terminal("bash", "-mc", "\"$0\" status --watch 'none*'; echo suspended; read -r; fg >/dev/null", TOOL);
    sees("0 locks");
    type("\x1a");
    sees("suspended");
    ts_check(!terminal.alternate && !terminal.cursor_hidden, "not restored");
    type("\n");
    sees("0 locks");
    type("q");
    ts_equal(close_terminal(), 0);
}

/* Also after `bg`, which leaves it stopped again as it sets the terminal. */
static void a_suspended_watch_can_be_killed(void **state)
{
    static const char script[] = "\"$0\" status --watch 'none*'; job=$(jobs -p); stty tostop\n"
                                 "[ $1 = 0 ] || { bg; wait %1 2>/dev/null; }\n" /* bash warns if it has stopped already */
                                 "kill %1; while kill -0 $job; do sleep 0.05; done 2>/dev/null\n"
                                 "stty -a | grep -q -e -tostop || echo go''ne";
    (void)state;
    for (int background = 0; background < 2; background++) {
        open_terminal("bash", "-mc", script, TOOL, background ? "1" : "0");
        sees("0 locks");
        type("\x1a");
        sees("gone");
        ts_equal(close_terminal(), 0);
    }
}

/* With SIGHUP ignored, as under nohup, it notices by itself. SIGTERM then races with that. */
static void watch_ends_with_its_terminal(void **state)
{
    (void)state;
    for (int variant = 0; variant < 3; variant++) {
        int ends[2];

        open_terminal("sh", "-c", "[ $1 = 0 ] || trap '' HUP; exec \"$0\" status --watch 'none*'", TOOL, variant ? "1" : "0");
        sees("0 locks");
        ts_equal(pipe(ends), 0);
        dup2(ends[0], terminal.tool.child.in); /* hangs up, and leaves end_of a descriptor to close */
        close(ends[0]);
        close(ends[1]);
        if (variant == 2)
            kill(terminal.tool.child.pid, SIGTERM);
        int end = end_of(&terminal.tool);
        ts_check(end == 0 || (variant == 0 && end == -SIGHUP) || (variant == 2 && end == -SIGTERM), "variant %d: %d", variant, end);
    }
}

TOOL_MAIN(4, "terminal", ts_test(a_wait_keeps_one_line_current), ts_test(a_grace_period_comes_first),
          ts_test(watch_follows_the_locks), ts_test(watch_is_light_and_says_what_is_missing), ts_test(tables_fit),
          ts_test(findings_and_help_break_between_words), ts_test(a_wait_in_the_background_says_one_line),
          ts_test(watch_restores_the_terminal), ts_test(watch_ends_with_its_terminal), ts_test(a_suspended_watch_can_be_killed),
          ts_test(watch_notices_the_end_of_a_grace_period), ts_test(a_grace_period_is_found_on_any_shard),
          ts_test(watch_needs_no_search_for_a_name), ts_test(a_grace_period_is_reported_until_its_end),
          ts_test(doctor_names_the_latest_grace_period), ts_test(an_empty_list_allows_for_forgotten_locks))
