/* capture.c: evaluates row filters, orders changes of unique keys, and appends the rows. */
#include "executor/write/capture.h"

#include "base/runtime/compute.h"
#include "executor/batch_queue.h"
#include "executor/write/change_writer.h"
#include "executor/write/exclusion.h"
#include "executor/write/exclusion_order.h"
#include "executor/write/key_report.h"
#include "executor/write/writers.h"
#include "storage/kv_journal.h"
#include "types/func/input_error.h"

struct capture {
    struct change_writer writer;
    uint32_t actions;
    struct program *filters;
    struct update_order order; /* That of the announced rows. */
    /* One for each index, or NULL if no index has an immediate exclusion constraint. */
    struct exclusion_order *orders;
    /* If the order has changed, the rank, the old and the new columns of the rows so far. */
    struct sorter *ranked;
    uint64_t captured_count;
    bool has_freed_key; /* Whether a row of the last announcement gives up a key. */
    /* The rows of capture_allow_interleaving, and their numbers in `order` as varints. While
     * there are any, this capture is in the list of writers_waiting_captures. */
    struct batch_queue waiting;
    struct buf waiting_positions;
    struct capture *next_waiting;
    struct target *target;
};

static void clear_waiting(struct capture *c)
{
    if (!c->waiting_positions.len)
        return;
    struct capture **at = writers_waiting_captures(c->target->x);
    while (*at != c)
        at = &(*at)->next_waiting;
    *at = c->next_waiting;
    batch_queue_clear(&c->waiting);
    buf_done(&c->waiting_positions);
}

static int check_identity(const struct plan *bytes, const struct plan_target *target, bool is_open,
                          struct err *err)
{
    if (!target->identity_error)
        return 0;
    const struct plan_identity_error *error =
        plan_at(bytes, target->identity_error, struct plan_identity_error);
    if (!is_open && !error->is_surely_read)
        return 0;
    err_set(err, (enum err_code)error->code, "%s", plan_str(bytes, error->message));
    err_detail(err, "%s", plan_str(bytes, error->detail));
    return err_hint(err, "%s", plan_str(bytes, error->hint));
}

int capture_check_writer(const struct plan *bytes, plan_off writer, struct err *err)
{
    while (writer) {
        const struct plan_op *op = plan_at(bytes, writer, struct plan_op);
        if (op->kind == PLAN_OP_MODIFY)
            return check_identity(
                bytes, plan_at(bytes, ((const struct plan_modify *)op)->target, struct plan_target),
                false, err);
        for (uint32_t i = 0;
             op->kind == PLAN_OP_ROUTE && i < ((const struct plan_route *)op)->n_ways; i++) {
            plan_off ways = ((const struct plan_route *)op)->ways;
            if (capture_check_writer(bytes, plan_at(bytes, ways, struct plan_route_way)[i].writer,
                                     err))
                return err->code;
        }
        writer = op->n_children ? op->children[0] : 0;
    }
    return 0;
}

static bool has_immediate_exclusion(const struct target_index *index)
{
    return index->exclusion && !index->exclusion->plan->deferrable && !index->plan->partial;
}

static void forget_announced(struct target *t)
{
    struct capture *c = t->capture;
    c->captured_count = 0;
    clear_waiting(c);
    update_order_clear(&c->order);
    if (c->ranked)
        sorter_clear(c->ranked);
    for (uint32_t i = 0; c->orders && i < t->n_indexes; i++)
        exclusion_order_reset(&c->orders[i]);
}

int capture_open(struct target *t, struct err *err)
{
    struct exec *x = t->x;
    const struct plan *bytes = &x->plan->plan;
    if (check_identity(bytes, t->plan, true, err))
        return err->code;
    if (!t->plan->capture)
        return 0;
    const struct plan_capture *plan = plan_at(bytes, t->plan->capture, struct plan_capture);
    struct capture *c = t->capture = op_alloc(x, sizeof *c);
    c->target = t;
    c->actions = plan->actions;
    c->writer =
        (struct change_writer){.txn = x->env.txn,
                               .database = plan->database,
                               .table_oid = t->plan->table_oid,
                               .record = plan_at(bytes, plan->record.at, uint8_t),
                               .record_len = plan->record.len,
                               .record_hash = plan->record_hash,
                               .width = plan->named_types.n,
                               .identity_count = plan->identity.n,
                               .filter_count = plan->filters.n,
                               .identity = plan_at(bytes, plan->identity.at, uint32_t),
                               .named_types = plan_at(bytes, plan->named_types.at, uint32_t),
                               .has_full_identity = plan->has_full_identity,
                               .unread_count = plan->unread.n,
                               .unread = plan_at(bytes, plan->unread.at, uint32_t),
                               .unchanged = plan->marks_unchanged ? op_alloc(x, t->n_row) : NULL,
                               .values = op_alloc(x, sizeof(struct datum) * 2 * t->n_row)};
    update_order_init(&c->order, x);
    for (uint32_t i = 0; !c->orders && i < t->n_indexes; i++)
        if (has_immediate_exclusion(&t->indexes[i]))
            c->orders = op_alloc(x, sizeof *c->orders * t->n_indexes);
    kv_journal_watch(x->env.txn, t->indexes[0].schema->id);
    c->filters = plan->filters.n ? op_alloc(x, sizeof *c->filters * plan->filters.n) : NULL;
    for (uint32_t i = 0; i < plan->filters.n; i++)
        if (program_open(x, plan_list_get(bytes, plan->filters, i), &c->filters[i], err))
            return err->code;
    return 0;
}

void capture_note_assignments(struct target *t, struct plan_list set)
{
    if (t->capture && set.n >= t->capture->writer.width)
        t->capture->writer.set = plan_at(&t->x->plan->plan, set.at, uint32_t);
}

void capture_close(struct target *t)
{
    if (!t->capture)
        return;
    forget_announced(t);
    t->capture = NULL;
}

bool capture_needs_old_rows(const struct target *t)
{
    return t->capture && t->capture->writer.has_full_identity;
}

bool capture_orders_exclusions(const struct target *t)
{
    return t->capture && t->capture->orders &&
           (t->capture->actions & (PUBLISH_UPDATE | PUBLISH_DELETE));
}

int capture_check_exclusions(struct target *t, struct err *err)
{
    for (uint32_t i = 0; capture_orders_exclusions(t) && i < t->n_indexes; i++)
        if (has_immediate_exclusion(&t->indexes[i]) &&
            exclusion_check_index(t, i, EXCLUSION_STATEMENT, err))
            return err->code;
    return 0;
}

/* ---- row filters ---- */

/* Sets `passes` in the results of `count` rows from `first` on. As in PostgreSQL, an error that a
 * row's values cause fails the consumer and not the writer. */
static int run_filter(struct target *t, uint32_t filter, const struct batch *all, uint32_t first,
                      uint32_t count, uint8_t passes, uint8_t *results, struct err *err)
{
    size_t stride = t->capture->writer.filter_count;
    struct batch *rows = batch_slice(t->x, all, first, count);
    struct vec verdicts;
    uint32_t done;
    int rc = expr_eval(t->x->env.task, t->capture->filters[filter].exec, rows, count, &verdicts,
                       rows->arena, &done, err);
    for (uint32_t i = 0; !rc && i < count; i++) {
        struct datum verdict = vec_datum(&verdicts, i);
        results[(first + i) * stride + filter] |= !verdict.null && verdict.u.b ? passes : 0;
    }
    batch_destroy(rows);
    if (!rc || !(input_error_is_soft(err) || err->code == ERR_FEATURE_NOT_SUPPORTED))
        return rc;
    err_clear(err);
    if (count == 1)
        results[first * stride + filter] |= CHANGE_FILTER_FAILED;
    for (uint32_t i = 0; count > 1 && i < count; i++)
        if (run_filter(t, filter, all, first + i, 1, passes, results, err))
            return err->code;
    return 0;
}

static int append(struct target *t, const struct batch *old, const struct batch *new_rows,
                  struct err *err)
{
    struct change_writer *writer = &t->capture->writer;
    const struct batch *rows = old ? old : new_rows;
    uint32_t count = rows ? batch_count(rows) : 0;
    uint8_t *results = NULL;
    if (!count)
        return 0;
    if (writer->filter_count)
        results = arena_array(rows->arena, uint8_t, (size_t)count * writer->filter_count);
    for (uint32_t i = 0; results && i < writer->filter_count; i++)
        if ((old && run_filter(t, i, old, 0, count, CHANGE_OLD_PASSES, results, err)) ||
            (new_rows && run_filter(t, i, new_rows, 0, count, CHANGE_NEW_PASSES, results, err)))
            return err->code;
    writer->env = target_env(t->x);
    return change_writer_append(t->x->env.task, writer, old, new_rows, results, err);
}

/* ---- unique keys that change hands ---- */

static int add_keys(struct target *t, uint32_t index, struct batch *old, struct batch *new_rows,
                    struct err *err)
{
    struct capture *c = t->capture;
    struct bytes_view *from = arena_array(old->arena, struct bytes_view, old->n_rows + 1);
    struct bytes_view *to = arena_array(old->arena, struct bytes_view, old->n_rows + 1);
    if (target_keys(t, index, old, NULL, from, old->arena, err) ||
        target_keys(t, index, new_rows, NULL, to, old->arena, err))
        return err->code;
    return update_order_add_keys(&c->order, index, from, to, old->n_rows, &c->has_freed_key, err);
}

int capture_announce_updates(struct target *t, struct batch *old, struct batch *new_rows,
                             struct err *err)
{
    struct capture *c = t->capture;
    if (!c || !(c->actions & PUBLISH_UPDATE))
        return 0;
    c->has_freed_key = false;
    /* The expressions of an incomplete index may fail for an old row. */
    for (uint32_t i = t->plan->hidden_rowid; i < t->n_indexes; i++)
        if (t->indexes[i].plan->unique && !t->indexes[i].plan->partial &&
            add_keys(t, i, old, new_rows, err))
            return err->code;
    for (uint32_t i = 0; c->orders && i < t->n_indexes; i++) {
        if (has_immediate_exclusion(&t->indexes[i]) &&
            exclusion_order_add(&c->orders[i], t, i, old, new_rows, &c->order, err))
            return err->code;
        c->has_freed_key |= c->orders[i].has_freed_key;
    }
    c->writer.is_split_update = true;
    c->order.row_count += old->n_rows;
    return 0;
}

int capture_allow_interleaving(struct target *t, const struct batch *old, struct err *err)
{
    struct capture *c = t->capture, **first = writers_waiting_captures(t->x);
    if (!c || !c->has_freed_key)
        return 0;
    uint64_t at = c->order.row_count - 1;
    if (bug_if(old->n_rows != 1, err))
        return err->code;
    if (!c->waiting_positions.len) {
        c->next_waiting = *first;
        *first = c;
    }
    buf_put_varint(&c->waiting_positions, at);
    return batch_queue_push(t->x, &c->waiting, old, "UPDATE", err);
}

static int split_waiting(struct capture *c, struct err *err)
{
    struct buf_reader positions =
        buf_reader_of(c->waiting_positions.data, c->waiting_positions.len);
    struct batch *old = NULL;
    int rc = 0;
    while (!rc && !(rc = batch_queue_pop(c->target->x, &c->waiting, &old, err)) && old) {
        for (uint32_t i = 0; i < old->n_rows; i++)
            update_order_split(&c->order, buf_take_varint(&positions), UPDATE_DELETED);
        rc = append(c->target, old, NULL, err);
        batch_destroy(old);
    }
    clear_waiting(c);
    return rc;
}

/* The new rows of `t` may have keys that the statement's other writers have freed. */
static int split_other_writers(struct target *t, struct err *err)
{
    for (struct capture *c = *writers_waiting_captures(t->x); c; c = c->next_waiting)
        if (c != t->capture && c->writer.table_oid == t->plan->table_oid && split_waiting(c, err))
            return err->code;
    return 0;
}

static int choose_order(struct target *t, struct err *err)
{
    struct capture *c = t->capture;
    for (uint32_t i = 0; c->orders && i < t->n_indexes; i++)
        if (exclusion_order_finish(&c->orders[i], t, i, &c->order, err))
            return err->code;
    return update_order_finish(&c->order, err);
}

/* Appends the deletes of the split rows, and passes all rows to the sorter. */
static int rank_rows(struct target *t, const struct batch *old, const struct batch *new_rows,
                     struct err *err)
{
    static const struct plan_sort_key by_rank = {.type_oid = TYPE_INT8};
    struct capture *c = t->capture;
    struct batch *both = batch_for(t->x, 1 + 2 * t->n_row);
    uint16_t *split = arena_array(both->arena, uint16_t, old->n_rows + 1);
    uint32_t split_count = 0;
    if (!c->ranked) {
        c->ranked = op_alloc(t->x, sizeof *c->ranked);
        sorter_init(c->ranked, t->x, both->n_cols, (struct sort_keys){&by_rank, 1});
    }
    both->n_rows = old->n_rows;
    vec_alloc(both->cols, PHYS_INT64, old->n_rows, both->arena);
    memcpy(both->cols + 1, old->cols, t->n_row * sizeof *old->cols);
    memcpy(both->cols + 1 + t->n_row, new_rows->cols, t->n_row * sizeof *old->cols);
    for (uint32_t i = 0; i < old->n_rows; i++) {
        ((int64_t *)both->cols->data)[i] = update_order_rank(&c->order, c->captured_count + i);
        if (update_order_state(&c->order, c->captured_count + i) == UPDATE_SPLIT)
            split[split_count++] = (uint16_t)i;
    }
    struct batch deleted = batch_view(old, split, split_count);
    int rc = append(t, &deleted, NULL, err);
    rc = rc ? rc : sorter_add(c->ranked, both, err);
    batch_destroy(both);
    return rc;
}

/* Appends one batch of the sorter, in which the inserts of split rows follow the updates. */
static int append_ranked(struct target *t, const struct batch *both, struct err *err)
{
    uint32_t count = batch_count(both), update_count = 0;
    uint16_t *rows = arena_array(both->arena, uint16_t, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        rows[i] = (uint16_t)batch_row(both, i);
        update_count += vec_datum(both->cols, rows[i]).u.i64 != INT64_MAX;
    }
    struct batch old = batch_view(both, rows, update_count), new_rows = old;
    old.n_cols = new_rows.n_cols = t->n_row;
    old.cols += 1;
    new_rows.cols += 1 + t->n_row;
    struct batch inserted = batch_view(&new_rows, rows + update_count, count - update_count);
    if (append(t, &old, &new_rows, err) || append(t, NULL, &inserted, err))
        return err->code;
    return compute_check(0, err);
}

static int append_sorted(struct target *t, struct err *err)
{
    struct batch *both = NULL;
    int rc = sorter_finish(t->capture->ranked, err);
    while (!rc && !(rc = sorter_next(t->capture->ranked, BATCH_ROWS, &both, err)) && both) {
        rc = append_ranked(t, both, err);
        batch_destroy(both);
    }
    return rc;
}

static int append_announced(struct target *t, const struct batch *old, const struct batch *new_rows,
                            struct err *err)
{
    struct capture *c = t->capture;
    if (bug_if(c->captured_count + old->n_rows > c->order.row_count, err) ||
        (!c->captured_count && choose_order(t, err)) ||
        (c->order.is_changed ? rank_rows : append)(t, old, new_rows, err))
        return err->code;
    c->captured_count += old->n_rows;
    if (c->captured_count < c->order.row_count)
        return 0;
    int rc = c->order.is_changed ? append_sorted(t, err) : 0;
    forget_announced(t);
    return rc;
}

int capture_rows(struct target *t, const struct batch *old, const struct batch *new_rows,
                 struct err *err)
{
    const struct capture *c = t->capture;
    uint32_t action = !old ? PUBLISH_INSERT : new_rows ? PUBLISH_UPDATE : PUBLISH_DELETE;
    kv_journal_account_for(t->x->env.txn, t->indexes[0].schema->id);
    if (old && key_report_rows(t, old, new_rows, err))
        return err->code;
    if (!c || !(c->actions & action))
        return 0;
    if (action != PUBLISH_DELETE && split_other_writers(t, err))
        return err->code;
    return c->order.row_count && old && new_rows ? append_announced(t, old, new_rows, err)
                                                 : append(t, old, new_rows, err);
}
