#include "planner/opt/emit/referrer_pruning.h"

#include <string.h>

#include "base/config/optimization.h"
#include "planner/catalog/deparse/partition.h"

/* Returns the partition of the table `root_oid` that is or contains `table`, or NULL. A `root_oid`
 * of 0 stands for the topmost table. */
static const struct cat_object *find_branch(const struct catalog_view *view,
                                            const struct cat_object *table, uint32_t root_oid)
{
    for (const struct cat_object *parent; (parent = partition_parent(view, table)); table = parent)
        if (root_oid ? parent->oid == root_oid : !is_partition(parent))
            return table;
    return NULL;
}

/* Returns whether the key pairs the partition key of `root` with that of the referenced table. */
static bool pairs_partition_keys(const struct cat_object *root, const struct cat_object *referrer,
                                 const struct cat_constraint *key,
                                 const struct cat_object *referenced)
{
    uint32_t count = partition_count(&root->relation->partition_key), paired = 0;
    if (count != partition_count(&referenced->relation->partition_key))
        return false;
    for (uint32_t part = 0; part < count && paired == part; part++) {
        int32_t here = partition_key_column(root, part);
        int32_t there = partition_key_column(referenced, part);
        if (!here || !there)
            return false;
        const struct cat_column *a = cat_column_at(root->relation, here);
        const struct cat_column *b = cat_column_at(referenced->relation, there);
        if (a->type_oid != b->type_oid || a->typmod != b->typmod || a->collation != b->collation)
            return false;
        for (uint32_t i = 0; i < key->n_columns && paired == part; i++)
            paired += key->ref_columns[i] == there &&
                      !strcmp(cat_column_at(referrer->relation, key->columns[i])->name, a->name);
    }
    return paired == count;
}

static const struct cat_object *find_twin(const struct catalog_view *view,
                                          const struct cat_object *root,
                                          const struct cat_texts *bound)
{
    const struct cat_object *partition;
    if (partition_kind(bound) == PARTITION_DEFAULT)
        return NULL;
    for (uint64_t at = 0; (partition = partition_next(view, root, &at));) {
        const struct cat_texts *other = &partition->relation->partition_bound;
        bool is_same = other->n == bound->n && !partition_is_detaching(partition);
        for (uint32_t i = 0; is_same && i < bound->n; i++)
            is_same = !strcmp(other->items[i], bound->items[i]);
        if (is_same)
            return partition;
    }
    return NULL;
}

bool referrer_is_pruned(struct referrer_pruning *pruning, const struct cat_object *referrer,
                        const struct cat_constraint *key)
{
    const struct catalog_view *view = pruning->view;
    if (referrer->relation->tablespace == pruning->referenced->relation->tablespace ||
        key->has_period || !OPTIMIZATION(tablespace_pruning))
        return false;
    if (is_partitioned(referrer))
        return true;
    const struct cat_object *own = find_branch(view, pruning->referenced, key->ref_table);
    const struct cat_object *branch = find_branch(view, referrer, 0);
    const struct cat_object *root = branch ? partition_parent(view, branch) : NULL;
    if (!own || !root || partition_is_detaching(branch) ||
        !pairs_partition_keys(root, referrer, key, partition_parent(view, own)))
        return false;
    if (pruning->root != root || pruning->referenced_root_oid != key->ref_table) {
        pruning->root = root;
        pruning->referenced_root_oid = key->ref_table;
        pruning->twin = find_twin(view, root, &own->relation->partition_bound);
    }
    return pruning->twin && pruning->twin->oid != branch->oid;
}
