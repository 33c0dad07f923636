/* activity.h: the sessions of all nodes: who is there, what they do, and ending one from anywhere.
 *
 * A session's number (PostgreSQL's pid) names its node and core:
 *
 *     node * 10,000,000 + n * cores + core
 *
 * so pg_cancel_backend, pg_terminate_backend and a client's cancel request reach it through any
 * node. A node that does not answer within a second is left out of the list. From node 65 on, each
 * node has only 5,000,000 numbers, so that all fit into a positive 32-bit integer.
 */
#ifndef CAIRN_SERVER_SESSION_ACTIVITY_H
#define CAIRN_SERVER_SESSION_ACTIVITY_H

#include "server/session/session.h"

struct session_lock {  /* on an object of the catalog, or an advisory one */
    uint32_t oid;      /* 0: advisory */
    uint8_t mode;      /* enum kv_table_lock */
    uint64_t since_us; /* wall clock: it waits for the lock; 0: it has it */
    uint8_t key_parts; /* of an advisory one: the numbers its key was given as, 1 or 2 */
    uint64_t key;
};

struct session_tls { /* all empty: it has none */
    uint32_t bits;
    char version[16], cipher[48], client_dn[128], client_serial[52], issuer_dn[128];
};

struct session_info {
    uint32_t pid, db_oid, role_oid;
    char database[64], role[64], application_name[64], client_address[64], state[32];
    char wait_type[16], wait_event[32]; /* "" = it runs */
    char query[1024];
    uint64_t connected_us, transaction_us, statement_us, activity_us; /* wall clock; 0 = none */
    uint32_t xid, xmin;  /* 0 = none */
    bool is_well_formed; /* No syntax error has been found in `query`. */
    uint32_t n_locks;
    struct session_lock *locks;
    struct session_tls tls;
};

/* Describes a session of the running core, except for its locks, TLS and transaction IDs. */
void activity_describe(const struct session *s, struct session_info *out);
/* Returns whether the session is shown as active. */
bool activity_is_running(const struct session *s);
/* Takes a free number for a session of the running core. */
uint32_t activity_number(struct sql_core *core);
/* Returns the number of the node that assigns this process ID. */
uint32_t activity_pid_node(uint32_t pid);
/* Answers other nodes; before rpc_listen. */
void activity_serve(struct sql_node *node);
/* The sessions of this node, or of all nodes, in pid order, in the arena; visits every core. */
int activity_list(struct task *task, struct sql_node *node, bool everywhere, struct arena *arena,
                  struct session_info **out, uint32_t *n, struct err *err) MUST_CHECK;

struct activity_end {
    uint32_t pid;
    uint32_t secret; /* counts if check_secret: a client's cancel request */
    bool check_secret;
    bool terminate; /* else its statement alone is cancelled */
    bool is_conflict; /* The session is terminated because it blocks a standby's follower. */
};
/* False: no such session, or its node does not answer. */
bool activity_cancel(struct task *task, struct sql_node *node, const struct activity_end *end);

#endif
