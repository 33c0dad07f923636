/* ddl_validate.c: the checks that every catalog object must pass before it is stored. */
#include <string.h>

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/common/ddl_realign.h"
#include "server/schema/common/ddl_version_check.h"
#include "server/schema/common/ddl_virtual.h"
#include "server/session/session_role.h"
#include "storage/kv_cluster_version.h"

static int check_class_version(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct object_class *class = object_class_find(obj->class_oid);
    if (bug_if(!class, err))
        return err->code;
    if (class->version <= CLUSTER_VERSION_OLDEST)
        return 0;
    return kv_level_known(d->task, d->s->node->kv, class->version,
                          arena_printf(d->arena, "store \"%s\"", obj->name), err);
}

static int use_object(struct ddl *d, const struct cat_object *user, const struct cat_use *use,
                      struct err *err)
{
    const struct cat_object *extension = catalog_extension(d->view, use->oid);
    uint32_t oid = extension ? extension->oid : use->oid;
    int rc = 0;
    /* Released versions check USAGE only for the types of columns and parameters. */
    if (d->view->pg_version >= PG_18 && !use->is_constant && type_is_user(use->named))
        rc = session_need(d->s, ACL_OF_TYPE, use->named, ACL_USAGE, err);
    if (!rc)
        rc = ddl_lock_object(d, oid, KV_ACCESS_SHARE, err);
    const struct cat_constraint *key;
    if (!rc && !use->is_constant && !catalog_view_object(d->view, oid) &&
        !catalog_view_constraint(d->view, oid, &key))
        rc = err_set(err, ERR_UNDEFINED_OBJECT, "object %u, which \"%s\" uses, was dropped",
                     use->oid, user->name);
    return rc;
}

/* ---- the row type of a relation ---- */

static int check_type_name(struct ddl *d, const struct cat_object *new, struct err *err)
{
    if (!catalog_view_named(d->view, CLASS_TYPE, new->namespace_oid, new->name))
        return 0;
    err_set(err, ERR_DUPLICATE_OBJECT, "type \"%s\" already exists", new->name);
    return err_hint(err, "A relation has an associated type of the same name, so you must use a "
                         "name that doesn't conflict with any existing type.");
}

bool ddl_has_same_row(const struct cat_relation *a, const struct cat_relation *b)
{
    for (uint32_t i = 0; a->n_columns == b->n_columns && i < a->n_columns; i++) {
        const struct cat_column *x = &a->columns[i], *y = &b->columns[i];
        if (cat_column_declared(x) != cat_column_declared(y) || x->typmod != y->typmod ||
            strcmp(x->name, y->name) != 0)
            return false;
    }
    return a->n_columns == b->n_columns;
}

static const struct cat_column *find_holding(const struct cat_relation *r,
                                             const struct cat_object *const *holders, uint32_t n)
{
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (catalog_column_holds(&r->columns[i], holders, n))
            return &r->columns[i];
    return NULL;
}

/* Returns whether stored values of the row type `old` can be converted to `new` by keeping the
 * existing fields and setting the added ones to NULL. */
static bool keeps_values(const struct cat_relation *old, const struct cat_relation *new)
{
    for (uint32_t i = 0; i < new->n_columns; i++) {
        const struct cat_column *c = &new->columns[i];
        const struct cat_column *was = i < old->n_columns ? &old->columns[i] : NULL;
        if (was ? cat_column_declared(was) != cat_column_declared(c) || was->typmod != c->typmod
                : c->default_expr || c->identity || c->generated_expr)
            return false;
    }
    return true;
}

static void note_reshaped(struct ddl *d, const struct cat_object *old)
{
    struct ddl_reshaped **at = &d->reshaped;
    for (; *at; at = &(*at)->next)
        if ((*at)->old->oid == old->oid)
            return;
    *at = arena_new(d->arena, struct ddl_reshaped);
    (*at)->old = old;
}

/* Returns whether a function takes or returns the row type of `relation`. */
static bool is_in_signature(const struct ddl *d, const struct cat_object *relation)
{
    const struct cat_object *user;
    for (uint64_t at = 0; (user = catalog_view_next_dependant(d->view, relation->oid, &at));)
        if (user->function)
            return true;
    return false;
}

static int check_row_change(struct ddl *d, const struct cat_object *old,
                            const struct cat_object *new, struct err *err)
{
    const struct cat_object **holders;
    uint32_t n = catalog_type_holders(d->view, new, d->arena, &holders);
    if (find_holding(new->relation, holders, n))
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "composite type %s cannot be made a member of itself", new->name);
    if (n > 1 || new->relation->kind == 'c' || is_in_signature(d, new))
        note_reshaped(d, old);
    for (uint32_t i = keeps_values(old->relation, new->relation) ? n : 1; i < n; i++) {
        const struct cat_relation *r = holders[i]->relation;
        const struct cat_column *c = r && r->schema ? find_holding(r, holders, n) : NULL;
        if (c)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "cannot alter %s \"%s\" because column \"%s.%s\" uses %s",
                           ddl_kind_name(new->relation->kind), new->name, holders[i]->name, c->name,
                           new->relation->kind == 'c' ? "it" : "its row type");
    }
    return ddl_realign_users(d, new, holders, n, err);
}

static int check_row_type(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                          struct err *err)
{
    if (!new->relation || !cat_object_type(new))
        return 0;
    bool named = !old || old->namespace_oid != new->namespace_oid || strcmp(old->name, new->name);
    if (named && check_type_name(d, new, err))
        return err->code;
    return !old || ddl_has_same_row(old->relation, new->relation)
               ? 0
               : check_row_change(d, old, new, err);
}

/* Fails if a concurrent build would complete an index that writers have stopped maintaining. */
static int check_retired(const struct cat_relation *old, const struct cat_relation *new,
                         struct err *err)
{
    for (uint32_t i = 0; old && new && new->storage == old->storage && i < new->n_indexes; i++)
        if (new->indexes[i].valid && new->indexes[i].retired)
            return err_set(err, ERR_UNDEFINED_OBJECT,
                           "index \"%s\" was dropped while it was being built",
                           new->indexes[i].name);
    return 0;
}

int ddl_admit(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
              struct err *err)
{
    struct cat_use *had = NULL, *has;
    int rc = check_class_version(d, new, err);
    if (!rc)
        rc = ddl_version_check(d, new, err);
    if (!rc)
        rc = ddl_check_collations(d, new, err);
    if (!rc)
        rc = ddl_virtual_check(d, new, err);
    if (!rc)
        rc = check_row_type(d, old, new, err);
    if (!rc && old)
        rc = check_retired(old->relation, new->relation, err);
    uint32_t n_has = d->restores_all ? 0 : cat_uses_list(new, d->arena, &has);
    uint32_t n_had = old && n_has ? cat_uses_list(old, d->arena, &had) : 0;
    for (uint32_t i = 0; i < n_has && !rc; i++) {
        uint32_t k = 0;
        while (k < n_had && had[k].oid != has[i].oid)
            k++;
        if (k == n_had)
            rc = use_object(d, new, &has[i], err);
    }
    return rc;
}
