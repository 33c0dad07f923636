/* restore_foreign.c: matches, creates and validates foreign keys that leave the restored tables. */
#include "server/backup/restore/restore_foreign.h"

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/relation_part.h"
#include "server/backup/restore/restore_match.h"
#include "server/schema/common/ddl_class.h"

enum side { CHILD, PARENT };

struct planned_key {
    const struct cat_object *saved[2]; /* The tables, by their enum side. */
    const struct cat_constraint *key;
    uint32_t existing_oid; /* The counterpart of the table that is not in the plan. */
};

static const struct cat_object *find_table(const struct restore_plan *p,
                                           const struct planned_key *planned, enum side side)
{
    const struct cat_object *table = intmap_get(&p->objects, planned->saved[side]->oid);
    table = table ? table : catalog_view_object(p->d->view, planned->existing_oid);
    return table && restore_plan_is_table(table) && !table->relation->view_query ? table : NULL;
}

/* Replaces *columns with the numbers that they have now. Returns false if one has changed. */
static bool translate_columns(struct restore_plan *p, const struct planned_key *planned,
                              enum side side, int32_t **columns, uint32_t count)
{
    const struct cat_object *saved = planned->saved[side];
    if (restore_plan_has(p, saved->oid) || !count)
        return true;
    *columns = arena_memdup(p->d->arena, *columns, count * sizeof **columns);
    for (uint32_t i = 0; i < count; i++) {
        const struct cat_column *c =
            restore_match_column(p, find_table(p, planned, side), saved, (*columns)[i]);
        if (!c)
            return false;
        (*columns)[i] = c->attnum;
    }
    return true;
}

/* A child that was restored before its parent references the renamed original. Its key is replaced,
 * so that the order of the two restores does not matter. */
static const char *check_existing_child(struct restore_plan *p, const struct planned_key *planned,
                                        const struct cat_object *child)
{
    const struct cat_constraint *own = cat_constraint_named(child, planned->key->name);
    const struct cat_object *renamed = restore_match_original(p, planned->saved[PARENT]);
    bool has_partitions = is_partitioned(child) || is_partition(child);
    if (!own)
        return has_partitions ? "that table is partitioned" : NULL;
    const struct cat_object *referenced = catalog_view_object(p->d->view, own->ref_table);
    if (!referenced)
        return "that table has a constraint with this name";
    if (referenced == renamed && !has_partitions && child->oid != planned->saved[CHILD]->oid)
        return NULL;
    return arena_printf(p->d->arena, "%s still references %s", ddl_describe(p->d, child),
                        ddl_describe(p->d, referenced));
}

/* Sets *key to the key as it would be created. Returns why that is impossible, or NULL. */
static const char *find_obstacle(struct restore_plan *p, const struct planned_key *planned,
                                 struct cat_constraint *key)
{
    const struct cat_object *child = find_table(p, planned, CHILD);
    const struct cat_object *parent = find_table(p, planned, PARENT);
    if (!child || !parent)
        return child ? "the referenced table does not exist" : "that table does not exist";
    *key = *planned->key;
    if (!translate_columns(p, planned, CHILD, &key->columns, key->n_columns) ||
        !translate_columns(p, planned, CHILD, &key->set_columns, key->n_set_columns) ||
        !translate_columns(p, planned, PARENT, &key->ref_columns, key->n_ref_columns))
        return "its columns have changed";
    const struct cat_index *x = index_find_referenced(parent->relation, key->ref_columns,
                                                      key->n_ref_columns, key->has_period);
    if (!x)
        return "the referenced columns are no longer unique";
    key->ref_table = parent->oid;
    key->index_oid = x->oid;
    key->validated = false;
    return restore_plan_has(p, planned->saved[CHILD]->oid)
               ? NULL
               : check_existing_child(p, planned, child);
}

static bool check_possible(struct restore_plan *p, const struct planned_key *planned,
                           struct cat_constraint *key)
{
    const char *obstacle = find_obstacle(p, planned, key);
    if (!obstacle)
        return true;

    /* Nothing is lost if the referencing table is gone, or still has a key of that name. */
    const struct cat_object *saved = planned->saved[CHILD], *child = find_table(p, planned, CHILD);
    const char *name = planned->key->name;
    if (restore_plan_has(p, saved->oid) || (child && !cat_constraint_named(child, name)))
        restore_plan_lose(p, "foreign key \"%s\" of \"%s\", because %s", name, saved->name,
                          obstacle);
    else
        restore_plan_note(p, "left out: foreign key \"%s\" of \"%s\", because %s", name,
                          saved->name, obstacle);
    return false;
}

void restore_foreign_plan(struct restore_plan *p, const struct cat_object *child,
                          const struct cat_constraint *key)
{
    struct planned_key planned = {{child, restore_plan_saved(p, key->ref_table)}, key};
    const struct cat_object *other =
        planned.saved[restore_plan_has(p, child->oid) ? PARENT : CHILD];
    const struct cat_object *here = other ? restore_match_find(p, other->oid) : NULL;
    struct cat_constraint unused;
    planned.existing_oid = here ? here->oid : 0;
    if (!other || !check_possible(p, &planned, &unused))
        return;
    buf_put(&p->foreign_keys, &planned, sizeof planned);
    if (restore_match_is_renamed(p, here, other))
        restore_plan_note(p, "renamed: foreign key \"%s\" of \"%s\" %s %s", key->name, child->name,
                          other == child ? "belongs to" : "references", ddl_describe(p->d, here));
}

static int release_parent(struct ddl *d, uint32_t parent_oid, uint32_t child_oid, struct err *err)
{
    const struct cat_relation *r = catalog_view_object(d->view, child_oid)->relation;
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].ref_table == parent_oid)
            return 0;
    int rc = ddl_lock_object(d, parent_oid, KV_SHARE_ROW_EXCLUSIVE, err);
    return rc ? rc : ddl_reference(d, parent_oid, child_oid, false, err);
}

static int create_key(struct restore_plan *p, const struct planned_key *planned,
                      struct buf *unchecked, struct err *err)
{
    struct ddl *d = p->d;
    struct cat_constraint key;
    if (ddl_lock_object(d, planned->existing_oid, KV_SHARE_ROW_EXCLUSIVE, err))
        return err->code;
    if (!check_possible(p, planned, &key))
        return 0;
    if (ddl_oid(d, &key.oid, err))
        return err->code;
    uint32_t child_oid = find_table(p, planned, CHILD)->oid;
    bool is_incoming = child_oid == planned->existing_oid;
    const struct cat_object *child = catalog_view_object(d->view, child_oid);
    struct cat_object *borrowing = cat_object_copy(child);
    struct cat_constraint *replaced =
        is_incoming ? cat_constraint_named(borrowing, key.name) : NULL;
    uint32_t old_parent_oid = replaced ? replaced->ref_table : 0;
    *(replaced ? replaced : ddl_append_constraint(borrowing)) = key;
    ddl_put_part_comment(borrowing, key.oid,
                         cat_part_comment(planned->saved[CHILD], planned->key->oid));
    struct cat_object *copy = cat_object_copy(borrowing);
    cat_object_unref(borrowing);
    if (planned->key->validated) {
        buf_put_le32(unchecked, child_oid);
        buf_put_le32(unchecked, key.oid);
    }
    int rc = is_incoming ? ddl_oblige_writers(d, child, copy, err) : 0;
    rc = ddl_put_unless(rc, d, child, copy, err);
    if (!rc && old_parent_oid) {
        restore_plan_note(p,
                          "moved: foreign key \"%s\" of \"%s\" now references the restored table",
                          key.name, planned->saved[CHILD]->name);
        rc = release_parent(d, old_parent_oid, child_oid, err);
    }
    return rc ? rc : ddl_reference(d, key.ref_table, child_oid, true, err);
}

int restore_foreign_create(struct restore_plan *p, struct buf *unchecked, struct err *err)
{
    struct planned_key planned;
    for (size_t at = 0; at < p->foreign_keys.len; at += sizeof planned) {
        memcpy(&planned, p->foreign_keys.data + at, sizeof planned);
        if (create_key(p, &planned, unchecked, err))
            return err->code;
    }
    return 0;
}

int restore_foreign_validate(struct ddl *d, uint32_t table_oid, uint32_t key_oid, struct err *err)
{
    const struct cat_constraint *key;
    if (ddl_lock_object(d, table_oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *table = catalog_view_constraint(d->view, key_oid, &key);
    if (!table)
        return 0;
    if (ddl_validate_foreign_key(d, table, key, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    copy->relation->constraints[key - table->relation->constraints].validated = true;
    return ddl_put(d, table, copy, err);
}
