/* bind_assign.c: assignments to array elements, slices, fields and jsonb subscripts. */
#include "planner/bind/bind_assign.h"

#include <string.h>

#include "planner/bind/bound_write.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/shape_assign.h"
#include "types/type/type_module.h"

enum { STEPS_MAX = 32 };

/* One step of an assignment path: either a field name or a run of consecutive subscripts. */
struct step {
    const struct ast_list *list;
    uint32_t first, end;
    bool is_slice;
    uint32_t field; /* The position of the field in the row. */
    struct cat_column part;
};

static int find_field(struct binder *b, const struct cat_column *whole, const char *name,
                      struct step *step, struct err *err)
{
    const struct cat_object *obj =
        type_is_named_row(whole->type_oid) ? catalog_type_object(b->view, whole->type_oid) : NULL;
    const struct cat_column *c = obj ? cat_column_named(obj->relation, name) : NULL;
    const char *type = type_name(cat_column_declared(whole), b->arena);
    if (!obj)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "cannot assign to field \"%s\" of column \"%s\" because its type %s is not "
                       "a composite type",
                       name, whole->name, type);
    if (!c)
        return err_set(err, ERR_UNDEFINED_COLUMN,
                       "cannot assign to field \"%s\" of column \"%s\" because there is no such "
                       "column in data type %s",
                       name, whole->name, type);
    step->field = (uint32_t)row_position(obj->relation, c->attnum);
    step->part.name = c->name;
    catalog_type_declare(b->view, cat_column_declared(c), c->typmod, &step->part);
    return 0;
}

static int find_items(struct binder *b, const struct cat_column *whole, struct step *step,
                      struct err *err)
{
    uint32_t declared = whole->domain_oid, item = array_element_type(whole->type_oid);
    if (whole->type_oid == TYPE_JSONB) {
        step->part.domain_oid = 0;
        return step->is_slice
                   ? err_set(err, ERR_DATATYPE_MISMATCH, "jsonb subscript does not support slices")
                   : 0;
    }
    if (type_key_assignment(whole->type_oid)) {
        catalog_type_declare(b->view, TYPE_TEXT, -1, &step->part);
        return step->is_slice || step->end > step->first + 1
                   ? type_refuse_subscripts(whole->type_oid, err)
                   : 0;
    }
    if (shape_assign_part_type(whole->type_oid)) {
        catalog_type_declare(b->view, shape_assign_part_type(whole->type_oid), -1, &step->part);
        return step->is_slice ? err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                                        "updates on slices of fixed-length arrays not implemented")
                              : 0;
    }
    if (!item || array_type_of(item) != whole->type_oid)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "cannot subscript type %s because it does not support subscripting",
                       type_name(whole->type_oid, b->arena));
    if (step->end - step->first > ARRAY_DIMS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%u) exceeds the maximum allowed (%d)",
                       step->end - step->first, ARRAY_DIMS_MAX);
    /* Skip any domains over the array type, because the array's elements may themselves be of a
     * domain. */
    for (const struct cat_object *domain;
         !(declared & USER_TYPE_ARRAY) && (domain = catalog_domain(b->view, declared));)
        declared = domain->type->base.domain_oid;
    if (!declared)
        declared = whole->type_oid;
    catalog_type_declare(b->view, step->is_slice ? declared : array_element_type(declared),
                         whole->typmod, &step->part);
    return 0;
}

static int take_step(struct binder *b, const struct cat_column *whole, const struct ast_list *list,
                     uint32_t first, struct step *step, struct err *err)
{
    const struct ast_node *node = list->items[first];
    int rc;
    *step = (struct step){.list = list, .first = first, .end = first, .part = *whole};
    for (; step->end < list->count && ast_is(a_indices, list->items[step->end]); step->end++)
        step->is_slice |= ast_to(a_indices, list->items[step->end])->is_slice;
    if (list->count > STEPS_MAX)
        rc = err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                     "an assignment can have at most %d subscripts and fields", STEPS_MAX);
    else if (step->end > first)
        rc = find_items(b, whole, step, err);
    else if (ast_is(string, list->items[step->end++]))
        rc = find_field(b, whole, ast_to(string, node)->text, step, err);
    else
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                     "row expansion via \"*\" is not supported here");
    if (!rc && bind_stores(b) && ast_is(string, node))
        bound_write_field(b, whole->type_oid, node);
    return rc ? bind_error(b, node, err) : 0;
}

int bind_part_type(struct binder *b, const struct cat_column *whole, const struct ast_list *steps,
                   struct cat_column *part, struct err *err)
{
    struct step step = {.part = *whole};
    *part = *whole;
    for (; step.end < ast_count(steps); *part = step.part)
        if (take_step(b, part, steps, step.end, &step, err))
            return err->code;
    return 0;
}

/* ---- subscripts ---- */

static int bind_index(struct binder *b, struct scope *s, const struct ast_node *node,
                      int32_t otherwise, struct expr **out, struct err *err)
{
    *out = expr_const_int(b->arena, TYPE_INT4, otherwise);
    if (!node)
        return 0;
    int rc = bind_expr(b, s, node, out, err);
    if (!rc && !coerce_possible((*out)->type, TYPE_INT4, COERCE_ASSIGNMENT)) {
        err_set(err, ERR_DATATYPE_MISMATCH, "array subscript must have type integer");
        return bind_error(b, node, err);
    }
    return rc ? rc : coerce_to(b, *out, TYPE_INT4, -1, COERCE_ASSIGNMENT, out, err);
}

/* Builds an ARRAY[...] expression of the step's upper bounds, or of its lower bounds if `upper` is
 * false. */
static int bind_bounds(struct binder *b, struct scope *s, const struct step *step, bool upper,
                       struct expr **out, struct err *err)
{
    int rc = 0;
    *out = expr_new(b->arena, EXPR_ARRAY, TYPE_INT4_ARRAY, -1, step->end - step->first);
    for (uint32_t i = 0; i < (*out)->n_args && !rc; i++) {
        const struct ast_a_indices *x = ast_to(a_indices, step->list->items[step->first + i]);
        rc = upper ? bind_index(b, s, x->upper, INT32_MAX, &(*out)->args[i], err)
                   : bind_index(b, s, x->lower, x->is_slice ? INT32_MIN : 1, &(*out)->args[i], err);
    }
    return rc;
}

static int assign_jsonb(struct binder *b, struct scope *s, const struct step *step,
                        struct expr *old, struct expr *value, struct expr **out, struct err *err)
{
    struct expr *path =
        expr_new(b->arena, EXPR_ARRAY, TYPE_TEXT_ARRAY, -1, step->end - step->first);
    bool numbered = false;
    for (uint32_t i = 0; i < path->n_args; i++) {
        const struct ast_node *node = ast_to(a_indices, step->list->items[step->first + i])->upper;
        struct expr *e;
        if (bind_expr(b, s, node, &e, err))
            return err->code;
        bool text = coerce_possible(e->type, TYPE_TEXT, COERCE_IMPLICIT);
        if (!text && !coerce_possible(e->type, TYPE_INT4, COERCE_IMPLICIT)) {
            err_set(err, ERR_DATATYPE_MISMATCH, "subscript type %s is not supported",
                    type_name(e->type, b->arena));
            err_hint(err, "jsonb subscript must be coercible to either integer or text.");
            return bind_error(b, node, err);
        }
        numbered |= i == 0 && !text;
        if (coerce_to(b, e, TYPE_TEXT, -1, COERCE_ASSIGNMENT, &path->args[i], err))
            return err->code;
    }
    struct expr *args[] = {old, value, path, expr_const_bool(b->arena, numbered)};
    *out = expr_call(b->arena, FN_CAIRN_JSONB_ASSIGN, TYPE_JSONB, args, 4);
    return 0;
}

/* ---- building the new value ---- */

struct assignment {
    struct scope *scope;
    const struct ast_list *steps;
    struct expr *value;
};

static int assign_from(struct binder *b, const struct assignment *a, const struct cat_column *whole,
                       uint32_t first, struct expr *old, struct expr **out, struct err *err);

/* Builds the new value of the part that `step` selects. `old` is the previous value of that part.
 */
static int make_part(struct binder *b, const struct assignment *a, const struct step *step,
                     struct expr *old, struct expr **out, struct err *err)
{
    const struct cat_column *part = &step->part;
    *out = a->value;
    if (step->end < a->steps->count && assign_from(b, a, part, step->end, old, out, err))
        return err->code;
    if (coerce_possible((*out)->type, part->type_oid, COERCE_ASSIGNMENT))
        return coerce_column(b, *out, part, out, err);
    err_set(err, ERR_DATATYPE_MISMATCH,
            ast_is(string, a->steps->items[step->first])
                ? "subfield \"%s\" is of type %s but expression is of type %s"
                : "subscripted assignment to \"%s\" requires type %s but expression is of type %s",
            part->name, type_name(cat_column_declared(part), b->arena),
            type_name((*out)->type, b->arena));
    err_hint(err, "You will need to rewrite or cast the expression.");
    return bind_expr_error(b, *out, err);
}

static int assign_items(struct binder *b, const struct assignment *a, const struct step *step,
                        struct expr *old, struct expr **out, struct err *err)
{
    struct expr *args[4] = {old}, *upper;
    int rc = bind_bounds(b, a->scope, step, true, &upper, err);
    args[2] = args[3] = upper;
    if (!rc && step->is_slice)
        rc = bind_bounds(b, a->scope, step, false, &args[2], err);
    if (rc)
        return rc;
    /* `item` is the old element, which only later steps use. No step can follow a slice, because an
     * array has no fields. */
    struct expr *item =
        expr_new(b->arena, EXPR_SUBSCRIPT, step->part.type_oid, -1, upper->n_args + 1);
    item->args[0] = old;
    memcpy(item->args + 1, upper->args, upper->n_args * sizeof(struct expr *));
    rc = make_part(b, a, step, item, &args[1], err);
    if (!rc)
        *out = expr_call(b->arena,
                         step->is_slice ? FN_CAIRN_ARRAY_ASSIGN_SLICE : FN_CAIRN_ARRAY_ASSIGN,
                         old->type, args, step->is_slice ? 4 : 3);
    return rc;
}

static int assign_key(struct binder *b, const struct assignment *a, const struct step *step,
                      struct expr *old, struct expr **out, struct err *err)
{
    const struct ast_node *key = ast_to(a_indices, step->list->items[step->first])->upper;
    struct expr *args[3] = {old};
    if (bind_expr(b, a->scope, key, &args[2], err) ||
        coerce_to(b, args[2], TYPE_TEXT, -1, COERCE_ASSIGNMENT, &args[2], err) ||
        make_part(b, a, step, old, &args[1], err))
        return err->code;
    *out = expr_call(b->arena, type_key_assignment(old->type), old->type, args, 3);
    return 0;
}

static int assign_step(struct binder *b, const struct assignment *a, const struct step *step,
                       struct expr *old, struct expr **out, struct err *err)
{
    struct target *fields;
    if (old->type == TYPE_JSONB)
        return make_part(b, a, step, old, out, err)
                   ? err->code
                   : assign_jsonb(b, a->scope, step, old, *out, out, err);
    if (type_key_assignment(old->type))
        return assign_key(b, a, step, old, out, err);
    if (!type_is_named_row(old->type))
        return assign_items(b, a, step, old, out, err);
    uint32_t n = bind_record_fields(b, old, &fields);
    int rc = make_part(b, a, step, fields[step->field].expr, &fields[step->field].expr, err);
    *out = bind_named_row(b, old->type, fields, n);
    return rc;
}

static int assign_from(struct binder *b, const struct assignment *a, const struct cat_column *whole,
                       uint32_t first, struct expr *old, struct expr **out, struct err *err)
{
    struct step step;
    if (take_step(b, whole, a->steps, first, &step, err))
        return err->code;
    if (!old->n_args || old->op == EXPR_ROW)
        return assign_step(b, a, &step, old, out, err);
    /* The old value is read several times and may be the result of a previous assignment, so
     * evaluate it once with EXPR_LET. */
    struct expr *bound = expr_new(b->arena, EXPR_BOUND, old->type, old->typmod, 0);
    struct expr *let = *out = expr_new(b->arena, EXPR_LET, old->type, -1, 2);
    bound->index = let->index = EXPR_LET_DOMAIN;
    let->args[0] = old;
    return assign_step(b, a, &step, bound, &let->args[1], err);
}

int bind_assign_part(struct binder *b, struct scope *s, const struct cat_column *whole,
                     const struct ast_list *steps, struct expr *old, struct expr *value,
                     struct expr **out, struct err *err)
{
    return assign_from(b, &(struct assignment){s, steps, value}, whole, 0, old, out, err);
}
