/* ddl_text_search.h: CREATE and ALTER for text search configurations and dictionaries (see
 * planner/catalog/text_search.h). */
#ifndef CAIRN_SERVER_SQL_DDL_TYPE_DDL_TEXT_SEARCH_H
#define CAIRN_SERVER_SQL_DDL_TYPE_DDL_TEXT_SEARCH_H

#include "server/sql/ddl/common/ddl_class.h"

/* Executes CREATE TEXT SEARCH CONFIGURATION, and CREATE or ALTER TEXT SEARCH DICTIONARY. */
int ddl_define_search(struct ddl *d, const struct ast_define_stmt *stmt,
                      struct err *err) MUST_CHECK;

#endif
