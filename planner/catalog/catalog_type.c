/* catalog_type.c: looks up and formats user-defined types. */
#include "planner/catalog/catalog_type.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err_text.h"
#include "base/hashmap.h"
#include "base/runtime/compute.h"
#include "base/utf8.h"
#include "parser/ast_print.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/search_path.h"
#include "planner/catalog/system_layout.h"
#include "planner/catalog/system_table.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"

uint32_t cat_object_type(const struct cat_object *obj)
{
    if (obj->type)
        return obj->oid;
    bool has_rows = obj->relation && obj->relation->kind != RELKIND_SEQUENCE &&
                    !(obj->relation->system && obj->oid >= SYSTEM_FUNCTION_OID_FIRST);
    return has_rows ? obj->oid | USER_TYPE_ROW : 0;
}

const struct cat_object *catalog_type_object(const struct catalog_view *v, uint32_t type)
{
    const struct cat_object *obj =
        type < CATALOG_OID_FIRST ? NULL : catalog_view_object(v, user_type_object(type));
    return obj && cat_object_type(obj) == (type & ~(uint32_t)USER_TYPE_ARRAY) ? obj : NULL;
}

/* ---- names ---- */

static uint32_t find_plain(const struct catalog_view *v, uint32_t schema, const char *name)
{
    const struct cat_object *obj = catalog_view_named(v, CLASS_TYPE, schema, name);
    if (!obj)
        obj = catalog_view_named(v, CLASS_RELATION, schema, name);
    if (!obj)
        obj = system_table_named(schema, name);
    if (!obj && schema == OID_PG_CATALOG)
        obj = system_layout_added(v->pg_version, name);
    return obj ? cat_object_type(system_layout_in(v->pg_version, obj)) : 0;
}

static uint32_t find_in(const struct catalog_view *v, uint32_t schema, const char *name)
{
    uint32_t type = find_plain(v, schema, name);
    if (type || name[0] != '_')
        return type;
    /* This reverses catalog_type_name. */
    for (uint32_t free_count = 1; *name == '_';) {
        type = find_plain(v, schema, ++name);
        free_count = type ? free_count - 1 : free_count + 1;
        if (!free_count)
            return type | USER_TYPE_ARRAY;
    }
    return 0;
}

/* Searches the schemas that precede that of the compiled-in type `t` on the search path. */
static uint32_t find_ahead(const struct catalog_view *v, const struct type_info *t)
{
    uint32_t type = 0, own = catalog_builtin_schema(v, t->oid);
    for (uint32_t i = 0; !type && v && i < v->n_search_path; i++) {
        if (!search_path_precedes(v, v->search_path[i], own))
            break;
        type = find_in(v, v->search_path[i], t->name);
    }
    return type;
}

uint32_t catalog_type_named(const struct catalog_view *v, const char *schema, const char *name)
{
    uint32_t type = 0;
    if (stored_name_is_marker(name)) {
        type = stored_name_oid(name);
        return catalog_type_object(v, type) || (extension_has(type) && type_info(type)) ? type : 0;
    }
    const struct type_info *t = type_by_name(name, strlen(name));
    if (t && extension_has(t->oid) && catalog_builtin_is_in(v, t->oid, schema)) {
        type = schema ? 0 : find_ahead(v, t);
        return type ? type : t->oid;
    }
    if (schema) {
        uint32_t oid = catalog_view_namespace(v, schema);
        return oid ? find_in(v, oid, name) : 0;
    }
    bool temp_first = v->temp_oid != 0;
    for (uint32_t i = 0; i < v->n_search_path; i++)
        temp_first &= v->search_path[i] != v->temp_oid;
    if (temp_first)
        type = find_in(v, v->temp_oid, name);
    for (uint32_t i = 0; i < v->n_search_path && !type; i++)
        type = find_in(v, v->search_path[i], name);
    return type ? type : find_in(v, OID_PG_CATALOG, name);
}

uint32_t catalog_type_ahead(const struct catalog_view *v, const char *name)
{
    /* Released versions lack these built-in types, so a user's type of that name keeps winning. */
    if (strcmp(name, "event_trigger") == 0 || strcmp(name, "pg_ddl_command") == 0 ||
        strcmp(name, "fdw_handler") == 0)
        return catalog_type_named(v, NULL, name);
    const struct type_info *t = type_by_name(name, strlen(name));
    return t ? find_ahead(v, t) : 0;
}

const char *catalog_type_name(const struct catalog_view *v, const struct cat_object *obj,
                              uint32_t type, char out[64])
{
    if (!(type & USER_TYPE_ARRAY))
        return obj->name;
    /* Each type that has one of the candidate names needs a free name for its own array first. */
    for (size_t count = 1, needed = 1; needed && count < 64; count++) {
        out[count - 1] = '_';
        (void)snprintf(out + count, 64 - count, "%.*s",
                       (int)utf8_cut(obj->name, strlen(obj->name), 63 - count), obj->name);
        needed = find_plain(v, obj->namespace_oid, out) ? needed + 1 : needed - 1;
    }
    return out;
}

bool catalog_type_is_visible(const struct catalog_view *v, uint32_t type)
{
    const struct cat_object *obj = catalog_type_object(v, type);
    const struct type_info *built_in = obj ? type_by_name(obj->name, strlen(obj->name)) : NULL;
    return obj && (built_in && !extension_has(built_in->oid)
                       ? catalog_type_ahead(v, obj->name)
                       : catalog_type_named(v, NULL, obj->name)) == cat_object_type(obj);
}

/* Returns the schema with which a built-in type must be qualified, or NULL if none is needed. A
 * type whose name is an SQL keyword, such as integer or timestamp, cannot be hidden by a
 * user-defined type. */
static const char *qualify_built_in(const struct catalog_view *v, uint32_t type)
{
    const struct type_info *t =
        type_info(array_element_type(type) ? array_element_type(type) : type);
    if (!catalog_type_ahead(v, t->name))
        return catalog_builtin_qualifier(v, type);
    if (extension_has(type))
        return catalog_view_namespace_name(v, catalog_builtin_schema(v, type));
    struct buf shown = {0};
    type_format(t->oid, TYPMOD_UNASKED, &shown);
    bool is_word = strcmp(buf_text(&shown), t->name) != 0 || t->oid == TYPE_NUMERIC ||
                   t->oid == TYPE_INTERVAL || t->oid == TYPE_BIT;
    buf_done(&shown);
    return is_word ? NULL : "pg_catalog";
}

bool catalog_type_format(const struct catalog_view *v, uint32_t type, int32_t typmod,
                         struct buf *out)
{
    const struct cat_object *obj = catalog_type_object(v, type);
    if (!obj && (!type_info(type) || type_is_user(type)))
        return false;
    struct arena arena;
    arena_init(&arena, NULL);
    const char *schema = !obj ? qualify_built_in(v, type)
                         : catalog_type_is_visible(v, type)
                             ? NULL
                             : catalog_view_namespace_name(v, obj->namespace_oid);
    if (schema)
        buf_printf(out, "%s.", ast_print_name(&arena, schema));
    if (obj)
        buf_printf(out, "%s%s", ast_print_name(&arena, obj->name),
                   type & USER_TYPE_ARRAY ? "[]" : "");
    else
        type_format(type, typmod, out);
    arena_done(&arena);
    return true;
}

void catalog_type_name_marks(const struct catalog_view *v, const char *text, struct buf *out)
{
    uint32_t type;
    for (const char *mark, *end; (mark = stored_name_find(text, &type, &end)); text = end) {
        buf_put(out, text, (size_t)(mark - text));
        if (!catalog_type_format(v, type, TYPMOD_UNASKED, out))
            buf_put(out, mark, (size_t)(end - mark));
    }
    buf_put_text(out, text);
}

static void name_in_place(const struct catalog_view *v, struct err *err, enum err_field field)
{
    uint32_t type;
    struct buf whole = {0}, named = {0};
    const char *end, *text = err_text_get(err, field, &whole);
    if (stored_name_find(text, &type, &end)) {
        catalog_type_name_marks(v, text, &named);
        err_text_set(err, field, buf_text(&named));
    }
    buf_done(&whole);
    buf_done(&named);
}

void catalog_type_name_error(const struct catalog_view *v, struct err *err)
{
    if (!err || !v || !v->catalog)
        return;
    name_in_place(v, err, ERR_FIELD_MESSAGE);
    name_in_place(v, err, ERR_FIELD_DETAIL);
    name_in_place(v, err, ERR_FIELD_HINT);
}

/* ---- domains ---- */

const struct cat_object *catalog_domain(const struct catalog_view *v, uint32_t declared)
{
    if (declared < CATALOG_OID_FIRST || (declared & (USER_TYPE_BITS & ~USER_TYPE_ARRAY)))
        return NULL;
    return catalog_type_object(v, declared);
}

uint32_t catalog_type_base(const struct catalog_view *v, uint32_t declared, int32_t *typmod)
{
    const struct cat_object *domain = catalog_domain(v, declared);
    if (!domain)
        return declared;
    const struct cat_column *base = &domain->type->base;
    if (typmod)
        *typmod = base->typmod;
    return declared & USER_TYPE_ARRAY ? array_type_of(base->type_oid) : base->type_oid;
}

void catalog_type_declare(const struct catalog_view *v, uint32_t declared, int32_t typmod,
                          struct cat_column *c)
{
    const struct cat_object *domain = catalog_domain(v, declared);
    c->typmod = typmod;
    c->type_oid = catalog_type_base(v, declared, &c->typmod);
    c->domain_oid = domain ? declared : 0;
    const struct type_info *info = type_info(c->type_oid);
    c->collation = domain ? domain->type->base.collation : info ? info->collation : 0;
}

const struct cat_object *catalog_domain_constraint(const struct catalog_view *v, uint32_t oid,
                                                   const struct cat_constraint **out)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_with_part(v, oid, &at));)
        for (uint32_t i = 0; obj->type && i < obj->type->n_constraints; i++)
            if (obj->type->constraints[i].oid == oid) {
                *out = &obj->type->constraints[i];
                return obj;
            }
    return NULL;
}

/* ---- types that contain other types ---- */

bool catalog_type_is_ordered(const struct catalog_view *v, uint32_t type)
{
    /* As with record, the fields are checked only when values are compared. */
    if (type == TYPE_RECORD_ARRAY)
        return true;
    if (!(type & USER_TYPE_ROW))
        return type_info(type) && (type_info(type)->flags & TYPE_ORDERED);
    struct intmap rows;
    bool ordered = true;
    intmap_init(&rows);
    intmap_put(&rows, user_type_object(type), &rows);
    for (size_t i = 0; ordered && i < rows.entry_count; i++) {
        const struct cat_object *obj = catalog_view_object(v, (uint32_t)rows.entries[i].key);
        for (uint32_t k = 0; obj && obj->relation && k < obj->relation->n_columns; k++) {
            const struct cat_column *c = &obj->relation->columns[k];
            const struct type_info *info = c->dropped ? NULL : type_info(c->type_oid);
            ordered &= !info || (info->flags & TYPE_ORDERED);
            if (info && (c->type_oid & USER_TYPE_ROW))
                intmap_put(&rows, user_type_object(c->type_oid), &rows);
        }
    }
    intmap_done(&rows);
    return ordered;
}

static bool holds(const struct cat_object *holder, uint32_t oid)
{
    if (holder->type)
        return user_type_object(cat_column_declared(&holder->type->base)) == oid;
    for (uint32_t i = 0; holder->relation && i < holder->relation->n_columns; i++) {
        const struct cat_column *c = &holder->relation->columns[i];
        if (!c->dropped && user_type_object(cat_column_declared(c)) == oid)
            return true;
    }
    return false;
}

uint32_t catalog_type_holders(const struct catalog_view *v, const struct cat_object *obj,
                              struct arena *arena, const struct cat_object ***out)
{
    struct intmap found;
    intmap_init(&found);
    intmap_put(&found, obj->oid, (void *)obj);
    for (size_t i = 0; i < found.entry_count; i++) {
        uint32_t oid = (uint32_t)found.entries[i].key;
        const struct cat_object *user;
        for (uint64_t at = 0; (user = catalog_view_next_dependant(v, oid, &at)); compute_tick(5))
            if (holds(user, oid) && !intmap_get(&found, user->oid))
                intmap_put(&found, user->oid, (void *)user);
    }
    uint32_t n = (uint32_t)found.entry_count;
    *out = arena_array(arena, const struct cat_object *, n);
    for (uint32_t i = 0; i < n; i++)
        (*out)[i] = found.entries[i].value;
    intmap_done(&found);
    return n;
}

bool catalog_column_holds(const struct cat_column *c, const struct cat_object *const *holders,
                          uint32_t n)
{
    for (uint32_t i = 0; i < n && !c->dropped; i++)
        if (holders[i]->oid == user_type_object(cat_column_declared(c)))
            return true;
    return false;
}

/* ---- callbacks for text input and output ---- */

static const struct user_labels *labels_of(void *ctx, uint32_t type, bool committed)
{
    const struct catalog_view *v = ctx;
    const struct cat_object *obj =
        committed ? catalog_find(v->catalog, type) : catalog_view_object(v, type);
    return obj && obj->type ? &obj->type->labels : NULL;
}

static uint32_t fields_of(void *ctx, uint32_t type, struct arena *arena, struct user_field **out)
{
    const struct cat_object *obj = catalog_type_object(ctx, type);
    uint32_t n = 0, all = obj ? obj->relation->n_columns : 0;
    *out = arena_array(arena, struct user_field, all + 1);
    for (uint32_t i = 0; i < all; i++) {
        const struct cat_column *c = &obj->relation->columns[i];
        if (!c->dropped)
            (*out)[n++] = (struct user_field){c->name, c->type_oid, c->typmod, c->domain_oid};
    }
    return n;
}

static const char *range_rules_of(void *ctx, uint32_t type)
{
    return collation_range_rules(ctx, type);
}

static const struct user_type_names user_names = {
    .labels_of = labels_of, .fields_of = fields_of, .range_rules_of = range_rules_of};
const struct type_names catalog_type_names = {.user = &user_names};
