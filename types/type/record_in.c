/* record_in.c: text input and binary input and output for composite types (see user_type.h). */
#include <string.h>

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "types/type/extension.h"
#include "types/type/record.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/type_module.h"
#include "types/type/user_type.h"

struct row_reader {
    const struct type_env *env;
    const struct user_type_names *names;
    struct user_field *fields;
    uint32_t n;
    struct buf row;
};

static int begin_row(struct row_reader *r, uint32_t type, struct arena *arena, struct err *err)
{
    r->row = compute_buf();
    if (stack_left() < STACK_RESERVE / 2)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    int rc = user_type_names(r->env, &r->names, err);
    if (rc)
        return rc;
    r->n = r->names->fields_of(r->env->names_ctx, type, arena, &r->fields);
    record_begin(&r->row, r->n);
    return 0;
}

static struct datum null_of(const struct user_field *f)
{
    return datum_null((enum phys_kind)type_storage(f->type, -1).kind);
}

static int add_field(struct row_reader *r, const struct user_field *f, const struct datum *value,
                     struct err *err)
{
    record_add(&r->row, f->type, f->name, (uint32_t)strlen(f->name), value);
    return f->domain && r->names->check_domain
               ? r->names->check_domain(r->env->names_ctx, f->domain, f->type, value, 1, err)
               : 0;
}

static int end_row(struct row_reader *r, int rc, struct arena *arena, struct datum *out,
                   struct err *err)
{
    rc = type_module_outcome(rc, err);
    if (!rc)
        rc = record_end(&r->row, err);
    if (!rc) {
        struct datum row = datum_bytes(r->row.data, (uint32_t)r->row.len);
        *out = compute_copy_datum(&row, arena);
    }
    buf_done(&r->row);
    return rc;
}

/* ---- text ---- */

struct row_text {
    const char *text;
    size_t len, at;
};

static int refuse_text(const struct row_text *t, const char *why, struct err *err)
{
    err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "malformed record literal: \"%.*s\"",
            err_shown(t->len), t->text);
    err_detail(err, "%s", why);
    return ERR_INVALID_TEXT_REPRESENTATION;
}

static void skip_spaces(struct row_text *t)
{
    while (t->at < t->len && scalar_is_space(t->text[t->at]) && !compute_byte(t->at))
        t->at++;
}

static bool take_char(struct row_text *t, char c)
{
    bool there = t->at < t->len && t->text[t->at] == c;
    t->at += there;
    return there;
}

/* Reads one field of a record literal into `field`, up to the comma or parenthesis that ends it,
 * and removes quotes and escapes. */
static int read_field(struct row_text *t, struct buf *field, struct err *err)
{
    buf_reset(field);
    for (bool quoted = false; t->at < t->len;) {
        char c = t->text[t->at];
        if (!quoted && (c == ',' || c == ')'))
            return 0;
        if (compute_byte(t->at++))
            return compute_check(0, err);
        if (c == '\\' && t->at < t->len)
            buf_put_u8(field, (uint8_t)t->text[t->at++]);
        else if (c == '"' && !(quoted && take_char(t, '"')))
            quoted = !quoted;
        else
            buf_put_u8(field, (uint8_t)c);
    }
    return refuse_text(t, "Unexpected end of input.", err);
}

static int read_fields(struct row_reader *r, struct row_text *t, struct arena *arena,
                       struct err *err)
{
    struct buf field = compute_buf();
    int rc = 0;
    for (uint32_t i = 0; i < r->n && !rc; i++) {
        const struct user_field *f = &r->fields[i];
        struct datum value = null_of(f);
        if (i && !take_char(t, ','))
            rc = refuse_text(t, "Too few columns.", err);
        size_t start = t->at;
        if (!rc)
            rc = read_field(t, &field, err);
        if (!rc && t->at > start)
            rc = type_in(r->env, f->type, f->typmod, buf_text(&field), field.len, arena, &value,
                         err);
        if (!rc)
            rc = add_field(r, f, &value, err);
    }
    buf_done(&field);
    return rc;
}

int record_in(const struct type_env *env, uint32_t type, const char *text, size_t len,
              struct arena *arena, struct datum *out, struct err *err)
{
    struct row_reader r = {.env = env};
    struct row_text t = {text, len, 0};
    int rc = begin_row(&r, type, arena, err);
    skip_spaces(&t);
    if (!rc && !take_char(&t, '('))
        rc = refuse_text(&t, "Missing left parenthesis.", err);
    if (!rc)
        rc = read_fields(&r, &t, arena, err);
    if (!rc && !take_char(&t, ')'))
        rc = refuse_text(&t, "Too many columns.", err);
    skip_spaces(&t);
    if (!rc && t.at < len)
        rc = refuse_text(&t, "Junk after right parenthesis.", err);
    return end_row(&r, rc, arena, out, err);
}

/* ---- binary ---- */

static int receive_field(struct row_reader *r, const struct user_field *f, struct buf_reader *in,
                         struct arena *arena, struct err *err)
{
    struct datum value = null_of(f);
    uint32_t type = buf_take_be32(in), len = buf_take_be32(in);
    const uint8_t *data = buf_take(in, len == UINT32_MAX ? 0 : len);
    if (in->bad)
        return err_set(err, ERR_INVALID_BINARY_REPRESENTATION, "insufficient data left in message");
    /* As in PostgreSQL, OIDs of user-defined types and of extensions are not checked, because they
     * may come from another database. */
    if (type != f->type && type_info(type) && !type_is_user(type) && !type_is_user(f->type) &&
        !extension_has(type) && !extension_has(f->type))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "binary data has type %u instead of expected %u in record column %u", type,
                       f->type, (uint32_t)(f - r->fields) + 1);
    int rc = len == UINT32_MAX
                 ? 0
                 : type_recv(r->env, f->type, f->typmod, data, len, arena, &value, err);
    return rc ? rc : add_field(r, f, &value, err);
}

int record_recv(const struct type_env *env, uint32_t type, const uint8_t *data, size_t len,
                struct arena *arena, struct datum *out, struct err *err)
{
    struct row_reader r = {.env = env};
    struct buf_reader in = buf_reader_of(data, len);
    int rc = begin_row(&r, type, arena, err);
    uint32_t n = buf_take_be32(&in);
    if (!rc && (in.bad || n != r.n))
        rc =
            err_set(err, ERR_DATATYPE_MISMATCH, "wrong number of columns: %u, expected %u", n, r.n);
    for (uint32_t i = 0; i < r.n && !rc; i++)
        rc = receive_field(&r, &r.fields[i], &in, arena, err);
    if (!rc && buf_reader_left(&in))
        rc = err_set(err, ERR_INVALID_BINARY_REPRESENTATION, "incorrect binary data format");
    return end_row(&r, rc, arena, out, err);
}

int record_send_named(const struct type_env *env, uint32_t type, const struct bytes_view *row,
                      struct buf *out, struct err *err)
{
    enum { FIELD_HEAD = 8, ARRAY_ITEM_TYPE_AT = 8 };
    const struct user_type_names *names;
    struct user_field *fields;
    struct arena arena;
    size_t at = out->len + sizeof(uint32_t);
    int rc = user_type_names(env, &names, err);
    if (rc || (rc = record_send(env, row, out, err)))
        return rc;
    arena_init(&arena, NULL);
    uint32_t n = names->fields_of(env->names_ctx, type, &arena, &fields);
    for (uint32_t i = 0; i < n && at < out->len; i++) {
        uint8_t *field = out->data + at;
        bool is_declared = public_type_resolve(load_be32(field)) == fields[i].type;
        uint32_t domain = is_declared ? fields[i].domain : 0;
        uint32_t len = load_be32(field + sizeof domain);
        if (domain)
            store_be32(field, domain);
        if ((domain & USER_TYPE_ARRAY) && len != UINT32_MAX)
            store_be32(field + FIELD_HEAD + ARRAY_ITEM_TYPE_AT, user_type_object(domain));
        at += FIELD_HEAD + (len == UINT32_MAX ? 0 : len);
    }
    arena_done(&arena);
    return 0;
}
