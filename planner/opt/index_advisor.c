/* index_advisor.c: adds assumed indexes to tables, and predicts the time of the resulting plan. */
#include "planner/opt/index_advisor.h"

#include <math.h>
#include <string.h>

#include "planner/bind/collate.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "planner/opt/node/opt.h"
#include "planner/plan/plan_subplan.h"

/* ---- the definition of an assumed index ---- */

struct defining {
    const struct planner_options *options;
    struct arena *arena;
    const struct cat_object *table;
    struct cat_index *index;
};

static int refuse(const char *feature, struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s in an assumed index is not supported",
                   feature);
}

static int find_column(const struct defining *d, const char *name, const struct cat_column **out,
                       struct err *err)
{
    *out = name ? cat_column_named(d->table->relation, name) : NULL;
    return *out ? 0
                : err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist",
                          name ? name : "expr");
}

static int define_class(const struct defining *d, const struct ast_list *names,
                        struct cat_key_part *key, struct err *err)
{
    uint32_t count, method = index_method(d->index);
    const struct item_class *classes = item_class_table(&count);
    if (!names && (method == INDEX_BTREE ? catalog_type_is_ordered(d->options->view, key->type_oid)
                                         : item_class_default(method, key->type_oid) != NULL))
        return 0;
    for (uint32_t i = 0; names && i < count; i++) {
        if (classes[i].method == method && item_class_accepts(&classes[i], key->type_oid) &&
            strcmp(classes[i].name, ast_string_at(names, ast_count(names) - 1)) == 0) {
            key->opclass = classes[i].oid;
            return 0;
        }
    }
    return refuse(names ? "this operator class" : "a key of this type", err);
}

static int define_key(const struct defining *d, const struct ast_index_elem *element,
                      struct cat_key_part *key, struct err *err)
{
    const struct cat_column *column;
    struct expr *tree;
    if (element->collation)
        return refuse("COLLATE", err);
    if (element->expr) {
        /* Binding changes the tree, and the definition is bound again for each plan. */
        if (bind_table_expr(d->options, ast_copy(d->arena, element->expr), d->table, 0, "INDEX",
                            d->arena, &key->expr, &tree, err))
            return err->code;
        key->type_oid = tree->type;
        key->typmod = tree->typmod;
        key->collation = tree->collation;
    } else {
        if (find_column(d, element->name, &column, err))
            return err->code;
        *key = (struct cat_key_part){.attnum = column->attnum,
                                     .type_oid = column->type_oid,
                                     .typmod = column->typmod,
                                     .collation = column->collation};
    }
    key->desc = element->dir == AST_SORT_DESC;
    key->nulls_first =
        element->nulls == AST_NULLS_FIRST || (element->nulls == AST_NULLS_DEFAULT && key->desc);
    if (define_class(d, element->opclass, key, err))
        return err->code;
    collation_resolve_key(d->options->view, d->index, key);
    return 0;
}

static int define_index(const struct defining *d, const struct ast_index_stmt *statement,
                        struct err *err)
{
    enum { KEYS_MAX = 32 };
    const char *method = statement->access_method ? statement->access_method : "btree";
    bool is_inverted = strcmp(method, "gin") == 0;
    uint32_t key_count = ast_count(statement->params);
    if (!is_inverted && strcmp(method, "btree") != 0)
        return refuse("an access method other than btree and gin", err);
    if (statement->unique || statement->including || statement->where)
        return refuse("UNIQUE, INCLUDE or WHERE", err);
    if (key_count > KEYS_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                       KEYS_MAX);
    /* The index is never read, so it can borrow the table's storage. Size estimates then use the
     * table's size, which is an upper bound. */
    *d->index = (struct cat_index){.oid = d->table->oid,
                                   .name = statement->name ? statement->name : "assumed",
                                   .storage = d->table->relation->storage,
                                   .schema = d->table->relation->schema,
                                   .valid = true,
                                   .method = is_inverted ? INDEX_GIN : 0,
                                   .n_keys = key_count,
                                   .keys = arena_array(d->arena, struct cat_key_part, key_count)};
    for (uint32_t k = 0; k < key_count; k++)
        if (define_key(d, ast_to(index_elem, statement->params->items[k]), &d->index->keys[k], err))
            return err->code;
    d->index->form = index_choose_form(d->index);
    return 0;
}

int advice_add_assumed(const struct planner_options *options, const struct ast_node *statement,
                       struct arena *arena, const struct assumed_index **assumed, struct err *err)
{
    if (!ast_is(index_stmt, statement))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "only CREATE INDEX statements can be assumed");
    const struct ast_index_stmt *definition = ast_to(index_stmt, statement);
    const struct ast_range_var *name = definition->relation;
    const struct cat_object *table = catalog_view_relation(options->view, name->schema, name->name);
    struct cat_index index;
    if (!table)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s\" does not exist", name->name);
    if (!table->relation || table->relation->system || !table->relation->schema)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot create index on relation \"%s\"",
                       name->name);
    if (define_index(&(struct defining){options, arena, table, &index}, definition, err))
        return err->code;
    struct assumed_index *added = arena_new(arena, struct assumed_index);
    *added = (struct assumed_index){*assumed, table->oid, definition};
    *assumed = added;
    return 0;
}

/* ---- planning with assumed indexes ---- */

/* Returns whether `table` is the table `oid`, or one of its partitions at any level. */
static bool is_part_of(const struct catalog_view *view, const struct cat_object *table,
                       uint32_t oid)
{
    while (table && table->oid != oid)
        table = partition_parent(view, table);
    return table != NULL;
}

/* Replaces *table by a copy that has the assumed indexes of itself and of the partitioned tables
 * above it. */
static int add_indexes(struct planner *p, const struct cat_object **table, struct err *err)
{
    for (const struct assumed_index *a = p->opt->advice->assumed; a; a = a->next) {
        if (!is_part_of(p->b->view, *table, a->table_oid))
            continue;
        const struct cat_relation *old = (*table)->relation;
        struct cat_index *indexes = arena_array(p->arena, struct cat_index, old->n_indexes + 1);
        if (old->n_indexes)
            memcpy(indexes, old->indexes, old->n_indexes * sizeof *indexes);
        struct defining defining = {p->opt, p->arena, *table, &indexes[old->n_indexes]};
        if (define_index(&defining, a->definition, err))
            return err->code;
        struct cat_object *copy = arena_memdup(p->arena, *table, sizeof *copy);
        copy->relation = arena_memdup(p->arena, old, sizeof *old);
        copy->relation->indexes = indexes;
        copy->relation->n_indexes++;
        *table = copy;
    }
    return 0;
}

int advice_assume(struct planner *p, struct err *err)
{
    struct advice *advice = p->opt->advice;
    *advice = (struct advice){advice->assumed, advice->wants_candidates};
    for (uint32_t i = 0; i < p->b->n_rels; i++) {
        struct rel *rel = p->b->rels[i];
        if (rel->kind != REL_TABLE)
            continue;
        const struct cat_object *before = rel->object;
        if (add_indexes(p, &rel->object, err))
            return err->code;
        if (rel->object != before && p->known)
            p->known[i].indexes = NULL; /* That array has a place for each index. */
    }
    return 0;
}

const struct cat_object *advice_assume_partition(struct planner *p, const struct cat_object *parent,
                                                 const struct cat_object *partition)
{
    struct err ignored; /* A definition that fits the parent fits its partitions. */
    if (p->opt->advice && partition != parent)
        (void)!add_indexes(p, &partition, &ignored);
    return partition;
}

/* ---- results ---- */

static const struct plan_subplan *find_subplan(const struct plan *plan, uint32_t index)
{
    return plan_at(plan, plan_list_get(plan, plan_head(plan)->subplans, index),
                   struct plan_subplan);
}

static double predict_run_us(const struct plan *plan, const struct plan_subplan *subplan)
{
    return (double)plan_at(plan, subplan->root, struct plan_op)->cost_est;
}

void advice_collect(struct planner *p, const struct query *q, const struct pnode *root,
                    const struct plan *plan)
{
    struct advice *advice = p->opt->advice;
    advice->predicted_us = (double)plan_head(plan)->cost_est;
    for (const struct noted_subplan *note = advice->subplans; note; note = note->next) {
        const struct plan_subplan *each = find_subplan(plan, note->index);
        double us = note->run_count * predict_run_us(plan, each);
        /* The executor switches to the plan for all keys once it has spent that plan's time. */
        if (each->many)
            us = fmin(us, 2 * predict_run_us(plan, find_subplan(plan, each->many - 1)));
        advice->predicted_us += us;
    }
    if (q->command != PLAN_SELECT) {
        const struct pnode *changed = root;
        while (changed->child[0] && !changed->query)
            changed = changed->child[0];
        changed = changed->child[0] ? changed->child[0] : changed;
        advice->written_oid = p->b->rels[q->target_rel]->object->oid;
        advice->written_count = (q->command == PLAN_UPDATE ? 2 : 1) * changed->rows;
    }
    if (advice->wants_candidates)
        advice_list_candidates(p, root);
}
