/* ddl_publication_member.c: resolves, checks and stores the members of a publication. */
#include "server/schema/publication/ddl_publication_member.h"

#include "base/hashmap.h"
#include "planner/bind/stored/bind_row_filter.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/relkind.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_class.h"

struct edit {
    struct ddl *d;
    const struct cat_object *publication;
    enum ast_replication_action action;
    struct intmap items; /* It maps the OID of each table and schema to its item. */
    bool has_schema;     /* The publication will list a schema. */
};

static const struct cat_object *next_member(struct ddl *d, const struct cat_object *publication,
                                            uint64_t *at)
{
    const struct cat_object *obj;
    do
        obj = catalog_view_next_dependant(d->view, publication->oid, at);
    while (obj && !publication_is_member(obj));
    return obj;
}

static bool lists_schema(struct ddl *d, const struct cat_object *publication)
{
    const struct cat_object *member;
    for (uint64_t at = 0; (member = next_member(d, publication, &at));)
        if (member->class_oid == CLASS_PUBLICATION_SCHEMA)
            return true;
    return false;
}

/* ---- resolving names ---- */

/* Returns the plural for a kind of relation that cannot be published, or NULL. */
static const char *name_unpublishable(struct ddl *d, const struct cat_object *obj)
{
    if (publication_may_have(d->view, obj))
        return NULL;
    char kind = cat_relkind(obj->relation);
    if (kind == 'c')
        return "composite types";
    if (kind != 'r' && kind != 'p')
        return arena_printf(d->arena, "%ss", ddl_kind_name(kind));
    if (temp_is_schema(d->view, obj->namespace_oid))
        return "temporary tables";
    return obj->relation->unlogged ? "unlogged tables" : "system tables";
}

static int check_publishable(struct edit *e, const struct cat_object *obj, struct err *err)
{
    const char *plural =
        obj && e->action != AST_REPLICATION_DROP ? name_unpublishable(e->d, obj) : NULL;
    if (!plural)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot add relation \"%s\" to publication",
            obj->name);
    return err_detail(err, "This operation is not supported for %s.", plural);
}

static int note_table(struct edit *e, uint32_t oid, struct ast_publication_item *item,
                      struct err *err)
{
    if (ddl_lock_object(e->d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *table = catalog_view_object(e->d->view, oid);
    const struct ast_publication_item *earlier = table ? intmap_put(&e->items, oid, item) : NULL;
    if (earlier && (earlier->where || item->where || earlier->columns || item->columns))
        return err_set(err, ERR_DUPLICATE_OBJECT, "conflicting or redundant %s for table \"%s\"",
                       earlier->where || item->where ? "WHERE clauses" : "column lists",
                       table->name);
    return check_publishable(e, table, err);
}

static int resolve_table(struct edit *e, struct ast_publication_item *item, struct err *err)
{
    struct ddl *d = e->d;
    const struct ast_range_var *name = item->table;
    const struct cat_object *table = catalog_view_relation(d->view, name->schema, name->name);
    const struct cat_object **family = &table;
    /* The owner of a publication may remove the table of another user, but not lock any table. */
    bool is_removed = e->action == AST_REPLICATION_DROP;
    if (check_publishable(e, table, err) ||
        ddl_find_for(d, name, "r", is_removed ? KV_ACCESS_SHARE : KV_SHARE_UPDATE_EXCLUSIVE, false,
                     is_removed ? DDL_NEEDS_NOTHING : DDL_NEEDS_OWNER, &table, err))
        return err->code;
    uint32_t count =
        name->only || is_partitioned(table) ? 1 : inherit_family(d->view, table, d->arena, &family);
    for (uint32_t i = 0; i < count; i++) {
        if (is_removed)
            intmap_put(&e->items, family[i]->oid, item);
        else if (ddl_need(d, family[i], DDL_NEEDS_OWNER, err) ||
                 note_table(e, family[i]->oid, item, err))
            return err->code;
    }
    return 0;
}

static int resolve_schema(struct edit *e, struct ast_publication_item *item, struct err *err)
{
    const struct catalog_view *view = e->d->view;
    const char *name = item->schema;
    for (uint32_t i = 0; !name && i < view->n_search_path; i++)
        name = catalog_view_namespace_name(view, view->search_path[i]);
    if (!name)
        return err_set(err, ERR_INVALID_SCHEMA_NAME,
                       "no schema has been selected for CURRENT_SCHEMA");
    uint32_t oid = catalog_view_namespace(view, name);
    if (ddl_lock_object(e->d, oid, KV_ACCESS_SHARE, err))
        return err->code;
    if (!oid || !catalog_view_namespace_name(view, oid))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name);
    if (e->action != AST_REPLICATION_DROP && (oid == OID_PG_CATALOG || temp_is_schema(view, oid))) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot add schema \"%s\" to publication", name);
        return err_detail(err, oid == OID_PG_CATALOG
                                   ? "This operation is not supported for system schemas."
                                   : "Temporary schemas cannot be replicated.");
    }
    intmap_put(&e->items, oid, item);
    e->has_schema = true;
    return 0;
}

/* ---- filters and column lists ---- */

static int find_column(struct ddl *d, const struct cat_object *table, const char *name,
                       const struct cat_column **out, struct err *err)
{
    static const char *const system_columns[] = {"ctid", "xmin", "xmax",
                                                 "cmin", "cmax", "tableoid"};
    const struct cat_column *column = *out = cat_column_named(table->relation, name);
    const char *kind = NULL;
    for (size_t i = 0; !column && i < sizeof system_columns / sizeof *system_columns; i++)
        if (strcmp(name, system_columns[i]) == 0)
            kind = "system";
    if (column && column->is_virtual)
        kind = "virtual generated";
    else if (column && column->generated_expr && d->view->pg_version < PG_18)
        kind = "generated";
    if (kind)
        return err_set(err, ERR_INVALID_COLUMN_REFERENCE,
                       "cannot use %s column \"%s\" in publication column list", kind, name);
    return column ? 0
                  : err_set(err, ERR_UNDEFINED_COLUMN,
                            "column \"%s\" of relation \"%s\" does not exist", name, table->name);
}

static bool lacks_root(const struct edit *e, const struct cat_object *table)
{
    return is_partitioned(table) && !publication_get_options(e->publication).is_via_root;
}

static int read_columns(struct edit *e, const struct cat_object *table,
                        const struct ast_list *names, const char **out, struct err *err)
{
    struct ddl *d = e->d;
    if (e->has_schema || lacks_root(e, table)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "cannot use column list for relation \"%s.%s\" in publication \"%s\"",
                catalog_view_namespace_name(d->view, table->namespace_oid), table->name,
                e->publication->name);
        return err_detail(err, "Column lists cannot be specified %s.",
                          e->has_schema
                              ? "in publications containing FOR TABLES IN SCHEMA elements"
                              : "for partitioned tables when publish_via_partition_root is false");
    }
    char *flags = arena_array(d->arena, char, (size_t)table->relation->next_attnum + 1);
    for (uint32_t i = 0, len = 0; i < ast_count(names); i++) {
        const struct cat_column *column;
        if (find_column(d, table, ast_string_at(names, i), &column, err) || !column)
            return err->code;
        while (len < (uint32_t)column->attnum)
            flags[len++] = '0';
        if (flags[column->attnum - 1] == '1')
            return err_set(err, ERR_DUPLICATE_OBJECT,
                           "duplicate column \"%s\" in publication column list", column->name);
        flags[column->attnum - 1] = '1';
    }
    *out = flags;
    return 0;
}

static int read_filter(struct edit *e, const struct cat_object *table, const struct ast_node *where,
                       const char **out, struct err *err)
{
    if (!lacks_root(e, table))
        return bind_row_filter(&e->d->po, table, where, e->d->arena, out, err);
    err_set(err, ERR_INVALID_PARAMETER_VALUE,
            "cannot use publication WHERE clause for relation \"%s\"", table->name);
    return err_detail(err, "WHERE clause cannot be used for a partitioned table when "
                           "publish_via_partition_root is false.");
}

/* ---- storing members ---- */

static bool are_same(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static int drop_item(struct edit *e, const struct ast_publication_item *item, const char *name,
                     const struct cat_object *member, struct err *err)
{
    if (item->columns)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "column list must not be specified in ALTER PUBLICATION ... DROP");
    if (!member)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       item->table ? "relation \"%s\" is not part of the publication"
                                   : "tables from schema \"%s\" are not part of the publication",
                       name);
    if (item->where)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "cannot use a WHERE clause when removing a table from a publication");
    return ddl_put(e->d, member, NULL, err);
}

static int apply_item(struct edit *e, uint32_t oid, const struct ast_publication_item *item,
                      struct err *err)
{
    struct ddl *d = e->d;
    uint32_t class_oid = item->table ? CLASS_PUBLICATION_TABLE : CLASS_PUBLICATION_SCHEMA;
    const struct cat_object *target = catalog_view_object(d->view, oid);
    const struct cat_object *old =
        publication_find_member(d->view, e->publication->oid, class_oid, oid);
    const char *name = target ? target->name : catalog_view_namespace_name(d->view, oid);
    const char *filter = NULL, *columns = NULL;
    if (!name) /* A child table was dropped meanwhile. */
        return 0;
    if (e->action == AST_REPLICATION_DROP)
        return drop_item(e, item, name, old, err);
    if (target && ((item->where && read_filter(e, target, item->where, &filter, err)) ||
                   (item->columns && read_columns(e, target, item->columns, &columns, err))))
        return err->code;
    if (old && e->action == AST_REPLICATION_ADD)
        return err_set(err, ERR_DUPLICATE_OBJECT,
                       "%s \"%s\" is already member of publication \"%s\"",
                       item->table ? "relation" : "schema", name, e->publication->name);
    if (old && are_same(filter, publication_filter(old)) &&
        are_same(columns, publication_columns(old)))
        return 0;
    if (old && ddl_put(d, old, NULL, err))
        return err->code;
    struct cat_object *member =
        publication_create_member(e->publication, class_oid, oid, filter, columns);
    return ddl_put_unless(ddl_oid(d, &member->oid, err), d, NULL, member, err);
}

/* Drops the members that SET leaves out, and checks those that ADD keeps. */
static int revise_members(struct edit *e, struct err *err)
{
    const struct cat_object *member;
    for (uint64_t at = 0; (member = next_member(e->d, e->publication, &at));
         task_tick(e->d->task, 1)) {
        if (e->action == AST_REPLICATION_ADD && e->has_schema && publication_columns(member)) {
            err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot add schema to publication \"%s\"",
                    e->publication->name);
            return err_detail(err, "Schemas cannot be added if any tables that specify a column "
                                   "list are already part of the publication.");
        }
        if (e->action == AST_REPLICATION_SET && !intmap_get(&e->items, member->parent_oid) &&
            ddl_put(e->d, member, NULL, err))
            return err->code;
    }
    return 0;
}

int ddl_publication_change_members(struct ddl *d, const struct cat_object *publication,
                                   const struct ast_publication_stmt *stmt, struct err *err)
{
    struct edit e = {.d = d, .publication = publication, .action = stmt->action};
    bool has_columns = false;
    int rc = 0;
    intmap_init(&e.items);
    for (uint32_t i = 0; !rc && i < ast_count(stmt->items); i++, task_tick(d->task, 10)) {
        struct ast_publication_item *item = ast_to(publication_item, stmt->items->items[i]);
        has_columns |= item->columns != NULL;
        rc = item->table ? resolve_table(&e, item, err) : resolve_schema(&e, item, err);
    }
    if (!rc && (e.has_schema || e.action == AST_REPLICATION_SET))
        rc = revise_members(&e, err);
    e.has_schema |= has_columns && lists_schema(d, publication);
    for (size_t i = 0; !rc && i < e.items.entry_count; i++, task_tick(d->task, 10))
        rc = apply_item(&e, (uint32_t)e.items.entries[i].key, e.items.entries[i].value, err);
    intmap_done(&e.items);
    return rc;
}

/* ---- other commands ---- */

int ddl_publication_free_column(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *column, bool drops, bool cascade,
                                struct err *err)
{
    const struct cat_object *member;
    for (uint64_t at = 0;
         (member = publication_next_for(d->view, CLASS_PUBLICATION_TABLE, table->oid, &at));) {
        if (!publication_lists_column(member, column->attnum) &&
            !bound_uses(publication_filter(member), column->attnum))
            continue;
        if (ddl_free_column_of(d, member, "by a publication WHERE clause", table, column, drops,
                               cascade, err))
            return err->code;
    }
    return 0;
}

int ddl_publication_check_owner(struct ddl *d, const struct cat_object *publication, uint32_t owner,
                                struct err *err)
{
    const struct cat_object *role = catalog_view_object(d->view, owner);
    bool has_all = publication_get_options(publication).has_all_tables;
    if (role && role->role->superuser)
        return 0;
    if (!acl_allows(d->view, owner, ACL_OF_DATABASE, d->s->db_oid, ACL_CREATE))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied for database %s",
                       d->s->database);
    if (!has_all && !lists_schema(d, publication))
        return 0;
    err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
            "permission denied to change owner of publication \"%s\"", publication->name);
    return err_hint(err, "The owner of a FOR %s publication must be a superuser.",
                    has_all ? "ALL TABLES" : "TABLES IN SCHEMA");
}
