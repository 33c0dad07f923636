/* row_current.c: compares the fields of a composite value with the current definition of its type.
 */
#include "server/query/portal/row_current.h"

#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "types/type/array.h"
#include "types/type/record.h"

static bool are_elements_current(struct task *task, const struct catalog_view *view, uint32_t type,
                                 const struct datum *value)
{
    struct array a;
    struct datum element;
    bool current = array_open(&value->u.bytes, &a);
    while (current && array_next(&a, &element)) {
        task_tick(task, 1);
        current = row_is_current(task, view, type, &element);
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

/* The recursion is bounded, because records nest at most RECORD_DEPTH_MAX deep. */
bool row_is_current(struct task *task, const struct catalog_view *view, uint32_t type,
                    const struct datum *value)
{
    uint32_t element = array_element_type(type);
    if (value->null || !type_is_named_row(element ? element : type))
        return true;
    if (element)
        return are_elements_current(task, view, element, value);
    const struct cat_object *table = catalog_type_object(view, type);
    struct record record;
    struct record_field field;
    /* A value of a dropped type is harmless, because no column can have that type. */
    if (!table || !table->relation || !record_open(&value->u.bytes, &record))
        return true;
    const struct cat_relation *r = table->relation;
    for (const struct cat_column *c = r->columns; c < r->columns + r->n_columns; c++)
        if (!c->dropped && (!record_next(&record, &field) || !is_field_of(&field, c) ||
                            !row_is_current(task, view, c->type_oid, &field.value)))
            return false;
    return !record_next(&record, &field);
}
