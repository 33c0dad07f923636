/* lsm_carry.c: moves inherited values from dropped versions to a kept one. */
#include "storage/lsm/lsm_carry.h"

#include <assert.h>

#include "base/encoding/key.h"
#include "base/encoding/row_inherit.h"
#include "base/mem_budget.h"
#include "storage/kv_schema.h"

void lsm_carry_init(struct lsm_carry *carry, const struct kv_schema *schema)
{
    *carry = (struct lsm_carry){.schema = schema};
    arena_init(&carry->arena, mem_budget_for_arena(BUDGET_COMPACTION));
}

void lsm_carry_done(struct lsm_carry *carry)
{
    arena_done(&carry->arena);
}

void lsm_carry_hold(struct lsm_carry *carry, const struct sst_row *row)
{
    struct arena *arena = &carry->arena;
    uint16_t count = carry->schema->n_columns;
    assert(!carry->is_held && !row->deleted);
    arena_reset(arena);
    carry->values = arena_array(arena, struct datum, count);
    carry->in_key = arena_array(arena, bool, count);
    carry->is_inherited = arena_memdup(arena, row->is_inherited, count * sizeof(bool));
    for (uint16_t i = 0; i < count; i++) {
        carry->in_key[i] = kv_schema_is_key(carry->schema, i);
        if (!carry->in_key[i])
            carry->values[i] = datum_copy(&row->values[i], arena);
    }
    carry->row = *row;
    carry->row.key = arena_memdup(arena, row->key, row->key_len);
    carry->row.values = carry->values;
    carry->row.is_inherited = carry->is_inherited;
    carry->is_held = true;
}

static bool holds_value(const struct lsm_carry *carry, const struct sst_row *dropped, uint16_t i)
{
    struct row_reference reference;
    return carry->is_inherited[i] && !(dropped->is_inherited && dropped->is_inherited[i]) &&
           row_reference_read(&carry->values[i], &reference) &&
           row_reference_matches(NULL, &reference, &dropped->values[i]);
}

void lsm_carry_drop(struct lsm_carry *carry, const struct sst_row *dropped)
{
    struct sst_row *row = &carry->row;
    carry->rows_ended += dropped->is_inherited != NULL;
    if (!carry->is_held || !row->is_inherited || dropped->deleted ||
        key_compare(row->key, row->key_len, dropped->key, dropped->key_len) != 0)
        return;
    bool has_changed = false, has_references = false;
    for (uint16_t i = 0; i < carry->schema->n_columns; i++) {
        if (holds_value(carry, dropped, i)) {
            if (!has_changed)
                carry->hash_added -= sst_row_hash(carry->schema, carry->in_key, row);
            carry->values[i] = datum_copy(&dropped->values[i], &carry->arena);
            carry->is_inherited[i] = false;
            has_changed = true;
        }
        has_references |= carry->is_inherited[i];
    }
    if (has_changed)
        carry->hash_added += sst_row_hash(carry->schema, carry->in_key, row);
    if (!has_references) {
        row->is_inherited = NULL;
        carry->rows_ended++;
    }
}
