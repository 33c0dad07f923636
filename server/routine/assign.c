/* assign.c: assigns a value to a variable, or to a field or array element of a variable, converting
 * its type as needed. */
#include <string.h>

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "server/routine/extra_checks.h"
#include "server/routine/routine_int.h"
#include "types/func/func_oid.h"
#include "types/func/kern_row.h"
#include "types/type/array_assign.h"
#include "types/type/shape_assign.h"
#include "types/type/type_module.h"

static int convert(struct frame *f, struct value *value, uint32_t type, int32_t typmod,
                   uint32_t domain, struct err *err);

/* Converts the fields of `row` to the types of `shape`. Missing fields become null, and extra
 * fields are dropped. As in PostgreSQL, a domain is not checked if there is no row, or if the field
 * already is of that domain. */
static int convert_row(struct frame *f, const struct row *row, const struct shape *shape,
                       struct datum **out, struct err *err)
{
    *out = arena_array(&f->scratch, struct datum, shape->n + 1);
    for (uint32_t i = 0; i < shape->n; i++) {
        const struct routine_column *to = &shape->columns[i];
        struct value field = {null_of(to->type), to->type, to->typmod};
        if (i < row->n && row->values)
            field = (struct value){row->values[i], row->columns[i].type, row->columns[i].typmod};
        bool is_checked = row->values && (i >= row->n || row->columns[i].domain != to->domain);
        int rc = convert(f, &field, to->type, to->typmod, is_checked ? to->domain : 0, err);
        if (rc)
            return rc;
        (*out)[i] = field.datum;
    }
    return 0;
}

/* Returns whether a named row type still has this shape, and the routine has seen no other. */
static bool is_only_shape(struct frame *f, const struct shape *shape)
{
    for (const struct shape *seen = f->shapes; seen; seen = seen->next)
        if (seen->type == shape->type && seen != shape)
            return false;
    return shape_of_type(f, shape->type) == shape;
}

/* Unpacks a record. If it has the named row type of `shape`, its fields get their domains. */
static int unpack(struct frame *f, const struct value *record, const struct shape *shape,
                  struct row *out, struct err *err)
{
    if (record_to_row(f, &record->datum, out, err))
        return err->code;
    bool is_same = shape && type_is_named_row(record->type) && shape->type == record->type &&
                   shape->n == out->n;
    for (uint32_t i = 0; is_same && i < out->n; i++)
        is_same = out->columns[i].type == shape->columns[i].type;
    if (is_same && (f->typed_key || is_only_shape(f, shape)))
        out->columns = shape->columns;
    return 0;
}

/* Converts a value in place to the given type or domain. The recursion is bounded, because records
 * nest at most RECORD_DEPTH_MAX deep. */
static int convert(struct frame *f, struct value *value, uint32_t type, int32_t typmod,
                   uint32_t domain, struct err *err)
{
    if (!domain && value->type == type && (typmod < 0 || typmod == value->typmod))
        return 0;
    if (!type_is_record(type) || !type_is_record(value->type))
        return cast_scalar(f, value, domain ? domain : type, domain ? -1 : typmod, err);
    const struct shape *shape = shape_of_type(f, type);
    struct row row;
    struct datum *fields;
    value->type = type;
    if (shape && !value->datum.null &&
        (record_to_row(f, &value->datum, &row, err) || convert_row(f, &row, shape, &fields, err) ||
         row_to_record(f, &(struct row){shape->n, shape->columns, fields}, &value->datum, err)))
        return err->code;
    return domain ? cast_scalar(f, value, domain, -1, err) : 0;
}

int slot_assign_row(struct frame *f, struct slot *slot, const struct row *row, struct err *err)
{
    const struct datum *values = row->values;
    int rc = 0;
    if (!f->typed_key)
        stale_row_type_refresh(f, slot);
    if (slot->keeps_shape) {
        struct datum *converted;
        rc = convert_row(f, row, slot->shape, &converted, err);
        values = converted;
    } else {
        const struct shape *shape =
            row->shape ? row->shape : shape_of(f, TYPE_RECORD, row->columns, row->n);
        if (shape != slot->shape)
            slot_declare_row(f, slot, shape);
    }
    for (uint32_t i = 0; i < slot->shape->n && !rc; i++)
        rc =
            slot_put(f, &slot->fields[i], values ? &values[i] : &(struct datum){.null = true}, err);
    slot->value.datum.null &= rc != 0;
    return rc;
}

static int assign_record(struct frame *f, struct slot *slot, struct value value, struct err *err)
{
    struct row row;
    if (value.datum.null) {
        slot_clear(f, slot);
        return 0;
    }
    bool is_text = value.type == TYPE_TEXT && slot->value.type != TYPE_RECORD && slot->keeps_shape;
    if (is_text && cast_scalar(f, &value, slot->value.type, -1, err))
        return err->code;
    if (!type_is_record(value.type))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "cannot assign non-composite value to a record variable");
    const struct shape *named = slot->keeps_shape ? NULL : shape_of_type(f, value.type);
    if (unpack(f, &value, slot->keeps_shape ? slot->shape : named, &row, err))
        return err->code;
    if (!named)
        return slot_assign_row(f, slot, &row, err);
    /* Give the record variable the named composite type of the value. */
    slot_declare_row(f, slot, named);
    slot->keeps_shape = true;
    int rc = slot_assign_row(f, slot, &row, err);
    slot->keeps_shape = false;
    return rc;
}

int slot_assign(struct frame *f, struct slot *slot, const struct value *value, struct err *err)
{
    if (slot->is_row)
        return assign_record(f, slot, *value, err);
    if (!slot->domain && value->type == slot->value.type && slot->value.typmod < 0)
        return slot_put(f, slot, &value->datum, err);
    struct value own = *value;
    int rc = convert(f, &own, slot->value.type, slot->value.typmod, slot->domain, err);
    return rc ? rc : slot_put(f, slot, &own.datum, err);
}

/* ---- parts of a value ---- */

struct update {
    struct frame *f;
    struct value *whole;
    const struct pl_step *step;
    const struct value *value;
    struct err *err;
};

static int update_here(void *arg);

/* Replaces the part of `whole` that the chain of fields and subscripts in `step` selects with
 * `value`. */
static int update(struct frame *f, struct value *whole, const struct pl_step *step,
                  const struct value *value, struct err *err)
{
    if (step)
        return stack_call(update_here, &(struct update){f, whole, step, value, err}, err);
    struct value part = *value;
    int rc = convert(f, &part, whole->type, whole->typmod, 0, err);
    whole->datum = part.datum;
    return rc;
}

static int update_field(const struct update *u)
{
    struct frame *f = u->f;
    struct value *whole = u->whole;
    const struct shape *shape = shape_of_type(f, whole->type);
    struct row row = {0};
    struct datum *fields;
    if (!type_is_record(whole->type))
        return err_set(u->err, ERR_DATATYPE_MISMATCH,
                       "cannot assign to field \"%s\" because its type %s is not a composite type",
                       u->step->field, type_name(whole->type, &f->scratch));
    if (!whole->datum.null && unpack(f, whole, shape, &row, u->err))
        return u->err->code;
    if (!shape)
        shape = shape_of(f, TYPE_RECORD, row.columns, row.n);
    int32_t at = shape_field(shape, u->step->field);
    if (at < 0)
        return err_set(u->err, ERR_UNDEFINED_COLUMN,
                       "cannot assign to field \"%s\" because there is no such column",
                       u->step->field);
    if (convert_row(f, &row, shape, &fields, u->err))
        return u->err->code;
    struct value field = {fields[at], shape->columns[at].type, shape->columns[at].typmod};
    if (update(f, &field, u->step->next, u->value, u->err) ||
        convert(f, &field, field.type, field.typmod, shape->columns[at].domain, u->err))
        return u->err->code;
    fields[at] = field.datum;
    return row_to_record(f, &(struct row){shape->n, shape->columns, fields}, &whole->datum, u->err);
}

static int update_shape_part(const struct update *u)
{
    const struct pl_step *step = u->step;
    uint32_t type = shape_assign_part_type(u->whole->type), n = 0;
    int32_t at[ARRAY_DIMS_MAX] = {0};
    struct value part = {null_of(type), type, -1};
    if (read_subscripts(u->f, &step, at, &n, u->err) || update(u->f, &part, step, u->value, u->err))
        return u->err->code;
    return shape_assign(u->whole->type, &u->whole->datum, at[0], n, &part.datum, &u->f->scratch,
                        u->err);
}

static bool has_slice(const struct pl_step *step)
{
    while (step && step->subscript)
        step = step->next;
    return step && step->is_slice;
}

/* Finishes an assignment with the built-in function `func` that UPDATE uses for it. Its arguments
 * are the whole value, the new part, and those that locate the part. `rest` has the steps that
 * follow the subscripts. */
static int replace_part(const struct update *u, const struct pl_step *rest, uint32_t func,
                        const struct datum place[2])
{
    struct frame *f = u->f;
    uint32_t type = type_key_assignment(u->whole->type) ? TYPE_TEXT : u->whole->type;
    struct value part = {null_of(type), type, u->whole->typmod};
    if (update(f, &part, rest, u->value, u->err))
        return u->err->code;
    const struct func_info *info = func_info(func);
    uint32_t types[] = {u->whole->type, type, info->args[2], info->args[info->n_args - 1]};
    struct func_call call = {
        .info = info, .arg_types = types, .arena = &f->scratch, .task = f->task};
    struct kern_row row = {.call = &call,
                           .arg = {u->whole->datum, part.datum, place[0], place[1]},
                           .n_args = info->n_args,
                           .arena = &f->scratch};
    bool computes = compute_open(f->task);
    int rc = info->row(&row, u->err);
    rc = rc ? rc : compute_check(0, u->err);
    compute_close(f->task, computes);
    if (!rc)
        u->whole->datum = row.out;
    return rc;
}

static int update_slice(const struct update *u)
{
    const struct pl_step *step = u->step;
    struct datum bounds[2];
    int rc = 0;
    for (int is_upper = 1; is_upper >= 0 && !rc; is_upper--) {
        struct array_builder list;
        array_begin(&list, TYPE_INT4);
        for (step = u->step; step && !step->field && !rc; step = step->next) {
            const struct pl_sql *upper = step->is_slice ? step->upper : step->subscript;
            const struct pl_sql *sql = is_upper ? upper : step->lower;
            /* The extreme values stand for omitted bounds. Beside a slice, [n] means [1:n]. */
            struct datum bound = {.kind = PHYS_INT32, .dec_scale = -1};
            bound.u.i32 = is_upper ? INT32_MAX : step->is_slice ? INT32_MIN : 1;
            rc = sql ? evaluate_as(u->f, sql, TYPE_INT4, &bound, u->err) : 0;
            array_add(&list, &bound);
        }
        bounds[is_upper] = array_end(&list, &u->f->scratch);
    }
    return rc ? rc : replace_part(u, step, FN_CAIRN_ARRAY_ASSIGN_SLICE, bounds);
}

/* Appends a subscript of jsonb to `path` as text, and reports whether it was an integer. */
static int add_json_key(struct frame *f, const struct pl_sql *sql, struct array_builder *path,
                        bool *is_number, struct err *err)
{
    struct value key;
    if (evaluate(f, sql, &key, err))
        return err->code;
    *is_number = key.type == TYPE_INT2 || key.type == TYPE_INT4;
    if (!*is_number && type_info(key.type)->category != 'S') {
        err_set(err, ERR_DATATYPE_MISMATCH, "subscript type %s is not supported",
                type_name(key.type, &f->scratch));
        return err_hint(err, "jsonb subscript must be coercible to either integer or text.");
    }
    if (convert(f, &key, TYPE_TEXT, -1, 0, err))
        return err->code;
    array_add(path, &key.datum);
    return 0;
}

static int update_json(const struct update *u)
{
    const struct pl_step *step = u->step;
    struct array_builder path;
    bool starts_as_array = false, is_number = false;
    int rc = 0;
    if (has_slice(step))
        return err_set(u->err, ERR_DATATYPE_MISMATCH, "jsonb subscript does not support slices");
    array_begin(&path, TYPE_TEXT);
    for (; step && step->subscript && !rc; step = step->next) {
        rc = add_json_key(u->f, step->subscript, &path, &is_number, u->err);
        starts_as_array |= step == u->step && is_number;
    }
    struct datum place[] = {array_end(&path, &u->f->scratch),
                            {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = starts_as_array}};
    return rc ? rc : replace_part(u, step, FN_CAIRN_JSONB_ASSIGN, place);
}

static int update_key(const struct update *u)
{
    const struct pl_step *rest = u->step->next;
    struct datum place[2] = {0};
    if (u->step->is_slice || (rest && !rest->field))
        return type_refuse_subscripts(u->whole->type, u->err);
    int rc = evaluate_as(u->f, u->step->subscript, TYPE_TEXT, &place[0], u->err);
    return rc ? rc : replace_part(u, rest, type_key_assignment(u->whole->type), place);
}

static int update_element(const struct update *u)
{
    struct frame *f = u->f;
    struct value *whole = u->whole;
    const struct pl_step *step = u->step;
    uint32_t type = array_element_type(whole->type), n = 0;
    int32_t at[ARRAY_DIMS_MAX];
    if (shape_assign_part_type(whole->type) && !has_slice(step))
        return update_shape_part(u);
    if (shape_assign_part_type(whole->type)) /* As in PostgreSQL, a null value stays null. */
        return whole->datum.null ? 0
                                 : session_unsupported(u->err, "a slice of a fixed-length array");
    if (type_key_assignment(whole->type))
        return update_key(u);
    if (whole->type == TYPE_JSONB)
        return update_json(u);
    if (!type)
        return err_set(u->err, ERR_DATATYPE_MISMATCH,
                       "cannot subscript type %s because it does not support subscripting",
                       type_name(whole->type, &f->scratch));
    if (has_slice(step))
        return update_slice(u);
    if (read_subscripts(f, &step, at, &n, u->err))
        return u->err->code;
    struct value element = {null_of(type), type, whole->typmod};
    if (step && !whole->datum.null)
        (void)array_element(&whole->datum.u.bytes, at, n, &element.datum);
    if (update(f, &element, step, u->value, u->err))
        return u->err->code;
    struct datum old = whole->datum;
    bool computes = compute_open(f->task);
    int rc = array_assign(&old, type, at, n, &element.datum, &f->scratch, &whole->datum, u->err);
    compute_close(f->task, computes);
    return rc;
}

static int update_here(void *arg)
{
    const struct update *u = arg;
    return u->step->field ? update_field(u) : update_element(u);
}

/* Performs an assignment such as a[i] := x or a[i].field := x without copying the other elements.
 */
static int assign_element(struct frame *f, struct slot *slot, const struct pl_step *step,
                          const struct value *value, struct err *err)
{
    uint32_t type = array_element_type(slot->value.type), n;
    int32_t at[ARRAY_DIMS_MAX] = {0};
    struct value element = {null_of(type), type, slot->value.typmod};
    if (read_subscripts(f, &step, at, &n, err))
        return err->code;
    if (step)
        slot_get_element(f, slot, at, n, &element.datum);
    int rc = update(f, &element, step, value, err);
    return rc ? rc : slot_put_element(f, slot, at, n, &element.datum, err);
}

/* ---- targets ---- */

/* Assigns to a variable of a domain over a composite type, or to a part of it. The variable keeps
 * its value if the new row violates the domain. */
static int assign_domain_row(struct frame *f, struct slot *slot, const struct pl_step *step,
                             const struct value *value, struct err *err)
{
    struct value whole = *value;
    if (step && (slot_get(f, slot, &whole, err) || update(f, &whole, step, value, err)))
        return err->code;
    if (convert(f, &whole, slot->value.type, -1, slot->domain, err))
        return err->code;
    return slot_assign(f, slot, &whole, err);
}

static int assign_query_row(struct frame *f, struct slot *slot, const struct row *row,
                            struct err *err)
{
    if (!slot->domain)
        return slot_assign_row(f, slot, row, err);

    struct value whole = {.type = slot->value.type, .typmod = -1};
    struct datum *fields = NULL;
    if (convert_row(f, row, slot->shape, &fields, err) ||
        row_to_record(f, &(struct row){slot->shape->n, slot->shape->columns, fields}, &whole.datum,
                      err) ||
        cast_scalar(f, &whole, slot->domain, -1, err))
        return err->code;
    return slot_assign_row(f, slot, &(struct row){slot->shape->n, slot->shape->columns, fields},
                           err);
}

int target_assign(struct frame *f, const struct pl_target *target, const struct value *value,
                  struct err *err)
{
    const struct pl_var *var = &f->routine->pl.vars[target->var];
    const struct pl_step *step = target->steps;
    struct slot *slot = &f->slots[target->var];
    if (!step && var->not_null && value->datum.null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                       "null value cannot be assigned to variable \"%s\" declared NOT NULL",
                       var->name);
    if (slot->is_row && slot->domain)
        return assign_domain_row(f, slot, step, value, err);
    if (step && step->field && slot->is_row) {
        if (!f->typed_key && slot->value.datum.null)
            stale_row_type_refresh(f, slot);
        int32_t field = shape_field(slot->shape, step->field);
        if (field < 0)
            return refuse_field(f, target->var, step->field, err);
        slot->value.datum.null = false;
        slot = &slot->fields[field];
        step = step->next;
    }
    if (!step)
        return slot_assign(f, slot, value, err);
    if (step->subscript && slot_has_elements(slot) && !has_slice(step))
        return assign_element(f, slot, step, value, err);
    struct value whole;
    int rc = slot_get(f, slot, &whole, err);
    if (!rc)
        rc = update(f, &whole, step, value, err);
    return rc ? rc : slot_assign(f, slot, &whole, err);
}

static int compare_counts(struct frame *f, uint32_t n_values, uint32_t n_targets, struct err *err)
{
    bool fails = f->extra.extra_errors & PLPGSQL_STRICT_MULTI_ASSIGNMENT;
    int rc = 0;
    /* Report once if there are too many values, and once for each target that gets no value. */
    for (uint32_t n = n_values > n_targets ? 1 : n_targets - n_values; n && !rc; n--) {
        err_set(err, ERR_DATATYPE_MISMATCH,
                "number of source and target fields in assignment does not match");
        err_detail(err, "strict_multi_assignment check of %s is active.",
                   fails ? "extra_errors" : "extra_warnings");
        err_hint(err, "Make sure the query returns the exact list of columns.");
        rc = raise_finding(f, PLPGSQL_STRICT_MULTI_ASSIGNMENT, err);
    }
    return rc;
}

static int check_counts(struct frame *f, const struct pl_target *targets, const struct row *row,
                        struct err *err)
{
    const struct slot *slot = &f->slots[targets->var];
    uint32_t n = 0;
    if (!targets->next && !targets->steps && slot->is_row)
        return slot->keeps_shape ? compare_counts(f, row->n, slot->shape->n, err) : 0;
    for (; targets; targets = targets->next)
        n++;
    return compare_counts(f, row->n, n, err);
}

int targets_assign(struct frame *f, const struct pl_target *targets, const struct row *row,
                   struct err *err)
{
    if (extra_is_checked(f, PLPGSQL_STRICT_MULTI_ASSIGNMENT) && row->values &&
        check_counts(f, targets, row, err))
        return err->code;
    if (!targets->next && !targets->steps && f->slots[targets->var].is_row)
        return assign_query_row(f, &f->slots[targets->var], row, err);
    int rc = 0;
    for (uint32_t i = 0; targets && !rc; targets = targets->next, i++) {
        struct value value = {datum_null(PHYS_BYTES), TYPE_TEXT, -1};
        if (i < row->n && row->values)
            value = (struct value){row->values[i], row->columns[i].type, row->columns[i].typmod};
        rc = target_assign(f, targets, &value, err);
    }
    return rc;
}

static bool takes_as_it_is(const struct slot *slot, const struct routine_column *column)
{
    return !slot->is_row && (!slot->domain || slot->domain == column->domain) &&
           slot->value.type == column->type &&
           (slot->value.typmod < 0 || slot->value.typmod == column->typmod);
}

struct slot **targets_in_place(struct frame *f, const struct pl_target *targets,
                               const struct row *row, struct arena *arena)
{
    struct slot **slots = arena_array(arena, struct slot *, row->n + 1);
    struct slot *first = &f->slots[targets->var];
    if (!f->typed_key || (first->is_row && first->domain))
        return NULL;
    if (first->is_row && !targets->next && !targets->steps) {
        if (first->keeps_shape ? first->shape->n != row->n : first->shape != row->shape)
            return NULL;
        for (uint32_t i = 0; i < row->n; i++)
            if (!takes_as_it_is(slots[i] = &first->fields[i], &row->columns[i]))
                return NULL;
        return slots;
    }
    for (uint32_t i = 0; i < row->n; i++, targets = targets->next)
        if (!targets || targets->steps || f->routine->pl.vars[targets->var].not_null ||
            !takes_as_it_is(slots[i] = &f->slots[targets->var], &row->columns[i]))
            return NULL;
    return targets ? NULL : slots;
}

/* ---- values that statements need ---- */

int evaluate_as(struct frame *f, const struct pl_sql *sql, uint32_t type, struct datum *out,
                struct err *err)
{
    struct value value;
    int rc = evaluate(f, sql, &value, err);
    if (!rc && value.type != type)
        rc = cast_scalar(f, &value, type, -1, err);
    if (!rc)
        *out = value.datum;
    return rc;
}

int evaluate_text(struct frame *f, const struct pl_sql *sql, const char **out, struct err *err)
{
    struct value value;
    struct buf text = {.task = f->task};
    int rc = evaluate(f, sql, &value, err);
    *out = NULL;
    if (rc || value.datum.null)
        return rc;
    bool computes = compute_open(f->task);
    rc = type_out(&f->host.host.env, value.type, &value.datum, &text, err);
    compute_close(f->task, computes);
    if (!rc)
        *out = arena_strndup(&f->scratch, buf_text(&text), text.len);
    buf_done(&text);
    return rc;
}
