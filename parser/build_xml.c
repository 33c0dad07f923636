/* build_xml.c: builds the syntax trees of SQL/XML expressions. */
#include "parser/build_xml_int.h"

#include <string.h>

struct ast_node *build_xml_text(struct parse_state *ps, uint32_t start, const char *text)
{
    struct ast_a_const *c = ast_to(a_const, build_node(ps, AST_a_const, start));
    c->kind = AST_CONST_STRING;
    c->text = text;
    return &c->node;
}

struct ast_list *build_xml_pair(struct parse_state *ps, struct ast_list *pairs, const char *name,
                                struct ast_node *value)
{
    const struct ast_list *fields =
        value->tag == AST_column_ref ? ast_to(column_ref, value)->fields : NULL;
    if (!name && fields && ast_is(string, fields->items[fields->count - 1]))
        name = ast_string_at(fields, fields->count - 1);
    if (!name)
        build_error(ps, ERR_SYNTAX_ERROR, value->start,
                    "unnamed XML value must be a column reference");
    return ADD(ADD(pairs, build_xml_text(ps, value->start, name ? name : "")), value);
}

struct ast_node *build_xml_element(struct parse_state *ps, uint32_t start, const char *name,
                                   const struct ast_list *pairs, const struct ast_list *content)
{
    /* Bounds the search for duplicates. No function call can have this many arguments. */
    enum { COMPARED_MAX = 200 };
    uint32_t n = ast_count(pairs);
    struct ast_list *args =
        LIST2(build_xml_text(ps, start, name), build_int_const(ps, start, (int32_t)(n / 2)));
    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t k = 0; i % 2 == 0 && k < i && i < COMPARED_MAX; k += 2)
            if (strcmp(ast_to(a_const, pairs->items[i])->text,
                       ast_to(a_const, pairs->items[k])->text) == 0)
                build_error(ps, ERR_SYNTAX_ERROR, pairs->items[i]->start,
                            "XML attribute name \"%s\" appears more than once",
                            ast_to(a_const, pairs->items[i])->text);
        args = ADD(args, pairs->items[i]);
    }
    for (uint32_t i = 0; i < ast_count(content); i++)
        args = ADD(args, content->items[i]);
    return build_sql_call(ps, start, start, "xmlelement", args);
}

struct ast_node *build_is_document(struct parse_state *ps, struct ast_node *arg,
                                   struct parse_token op, bool negated)
{
    struct ast_node *call = build_sql_call(ps, arg->start, op.start, "xml_is_document", LIST1(arg));
    if (!negated)
        return call;
    struct ast_node *opposite = build_not(ps, op, call);
    opposite->start = call->start;
    return opposite;
}

void build_xml_option(struct parse_state *ps, struct ast_xml_column *column, const char *word,
                      struct ast_node *value)
{
    struct ast_node **place = word ? &column->path : &column->default_value;
    if (word && strcmp(word, "path") != 0)
        build_error(ps, ERR_SYNTAX_ERROR, value->start, "unrecognized column option \"%s\"", word);
    else if (*place)
        build_error(ps, ERR_SYNTAX_ERROR, value->start, "only one %s value is allowed",
                    word ? "PATH" : "DEFAULT");
    *place = value;
}
