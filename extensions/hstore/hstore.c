/* Construction, input and output of hstore values. */
#include "extensions/hstore/hstore.h"

#include <strings.h>

#include "base/runtime/compute.h"
#include "types/func/func_oid.h"

struct datum hstore_key(struct jsonb h, uint32_t i)
{
    struct jsonb key = jsonb_key(h, i);
    return datum_bytes(key.at, key.len);
}

struct datum hstore_value(struct jsonb h, uint32_t i)
{
    struct jsonb value = jsonb_item(h, i);
    return jsonb_kind(value) == JSON_STRING ? jsonb_scalar(value) : datum_null(PHYS_BYTES);
}

struct hstore_builder hstore_begin(struct arena *arena)
{
    return (struct hstore_builder){arena, compute_buf()};
}

int hstore_add(struct hstore_builder *b, struct datum key, struct datum value, struct err *err)
{
    const struct datum pair[] = {key, value};
    if (key.null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "null value not allowed for hstore key");
    buf_put(&b->pairs, pair, sizeof pair);
    return type_check_room(b->arena, b->pairs.len, err);
}

/* The pairs are added in reverse order, because jsonb keeps the last duplicate key and hstore must
 * keep the first. */
int hstore_end(int rc, struct hstore_builder *b, struct datum *out, struct err *err)
{
    static const uint8_t null_node = JSON_NULL;
    const struct datum *texts = (struct datum *)b->pairs.data;
    struct jsonb_builder object;
    jsonb_build(&object, b->arena);
    jsonb_build_begin(&object, JSON_OBJECT);
    for (size_t i = b->pairs.len / sizeof *texts; !rc && i; i -= 2) {
        const struct bytes_view *key = &texts[i - 2].u.bytes, *text = &texts[i - 1].u.bytes;
        struct jsonb_value value = texts[i - 1].null
                                       ? jsonb_value_of((struct jsonb){&null_node, 1})
                                       : jsonb_value_string(view_data(text), text->len, b->arena);
        jsonb_build_key(&object, view_data(key), key->len);
        jsonb_build_add(&object, &value);
        rc = type_check_room(b->arena, 0, err);
    }
    if (rc || (rc = jsonb_build_end(&object, err)))
        jsonb_build_abandon(&object);
    else
        *out = jsonb_build_done(&object);
    buf_done(&b->pairs);
    return rc;
}

/* ---- text: key=>value, "a b"=>NULL ----------------------------------------------------------- */

struct reading {
    const struct type_module_input *in;
    const char *p, *end;
    struct buf word;
};

static int refuse(const struct reading *r, struct err *err)
{
    if (r->p == r->end)
        return err_set(err, ERR_SYNTAX_ERROR, "Unexpected end of string");
    return err_set(err, ERR_SYNTAX_ERROR, "Syntax error near \"%c\" at position %td",
                   *r->p > 0 ? *r->p : '?', r->p - r->in->text);
}

static bool skip_spaces(struct reading *r)
{
    r->p = form_skip_spaces(r->p, r->end);
    return r->p < r->end;
}

static int expect(struct reading *r, char sign, struct err *err)
{
    if (r->p == r->end || *r->p != sign)
        return refuse(r, err);
    r->p++;
    return 0;
}

static int read_text(struct reading *r, bool is_key, struct datum *out, struct err *err)
{
    if (!skip_spaces(r) || (is_key && *r->p == '='))
        return refuse(r, err);
    bool quoted = *r->p == '"';
    buf_reset(&r->word);
    for (r->p += quoted; r->p < r->end && !compute_byte(r->word.len); r->p++) {
        if (quoted ? *r->p == '"'
                   : form_is_space(*r->p) || (r->word.len && *r->p == (is_key ? '=' : ',')))
            break;
        if (*r->p == '\\' && ++r->p == r->end)
            return refuse(r, err);
        buf_put_u8(&r->word, (uint8_t)*r->p);
    }
    bool is_null = !is_key && !quoted && strcasecmp(buf_text(&r->word), "null") == 0;
    *out = is_null ? datum_null(PHYS_BYTES) : form_bytes(r->word.data, r->word.len, r->in->arena);
    int rc = quoted ? expect(r, '"', err) : 0;
    skip_spaces(r);
    return rc;
}

static int hstore_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct reading r = {in, in->text, in->text + in->len, compute_buf()};
    struct hstore_builder b = hstore_begin(in->arena);
    int rc = 0;
    while (!rc && skip_spaces(&r)) {
        struct datum key = {0}, value = {0};
        if (read_text(&r, true, &key, err) || expect(&r, '=', err) || expect(&r, '>', err) ||
            read_text(&r, false, &value, err) || (r.p < r.end && expect(&r, ',', err)))
            rc = err->code;
        else
            rc = hstore_add(&b, key, value, err);
    }
    buf_done(&r.word);
    return hstore_end(rc, &b, out, err);
}

static void put_quoted(struct datum text, struct buf *out)
{
    buf_put_text(out, text.null ? "NULL" : "\"");
    for (size_t i = 0; !text.null && i < text.u.bytes.len && !compute_byte(i); i++) {
        uint8_t c = view_data(&text.u.bytes)[i];
        buf_put(out, "\\", c == '"' || c == '\\');
        buf_put_u8(out, c);
    }
    buf_put(out, "\"", !text.null);
}

static int hstore_out(const struct type_env *env, uint32_t type, const struct datum *value,
                      struct buf *out, struct err *err)
{
    struct jsonb h = jsonb_of(&value->u.bytes);
    for (uint32_t i = 0; i < jsonb_count(h) && !compute_over(1); i++) {
        buf_put_text(out, i ? ", " : "");
        put_quoted(hstore_key(h, i), out);
        buf_put_text(out, "=>");
        put_quoted(hstore_value(h, i), out);
    }
    return 0;
}

/* ---- binary format: pair count, then each text preceded by its length (-1 for NULL) ---- */

static int recv_text(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                     struct err *err)
{
    int32_t len = (int32_t)buf_take_be32(r);
    const uint8_t *p = len < 0 ? NULL : buf_take(r, (size_t)len);
    *out = datum_null(PHYS_BYTES);
    return p ? type_recv(in->env, TYPE_TEXT, -1, p, (size_t)len, in->arena, out, err) : 0;
}

static int hstore_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                       struct err *err)
{
    struct hstore_builder b = hstore_begin(in->arena);
    int rc = 0;
    for (uint32_t n = buf_take_be32(r); !rc && n && !r->bad; n--) {
        struct datum key, value;
        rc = recv_text(in, r, &key, err);
        if (!rc && !(rc = recv_text(in, r, &value, err)))
            rc = hstore_add(&b, key, value, err);
    }
    return hstore_end(rc, &b, out, err);
}

static int hstore_send(const struct type_env *env, uint32_t type, const struct datum *value,
                       struct buf *out, struct err *err)
{
    struct jsonb h = jsonb_of(&value->u.bytes);
    int rc = 0;
    buf_put_be32(out, jsonb_count(h));
    for (uint32_t i = 0; !rc && i < 2 * jsonb_count(h); i++) {
        struct datum text = i % 2 ? hstore_value(h, i / 2) : hstore_key(h, i / 2);
        size_t at = out->len;
        buf_put_be32(out, UINT32_MAX);
        if (text.null)
            continue;
        rc = type_send(env, TYPE_TEXT, &text, out, err);
        store_be32(out->data + at, (uint32_t)(out->len - at - 4));
    }
    return rc;
}

static void hstore_key_append(const struct bytes_view *v, struct buf *out)
{
    jsonb_key_append(jsonb_of(v), out);
}

const struct type_module hstore_form = {.in = hstore_in,
                                        .out = hstore_out,
                                        .recv = hstore_recv,
                                        .send = hstore_send,
                                        .key_append = hstore_key_append,
                                        .is_jsonb = true,
                                        .key_assignment =
                                            FN_HSTORE_SUBSCRIPT_ASSIGN_HSTORE_TEXT_TEXT};
