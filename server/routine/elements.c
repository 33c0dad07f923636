/* elements.c: assigns one element of an array variable, at a cost that does not depend on the size
 * of the array.
 *
 * A dense array (fixed-width elements without nulls) is changed in place. Any other array is
 * changed in its element table, which holds the elements unpacked (types/type/array_table.h). Both
 * can grow at the end. Any other change of the dimensions rebuilds the whole array.
 */
#include <string.h>

#include "base/runtime/compute.h"
#include "server/routine/embedded_sql.h"
#include "types/type/array_assign.h"

/* The byte offsets of the first dimension's length and lower bound in an array value. */
enum { LENGTH_AT = ARRAY_HEAD_BYTES, LOWER_AT = LENGTH_AT + 4 };

int slot_flatten_array(struct frame *f, struct slot *slot, struct err *err)
{
    struct array_table *table = slot->table;
    struct datum flat;
    if (!table || !table->is_ahead)
        return 0;
    bool computes = compute_open(f->task);
    bool made = array_table_flatten(table, &slot->value.datum.u.bytes, &f->scratch, &flat);
    compute_close(f->task, computes);
    if (!made)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for an array of %u elements",
                       table->n);
    /* Detach the unpacked copy of the array's elements (`table`) so that slot_put leaves it alone.
     * It remains valid, and other values may point into it. */
    slot->table = NULL;
    int rc = slot_put(f, slot, &flat, err);
    slot->table = table;
    table->is_ahead = rc != 0;
    return rc;
}

int read_subscripts(struct frame *f, const struct pl_step **step, int32_t at[ARRAY_DIMS_MAX],
                    uint32_t *n, struct err *err)
{
    for (*n = 0; *step && (*step)->subscript; *step = (*step)->next) {
        struct datum subscript = {0};
        if (*n == ARRAY_DIMS_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "number of array dimensions (%u) exceeds the maximum allowed (%d)",
                           *n + 1, ARRAY_DIMS_MAX);
        if (!evaluate_word(f, (*step)->subscript, TYPE_INT4, &subscript.u.i64) &&
            evaluate_as(f, (*step)->subscript, TYPE_INT4, &subscript, err))
            return err->code;
        if (subscript.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "array subscript in assignment must not be null");
        at[(*n)++] = subscript.u.i32;
    }
    return 0;
}

bool slot_has_elements(const struct slot *slot)
{
    uint32_t element = array_element_type(slot->value.type);
    return !slot->domain && element && array_type_of(element) == slot->value.type;
}

void slot_get_element(struct frame *f, struct slot *slot, const int32_t *at, uint32_t n,
                      struct datum *out)
{
    const struct datum *array = &slot->value.datum;
    struct datum element;
    bool computes = compute_open(f->task);
    if (!array->null &&
        (slot->table ? array_table_get(slot->table, &array->u.bytes, at, n, &element)
                     : array_element(&array->u.bytes, at, n, &element)))
        *out = element;
    compute_close(f->task, computes);
}

static int64_t subscript_after_last(const struct slot *slot)
{
    return (int64_t)(int32_t)load_le32(slot->bytes + LOWER_AT) + load_le32(slot->bytes + LENGTH_AT);
}

bool slot_is_list(const struct slot *slot)
{
    const struct datum *array = &slot->value.datum;
    return !array->null && array->u.bytes.len > ARRAY_HEAD_BYTES + ARRAY_DIM_BYTES &&
           load_le32(slot->bytes + 4) == 1 &&
           load_le32(slot->bytes + LENGTH_AT) < ARRAY_ELEMENTS_MAX &&
           subscript_after_last(slot) < INT32_MAX;
}

int slot_add_element(struct frame *f, struct slot *slot, const struct datum *value, struct err *err)
{
    struct datum own = *value;
    struct array_cell cell = array_cell_of(load_le32(slot->bytes), &own, &f->scratch);
    uint8_t head[ARRAY_LENGTH_BYTES];
    store_le32(head, (uint32_t)cell.len);
    struct array_table *table = slot->table && slot->table->cells ? slot->table : NULL;
    if (table && !array_table_add(table, cell))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for an array of %u elements",
                       table->n);
    int rc = slot_append(f, slot, head, sizeof head, cell.bytes,
                         cell.len < 0 ? 0 : (uint32_t)cell.len, err);
    if (!rc)
        store_le32(slot->bytes + LENGTH_AT, load_le32(slot->bytes + LENGTH_AT) + 1);
    else if (table)
        array_table_drop_last(table);
    return rc;
}

/* Replaces an existing element in place. Returns false if that is not possible, in which case the
 * caller must use array_assign. */
static bool replace(struct frame *f, struct slot *slot, const struct array_place *place,
                    const struct datum *value)
{
    const struct bytes_view *array = &slot->value.datum.u.bytes;
    uint32_t type = load_le32(slot->bytes);
    const struct type_info *info = type_info(type);
    bool is_fixed = info && info->phys != PHYS_BYTES;
    size_t dense = is_fixed ? array_dense_offset(array, place, phys_width[info->phys]) : 0;
    if (dense && !value->null) {
        memcpy(slot->bytes + dense, &value->u, phys_width[info->phys]);
        /* The unpacked copy of the elements (slot->table) dates from when the array had nulls, and
         * is now out of date. */
        if (slot->table && slot->table->cells)
            array_table_forget(slot->table);
        return true;
    }
    if (dense || !slot->table)
        return false;
    struct datum own = *value;
    bool computes = compute_open(f->task);
    bool done =
        array_table_set(slot->table, array, place->number, array_cell_of(type, &own, &f->scratch));
    compute_close(f->task, computes);
    return done;
}

static int rebuild_array(struct frame *f, struct slot *slot, const int32_t *at, uint32_t n,
                         const struct datum *value, struct err *err)
{
    struct datum whole;
    if (slot_flatten_array(f, slot, err))
        return err->code;
    bool computes = compute_open(f->task);
    int rc = array_assign(&slot->value.datum, array_element_type(slot->value.type), at, n, value,
                          &f->scratch, &whole, err);
    if (!rc)
        rc = compute_check(0, err);
    compute_close(f->task, computes);
    return rc ? rc : slot_put(f, slot, &whole, err);
}

int slot_put_element(struct frame *f, struct slot *slot, const int32_t *at, uint32_t n,
                     const struct datum *value, struct err *err)
{
    struct array_place place;
    if (slot->value.datum.null || !array_place(&slot->value.datum.u.bytes, at, n, &place))
        return n == 1 && slot_is_list(slot) && at[0] == subscript_after_last(slot)
                   ? slot_add_element(f, slot, value, err)
                   : rebuild_array(f, slot, at, n, value, err);
    if (!replace(f, slot, &place, value))
        return rebuild_array(f, slot, at, n, value, err);
    if (!slot->table || !slot->table->is_ahead || !array_table_is_wasteful(slot->table))
        return 0;
    int rc = slot_flatten_array(f, slot, err);
    if (!rc)
        array_table_forget(slot->table);
    return rc;
}
