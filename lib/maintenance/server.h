/* SPDX-License-Identifier: MIT */
/* server.h - blocking commands on one server. A function that returns false has put the reason into m->why. */
#ifndef RLI_MAINTENANCE_SERVER_H
#define RLI_MAINTENANCE_SERVER_H

#include "discovery/admin.h"
#include "maintenance/maintenance.h"
#include "maintenance/replication.h"

struct rli_server {
    struct rli_maintenance *m;
    struct rli_session session;
    char name[RLI_ENDPOINT];
    uint32_t db;
    bool may_be_paused;        /* A transaction with CLIENT PAUSE was sent, and not refused. */
    rli_span timeout;          /* This is for each reply, and at first the node timeout. */
    rli_instant patient_until; /* Until then a command is repeated while the server is not ready for it after a start. */
};

/* Each sets m->why and m->status, and returns false. The present text of m->why may be among the arguments. */
bool rli_give_reason(struct rli_maintenance *m, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool rli_blame(struct rli_maintenance *m, const char *subject, const struct rli_failure *failure);
void rli_say(const struct rli_maintenance *m, const char *format, ...) __attribute__((format(printf, 2, 3)));
void rli_name_address(const struct rli_primary *address, char ret[RLI_ENDPOINT]);
/* Keeps the client's connections going until then. */
void rli_drive_until(struct rli_maintenance *m, rli_instant until);

/* The server must be closed even if this fails. */
bool rli_server_open(struct rli_server *server, struct rli_maintenance *m, enum rli_target target,
                     const struct rli_primary *address);
void rli_server_close(struct rli_server *server);

/* Each waits for the timeout at most, and leaves the reply in server->session. An error reply is a failure. */
bool rli_server_run(struct rli_server *server, const struct rli_command *command, struct rli_map_parser *parser);
bool rli_server_call(struct rli_server *server, const char *name, ...) __attribute__((sentinel));
bool rli_server_select(struct rli_server *server, uint32_t db);
bool rli_server_info(struct rli_server *server, struct rli_server_info *ret);
bool rli_server_canary(struct rli_server *server, const char *key, struct rli_canary *ret);

static inline const char *rli_server_text(const struct rli_server *server, uint32_t index)
{
    return rli_session_text(&server->session, index);
}

#endif
