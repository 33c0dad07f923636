/* column_sort.c: turns SQL sort keys into the fields of a radix sort. */
#include "executor/rows/column_sort.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/rows/vector.h"
#include "types/type/collator.h"
#include "types/type/scalar/text.h"

enum {
    FIELDS_PER_KEY = 3,
    DICTIONARY_ENTRIES_MAX = 1 << 17,
    DICTIONARY_REPEATS_MIN = 8, /* The average number of rows that makes an entry worth it. */
    DICTIONARY_VALUE_BYTES_MAX = 1024,
};

struct sort_keys sort_keys_of(const struct plan *plan, struct plan_list list, struct arena *arena)
{
    struct plan_sort_key *items = arena_array(arena, struct plan_sort_key, list.n + 1);
    for (uint32_t i = 0; i < list.n; i++)
        items[i] = *plan_at(plan, plan_list_get(plan, list, i), struct plan_sort_key);
    return (struct sort_keys){items, list.n};
}

int sort_key_compare(const struct plan_sort_key *key, const struct datum *a, const struct datum *b)
{
    if (a->null || b->null)
        return key->nulls_first ? b->null - a->null : a->null - b->null;
    if (a->kind == PHYS_BYTES && a->u.bytes.len > VIEW_INLINE &&
        compute_over(COMPUTE_BYTES(a->u.bytes.len)))
        return 0; /* The statement was canceled, so the order no longer matters. */
    return key->desc ? type_compare(key->type_oid, b, a) : type_compare(key->type_oid, a, b);
}

int sort_keys_compare(struct sort_keys keys, const struct vec *a, uint32_t a_row,
                      const struct vec *b, uint32_t b_row)
{
    int order = 0;
    uint32_t i = 0;
    for (; i < keys.count && !order; i++) {
        const struct plan_sort_key *key = &keys.items[i];
        struct datum x = vec_datum(&a[key->column], a_row), y = vec_datum(&b[key->column], b_row);
        order = sort_key_compare(key, &x, &y);
    }
    compute_tick(1 + i / 4);
    return order;
}

/* ---- strings ---- */

static bool has_byte_order(uint32_t type)
{
    const struct type_info *info = type_info(type);
    return type != TYPE_NUMERIC && info && (info->flags & TYPE_PHYS_ORDER);
}

/* Returns views whose memcmp order is the values' order, or NULL if the statement must fail. */
static const struct bytes_view *make_comparable(uint32_t type, const struct vec *values,
                                                struct arena *arena)
{
    const struct bytes_view *from = values->data;
    if (has_byte_order(type))
        return from;
    struct bytes_view *to = arena_alloc(arena, ((size_t)values->n + 1) * sizeof *to);
    for (uint32_t i = 0; i < values->n; i++) {
        struct datum value = {.kind = PHYS_BYTES, .dec_scale = -1, .u.bytes = from[i]};
        if (vec_is_null(values, i))
            to[i] = (struct bytes_view){0};
        else if (type == TYPE_BPCHAR)
            to[i] = view_of(view_data(&from[i]), text_bpchar_len(&from[i]));
        else if (type == TYPE_COLLATED)
            to[i] = collated_key(&from[i]);
        else
            to[i] = type_key_bytes(type, &value, arena).u.bytes;
        if (compute_over(COMPUTE_BYTES(from[i].len)))
            return NULL;
    }
    return to;
}

static inline uint64_t hash_view(const struct bytes_view *view)
{
    if (view->len > VIEW_INLINE)
        return hash_bytes(view->ptr, view->len, 0);
    return hash_u64(load_le64(view->inl + 4), load_le64((const uint8_t *)view));
}

static inline bool is_same_view(const struct bytes_view *a, const struct bytes_view *b)
{
    if (a->len > VIEW_INLINE)
        return view_equal(a, b);
    return a->len == b->len && memcmp(a->inl, b->inl, VIEW_INLINE) == 0;
}

/* Collects the distinct values in `dictionary`, and sets each row's code to its entry. Returns
 * false if they are too many or too long. */
static bool encode_strings(const struct vec *values, struct vec *dictionary, uint32_t *codes,
                           struct arena *arena)
{
    uint32_t entries_max = DICTIONARY_REPEATS_MIN;
    while (entries_max < DICTIONARY_ENTRIES_MAX && entries_max * DICTIONARY_REPEATS_MIN < values->n)
        entries_max *= 2;
    uint32_t mask = 2 * entries_max - 1, *slots = arena_array(arena, uint32_t, mask + 1), count = 0;
    struct bytes_view *entries = arena_alloc(arena, entries_max * sizeof *entries);
    const struct bytes_view *views = values->data;
    for (uint32_t i = 0; i < values->n; i++) {
        if (views[i].len > DICTIONARY_VALUE_BYTES_MAX || (i % 256 == 255 && compute_over(64)))
            return false;
        codes[i] = 0;
        if (vec_is_null(values, i))
            continue;
        uint32_t at = (uint32_t)hash_view(&views[i]) & mask;
        while (slots[at] && !is_same_view(&entries[slots[at] - 1], &views[i]))
            at = (at + 1) & mask;
        if (!slots[at]) {
            if (count == entries_max)
                return false;
            entries[count] = views[i];
            slots[at] = ++count;
        }
        codes[i] = slots[at] - 1;
    }
    *dictionary = (struct vec){.kind = PHYS_BYTES, .dec_scale = -1, .n = count, .data = entries};
    return true;
}

/* Replaces each code by the rank of its entry. Entries that SQL calls equal get one rank. */
static int rank_codes(uint32_t type, const struct vec *dictionary, uint32_t *codes,
                      uint32_t row_count, struct arena *arena, struct err *err)
{
    const struct bytes_view *views = make_comparable(type, dictionary, arena);
    struct sort_field field = {.kind = SORT_FIELD_BYTES, .data = views};
    struct row_order order;
    if (!views)
        return compute_check(0, err);
    if (field_sort(&field, 1, dictionary->n, NULL, &order, err))
        return err->code;
    uint32_t *ranks = arena_array(arena, uint32_t, dictionary->n + 1);
    for (uint32_t i = 1; i < dictionary->n; i++) {
        uint32_t entry = row_order_at(&order, i), previous = row_order_at(&order, i - 1);
        ranks[entry] = ranks[previous] + !is_same_view(&views[entry], &views[previous]);
        compute_tick(1);
    }
    free(order.words);
    for (uint32_t i = 0; i < row_count; i++) {
        codes[i] = ranks[codes[i]];
        if (i % BATCH_ROWS == 0)
            compute_tick(BATCH_ROWS / 32);
    }
    return 0;
}

/* ---- fields ---- */

struct field_list {
    struct sort_field *items;
    uint32_t count, row_count;
    struct arena arena;
};

static void add_number(struct field_list *list, struct sort_field field, enum sort_field_kind kind)
{
    field.kind = kind;
    sort_field_measure(&field, list->row_count);
    if (field.bit_count)
        list->items[list->count++] = field;
}

static int add_string(struct field_list *list, struct sort_field field, uint32_t type,
                      const struct vec *values, struct err *err)
{
    if (values->n >= OPTIMIZATION(sort_dictionary_rows)) {
        uint32_t *codes = arena_alloc(&list->arena, values->n * sizeof *codes);
        struct vec dictionary;
        struct arena scratch;
        arena_init(&scratch, list->arena.account);
        bool is_encoded = encode_strings(values, &dictionary, codes, &scratch);
        int rc = is_encoded ? rank_codes(type, &dictionary, codes, values->n, &scratch, err) : 0;
        arena_done(&scratch);
        if (is_encoded) {
            field.data = codes;
            add_number(list, field, SORT_FIELD_INT32);
            return rc;
        }
    }
    field.kind = SORT_FIELD_BYTES;
    field.data = make_comparable(type, values, &list->arena);
    list->items[list->count++] = field;
    return compute_check(0, err);
}

static int add_key(struct field_list *list, const struct plan_sort_key *key,
                   const struct vec *values, struct err *err)
{
    static const enum sort_field_kind kinds[PHYS_KIND_COUNT] = {
        [PHYS_BOOL] = SORT_FIELD_BOOL,         [PHYS_INT16] = SORT_FIELD_INT16,
        [PHYS_INT32] = SORT_FIELD_INT32,       [PHYS_INT64] = SORT_FIELD_INT64,
        [PHYS_INT128] = SORT_FIELD_INT128_LOW, [PHYS_FLOAT32] = SORT_FIELD_FLOAT32,
        [PHYS_FLOAT64] = SORT_FIELD_FLOAT64};
    struct sort_field nulls = {.is_descending = !key->nulls_first, .data = values->valid};
    struct sort_field field = {
        .is_descending = key->desc, .data = values->data, .valid = values->valid};
    if (values->valid)
        add_number(list, nulls, SORT_FIELD_VALIDITY);
    if (values->kind == PHYS_BYTES)
        return add_string(list, field, key->type_oid, values, err);
    if (values->kind == PHYS_INT128)
        add_number(list, field, SORT_FIELD_INT128_HIGH);
    bool is_unsigned = values->kind == PHYS_INT64 && type_is_unsigned(key->type_oid);
    add_number(list, field, is_unsigned ? SORT_FIELD_UINT64 : kinds[values->kind]);
    return compute_check(0, err);
}

uint64_t column_sort_bytes(const struct row_store *rows, struct sort_keys keys)
{
    uint64_t row_bytes = FIELD_SORT_ROW_BYTES, copied_bytes = 0;
    for (uint32_t i = 0; rows->n && i < keys.count; i++) {
        const struct plan_sort_key *key = &keys.items[i];
        if (rows->cols[key->column].values.kind != PHYS_BYTES)
            continue;
        row_bytes += sizeof(uint32_t);
        if (has_byte_order(key->type_oid))
            continue;
        row_bytes += sizeof(struct bytes_view);
        if (key->type_oid != TYPE_BPCHAR)
            copied_bytes = rows->bytes.total_bytes;
    }
    return row_bytes * rows->n + copied_bytes;
}

int column_sort(const struct row_store *rows, struct sort_keys keys,
                const struct sort_runner *runner, struct row_order *out, struct err *err)
{
    struct mem_account *account = rows->bytes.account;
    struct field_list list = {.row_count = rows->n};
    int rc = 0;
    arena_init(&list.arena, account);
    list.items = arena_array(&list.arena, struct sort_field, FIELDS_PER_KEY * keys.count + 1);
    for (uint32_t i = 0; !rc && rows->n > 1 && i < keys.count; i++)
        rc = add_key(&list, &keys.items[i], &rows->cols[keys.items[i].column].values, err);
    mem_charge_always(account, (uint64_t)rows->n * FIELD_SORT_ROW_BYTES);
    if (!rc)
        rc = field_sort(list.items, list.count, rows->n, runner, out, err);
    mem_release(account, (uint64_t)rows->n * FIELD_SORT_ROW_BYTES);
    arena_done(&list.arena);
    return rc;
}

/* Between two equal values of the first key, all values are equal. If the type has one form for
 * each value, reading one of those rows for all saves their cache misses. */
static void share_equal_rows(const struct plan_sort_key *key, const struct vec *values,
                             uint32_t *indexes, uint32_t count)
{
    enum { GROUP_ROWS = 32 };
    if (count < GROUP_ROWS || count < OPTIMIZATION(sort_dictionary_rows) ||
        !has_byte_order(key->type_oid))
        return;
    for (uint32_t first = 0, misses = 0; first + GROUP_ROWS <= count && misses < 4;
         first += GROUP_ROWS) {
        uint32_t *group = indexes + first;
        misses =
            keys_equal(values, group[0], values, group[GROUP_ROWS - 1], 1, true) ? 0 : misses + 1;
        for (uint32_t i = 1; !misses && i < GROUP_ROWS; i++)
            group[i] = group[0];
    }
}

void column_sort_gather(const struct row_store *rows, struct sort_keys keys,
                        const struct row_order *order, uint32_t first, uint32_t count,
                        struct batch *out)
{
    uint32_t indexes[BATCH_ROWS];
    for (uint32_t i = 0; i < count; i++)
        indexes[i] = row_order_at(order, first + i);
    out->n_rows = count;
    /* The column of the first key comes last, because it changes the indexes. */
    for (uint32_t i = 1; count && i <= out->n_cols; i++) {
        uint32_t c = ((keys.count ? keys.items[0].column : 0) + i) % out->n_cols;
        if (keys.count && c == keys.items[0].column)
            share_equal_rows(keys.items, &rows->cols[c].values, indexes, count);
        compute_tick(1 + count / 8); /* The rows lie anywhere in memory. */
        vec_gather(&out->cols[c], &rows->cols[c].values, indexes, count, true, out->arena);
    }
}
