/* row_type_comment.h: the comment on the row type of a table or view.
 *
 * That type has no catalog object, so its comment is stored with those on the relation's parts
 * (cat_part_comment), under a number that is neither a column's nor an OID.
 */
#ifndef CAIRN_PLANNER_CATALOG_ROW_TYPE_COMMENT_H
#define CAIRN_PLANNER_CATALOG_ROW_TYPE_COMMENT_H

#include "planner/catalog/catalog.h"

enum { ROW_TYPE_COMMENT_PART = CATALOG_OID_FIRST - 1 };

#endif
