/* bind_statistics.h: binds the expressions that have statistics. */
#ifndef CAIRN_PLANNER_BIND_STORED_BIND_STATISTICS_H
#define CAIRN_PLANNER_BIND_STORED_BIND_STATISTICS_H

#include "planner/bind/bind_index.h"

struct statistics_binding {
    const struct planner_options *options;
    const struct cat_object *table;
    struct arena *arena;
    bool checks_privileges;
    /* Turns `column` into the caller's reference to `attnum`. Returns false if it has none. */
    bool (*place_column)(const void *ctx, int32_t attnum, struct expr *column);
    const void *ctx;
};

/* Binds and folds a stored expression. It uses a binder of its own, so the statement that is being
 * planned needs no privilege on the expression's functions. */
int bind_statistics_expression(struct statistics_binding *binding, const char *bound,
                               struct expr **out, struct err *err) MUST_CHECK;

#endif
