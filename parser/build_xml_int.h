/* build_xml_int.h: builds SQL/XML expressions as ordinary function calls, with names passed as
 * string constants. ast_print_xml.c prints them in their original syntax.
 *
 *     XMLELEMENT(NAME n, XMLATTRIBUTES(x AS a), y)    xmlelement('n', 1, 'a', x, y)
 *     XMLFOREST(x AS a)                               xmlforest('a', x)
 *     XMLPARSE(DOCUMENT x)                            xmlparse(x, true)
 *     XMLROOT(x, VERSION v, STANDALONE YES)           xmlroot(x, v, 'yes')
 *     XMLSERIALIZE(CONTENT x AS t)                    xmlserialize(x, false)::t
 */
#ifndef CAIRN_PARSER_BUILD_XML_INT_H
#define CAIRN_PARSER_BUILD_XML_INT_H

#include "parser/build_int.h"

struct ast_node *build_xml_text(struct parse_state *ps, uint32_t start, const char *text);
/* Appends a name and its value to `pairs`. If `name` is NULL, the value must be a column reference,
 * and the column's name is used. */
struct ast_list *build_xml_pair(struct parse_state *ps, struct ast_list *pairs, const char *name,
                                struct ast_node *value);
struct ast_node *build_xml_element(struct parse_state *ps, uint32_t start, const char *name,
                                   const struct ast_list *pairs, const struct ast_list *content);
struct ast_node *build_is_document(struct parse_state *ps, struct ast_node *arg,
                                   struct parse_token op, bool negated);
/* Sets an option of an XMLTABLE column: PATH if `word` is "path", or DEFAULT if `word` is NULL. Any
 * other word or a repeated option is a syntax error. */
void build_xml_option(struct parse_state *ps, struct ast_xml_column *column, const char *word,
                      struct ast_node *value);

#endif
