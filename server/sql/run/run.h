/* run.h: plans, prepared statements, and portals that run them.
 *
 * A text becomes a struct prepared; with the catalog as it stands it has a cached_plan; a portal
 * runs that for the client, or for a command of ours, and again while that is allowed.
 */
#ifndef CAIRN_SERVER_SQL_RUN_H
#define CAIRN_SERVER_SQL_RUN_H

#include "executor/batch_store.h"
#include "parser/statement_kind.h"
#include "server/sql/host/host.h"
#include "server/sql/monitor/measurement.h"
#include "server/sql/session/session.h"
#include "storage/kv_follower.h"

/* ---- plans (plan_cache.c) ---- */

struct plan_cache;

/* A loaded plan with what the session must know of it. Counted; shared by the sessions of a core.
 */
struct cached_plan {
    uint32_t refs;
    bool cached; /* found by its key; else private to a portal */
    struct arena arena;
    const uint8_t *key;
    uint32_t key_len;
    struct list_node lru;
    uint64_t cached_bytes; /* What it counts for in the cache. */
    struct exec_plan *exec;
    uint32_t flags;            /* enum plan_flags */
    uint16_t command;          /* enum plan_command */
    const struct err *refusal; /* of a privilege that its role lacks; NULL: it may run */
    uint32_t n_params;
    const uint32_t *params;
    struct result_shape shape; /* formats all text */
    uint32_t n_keys;           /* shape.columns beyond shape.n (portal_key.h) */
    uint32_t n_depends;
    const uint32_t *depends;
    const uint8_t *locks;        /* enum kv_table_lock of each */
    const uint8_t *schema_locks; /* of each storage the plan reads or writes */
    uint64_t *versions;
    uint64_t catalog_number;      /* session.view_number it was made at */
    uint64_t *rows;               /* of the plan's storages, when it was made */
    mono_ns sized;                /* they were last looked at */
    bool outgrown;                /* by them */
    uint64_t *changes;            /* statistics_changes of its storages, when it was made */
    uint64_t models_stamp;        /* cost_models.h: 0 = no trained model was asked */
    uint64_t pins_version;        /* The version of the pinned plans when it was made. */
    struct learned_plan *learned; /* learn/learning.h; NULL if it reads only small tables. */
    struct guarded_plan *guarded; /* plan_guard.h; NULL if its executions are not compared. */
    bool serializable;            /* made for that level, or for the others */
    bool momentary;               /* holds a constant read from the clock ('now'): never shared */
    /* It only describes the statement, which is planned for each execution (planner_pruning). */
    bool needs_values;
    /* How many such plans were made, and how many of them kept a large share of the partitions. */
    uint64_t n_custom, n_custom_wide;
    /* For a plan whose parameters stand for literals (plan_sharing.h), the type modifier with which
     * each literal is read. NULL for any other plan. */
    const int32_t *literal_typmods;
    /* For the statistics (portal_measure.h). They are set when the plan first runs. */
    const struct plan_outline *outline;
    uint64_t query_id;
    /* NULL unless other plans are better for some parameter values (plan_variant.h). */
    struct plan_variants *variants;
};

/* Returns the size of a cache of one core: `most`, or less on a node with little memory. */
uint64_t core_cache_limit(const struct sql_node *node, uint64_t most);
struct plan_cache *plan_cache_create(struct mem_account *account);
void plan_cache_destroy(struct plan_cache *cache);
void cached_plan_unref(struct cached_plan *p);
struct cached_plan *cached_plan_ref(struct cached_plan *p);

struct prepared;
/* The plan for the prepared statement as things stand (view refreshed), planned anew if need be.
 * One reference. */
int plan_get(struct task *task, struct session *s, struct prepared *p, struct cached_plan **out,
             struct err *err) MUST_CHECK;
/* Finds or makes the plan for these parameter values, in place of `described`, which has
 * needs_values or variants. Returns one reference, possibly to `described` itself. */
int plan_for_values(struct task *task, struct session *s, struct prepared *p,
                    struct cached_plan *described, const struct datum *values, uint32_t n_values,
                    struct cached_plan **out, struct err *err) MUST_CHECK;
/* The plan will be used: its objects cannot change any more. The first one settles parameters and
 * shape; 0A000 when a later one's rows are not what the client was promised. */
int plan_promise(struct session *s, struct prepared *p, struct cached_plan *plan,
                 struct err *err) MUST_CHECK;
/* A prepared statement for a text that is one statement with a plan at hand: no parsing. NULL: not
 * such a text. */
struct prepared *prepared_known(struct session *s, const char *text, size_t len,
                                const uint32_t *types, uint32_t n_types, const char *name);
/* Returns a prepared statement for a Query message without parsing it, if the text is one statement
 * that differs from an earlier one only in its literals. Otherwise returns NULL. The statement
 * borrows `text`. */
struct prepared *prepared_from_template(struct session *s, const char *text, size_t len);
/* Are the objects it was made of still the same? The view is fresh. */
bool plan_holds(struct session *s, struct cached_plan *p);
/* Loads a plan made elsewhere (COPY, nested statements), uncached. One reference. */
int plan_load(struct session *s, const struct plan *plan, struct cached_plan **out,
              struct err *err) MUST_CHECK;

bool result_shape_same(const struct result_shape *a, const struct result_shape *b);
void result_shape_copy(struct result_shape *out, const struct result_shape *from,
                       struct arena *arena);

/* ---- statistics (statistics.c) ---- */

/* A table had `then` rows and has `now`: what was found out of it no longer says much. */
bool statistics_outgrown(uint64_t then, uint64_t now);
/* Rows that statements on this node have written to a table, by its storage, since it was analyzed
 * here. A hint: tables may share a counter. */
uint64_t statistics_changes(const struct sql_node *node, storage_id home);
void statistics_note_changes(struct sql_node *node, const struct cached_plan *plan, uint64_t rows);
/* Have so many of `rows` rows changed between two counts that their values may be others? */
bool statistics_stale(uint64_t rows, uint64_t then, uint64_t now);
struct stat_cache *stat_cache_create(void);
void stat_cache_destroy(struct stat_cache *c);
/* Plans, sampling the tables nothing is known of yet. options: session_planner_options'. */
int session_plan(struct task *task, struct session *s, const struct ast_node *statement,
                 const struct planner_options *options, struct arena *arena, struct plan *out,
                 struct err *err) MUST_CHECK;
/* planner_options.stats. */
const struct stat_table *session_table_stats(void *session, const struct cat_object *table);
/* Statistics of all columns from about rows_max rows, into the arena. may_scan: if this node holds
 * none, the table is read in the session's transaction. */
int session_sample_table(struct task *task, struct session *s, const struct cat_object *table,
                         uint32_t rows_max, bool may_scan, struct arena *arena,
                         struct stat_table *out, struct err *err) MUST_CHECK;

/* ---- prepared statements and portals ---- */

struct prepared {
    uint32_t refs;
    struct arena arena;
    const char *name;
    const char *text; /* of the statement alone, unless shown otherwise */
    size_t len;
    struct ast_node *node; /* NULL: empty, or not parsed yet */
    bool parsed, empty, plannable, from_sql;
    bool is_trusted; /* the server's own: catalog_view.is_trusted */
    bool for_cursor; /* planner_options.for_cursor */
    bool composed; /* a tree put together by a command, not by its text alone: no plan is shared */
    const char *source; /* the query string with its PREPARE; NULL: as `whole` */
    const char *whole;  /* the query string the node's offsets count in */
    size_t whole_len;
    /* Parameters: as declared (0: to be inferred) until settled by the first plan, which every
     * later one keeps to. */
    uint32_t n_types;
    uint32_t *types;
    bool settled;
    const struct planner_variables *variables; /* in its arena, of a routine; NULL = none */
    bool promised; /* its client was told the shape, which may not change any more */
    struct result_shape shape;
    /* True if the statement came in a Query message and may use a shared plan (plan_sharing.h). */
    bool may_share;
    struct statement_literals *literals; /* NULL until literals are found that can be parameters. */
    struct datum *literal_values;        /* The parameter values for its shared plan. */
    struct cached_plan *plan;            /* the last one */
    uint64_t plan_stamp;                 /* session.view_stamp it was good for */
    uint64_t prepared_us;
    struct session_settings *settings; /* those of that time, by which later plans read its
                                          constants, too; NULL: it runs at once */
};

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
    bool is_cursor, scroll, no_scroll, hold, binary, sent_any;
    bool timing;         /* EXPLAIN ANALYZE */
    uint64_t explain_ns; /* The execution time that auto_explain.h has measured. */
    bool pinned;         /* its statement runs: the end of its transaction does not drop it */
    struct mem_account account;
    struct session_host host;
    struct catalog_view view;           /* counted catalog; search path copied */
    struct kv_follower_choice follower; /* See portal_follower.h. */
    bool may_be_stale;                  /* max_read_staleness applies to the statement. */
    bool reads_locally;                 /* No part of the plan is sent to the leaders. */
    struct kv_read read;
    /* Of a routine's: the read_seq of the statement whose writes it must not see, and the clock of
     * the client's statement. 0: its own. */
    uint32_t read_seq;
    int64_t statement_us;
    struct portal_snapshot snapshot;
    bool is_retried;        /* this is not its first attempt */
    bool used_older_cursor; /* a function that it called has moved or closed such a cursor */
    uint64_t first_inner;   /* portals from this number on were made while it ran; 0: unknown */
    bool computes;
    struct portal *caller; /* while it is among session.running: the one around it */
    struct exec *exec;
    int (*source)(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                  struct err *err); /* COPY FROM */
    void *source_ctx;
    uint32_t *failed_row; /* exec_env.failed_row */
    struct exec *before;  /* exec_env.before; exec is NULL then */
    /* Stored rows: DML with RETURNING under a row limit, scrollable and held cursors. */
    bool stores;
    bool stores_first;          /* a cursor without SCROLL: only while they are few */
    struct batch_store *stored; /* NULL until there is a row */
    struct batch_reader stored_reader;
    uint64_t stored_rows;
    uint64_t
        position; /* rows given so far (cursor: on row `position`; past the end stored_rows + 1) */
    struct batch *current; /* the keys of that row (portal_key.h); NULL: none */
    uint64_t affected;
    /* The session's when it was made: its parameters are no older. */
    uint64_t view_number, view_changes;
    uint64_t number;     /* in order of creation */
    uint64_t created_us; /* wall clock; 0: made by a command */
    const char *query;
    const char *tag; /* of a command that has run */
    struct measurement measurement;
};

/* It will be kept: from now on its constants are what they are. */
void prepared_date(struct session *s, struct prepared *p);
struct prepared *prepared_create(struct session *s, const char *name);
void prepared_set_types(struct prepared *p, const uint32_t *types, uint32_t n);
struct prepared *prepared_ref(struct prepared *p);
void prepared_unref(struct prepared *p);
/* NULL: none (26000 is set). name "" is the unnamed one. */
struct prepared *prepared_find(struct session *s, const char *name, struct err *err);
/* CLOSE, DEALLOCATE; nothing when there is none. */
void prepared_drop(struct session *s, const char *name);
int prepared_need_ast(struct task *task, struct session *s, struct prepared *p,
                      struct err *err) MUST_CHECK;

/* A portal named `name`, replacing the unnamed one; 42P03 when it exists. */
int portal_create(struct task *task, struct session *s, const char *name, struct portal **out,
                  struct err *err) MUST_CHECK;
struct portal *portal_find(struct session *s, const char *name);
void portal_drop(struct task *task, struct session *s, struct portal *p);
/* Those made since `first`, at the end of a transaction or savepoint; held cursors that were stored
 * stay if keep_held or older. */
void portal_drop_since(struct task *task, struct session *s, uint64_t first, bool keep_held);
/* All but the one that runs. */
void portal_drop_all(struct task *task, struct session *s);
/* 55000: it has run, failed, or is running. */
int portal_refuse(const struct portal *p, struct err *err) MUST_CHECK;
int portal_hold_all(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* The statement's plan with weak locks on what it uses, until the transaction ends. One reference.
 */
int portal_plan(struct task *task, struct session *s, struct prepared *pr, struct cached_plan **out,
                struct err *err) MUST_CHECK;
/* One run of a portal: where its rows go (the client, or a function), and what it came to. */
struct row_target {
    bool to_client;
    bool describe;                    /* the client is told their columns first */
    const struct result_shape *shape; /* formats of this run */
    int (*each)(void *ctx, struct batch *batch, struct err *err);
    void *ctx;
    uint64_t rows_max; /* 0: all */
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
/* After a failure that allows to do the same again (kv_txn_retry): undoes what was done since the
 * savepoint, and reads the catalog where it was behind. attempt: from 0. False: err stands, or says
 * what came in between. */
bool statement_undo(struct task *task, struct session *s, uint32_t savepoint, int attempt,
                    struct err *err);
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

/* ---- foreign keys that act or wait (foreign.c) ---- */

/* exec_env.foreign; ctx is the session. */
int foreign_event(void *ctx, struct task *task, const struct exec_foreign *event, bool *settled,
                  struct err *err) MUST_CHECK;
/* trigger_host.hide_detail */
void foreign_hide_detail(void *session, uint32_t table_oid, struct err *err);
/* A child's value is compared in its parent's type: the cast to write behind it where = would take
 * another, else "". */
const char *foreign_cast(uint32_t type, uint32_t parent);
/* Is it sure that a cast to the type rounds or cuts no value of the column? */
bool foreign_keeps_values(const struct cat_column *from, uint32_t type, int32_t typmod);
/* Before a column gets other values. 55006 if a violation that waits would get lost: it is
 * remembered by its value, and a NOT VALID key is not checked anew. */
int foreign_check_rewrite(struct task *task, struct session *s, const struct cat_object *table,
                          int32_t attnum, struct err *err) MUST_CHECK;
/* Has SET CONSTRAINTS put off the foreign key or trigger, or else its definition? */
bool constraint_is_deferred(const struct session *s, uint32_t oid, bool initially);
int foreign_set_modes(struct task *task, struct session *s,
                      const struct ast_constraints_set_stmt *stmt, struct err *err) MUST_CHECK;

/* ---- statements ---- */

/* Runs a statement of ours with parameters, trusted, planned once and kept. Rows go to
 * `each`. */
int statement_run_text(struct task *task, struct session *s, const char *text,
                       const uint32_t *types, const struct datum *values, uint32_t n,
                       int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                       struct err *err) MUST_CHECK;
/* For the memory of one statement; belongs to the session's. */
struct mem_account statement_account(struct session *s);
/* job_run_cancelable for work that allocates from `arena`: accounts belong to the core and are
 * charged there, afterwards. */
void session_job(struct task *task, struct arena *arena, task_fn *fn, void *arg);
/* Long texts are parsed by a worker. */
int statement_parse(struct task *task, struct session *s, struct arena *arena, const char *text,
                    size_t len, struct parse_result *result, struct err *err) MUST_CHECK;
/* Sends a notice for each name that the parser has truncated. */
void statement_report_names(struct task *task, struct session *s,
                            const struct parse_result *result);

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
};

#endif
