/* restore_names.c: puts the planned objects into schemas, under free names. */
#include "server/backup/restore/restore_names.h"

#include "base/utf8.h"
#include "planner/catalog/object_class.h"
#include "planner/catalog/relation_part.h"
#include "server/backup/restore/restore_match.h"
#include "server/schema/index/ddl_index.h"

enum { NAME_BYTES_MAX = 63 };

struct naming {
    struct restore_plan *p;
    struct ddl *d;
    struct hashmap given;   /* The names that were given out. */
    struct hashmap created; /* It maps the names of the planned schemas to their objects. */
    const char *schema;     /* The schema of the current object. */
    uint32_t schema_oid;    /* It is 0 if that schema is planned. */
};

/* ---- schemas ---- */

/* Returns whether the object follows its table to a new name or schema. */
static bool is_table_part(const struct cat_object *obj)
{
    return obj->relation ? obj->relation->kind != 'c' : obj->class_oid == CLASS_COLUMN_GROUP;
}

/* Selects the schema `name`. If it is missing, it is planned as a copy of `saved`, unless that is
 * NULL. */
static int enter_schema(struct naming *n, const char *name, const struct cat_object *saved,
                        struct err *err)
{
    struct restore_plan *p = n->p;
    struct ast_range_var place = {
        .schema = name, .name = *p->request->name ? p->request->name : p->request->root->name};
    n->schema = name;
    n->schema_oid = 0;
    if (strncmp(name, "pg_temp", strlen("pg_temp")) == 0)
        return session_unsupported(err, "restoring into a temporary schema");
    if (hashmap_get(&n->created, name, strlen(name)))
        return 0;
    if (!saved || catalog_view_namespace(n->d->view, name))
        return ddl_namespace_for(n->d, &place, &n->schema_oid, err);
    if (strncmp(name, "pg_", strlen("pg_")) == 0)
        return err_set(err, ERR_RESERVED_NAME, "unacceptable schema name \"%s\"", name);
    struct cat_object *schema = restore_plan_add(p, saved);
    schema->name = arena_strdup(schema->arena, name);
    hashmap_put(&n->created, schema->name, strlen(name), schema);
    if (p->request->scope != RESTORE_SCHEMA || saved != p->request->root)
        restore_plan_note(p, "created: missing schema \"%s\"", name);
    return 0;
}

/* The new name of a single table cannot introduce a schema, so that a typing error is noticed. */
static int enter_target(struct naming *n, struct err *err)
{
    const struct restore_request *request = n->p->request;
    const struct cat_object *saved = request->scope == RESTORE_SCHEMA
                                         ? request->root
                                         : restore_plan_saved(n->p, request->root->namespace_oid);
    if (saved && *request->name && strcmp(saved->name, request->schema) != 0)
        saved = NULL;
    return enter_schema(n, request->schema, saved, err);
}

static bool goes_to_target(const struct naming *n, const struct cat_object *obj,
                           const struct cat_object *own)
{
    const struct restore_plan *p = n->p;
    if (!*p->request->schema)
        return false;
    if (!own || restore_match_is_member(p, obj) ||
        (is_table_part(obj) && (!p->keeps_names || p->request->scope == RESTORE_BARE_TABLE)))
        return true;
    return !p->keeps_names && !catalog_view_namespace(n->d->view, own->name);
}

static int place_object(struct naming *n, struct cat_object *obj, struct err *err)
{
    const struct cat_object *saved = restore_plan_saved(n->p, obj->oid);
    const struct cat_object *own = restore_plan_saved(n->p, saved->namespace_oid);
    if (goes_to_target(n, saved, own) ? enter_target(n, err)
                                      : enter_schema(n, own ? own->name : "pg_catalog", own, err))
        return err->code;
    const struct cat_object *created = hashmap_get(&n->created, n->schema, strlen(n->schema));
    if (created)
        obj->namespace_oid = created->oid;
    else
        intmap_put(&n->p->places, obj->oid, (void *)catalog_view_object(n->d->view, n->schema_oid));
    return 0;
}

/* ---- names ---- */

/* Reserves a name for `obj`, or for one of its indexes. Returns false if the name is taken. */
static bool claim_name(struct naming *n, const struct cat_object *obj, const char *name)
{
    const struct catalog_view *view = n->d->view;
    uint32_t class_oid = obj->relation ? CLASS_TYPE : obj->class_oid;
    const char *key = arena_printf(n->d->arena, "%u %zu %s%s %s", class_oid, strlen(n->schema),
                                   n->schema, name, obj->signature ? obj->signature : "");
    if (hashmap_put(&n->given, key, strlen(key), n))
        return false;
    if (obj->function)
        return !restore_match_routine(n->p, obj, n->schema_oid, name);
    return !catalog_view_named(view, class_oid, n->schema_oid, name) &&
           !(class_oid == CLASS_TYPE && ddl_name_taken(n->d, n->schema_oid, name));
}

static const char *choose_free_name(struct naming *n, struct cat_object *obj, const char *wish)
{
    for (uint32_t i = 0;; i++) {
        const char *number = i ? arena_printf(n->d->arena, "%u", i) : "";
        size_t len = utf8_cut(wish, strlen(wish), NAME_BYTES_MAX - strlen(number));
        const char *name = arena_printf(n->d->arena, "%.*s%s", (int)len, wish, number);
        if (claim_name(n, obj, name))
            return arena_strdup(obj->arena, name);
    }
}

/* Replaces the table's old name at the start of `name` with the new one, or prepends that. */
static const char *derive_name(const struct naming *n, const char *name)
{
    const char *old = n->p->request->root->name, *new = n->p->request->name;
    if (!*new || strcmp(old, new) == 0)
        return name;
    if (strncmp(name, old, strlen(old)) == 0)
        return arena_printf(n->d->arena, "%s%s", new, name + strlen(old));
    return arena_printf(n->d->arena, "%s_%s", new, name);
}

static void name_indexes(struct naming *n, struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    struct cat_relation columns = {.n_columns = r->n_columns, .columns = r->columns};
    struct cat_object unindexed = {
        .name = table->name, .namespace_oid = n->schema_oid, .relation = &columns};
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        struct cat_index *x = &r->indexes[i];
        struct cat_constraint *c = NULL;
        for (uint32_t k = 0; k < r->n_constraints; k++)
            c = r->constraints[k].oid == x->constraint_oid ? &r->constraints[k] : c;
        const char *label = x->primary                     ? "pkey"
                            : !c                           ? "idx"
                            : c->kind == CONTYPE_EXCLUSION ? "excl"
                                                           : "key";
        const char *wish = n->p->request->scope == RESTORE_BARE_TABLE
                               ? ddl_name_index(n->d, &unindexed, x, label)
                               : derive_name(n, x->name);
        x->name = choose_free_name(n, table, wish);
        if (c)
            c->name = x->name;
    }
}

static bool is_requested(const struct restore_plan *p, const struct cat_object *saved)
{
    return intmap_get(&p->request->tables, saved->oid) ||
           (restore_plan_is_table(saved) && restore_match_is_member(p, saved) &&
            !restore_plan_has(p, saved->parent_oid));
}

static int name_requested(struct naming *n, struct cat_object *table, struct err *err)
{
    const char *new_name = n->p->request->name;
    if (place_object(n, table, err))
        return err->code;
    if (*new_name)
        table->name = arena_strdup(table->arena, new_name);
    if (claim_name(n, table, table->name))
        return 0;
    err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", table->name);
    return err_hint(err, *new_name ? "Specify another name for the restored table with --as."
                                   : "Rename it, or specify another schema with --as.");
}

static int name_object(struct naming *n, struct cat_object *obj, struct err *err)
{
    struct restore_plan *p = n->p;
    const struct cat_object *saved = restore_plan_saved(p, obj->oid);
    const struct object_class *class = object_class_find(obj->class_oid);
    if (!class || (class->scope != OBJECT_IN_SCHEMA && obj->class_oid != CLASS_EXTENSION))
        return 0;
    if (place_object(n, obj, err))
        return err->code;
    if (!is_requested(p, saved))
        obj->name =
            choose_free_name(n, obj, is_table_part(obj) ? derive_name(n, obj->name) : obj->name);
    if (obj->relation)
        name_indexes(n, obj);
    if (is_table_part(obj) && !(obj->relation && obj->relation->kind == 'v'))
        return 0;
    if (strcmp(obj->name, saved->name) != 0)
        restore_plan_note(p,
                          "created: %s \"%s\" as \"%s.%s\", because a different one has its name",
                          restore_plan_noun(obj), saved->name, n->schema, obj->name);
    else if (!is_table_part(obj) && !restore_match_is_member(p, saved))
        restore_plan_note(p, "created: missing %s \"%s.%s\"", restore_plan_noun(obj), n->schema,
                          obj->name);
    return 0;
}

int restore_names_choose(struct restore_plan *p, struct err *err)
{
    struct naming n = {.p = p, .d = p->d};
    struct cat_object *obj;
    hashmap_init(&n.given);
    hashmap_init(&n.created);
    int rc = *p->request->schema ? enter_target(&n, err) : 0;
    /* The objects are listed first, because adding a schema can move the entries of the map. */
    size_t count = 0;
    struct cat_object **all = arena_array(n.d->arena, struct cat_object *, p->objects.count + 1);
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at));)
        all[count++] = obj;
    for (size_t i = 0; !rc && i < count; i++, task_tick(n.d->task, 100))
        if (is_requested(p, all[i]))
            rc = name_requested(&n, all[i], err);
    for (size_t i = 0; !rc && i < count; i++, task_tick(n.d->task, 100))
        rc = name_object(&n, all[i], err);
    hashmap_done(&n.given);
    hashmap_done(&n.created);
    return rc;
}
