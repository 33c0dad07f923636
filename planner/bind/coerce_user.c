/* coerce_user.c: conversions to domains and composite types. */
#include "planner/bind/coerce_user.h"

#include <string.h>

#include "planner/catalog/public_type.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"

/* ---- tracking the domain of a value ---- */

struct expr *bind_as_domain(struct binder *b, struct expr *e, uint32_t declared)
{
    if (!declared)
        return e;
    struct expr *known = expr_new(b->arena, EXPR_RELABEL, e->type, e->typmod, 1);
    known->args[0] = e;
    known->position = e->position;
    known->index = declared;
    return known;
}

struct expr *bind_as_base(struct binder *b, struct expr *e)
{
    if (!bind_domain_of(b, e))
        return e;
    struct expr *plain = expr_new(b->arena, EXPR_RELABEL, e->type, e->typmod, 1);
    plain->args[0] = e;
    plain->position = e->position;
    return plain;
}

struct expr *bind_domain_typeof(struct binder *b, struct expr *call)
{
    if (call->op != EXPR_FUNC || call->func != FN_PG_TYPEOF)
        return call;
    uint32_t domain = bind_domain_of(b, call->args[0]), type = call->args[0]->type;
    struct datum shown = datum_i64(domain ? domain : public_type_oid(b->view, type));
    if (shown.u.i64 == type)
        return call;
    struct expr *result = expr_const(b->arena, TYPE_REGTYPE, -1, &shown);
    if (!(expr_traits(call) & (EXPR_HAS_VOLATILE | EXPR_HAS_SRF)))
        return result;
    /* The two OIDs differ, so NULLIF only has the argument evaluated. */
    struct expr *both = expr_new(b->arena, EXPR_NULLIF, TYPE_REGTYPE, -1, 2);
    both->func = FN_OIDEQ;
    both->args[0] = result;
    both->args[1] = call;
    return both;
}

/* ---- domains ---- */

static void infer_param_domain(struct binder *b, uint32_t index, uint32_t declared)
{
    while (b->n_param_domains <= index) {
        b->param_domains = bind_grow(b, b->param_domains, b->n_param_domains, &b->cap_param_domains,
                                     sizeof *b->param_domains);
        b->param_domains[b->n_param_domains++] = 0;
    }
    b->param_domains[index] = declared;
}

int coerce_domain(struct binder *b, struct expr *e, uint32_t declared, enum coercion context,
                  struct expr **out, struct err *err)
{
    int32_t typmod = -1;
    uint32_t base = catalog_type_base(b->view, declared, &typmod);
    if (!type_info(base))
        return err_set(err, ERR_UNDEFINED_OBJECT, "type with OID %u does not exist", declared);
    if (bind_domain_of(b, e) == declared) {
        *out = e;
        return 0;
    }
    if (!coerce_possible(e->type, base, context) &&
        !coerce_find_user_cast(b, e->type, base, context, NULL)) {
        err_set(err, ERR_CANNOT_COERCE, "cannot cast type %s to %s", type_name(e->type, b->arena),
                type_name(declared, b->arena));
        return bind_expr_error(b, e, err);
    }
    if (e->op == EXPR_PARAM && e->type == TYPE_UNKNOWN)
        infer_param_domain(b, e->index, declared);
    int rc = coerce_to(b, e, base, typmod, context, &e, err);
    if (!rc)
        rc = b->check_domain(b, &e, declared, err);
    if (!rc)
        *out = bind_as_domain(b, e, declared);
    return rc;
}

/* ---- rows ---- */

struct expr *bind_named_row(struct binder *b, uint32_t type, const struct target *fields,
                            uint32_t n)
{
    struct expr *row = expr_new(b->arena, EXPR_ROW, type, -1, n + 1);
    struct array_builder names;
    array_begin(&names, TYPE_TEXT);
    for (uint32_t i = 0; i < n; i++) {
        struct datum name = datum_bytes(fields[i].name, (uint32_t)strlen(fields[i].name));
        array_add(&names, &name);
        row->args[i] = fields[i].expr;
    }
    struct datum list = array_end(&names, b->arena);
    row->args[n] = expr_const(b->arena, TYPE_TEXT_ARRAY, -1, &list);
    row->sub = 1;
    return row;
}

struct expr *bind_is_null(struct binder *b, struct expr *e, bool negated)
{
    struct expr *test = expr_null_test(b->arena, e, negated);
    if (type_is_record(e->type)) {
        test->args[0] = expr_new(b->arena, EXPR_RELABEL, TYPE_BYTEA, -1, 1);
        test->args[0]->args[0] = e;
    }
    return test;
}

static uint32_t find_fields(struct binder *b, uint32_t type, struct user_field **fields)
{
    bind_use(b, user_type_object(type), 0);
    return catalog_type_names.user->fields_of((void *)b->view, type, b->arena, fields);
}

uint32_t bind_named_fields(struct binder *b, struct expr *e, struct target **out)
{
    struct user_field *fields;
    uint32_t n = find_fields(b, e->type, &fields);
    *out = arena_array(b->arena, struct target, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        struct expr *field = expr_new(b->arena, EXPR_FIELD, fields[i].type, fields[i].typmod, 1);
        field->args[0] = e;
        field->index = i;
        (*out)[i] = (struct target){.name = fields[i].name,
                                    .expr = bind_as_domain(b, field, fields[i].domain)};
    }
    return n;
}

static int refuse_row(struct binder *b, const struct expr *row, uint32_t type, const char *why,
                      struct err *err)
{
    err_set(err, ERR_CANNOT_COERCE, "cannot cast type record to %s", type_name(type, b->arena));
    err_detail(err, "%s", why);
    return bind_expr_error(b, row, err);
}

/* Returns field `i` of a ROW(...) as it was written. Binding the row converted untyped literals and
 * parameters to text, but saved the originals in `extra`. */
static struct expr *original_field(struct binder *b, const struct expr *row, uint32_t i)
{
    struct expr *e = row->extra ? ((struct expr **)row->extra)[i] : row->args[i];
    if (e->op == EXPR_PARAM && e->type == TYPE_UNKNOWN)
        b->param_types[e->index] = 0;
    return e;
}

void bind_keep_unknown_fields(struct binder *b, struct expr *row)
{
    struct expr **written = row->op == EXPR_ROW && row->type == TYPE_RECORD ? row->extra : NULL;
    for (uint32_t i = 0; written && i < row->n_args; i++) {
        if (written[i]->op != EXPR_CONST || written[i]->type != TYPE_UNKNOWN)
            continue;
        struct expr *untyped = expr_new(b->arena, EXPR_RELABEL, TYPE_UNKNOWN, -1, 1);
        untyped->args[0] = row->args[i];
        row->args[i] = untyped;
    }
}

int coerce_row(struct binder *b, const struct expr *row, uint32_t type, enum coercion context,
               struct expr **out, struct err *err)
{
    struct user_field *fields;
    uint32_t n = find_fields(b, type, &fields), given = row->n_args - (row->sub != 0);
    struct target *targets = arena_array(b->arena, struct target, n + 1);
    if (given != n)
        return refuse_row(b, row, type,
                          given < n ? "Input has too few columns." : "Input has too many columns.",
                          err);
    for (uint32_t i = 0; i < n; i++) {
        const struct user_field *f = &fields[i];
        struct expr *e = original_field(b, row, i);
        /* Even when the row is converted implicitly, its fields are converted with assignment
         * casts. */
        enum coercion how = context == COERCE_EXPLICIT ? context : COERCE_ASSIGNMENT;
        if (!coerce_possible(e->type, f->type, how))
            return refuse_row(b, row, type,
                              arena_printf(b->arena, "Cannot cast type %s to %s in column %u.",
                                           type_name(e->type, b->arena),
                                           type_name(f->type, b->arena), i + 1),
                              err);
        targets[i].name = f->name;
        int rc =
            coerce_to(b, e, f->domain ? f->domain : f->type, f->typmod, how, &targets[i].expr, err);
        if (rc)
            return rc;
    }
    *out = bind_named_row(b, type, targets, n);
    return 0;
}
