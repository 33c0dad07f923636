#include "types/func/json/json_rows.h"

#include "base/runtime/compute.h"

enum what { ELEMENTS, EACH, KEYS };

struct json_rows_kind {
    uint32_t func;
    uint8_t what;
    bool binary, text;
    const char *name;
};

static const struct json_rows_kind kinds[] = {
    {3955, ELEMENTS, false, false, "json_array_elements"},
    {3969, ELEMENTS, false, true, "json_array_elements_text"},
    {3219, ELEMENTS, true, false, "jsonb_array_elements"},
    {3465, ELEMENTS, true, true, "jsonb_array_elements_text"},
    {3958, EACH, false, false, "json_each"},
    {3959, EACH, false, true, "json_each_text"},
    {3208, EACH, true, false, "jsonb_each"},
    {3932, EACH, true, true, "jsonb_each_text"},
    {3957, KEYS, false, true, "json_object_keys"},
    {3931, KEYS, true, true, "jsonb_object_keys"},
};

static const struct json_rows_kind *find_kind(uint32_t func)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (kinds[i].func == func)
            return &kinds[i];
    return NULL;
}

bool json_rows_is(uint32_t func)
{
    return find_kind(func) != NULL;
}

static int refuse(const struct json_rows_kind *k, enum json_event got, struct err *err)
{
    bool scalar = got != JSON_ARRAY && got != JSON_OBJECT;
    if (k->what == KEYS)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot call %s on %s", k->name,
                       scalar ? "a scalar" : "an array");
    if (k->what == EACH && k->binary)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot call %s on a non-object", k->name);
    if (k->what == EACH)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot deconstruct %s",
                       scalar ? "a scalar" : "an array as an object");
    if (k->binary)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot extract elements from %s",
                       scalar ? "a scalar" : "an object");
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot call %s on a %s", k->name,
                   scalar ? "scalar" : "non-array");
}

/* The text is read to its end first: what is wrong with it is told before the first row. */
static int open_text(struct json_rows *rows, const struct bytes_view *v, enum json_event *got,
                     struct err *err)
{
    json_open(&rows->r, view_data(v), v->len, true);
    int rc = json_next(&rows->r, err);
    *got = rows->r.event;
    while (rc == 0 && rows->r.event != JSON_DONE)
        rc = json_next(&rows->r, err);
    json_close(&rows->r);
    json_open(&rows->r, view_data(v), v->len, true);
    return rc ? rc : json_next(&rows->r, err);
}

int json_rows_open(struct json_rows *rows, uint32_t func, const struct datum *value,
                   struct err *err)
{
    *rows = (struct json_rows){.kind = find_kind(func)};
    const struct json_rows_kind *k = rows->kind;
    enum json_event got;
    if (bug_if(!k, err))
        return err->code;
    rows->v = jsonb_of(&value->u.bytes);
    int rc = 0;
    if (k->binary)
        got = jsonb_kind(rows->v);
    else
        rc = open_text(rows, &value->u.bytes, &got, err);
    if (rc == 0 && got != (k->what == ELEMENTS ? JSON_ARRAY : JSON_OBJECT))
        rc = refuse(k, got, err);
    if (rc)
        json_rows_close(rows);
    return rc;
}

void json_rows_close(struct json_rows *rows)
{
    json_close(&rows->r);
}

static struct datum copy(const void *data, size_t len, struct arena *arena)
{
    struct datum d = {.kind = PHYS_BYTES, .dec_scale = -1};
    d.u.bytes = view_copy(arena, data, (uint32_t)len);
    return d;
}

static int next_binary(struct json_rows *rows, struct arena *arena, struct datum *out, bool *more,
                       struct err *err)
{
    const struct json_rows_kind *k = rows->kind;
    *more = rows->i < jsonb_count(rows->v);
    if (!*more)
        return 0;
    if (k->what != ELEMENTS) {
        struct jsonb key = jsonb_key(rows->v, rows->i);
        *out++ = copy(key.at, key.len, arena);
    }
    struct jsonb item = jsonb_item(rows->v, rows->i++);
    int rc = 0;
    if (k->what == KEYS)
        return 0;
    if (k->text && jsonb_kind(item) == JSON_NULL) {
        *out = datum_null(PHYS_BYTES);
    } else if (k->text) {
        struct buf text = compute_buf();
        rc = jsonb_put_text(item, &text, err);
        *out = copy(text.data, text.len, arena);
        buf_done(&text);
    } else {
        *out = copy(item.at, item.len, arena);
    }
    return rc;
}

int json_rows_next(struct json_rows *rows, struct arena *arena, struct datum out[2], bool *more,
                   struct err *err)
{
    const struct json_rows_kind *k = rows->kind;
    struct json_reader *r = &rows->r;
    if (k->binary)
        return next_binary(rows, arena, out, more, err);
    int rc = json_next(r, err);
    *more = rc == 0 && json_depth(r) > 0;
    if (!*more)
        return rc;
    if (k->what != ELEMENTS) {
        *out++ = copy(r->value.data, r->value.len, arena);
        rc = json_next(r, err);
    }
    enum json_event e = r->event;
    const uint8_t *start = r->token;
    if (rc == 0 && k->text && e == JSON_STRING)
        *out = copy(r->value.data, r->value.len, arena);
    if (rc == 0)
        rc = json_skip(r, err);
    if (rc || k->what == KEYS || (k->text && e == JSON_STRING))
        return rc;
    if (k->text && e == JSON_NULL)
        *out = datum_null(PHYS_BYTES);
    else
        *out = copy(start, (size_t)(r->token_end - start), arena);
    return 0;
}
