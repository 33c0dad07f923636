/* jsonb kernels that look into a value. Those that make a new one are in kern_jsonb_edit.c. */
#include <stdlib.h>

#include "base/sort.h"
#include "types/func/json/kern_json.h"
#include "types/type/scalar/input_rules.h"

/* ---- comparing ----------------------------------------------------------------------------- */

/* What an operator answers when a is less, equal, greater. */
static int compare_rows(struct func_call *call, bool less, bool equal, bool greater)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int cmp = jsonb_compare(arg_jsonb(call, 0, row), arg_jsonb(call, 1, row));
        out_bool(call, row, cmp < 0 ? less : cmp == 0 ? equal : greater);
    }
    return 0;
}

KERNEL(jsonb_eq)
{
    return compare_rows(call, false, true, false);
}
KERNEL(jsonb_ne)
{
    return compare_rows(call, true, false, true);
}
KERNEL(jsonb_lt)
{
    return compare_rows(call, true, false, false);
}
KERNEL(jsonb_le)
{
    return compare_rows(call, true, true, false);
}
KERNEL(jsonb_gt)
{
    return compare_rows(call, false, false, true);
}
KERNEL(jsonb_ge)
{
    return compare_rows(call, false, true, true);
}

KERNEL(jsonb_cmp)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int cmp = jsonb_compare(arg_jsonb(call, 0, row), arg_jsonb(call, 1, row));
        out_i32(call, row, (cmp > 0) - (cmp < 0));
    }
    return 0;
}

static int contain_rows(struct func_call *call, uint32_t outer, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        bool yes;
        int rc =
            jsonb_contains(arg_jsonb(call, outer, row), arg_jsonb(call, 1 - outer, row), &yes, err);
        if (rc)
            return fail_row(call, i, rc);
        out_bool(call, row, yes);
    }
    return 0;
}

KERNEL(jsonb_contains)
{
    return contain_rows(call, 0, err);
}
KERNEL(jsonb_contained)
{
    return contain_rows(call, 1, err);
}

/* ---- is it there? -------------------------------------------------------------------------- */

/* A member's name, or a string among an array's items; a string alone is an array of itself. */
static bool has_text(struct jsonb v, const struct bytes_view *text)
{
    uint32_t at;
    if (jsonb_kind(v) == JSON_OBJECT)
        return jsonb_find(v, view_data(text), text->len, &at);
    uint32_t n = jsonb_is_scalar(v) ? 1 : jsonb_count(v);
    for (uint32_t i = 0; i < n; i++) {
        struct jsonb item = jsonb_is_scalar(v) ? v : jsonb_item(v, i);
        if (jsonb_kind(item) == JSON_STRING && item.len - 1 == text->len &&
            memcmp(item.at + 1, view_data(text), text->len) == 0)
            return true;
    }
    return false;
}

KERNEL(jsonb_exists)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        out_bool(call, row, has_text(arg_jsonb(call, 0, row), arg_bytes(call, 1, row)));
    }
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return view_compare(a, b);
}

static int order_names(const void *a, const void *b, void *ctx)
{
    return compute_over(1) ? 0 : view_compare(a, b);
}

uint32_t json_sort_names(struct array names, struct arena *arena, struct bytes_view **out)
{
    struct bytes_view *sorted = arena_alloc(arena, ((size_t)names.n + 1) * sizeof *sorted);
    struct datum name;
    uint32_t all = 0, n = 0;
    while (array_next(&names, &name))
        if (!name.null)
            sorted[all++] = name.u.bytes;
    sort_stable(sorted, all, sizeof *sorted, order_names, NULL, compute_over);
    for (uint32_t i = 0; i < all; i++) {
        compute_tick(1);
        if (n == 0 || view_compare(&sorted[n - 1], &sorted[i]) != 0)
            sorted[n++] = sorted[i];
    }
    *out = sorted;
    return n;
}

const struct bytes_view *json_find_name(const struct bytes_view *sorted, uint32_t n,
                                        const void *text, uint32_t len)
{
    struct bytes_view name = view_of(text, len);
    return n ? bsearch(&name, sorted, n, sizeof name, compare_names) : NULL;
}

/* Are any, or all, of the names among an array's strings? */
static bool has_names(struct jsonb v, struct array names, bool all, struct arena *arena)
{
    struct bytes_view *sorted;
    uint32_t n = json_sort_names(names, arena, &sorted), missing = n;
    bool *seen = arena_array(arena, bool, (size_t)n + 1);
    for (uint32_t i = 0; missing && i < jsonb_count(v) && !compute_over(1); i++) {
        struct jsonb item = jsonb_item(v, i);
        const struct bytes_view *name = jsonb_kind(item) == JSON_STRING
                                            ? json_find_name(sorted, n, item.at + 1, item.len - 1)
                                            : NULL;
        if (!name || seen[name - sorted])
            continue;
        if (!all)
            return true;
        seen[name - sorted] = true;
        missing--;
    }
    return all && missing == 0;
}

/* Nulls among the names are passed over. */
static int exist_rows(struct func_call *call, bool all)
{
    struct arena arena;
    arena_init(&arena, call->arena->account);
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct jsonb v = arg_jsonb(call, 0, row);
        struct array names;
        struct datum name;
        bool yes = all, ok = array_open(arg_bytes(call, 1, row), &names);
        if (ok && jsonb_kind(v) == JSON_ARRAY && names.n > 1) {
            yes = has_names(v, names, all, &arena);
            arena_reset(&arena);
        } else {
            while (ok && yes == all && array_next(&names, &name))
                if (!name.null)
                    yes = has_text(v, &name.u.bytes);
        }
        out_bool(call, row, yes);
    }
    arena_done(&arena);
    return 0;
}

KERNEL(jsonb_exists_any)
{
    return exist_rows(call, false);
}
KERNEL(jsonb_exists_all)
{
    return exist_rows(call, true);
}

/* ---- parts --------------------------------------------------------------------------------- */

/* Writes a part: as jsonb, or as text, where JSON's null is SQL's. */
static int out_part(struct func_call *call, uint32_t i, bool found, struct jsonb part, bool as_text,
                    struct err *err)
{
    uint32_t row = call_row(call, i);
    int rc = 0;
    if (!found || (as_text && jsonb_kind(part) == JSON_NULL)) {
        out_null(call, row);
    } else if (as_text) {
        struct buf text = compute_buf();
        rc = jsonb_put_text(part, &text, err);
        if (rc == 0)
            out_bytes(call, row, text.data, text.len);
        buf_done(&text);
    } else {
        out_bytes(call, row, part.at, part.len);
    }
    return rc ? fail_row(call, i, rc) : 0;
}

static int field_rows(struct func_call *call, bool as_text, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i), at = 0;
        struct jsonb v = arg_jsonb(call, 0, row);
        const struct bytes_view *name = arg_bytes(call, 1, row);
        bool found = jsonb_kind(v) == JSON_OBJECT && jsonb_find(v, view_data(name), name->len, &at);
        int rc = out_part(call, i, found, found ? jsonb_item(v, at) : v, as_text, err);
        if (rc)
            return rc;
    }
    return 0;
}

KERNEL(jsonb_object_field)
{
    return field_rows(call, false, err);
}
KERNEL(jsonb_object_field_text)
{
    return field_rows(call, true, err);
}

/* Negative ones count from the end. */
static bool find_item(struct jsonb v, int64_t index, struct jsonb *out)
{
    uint32_t n = jsonb_is_scalar(v) ? 1 : jsonb_count(v);
    if (index < 0)
        index += n;
    if (jsonb_kind(v) == JSON_OBJECT || index < 0 || index >= n)
        return false;
    *out = jsonb_is_scalar(v) ? v : jsonb_item(v, (uint32_t)index);
    return true;
}

static int element_rows(struct func_call *call, bool as_text, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct jsonb part = {0};
        bool found = find_item(arg_jsonb(call, 0, row), arg_i32(call, 1, row), &part);
        int rc = out_part(call, i, found, part, as_text, err);
        if (rc)
            return rc;
    }
    return 0;
}

KERNEL(jsonb_array_element)
{
    return element_rows(call, false, err);
}
KERNEL(jsonb_array_element_text)
{
    return element_rows(call, true, err);
}

/* Follows a path of names and numbers; false: it leads nowhere, or holds a null. */
static bool follow_path(struct jsonb v, struct array path, struct jsonb *out)
{
    struct datum step;
    uint32_t at;
    int32_t index;
    while (array_next(&path, &step)) {
        if (step.null || jsonb_is_scalar(v))
            return false;
        if (jsonb_kind(v) == JSON_OBJECT) {
            if (!jsonb_find(v, view_data(&step.u.bytes), step.u.bytes.len, &at))
                return false;
            v = jsonb_item(v, at);
        } else if (!json_path_index(&step.u.bytes, &index) || !find_item(v, index, &v)) {
            return false;
        }
    }
    *out = v;
    return true;
}

static int path_rows(struct func_call *call, bool as_text, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct array path;
        struct jsonb part = {0};
        if (!array_open(arg_bytes(call, 1, row), &path))
            return fail_row(call, i, err_set(err, ERR_DATA_CORRUPTED, "malformed array"));
        bool found = follow_path(arg_jsonb(call, 0, row), path, &part);
        int rc = out_part(call, i, found, part, as_text, err);
        if (rc)
            return rc;
    }
    return 0;
}

KERNEL(jsonb_extract_path)
{
    return path_rows(call, false, err);
}
KERNEL(jsonb_extract_path_text)
{
    return path_rows(call, true, err);
}

KERNEL(jsonb_array_length)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct jsonb v = arg_jsonb(call, 0, row);
        if (jsonb_kind(v) != JSON_ARRAY)
            return fail_row(call, i,
                            err_set(err, ERR_INVALID_PARAMETER_VALUE,
                                    "cannot get array length of a %s",
                                    jsonb_is_scalar(v) ? "scalar" : "non-array"));
        out_i32(call, row, (int32_t)jsonb_count(v));
    }
    return 0;
}

KERNEL(jsonb_typeof)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        out_text(call, row, json_event_name(jsonb_kind(arg_jsonb(call, 0, row))));
    }
    return 0;
}

static int write_pretty(struct func_call *call, uint32_t row, struct buf *text, struct err *err)
{
    return jsonb_out(arg_jsonb(call, 0, row), true, text, err);
}

KERNEL(jsonb_pretty)
{
    return kern_write_texts(call, write_pretty, err);
}

/* ---- casts --------------------------------------------------------------------------------- */

static int cannot_cast(struct func_call *call, uint32_t i, struct jsonb v, const char *type,
                       struct err *err)
{
    enum json_event kind = jsonb_kind(v);
    return fail_row(call, i,
                    err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot cast jsonb %s to type %s",
                            kind == JSON_NUMBER ? "numeric" : json_event_name(kind), type));
}

KERNEL(jsonb_bool)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct jsonb v = arg_jsonb(call, 0, row);
        enum json_event kind = jsonb_kind(v);
        if (kind == JSON_NULL && input_rules_accept_new_forms(call->env))
            out_null(call, row);
        else if (kind != JSON_TRUE && kind != JSON_FALSE)
            return cannot_cast(call, i, v, "boolean", err);
        out_bool(call, row, kind == JSON_TRUE);
    }
    return 0;
}

/* The numbers as a vector of numeric, up to the first row that is none; the rest is what numeric's
 * own cast does. */
static int number_rows(struct func_call *call, func_kernel cast, const char *type, struct err *err)
{
    struct vec numbers;
    vec_alloc(&numbers, PHYS_BYTES, call->args[0].n ? call->args[0].n : 1, call->arena);
    numbers.form = call->args[0].form;
    uint32_t good = 0;
    for (; good < call->n; good++) {
        uint32_t row = call_row(call, good);
        struct jsonb v = arg_jsonb(call, 0, row);
        if (jsonb_kind(v) == JSON_NULL && input_rules_accept_new_forms(call->env)) {
            /* The cast gets a zero, whose result is hidden. */
            struct datum zero = {.kind = PHYS_INT64, .dec_scale = 0};
            struct jsonb_value number = jsonb_value_number(&zero, call->arena);
            v = (struct jsonb){number.at, number.len};
            out_null(call, row);
        }
        if (jsonb_kind(v) != JSON_NUMBER)
            break;
        ((struct bytes_view *)numbers.data)[arg_at(&numbers, row)] =
            view_copy(call->arena, v.at + 1, v.len - 1);
    }
    if (cast) {
        struct func_call inner = *call;
        inner.args = &numbers;
        inner.n = good;
        int rc = cast(&inner, err);
        if (rc)
            return fail_row(call, inner.failed, rc);
    } else {
        for (uint32_t i = 0; i < good; i++) {
            uint32_t row = call_row(call, i);
            out_view(call, row, ((const struct bytes_view *)numbers.data)[arg_at(&numbers, row)]);
        }
    }
    if (good < call->n)
        return cannot_cast(call, good, arg_jsonb(call, 0, call_row(call, good)), type, err);
    return 0;
}

KERNEL(jsonb_numeric)
{
    return number_rows(call, NULL, "numeric", err);
}
KERNEL(jsonb_int2)
{
    return number_rows(call, kernel_numeric_int2, "smallint", err);
}
KERNEL(jsonb_int4)
{
    return number_rows(call, kernel_numeric_int4, "integer", err);
}
KERNEL(jsonb_int8)
{
    return number_rows(call, kernel_numeric_int8, "bigint", err);
}
KERNEL(jsonb_float4)
{
    return number_rows(call, kernel_numeric_float4, "real", err);
}
KERNEL(jsonb_float8)
{
    return number_rows(call, kernel_numeric_float8, "double precision", err);
}
