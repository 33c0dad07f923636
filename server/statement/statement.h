/* statement.h: the public interface of server/statement, through which the wire protocol, the HTTP
 * server and the node create sessions and run statements.
 *
 * Call sql_core_open on each core first and sql_core_close last. In between, a session is created
 * with session_create, driven by queries or protocol messages, and freed with session_destroy. A
 * session sends all its output through its session_client.
 */
#ifndef CAIRN_SERVER_STATEMENT_STATEMENT_H
#define CAIRN_SERVER_STATEMENT_STATEMENT_H

#include "server/session/session.h"

/* ---- a node and its cores ---- */

/* Create and free a core's SQL state. Both must run on that core, before its first session and
 * after its last. */
void sql_core_open(struct core *core, struct sql_node *node);
void sql_core_close(struct core *core);
/* Sets up the memory pool of statements and the admission queue, before any core is opened. */
void sql_memory_open(struct sql_node *node);
/* Returns the budget of the node's memtables, which is in addition to node_mem_limit. */
uint64_t session_memtable_limit(const struct sql_node *node);
/* Returns the size of the block cache in bytes, which is a part of node_mem_limit. */
uint64_t session_cache_limit(const struct sql_node *node);
/* Returns the size of the statements' pool in bytes, which is the rest of node_mem_limit. */
uint64_t session_pool_limit(const struct sql_node *node);

/* ---- creating and destroying a session ---- */

struct session_start {
    struct session_client *client;
    const char *user, *database;
    const char *client_address;
    /* The length of `options`, which holds the startup settings as alternating names and values. */
    uint32_t n_options;
    const char *const *options;
    /* The session is the node's own, so it needs neither LOGIN nor a free connection slot. */
    bool is_internal;
};
/* Creates a session. Fails with invalid_authorization_specification (28000) for an unknown role,
 * with invalid_catalog_name (3D000) for an unknown database, and with undefined_object (42704) or
 * invalid_parameter_value (22023) for a bad setting. */
int session_create(struct task *task, struct sql_node *node, const struct session_start *start,
                   struct session **out, struct err *err) MUST_CHECK;
/* Runs the login event triggers of a client's new session in one transaction. The caller ends the
 * session if they fail. */
int session_fire_login(struct task *task, struct session *s, struct err *err) MUST_CHECK;
void session_destroy(struct task *task, struct session *s);

/* ---- driven by pgwire ---- */

/* Runs a simple Query message and reports any error to the client. The caller only has to send
 * ReadyForQuery. */
void session_query(struct task *task, struct session *s, const char *text, size_t len);
/* Lets garbage collection pass the snapshots that the session's open transaction no longer needs
 * (transactions.md, R8). No statement may be running. */
void session_release_snapshots(struct session *s);
int session_parse(struct task *task, struct session *s, const char *name, const char *text,
                  size_t len, const uint32_t *types, uint32_t n_types, struct err *err) MUST_CHECK;

struct bind_value {
    const uint8_t *data; /* NULL for an SQL null. */
    uint32_t len;
};
struct session_bind {
    const char *portal, *statement;
    uint32_t n_formats;
    const int16_t *formats;
    uint32_t n_values;
    const struct bind_value *values;
    uint32_t n_result_formats;
    const int16_t *result_formats;
};
int session_bind(struct task *task, struct session *s, const struct session_bind *bind,
                 struct err *err) MUST_CHECK;
/* Describes a prepared statement. *types and *shape are valid until the next message. If the shape
 * has no rows, the reply is NoData. *types is also set if the call fails only because the result
 * cannot be described. */
int session_describe_statement(struct task *task, struct session *s, const char *name,
                               const uint32_t **types, uint32_t *n_types,
                               const struct result_shape **shape, struct err *err) MUST_CHECK;
int session_describe_portal(struct task *task, struct session *s, const char *name,
                            const struct result_shape **shape, struct err *err) MUST_CHECK;
/* Executes a portal and sends at most `rows_max` rows, or all rows if that is 0. `last` means that
 * a Sync follows, so an implicit transaction may commit here. */
int session_execute(struct task *task, struct session *s, const char *name, uint64_t rows_max,
                    bool last, struct err *err) MUST_CHECK;
void session_close_statement(struct session *s, const char *name);
/* Returns the name of the last bound query if that has no snapshot yet, or NULL. */
const char *session_bound_name(const struct session *s);
/* Opens that portal. */
int session_open_bound(struct task *task, struct session *s, struct err *err) MUST_CHECK;
void session_close_portal(struct task *task, struct session *s, const char *name);
/* Handles a Sync message, which ends the implicit transaction. */
int session_sync(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* Returns true if session_sync has a transaction to commit. */
bool session_has_implicit_txn(const struct session *s);
/* Cleans up after a message has failed. It rolls back the work and puts an open transaction block
 * into the failed state. The caller has already reported the error to the client. */
void session_fail(struct task *task, struct session *s);

/* ---- the node's own sessions ---- */

/* internal_session.c: runs SQL statements on the node's own behalf, in a session that has no client
 * connection. It is an administrative session (base/config/tool_session.h). */

/* Runs SQL that returns no rows in a new session, as the bootstrap superuser, with a statement
 * timeout of ten seconds. The statement's error is stored in *failure, whose code is 0 on success.
 * The function itself fails only if the calling task is canceled. */
int internal_session_run(struct task *task, struct sql_node *node, uint32_t db_oid, const char *sql,
                         struct err *failure, struct err *err) MUST_CHECK;
/* Runs SQL in a new session as internal_session_run does, but with `timeout` as its
 * statement_timeout. */
int internal_session_run_with_timeout(struct task *task, struct sql_node *node, uint32_t db_oid,
                                      const char *sql, const char *timeout, struct err *failure,
                                      struct err *err) MUST_CHECK;
/* Runs SQL in a new session as internal_session_run does, but with a lock_timeout in place of the
 * statement timeout. */
int internal_session_run_with_lock_timeout(struct task *task, struct sql_node *node,
                                           uint32_t db_oid, const char *sql,
                                           const char *lock_timeout, struct err *failure,
                                           struct err *err) MUST_CHECK;
typedef int internal_session_fn(struct task *task, struct session *s, void *arg, struct err *err);
/* Acts as internal_session_run for a function, without a timeout and in the caller's scheduling
 * class. */
int internal_session_call(struct task *task, struct sql_node *node, uint32_t db_oid,
                          internal_session_fn *fn, void *arg, struct err *failure,
                          struct err *err) MUST_CHECK;
/* Answers a question to the index advisor in a new session, which runs no code of users. It fails
 * only if the calling task is canceled. */
int internal_session_advise(struct task *task, struct sql_node *node,
                            struct index_question *question, struct err *err) MUST_CHECK;

/* These two end the session's transaction. An internal_session_fn may call them. */
int txn_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;
void txn_abort(struct task *task, struct session *s);

/* ---- indexes that other libraries have built (library-stamps.md) ---- */

/* Admits or refuses this node's libraries in a session of its own. Fails with lock_not_available
 * (55P03) or deadlock_detected (40P01) if another transaction keeps the table's definition locked.
 */
int index_admission_run(struct task *task, struct sql_node *node, uint32_t db_oid,
                        uint32_t index_oid, struct err *err) MUST_CHECK;
/* Returns once this node may write all indexes that the plan writes. The plan stays usable. Fails
 * with object_not_in_prerequisite_state (55000) if an index refuses the libraries. */
int index_admission_for_plan(struct task *task, struct session *s, const struct cached_plan *plan,
                             struct err *err) MUST_CHECK;
/* Takes the step STAMP_REBUILD in a session of its own, and waits for its job. */
int index_admission_rebuild(struct task *task, struct sql_node *node, uint32_t db_oid,
                            uint32_t index_oid, uint32_t attempt, struct err *err) MUST_CHECK;

/* ---- statements that other nodes forward (forward.h) ---- */

/* Registers the RPC handler of proxies. Call it before rpc_listen. */
void forward_serve(struct sql_node *node);
/* Closes the core's idle channels and returns its proxies' statements to their origins. Returns
 * true if no such statement is still running. It is called repeatedly while the node stops. */
bool forward_core_stop(struct task *task, struct forward_core *core);

/* ---- jobs ---- */

/* Gives jobs their kinds, sessions and transactions. It is an argument of job_node_open. */
extern const struct job_host job_host;

#endif
