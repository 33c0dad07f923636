/* exclusion_lock.c: the locks that serialize the writers of conflicting rows.
 *
 * The locks are taken on artificial index keys that no entry has. These keys are derived from the
 * values that the constraint compares with =.
 *
 * If the constraint forbids overlapping ranges, each combination of those values has an implicit
 * binary tree over all 64-bit positions. A writer takes exclusive locks on the tree nodes that make
 * up its range, and shared locks on their ancestors. Overlapping ranges conflict in at least one
 * node. Disjoint ranges, such as bookings of one room for consecutive hours, do not block each
 * other. A large write locks one range around those of its rows.
 *
 * The nodes of a tree of networks are their prefixes, and the elements of arrays are children of
 * the root. A lock on the root is always sufficient, and other operators take it.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/runtime/compute.h"
#include "executor/item_key.h"
#include "executor/write/exclusion.h"
#include "storage/kv_key_lock.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_write_many.h"
#include "types/index/index_class.h"
#include "types/type/array.h"
#include "types/type/module/inet.h"

enum {
    LEVELS = 64,
    HULLS_MAX = 8,          /* A large write in more trees locks their roots. */
    PART_LOCKS_MAX = 16384, /* So does a batch with more prefixes or elements. */
};

/* The smallest range that contains the ranges of a large write in one tree. */
struct hull {
    uint64_t values, low, high;
};

struct lock_plan {
    const struct target_index *index;
    struct item_list own, shared;
    struct buf key;
    uint64_t values;    /* The hash of the current row's values that are compared with =. */
    bool is_escalated;  /* Ranges are collected in `hulls`. */
    bool is_too_costly; /* Each row must lock the root of its tree instead. */
    uint32_t hull_count;
    struct hull hulls[HULLS_MAX];
    uint64_t prefixes[2 * LEVELS]; /* The last node of each depth that a network has shared. */
};

/* Adds the lock key for one tree node, in the key format of an inverted index. */
static void add_key(struct lock_plan *l, struct item_list *to, uint64_t hash)
{
    enum { NO_KEY = 0xff };
    uint8_t bytes[8];
    for (int i = 0; i < 8; i++)
        bytes[i] = (uint8_t)(hash >> (8 * i));
    struct bytes_view item = view_of(bytes, sizeof bytes);
    buf_reset(&l->key);
    item_key_put(&l->key, NO_KEY, &item);
    for (uint32_t k = 1; k < l->index->plan->key.n; k++)
        key_put_null(&l->key, l->index->parts[k]);
    item_list_push(to, view_copy(to->arena, l->key.data, (uint32_t)l->key.len));
}

/* The node covers the positions whose first `depth` bits equal those of `place`. */
static void add_node(struct lock_plan *l, struct item_list *to, uint32_t depth, uint64_t place)
{
    add_key(l, to, hash_combine(hash_combine(l->values, depth), depth ? place >> (64 - depth) : 0));
}

static void add_range(struct lock_plan *l, uint32_t depth, uint64_t first, uint64_t low,
                      uint64_t high)
{
    uint64_t last = first | (depth < LEVELS ? UINT64_MAX >> depth : 0);
    if (last < low || first > high)
        return;
    bool within = low <= first && last <= high;
    add_node(l, within ? &l->own : &l->shared, depth, first);
    if (within || depth >= LEVELS)
        return;
    add_range(l, depth + 1, first, low, high);
    add_range(l, depth + 1, first | UINT64_C(1) << (LEVELS - 1 - depth), low, high);
}

static void extend_hull(struct lock_plan *l, uint64_t low, uint64_t high)
{
    for (struct hull *hull = l->hulls; hull < l->hulls + l->hull_count; hull++) {
        if (hull->values != l->values)
            continue;
        hull->low = low < hull->low ? low : hull->low;
        hull->high = high > hull->high ? high : hull->high;
        return;
    }

    l->is_too_costly = l->hull_count == HULLS_MAX;
    if (!l->is_too_costly)
        l->hulls[l->hull_count++] = (struct hull){l->values, low, high};
}

static void add_network(struct lock_plan *l, const struct datum *value)
{
    struct inet ip = inet_load(value);
    uint64_t node = hash_bytes(&ip.size, sizeof ip.size, l->values);
    for (uint32_t depth = 0; depth < ip.bits && depth < 2 * LEVELS; depth++) {
        if (l->prefixes[depth] != node)
            add_key(l, &l->shared, node);
        l->prefixes[depth] = node;

        uint8_t bit = ip.address[depth / 8] >> (7 - depth % 8) & 1;
        node = hash_bytes(&bit, sizeof bit, node);
    }
    add_key(l, &l->own, node);
}

static int add_elements(struct lock_plan *l, const struct datum *value, struct err *err)
{
    struct array array;
    if (bug_if(!array_open(&value->u.bytes, &array), err))
        return err->code;

    struct datum element;
    while (l->own.n <= PART_LOCKS_MAX && array_next(&array, &element)) {
        if (!element.null)
            add_key(l, &l->own, hash_combine(l->values, (uint32_t)element.u.i32));
        compute_tick(1);
    }
    return 0;
}

static bool is_network(const struct plan_exclusion_key *key)
{
    return item_support_of(key->class_oid) == &item_support_inet;
}

/* Returns the key that selects the nodes of a tree, or the number of keys if none can. */
static uint32_t find_tree_key(const struct exclusion *e, const struct plan *bytes)
{
    uint32_t found = e->plan->keys.n;
    for (uint32_t k = 0; k < e->plan->keys.n; k++) {
        const struct plan_exclusion_key *key = e->keys[k];
        if (key->kind == PLAN_EXCLUDE_OVERLAP)
            return k;
        bool has_parts = is_network(key) || key->type_oid == TYPE_INT4_ARRAY;
        if (has_parts && strcmp(plan_str(bytes, key->oper), "&&") == 0)
            found = k;
    }
    return found;
}

static int add_value(struct lock_plan *l, const struct plan_exclusion_key *key, struct datum value,
                     struct err *err)
{
    if (key->kind == PLAN_EXCLUDE_OVERLAP) {
        uint64_t low, high;
        if (!item_range_places(key->type_oid, &value, l->own.arena, &low, &high))
            return 0;
        if (l->is_escalated)
            extend_hull(l, low, high);
        else
            add_range(l, 0, 0, low, high);
        return 0;
    }

    add_node(l, &l->shared, 0, 0);
    if (is_network(key))
        add_network(l, &value);
    else if (add_elements(l, &value, err))
        return err->code;
    l->is_too_costly = l->own.n + l->shared.n > PART_LOCKS_MAX;
    return 0;
}

static uint64_t hash_equal_values(struct lock_plan *l, const struct index_input *in, uint32_t row)
{
    const struct exclusion *e = l->index->exclusion;
    uint64_t hash = 0;
    for (uint32_t k = 0; k < e->plan->keys.n; k++) {
        const struct plan_exclusion_key *key = e->keys[k];
        if (key->kind != PLAN_EXCLUDE_EQUAL)
            continue;
        struct datum value = vec_datum(&in->exprs[k], row);
        struct bytes_view bytes = type_key_bytes(key->type_oid, &value, l->own.arena).u.bytes;
        hash = hash_bytes(view_data(&bytes), bytes.len, hash);
    }
    return hash;
}

static int plan_inverted(struct lock_plan *l, const struct index_input *in, uint32_t tree_key,
                         struct err *err)
{
    const struct exclusion *e = l->index->exclusion;
    bool locks_roots = tree_key == e->plan->keys.n;
    for (uint32_t i = 0; !locks_roots && i < in->n; i++) {
        l->values = hash_equal_values(l, in, in->rows[i]);
        if (add_value(l, e->keys[tree_key], vec_datum(&in->exprs[tree_key], in->rows[i]), err) ||
            compute_check(LEVELS, err))
            return err->code;
        locks_roots = l->is_too_costly;
    }

    if (locks_roots)
        l->own.n = l->shared.n = l->hull_count = 0;
    for (uint32_t i = 0; locks_roots && i < in->n; i++) {
        l->values = hash_equal_values(l, in, in->rows[i]);
        add_node(l, &l->own, 0, 0);
    }

    for (uint32_t i = 0; i < l->hull_count; i++) {
        l->values = l->hulls[i].values;
        add_range(l, 0, 0, l->hulls[i].low, l->hulls[i].high);
    }
    return 0;
}

static int plan_ordered(struct lock_plan *l, const struct index_input *in, uint32_t row,
                        struct err *err)
{
    const struct exclusion *e = l->index->exclusion;
    int rc = 0;
    buf_reset(&l->key);
    for (uint32_t k = 0; k < l->index->plan->key.n && !rc; k++) {
        bool equal = k < e->plan->keys.n && e->keys[k]->kind == PLAN_EXCLUDE_EQUAL;
        struct datum value = equal ? vec_datum(&in->exprs[k], row) : datum_null(PHYS_BYTES);
        rc = key_put(&l->key, l->index->parts[k], &value, err);
    }
    item_list_push(&l->own, view_copy(l->own.arena, l->key.data, (uint32_t)l->key.len));
    return rc;
}

/* Locks `keys`. With KV_SKIP_LOCKED, sets *busy to the first key that another transaction has
 * locked. *busy is NULL if no key was skipped. */
static int lock_keys(struct exec *x, struct kv_lock_request request, const struct item_list *keys,
                     const struct bytes_view **busy, struct err *err)
{
    uint8_t results[BATCH_ROWS];
    int rc = 0;
    *busy = NULL;
    for (uint32_t at = 0; at < keys->n && !rc && !*busy; at += BATCH_ROWS) {
        struct batch *changed = NULL;
        request.keys = keys->items + at;
        request.n_rows = keys->n - at < BATCH_ROWS ? keys->n - at : BATCH_ROWS;
        rc = kv_lock(x->env.task, x->env.txn, &request, results, &changed, err);
        batch_destroy(changed);
        for (uint32_t i = 0; !rc && !*busy && i < request.n_rows; i++)
            if (results[i] == KV_ROW_SKIPPED)
                *busy = &request.keys[i];
    }
    return rc;
}

/* Two writers can each take a lock that the other needs next, and both start over forever.
 * A pause of up to twice the length of an attempt breaks that symmetry. */
static int pause_randomly(struct task *task, mono_ns attempt_start, struct err *err)
{
    enum { SPAN_NS_MIN = 2 * 1000 * 1000, SPAN_NS_MAX = 500 * 1000 * 1000 };
    uint64_t span_ns = SPAN_NS_MIN + 2 * (env_mono_ns(task->env) - attempt_start), random;
    env_random(task->env, &random, sizeof random);
    return task_sleep(task, random % (span_ns < SPAN_NS_MAX ? span_ns : SPAN_NS_MAX), err);
}

/* Takes all locks in `l`. If there are shared locks and a key is busy, releases the locks taken so
 * far, waits for that key and starts over. A waiting writer thus holds none of its other locks, so
 * two transactions that write one row each cannot deadlock. */
static int lock_all(struct exec *x, const struct lock_plan *l, struct err *err)
{
    struct kv_read read = kv_read_now(x->env.txn, &x->read);
    struct kv_lock_request request = {
        .schema = l->index->schema, .read = &read, .without_row = true};
    uint32_t since = kv_savepoint(x->env.txn);
    const struct bytes_view *busy = NULL;
    read.isolation = KV_READ_COMMITTED;
    for (bool is_first = true;; is_first = false) {
        mono_ns start = env_mono_ns(x->env.task->env);
        request.wait = l->shared.n ? KV_SKIP_LOCKED : KV_WAIT;
        request.mode = KV_LOCK_SHARE;
        int rc = lock_keys(x, request, &l->shared, &busy, err);
        if (!rc && !busy) {
            request.mode = KV_LOCK_UPDATE;
            rc = lock_keys(x, request, &l->own, &busy, err);
        }
        if (rc || !busy)
            return rc;

        kv_unlock_since(x->env.task, x->env.txn, since);
        if (!is_first && pause_randomly(x->env.task, start, err))
            return err->code;

        struct item_list one = {.items = (struct bytes_view *)busy, .n = 1};
        request.wait = KV_WAIT;
        if ((rc = lock_keys(x, request, &one, &busy, err)) || (rc = task_check(x->env.task, err)))
            return rc;
    }
}

/* A range takes dozens of locks, which a load cannot afford. A series of bookings must not block
 * others, however, so each transaction has an allowance for its larger writes. */
static bool must_escalate(struct kv_txn *txn, uint32_t row_count)
{
    enum { ALLOWANCE_FACTOR = 16 };
    uint64_t rows_max = (uint64_t)OPTIMIZATION(exclusion_range_lock_rows);
    return row_count > rows_max && kv_count_ranges(txn, row_count) > rows_max * ALLOWANCE_FACTOR;
}

int exclusion_lock(struct target *t, uint32_t index, const struct index_input *in,
                   struct arena *arena, struct err *err)
{
    struct lock_plan l = {.index = &t->indexes[index], .own.arena = arena, .shared.arena = arena};
    const struct exclusion *e = l.index->exclusion;
    struct kv_txn *txn = t->x->env.txn;
    kv_yield_count_rows(txn, in->n);

    int rc = 0;
    if (l.index->plan->items.n) {
        bool is_shared = kv_may_have_other_writers(txn, l.index->schema);
        uint32_t tree_key = is_shared ? find_tree_key(e, &t->x->plan->plan) : e->plan->keys.n;
        l.is_escalated = must_escalate(txn, in->n);
        rc = plan_inverted(&l, in, tree_key, err);
    } else {
        for (uint32_t i = 0; i < in->n && !rc; i++)
            rc = plan_ordered(&l, in, in->rows[i], err);
    }

    buf_done(&l.key);
    item_list_sort(&l.own);
    item_list_sort(&l.shared);
    return rc || l.own.n == 0 ? rc : lock_all(t->x, &l, err);
}
