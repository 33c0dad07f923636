/* key_text.c: decodes the parts of a key and quotes their values. */
#include "server/builtin/key_text.h"

#include "base/utf8.h"

/* Returns the length of the control character that begins the valid UTF-8 text, or 0. */
static size_t measure_control(const uint8_t *text)
{
    if (text[0] == 0xc2)
        return text[1] < 0xa0 ? 2 : 0;
    return text[0] < ' ' || text[0] == 0x7f;
}

static void put_literal(const struct buf *text, struct buf *out)
{
    bool has_escapes = false;
    for (size_t i = 0; i < text->len; i++)
        has_escapes |= text->data[i] == '\\' || measure_control(text->data + i);

    buf_put_text(out, has_escapes ? "E'" : "'");
    for (size_t i = 0; i < text->len; i++) {
        size_t control_len = measure_control(text->data + i);
        if (control_len) {
            i += control_len - 1;
            buf_printf(out, "\\u%04x", text->data[i]);
            continue;
        }
        if (text->data[i] == '\'' || text->data[i] == '\\')
            buf_put_u8(out, text->data[i]);
        buf_put_u8(out, text->data[i]);
    }
    buf_put_u8(out, '\'');
}

static void put_bytes(const uint8_t *at, const uint8_t *end, struct buf *out)
{
    buf_put_text(out, "'\\x");
    for (; at < end; at++)
        buf_printf(out, "%02x", *at);
    buf_put_u8(out, '\'');
}

/* Appends the text form of a key part. Returns false if the part does not have the value. */
static bool find_text(const struct key_format *format, const struct phys_part *part,
                      const struct datum *value, struct buf *text)
{
    struct err ignored;
    if (!part->opaque)
        return !type_out(format->types, part->type, value, text, &ignored);
    if (part->type != TYPE_TEXT && part->type != TYPE_VARCHAR && part->type != TYPE_BPCHAR)
        return false;

    /* The sort key of a deterministic collation ends with a zero, which the text follows. */
    const uint8_t *at = view_data(&value->u.bytes), *end = at + value->u.bytes.len;
    if (part->collation) {
        at = memchr(at, 0, value->u.bytes.len);
        if (!at || ++at == end)
            return false;
    }
    buf_put(text, at, (size_t)(end - at));
    return true;
}

static bool put_value(const struct key_format *format, const struct phys_part *part,
                      const struct datum *value, struct buf *out)
{
    if (value->null) {
        buf_put_text(out, "NULL");
        return true;
    }

    struct buf text = {0};
    bool is_known = find_text(format, part, value, &text) &&
                    utf8_valid_prefix(buf_text(&text), text.len) == text.len;
    bool is_number = type_is_integer(part->type) || part->type == TYPE_OID;
    if (is_known && is_number)
        buf_put(out, text.data, text.len);
    else if (is_known)
        put_literal(&text, out);
    buf_done(&text);
    return is_known;
}

/* Prints the part that begins at `start`, and returns its end. */
static const uint8_t *put_part(const struct key_format *format, const struct phys_part *part,
                               const uint8_t *start, const uint8_t *end, struct buf *out)
{
    struct key_part form = {part->kind, part->desc, part->nulls_first, part->dec_scale};
    struct datum value;
    const uint8_t *at = start;
    if (!key_decode(&at, end, &form, &value, format->arena)) {
        put_bytes(start, end, out);
        return end;
    }

    if (!put_value(format, part, &value, out))
        put_bytes(start, at, out);
    return at;
}

const char *key_text(const struct key_format *format, const uint8_t *key, uint32_t key_len)
{
    struct buf values = {0};
    const uint8_t *end = key + key_len;
    for (uint32_t i = 0; key < end && i < format->part_count; i++) {
        buf_put_text(&values, i ? ", " : "");
        key = put_part(format, &format->parts[i], key, end, &values);
    }

    const char *text = arena_printf(format->arena, "(%s)", buf_text(&values));
    buf_done(&values);
    return text;
}
