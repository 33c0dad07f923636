/* Subscripted assignment: a[i] = x, a[i:j] = b and j['key'] = v. Each function returns the whole
 * updated value. */
#include "types/func/json/kern_json.h"
#include "types/func/kern.h"
#include "types/func/kern_row.h"
#include "types/type/shape_assign.h"

/* ---- arrays ---- */

/* Inclusive subscript bounds for each dimension. In a slice, INT32_MIN and INT32_MAX represent
 * omitted bounds. */
struct box {
    uint32_t n_dims;
    int64_t from[ARRAY_DIMS_MAX], to[ARRAY_DIMS_MAX];
};

static int refuse_subscripts(const char *why, struct err *err)
{
    return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "%s", why);
}

static int read_bounds(const struct datum *list, int64_t *bounds, uint32_t *n, struct err *err)
{
    struct array a;
    struct datum d;
    if (list->null || !array_open(&list->u.bytes, &a) || !a.n || a.n > ARRAY_DIMS_MAX)
        return refuse_subscripts("wrong number of array subscripts", err);
    for (*n = 0; *n < a.n && array_next(&a, &d); bounds[(*n)++] = d.u.i32)
        if (d.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "array subscript in assignment must not be null");
    return 0;
}

/* Fills in the omitted bounds and dimensions of slice `part` from the existing array. */
static int complete_slice(const struct array *old, struct box *part, struct err *err)
{
    for (uint32_t k = 0; k < part->n_dims || k < old->n_dims; k++) {
        bool no_from = k >= part->n_dims || part->from[k] == INT32_MIN;
        bool no_to = k >= part->n_dims || part->to[k] == INT32_MAX;
        if ((no_from || no_to) && !old->n_dims) {
            refuse_subscripts("array slice subscript must provide both boundaries", err);
            return err_detail(err, "When assigning to a slice of an empty array value, slice "
                                   "boundaries must be fully specified.");
        }
        part->from[k] = no_from ? old->lower[k] : part->from[k];
        part->to[k] = no_to ? (int64_t)old->lower[k] + old->dims[k] - 1 : part->to[k];
        if (part->from[k] > part->to[k])
            return refuse_subscripts("upper bound cannot be less than lower bound", err);
    }
    if (part->n_dims < old->n_dims)
        part->n_dims = old->n_dims;
    return 0;
}

/* Returns the number of elements within the bounds. Counting stops once it exceeds
 * ARRAY_ELEMENTS_MAX, so a larger result is not exact. */
static int64_t count_box(const struct box *box)
{
    int64_t n = 1;
    for (uint32_t k = 0; k < box->n_dims && n <= ARRAY_ELEMENTS_MAX; k++)
        n *= box->to[k] - box->from[k] + 1;
    return n;
}

/* Computes the bounds of the array after an assignment to `part`. Only a one-dimensional array can
 * grow to include the assigned elements. */
static int find_whole(const struct array *old, const struct box *part, struct box *whole,
                      struct err *err)
{
    *whole = *part;
    if (old->n_dims && old->n_dims != part->n_dims)
        return refuse_subscripts("wrong number of array subscripts", err);
    for (uint32_t k = 0; k < old->n_dims; k++) {
        int64_t from = old->lower[k], to = from + old->dims[k] - 1;
        if (old->n_dims > 1 && (part->from[k] < from || part->to[k] > to))
            return refuse_subscripts("array subscript out of range", err);
        whole->from[k] = from < part->from[k] ? from : part->from[k];
        whole->to[k] = to > part->to[k] ? to : part->to[k];
    }
    if (count_box(whole) > ARRAY_ELEMENTS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "array size exceeds the maximum allowed (%d)", ARRAY_ELEMENTS_MAX);
    for (uint32_t k = 0; k < whole->n_dims; k++)
        if (whole->to[k] == INT32_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "array lower bound is too large: %lld",
                           (long long)whole->from[k]);
    return 0;
}

/* Sets the result to a copy of `old` in which the elements within `part` are replaced by `one`, or
 * by the elements of `source`. */
static int give_changed(struct kern_row *r, struct array *old, const struct box *part,
                        const struct datum *one, struct array *source, struct err *err)
{
    struct box whole;
    struct array_builder b;
    int32_t dims[ARRAY_DIMS_MAX], lower[ARRAY_DIMS_MAX];
    int64_t at[ARRAY_DIMS_MAX] = {0};
    int rc = find_whole(old, part, &whole, err);
    if (rc)
        return rc;
    for (uint32_t k = 0; k < whole.n_dims; k++) {
        at[k] = lower[k] = (int32_t)whole.from[k];
        dims[k] = (int32_t)(whole.to[k] - whole.from[k] + 1);
    }
    array_begin(&b, array_element_type(r->call->arg_types[0]));
    array_shape(&b, whole.n_dims, dims, lower);
    for (int64_t left = count_box(&whole); left > 0 && !rc; left--) {
        struct datum item = datum_null(PHYS_BYTES);
        bool inside = true;
        for (uint32_t k = 0; k < whole.n_dims; k++)
            inside &= at[k] >= part->from[k] && at[k] <= part->to[k];
        if (old->n_dims && at[0] >= old->lower[0])
            (void)array_next(old, &item);
        if (inside && !(source && array_next(source, &item)) && one)
            item = *one;
        rc = kern_room(r->call, &b.bytes,
                       item.kind == PHYS_BYTES && !item.null ? item.u.bytes.len : 20, err);
        if (!rc)
            array_add(&b, &item);
        for (uint32_t k = whole.n_dims; k-- > 0 && ++at[k] > whole.to[k];)
            at[k] = whole.from[k];
    }
    return give_array(r, &b, rc);
}

/* Opens the array in argument `arg`. A NULL argument is treated as an empty array. */
static int open_old(const struct kern_row *r, uint32_t arg, struct array *out, struct err *err)
{
    *out = (struct array){0};
    if (r->arg[arg].null || array_open(&r->arg[arg].u.bytes, out))
        return 0;
    return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
}

/* Assigns to one array element. The arguments are the array, the new element and the subscripts. */
ROW_KERNEL(cairn_array_assign)
{
    struct array old;
    struct box part = {0};
    uint32_t type = r->call->arg_types[0];
    if (shape_assign_part_type(type)) {
        if (read_bounds(&r->arg[2], part.from, &part.n_dims, err))
            return err->code;
        r->out = r->arg[0];
        return shape_assign(type, &r->out, part.from[0], part.n_dims, &r->arg[1], r->arena, err);
    }
    int rc = open_old(r, 0, &old, err);
    if (!rc)
        rc = read_bounds(&r->arg[2], part.from, &part.n_dims, err);
    memcpy(part.to, part.from, sizeof part.to);
    return rc ? rc : give_changed(r, &old, &part, &r->arg[1], NULL, err);
}

/* Assigns to an array slice. The arguments are the array, the new elements, the lower bounds and
 * the upper bounds. */
ROW_KERNEL(cairn_array_assign_slice)
{
    struct array old, source;
    struct box part = {0};
    uint32_t n_upper = 0;
    int rc = open_old(r, 0, &old, err);
    if (!rc)
        rc = open_old(r, 1, &source, err);
    if (!rc)
        rc = read_bounds(&r->arg[2], part.from, &part.n_dims, err);
    if (!rc)
        rc = read_bounds(&r->arg[3], part.to, &n_upper, err);
    if (rc || r->arg[1].null)
        return rc ? rc : give(r, r->arg[0]);
    if (n_upper != part.n_dims || (old.n_dims && old.n_dims < part.n_dims))
        return refuse_subscripts("wrong number of array subscripts", err);
    rc = complete_slice(&old, &part, err);
    if (!rc && count_box(&part) > source.n && count_box(&part) <= ARRAY_ELEMENTS_MAX)
        rc = refuse_subscripts("source array too small", err);
    return rc ? rc : give_changed(r, &old, &part, NULL, &source, err);
}

/* ---- jsonb ---- */

/* One level of the subscript path: a jsonb container and the position in it that the subscript
 * selects. */
struct path_level {
    struct jsonb v; /* The container. v.at is NULL if it must be created. */
    bool is_array, found;
    uint32_t at;
    struct jsonb key;
};

static int refuse_scalar(struct err *err)
{
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot replace existing key");
    return err_detail(err, "The path assumes key is a composite object, but it is a scalar value.");
}

static int resolve_subscript(struct path_level *s, const struct bytes_view *step, uint32_t level,
                             struct err *err)
{
    int32_t index;
    bool is_number = json_path_index(step, &index);
    if (s->v.at && jsonb_is_scalar(s->v))
        return refuse_scalar(err);
    if (s->v.at)
        s->is_array = jsonb_kind(s->v) == JSON_ARRAY;
    else if (level)
        s->is_array = is_number;
    if (!s->is_array) {
        s->found = s->v.at && jsonb_find(s->v, s->key.at, s->key.len, &s->at);
        return 0;
    }
    if (!is_number)
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                       "path element at position %u is not an integer: \"%.*s\"", level + 1,
                       err_shown(step->len), view_data(step));
    int64_t n = s->v.at ? jsonb_count(s->v) : 0, at = index < 0 ? index + n : index;
    if (at < 0 && s->v.at)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "path element at position %u is out of range: %d", level + 1, index);
    s->at = at < 0 ? 0 : (uint32_t)at;
    s->found = s->at < n;
    return 0;
}

/* Stores *value at the selected position of container `s`, and replaces *value with the updated
 * container. An array is padded with JSON nulls up to that position. */
static int wrap_value(struct kern_row *r, const struct path_level *s,
                      const struct jsonb_value *null, struct jsonb_value *value, struct err *err)
{
    uint32_t had = s->v.at ? jsonb_count(s->v) : 0, width = s->is_array ? 1 : 2;
    uint32_t n = s->found ? had : s->is_array ? s->at + 1 : had + 1;
    struct jsonb_value *items = arena_try_alloc(r->arena, (size_t)n * width * sizeof *items);
    if (!items)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    for (uint32_t i = 0; i < n; i++) {
        uint32_t old = i - (!s->found && i > s->at);
        if (compute_byte(i))
            return compute_check(0, err);
        if (!s->is_array)
            items[2 * i] = jsonb_value_key(i == s->at ? s->key : jsonb_key(s->v, old));
        items[width * i + width - 1] = i == s->at  ? *value
                                       : old < had ? jsonb_value_of(jsonb_item(s->v, old))
                                                   : *null;
    }
    struct jsonb_value whole;
    int rc = jsonb_value_container(s->is_array ? JSON_ARRAY : JSON_OBJECT, items, n, &whole, err);
    if (!rc)
        *value = whole;
    return rc;
}

/* Assigns to a jsonb subscript. The arguments are the jsonb value, the new value, the subscript
 * path, and whether a NULL jsonb value starts out as an array rather than an object. */
ROW_KERNEL(cairn_jsonb_assign)
{
    struct array path;
    struct datum step, null;
    int rc = open_old(r, 2, &path, err);
    if (!rc)
        rc = jsonb_in("null", 4, r->arena, &null, err);
    if (rc)
        return rc;
    struct path_level *levels = arena_try_alloc(r->arena, ((size_t)path.n + 1) * sizeof *levels);
    struct jsonb v = r->arg[0].null ? (struct jsonb){0} : jsonb_of(&r->arg[0].u.bytes);
    uint32_t n = 0;
    if (!levels)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    for (; !rc && n < path.n && array_next(&path, &step); n++) {
        if (step.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "jsonb subscript in assignment must not be null");
        const struct bytes_view *key = &step.u.bytes;
        levels[n] = (struct path_level){
            .v = v,
            .is_array = !r->arg[3].null && r->arg[3].u.b,
            .key = {(uint8_t *)arena_strndup(r->arena, (const char *)view_data(key), key->len),
                    key->len}};
        rc = resolve_subscript(&levels[n], key, n, err);
        v = !rc && levels[n].found ? jsonb_item(v, levels[n].at) : (struct jsonb){0};
    }
    struct jsonb_value none = jsonb_value_of(jsonb_of(&null.u.bytes));
    struct jsonb_value value = r->arg[1].null ? none : jsonb_value_of(jsonb_of(&r->arg[1].u.bytes));
    while (!rc && n)
        rc = wrap_value(r, &levels[--n], &none, &value, err);
    return rc ? rc : give(r, jsonb_write(&value, r->arena));
}
