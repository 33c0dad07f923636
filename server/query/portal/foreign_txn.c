/* foreign_txn.c: savepoints, commit and abort of the transactions on foreign servers. */
#include "server/query/portal/foreign_txn.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "planner/catalog/foreign.h"
#include "server/query/portal/portal.h"
#include "server/session/session_forward.h"
#include "server/session/session_retry.h"
#include "storage/kv_savepoint.h"
#include "storage/kv_write_many.h"

/* The local sequence numbers of the work since a remote savepoint. */
struct level {
    uint32_t first, last, last_write;
    uint64_t use_count;
    bool has_writes;
};

static uint32_t count_levels(const struct foreign_txn *t)
{
    return (uint32_t)(t->levels.len / sizeof(struct level));
}

static struct level *top_level(const struct foreign_txn *t)
{
    return (struct level *)t->levels.data + count_levels(t) - 1;
}

static bool has_writes(const struct foreign_txn *t)
{
    for (uint32_t i = 0; i < count_levels(t); i++)
        if (((const struct level *)t->levels.data)[i].has_writes)
            return true;
    return false;
}

static void leave(struct session *s, struct foreign_txn *t)
{
    struct foreign_txn **link = &s->txn.foreign_txns;
    while (*link != t)
        link = &(*link)->next;
    *link = t->next;
    buf_done(&t->levels);
    free(t->failure);
    *t = (struct foreign_txn){.ops = t->ops, .count = t->count};
}

static void abort_one(struct task *task, struct session *s, struct foreign_txn *t)
{
    t->ops->abort(task, t);
    leave(s, t);
}

static int keep_failure(struct foreign_txn *t, const struct err *err)
{
    t->failure = mem_alloc(sizeof *err);
    *t->failure = *err;
    return err->code;
}

/* Applies F1 and F3. The transaction is left if it fails without any work to lose. */
static void undo(struct task *task, struct session *s, struct foreign_txn *t)
{
    struct foreign_txn_steps steps = {0};
    struct err err;
    while (count_levels(t) && kv_is_rolled_back(s->txn.kv, top_level(t)->first)) {
        steps.roll_back_to = steps.release = count_levels(t);
        t->levels.len -= sizeof(struct level);
    }
    if (!t->failure && steps.release && t->ops->run(task, s, t, &steps, &err))
        keep_failure(t, &err);
    if (!t->failure && count_levels(t) && top_level(t)->has_writes &&
        kv_is_rolled_back(s->txn.kv, top_level(t)->last_write)) {
        err_set(&err, ERR_SERIALIZATION_FAILURE,
                "could not undo the writes of a restarted statement to a foreign table");
        err_hint(&err, "The transaction might succeed if retried.");
        keep_failure(t, &err);
    }
    if (t->failure && !count_levels(t))
        abort_one(task, s, t);
}

/* A statement without local tables meets no conflict after which it would run again. */
static bool uses_no_local_table(const struct session *s, const struct portal *p)
{
    if (!p || !p->plan || !OPTIMIZATION(foreign_shared_savepoint))
        return false;

    for (uint32_t i = 0; i < p->plan->n_depends; i++) {
        const struct cat_object *object = catalog_view_object(&s->view, p->plan->depends[i]);
        if (!object ||
            (object->relation && object->relation->kind != 'S' && !is_foreign_table(object)))
            return false;
    }
    return true;
}

static bool shares_level(const struct session *s, const struct retry_point *point)
{
    return point->outer && uses_no_local_table(s, point->portal);
}

/* Returns whether the session can roll back to a sequence number above `after` and up to `last`. */
static bool has_savepoint_in(const struct session *s, uint32_t after, uint32_t last)
{
    for (const struct session_savepoint *sp = s->txn.savepoints; sp && sp->seq > after;
         sp = sp->outer)
        if (sp->seq <= last)
            return true;
    for (const struct portal *p = s->running; p; p = p->caller)
        if (p->read.read_seq > after && p->read.read_seq <= last && !uses_no_local_table(s, p))
            return true;
    for (const struct retry_point *point = s->retry_point; point; point = point->outer)
        if (point->savepoint.seq > after && point->savepoint.seq <= last && !shares_level(s, point))
            return true;
    return false;
}

/* Applies F2, and returns the lowest savepoint that is released, or 0. */
static uint32_t merge_levels(const struct session *s, struct foreign_txn *t)
{
    uint32_t released = 0;
    while (count_levels(t) > 1) {
        struct level *top = top_level(t), *below = top - 1;
        if (has_savepoint_in(s, below->last, top->first))
            break;
        below->last = top->last;
        below->last_write = top->has_writes ? top->last_write : below->last_write;
        below->has_writes |= top->has_writes;
        below->use_count += top->use_count;
        released = count_levels(t);
        t->levels.len -= sizeof *top;
    }
    return released;
}

static int start_level(struct task *task, struct session *s, struct foreign_txn *t, uint32_t seq,
                       struct err *err)
{
    struct foreign_txn_steps steps = {.begins = !t->is_open, .release = merge_levels(s, t)};
    if (!t->is_open) {
        t->is_open = true;
        t->count++;
        t->next = s->txn.foreign_txns;
        s->txn.foreign_txns = t;
    }
    buf_put(&t->levels, &(struct level){.first = seq, .last = seq}, sizeof(struct level));
    steps.savepoint = count_levels(t);
    return t->ops->run(task, s, t, &steps, err) ? keep_failure(t, err) : 0;
}

/* Applies F1 to work with the number `seq`. */
static bool needs_level(const struct session *s, const struct foreign_txn *t, uint32_t seq)
{
    if (!count_levels(t))
        return true;
    uint32_t last = top_level(t)->last;
    return last != seq && (kv_last_savepoint(s->txn.kv) > last ||
                           kv_is_rolled_back(s->txn.kv, last) || has_savepoint_in(s, last, seq));
}

/* A statement that writes in an older level cannot be undone alone, so its caller is retried. */
static void bar_sharing_points(struct session *s, const struct level *level)
{
    for (struct retry_point *point = s->retry_point; point; point = point->outer)
        point->is_barred |= point->savepoint.seq > level->first && shares_level(s, point);
}

int foreign_txn_use(struct task *task, struct session *s, struct foreign_txn *t, bool writes,
                    struct err *err)
{
    if (session_require_origin(s, err))
        return err->code;
    uint32_t seq = kv_txn_seq(session_kv(s));
    if (t->is_open)
        undo(task, s, t);
    if (t->failure) {
        *err = *t->failure;
        return err->code;
    }
    if (needs_level(s, t, seq) && start_level(task, s, t, seq, err))
        return err->code;

    top_level(t)->last = seq;
    top_level(t)->use_count++;
    if (writes) {
        bar_sharing_points(s, top_level(t));
        top_level(t)->has_writes = true;
        top_level(t)->last_write = seq;
    }
    return 0;
}

int foreign_txn_open_scans(struct task *task, struct session *s, uint32_t mapping_oid,
                           struct err *err)
{
    for (const struct portal *p = s->running; p; p = p->caller)
        if (p->exec && exec_open_foreign_scans(p->exec, mapping_oid, err))
            return err->code;

    for (size_t i = 0; i < s->portals.entry_count; i++) {
        const struct portal *p = s->portals.entries[i].value;
        if (!p || !p->exec || p->computes || p->state != PORTAL_OPEN)
            continue;
        exec_set_task(p->exec, task);
        if (exec_open_foreign_scans(p->exec, mapping_oid, err))
            return err->code;
    }
    return 0;
}

uint32_t foreign_txn_seq(const struct foreign_txn *t)
{
    return top_level(t)->last;
}

bool foreign_txn_is_undone(struct session *s, uint32_t seq)
{
    return kv_is_rolled_back(session_kv(s), seq);
}

void foreign_txn_keep_cursor(const struct session *s, struct foreign_txn *t)
{
    struct level *top = top_level(t);
    if (!s->running || !s->txn.savepoints || top->use_count > 1)
        return;
    uint32_t seq = s->running->read.read_seq;
    if (count_levels(t) > 1 && top[-1].last > seq)
        seq = top[-1].last;
    if (seq < s->txn.savepoints->seq && !kv_is_rolled_back(s->txn.kv, seq))
        top->first = top->last = seq;
}

void foreign_txn_roll_back(struct task *task, struct session *s)
{
    for (struct foreign_txn *t = s->txn.foreign_txns, *next; t; t = next) {
        next = t->next;
        undo(task, s, t);
    }
}

/* Does everything that can fail before the first remote write is committed. */
static int prepare_commit(struct task *task, struct session *s, struct err *err)
{
    foreign_txn_roll_back(task, s);
    for (struct foreign_txn *t = s->txn.foreign_txns; t; t = t->next) {
        if (t->failure) {
            *err = *t->failure;
            return err->code;
        }
    }
    for (struct foreign_txn *t = s->txn.foreign_txns, *next; t; t = next) {
        next = t->next;
        if (has_writes(t))
            continue;
        if (t->ops->commit(task, t, false, err))
            return err->code;
        leave(s, t);
    }
    if (!s->txn.foreign_txns)
        return 0;
    /* A postponed write may still violate a constraint. */
    return kv_flush_writes(task, s->txn.kv, err);
}

int foreign_txn_commit(struct task *task, struct session *s, bool *has_committed, struct err *err)
{
    if (prepare_commit(task, s, err))
        return err->code;
    for (struct foreign_txn *t; (t = s->txn.foreign_txns);) {
        if (t->ops->commit(task, t, true, err))
            return *has_committed ? foreign_txn_report_partial(err) : err->code;
        *has_committed = true;
        leave(s, t);
    }
    return 0;
}

int foreign_txn_report_partial(struct err *err)
{
    struct err cause = *err;
    err_clear(err);
    err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
            "the transaction was committed on a foreign server, but could not be completed");
    err_detail(err, "The commit failed afterwards with SQLSTATE %s: %s.", err_sqlstate(cause.code),
               cause.message);
    return err_hint(err, "Do not simply retry the transaction, because that would repeat its "
                         "writes to foreign tables. Check the data on each server first.");
}

void foreign_txn_abort(struct task *task, struct session *s)
{
    while (s->txn.foreign_txns)
        abort_one(task, s, s->txn.foreign_txns);
}
