/* key_history.c: an array of key changes in the order of their sequence numbers. */
#include "server/query/portal/key_history.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "types/type/type.h"

struct entry {
    uint32_t hashes[2]; /* The hashes of the old key, indexed by key_origin.is_encoded. */
    uint32_t seq;
    bool is_needed;
    struct stored_change *stored;
};

struct stored_change {
    struct key_change change;
    struct datum values[]; /* Both keys, followed by the bytes of their long values. */
};

struct key_history {
    uint32_t ref_count;
    uint32_t count, capacity;
    uint32_t count_max;
    struct entry *entries;
    struct arena scratch;
};

struct key_history *key_history_create(void)
{
    struct key_history *history = mem_zalloc(1, sizeof *history);
    history->ref_count = 1;
    history->count_max = 2 * KEY_HISTORY_RECENT;
    arena_init(&history->scratch, NULL);
    return history;
}

struct key_history *key_history_ref(struct key_history *history)
{
    history->ref_count++;
    return history;
}

void key_history_unref(struct key_history *history)
{
    if (!history || --history->ref_count)
        return;
    key_history_roll_back(history, 0);
    mem_budget_free(BUDGET_STATEMENTS, history->entries);
    arena_done(&history->scratch);
    free(history);
}

/* ---- comparing keys ---- */

/* A numeric has several representations, which are reduced to the one of variable length. */
static struct bytes_view image_of(struct key_history *history, const struct datum *value)
{
    struct datum wide;
    struct err ignored;
    if (value->kind == PHYS_BYTES)
        return value->u.bytes;
    if (value->dec_scale >= 0 &&
        !type_store(TYPE_NUMERIC, -1, value, &history->scratch, &wide, &ignored))
        return wide.u.bytes;
    return view_of(&value->u, phys_width[value->kind]);
}

static uint32_t hash_values(struct key_history *history, const struct datum *values, uint32_t count)
{
    uint64_t hash = 0;
    arena_reset(&history->scratch);
    for (uint32_t i = 0; i < count; i++) {
        struct bytes_view image = image_of(history, &values[i]);
        hash = hash_bytes(view_data(&image), image.len, hash);
    }
    return (uint32_t)hash;
}

static bool are_identical(struct key_history *history, const struct datum *a, const struct datum *b,
                          uint32_t count)
{
    arena_reset(&history->scratch);
    for (uint32_t i = 0; i < count; i++) {
        struct bytes_view left = image_of(history, &a[i]), right = image_of(history, &b[i]);
        if (!view_equal(&left, &right))
            return false;
    }
    return true;
}

/* ---- recording ---- */

static const struct datum *value_at(const struct key_change *change, uint32_t index)
{
    uint32_t count = change->value_count;
    return index < count ? &change->old_key[index] : &change->new_key[index - count];
}

static uint32_t outside_bytes(const struct datum *value)
{
    return value->kind == PHYS_BYTES && value->u.bytes.len > VIEW_INLINE ? value->u.bytes.len : 0;
}

/* Returns NULL and sets the error if the node has no memory for the copy. */
static struct stored_change *copy_change(const struct key_change *change, struct err *err)
{
    uint32_t count = change->value_count * (change->new_key ? 2 : 1);
    size_t size_bytes = sizeof(struct stored_change) + count * sizeof(struct datum);
    for (uint32_t i = 0; i < count; i++)
        size_bytes += outside_bytes(value_at(change, i));
    if (mem_budget_check(BUDGET_STATEMENTS, size_bytes, "the changed keys of a cursor", err))
        return NULL;

    struct stored_change *stored = mem_budget_alloc(BUDGET_STATEMENTS, size_bytes);
    stored->change = *change;
    stored->change.old_key = stored->values;
    stored->change.new_key = change->new_key ? stored->values + change->value_count : NULL;

    uint8_t *next = (uint8_t *)(stored->values + count);
    for (uint32_t i = 0; i < count; i++) {
        struct datum value = *value_at(change, i);
        uint32_t len = outside_bytes(&value);
        if (len)
            value.u.bytes = view_of(memcpy(next, view_data(&value.u.bytes), len), len);
        stored->values[i] = value;
        next += len;
    }
    return stored;
}

int key_history_add(struct key_history *history, const struct key_change *change, uint32_t seq,
                    struct err *err)
{
    const struct datum *old = change->old_key;
    if (change->new_key && are_identical(history, old, change->new_key, change->value_count))
        return 0;
    struct stored_change *stored = copy_change(change, err);
    if (!stored)
        return err->code;

    if (history->count == history->capacity) {
        history->capacity = history->capacity ? 2 * history->capacity : 8;
        history->entries = mem_budget_resize(BUDGET_STATEMENTS, history->entries,
                                             history->capacity * sizeof *history->entries);
    }

    struct entry *entry = &history->entries[history->count++];
    *entry = (struct entry){.seq = seq, .stored = stored};
    entry->hashes[true] = hash_values(history, old, 1);
    entry->hashes[false] = hash_values(history, old + 1, change->value_count - 1);
    return 0;
}

void key_history_roll_back(struct key_history *history, uint32_t seq)
{
    while (history->count && history->entries[history->count - 1].seq >= seq)
        mem_budget_free(BUDGET_STATEMENTS, history->entries[--history->count].stored);
}

bool key_history_is_full(const struct key_history *history)
{
    return history->count >= history->count_max;
}

void key_history_trim(struct key_history *history)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < history->count; i++) {
        struct entry entry = history->entries[i];
        bool is_kept = entry.is_needed || history->count - i <= KEY_HISTORY_RECENT;
        entry.is_needed = false;
        if (is_kept)
            history->entries[kept++] = entry;
        else
            mem_budget_free(BUDGET_STATEMENTS, entry.stored);
    }
    history->count = kept;
    history->count_max = kept + KEY_HISTORY_RECENT;
}

/* ---- following a row ---- */

const struct key_change *key_history_follow(struct key_history *history,
                                            const struct key_origin *origin)
{
    const struct key_change *last = NULL;
    const struct datum *key = origin->values;
    uint32_t first = origin->is_encoded ? 0 : 1, count = origin->value_count;
    uint32_t hash = hash_values(history, key, count);
    for (uint32_t i = 0; i < history->count; i++) {
        struct entry *entry = &history->entries[i];
        if (entry->hashes[origin->is_encoded] != hash || entry->seq < origin->read_seq)
            continue;

        /* A statement changes a row once, so its change of the new key is that of another row. */
        const struct key_change *change = &entry->stored->change;
        bool is_other_row = change->table_oid != origin->table_oid ||
                            (last && last->statement == change->statement);
        if (is_other_row || first + count > change->value_count ||
            !are_identical(history, key, change->old_key + first, count))
            continue;

        entry->is_needed |= key_history_is_full(history);
        last = change;
        if (!change->new_key)
            break;
        key = change->new_key + first;
        hash = hash_values(history, key, count);
    }
    return last;
}
