/* advice.h: what the planner is told and finds out when it is asked for index advice.
 *
 * The plan search only notes which tables it has searched and which subqueries it has planned.
 * ../index_advisor.h turns these notes into candidates.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_ADVICE_H
#define CAIRN_PLANNER_OPT_NODE_ADVICE_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

enum { ADVICE_KEYS_MAX = 4 };

/* An index that does not exist. A plan that is made with one must not be executed. */
struct assumed_index {
    const struct assumed_index *next;
    uint32_t table_oid;
    const struct ast_index_stmt *definition;
};

struct index_candidate {
    struct index_candidate *next;
    /* Another index without which this one is useless, as for the arms of an OR, or NULL. */
    struct index_candidate *partner;
    const char *sql; /* The CREATE INDEX statement, on one line. */
    uint32_t table_oid;
    uint64_t lead; /* A hash of the table, the access method and the first key. */
    uint32_t key_count;
    uint32_t entries_per_row;
    bool is_plain; /* All keys are columns in their default order, which `attnums` lists. */
    int32_t attnums[ADVICE_KEYS_MAX];
};

struct noted_search {
    struct noted_search *next;
    const struct search *search;
};

struct noted_subplan {
    struct noted_subplan *next;
    const struct pnode *root;
    uint32_t index; /* Its position among the plan's subplans. */
    double run_count;
};

struct advice {
    const struct assumed_index *assumed;
    bool wants_candidates;
    /* The planner sets the remaining fields. Their memory is in the plan's arena. */
    struct index_candidate *candidates;
    double predicted_us;  /* The time of the plan, with all runs of its subqueries. */
    uint32_t written_oid; /* The table that the statement changes, or 0. */
    double written_count; /* The entries that it adds to or removes from an index of that table. */
    struct noted_search *searches;
    struct noted_subplan *subplans;
};

struct planner;
/* These functions do nothing unless planner_options.advice is set. */
void advice_note_search(struct planner *p, const struct search *s);
void advice_note_subplan(struct planner *p, const struct pnode *root, uint32_t index,
                         double run_count);

#endif
