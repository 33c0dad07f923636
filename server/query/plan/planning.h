/* planning.h: prepared statements, their cached plans, and the statistics for planning. */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLANNING_H
#define CAIRN_SERVER_QUERY_PLAN_PLANNING_H

#include "parser/statement_kind.h"
#include "server/builtin/host.h"
#include "server/monitor/measurement.h"
#include "server/query/plan/cache_policy.h"
#include "server/session/session.h"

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
    struct cache_item item;
    struct exec_plan *exec;
    uint32_t flags;            /* enum plan_flags */
    uint16_t command;          /* enum plan_command */
    const struct err *refusal; /* of a privilege that its role lacks; NULL: it may run */
    uint32_t n_params;
    const uint32_t *params;
    const uint32_t *declared_params; /* As in struct plan. */
    struct result_shape shape;       /* formats all text */
    uint32_t n_keys;                 /* shape.columns beyond shape.n (portal_key.h) */
    uint32_t n_depends;
    const uint32_t *depends;
    const uint8_t *locks;          /* enum kv_table_lock of each */
    const uint8_t *schema_locks;   /* of each storage the plan reads or writes */
    const uint8_t *snapshot_modes; /* The same, with KV_ONLY_CHECKED where it applies. */
    uint64_t *versions;
    uint64_t catalog_number;      /* The last session.view_state.number that it was valid for. */
    uint64_t publication_stamp;   /* It is 0 for a plan that only reads. */
    uint64_t *rows;               /* of the plan's storages, when it was made */
    mono_ns sized;                /* they were last looked at */
    bool outgrown;                /* by them */
    uint64_t *changes;            /* statistics_changes of its storages, when it was made */
    uint64_t models_stamp;        /* cost_models.h: 0 = it survives a calibration */
    uint64_t pins_version;        /* The version of the pinned plans when it was made. */
    struct learned_plan *learned; /* learn/learning.h; NULL if it does not qualify. */
    struct guarded_plan *guarded; /* plan_guard.h; NULL if its executions are not compared. */
    float budget_us;              /* portal/portal_budget.h; 0 if it is never replaced. */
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
    /* For plan_validity.h. Without `reads`, the plan is valid for only one catalog version. */
    const struct catalog_reads *reads;
    uint64_t cluster_stamp;
    uint64_t fingerprint, verified_number;
    const uint8_t *partition_uses; /* See plan_partitions.h. It is NULL without regions. */
    bool needs_admission, uses_stamped_index; /* See plan_stamps.h. */
};

/* Returns the size of a cache of one core: `most`, or less on a node with little memory. */
uint64_t core_cache_limit(const struct sql_node *node, uint64_t most);
struct plan_cache *plan_cache_create(const struct sql_node *node, struct mem_account *account);
void plan_cache_destroy(struct plan_cache *cache);
void cached_plan_unref(struct cached_plan *p);
struct cached_plan *cached_plan_ref(struct cached_plan *p);

struct prepared;
/* Returns the plan of a prepared statement for the current catalog, and plans again if necessary.
 * One reference. */
int plan_get(struct task *task, struct session *s, struct prepared *p, struct cached_plan **out,
             struct err *err) MUST_CHECK;
/* Finds or makes the plan for these parameter values, in place of `described`, which has
 * needs_values or variants. Returns one reference, possibly to `described` itself. */
int plan_for_values(struct task *task, struct session *s, struct prepared *p,
                    struct cached_plan *described, const struct datum *values, uint32_t n_values,
                    struct cached_plan **out, struct err *err) MUST_CHECK;
struct replanning;
/* Makes an uncached plan for a statement that is running with these values. One reference. */
int plan_again(struct task *task, struct session *s, struct prepared *p, const struct datum *values,
               uint32_t n_values, const struct replanning *how, struct cached_plan **out,
               struct err *err) MUST_CHECK;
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
struct stat_cache *stat_cache_create(const struct sql_node *node);
void stat_cache_destroy(struct stat_cache *c);
/* Plans, sampling the tables nothing is known of yet. options: session_planner_options'. */
int session_plan(struct task *task, struct session *s, const struct ast_node *statement,
                 const struct planner_options *options, struct arena *arena, struct plan *out,
                 struct err *err) MUST_CHECK;
/* planner_options.stats. */
const struct stat_table *session_table_stats(void *session, const struct cat_object *table);

/* ---- prepared statements ---- */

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
    bool for_loop;   /* planner_options.for_loop */
    bool composed; /* a tree put together by a command, not by its text alone: no plan is shared */
    const char *source; /* the query string with its PREPARE; NULL: as `whole` */
    const char *whole;  /* the query string the node's offsets count in */
    size_t whole_len;
    /* Parameters: as declared (0: to be inferred) until settled by the first plan, which every
     * later one keeps to. */
    uint32_t n_types;
    uint32_t *types;
    const uint32_t *declared_types; /* The types with their domains, or NULL if there are none. */
    bool settled;
    const struct planner_variables *variables; /* in its arena, of a routine; NULL = none */
    bool promised; /* its client was told the shape, which may not change any more */
    struct result_shape shape;
    /* True if the statement came in a Query message and may use a shared plan (plan_sharing.h). */
    bool may_share;
    struct statement_literals *literals; /* NULL until literals are found that can be parameters. */
    struct datum *literal_values;        /* The parameter values for its shared plan. */
    struct cached_plan *plan;            /* the last one */
    uint64_t plan_stamp;                 /* session.view_state.stamp it was good for */
    uint64_t prepared_us;
    struct session_settings *settings; /* those of that time, by which later plans read its
                                          constants, too; NULL: it runs at once */
    uint64_t created_at;               /* The value of session.retry_clock at its creation. */
    bool has_no_password;              /* `whole` has been searched, and may be shown as it is. */
    uint64_t query_id; /* The query ID of a transaction command, or 0 if it is not known. */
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

#endif
