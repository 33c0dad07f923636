/* exec_int.h: what operators share.
 *
 * struct op is one running operator: its plan node, children, and a vtable. op_next is the only way
 * to pull from one: it slices what an operator overproduced, holds back an error until the rows
 * before it were taken, and counts. An operator's own next may return more rows than asked when all
 * it computed is pure (op->pure), because then no one can tell.
 *
 * rewind starts an operator over for new outer parameters; it must leave nothing of the last run
 * behind.
 */
#ifndef CAIRN_EXECUTOR_EXEC_INT_H
#define CAIRN_EXECUTOR_EXEC_INT_H

#include "base/hash.h"
#include "base/os/cpu_clock.h"
#include "base/runtime/task.h"
#include "executor/exec.h"
#include "executor/key_put.h"
#include "executor/rows/vector.h"
#include "planner/plan/plan_foreign.h"
#include "planner/plan/plan_op.h"
#include "planner/plan/plan_route.h"
#include "planner/plan/plan_write.h"
#include "types/expr/plain.h"

struct group_answers;
struct group_demand;
struct op;

struct op_vtable {
    int (*next)(struct op *op, uint32_t rows_max, struct batch **out, struct err *err);
    void (*rewind)(struct op *op); /* own state only; children are rewound by op_rewind */
    void (*close)(struct op *op);  /* NULL: nothing beside the arena */
    /* For who looks at what lies below, before the first row is asked for. */
    /* EXCHANGE: its fragment's tree when all of it runs here, until the next rewind; else NULL. */
    struct op *(*in_place)(struct op *op);
    /* Joins: takes in the right side. *shared: all of it is in memory for lanes to read, and the
     * left side is still to be read. */
    int (*build)(struct op *op, bool *shared, struct err *err);
    /* SCAN: opens it and cuts it (storage/kv_scan_split.h); *n_parts 0: it is read whole. */
    int (*cut)(struct op *op, uint32_t n_wanted, uint32_t *n_parts, struct err *err);
    /* A lane's SCAN: the part of its original that it gives until the next rewind. */
    void (*set_part)(struct op *op, uint32_t part);
    /* SCAN, after `cut`: applies kv_scan_align_parts and returns its result. */
    uint32_t (*align_parts)(struct op *op);
    /* AGGREGATE: returns whether it has many groups, can run in a worker, and groups by the first
     * key column of `scan`, whose rows stream into it. */
    bool (*follows_key)(struct op *op, const struct op *scan);
    /* KEPT: subquery_group_is_ready and subquery_group_run (op/subquery/subquery_group.h). */
    bool (*may_group)(const struct op *op, const struct group_demand *demand);
    int (*run_group)(struct op *op, const struct group_demand *demand, const struct batch *args,
                     uint32_t from, struct group_answers *out, struct err *err);
};

struct program {
    struct expr_exec *exec; /* NULL: absent, or plain */
    struct expr_plain plain;
    uint32_t traits;
    struct program *next; /* of the execution: for new outer values */
};

struct op {
    const struct op_vtable *vt;
    const struct plan_op *plan;
    struct exec *x;
    struct op *child[2];
    bool pure;        /* nothing below or here can fail, is volatile or waits on the host */
    bool in_turn;     /* below or here is a call that minds its turn among others (EXPR_IN_TURN) */
    bool by_row;      /* a writer: RETURNING wants each row before the next one is computed */
    bool keeps_first; /* children[0] answers the same again: not started over with its parent */
    bool stays;       /* one of its own programs needs the session: it runs in no lane */
    bool reads_settings; /* One of its own programs may depend on the session's settings. */
    bool drained;        /* its consumer will take all its rows */
    bool owns_values;    /* A subplan has a value that lasts for this run (plan_subplan.h). */
    bool lanes_tried;
    struct lanes *lanes; /* they run it, and what streams into it */
    bool ended;
    bool has_returned_all;  /* Unlike `ended`, it excludes errors and outlasts op_release. */
    uint32_t rows_expected; /* SCAN: a LIMIT above will probably do with so many; 0 = unknown */
    bool rows_suffice;      /* and surely */
    struct batch *pending;  /* overproduced: the rest of it */
    struct batch *read_ahead; /* The batch that follows it (birth_order.h), or NULL. */
    bool has_read_ahead;
    bool follows_settings;  /* It must not read ahead, because the consumer may change a setting. */
    bool failed;            /* stop is raised at the next call */
    bool is_metered;        /* A page trial or a subquery's cache has set rows_left. */
    bool is_over_budget;    /* It was asked for rows when none were left. */
    int32_t rows_left;
    struct err *stop;
    struct plan_actual actual;
    bool started; /* timing: since it was opened or rewound */
    uint64_t began_ns, began_cpu_ns;
};

struct spool;

struct exec_subplan {
    const struct plan_subplan *plan;
    struct op *root; /* built when first asked */
    struct memo *memo;
    struct in_set *set;        /* PLAN_SUB_IN */
    bool has_value;            /* The set, or the value of a row-independent subplan, is current. */
    uint64_t n_asked, n_known; /* PLAN_SUB_MANY */
    struct subquery_group *group; /* PLAN_SUB_GROUPED; NULL until it first runs. */
};

/* While a PLAN_SUB_MANY runs: which entries of its span the copies of an outer row ask for. */
struct entries_asked {
    uint32_t skipped, repeats;
    uint32_t most;   /* the plan's reply: its plan_apply.repeats */
    bool is_running; /* Its operators answer one batch with one batch, which must stay whole. */
};

/* An execution's use of a queue of after-events (after_queue.h). */
struct exec_after {
    struct after_queue *queue; /* NULL until there is an event. */
    bool is_action;            /* It is a referential action, and does not own the queue. */
    bool has_succeeded;
    uint64_t statement;       /* Its number among the executions that use the queue. */
    uint64_t start;           /* The queue's position when it was opened. */
    uint64_t source_position; /* The queue's position before the last batch of env.source. */
};

/* What a locking clause needs to tell whether it follows a data-modifying WITH query. */
struct write_order {
    uint32_t join_depth;         /* The number of running joins and set operations. */
    uint32_t subplan_depth;      /* The number of running subqueries of expressions. */
    const struct spool *running; /* The innermost WITH query that is computing rows, or NULL. */
    uint64_t read_count;         /* The number of reads of WITH queries so far. */
    uint64_t search_count;       /* The number of searches of join_lock_order.c so far. */
};

struct exec {
    struct exec_env env;
    struct kv_read read;
    struct exec_plan *plan;
    struct arena arena;
    struct op *root;
    struct op **ops; /* by operator id */
    uint32_t n_ops;
    struct plan_actual *actuals;
    struct plan_actual
        *remote_actuals; /* by operator id, summed over fragments elsewhere; NULL = none */
    struct datum *outer; /* $outer values */
    uint32_t n_outer;
    struct spool **spools; /* by CTE slot */
    uint32_t n_spools;
    struct entries_asked asked;
    struct exec_subplan *subplans;
    struct program *programs;
    bool is_cursor;          /* The consumer may stop at any row. */
    uint64_t promised_rows;  /* It will not stop before it has this many rows in total. */
    bool sees_writes;        /* they or a trigger may read written rows: rows are written singly */
    bool has_impure;         /* one of them is not pure, and so may make values of any length */
    struct writers *writers; /* writers.h; NULL until they share something */
    struct write_order write_order;
    /* Set by writers_open: they run after the last row, and when the execution is closed. */
    int (*finish_writers)(struct exec *x, struct err *err);
    void (*close_writers)(struct exec *x);
    struct exec_after after;
    uint64_t affected;
    uint64_t source_affected; /* The value of `affected` before the last batch of env.source. */
    bool wrote;
    bool locks_in_order; /* It no longer tries to lock rows in all groups at once (W15). */
    bool is_stopped;
    bool defers_snapshot; /* The first exec_next must replace the provisional snapshot in `read`. */
    bool recorded;        /* its pipelines go to env.log */
    struct cpu_clock cpu;
    bool timing; /* asked for, or recorded */
    struct expr_env expr_env;
    const struct plan_op *fed; /* a lane: the operator that has no children here */
    /* The share of a distributed fragment that this execution runs, or NULL. */
    const struct fragment_instance *instance;
    /* The first deferred error that calls for a retry, or NULL, and the kind of that retry. */
    const struct err *retry_error;
    enum kv_retry retry;
    struct exec_limit *limit; /* See exec_limit.h. It is usually NULL, and workers share it. */
    struct cpu_clock limit_clock;
    struct plan_progress *reported;    /* The latest reports (fragment_report.h), or NULL. */
    const struct key_watch *key_watch; /* See key_watch.h. It is usually NULL. */
};

struct exec_plan {
    int32_t refs;
    struct arena arena;
    struct plan plan;
    const struct plan_header *head;
    uint32_t n_schemas;
    const struct kv_schema **schemas;
    uint32_t n_ops; /* operator ids are below it */
    bool is_snapshot_use_known;
    uint8_t snapshot_use; /* An enum kv_snapshot_use, cached by exec_plan_snapshot_use. */
};

/* ---- pulling ---- */
int op_next(struct op *op, uint32_t rows_max, struct batch **out, struct err *err);
void op_rewind(struct op *op);
/* Frees what op_rewind would, when no more rows are needed. It does not count as a loop. */
void op_release(struct op *op);
void op_close(struct op *op);
/* Keeps an error until the rows already produced were taken. If the error calls for a retry of the
 * statement, exec_next raises it instead of returning those rows. */
void op_fail_later(struct op *op, const struct err *err);
/* How many rows to ask a child for: everything when nothing can be observed. */
static inline uint32_t op_want(const struct op *child, uint32_t rows_max)
{
    return child->pure ? BATCH_ROWS : rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS;
}
int op_create(struct exec *x, plan_off at, struct op **out, struct err *err);
/* In a lane: the statement's own operator of the same plan. Else NULL. */
struct op *op_original(const struct op *op);
void *op_alloc(struct exec *x, size_t bytes);
/* Opens an execution of a plan that has no operators, with the session and the snapshot of another
 * execution. It serves to open the plan's targets and programs, and is closed by exec_close. */
struct exec *exec_open_context(struct exec_plan *plan, const struct exec *like);

/* ---- programs ---- */
int program_open(struct exec *x, plan_off at, struct program *out, struct err *err);
/* For programs_eval alone: a column or a short parameter as it is gets no execution. */
int program_open_column(struct exec *x, plan_off at, struct program *out, struct err *err);
/* For program_scalar alone: a parameter or an outer value gets none. */
int program_open_value(struct exec *x, plan_off at, struct program *out, struct err *err);
/* Returns whether the program has no trait that its operator or execution must know in advance. */
bool program_may_open_late(const struct exec *x, plan_off at);
static inline bool program_is_absent(const struct program *p)
{
    return !p->exec && !p->plain.op;
}
void program_done(struct program *p);
/* One of the programs an operator runs: what it means for the operator's traits. */
void op_runs(struct op *op, const struct program *p);
bool program_stays(const struct program *p);
bool program_pure(const struct program *p);
/* Programs over the live rows of a batch, one a column (absent ones leave theirs), as if rows were
 * computed one after another: where calls mind their turn, they are. cols: as many vectors over the
 * batch's rows. The first failing row's error, with the live rows before it in *n_ok. */
int programs_eval(struct exec *x, const struct program *programs, uint32_t n, const uint32_t *types,
                  struct batch *b, struct vec *cols, uint32_t *n_ok, struct err *err);
/* One value without input columns. Bytes in `arena`. */
int program_scalar(struct exec *x, struct program *p, struct arena *arena, struct datum *out,
                   struct err *err);
/* Filters the batch in place (its sel); live rows after rows_max passing ones are left over:
 * *n_seen live rows were looked at. */
int program_filter(struct exec *x, struct program *p, struct batch *b, uint32_t rows_max,
                   uint32_t *n_seen, struct err *err);
void exec_set_outer(struct exec *x);

/* ---- vectors ---- */
/* A batch of storage's as an operator may give it out. Programs make their values in a batch's
 * arena, and that of storage's is charged to nobody. */
struct batch *batch_charged(struct exec *x, struct batch *take_batch);
/* A batch without rows, columns as the operator declares. */
struct batch *batch_for(struct exec *x, uint32_t n_cols);
/* Live rows [from, from + n) as a batch of its own. */
struct batch *batch_slice(struct exec *x, const struct batch *b, uint32_t from, uint32_t n);
/* Dense copy with long bytes copied; numeric forms kept. NULL and err set when memory is out. */
struct batch *batch_keep(struct exec *x, const struct batch *b, const char *what, struct err *err);
int exec_no_memory(struct exec *x, const char *what, struct err *err);
/* Canonical vectors of columns cols[] of a batch (all live rows), dense. types: per key. */
void keys_canon(struct exec *x, struct batch *b, const uint32_t *cols, const uint32_t *types,
                uint32_t n_keys, struct vec *out, struct arena *arena);

/* ---- a list of batches ---- */
struct batch_list {
    struct batch **batches;
    uint32_t n, cap;
    uint64_t rows, bytes;
};
int batch_list_add(struct exec *x, struct batch_list *s, const struct batch *b, const char *what,
                   struct err *err);
void batch_list_clear(struct batch_list *s);

/* ---- spools (CTEs) ---- */
struct spool {
    struct op *source; /* pulled when a reader runs ahead */
    /* The rows so far (batch_store.h), or NULL. */
    struct batch_store *store;
    bool done;
    bool writes;                /* It is a data-modifying WITH query. */
    bool is_read_by_main;       /* It has been read outside the subqueries of expressions. */
    uint64_t last_read;         /* The value of write_order.read_count after its last read. */
    uint64_t last_search;       /* The last search of join_lock_order.c that has visited it. */
    struct batch_list *working; /* recursion: readers see this instead */
    struct batch_queue *feed;   /* ROUTE: the only reader takes its rows from here instead */
    uint64_t inputs;            /* As in plan_with. */
    bool is_current;            /* None of the inputs has changed since the source last ran. */
};
struct spool *exec_spool(struct exec *x, uint32_t slot);

/* ---- subplans ---- */
/* The outer values an inner plan reads. */
void exec_set_slots(struct exec *x, struct plan_list slots, const struct datum *values);
/* Outdates the subplans and WITH queries that read one of `inputs` (plan_subplan.h). */
void exec_change_inputs(struct exec *x, uint64_t inputs);
/* Outdates the values of the subplans that last for one run of `op`. */
void exec_outdate_values(struct op *op);
void memo_close(struct memo *m); /* NULL is fine */
void in_set_close(struct in_set *set);
int exec_subplan_call(struct task *task, void *ctx, uint32_t index, const struct vec *args,
                      uint32_t n_args, const uint16_t *sel, uint32_t n, struct vec *out,
                      struct arena *arena, uint32_t *failed, struct err *err);
/* many: 1 + a PLAN_SUB_MANY's number; 0: none. False too once it has left too much open. */
bool may_ask_many(const struct exec *x, uint32_t many, uint32_t n_rows);
/* args: FLAT, of which rows[0..n) ask. *out: `repeats` rows for each, a batch at most, in FLAT
 * vectors, the caller's; NULL: all is left open.
 * No value's error comes from here: the plan for one row finds it in its turn. */
int ask_many(struct exec *x, uint32_t many, const struct vec *args, const uint32_t *rows,
             uint32_t n, uint32_t repeats, struct batch **out, struct err *err) MUST_CHECK;

/* column: PLAN_MANY_KNOWN or PLAN_MANY_HAS_ROW. */
static inline bool many_says(const struct batch *answers, uint32_t column, uint32_t row)
{
    return ((const bool *)answers->cols[column].data)[row];
}

/* ---- constructors, one an operator ---- */
#define PLAN_OP(name, struct_name)                                                                 \
    int op_##struct_name(struct exec *x, const struct struct_name *plan, struct op **out,          \
                         struct err *err);
#include "planner/plan/plan_op.def"
#undef PLAN_OP
/* A new op of `bytes` with its children built. */
int op_new(struct exec *x, const struct plan_op *plan, size_t bytes, const struct op_vtable *vt,
           struct op **out, struct err *err);

#endif
