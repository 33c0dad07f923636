/* system_rows_view.c: the views of pg_catalog (pg_tables, pg_roles, ...) and the tables of whole
 * objects (databases, schemas, roles). */
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/database_template.h"
#include "planner/catalog/deparse/extended_statistics.h"
#include "planner/catalog/deparse/rule.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/system/system_rows_access.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/catalog/tablespace.h"
#include "types/type/array.h"

enum { VIEW_OID_FIRST = 12000 };

static const char *name_of(struct system_rows *rows, uint32_t oid)
{
    const struct cat_object *obj = catalog_view_object(rows->view, oid);
    return obj ? obj->name : NULL;
}

static const char *schema_of(struct system_rows *rows, const struct cat_object *obj)
{
    return catalog_view_namespace_name(rows->view, obj->namespace_oid);
}

static const struct cat_object *next_relation(struct system_rows *rows, uint32_t *system_at,
                                              uint64_t *at)
{
    const struct cat_object *obj;
    while (*system_at < system_table_count()) {
        obj = system_table_nth((*system_at)++);
        if (system_rows_want_name(rows, obj->name))
            return obj;
    }
    do /* those of large objects are doubles of system tables */
        obj = system_rows_next(rows, CLASS_RELATION, at);
    while (obj && obj->namespace_oid == OID_PG_CATALOG);
    return obj;
}

static bool is_table(const struct cat_object *obj)
{
    return obj->relation->kind == 'r' && !(obj->relation->system && obj->oid >= VIEW_OID_FIRST);
}

static void add_tablespace_name(struct system_rows *rows, const struct cat_object *relation)
{
    uint32_t oid = tablespace_shown(rows->view, relation);
    system_row_text(rows, "tablespace", oid ? tablespace_name(rows->view, oid) : NULL);
}

void make_pg_tables(struct system_rows *rows)
{
    uint32_t system_at = 0;
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = next_relation(rows, &system_at, &at))) {
        if (!is_table(obj) || cat_relkind(obj->relation) != 'r')
            continue;
        system_row_begin(rows);
        system_row_text(rows, "schemaname", schema_of(rows, obj));
        system_row_text(rows, "tablename", obj->name);
        system_row_text(rows, "tableowner", name_of(rows, obj->owner));
        add_tablespace_name(rows, obj);
        system_row_bool(rows, "hasindexes", obj->relation->n_indexes > 0);
        const struct cat_object **rules;
        system_row_bool(
            rows, "hasrules",
            catalog_view_list_attached(rows->view, CLASS_RULE, obj->oid, rows->arena, &rules));
        const struct cat_object **triggers;
        system_row_bool(rows, "hastriggers",
                        obj->relation->n_referenced_by > 0 ||
                            catalog_view_list_attached(rows->view, CLASS_TRIGGER, obj->oid,
                                                       rows->arena, &triggers));
        system_row_bool(rows, "rowsecurity", obj->relation->row_security);
    }
}

void make_pg_matviews(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; !rows->rc && (obj = system_rows_next(rows, CLASS_RELATION, &at));) {
        if (cat_relkind(obj->relation) != 'm')
            continue;
        struct buf text = {0};
        rows->rc = system_def_view(rows->view, obj, false, &text, rows->err);
        system_row_begin(rows);
        system_row_text(rows, "schemaname", schema_of(rows, obj));
        system_row_text(rows, "matviewname", obj->name);
        system_row_text(rows, "matviewowner", name_of(rows, obj->owner));
        add_tablespace_name(rows, obj);
        system_row_bool(rows, "hasindexes", obj->relation->n_indexes > 0);
        system_row_bool(rows, "ispopulated", !obj->relation->unpopulated);
        system_row_text(rows, "definition", buf_text(&text));
        buf_done(&text);
    }
}

void make_pg_views(struct system_rows *rows)
{
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = system_rows_next(rows, CLASS_RELATION, &at))) {
        if (obj->relation->kind != 'v')
            continue;
        struct buf text = {0};
        int rc = 0;
        if (system_rows_read_column(rows, "definition"))
            rc = system_def_view(rows->view, obj, false, &text, rows->err);
        if (rc && !rows->rc)
            rows->rc = rc;
        system_row_begin(rows);
        system_row_text(rows, "schemaname", schema_of(rows, obj));
        system_row_text(rows, "viewname", obj->name);
        system_row_text(rows, "viewowner", name_of(rows, obj->owner));
        system_row_text(rows, "definition", buf_text(&text));
        buf_done(&text);
    }
}

void make_pg_indexes(struct system_rows *rows)
{
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = system_rows_next(rows, CLASS_RELATION, &at))) {
        for (uint32_t i = 0; i < obj->relation->n_indexes; i++) {
            const struct cat_index *x = &obj->relation->indexes[i];
            struct buf text = {0};
            int rc = 0;
            if (system_rows_read_column(rows, "indexdef"))
                rc = system_def_index(rows->view, obj, x, 0, true, &text, rows->err);
            if (rc && !rows->rc)
                rows->rc = rc;
            system_row_begin(rows);
            system_row_text(rows, "schemaname", schema_of(rows, obj));
            system_row_text(rows, "tablename", obj->name);
            system_row_text(rows, "indexname", x->name);
            add_tablespace_name(rows, obj);
            system_row_text(rows, "indexdef", buf_text(&text));
            buf_done(&text);
        }
    }
}

/* ---- roles ---- */

/* "name=value" of those for one database. Returns how many. */
static uint32_t list_settings(struct system_rows *rows, const struct cat_object *obj,
                              uint32_t db_oid, const char ***out)
{
    uint32_t n = 0;
    *out = arena_array(rows->arena, const char *, obj->n_settings + 1);
    for (uint32_t i = 0; i < obj->n_settings; i++)
        if (obj->settings[i].db_oid == db_oid)
            (*out)[n++] =
                arena_printf(rows->arena, "%s=%s", obj->settings[i].name, obj->settings[i].value);
    return n;
}

static void add_settings(struct system_rows *rows, const struct cat_object *obj, uint32_t db_oid)
{
    const char **list;
    uint32_t n = list_settings(rows, obj, db_oid, &list);
    if (!n)
        return;
    system_row_begin(rows);
    system_row_int(rows, "setdatabase", obj->role ? db_oid : obj->oid);
    system_row_int(rows, "setrole", obj->role ? obj->oid : 0);
    system_row_texts(rows, "setconfig", list, n);
}

void make_pg_db_role_setting(struct system_rows *rows)
{
    const struct cat_object *role, *database;
    for (uint64_t at = 0; (database = catalog_view_next(rows->view, CLASS_DATABASE, &at));)
        add_settings(rows, database, 0);
    for (uint64_t at = 0; (role = catalog_view_next(rows->view, CLASS_ROLE, &at));) {
        add_settings(rows, role, 0);
        for (uint64_t in = 0;
             role->n_settings && (database = catalog_view_next(rows->view, CLASS_DATABASE, &in));)
            add_settings(rows, role, database->oid);
    }
}

static void add_role(struct system_rows *rows, const struct cat_object *obj, bool authid)
{
    system_row_begin(rows);
    system_row_text(rows, "rolname", obj->name);
    system_row_bool(rows, "rolsuper", obj->role->superuser);
    system_row_bool(rows, "rolinherit", !obj->role->no_inherit);
    system_row_bool(rows, "rolcreaterole", obj->role->create_role);
    system_row_bool(rows, "rolcreatedb", obj->role->create_db);
    system_row_bool(rows, "rolcanlogin", obj->role->login);
    system_row_bool(rows, "rolreplication", obj->role->replication || obj->oid == OID_ROLE_CAIRN);
    system_row_bool(rows, "rolbypassrls", obj->role->bypass_rls || obj->oid == OID_ROLE_CAIRN);
    system_row_int(rows, "rolconnlimit",
                   obj->role->is_limited ? (int64_t)obj->role->connection_limit : -1);
    if (obj->role->expires)
        system_row_int(rows, "rolvaliduntil", obj->role->valid_until);
    const char **settings;
    uint32_t n_settings = authid ? 0 : list_settings(rows, obj, 0, &settings);
    if (n_settings)
        system_row_texts(rows, "rolconfig", settings, n_settings);
    system_row_text(rows, "rolpassword", authid ? obj->role->password : "********");
    system_row_int(rows, "oid", obj->oid);
}

static void make_roles(struct system_rows *rows, bool authid)
{
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = role_next(rows->view, &at)))
        add_role(rows, obj, authid);
}

void make_pg_authid(struct system_rows *rows)
{
    make_roles(rows, true);
}

void make_pg_roles(struct system_rows *rows)
{
    make_roles(rows, false);
}

static void make_users(struct system_rows *rows, bool with_passwords)
{
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = catalog_view_next(rows->view, CLASS_ROLE, &at))) {
        if (!obj->role || !obj->role->login)
            continue;
        system_row_begin(rows);
        system_row_text(rows, "usename", obj->name);
        system_row_int(rows, "usesysid", obj->oid);
        system_row_bool(rows, "usecreatedb", obj->role->create_db);
        system_row_bool(rows, "usesuper", obj->role->superuser);
        system_row_bool(rows, "userepl", obj->role->replication || obj->oid == OID_ROLE_CAIRN);
        system_row_bool(rows, "usebypassrls", obj->role->bypass_rls || obj->oid == OID_ROLE_CAIRN);
        system_row_text(rows, "passwd", with_passwords ? obj->role->password : "********");
        if (obj->role->expires)
            system_row_int(rows, "valuntil", obj->role->valid_until);
        const char **settings;
        uint32_t n_settings = list_settings(rows, obj, 0, &settings);
        if (n_settings)
            system_row_texts(rows, "useconfig", settings, n_settings);
    }
}

void make_pg_user(struct system_rows *rows)
{
    make_users(rows, false);
}

void make_pg_shadow(struct system_rows *rows)
{
    make_users(rows, true);
}

/* ---- databases and schemas ---- */

static bool has_login_trigger(const struct system_rows *rows, uint32_t db_oid)
{
    struct catalog_view view = *rows->view;
    const struct cat_object *obj;
    view.db_oid = db_oid;
    for (uint64_t at = 0; (obj = catalog_view_next(&view, CLASS_EVENT_TRIGGER, &at));)
        if (strcmp(cat_attribute(obj, "event"), "login") == 0)
            return true;
    return false;
}

static void add_database(struct system_rows *rows, const struct cat_object *obj)
{
    system_row_begin(rows);
    system_row_int(rows, "oid", obj->oid);
    system_row_text(rows, "datname", obj->name);
    system_row_int(rows, "datdba", obj->owner);
    system_row_acl(rows, "datacl", ACL_OF_DATABASE, obj->oid, 0);
    system_row_int(rows, "encoding", 6);
    struct database_locale locale = database_locale_get(obj);
    bool is_builtin = locale.builtin && rows->view->pg_version >= PG_18;
    if (is_builtin) /* Its locale names are not valid for the C library. */
        locale.collate = locale.ctype = "C";
    system_row_char(rows, "datlocprovider", is_builtin ? 'b' : locale.icu_locale ? 'i' : 'c');
    struct database_attributes attributes = database_attributes_get(obj);
    system_row_bool(rows, "datistemplate", attributes.is_template);
    if (system_row_wants(rows, "dathasloginevt"))
        system_row_bool(rows, "dathasloginevt", has_login_trigger(rows, obj->oid));
    system_row_bool(rows, "datallowconn", attributes.allows_connections);
    system_row_int(rows, "datconnlimit", attributes.connection_limit);
    system_row_int(rows, "datfrozenxid", FIRST_XID);
    system_row_int(rows, "datminmxid", FIRST_MULTIXACT_ID);
    system_row_int(rows, "dattablespace", tablespace_public_oid(attributes.tablespace));
    system_row_text(rows, "datcollate", locale.collate ? locale.collate : DATABASE_LOCALE_DEFAULT);
    system_row_text(rows, "datctype", locale.ctype ? locale.ctype : DATABASE_LOCALE_DEFAULT);
    system_row_text(rows, "daticulocale", locale.icu_locale);
    system_row_text(rows, "datlocale", is_builtin ? locale.builtin : locale.icu_locale);
    system_row_text(rows, "daticurules", database_locale_tailoring(&locale));
    system_row_text(rows, "datcollversion", locale.version);
}

void make_pg_database(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_DATABASE, &at));)
        add_database(rows, obj);
    if (database_named(rows->view, database_template0.name) == &database_template0)
        add_database(rows, &database_template0);
}

static void add_tablespace(struct system_rows *rows, uint32_t oid, uint32_t owner)
{
    system_row_begin(rows);
    system_row_int(rows, "oid", oid);
    system_row_text(rows, "spcname", tablespace_name(rows->view, oid));
    system_row_int(rows, "spcowner", owner);
    system_row_acl(rows, "spcacl", ACL_OF_TABLESPACE, oid, 0);
}

/* pg_dumpall joins spcoptions with commas and does not quote them, so the values of a policy come
 * with their quotes. They cannot contain any. */
void make_pg_tablespace(struct system_rows *rows)
{
    const struct cat_object *obj;
    add_tablespace(rows, OID_TABLESPACE_DEFAULT, OID_ROLE_CAIRN);
    add_tablespace(rows, OID_TABLESPACE_GLOBAL, OID_ROLE_CAIRN);
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_TABLESPACE, &at));) {
        const char **options = arena_array(rows->arena, const char *, obj->n_settings + 1);
        for (uint32_t i = 0; i < obj->n_settings; i++) {
            const struct cat_setting *option = &obj->settings[i];
            const char *quote = tablespace_is_policy_option(option->name) ? "'" : "";
            options[i] =
                arena_printf(rows->arena, "%s=%s%s%s", option->name, quote, option->value, quote);
        }
        add_tablespace(rows, obj->oid, obj->owner);
        if (obj->n_settings)
            system_row_texts(rows, "spcoptions", options, obj->n_settings);
    }
}

static void add_namespace(struct system_rows *rows, uint32_t oid, const char *name, uint32_t owner)
{
    if (rows->object && rows->object != oid)
        return;
    system_row_begin(rows);
    system_row_int(rows, "oid", oid);
    system_row_text(rows, "nspname", name);
    system_row_int(rows, "nspowner", owner);
    system_row_acl(rows, "nspacl", ACL_OF_SCHEMA, oid, 0);
}

void make_pg_namespace(struct system_rows *rows)
{
    add_namespace(rows, OID_PG_CATALOG, "pg_catalog", OID_ROLE_CAIRN);
    add_namespace(rows, OID_INFORMATION_SCHEMA, "information_schema", OID_ROLE_CAIRN);
    uint64_t at = 0;
    const struct cat_object *obj = catalog_view_object(rows->view, rows->object);
    if (obj && obj->class_oid == CLASS_NAMESPACE)
        add_namespace(rows, obj->oid, obj->name, obj->owner);
    while (!rows->object && (obj = system_rows_next(rows, CLASS_NAMESPACE, &at)))
        add_namespace(rows, obj->oid, obj->name, obj->owner);
}

void make_pg_statistic_ext(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_COLUMN_GROUP, &at));) {
        struct column_group group = column_group_of(obj);
        struct array_builder kinds;
        array_begin(&kinds, TYPE_CHAR);
        const char *letters =
            arena_printf(rows->arena, "%s%s", group.kinds, group.expression_count ? "e" : "");
        for (const char *letter = letters; *letter; letter++) {
            struct datum kind = datum_bytes(letter, 1);
            array_add(&kinds, &kind);
        }
        struct datum all = array_end(&kinds, rows->arena);
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_int(rows, "stxrelid", obj->parent_oid);
        system_row_text(rows, "stxname", obj->name);
        system_row_int(rows, "stxnamespace", obj->namespace_oid);
        system_row_int(rows, "stxowner", obj->owner);
        const char *target = cat_attribute(obj, "target");
        if (target)
            system_row_int(rows, "stxstattarget", strtol(target, NULL, 10));
        else
            system_row_default_target(rows, "stxstattarget");
        system_row_ints(rows, "stxkeys", TYPE_INT2VECTOR, group.attnums, group.n);
        system_row_datum(rows, "stxkind", &all);
        const char *list = group.expressions[0]; /* pg_get_expr splits it like indexprs. */
        for (uint32_t i = 1; i < group.expression_count; i++)
            list = arena_printf(rows->arena, "%s\x1f%s", list, group.expressions[i]);
        system_row_text(rows, "stxexprs", list);
    }
}
