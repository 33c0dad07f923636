/* bind_xml.h: XMLTABLE is a query over the rows of cairn_xmltable, each an array of texts:
 *
 *     LATERAL (SELECT n, coalesce(cells[1]::type, default), ...
 *              FROM cairn_xmltable(path, document, ...) WITH ORDINALITY (cells, n))
 */
#ifndef CAIRN_PLANNER_BIND_BIND_XML_H
#define CAIRN_PLANNER_BIND_BIND_XML_H

#include "planner/bind/binder.h"

/* It shares the table's expressions, so that what is to be stored of them is written there. */
int xml_table_query(struct binder *b, const struct ast_xml_table *table, struct ast_node **out,
                    struct err *err) MUST_CHECK;

#endif
