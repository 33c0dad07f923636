/* Kernels of type json, which is text: each reads it once, from the front. */
#include "types/func/json/kern_json.h"

/* ---- parts --------------------------------------------------------------------------------- */

/* One step of a path: a member's name, an item's place, or either. */
struct step {
    const uint8_t *name; /* NULL: no name */
    uint32_t len;
    int32_t index;
    bool has_index;
};

struct search {
    struct json_reader r;
    const struct step *steps;
    uint32_t n;
    uint32_t matched; /* steps taken by the containers open now */
    int64_t *items;   /* per step: the place of the current item, counted as the step counts */
    const uint8_t *start, *end; /* what was found; of several the last */
    enum json_event kind;
    struct buf text; /* of a string found */
};

/* How many items the array has whose bracket was just read. */
static int count_items(const struct json_reader *at, int64_t *n, struct err *err)
{
    struct json_reader r;
    json_open(&r, at->token, (size_t)(at->end - at->token), true);
    int rc = json_next(&r, err);
    for (*n = -1; rc == 0 && json_depth(&r) > 0; (*n)++) {
        rc = json_next(&r, err);
        if (rc == 0 && json_depth(&r) > 1)
            rc = json_skip(&r, err);
    }
    json_close(&r);
    return rc;
}

/* Is the value just begun, a child at `depth`, where the path leads? */
static bool is_on_path(struct search *s, uint32_t depth, bool in_array, const struct step *key)
{
    if (depth == 0 || depth > s->n || s->matched != depth - 1)
        return false;
    const struct step *step = &s->steps[depth - 1];
    if (in_array)
        return step->has_index && s->items[depth - 1]++ == step->index;
    return step->name && step->len == key->len && memcmp(step->name, key->name, key->len) == 0;
}

static int take_found(struct search *s, struct err *err)
{
    s->kind = s->r.event;
    s->start = s->r.token;
    buf_reset(&s->text);
    if (s->kind == JSON_STRING)
        buf_put(&s->text, s->r.value.data, s->r.value.len);
    int rc = json_skip(&s->r, err);
    s->end = s->r.token_end;
    return rc;
}

static int open_child(struct search *s, uint32_t depth, struct err *err)
{
    s->matched = depth;
    if (s->r.event != JSON_ARRAY || !s->steps[depth].has_index)
        return 0;
    int64_t n = 0;
    int rc = s->steps[depth].index < 0 ? count_items(&s->r, &n, err) : 0;
    s->items[depth] = -n;
    return rc;
}

static int search_events(struct search *s, struct err *err)
{
    struct step key = {0};
    struct buf name = compute_buf();
    int rc;
    while ((rc = json_next(&s->r, err)) == 0 && s->r.event != JSON_DONE) {
        enum json_event e = s->r.event;
        uint32_t depth = json_depth(&s->r);
        if (e == JSON_ARRAY_END || e == JSON_OBJECT_END) {
            s->matched -= s->matched == depth && depth > 0;
            continue;
        }
        if (e == JSON_KEY) {
            buf_reset(&name);
            buf_put(&name, s->r.value.data, s->r.value.len);
            key = (struct step){.name = name.data, .len = (uint32_t)name.len};
            continue;
        }
        bool container = e == JSON_ARRAY || e == JSON_OBJECT;
        depth -= container;
        bool in_array = depth && s->r.levels.data[depth - 1] == '[';
        bool on_path = depth ? is_on_path(s, depth, in_array, &key) : true;
        if (on_path && depth == s->n)
            rc = take_found(s, err);
        else if (on_path && container)
            rc = open_child(s, depth, err);
        if (rc)
            break;
    }
    buf_done(&name);
    return rc;
}

static void out_found(struct func_call *call, uint32_t row, const struct search *s, bool as_text)
{
    if (!s->start || (as_text && s->kind == JSON_NULL))
        out_null(call, row);
    else if (as_text && s->kind == JSON_STRING)
        out_bytes(call, row, s->text.data, s->text.len);
    else
        out_bytes(call, row, s->start, (size_t)(s->end - s->start));
}

static int search_row(struct func_call *call, uint32_t row, const struct step *steps, uint32_t n,
                      bool as_text, struct err *err)
{
    const struct bytes_view *v = arg_bytes(call, 0, row);
    struct search s = {.steps = steps, .n = n};
    int64_t few[8], *many = n > 8 ? arena_array(call->arena, int64_t, n) : NULL;
    s.items = many ? many : few;
    json_open(&s.r, view_data(v), v->len, true);
    int rc = search_events(&s, err);
    if (rc == 0)
        out_found(call, row, &s, as_text);
    json_close(&s.r);
    buf_done(&s.text);
    return rc;
}

static int field_rows(struct func_call *call, bool as_text, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *name = arg_bytes(call, 1, row);
        struct step step = {.name = view_data(name), .len = name->len};
        int rc = search_row(call, row, &step, 1, as_text, err);
        if (rc)
            return fail_row(call, i, rc);
    }
    return 0;
}

static int element_rows(struct func_call *call, bool as_text, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct step step = {.index = arg_i32(call, 1, row), .has_index = true};
        int rc = search_row(call, row, &step, 1, as_text, err);
        if (rc)
            return fail_row(call, i, rc);
    }
    return 0;
}

/* False: the path holds a null and leads nowhere. */
static bool read_path(const struct bytes_view *v, struct arena *arena, struct step **steps,
                      uint32_t *n)
{
    struct array path;
    struct datum d;
    if (!array_open(v, &path))
        return false;
    *n = 0;
    *steps = arena_array(arena, struct step, path.n + 1);
    while (array_next(&path, &d)) {
        if (d.null)
            return false;
        struct step *s = &(*steps)[(*n)++];
        s->len = d.u.bytes.len;
        s->name = arena_memdup(arena, view_data(&d.u.bytes), s->len);
        s->has_index = json_path_index(&d.u.bytes, &s->index);
    }
    return true;
}

static int path_rows(struct func_call *call, bool as_text, struct err *err)
{
    struct arena scratch;
    arena_init(&scratch, call->arena->account);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < call->n; i++) {
        uint32_t row = call_row(call, i), n;
        struct step *steps;
        if (read_path(arg_bytes(call, 1, row), &scratch, &steps, &n))
            rc = search_row(call, row, steps, n, as_text, err);
        else
            out_null(call, row);
        if (rc)
            call->failed = i;
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc;
}

KERNEL(json_object_field)
{
    return field_rows(call, false, err);
}
KERNEL(json_object_field_text)
{
    return field_rows(call, true, err);
}
KERNEL(json_array_element)
{
    return element_rows(call, false, err);
}
KERNEL(json_array_element_text)
{
    return element_rows(call, true, err);
}
KERNEL(json_extract_path)
{
    return path_rows(call, false, err);
}
KERNEL(json_extract_path_text)
{
    return path_rows(call, true, err);
}

/* ---- the whole ----------------------------------------------------------------------------- */

KERNEL(json_typeof)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        struct json_reader r;
        json_open(&r, view_data(v), v->len, false);
        int rc = json_next(&r, err);
        out_text(call, row, json_event_name(r.event));
        json_close(&r);
        if (rc)
            return fail_row(call, i, rc);
    }
    return 0;
}

static int array_length(const struct bytes_view *v, int32_t *n, struct err *err)
{
    struct json_reader r;
    json_open(&r, view_data(v), v->len, false);
    int rc = json_next(&r, err);
    if (rc == 0 && r.event != JSON_ARRAY)
        rc = err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot get array length of a %s",
                     r.event == JSON_OBJECT ? "non-array" : "scalar");
    for (*n = -1; rc == 0 && json_depth(&r) > 0; (*n)++) {
        rc = json_next(&r, err);
        if (rc == 0 && json_depth(&r) > 1)
            rc = json_skip(&r, err);
    }
    json_close(&r);
    return rc;
}

KERNEL(json_array_length)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int32_t n;
        int rc = array_length(arg_bytes(call, 0, row), &n, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i32(call, row, n);
    }
    return 0;
}

/* Written anew without blanks, and without the members that are null. */
static int strip_nulls(const struct bytes_view *v, bool in_arrays, struct buf *out, struct err *err)
{
    struct json_reader r;
    struct buf key = compute_buf();
    enum json_event before = JSON_KEY;
    json_open(&r, view_data(v), v->len, true);
    int rc;
    while ((rc = json_next(&r, err)) == 0 && r.event != JSON_DONE) {
        enum json_event e = r.event;
        bool ends = e == JSON_ARRAY_END || e == JSON_OBJECT_END;
        if (e == JSON_KEY) {
            buf_reset(&key);
            json_put_string(r.value.data, r.value.len, &key);
            buf_put_u8(&key, ':');
            continue;
        }
        if (e == JSON_NULL && (key.len || (in_arrays && json_depth(&r)))) {
            buf_reset(&key);
            continue;
        }
        if (!ends && before != JSON_KEY && before != JSON_ARRAY && before != JSON_OBJECT)
            buf_put_u8(out, ',');
        buf_put(out, key.data, key.len);
        buf_reset(&key);
        if (e == JSON_STRING)
            json_put_string(r.value.data, r.value.len, out);
        else
            buf_put(out, r.token, (size_t)(r.token_end - r.token));
        before = e;
    }
    buf_done(&key);
    json_close(&r);
    return rc;
}

static int write_stripped(struct func_call *call, uint32_t row, struct buf *text, struct err *err)
{
    bool in_arrays = call->n_args > 1 && arg_bool(call, 1, row);
    return strip_nulls(arg_bytes(call, 0, row), in_arrays, text, err);
}

KERNEL(json_strip_nulls)
{
    return kern_write_texts(call, write_stripped, err);
}
