/* routine_alias.h: functions in language internal or C that name a built-in function.
 *
 * Schemas declare such an alias to give a built-in function other properties, such as an IMMUTABLE
 * unaccent for an index. It is stored and run as a SQL function that calls the built-in one. The
 * attributes "symbol" and "library" keep its declaration for the catalogs and for dumps.
 */
#ifndef CAIRN_PLANNER_CATALOG_ROUTINE_ALIAS_H
#define CAIRN_PLANNER_CATALOG_ROUTINE_ALIAS_H

#include "planner/catalog/routine.h"

/* Gives `routine`, whose parameters and result are set, the body that calls `symbol`. `library` is
 * NULL for language internal. Fails with feature_not_supported (0A000) unless the symbol belongs to
 * a built-in function whose types fit. */
int routine_alias_define(const struct catalog_view *view, struct cat_object *routine,
                         const char *library, const char *symbol, struct err *err) MUST_CHECK;

/* The language and the AS clause with which any routine was declared. */
struct routine_declaration {
    uint32_t language;
    const char *language_name, *source;
    const char *library; /* NULL unless the language is C. */
    float default_cost;
};

struct routine_declaration routine_alias_declaration(const struct cat_object *routine);

#endif
