/* outdated.c: variables whose row type has got other fields while their routine runs.
 *
 * Stored rows are written anew then (../ddl/ddl_reshape.c), but not those in variables. A variable
 * takes the new fields with its next value; the one it has must not pass for a row of the type. */
#include <string.h>

#include "server/sql/routine/routine_int.h"
#include "types/type/record.h"

static bool is_current(struct frame *f, uint32_t type, const struct datum *value);

static bool are_elements_current(struct frame *f, uint32_t type, const struct datum *value)
{
    struct array a;
    struct datum element;
    bool current = array_open(&value->u.bytes, &a);
    while (current && array_next(&a, &element)) {
        task_tick(f->task, 1);
        current = is_current(f, type, &element);
    }
    return current;
}

static bool is_field_of(const struct record_field *field, const struct cat_column *c)
{
    if (field->name_len &&
        (strlen(c->name) != field->name_len || memcmp(c->name, field->name, field->name_len) != 0))
        return false;
    return field->value.null || field->type == c->type_oid;
}

/* Records nest RECORD_DEPTH_MAX deep at most. */
static bool is_current(struct frame *f, uint32_t type, const struct datum *value)
{
    uint32_t element = array_element_type(type);
    if (value->null || !type_is_named_row(element ? element : type))
        return true;
    if (element)
        return are_elements_current(f, element, value);
    const struct cat_object *table = catalog_type_object(&f->s->view, type);
    struct record record;
    struct record_field field;
    if (!table || !table->relation || !record_open(&value->u.bytes, &record))
        return true; /* a dropped type is no column's */
    const struct cat_relation *r = table->relation;
    for (const struct cat_column *c = r->columns; c < r->columns + r->n_columns; c++)
        if (!c->dropped && (!record_next(&record, &field) || !is_field_of(&field, c) ||
                            !is_current(f, c->type_oid, &field.value)))
            return false;
    return !record_next(&record, &field);
}

int outdated_refuse(struct frame *f, uint32_t type, const struct datum *value, struct err *err)
{
    if (is_current(f, type, value))
        return 0;
    session_unsupported(err, "using a variable whose row type was altered since it was assigned");
    return err_hint(err, "Assign the variable after the change, or name its fields one by one.");
}

void outdated_follow(struct frame *f, struct slot *slot)
{
    const struct shape *now = slot->keeps_shape ? shape_of_type(f, slot->shape->type) : NULL;
    if (now && now != slot->shape)
        slot_declare_row(f, slot, now);
}
