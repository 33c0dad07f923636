/* ddl_temp_dependency.c: compares the dependencies of a temporary object between two catalog
 * versions. */
#include "server/schema/common/ddl_temp_dependency.h"

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/routine.h"
#include "server/catalog/session_catalog.h"
#include "server/schema/common/ddl_class.h"
#include "types/type/user_type.h"

bool temp_dependency_is_dropped(const struct catalog_view *v, uint32_t oid)
{
    const struct cat_constraint *key;
    return !catalog_extension(v, oid) && !catalog_view_object(v, oid) &&
           !catalog_view_constraint(v, oid, &key);
}

bool temp_dependency_lost_container(const struct catalog_view *v, const struct cat_object *obj)
{
    return (obj->namespace_oid >= OID_PUBLIC && obj->namespace_oid != OID_INFORMATION_SCHEMA &&
            temp_dependency_is_dropped(v, obj->namespace_oid)) ||
           (obj->parent_oid >= CATALOG_OID_FIRST && temp_dependency_is_dropped(v, obj->parent_oid));
}

static void reach_use(void *reached, const struct cat_use *use)
{
    if (!use->is_constant)
        intmap_put(reached, use->oid, reached);
}

static void reach_type(struct intmap *reached, const struct cat_column *c)
{
    uint32_t oid = user_type_object(cat_column_declared(c));
    if (!c->dropped && oid >= CATALOG_OID_FIRST)
        intmap_put(reached, oid, reached);
}

struct lost_defaults {
    const struct catalog_view *view;
    const struct catalog *fitted;
    struct buf uses;
};

static void note_lost_default(void *ctx, const struct cat_use *use)
{
    struct lost_defaults *lost = ctx;
    const struct cat_object *was = catalog_find(lost->fitted, use->oid);
    if (was && was->relation && was->relation->sequence && was->db_oid == lost->view->db_oid &&
        temp_dependency_is_dropped(lost->view, use->oid))
        buf_put(&lost->uses, use, sizeof *use);
}

struct concern *temp_dependency_find_changes(const struct catalog_view *v,
                                             const struct cat_object *obj,
                                             const struct catalog *fitted, struct arena *arena)
{
    struct intmap reached;
    struct buf altered = {0};
    bool has_lost = temp_dependency_lost_container(v, obj);
    intmap_init(&reached);
    cat_uses_visit(obj, reach_use, &reached);
    size_t n_used = reached.entry_count;
    if (obj->parent_oid)
        intmap_put(&reached, obj->parent_oid, &reached);
    struct lost_defaults lost = {.view = v, .fitted = fitted};
    default_sequences_visit(obj, note_lost_default, &lost);
    has_lost |= lost.uses.len > 0;
    for (size_t i = 0; i < reached.entry_count; i++) {
        uint32_t oid = (uint32_t)reached.entries[i].key;
        const struct cat_object *now = catalog_view_object(v, oid),
                                *was = catalog_find(fitted, oid);
        has_lost |= i < n_used && temp_dependency_is_dropped(v, oid);
        if (now && now->function)
            reach_type(&reached, &(struct cat_column){.type_oid = now->function->result});
        if (now && now->type)
            reach_type(&reached, &now->type->base);
        for (uint32_t c = 0; now && now->relation && c < now->relation->n_columns; c++)
            reach_type(&reached, &now->relation->columns[c]);
        if (now && was && now->relation && !ddl_has_same_row(was->relation, now->relation))
            buf_put(&altered, &was, sizeof(const struct cat_object *));
    }
    struct concern *concern = has_lost || altered.len ? arena_new(arena, struct concern) : NULL;
    if (concern) {
        concern->oid = obj->oid;
        concern->n_altered = (uint32_t)(altered.len / sizeof(const struct cat_object *));
        concern->altered = altered.len ? arena_memdup(arena, altered.data, altered.len) : NULL;
        concern->n_defaults = (uint32_t)(lost.uses.len / sizeof(struct cat_use));
        concern->defaults =
            lost.uses.len ? arena_memdup(arena, lost.uses.data, lost.uses.len) : NULL;
    }
    intmap_done(&reached);
    buf_done(&lost.uses);
    buf_done(&altered);
    return concern;
}

int ddl_temp_check_followed(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct catalog *first = session_views_first(d->s);
    if (first == d->view->catalog)
        return 0;
    const struct concern *c = temp_dependency_find_changes(d->view, obj, first, d->arena);
    for (uint32_t i = 0; c && i < c->n_altered; i++) {
        const struct cat_object *was = c->altered[i],
                                *now = catalog_find(d->view->catalog, was->oid);
        /* The row type's fields differ in the committed catalog, so another transaction changed
         * them. Restart the statement. */
        if (now && !ddl_has_same_row(was->relation, now->relation))
            return ddl_again(d, now->name, err);
    }
    return 0;
}
