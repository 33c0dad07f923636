#include "server/schema/common/ddl_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/object_name.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/row_type_comment.h"
#include "server/catalog/catalog_lease.h"
#include "server/catalog/node_catalog.h"
#include "server/catalog/session_catalog.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_complete.h"
#include "server/schema/common/ddl_distribution_check.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/common/ddl_temp.h"
#include "server/sequence/sequence.h"
#include "server/session/ddl_event.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_retry.h"
#include "types/type/type.h"

/* ---- names and look-ups ---- */

const char *ddl_kinds_altered_as(enum ast_object_kind kind)
{
    return kind == AST_OBJ_VIEW            ? "v"
           : kind == AST_OBJ_MATVIEW       ? "m"
           : kind == AST_OBJ_SEQUENCE      ? "S"
           : kind == AST_OBJ_FOREIGN_TABLE ? "f"
                                           : "rvSmf";
}

const char *ddl_kind_name(char relkind)
{
    switch (relkind) {
    case 'v':
        return "view";
    case 'S':
        return "sequence";
    case 'm':
        return "materialized view";
    case 'c':
        return "type";
    case 'f':
        return "foreign table";
    case 'i':
        return "index";
    default:
        return "table";
    }
}

int ddl_position(struct ddl *d, const struct ast_node *node, struct err *err)
{
    if (node && d->text)
        err_position(err, parse_position(d->text, strlen(d->text), node->at));
    return err->code;
}

const char *ddl_text_of(const struct ast_node *arg)
{
    if (ast_is(a_const, arg))
        return ast_to(a_const, arg)->text;
    if (ast_is(string, arg))
        return ast_to(string, arg)->text;
    if (ast_is(type_name, arg))
        return ast_string_at(ast_to(type_name, arg)->names,
                             ast_count(ast_to(type_name, arg)->names) - 1);
    return NULL;
}

bool ddl_int_of(const struct ast_node *arg, int64_t *value)
{
    if (ast_is(integer, arg)) {
        *value = ast_to(integer, arg)->value;
        return true;
    }
    const struct ast_a_const *c = ast_is(a_const, arg) ? ast_to(a_const, arg) : NULL;
    if (c && (c->kind == AST_CONST_INT || c->kind == AST_CONST_BOOL)) {
        *value = c->ival;
        return true;
    }
    const char *text = ddl_text_of(arg); /* pg_dump writes every option in quotes */
    char *end;
    if (!text)
        return false;
    int64_t number = strtoll(text, &end, 10);
    if (*end || end == text)
        return false;
    *value = number;
    return true;
}

/* The schema of that name; NULL: the one of the search path that new objects go to. 0: none. */
static uint32_t find_namespace(const struct ddl *d, const char *name)
{
    if (name)
        return catalog_view_namespace(d->view, name);
    for (uint32_t i = 0; i < d->view->n_search_path; i++)
        if (d->view->search_path[i] != OID_PG_CATALOG || ddl_running_extension(d->s))
            return d->view->search_path[i];
    return 0;
}

static int lock_namespace(struct ddl *d, const char *name, uint32_t *oid, struct err *err)
{
    if (name ? strcmp(name, "pg_temp") == 0 : d->s->temp.is_first)
        return ddl_temp_namespace(d, oid, err);
    uint32_t locked = 0;
    while ((*oid = find_namespace(d, name)) && *oid != locked) {
        locked = *oid;
        int rc = locked == d->view->temp_oid
                     ? 0
                     : session_need(d->s, ACL_OF_SCHEMA, locked, ACL_CREATE, err);
        if (!rc)
            rc = ddl_lock_object(d, locked, KV_ACCESS_SHARE, err);
        if (rc)
            return rc;
    }
    return 0;
}

int ddl_namespace(struct ddl *d, const char *name, uint32_t *oid, struct err *err)
{
    int rc = lock_namespace(d, name, oid, err);
    if (!rc && !*oid)
        rc = err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name);
    return rc;
}

int ddl_namespace_for(struct ddl *d, const struct ast_range_var *rv, uint32_t *oid, struct err *err)
{
    if (rv->persistence == AST_TEMPORARY && !rv->schema)
        return ddl_temp_namespace(d, oid, err);
    if (rv->schema) {
        int rc = ddl_namespace(d, rv->schema, oid, err);
        if (rc)
            return ddl_position(d, &rv->node, err);
    } else {
        int rc = lock_namespace(d, NULL, oid, err);
        if (rc)
            return rc;
        if (!*oid) {
            err_set(err, ERR_INVALID_SCHEMA_NAME, "no schema has been selected to create in");
            return ddl_position(d, &rv->node, err);
        }
    }
    if ((*oid == OID_PG_CATALOG && !d->s->is_background) || *oid == OID_INFORMATION_SCHEMA) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied to create \"%s.%s\"",
                catalog_view_namespace_name(d->view, *oid), rv->name);
        return err_detail(err, "System catalog modifications are currently disallowed.");
    }
    return ddl_temp_check_place(d, rv, *oid, err);
}

bool ddl_name_taken(const struct ddl *d, uint32_t namespace_oid, const char *name)
{
    const char *schema = catalog_view_namespace_name(d->view, namespace_oid);
    uint32_t at;
    const struct cat_object *obj = schema ? catalog_view_relation(d->view, schema, name) : NULL;
    if (obj) /* the node may put a table in the place of a system table */
        return !(obj->relation->system && d->s->is_background);
    return schema && catalog_view_index(d->view, schema, name, &at);
}

static bool has_own_name(const struct cat_object *self, const char *name)
{
    return self && (strcmp(self->name, name) == 0 || cat_index_named(self, name) ||
                    cat_constraint_named(self, name));
}

/* Returns true if a table of the schema other than `self` has a constraint of this name. The copies
 * in partitions and child tables do not count, because they follow their parent's changes only at
 * the end of the statement. */
static bool is_constraint_elsewhere(const struct ddl *d, uint32_t namespace_oid, const char *name,
                                    const struct cat_object *self)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_called_in(d->view, namespace_oid, name, &at));) {
        const struct cat_relation *r = obj->relation;
        while (r && obj && obj->oid != self->oid)
            obj = obj->parent_oid ? catalog_view_object(d->view, obj->parent_oid) : NULL;
        for (uint32_t i = 0; r && !obj && i < r->n_constraints; i++)
            if (!(r->constraints[i].inherited && r->constraints[i].kind == 'c') &&
                strcmp(r->constraints[i].name, name) == 0)
                return true;
    }
    return false;
}

const char *ddl_choose_name(struct ddl *d, uint32_t namespace_oid, const char *a, const char *b,
                            const char *label, const struct cat_object *self)
{
    /* As in PostgreSQL, the generated name of a constraint is unique in its schema. */
    bool is_constraint = self && strcmp(label, "idx") != 0 && strcmp(label, "seq") != 0;
    for (uint32_t i = 0;; i++) {
        const char *with = i ? arena_printf(d->arena, "%s%u", label, i) : label;
        const char *name = object_name_make(d->arena, a, b, with);
        if (!has_own_name(self, name) && !ddl_name_taken(d, namespace_oid, name) &&
            !(is_constraint && is_constraint_elsewhere(d, namespace_oid, name, self)))
            return name;
    }
}

const char *ddl_join_names(struct ddl *d, const struct cat_object *table, const int32_t *attnums,
                           uint32_t n)
{
    struct buf out = {0};
    for (uint32_t i = 0; i < n; i++) {
        const struct cat_column *c = attnums[i] ? cat_column_at(table->relation, attnums[i]) : NULL;
        buf_put_text(&out, i ? "_" : "");
        buf_put_text(&out, c ? c->name : "expr");
    }
    return arena_take_text(d->arena, &out);
}

static int report_no_relation(struct ddl *d, const struct ast_range_var *rv, bool missing_ok,
                              struct err *err)
{
    if (rv->schema && !catalog_view_namespace(d->view, rv->schema)) {
        if (missing_ok) {
            session_notice(d->s, "NOTICE", ERR_INVALID_SCHEMA_NAME,
                           "schema \"%s\" does not exist, skipping", rv->schema);
            return 0;
        }
        err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", rv->schema);
        return ddl_position(d, &rv->node, err);
    }
    if (missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK, "relation \"%s\" does not exist, skipping",
                       rv->name);
        return 0;
    }
    return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s%s%s\" does not exist",
                   rv->schema ? rv->schema : "", rv->schema ? "." : "", rv->name);
}

static int refuse_kind(const char *name, const char *kinds, struct err *err)
{
    const char *want = kinds[0] == 'c' ? "composite type" : ddl_kind_name(kinds[0]);
    return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a %s", name, want);
}

/* The tables of large objects are the node's to make and to spread (large_object/large_store.h). */
static int check_kind(const struct ddl *d, const struct cat_object *obj, const char *kinds,
                      struct err *err)
{
    if (obj->relation->system || (obj->namespace_oid == OID_PG_CATALOG && !d->s->is_background)) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied: \"%s\" is a system catalog",
                obj->name);
        return err->code;
    }
    return strchr(kinds, cat_relkind(obj->relation)) ? 0 : refuse_kind(obj->name, kinds, err);
}

int ddl_find(struct ddl *d, const struct ast_range_var *rv, const char *kinds,
             enum kv_table_lock mode, bool missing_ok, const struct cat_object **out,
             struct err *err)
{
    return ddl_find_for(d, rv, kinds, mode, missing_ok, DDL_NEEDS_OWNER, out, err);
}

int ddl_find_for(struct ddl *d, const struct ast_range_var *rv, const char *kinds,
                 enum kv_table_lock mode, bool missing_ok, uint32_t needs,
                 const struct cat_object **out, struct err *err)
{
    *out = NULL;
    if (rv->catalog && strcmp(rv->catalog, d->s->database) != 0)
        return session_unsupported(err, "a reference to another database");
    uint32_t locked = 0;
    for (;;) {
        const struct cat_object *obj = catalog_view_relation(d->view, rv->schema, rv->name);
        uint32_t at;
        if (!obj && catalog_view_index(d->view, rv->schema, rv->name, &at))
            return refuse_kind(rv->name, kinds, err);
        if (!obj)
            return report_no_relation(d, rv, missing_ok, err);
        int rc = check_kind(d, obj, kinds, err);
        if (!rc)
            rc = temp_check_access(d->view, obj, err);
        if (!rc)
            rc = ddl_need(d, obj, needs, err);
        if (rc)
            return rc;
        if (obj->oid == locked) {
            *out = obj;
            return 0;
        }
        locked = obj->oid;
        rc = ddl_lock_object(d, obj->oid, mode, err);
        if (rc)
            return rc;
    }
}

int ddl_role(struct ddl *d, const struct ast_role_spec *spec, uint32_t *oid, struct err *err)
{
    if (spec->kind == AST_ROLE_SESSION_USER) {
        *oid = d->s->session_role_oid;
        return 0;
    }
    if (spec->kind == AST_ROLE_PUBLIC)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role \"public\" does not exist");
    if (spec->kind != AST_ROLE_NAME) {
        *oid = d->s->role_oid;
        return 0;
    }
    const struct cat_object *role = catalog_view_named(d->view, CLASS_ROLE, 0, spec->name);
    if (!role)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", spec->name);
    *oid = role->oid;
    return 0;
}

struct cat_object *ddl_new_relation(struct ddl *d, char kind, uint32_t oid, uint32_t namespace_oid,
                                    const char *name)
{
    struct cat_object *obj = cat_object_create(CLASS_RELATION, oid, d->s->db_oid, name);
    obj->namespace_oid = namespace_oid;
    obj->owner = d->s->role_oid;
    obj->relation = arena_new(obj->arena, struct cat_relation);
    obj->relation->kind = kind;
    obj->relation->next_attnum = 1;
    return obj;
}

/* ---- writing ---- */

bool ddl_is_own(const struct ddl *d, uint32_t oid)
{
    const struct ddl_txn *t = d->s->txn.ddl;
    for (uint32_t i = 0; t && i < t->n_own; i++)
        if (t->own[i].oid == oid)
            return true;
    return false;
}

void ddl_remember_own(struct ddl *d, uint32_t oid)
{
    struct ddl_txn *t = ddl_txn_need(d->s);
    if (t->n_own == t->own_capacity) {
        uint32_t capacity = t->own_capacity ? t->own_capacity * 2 : 8;
        struct ddl_own *grown = arena_array(&d->s->txn.arena, struct ddl_own, capacity);
        if (t->n_own)
            memcpy(grown, t->own, t->n_own * sizeof *grown);
        t->own = grown;
        t->own_capacity = capacity;
    }
    t->own[t->n_own++] = (struct ddl_own){oid, d->seq};
}

bool ddl_is_stored_as(const struct cat_object *stored, const struct cat_object *known)
{
    struct buf a = {0}, b = {0};
    if (stored)
        cat_object_encode(stored, &a);
    cat_object_encode(known, &b);
    bool same = a.len == b.len && memcmp(a.data, b.data, b.len) == 0;
    buf_done(&a);
    buf_done(&b);
    return same;
}

const struct cat_object *ddl_find_seen(const struct ddl *d, uint32_t db_oid, uint32_t oid)
{
    struct catalog_view inside = *d->view;
    inside.db_oid = db_oid;
    return catalog_view_object(&inside, oid);
}

int ddl_own(struct ddl *d, uint32_t oid, struct err *err)
{
    const struct cat_object *known;
    if (session_catalog_find(d->s, oid)) /* it has no row */
        return 0;
    /* What this transaction made or changed is its own. */
    while (!ddl_is_own(d, oid) && (known = catalog_find(d->view->catalog, oid)) &&
           ddl_find_seen(d, known->db_oid, oid) == known) {
        struct cat_object *stored;
        int rc =
            catalog_store_lock(d->task, d->s->node->kv, d->txn, known->db_oid, oid, &stored, err);
        if (rc)
            return rc;
        bool same = ddl_is_stored_as(stored, known);
        cat_object_unref(stored);
        if (same) {
            ddl_remember_own(d, oid);
            return 0;
        }
        /* Its last change was committed, and is on its way here. */
        rc = node_catalog_load(d->task, d->s->node, err);
        if (!rc)
            rc = session_view_refresh(d->task, d->s, err);
        if (rc)
            return rc;
    }
    return 0;
}

int ddl_again(struct ddl *d, const char *name, struct err *err)
{
    struct err again;
    err_set(&again, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the catalog changed");
    kv_txn_note_error(d->txn, &again);
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access due to concurrent change of \"%s\"", name);
}

int ddl_use_read(struct ddl *d, const uint32_t *oids, uint32_t n, struct err *err)
{
    uint8_t *modes = arena_array(d->arena, uint8_t, n + 1);
    bool stale;
    memset(modes, KV_ACCESS_SHARE, n);
    int rc = object_use(d->task, d->s, oids, modes, n, false, &stale, err);
    return rc || !stale ? rc : ddl_again(d, "what the query reads", err);
}

/* Is `old` still what the transaction would change? */
static int check_current(struct ddl *d, const struct cat_object *old, struct err *err)
{
    cat_object_ref(old);
    int rc = ddl_own(d, old->oid, err);
    if (!rc && ddl_find_seen(d, old->db_oid, old->oid) != old)
        rc = ddl_again(d, old->name, err);
    cat_object_unref(old);
    return rc;
}

/* Writes the catalog rows of a change. If a name is taken although the view lacks it, the commit of
 * that object is on its way here, and the session's next statement must find it. */
static int store_object(struct ddl *d, const struct cat_object *old, const struct cat_object *obj,
                        struct err *err)
{
    int rc = catalog_store_write(d->task, d->txn, old, obj, err);
    bool is_name_taken = rc == ERR_DUPLICATE_TABLE || rc == ERR_DUPLICATE_SCHEMA ||
                         rc == ERR_DUPLICATE_DATABASE || rc == ERR_DUPLICATE_OBJECT ||
                         rc == ERR_DUPLICATE_FUNCTION;
    bool is_new_here = is_name_taken && obj &&
                       (obj->signature || !catalog_view_named(d->view, obj->class_oid,
                                                              obj->namespace_oid, obj->name));
    struct err later;
    if (is_new_here && node_catalog_load(d->task, d->s->node, &later))
        *err = later;
    return rc ? (int)err->code : 0;
}

int ddl_put(struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
            struct err *err)
{
    int rc = old ? check_current(d, old, err) : 0;
    if (!rc && take_new)
        ddl_complete(d, old, take_new);
    if (!rc)
        rc = ddl_temp_check_change(d, old, take_new, err);
    if (!rc && take_new)
        rc = ddl_check_distribution(d, take_new, err);
    if (!rc && take_new)
        rc = ddl_partition_admit(d, old, take_new, err);
    if (!rc && take_new)
        rc = ddl_access_check_object(d, old, take_new, err);
    if (!rc && take_new)
        rc = ddl_admit(d, old, take_new, err);
    bool is_kept = false;
    if (!rc && d->s->temp.oid)
        rc = ddl_temp_keep(d, old, take_new, &is_kept, err);
    if (!rc && !is_kept)
        rc = store_object(d, old, take_new, err);
    if (rc) {
        cat_object_unref(take_new);
        return rc;
    }
    const struct cat_object *changed = take_new ? take_new : old;
    uint32_t oid = changed->oid;
    ddl_note_changed(d, publication_is_member(changed) ? changed->parent_oid : oid);
    ddl_event_note_change(ddl_event_of(d->s, d->result), oid, old);
    if (!d->s->txn.overlay) {
        d->s->txn.overlay = catalog_overlay_create();
        d->s->view.overlay = d->s->txn.overlay;
    }
    catalog_overlay_put(d->s->txn.overlay, oid, take_new, d->seq);
    return ddl_membership_follow(d, old, take_new, err);
}

/* ---- the transaction's end ---- */

bool ddl_has_shared_changes(const struct session *s)
{
    if (catalog_overlay_empty(s->txn.overlay))
        return false;

    struct arena arena;
    struct catalog_change *changes;
    arena_init(&arena, NULL);
    uint32_t count = catalog_overlay_changes(s->txn.overlay, &arena, &changes);
    bool is_shared = false;
    for (uint32_t i = 0; i < count && !is_shared; i++)
        is_shared = !session_catalog_find(s, changes[i].oid);
    arena_done(&arena);
    return is_shared;
}

int ddl_after_commit(struct task *task, struct session *s, hlc_time commit_ts, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct catalog_change *changes;
    uint32_t n = catalog_overlay_changes(s->txn.overlay, &arena, &changes);
    struct catalog_change *own = arena_array(&arena, struct catalog_change, n + 1);
    uint32_t n_own = 0, n_shared = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (session_catalog_find(s, changes[i].oid))
            own[n_own++] = changes[i];
        else
            changes[n_shared++] = changes[i];
    }
    int rc = n_shared ? ddl_node_publish(task, s, changes, n_shared, commit_ts, err) : 0;
    if (n_own) {
        sequence_commit_own(s);
        session_catalog_commit(s, own, n_own);
    }
    arena_done(&arena);
    return rc;
}

void ddl_end(struct task *task, struct session *s)
{
    object_unlock_all(task, s);
    s->txn.ddl = NULL;
}

void ddl_rollback_to(struct session *s, uint32_t seq, bool unlocked)
{
    struct ddl_txn *t = s->txn.ddl;
    while (unlocked && t && t->n_own && t->own[t->n_own - 1].seq >= seq)
        t->n_own--;
}

const char *ddl_last_name(const struct ast_node *object, const char **schema)
{
    *schema = NULL;
    if (ast_is(string, object))
        return ast_to(string, object)->text;
    if (!ast_is(node_list, object))
        return "";
    const struct ast_list *names = ast_to(node_list, object)->items;
    uint32_t n = ast_count(names);
    *schema = n > 1 ? ast_string_at(names, n - 2) : NULL;
    return n ? ast_string_at(names, n - 1) : "";
}

int ddl_find_index(struct ddl *d, const struct ast_range_var *rv, enum kv_table_lock mode,
                   const struct cat_object **table, uint32_t *at, struct err *err)
{
    uint32_t locked = 0;
    while ((*table = catalog_view_index(d->view, rv->schema, rv->name, at)) &&
           (*table)->oid != locked) {
        locked = (*table)->oid;
        uint32_t needs = d->needs == ACL_MAINTAIN ? ACL_MAINTAIN : DDL_NEEDS_OWNER;
        if (ddl_need(d, *table, needs, err) || ddl_lock_object(d, locked, mode, err))
            return err->code;
    }
    return 0;
}

int ddl_refuse_index(struct ddl *d, const struct ast_range_var *rv, struct err *err)
{
    if (catalog_view_relation(d->view, rv->schema, rv->name))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not an index", rv->name);
    return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s\" does not exist", rv->name);
}

static bool has_part(const struct cat_object *obj, uint32_t part)
{
    const struct cat_relation *r = obj->relation;
    if (cat_constraint_by_oid(obj, part) || cat_index_by_oid(obj, part))
        return true;
    if (!r)
        return false;
    const struct cat_column *c = part < CATALOG_OID_FIRST ? cat_column_at(r, (int32_t)part) : NULL;
    return part == ROW_TYPE_COMMENT_PART || (c && !c->dropped);
}

void ddl_put_part_comment(struct cat_object *table, uint32_t part, const char *text)
{
    const char **list = arena_array(table->arena, const char *, table->n_column_comments + 1);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < table->n_column_comments; i++) {
        uint32_t other = (uint32_t)strtoul(table->column_comments[i], NULL, 10);
        if (other != part && has_part(table, other)) /* parts may have gone since */
            list[kept++] = table->column_comments[i];
    }
    if (text && *text)
        list[kept++] = arena_printf(table->arena, "%u=%s", part, text);
    table->column_comments = list;
    table->n_column_comments = kept;
}

int ddl_put_unless(int rc, struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
                   struct err *err)
{
    if (!rc)
        return ddl_put(d, old, take_new, err);
    cat_object_unref(take_new);
    return rc;
}

int ddl_check_type(struct ddl *d, const char *column, uint32_t type, struct err *err)
{
    const struct type_info *t = type_info(type);
    if (t && !(t->flags & TYPE_PSEUDO))
        return 0;
    return err_set(err, ERR_INVALID_TABLE_DEFINITION, "column \"%s\" has pseudo-type %s", column,
                   type_name(type, d->arena));
}

int ddl_collation(struct ddl *d, const struct ast_list *collation, uint32_t type, uint32_t *oid,
                  struct err *err)
{
    const struct type_info *t = type_info(type);
    uint32_t n = ast_count(collation);
    if (!t || !t->collation)
        return err_set(err, ERR_DATATYPE_MISMATCH, "collations are not supported by type %s",
                       type_name(type, d->arena));
    return collation_find(d->view, n > 1 ? ast_string_at(collation, n - 2) : NULL,
                          ast_string_at(collation, n - 1), oid, err);
}
