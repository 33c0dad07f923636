/* object_use.c: takes weak locks (ROW EXCLUSIVE or below) on catalog objects, and waits for
 * conflicting transactions. */
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "planner/catalog/publication/publication.h"
#include "server/catalog/catalog_lease.h"
#include "server/catalog/session_catalog.h"
#include "server/lock/object_lock.h"
#include "server/lock/object_mark.h"
#include "storage/tablet/store.h"

#define MS UINT64_C(1000000)

/* ---- the locks that a transaction holds ---- */

struct object_locks *object_locks_need(struct session *s)
{
    if (!s->txn.locks) {
        s->txn.locks = arena_new(&s->txn.arena, struct object_locks);
        s->txn.locks->since_us = s->node->store ? store_clock_us(s->node->store) : 0;
    }
    return s->txn.locks;
}

struct object_hold *object_remember(struct session *s, uint32_t oid, uint8_t mode)
{
    struct object_locks *l = object_locks_need(s);
    if (l->n == l->capacity) {
        uint32_t capacity = l->capacity ? l->capacity * 2 : 8;
        struct object_hold *grown = arena_array(&s->txn.arena, struct object_hold, capacity);
        if (l->n)
            memcpy(grown, l->held, l->n * sizeof *grown);
        l->held = grown;
        l->capacity = capacity;
    }
    l->held[l->n] = (struct object_hold){.oid = oid, .mode = mode};
    return &l->held[l->n++];
}

uint32_t object_modes_held(const struct object_locks *l, uint32_t oid)
{
    uint32_t modes = 0;
    for (uint32_t i = 0; l && i < l->n; i++)
        if (l->held[i].oid == oid && !l->held[i].waits)
            modes |= 1u << l->held[i].mode;
    return modes;
}

/* ---- waiting --------------------------------------------------------------------------------- */

const char *object_mode_name(uint8_t mode)
{
    static const char *const names[] = {"",
                                        "AccessShareLock",
                                        "RowShareLock",
                                        "RowExclusiveLock",
                                        "ShareUpdateExclusiveLock",
                                        "ShareLock",
                                        "ShareRowExclusiveLock",
                                        "ExclusiveLock",
                                        "AccessExclusiveLock"};
    return names[mode];
}

void object_awaits(struct session *s, uint32_t oid, uint8_t mode)
{
    s->awaits = (struct object_awaited){oid, mode, oid ? env_wall_us(s->node->env) : 0};
    if (mode >= KV_SHARE && s->task)
        s->task->tag.holds_locks = true;
}

void object_wait_begin(struct session *s, uint32_t oid, uint8_t mode, struct object_wait *w)
{
    uint64_t ms = (uint64_t)s->settings->s.lock_timeout;
    if (s->txn.locks && s->txn.locks->patience_ms)
        ms = s->txn.locks->patience_ms;
    w->until = ms ? env_mono_ns(s->node->env) + ms * MS : TASK_FOREVER;
    w->pause_ns = MS;
    w->hope = KV_WAIT_FOR_HOLDERS;
    w->passes = false;
    snprintf(w->what, sizeof w->what, "%s on relation %u of database %u", object_mode_name(mode),
             oid, s->db_oid);
}

int object_wait_more(struct task *task, struct session *s, struct object_wait *w,
                     const struct kv_txn_id *others, uint32_t n, struct err *err)
{
    struct kv_txn *txn = session_kv(s);
    kv_txn_waits_for(txn, others, n, w->what, w->hope);
    int rc = kv_txn_victim(txn, err);
    w->passes = !rc && kv_txn_may_jump_queue(txn);
    if (w->passes)
        return 0;

    if (!rc && env_mono_ns(s->node->env) >= w->until)
        rc = err_set(err, ERR_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
    if (!rc)
        rc = task_sleep(task, w->pause_ns, err);
    if (w->pause_ns < 8 * MS)
        w->pause_ns += MS;
    return rc;
}

int object_refuse_waiting(const struct session *s, uint32_t oid, struct err *err)
{
    const struct cat_object *obj = catalog_find(s->view.catalog, oid);
    return err_set(err, ERR_LOCK_NOT_AVAILABLE, "could not obtain lock on relation \"%s\"",
                   obj ? obj->name : "?");
}

void object_wait_end(struct session *s)
{
    kv_txn_waits_for(session_kv(s), NULL, 0, NULL, KV_WAIT_FOR_HOLDERS);
}

/* ---- weak locks ------------------------------------------------------------------------------ */

uint32_t object_lock_count(const struct session *s)
{
    return s->txn.locks ? s->txn.locks->n : 0;
}

int object_table_lock_wait(struct task *task, struct session *s, uint32_t n, struct err *err)
{
    const struct object_locks *l = s->txn.locks;
    if (l && l->n > n)
        object_awaits(s, l->held[l->n - 1].oid, l->held[l->n - 1].mode);
    object_unlock_to(task, s, n);
    int rc = kv_table_lock_wait(task, s->txn.kv, err);
    object_awaits(s, 0, 0);
    return rc;
}

static bool is_stale(struct session *s, const uint32_t *oids, const uint8_t *modes, uint32_t n)
{
    uint64_t number;
    if (session_catalog_number(s) == s->view_state.number)
        return false;

    struct catalog *now = session_catalog_get(s, &number);
    bool stale = false;
    for (uint32_t i = 0; i < n && !stale; i++)
        stale = catalog_find(now, oids[i]) != catalog_find(s->view.catalog, oids[i]);

    /* A new replication slot waits only for the writers that already have their locks. */
    if (!stale && n && memchr(modes, KV_ROW_EXCLUSIVE, n)) {
        struct catalog_view newest = s->view;
        newest.catalog = now;
        stale = publication_stamp(&newest) != publication_stamp(&s->view);
    }
    catalog_unref(now);
    return stale;
}

static struct kv_txn_id id_of(const struct session *s)
{
    return s->txn.kv ? kv_txn_id_of(s->txn.kv) : (struct kv_txn_id){0};
}

static bool is_blocked_by_mark(struct session *s, uint32_t oid, uint8_t mode,
                               struct object_mark *met)
{
    struct kv_txn_id self = id_of(s);
    return object_marks_find_conflict(&s->node->locks->marks, &self, oid, mode,
                                      object_modes_held(s->txn.locks, oid),
                                      env_mono_ns(s->node->env), met);
}

static int wait_for_mark(struct task *task, struct session *s, uint32_t oid, uint8_t mode,
                         struct err *err)
{
    struct object_mark met;
    struct object_wait wait;
    int rc = 0;
    object_awaits(s, oid, mode);
    object_wait_begin(s, oid, mode, &wait);
    while (!rc && is_blocked_by_mark(s, oid, mode, &met)) {
        wait.hope = met.granted ? KV_WAIT_FOR_HOLDERS : KV_WAIT_IN_QUEUE;
        rc = object_wait_more(task, s, &wait, &met.owner, 1, err);
        struct kv_txn_id self = id_of(s);
        if (wait.passes && object_marks_pass(&s->node->locks->marks, &self, oid, mode))
            object_remember(s, oid, mode);
    }
    object_wait_end(s);
    object_awaits(s, 0, 0);
    return rc;
}

/* Waits for a weak lock (ROW EXCLUSIVE or below) while holding a position in the queue, so that a
 * series of stronger lock requests cannot starve the waiter. */
static int wait_for_turn(struct task *task, struct session *s, uint32_t oid, uint8_t mode,
                         struct err *err)
{
    bool had_locks = s->txn.locks;
    struct object_locks *l = object_locks_need(s);
    l->place = object_marks_place(&s->node->locks->marks);
    int rc = wait_for_mark(task, s, oid, mode, err);
    l->place = 0;

    /* The transaction holds no locks, so drop its lock state. The commit checks that the node has
     * held its catalog lease since that state was created, and time spent only waiting need not
     * count. */
    if (!had_locks && !l->n)
        s->txn.locks = NULL;
    return rc;
}

void object_give_turn(struct session *s, uint32_t oid)
{
    struct object_locks *l = s->txn.locks;
    if (!l || !l->place || s->awaits.oid != oid)
        return;
    struct object_mark waiter = {
        .owner = id_of(s), .oid = oid, .mode = s->awaits.mode, .number = l->place};
    if (!object_marks_take_turn(&s->node->locks->marks, &waiter, object_modes_held(l, oid),
                                env_mono_ns(s->node->env)))
        return;

    l->place = 0;
    object_remember(s, oid, waiter.mode);
    /* Clear the wait now. Otherwise the deadlock detector could see a false cycle before the
     * session wakes up. */
    object_wait_end(s);
}

/* Adds a lock to the set `locks`, and returns whether it was already there. */
static bool add_to_set(struct intmap *locks, uint32_t oid, uint8_t mode)
{
    return intmap_put(locks, (uint64_t)mode << 32 | oid, locks) != NULL;
}

/* Takes the locks in order, without waiting. Returns the index of the first one that is blocked, or
 * `n`. For the many locks of a partitioned table, a hash set avoids a quadratic search. */
static uint32_t take_unblocked(struct session *s, const uint32_t *oids, const uint8_t *modes,
                               uint32_t n)
{
    bool has_marks = object_marks_any(&s->node->locks->marks);
    bool is_hashed = n >= OPTIMIZATION(partition_index_partitions);
    const struct object_locks *l = s->txn.locks;
    struct intmap held;
    intmap_init(&held);
    for (uint32_t k = 0; is_hashed && l && k < l->n; k++)
        if (!l->held[k].waits)
            add_to_set(&held, l->held[k].oid, l->held[k].mode);

    uint32_t i = 0;
    for (; i < n; i++) {
        struct object_mark met;
        bool is_built_in = oids[i] < CATALOG_OID_FIRST && oids[i] != OID_PUBLIC;
        if (!modes[i] || is_built_in)
            continue;

        bool is_held = is_hashed ? add_to_set(&held, oids[i], modes[i])
                                 : object_modes_held(s->txn.locks, oids[i]) >> modes[i] & 1;
        if (is_held)
            continue;

        if (has_marks && is_blocked_by_mark(s, oids[i], modes[i], &met))
            break;
        object_remember(s, oids[i], modes[i]);
    }
    intmap_done(&held);
    return i;
}

int object_use(struct task *task, struct session *s, const uint32_t *oids, const uint8_t *modes,
               uint32_t n, bool nowait, bool *stale, struct err *err)
{
    int rc = catalog_lease_hold_for(task, s, err);
    if (rc)
        return rc;

    uint32_t before = object_lock_count(s);
    /* Nothing else runs on this core until the last lock is recorded. A transaction that later
     * requests a strong lock on one of the objects therefore finds this session when it searches
     * the core for users of the object. */
    uint32_t blocked = take_unblocked(s, oids, modes, n);
    if (blocked < n) {
        /* The blocker may change the objects, so the caller plans again after the wait. */
        object_unlock_to(task, s, before);
        *stale = true;
        if (nowait)
            return object_refuse_waiting(s, oids[blocked], err);
        return wait_for_turn(task, s, oids[blocked], modes[blocked], err);
    }

    /* DDL may have committed between the planning and the locks. */
    *stale = is_stale(s, oids, modes, n);
    if (*stale)
        object_unlock_to(task, s, before);
    return 0;
}

int object_use_now(struct task *task, struct session *s, uint32_t oid, uint8_t mode,
                   struct cat_object **out, struct err *err)
{
    struct object_mark met;
    while (object_marks_any(&s->node->locks->marks) && is_blocked_by_mark(s, oid, mode, &met)) {
        int rc = wait_for_turn(task, s, oid, mode, err);
        if (rc)
            return rc;
    }
    if (!object_modes_cover(object_modes_held(s->txn.locks, oid), mode))
        object_remember(s, oid, mode);

    uint64_t number;
    struct catalog *now = session_catalog_number(s) == s->view_state.number
                              ? catalog_ref(s->view.catalog)
                              : session_catalog_get(s, &number);
    const struct cat_object *obj = catalog_find(now, oid);
    *out = obj ? cat_object_ref(obj) : NULL;
    catalog_unref(now);
    return 0;
}

/* ---- statements that fail during concurrent DDL ---- */

struct named {
    struct session *s;
    uint32_t oid;
};

static int find_changing(struct ast_node *node, void *context)
{
    struct named *named = context;
    struct object_mark met;
    if (!ast_is(range_var, node))
        return 0;
    const struct ast_range_var *rv = ast_to(range_var, node);
    const struct cat_object *obj = catalog_view_relation(&named->s->view, rv->schema, rv->name);
    if (!obj || !is_blocked_by_mark(named->s, obj->oid, KV_ACCESS_SHARE, &met))
        return 0;
    named->oid = obj->oid;
    return -1;
}

bool object_await_change(struct task *task, struct session *s, const struct ast_node *stmt,
                         struct err *err)
{
    struct named named = {.s = s};
    struct arena arena;
    /* Concurrent DDL can explain only errors about names and types (class 42), and constants that
     * are invalid for a column's type (class 22). */
    const char *state = err_sqlstate(err->code);
    bool meant = strncmp(state, "42", 2) == 0 || strncmp(state, "22", 2) == 0;
    if (!meant || !stmt || !object_marks_any(&s->node->locks->marks))
        return false;

    arena_init(&arena, NULL);
    ast_walk((struct ast_node *)stmt, &arena, find_changing, &named);
    arena_done(&arena);
    if (!named.oid)
        return false;

    struct err why;
    int rc = wait_for_mark(task, s, named.oid, KV_ACCESS_SHARE, &why);
    if (rc)
        *err = why;
    return !rc;
}
