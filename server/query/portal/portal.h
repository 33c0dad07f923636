/* portal.h: portals, which run the plans of prepared statements.
 *
 * A text becomes a struct prepared; with the catalog as it stands it has a cached_plan; a portal
 * runs that for the client, or for a command of ours, and again while that is allowed.
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_H

#include "executor/batch_store.h"
#include "server/query/plan/planning.h"
#include "storage/kv_statement_snapshot.h"

/* FAILED: has nothing more to give, even after a ROLLBACK TO that it outlives. */
enum portal_state { PORTAL_NEW, PORTAL_OPEN, PORTAL_DONE, PORTAL_FAILED };

/* How a portal's statement gets its snapshot (portal_snapshot.h). */
struct portal_snapshot {
    /* Where the statements of a STABLE routine keep their common snapshot if no calling statement
     * provides one, or NULL. Its read_ts is 0 until the first of them has begun. */
    struct kv_read *of_routine;
    bool must_be_final;   /* The statement must not run ahead of the receiver of its rows. */
    bool must_be_current; /* A function has tried to write, so max_read_staleness is ignored. */
    bool is_shared;       /* The snapshot belongs to another statement. */
    bool may_restart;     /* The snapshot is not known to be final. */
    bool avoids_indexes;  /* An index may be newer than the shared snapshot. */
    bool caller_restarts; /* Only a retry of an enclosing statement can help. */
    bool is_unconfirmed;  /* The plan must be confirmed after the first batch (portal_confirm.h). */
    uint8_t conflicts;    /* The number of attempts that the shared snapshot has failed. */
};

struct portal {
    struct arena arena;
    char *name;
    struct prepared *prepared; /* NULL: made by a command from a plan */
    struct cached_plan *plan;  /* NULL: a utility statement */
    uint32_t n_params;
    struct datum *params;
    struct result_shape shape; /* with the client's formats */
    bool bound;                /* by a Bind message, which gave the formats; else the plan does */
    uint8_t state;
    bool is_cursor, scroll, no_scroll, hold, binary;
    bool is_opened_early; /* session_open_bound has opened it. */
    bool has_had_execute;
    bool is_loop;        /* A FOR loop fetches its rows in steps. */
    bool timing;         /* EXPLAIN ANALYZE */
    uint64_t explain_ns; /* The execution time that auto_explain.h has measured. */
    bool pinned;         /* its statement runs: the end of its transaction does not drop it */
    struct mem_account account;
    struct session_host host;
    struct catalog_view view;       /* counted catalog; search path copied */
    struct kv_stale_snapshot stale; /* See portal_follower.h. */
    bool may_be_stale;              /* max_read_staleness applies to the statement. */
    bool reads_locally;             /* No part of the plan is sent to the leaders. */
    uint8_t read_strategy;          /* The enum read_strategy of the last attempt. */
    struct kv_read read;
    /* Of a routine's: the read_seq of the statement whose writes it must not see, and the clock of
     * the client's statement. 0: its own. */
    uint32_t read_seq;
    int64_t statement_us;
    struct portal_snapshot snapshot;
    /* For portal_budget.h. The budget is NULL until the first review. The planner is NULL unless a
     * command has made the plan and can make it again. */
    struct portal_budget *budget;
    struct portal_planner *planner;
    bool is_sent_to_client;
    uint64_t output_mark; /* The client's output is rewound to this mark for a retry. */
    bool is_retried;      /* this is not its first attempt */
    bool computes;
    bool is_read_only;     /* The statement belongs to a routine that is not volatile. */
    struct portal *caller; /* while it is among session.running: the one around it */
    struct exec *exec;
    int (*source)(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                  struct err *err); /* COPY FROM */
    void *source_ctx;
    uint32_t *failed_row; /* exec_env.failed_row */
    struct exec *before;  /* exec_env.before; exec is NULL then */
    /* Stored rows: DML with RETURNING under a row limit, scrollable and held cursors. */
    bool stores;
    bool stores_first;          /* a cursor without SCROLL: only while there is room */
    struct batch_store *stored; /* NULL until there is a row */
    struct batch_reader stored_reader;
    uint64_t stored_rows;
    uint64_t
        position; /* rows given so far (cursor: on row `position`; past the end stored_rows + 1) */
    struct batch *current; /* the keys of that row (portal_key.h); NULL: none */
    uint64_t affected;
    /* The session's when it was made: its parameters are no older. */
    uint64_t view_number, view_changes;
    uint64_t opened_stamp; /* The session's view stamp when the portal was opened. */
    uint64_t number;       /* in order of creation */
    uint64_t created_us;   /* wall clock; 0: made by a command */
    const char *query;
    const char *tag; /* of a command that has run */
    struct measurement measurement;
    struct key_history *key_history; /* The cursors of a transaction share it. It may be NULL. */
    /* What other transactions had done to the key of `current` by `followed_ts`, or NULL. */
    const struct key_change *foreign_change;
    hlc_time followed_ts;
    /* The core's count of fiber switches when Bind checked the plan, and the statement_count that
     * the session's next statement gets. Only that statement may rely on the check, once. */
    uint64_t checked_at_switch, checked_for_statement;
    uint32_t checked_lock_count; /* The number of object locks that the transaction held then. */
};

/* A portal named `name`, replacing the unnamed one; 42P03 when it exists. */
int portal_create(struct task *task, struct session *s, const char *name, struct portal **out,
                  struct err *err) MUST_CHECK;
struct portal *portal_find(struct session *s, const char *name);
void portal_drop(struct task *task, struct session *s, struct portal *p);
/* Those made since `first`, at the end of a transaction or savepoint; held cursors that were stored
 * stay if keep_held or older. */
void portal_drop_since(struct task *task, struct session *s, uint64_t first, bool keep_held);
/* Releases the same portals after an error. Until the rollback, they remain as failed portals,
 * whose use fails with in_failed_sql_transaction (25P02). */
void portal_fail_since(struct task *task, struct session *s, uint64_t first);
/* All but the one that runs. */
void portal_drop_all(struct task *task, struct session *s);
/* 55000: it has run, failed, or is running. */
int portal_refuse(const struct portal *p, struct err *err) MUST_CHECK;
int portal_hold_all(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* The statement's plan with weak locks on what it uses, until the transaction ends. One reference.
 */
int portal_plan(struct task *task, struct session *s, struct prepared *pr, struct cached_plan **out,
                struct err *err) MUST_CHECK;
/* Records that portal_plan has just given the portal its plan. */
void portal_note_checked_plan(const struct session *s, struct portal *p);
/* One run of a portal: where its rows go (the client, or a function), and what it came to. */
struct row_target {
    bool to_client;
    bool describe;                    /* the client is told their columns first */
    const struct result_shape *shape; /* formats of this run */
    int (*each)(void *ctx, struct batch *batch, struct err *err);
    void *ctx;
    uint64_t rows_max; /* 0: all */
    /* `each` may change a setting, so a row that reads one is computed only when it is due. */
    bool may_change_settings;
    /* Set by the run. */
    uint64_t rows;
    bool done; /* nothing is left */
};
int portal_run(struct task *task, struct session *s, struct portal *p, struct row_target *target,
               struct err *err) MUST_CHECK;
/* Opens and runs, again after failures kv_txn_retry allows while the output can be taken back.
 * alone: the statement is its whole transaction, which may begin again. */
int portal_run_retrying(struct task *task, struct session *s, struct portal *p,
                        struct row_target *target, bool alone, struct err *err) MUST_CHECK;
/* 25006 when it writes or locks and the transaction must not. */
int portal_check_read_only(const struct session *s, const struct cached_plan *plan,
                           struct err *err) MUST_CHECK;
/* Opens the portal without pulling a row. If `defers` is set, its first scan may acquire the
 * snapshot, and it may need a read restart. The caller must then run it at once, and run it again
 * after KV_RETRY_GATE or KV_RETRY_STATEMENT. */
int portal_open(struct task *task, struct session *s, struct portal *p, bool defers,
                struct err *err) MUST_CHECK;
/* Opens the portal and acquires its snapshot, as a cursor needs it. Waits for table locks. */
int portal_open_waiting(struct task *task, struct session *s, struct portal *p,
                        struct err *err) MUST_CHECK;
/* Opens a command's portal with a plan, or goes on with another one where its source's last batch
 * failed: that comes again. */
int portal_open_made(struct task *task, struct session *s, struct portal *p,
                     struct cached_plan *take_plan, struct err *err) MUST_CHECK;
/* Starts a cursor again with another plan of its query, at the same snapshot. */
int portal_replace_plan(struct task *task, struct portal *p, struct cached_plan *take_plan,
                        struct err *err) MUST_CHECK;
/* Acts as retry_point_restore for work that runs a plan, which may then have to avoid an index. */
int portal_prepare_retry(struct task *task, struct retry_point *point, struct session *s,
                         enum kv_retry retry, struct err *err) MUST_CHECK;
/* row_target.each: keeps the rows of a command for a client that takes some at a time. */
int portal_keep(void *portal, struct batch *batch, struct err *err) MUST_CHECK;
/* FETCH and MOVE. */
int portal_fetch(struct task *task, struct session *s, struct portal *p, uint8_t dir, int64_t count,
                 struct row_target *target, struct err *err) MUST_CHECK;
/* pg_cursors, pg_prepared_statements. */
void portal_add_rows(const struct session *s, bool cursors, struct system_rows *rows);
void portal_tag(const struct portal *p, uint64_t rows, char tag[96]);
void portal_set_formats(struct portal *p, const struct result_shape *shape, const int16_t *formats,
                        uint32_t n);
/* A plan's portal for a command of ours: no name, dropped by portal_drop. NULL: its `prepared` is
 * set next, and planned when it is opened. */
int portal_create_internal(struct session *s, struct cached_plan *take_plan, struct portal **out);
int portal_set_params(struct session *s, struct portal *p, const struct datum *params, uint32_t n);
/* Those of the utility statement that runs, if it has any (session.params); `prepared` is set. */
void portal_take_params(struct session *s, struct portal *p);

/* ---- statements ---- */

/* Runs a statement of ours with parameters, trusted, planned once and kept. Rows go to
 * `each`. */
int statement_run_text(struct task *task, struct session *s, const char *text,
                       const uint32_t *types, const struct datum *values, uint32_t n,
                       int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                       struct err *err) MUST_CHECK;

/* ---- a command that runs ---- */

struct utility_run {
    struct session *s;
    const struct ast_node *node;
    const char *text; /* whole query string */
    size_t len;
    const struct result_shape *shape; /* the client's formats; NULL: simple protocol */
    struct portal *keeps;             /* gets the rows, by portal_keep; NULL: the client does */
    bool describe;                    /* send RowDescription before rows */
    bool top_level;                   /* not inside a function or several statements */
    bool last;                        /* the implicit transaction may end with it */
    char tag[96];
    uint64_t query_id; /* 0 if it must be computed from the text. */
};

#endif
