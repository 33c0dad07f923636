/* connection.h: a session's connections to foreign servers, one for each user mapping.
 *
 * Invariants
 * 1. A struct fdw_connection lives as long as its session. Only its socket is closed and reopened.
 * 2. The socket is not replaced while `txn.is_open`, so a transaction never continues on another.
 * 3. After an error of the server, the connection is ready for the next request. After a local
 *    error, such as a timeout, it is busy until fdw_connection_roll_back.
 */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_CONNECTION_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_CONNECTION_H

#include "server/foreign/foreign_wrapper.h"
#include "server/query/portal/foreign_txn.h"
#include "server/subscription/pgclient/pgclient.h"

struct fdw_connection {
    struct foreign_txn txn;
    struct fdw_connection *next;
    struct session *session;
    uint32_t mapping_oid;
    /* The objects from which the socket was opened. They are references, or NULL. */
    struct cat_object *server, *mapping;
    struct arena arena; /* It holds `info`. */
    struct conninfo info;
    struct pgclient client; /* Its `sock` is NULL while the connection is closed. */
    bool is_busy;           /* The answer to a request has not been read to its end. */
    bool is_reused;         /* The socket has been idle since an earlier transaction. */
    char status;            /* That of the last ReadyForQuery: 'I', 'T' or 'E'. */
    uint64_t name_count;    /* The number of cursors and statements that were named. */
    uint64_t generation;    /* It changes whenever the server may have dropped cursors. */
    struct buf deferred;    /* The messages of fdw_connection_defer. */
    uint32_t deferred_count;
    uint32_t role;                   /* The role that last asked for the connection. */
    struct fdw_remote_table *tables; /* Those that the server has described in this transaction. */
    struct arena table_arena;
    bool may_read_catalog; /* The remote role may read the catalogs that describe columns. */
};

/* One statement of a request. */
struct fdw_statement {
    const char *sql;
    const struct foreign_value *params;
    uint32_t param_count;
    /* Receives each row, which must have column_count values. They are valid during the call. It
     * may be NULL. */
    int (*on_row)(void *ctx, const struct foreign_value *row, struct err *err);
    void *ctx;
    uint32_t column_count;
    /* The result. */
    char tag[32];
    uint64_t row_count; /* The number at the end of the tag. */
};

/* Returns the open connection of `role`, or of the view's role if that is 0, to a server. Fails
 * with 42704 without a user mapping, 2F003 if a password is required, and 08001 if the server
 * cannot be reached. The caller then calls fdw_transaction_use. */
int fdw_connection_get(struct task *task, struct session *s, const struct catalog_view *view,
                       const struct cat_object *server, uint32_t role, struct fdw_connection **out,
                       struct err *err) MUST_CHECK;
/* Runs statements in one round trip, and stops at the first that fails. An error of the server
 * keeps its SQLSTATE. A lost connection is closed, and gives connection_failure (08006). */
int fdw_connection_run(struct task *task, struct fdw_connection *c,
                       struct fdw_statement *statements, uint32_t count,
                       struct err *err) MUST_CHECK;
/* Runs one statement without parameters or rows. */
int fdw_connection_command(struct task *task, struct fdw_connection *c, const char *sql,
                           struct err *err) MUST_CHECK;
/* Runs the statement that starts a transaction. If the server has closed a cached connection, this
 * connects again. */
int fdw_connection_begin(struct task *task, struct fdw_connection *c, const char *sql,
                         struct err *err) MUST_CHECK;
/* Sends a statement ahead of the next request, unless a rollback comes first. */
void fdw_connection_defer(struct fdw_connection *c, const char *sql);
/* Cancels a running request, and then runs `sql`, which is a form of ROLLBACK. It works in a
 * canceled task too. After a failure or timeout_s, it closes the socket and returns false. */
bool fdw_connection_roll_back(struct task *task, struct fdw_connection *c, const char *sql,
                              uint32_t timeout_s);
/* Must follow the end of each remote transaction. It frees buffers, and closes a connection that is
 * not idle or is not to be kept. */
void fdw_connection_release(struct fdw_connection *c);
void fdw_connection_close(struct fdw_connection *c);
/* Fails with connection_failure (08006). */
int fdw_connection_report_loss(const struct fdw_connection *c, struct err *err);
/* Returns whether the server has closed an idle connection, and then closes it here too. */
bool fdw_connection_probe(struct task *task, struct fdw_connection *c);

/* Returns the first of the session's connections, including closed ones, or NULL. */
struct fdw_connection *fdw_connection_first(const struct session *s);
/* Returns whether the server or the user mapping has changed since the socket was opened. */
bool fdw_connection_is_stale(const struct fdw_connection *c, const struct catalog_view *view);

#endif
