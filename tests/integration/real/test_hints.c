/* SPDX-License-Identifier: MIT */
/* test_hints.c - the hint for each error text of Redis 6 to 8 and Valkey. */
#include "hostile.h"
#include "real.h"

#define IN_SCRIPT_6                                                                                                                \
    "ERR Error running script (call to f_0123456789abcdef0123456789abcdef01234567): @user_script:9: @user_script: 9: "
#define PROTECTED "unning in protected mode because protected mode is enabled"

static void each_text_gets_its_hint(void **state)
{
    static const struct {
        const char *text;
        int hint;
    } cases[] = {
        {"DENIED Redis is r" PROTECTED ", no bind address was specified, no authentication password is requested to clients.",
         RL_HINT_PROTECTED_MODE},
        {"DENIED Redis is r" PROTECTED " and no password is set for the default user.", RL_HINT_PROTECTED_MODE},
        {"DENIED R" PROTECTED " and no password is set for the default user.", RL_HINT_PROTECTED_MODE},
        {"DENIED by a module", RL_HINT_NONE},
        {"ERR AUTH <password> called without any password configured for the default user.", RL_HINT_NO_PASSWORD},
        {"ERR Client sent AUTH, but no password is set", RL_HINT_NO_PASSWORD},
        {"NOAUTH Authentication required.", RL_HINT_PASSWORD},
        {"WRONGPASS invalid username-password pair or user is disabled.", RL_HINT_WRONG_PASSWORD},
        {"NOPERM this user has no permissions to access one of the keys used as arguments", RL_HINT_ACL_KEYS},
        {"NOPERM No permissions to access a key", RL_HINT_ACL_KEYS},
        {"NOPERM User app has no permissions to access the 'rl:job' key", RL_HINT_ACL_KEYS},
        {"ERR ACL failure in script: No permissions to access a key script: 0123, on @user_script:9.", RL_HINT_ACL_KEYS},
        {IN_SCRIPT_6 "The user executing the script can't access at least one of the keys mentioned in the command arguments",
         RL_HINT_ACL_KEYS},
        {"NOPERM User keycloak has no permissions to access the 'rl:wake' channel", RL_HINT_ACL_COMMAND},
        {"NOPERM User keycloak has no permissions to run the 'evalsha' command", RL_HINT_ACL_COMMAND},
        {IN_SCRIPT_6 "The user executing the script can't run this command or subcommand", RL_HINT_ACL_COMMAND},
        {IN_SCRIPT_6 "Unknown Redis command called from Lua script", RL_HINT_SCRIPT_COMMAND},
        {"ERR Unknown Redis command called from script script: 0123, on @user_script:9.", RL_HINT_SCRIPT_COMMAND},
        {"ERR Unknown command called from script script: 0123, on @user_script:9.", RL_HINT_SCRIPT_COMMAND},
        /* The server repeats the arguments, among them a lock's name. */
        {"ERR unknown command 'EVALSHA', with args beginning with: 'no password is set' ", RL_HINT_COMMAND},
        {"ERR unknown command 'EVALSHA', with args beginning with: 'Unknown command called from' ", RL_HINT_COMMAND},
    };
    rl_report *report = new_report();

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ts_hostile *server = ts_hostile_start(NULL);
        rl_client *client = patient(ts_hostile_url(server));
        char reply[400];

        snprintf(reply, sizeof reply, "-%s\r\n", cases[i].text);
        ts_hostile_answer(server, "EVALSHA", reply);
        ts_hostile_answer(server, "EVAL", reply);
        assert_true(rl_inspect(client, "job", 3, report) < 0);
        ts_check(said(report, 0).hint == cases[i].hint, "%s: %s", said(report, 0).cause, rl_strhint(said(report, 0).hint));
        rl_client_free(client);
        ts_hostile_stop(server);
    }
    rl_report_free(report);
}

int main(void)
{
    const struct CMUnitTest tests[] = {REAL_TEST(each_text_gets_its_hint)};

    return ts_run_group("hints", tests, sizeof tests / sizeof *tests, NULL, NULL);
}
