/* exec.h: running a plan.
 *
 *   exec_plan_load(plan) -> exec_open(plan, env) -> exec_next ... -> exec_close
 *
 * A plan is a tree of operators pulled from the top (Volcano) in batches of at most BATCH_ROWS rows
 * (MonetDB/X100). Each execution belongs to one fiber; an operator that waits (storage, network, a
 * sequence) just sleeps in it.
 *
 * Demand. exec_next(rows_max) gives at most rows_max rows and never computes a row its consumer
 * cannot use where computing it may fail or has side effects. Rows before a failing row are
 * delivered first; the error is raised when more is asked for.
 *
 * Ownership. A batch handed out belongs to the caller (batch_destroy). Its long bytes may point
 * into the execution's own memory (the build side of a join): it is used up before exec_close.
 *
 * Memory is charged to env->account; passing its limit is 53200, naming the operator.
 *
 * Writing operators run inside exec_next; a statement without RETURNING gives its result at the
 * first call (NULL) and exec_affected then counts its rows.
 */
#ifndef CAIRN_EXECUTOR_EXEC_H
#define CAIRN_EXECUTOR_EXEC_H

#include "executor/foreign_host.h"
#include "planner/catalog/system_table.h"
#include "planner/cost/actual.h"
#include "planner/plan/plan.h"
#include "planner/planner.h"
#include "storage/kv.h"
#include "types/expr/expr.h"

struct exec;
struct exec_plan;
struct foreign_write;
struct op;
struct spill_space; /* executor/spill.h */
struct trigger_host; /* executor/trigger_host.h */
struct exec_remote; /* fragments on other nodes: executor/remote.h */

/* A plan ready to run: checked, its schemas decoded. Immutable and counted; may be shared by
 * executions of one core. */
int exec_plan_load(const struct plan *plan, struct exec_plan **out, struct err *err) MUST_CHECK;
struct exec_plan *exec_plan_ref(struct exec_plan *p);
void exec_plan_unref(struct exec_plan *p);
uint64_t exec_plan_memory(const struct exec_plan *p); /* the same for its whole life */
const struct plan *exec_plan_bytes(const struct exec_plan *p);
/* The storages it reads or writes, for kv_stmt_begin. */
const struct kv_schema *const *exec_plan_schemas(const struct exec_plan *p, uint32_t *n);

/* What a foreign key leaves to the session: rows that point at a removed or changed key when the
 * key has an action, and the violations and new references of a deferrable key. */
struct exec_foreign {
    uint32_t constraint_oid, child_oid;
    bool reverse; /* seen from the referenced table */
    char action;  /* 'c', 'n', 'd'; 0 = a violation or a new reference */
    uint32_t n;
    const uint32_t *types;       /* of the values, in the constraint's order */
    const struct datum *key;     /* the referenced key: removed, changed or missing */
    const struct datum *new_key; /* NULL: the row was deleted, or a violation */
    /* An action may have several consecutive keys. The session may leave an ON UPDATE action with
     * several keys unsettled, and is then asked for one key at a time. Several new references
     * are an offer to check them early, and `settled` then has an element for each. */
    uint32_t key_count;
    bool is_immediate; /* The violation may not be deferred. */
    /* The violation is void if the referenced key exists again (reverse), or if no row references
     * the missing key any more. */
    bool rechecks;
};

/* When a pipeline runs on several cores (executor/parallel.h). All zero: never. */
struct exec_lanes {
    uint32_t count_max;
    uint32_t cost_min; /* microseconds it is expected to take on one */
};

struct exec_env {
    struct task *task;
    struct kv *kv;
    struct kv_txn *txn;         /* NULL in a fragment away from the gateway */
    const struct kv_read *read; /* copied */
    const struct datum *params;
    uint32_t n_params;
    struct expr_host *host;
    const struct type_env *types; /* without a host; NULL: the default */
    const struct catalog_view *view; /* CATALOG_SCAN */
    const struct system_source *system;
    struct exec_remote *remote; /* NULL: every fragment runs here, reading through kv */
    struct mem_account *account;
    struct spill_space *spill; /* where rows go that the account has no room for; NULL: nowhere */
    bool timing;          /* measure each operator's time */
    struct cost_log *log; /* of the core: where its pipelines are recorded; NULL = nowhere */
    /* Rows for a SOURCE operator (COPY FROM): *out NULL at the end. */
    int (*source)(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                  struct err *err);
    void *source_ctx;
    /* Which row of the source's last batch could not be written; may be NULL. */
    uint32_t *failed_row;
    /* An execution that failed within the source's last batch, because its plan no longer held. The
     * new one goes on from there: count and queued events of the batches before become its own. */
    struct exec *before;
    struct exec_lanes lanes;
    const struct op *lane_of; /* a lane: run the pipeline that ends in this operator */
    /* A fragment: run this tree on these shards only. */
    uint32_t fragment;
    const uint16_t *shards;
    uint16_t n_shards;
    uint64_t (*row_id)(void *ctx); /* hidden row ids: cluster-unique, rising */
    /* Returns a row ID that puts a row of a co-located table into the shard of `bucket`. */
    uint64_t (*row_id_in_bucket)(void *ctx, uint32_t bucket, uint32_t n_shards);
    void *row_id_ctx;
    /* The stamps of written rows. Both receive foreign_ctx, and are NULL where rows are copied.
     * draw_births returns the first of `count` births, which is `wanted` if that is still free. */
    int64_t (*draw_births)(void *ctx, int64_t wanted, uint32_t count);
    int (*get_writer)(struct task *task, void *ctx, uint32_t *xid, struct err *err);
    /* *settled false: a violation that may not wait. May be NULL where nothing is written. */
    int (*foreign)(void *ctx, struct task *task, const struct exec_foreign *event, bool *settled,
                   struct err *err);
    /* Counts the searches of a foreign key check in a table or an index. It may be NULL. */
    void (*count_searches)(void *ctx, uint32_t table_oid, uint64_t storage, uint32_t searches,
                           uint32_t rows);
    foreign_open_fn *open_foreign_scan; /* It is NULL where no foreign table can be read. */
    void *foreign_ctx;
    struct trigger_host *triggers; /* NULL where no table with triggers is written */
    /* It receives foreign_ctx (foreign_write.h). */
    int (*write_foreign)(struct task *task, void *ctx, struct foreign_write *write,
                         struct err *err);
};

/* env is copied; what it points to must outlive the execution. */
int exec_open(struct exec_plan *plan, const struct exec_env *env, struct exec **out,
              struct err *err) MUST_CHECK;
/* *out = NULL at the end. */
int exec_next(struct exec *x, uint32_t rows_max, struct batch **out, struct err *err) MUST_CHECK;
uint64_t exec_affected(const struct exec *x);
/* Array by operator id, plan_header's operators; valid until exec_close. */
const struct plan_actual *exec_actuals(struct exec *x);
/* A portal continued in a later message runs on another statement's fiber. */
void exec_set_task(struct exec *x, struct task *task);
/* Closes the operators, which makes exec_actuals final. No more rows may be pulled. */
void exec_stop(struct exec *x);
void exec_close(struct exec *x);

#endif
