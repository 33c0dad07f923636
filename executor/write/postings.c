/* postings.c: collects and sorts inverted index entries. */
#include "executor/write/postings.h"

#include <string.h>

#include "base/hash.h"
#include "base/runtime/compute.h"
#include "executor/item_key.h"
#include "executor/rows/key_sort.h"

void postings_init(struct postings *p, struct mem_account *account)
{
    *p = (struct postings){.items.arena = &p->arena, .rows.arena = &p->arena};
    arena_init(&p->arena, account);
}

void postings_clear(struct postings *p)
{
    struct mem_account *account = p->arena.account;
    arena_done(&p->arena);
    postings_init(p, account);
}

/* ---- adding ---- */

static void push(struct postings *p, struct numbers *list, uint32_t number)
{
    if (list->n == list->capacity) {
        const uint32_t *old = list->items;
        list->capacity = list->capacity ? 2 * list->capacity : 32;
        list->items = arena_alloc(&p->arena, list->capacity * sizeof *old);
        if (list->n)
            compute_copy(list->items, old, list->n * sizeof *old);
    }
    list->items[list->n++] = number;
}

void postings_add_row(struct postings *p, const struct bytes_view *key)
{
    item_list_push(&p->rows, view_copy(&p->arena, view_data(key), key->len));
    push(p, &p->firsts, p->entries.n);
}

/* Returns the hash slot that holds the item, or the empty slot in which it would be inserted. */
static uint32_t *find_slot(const struct postings *p, const uint8_t *bytes, uint32_t len)
{
    for (uint32_t at = (uint32_t)hash_bytes(bytes, len, 0);; at++) {
        uint32_t *slot = &p->slots[at & (p->n_slots - 1)];
        const struct bytes_view *there = *slot ? &p->items.items[*slot - 1] : NULL;
        if (!there || (there->len == len && memcmp(view_data(there), bytes, len) == 0))
            return slot;
    }
}

static void grow_slots(struct postings *p)
{
    p->n_slots = p->n_slots ? 4 * p->n_slots : 64;
    p->slots = arena_array(&p->arena, uint32_t, p->n_slots);
    for (uint32_t i = 0; i < p->items.n; i++) {
        *find_slot(p, view_data(&p->items.items[i]), p->items.items[i].len) = i + 1;
        compute_tick(1);
    }
}

void postings_add_item(struct postings *p, uint8_t key_number, const struct bytes_view *item)
{
    uint8_t bytes[1 + ITEM_BYTES_MAX];
    bytes[0] = key_number;
    memcpy(bytes + 1, view_data(item), item->len);
    if (2 * p->items.n >= p->n_slots)
        grow_slots(p);
    uint32_t *slot = find_slot(p, bytes, item->len + 1);
    if (!*slot) {
        item_list_push(&p->items, view_copy(&p->arena, bytes, item->len + 1));
        push(p, &p->last_rows, 0);
        *slot = p->items.n;
    }
    if (p->last_rows.items[*slot - 1] == p->rows.n)
        return;
    p->last_rows.items[*slot - 1] = p->rows.n;
    push(p, &p->entries, *slot - 1);
}

/* ---- writing ---- */

static int sort_list(struct item_list *list, struct key_ref **out, struct err *err)
{
    struct key_ref *refs = *out = arena_alloc(list->arena, 2 * sizeof *refs * list->n);
    for (uint32_t i = 0; i < list->n; i++)
        refs[i] = (struct key_ref){.row = i};
    return list->n > 1 ? key_sort(refs, refs + list->n, list->n, &list->items, err) : 0;
}

/* Groups the entries by item with a counting sort. Returns their row numbers, ordered by item and
 * then by row key. Sets ends[item] to the position after that item's last row. */
static uint32_t *group_rows_by_item(struct postings *p, const struct key_ref *items,
                                    const struct key_ref *rows, uint32_t *ends)
{
    enum { STRIDE = 1024 };
    uint32_t *grouped = arena_alloc(&p->arena, p->entries.n * sizeof *grouped);
    for (uint32_t e = 0; e < p->entries.n; e++) {
        ends[p->entries.items[e]]++;
        if (e % STRIDE == STRIDE - 1)
            compute_tick(STRIDE / 16);
    }
    for (uint32_t i = 0, sum = 0; i < p->items.n; i++) {
        uint32_t count = ends[items[i].row];
        ends[items[i].row] = sum;
        sum += count;
        if (i % STRIDE == STRIDE - 1)
            compute_tick(STRIDE / 16);
    }
    push(p, &p->firsts, p->entries.n);
    for (const struct key_ref *r = rows; r < rows + p->rows.n; r++) {
        for (uint32_t e = p->firsts.items[r->row]; e < p->firsts.items[r->row + 1]; e++) {
            grouped[ends[p->entries.items[e]]++] = r->row;
            if (e % STRIDE == STRIDE - 1)
                compute_tick(STRIDE / 16);
        }
    }
    return grouped;
}

int postings_write(struct postings *p, uint32_t most, postings_take_fn *take, void *ctx,
                   struct err *err)
{
    enum { AHEAD = 8 };
    struct key_ref *items, *rows;
    if (!p->entries.n)
        return 0;
    if (sort_list(&p->items, &items, err) || sort_list(&p->rows, &rows, err))
        return err->code;
    uint32_t *ends = arena_array(&p->arena, uint32_t, p->items.n);
    const uint32_t *grouped = group_rows_by_item(p, items, rows, ends);
    struct arena arena;
    struct item_list keys = {.arena = &arena};
    struct buf key = {0};
    int rc = 0;
    arena_init(&arena, p->arena.account);
    for (uint32_t i = 0, e = 0; !rc && i < p->items.n; i++) {
        const struct bytes_view *numbered = &p->items.items[items[i].row];
        const struct bytes_view item = view_of(view_data(numbered) + 1, numbered->len - 1);
        buf_reset(&key);
        item_key_put(&key, view_data(numbered)[0], &item);
        for (size_t head = key.len; !rc && e < ends[items[i].row];) {
            const struct bytes_view *row = &p->rows.items[grouped[e++]];
            if (e + AHEAD < p->entries.n)
                __builtin_prefetch(&p->rows.items[grouped[e + AHEAD]]);
            key.len = head;
            buf_put(&key, view_data(row), row->len);
            item_list_push(&keys, view_copy(&arena, key.data, (uint32_t)key.len));
            if (keys.n < most && e < p->entries.n)
                continue;
            rc = take(ctx, &keys, err);
            arena_reset(&arena);
            keys = (struct item_list){.arena = &arena};
        }
    }
    buf_done(&key);
    arena_done(&arena);
    return rc;
}
