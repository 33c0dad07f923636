/* update_order.c: matches the keys that rows give up and take, and sorts the rows topologically. */
#include "executor/write/update_order.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"

/* The lowest bit of a key's hash is set for the row that takes it, which thus sorts last. Equal
 * hashes of different keys only add a needless dependency. */
enum { KEY_HASH, KEY_ROW, KEY_COLUMNS };
enum { MEMORY_SHARE = 3 };
enum { BYTES_PER_KEY = 64 };

struct edge {
    uint32_t giver, next;
};

void update_order_init(struct update_order *order, struct exec *x)
{
    *order = (struct update_order){.x = x};
}

void update_order_clear(struct update_order *order)
{
    if (order->has_keys)
        sorter_clear(&order->keys);
    buf_done(&order->states);
    buf_done(&order->edges);
    free(order->links);
    mem_release(order->x->env.account, order->charged_bytes);
    update_order_init(order, order->x);
}

enum update_state update_order_state(const struct update_order *order, uint64_t row)
{
    return row < order->states.len ? order->states.data[row] : UPDATE_UNSEEN;
}

static void raise_state(struct update_order *order, uint64_t row, enum update_state state)
{
    if (row >= order->states.len) {
        size_t missing = row + 1 - order->states.len;
        memset(buf_extend(&order->states, missing), UPDATE_UNSEEN, missing);
    }
    if (order->states.data[row] < state)
        order->states.data[row] = (uint8_t)state;
}

static bool is_split(const struct update_order *order, uint64_t row)
{
    return update_order_state(order, row) >= UPDATE_SPLIT;
}

void update_order_split(struct update_order *order, uint64_t row, enum update_state state)
{
    raise_state(order, row, state);
    order->is_changed = true;
}

int64_t update_order_rank(const struct update_order *order, uint64_t row)
{
    if (is_split(order, row))
        return INT64_MAX;
    return order->links ? order->links[row] : (int64_t)row;
}

/* ---- dependencies ---- */

/* The first edge also pays for the links and the path of the search. */
static bool charge_edge(struct update_order *order)
{
    struct mem_account *account = order->x->env.account;
    uint64_t more =
        sizeof(struct edge) + (order->links ? 0 : order->row_count * 2 * sizeof(uint32_t));
    uint64_t total = order->charged_bytes + more;
    if (total > (uint64_t)OPTIMIZATION(capture_taken_keys) * BYTES_PER_KEY ||
        (account && account->limit_bytes && total > account->limit_bytes / MEMORY_SHARE) ||
        !mem_charge(account, more))
        return false;
    order->charged_bytes = total;
    return true;
}

void update_order_depend(struct update_order *order, uint64_t taker, uint64_t giver)
{
    if (taker == giver || is_split(order, taker) || is_split(order, giver))
        return;
    if (!charge_edge(order)) {
        update_order_split(order, giver, UPDATE_SPLIT);
        return;
    }
    if (!order->links)
        order->links = mem_zalloc(order->row_count, sizeof *order->links);
    struct edge edge = {(uint32_t)giver, order->links[taker]};
    buf_put(&order->edges, &edge, sizeof edge);
    order->links[taker] = (uint32_t)(order->edges.len / sizeof edge);
    order->is_changed |= giver > taker;
}

/* Passes the keys that differ from `others` to the sorter. */
static int add_side(struct update_order *order, uint32_t index, const struct bytes_view *keys,
                    const struct bytes_view *others, uint32_t count, bool *has_freed_key,
                    struct err *err)
{
    static const struct plan_sort_key by_hash = {.column = KEY_HASH, .type_oid = TYPE_INT8};
    struct batch *b = batch_for(order->x, KEY_COLUMNS);
    for (int c = 0; c < KEY_COLUMNS; c++)
        vec_alloc(&b->cols[c], PHYS_INT64, count, b->arena);
    uint64_t *hashes = b->cols[KEY_HASH].data, *rows = b->cols[KEY_ROW].data;
    for (uint32_t i = 0; i < count; i++) {
        if (!keys[i].len || view_equal(&keys[i], &others[i]))
            continue;
        uint64_t hash = hash_bytes(view_data(&keys[i]), keys[i].len, index);
        hashes[b->n_rows] = hash << 1 | !has_freed_key;
        rows[b->n_rows++] = order->row_count + i;
    }
    b->cols[KEY_HASH].n = b->cols[KEY_ROW].n = b->n_rows;
    if (b->n_rows && !order->has_keys)
        sorter_init(&order->keys, order->x, KEY_COLUMNS, (struct sort_keys){&by_hash, 1});
    order->has_keys |= b->n_rows > 0;
    if (b->n_rows && has_freed_key)
        *has_freed_key = true;
    int rc = b->n_rows ? sorter_add(&order->keys, b, err) : 0;
    batch_destroy(b);
    return rc;
}

int update_order_add_keys(struct update_order *order, uint32_t index, const struct bytes_view *from,
                          const struct bytes_view *to, uint32_t count, bool *has_freed_key,
                          struct err *err)
{
    int rc = add_side(order, index, from, to, count, has_freed_key, err);
    return rc ? rc : add_side(order, index, to, from, count, NULL, err);
}

static int match_keys(struct update_order *order, struct err *err)
{
    struct buf givers = {0};
    struct batch *b = NULL;
    uint64_t current = 0;
    int rc = sorter_finish(&order->keys, err);
    while (!rc && !(rc = sorter_next(&order->keys, BATCH_ROWS, &b, err)) && b) {
        for (uint32_t i = 0; i < batch_count(b); i++) {
            uint64_t hash = (uint64_t)vec_datum(&b->cols[KEY_HASH], batch_row(b, i)).u.i64;
            uint64_t row = (uint64_t)vec_datum(&b->cols[KEY_ROW], batch_row(b, i)).u.i64;
            if (hash >> 1 != current)
                buf_reset(&givers);
            current = hash >> 1;
            if (!(hash & 1))
                buf_put_le64(&givers, row);
            for (size_t at = 0; (hash & 1) && at < givers.len; at += sizeof row)
                update_order_depend(order, row, load_le64(givers.data + at));
        }
        rc = compute_check(batch_count(b), err);
        batch_destroy(b);
    }
    buf_done(&givers);
    sorter_clear(&order->keys);
    return rc;
}

/* ---- ranks ---- */

/* Ranks a row after all rows on which it depends, by a depth-first search. */
static int rank_from(struct update_order *order, uint32_t root, uint32_t *path, uint32_t *rank,
                     struct err *err)
{
    const struct edge *edges = (const struct edge *)order->edges.data;
    int rc = 0;
    path[0] = root;
    for (size_t depth = 1; !rc && depth; rc = compute_check(1, err)) {
        uint32_t row = path[depth - 1];
        raise_state(order, row, UPDATE_ON_PATH);
        if (!order->links[row] || is_split(order, row)) {
            raise_state(order, row, UPDATE_RANKED);
            order->links[row] = (*rank)++;
            depth--;
            continue;
        }
        struct edge edge = edges[order->links[row] - 1];
        order->links[row] = edge.next;
        if (update_order_state(order, edge.giver) == UPDATE_UNSEEN)
            path[depth++] = edge.giver;
        else if (update_order_state(order, edge.giver) == UPDATE_ON_PATH)
            update_order_split(order, row, UPDATE_SPLIT);
    }
    return rc;
}

int update_order_finish(struct update_order *order, struct err *err)
{
    int rc = order->has_keys ? match_keys(order, err) : 0;
    if (rc || !order->is_changed || !order->links)
        return rc;
    uint32_t *path = mem_alloc(order->row_count * sizeof *path), rank = 0;
    for (uint32_t row = 0; !rc && row < order->row_count; row++)
        if (update_order_state(order, row) == UPDATE_UNSEEN)
            rc = rank_from(order, row, path, &rank, err);
    free(path);
    return rc;
}
