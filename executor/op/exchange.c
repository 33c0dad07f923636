/* exchange.c: gathers the rows of a fragment that runs on the nodes that lead its table.
 *
 * If this node leads every shard, or some leader cannot run fragments, the fragment's operators run
 * in place. Otherwise each leading node runs one instance (fragment.h), and this operator merges or
 * concatenates their rows. The gateway's own instance runs in the statement's fiber.
 *
 * The work of a lost node is repeated here (distributed-queries.md, D1 to D4). This node also
 * takes over if instances have run ahead of a cursor, and a setting then changes.
 */
#include "executor/op/exchange.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "executor/exec_first_rows.h"
#include "executor/exec_limit.h"
#include "executor/fragment_codec.h"
#include "executor/fragment_inputs.h"
#include "executor/op/exchange_input.h"
#include "executor/op/scan.h"
#include "executor/portable_env.h"
#include "executor/remote.h"
#include "planner/plan/plan_fragment.h"
#include "storage/kv_deferred_snapshot.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_retry.h"
#include "storage/kv_write_many.h"
#include "types/type/type.h"

/* One instance of the fragment. */
struct source {
    struct fragment_instance instance;
    struct remote_stream *remote; /* NULL if the instance runs on this node. */
    struct exec *here;
    uint64_t taken; /* The number of rows received from the other node. */
    uint64_t skip;  /* How many of them a second run has yet to repeat. */
    /* If not NULL, the instance has ended, and these are its rows and the error after them. */
    struct batch_store *rows;
    struct err *error;
    struct batch_reader reader;
    uint64_t row;
    struct batch *held; /* The batch that is being merged or returned in parts. */
    uint32_t at;
    bool done;
    bool is_counted; /* The statistics of `here` have been added to the statement's. */
    struct buf key;  /* The sort key of the current row. */
};

/* The state of an exchange whose instances must be replaced when a setting changes. */
struct settings_watch {
    struct type_env settings; /* The instances compute their rows with these. */
    struct type_names names;
    uint64_t returned; /* The number of rows returned from the current source, or from a merge. */
    bool has_changed;  /* All instances now run on this node, and compute no rows ahead. */
    bool has_failed;   /* An instance of a merge has failed on a row that may lie further ahead. */
};

struct exchange_op {
    struct op op;
    const struct plan_exchange *plan;
    struct op *local;   /* The fragment's operators in place. They are built once. */
    struct arena arena; /* The memory of one run. */
    struct fragment_inputs inputs;
    struct fragment_filter filters[FRAGMENT_FILTERS_MAX];
    uint32_t filter_count;
    uint32_t n_sources; /* It is 0 if the fragment runs in place. */
    struct source *sources;
    uint32_t current;
    bool opened;
    struct settings_watch *watch; /* It is NULL unless the instances must follow settings. */
};

static bool is_gone(int code)
{
    return code == ERR_CONNECTION_FAILURE || code == ERR_CONNECTION_DOES_NOT_EXIST;
}

/* Tells the transaction about another node's error, which may call for a retry of the statement. */
static int note_error(struct exchange_op *e, int rc, const struct err *err)
{
    if (rc && !is_gone(rc) && e->op.x->env.txn)
        kv_txn_note_error(e->op.x->env.txn, err);
    return rc;
}

/* ---- instances on this node ---- */

static int open_here(struct exchange_op *e, struct source *s, struct err *err)
{
    struct exec *x = e->op.x;
    if (x->env.txn && kv_snapshot_acquire(x->env.task, x->env.txn, err))
        return err->code;
    bool follows_settings = e->watch && e->watch->has_changed;
    struct exec_env env = {.task = x->env.task,
                           .kv = x->env.kv,
                           .txn = x->env.txn,
                           .read = &x->read,
                           .types = follows_settings ? &e->watch->settings : x->expr_env.env,
                           .params = x->env.params,
                           .n_params = x->env.n_params,
                           .account = x->env.account,
                           .spill = x->env.spill,
                           .timing = x->timing,
                           .log = x->env.log,
                           .lanes = x->sees_writes ? (struct exec_lanes){0} : x->env.lanes};
    int rc = fragment_open(x->plan, env, &s->instance, &e->arena, &s->here, err);
    if (rc)
        return rc;
    s->here->has_impure |= x->has_impure;
    exec_limit_share_budget(s->here, x);
    if (follows_settings)
        exec_follow_settings(s->here);
    return 0;
}

struct exec *exchange_running_instance(const struct op *op)
{
    if (((const struct plan_exchange *)op->plan)->exchange != PLAN_EXCHANGE_GATHER)
        return NULL;
    const struct exchange_op *e = (const struct exchange_op *)op;
    for (uint32_t i = 0; i < e->n_sources; i++)
        if (e->sources[i].here && !e->sources[i].is_counted)
            return e->sources[i].here;
    return NULL;
}

static void count_here(struct exchange_op *e, struct source *s)
{
    struct buf actuals = {0};
    if (s->is_counted)
        return;
    s->is_counted = true;
    fragment_actuals_encode(s->here, &actuals);
    fragment_actuals_add(e->op.x, buf_reader_of(actuals.data, actuals.len));
    buf_done(&actuals);
}

static int next_here(struct exchange_op *e, struct source *s, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    int rc = s->here ? 0 : open_here(e, s, err);
    if (rc)
        return rc;
    exec_set_task(s->here, e->op.x->env.task);
    rc = fragment_next(s->here, rows_max, out, err);
    while (!rc && *out && s->skip >= batch_count(*out)) {
        s->skip -= batch_count(*out);
        batch_destroy(*out);
        rc = fragment_next(s->here, rows_max, out, err);
    }
    if (!rc && !*out)
        count_here(e, s);
    if (rc || !*out || !s->skip)
        return rc;
    struct batch *all = *out;
    uint32_t skip = (uint32_t)s->skip;
    *out = batch_slice(e->op.x, all, skip, batch_count(all) - skip);
    batch_destroy(all);
    s->skip = 0;
    return 0;
}

/* ---- reading one instance ---- */

static void stop_instance(struct exchange_op *e, struct source *s)
{
    if (s->remote)
        remote_stop(e->op.x->env.task, s->remote, &e->op.actual);
    if (s->here) {
        exec_set_task(s->here, e->op.x->env.task);
        exec_stop(s->here);
        count_here(e, s);
        exec_close(s->here);
    }
    s->remote = NULL;
    s->here = NULL;
}

static void drop_rows(struct exchange_op *e, struct source *s)
{
    batch_reader_done(&s->reader);
    batch_store_destroy(e->op.x->env.task, s->rows);
    s->rows = NULL;
}

static int next_of_instance(struct exchange_op *e, struct source *s, struct batch **out,
                            struct err *err)
{
    if (!s->remote)
        return next_here(e, s, BATCH_ROWS, out, err);
    int rc = remote_next(e->op.x->env.task, s->remote, out, &e->op.actual, err);
    if (!rc && *out)
        s->taken += batch_count(*out);
    return note_error(e, rc, err);
}

/* Reads an instance to its end without returning any of its rows. An error in the data is kept, so
 * that it follows the rows before it. */
static int collect(struct exchange_op *e, struct source *s, struct err *err)
{
    const struct exec_env *env = &e->op.x->env;
    int rc = 0;
    s->rows = batch_store_create(env->account, env->spill);
    while (!rc) {
        struct batch *b = NULL;
        rc = next_of_instance(e, s, &b, err);
        if (rc || !b)
            break;
        rc = batch_store_add(env->task, s->rows, b, err);
        batch_destroy(b);
    }
    stop_instance(e, s);
    if (!fragment_may_defer_error(rc))
        return rc;
    s->error = arena_memdup(&e->arena, err, sizeof *err);
    err_clear(err);
    return 0;
}

static int next_collected(struct exchange_op *e, struct source *s, struct batch **out,
                          struct err *err)
{
    if (s->row == batch_store_rows(s->rows)) {
        drop_rows(e, s);
        if (s->error)
            *err = *s->error;
        return s->error ? err->code : 0;
    }
    int rc = batch_store_read(e->op.x->env.task, s->rows, &s->reader, s->row, BATCH_ROWS, out, err);
    if (!rc)
        s->row += batch_count(*out);
    return rc;
}

static int pull_source(struct exchange_op *e, struct source *s, struct batch **out, struct err *err)
{
    bool is_remote = s->remote != NULL;
    *out = NULL;
    int rc = is_remote && !e->plan->repeats_order ? collect(e, s, err) : 0;
    if (!rc)
        rc = s->rows ? next_collected(e, s, out, err) : next_of_instance(e, s, out, err);
    if (is_remote && is_gone(rc)) {
        err_clear(err);
        stop_instance(e, s);
        drop_rows(e, s);
        s->skip = e->plan->repeats_order ? s->taken : 0;
        rc = next_here(e, s, BATCH_ROWS, out, err);
    }
    s->done = !rc && !*out;
    return rc;
}

/* ---- starting the instances ---- */

/* Stops an instance and discards its rows. If the source is read again, it runs on this node. */
static void reset_source(struct exchange_op *e, struct source *s)
{
    batch_destroy(s->held);
    buf_done(&s->key);
    drop_rows(e, s);
    stop_instance(e, s);
    *s = (struct source){.instance = s->instance};
}

static void end_sources(struct exchange_op *e)
{
    for (uint32_t i = 0; i < e->n_sources; i++)
        reset_source(e, &e->sources[i]);
    e->n_sources = 0;
}

/* Returns whether the statement may lock the fragment's rows in the order of the sources. */
static bool feeds_locks(const struct exchange_op *e)
{
    const struct exec_plan *plan = e->op.x->plan;
    if (plan->head->flags & PLAN_READ_ONLY || e->plan->merge.n)
        return false;
    const struct plan_op *op =
        plan_at(&plan->plan, fragment_of(plan, e->plan)->root, struct plan_op);
    while (op->n_children)
        op = plan_at(&plan->plan, op->children[0], struct plan_op);
    return op->kind == PLAN_OP_SCAN && ((const struct plan_scan *)op)->with_key;
}

/* Gives the sources an order that is the same at every gateway (transactions.md, W7). */
static void order_for_locks(struct exchange_op *e, const struct fragment_layout *layout)
{
    const struct exec *x = e->op.x;
    const struct kv_schema *schema = x->plan->schemas[fragment_of(x->plan, e->plan)->place];
    uint32_t ranks[FRAGMENT_NODES_MAX];
    for (uint32_t i = 0; i < FRAGMENT_NODES_MAX; i++)
        ranks[i] = UINT32_MAX;
    for (uint32_t shard = 0; shard < layout->shard_count; shard++) {
        uint32_t rank = kv_lock_rank(x->env.kv, schema, shard);
        if (rank < ranks[layout->owners[shard]])
            ranks[layout->owners[shard]] = rank;
    }
    for (uint32_t i = 0; i < e->n_sources; i++) {
        uint32_t at = i;
        for (; at && ranks[e->sources[at - 1].instance.index] > ranks[i]; at--)
            e->sources[at].instance.index = e->sources[at - 1].instance.index;
        e->sources[at].instance.index = i;
    }
}

/* Adds a source for each instance, or a single source for all shards if `layout` is NULL. This
 * node's instance usually comes first, because it runs only while its rows are being read. */
static void add_sources(struct exchange_op *e, const struct fragment_layout *layout)
{
    uint32_t first = 0;
    e->n_sources = layout ? layout->instance_count : 1;
    e->sources = arena_array(&e->arena, struct source, e->n_sources);
    while (layout && first < e->n_sources && layout->nodes[first] != kv_self(e->op.x->env.kv))
        first++;
    for (uint32_t i = 0; i < e->n_sources; i++)
        e->sources[i].instance = (struct fragment_instance){.exchange = e->plan,
                                                            .layout = layout,
                                                            .index = (first + i) % e->n_sources,
                                                            .inputs = e->inputs.list,
                                                            .filters = e->filters,
                                                            .filter_count = e->filter_count,
                                                            .add_filter = exchange_filter_scan,
                                                            .remote = e->op.x->env.remote};
    if (layout && !layout->spans && feeds_locks(e))
        order_for_locks(e, layout);
}

/* Runs a selective instance on this node before its turn, so that it overlaps with the others. */
static int run_here_early(struct exchange_op *e, struct err *err)
{
    enum { SCANNED_PER_ROW_MIN = 8 };
    if (e->n_sources < 2 || !feeds_locks(e) ||
        e->op.plan->rows_est * SCANNED_PER_ROW_MIN > e->op.plan->work.scanned)
        return 0;
    for (struct source *s = e->sources + 1; s < e->sources + e->n_sources; s++)
        if (!s->remote && !s->rows)
            return collect(e, s, err);
    return 0;
}

/* An instance whose node cannot be reached runs here. */
static int start_instances(struct exchange_op *e, const struct fragment_layout *layout,
                           struct err *err)
{
    add_sources(e, layout);
    for (struct source *s = e->sources; s < e->sources + e->n_sources; s++) {
        if (layout->nodes[s->instance.index] == kv_self(e->op.x->env.kv))
            continue;
        int rc = note_error(e, remote_start(e->op.x, &s->instance, &s->remote, err), err);
        if (is_gone(rc))
            err_clear(err);
        else if (rc)
            return rc;
    }
    return 0;
}

/* A lost node takes its part of every reader's input with it, so no row is returned until all
 * instances have ended (D3). A producer may also fail on a row that no reader would have asked for,
 * as in a join whose other side is empty. A run without shuffles shows if that error counts. */
static int run_with_shuffles(struct exchange_op *e, const struct fragment_layout *layout,
                             struct err *err)
{
    int rc = note_error(e, fragment_inputs_shuffle(&e->inputs, e->plan, layout, err), err);
    if (!rc)
        rc = start_instances(e, layout, err);
    for (uint32_t i = 0; !rc && i < e->n_sources; i++)
        rc = collect(e, &e->sources[i], err);
    fragment_inputs_end_shuffles(&e->inputs);
    if (!is_gone(rc) && !fragment_may_defer_error(rc))
        return rc;
    err_clear(err);
    end_sources(e);
    add_sources(e, NULL);
    return 0;
}

/* Returns whether other nodes take part in the fragment now. SERIALIZABLE must see the lookups of a
 * join in the transaction. */
static bool lay_out(struct task *task, struct exchange_op *e, struct fragment_layout *layout)
{
    struct exec *x = e->op.x;
    return !(e->plan->has_joins && x->read.isolation == KV_SERIALIZABLE) &&
           remote_lay_out(task, x, e->plan, &e->arena, layout) &&
           (layout->instance_count > 1 || layout->nodes[0] != kv_self(x->env.kv));
}

static bool gathers_small_table(const struct exchange_op *e)
{
    const struct exec_plan *plan = e->op.x->plan;
    const struct plan_op *op =
        plan_at(&plan->plan, fragment_of(plan, e->plan)->root, struct plan_op);
    while (op->kind == PLAN_OP_FILTER || op->kind == PLAN_OP_PROJECT || op->kind == PLAN_OP_LIMIT)
        op = plan_at(&plan->plan, op->children[0], struct plan_op);
    return op->kind == PLAN_OP_SCAN &&
           scan_merges_small_table(e->op.x, (const struct plan_scan *)op);
}

/* Returns whether replace_instances can find the position after the last returned row. That needs a
 * fixed order of rows, and settings that reach the fragment only through portable_env.h. */
static bool can_replace_instances(const struct exchange_op *e)
{
    const struct exec_plan *plan = e->op.x->plan;
    for (uint32_t i = 0; i < e->plan->inputs.n; i++)
        if (plan_child_of(&plan->plan, fragment_input_plan(plan, e->plan, i))->reads_settings)
            return false;
    return e->plan->merge.n ? plan_child_of(&plan->plan, e->plan)->has_unique_order
                            : e->plan->repeats_order;
}

/* An execution builds each operator once. A fragment with inputs therefore keeps to its first
 * choice, which has built the operators of its broadcasts. */
static bool runs_in_place(struct exchange_op *e)
{
    struct fragment_layout layout;
    if (e->plan->inputs.n && (e->local || e->inputs.sources))
        return e->local != NULL;
    /* Only exec_follow_settings marks an exchange, which has no programs of its own. The first
     * choice is final here too, because that function must see the operators that run in place. */
    if (e->watch)
        return false;
    if (e->op.reads_settings && (e->local || !can_replace_instances(e)))
        return true;
    if (!lay_out(NULL, e, &layout) || gathers_small_table(e))
        return true;
    if (e->op.reads_settings)
        e->watch = op_alloc(e->op.x, sizeof *e->watch);
    return false;
}

static int open_in_place(struct exchange_op *e, struct err *err)
{
    struct op *local = e->local;
    int rc = local ? 0 : op_create(e->op.x, fragment_of(e->op.x->plan, e->plan)->root, &local, err);
    if (rc)
        return rc;
    e->local = local;
    e->opened = true;
    return 0;
}

/* What fails here fails again when rows are asked for. */
static struct op *find_in_place(struct op *op)
{
    struct exchange_op *e = (struct exchange_op *)op;
    struct err err;
    if (!e->opened && (!runs_in_place(e) || open_in_place(e, &err)))
        return NULL;
    return e->n_sources ? NULL : e->local;
}

static int open_sources(struct exchange_op *e, struct err *err)
{
    struct exec *x = e->op.x;
    if (runs_in_place(e))
        return open_in_place(e, err);
    if (e->watch) {
        *e->watch = (struct settings_watch){0};
        portable_env_copy(x->expr_env.env, &e->watch->names, &e->watch->settings);
    }
    if (fragment_inputs_broadcast(&e->inputs, e->plan, err) ||
        kv_flush_writes(x->env.task, x->env.txn, err))
        return err->code;
    e->opened = true;
    struct fragment_layout *layout = arena_new(&e->arena, struct fragment_layout);
    if (e->inputs.is_too_large || !lay_out(x->env.task, e, layout)) {
        /* This run follows the settings itself, because a second one might have another order. */
        if (e->watch)
            e->watch->has_changed = true;
        add_sources(e, NULL);
        return 0;
    }
    /* A single fragment can acquire a deferred snapshot, because its response is read next. */
    bool is_single = layout->instance_count == 1 && !e->plan->inputs.n;
    if (x->env.txn && !(is_single && kv_snapshot_delegate(x->env.txn, &x->read, NULL)) &&
        kv_snapshot_acquire(x->env.task, x->env.txn, err))
        return err->code;
    return e->inputs.has_shuffles ? run_with_shuffles(e, layout, err)
                                  : start_instances(e, layout, err);
}

int exchange_prefetch(struct op *op, struct err *err)
{
    struct exchange_op *e = (struct exchange_op *)op;
    if (e->opened)
        return 0;

    /* A scan needs one request for a few rows. A fragment needs two if its node lacks the plan. */
    const struct exec_plan *plan = op->x->plan;
    const struct plan_op *root =
        plan_at(&plan->plan, fragment_of(plan, e->plan)->root, struct plan_op);
    bool is_short_scan = root->kind == PLAN_OP_SCAN && !((const struct plan_scan *)root)->filter &&
                         root->work.scanned < (float)OPTIMIZATION(short_range_rows);
    return is_short_scan ? open_in_place(e, err) : open_sources(e, err);
}

/* ---- merging sorted sources ---- */

static void make_key(struct exchange_op *e, struct source *s)
{
    const struct plan *bytes = &e->op.x->plan->plan;
    buf_reset(&s->key);
    for (uint32_t i = 0; i < e->plan->merge.n; i++) {
        const struct plan_sort_key *k =
            plan_at(bytes, plan_list_get(bytes, e->plan->merge, i), struct plan_sort_key);
        struct datum d = vec_datum(&s->held->cols[k->column], batch_row(s->held, s->at));
        type_key_append(&s->key, k->type_oid, k->desc, k->nulls_first, &d);
    }
}

static int refill(struct exchange_op *e, struct source *s, struct err *err)
{
    while (!s->done && (!s->held || s->at == batch_count(s->held))) {
        batch_destroy(s->held);
        s->held = NULL;
        s->at = 0;
        int rc = pull_source(e, s, &s->held, err);
        if (rc)
            return rc;
        if (s->held)
            for (uint32_t c = 0; c < s->held->n_cols; c++)
                vec_flatten(&s->held->cols[c], s->held->sel, s->held->n_sel, s->held->arena);
    }
    if (!s->done)
        make_key(e, s);
    return 0;
}

/* Every source has a row in hand, or none left. */
static int refill_all(struct exchange_op *e, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < e->n_sources; i++) {
        struct source *s = &e->sources[i];
        if (!s->done && (!s->held || s->at == batch_count(s->held)))
            rc = refill(e, s, err);
    }
    return rc;
}

/* A source is asked for more only when its next row matters: behind the last one that is wanted a
 * failing row does no harm. */
static int next_merged(struct exchange_op *e, uint32_t rows_max, struct batch **out,
                       struct err *err)
{
    struct exec *x = e->op.x;
    const struct plan_col *cols = plan_at(&x->plan->plan, e->op.plan->cols, struct plan_col);
    uint32_t n_cols = e->op.plan->n_cols, n = 0;
    struct batch *b = batch_for(x, n_cols);
    for (uint32_t c = 0; c < n_cols; c++)
        vec_alloc(&b->cols[c], (enum phys_kind)cols[c].kind, rows_max, b->arena);
    while (n < rows_max) {
        struct source *best = NULL;
        if (refill_all(e, err)) {
            if (e->watch && fragment_may_defer_error(err->code)) {
                e->watch->has_failed = true;
                err_clear(err);
            } else {
                op_fail_later(&e->op, err);
            }
            break;
        }
        for (uint32_t i = 0; i < e->n_sources; i++) {
            struct source *s = &e->sources[i];
            if (!s->done &&
                (!best || key_compare(s->key.data, s->key.len, best->key.data, best->key.len) < 0))
                best = s;
        }
        if (!best)
            break;
        for (uint32_t c = 0; c < n_cols; c++) {
            struct datum d = vec_datum(&best->held->cols[c], batch_row(best->held, best->at));
            vec_put_value(&b->cols[c], n, cols[c].type_oid, &d, b->arena);
        }
        n++;
        if (++best->at < batch_count(best->held))
            make_key(e, best);
    }
    b->n_rows = n;
    for (uint32_t c = 0; c < n_cols; c++)
        b->cols[c].n = n;
    if (n == 0) {
        batch_destroy(b);
        b = NULL;
    }
    *out = b;
    return 0;
}

static bool is_merging(const struct exchange_op *e)
{
    return e->plan->merge.n && e->n_sources > 1;
}

/* ---- settings that change between fetches ---- */

/* Stops the instances and discards the rows that they have computed ahead. Then runs the current
 * instance here with the old settings until it has repeated the returned rows. A merge is replaced
 * by one instance for all shards. */
static int replace_instances(struct exchange_op *e, struct err *err)
{
    if (is_merging(e)) {
        end_sources(e);
        add_sources(e, NULL);
    }
    for (uint32_t i = e->current; i < e->n_sources; i++)
        reset_source(e, &e->sources[i]);
    e->watch->has_changed = true;

    for (uint64_t left = e->watch->returned; left;) {
        struct batch *b = NULL;
        uint32_t rows_max = left < BATCH_ROWS ? (uint32_t)left : BATCH_ROWS;
        int rc = next_here(e, &e->sources[e->current], rows_max, &b, err);
        if (rc || !b)
            return rc;
        left -= batch_count(b);
        batch_destroy(b);
    }
    return 0;
}

/* Returns at most `rows_max` rows of a source. The rest of a batch stays in the source, because
 * op_next would return it without a check of the settings. */
static int next_held(struct exchange_op *e, struct source *s, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    int rc = refill(e, s, err);
    if (rc || s->done)
        return rc;

    uint32_t left = batch_count(s->held) - s->at;
    *out = batch_slice(e->op.x, s->held, s->at, left < rows_max ? left : rows_max);
    s->at += batch_count(*out);
    return 0;
}

/* Returns the next rows as the current settings compute them. */
static int next_watched(struct exchange_op *e, uint32_t rows_max, struct batch **out,
                        struct err *err)
{
    struct settings_watch *watch = e->watch;
    const struct type_env *session = e->op.x->expr_env.env;
    if (!portable_env_is_current(session, &watch->settings)) {
        if (!watch->has_changed && replace_instances(e, err))
            return err->code;
        portable_env_copy(session, &watch->names, &watch->settings);
    }

    int rc = 0;
    *out = NULL;
    if (is_merging(e) && !watch->has_failed)
        rc = next_merged(e, rows_max, out, err);

    /* The other instances may have rows before the failed one, and a setting may change before the
     * cursor reaches it. One scan of all shards raises the error at the right row, if at all. */
    if (!rc && !*out && is_merging(e) && watch->has_failed)
        rc = replace_instances(e, err);
    while (!rc && !is_merging(e) && e->current < e->n_sources) {
        struct source *s = &e->sources[e->current];
        rc = watch->has_changed ? next_here(e, s, rows_max, out, err)
                                : next_held(e, s, rows_max, out, err);
        if (rc || *out)
            break;
        e->current++;
        watch->returned = 0;
    }
    if (!rc && *out)
        watch->returned += batch_count(*out);
    return rc;
}

/* ---- reading, rewinding and closing ---- */

static int next_exchange(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct exchange_op *e = (struct exchange_op *)op;
    if (!e->opened) {
        int rc = open_sources(e, err);
        if (!rc && rows_max >= BATCH_ROWS)
            rc = run_here_early(e, err);
        if (rc)
            return rc;
    }
    if (!e->n_sources)
        return op_next(e->local, rows_max, out, err);
    if (e->watch)
        return next_watched(e, rows_max, out, err);
    if (is_merging(e))
        return next_merged(e, rows_max, out, err);
    while (e->current < e->n_sources) {
        int rc = pull_source(e, &e->sources[e->current], out, err);
        if (rc || *out)
            return rc;
        e->current++;
    }
    return 0;
}

static void rewind_exchange(struct op *op)
{
    struct exchange_op *e = (struct exchange_op *)op;
    end_sources(e);
    fragment_inputs_rewind(&e->inputs);
    arena_reset(&e->arena);
    e->opened = false;
    e->current = 0;
    e->filter_count = 0;
    if (e->local)
        op_rewind(e->local);
}

static void close_exchange(struct op *op)
{
    struct exchange_op *e = (struct exchange_op *)op;
    end_sources(e);
    fragment_inputs_done(&e->inputs);
    arena_done(&e->arena);
    op_close(e->local);
}

/* ---- scans and runtime filters ---- */

void exchange_add_filter(struct op *op, uint32_t column, const struct key_filter *filter)
{
    if (((const struct plan_exchange *)op->plan)->exchange != PLAN_EXCHANGE_GATHER)
        return; /* The rows of a broadcast or a shuffle have been produced already. */
    struct exchange_op *e = (struct exchange_op *)op;
    if (e->opened || e->filter_count == FRAGMENT_FILTERS_MAX ||
        op->plan->work.scanned < OPTIMIZATION(join_filter_rows))
        return;
    e->filters[e->filter_count++] = (struct fragment_filter){
        column,
        fragment_filter_fit(filter, (uint64_t)OPTIMIZATION(fragment_filter_bytes), &e->arena)};
}

void exchange_filter_scan(void *filter, struct op *scan, uint32_t column)
{
    scan_add_filter(scan, column, filter);
}

/* The scan's table has a multiple of the shards of the table that places the fragment. Shards are
 * equal ranges of hash values, so each shard of that table corresponds to consecutive ones here. */
void exchange_restrict_scan(struct exec *x, const struct plan_scan *plan, struct kv_scan_spec *spec)
{
    /* Key ranges are applied when the scan opens (fragment_restrict_spans). */
    if (plan->reads_all_shards || spec->schema->n_shards == 1)
        return;
    const struct plan_exchange *exchange = plan_exchange_of(&x->plan->plan, x->env.fragment);
    assert(exchange);
    uint32_t factor =
        spec->schema->n_shards / x->plan->schemas[fragment_of(x->plan, exchange)->place]->n_shards;
    uint16_t *shards = op_alloc(x, spec->schema->n_shards * sizeof *shards);
    spec->n_shards = (uint16_t)(x->env.n_shards * factor);
    for (uint32_t i = 0; i < spec->n_shards; i++)
        shards[i] = (uint16_t)(x->env.shards[i / factor] * factor + i % factor);
    spec->shards = shards;
}

static const struct op_vtable exchange_vtable = {next_exchange, rewind_exchange, close_exchange,
                                                 .in_place = find_in_place};

int op_plan_exchange(struct exec *x, const struct plan_exchange *plan, struct op **out,
                     struct err *err)
{
    if (plan->exchange != PLAN_EXCHANGE_GATHER)
        return exchange_input_create(x, plan, out, err);
    int rc = op_new(x, &plan->op, sizeof(struct exchange_op), &exchange_vtable, out, err);
    if (rc)
        return rc;
    struct exchange_op *e = (struct exchange_op *)*out;
    e->plan = plan;
    e->inputs = (struct fragment_inputs){.gather = &e->op, .arena = &e->arena};
    arena_init(&e->arena, x->env.account);
    return 0;
}
