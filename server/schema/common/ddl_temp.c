/* ddl_temp.c: the handling of temporary objects while DDL creates or alters an object. The
 * functions for the end of a transaction and for DISCARD are in ../ddl_temp_end.c. */
#include "server/schema/common/ddl_temp.h"

#include <string.h>

#include "base/mem.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/relation_part.h"
#include "server/catalog/session_catalog.h"
#include "server/query/portal/portal.h"
#include "server/schema/common/ddl.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/common/ddl_temp_dependency.h"
#include "storage/kv_temp.h"

int ddl_temp_namespace(struct ddl *d, uint32_t *oid, struct err *err)
{
    struct session *s = d->s;
    if (session_require(
            s, acl_allows(d->view, s->role_oid, ACL_OF_DATABASE, s->db_oid, ACL_TEMPORARY), err,
            "permission denied to create temporary tables in database \"%s\"", s->database))
        return err->code;
    if (s->temp.oid && catalog_view_object(d->view, s->temp.oid)) {
        *oid = s->temp.oid;
        return 0;
    }
    int rc = ddl_oid_in(d, s->temp.oid, oid, err);
    if (rc)
        return rc;
    const char *name = temp_schema_name(d->arena, kv_self(s->node->kv), *oid);
    struct cat_object *schema = cat_object_create(CLASS_NAMESPACE, *oid, s->db_oid, name);
    schema->owner = OID_ROLE_CAIRN;
    s->temp.oid = *oid;
    rc = ddl_put(d, NULL, schema, err);
    return rc ? rc : session_view_refresh(d->task, s, err);
}

int ddl_temp_check_place(struct ddl *d, const struct ast_range_var *rv, uint32_t namespace_oid,
                         struct err *err)
{
    bool own = namespace_oid == d->view->temp_oid;
    const char *why = temp_is_others(d->view, namespace_oid)
                          ? "cannot create relations in temporary schemas of other sessions"
                      : rv->persistence == AST_TEMPORARY && !own
                          ? "cannot create temporary relation in non-temporary schema"
                      : rv->persistence == AST_UNLOGGED && own
                          ? "only temporary relations may be created in temporary schemas"
                          : NULL;
    if (!why)
        return 0;
    err_set(err, ERR_INVALID_TABLE_DEFINITION, "%s", why);
    return ddl_position(d, &rv->node, err);
}

int ddl_temp_on_commit(struct ddl *d, const struct cat_object *table, enum ast_on_commit action,
                       struct err *err)
{
    struct session_temp *t = &d->s->temp;
    if (action != AST_ONCOMMIT_NOOP && table->namespace_oid != d->view->temp_oid)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "ON COMMIT can only be used on temporary tables");
    if (action != AST_ONCOMMIT_DROP && action != AST_ONCOMMIT_DELETE)
        return 0;
    t->on_commit = mem_resize(t->on_commit, (t->n_on_commit + 1) * sizeof *t->on_commit);
    t->on_commit[t->n_on_commit++] =
        (struct session_on_commit){.oid = table->oid, .drops = action == AST_ONCOMMIT_DROP};
    return 0;
}

static bool has_temporary(const struct ddl *d, const uint32_t *oids, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (temp_is_own(d->view, oids[i]) && catalog_view_object(d->view, oids[i])->relation)
            return true;
    return false;
}

int ddl_temp_view(struct ddl *d, const struct ast_view_stmt **stmt, struct err *err)
{
    const struct ast_range_var *name = (*stmt)->relation;
    const char *bound;
    struct cat_column *columns;
    uint32_t n, n_depends, *depends;
    if (!d->view->temp_oid || name->persistence == AST_TEMPORARY)
        return 0;
    int rc = bind_view_query(&d->po, ast_copy(d->arena, (*stmt)->query), d->arena, &bound, &columns,
                             &n, &depends, &n_depends, err);
    if (rc || !has_temporary(d, depends, n_depends))
        return rc;
    struct ast_view_stmt *temporary = arena_memdup(d->arena, *stmt, sizeof **stmt);
    temporary->relation = arena_memdup(d->arena, name, sizeof *name);
    temporary->relation->persistence = AST_TEMPORARY;
    *stmt = temporary;
    session_notice(d->s, "NOTICE", ERR_OK, "view \"%s\" will be a temporary view", name->name);
    return 0;
}

static int check_temp_references(const struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct cat_relation *r = obj->relation;
    bool temporary = temp_is_schema(d->view, obj->namespace_oid);
    if (!temporary && has_temporary(d, r->depends, r->n_depends))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "materialized views must not use temporary tables or views");
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        const struct cat_object *parent =
            c->kind == CONTYPE_FOREIGN ? catalog_view_object(d->view, c->ref_table) : NULL;
        const char *kind = temporary ? "temporary" : "permanent";
        if (parent && temp_is_schema(d->view, parent->namespace_oid) != temporary)
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "constraints on %s tables may reference only %s tables", kind, kind);
    }
    return 0;
}

int ddl_temp_check_change(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                          struct err *err)
{
    const struct catalog_view *v = d->view;
    /* The caller's later statements would find a temporary table or type before their own. */
    if (d->s->who.runs_as_owner && !old && new && temp_is_schema(v, new->namespace_oid) &&
        session_require(d->s, false, err,
                        "cannot create temporary %s within security-restricted operation",
                        new->relation ? "table" : "object"))
        return err->code;
    if (old && old->class_oid == CLASS_NAMESPACE && temp_is_schema_name(old->name) &&
        (new || old->oid == v->temp_oid))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot change temporary schema \"%s\"",
                       old->name);
    if (old && new && old->namespace_oid != new->namespace_oid &&
        (temp_is_schema(v, old->namespace_oid) || temp_is_schema(v, new->namespace_oid)))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot move objects into or out of temporary schemas");
    return new && new->relation && v->temp_oid ? check_temp_references(d, new, err) : 0;
}

/* ---- objects in the session's private catalog ---- */

static const struct cat_object *find_own(const struct ddl *d, uint32_t oid)
{
    const struct cat_object *extension = catalog_extension(d->view, oid);
    oid = extension ? extension->oid : oid;
    return session_catalog_find(d->s, oid) ? catalog_view_object(d->view, oid) : NULL;
}

struct own_search {
    const struct ddl *d;
    const struct cat_object *found;
};

static void find_used_sequence(void *ctx, const struct cat_use *use)
{
    struct own_search *search = ctx;
    const struct cat_object *own = find_own(search->d, use->oid);
    if (own && own->relation && own->relation->sequence)
        search->found = own;
}

/* Returns one of the session's temporary objects that `obj` depends on, or NULL if there is none.
 */
static const struct cat_object *find_own_used(const struct ddl *d, const struct cat_object *obj)
{
    struct cat_use *uses;
    const struct cat_object *own = find_own(d, obj->namespace_oid);
    if (!own)
        own = find_own(d, obj->parent_oid);
    for (uint32_t i = cat_uses_list(obj, d->arena, &uses); !own && i-- > 0;)
        own = find_own(d, uses[i].oid);
    struct own_search search = {d, own};
    default_sequences_visit(obj, find_used_sequence, &search);
    return search.found;
}

/* Returns the name of `obj` if `i` is 0, and otherwise the name of its index number i - 1. */
static const char *name_at(const struct cat_object *obj, uint32_t i)
{
    return i ? obj->relation->indexes[i - 1].name : obj->name;
}

/* Fails if the name of the temporary object `obj`, or of one of its indexes, is already taken. For
 * shared objects, the catalog's table of names enforces this instead. */
static int check_names(const struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct cat_object *other;
    uint32_t n = 1 + (obj->relation ? obj->relation->n_indexes : 0);
    for (uint32_t i = 0; i < n; i++) {
        const char *name = name_at(obj, i);
        bool is_taken = false;
        for (uint32_t k = 0; k < i; k++)
            is_taken |= strcmp(name_at(obj, k), name) == 0;
        for (uint64_t at = 0; (other = catalog_view_next_named(d->view, obj->class_oid,
                                                               obj->namespace_oid, name, &at));)
            is_taken |= other->oid != obj->oid && (!obj->signature || !other->signature ||
                                                   strcmp(obj->signature, other->signature) == 0);
        if (is_taken)
            return catalog_store_refuse_name(obj, name, err);
    }
    return 0;
}

/* Locks the objects that the temporary object `obj` depends on, so that other sessions cannot
 * change them before this transaction ends. This session will not check `obj` against concurrent
 * changes again before it commits. */
static int lock_used(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    struct cat_use *uses;
    for (uint32_t i = cat_uses_list(obj, d->arena, &uses); i-- > 0;)
        if (ddl_lock_object(d, uses[i].oid, KV_ACCESS_SHARE, err))
            return err->code;
    return ddl_temp_check_followed(d, obj, err);
}

int ddl_temp_keep(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                  bool *is_kept, struct err *err)
{
    struct session *s = d->s;
    uint32_t oid = old ? old->oid : new->oid;
    *is_kept = oid == s->temp.oid || session_catalog_find(s, oid);
    if (!new)
        return 0;
    const struct cat_object *used = *is_kept ? NULL : find_own_used(d, new);
    if (!*is_kept && !used)
        return 0;
    bool has_rows = new->relation && new->relation->kind == 'r';
    if (used && (old || (has_rows && new->namespace_oid != s->temp.oid))) {
        s->temp.lends = true;
        return 0;
    }
    *is_kept = true;
    if ((!old && mem_check(&s->account, err)) || check_names(d, new, err) ||
        (old && lock_used(d, old, err)) || lock_used(d, new, err))
        return err->code;
    session_catalog_add(s, oid);
    return 0;
}

int ddl_temp_check_shared_dependents(struct ddl *d, const void *arg, struct err *err)
{
    struct catalog_change *changes;
    uint32_t n = catalog_overlay_changes(d->s->txn.overlay, d->arena, &changes);
    for (uint32_t i = 0; i < n; i++) {
        const struct cat_object *obj = changes[i].object;
        const struct cat_object *used =
            obj && !session_catalog_find(d->s, obj->oid) ? find_own_used(d, obj) : NULL;
        task_tick(d->task, 10);
        if (!used)
            continue;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "\"%s\" is not temporary and cannot use temporary object \"%s\"", obj->name,
                used->name);
        err_detail(err, "Temporary objects are not visible to other sessions.");
        return err_hint(
            err,
            "The dependency is allowed inside a transaction block if it is removed before COMMIT.");
    }
    return 0;
}
