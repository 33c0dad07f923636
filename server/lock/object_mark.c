/* object_mark.c: the table of pending strong locks (marks) on one node, and their queue order. */
#include "server/lock/object_mark.h"

#include <stdlib.h>

#include "base/mem.h"

struct mark {
    struct object_mark m;
    /* The position in the lock queue, which is the serial number that this lock request was first
     * given. */
    uint64_t place;
    struct mark *next; /* The next lock request on the same object. */
    struct list_node link;
};

void object_marks_init(struct object_marks *m, uint64_t numbers)
{
    *m = (struct object_marks){.last_number = numbers};
    lock_init(&m->lock);
    intmap_init(&m->by_oid);
    list_init(&m->all);
}

static void remove_mark(struct object_marks *m, struct mark *mark)
{
    struct mark *first = intmap_get(&m->by_oid, mark->m.oid);
    if (first == mark && mark->next)
        intmap_put(&m->by_oid, mark->m.oid, mark->next);
    else if (first == mark)
        intmap_remove(&m->by_oid, mark->m.oid);
    while (first != mark && first->next != mark)
        first = first->next;
    if (first != mark)
        first->next = mark->next;
    list_remove(&mark->link);
    free(mark);
    atomic_fetch_sub_explicit(&m->count, 1, memory_order_release);
}

void object_marks_done(struct object_marks *m)
{
    while (!list_is_empty(&m->all))
        remove_mark(m, container_of(list_first(&m->all), struct mark, link));
    intmap_done(&m->by_oid);
    lock_done(&m->lock);
}

/* ---- modes ---- */

bool object_modes_conflict(uint32_t set, uint8_t mode)
{
    for (int held = KV_ACCESS_SHARE; held <= KV_ACCESS_EXCLUSIVE; held++)
        if (set >> held & 1 && kv_table_locks_conflict((uint8_t)held, mode))
            return true;
    return false;
}

bool object_modes_cover(uint32_t set, uint8_t mode)
{
    for (int held = KV_ACCESS_SHARE; held <= KV_ACCESS_EXCLUSIVE; held++) {
        bool covers = set >> held & 1;
        for (int other = KV_ACCESS_SHARE; other <= KV_ACCESS_EXCLUSIVE && covers; other++)
            covers = kv_table_locks_conflict((uint8_t)held, (uint8_t)other) ||
                     !kv_table_locks_conflict(mode, (uint8_t)other);
        if (covers)
            return true;
    }
    return false;
}

/* ---- marks ---- */

static struct mark *find(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                         uint8_t mode)
{
    struct mark *mark = intmap_get(&m->by_oid, oid);
    while (mark && (mark->m.mode != mode || !object_txn_same(&mark->m.owner, owner)))
        mark = mark->next;
    return mark;
}

static uint64_t put(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                    uint8_t mode, mono_ns until, mono_ns now)
{
    struct mark *mark = find(m, owner, oid, mode);
    if (!mark) {
        mark = mem_zalloc(1, sizeof *mark);
        mark->m = (struct object_mark){.owner = *owner, .oid = oid, .mode = mode};
        mark->next = intmap_get(&m->by_oid, oid);
        intmap_put(&m->by_oid, oid, mark);
        list_push_back(&m->all, &mark->link);
        atomic_fetch_add_explicit(&m->count, 1, memory_order_release);
    }
    if (mark->m.until <= now)
        mark->place = mark->m.number = ++m->last_number;
    mark->m.until = until;
    return mark->m.number;
}

uint64_t object_marks_put(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                          uint8_t mode, mono_ns until, mono_ns now)
{
    lock_take(&m->lock);
    uint64_t number = put(m, owner, oid, mode, until, now);
    lock_give(&m->lock);
    return number;
}

static bool is_forgotten(const struct object_marks *m, const struct object_mark *mark, mono_ns now)
{
    for (const struct object_mark *at = m->forgotten; at < m->forgotten + OBJECT_FORGOTTEN_MAX;
         at++)
        if (at->until > now && object_txn_same(&at->owner, &mark->owner) &&
            (!at->oid || (at->oid == mark->oid && at->mode == mark->mode)))
            return true;
    return false;
}

void object_marks_renew(struct object_marks *m, const struct object_mark *mark, mono_ns until,
                        mono_ns now)
{
    lock_take(&m->lock);
    if (find(m, &mark->owner, mark->oid, mark->mode) || !is_forgotten(m, mark, now))
        put(m, &mark->owner, mark->oid, mark->mode, until, now);
    lock_give(&m->lock);
}

bool object_marks_confirm(struct object_marks *m, const struct object_mark *mark, mono_ns now)
{
    lock_take(&m->lock);
    struct mark *found = find(m, &mark->owner, mark->oid, mark->mode);
    bool stands = found && found->m.until > now && found->m.number == mark->number;
    if (found)
        found->m.granted = stands;
    lock_give(&m->lock);
    return stands;
}

uint32_t object_marks_before(struct object_marks *m, const struct object_mark *mark, mono_ns now,
                             struct object_mark *out, uint32_t max)
{
    uint32_t n = 0;
    lock_take(&m->lock);
    struct mark *own = find(m, &mark->owner, mark->oid, mark->mode);
    if (own)
        own->m.granted = false;
    uint64_t place = own ? own->place : mark->number;
    for (struct mark *at = intmap_get(&m->by_oid, mark->oid); at && n < max; at = at->next)
        if (at->place < place && at->m.until > now && at->m.mode != OBJECT_COMMITTING &&
            kv_table_locks_conflict(at->m.mode, mark->mode) &&
            !object_txn_same(&at->m.owner, &mark->owner))
            out[n++] = at->m;
    lock_give(&m->lock);
    return n;
}

bool object_marks_await(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                        uint32_t held)
{
    bool waits = false;
    lock_take(&m->lock);
    for (struct mark *at = intmap_get(&m->by_oid, oid); at && !waits; at = at->next)
        waits = !at->m.granted && object_modes_conflict(held, at->m.mode) &&
                object_txn_same(&at->m.owner, owner);
    lock_give(&m->lock);
    return waits;
}

bool object_marks_pass(struct object_marks *m, const struct kv_txn_id *self, uint32_t oid,
                       uint8_t mode)
{
    bool free = true;
    lock_take(&m->lock);
    for (struct mark *at = intmap_get(&m->by_oid, oid), *next; at; at = next) {
        next = at->next;
        if (!kv_table_locks_conflict(at->m.mode, mode) || object_txn_same(&at->m.owner, self))
            continue;
        free &= !at->m.granted;
        if (!at->m.granted)
            remove_mark(m, at);
    }
    lock_give(&m->lock);
    return free;
}

/* Removes all lock requests of `owner`, or all expired requests if `owner` is NULL. */
static void drop_all(struct object_marks *m, const struct kv_txn_id *owner, mono_ns now)
{
    struct list kept;
    struct list_node *at;
    list_init(&kept);
    while ((at = list_pop_front(&m->all))) {
        struct mark *mark = container_of(at, struct mark, link);
        if (owner ? object_txn_same(&mark->m.owner, owner) : mark->m.until <= now)
            remove_mark(m, mark);
        else
            list_push_back(&kept, at);
    }
    while ((at = list_pop_front(&kept)))
        list_push_back(&m->all, at);
}

void object_marks_drop(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                       uint8_t mode)
{
    lock_take(&m->lock);
    struct mark *one = oid ? find(m, owner, oid, mode) : NULL;
    if (one)
        remove_mark(m, one);
    else if (!oid)
        drop_all(m, owner, 0);
    lock_give(&m->lock);
}

void object_marks_forget(struct object_marks *m, const struct object_mark *mark, mono_ns until)
{
    lock_take(&m->lock);
    struct object_mark *note = &m->forgotten[m->next_forgotten++ % OBJECT_FORGOTTEN_MAX];
    *note = *mark;
    note->until = until;
    lock_give(&m->lock);
    object_marks_drop(m, &mark->owner, mark->oid, mark->mode);
}

void object_marks_drop_old(struct object_marks *m, mono_ns now)
{
    lock_take(&m->lock);
    drop_all(m, NULL, now);
    lock_give(&m->lock);
}

static bool keeps_out(const struct object_mark *mark, const struct kv_txn_id *self, uint8_t mode,
                      uint32_t held, mono_ns now)
{
    return mark->until > now && kv_table_locks_conflict(mark->mode, mode) &&
           !object_modes_conflict(held, mark->mode) && !object_txn_same(&mark->owner, self);
}

uint64_t object_marks_place(struct object_marks *m)
{
    lock_take(&m->lock);
    uint64_t place = ++m->last_number;
    lock_give(&m->lock);
    return place;
}

bool object_marks_take_turn(struct object_marks *m, const struct object_mark *waiter, uint32_t held,
                            mono_ns now)
{
    bool is_next = true;
    lock_take(&m->lock);
    struct mark *first = intmap_get(&m->by_oid, waiter->oid);
    for (struct mark *at = first; at && is_next; at = at->next)
        if (keeps_out(&at->m, &waiter->owner, waiter->mode, held, now))
            is_next = at->place > waiter->number && !at->m.granted;
    for (struct mark *at = first; at && is_next; at = at->next)
        if (keeps_out(&at->m, &waiter->owner, waiter->mode, held, now))
            at->m.number = ++m->last_number;
    lock_give(&m->lock);
    return is_next;
}

bool object_marks_find_conflict(struct object_marks *m, const struct kv_txn_id *self, uint32_t oid,
                                uint8_t mode, uint32_t held, mono_ns now, struct object_mark *met)
{
    bool found = false;
    lock_take(&m->lock);
    for (struct mark *mark = intmap_get(&m->by_oid, oid); mark; mark = mark->next) {
        if (!keeps_out(&mark->m, self, mode, held, now))
            continue;
        if (!found || mark->m.granted)
            *met = mark->m;
        found = true;
    }
    lock_give(&m->lock);
    return found;
}

bool object_marks_find_reservation(struct object_marks *m, const struct kv_txn_id *self,
                                   uint32_t oid, mono_ns now, struct kv_txn_id *owner)
{
    lock_take(&m->lock);
    const struct mark *at = intmap_get(&m->by_oid, oid);
    while (at && (at->m.mode != OBJECT_RESERVED || at->m.until <= now ||
                  object_txn_same(&at->m.owner, self)))
        at = at->next;
    if (at)
        *owner = at->m.owner;
    lock_give(&m->lock);
    return at != NULL;
}

uint64_t object_marks_last_commit(struct object_marks *m, uint32_t oid, uint64_t limit, mono_ns now)
{
    uint64_t last = 0;
    lock_take(&m->lock);
    for (const struct mark *at = intmap_get(&m->by_oid, oid); at; at = at->next) {
        bool is_commit = at->m.mode == OBJECT_COMMITTING && at->m.until > now;
        if (is_commit && at->m.number <= limit && at->m.number > last)
            last = at->m.number;
    }
    lock_give(&m->lock);
    return last;
}

uint32_t object_marks_of(struct object_marks *m, node_id gateway, struct arena *arena,
                         struct object_mark **out)
{
    uint32_t n = 0;
    lock_take(&m->lock);
    *out = arena_array(arena, struct object_mark, atomic_load(&m->count) + 1);
    list_each(struct mark, mark, &m->all, link) if (mark->m.owner.gateway == gateway)(*out)[n++] =
        mark->m;
    lock_give(&m->lock);
    return n;
}
