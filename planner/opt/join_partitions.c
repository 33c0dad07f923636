#include "planner/opt/join_partitions.h"

#include <string.h>

#include "base/config/optimization.h"
#include "planner/opt/partitioned.h"
#include "types/expr/imply.h"

enum { PENALTY_US = 50000, OUTER_ROWS_MAX = 16 };

double join_partitions_penalty(const struct rel *rel)
{
    if (!rel || !rel->partitioned || !OPTIMIZATION(partition_selecting_join))
        return 0;

    const struct cat_relation *first = NULL;
    for (const struct partition_node *node = rel->read; node; node = node->next) {
        if (node->when || !is_partition(node->table) || node->table->relation->is_foreign)
            continue;
        if (first && first->tablespace != node->table->relation->tablespace)
            return PENALTY_US;
        first = node->table->relation;
    }
    return 0;
}

/* Returns whether `e` is the first key column of a table above the first partition of `rel`. */
static bool is_partition_key(const struct planner *p, const struct rel *rel, const struct expr *e)
{
    if (e->op != EXPR_COLUMN || e->rel != rel->number || e->index >= rel->n_visible)
        return false;

    const char *name = cat_column_at(rel->object->relation, rel->columns[e->index].attnum)->name;
    const struct cat_object *table = rel->read->table;
    while (table->oid != rel->object->oid && (table = partition_parent(p->b->view, table))) {
        int32_t attnum = partition_key_column(table, 0);
        if (attnum && !strcmp(cat_column_at(table->relation, attnum)->name, name))
            return true;
    }
    return false;
}

bool join_partitions_are_selected(const struct planner *p, const struct unit *outer,
                                  const struct unit *inner, const struct join_request *ask)
{
    if (outer->node->rows > OUTER_ROWS_MAX || join_partitions_penalty(inner->again) <= 0)
        return false;

    for (uint32_t i = 0; i < ask->n_terms; i++) {
        const struct expr *e = ask->terms[i];
        bool is_equality = e->op == EXPR_FUNC && e->oper && oper_strategy(e->oper) == STRATEGY_EQ;
        for (int side = 0; is_equality && side < 2; side++)
            if (is_partition_key(p, inner->again, expr_bare(e->args[side])) &&
                reads_only(e->args[!side], &outer->rels))
                return true;
    }
    return false;
}
