/* restore_match.c: compares the objects of a backup with those of this database. */
#include "server/backup/restore/restore_match.h"

#include <stdlib.h>

#include "parser/ast_print.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/routine.h"
#include "types/type/record.h"

/* Returns the existing type that replaces a saved one, or 0 if there is none. */
static uint32_t translate_type(struct restore_plan *p, uint32_t type)
{
    uint32_t oid = user_type_object(type);
    if (oid < CATALOG_OID_FIRST || !restore_plan_saved(p, oid))
        return type;
    const struct cat_object *here = restore_match_compatible(p, oid);
    return here ? here->oid | (type & ~oid) : 0;
}

/* ---- names ---- */

bool restore_match_is_member(const struct restore_plan *p, const struct cat_object *saved)
{
    if (p->request->scope != RESTORE_SCHEMA || saved->namespace_oid != p->request->root->oid)
        return false;
    const struct cat_object *extension =
        saved->class_oid == CLASS_EXTENSION ? saved : intmap_get(&p->extensions, saved->oid);
    return !extension || !catalog_extension_named(p->d->view, extension->name);
}

static uint32_t find_namespace(const struct restore_plan *p, const struct cat_object *saved)
{
    const struct cat_object *schema = restore_plan_saved(p, saved->namespace_oid);
    if (!schema || schema->class_oid != CLASS_NAMESPACE)
        return saved->namespace_oid;
    return catalog_view_namespace(p->d->view, restore_match_is_member(p, saved) ? p->request->schema
                                                                                : schema->name);
}

bool restore_match_is_renamed(const struct restore_plan *p, const struct cat_object *here,
                              const struct cat_object *saved)
{
    return strcmp(here->name, saved->name) != 0 || here->namespace_oid != find_namespace(p, saved);
}

static bool has_signature(struct restore_plan *p, const struct cat_object *here,
                          const struct cat_object *saved)
{
    const char *a = here->signature ? here->signature : "",
               *b = saved->signature ? saved->signature : "";
    while (*a && *b) {
        char *a_end, *b_end;
        if (*b < '0' || *b > '9') {
            if (*a++ != *b++)
                return false;
            continue;
        }
        uint32_t own = (uint32_t)strtoul(a, &a_end, 10), type = (uint32_t)strtoul(b, &b_end, 10);
        if (own != translate_type(p, type) || (type && !own))
            return false;
        a = a_end;
        b = b_end;
    }
    return *a == *b;
}

const struct cat_object *restore_match_routine(struct restore_plan *p,
                                               const struct cat_object *saved,
                                               uint32_t namespace_oid, const char *name)
{
    const struct cat_object *here;
    for (uint64_t at = 0;
         (here = catalog_view_next_named(p->d->view, CLASS_PROC, namespace_oid, name, &at));)
        if (has_signature(p, here, saved))
            return here;
    return NULL;
}

static const struct cat_object *find_named(struct restore_plan *p, const struct cat_object *saved)
{
    if (saved->class_oid == CLASS_EXTENSION)
        return catalog_extension_named(p->d->view, saved->name);
    uint32_t namespace_oid = find_namespace(p, saved);
    return saved->function
               ? restore_match_routine(p, saved, namespace_oid, saved->name)
               : catalog_view_named(p->d->view, saved->class_oid, namespace_oid, saved->name);
}

const struct cat_object *restore_match_original(const struct restore_plan *p,
                                                const struct cat_object *saved)
{
    const struct cat_object *here = catalog_view_object(p->d->view, saved->oid);
    return p->request->is_same_cluster && here && here->class_oid == saved->class_oid &&
                   here->db_oid == p->d->s->db_oid
               ? here
               : NULL;
}

static bool is_original(const struct restore_plan *p, const struct cat_object *here,
                        const struct cat_object *saved)
{
    return p->request->is_same_cluster && here->oid == saved->oid;
}

static const struct cat_object *find_renamed(const struct restore_plan *p,
                                             const struct cat_object *saved)
{
    return restore_match_is_member(p, saved) ? NULL : restore_match_original(p, saved);
}

const struct cat_object *restore_match_find(struct restore_plan *p, uint32_t saved_oid)
{
    const struct cat_object *saved = restore_plan_saved(p, saved_oid);
    const struct cat_object *here = saved ? find_named(p, saved) : NULL;
    return here || !saved ? here : find_renamed(p, saved);
}

/* ---- definitions that cannot follow a change of a type ---- */

/* Returns whether the key of a planned partitioned table may contain values of the type. Its bounds
 * have the old labels and fields. */
static bool is_in_partition_key(const struct restore_plan *p, const struct cat_object *type)
{
    const struct cat_object *table;
    for (size_t at = 0; (table = restore_plan_next(&p->objects, &at)); task_tick(p->d->task, 1)) {
        const struct cat_texts *key =
            is_partitioned(table) ? &table->relation->partition_key : NULL;
        if (!key)
            continue;
        for (uint32_t i = 0; i < partition_count(key); i++) {
            for (struct stored_ref ref = stored_text_refs(partition_item(key, i));
                 stored_text_next(&ref);) {
                const struct cat_column *c = cat_column_at(table->relation, ref.attnum);
                if (!c || c->type_oid & USER_TYPE_ROW || user_type_object(c->type_oid) == type->oid)
                    return true;
            }
        }
    }
    return false;
}

struct mention {
    uint32_t type_oid;
    const char *selection; /* The text that selects a field, or NULL to look for the type. */
    bool is_found;
};

static void find_mention(void *ctx, const struct cat_text *text)
{
    struct mention *m = ctx;
    if (m->selection)
        m->is_found |= strstr(text->text, m->selection) != NULL;
    for (struct stored_ref ref = stored_text_refs(text->text);
         !m->selection && stored_text_next(&ref);)
        m->is_found |= user_type_object(ref.oid) == m->type_oid;
}

/* Returns whether a definition that may be restored names the composite type, or else the
 * `field`. */
static bool is_mentioned(const struct restore_plan *p, const struct cat_object *type,
                         const char *field)
{
    struct arena *arena = p->d->arena;
    struct mention m = {type->oid,
                        field ? arena_printf(arena, ".%s", ast_print_name(arena, field)) : NULL};
    const struct cat_object *obj;
    for (size_t at = 0; !m.is_found && (obj = restore_plan_next(p->request->backup, &at));
         task_tick(p->d->task, 10)) {
        bool is_lost = !restore_plan_is_table(obj) && !obj->parent_oid && !find_renamed(p, obj);
        /* A query refers to fields by their numbers. */
        if (restore_plan_has(p, obj->oid) || restore_plan_has(p, obj->parent_oid) ||
            (is_lost && (!field || obj->type)))
            cat_texts_visit(obj, find_mention, &m);
    }
    return m.is_found;
}

/* ---- compatibility ---- */

static const struct user_label *find_label(const struct restore_plan *p,
                                           const struct cat_object *here,
                                           const struct cat_object *saved, uint32_t index)
{
    const struct user_label *old = &saved->type->labels.items[index];
    task_tick(p->d->task, 1 + here->type->labels.n / 16);
    /* A new label can have the position of a deleted one. */
    const struct user_label *same = user_label_at(&here->type->labels, old->place);
    return is_original(p, here, saved) && same && same->oid == old->oid
               ? same
               : user_label_named(&here->type->labels, old->name, strlen(old->name));
}

static bool has_labels(const struct restore_plan *p, const struct cat_object *here,
                       const struct cat_object *saved)
{
    const struct user_label *previous = NULL;
    bool is_renamed = false;
    for (uint32_t i = 0; i < saved->type->labels.n; i++) {
        const struct user_label *label = find_label(p, here, saved, i);
        if (!label || (previous && label->place < previous->place))
            return false;
        is_renamed |= strcmp(label->name, saved->type->labels.items[i].name) != 0;
        previous = label;
    }
    return !is_renamed || !is_in_partition_key(p, saved);
}

static const struct cat_column *find_column(const struct restore_plan *p,
                                            const struct cat_object *here,
                                            const struct cat_object *saved,
                                            const struct cat_column *old)
{
    const struct cat_column *c = is_original(p, here, saved)
                                     ? cat_column_at(here->relation, old->attnum)
                                     : cat_column_named(here->relation, old->name);
    return c && !c->dropped && !old->dropped ? c : NULL;
}

const struct cat_column *restore_match_column(struct restore_plan *p, const struct cat_object *here,
                                              const struct cat_object *saved, int32_t attnum)
{
    const struct cat_column *old = cat_column_at(saved->relation, attnum);
    const struct cat_column *c = old ? find_column(p, here, saved, old) : NULL;
    return c && c->type_oid == translate_type(p, old->type_oid) ? c : NULL;
}

static bool is_declared_alike(struct restore_plan *p, const struct cat_column *c,
                              const struct cat_column *old)
{
    uint32_t collation =
        collation_is_stored(old->collation) ? translate_type(p, old->collation) : old->collation;
    return cat_column_declared(c) == translate_type(p, cat_column_declared(old)) &&
           c->typmod == old->typmod && c->collation == collation;
}

/* Stored queries refer to the columns of a relation by their numbers. */
static bool has_columns(struct restore_plan *p, const struct cat_object *here,
                        const struct cat_object *saved)
{
    const struct cat_relation *r = saved->relation;
    bool is_moved = here->relation->n_columns != r->n_columns;
    int32_t previous = 0;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *old = &r->columns[i];
        const struct cat_column *c = restore_match_column(p, here, saved, old->attnum);
        is_moved = is_moved || old->dropped != here->relation->columns[i].dropped;
        if (old->dropped || (c && r->kind != 'c' && c->attnum == old->attnum))
            continue;
        if (!c || r->kind != 'c' || c->attnum < previous || !is_declared_alike(p, c, old) ||
            (strcmp(c->name, old->name) != 0 && is_mentioned(p, saved, old->name)))
            return false;
        previous = c->attnum;
    }
    return r->kind != 'c' || !is_moved ||
           !(is_mentioned(p, saved, NULL) || is_in_partition_key(p, saved));
}

static bool has_attributes(const struct cat_object *here, const struct cat_object *saved)
{
    for (uint32_t i = 0; i < saved->n_settings; i++) {
        const struct cat_setting *old = &saved->settings[i];
        const char *value = cat_attribute(here, old->name);
        if (!strstr(old->name, "version") &&
            strcmp(value ? value : "", old->value ? old->value : "") != 0)
            return false;
    }
    return true;
}

/* A role must not gain control over the restored tables merely by taking a free name. A type can
 * carry casts and domains, and a table can decide a policy or receive the rows of a rule. */
static bool has_trusted_owner(const struct restore_plan *p, const struct cat_object *here,
                              const struct cat_object *saved)
{
    const struct cat_object *owner = catalog_view_object(p->d->view, here->owner);
    const struct cat_object *expected = restore_plan_find_role(p, saved->owner);
    const struct cat_object *root_owner = restore_plan_find_role(p, p->request->root->owner);
    return is_original(p, here, saved) || owner == expected || owner == root_owner ||
           (!expected && !root_owner) || (owner && owner->role && owner->role->superuser);
}

static bool may_replace(struct restore_plan *p, const struct cat_object *here,
                        const struct cat_object *saved)
{
    const struct cat_function *f = saved->function;
    const struct cat_type *t = saved->type;
    if (!here || ((f || cat_object_type(saved)) && !has_trusted_owner(p, here, saved)))
        return false;
    if (f)
        return here->function->kind == f->kind && here->function->returns_set == f->returns_set &&
               here->function->result == translate_type(p, f->result) &&
               has_signature(p, here, saved);
    if (t)
        return here->type->kind == t->kind && is_declared_alike(p, &here->type->base, &t->base) &&
               has_labels(p, here, saved);
    if (saved->relation)
        return here->relation->kind == saved->relation->kind && has_columns(p, here, saved);
    return saved->class_oid != CLASS_COLLATION || is_original(p, here, saved) ||
           has_attributes(here, saved);
}

static const struct cat_object *choose(struct restore_plan *p, const struct cat_object *saved)
{
    const struct cat_object *here;
    if (saved->type && saved->type->kind == 'm') {
        here = restore_match_compatible(p, saved->parent_oid);
        return here ? catalog_view_object(p->d->view, here->oid | USER_TYPE_MULTIRANGE) : NULL;
    }
    here = find_named(p, saved);
    if (may_replace(p, here, saved))
        return here;
    here = find_renamed(p, saved);
    return may_replace(p, here, saved) ? here : NULL;
}

const struct cat_object *restore_match_compatible(struct restore_plan *p, uint32_t saved_oid)
{
    const struct cat_object *saved = restore_plan_saved(p, saved_oid);
    const struct cat_object *here = intmap_get(&p->matches, saved_oid);
    if (!saved || restore_plan_has(p, saved_oid) || p->match_depth > RECORD_DEPTH_MAX)
        return NULL;
    if (here) /* An object without a counterpart maps to itself. */
        return here == saved ? NULL : here;
    p->match_depth++;
    here = choose(p, saved);
    p->match_depth--;
    intmap_put(&p->matches, saved_oid, (void *)(here ? here : saved));
    return here;
}

/* ---- values ---- */

static bool shape_fields(const struct restore_plan *p, const struct cat_object *here,
                         const struct cat_object *saved, struct cat_shape *shape)
{
    const struct cat_relation *from = saved->relation, *to = here->relation;
    bool differs = false;
    int32_t source = 0;
    shape->fields = arena_array(p->d->arena, struct cat_shape_field, to->n_columns + 1);
    for (uint32_t i = 0, k = 0; i < to->n_columns; i++) {
        const struct cat_column *c = &to->columns[i];
        while (k < from->n_columns && from->columns[k].dropped)
            k++;
        if (c->dropped)
            continue;
        bool is_kept = k < from->n_columns && find_column(p, here, saved, &from->columns[k]) == c;
        differs |= !is_kept || strcmp(c->name, from->columns[k++].name) != 0;
        shape->fields[shape->field_count++] = (struct cat_shape_field){
            arena_strdup(p->d->arena, c->name), c->type_oid, is_kept ? source++ : -1};
    }
    return differs;
}

struct cat_shape *restore_match_shape(const struct restore_plan *p, const struct cat_object *here,
                                      const struct cat_object *saved)
{
    struct cat_shape *shape = arena_new(p->d->arena, struct cat_shape);
    if (!saved->type)
        return saved->relation && shape_fields(p, here, saved, shape) ? shape : NULL;
    bool differs = false;
    shape->labels = &saved->type->labels;
    shape->places = arena_array(p->d->arena, int64_t, shape->labels->n + 1);
    for (uint32_t i = 0; i < shape->labels->n; i++) {
        shape->places[i] = find_label(p, here, saved, i)->place;
        differs |= shape->places[i] != shape->labels->items[i].place;
    }
    return differs ? shape : NULL;
}
