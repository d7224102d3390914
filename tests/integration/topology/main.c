/* SPDX-License-Identifier: MIT */
/* main.c - runs the cases on real Sentinels and clusters side by side, since they mostly wait.
 *
 * usage: test_topology_servers [--quick] [--repeat=1] [--jobs=8] [--verbose] [--list] [PATTERN]...
 *
 * Patterns, or RL_TEST_CASE, select cases by name. What a case printed is shown if it failed, or with --verbose.
 */
#include "common.h"

#include <fnmatch.h>
#include <getopt.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MAX_CASES = 256, MAX_JOBS = 64, LIMIT_S = 240, STAGGER_MS = 50 };

struct selected {
    char name[96];
    void (*run)(bool cluster);
    bool cluster;
    int passed, failed;
};

struct job {
    pid_t pid; /* 0 = free */
    int output;
    int64_t start_ms;
    struct selected *what;
};

static struct {
    bool quick, verbose, list;
    long repeat, jobs;
    char **patterns;
} settings = {.repeat = 1, .jobs = 8};

static const struct selected *running;
static int exit_status;

static void run_case(void **state)
{
    (void)state;
    ts_time_limit(LIMIT_S);
    running->run(running->cluster);
}

static void start_job(struct job *job, struct selected *what)
{
    fflush(NULL);
    *job = (struct job){.output = memfd_create("output", MFD_CLOEXEC), .start_ms = ts_mono_ms(), .what = what};
    job->pid = job->output < 0 ? -1 : fork();
    if (job->pid < 0) {
        perror("cannot start a case");
        abort();
    }
    if (job->pid == 0) {
        const struct CMUnitTest test[] = {TS_TEST(run_case, what->name)};
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        dup2(job->output, STDOUT_FILENO);
        dup2(job->output, STDERR_FILENO);
        running = what;
        exit(ts_run("topology", test)); /* NOLINT(concurrency-mt-unsafe): the case is over, and the leak check runs at exit */
    }
}

static void print_output(int fd)
{
    char text[4096];
    lseek(fd, 0, SEEK_SET);
    for (ssize_t n; (n = read(fd, text, sizeof text)) > 0;) {
        fwrite(text, 1, (size_t)n, stdout);
    }
}

static void record(const struct job *job, int status)
{
    if (status == TS_SKIP) {
        printf("[  SKIPPED ] %s\n", job->what->name);
        return;
    }
    printf("%s %s (%.1f s)\n", status == 0 ? "[       OK ]" : "[  FAILED  ]", job->what->name,
           (double)(ts_mono_ms() - job->start_ms) / 1000);
    exit_status = ts_worse_status(exit_status, status);
    job->what->passed += status == 0;
    job->what->failed += status != 0;
}

/* Returns the job that is free again, or NULL if none was running. */
static struct job *finish_job(struct job *jobs)
{
    int status = 0;
    pid_t pid = wait(&status);
    for (struct job *job = jobs; pid > 0 && job < jobs + MAX_JOBS; job++) {
        if (job->pid != pid) {
            continue;
        }
        if (status != 0 || settings.verbose) {
            print_output(job->output);
        }
        record(job, WIFEXITED(status) ? WEXITSTATUS(status) : 1);
        close(job->output);
        job->pid = 0;
        return job;
    }
    return NULL;
}

static bool is_wanted(const char *name)
{
    const char *from_environment = getenv("RL_TEST_CASE"); /* NOLINT(concurrency-mt-unsafe): there is one thread */
    bool wanted = settings.patterns[0] == NULL;
    for (char **pattern = settings.patterns; *pattern != NULL; pattern++) {
        wanted = wanted || fnmatch(*pattern, name, 0) == 0;
    }
    return wanted && (from_environment == NULL || fnmatch(from_environment, name, 0) == 0);
}

static int select_cases(struct selected *ret_cases)
{
    const struct topology_case *const lists[] = {failover_cases, poll_cases,          resharding_cases, feature_cases,
                                                 resource_cases, fixture_cases,       sharing_cases,    default_cases,
                                                 access_cases,   large_cluster_cases, sentinel_cases,   address_cases};
    int count = 0;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (const struct topology_case *c = lists[i]; c->name != NULL; c++) {
            for (unsigned topology = SENTINEL; topology <= CLUSTER && count < MAX_CASES; topology++) {
                struct selected *next = &ret_cases[count];
                *next = (struct selected){.run = c->run, .cluster = topology == CLUSTER};
                snprintf(next->name, sizeof next->name, "%s_%s", next->cluster ? "cluster" : "sentinel", c->name);
                count += (c->flags & topology) != 0 && ((c->flags & QUICK) != 0 || !settings.quick) && is_wanted(next->name);
            }
        }
    }
    return count;
}

static bool read_settings(int argc, char **argv)
{
    static const struct option options[] = {{"quick", no_argument, NULL, 'q'},      {"verbose", no_argument, NULL, 'v'},
                                            {"list", no_argument, NULL, 'l'},       {"repeat", required_argument, NULL, 'r'},
                                            {"jobs", required_argument, NULL, 'j'}, {0}};
    bool valid = true;
    for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) { /* NOLINT(concurrency-mt-unsafe) */
        settings.quick |= option == 'q';
        settings.verbose |= option == 'v';
        settings.list |= option == 'l';
        settings.repeat = option == 'r' ? strtol(optarg, NULL, 10) : settings.repeat;
        settings.jobs = option == 'j' ? strtol(optarg, NULL, 10) : settings.jobs;
        valid = valid && option != '?';
    }
    settings.patterns = argv + optind;
    return valid && settings.repeat >= 1 && settings.jobs >= 1 && settings.jobs <= MAX_JOBS;
}

static int summarize(const struct selected *cases, int count)
{
    int passed = 0;
    for (int i = 0; i < count; i++) {
        passed += cases[i].passed;
        if (cases[i].failed > 0) {
            printf("[  FAILED  ] %s: %d of %ld runs\n", cases[i].name, cases[i].failed, settings.repeat);
        }
    }
    printf("[  PASSED  ] %d test(s).\n", passed);
    return exit_status;
}

int main(int argc, char **argv)
{
    static struct selected cases[MAX_CASES];
    static struct job jobs[MAX_JOBS];
    setvbuf(stdout, NULL, _IOLBF, 0);
    int count = read_settings(argc, argv) ? select_cases(cases) : 0;
    if (count == 0) {
        fprintf(stderr, "no case is selected\nusage: %s [--quick] [--repeat=1] [--jobs=8] [--verbose] [--list] [PATTERN]...\n",
                argv[0]);
        return 2;
    }
    if (settings.list) {
        for (int i = 0; i < count; i++) {
            puts(cases[i].name);
        }
        return 0;
    }
    ts_need_server();
    for (long i = 0; i < settings.repeat * count; i++) {
        struct job *job = i < settings.jobs ? &jobs[i] : finish_job(jobs);
        if (job == NULL) {
            abort();
        }
        start_job(job, &cases[i % count]);
        ts_sleep_ms(STAGGER_MS);
    }
    while (finish_job(jobs) != NULL) {
    }
    return summarize(cases, count);
}
