/* ddl_distribution.c: validates and stores the table options distribute_by and colocate_with. */
#include "server/schema/rows/ddl_distribution.h"

#include <stdlib.h>
#include <string.h>

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/distribution.h"
#include "server/builtin/host.h"
#include "server/schema/common/ddl_distribution_check.h"
#include "server/schema/common/ddl_tablespace_use.h"
#include "server/schema/rows/ddl_reshard.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_reshard.h"
#include "storage/tablet/store_regions.h"

bool ddl_is_distribution_option(const struct ddl *d, const char *name)
{
    return strcmp(name, "distribute_by") == 0 || strcmp(name, "colocate_with") == 0 ||
           (d->s->is_background && strcmp(name, "tablet_groups") == 0);
}

const struct ast_def_elem *ddl_find_option(const struct ast_list *options, const char *name)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        if (!e->name_space && strcmp(e->name, name) == 0)
            return e;
    }
    return NULL;
}

/* ---- distribute_by ---- */

static int set_column(struct ddl *d, struct cat_object *table, const struct ast_def_elem *e,
                      struct err *err)
{
    struct cat_relation *r = table->relation;
    const char *name = ddl_text_of(e->arg);
    bool is_qualified =
        ast_is(type_name, e->arg) && ast_count(ast_to(type_name, e->arg)->names) > 1 &&
        strcmp(ast_string_at(ast_to(type_name, e->arg)->names, 0), "pg_catalog") != 0;
    if (!name || is_qualified)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "option \"distribute_by\" requires the name of one column");
    const struct cat_column *column = cat_column_named(r, name);
    if (!column)
        return err_set(err, ERR_UNDEFINED_COLUMN,
                       "column \"%s\" named in option \"distribute_by\" does not exist", name);
    if (table->namespace_oid == d->s->temp.oid)
        return session_unsupported(err, "the option \"distribute_by\" on a temporary table");
    /* Automatic resharding must not replace what the owner has just chosen. */
    if (d->s->is_background && (r->distribution_column || ddl_tablets_requested(r)))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "table \"%s\" was changed concurrently", table->name);
    if (r->distribution_inferred)
        distribution_leave_family(r);
    r->distribution_column = column->attnum;
    r->distribution_inferred = d->s->is_background;
    return ddl_check_distribution(d, table, err);
}

/* ---- colocate_with ---- */

/* The output of pg_dump turns this setting off. A partial dump must be restorable without the other
 * members of a family, as a function is without the tables that it uses. */
static bool is_restoring_dump(const struct ddl *d)
{
    char value[8];
    return session_settings_plain(d->s->settings, "check_function_bodies", value, sizeof value) &&
           strcmp(value, "off") == 0;
}

static int read_table_name(struct ddl *d, const struct ast_def_elem *e, struct ast_range_var *out,
                           struct err *err)
{
    const struct ast_list *names =
        ast_is(type_name, e->arg) ? ast_to(type_name, e->arg)->names : NULL;
    struct host_name name = {.n = ast_count(names)};
    for (uint32_t i = 0; i < name.n && i < 2; i++)
        name.parts[i] = ast_string_at(names, i);
    if (!names && ddl_text_of(e->arg) && host_name_split(ddl_text_of(e->arg), d->arena, &name, err))
        return err->code;
    if (name.n != 1 && name.n != 2)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "option \"colocate_with\" requires the name of a table");
    out->schema = name.n == 2 ? name.parts[0] : NULL;
    out->name = name.parts[name.n - 1];
    return 0;
}

static int check_type(struct ddl *d, const struct cat_object *table, const struct cat_object *peer,
                      struct err *err)
{
    const struct cat_relation *r = table->relation, *other = peer->relation;
    const struct cat_column *own = cat_column_at(r, r->distribution_column),
                            *shared = cat_column_at(other, other->distribution_column);
    if (distribution_hashes_alike(own, shared) || is_restoring_dump(d))
        return 0;
    err_set(err, ERR_DATATYPE_MISMATCH, "table \"%s\" cannot be co-located with \"%s\"",
            table->name, peer->name);
    return err_detail(err, "The columns \"%s\" and \"%s\" have different types or precisions.",
                      own->name, shared->name);
}

/* A new table goes where its family is. The partitions of a family can be in several tablespaces,
 * and are then co-located within each of them. */
static int follow_tablespace(struct ddl *d, struct cat_object *table,
                             const struct cat_object *other, struct err *err)
{
    struct cat_relation *r = table->relation;
    uint32_t shared = other->relation->tablespace;
    if (r->tablespace == shared ||
        (!d->s->is_background && (is_partitioned(other) || is_partition(other) ||
                                  is_partition(table) || is_restoring_dump(d))))
        return 0;
    if (!r->schema && !d->names_tablespace) {
        r->tablespace = shared;
        return ddl_tablespace_use(d, shared, ddl_tablespace_usual(d), err);
    }
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "table \"%s\" cannot be co-located with \"%s\", which is in another tablespace",
            table->name, other->name);
    return err_hint(err, "Put it into tablespace \"%s\" first.", tablespace_name(d->view, shared));
}

static int join_family(struct ddl *d, struct cat_object *table, const struct ast_def_elem *e,
                       struct err *err)
{
    struct cat_relation *r = table->relation;
    struct ast_range_var *name = ast_new(d->arena, range_var);
    const struct cat_object *other;
    if (read_table_name(d, e, name, err))
        return err->code;
    if (!r->distribution_column || r->distribution_inferred != d->s->is_background)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "option \"colocate_with\" requires the option \"distribute_by\"");
    other = catalog_view_relation(d->view, name->schema, name->name);
    if (is_restoring_dump(d) && !(other && distribution_is_declared(other->relation))) {
        if (!d->quiet)
            session_notice(
                d->s, "WARNING", ERR_WARNING,
                "table \"%s\" is not co-located with \"%s\", which does not exist or has no "
                "option \"distribute_by\"",
                table->name, name->name);
        return 0;
    }
    /* During an automatic copy, a lock on the other table would hold up its schema changes and all
     * statements behind them. Correctness does not depend on that table (resharding.md, H1). */
    if (!(other && d->s->is_background) &&
        ddl_find(d, name, "r", KV_ACCESS_SHARE, false, &other, err))
        return err->code;
    if (other->oid == table->oid)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "table \"%s\" cannot be co-located with itself", table->name);
    if (!distribution_family(other) ||
        other->relation->distribution_inferred != r->distribution_inferred) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "table \"%s\" has no option \"distribute_by\"", other->name);
        return err_hint(err, "Set it first with ALTER TABLE ... SET (distribute_by = column).");
    }
    r->colocated_with = distribution_family(other) == table->oid ? 0 : distribution_family(other);
    return check_type(d, table, other, err) ? (int)err->code
                                            : follow_tablespace(d, table, other, err);
}

/* Only the root of a family has the option `tablets`. */
static int drop_tablets_option(struct cat_object *table, const struct cat_object *root,
                               bool is_named, struct err *err)
{
    struct cat_relation *r = table->relation;
    if (is_named) {
        err_set(
            err, ERR_INVALID_PARAMETER_VALUE,
            "cannot set the option \"tablets\" of table \"%s\", which is co-located with \"%s\"",
            table->name, root->name);
        return err_hint(err, "Set it on table \"%s\" to reshard all co-located tables.",
                        root->name);
    }
    cat_option_set(&r->options, &r->n_options, "tablets", NULL, table->arena);
    return 0;
}

/* A table that starts a family must not take back the members that it has left earlier, which still
 * use its OID as their label. The new family gets an unused OID instead. */
static int avoid_old_label(struct ddl *d, struct cat_object *table, struct err *err)
{
    struct cat_relation *r = table->relation;
    uint64_t at = 0;
    if (!distribution_is_declared(r) || r->colocated_with ||
        !distribution_next_member(d->view, table, &at))
        return 0;
    return ddl_oid(d, &r->colocated_with, err);
}

/* ---- tablet_groups ---- */

static int set_groups(struct ddl *d, struct cat_object *table, const struct ast_def_elem *e,
                      struct err *err)
{
    struct kv_schema *schema = table->relation->schema;
    uint32_t *groups = arena_array(table->arena, uint32_t, DDL_TABLETS_MAX);
    uint32_t end = KV_GROUP_FIRST + kv_data_group_count(d->s->node->kv);
    uint16_t count = 0;
    /* Automatic resharding must not replace what the owner has just chosen. */
    if (!schema || distribution_is_declared(table->relation) ||
        ddl_tablets_requested(table->relation) || distribution_model(d->view, table) != table)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "table \"%s\" was changed concurrently", table->name);
    for (const char *at = ddl_text_of(e->arg); !count || *at; count++) {
        char *next = NULL;
        unsigned long group = at ? strtoul(at, &next, 10) : 0;
        if (!at || count == DDL_TABLETS_MAX || group < KV_GROUP_FIRST || group >= end ||
            store_group_tablespace(d->s->node->store, (uint32_t)group) !=
                table->relation->tablespace)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "option \"tablet_groups\" requires groups of the table's tablespace");
        groups[count] = (uint32_t)group;
        at = next;
    }
    schema->n_shards = count;
    schema->groups = groups;
    d->has_groups = true;
    ddl_set_striped(table, count > 1 && !table->relation->distribution_column);
    return 0;
}

/* The founder of a family has a declared distribution, and follows no other table. */
static bool is_family_founder(const struct cat_relation *r)
{
    return distribution_is_declared(r) && !r->colocated_with;
}

static int reset_distribution(struct ddl *d, struct cat_object *table,
                              const struct ast_list *options, struct err *err)
{
    struct cat_relation *r = table->relation;
    bool is_founder = is_family_founder(r);
    if (ddl_find_option(options, "tablets"))
        ddl_set_striped(table, false);
    if (ddl_find_option(options, "distribute_by"))
        distribution_leave_family(r);
    if (!ddl_find_option(options, "colocate_with"))
        return 0;

    /* An inferred family does not come from the option, so it stays. */
    if (!r->distribution_inferred)
        r->colocated_with = 0;
    return is_founder ? 0 : avoid_old_label(d, table, err);
}

int ddl_distribution_set(struct ddl *d, struct cat_object *table, const struct ast_list *options,
                         bool reset, struct err *err)
{
    if (reset)
        return reset_distribution(d, table, options, err);

    struct cat_relation *r = table->relation;
    const struct ast_def_elem *by = ddl_find_option(options, "distribute_by"),
                              *with = ddl_find_option(options, "colocate_with"),
                              *tablets = ddl_find_option(options, "tablets"),
                              *groups = ddl_find_option(options, "tablet_groups");
    bool is_founder = is_family_founder(r), has_own_column = by && !with;

    /* What the user declares replaces what Cairn has chosen. */
    if (tablets || by)
        ddl_set_striped(table, false);
    if (tablets && r->distribution_inferred)
        distribution_leave_family(r);

    if (by && set_column(d, table, by, err))
        return err->code;
    if (with && join_family(d, table, with, err))
        return err->code;
    if (has_own_column && !is_founder && avoid_old_label(d, table, err))
        return err->code;
    if (groups)
        return set_groups(d, table, groups, err);

    /* A member of a family takes its tablets from the root. */
    const struct cat_object *root = distribution_model(d->view, table);
    if (root == table)
        return tablets ? ddl_add_groups_for(d, table, err) : 0;
    if (has_own_column && check_type(d, table, root, err))
        return err->code;
    return drop_tablets_option(table, root, tablets != NULL, err);
}

/* ---- partitions ---- */

static void add_option(struct ddl *d, struct ast_create_stmt *stmt, const char *name,
                       struct ast_node *value)
{
    struct ast_def_elem *e = ast_new(d->arena, def_elem);
    e->name = name;
    e->arg = value;
    stmt->options = ast_list_add(d->arena, stmt->options, e);
}

bool ddl_distribution_inherit(struct ddl *d, const struct cat_object *parent,
                              struct ast_create_stmt *stmt)
{
    const struct cat_relation *r = parent->relation;
    if (!distribution_is_declared(r) || ddl_find_option(stmt->options, "tablets") ||
        ddl_find_option(stmt->options, "distribute_by") ||
        ddl_find_option(stmt->options, "colocate_with"))
        return false;
    const char *schema = catalog_view_namespace_name(d->view, parent->namespace_oid);
    struct ast_type_name *name = ast_new(d->arena, type_name);
    name->names = ast_list_add(d->arena, NULL, ast_new_string(d->arena, schema));
    name->names = ast_list_add(d->arena, name->names, ast_new_string(d->arena, parent->name));
    add_option(d, stmt, "distribute_by",
               (void *)ast_new_string(d->arena, cat_column_at(r, r->distribution_column)->name));
    add_option(d, stmt, "colocate_with", &name->node);
    return true;
}
