/* setting_reader.h: recognizes the calls through which a statement can read a setting that one of
 * its own functions or triggers has changed. */
#ifndef CAIRN_TYPES_EXPR_SETTING_READER_H
#define CAIRN_TYPES_EXPR_SETTING_READER_H

#include <string.h>

#include "types/expr/tree.h"
#include "types/func/func.h"

/* Returns whether the node `e` calls current_setting or a user-defined STABLE function. */
static inline bool setting_reader_is_call(const struct expr *e)
{
    const struct func_info *f = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    return f && f->volatility == 's' &&
           (strcmp(f->name, "current_setting") == 0 || strcmp(f->name, "routine") == 0);
}

#endif
