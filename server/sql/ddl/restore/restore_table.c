/* restore_table.c: selects and names the objects that belong to one table of a backup. */
#include "server/sql/ddl/restore/restore_table.h"

#include "base/utf8.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/object_class.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/rule_policy.h"
#include "server/sql/ddl/index/ddl_index.h"
#include "server/sql/ddl/restore/restore_foreign.h"
#include "server/sql/ddl/restore/restore_locale.h"
#include "server/sql/ddl/restore/restore_uses.h"
#include "server/sql/ddl/rows/likely_schemas.h"

enum { NAME_BYTES_MAX = 63 };

struct selection {
    struct restore_plan *p;
    struct ddl *d;
    const struct cat_object *root;
    bool is_bare;
    bool is_in_place; /* The table is complete, and gets its old schema and name. */
    uint32_t namespace_oid;
    struct hashmap names; /* The names that were given out, each after its schema's OID. */
};

static bool is_planned(const struct selection *s, uint32_t oid)
{
    return intmap_get(&s->p->objects, oid);
}

static const char *noun_of(const struct cat_object *obj)
{
    const struct object_class *class = object_class_find(obj->class_oid);
    return obj->relation ? ddl_kind_name(cat_relkind(obj->relation))
           : class       ? class->noun
                         : "object";
}

/* Returns whether a part of `table` is left out, and notes that. `missing` is the result of one of
 * the restore_uses_bind functions. */
static bool leaves_out(struct selection *s, const struct cat_object *table, const char *noun,
                       const char *name, const char *missing)
{
    if (s->is_bare && table->oid == s->root->oid)
        restore_plan_note(s->p, "left out: %s \"%s\"", noun, name);
    else if (missing && !s->is_bare)
        restore_plan_note(s->p,
                          "left out: %s \"%s\" of \"%s\", because \"%s\" is missing or has changed",
                          noun, name, table->name, missing);
    return s->is_bare || missing;
}

/* ---- the parts of a table ---- */

/* Checks the dependencies without which the rows and indexes cannot be stored. */
static int check_required(struct selection *s, const struct cat_object *table, struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        if (!r->columns[i].is_virtual)
            r->columns[i].default_expr = r->columns[i].generated_expr = NULL;
        r->columns[i].domain_oid = 0;
    }
    r->n_constraints = r->n_depends = r->n_parents = r->of_type = 0;
    r->view_query = NULL;
    int rc = restore_uses_require(s->p, copy, err);
    cat_object_unref(copy);
    return rc;
}

static void trim_column(struct selection *s, const struct cat_object *table, struct cat_column *c)
{
    struct restore_plan *p = s->p;
    if (c->domain_oid &&
        leaves_out(s, table, "the domain of column", c->name, restore_uses_bind(p, c->domain_oid)))
        c->domain_oid = 0;
    const char *text = c->generated_expr ? c->generated_expr : c->default_expr;
    const char *noun = c->identity         ? "the identity of column"
                       : c->generated_expr ? "the generation expression of column"
                                           : "the default of column";
    /* A virtual column has no values without its expression. */
    if ((text || c->identity) && !c->is_virtual &&
        leaves_out(s, table, noun, c->name, restore_uses_bind_text(p, text))) {
        c->default_expr = c->generated_expr = NULL;
        c->has_default = false;
        c->identity = 0;
    }
    if (!is_planned(s, c->sequence_oid)) {
        c->sequence_oid = 0;
        c->identity = 0;
    }
}

static bool keeps_constraint(struct selection *s, const struct cat_object *saved,
                             const struct cat_constraint *c)
{
    if (c->kind == 'c')
        return !leaves_out(s, saved, "check constraint", c->name,
                           restore_uses_bind_text(s->p, c->check_expr));
    if (c->kind != 'f')
        return true;
    if (leaves_out(s, saved, "foreign key", c->name, NULL))
        return false;
    if (!is_planned(s, c->ref_table))
        restore_foreign_plan(s->p, saved, c);
    return is_planned(s, c->ref_table);
}

static void trim_referencing(struct selection *s, struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    uint32_t kept = 0;
    for (uint32_t i = 0; !s->is_bare && i < r->n_referenced_by; i++) {
        const struct cat_object *child = restore_plan_saved(s->p, r->referenced_by[i]);
        if (is_planned(s, r->referenced_by[i])) {
            r->referenced_by[kept++] = r->referenced_by[i];
            continue;
        }
        for (uint32_t k = 0; child && child->relation && k < child->relation->n_constraints; k++) {
            const struct cat_constraint *c = &child->relation->constraints[k];
            if (c->kind == 'f' && c->ref_table == table->oid && s->is_in_place)
                restore_foreign_plan(s->p, child, c);
            else if (c->kind == 'f' && c->ref_table == table->oid)
                restore_plan_note(s->p,
                                  "left out: foreign key \"%s\" of \"%s\", because the referenced "
                                  "table has a new name",
                                  c->name, child->name);
        }
    }
    r->n_referenced_by = kept;
}

static void note_tie(struct selection *s, const char *tie, uint32_t oid)
{
    const struct cat_object *other = restore_plan_saved(s->p, oid);
    if (other && !is_planned(s, oid))
        restore_plan_note(s->p, "left out: %s \"%s\"", tie, other->name);
}

/* Separates the table from those whose definition it would have to match. */
static void detach_root(struct selection *s, struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    note_tie(s, "the attachment as a partition of", table->parent_oid);
    note_tie(s, "the tie to type", r->of_type);
    for (uint32_t i = 0; i < r->n_parents; i++)
        note_tie(s, "the inheritance from", r->parents[i]);
    table->parent_oid = r->partition_bound.n = r->n_parents = r->of_type = 0;
    for (uint32_t i = 0; i < r->n_columns; i++)
        r->columns[i].inherited = false;
    for (uint32_t i = 0; i < r->n_constraints; i++)
        r->constraints[i].inherited = false;
    if (r->view_query && leaves_out(s, table, "the query of materialized view", table->name,
                                    restore_uses_bind_object(s->p, table))) {
        r->view_query = NULL;
        r->n_depends = 0;
        r->unpopulated = false;
    }
}

/* Omits, with a warning, the indexes whose expressions use user-defined functions or types. This is
 * for a table whose owner no longer exists. Index expressions run as the table's owner, now and in
 * every later REINDEX, and they must not end up running as the restoring superuser. */
static void leave_out_computed_indexes(struct restore_plan *p, struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    for (uint32_t i = r->n_indexes; i-- > 0;) {
        const struct cat_index *x = &r->indexes[i];
        uint32_t kept = 0;
        if (!(x->predicate || index_has_expressions(x)) ||
            !likely_schemas_are_needed(p->d, table, likely_schemas_part_of(x)))
            continue;
        restore_plan_note(p,
                          "index \"%s\" was not restored: it uses user-defined functions or types, "
                          "and the role that owned the table does not exist",
                          x->name);
        for (uint32_t k = 0; k < r->n_constraints; k++)
            if (r->constraints[k].oid != x->constraint_oid)
                r->constraints[kept++] = r->constraints[k];
        r->n_constraints = kept;
        r->n_indexes--;
        memmove(&r->indexes[i], &r->indexes[i + 1], (r->n_indexes - i) * sizeof *x);
    }
}

static void trim_table(struct selection *s, struct cat_object *table)
{
    const struct cat_object *saved = restore_plan_saved(s->p, table->oid);
    struct cat_relation *r = table->relation;
    uint32_t kept = 0;
    if (saved == s->root)
        detach_root(s, table);
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped)
            trim_column(s, table, &r->columns[i]);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (keeps_constraint(s, saved, &saved->relation->constraints[i]))
            r->constraints[kept++] = r->constraints[i];
    r->n_constraints = kept;
    trim_referencing(s, table);
    if (r->distribution_inferred)
        distribution_leave_family(r);
    note_tie(s, "the co-location with", r->colocated_with);
    if (!is_planned(s, r->colocated_with))
        r->colocated_with = 0;
    if (table->n_acls && leaves_out(s, table, "the privileges on", table->name, NULL))
        table->n_acls = 0;
    ddl_put_part_comment(table, 0, NULL); /* This drops the comments of the omitted parts. */
    if ((table->comment || table->n_column_comments) &&
        leaves_out(s, table, "the comments on", table->name, NULL)) {
        table->comment = NULL;
        table->n_column_comments = 0;
    }
    if (s->is_bare && !restore_plan_find_role(s->p, table->owner))
        leave_out_computed_indexes(s->p, table);
}

/* ---- other objects ---- */

static bool is_member(struct selection *s, const struct cat_object *obj)
{
    if (obj->relation && obj->relation->sequence)
        return !s->is_bare && is_planned(s, obj->relation->sequence->owner_table);
    return is_partition(obj) && is_planned(s, obj->parent_oid);
}

static bool is_lost_dependent(struct selection *s, const struct cat_object *obj)
{
    struct cat_use *uses;
    if (obj->db_oid != s->root->db_oid || is_planned(s, obj->parent_oid) ||
        restore_uses_find(s->p, obj->oid) || restore_plan_is_temporary(s->p, obj))
        return false;
    for (uint32_t n = cat_uses_list(obj, s->d->arena, &uses); n-- > 0;)
        if (is_planned(s, uses[n].oid))
            return true;
    return false;
}

static bool is_restorable_view(struct selection *s, const struct cat_object *obj)
{
    return obj->relation && obj->relation->kind == 'v' && is_lost_dependent(s, obj) &&
           restore_uses_find(s->p, obj->namespace_oid) && !restore_uses_bind_object(s->p, obj);
}

static void add_transitively(struct selection *s,
                             bool (*belongs)(struct selection *s, const struct cat_object *obj))
{
    const struct cat_object *obj;
    for (size_t count = 0; count != s->p->objects.count;) {
        count = s->p->objects.count;
        for (size_t at = 0; (obj = restore_plan_next(s->p->request->backup, &at));
             task_tick(s->d->task, 10))
            if (!is_planned(s, obj->oid) && belongs(s, obj))
                restore_plan_add(s->p, obj);
    }
}

/* Returns whether the trigger came from the table of which the restored one was a partition. */
static bool is_inherited_trigger(const struct selection *s, const struct cat_object *trigger)
{
    const struct cat_object *other;
    if (!trigger->trigger || !s->root->parent_oid || !(trigger->trigger->type & TRIGGER_ROW))
        return false;
    for (size_t at = 0; (other = restore_plan_next(s->p->request->backup, &at));)
        if (other->trigger && other->parent_oid == s->root->parent_oid &&
            strcmp(other->name, trigger->name) == 0)
            return true;
    return false;
}

/* Without a restrictive policy, the permissive ones would show more rows than they did. */
static void leave_out_policies(struct selection *s, const struct cat_object *table)
{
    const struct cat_object *obj;
    for (size_t at = 0; (obj = restore_plan_next(&s->p->objects, &at));) {
        if (!obj->policy || obj->policy->restrictive || obj->parent_oid != table->oid)
            continue;
        restore_plan_note(
            s->p, "left out: policy \"%s\" of \"%s\", because a restrictive policy is left out",
            obj->name, table->name);
        cat_object_unref(intmap_remove(&s->p->objects, obj->oid));
    }
}

/* Adds the triggers, policies, rules and statistics objects of the planned relations. */
static void add_attached(struct selection *s)
{
    const struct intmap *backup = s->p->request->backup;
    const struct cat_object *obj, *table;
    for (size_t at = 0; (obj = restore_plan_next(backup, &at)); task_tick(s->d->task, 10)) {
        table = intmap_get(&s->p->objects, obj->parent_oid);
        if (is_planned(s, obj->oid))
            continue;
        if (table && obj->class_oid == CLASS_EXTENSION_MEMBER)
            note_tie(s, "the membership in extension", obj->n_uses ? obj->uses[0] : 0);
        else if (table && obj->class_oid == CLASS_PUBLICATION_TABLE)
            note_tie(s, "the membership in publication", obj->n_uses ? obj->uses[0] : 0);
        else if (table && is_inherited_trigger(s, obj))
            restore_plan_note(s->p, "left out: trigger \"%s\", which ATTACH PARTITION adds",
                              obj->name);
        else if (table && !leaves_out(s, table, noun_of(obj), obj->name,
                                      restore_uses_bind_object(s->p, obj)))
            restore_plan_add(s->p, obj);
        else if (s->is_in_place && is_lost_dependent(s, obj))
            restore_plan_note(s->p, "left out: %s \"%s\", which depended on the table",
                              noun_of(obj), obj->name);
    }
    for (size_t at = 0; (obj = restore_plan_next(backup, &at));)
        if (obj->policy && obj->policy->restrictive && !is_planned(s, obj->oid) &&
            (table = intmap_get(&s->p->objects, obj->parent_oid)))
            leave_out_policies(s, table);
}

/* ---- names ---- */

static bool claim_name(struct selection *s, uint32_t namespace_oid, const char *name)
{
    const char *key = arena_printf(s->d->arena, "%u.%s", namespace_oid, name);
    return !hashmap_put(&s->names, key, strlen(key), s) &&
           !ddl_name_taken(s->d, namespace_oid, name) &&
           !catalog_view_named(s->d->view, CLASS_COLUMN_GROUP, namespace_oid, name);
}

static const char *choose_free_name(struct selection *s, uint32_t namespace_oid, const char *wish,
                                    struct arena *arena)
{
    for (uint32_t i = 0;; i++) {
        const char *number = i ? arena_printf(s->d->arena, "%u", i) : "";
        size_t len = utf8_cut(wish, strlen(wish), NAME_BYTES_MAX - strlen(number));
        const char *name = arena_printf(s->d->arena, "%.*s%s", (int)len, wish, number);
        if (claim_name(s, namespace_oid, name))
            return arena_strdup(arena, name);
    }
}

/* Replaces the table's old name at the start of `name` with the new one, or prepends that. */
static const char *derive_name(const struct selection *s, const char *name)
{
    const char *old = s->root->name, *new = s->p->request->name;
    if (strcmp(old, new) == 0)
        return name;
    if (strncmp(name, old, strlen(old)) == 0)
        return arena_printf(s->d->arena, "%s%s", new, name + strlen(old));
    return arena_printf(s->d->arena, "%s_%s", new, name);
}

static void name_indexes(struct selection *s, struct cat_object *table, uint32_t namespace_oid)
{
    struct cat_relation *r = table->relation;
    struct cat_relation columns = {.n_columns = r->n_columns, .columns = r->columns};
    struct cat_object unindexed = {
        .name = table->name, .namespace_oid = namespace_oid, .relation = &columns};
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        struct cat_index *x = &r->indexes[i];
        struct cat_constraint *c = NULL;
        for (uint32_t k = 0; k < r->n_constraints; k++)
            c = r->constraints[k].oid == x->constraint_oid ? &r->constraints[k] : c;
        const char *label = x->primary ? "pkey" : !c ? "idx" : c->kind == 'x' ? "excl" : "key";
        const char *wish =
            s->is_bare ? ddl_name_index(s->d, &unindexed, x, label) : derive_name(s, x->name);
        x->name = choose_free_name(s, namespace_oid, wish, table->arena);
        if (c)
            c->name = x->name;
    }
}

static void name_objects(struct selection *s)
{
    struct cat_object *obj;
    (void)claim_name(s, s->namespace_oid, s->p->request->name);
    restore_plan_use(s->p, s->root->namespace_oid, s->namespace_oid);
    for (size_t at = 0; (obj = restore_plan_next(&s->p->objects, &at));
         task_tick(s->d->task, 100)) {
        if (!obj->relation && obj->class_oid != CLASS_COLUMN_GROUP)
            continue;
        const struct cat_object *schema =
            s->is_in_place ? restore_uses_find(s->p, obj->namespace_oid) : NULL;
        if (obj->namespace_oid != s->root->namespace_oid)
            restore_plan_use(s->p, obj->namespace_oid, schema ? schema->oid : s->namespace_oid);
        uint32_t namespace_oid = cat_numbers_get(&s->p->numbers, obj->namespace_oid);
        obj->name = obj->oid == s->root->oid
                        ? arena_strdup(obj->arena, s->p->request->name)
                        : choose_free_name(s, namespace_oid, derive_name(s, obj->name), obj->arena);
        if (obj->relation)
            name_indexes(s, obj, namespace_oid);
    }
}

static int check_name(struct selection *s, struct err *err)
{
    struct ast_range_var place = {.schema = s->p->request->schema, .name = s->p->request->name};
    if (strncmp(place.schema, "pg_temp", strlen("pg_temp")) == 0)
        return session_unsupported(err, "restoring into a temporary schema");
    int rc = ddl_namespace_for(s->d, &place, &s->namespace_oid, err);
    if (rc || !ddl_name_taken(s->d, s->namespace_oid, place.name))
        return rc;
    err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", place.name);
    return err_hint(err, "Specify another name for the restored table with --as.");
}

int restore_table_plan(struct restore_plan *p, struct err *err)
{
    const struct restore_request *request = p->request;
    const struct cat_object *schema = restore_plan_saved(p, request->root->namespace_oid);
    struct selection s = {
        .p = p, .d = p->d, .root = request->root, .is_bare = request->scope == RESTORE_BARE_TABLE};
    struct cat_object *obj;
    s.is_in_place = !s.is_bare && schema && strcmp(schema->name, request->schema) == 0 &&
                    strcmp(s.root->name, request->name) == 0;
    restore_plan_add(p, s.root);
    add_transitively(&s, is_member);
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at)); task_tick(s.d->task, 400))
        if (obj->relation->schema &&
            (restore_locale_adapt_keys(p, obj, err) || check_required(&s, obj, err)))
            return err->code;
    if (check_name(&s, err))
        return err->code;
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at)); task_tick(s.d->task, 100))
        if (obj->relation->schema)
            trim_table(&s, obj);
    if (s.is_in_place)
        add_transitively(&s, is_restorable_view);
    add_attached(&s);
    hashmap_init(&s.names);
    name_objects(&s);
    hashmap_done(&s.names);
    return 0;
}
