/* restore_foreign.c: matches, creates and validates foreign keys that leave the restored tables. */
#include "server/sql/ddl/restore/restore_foreign.h"

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "server/sql/ddl/restore/restore_uses.h"

struct planned_key {
    const struct cat_object *child;
    const struct cat_constraint *key;
};

static const struct cat_object *find_table(const struct restore_plan *p, uint32_t saved_oid)
{
    const struct cat_object *table = intmap_get(&p->objects, saved_oid);
    table = table ? table : restore_uses_find(p, saved_oid);
    return table && table->relation && table->relation->schema && !table->relation->view_query
               ? table
               : NULL;
}

/* Returns the OID of a unique index on the referenced columns, or 0. */
static uint32_t find_index(const struct cat_relation *parent, const struct cat_constraint *key)
{
    const struct cat_index *x =
        index_find_referenced(parent, key->ref_columns, key->n_ref_columns, key->has_period);
    return x ? x->oid : 0;
}

static const char *find_obstacle(const struct restore_plan *p, const struct planned_key *planned)
{
    const struct cat_constraint *key = planned->key;
    const struct cat_object *child = find_table(p, planned->child->oid);
    const struct cat_object *parent = find_table(p, key->ref_table);
    if (!child || !parent)
        return child ? "the referenced table does not exist" : "that table does not exist";
    for (uint32_t i = 0; i < key->n_columns; i++)
        if (i >= key->n_ref_columns ||
            !restore_uses_has_column(p, child, planned->child, key->columns[i]) ||
            !restore_uses_has_column(p, parent, restore_plan_saved(p, key->ref_table),
                                     key->ref_columns[i]))
            return "its columns have changed";
    if (!find_index(parent->relation, key))
        return "the referenced columns are no longer unique";
    if (intmap_get(&p->objects, planned->child->oid))
        return NULL;
    for (uint32_t i = 0; i < child->relation->n_constraints; i++)
        if (strcmp(child->relation->constraints[i].name, key->name) == 0)
            return "that table has a constraint with this name";
    return is_partitioned(child) || is_partition(child) ? "that table is partitioned" : NULL;
}

static bool check_possible(struct restore_plan *p, const struct planned_key *planned)
{
    const char *obstacle = find_obstacle(p, planned);
    if (obstacle)
        restore_plan_note(p, "left out: foreign key \"%s\" of \"%s\", because %s",
                          planned->key->name, planned->child->name, obstacle);
    return !obstacle;
}

void restore_foreign_plan(struct restore_plan *p, const struct cat_object *child,
                          const struct cat_constraint *key)
{
    struct planned_key planned = {child, key};
    if (check_possible(p, &planned))
        buf_put(&p->foreign_keys, &planned, sizeof planned);
}

static int create_key(struct restore_plan *p, const struct planned_key *planned,
                      struct buf *unchecked, struct err *err)
{
    struct ddl *d = p->d;
    uint32_t saved_oids[] = {planned->child->oid, planned->key->ref_table}, oids[2] = {0}, oid = 0;
    for (int i = 0; i < 2; i++) {
        for (const struct cat_object *t; (t = find_table(p, saved_oids[i])) && t->oid != oids[i];) {
            oids[i] = t->oid;
            if (!intmap_get(&p->objects, saved_oids[i]) &&
                ddl_lock_object(d, t->oid, KV_SHARE_ROW_EXCLUSIVE, err))
                return err->code;
        }
    }
    if (!check_possible(p, planned))
        return 0;
    if (ddl_oid(d, &oid, err))
        return err->code;
    const struct cat_object *child = catalog_view_object(d->view, oids[0]);
    struct cat_object *borrowing = cat_object_copy(child);
    struct cat_constraint *key = ddl_append_constraint(borrowing);
    *key = *planned->key;
    key->oid = oid;
    key->ref_table = oids[1];
    key->index_oid = find_index(catalog_view_object(d->view, oids[1])->relation, key);
    key->validated = false;
    ddl_put_part_comment(borrowing, oid, cat_part_comment(planned->child, planned->key->oid));
    struct cat_object *copy = cat_object_copy(borrowing);
    cat_object_unref(borrowing);
    if (planned->key->validated) {
        buf_put_le32(unchecked, oids[0]);
        buf_put_le32(unchecked, oid);
    }
    int rc = intmap_get(&p->objects, saved_oids[0]) ? 0 : ddl_oblige_writers(d, child, copy, err);
    rc = ddl_put_unless(rc, d, child, copy, err);
    return rc ? rc : ddl_reference(d, oids[1], oids[0], true, err);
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
