/* portal_cursor.c: moves cursors, and stores the rows of those that outlive their transaction. */
#include "executor/exec_first_rows.h"
#include "server/query/portal/portal_key.h"
#include "server/query/portal/portal_store.h"
#include "server/query/portal/portal_trial.h"
#include "server/query/portal/retry_point.h"

/* A cursor without SCROLL always stores its first rows. The size of its file is limited, so that a
 * long export neither pays for a copy of all rows nor competes with the log for the disk. */
enum { FIRST_BYTES_MAX = 1 << 20, FILE_BYTES_MAX = 256 << 20 };

/* Before the commit that a held cursor outlives: everything it has left is stored. */
static int hold(struct task *task, struct session *s, struct portal *p, struct err *err)
{
    int rc = 0;
    if (p->exec)
        exec_set_task(p->exec, task);
    bool has_budget = portal_trial_start_cursor(s, p);
    if (!p->stores && p->position) {
        /* Rows already given can never be fetched again: the store starts behind them. */
        p->position = 0;
        p->no_scroll = true;
    }
    p->stores = true;
    do
        rc = portal_store_until(task, p, UINT64_MAX, err);
    while (has_budget && portal_trial_restart_cursor(task, p, &rc, err));
    if (!rc) {
        portal_release_run(task, p);
        p->state = PORTAL_DONE;
    }
    return rc;
}

int portal_hold_all(struct task *task, struct session *s, struct err *err)
{
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        struct portal *p = s->portals.entries[i].value;
        if (p && p->hold && p->state == PORTAL_OPEN) {
            int rc = hold(task, s, p, err);
            if (rc)
                return rc;
        }
    }
    return 0;
}

static int refuse_backward(struct portal *p, struct err *err)
{
    p->state = PORTAL_FAILED;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "cursor can only scan forward");
    return err_hint(err, "Declare it with SCROLL option to enable backward scan.");
}

/* A scrollable cursor is on a row 1 .. n, before the first (0) or behind the last (n + 1). Gives
 * one row or none and stands there. */
static int fetch_at(struct task *task, struct session *s, struct portal *p, int64_t at,
                    struct row_target *target, struct err *err)
{
    target->rows = 0;
    int rc = portal_store_until(task, p, at < 0 ? UINT64_MAX : (uint64_t)at, err);
    if (rc)
        return rc;
    if (at < 0)
        at = (int64_t)p->stored_rows + 1 + at;
    if (at < 1) {
        p->position = 0;
        return 0;
    }
    if ((uint64_t)at > p->stored_rows) {
        p->position = p->stored_rows + 1;
        return 0;
    }
    p->position = (uint64_t)at;
    target->rows = 1;
    return portal_deliver_stored(task, s, p, target, (uint64_t)at - 1, 1, err);
}

static int fetch_backward(struct task *task, struct session *s, struct portal *p, int64_t count,
                          struct row_target *target, struct err *err)
{
    uint64_t rows = 0;
    int rc = 0;
    for (bool more = true; more && !rc && count > 0 && p->position > 0; count--) {
        rc = fetch_at(task, s, p, (int64_t)p->position - 1, target, err);
        more = target->rows;
        rows += target->rows;
    }
    target->rows = rows;
    return rc;
}

static int fetch_forward_stored(struct task *task, struct session *s, struct portal *p,
                                int64_t count, struct row_target *target, struct err *err)
{
    uint64_t upto = count == INT64_MAX ? UINT64_MAX : p->position + (uint64_t)count;
    int rc = portal_store_until(task, p, upto, err);
    if (rc)
        return rc;
    uint64_t left = p->stored_rows > p->position ? p->stored_rows - p->position : 0;
    uint64_t rows = target->rows = (uint64_t)count < left ? (uint64_t)count : left;
    rc = portal_deliver_stored(task, s, p, target, p->position, rows, err);
    p->position = rows < (uint64_t)count ? p->stored_rows + 1 : p->position + rows;
    return rc;
}

/* ABSOLUTE and RELATIVE of a cursor that keeps no rows. */
static int skip_ahead(struct task *task, struct session *s, struct portal *p, uint8_t dir,
                      int64_t count, struct row_target *target, struct err *err)
{
    if (dir == AST_FETCH_ABSOLUTE && count > 0)
        count -= (int64_t)p->position;
    if (count <= 0 || dir == AST_FETCH_BACKWARD)
        return refuse_backward(p, err);
    struct row_target nobody = {.rows_max = (uint64_t)count - 1};
    if (count > 1 && portal_run(task, s, p, &nobody, err))
        return err->code;
    target->rows_max = 1;
    return portal_run(task, s, p, target, err);
}

/* Moves a cursor that keeps no rows, and adds to target->rows. */
static int fetch_forward_unstored(struct task *task, struct session *s, struct portal *p,
                                  int64_t count, struct row_target *target, struct err *err)
{
    uint64_t delivered = target->rows;
    if (p->state == PORTAL_DONE || delivered == (uint64_t)count)
        return 0;

    target->rows_max = count == INT64_MAX ? 0 : (uint64_t)count - delivered;
    int rc = portal_run(task, s, p, target, err);
    target->rows += delivered;
    return rc;
}

/* Returns whether a cursor without SCROLL may write more rows to its file. */
static bool may_store_more(const struct session *s, const struct portal *p)
{
    enum { LIMIT_SHARE = 8 };
    int64_t limit_kb = s->settings->s.temp_file_limit;
    if (!(p->plan->flags & PLAN_READ_ONLY)) /* PostgreSQL cannot move a locking cursor backward. */
        return false;
    if (batch_store_optional_bytes(p->stored) >= FILE_BYTES_MAX)
        return false;
    if (limit_kb < 0)
        return true;

    uint64_t used_bytes = FIRST_BYTES_MAX;
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        const struct portal *other = s->portals.entries[i].value;
        used_bytes += other ? batch_store_optional_bytes(other->stored) : 0;
    }
    return used_bytes < (uint64_t)limit_kb * 1024 / LIMIT_SHARE;
}

/* A cursor without SCROLL rarely moves backward. Beyond its first rows, it therefore delivers each
 * batch at once, and keeps a copy only as long as there is room. */
static int fetch_forward_copying(struct task *task, struct session *s, struct portal *p,
                                 int64_t count, struct row_target *target, struct err *err)
{
    enum { STEP_ROWS = 64 };
    uint64_t upto = p->position + (uint64_t)count;
    while (p->exec && p->stored_rows < upto && batch_store_bytes(p->stored) < FIRST_BYTES_MAX) {
        uint64_t next = p->stored_rows + STEP_ROWS;
        if (portal_store_until(task, p, next < upto ? next : upto, err))
            return err->code;
    }
    if (!p->exec || p->stored_rows >= upto)
        return fetch_forward_stored(task, s, p, count, target, err);

    int rc = fetch_forward_stored(task, s, p, (int64_t)(p->stored_rows - p->position), target, err);
    while (!rc && p->stores && p->exec && p->position < upto) {
        p->stores = may_store_more(s, p);
        if (p->stores)
            rc = portal_stream_batch(task, s, p, upto - p->position, target, err);
        else
            portal_drop_stored(task, p);
    }
    if (rc || !p->stores)
        return rc ? rc : fetch_forward_unstored(task, s, p, count, target, err);

    p->position += p->position < upto; /* The cursor is behind its last row. */
    return 0;
}

/* Moves such a cursor `count` rows forward, and delivers only the last one. */
static int skip_copying(struct task *task, struct session *s, struct portal *p, int64_t count,
                        struct row_target *target, struct err *err)
{
    if (fetch_forward_copying(task, s, p, count - 1, &(struct row_target){0}, err))
        return err->code;
    return p->stores ? fetch_forward_copying(task, s, p, 1, target, err)
                     : fetch_forward_unstored(task, s, p, 1, target, err);
}

/* Before the first row and behind the last there is nothing to fetch again. */
static bool is_on_row(const struct portal *p)
{
    return p->position &&
           (p->stores ? p->position <= p->stored_rows || p->exec : p->state != PORTAL_DONE);
}

/* Moves a cursor that stores its rows. Only ABSOLUTE and RELATIVE can have a negative count. */
static int move_stored(struct task *task, struct session *s, struct portal *p, uint8_t dir,
                       int64_t count, struct row_target *target, struct err *err)
{
    /* The skipped rows of a cursor without SCROLL must not overflow its file either. */
    int64_t origin = dir == AST_FETCH_ABSOLUTE ? (int64_t)p->position : 0;
    bool skips = dir != AST_FETCH_BACKWARD && count > origin;
    if (skips && p->exec && batch_store_optional_bytes(p->stored))
        return skip_copying(task, s, p, count - origin, target, err);

    bool needs_scroll = dir == AST_FETCH_BACKWARD || dir == AST_FETCH_ABSOLUTE || count <= 0;
    if (p->no_scroll && needs_scroll)
        return refuse_backward(p, err);

    if (dir == AST_FETCH_ABSOLUTE)
        return fetch_at(task, s, p, count, target, err);
    if (dir == AST_FETCH_RELATIVE || count == 0) {
        int64_t at = (int64_t)p->position + count;
        return fetch_at(task, s, p, at < 0 ? 0 : at, target, err);
    }
    if (dir == AST_FETCH_BACKWARD)
        return fetch_backward(task, s, p, count, target, err);
    return fetch_forward_stored(task, s, p, count, target, err);
}

static int move(struct task *task, struct session *s, struct portal *p, uint8_t dir, int64_t count,
                struct row_target *target, struct err *err)
{
    target->rows = 0;
    if (p->state == PORTAL_FAILED || p->computes)
        return portal_refuse(p, err);
    if (p->exec)
        exec_set_task(p->exec, task);

    /* A negative count reverses the direction. */
    if (count < 0 && (dir == AST_FETCH_FORWARD || dir == AST_FETCH_BACKWARD)) {
        dir = dir == AST_FETCH_FORWARD ? AST_FETCH_BACKWARD : AST_FETCH_FORWARD;
        count = count == INT64_MIN ? INT64_MAX : -count;
    }

    /* A count of 0 asks for the current row, which MOVE only counts. */
    bool stays = count == 0 && dir != AST_FETCH_ABSOLUTE;
    bool has_receiver = target->to_client || target->each;
    if (stays && !(has_receiver && is_on_row(p))) {
        target->rows = is_on_row(p);
        return 0;
    }

    bool forward =
        (dir == AST_FETCH_FORWARD && count > 0) || (dir == AST_FETCH_RELATIVE && count == 1);
    if (p->exec && forward)
        exec_promise_rows(p->exec, p->position + (uint64_t)count);

    if (!p->stores)
        return forward ? fetch_forward_unstored(task, s, p, count, target, err)
                       : skip_ahead(task, s, p, dir, count, target, err);
    if (p->stores_first && forward)
        return fetch_forward_copying(task, s, p, count, target, err);
    return move_stored(task, s, p, dir, count, target, err);
}

int portal_fetch(struct task *task, struct session *s, struct portal *p, uint8_t dir, int64_t count,
                 struct row_target *target, struct err *err)
{
    retry_point_note_cursor(s, p);
    bool has_budget = portal_trial_start_cursor(s, p);
    int rc;
    do
        rc = move(task, s, p, dir, count, target, err);
    while (has_budget && portal_trial_restart_cursor(task, p, &rc, err));
    if (rc || !is_on_row(p))
        portal_key_forget(p);
    return rc;
}
