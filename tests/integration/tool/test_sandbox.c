/* SPDX-License-Identifier: MIT */
/* test_sandbox.c - where a sandbox denies threads or timers, the tool names what is lacking. */
#include "tool.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sysexits.h>

#define LOAD(offset) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (offset))
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, (action))

struct sandbox {
    struct sock_fprog filter;
    const char *command;
};

static int exec_in_sandbox(int out, void *arg)
{
    const struct sandbox *sandbox = arg;

    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &sandbox->filter) != 0)
        return TS_SKIP;
    return exec_tool(out, (const char *[]){TOOL, sandbox->command, "job", "--", "true", NULL});
}

static void expect(struct sock_fprog filter, const char *words)
{
    static const char *const commands[] = {"run", "elect"};

    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        char text[1024] = "";
        int status = ts_fork(exec_in_sandbox, &(struct sandbox){filter, commands[i]}, text, sizeof text - 1, NULL);

        if (status == TS_SKIP)
            skip();
        ts_check(status == EX_OSERR && strstr(text, words) && !strstr(text, "memory") && !strstr(text, "settings"),
                 "%s exits with %d: %s", commands[i], status, text);
    }
}

/* A filter cannot see the flags of clone3, so the C library is made to fall back to clone. */
static void without_threads(void **state)
{
    struct sock_filter rules[] = {
        LOAD(offsetof(struct seccomp_data, nr)),
#ifdef SYS_clone3
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone3, 0, 1),
        RETURN(SECCOMP_RET_ERRNO | ENOSYS),
#endif
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone, 0, 3),
        LOAD(offsetof(struct seccomp_data, args)),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, CLONE_THREAD, 0, 1),
        RETURN(SECCOMP_RET_ERRNO | EAGAIN),
        RETURN(SECCOMP_RET_ALLOW),
    };

    (void)state;
    if (__BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__) /* The flags are elsewhere. */
        skip();
    expect((struct sock_fprog){sizeof rules / sizeof *rules, rules}, "no thread could be started");
}

static void without_timerfd(void **state)
{
    struct sock_filter rules[] = {
        LOAD(offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_timerfd_create, 0, 1),
        RETURN(SECCOMP_RET_ERRNO | ENOSYS),
        RETURN(SECCOMP_RET_ALLOW),
    };

    (void)state;
    expect((struct sock_fprog){sizeof rules / sizeof *rules, rules}, "timerfd");
}

TOOL_MAIN(1, "sandbox", ts_test(without_threads), ts_test(without_timerfd))
