#include "planner/opt/emit/referrer_pruning.h"

#include <string.h>

#include "base/config/optimization.h"
#include "planner/bind/bind_partition.h"
#include "types/type/user_type.h"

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
        if (a->type_oid != b->type_oid || a->typmod != b->typmod || a->collation != b->collation ||
            type_is_record(a->type_oid)) /* Its rows may be misplaced (partition.h). */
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

/* ---- testing a key against the bounds ---- */

static bool is_text(uint32_t type)
{
    return type == TYPE_TEXT || type == TYPE_VARCHAR;
}

/* Returns the position in `referenced` of the column that the key pairs with the referrer's column
 * `name`. Returns -1 if there is none, or if the two columns compare differently. */
static int32_t find_paired(const struct rel *referenced, const struct cat_object *referrer,
                           const struct cat_constraint *key, const char *name)
{
    for (uint32_t i = 0; i < key->n_columns; i++) {
        const struct cat_column *a = cat_column_at(referrer->relation, key->columns[i]);
        const struct cat_column *b =
            cat_column_at(referenced->object->relation, key->ref_columns[i]);
        bool is_alike = (a->type_oid == b->type_oid && a->typmod == b->typmod) ||
                        (is_text(a->type_oid) && is_text(b->type_oid));
        if (strcmp(a->name, name) != 0 || !is_alike || a->collation != b->collation ||
            b->is_virtual)
            continue;
        for (uint32_t at = 0; at < referenced->n_visible; at++)
            if (referenced->columns[at].attnum == b->attnum)
                return (int32_t)at;
    }
    return -1;
}

/* Returns `referenced` disguised as `parent`, a table above the referrer, with only the columns of
 * the partition key. Returns NULL if the foreign key does not determine them. */
static struct rel *map_partition_key(struct planner *p, const struct rel *referenced,
                                     const struct cat_object *referrer,
                                     const struct cat_constraint *key,
                                     const struct cat_object *parent)
{
    struct rel *mapped = arena_memdup(p->arena, referenced, sizeof *referenced);
    mapped->object = parent;
    mapped->columns =
        arena_memdup(p->arena, mapped->columns, mapped->n_columns * sizeof *mapped->columns);
    for (uint32_t i = 0; i < mapped->n_columns; i++)
        mapped->columns[i].attnum = REL_TABLEOID;

    for (uint32_t part = 0; part < partition_count(&parent->relation->partition_key); part++) {
        int32_t attnum = partition_key_column(parent, part);
        const struct cat_column *column = attnum ? cat_column_at(parent->relation, attnum) : NULL;
        int32_t at = column ? find_paired(referenced, referrer, key, column->name) : -1;
        if (at < 0)
            return NULL;
        mapped->columns[at].attnum = attnum;
        mapped->columns[at].type = column->type_oid;
        mapped->columns[at].typmod = column->typmod;
    }
    return mapped;
}

static struct expr *restore_column(struct expr *e, void *referenced, struct err *err)
{
    const struct rel *rel = referenced;
    if (e->op == EXPR_COLUMN) {
        e->type = rel->columns[e->index].type;
        e->typmod = rel->columns[e->index].typmod;
    }
    return e;
}

int referrer_bind_condition(struct planner *p, const struct rel *referenced,
                            const struct cat_object *referrer, const struct cat_constraint *key,
                            struct expr **out, struct err *err)
{
    struct expr *all = NULL;
    bool is_wanted =
        !key->has_period && is_partition(referrer) &&
        OPTIMIZATION_CHOOSES(referrer_bound_test, referrer->relation->tablespace !=
                                                      referenced->object->relation->tablespace);

    const struct cat_object *table = referrer, *parent;
    for (; is_wanted && (parent = partition_parent(p->b->view, table)); table = parent) {
        if (partition_is_detaching(table))
            break;
        struct rel *mapped = map_partition_key(p, referenced, referrer, key, parent);
        if (!mapped || partition_may_have_misplaced(parent, &table->relation->partition_bound))
            continue;

        struct expr *within;
        if (bind_partition_condition(p->b, mapped, table, &within, err) ||
            expr_rewrite(p->arena, within, restore_column, (void *)referenced, &within, err))
            return err->code;
        /* The constraint of a default partition changes with the other partitions. */
        bind_use(p->b, parent->oid, KV_ACCESS_SHARE);
        all = expr_both(p->arena, all, within);
    }
    *out = all;
    return 0;
}
