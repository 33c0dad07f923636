/* ddl_partition_detach.c: DETACH PARTITION. With CONCURRENTLY, a first transaction hides the
 * partition from new plans. A second one waits for the users of the parent and then detaches the
 * partition (transactions.md, S30). FINALIZE repeats the second after an interruption. */
#include <string.h>

#include "parser/parser.h"
#include "server/lock/object_users.h"
#include "server/schema/partition/ddl_partition.h"
#include "server/schema/rows/ddl_proof.h"

static int unlink_partition(struct ddl *d, const struct cat_object *parent, uint32_t oid,
                            struct err *err)
{
    if (ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err) ||
        ddl_partition_check_unreferenced(d, catalog_view_object(d->view, oid), err) ||
        ddl_partition_pass_triggers(d, parent->oid, oid, false, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(catalog_view_object(d->view, oid));
    copy->relation->partition_bound = (struct cat_texts){0};
    copy->parent_oid = 0;
    return ddl_partition_put_both(d, parent, copy, err);
}

/* Adds a CHECK that is known to hold to the table `oid` and its partitions. */
static int add_check(struct ddl *d, uint32_t oid, const char *sql, const char *name,
                     struct err *err)
{
    struct ast_constraint *check = ast_new(d->arena, constraint);
    check->kind = AST_CONSTR_CHECK;
    check->name = name;
    if (ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err) ||
        parse_expression(sql, strlen(sql), d->arena, &check->expr, err))
        return err->code;
    const struct cat_object *table = catalog_view_object(d->view, oid), *below;
    struct cat_object *copy = cat_object_copy(table);
    if (ddl_put_unless(ddl_add_constraint(d, copy, check, err), d, table, copy, err))
        return err->code;
    name = copy->relation->constraints[copy->relation->n_constraints - 1].name;
    for (uint64_t at = 0; (below = partition_next(d->view, copy, &at));)
        if (add_check(d, below->oid, sql, name, err))
            return err->code;
    return 0;
}

/* As in PostgreSQL, the detached table keeps its bound as a CHECK. A hash bound is left out,
 * because it refers to the parent. */
static int keep_bound(struct ddl *d, const struct cat_object *table, struct err *err)
{
    const struct cat_object *parent;
    const char *all = NULL, *one;
    for (const struct cat_object *t = table; (parent = partition_parent(d->view, t)); t = parent) {
        if (partition_kind(&t->relation->partition_bound) == PARTITION_HASH)
            continue;
        if (ddl_partition_spell_bound(d, parent, &t->relation->partition_bound, &one, err))
            return err->code;
        all = all ? arena_printf(d->arena, "(%s) AND (%s)", one, all) : one;
    }
    return !all || ddl_proof_exists(d, table, all) ? 0 : add_check(d, table->oid, all, NULL, err);
}

static int await_users(struct ddl *d, const struct cat_object *parent, struct err *err)
{
    for (const struct cat_object *up = parent; up; up = partition_parent(d->view, up))
        if (object_await_users(d->task, d->s, up->oid, err))
            return err->code;
    return 0;
}

/* Completes a pending detach from the locked table `parent`. */
static int finalize(struct ddl *d, const struct cat_object *parent, uint32_t oid, struct err *err)
{
    if (await_users(d, parent, err) || ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *table = catalog_view_object(d->view, oid);
    if (!table)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "a partition of \"%s\" was removed concurrently", parent->name);
    if (keep_bound(d, table, err))
        return err->code;
    return unlink_partition(d, parent, oid, err);
}

static bool is_pending(const struct ddl *d, const struct index_build *b)
{
    const struct cat_object *table = catalog_view_object(d->view, b->table);
    return partition_is_detaching(table) && table->parent_oid == b->root;
}

int ddl_partition_detach_next(struct ddl *d, struct err *err)
{
    struct index_build *b = &d->result->build;
    if (is_pending(d, b) && ddl_lock_object(d, b->root, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    if (is_pending(d, b))
        return finalize(d, catalog_view_object(d->view, b->root), b->table, err);
    b->step = BUILD_NONE;
    return 0;
}

static int refuse_pending(const struct ddl *d, const struct cat_object *parent,
                          const struct cat_object *table, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "partition \"%s\" already pending detach in partitioned table \"%s.%s\"", table->name,
            catalog_view_namespace_name(d->view, parent->namespace_oid), parent->name);
    return err_hint(err, "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the "
                         "pending detach operation.");
}

/* Blocks the writers that could add a reference to a row of the partition. */
static int lock_referencing(struct ddl *d, const struct cat_object *parent, struct err *err)
{
    for (const struct cat_object *up = parent; up; up = partition_parent(d->view, up))
        for (uint32_t i = 0; i < up->relation->n_referenced_by; i++)
            if (ddl_lock_object(d, up->relation->referenced_by[i], KV_SHARE, err))
                return err->code;
    return 0;
}

static int hide(struct ddl *d, const struct cat_object *parent, const struct cat_object *table,
                struct err *err)
{
    const struct cat_object *other;
    for (uint64_t at = 0; (other = partition_next(d->view, parent, &at));)
        if (partition_is_detaching(other))
            return refuse_pending(d, parent, other, err);
    if (lock_referencing(d, parent, err) || ddl_partition_check_unreferenced(d, table, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    struct cat_texts *bound = &copy->relation->partition_bound;
    bound->items[0] = arena_printf(copy->arena, "%c-", partition_kind(bound));
    if (ddl_partition_put_both(d, parent, copy, err))
        return err->code;
    d->result->build =
        (struct index_build){.step = BUILD_DETACH, .table = table->oid, .root = parent->oid};
    return 0;
}

int ddl_partition_detach(struct ddl *d, const struct cat_object *parent,
                         const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct ast_partition_cmd *what = ast_to(partition_cmd, cmd->def);
    const struct cat_object *table;
    bool finalizes = cmd->kind == AST_AT_DETACH_FINALIZE;
    /* A default partition would take over the keys while older plans still route them here. */
    bool hides = what->concurrent && !partition_default(d->view, parent);
    bool is_exclusive = !hides && !finalizes;
    if ((is_exclusive && ddl_lock_object(d, parent->oid, KV_ACCESS_EXCLUSIVE, err)) ||
        ddl_find(d, what->relation, "rf",
                 is_exclusive ? KV_ACCESS_EXCLUSIVE : KV_SHARE_UPDATE_EXCLUSIVE, false, &table,
                 err))
        return err->code;
    if (!is_partition(table) || table->parent_oid != parent->oid)
        return err_set(err, ERR_UNDEFINED_TABLE,
                       "relation \"%s\" is not a partition of relation \"%s\"", table->name,
                       parent->name);
    if (finalizes && !partition_is_detaching(table)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot complete detaching partition \"%s\"", table->name);
        return err_detail(err, "There's no pending concurrent detach.");
    }
    if (finalizes)
        return finalize(d, parent, table->oid, err);
    if (partition_is_detaching(table))
        return refuse_pending(d, parent, table, err);
    return hides ? hide(d, parent, table, err) : unlink_partition(d, parent, table->oid, err);
}
