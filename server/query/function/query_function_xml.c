/* query_function_xml.c: maps the rows of a table or a query to XML. XMLELEMENT formats the
 * values. */
#include <string.h>
#include <strings.h>

#include "parser/ast_print.h"
#include "server/query/function/query_function.h"
#include "server/query/function/text_query.h"
#include "types/type/module/xml.h"

enum { ARG_SOURCE, ARG_NULLS, ARG_FOREST, ARG_NAMESPACE };

struct document {
    struct host_answer *a;
    const char *row_name, *row_attributes, **names;
    uint32_t column_count;
    struct buf text;
};

/* Unlike XMLELEMENT, this also escapes colons and the prefix "xml". */
static const char *escape_name(struct arena *arena, const char *name)
{
    struct buf plain = {0}, full = {0};
    xml_put_name(name, strlen(name), &plain);
    for (size_t i = 0; i < plain.len; i++) {
        if (plain.data[i] == ':' || (i == 0 && strncasecmp(name, "xml", 3) == 0))
            buf_printf(&full, "_x%04X_", plain.data[i]);
        else
            buf_put_u8(&full, plain.data[i]);
    }
    name = arena_strdup(arena, buf_text(&full));
    buf_done(&plain);
    buf_done(&full);
    return name;
}

/* Each value is <v>...</v>, or <v/> for a null. */
static int add_row(void *ctx, const struct datum *values, struct err *err)
{
    struct document *d = ctx;
    buf_printf(&d->text, "<%s%s>\n", d->row_name, d->row_attributes);
    for (uint32_t i = 0; i < d->column_count; i++) {
        const struct bytes_view *value = &values[i].u.bytes;
        if (value->len >= strlen("<v></v>")) {
            buf_printf(&d->text, "  <%s>", d->names[i]);
            buf_put(&d->text, view_data(value) + strlen("<v>"), value->len - strlen("<v></v>"));
            buf_printf(&d->text, "</%s>\n", d->names[i]);
        } else if (d->a->args[ARG_NULLS].u.b) {
            buf_printf(&d->text, "  <%s xsi:nil=\"true\"/>\n", d->names[i]);
        }
    }
    buf_printf(&d->text, "</%s>\n\n", d->row_name);
    return type_check_room(d->a->arena, d->text.len, err);
}

static int add_rows(struct document *d, const char *source, struct err *err)
{
    struct result_shape shape;
    struct buf sql = {0};
    if (text_query_describe(d->a, source, &shape, &source, err))
        return err->code;
    d->column_count = shape.n;
    d->names = arena_array(d->a->arena, const char *, shape.n + 1);
    buf_put_text(&sql, "SELECT ");
    for (uint32_t i = 0; i < shape.n; i++) {
        d->names[i] = escape_name(d->a->arena, shape.columns[i].name);
        buf_printf(&sql, "%sxmlelement(NAME v, c%u)", i ? ", " : "", i);
    }
    buf_printf(&sql, " FROM (%s\n) q", source);
    for (uint32_t i = 0; i < shape.n; i++)
        buf_printf(&sql, "%sc%u%s", i ? ", " : "(", i, i + 1 == shape.n ? ")" : "");
    int rc = text_query_run(d->a, buf_text(&sql), add_row, d, err);
    buf_done(&sql);
    return rc;
}

int query_function_to_xml(struct host_answer *a, bool is_table, struct err *err)
{
    bool is_forest = a->args[ARG_FOREST].u.b;
    const char *name = is_forest ? "row" : "table", *source;
    if (is_table) {
        const struct cat_object *table = catalog_view_object(a->view, arg_oid(a, ARG_SOURCE));
        if (!table || !table->relation)
            return err_set(err, ERR_UNDEFINED_TABLE, "table with OID %u does not exist",
                           arg_oid(a, ARG_SOURCE));
        const char *schema = catalog_view_namespace_name(a->view, table->namespace_oid);
        source = arena_printf(a->arena, "TABLE %s.%s", ast_print_name(a->arena, schema),
                              ast_print_name(a->arena, table->name));
        name = escape_name(a->arena, table->name);
    } else {
        source = arg_text(a, ARG_SOURCE);
    }
    const char *uri = arg_text(a, ARG_NAMESPACE);
    struct buf attributes = {0};
    buf_put_text(&attributes, " xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance");
    buf_put_text(&attributes, *uri ? "\" xmlns=\"" : "");
    xml_put_escaped(uri, strlen(uri), true, &attributes);
    buf_put_text(&attributes, "\"");
    struct document d = {a, is_forest ? name : "row", is_forest ? buf_text(&attributes) : "",
                         .text = {.task = task_running()}};
    if (!is_forest)
        buf_printf(&d.text, "<%s%s>\n\n", name, buf_text(&attributes));
    int rc = add_rows(&d, source, err);
    if (!is_forest)
        buf_printf(&d.text, "</%s>\n", name);
    buf_done(&attributes);
    if (rc)
        buf_done(&d.text);
    else
        answer_buf(a, &d.text);
    return rc;
}
