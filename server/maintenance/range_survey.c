/* range_survey.c: finds the families, sets and correlated indexes among a group's trees. */
#include "server/maintenance/range_survey.h"

#include <string.h>

#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/relation_part.h"
#include "server/catalog/node_catalog.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/session/session.h"

enum { TICK_TREE = 20 };

void range_survey_init(struct range_survey *survey, struct sql_node *node)
{
    survey->node = node;
    survey->catalog = node_catalog_get(node->catalog, NULL);
    arena_init(&survey->arena, NULL);
}

void range_survey_done(struct range_survey *survey)
{
    arena_done(&survey->arena);
    catalog_unref(survey->catalog);
}

const struct cat_object *range_survey_find_table(const struct range_survey *survey,
                                                 storage_id storage)
{
    uint64_t at = storage;
    const struct cat_object *table = catalog_next_by_trait(survey->catalog, TRAIT_STORAGE, &at);
    bool is_found = table && at == storage + 1 && catalog_find(survey->catalog, table->db_oid);
    return is_found && ddl_may_reshard(table) ? table : NULL;
}

uint32_t range_survey_root_group(const struct range_tree *tree)
{
    return tree->schema->groups[tree->tablets[0].range.shard];
}

static bool is_reference(const struct cat_relation *r)
{
    const char *value = cat_option_value(r->options, r->n_options, "reference");
    return value && strcmp(value, "true") == 0;
}

const char *range_survey_refusal(struct range_survey *survey, const struct cat_object *table)
{
    const struct catalog_view view = {.catalog = survey->catalog, .db_oid = table->db_oid};
    const struct cat_object *root = distribution_root(&view, table);
    if (ddl_tablets_requested(root->relation))
        return arena_printf(&survey->arena, "table \"%s\" has the option \"tablets\"", root->name);
    return is_reference(table->relation) ? "reference tables are not split" : NULL;
}

/* Returns a large table that a foreign key references, or NULL. Unless `column` is 0, the key must
 * begin with it. */
static const struct cat_object *find_large_parent(const struct range_survey *survey,
                                                  const struct cat_object *table, int32_t column)
{
    const struct cat_relation *r = table->relation;
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        if (c->kind != CONTYPE_FOREIGN || (column && c->columns[0] != column))
            continue;
        const struct cat_object *parent = catalog_find(survey->catalog, c->ref_table);
        if (parent && parent != table && ddl_may_reshard(parent) &&
            ddl_has_ranges(survey->node, parent->relation))
            return parent;
    }
    return NULL;
}

/* Large tables are in the set of their topmost large parent, and others in that of their schema. */
static uint32_t find_set(const struct range_survey *survey, const struct cat_object *table)
{
    for (uint32_t depth = 0; depth < DISTRIBUTION_DEPTH_MAX; depth++) {
        const struct cat_object *parent = find_large_parent(survey, table, 0);
        if (!parent)
            break;
        table = parent;
    }
    return ddl_has_ranges(survey->node, table->relation) ? table->oid : table->namespace_oid;
}

/* Times, and references to another growing table, tend to rise as rows are added. */
static bool seems_correlated(const struct range_survey *survey, const struct cat_object *table,
                             const struct cat_key_part *key)
{
    bool is_time = key->type_oid == TYPE_TIMESTAMPTZ || key->type_oid == TYPE_TIMESTAMP ||
                   key->type_oid == TYPE_DATE;
    return is_time || (key->attnum && find_large_parent(survey, table, key->attnum));
}

/* Only the size of a staged tree is known. Its keys count as one column, and its group as its
 * root. */
static void describe_staged(struct range_tree *tree, struct arena *arena)
{
    const struct kv_range_stats *tablet = tree->tablets;
    struct kv_schema *schema = arena_new(arena, struct kv_schema);
    *schema = (struct kv_schema){.id = tablet->range.storage,
                                 .home = tablet->table,
                                 .n_columns = 1,
                                 .n_key = 1,
                                 .n_shards = 1,
                                 .columns = arena_new(arena, struct kv_column),
                                 .key = arena_new(arena, struct kv_key_part),
                                 .groups = arena_new(arena, uint32_t)};
    schema->groups[0] = tablet->range.group;
    tree->schema = schema;
    tree->family = tree->set = ~(uint32_t)tablet->table;
}

/* Completes a tree that has its tablets. Returns false if its table is unknown. */
static bool describe_tree(struct range_survey *survey, struct range_tree *tree)
{
    const struct cat_object *table = range_survey_find_table(survey, tree->tablets[0].table);
    if (!table && tree->tablets[0].is_staged && !tree->tablets[0].range.shard)
        describe_staged(tree, &survey->arena);
    if (!table)
        return tree->schema != NULL;

    int32_t column;
    const struct catalog_view view = {.catalog = survey->catalog, .db_oid = table->db_oid};
    tree->family = distribution_range_family(&view, table, &column);
    tree->set = find_set(survey, table);
    tree->is_whole = range_survey_refusal(survey, table) != NULL;
    tree->is_fixed =
        is_reference(table->relation) || (tree->is_whole && table->relation->schema->n_shards == 1);
    if (tree->is_whole && !distribution_family(table))
        tree->family = table->oid;

    const struct cat_relation *r = table->relation;
    storage_id storage = tree->tablets[0].range.storage;
    tree->is_correlated = r->schema->id == storage;
    tree->schema = r->schema->id == storage ? r->schema : NULL;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *index = &r->indexes[i];
        if (!index->schema || index->schema->id != storage)
            continue;
        tree->schema = index->schema;
        if (index->form == INDEX_ORDERED) {
            tree->has_family_key = column && index->keys[0].attnum == column;
            tree->is_correlated |= seems_correlated(survey, table, index->keys);
        }
    }
    return tree->schema != NULL;
}

int range_survey_read(struct task *task, struct range_survey *survey, uint32_t group,
                      uint64_t bytes_min, struct range_trees *out, struct err *err)
{
    struct kv_range_report report;
    if (kv_range_report(task, survey->node->kv, group, bytes_min, &survey->arena, &report, err))
        return err->code;

    *out = (struct range_trees){
        .items = arena_array(&survey->arena, struct range_tree, report.count + 1),
        .bytes = report.other_bytes};
    for (uint32_t i = 0; i < report.count; task_tick(task, TICK_TREE)) {
        struct range_tree tree = {.tablets = &report.items[i]};
        const struct kv_range *first = &tree.tablets->range;
        for (; i < report.count && report.items[i].range.storage == first->storage &&
               report.items[i].range.shard == first->shard;
             i++) {
            tree.tablet_count++;
            tree.bytes += report.items[i].bytes;
            out->load += report.items[i].reads + report.items[i].writes;
        }

        out->bytes += tree.bytes;
        if (describe_tree(survey, &tree))
            out->items[out->count++] = tree;
    }
    return 0;
}
