/* restore_table.c: selects the objects that belong to some tables or to a schema of a backup. */
#include "server/backup/restore/restore_table.h"

#include <ctype.h>

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/rule_policy.h"
#include "server/backup/restore/restore_foreign.h"
#include "server/backup/restore/restore_locale.h"
#include "server/backup/restore/restore_match.h"
#include "server/backup/restore/restore_names.h"
#include "server/backup/restore/restore_uses.h"
#include "server/schema/common/ddl_builtin.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/index/ddl_index.h"
#include "server/schema/rows/likely_schemas.h"
#include "server/subscription/subscription_store.h"

struct selection {
    struct restore_plan *p;
    struct ddl *d;
    bool is_bare, is_schema;
    bool is_in_place; /* The tables are complete, and get their old schemas and names. */
};

static bool is_planned(const struct selection *s, uint32_t oid)
{
    return restore_plan_has(s->p, oid);
}

/* Returns whether a part of `table` is left out, and notes that. `missing` is the result of one of
 * the functions in restore_uses.h. */
static bool leaves_out(struct selection *s, const struct cat_object *table, const char *noun,
                       const char *name, const char *missing)
{
    if (s->is_bare && intmap_get(&s->p->request->tables, table->oid))
        restore_plan_note(s->p, "left out: %s \"%s\"", noun, name);
    else if (missing && !s->is_bare)
        restore_plan_lose(s->p, "%s \"%s\" of \"%s\", because \"%s\" is missing or has changed",
                          noun, name, table->name, missing);
    return s->is_bare || missing;
}

/* ---- the parts of a table ---- */

/* Checks the dependencies without which the rows and indexes cannot be stored. */
static int check_required(struct selection *s, const struct cat_object *table, struct err *err)
{
    const char *missing = restore_uses_require(s->p, table);
    if (!missing)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot restore table \"%s\" by itself: it depends on \"%s\", which is missing or has "
            "changed since the backup",
            table->name, missing);
    return err_hint(err,
                    "Create or restore that object first, or restore the database under another "
                    "name with --database and --as.");
}

static const char *bind_text(struct selection *s, const char *text)
{
    return s->is_bare ? NULL : restore_uses_bind_text(s->p, text);
}

static const char *bind_object(struct selection *s, const struct cat_object *obj)
{
    return s->is_bare ? NULL : restore_uses_bind_object(s->p, obj);
}

static void trim_column(struct selection *s, const struct cat_object *table, struct cat_column *c)
{
    if (c->domain_oid && leaves_out(s, table, "the domain of column", c->name,
                                    s->is_bare ? NULL : restore_uses_provide(s->p, c->domain_oid)))
        c->domain_oid = 0;
    const char *text = c->generated_expr ? c->generated_expr : c->default_expr;
    const char *noun = c->identity         ? "the identity of column"
                       : c->generated_expr ? "the generation expression of column"
                                           : "the default of column";
    /* A virtual column has no values without its expression. */
    if ((text || c->identity) && !c->is_virtual &&
        leaves_out(s, table, noun, c->name, bind_text(s, text))) {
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
    if (c->kind == CONTYPE_CHECK)
        return !leaves_out(s, saved, "check constraint", c->name, bind_text(s, c->check_expr));
    if (c->kind != CONTYPE_FOREIGN)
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
            if (c->kind == CONTYPE_FOREIGN && c->ref_table == table->oid && s->is_in_place)
                restore_foreign_plan(s->p, child, c);
            else if (c->kind == CONTYPE_FOREIGN && c->ref_table == table->oid)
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

/* A tie that constrains or carries rows is a loss, unless the original still has it. */
static void lose_tie(struct selection *s, const char *tie, uint32_t oid)
{
    const struct cat_object *other = restore_plan_saved(s->p, oid);
    if (s->is_in_place && other && !is_planned(s, oid))
        restore_plan_lose(s->p, "%s \"%s\"", tie, other->name);
    else
        note_tie(s, tie, oid);
}

/* Separates the table from the objects outside the plan whose definition it would have to match. */
static void detach(struct selection *s, struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    uint32_t kept = 0;
    lose_tie(s, "the attachment as a partition of", table->parent_oid);
    note_tie(s, "the tie to type", r->of_type);
    if (s->is_bare || !is_planned(s, r->of_type))
        r->of_type = 0;
    for (uint32_t i = 0; i < r->n_parents; i++) {
        lose_tie(s, "the inheritance from", r->parents[i]);
        if (!s->is_bare && is_planned(s, r->parents[i]))
            r->parents[kept++] = r->parents[i];
    }
    if (is_planned(s, table->parent_oid) || (kept && kept == r->n_parents))
        return;
    r->n_parents = kept;
    table->parent_oid = r->partition_bound.n = 0;
    for (uint32_t i = 0; i < r->n_columns; i++)
        r->columns[i].inherited = false;
    for (uint32_t i = 0; i < r->n_constraints; i++)
        r->constraints[i].inherited = false;
}

static void trim_query(struct selection *s, struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    if (r->view_query && leaves_out(s, table, "the query of materialized view", table->name,
                                    bind_object(s, table))) {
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
        if (!(x->predicate || index_has_expressions(x)) ||
            !(p->converts || likely_schemas_are_needed(p->d, table, likely_schemas_part_of(x))))
            continue;
        restore_plan_note(p,
                          "index \"%s\" was not restored: it uses user-defined functions or types, "
                          "and the role that owned the table does not exist",
                          x->name);
        cat_constraint_remove(r->constraints, &r->n_constraints, x->constraint_oid);
        r->n_indexes--;
        memmove(&r->indexes[i], &r->indexes[i + 1], (r->n_indexes - i) * sizeof *x);
    }
}

static void trim_table(struct selection *s, struct cat_object *table)
{
    const struct cat_object *saved = restore_plan_saved(s->p, table->oid);
    struct cat_relation *r = table->relation;
    uint32_t kept = 0;
    detach(s, table);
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

/* Returns a planned relation or member of the schema that `obj` uses, as it is in the backup. */
static const struct cat_object *find_used(struct selection *s, const struct cat_object *obj)
{
    struct cat_use *uses;
    if (obj->db_oid != s->p->request->root->db_oid || is_planned(s, obj->parent_oid) ||
        restore_plan_is_temporary(s->p, obj))
        return NULL;
    for (uint32_t n = cat_uses_list(obj, s->d->arena, &uses); n-- > 0;) {
        const struct cat_object *used = restore_plan_saved(s->p, uses[n].oid);
        if (is_planned(s, uses[n].oid) &&
            (s->is_schema || (used->relation && used->relation->kind != 'c')))
            return used;
    }
    return NULL;
}

static bool is_restorable_view(struct selection *s, const struct cat_object *obj)
{
    return obj->relation && obj->relation->kind == 'v' && find_used(s, obj) &&
           !restore_match_find(s->p, obj->oid) &&
           (obj->namespace_oid == s->p->request->root->namespace_oid ||
            restore_match_find(s->p, obj->namespace_oid)) &&
           !bind_object(s, obj);
}

static bool is_restorable_cast(struct selection *s, const struct cat_object *obj)
{
    for (uint32_t i = 0; obj->class_oid == CLASS_CAST && i < obj->n_uses; i++) {
        const struct cat_object *used = intmap_get(&s->p->objects, user_type_object(obj->uses[i]));
        if (used && cat_object_type(used))
            return !bind_object(s, obj);
    }
    return false;
}

/* Reports an object outside the plan that used a restored one, and does not use it now. */
static void note_dependent(struct selection *s, const struct cat_object *obj)
{
    const struct cat_object *used = restore_match_is_member(s->p, obj) ? NULL : find_used(s, obj);
    const struct cat_object *here = used ? restore_match_find(s->p, obj->oid) : NULL;
    const struct cat_object *renamed = here ? restore_match_original(s->p, used) : NULL;
    struct cat_use *uses;
    if (used && !here)
        restore_plan_note(s->p, "left out: %s \"%s\", which depended on the %s",
                          restore_plan_noun(obj), obj->name, s->is_schema ? "schema" : "table");
    for (uint32_t n = renamed ? cat_uses_list(here, s->d->arena, &uses) : 0; n-- > 0;) {
        if (uses[n].oid != renamed->oid)
            continue;
        restore_plan_note(s->p, "renamed: %s still uses %s", ddl_describe(s->d, here),
                          ddl_describe(s->d, renamed));
        return;
    }
    if (here && here->relation && here->relation->view_query && used->relation)
        restore_plan_note(s->p, "kept: existing %s, which does not use the restored \"%s\"",
                          ddl_describe(s->d, here), used->name);
}

static void add_transitively(struct selection *s,
                             bool (*belongs)(struct selection *s, const struct cat_object *obj))
{
    const struct cat_object *obj;
    for (size_t count = SIZE_MAX; count != s->p->objects.count;) {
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
    uint32_t above = trigger->parent_oid;
    for (int depth = 0; depth <= PARTITION_DEPTH_MAX && is_planned(s, above); depth++)
        above = restore_plan_saved(s->p, above)->parent_oid;
    if (!trigger->trigger || !above || !(trigger->trigger->type & TRIGGER_ROW))
        return false;
    for (size_t at = 0; (other = restore_plan_next(s->p->request->backup, &at));)
        if (other->trigger && other->parent_oid == above && strcmp(other->name, trigger->name) == 0)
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
        if (table && obj->class_oid == CLASS_EXTENSION_MEMBER &&
            !(obj->n_uses && is_planned(s, obj->uses[0])))
            note_tie(s, "the membership in extension", obj->n_uses ? obj->uses[0] : 0);
        else if (table ? obj->class_oid == CLASS_PUBLICATION_TABLE
                       : obj->class_oid == CLASS_PUBLICATION_SCHEMA &&
                             obj->parent_oid == s->p->request->root->oid)
            lose_tie(s, "the membership in publication", obj->n_uses ? obj->uses[0] : 0);
        else if (table && is_inherited_trigger(s, obj))
            restore_plan_note(s->p, "left out: trigger \"%s\", which ATTACH PARTITION adds",
                              obj->name);
        else if (table &&
                 !leaves_out(s, table, restore_plan_noun(obj), obj->name, bind_object(s, obj)))
            restore_plan_add(s->p, obj);
        else if (s->is_in_place)
            note_dependent(s, obj);
    }
    for (size_t at = 0; (obj = restore_plan_next(backup, &at));)
        if (obj->policy && obj->policy->restrictive && !is_planned(s, obj->oid) &&
            (table = intmap_get(&s->p->objects, obj->parent_oid)))
            leave_out_policies(s, table);
}

struct subscribed {
    uint32_t subscription;
    struct arena *arena;
    struct intmap tables;
};

static int read_subscribed(struct job_txn *t, void *arg, struct err *err)
{
    struct subscribed *list = arg;
    return subscription_store_get_tables(t, list->subscription, list->arena, &list->tables, err);
}

/* A subscription knows its tables by OID, and silently skips the changes of all others. */
static int note_subscriptions(struct selection *s, struct err *err)
{
    struct subscribed list = {.arena = s->d->arena};
    const struct cat_object *obj, *table;
    int rc = 0;
    intmap_init(&list.tables);
    for (uint64_t next = 0;
         !rc && (obj = catalog_view_next(s->d->view, CLASS_SUBSCRIPTION, &next));) {
        list.subscription = obj->oid;
        rc = job_store_run(s->d->task, s->d->s->node, read_subscribed, &list, err);
        for (size_t at = 0; !rc && (table = restore_plan_next(&s->p->objects, &at));)
            if (intmap_get(&list.tables, table->oid))
                restore_plan_lose(s->p, "the membership of \"%s\" in subscription \"%s\"",
                                  table->name, obj->name);
    }
    intmap_done(&list.tables);
    return rc;
}

/* ---- the selection ---- */

/* The other members of a schema are added once the tables are known. */
static bool is_selected(struct selection *s, const struct cat_object *obj)
{
    return is_member(s, obj) || (restore_match_is_member(s->p, obj) &&
                                 (restore_plan_is_table(obj) || obj->class_oid == CLASS_EXTENSION));
}

/* Returns whether `text` has the name as a word that is followed by `suffix`. */
static bool has_word(const char *text, const char *name, const char *suffix)
{
    for (const char *at = text; (at = strcasestr(at, name)); at++) {
        const char *end = at + strlen(name);
        if ((at == text || !(isalnum((unsigned char)at[-1]) || at[-1] == '_')) &&
            !isalnum((unsigned char)*end) && *end != '_' &&
            strncmp(end + (*end == '"'), suffix, strlen(suffix)) == 0)
            return true;
    }
    return false;
}

/* A routine in a copy of a schema may still read and write the original's tables. */
static void note_original_schema(struct restore_plan *p, const struct cat_object *routine)
{
    const struct cat_function *f = routine->function;
    const char *schema = p->request->root->name;
    bool is_named = !f->sql_body && f->source && has_word(f->source, schema, ".");
    for (uint32_t i = 0; i < f->n_settings; i++)
        is_named |=
            has_word(f->settings[i], "search_path", "=") && has_word(f->settings[i], schema, "");
    if (is_named)
        restore_plan_note(
            p, "kept: the name of schema \"%s\" in %s \"%s\", which may use the original", schema,
            restore_plan_noun(routine), routine->name);
}

static void add_schema_members(struct selection *s)
{
    struct restore_plan *p = s->p;
    bool is_new = !catalog_view_namespace(s->d->view, p->request->schema);
    const struct cat_object *obj;
    for (size_t at = 0; (obj = restore_plan_next(p->request->backup, &at));
         task_tick(s->d->task, 10)) {
        if (!restore_match_is_member(p, obj) || is_planned(s, obj->oid))
            continue;
        if (obj->class_oid == CLASS_DEFAULT_ACL && is_new)
            restore_plan_add(p, obj);
        else if (obj->class_oid == CLASS_DEFAULT_ACL)
            restore_plan_note(p, "left out: default privileges, because the schema exists");
        if (!obj->parent_oid &&
            !leaves_out(s, p->request->root, restore_plan_noun(obj), obj->name,
                        restore_uses_provide(p, obj->oid)) &&
            !is_planned(s, obj->oid))
            restore_plan_note(p, "kept: existing %s \"%s\"", restore_plan_noun(obj), obj->name);
    }
}

/* Domains come before all expressions, which may use them too. */
static void add_domains(struct selection *s, const struct cat_relation *r)
{
    for (uint32_t i = 0; !s->is_bare && i < r->n_columns; i++)
        if (!r->columns[i].dropped)
            restore_uses_provide(s->p, r->columns[i].domain_oid);
}

static void list_extension_members(struct restore_plan *p)
{
    const struct cat_object *obj, *extension;
    for (size_t at = 0; (obj = restore_plan_next(p->request->backup, &at));)
        if (obj->class_oid == CLASS_EXTENSION_MEMBER && obj->n_uses &&
            (extension = restore_plan_saved(p, obj->uses[0])))
            intmap_put(&p->extensions, obj->parent_oid, (void *)extension);
}

/* The privileges on the compiled-in members of an extension are stored in holders (acl.h). */
static void add_extension_holders(struct restore_plan *p)
{
    const struct cat_object *extension, *holder;
    for (size_t i = 0; (extension = restore_plan_next(&p->objects, &i));) {
        uint32_t number = cat_extension_number(extension);
        for (size_t at = 0; number && (holder = restore_plan_next(p->request->backup, &at));
             task_tick(p->d->task, 1)) {
            const struct extension *owner = ddl_builtin_find_extension(holder);
            if (owner && owner->number == number && holder->db_oid == extension->db_oid)
                restore_plan_add(p, holder);
        }
    }
}

static bool keeps_names(const struct restore_plan *p)
{
    const struct restore_request *request = p->request;
    const struct cat_object *table;
    if (request->scope == RESTORE_SCHEMA)
        return strcmp(request->root->name, request->schema) == 0;
    for (size_t at = 0; *request->schema && (table = restore_plan_next(&request->tables, &at));) {
        const struct cat_object *schema = restore_plan_saved(p, table->namespace_oid);
        if (!schema || strcmp(schema->name, request->schema) != 0)
            return false;
    }
    return !*request->name || strcmp(request->root->name, request->name) == 0;
}

static struct cat_object *next_table(struct selection *s, size_t *at)
{
    struct cat_object *obj;
    task_tick(s->d->task, 200);
    do
        obj = restore_plan_next(&s->p->objects, at);
    while (obj && !restore_plan_is_table(obj));
    return obj;
}

int restore_table_plan(struct restore_plan *p, struct err *err)
{
    enum restore_scope scope = p->request->scope;
    struct selection s = {.p = p,
                          .d = p->d,
                          .is_bare = scope == RESTORE_BARE_TABLE,
                          .is_schema = scope == RESTORE_SCHEMA};
    struct cat_object *obj;
    p->keeps_names = keeps_names(p);
    s.is_in_place = !s.is_bare && p->keeps_names;
    list_extension_members(p);
    for (size_t at = 0; (obj = restore_plan_next(&p->request->tables, &at));)
        restore_plan_add(p, obj);
    add_transitively(&s, is_selected);
    for (size_t at = 0; (obj = next_table(&s, &at));) {
        restore_locale_adapt_keys(p, obj);
        if (check_required(&s, obj, err))
            return err->code;
    }
    for (size_t at = 0; (obj = next_table(&s, &at));)
        add_domains(&s, obj->relation);
    add_schema_members(&s);
    for (size_t at = 0; (obj = next_table(&s, &at));)
        trim_table(&s, obj);
    if (s.is_in_place)
        add_transitively(&s, is_restorable_view);
    if (s.is_in_place || s.is_schema)
        add_transitively(&s, is_restorable_cast);
    for (size_t at = 0; (obj = next_table(&s, &at));)
        trim_query(&s, obj);
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at));)
        for (uint32_t i = 0;
             obj->relation && obj->relation->kind == 'v' && i < obj->relation->n_columns; i++)
            trim_column(&s, obj, &obj->relation->columns[i]);
    for (size_t at = 0;
         s.is_schema && !p->keeps_names && (obj = restore_plan_next(&p->objects, &at));
         task_tick(p->d->task, 10))
        if (obj->function)
            note_original_schema(p, obj);
    add_attached(&s);
    add_extension_holders(p);
    if (p->keeps_names && p->request->is_same_cluster && note_subscriptions(&s, err))
        return err->code;
    return restore_names_choose(p, err);
}
