/* Functions that produce XML. The parser rewrites SQL/XML syntax into calls of these functions and
 * passes XML names as text arguments (see parser/build_xml.c). */
#include <string.h>
#include <strings.h>

#include "types/func/func_oid.h"
#include "types/func/kern.h"
#include "types/func/kern_row.h"
#include "types/type/module/xml.h"

static const char *chars_of(const struct datum *d)
{
    return (const char *)view_data(&d->u.bytes);
}

/* ---- reading ---- */

static int check_arg(struct kern_row *r, enum xml_kind kind, struct err *err)
{
    return xml_check(chars_of(&r->arg[0]), row_len(r, 0), kind, r->arena, err);
}

static bool needs_document(const struct kern_row *r)
{
    return r->call->env && r->call->env->needs_xml_document;
}

/* XMLPARSE, whose second argument is true if the text must be a document rather than content. The
 * cast from text has no such argument, and follows the setting xmloption. */
ROW_KERNEL(xmlparse)
{
    bool whole = r->n_args == 2 ? r->arg[1].u.b : needs_document(r);
    return check_arg(r, whole ? XML_DOCUMENT : XML_CONTENT, err) ? err->code : give(r, r->arg[0]);
}

static int give_well_formed(struct kern_row *r, enum xml_kind kind, struct err *err)
{
    int rc = check_arg(r, kind, err);
    bool malformed = rc == ERR_INVALID_XML_CONTENT || rc == ERR_INVALID_XML_DOCUMENT;
    return rc && !malformed ? rc : give_bool(r, !rc);
}

ROW_KERNEL(xml_is_document)
{
    return give_well_formed(r, XML_DOCUMENT, err);
}

ROW_KERNEL(xml_is_content)
{
    return give_well_formed(r, XML_CONTENT, err);
}

ROW_KERNEL(xml_is_well_formed)
{
    return give_well_formed(r, needs_document(r) ? XML_DOCUMENT : XML_CONTENT, err);
}

ROW_KERNEL(xmlserialize)
{
    enum xml_kind kind = r->n_args > 1 && r->arg[1].u.b ? XML_DOCUMENT : XML_CONTENT;
    bool indents = r->n_args > 2 && r->arg[2].u.b;
    int rc = indents ? xml_put_indented(chars_of(&r->arg[0]), row_len(r, 0), kind, r->arena,
                                        r->text, err)
             : kind == XML_DOCUMENT ? check_arg(r, kind, err)
                                    : 0;
    if (rc == ERR_INVALID_XML_DOCUMENT)
        return err_set(err, ERR_NOT_AN_XML_DOCUMENT, "not an XML document");
    return rc ? rc : indents ? give_text(r) : give(r, r->arg[0]);
}

ROW_KERNEL(xmltext)
{
    const char *text = chars_of(&r->arg[0]);
    for (uint32_t i = 0; i < row_len(r, 0); i++) {
        if (i % 1024 == 0 && type_check_room(r->arena, r->text->len, err))
            return err->code;
        xml_put_escaped(text + i, 1, text[i] == '"' || text[i] == '\r', r->text);
    }
    return give_text(r);
}

/* Enforces NOT NULL on an XMLTABLE column. The arguments are the value and the column name. */
ROW_KERNEL(xml_present)
{
    return r->arg[0].null
               ? err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "null is not allowed in column \"%s\"",
                         r->arg[1].null ? "" : row_name(r, 1))
               : give(r, r->arg[0]);
}

/* ---- comments, instructions, declarations ---- */

ROW_KERNEL(xmlcomment)
{
    const char *text = chars_of(&r->arg[0]);
    uint32_t len = row_len(r, 0);
    if (memmem(text, len, "--", 2) || (len && text[len - 1] == '-'))
        return err_set(err, ERR_INVALID_XML_COMMENT, "invalid XML comment");
    buf_put_text(r->text, "<!--");
    buf_put(r->text, text, len);
    buf_put_text(r->text, "-->");
    return give_text(r);
}

ROW_KERNEL(xmlpi)
{
    if (!r->arg[0].null && strcasecmp(row_name(r, 0), "xml") == 0)
        return err_set(err,
                       r->call->env->pg_version >= PG_18 ? ERR_INVALID_XML_PROCESSING_INSTRUCTION
                                                         : ERR_SYNTAX_ERROR,
                       "XML processing instruction target name cannot be xml");
    if (r->arg[0].null || (r->n_args == 2 && r->arg[1].null))
        return give_null(r);
    buf_put_text(r->text, "<?");
    xml_put_name(chars_of(&r->arg[0]), row_len(r, 0), r->text);
    if (r->n_args == 2) {
        const char *text = chars_of(&r->arg[1]), *end = text + row_len(r, 1);
        if (memmem(text, row_len(r, 1), "?>", 2))
            return err_set(err, ERR_INVALID_XML_PROCESSING_INSTRUCTION,
                           "invalid XML processing instruction");
        text = form_skip_signs(text, end, " ");
        buf_put_u8(r->text, ' ');
        buf_put(r->text, text, (size_t)(end - text));
    }
    buf_put_text(r->text, "?>");
    return give_text(r);
}

/* XMLROOT. The arguments are the XML value, the version, and the standalone option, which is 'yes',
 * 'no', 'no value', or '' to leave it unchanged. */
ROW_KERNEL(xmlroot)
{
    struct xml_head head;
    if (r->arg[0].null)
        return give_null(r);
    (void)xml_head_read(chars_of(&r->arg[0]), row_len(r, 0), &head);
    const char *said = r->arg[2].null ? "" : row_name(r, 2);
    head.version = r->arg[1].null ? NULL : chars_of(&r->arg[1]);
    head.version_len = r->arg[1].null ? 0 : row_len(r, 1);
    if (head.version && memchr(head.version, '"', head.version_len))
        return err_set(err, ERR_INVALID_XML_CONTENT, "invalid XML version");
    if (*said)
        head.standalone = strcmp(said, "yes") == 0  ? XML_STANDALONE_YES
                          : strcmp(said, "no") == 0 ? XML_STANDALONE_NO
                                                    : XML_STANDALONE_OMITTED;
    xml_head_put(&head, r->text);
    buf_put(r->text, chars_of(&r->arg[0]) + head.len, row_len(r, 0) - head.len);
    return give_text(r);
}

/* XMLCONCAT. The XML declaration of the result has a version only if all parts have the same one,
 * and a standalone option only if all parts have one. */
ROW_KERNEL(xmlconcat)
{
    struct array parts = {0};
    struct xml_head all = {0}, head;
    struct buf bodies = compute_buf();
    uint32_t n = 0;
    array_open(&r->arg[0].u.bytes, &parts);
    for (struct datum d = {0}; parts.n && array_next(&parts, &d);) {
        if (d.null)
            continue;
        (void)xml_head_read(chars_of(&d), d.u.bytes.len, &head);
        buf_put(&bodies, chars_of(&d) + head.len, d.u.bytes.len - head.len);
        if (n++ == 0) {
            all = head;
            all.version =
                head.version ? arena_strndup(r->arena, head.version, head.version_len) : NULL;
        }
        if (!head.version || !all.version || head.version_len != all.version_len ||
            memcmp(head.version, all.version, all.version_len) != 0)
            all.version = NULL;
        if (all.standalone && head.standalone != XML_STANDALONE_YES)
            all.standalone = head.standalone;
    }
    xml_head_put(&all, r->text);
    buf_put(r->text, bodies.data, bodies.len);
    buf_done(&bodies);
    return n ? give_text(r) : give_null(r);
}

/* ---- elements ---- */

static int put_bytes(struct kern_row *r, const struct datum *value, struct buf *out,
                     struct err *err)
{
    const char *how = NULL;
    struct datum coded;
    if (kern_row_setting(r, "xmlbinary", &how, err))
        return err->code;
    bool hex = how && strcasecmp(how, "hex") == 0;
    struct datum args[] = {*value, hex ? datum_bytes("hex", 3) : datum_bytes("base64", 6)};
    if (kern_row_call(r, FN_ENCODE, args, &coded, err))
        return err->code;
    for (uint32_t i = 0; i < coded.u.bytes.len && !compute_byte(i); i++) {
        char c = chars_of(&coded)[i];
        buf_put_u8(out, (uint8_t)(hex && c >= 'a' ? c - 'a' + 'A' : c));
    }
    return 0;
}

/* Writes a value to `out` in its XML Schema format, without escaping it. */
static int put_plain(struct kern_row *r, uint32_t type, const struct datum *value, struct buf *out,
                     struct err *err)
{
    struct type_env iso = *r->call->env;
    bool is_timestamp = type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ;
    iso.date_style = TYPE_STYLE_ISO;
    if (type == TYPE_BYTEA)
        return put_bytes(r, value, out, err);
    if (type == TYPE_BOOL)
        buf_put_text(out, value->u.b ? "true" : "false");
    else if (type_out(&iso, type, value, out, err))
        return err->code;
    if ((is_timestamp || type == TYPE_DATE) && strstr(buf_text(out), "infinity"))
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "XML does not support infinite %s values",
                       is_timestamp ? "timestamp" : "date");
    uint8_t *blank = is_timestamp ? memchr(out->data, ' ', out->len) : NULL;
    if (blank)
        *blank = 'T';
    if (type == TYPE_TIMESTAMPTZ && strchr("+-", out->data[out->len - 3]))
        buf_put_text(out, ":00");
    return 0;
}

static int put_scalar(struct kern_row *r, uint32_t type, const struct datum *value,
                      bool in_attribute, struct err *err)
{
    struct buf plain = compute_buf();
    int rc = put_plain(r, type, value, &plain, err);
    if (!rc)
        rc = kern_room(r->call, r->text, 6 * plain.len, err);
    if (!rc && type == TYPE_XML && !in_attribute)
        buf_put(r->text, plain.data, plain.len);
    else if (!rc)
        xml_put_escaped((const char *)plain.data, plain.len, in_attribute, r->text);
    buf_done(&plain);
    return rc;
}

static int put_content(struct kern_row *r, uint32_t type, const struct datum *value,
                       struct err *err)
{
    struct array items = {0};
    int rc = 0;
    if (!array_element_type(type))
        return put_scalar(r, type, value, false, err);
    array_open(&value->u.bytes, &items);
    for (struct datum d = {0}; !rc && items.n && array_next(&items, &d);) {
        if (d.null)
            continue;
        buf_put_text(r->text, "<element>");
        rc = put_scalar(r, array_element_type(type), &d, false, err);
        buf_put_text(r->text, "</element>");
    }
    return rc;
}

/* The arguments of one row of a variadic call, which may be more than struct kern_row can hold. */
struct arguments {
    struct kern_row *r;
    uint32_t row, n;
};

static struct datum argument(const struct arguments *a, uint32_t i)
{
    return vec_datum(&a->r->call->args[i], a->row);
}

static int put_name(const struct arguments *a, uint32_t i, const char *before, const char *behind,
                    struct err *err)
{
    struct datum name = argument(a, i);
    if (a->r->call->arg_types[i] != TYPE_TEXT || name.null || !name.u.bytes.len)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "an XML name must be a string");
    buf_put_text(a->r->text, before);
    xml_put_name(chars_of(&name), name.u.bytes.len, a->r->text);
    buf_put_text(a->r->text, behind);
    return 0;
}

/* Writes the result of XMLFOREST. The arguments are pairs of an element name and a value. */
static int put_forest(const struct arguments *a, struct err *err)
{
    for (uint32_t i = 0; i + 1 < a->n; i += 2) {
        struct datum value = argument(a, i + 1);
        if (!value.null && (put_name(a, i, "<", ">", err) ||
                            put_content(a->r, a->r->call->arg_types[i + 1], &value, err) ||
                            put_name(a, i, "</", ">", err)))
            return err->code;
    }
    return 0;
}

/* Writes the result of XMLELEMENT. The arguments are the element name, the number of attributes, a
 * name and a value for each attribute, and then the content. */
static int put_element(const struct arguments *a, struct err *err)
{
    const uint32_t *types = a->r->call->arg_types;
    struct datum count =
        a->n > 1 && types[1] == TYPE_INT4 ? argument(a, 1) : datum_null(PHYS_INT32);
    if (count.null || count.u.i32 < 0 || (uint32_t)count.u.i32 > (a->n - 2) / 2)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid arguments of an XML element");
    uint32_t i = 2, n_parts = 0;
    int rc = put_name(a, 0, "<", "", err);
    for (; !rc && i < 2 + 2 * (uint32_t)count.u.i32; i += 2) {
        struct datum value = argument(a, i + 1);
        if (value.null)
            continue;
        if (!(rc = put_name(a, i, " ", "=\"", err)))
            rc = put_scalar(a->r, types[i + 1], &value, true, err);
        buf_put_u8(a->r->text, '"');
    }
    for (; !rc && i < a->n; i++) {
        struct datum value = argument(a, i);
        if (value.null)
            continue;
        buf_put(a->r->text, ">", n_parts++ == 0);
        rc = put_content(a->r, types[i], &value, err);
    }
    if (!n_parts)
        buf_put_text(a->r->text, "/>");
    return rc || !n_parts ? rc : put_name(a, 0, "</", ">", err);
}

static int make_rows(struct func_call *call, int (*put)(const struct arguments *, struct err *),
                     struct err *err)
{
    struct arena arena;
    struct buf text = compute_buf();
    struct kern_row r = {.call = call, .arena = &arena, .text = &text};
    int rc = 0;
    arena_init(&arena, call->arena->account);
    for (uint32_t i = 0; !rc && i < call->n; i++) {
        struct arguments a = {&r, call_row(call, i), call->n_args};
        buf_reset(&text);
        arena_reset(&arena);
        if ((rc = put(&a, err)) || (rc = type_check_room(call->arena, text.len, err)))
            call->failed = i;
        else if (text.len)
            out_bytes(call, a.row, text.data, text.len);
        else
            out_null(call, a.row);
    }
    buf_done(&text);
    arena_done(&arena);
    return rc;
}

KERNEL(xmlelement)
{
    return make_rows(call, put_element, err);
}

KERNEL(xmlforest)
{
    return make_rows(call, put_forest, err);
}
