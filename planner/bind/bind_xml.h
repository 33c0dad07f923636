/* bind_xml.h: rewrites XMLTABLE as a query over the function cairn_xmltable, which returns each row
 * as an array of text values:
 *
 *     LATERAL (SELECT n, coalesce(cells[1]::type, default), ...
 *              FROM cairn_xmltable(path, document, ...) WITH ORDINALITY (cells, n))
 */
#ifndef CAIRN_PLANNER_BIND_BIND_XML_H
#define CAIRN_PLANNER_BIND_BIND_XML_H

#include "planner/bind/binder.h"

/* Builds the subquery that replaces `table`. The subquery shares its expression nodes with `table`,
 * so changes that the binder makes to them for storage also appear in the original tree. */
int xml_table_query(struct binder *b, const struct ast_xml_table *table, struct ast_node **out,
                    struct err *err) MUST_CHECK;

#endif
