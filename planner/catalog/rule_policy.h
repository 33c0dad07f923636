/* rule_policy.h: the contents of rules (deparse/rule.h) and policies (privilege/policy.h). */
#ifndef CAIRN_PLANNER_CATALOG_RULE_POLICY_H
#define CAIRN_PLANNER_CATALOG_RULE_POLICY_H

#include "planner/catalog/catalog.h"

struct cat_rule {
    uint8_t command; /* The event: PLAN_INSERT, PLAN_UPDATE or PLAN_DELETE. */
    bool instead;
    char enabled; /* 'O', 'D', 'R' or 'A', with the same meanings as in cat_trigger.enabled. */
    const char *condition; /* The stored WHERE condition, or NULL if the rule is unconditional. */
    struct cat_texts actions; /* The stored action statements. The list is empty for DO NOTHING. */
};

struct cat_policy {
    /* pg_policy.polcmd: '*' (ALL), 'r' (SELECT), 'a' (INSERT), 'w' (UPDATE) or 'd' (DELETE). */
    char command;
    bool restrictive;
    uint32_t n_roles;
    uint32_t *roles;
    /* The stored USING and WITH CHECK conditions. Each is NULL if the policy does not have it. */
    const char *using_query, *check_query;
    uint32_t n_columns;
    int32_t *columns; /* The attribute numbers of the table's columns that the conditions read. */
};

#endif
