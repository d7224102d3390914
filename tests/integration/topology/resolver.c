/* SPDX-License-Identifier: MIT */
/* resolver.c - a getaddrinfo that the library finds before the C library's. Ports stand in for the addresses of several hosts. */
#include "resolver.h"

#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { MAX_PORTS = 8, ANSWER_NS = 50000000 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int seed_ports[MAX_PORTS + 1];

void resolve_seed_name_to(const int *ports)
{
    pthread_mutex_lock(&mutex);
    memset(seed_ports, 0, sizeof seed_ports);
    for (int i = 0; i < MAX_PORTS && ports[i] != 0; i++) {
        seed_ports[i] = ports[i];
    }
    pthread_mutex_unlock(&mutex);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): those of the C library are reserved names */
int getaddrinfo(const char *node, const char *service, const struct addrinfo *hints, struct addrinfo **ret)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    void *symbol = dlsym(RTLD_NEXT, "getaddrinfo");
    int rc = EAI_NONAME;

    memcpy(&real, &symbol, sizeof real);
    if (node == NULL || strcmp(node, SEED_NAME) != 0 || (hints != NULL && (hints->ai_flags & AI_NUMERICHOST) != 0)) {
        return real(node, service, hints, ret);
    }
    /* As with a name server, the client is idle by the time of the answer, which has to wake it. */
    nanosleep(&(struct timespec){.tv_nsec = ANSWER_NS}, nullptr);
    pthread_mutex_lock(&mutex);
    for (const int *port = seed_ports; *port != 0; port++) {
        char text[16];
        snprintf(text, sizeof text, "%d", *port);
        if (real("127.0.0.1", text, hints, ret) == 0) {
            rc = 0;
            ret = &(*ret)->ai_next;
        }
    }
    pthread_mutex_unlock(&mutex);
    return rc;
}
