/* modify.c: UPDATE and DELETE.
 *
 * All input is read before the first write, unless a volatile function could tell the difference.
 * Each row is locked; if it changed since the statement's snapshot (READ COMMITTED), the
 * statement's qualification runs again on the new version with the other relations' columns as they
 * were read.
 *
 * Many rows that nothing else in the statement minds are written with the request that locks them
 * (kv_write_unchanged); only those that have changed go the way above. A DELETE sends several
 * batches in one such request.
 *
 * An UPDATE with plan_role.leaves gets one row at a time. If the row no longer fits its partition
 * after the BEFORE triggers, it is returned unwritten, with false in its last carried column.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/runtime/compute.h"
#include "executor/batch_queue.h"
#include "executor/op/scan.h"
#include "executor/write/after_queue.h"
#include "executor/write/capture.h"
#include "executor/write/exclusion.h"
#include "executor/write/index_delete_batch.h"
#include "executor/write/lock_backoff.h"
#include "executor/write/trigger.h"
#include "executor/write/update_lock.h"
#include "executor/write/write_all.h"
#include "executor/write/writers.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_write_many.h"
#include "types/type/type.h"

struct modify_op {
    struct op op;
    const struct plan_modify *plan;
    struct target target;
    struct program *set;
    struct relock_step *recheck;
    struct relock lock;
    struct batch_queue in, out;
    /* Pairs of old and new batches whose new index entries are added at the end. */
    struct batch_queue postponed;
    struct batch *current; /* The input batch that is being taken row by row, up to `at`. */
    struct removals removals;
    const uint8_t *deleted;  /* kv_row_result of the next rows, which were sent ahead */
    uint32_t touched;        /* With may_repeat, the scope of the keys that have come. */
    struct hashmap rejected; /* Those of the keys whose last recheck has failed. */
    struct arena arena;
    uint32_t at;
    bool update, filled, done, returns;
    bool may_repeat;  /* a row may come more than once */
    bool writes_each; /* a trigger may look for the rows before its own */
    bool streams;     /* The child computes each row after the previous one has been written. */
    bool postpones;   /* A row may take a unique key that a row of a later batch gives up. */
    bool is_watching; /* target_watch has been called. */
};

/* Leaves out the rows that another part of the statement has changed. The rows must be locked,
 * because a key of the snapshot may belong to another row by now. */
static int claim_rows(struct modify_op *m, struct batch *rows, bool *live, bool note,
                      struct err *err)
{
    if (!m->plan->role.shares || writers_are_disjoint(m->op.x))
        return 0;
    return writers_claim(m->op.x, m->target.plan->table_oid, &rows->cols[m->target.n_row],
                         rows->n_rows, live, note, err);
}

static struct batch *keep_live(struct modify_op *m, struct batch *rows, const bool *live)
{
    uint16_t *sel = arena_array(rows->arena, uint16_t, rows->n_rows + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < rows->n_rows; i++)
        if (live[i])
            sel[n++] = (uint16_t)i;
    struct batch view = *rows;
    view.sel = sel;
    view.n_sel = n;
    return batch_slice(m->op.x, &view, 0, n);
}

/* Returns the columns of the dense batch `rows` as a batch that must not outlive it. */
static struct batch *share_columns(struct exec *x, const struct batch *rows)
{
    struct batch *shared = batch_for(x, rows->n_cols);
    shared->n_rows = rows->n_rows;
    memcpy(shared->cols, rows->cols, rows->n_cols * sizeof *rows->cols);
    return shared;
}

/* Triggers and moves between partitions change the batches of old and new rows in place. */
static bool may_share_rows(const struct modify_op *m)
{
    return !m->target.triggers && !m->plan->role.leaves && OPTIMIZATION(shared_update_columns);
}

static int make_new_rows(struct modify_op *m, struct batch *rows, struct batch **out,
                         struct err *err)
{
    struct exec *x = m->op.x;
    struct target *t = &m->target;
    struct batch *new_rows =
        may_share_rows(m) ? share_columns(x, rows) : batch_slice(x, rows, 0, rows->n_rows);
    uint32_t n_ok;
    int rc =
        programs_eval(x, m->set, m->plan->set.n, m->lock.types, rows, new_rows->cols, &n_ok, err);
    for (uint32_t c = 0; rc == 0 && c < m->plan->set.n; c++)
        if (m->set[c].exec)
            vec_flatten(&new_rows->cols[c], NULL, 0, rows->arena);
    new_rows->n_cols = t->n_row;
    if (rc) {
        batch_destroy(new_rows);
        return rc;
    }
    *out = new_rows;
    return 0;
}

static const struct bytes_view *keys_of(const struct modify_op *m, const struct batch *rows)
{
    return rows->cols[m->target.n_row].data;
}

/* Reduces both batches to the live rows. *new_rows may be NULL. */
static void keep_live_pairs(struct modify_op *m, struct batch **old, struct batch **new_rows,
                            const bool *live)
{
    struct batch **both[] = {new_rows, old};
    for (int i = *new_rows ? 0 : 1; i < 2; i++) {
        struct batch *all = *both[i];
        *both[i] = keep_live(m, all, live);
        batch_destroy(all);
    }
}

/* Fails if a WITH query has written one of the rows since MERGE chose their actions. */
static int check_merged_rows(struct modify_op *m, struct batch *rows, const bool *live,
                             struct err *err)
{
    bool *is_unwritten = arena_memdup(rows->arena, live, rows->n_rows);
    if (claim_rows(m, rows, is_unwritten, false, err))
        return err->code;
    return memcmp(live, is_unwritten, rows->n_rows) != 0 ? writers_fail_merge(err) : 0;
}

static bool sets_by_subquery(const struct modify_op *m)
{
    for (uint32_t i = 0; i < m->plan->set.n; i++)
        if (m->set[i].exec && (m->set[i].traits & EXPR_HAS_SUBPLAN))
            return true;
    return false;
}

/* Claims rows whose new values have been computed. A subquery in SET may have run a WITH query that
 * wrote some of them. An UPDATE leaves those out, and a MERGE fails. */
static int claim_computed(struct modify_op *m, struct batch **old, struct batch **new_rows,
                          bool note, struct err *err)
{
    uint32_t n = (*old)->n_rows;
    bool *live = memset(arena_alloc((*old)->arena, n), 1, n);
    if (claim_rows(m, *old, live, note, err))
        return err->code;
    if (!memchr(live, 0, n))
        return 0;
    if (m->plan->is_merge_action)
        return writers_fail_merge(err);

    keep_live_pairs(m, old, new_rows, live);
    return 0;
}

/* BEFORE ROW: both batches lose the rows that a trigger leaves out. */
static int run_triggers(struct modify_op *m, struct batch **old, struct batch **new_rows,
                        struct err *err)
{
    uint32_t n = (*old)->n_rows;
    bool *live = memset(arena_alloc((*old)->arena, n), 1, n);
    int rc = triggers_before(&m->target, *old, keys_of(m, *old), *new_rows, live, err);
    if (!rc && memchr(live, 0, n))
        keep_live_pairs(m, old, new_rows, live);
    return rc;
}

/* Output: the row as it is now (UPDATE) or was (DELETE), then the carried columns. */
static int add_output(struct modify_op *m, struct batch *old, struct batch *new_rows,
                      struct err *err)
{
    uint32_t n_row = m->target.n_row, n = n_row + m->plan->n_carried;
    struct batch view = *old;
    struct vec *cols = arena_array(old->arena, struct vec, n + 1);
    memcpy(cols, (new_rows ? new_rows : old)->cols, n_row * sizeof *cols);
    memcpy(cols + n_row, old->cols + n_row + 1, m->plan->n_carried * sizeof *cols);
    view.cols = cols;
    view.n_cols = n;
    return batch_queue_push(m->op.x, &m->out, &view, "RETURNING", err);
}

static bool may_write_at_once(const struct modify_op *m, const struct batch *rows)
{
    const struct exec *x = m->op.x;
    return rows->n_rows >= OPTIMIZATION(write_unlocked_rows) && !m->target.triggers &&
           !m->writes_each && !m->postpones && !m->plan->role.shares && !m->plan->role.leaves &&
           !m->plan->key_changes && !(m->update && m->target.plan->generated.n) &&
           !rows->cols[m->target.n_row].valid && kv_may_write_unchanged(x->env.txn, &x->read);
}

/* Counts, returns and queues the events of rows that have been written. */
static int report_rows(struct modify_op *m, struct batch *old, struct batch *new_rows,
                       struct err *err)
{
    if (m->plan->role.counts)
        m->op.x->affected += old->n_rows;
    *(m->update ? &m->op.actual.updated : &m->op.actual.deleted) += old->n_rows;
    if (m->returns && add_output(m, old, new_rows, err))
        return err->code;
    if (m->update || !m->plan->role.leaves || !m->target.plan->foreign_keys.n)
        return after_queue_add_rows(&m->target, old, new_rows, err);
    struct batch *moved = NULL;
    int rc = make_new_rows(m, old, &moved, err);
    if (rc == 0)
        rc = after_queue_add_moved(&m->target, old, moved, err);
    batch_destroy(moved);
    return rc;
}

/* Captures rows that are completely written. */
static int capture_written(struct modify_op *m, struct batch *old, struct batch *new_rows,
                           struct err *err)
{
    if (new_rows && old->n_rows > 1 && capture_announce_updates(&m->target, old, new_rows, err))
        return err->code;
    if (new_rows && m->writes_each && capture_check_exclusions(&m->target, err))
        return err->code;
    return capture_rows(&m->target, old, new_rows, err);
}

/* All else that goes with rows which the table has taken. */
static int follow_table(struct modify_op *m, struct batch *old, struct batch *new_rows,
                        struct err *err)
{
    struct target *t = &m->target;
    t->first_index = 1;
    bool is_few =
        OPTIMIZATION(combined_requests) && !m->op.actual.deleted && old->n_rows <= KV_ORDERED_ROWS;
    int rc = new_rows ? target_replace(t, old, new_rows, err)
             : is_few ? target_remove(t, old, NULL, err)
                      : index_delete_batch_add(&m->removals, t, old, err);
    t->first_index = 0;
    if (rc == 0)
        rc = capture_written(m, old, new_rows, err);
    return rc ? rc : report_rows(m, old, new_rows, err);
}

struct write_call {
    struct modify_op *m;
    struct lock_backoff rows;
    struct batch *new_rows;
    uint8_t *results;
};

static int call_write(void *arg, struct err *err)
{
    const struct write_call *c = arg;
    return target_write_unchanged(&c->m->target, c->rows.keys, c->rows.count, c->new_rows,
                                  c->results, err);
}

/* Of the live rows those that have changed since they were read stay live. As in PostgreSQL, their
 * new values were computed and checked once in vain. */
static int write_at_once(struct modify_op *m, struct batch *rows, bool *live, struct err *err)
{
    struct batch *old = memchr(live, 0, rows->n_rows) ? keep_live(m, rows, live) : rows;
    struct batch *new_rows = NULL, *old_done = NULL, *new_done = NULL;
    uint8_t *results = arena_array(rows->arena, uint8_t, rows->n_rows + 1);
    bool *done = arena_array(rows->arena, bool, rows->n_rows + 1);
    int rc = m->update && old->n_rows ? make_new_rows(m, old, &new_rows, err) : 0;
    if (rc == 0 && new_rows)
        rc = target_complete(&m->target, new_rows, err);
    if (m->deleted) {
        memcpy(results, m->deleted, old->n_rows);
        m->deleted += old->n_rows;
    } else if (rc == 0) {
        struct write_call call = {m, {&m->lock, keys_of(m, old), old->n_rows}, new_rows, results};
        rc = lock_backoff_run(call.rows, call_write, &call, err);
    }
    for (uint32_t i = 0, k = 0; rc == 0 && i < rows->n_rows; i++) {
        if (!live[i])
            continue;
        done[k] = results[k] == KV_ROW_OK;
        live[i] = !done[k++];
    }
    if (rc == 0 && memchr(done, 0, old->n_rows)) {
        old_done = keep_live(m, old, done);
        new_done = new_rows ? keep_live(m, new_rows, done) : NULL;
    }
    if (rc == 0 && memchr(done, 1, old->n_rows))
        rc = follow_table(m, old_done ? old_done : old, new_done ? new_done : new_rows, err);
    batch_destroy(new_done);
    batch_destroy(old_done);
    batch_destroy(new_rows);
    if (old != rows)
        batch_destroy(old);
    return rc;
}

static int write_locked(struct modify_op *m, struct batch *old, struct batch *new_rows,
                        struct err *err)
{
    struct target *t = &m->target;
    if (target_check_untouched(t, old, keys_of(m, old), m->update ? "updated" : "deleted", err))
        return err->code;
    if (!m->update)
        return target_remove(t, old, m->plan->role.leaves ? keys_of(m, old) : NULL, err)
                   ? err->code
                   : capture_written(m, old, NULL, err);
    if (m->plan->key_changes && update_lock_raise(t, &m->lock, old, new_rows, err))
        return err->code;
    if (!m->postpones)
        return target_replace(t, old, new_rows, err) ? err->code
                                                     : capture_written(m, old, new_rows, err);

    if (target_replace_old(t, old, new_rows, err) ||
        capture_announce_updates(t, old, new_rows, err) ||
        (m->op.by_row && capture_allow_interleaving(t, old, err)) ||
        batch_queue_push(m->op.x, &m->postponed, old, "UPDATE", err))
        return err->code;
    return batch_queue_push(m->op.x, &m->postponed, new_rows, "UPDATE", err);
}

/* Sets *fits to whether the single row satisfies the bounds of the partition. */
static int test_partition(struct target *t, struct batch *row, bool *fits, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    *fits = true;
    for (uint32_t i = 0; *fits && i < t->plan->checks.n; i++) {
        plan_off check = plan_list_get(bytes, t->plan->checks, i);
        struct vec result;
        uint32_t n_ok;
        if (plan_at(bytes, check, struct plan_check)->kind != PLAN_CHECK_PARTITION)
            continue;
        if (expr_eval(t->x->env.task, t->checks[i].exec, row, 1, &result, row->arena, &n_ok, err))
            return err->code;
        struct datum holds = vec_datum(&result, 0);
        *fits = holds.null || holds.u.b;
    }
    return 0;
}

/* Returns the single row unwritten if it must leave its partition. The operator that deletes it
 * will claim it. */
static int pass_on_leaving(struct modify_op *m, struct batch *old, struct batch *new_row,
                           bool *stays, struct err *err)
{
    assert(new_row); /* Only an UPDATE moves rows. */
    if (bug_if(old->n_rows != 1, err) || test_partition(&m->target, new_row, stays, err))
        return err->code;
    if (*stays)
        return claim_rows(m, old, &(bool){true}, true, err);
    if (target_check_untouched(&m->target, old, keys_of(m, old), "updated", err))
        return err->code;
    struct datum no = {.kind = PHYS_BOOL, .dec_scale = -1};
    vec_const(&old->cols[m->target.n_row + m->plan->n_carried], &no, 1, old->arena);
    return add_output(m, old, new_row, err);
}

/* Locks, rechecks, computes and writes the live rows. Those that fail their recheck end up changed
 * and not live. */
static int modify_rows(struct modify_op *m, struct batch *rows, bool *live, bool *changed,
                       struct err *err)
{
    struct exec *x = m->op.x;
    struct batch *kept, *new_rows = NULL;
    bool has_other_writers = m->plan->role.shares && !writers_are_disjoint(x);
    if (has_other_writers && m->plan->is_merge_action && check_merged_rows(m, rows, live, err))
        return err->code;

    bool may_raise_locks = has_other_writers && (!m->update || m->plan->key_changes);
    if (may_raise_locks &&
        relock_skip_written(&m->lock, m->target.plan->table_oid, rows, live, err))
        return err->code;

    int rc = m->deleted || may_write_at_once(m, rows) ? write_at_once(m, rows, live, err) : 0;
    if (rc || !memchr(live, 1, rows->n_rows))
        return rc;
    if (m->plan->key_changes &&
        update_lock_predict(&m->target, m->set, m->plan->set.n, rows, live, &m->lock, err))
        return err->code;
    rc = relock_rows(&m->lock, rows, live, changed, err);
    if (rc == 0)
        rc = relock_recheck(x, m->recheck, rows, live, changed, err);
    if (rc)
        return rc;
    bool may_leave = m->update && m->plan->role.leaves, stays = true;
    bool claims_late = has_other_writers && sets_by_subquery(m);
    rc = claim_rows(m, rows, live, !may_leave && !claims_late, err);
    if (rc || !memchr(live, 1, rows->n_rows))
        return rc;

    bool are_all_as_read = !memchr(live, 0, rows->n_rows) && !memchr(changed, 1, rows->n_rows);
    kept = are_all_as_read && !claims_late && may_share_rows(m) ? rows : keep_live(m, rows, live);
    if (m->update)
        rc = make_new_rows(m, kept, &new_rows, err);
    if (rc == 0 && claims_late)
        rc = claim_computed(m, &kept, &new_rows, !may_leave, err);
    if (rc == 0 && m->target.triggers)
        rc = run_triggers(m, &kept, &new_rows, err);
    if (rc == 0 && may_leave && kept->n_rows)
        rc = pass_on_leaving(m, kept, new_rows, &stays, err);
    if (rc == 0 && stays && m->update)
        rc = target_complete(&m->target, new_rows, err);
    if (rc == 0 && stays && kept->n_rows)
        rc = write_locked(m, kept, new_rows, err);
    if (rc == 0 && stays && kept->n_rows)
        rc = report_rows(m, kept, new_rows, err);
    batch_destroy(new_rows);
    if (kept != rows)
        batch_destroy(kept);
    return rc;
}

static void note_rejected(struct modify_op *m, const struct bytes_view *key)
{
    hashmap_put(&m->rejected, arena_memdup(&m->arena, view_data(key), key->len), key->len, m);
}

/* Returns whether the row's last recheck has failed, and forgets that. */
static bool take_rejected(struct modify_op *m, const struct vec *keys, uint32_t row)
{
    const struct bytes_view *key = (const struct bytes_view *)keys->data + row;
    return m->rejected.count && !vec_is_null(keys, row) &&
           hashmap_remove(&m->rejected, view_data(key), key->len);
}

/* A target row that is joined more than once is changed once, with the first partner that passes
 * the recheck. */
static int modify_joined(struct modify_op *m, struct batch *rows, bool *live, bool *changed,
                         struct err *err)
{
    /* A lock can replace a row's key in the batch, but its other partners have the old one. */
    struct vec keys = rows->cols[m->target.n_row];
    struct bytes_view *views = arena_memdup(rows->arena, keys.data, rows->n_rows * sizeof *views);
    keys.data = views;

    memset(live, true, rows->n_rows);
    if (writers_claim_in_scope(m->op.x, m->touched, &keys, rows->n_rows, live, err))
        return err->code;

    bool *is_tried = arena_array(rows->arena, bool, rows->n_rows + 1);
    for (bool has_rejected = true; has_rejected;) {
        for (uint32_t i = 0; i < rows->n_rows; i++) {
            live[i] |= !is_tried[i] && take_rejected(m, &keys, i);
            is_tried[i] |= live[i];
        }
        if (modify_rows(m, rows, live, changed, err) || compute_check(0, err))
            return err->code;
        has_rejected = false;
        for (uint32_t i = 0; i < rows->n_rows; i++) {
            if (changed[i] && !live[i]) {
                note_rejected(m, &views[i]);
                has_rejected = true;
            }
            live[i] = changed[i] = false;
        }
    }
    return 0;
}

static int modify_batch(struct modify_op *m, struct batch *rows, struct err *err)
{
    bool *live = arena_array(rows->arena, bool, rows->n_rows + 1),
         *changed = arena_array(rows->arena, bool, rows->n_rows + 1);
    if (m->may_repeat && !writers_are_disjoint(m->op.x))
        return modify_joined(m, rows, live, changed, err);
    memset(live, true, rows->n_rows);
    return modify_rows(m, rows, live, changed, err);
}

static int finish_modify(struct modify_op *m, struct err *err)
{
    int rc = index_delete_batch_flush(&m->removals, &m->target, err);
    while (rc == 0 && !batch_queue_is_empty(&m->postponed)) {
        struct batch *old = NULL, *new_rows = NULL;
        if (batch_queue_pop(m->op.x, &m->postponed, &old, err) ||
            batch_queue_pop(m->op.x, &m->postponed, &new_rows, err) ||
            target_replace_new(&m->target, old, new_rows, err) ||
            capture_rows(&m->target, old, new_rows, err) || compute_check(0, err))
            rc = err->code;
        batch_destroy(new_rows);
        batch_destroy(old);
    }
    if (rc == 0 && m->plan->role.shares)
        rc = capture_check_exclusions(&m->target, err);
    m->done = true;
    return rc ? rc : writers_finish_target(&m->target, m->plan->role, err);
}

/* Columns of the row that a DELETE has no use for; NULL: none. A row that has changed is read anew.
 */
static bool *find_unused(struct modify_op *m)
{
    const struct target *t = &m->target;
    if (m->update || m->returns || t->triggers || m->plan->role.shares || m->plan->role.leaves ||
        capture_needs_old_rows(t))
        return NULL;
    bool *unused = memset(arena_alloc(&m->arena, t->n_row), 1, t->n_row);
    if (t->plan->has_stamps) /* The birth identifies a row that has changed. */
        unused[t->plan->width] = false;
    for (const struct target_index *x = t->indexes; x < t->indexes + t->n_indexes; x++) {
        if (x->plan->items.n || x->exclusion)
            return NULL;
        for (uint32_t k = 0; k < x->plan->key.n; k++)
            if (x->parts[k]->column < PLAN_EXPR_PART)
                unused[x->parts[k]->column] = false;
        for (uint32_t i = 0; i < x->plan->inputs.n; i++)
            unused[plan_list_get(&t->x->plan->plan, x->plan->inputs, i)] = false;
    }
    const struct plan *bytes = &t->x->plan->plan;
    for (uint32_t i = 0; i < t->plan->foreign_keys.n; i++) {
        const struct plan_foreign_key *key =
            plan_at(bytes, plan_list_get(bytes, t->plan->foreign_keys, i), struct plan_foreign_key);
        for (uint32_t k = 0; k < key->columns.n; k++)
            unused[plan_list_get(bytes, key->columns, k)] = false;
    }
    return unused;
}

/* What is unused is neither decoded nor kept. */
static int keep_used(struct modify_op *m, const bool *unused, struct err *err)
{
    struct batch *in;
    int rc = 0;
    while (!rc && !(rc = op_next(m->op.child[0], BATCH_ROWS, &in, err)) && in) {
        struct batch used = *in;
        used.cols = arena_memdup(in->arena, in->cols, in->n_cols * sizeof *in->cols);
        for (uint32_t c = 0; c < m->target.n_row; c++) {
            struct datum null = datum_null((enum phys_kind)in->cols[c].kind);
            null.dec_scale = in->cols[c].dec_scale;
            if (unused[c])
                vec_const(&used.cols[c], &null, in->n_rows, in->arena);
        }
        rc = batch_queue_push(m->op.x, &m->in, &used, "DELETE", err);
        batch_destroy(in);
    }
    return rc;
}

static int read_input(struct modify_op *m, struct err *err)
{
    struct exec *x = m->op.x;
    /* A writer that is rewound gets rows which were read before its earlier triggers ran. */
    if (!m->is_watching || (!m->target.triggers && !x->sees_writes))
        writers_watch_target(&m->target);
    m->is_watching = m->filled = true;
    int rc = m->target.triggers ? triggers_begin(&m->target, &m->writes_each, err) : 0;
    m->writes_each |= x->sees_writes;
    if (m->plan->role.shares)
        kv_yield_count_rows(x->env.txn, 1); /* The scan of another part may wait for a row. */
    m->streams = m->writes_each && m->op.child[0]->in_turn;
    target_limit_announcements(&m->target, m->set, m->plan->set.n);
    for (const struct relock_step *step = m->recheck; step; step = step->next)
        target_limit_announcements(&m->target, &step->program, 1);
    if (m->plan->role.shares || m->target.triggers || m->streams)
        kv_expect_further_waits(x->env.txn);
    /* The scan cannot lock a row whose values decide the mode (update_lock.h). */
    if (!m->plan->role.shares && (!m->plan->key_changes || triggers_precede_changes(&m->target)))
        scan_expect_locks(m->op.child[0], m->lock.schema, m->lock.mode, m->lock.wait,
                          !m->writes_each && !m->op.by_row && !m->target.triggers);
    if (rc || m->streams)
        return rc;
    const bool *unused = find_unused(m);
    rc = unused ? keep_used(m, unused, err)
                : batch_queue_fill(&m->in, m->op.child[0], "UPDATE", err);
    if (m->op.child[0]->actual.rows > 1)
        kv_expect_further_waits(x->env.txn);
    bool trades_keys = m->plan->key_changes || (m->update && capture_orders_exclusions(&m->target));
    m->postpones = trades_keys && !m->writes_each && (m->op.by_row || m->in.pushed_count > 1);
    return rc;
}

/* Changes the next row of the input, or finishes if there is none. */
static int modify_next_row(struct modify_op *m, struct err *err)
{
    if (!m->current || m->at == batch_count(m->current)) {
        batch_destroy(m->current);
        m->current = NULL;
        m->at = 0;
        if (m->streams ? op_next(m->op.child[0], 1, &m->current, err)
                       : batch_queue_pop(m->op.x, &m->in, &m->current, err))
            return err->code;
    }
    if (!m->current)
        return finish_modify(m, err);
    struct batch *row = batch_slice(m->op.x, m->current, m->at++, 1);
    int rc = modify_batch(m, row, err);
    batch_destroy(row);
    return rc;
}

static int delete_together(struct modify_op *m, struct batch **batches, uint32_t n, uint32_t rows,
                           struct err *err)
{
    struct arena arena;
    arena_init(&arena, m->op.x->env.account);
    struct bytes_view *keys = arena_alloc(&arena, rows * sizeof *keys);
    uint8_t *results = arena_alloc(&arena, rows);
    for (uint32_t b = 0, at = 0; b < n; at += batches[b++]->n_rows)
        memcpy(keys + at, keys_of(m, batches[b]), batches[b]->n_rows * sizeof *keys);
    struct write_call call = {m, {&m->lock, keys, rows}, NULL, results};
    int rc = lock_backoff_run(call.rows, call_write, &call, err);
    m->deleted = results;
    for (uint32_t b = 0; rc == 0 && b < n; b++)
        rc = modify_batch(m, batches[b], err);
    m->deleted = NULL;
    arena_done(&arena);
    return rc;
}

/* Batches that wait to be deleted by one request. */
struct delete_group {
    struct batch *batches[INDEX_DELETE_REQUEST_ROWS / 64];
    uint32_t count, row_count;
};

static void clear_group(struct delete_group *group)
{
    while (group->count)
        batch_destroy(group->batches[--group->count]);
    group->row_count = 0;
}

static int flush_group(struct modify_op *m, struct delete_group *group, struct err *err)
{
    int rc = 0;
    if (group->count > 1)
        rc = delete_together(m, group->batches, group->count, group->row_count, err);
    else if (group->count)
        rc = modify_batch(m, group->batches[0], err);
    clear_group(group);
    return rc;
}

static void list_keys(const struct modify_op *m, const struct batch *rows, struct buf *keys)
{
    for (uint32_t i = 0; i < rows->n_rows; i++)
        if (!vec_is_null(&rows->cols[m->target.n_row], i))
            buf_put(keys, &keys_of(m, rows)[i], sizeof(struct bytes_view));
}

/* Keeps the statement from holding rows of other tablets while it waits (transactions.md, W9). */
static int prepare_backoff(struct modify_op *m, const struct batch *first, struct err *err)
{
    const struct batch_list *rest = &m->in.memory;
    bool is_only = batch_queue_is_empty(&m->in);
    m->lock.backoff = is_only ? LOCK_BACKOFF_REQUEST : LOCK_BACKOFF_NONE;
    bool is_mode_known = !m->plan->key_changes;
    if (is_only || !kv_is_divided(m->op.x->env.kv, m->lock.schema) || m->in.file || !is_mode_known)
        return 0;

    int64_t row_count = first->n_rows;
    for (uint64_t i = m->in.popped_count; i < rest->n; i++)
        row_count += rest->batches[i]->n_rows;
    if (row_count > OPTIMIZATION(sorted_lock_rows))
        return 0;

    struct buf keys = {0};
    list_keys(m, first, &keys);
    for (uint64_t i = m->in.popped_count; i < rest->n; i++)
        list_keys(m, rest->batches[i], &keys);
    struct lock_backoff rows = {&m->lock, (const struct bytes_view *)keys.data,
                                (uint32_t)(keys.len / sizeof(struct bytes_view))};
    int rc = lock_backoff_prepare(rows, m->target.triggers != NULL, &m->lock.backoff, err);
    buf_done(&keys);
    return rc;
}

static int modify_all(struct modify_op *m, struct err *err)
{
    struct delete_group group;
    struct batch *rows;
    int rc = 0;
    group.count = group.row_count = 0;
    /* Every batch costs requests to all the groups of its rows and of their index entries. */
    bool combines = OPTIMIZATION(batch_merging) && !m->plan->role.leaves;
    uint32_t most = combines ? KV_ORDERED_ROWS : 0;
    bool is_first = true;
    while (!rc && !(rc = batch_queue_pop_combined(m->op.x, &m->in, most, &rows, err)) && rows) {
        bool may_group = !m->update && !m->may_repeat && may_write_at_once(m, rows);
        if (!may_group || group.count == sizeof group.batches / sizeof(struct batch *) ||
            group.row_count + rows->n_rows > INDEX_DELETE_REQUEST_ROWS)
            rc = flush_group(m, &group, err);
        group.batches[group.count++] = rows;
        group.row_count += rows->n_rows;
        if (!rc && is_first)
            rc = prepare_backoff(m, rows, err);
        is_first = false;
        if (!rc && !may_group)
            rc = flush_group(m, &group, err);
        if (!rc)
            rc = compute_check(0, err);
    }
    if (!rc)
        rc = flush_group(m, &group, err);
    clear_group(&group);
    return rc ? rc : finish_modify(m, err);
}

static int next_modify(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct modify_op *m = (struct modify_op *)op;
    int rc = m->filled ? 0 : read_input(m, err);
    while (!rc && !m->done && (!op->by_row || batch_queue_is_empty(&m->out)))
        rc = op->by_row || m->writes_each ? modify_next_row(m, err) : modify_all(m, err);
    return rc ? rc : batch_queue_pop(op->x, &m->out, out, err);
}

/* For a partition's next rows, of the same statement. */
static void rewind_modify(struct op *op)
{
    struct modify_op *m = (struct modify_op *)op;
    batch_queue_clear(&m->in);
    batch_queue_clear(&m->out);
    batch_queue_clear(&m->postponed);
    batch_destroy(m->current);
    m->current = NULL;
    m->done = m->filled = false;
}

static void close_modify(struct op *op)
{
    struct modify_op *m = (struct modify_op *)op;
    rewind_modify(op);
    capture_close(&m->target);
    index_delete_batch_done(&m->removals);
    hashmap_done(&m->rejected);
    arena_done(&m->arena);
}

static bool is_one_scan(const struct op *op)
{
    while (op && (op->plan->kind == PLAN_OP_FILTER || op->plan->kind == PLAN_OP_PROJECT))
        op = op->child[0];
    return op && op->plan->kind == PLAN_OP_SCAN;
}

static const struct op_vtable modify_vtable = {next_modify, rewind_modify, close_modify};

int op_plan_modify(struct exec *x, const struct plan_modify *plan, struct op **out, struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot write rows");
    writers_open(x);
    int rc = op_new(x, &plan->op, sizeof(struct modify_op), &modify_vtable, out, err);
    if (rc)
        return rc;
    struct modify_op *m = (struct modify_op *)*out;
    m->plan = plan;
    m->op.pure = false;
    m->update = plan->command == PLAN_UPDATE;
    m->returns = plan->role.returns;
    m->may_repeat = !is_one_scan(m->op.child[0]);
    arena_init(&m->arena, x->env.account);
    if (m->may_repeat)
        m->touched = writers_add_scope(x);
    hashmap_init(&m->rejected);
    rc = target_open(x, plan->target, &m->target, err);
    m->target.check_rows = exclusion_end_statement;
    if (rc == 0)
        rc = capture_open(&m->target, err);
    capture_note_assignments(&m->target, plan->set);
    if (rc == 0)
        rc = triggers_open(&m->target, err);
    if (rc)
        return rc;
    m->op.by_row = writers_interleave(&m->target, plan->role);
    uint32_t n = m->target.n_row, *columns = op_alloc(x, sizeof *columns * (n + 1)),
             *types = op_alloc(x, sizeof *types * (n + 1));
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = i;
        types[i] = m->target.cols[i]->type_oid;
    }
    m->lock = (struct relock){.x = x,
                              .schema = m->target.indexes[0].schema,
                              .columns = columns,
                              .ids = target_ids(&m->target),
                              .n_columns = n,
                              .key = n,
                              .types = types,
                              .wait = KV_WAIT,
                              .has_locked_input = plan->has_locked_input,
                              .mode = m->update && !plan->key_changes ? KV_LOCK_NO_KEY_UPDATE
                                                                      : KV_LOCK_UPDATE};
    m->set = op_alloc(x, sizeof *m->set * (plan->set.n + 1));
    for (uint32_t i = 0; rc == 0 && i < plan->set.n; i++)
        rc = program_open(x, plan_list_get(&x->plan->plan, plan->set, i), &m->set[i], err);
    for (uint32_t i = 0; rc == 0 && i < plan->set.n; i++)
        op_runs(&m->op, &m->set[i]);
    return rc ? rc : relock_open_steps(x, plan->recheck, &m->recheck, err);
}
