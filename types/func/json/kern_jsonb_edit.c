/* jsonb kernels that make a new value of an old one: its parts are taken over as they are. */
#include <ctype.h>
#include <stdlib.h>

#include "types/func/json/kern_json.h"

/* The items of a container (of a scalar: itself) as parts of a new one, with room for `more`. */
static struct jsonb_value *take_items(struct jsonb v, uint32_t more, struct arena *arena,
                                      uint32_t *n)
{
    bool object = jsonb_kind(v) == JSON_OBJECT;
    *n = jsonb_is_scalar(v) ? 1 : jsonb_count(v);
    struct jsonb_value *items =
        arena_alloc(arena, (((size_t)*n + more) * (object ? 2 : 1) + 1) * sizeof *items);
    for (uint32_t i = 0; i < *n; i++) {
        compute_byte(i);
        if (object) {
            items[2 * i] = jsonb_value_key(jsonb_key(v, i));
            items[2 * i + 1] = jsonb_value_of(jsonb_item(v, i));
        } else {
            items[i] = jsonb_value_of(jsonb_is_scalar(v) ? v : jsonb_item(v, i));
        }
    }
    return items;
}

static int finish(struct func_call *call, uint32_t row, enum json_event kind,
                  struct jsonb_value *items, uint32_t n, struct err *err)
{
    struct jsonb_value v;
    int rc = jsonb_value_container(kind, items, n, &v, err);
    if (rc == 0)
        out_view(call, row, jsonb_write(&v, call->arena).u.bytes);
    return rc;
}

/* A kernel's loop: one row after the other, each with an arena of its own. */
typedef int edit_row(struct func_call *call, uint32_t row, struct arena *arena, struct err *err);

static int edit_rows(struct func_call *call, edit_row *edit, struct err *err)
{
    struct arena arena;
    arena_init(&arena, call->arena->account);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < call->n; i++) {
        rc = edit(call, call_row(call, i), &arena, err);
        if (rc)
            call->failed = i;
        arena_reset(&arena);
    }
    arena_done(&arena);
    return rc;
}

static int keep(struct func_call *call, uint32_t row, struct jsonb v)
{
    out_bytes(call, row, v.at, v.len);
    return 0;
}

/* ---- || ------------------------------------------------------------------------------------ */

/* Members of both, in order; those of b count where both have one. */
static int merge_objects(struct func_call *call, uint32_t row, struct jsonb a, struct jsonb b,
                         struct arena *arena, struct err *err)
{
    struct jsonb_builder out;
    jsonb_build(&out, arena);
    jsonb_build_begin(&out, JSON_OBJECT);
    for (int side = 0; side < 2; side++) {
        uint32_t n;
        struct jsonb_value *items = take_items(side ? b : a, 0, arena, &n);
        for (uint32_t i = 0; i < 2 * n && !compute_over(1); i += 2) {
            jsonb_build_add(&out, &items[i]);
            jsonb_build_add(&out, &items[i + 1]);
        }
    }
    int rc = jsonb_build_end(&out, err);
    if (rc) {
        jsonb_build_abandon(&out);
        return rc;
    }
    struct datum d = jsonb_build_done(&out);
    out_bytes(call, row, view_data(&d.u.bytes), d.u.bytes.len);
    return 0;
}

static int concat_row(struct func_call *call, uint32_t row, struct arena *arena, struct err *err)
{
    struct jsonb a = arg_jsonb(call, 0, row), b = arg_jsonb(call, 1, row);
    bool a_object = jsonb_kind(a) == JSON_OBJECT, b_object = jsonb_kind(b) == JSON_OBJECT;
    if (a_object && b_object)
        return merge_objects(call, row, a, b, arena, err);
    /* An object beside an array or a scalar is one more item. */
    struct jsonb_value *items[2], whole[2] = {jsonb_value_of(a), jsonb_value_of(b)};
    uint32_t n[2] = {1, 1};
    items[0] = a_object ? &whole[0] : take_items(a, 0, arena, &n[0]);
    items[1] = b_object ? &whole[1] : take_items(b, 0, arena, &n[1]);
    struct jsonb_value *all = arena_alloc(arena, ((size_t)n[0] + n[1] + 1) * sizeof *all);
    compute_copy(all, items[0], n[0] * sizeof *all);
    compute_copy(all + n[0], items[1], n[1] * sizeof *all);
    return finish(call, row, JSON_ARRAY, all, n[0] + n[1], err);
}

KERNEL(jsonb_concat)
{
    return edit_rows(call, concat_row, err);
}

/* ---- - ------------------------------------------------------------------------------------- */

static int refuse_scalar(struct jsonb v, const char *what, struct err *err)
{
    return jsonb_is_scalar(v) ? err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot %s scalar", what)
                              : 0;
}

static bool is_named(const struct jsonb_value *item, const struct bytes_view *names, uint32_t n)
{
    uint32_t skip = item->kind == JSON_STRING;
    return (item->kind == JSON_KEY || item->kind == JSON_STRING) &&
           json_find_name(names, n, item->at + skip, item->len - skip);
}

/* Members of these names (in order), or strings of an array, are left out. */
static int delete_names(struct func_call *call, uint32_t row, const struct bytes_view *names,
                        uint32_t n_names, struct arena *arena, struct err *err)
{
    struct jsonb v = arg_jsonb(call, 0, row);
    int rc = refuse_scalar(v, "delete from", err);
    if (rc)
        return rc;
    uint32_t n, kept = 0, step = jsonb_kind(v) == JSON_OBJECT ? 2 : 1;
    struct jsonb_value *items = take_items(v, 0, arena, &n);
    for (uint32_t i = 0; i < n * step && !compute_over(1); i += step) {
        if (is_named(&items[i], names, n_names))
            continue;
        memmove(&items[kept], &items[i], step * sizeof *items);
        kept += step;
    }
    return finish(call, row, jsonb_kind(v), items, kept / step, err);
}

static int open_path(struct func_call *call, uint32_t row, struct array *path, struct err *err)
{
    if (!array_open(arg_bytes(call, 1, row), path))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    if (path->n_dims > 1)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
    return 0;
}

static int delete_array_row(struct func_call *call, uint32_t row, struct arena *arena,
                            struct err *err)
{
    struct array names;
    int rc = open_path(call, row, &names, err);
    if (rc)
        return rc;
    struct bytes_view *sorted;
    uint32_t n = json_sort_names(names, arena, &sorted);
    return delete_names(call, row, sorted, n, arena, err);
}

static int delete_row(struct func_call *call, uint32_t row, struct arena *arena, struct err *err)
{
    return delete_names(call, row, arg_bytes(call, 1, row), 1, arena, err);
}

static int delete_index_row(struct func_call *call, uint32_t row, struct arena *arena,
                            struct err *err)
{
    struct jsonb v = arg_jsonb(call, 0, row);
    int rc = refuse_scalar(v, "delete from", err);
    if (rc)
        return rc;
    if (jsonb_kind(v) == JSON_OBJECT)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "cannot delete from object using integer index");
    uint32_t n;
    int64_t at = arg_i32(call, 1, row);
    struct jsonb_value *items = take_items(v, 0, arena, &n);
    at += at < 0 ? n : 0;
    if (at < 0 || at >= n)
        return keep(call, row, v);
    for (uint32_t i = (uint32_t)at; i + 1 < n; i++) {
        items[i] = items[i + 1];
        compute_byte(i);
    }
    return finish(call, row, JSON_ARRAY, items, n - 1, err);
}

KERNEL(jsonb_delete)
{
    return edit_rows(call, delete_row, err);
}
KERNEL(jsonb_delete_array)
{
    return edit_rows(call, delete_array_row, err);
}
KERNEL(jsonb_delete_idx)
{
    return edit_rows(call, delete_index_row, err);
}

/* ---- at a path ----------------------------------------------------------------------------- */

enum action { SET, SET_OR_CREATE, INSERT_BEFORE, INSERT_AFTER, DELETE };

/* One container on the way, and the place in it the way goes on from. */
struct stop {
    struct jsonb v;
    uint32_t at;
    bool found;
};

struct change {
    enum action action;
    struct jsonb value;
    struct jsonb key; /* last step of the path */
    struct stop *stops;
    uint32_t n;
};

bool json_path_index(const struct bytes_view *text, int32_t *out)
{
    const uint8_t *at = view_data(text), *end = at + text->len;
    while (at < end && isspace(*at))
        at++;
    bool is_negative = at < end && *at == '-';
    at += is_negative || (at < end && *at == '+');
    const uint8_t *digits = at;
    int64_t v = 0;
    for (; at < end && isdigit(*at) && v <= INT32_MAX; at++)
        v = 10 * v + (*at - '0');
    v = is_negative ? -v : v;
    *out = (int32_t)v;
    return at != digits && at == end && v == *out;
}

static int find_stop(struct stop *s, const struct datum *step, uint32_t level, struct err *err)
{
    if (step->null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "path element at position %u is null",
                       level + 1);
    if (jsonb_kind(s->v) == JSON_OBJECT) {
        s->found = jsonb_find(s->v, view_data(&step->u.bytes), step->u.bytes.len, &s->at);
        return 0;
    }
    int32_t index;
    if (!json_path_index(&step->u.bytes, &index))
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                       "path element at position %u is not an integer: \"%.*s\"", level + 1,
                       err_shown(step->u.bytes.len), view_data(&step->u.bytes));
    int64_t n = jsonb_count(s->v), at = index < 0 ? index + n : index;
    s->found = at >= 0 && at < n;
    s->at = (uint32_t)(at < 0 ? 0 : at > n ? n : at);
    return 0;
}

/* Goes down the path. c->n 0: it ends before its last step, nothing changes. */
static int find_stops(struct jsonb v, struct array path, struct change *c, struct arena *arena,
                      struct err *err)
{
    struct datum step;
    uint32_t n = path.n;
    c->stops = arena_array(arena, struct stop, n + 1);
    c->n = 0;
    for (uint32_t i = 0; i < n && array_next(&path, &step); i++) {
        struct stop *s = &c->stops[i];
        s->v = v;
        if (jsonb_is_scalar(v) && !step.null)
            return 0;
        int rc = find_stop(s, &step, i, err);
        if (rc)
            return rc;
        if (i + 1 < n && !s->found)
            return 0;
        if (s->found)
            v = jsonb_item(s->v, s->at);
        c->key = (struct jsonb){
            .at =
                step.null ? NULL : arena_memdup(arena, view_data(&step.u.bytes), step.u.bytes.len),
            .len = step.u.bytes.len};
    }
    c->n = n;
    return 0;
}

/* The last container with the change made. */
static int change_object(const struct change *c, const struct stop *s, struct jsonb_value *items,
                         uint32_t *n, struct err *err)
{
    struct jsonb_value *at = &items[2 * s->at], value = jsonb_value_of(c->value);
    size_t behind = 2 * (size_t)(*n - s->at) * sizeof *items;
    if (s->found && (c->action == INSERT_BEFORE || c->action == INSERT_AFTER)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot replace existing key");
        return err_hint(err, "Try using the function jsonb_set to replace key value.");
    }
    if (s->found && c->action == DELETE) {
        memmove(at, at + 2, behind - 2 * sizeof *items);
        (*n)--;
    } else if (s->found) {
        at[1] = value;
    } else if (c->action != SET && c->action != DELETE) {
        memmove(at + 2, at, behind);
        at[0] = jsonb_value_key(c->key);
        at[1] = value;
        (*n)++;
    }
    return 0;
}

static void change_array(const struct change *c, const struct stop *s, struct jsonb_value *items,
                         uint32_t *n)
{
    struct jsonb_value *at = &items[s->at], value = jsonb_value_of(c->value);
    size_t behind = (size_t)(*n - s->at) * sizeof *items;
    if (s->found && c->action == DELETE) {
        memmove(at, at + 1, behind - sizeof *items);
        (*n)--;
    } else if (s->found && (c->action == SET || c->action == SET_OR_CREATE)) {
        *at = value;
    } else if (c->action != SET && c->action != DELETE) {
        bool after = s->found && c->action == INSERT_AFTER;
        memmove(at + after + 1, at + after, behind - after * sizeof *items);
        at[after] = value;
        (*n)++;
    }
}

/* From the innermost container outwards, each takes the changed one for its old part. */
static int rebuild(struct func_call *call, uint32_t row, const struct change *c,
                   struct arena *arena, struct err *err)
{
    struct jsonb_value v = {0};
    for (uint32_t i = c->n; i-- > 0;) {
        const struct stop *s = &c->stops[i];
        bool object = jsonb_kind(s->v) == JSON_OBJECT;
        uint32_t n;
        int rc = 0;
        struct jsonb_value *items = take_items(s->v, 1, arena, &n);
        if (i + 1 < c->n)
            items[object ? 2 * s->at + 1 : s->at] = v;
        else if (object)
            rc = change_object(c, s, items, &n, err);
        else
            change_array(c, s, items, &n);
        if (rc == 0)
            rc = jsonb_value_container(jsonb_kind(s->v), items, n, &v, err);
        if (rc)
            return rc;
    }
    out_view(call, row, jsonb_write(&v, call->arena).u.bytes);
    return 0;
}

static int change_row(struct func_call *call, uint32_t row, enum action action, const char *what,
                      struct arena *arena, struct err *err)
{
    struct array path;
    struct jsonb v = arg_jsonb(call, 0, row);
    struct change c = {.action = action};
    if (action != DELETE)
        c.value = arg_jsonb(call, 2, row);
    int rc = open_path(call, row, &path, err);
    if (rc == 0)
        rc = refuse_scalar(v, what, err);
    if (rc)
        return rc;
    if (path.n == 0 || (jsonb_count(v) == 0 && (action == SET || action == DELETE)))
        return keep(call, row, v);
    rc = find_stops(v, path, &c, arena, err);
    if (rc)
        return rc;
    return c.n ? rebuild(call, row, &c, arena, err) : keep(call, row, v);
}

static int set_row(struct func_call *call, uint32_t row, struct arena *arena, struct err *err)
{
    bool create = arg_bool(call, 3, row);
    return change_row(call, row, create ? SET_OR_CREATE : SET, "set path in", arena, err);
}

static int insert_row(struct func_call *call, uint32_t row, struct arena *arena, struct err *err)
{
    bool after = arg_bool(call, 3, row);
    return change_row(call, row, after ? INSERT_AFTER : INSERT_BEFORE, "set path in", arena, err);
}

static int delete_path_row(struct func_call *call, uint32_t row, struct arena *arena,
                           struct err *err)
{
    return change_row(call, row, DELETE, "delete path in", arena, err);
}

KERNEL(jsonb_set)
{
    return edit_rows(call, set_row, err);
}
KERNEL(jsonb_insert)
{
    return edit_rows(call, insert_row, err);
}
KERNEL(jsonb_delete_path)
{
    return edit_rows(call, delete_path_row, err);
}

/* jsonb_set, but for a null as the new value: the last argument says what it means. */
static int set_lax_row(struct func_call *call, uint32_t row, struct arena *arena, struct err *err)
{
    static const uint8_t json_null[] = {JSON_NULL};
    if (arg_null(call, 0, row) || arg_null(call, 1, row) || arg_null(call, 3, row)) {
        out_null(call, row);
        return 0;
    }
    if (arg_null(call, 4, row))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "null_value_treatment must be \"delete_key\", \"return_target\", "
                       "\"use_json_null\", or \"raise_exception\"");
    if (!arg_null(call, 2, row))
        return set_row(call, row, arena, err);
    const struct bytes_view *how = arg_bytes(call, 4, row);
    const char *text = arena_strndup(arena, (const char *)view_data(how), how->len);
    if (strcmp(text, "raise_exception") == 0) {
        err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "JSON value must not be null");
        err_detail(err, "Exception was raised because null_value_treatment is "
                        "\"raise_exception\".");
        return err_hint(err, "To avoid, either change the null_value_treatment argument or ensure "
                             "that an SQL NULL is not passed.");
    }
    if (strcmp(text, "return_target") == 0)
        return keep(call, row, arg_jsonb(call, 0, row));
    if (strcmp(text, "delete_key") == 0)
        return delete_path_row(call, row, arena, err);
    if (strcmp(text, "use_json_null") != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "null_value_treatment must be \"delete_key\", \"return_target\", "
                       "\"use_json_null\", or \"raise_exception\"");
    struct vec args[5], *null = &args[2];
    struct datum d = datum_bytes(json_null, 1);
    memcpy(args, call->args, call->n_args * sizeof *args);
    vec_const(null, &d, call->args[2].n, arena);
    struct func_call inner = *call;
    inner.args = args;
    return set_row(&inner, row, arena, err);
}

KERNEL(jsonb_set_lax)
{
    return edit_rows(call, set_lax_row, err);
}

/* ---- nulls --------------------------------------------------------------------------------- */

static int strip_row(struct func_call *call, uint32_t row, struct arena *arena, struct err *err)
{
    struct jsonb_builder b;
    struct jsonb_walk w;
    jsonb_build(&b, arena);
    jsonb_walk_open(&w, arg_jsonb(call, 0, row));
    struct jsonb key = {0};
    enum json_event e, before = JSON_DONE;
    bool in_arrays = call->n_args > 1 && arg_bool(call, 1, row);
    int rc = 0;
    for (; rc == 0 && (e = jsonb_walk_next(&w)) != JSON_DONE; before = e) {
        struct jsonb_value v = jsonb_value_of(w.node);
        if (e == JSON_KEY) {
            key = w.node;
            continue;
        }
        if (e == JSON_NULL && (before == JSON_KEY || (in_arrays && before != JSON_DONE)))
            continue;
        if (before == JSON_KEY)
            jsonb_build_key(&b, key.at, key.len);
        if (e == JSON_ARRAY || e == JSON_OBJECT)
            jsonb_build_begin(&b, e);
        else if (e == JSON_ARRAY_END || e == JSON_OBJECT_END)
            rc = jsonb_build_end(&b, err);
        else
            jsonb_build_add(&b, &v);
    }
    jsonb_walk_close(&w);
    if (rc == 0)
        rc = compute_check(0, err); /* the walk may have ended early */
    if (rc) {
        jsonb_build_abandon(&b);
        return rc;
    }
    struct datum d = jsonb_build_done(&b);
    out_bytes(call, row, view_data(&d.u.bytes), d.u.bytes.len);
    return 0;
}

KERNEL(jsonb_strip_nulls)
{
    return edit_rows(call, strip_row, err);
}
