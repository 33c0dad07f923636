/* Enum support functions, and the constraint checks that a cast to a domain calls. */
#include <stdio.h>

#include "base/runtime/compute.h"
#include "types/func/kern.h"
#include "types/type/array.h"
#include "types/type/user_type.h"

/* ---- enums ---- */

static int refuse_empty(const struct func_call *call, struct err *err)
{
    struct buf name = {0};
    struct datum type = datum_i64(call->arg_types[0]);
    if (!type_out(call->env, TYPE_REGTYPE, &type, &name, err))
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "enum %s contains no values",
                buf_text(&name));
    buf_done(&name);
    return err->code;
}

static int give_end(struct func_call *call, bool last, struct err *err)
{
    const struct user_labels *labels;
    int rc = enum_labels(call->env, call->arg_types[0], &labels, err);
    if (rc)
        return fail_row(call, 0, rc);
    if (!labels->n)
        return fail_row(call, 0, refuse_empty(call, err));
    const struct user_label *label = &labels->items[last ? labels->n - 1 : 0];
    rc = enum_check_usable(call->env, call->arg_types[0], label, err);
    for (uint32_t i = 0; i < call->n; i++)
        out_i64(call, call_row(call, i), label->place);
    return rc ? fail_row(call, 0, rc) : 0;
}

KERNEL(enum_first)
{
    return give_end(call, false, err);
}

KERNEL(enum_last)
{
    return give_end(call, true, err);
}

static int give_range(struct func_call *call, const struct user_labels *labels, uint32_t row,
                      struct err *err)
{
    bool bounds = call->n_args == 2;
    int64_t from = bounds && !arg_null(call, 0, row) ? arg_i64(call, 0, row) : INT64_MIN;
    int64_t to = bounds && !arg_null(call, 1, row) ? arg_i64(call, 1, row) : INT64_MAX;
    struct array_builder b;
    int rc = compute_check(labels->n, err);
    array_begin(&b, call->arg_types[0]);
    for (uint32_t k = 0; k < labels->n && !rc; k++) {
        struct datum place = datum_i64(labels->items[k].place);
        if (place.u.i64 < from || place.u.i64 > to)
            continue;
        rc = enum_check_usable(call->env, call->arg_types[0], &labels->items[k], err);
        array_add(&b, &place);
    }
    out_view(call, row, array_end(&b, call->arena).u.bytes);
    return rc;
}

KERNEL(enum_range)
{
    const struct user_labels *labels;
    int rc = enum_labels(call->env, call->arg_types[0], &labels, err);
    if (rc)
        return fail_row(call, 0, rc);
    for (uint32_t i = 0; i < call->n; i++) {
        rc = give_range(call, labels, call_row(call, i), err);
        if (rc)
            return fail_row(call, i, rc);
    }
    return 0;
}

/* ---- domains ---- */

static void copy_name(const struct func_call *call, uint32_t arg, uint32_t row, char *to,
                      size_t size)
{
    const struct bytes_view *name = arg_bytes(call, arg, row);
    snprintf(to, size, "%.*s", (int)name->len, (const char *)view_data(name));
}

static int refuse_value(const struct func_call *call, uint32_t row, struct err *err)
{
    char domain[sizeof err->message], constraint[sizeof err->constraint_name];
    copy_name(call, 1, row, domain, sizeof domain);
    copy_name(call, 4, row, constraint, sizeof constraint);
    if (constraint[0])
        err_set(err, ERR_CHECK_VIOLATION, "value for domain %s violates check constraint \"%s\"",
                domain, constraint);
    else
        err_set(err, ERR_NOT_NULL_VIOLATION, "domain %s does not allow null values", domain);
    copy_name(call, 2, row, err->schema_name, sizeof err->schema_name);
    copy_name(call, 3, row, err->type_name, sizeof err->type_name);
    copy_name(call, 4, row, err->constraint_name, sizeof err->constraint_name);
    return err->code;
}

/* Raises a domain constraint violation if the first argument is false. The other arguments are the
 * domain's display name, its schema, its name, and the constraint name, which is '' for NOT NULL.
 */
KERNEL(cairn_domain_check)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        bool named = true;
        for (uint32_t arg = 1; arg < call->n_args; arg++)
            named &= !arg_null(call, arg, row);
        if (named && !arg_null(call, 0, row) && !arg_bool(call, 0, row))
            return fail_row(call, i, refuse_value(call, row, err));
        out_bool(call, row, true);
    }
    return 0;
}

static int check_items(struct func_call *call, uint32_t row, struct err *err)
{
    const struct user_type_names *names;
    struct array a;
    int rc = user_type_names(call->env, &names, err);
    if (rc)
        return rc;
    if (bug_if(!names->check_domain || !array_open(arg_bytes(call, 0, row), &a), err))
        return err->code;
    struct datum *items = kern_alloc(call, ((size_t)a.n + 1) * sizeof *items, err);
    uint32_t n = 0;
    if (!items)
        return err->code;
    while (n < a.n && array_next(&a, &items[n]))
        n++;
    return names->check_domain(call->env->names_ctx, (uint32_t)arg_i64(call, 1, row), a.elem, items,
                               n, err);
}

/* Checks each element of an array against a domain's constraints. The arguments are the array and
 * the OID of the domain. */
KERNEL(cairn_domain_check_items)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int rc = arg_null(call, 0, row) || arg_null(call, 1, row) ? 0 : check_items(call, row, err);
        if (rc)
            return fail_row(call, i, rc);
        out_bool(call, row, true);
    }
    return 0;
}
