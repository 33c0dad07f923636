/* guided_search.c: computes the steps of plan nodes. Steps are stored, so their hash must stay.
 *
 * An even step identifies an index by its definition, which a rename keeps and partitions share.
 * An odd step identifies it by its name. Only pins from store format 8 have odd steps. */
#include "planner/opt/node/guided_search.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "planner/cost/choice.h"
#include "types/stored/stored_text.h"

#define PENALTY_US 1e12

/* Returns the number that a column has in the topmost partitioned table. */
static uint64_t find_root_attnum(const struct planner *p, const struct cat_object *table,
                                 int32_t attnum)
{
    const struct cat_column *column = cat_column_at(table->relation, attnum);
    while (column && table->parent_oid &&
           (table = catalog_view_object(p->b->view, table->parent_oid)) && table->relation)
        column = cat_column_named(table->relation, column->name);
    return (uint64_t)(column ? column->attnum : attnum);
}

/* `text` is bound text (planner/catalog/catalog.h), or NULL. */
static uint64_t hash_expression(const struct planner *p, const struct cat_object *table,
                                const char *text)
{
    uint64_t hash = 0;
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);) {
        if (ref.kind != STORED_COLUMN)
            continue;
        hash += find_root_attnum(p, table, ref.attnum);
        hash = hash_bytes(text, (size_t)(ref.start - text), hash);
        text = ref.end;
    }
    return text ? hash_bytes(text, strlen(text), hash) : 0;
}

static uint64_t hash_index(const struct planner *p, const struct cat_object *table,
                           const struct cat_index *index)
{
    if (!index || index->primary)
        return 0;
    uint64_t hash = hash_u64(index->form, hash_expression(p, table, index->predicate));
    for (const struct cat_key_part *key = index->keys; key < index->keys + index->n_keys; key++) {
        hash = hash_combine(hash, key->attnum ? find_root_attnum(p, table, key->attnum)
                                              : hash_expression(p, table, key->expr));
        hash = hash_combine(hash, (uint64_t)key->collation << 32 | key->opclass);
        hash = hash_combine(hash, 2u * key->desc + key->nulls_first);
    }
    for (uint32_t i = 0; i < index->n_include; i++)
        hash = hash_combine(hash, find_root_attnum(p, table, index->include[i]));
    return hash;
}

/* Returns 0 if the node is neither a scan nor a join. */
static uint32_t step_of(const struct planner *p, const struct pnode *n)
{
    const struct plan_guide *guide = p->opt->judge->guide;
    bool uses_names = guide && guide->step_count && guide->steps[0] & 1;
    uint16_t kind = n->kind == PLAN_OP_MERGE_APPEND ? PLAN_OP_APPEND : n->kind;
    uint64_t inputs;
    if (kind == PLAN_OP_APPEND &&
        !uses_names) /* The constants decide how many partitions remain. */
        return 0;
    if (n->kind == PLAN_OP_SCAN || n->kind == PLAN_OP_KEY_SCAN) {
        const char *index = n->index ? n->index->name : "";
        inputs = uses_names ? hash_bytes(index, strlen(index), n->rel->number)
                            : hash_combine(hash_u64(n->rel->number, 0),
                                           hash_index(p, n->rel->object, n->index));
    } else if (n->kind == PLAN_OP_LOOKUP_JOIN && n->rels != n->child[0]->rels) {
        inputs = hash_combine(hash_u64(n->child[0]->rels, 0), n->rel->number);
    } else if (n->child[1] && n->kind != PLAN_OP_EITHER) {
        inputs = hash_combine(hash_u64(n->child[0]->rels, 0), n->child[1]->rels);
    } else {
        return 0;
    }
    uint32_t step = (uint32_t)hash_combine(inputs, kind);
    return uses_names ? step | 1 : (step | 2) & ~1u;
}

void guided_search_record(const struct planner *p, const struct pnode *root)
{
    if (!p->opt->judge)
        return;
    struct cost_judge *judge = p->opt->judge;
    struct plan_guide *taken = &judge->taken;
    for (const struct pnode *n = root; n; n = n->child[0]) {
        uint32_t step = step_of(p, n);
        guided_search_record(p, n->child[1]);
        if (!step || plan_guide_has_step(taken, step))
            continue;
        judge->is_point_query = !taken->id && n->kind == PLAN_OP_SCAN && n->scanned <= 1 &&
                                n->index && (n->index->primary || n->index->unique);
        taken->id += hash_u64(step, 0);
        if (taken->step_count < GUIDE_STEPS_MAX)
            taken->steps[taken->step_count++] = step;
    }
}

double guided_search_penalty(const struct planner *p, const struct pnode *n)
{
    const struct plan_guide *guide = p->opt->judge ? p->opt->judge->guide : NULL;
    for (; guide && n; n = n->child[0]) {
        uint32_t step = step_of(p, n);
        if (step)
            return plan_guide_has_step(guide, step) ? 0 : PENALTY_US;
    }
    return 0;
}

double guided_search_tree_penalty(const struct planner *p, const struct pnode *n)
{
    double penalty = 0;
    for (; n && p->opt->judge && p->opt->judge->guide; n = n->child[0])
        penalty += (step_of(p, n) ? guided_search_penalty(p, n) : 0) +
                   guided_search_tree_penalty(p, n->child[1]);
    return penalty;
}
