/* ast_print_xml.c: prints XMLTABLE and the SQL/XML expressions described in build_xml_int.h. */
#include <string.h>

#include "parser/ast_print_int.h"

static const char *text_at(const struct ast_list *args, uint32_t i)
{
    return ast_to(a_const, args->items[i])->text;
}

static void print_pairs(struct printer *p, const struct ast_list *args, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i += 2) {
        print_text(p, i > from ? ", " : "");
        print_child(p, args->items[i + 1]);
        print_text(p, " AS ");
        print_name(p, text_at(args, i));
    }
}

/* Prints XMLELEMENT, or XMLPI if `is_element` is false. The arguments of XMLPI do not include an
 * attribute count. */
static void print_named(struct printer *p, const struct ast_list *args, bool is_element)
{
    uint32_t rest = is_element ? 2 + 2 * (uint32_t)ast_to(a_const, args->items[1])->ival : 1;
    print_text(p, is_element ? "XMLELEMENT(NAME " : "XMLPI(NAME ");
    print_name(p, text_at(args, 0));
    if (rest > 2) {
        print_text(p, ", XMLATTRIBUTES(");
        print_pairs(p, args, 2, rest);
        print_text(p, ")");
    }
    for (uint32_t i = rest; i < args->count; i++)
        print_clause(p, ", ", args->items[i]);
}

static void print_root(struct printer *p, const struct ast_list *args)
{
    const char *standalone = text_at(args, 2);
    print_clause(p, "XMLROOT(", args->items[0]);
    print_clause(p, ", VERSION ", args->items[1]);
    if (*standalone)
        print_text(p, standalone[0] == 'y' ? ", STANDALONE YES"
                      : standalone[2]      ? ", STANDALONE NO VALUE"
                                           : ", STANDALONE NO");
}

static void print_xml_operand(struct printer *p, const struct ast_list *args)
{
    print_clause(p, ast_to(a_const, args->items[1])->ival ? "DOCUMENT " : "CONTENT ",
                 args->items[0]);
}

bool ast_print_is_xml_cast(const struct ast_type_cast *cast)
{
    if (!ast_is(func_call, cast->arg) || cast->node.at != cast->arg->at)
        return false;

    const struct ast_func_call *call = ast_to(func_call, cast->arg);
    return call->form == AST_FORM_SQL &&
           strcmp(ast_string_at(call->name, call->name->count - 1), "xmlserialize") == 0;
}

void print_xml_cast(struct printer *p, const struct ast_type_cast *cast)
{
    const struct ast_list *args = ast_to(func_call, cast->arg)->args;
    print_text(p, "XMLSERIALIZE(");
    print_xml_operand(p, args);
    print_clause(p, " AS ", cast->type);
    print_text(p, args->count > 2 ? " INDENT)" : ")");
}

bool print_xml_form(struct printer *p, const struct ast_func_call *c)
{
    const char *name = ast_string_at(c->name, c->name->count - 1);
    const struct ast_list *args = c->args;
    if (strncmp(name, "xml", 3) != 0)
        return false;
    if (strcmp(name, "xml_is_document") == 0) {
        print_text(p, "(");
        print_operand(p, args->items[0]);
        print_text(p, " IS DOCUMENT");
    } else if (strcmp(name, "xmlelement") == 0 || strcmp(name, "xmlpi") == 0) {
        print_named(p, args, name[3] == 'e');
    } else if (strcmp(name, "xmlforest") == 0) {
        print_text(p, "XMLFOREST(");
        print_pairs(p, args, 0, args->count);
    } else if (strcmp(name, "xmlroot") == 0) {
        print_root(p, args);
    } else if (strcmp(name, "xmlexists") == 0) {
        print_clause(p, "XMLEXISTS((", args->items[0]);
        print_clause(p, ") PASSING (", args->items[1]);
        print_text(p, ")");
    } else if (strcmp(name, "xmlconcat") == 0) {
        print_text(p, "XMLCONCAT(");
        print_list(p, args, ", ");
    } else {
        print_text(p, name[3] == 'p' ? "XMLPARSE(" : "XMLSERIALIZE(");
        print_xml_operand(p, args);
        print_text(p, name[3] == 'p' ? "" : args->count > 2 ? " AS text INDENT" : " AS text");
    }
    print_text(p, ")");
    return true;
}

static void print_parenthesized(struct printer *p, const char *before, const struct ast_node *value)
{
    if (!value)
        return;
    print_text(p, before);
    print_clause(p, "(", value);
    print_text(p, ")");
}

void print_xml_column(struct printer *p, const void *node)
{
    const struct ast_xml_column *c = node;
    print_name(p, c->name);
    print_text(p, c->type ? " " : " FOR ORDINALITY");
    print_child(p, c->type);
    print_parenthesized(p, " DEFAULT ", c->default_value);
    print_parenthesized(p, " PATH ", c->path);
    print_text(p, c->not_null ? " NOT NULL" : "");
}

void print_xml_table(struct printer *p, const void *node)
{
    const struct ast_xml_table *t = node;
    print_text(p, t->lateral ? "LATERAL XMLTABLE(" : "XMLTABLE(");
    for (uint32_t i = 0; i < ast_count(t->namespaces); i += 2) {
        print_parenthesized(p, i ? ", " : "XMLNAMESPACES (", t->namespaces->items[i + 1]);
        print_text(p, " AS ");
        print_name(p, text_at(t->namespaces, i));
    }
    print_parenthesized(p, t->namespaces ? "), " : "", t->path);
    print_parenthesized(p, " PASSING ", t->document);
    print_text(p, " COLUMNS ");
    print_list(p, t->columns, ", ");
    print_text(p, ")");
    print_clause(p, " AS ", t->alias);
}
