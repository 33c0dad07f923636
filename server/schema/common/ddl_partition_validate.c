/* ddl_partition_validate.c: enforces the restrictions on partitioned tables whenever one is stored,
 * regardless of the statement that changed it. */
#include "server/schema/common/ddl_partition_validate.h"

#include <string.h>

#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/routine.h"
#include "server/schema/common/ddl_int.h"
#include "storage/kv_cluster_version.h"
#include "types/func/func.h"

static bool tests_equality(const struct cat_key_part *key)
{
    return !key->oper || strcmp(oper_info(key->oper)->name, "=") == 0;
}

/* Each partition checks only its own rows, so conflicting rows must have equal partition keys. */
static int check_unique(const struct cat_object *table, const struct cat_index *x, struct err *err)
{
    const char *what = x->primary                            ? "PRIMARY KEY"
                       : index_is_unique(table->relation, x) ? "UNIQUE"
                                                             : "EXCLUDE";
    for (uint32_t part = 0; part < partition_count(&table->relation->partition_key); part++) {
        int32_t attnum = partition_key_column(table, part);
        bool included = false;
        if (!attnum) {
            err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                    "unsupported %s constraint with partition key definition", what);
            return err_detail(
                err, "%s constraints cannot be used when partition keys include expressions.",
                what);
        }
        for (uint32_t k = 0; k < x->n_keys; k++)
            included |= x->keys[k].attnum == attnum && tests_equality(&x->keys[k]);
        if (included)
            continue;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "unique constraint on partitioned table must include all partitioning columns");
        return err_detail(err,
                          "%s constraint on table \"%s\" lacks column \"%s\" which is part of the "
                          "partition key.",
                          what, table->name, cat_column_at(table->relation, attnum)->name);
    }
    return 0;
}

static bool is_in_key(const struct cat_texts *key, int32_t attnum)
{
    for (uint32_t i = 0; i < partition_count(key); i++)
        if (bound_uses(partition_item(key, i), attnum))
            return true;
    return false;
}

int ddl_partition_validate_column(const struct cat_object *table, const struct cat_column *c,
                                  const char *verb, struct err *err)
{
    if (!is_partitioned(table) || !is_in_key(&table->relation->partition_key, c->attnum))
        return 0;
    return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                   "cannot %s column \"%s\" because it is part of the partition key of "
                   "relation \"%s\"",
                   verb, c->name, table->name);
}

static int check_key_columns(const struct cat_object *old, const struct cat_object *new,
                             struct err *err)
{
    for (uint32_t i = 0; i < old->relation->n_columns; i++) {
        const struct cat_column *was = &old->relation->columns[i],
                                *is = cat_column_at(new->relation, was->attnum);
        bool dropped = !is || is->dropped;
        if (was->dropped ||
            (!dropped && is->type_oid == was->type_oid && is->typmod == was->typmod))
            continue;
        if (ddl_partition_validate_column(old, was, dropped ? "drop" : "alter", err))
            return err->code;
    }
    return 0;
}

/* Checks a partitioned table that foreign keys reference. The type of a unique key column can
 * change only if the foreign keys are validated after the partitions have been altered. */
static int check_referenced(struct ddl *d, const struct cat_object *old,
                            const struct cat_object *new, struct err *err)
{
    const struct cat_relation *r = new->relation;
    for (const struct cat_index *x = r->indexes; old && x && x < r->indexes + r->n_indexes; x++) {
        for (uint32_t k = 0; x->unique && k < x->n_keys; k++) {
            const struct cat_column *was = cat_column_at(old->relation, x->keys[k].attnum),
                                    *is = cat_column_at(r, x->keys[k].attnum);
            if (was && !d->deferral && (was->type_oid != is->type_oid || was->typmod != is->typmod))
                return session_unsupported(
                    err, "changing the type of a referenced key column of a partitioned table");
        }
    }
    return 0;
}

static bool has_rows_and_tables(const struct cat_trigger *t)
{
    return (t->type & TRIGGER_ROW) && (t->old_table || t->new_table);
}

static int check_trigger(struct ddl *d, const struct cat_object *table, const struct cat_trigger *t,
                         struct err *err)
{
    if (!has_rows_and_tables(t) ||
        !(is_partitioned(table) || is_partition(table) || inherit_is_child(table)))
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "ROW triggers with transition tables are not supported on %s",
                   inherit_is_child(table) ? "inheritance children"
                   : is_partition(table)   ? "partitions"
                                           : "partitioned tables");
}

/* Prevents a table from becoming a partition or an inheritance child if it has a row trigger with
 * transition tables. */
static int check_row_triggers(struct ddl *d, const struct cat_object *old,
                              const struct cat_object *new, struct err *err)
{
    const struct cat_object **all;
    if (!old || is_partition(old) || inherit_is_child(old) ||
        !(is_partition(new) || inherit_is_child(new)))
        return 0;
    for (uint32_t n = catalog_view_list_attached(d->view, CLASS_TRIGGER, new->oid, d->arena, &all);
         n-- > 0;)
        if (has_rows_and_tables(all[n]->trigger))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "trigger \"%s\" prevents table \"%s\" from becoming %s", all[n]->name,
                           new->name,
                           inherit_is_child(new) ? "an inheritance child" : "a partition");
    return 0;
}

/* Checks that an index which enforces a constraint includes the partition key. A store or a backup
 * can have a deferrable key without it, which stays as it is. */
static int check_key(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                     const struct cat_index *x, struct err *err)
{
    const struct cat_constraint *c = index_constraint(new->relation, x);
    if (x->unique || x->primary || (c && (c->kind == CONTYPE_EXCLUSION || c->has_period)))
        return check_unique(new, x, err);
    if (!c || d->restores_all || (is_partitioned(old) && index_constraint(old->relation, x)))
        return 0;
    return check_unique(new, x, err);
}

int ddl_partition_admit(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                        struct err *err)
{
    const struct cat_trigger *t = new->trigger;
    if (t && check_trigger(d, catalog_view_object(d->view, new->parent_oid), t, err))
        return err->code;
    if (check_row_triggers(d, old, new, err))
        return err->code;
    if (!is_partitioned(new))
        return 0;
    const struct cat_relation *r = new->relation;
    int rc = is_partitioned(old) ? check_key_columns(old, new, err) : 0;
    for (uint32_t i = 0; !rc && i < r->n_constraints; i++) {
        if (r->constraints[i].no_inherit)
            rc = err_set(err, ERR_INVALID_TABLE_DEFINITION,
                         "cannot add NO INHERIT constraint to partitioned table \"%s\"", new->name);
    }
    for (const struct cat_column *c = NULL; !rc && (c = not_null_next(new, c));)
        if (c->null_constraint.no_inherit)
            rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                         "not-null constraints on partitioned tables cannot be NO INHERIT");
    if (!rc && r->n_referenced_by)
        rc = check_referenced(d, old, new, err);
    for (uint32_t i = 0; !rc && i < r->n_indexes; i++)
        rc = check_key(d, old, new, &r->indexes[i], err);
    return rc;
}
