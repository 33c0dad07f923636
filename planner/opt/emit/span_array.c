/* span_array.c: merges consecutive key spans that differ in only one key part. */
#include "planner/opt/emit/span_array.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "planner/catalog/physical.h"
#include "types/type/array.h"
#include "types/type/user_type.h"

/* The spans of one scan share the expressions that they have in common, so pointers are compared.
 */
static bool differ_only_in(const struct pspan *a, const struct pspan *b, uint32_t part)
{
    if (a->n_eq != b->n_eq || a->each || b->each || a->may_fail != b->may_fail ||
        a->low != b->low || a->high != b->high || a->low_incl != b->low_incl ||
        a->high_incl != b->high_incl)
        return false;
    for (uint32_t k = 0; k < a->n_eq; k++)
        if (k != part && a->eq[k] != b->eq[k])
            return false;
    return true;
}

/* Returns whether `e` has this type and cannot fail or depend on anything but parameters. */
static bool is_plain_item(const struct expr *e, uint32_t type)
{
    return e && e->type == type &&
           (e->op == EXPR_CONST || e->op == EXPR_PARAM || !(expr_traits(e) & ~EXPR_HAS_PARAM));
}

/* Returns whether a scan can take the values of the key part from an array of `type`. It converts
 * the elements of a numeric array of another type as if they were integers. */
static bool fits_array(struct planner *p, const struct pnode *scan, uint32_t part, uint32_t type)
{
    struct phys_part *parts;
    phys_key(scan->rel->object->relation, scan->index, p->arena, &parts);
    return array_type_of(type) && !array_element_type(type) && !type_is_record(type) &&
           (type == parts[part].type || type_info(parts[part].type)->category == 'S');
}

static struct expr *make_array(struct planner *p, const struct pspan *spans, uint32_t count,
                               uint32_t part)
{
    uint32_t type = spans[0].eq[part]->type;
    struct expr *array = expr_new(p->arena, EXPR_ARRAY, array_type_of(type), -1, count);
    bool is_constant = true;
    for (uint32_t i = 0; i < count; i++) {
        array->args[i] = spans[i].eq[part];
        is_constant &= array->args[i]->op == EXPR_CONST;
    }
    if (!is_constant)
        return array;
    struct array_builder builder;
    array_begin(&builder, type);
    for (uint32_t i = 0; i < count; i++) {
        array_add(&builder, &array->args[i]->value);
        compute_tick(1);
    }
    struct datum value = array_end(&builder, p->arena);
    return expr_const(p->arena, array->type, -1, &value);
}

uint32_t span_array_merge(struct planner *p, const struct pnode *scan, uint32_t first,
                          struct pspan *out)
{
    const struct pspan *spans = scan->spans + first;
    uint32_t left = scan->n_spans - first;
    uint32_t part = 0;
    uint32_t count = 0;
    *out = spans[0];
    if (left < 2 || left < OPTIMIZATION(in_list_array_items) || spans[0].n_eq != spans[1].n_eq)
        return 1;
    while (part < spans[0].n_eq && spans[0].eq[part] == spans[1].eq[part])
        part++;
    if (part == spans[0].n_eq || !spans[0].eq[part])
        return 1;
    uint32_t type = spans[0].eq[part]->type;
    if (!fits_array(p, scan, part, type))
        return 1;
    while (count < left && differ_only_in(spans, &spans[count], part) &&
           is_plain_item(spans[count].eq[part], type))
        count++;
    if (count < OPTIMIZATION(in_list_array_items))
        return 1;
    out->eq = arena_memdup(p->arena, spans[0].eq, spans[0].n_eq * sizeof(struct expr *));
    out->eq[part] = make_array(p, spans, count, part);
    out->each = part + 1;
    return count;
}
