/* settings_update.h: turns an UPDATE of pg_settings into a query that calls set_config.
 *
 *     UPDATE pg_settings SET setting = v FROM t WHERE c
 *     SELECT FROM (SELECT set_config(name, v::text, false) FROM pg_settings, t WHERE c) s
 *         WHERE set_config IS NULL
 *
 * The statement therefore has the rights of SET. The query returns no rows, and its command tag is
 * UPDATE 0, as with PostgreSQL's rule on that view.
 */
#ifndef CAIRN_PLANNER_BIND_SETTINGS_UPDATE_H
#define CAIRN_PLANNER_BIND_SETTINGS_UPDATE_H

#include "planner/bind/binder.h"

/* Returns the query for `stmt`, or NULL unless `stmt` assigns only pg_settings.setting and has no
 * RETURNING clause. */
const struct ast_node *settings_update_convert(struct binder *b,
                                               const struct ast_update_stmt *stmt);

#endif
