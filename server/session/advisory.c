#include "server/session/advisory.h"

#include <stdlib.h>

#include "base/encoding/key.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/task.h"
#include "server/session/advisory_lease.h"
#include "server/session/session_retry.h"
#include "storage/kv_advisory.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_fence.h"
#include "storage/kv_lock_order.h"
#include "storage/tablet/store.h"

struct advisory_lock {
    struct advisory_lock *next;
    struct advisory_key key;
    uint64_t family;    /* What all storage locks of the session on this key have in common. */
    bool shared;        /* An exclusive lock also stands for a shared one that does not exist. */
    uint32_t counts[2]; /* taken so many times: exclusive, shared */
    struct kv_txn *txn;
    uint64_t created_at; /* The value of session.retry_clock when it was taken. */
};

/* What the running transaction holds until its end. */
struct advisory_held {
    const struct advisory_held *next;
    struct advisory_wish lock;
    bool is_borrowed;    /* The session's lock on the key stands for it in storage. */
    uint64_t txn_number; /* Otherwise, the storage transaction that has it. */
};

struct advisory_step {
    const struct advisory_step *before;
    struct advisory_wish lock;
    bool taken; /* or given back */
};

static bool is_same(struct advisory_key a, struct advisory_key b)
{
    return a.space == b.space && a.number == b.number;
}

/* Returns the link to the session's lock in this mode. It is the end of the list if there is
 * none. */
static struct advisory_lock **find_mode(struct session *s, struct advisory_key key, bool shared)
{
    struct advisory_lock **at = &s->advisory;
    while (*at && !(is_same((*at)->key, key) && (*at)->shared == shared))
        at = &(*at)->next;
    return at;
}

/* Returns the link to the weakest of the session's locks that satisfies `wish`. */
static struct advisory_lock **find_lock(struct session *s, const struct advisory_wish *wish)
{
    struct advisory_lock **at = find_mode(s, wish->key, wish->shared);
    return *at || !wish->shared ? at : find_mode(s, wish->key, false);
}

static void put_key(struct advisory_key key, struct buf *out)
{
    struct datum parts[2] = {datum_i64(key.space), datum_i64(key.number)};
    for (int i = 0; i < 2; i++)
        key_append(out, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &parts[i]);
}

void advisory_put_span(uint32_t db_oid, struct buf *start, struct buf *end)
{
    put_key((struct advisory_key){advisory_space(db_oid, true), INT64_MIN}, start);
    put_key((struct advisory_key){advisory_space(db_oid, false) + 1, INT64_MIN}, end);
}

/* The row that stands for the key. Made by another at the same time: as good. */
static int make_row(struct task *task, struct session *s, const struct bytes_view *key,
                    struct err *err)
{
    const struct kv_schema *schema = catalog_storage_schema(CATALOG_SEQUENCE);
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(s->node->kv, &options);
    struct arena arena;
    struct vec columns[2];
    struct datum zero = datum_i64(0), no = {.kind = PHYS_BOOL, .dec_scale = -1};
    kv_txn_pass_fence(txn); /* A standby has its own advisory locks. */
    arena_init(&arena, NULL);
    vec_const(&columns[0], &zero, 1, &arena);
    vec_const(&columns[1], &no, 1, &arena);
    struct kv_write write = {
        .schema = schema, .op = KV_INSERT, .n_rows = 1, .keys = key, .columns = columns};
    struct kv_read read;
    uint8_t result = KV_ROW_OK;
    int rc = kv_stmt_begin(task, txn, &schema, 1, NULL, &read, err);
    if (!rc)
        rc = kv_write(task, txn, &write, &result, err);
    arena_done(&arena);
    if (rc || result == KV_ROW_EXISTS) {
        kv_abort(task, txn);
        return rc;
    }
    return kv_commit(task, txn, NULL, err);
}

/* *taken false: another has it. */
static int lock_in_group(struct task *task, struct session *s, struct kv_txn *txn, uint32_t group,
                         const struct advisory_wish *wish, bool *taken, struct err *err)
{
    struct kv_schema placed = *catalog_storage_schema(CATALOG_SEQUENCE);
    const struct kv_schema *schema = &placed;
    placed.groups = &group;
    struct buf bytes = {0};
    struct kv_read read = {.isolation = KV_READ_COMMITTED, .read_ts = HLC_MAX};
    put_key(wish->key, &bytes);
    struct bytes_view view = view_of(bytes.data, (uint32_t)bytes.len);
    struct kv_lock_request request = {.schema = schema,
                                      .read = &read,
                                      .mode = wish->shared ? KV_LOCK_SHARE : KV_LOCK_UPDATE,
                                      .wait = wish->try ? KV_SKIP_LOCKED : KV_WAIT,
                                      .without_row = true,
                                      .n_rows = 1,
                                      .keys = &view};
    uint8_t result = KV_ROW_GONE;
    int rc = 0;
    struct advisory_wish waits = *wish;
    waits.since_us = env_wall_us(s->node->env);
    s->advisory_wish = &waits;
    kv_yield_count_rows(txn, 1); /* A locking SELECT has taken its row first, unlike PostgreSQL. */
    for (int attempt = 0; attempt < 2 && !rc && result == KV_ROW_GONE; attempt++) {
        struct batch *changed = NULL;
        if (attempt)
            rc = make_row(task, s, &view, err);
        /* A key without a row needs no snapshot. A row may have been made a moment ago. */
        if (!rc && !request.without_row)
            rc = kv_read_latest(task, txn, &schema, 1, &read, err);
        if (!rc)
            rc = kv_lock(task, txn, &request, &result, &changed, err);
        batch_destroy(changed);
    }
    s->advisory_wish = NULL;
    *taken = !rc && (result == KV_ROW_OK || result == KV_ROW_CHANGED);
    buf_done(&bytes);
    return rc;
}

/* Returns the first of the homes that is not among the `count` groups, or 0 if there is none. */
static uint32_t find_missing(const struct advisory_homes *homes, const uint32_t *groups,
                             uint32_t count)
{
    for (uint32_t i = 0; i < homes->count; i++) {
        bool is_there = false;
        for (uint32_t k = 0; k < count; k++)
            is_there |= groups[k] == homes->groups[i];
        if (!is_there)
            return homes->groups[i];
    }
    return 0;
}

/* Locks the key in all its homes, which may change meanwhile. *taken false: another has it. */
static int lock_key(struct task *task, struct session *s, struct kv_txn *txn,
                    const struct advisory_wish *wish, bool *taken, struct err *err)
{
    enum { GROUPS_MAX = 8 };
    struct advisory_homes homes;
    uint32_t locked[GROUPS_MAX], count = 0;
    int rc = wish->find_homes(task, s, false, &homes, err);
    /* A savepoint ends bulk loads. Without one, a failed try just as a move begins keeps its first
     * lock until the transaction ends. */
    uint32_t since = !rc && wish->try && homes.count > 1 ? kv_savepoint(txn) : 0;
    *taken = true;
    for (uint32_t group; !rc && *taken && (group = find_missing(&homes, locked, count));) {
        if (count == GROUPS_MAX)
            return err_set(err, ERR_SERIALIZATION_FAILURE,
                           "could not obtain an advisory lock because its database keeps moving");
        rc = lock_in_group(task, s, txn, group, wish, taken, err);
        if (!rc && *taken) {
            locked[count++] = group;
            rc = wish->find_homes(task, s, true, &homes, err);
        }
    }
    if (!rc && !*taken && count && since)
        kv_unlock_since(task, txn, since);
    *taken &= !rc;
    return rc;
}

/* Takes a free session lock in one request, if another node leads its only home. Sets *is_tried if
 * it has sent that request. */
static int try_at_once(struct task *task, struct session *s, struct kv_txn *txn,
                       const struct advisory_wish *wish, bool *is_tried, bool *taken,
                       struct err *err)
{
    struct kv_schema placed = *catalog_storage_schema(CATALOG_SEQUENCE);
    struct advisory_homes homes, later;
    struct buf key = {0};
    if (wish->find_homes(task, s, false, &homes, err))
        return err->code;
    *is_tried = homes.count == 1 && kv_advisory_may_try(s->node->kv, homes.groups[0]);
    if (!*is_tried)
        return 0;
    placed.groups = homes.groups;
    put_key(wish->key, &key);
    struct bytes_view view = view_of(key.data, (uint32_t)key.len);
    enum kv_lock_mode mode = wish->shared ? KV_LOCK_SHARE : KV_LOCK_UPDATE;
    int rc = kv_advisory_try_session_lock(task, txn, &placed, view, mode, taken, err);
    buf_done(&key);
    if (rc || !*taken)
        return rc;
    if (wish->find_homes(task, s, true, &later, err))
        return err->code;
    return find_missing(&later, homes.groups, 1)
               ? err_set(err, ERR_SERIALIZATION_FAILURE, "the advisory locks have moved")
               : 0;
}

/* The transaction's own lock on the key, an exclusive one first. */
static const struct advisory_held *find_held(const struct session *s, struct advisory_key key)
{
    const struct advisory_held *found = NULL;
    for (const struct advisory_held *held = s->txn.advisory; held; held = held->next)
        if (!held->is_borrowed && is_same(held->lock.key, key) && (!found || found->lock.shared))
            found = held;
    return found;
}

/* Returns whether the transaction holds the key in this mode through the session's lock. */
static bool has_borrowed(const struct session *s, struct advisory_key key, bool shared)
{
    for (const struct advisory_held *held = s->txn.advisory; held; held = held->next)
        if (held->is_borrowed && held->lock.shared == shared && is_same(held->lock.key, key))
            return true;
    return false;
}

static bool is_in_use(struct session *s, const struct advisory_lock *lock)
{
    return lock->counts[0] || lock->counts[1] || has_borrowed(s, lock->key, lock->shared) ||
           (has_borrowed(s, lock->key, true) && !*find_mode(s, lock->key, true));
}

/* A transaction of its own for the lock. 40001 when the key's leader changed meanwhile. */
static int take_kept(struct task *task, struct session *s, const struct advisory_wish *wish,
                     uint64_t family, bool *taken, struct kv_txn **out, struct err *err)
{
    struct kv_txn_options options = session_kv_options(s);
    struct kv_txn *txn = kv_txn_begin(s->node->kv, &options);
    kv_advisory_join_family(txn, family);
    bool is_tried = false;
    *taken = false;
    int rc = try_at_once(task, s, txn, wish, &is_tried, taken, err);
    if (!rc && is_tried && !*taken && !wish->try) {
        kv_abort(task, txn);
        txn = kv_txn_begin(s->node->kv, &options);
        kv_advisory_join_family(txn, family);
        is_tried = false;
    }
    if (!rc && !is_tried)
        rc = lock_key(task, s, txn, wish, taken, err);
    if (!rc && !is_tried && *taken)
        rc = kv_session_lock_persist(task, txn, err);
    if (rc || !*taken) {
        kv_abort(task, txn);
        *taken = false;
        return rc;
    }
    kv_txn_set_deadline(txn, 0, 0);
    *out = txn;
    return 0;
}

/* Returns the family that a new session lock must join, or 0 if it needs none. */
static uint64_t choose_family(struct session *s, const struct advisory_wish *wish)
{
    const struct advisory_lock *other_mode = *find_mode(s, wish->key, !wish->shared);
    if (other_mode)
        return other_mode->family;

    const struct advisory_held *held = find_held(s, wish->key);
    return held ? held->txn_number : 0;
}

static void note_step(struct session *s, const struct advisory_wish *wish, bool taken)
{
    struct advisory_step *step = arena_new(&s->txn.arena, struct advisory_step);
    *step = (struct advisory_step){s->txn.advisory_steps, *wish, taken};
    s->txn.advisory_steps = step;
}

static void release(struct task *task, struct session *s, struct advisory_lock **at)
{
    struct advisory_lock *lock = *at;
    *at = lock->next;
    session_bar_retries_after(s, lock->created_at); /* Another session may take it now. */
    advisory_lease_update(s);
    task_mask(task);
    kv_abort(task, lock->txn);
    task_unmask(task);
    free(lock);
}

/* Adds a lock with a storage transaction of its own. The caller must count or borrow it. */
static int add_lock(struct task *task, struct session *s, const struct advisory_wish *wish,
                    bool *taken, struct err *err)
{
    struct advisory_lock **at = find_mode(s, wish->key, wish->shared);
    uint64_t family = choose_family(s, wish);
    if (s->advisory && mem_budget_check(BUDGET_CONNECTIONS, 0, "another advisory lock", err))
        return err->code;
    struct kv_txn *txn = NULL;
    uint64_t asked_us = store_clock_us(s->node->store);
    int rc;
    do {
        rc = task_check(task, err);
        if (!rc)
            rc = take_kept(task, s, wish, family, taken, &txn, err);
    } while (rc == ERR_SERIALIZATION_FAILURE);
    if (rc || !*taken)
        return rc;
    struct advisory_lock *lock = mem_zalloc(1, sizeof *lock);
    *lock = (struct advisory_lock){.key = wish->key, .shared = wish->shared, .txn = txn};
    lock->created_at = s->retry_clock;
    lock->family = family ? family : kv_txn_id_of(txn).number;
    *at = lock;
    rc = advisory_lease_add(task, s, asked_us, err);
    if (rc)
        release(task, s, at);
    return rc;
}

int advisory_lock_session(struct task *task, struct session *s, const struct advisory_wish *wish,
                          bool *taken, struct err *err)
{
    /* A shared lock beside an exclusive one is separate, so that it can outlast that one. */
    const struct advisory_lock *own = *find_lock(s, wish);
    bool is_enough = own && (own->shared == wish->shared || own->counts[1]);
    *taken = true;
    int rc = is_enough ? 0 : add_lock(task, s, wish, taken, err);
    if (rc || !*taken)
        return rc;

    (*find_lock(s, wish))->counts[wish->shared]++;
    note_step(s, wish, true);
    return 0;
}

int advisory_lock_txn(struct task *task, struct session *s, const struct advisory_wish *wish,
                      bool *taken, struct err *err)
{
    const struct advisory_lock *own = *find_lock(s, wish);
    const struct advisory_held *held = find_held(s, wish->key);
    *taken = true;
    if ((held && (wish->shared || !held->lock.shared)) ||
        (own && has_borrowed(s, wish->key, wish->shared)))
        return 0;

    if (!own && *find_mode(s, wish->key, true)) { /* The transaction cannot join that family. */
        if (add_lock(task, s, wish, taken, err))
            return err->code;
        if (!*taken)
            return 0;
        own = *find_lock(s, wish);
    }

    uint64_t asked_us = store_clock_us(s->node->store);
    int rc = own ? 0 : lock_key(task, s, session_kv(s), wish, taken, err);
    if (!rc && *taken) {
        struct advisory_held *new = arena_new(&s->txn.arena, struct advisory_held);
        *new = (struct advisory_held){s->txn.advisory, *wish, own != NULL,
                                      own ? 0 : kv_txn_id_of(s->txn.kv).number};
        s->txn.advisory = new;
        rc = advisory_lease_add(task, s, asked_us, err);
    }
    return rc;
}

int advisory_outlast_commit(struct task *task, struct session *s, struct err *err)
{
    for (const struct advisory_held *held = s->txn.advisory; held; held = held->next) {
        if (held->is_borrowed || *find_mode(s, held->lock.key, held->lock.shared))
            continue;

        /* The attempt fails only if the transaction has lost the lock, which its commit notices. */
        struct advisory_wish wish = held->lock;
        bool taken;
        wish.try = true;
        if (add_lock(task, s, &wish, &taken, err))
            return err->code;
    }
    return 0;
}

struct kv_txn **advisory_list_txns(const struct session *s, uint32_t *count)
{
    /* The only node cannot lose a lock that is in its log, even while it does not lead. */
    const struct advisory_lock *first =
        node_set_count(store_nodes(s->node->store)) == 1 ? NULL : s->advisory;
    uint32_t n = 0;
    for (const struct advisory_lock *lock = first; lock; lock = lock->next)
        n++;
    struct kv_txn **txns = mem_zalloc(n + 1, sizeof *txns);
    n = 0;
    for (const struct advisory_lock *lock = first; lock; lock = lock->next)
        txns[n++] = lock->txn;
    const struct advisory_held *held = s->txn.advisory;
    while (held && held->is_borrowed)
        held = held->next;
    /* A commit that has begun checks the transaction's locks itself (L3). */
    if (held && s->txn.kv && kv_txn_id_of(s->txn.kv).number == held->txn_number)
        txns[n++] = s->txn.kv;
    *count = n;
    return txns;
}

void advisory_release_unused(struct task *task, struct session *s)
{
    for (struct advisory_lock **at = &s->advisory; *at;) {
        if (is_in_use(s, *at))
            at = &(*at)->next;
        else
            release(task, s, at);
    }
    advisory_lease_update(s);
}

void advisory_release_all(struct task *task, struct session *s)
{
    for (struct advisory_lock *lock = s->advisory; lock; lock = lock->next) {
        if (lock->key.space == ADVISORY_SPACE_OWN && !s->terminate)
            continue;
        lock->counts[0] = lock->counts[1] = 0;
        session_bar_retries_after(s, lock->created_at);
    }
    advisory_release_unused(task, s);
}

static void give_back(struct task *task, struct session *s, struct advisory_lock **at, bool shared)
{
    (*at)->counts[shared]--;
    if (!is_in_use(s, *at))
        release(task, s, at);
}

void advisory_undo(struct task *task, struct session *s, const struct advisory_step *since)
{
    for (; s->txn.advisory_steps != since; s->txn.advisory_steps = s->txn.advisory_steps->before) {
        const struct advisory_step *step = s->txn.advisory_steps;
        struct advisory_lock **at = find_lock(s, &step->lock);
        if (*at && !step->taken)
            (*at)->counts[step->lock.shared]++;
        else if (*at && (*at)->counts[step->lock.shared])
            give_back(task, s, at, step->lock.shared);
    }
}

bool advisory_unlock(struct task *task, struct session *s, const struct advisory_wish *wish)
{
    struct advisory_lock **at = find_lock(s, wish);
    if (!*at || !(*at)->counts[wish->shared]) {
        session_notice(s, "WARNING", ERR_WARNING, "you don't own a lock of type %s",
                       wish->shared ? "ShareLock" : "ExclusiveLock");
        return false;
    }
    give_back(task, s, at, wish->shared);
    note_step(s, wish, false);
    return true;
}

void advisory_each(const struct session *s, advisory_visit *visit, void *arg)
{
    for (const struct advisory_lock *lock = s->advisory; lock; lock = lock->next)
        for (int shared = 0; shared < 2; shared++)
            if (lock->counts[shared] && !has_borrowed(s, lock->key, shared))
                visit(arg, &(struct advisory_wish){.key = lock->key, .shared = shared});
    for (const struct advisory_held *held = s->txn.advisory; held; held = held->next)
        visit(arg, &held->lock);
    if (s->advisory_wish)
        visit(arg, s->advisory_wish);
}
