/* rule.h: rules in the catalog: what is done instead of, or beside, an INSERT, UPDATE or DELETE of
 * a table or view.
 *
 * A rule is an object of its own whose parent_oid and namespace_oid are its relation, as a
 * trigger's are. Its texts are bound (catalog.h), but name the columns of NEW, OLD and of the
 * tables that they write as those are called; DDL keeps that true.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_RULE_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_RULE_H

#include "planner/catalog/catalog.h"

enum { CLASS_RULE = 2618 };

struct cat_rule {
    uint8_t command; /* PLAN_INSERT, PLAN_UPDATE, PLAN_DELETE */
    bool instead;
    char enabled;             /* as a trigger's: 'O', 'D', 'R', 'A' */
    const char *condition;    /* NULL = always */
    struct cat_texts actions; /* none: NOTHING */
};

/* A relation's rules in the order of their names, which is the one they apply in. */
uint32_t cat_rules_of(const struct catalog_view *view, uint32_t relation_oid, struct arena *arena,
                      const struct cat_object ***out);
/* "INSERT" */
const char *rule_command_name(uint8_t command);
/* CREATE RULE ...; */
int rule_put_definition(const struct catalog_view *view, const struct cat_object *rule,
                        struct buf *out, struct err *err) MUST_CHECK;

#endif
