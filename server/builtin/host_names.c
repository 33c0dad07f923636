/* host_names.c: reg* types: names to OIDs and back. */
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/err.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/text_search.h"
#include "server/builtin/host_int.h"
#include "types/change/change_names.h"
#include "types/func/builtin_version.h"
#include "types/type/scalar/text.h"

/* ---- names to OIDs ---- */

static int check_relation_name(struct session_host *h, const struct host_name *name,
                               struct arena *arena, struct err *err)
{
    uint32_t schema;
    const char *text = host_name_text(name, arena);
    if (name->n > 3)
        return err_set(err, ERR_SYNTAX_ERROR, "improper relation name (too many dotted names): %s",
                       text);
    if (name->n == 3 && strcmp(name->parts[0], h->session->database) != 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cross-database references are not implemented: \"%s\"", text);
    return host_name_schema(h, name, &schema, err);
}

static bool names_new_table(const struct session_host *h, const char *schema, const char *name)
{
    const struct cat_object *table = h->new_table;
    if (!table || strcmp(table->name, name) != 0)
        return false;
    if (schema)
        return catalog_view_namespace(h->view, schema) == table->namespace_oid;
    for (uint32_t i = 0; i < h->view->n_search_path; i++)
        if (h->view->search_path[i] == table->namespace_oid)
            return true;
    return h->view->temp_oid == table->namespace_oid;
}

static int find_relation(struct session_host *h, const struct host_name *name, struct arena *arena,
                         uint32_t *oid, struct err *err)
{
    const char *schema = name->n > 1 ? name->parts[name->n - 2] : NULL;
    const char *last = name->parts[name->n - 1];
    uint32_t at;
    int rc = check_relation_name(h, name, arena, err);
    if (rc)
        return rc;
    const struct cat_object *obj = catalog_view_relation(h->view, schema, last);
    if (obj) {
        *oid = obj->oid;
        return 0;
    }
    obj = catalog_view_index(h->view, schema, last, &at);
    if (obj) {
        *oid = obj->relation->indexes[at].oid;
        return 0;
    }
    if (names_new_table(h, schema, last)) {
        *oid = h->new_table->oid;
        return 0;
    }
    return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s%s%s\" does not exist",
                   schema ? schema : "", schema ? "." : "", last);
}

static int find_function(struct session_host *h, const struct host_name *name, const char *text,
                         uint32_t *oid, struct err *err)
{
    const char *last = name->parts[name->n - 1];
    uint32_t first, schema, found = 0, built_in = 0, found_newer = 0, newer = 0;
    int rc = host_name_schema(h, name, &schema, err);
    if (rc)
        return rc;
    const struct cat_object *stored;
    for (uint32_t i = 0, n = func_find(last, strlen(last), &first); i < n; i++) {
        if (!catalog_builtin_is_at(h->view, func_by_name(first + i)->oid, schema))
            continue;
        if (builtin_is_after_15(func_by_name(first + i)->oid)) {
            newer = func_by_name(first + i)->oid;
            found_newer++;
            continue;
        }
        built_in = func_by_name(first + i)->oid;
        found++;
    }
    found += routine_find(h->view, schema, last, NULL, &stored);
    built_in = found ? built_in : newer;
    found = found ? found : found_newer;
    if (found == 0)
        return err_set(err, ERR_UNDEFINED_FUNCTION, "function \"%s\" does not exist", text);
    if (found > 1)
        return err_set(err, ERR_AMBIGUOUS_FUNCTION, "more than one function named \"%s\"", text);
    *oid = stored ? stored->oid : built_in;
    return 0;
}

/* A collation, or an object of text search. */
static int find_in_schema(struct session_host *h, uint32_t reg, const struct host_name *name,
                          uint32_t *oid, struct err *err)
{
    uint32_t schema;
    int rc = host_name_schema(h, name, &schema, err);
    if (rc)
        return rc;
    const char *in = schema ? catalog_view_namespace_name(h->view, schema) : NULL;
    const char *last = name->parts[name->n - 1];
    if (reg == TYPE_REGCOLLATION)
        return collation_find(h->view, in, last, oid, err);
    return search_find(h->view, search_class_of(reg), in, last, oid, err);
}

/* Roles and schemas: of one part. */
static int find_alone(struct session_host *h, uint32_t reg, const struct host_name *name,
                      uint32_t *oid, struct err *err)
{
    if (name->n != 1)
        return err_set(err, ERR_INVALID_NAME, "invalid name syntax");
    const char *text = name->parts[0];
    if (reg == TYPE_REGNAMESPACE) {
        *oid = catalog_view_namespace(h->view, text);
        return *oid ? 0
                    : err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", text);
    }
    const struct cat_object *obj = catalog_view_named(h->view, CLASS_ROLE, 0, text);
    *oid = obj ? obj->oid : 0;
    return obj ? 0 : err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", text);
}

static int find_in(struct session_host *h, uint32_t reg, const char *text, struct arena *arena,
                   uint32_t *oid, struct err *err)
{
    struct host_name name;
    if (reg == TYPE_REGTYPE) {
        if (host_type_of(h, text, arena, oid, err))
            return err->code;
        *oid = public_type_oid(h->view, *oid);
        return 0;
    }
    if (reg == TYPE_REGPROCEDURE || reg == TYPE_REGOPER || reg == TYPE_REGOPERATOR)
        return host_oper_of(h, reg, text, arena, oid, err);
    int rc = host_name_split(text, arena, &name, err);
    if (rc)
        return rc;
    switch (reg) {
    case TYPE_REGCLASS:
        return find_relation(h, &name, arena, oid, err);
    case TYPE_REGNAMESPACE:
    case TYPE_REGROLE:
        return find_alone(h, reg, &name, oid, err);
    case TYPE_REGPROC:
        return find_function(h, &name, text, oid, err);
    case TYPE_REGCOLLATION:
    case TYPE_REGCONFIG:
    case TYPE_REGDICTIONARY:
        return find_in_schema(h, reg, &name, oid, err);
    default:
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "reading type %s by name is not supported",
                       type_name(reg, arena));
    }
}

/* Version 18 reports the object as missing, and not its schema. */
static int blame_object(uint32_t reg, const char *text, struct arena *arena, struct err *err)
{
    struct host_name name;
    if (reg == TYPE_REGOPER || reg == TYPE_REGOPERATOR)
        return err_set(err, ERR_UNDEFINED_FUNCTION, "operator does not exist: %s", text);
    if (reg == TYPE_REGPROC || reg == TYPE_REGPROCEDURE)
        return err_set(err, ERR_UNDEFINED_FUNCTION, "function \"%s\" does not exist", text);
    if (reg == TYPE_REGTYPE || host_name_split(text, arena, &name, err) || name.n < 2)
        return err->code;
    text = arena_printf(arena, "%s.%s", name.parts[name.n - 2], name.parts[name.n - 1]);
    if (reg == TYPE_REGCLASS)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s\" does not exist", text);
    if (reg == TYPE_REGCOLLATION)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "collation \"%s\" for encoding \"UTF8\" does not exist", text);
    return err_set(err, ERR_UNDEFINED_OBJECT, "text search %s \"%s\" does not exist",
                   reg == TYPE_REGCONFIG ? "configuration" : "dictionary", text);
}

static int oid_of(void *ctx, uint32_t reg, const char *text, size_t len, uint32_t *oid,
                  struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    char *copy = arena_zalloc(&arena, len + 1);
    memcpy(copy, text, len);
    int rc = find_in(ctx, reg, copy, &arena, oid, err);
    if (rc == ERR_INVALID_SCHEMA_NAME && ((struct session_host *)ctx)->view->pg_version >= PG_18)
        rc = blame_object(reg, copy, &arena, err);
    arena_done(&arena);
    return rc;
}

/* ---- OIDs to names ---- */

static bool put_relation(const struct catalog_view *view, uint32_t oid, struct buf *out)
{
    uint32_t at, seen_at;
    const struct cat_object *obj = catalog_view_object(view, oid);
    if (obj && obj->relation) {
        system_def_relation(view, obj, false, out);
        return true;
    }
    obj = catalog_view_index_by_oid(view, oid, &at);
    if (!obj)
        return false;
    const struct cat_index *index = &obj->relation->indexes[at];
    const struct cat_object *seen = catalog_view_index(view, NULL, index->name, &seen_at);
    const char *schema = catalog_view_namespace_name(view, obj->namespace_oid);
    if (schema && (!seen || seen->oid != obj->oid)) {
        system_def_name(out, schema);
        buf_put_text(out, ".");
    }
    system_def_name(out, index->name);
    return true;
}

static bool put_name(struct buf *out, const char *name)
{
    if (name)
        system_def_name(out, name);
    return name != NULL;
}

static bool name_of(void *ctx, uint32_t reg, uint32_t oid, struct buf *out)
{
    struct session_host *h = ctx;
    const struct cat_object *obj;
    struct catalog_view view = *h->view;
    if (reg & REG_QUALIFIED)
        view.n_search_path = view.temp_oid = 0;
    reg &= ~(uint32_t)REG_QUALIFIED;
    switch (reg) {
    case TYPE_REGCLASS:
        return put_relation(&view, oid, out);
    case TYPE_REGTYPE:
        return catalog_type_format(&view, public_type_resolve(oid), TYPMOD_UNASKED, out);
    case TYPE_REGNAMESPACE:
        return put_name(out, catalog_view_namespace_name(&view, oid));
    case TYPE_REGROLE:
        obj = catalog_view_object(&view, oid);
        return put_name(out, obj && obj->class_oid == CLASS_ROLE ? obj->name : NULL);
    case TYPE_REGCOLLATION:
        return collation_put_name(&view, oid, out);
    case TYPE_REGCONFIG:
    case TYPE_REGDICTIONARY:
        return search_put_name(&view, search_class_of(reg), oid, out);
    default:
        if ((reg == TYPE_REGPROC || reg == TYPE_REGPROCEDURE) && oid >= CATALOG_OID_FIRST)
            return host_routine_name(&view, oid, reg == TYPE_REGPROCEDURE, out);
        return host_oper_name(&view, reg, oid, out);
    }
}

static const struct tz *zone_of(void *ctx, const char *name, size_t len)
{
    struct session_host *h = ctx;
    return zone_cache_find(h->session->node->zones, name, len);
}

static bool is_on(void *ctx, const char *setting)
{
    const struct session_host *h = ctx;
    char value[SETTING_TEXT_MAX];
    return session_settings_plain(h->session->settings, setting, value, sizeof value) &&
           strcmp(value, "on") == 0;
}

static const struct tz *zone_of_node(void *ctx, const char *name, size_t len)
{
    struct sql_node *node = ctx;
    return zone_cache_find(node->zones, name, len);
}

void host_fragment_types(struct sql_node *node, struct type_env *out)
{
    static const struct type_names names = {.zone_of = zone_of_node};
    *out = type_env_default;
    out->names = &names;
    out->names_ctx = node;
}

const struct type_names session_type_names = {.oid_of = oid_of,
                                              .name_of = name_of,
                                              .zone_of = zone_of,
                                              .is_on = is_on,
                                              .user = &host_user_types};

int host_relation_of(struct host_answer *a, const char *text, const struct cat_object **obj,
                     uint32_t *index_oid, struct err *err)
{
    uint32_t oid, at;
    *index_oid = 0;
    int rc = find_in(a->host, TYPE_REGCLASS, text, a->arena, &oid, err);
    if (rc)
        return rc;
    *obj = catalog_view_object(a->view, oid);
    if (!*obj) {
        *obj = catalog_view_index_by_oid(a->view, oid, &at);
        *index_oid = oid;
    }
    return 0;
}
