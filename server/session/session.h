/* session.h: one client's session: who it is, its transaction, settings, prepared statements and
 * portals.
 *
 * pgwire owns the connection and drives a session through the entry points of statement.h;
 * whatever the session has to say goes out through struct session_client, so tests and the demo
 * drive it the same way without a socket.
 *
 *     pgwire -> session_query, session_parse, _bind, _execute, _sync
 *                 -> query/      plans, runs, retries
 *                 -> command/    EXPLAIN, PREPARE, cursors, COPY
 *                 -> schema/     everything that changes the catalog
 *
 * Transaction states are PostgreSQL's: idle, in a block, in a failed block. Statements sent
 * together in one simple query, or up to one Sync, share an implicit block that commits at its end.
 * A statement outside blocks commits before its command tag is sent, and may be run again from its
 * start (kv_txn_retry) as long as none of its output left the buffer.
 *
 * Settings are immutable counted snapshots (session_setting.h): SET makes a new one, a rollback
 * puts the old pointer back.
 *
 * Invariants
 * 1. A session belongs to one core; one fiber at a time works on it (session->task), none while it
 * is idle.
 * 2. In a failed block only ROLLBACK, COMMIT and ROLLBACK TO run; everything else is 25P02.
 * 3. txn.overlay is NULL or holds exactly this transaction's uncommitted catalog changes;
 * view.overlay is the same pointer.
 * 4. What a portal or prepared statement needs lies in its own arena: it survives the message that
 * made it.
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_H
#define CAIRN_SERVER_SESSION_SESSION_H

#include "base/hashmap.h"
#include "base/list.h"
#include "base/lock.h"
#include "base/prng.h"
#include "base/rpc/rpc.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/core.h"
#include "base/runtime/log.h"
#include "base/version.h"
#include "executor/exec.h"
#include "executor/spill.h"
#include "executor/trigger_host.h"
#include "parser/parser.h"
#include "planner/planner.h"
#include "server/session/result_shape.h"
#include "server/session/session_above.h"
#include "server/session/session_client.h"
#include "server/session/session_locks.h"
#include "server/session/session_monitor.h"
#include "server/session/session_replication.h"
#include "server/session/session_setting.h"
#include "server/session/session_temp.h"
#include "server/session/session_txn.h"
#include "server/session/session_view.h"
#include "server/session/session_who.h"
#include "server/session/sql_node.h"
#include "storage/kv.h"
#include "types/expr/host.h"

struct session;
struct portal;
struct prepared;
struct system_rows;

#define SQL_EPOCH_US UINT64_C(946684800000000) /* 2000-01-01 in us since 1970 */

/* ---- the session ---- */

struct statement_params {
    uint32_t n;
    const uint32_t *types;
    const struct datum *values;
    const struct planner_variables *variables; /* of a routine; NULL = none */
};

enum session_activity { SESSION_IDLE, SESSION_ACTIVE };

struct session {
    struct sql_node *node;
    struct sql_core *sql_core;
    struct core *core;
    struct task *task; /* at work on it now; NULL when idle */
    struct list_node link;
    struct session_client *client;
    uint32_t pid; /* activity.h: tells the node and core a cancel must go to */
    uint32_t secret;
    uint64_t number;
    uint32_t db_oid, role_oid, session_role_oid;
    struct session_who who;
    char database[64], role[64], session_role[64];
    char client_address[64];
    const struct login_facts *login; /* its client's; NULL: it has none, or --insecure */
    uint64_t connected_us; /* wall clock */

    struct session_settings *settings; /* in force: what statements read */
    struct session_settings
        *settings_session;                   /* without SET LOCAL: what a commit leaves in force */
    struct session_settings *settings_start; /* RESET and DISCARD ALL go back to it */
    const struct session_settings *defaults; /* the node's, that the three began with */
    struct zone_cache *zones;                /* session_zones; NULL until it is needed */
    struct type_env type_env; /* of settings; names and now_us are filled per statement */
    char *reported[8];        /* ParameterStatus values last told */
    struct session_settings *reported_settings; /* counted: the snapshot they were taken from */

    struct session_txn txn;
    struct kv_client kv_client; /* has this one's storage transactions and those beside it */
    /* Of the EXPLAIN, DECLARE or CREATE TABLE AS that runs: what its query may use. NULL: none. */
    const struct statement_params *params;
    struct catalog_view view; /* of the statement being run; catalog is a counted reference */

    struct hashmap prepared;  /* by name */
    struct hashmap portals;   /* by name; "" the unnamed one */
    struct prepared *unnamed; /* the unnamed statement */
    uint64_t portal_count;    /* made so far */

    struct mem_account account;
    struct admit_ticket ticket;
    struct session_share *share; /* session_admission.h */
    struct spill_space spill; /* see session_spill */
    struct arena message_arena; /* reset at every message */
    struct prng random;
    bool random_seeded;

    uint32_t sealed_extension; /* The extension whose code is running (extension_seal.h), or 0. */
    const struct session_above *above;
    uint32_t routine_depth, trigger_depth; /* those that run, one inside the other */
    struct trigger_host triggers;          /* see session_triggers */
    struct portal *running;                /* the innermost that computes; see portal.caller */
    struct advisory_lock *advisory;            /* advisory.h's: locks the session holds */
    const struct advisory_wish *advisory_wish; /* the lock it waits for */
    struct advisory_lease *advisory_lease;     /* It is NULL until the first advisory lock. */

    /* For pg_stat_activity. */
    uint64_t activity_us, statement_us, transaction_us; /* wall clock */
    mono_ns deadline; /* statement_timeout, from a statement's first message on; 0: does not run */
    struct core_timer transaction_timer; /* transaction_timeout.h */
    bool has_transaction_timed_out, has_recovery_conflict;
    uint64_t statement_count;
    uint8_t activity;
    bool begin_again; /* a command's plan was void before it ran: the command runs again */
    char statement_text[1024];
    const char *query; /* all of it, as the client sent it, while it runs; else NULL */
    bool is_background; /* the node's own (internal_session.c): gives way to clients */
    bool reported_recovery; /* The value of in_hot_standby that the client has. */
    bool started;   /* create succeeded: settings are reported */
    bool terminate; /* pg_terminate_backend, shutdown: the connection ends after the statement */
    bool has_password, has_syntax_error; /* These describe the current statement, for the log. */

    /* Each subsystem has one member, so add new state to its struct and not here. These structs are
     * embedded because other subsystems read them, or because every statement uses them. */
    struct session_view_state view_state;   /* server/catalog */
    struct object_awaited awaits;           /* server/lock */
    struct session_monitor monitor;         /* server/monitor */
    struct session_temp temp;               /* server/schema */
    struct session_replication replication; /* server/replication */
    /* These are NULL until the subsystem needs them. */
    struct notify_session *notify;
    struct session_sequences *sequences;
    struct builtin_session *builtins;
    struct routine_session *routines;
    struct foreign_state *foreign_states;
    struct ddl_event *ddl_event;     /* ddl_event.h; set while event triggers watch a statement. */
    struct session_forward *forward; /* session_forward.h; NULL for most statements. */
    struct deferred_references *references; /* server/query; it ends with the transaction. */

    struct retry_point *retry_point; /* The innermost one (session_retry.h), or NULL. */
    uint64_t retry_clock;            /* The number of retry points so far. */
};

/* ---- activity ---- */

/* A statement's text arrives: for pg_stat_activity, statement_timeout. */
void session_activity_begin(struct task *task, struct session *s, const char *text, size_t len);
/* Shows a text that is known to contain no password as the session's statement. */
void session_show_plain_text(struct session *s, const char *text, size_t len);
void session_activity_end(struct session *s);
/* Around Parse, Bind and Sync (which has no text): the session can be cancelled and its time runs,
 * up to the end of the Execute or the Sync. */
void session_message_begin(struct task *task, struct session *s, const char *text, size_t len);
void session_message_end(struct session *s, bool sync);
/* statement_timeout starts to run (again): at every statement of a query string. */
void session_timeout_start(struct task *task, struct session *s);

/* ---- its transaction and settings ---- */

char session_status(const struct session *s); /* 'I' 'T' 'E' */
/* Before every statement: starts the (implicit) transaction's clock. */
void txn_enter(struct session *s, bool implicit_block);
/* 25P02 unless the statement may run in a failed block. */
int txn_check_allowed(const struct session *s, const struct ast_node *node,
                      struct err *err) MUST_CHECK;
int txn_set_modes(struct session *s, const struct ast_list *options, bool of_session,
                  struct err *err) MUST_CHECK;
static inline bool txn_in_block(const struct session *s)
{
    return s->txn.block == TXN_BLOCK || s->txn.block == TXN_FAILED;
}
/* Nothing happened in it yet, so that it may begin again: an earlier statement of the same query
 * string, or since the same Sync, would not come back with the one that runs again. */
static inline bool txn_is_new(const struct session *s)
{
    return s->txn.block == TXN_NONE && !s->txn.ran_statement && !s->txn.pipelined &&
           s->settings == s->txn.settings;
}

/* A setting as SHOW prints it, the transaction's modes and the role among them; false: there is
 * none. setting_set: text NULL = RESET. */
bool setting_value(struct session *s, const char *name, struct buf *out, const char **spelled);
int setting_set(struct session *s, const char *name, const char *text, bool local,
                struct err *err) MUST_CHECK;

/* ---- for ddl and host ---- */

/* The transaction, begun if need be. */
struct kv_txn *session_kv(struct session *s);
bool session_stays_read_only(const struct session *s); /* Also after ROLLBACK TO SAVEPOINT. */
/* For one beside it, READ COMMITTED, with the statement's time limits. */
struct kv_txn_options session_kv_options(struct session *s);
/* Refreshes s->view: newest catalog, overlay, search path. Call before looking at it in a new
 * statement. */
int session_view_refresh(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* The same for who looks up no object and must not begin the transaction: what others have done to
 * the session's temporary objects is left for the next refresh. */
int session_view_take(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* Of a fresh view: the same number as long as statements mean the same and are planned alike. */
uint64_t session_view_key(const struct session *s);
struct trigger_host *session_triggers(struct session *s);
/* DDL holds objects of its view while others change the catalog: between these two calls every
 * catalog that was the view's stays. */
void session_views_keep(struct session *s);
void session_views_drop(struct session *s);
void session_view_done(struct session *s); /* Frees the view when the session ends. */
/* Planner options for the current view, for the bind_* functions of planner.h. text may be NULL. */
void session_planner_options(struct session *s, const struct type_env *env, const char *text,
                             size_t len, struct planner_options *out);
/* Plans and runs a statement of a command's own (CREATE TABLE AS's INSERT, backfill, checks), in
 * this transaction and without output. Rows, if any, are given to each (may be NULL; it owns no
 * batch). */
int session_run_nested(struct task *task, struct session *s, const struct ast_node *stmt,
                       const char *text,
                       int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                       uint64_t *affected, struct err *err) MUST_CHECK;
/* Told to the client when client_min_messages lets it. severity "NOTICE", "WARNING", "INFO". */
void session_notice(struct session *s, const char *severity, enum err_code code, const char *fmt,
                    ...) PRINTF_LIKE(4, 5);
bool session_wants_notice(const struct session *s, const char *severity); /* Or the log does. */
void session_notice_err(struct session *s, const char *severity, const struct err *notice);
/* now() and statement_timestamp() clocks: us since 2000-01-01. */
int64_t session_clock(struct session *s);
uint64_t session_row_id(void *sql_node);
/* Returns the session's share of the temporary files, under its current temp_file_limit. */
static inline struct spill_space *session_spill(struct session *s)
{
    atomic_store_explicit(&s->spill.limit_kb, s->settings->s.temp_file_limit, memory_order_relaxed);
    return &s->spill;
}
/* 0A000 "<what> is not supported". */
int session_unsupported(struct err *err, const char *what);
/* 25001 "<what> cannot run inside a transaction block", nor behind another statement of a pipeline.
 * Else it ends the transaction. */
int session_forbid_block(struct session *s, const char *what, struct err *err) MUST_CHECK;

#endif
