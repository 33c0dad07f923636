/* rule.h: the catalog representation of rewrite rules, which run instead of or in addition to an
 * INSERT, UPDATE or DELETE on a table or view.
 *
 * A rule is a separate object that, like a trigger, has its relation as both parent_oid and
 * namespace_oid. Its condition and actions are stored as bound text (catalog.h), except that they
 * refer to the columns of NEW, OLD and the tables that they write by name. DDL keeps these names up
 * to date.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_RULE_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_RULE_H

#include "planner/catalog/catalog.h"
#include "planner/catalog/rule_policy.h"

/* Returns "INSERT", "UPDATE" or "DELETE" for a cat_rule.command. */
const char *rule_command_name(uint8_t command);
/* Appends the rule's CREATE RULE statement, including the final semicolon. */
int rule_put_definition(const struct catalog_view *view, const struct cat_object *rule,
                        struct buf *out, struct err *err) MUST_CHECK;

struct ast_node;

/* Returns the RETURNING list of a rule's action, or NULL if it has none or contains a star. */
struct ast_list **rule_find_returning(struct ast_node *action);

#endif
