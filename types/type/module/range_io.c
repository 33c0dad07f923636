/* range_io.c: text and binary input and output for ranges and multiranges. */
#include <strings.h>

#include "base/runtime/compute.h"
#include "types/type/module/range.h"
#include "types/type/user_type.h"

struct reading {
    const struct type_module_input *in;
    const char *p, *end;
    uint32_t subtype;
    struct buf value, bound;
};

static struct reading begin_reading(const struct type_module_input *in)
{
    struct reading r = {.in = in,
                        .p = in->text,
                        .end = in->text + in->len,
                        .subtype = range_type_of(in->type).subtype,
                        .value = compute_buf(),
                        .bound = compute_buf()};
    range_begin(&r.value, r.subtype);
    return r;
}

static int add_entry(struct reading *r, struct range range, struct err *err)
{
    const struct type_env *env = r->in->env;
    const struct user_type_names *user = env && env->names ? env->names->user : NULL;
    if (range_has_strings(r->in->type) && user && user->range_rules_of)
        range.lower.rules = range.upper.rules = user->range_rules_of(env->names_ctx, r->in->type);
    return range_add_checked(&r->value, r->in->type, range, err);
}

static int end_reading(int rc, struct reading *r, struct datum *out, struct err *err)
{
    if (!rc && r->in->type != range_type_of(r->in->type).range)
        rc = range_normalize(&r->value, r->in->arena, err);
    buf_done(&r->bound);
    return form_finish(rc, &r->value, r->in->arena, out, err);
}

/* ---- text ------------------------------------------------------------------------------------ */

static int malformed(const struct reading *r, const char *detail, struct err *err)
{
    bool multi = r->in->type != range_type_of(r->in->type).range;
    err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "malformed %s literal: \"%.*s\"",
            multi ? "multirange" : "range", err_shown(r->in->len), r->in->text);
    return err_detail(err, "%s", detail);
}

static void skip_spaces(struct reading *r)
{
    r->p = form_skip_spaces(r->p, r->end);
}

/* Consumes the next character and returns true if it is in `set`. */
static bool take_one_of(struct reading *r, const char *set)
{
    bool found = r->p < r->end && *r->p && strchr(set, *r->p);
    r->p += found;
    return found;
}

static bool take_empty(struct reading *r)
{
    bool found = r->end - r->p >= 5 && strncasecmp(r->p, "empty", 5) == 0;
    r->p += found ? 5 : 0;
    return found;
}

/* Appends the unquoted text of a bound to r->bound. Sets *len to its length, or to -1 if the bound
 * is omitted. */
static int read_bound(struct reading *r, int64_t *len, struct err *err)
{
    const char *start = r->p;
    size_t before = r->bound.len;
    bool quoted = false;
    while (r->p < r->end && (quoted || !(*r->p == ',' || *r->p == ')' || *r->p == ']'))) {
        char c = *r->p++;
        if (compute_byte((size_t)(r->p - start)))
            return compute_check(0, err);
        if (c == '\\' ? r->p < r->end : c == '"' && quoted && r->p < r->end && *r->p == '"')
            buf_put_u8(&r->bound, (uint8_t)*r->p++);
        else if (c == '"')
            quoted = !quoted;
        else
            buf_put_u8(&r->bound, (uint8_t)c);
    }
    *len = r->p == start ? -1 : (int64_t)(r->bound.len - before);
    return r->p == r->end ? malformed(r, "Unexpected end of input.", err) : 0;
}

static int convert_bound(struct reading *r, const char *text, int64_t len, struct datum *out,
                         struct err *err)
{
    *out = datum_null(PHYS_BYTES);
    return len < 0 ? 0
                   : type_in(r->in->env, r->subtype, -1, text, (size_t)len, r->in->arena, out, err);
}

static int read_range(struct reading *r, bool is_last, struct err *err)
{
    int64_t lower_len = 0, upper_len = 0;
    struct range range = {0};
    buf_reset(&r->bound);
    if (!take_one_of(r, "[("))
        return malformed(
            r, is_last ? "Missing left parenthesis or bracket." : "Expected range start.", err);
    range.lower.inclusive = r->p[-1] == '[';
    int rc = read_bound(r, &lower_len, err);
    if (!rc && !take_one_of(r, ","))
        rc = malformed(r, "Missing comma after lower bound.", err);
    if (!rc)
        rc = read_bound(r, &upper_len, err);
    if (!rc && !take_one_of(r, "])"))
        rc = malformed(r, "Too many commas.", err);
    if (rc)
        return rc;
    range.upper.inclusive = r->p[-1] == ']';
    skip_spaces(r);
    if (is_last && r->p < r->end)
        return malformed(r, "Junk after right parenthesis or bracket.", err);
    const char *text = buf_text(&r->bound);
    rc = convert_bound(r, text, lower_len, &range.lower.value, err);
    text += lower_len > 0 ? lower_len : 0;
    if (!rc)
        rc = convert_bound(r, text, upper_len, &range.upper.value, err);
    return rc ? rc : add_entry(r, range, err);
}

static int range_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct reading r = begin_reading(in);
    skip_spaces(&r);
    int rc = take_empty(&r) ? 0 : read_range(&r, true, err);
    skip_spaces(&r);
    if (!rc && r.p < r.end)
        rc = malformed(&r, "Junk after \"empty\" key word.", err);
    return end_reading(rc, &r, out, err);
}

static int read_list(struct reading *r, struct err *err)
{
    do {
        skip_spaces(r);
        if (r->p == r->end)
            return malformed(r, "Unexpected end of input.", err);
        int rc = take_empty(r) ? 0 : read_range(r, false, err);
        if (rc || (rc = type_check_room(r->in->arena, r->value.len, err)))
            return rc;
        skip_spaces(r);
    } while (take_one_of(r, ","));
    if (r->p == r->end)
        return malformed(r, "Unexpected end of input.", err);
    return take_one_of(r, "}") ? 0 : malformed(r, "Expected comma or end of multirange.", err);
}

static int multirange_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct reading r = begin_reading(in);
    skip_spaces(&r);
    int rc = take_one_of(&r, "{") ? 0 : malformed(&r, "Missing left brace.", err);
    skip_spaces(&r);
    if (!rc && !take_one_of(&r, "}"))
        rc = read_list(&r, err);
    skip_spaces(&r);
    if (!rc && r.p < r.end)
        rc = malformed(&r, "Junk after closing right brace.", err);
    return end_reading(rc, &r, out, err);
}

static int put_bound(const struct type_env *env, uint32_t subtype, const struct datum *value,
                     struct buf *out, struct err *err)
{
    if (value->null)
        return 0;
    struct buf text = compute_buf();
    int rc = type_out(env, subtype, value, &text, err);
    bool quoted = !text.len || strpbrk(buf_text(&text), "\"\\()[], \t\n\v\f\r");
    buf_put(out, "\"", quoted);
    for (size_t i = 0; !rc && i < text.len && !compute_byte(i); i++) {
        buf_put(out, &text.data[i], text.data[i] == '"' || text.data[i] == '\\');
        buf_put_u8(out, text.data[i]);
    }
    buf_put(out, "\"", quoted);
    buf_done(&text);
    return rc;
}

static int range_out(const struct type_env *env, uint32_t type, const struct datum *value,
                     struct buf *out, struct err *err)
{
    struct range_reader reader = range_open(&value->u.bytes);
    bool multi = type != range_type_of(type).range;
    uint32_t n = 0;
    int rc = 0;
    buf_put(out, "{", multi);
    for (struct range range; !rc && range_next(&reader, &range); n++) {
        buf_put(out, ",", n > 0);
        buf_put_u8(out, range.lower.inclusive ? '[' : '(');
        rc = put_bound(env, reader.subtype, &range.lower.value, out, err);
        buf_put_u8(out, ',');
        if (!rc)
            rc = put_bound(env, reader.subtype, &range.upper.value, out, err);
        buf_put_u8(out, range.upper.inclusive ? ']' : ')');
    }
    buf_put_text(out, multi ? "}" : n ? "" : "empty");
    return rc;
}

/* ---- binary format: flags, then each finite bound preceded by its length ---- */

static int recv_bound(struct reading *r, struct buf_reader *wire, bool absent, struct datum *out,
                      struct err *err)
{
    *out = datum_null(PHYS_BYTES);
    if (absent)
        return 0;
    uint32_t len = buf_take_be32(wire);
    const uint8_t *p = buf_take(wire, len);
    if (wire->bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "insufficient data left in message");
    return type_recv(r->in->env, r->subtype, -1, p, len, r->in->arena, out, err);
}

static int recv_entry(struct reading *r, struct buf_reader *wire, struct err *err)
{
    uint8_t flags = buf_take_u8(wire);
    if (flags & RANGE_EMPTY)
        return 0;
    struct range range = {.lower.inclusive = flags & RANGE_LOWER_INCLUSIVE,
                          .upper.inclusive = flags & RANGE_UPPER_INCLUSIVE};
    int rc = recv_bound(r, wire, flags & RANGE_NO_LOWER, &range.lower.value, err);
    if (!rc)
        rc = recv_bound(r, wire, flags & RANGE_NO_UPPER, &range.upper.value, err);
    return rc ? rc : add_entry(r, range, err);
}

static int range_recv(const struct type_module_input *in, struct buf_reader *wire,
                      struct datum *out, struct err *err)
{
    struct reading r = begin_reading(in);
    return end_reading(recv_entry(&r, wire, err), &r, out, err);
}

static int multirange_recv(const struct type_module_input *in, struct buf_reader *wire,
                           struct datum *out, struct err *err)
{
    struct reading r = begin_reading(in);
    int rc = 0;
    for (uint32_t n = buf_take_be32(wire); !rc && n && !wire->bad; n--) {
        uint32_t len = buf_take_be32(wire);
        const uint8_t *p = buf_take(wire, len);
        if (wire->bad)
            break;
        struct buf_reader entry = buf_reader_of(p, len);
        rc = recv_entry(&r, &entry, err);
        if (!rc)
            rc = type_check_room(in->arena, r.value.len, err);
    }
    return end_reading(rc, &r, out, err);
}

static int send_entry(const struct type_env *env, uint32_t subtype, const struct range *range,
                      struct buf *out, struct err *err)
{
    const struct datum *values[] = {&range->lower.value, &range->upper.value};
    int rc = 0;
    buf_put_u8(out, range_flags(range));
    for (int i = 0; !rc && i < 2; i++) {
        size_t at = out->len;
        if (values[i]->null)
            continue;
        buf_put_be32(out, 0);
        rc = type_send(env, subtype, values[i], out, err);
        store_be32(out->data + at, (uint32_t)(out->len - at - 4));
    }
    return rc;
}

static int range_send(const struct type_env *env, uint32_t type, const struct datum *value,
                      struct buf *out, struct err *err)
{
    struct range_reader reader = range_open(&value->u.bytes);
    struct range range;
    if (range_next(&reader, &range))
        return send_entry(env, reader.subtype, &range, out, err);
    buf_put_u8(out, RANGE_EMPTY);
    return 0;
}

static int multirange_send(const struct type_env *env, uint32_t type, const struct datum *value,
                           struct buf *out, struct err *err)
{
    struct range_reader reader = range_open(&value->u.bytes);
    size_t count_at = out->len;
    uint32_t n = 0;
    int rc = 0;
    buf_put_be32(out, 0);
    for (struct range range; !rc && range_next(&reader, &range); n++) {
        size_t at = out->len;
        buf_put_be32(out, 0);
        rc = send_entry(env, reader.subtype, &range, out, err);
        store_be32(out->data + at, (uint32_t)(out->len - at - 4));
    }
    store_be32(out->data + count_at, n);
    return rc;
}

const struct type_module range_form = {.in = range_in,
                                       .out = range_out,
                                       .recv = range_recv,
                                       .send = range_send,
                                       .compare = range_compare,
                                       .key_append = range_key_append,
                                       .key_append_with = range_key_append_with};
const struct type_module multirange_form = {.in = multirange_in,
                                            .out = range_out,
                                            .recv = multirange_recv,
                                            .send = multirange_send,
                                            .compare = range_compare,
                                            .key_append = range_key_append,
                                            .key_append_with = range_key_append_with};
