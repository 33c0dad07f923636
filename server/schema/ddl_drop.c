/* ddl_drop.c: DROP and TRUNCATE. Dependants: views of a relation, foreign keys to a table, defaults
 * of a sequence, everything of a schema, what uses a type or function (dependency.h). */
#include <stdio.h>
#include <string.h>

#include "parser/ast_print.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/extension_depends.h"
#include "planner/catalog/physical.h"
#include "planner/catalog/relkind.h"
#include "server/lock/object_users.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/ddl_view_prune.h"
#include "server/schema/foreign/ddl_foreign_truncate.h"
#include "server/schema/index/ddl_index_drop.h"
#include "server/schema/publication/ddl_capture.h"
#include "server/schema/routine/ddl_routine.h"
#include "server/sequence/sequence.h"
#include "server/session/ddl_event.h"
#include "storage/kv_temp.h"
#include "types/stored/stored_text.h"

/* ---- one relation ---- */

/* Children forget their foreign keys to it, parents forget it. */
static int cut_foreign_keys(struct ddl *d, const struct cat_object *table, struct err *err)
{
    const struct cat_relation *r = table->relation;
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        if (r->constraints[i].kind != 'f' || r->constraints[i].ref_table == table->oid)
            continue;
        int rc = ddl_reference(d, r->constraints[i].ref_table, table->oid, false, err);
        if (rc)
            return rc;
    }
    for (uint32_t i = 0; i < r->n_referenced_by; i++) {
        const struct cat_object *child = r->referenced_by[i] == table->oid
                                             ? NULL
                                             : catalog_view_object(d->view, r->referenced_by[i]);
        if (!child)
            continue;
        struct cat_object *copy = cat_object_copy(child);
        uint32_t n = 0;
        for (uint32_t k = 0; k < copy->relation->n_constraints; k++)
            if (copy->relation->constraints[k].kind != 'f' ||
                copy->relation->constraints[k].ref_table != table->oid)
                copy->relation->constraints[n++] = copy->relation->constraints[k];
        copy->relation->n_constraints = n;
        int rc = ddl_put(d, child, copy, err);
        if (rc)
            return rc;
    }
    return 0;
}

int ddl_drop_object(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct ddl_class *class = ddl_class_of(obj);
    int rc = class && class->before_drop ? class->before_drop(d, obj, err) : 0;
    if (obj->relation && obj->relation->kind == 'r') {
        rc = d->s->above->check_unused(d->s, obj, "DROP TABLE", err);
        if (!rc)
            rc = cut_foreign_keys(d, obj, err);
        obj = catalog_view_object(d->view, obj->oid);
        if (!rc)
            rc = ddl_drop_storages(d, obj, err);
    }
    if (!rc && obj->relation && obj->relation->kind == 'S')
        rc = sequence_remove(d->task, d->s, obj, err);
    return rc ? rc : ddl_put(d, obj, NULL, err);
}

static bool draws_from(const struct cat_column *c, uint32_t sequence_oid)
{
    return !c->dropped &&
           stored_text_has(c->default_expr, STORED_RELATION_CONSTANT, sequence_oid, 0);
}

/* Removes the defaults that name a dropped sequence or other relation. */
static int forget_default(struct ddl *d, const struct cat_object *table, uint32_t sequence_oid,
                          struct err *err)
{
    struct cat_object *copy = NULL;
    for (uint32_t i = 0; i < table->relation->n_columns; i++) {
        if (!draws_from(&table->relation->columns[i], sequence_oid))
            continue;
        if (!copy)
            copy = cat_object_copy(table);
        copy->relation->columns[i].has_default = false;
        copy->relation->columns[i].default_expr = NULL;
        copy->relation->columns[i].sequence_oid = 0;
    }
    return copy ? ddl_put(d, table, copy, err) : 0;
}

/* ---- dependants ---- */

/* A part of an object that stays. */
struct lost_part {
    struct lost_part *next;
    uint32_t oid;
    struct cat_use use;
};

struct drop_plan {
    struct ddl_oids drop;  /* dependants last */
    struct ddl_oids asked; /* named by the user, or owned by what is */
    uint32_t n_named;      /* the first of both lists */
    struct ddl_oids loses; /* stay, without the foreign keys and defaults that hang on what goes */
    struct lost_part *parts;
    struct buf detail; /* what stands in the way */
    uint32_t n_in_the_way;
    const char *required; /* A trigger or index that would go, but whose parent stays. */
    bool cascade;
    /* ddl_drop_owned: the column whose sequences go, and what the user said */
    uint32_t table_oid;
    int32_t attnum;
    const char *what;
};

enum { LISTED_MAX = 100 }; /* PostgreSQL lists as many dependent objects. */

static void count_unlisted(const struct drop_plan *p, struct buf *list)
{
    if (p->n_in_the_way > LISTED_MAX)
        buf_printf(list, "\nand %u other object%s", p->n_in_the_way - LISTED_MAX,
                   p->n_in_the_way == LISTED_MAX + 1 ? "" : "s");
}

static void note_dependant(struct ddl *d, struct drop_plan *p, const char *what,
                           const struct cat_object *on)
{
    if (++p->n_in_the_way > LISTED_MAX)
        return;
    buf_printf(&p->detail, "%s%s depends on %s", p->detail.len ? "\n" : "", what,
               ddl_describe(d, on));
}

static bool needs_whole(struct ddl *d, const struct cat_object *user, uint32_t oid)
{
    struct cat_use *uses;
    for (uint32_t i = cat_uses_list(user, d->arena, &uses); i-- > 0;)
        if (uses[i].oid == oid && uses[i].part == CAT_WHOLE)
            return true;
    return false;
}

/* Returns the extension without which the object cannot be dropped, or NULL. An extension's own
 * script may drop its members. */
static const struct cat_object *find_holder(struct ddl *d, uint32_t oid)
{
    const struct cat_object *extension = extension_of_member(d->view, oid);
    return extension && extension->oid != ddl_running_extension(d->s) ? extension : NULL;
}

/* used_as: what its dependants call it. */
static void add_dependants_of(struct ddl *d, struct drop_plan *p, const struct cat_object *obj,
                              uint32_t used_as)
{
    uint64_t at = 0;
    const struct cat_object *other;
    while ((other = catalog_view_next_dependant(d->view, used_as, &at))) {
        const struct cat_sequence *sequence = other->relation ? other->relation->sequence : NULL;
        uint32_t parent = sequence ? sequence->owner_table : other->parent_oid;
        bool inside = other->namespace_oid == obj->oid;
        const struct cat_object *holder = find_holder(d, other->oid);
        if (other->class_oid == CLASS_EXTENSION_MEMBER) {
            /* ddl_put removes the membership with the member. */
            ddl_oids_add(&p->drop, parent, d->arena);
        } else if (holder) {
            if (!ddl_oids_has(&p->drop, holder->oid) &&
                (parent == obj->oid || inside || needs_whole(d, other, used_as))) {
                note_dependant(d, p, ddl_describe(d, holder), obj);
                ddl_oids_add(&p->drop, holder->oid, d->arena);
            }
        } else if (parent == obj->oid || obj->class_oid == CLASS_PUBLICATION ||
                   (parent && ddl_oids_has(&p->asked, parent))) {
            ddl_oids_add(&p->drop, other->oid, d->arena);
            ddl_oids_add(&p->asked, other->oid, d->arena);
        } else if (!ddl_oids_has(&p->drop, other->oid) &&
                   (inside || needs_whole(d, other, used_as))) {
            if (!inside || !parent || (other->relation && !sequence))
                note_dependant(d, p, ddl_describe(d, other), obj);
            ddl_oids_add(&p->drop, other->oid, d->arena);
        }
    }
}

/* A default goes with its column unmentioned. */
static bool is_lost(const struct drop_plan *p, uint32_t oid, const struct cat_use *use)
{
    for (const struct lost_part *l = p->parts; l; l = l->next)
        if (l->oid == oid && l->use.number == use->number &&
            (l->use.part == use->part || l->use.part == CAT_COLUMN))
            return true;
    return false;
}

static void note_parts(struct ddl *d, struct drop_plan *p, const struct cat_object *obj)
{
    uint64_t at = 0;
    uint32_t used_as = cat_extension_number(obj) ? cat_extension_number(obj) : obj->oid;
    const struct cat_object *other;
    while ((other = catalog_view_next_dependant(d->view, used_as, &at))) {
        if (other->class_oid == CLASS_EXTENSION_MEMBER)
            continue;
        struct cat_use *uses;
        uint32_t n = ddl_oids_has(&p->drop, other->oid) ? 0 : cat_uses_list(other, d->arena, &uses);
        for (uint32_t i = 0; i < n; i++) {
            if (uses[i].oid != used_as || is_lost(p, other->oid, &uses[i]))
                continue;
            struct lost_part *part = arena_new(d->arena, struct lost_part);
            *part = (struct lost_part){p->parts, other->oid, uses[i]};
            p->parts = part;
            ddl_oids_add(&p->loses, other->oid, d->arena);
            note_dependant(d, p, ddl_describe_part(d, other, &uses[i]), obj);
        }
    }
}

static void note_foreign_keys(struct ddl *d, struct drop_plan *p, const struct cat_object *obj)
{
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_constraints; i++)
        if (obj->relation->constraints[i].kind == 'f')
            ddl_oids_add(&p->loses, obj->relation->constraints[i].ref_table, d->arena);
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_referenced_by; i++) {
        const struct cat_object *child =
            catalog_view_object(d->view, obj->relation->referenced_by[i]);
        if (!child || ddl_oids_has(&p->drop, child->oid))
            continue;
        ddl_oids_add(&p->loses, child->oid, d->arena);
        for (uint32_t k = 0; k < child->relation->n_constraints; k++) {
            const struct cat_constraint *c = &child->relation->constraints[k];
            if (c->kind == 'f' && c->ref_table == obj->oid)
                note_dependant(
                    d, p,
                    arena_printf(d->arena, "constraint %s on %s", c->name, ddl_describe(d, child)),
                    obj);
        }
    }
}

/* Keys that point at a table above a partition cannot do without it. */
static void note_keys_above(struct ddl *d, struct drop_plan *p, const struct cat_object *obj)
{
    for (const struct cat_object *up = partition_parent(d->view, obj);
         up && !ddl_oids_has(&p->drop, up->oid); up = partition_parent(d->view, up)) {
        for (uint32_t i = 0; i < up->relation->n_referenced_by; i++) {
            const struct cat_object *child =
                catalog_view_object(d->view, up->relation->referenced_by[i]);
            for (uint32_t k = 0; child && k < child->relation->n_constraints; k++) {
                const struct cat_constraint *c = &child->relation->constraints[k];
                struct cat_use use = {CAT_CONSTRAINT, c->oid};
                if (c->kind != 'f' || c->ref_table != up->oid ||
                    ddl_oids_has(&p->drop, child->oid) || is_lost(p, child->oid, &use))
                    continue;
                struct lost_part *part = arena_new(d->arena, struct lost_part);
                *part = (struct lost_part){p->parts, child->oid, use};
                p->parts = part;
                ddl_oids_add(&p->loses, child->oid, d->arena);
                note_dependant(d, p, ddl_describe_part(d, child, &use), obj);
            }
        }
    }
}

/* Returns whether the DROP COLUMN that the plan belongs to also drops this column. */
static bool goes_with_column(struct ddl *d, const struct drop_plan *p,
                             const struct cat_object *table, const struct cat_column *c)
{
    const struct cat_object *parent;
    bool goes = false;
    if (table->oid == p->table_oid)
        return c->attnum == p->attnum;
    if (!p->what || (inherit_is_child(table) && (d->alters_only || !c->inherited)))
        return false;
    for (uint32_t i = 0; (parent = inherit_parent(d->view, table, i)); i++) {
        const struct cat_column *above = cat_column_named(parent->relation, c->name);
        task_tick(d->task, 5);
        if (above && !(goes = goes_with_column(d, p, parent, above)))
            break;
    }
    return goes;
}

static void note_defaults(struct ddl *d, struct drop_plan *p, const struct cat_object *obj)
{
    uint64_t at = 0;
    const struct cat_object *table;
    if (!obj->relation)
        return;
    while ((table = catalog_view_next_user(d->view, obj->oid, &at))) {
        for (uint32_t i = 0; i < table->relation->n_columns && !ddl_oids_has(&p->drop, table->oid);
             i++) {
            const struct cat_column *c = &table->relation->columns[i];
            if (!draws_from(c, obj->oid) || (table->oid == p->table_oid && c->attnum == p->attnum))
                continue;
            ddl_oids_add(&p->loses, table->oid, d->arena);
            if (goes_with_column(d, p, table, c))
                continue;
            note_dependant(d, p,
                           arena_printf(d->arena, "default value for column %s of %s",
                                        ast_print_name(d->arena, c->name), ddl_describe(d, table)),
                           obj);
        }
    }
}

static int lock_all(struct ddl *d, const struct ddl_oids *l, struct err *err)
{
    return ddl_batch_lock(d, l->items, l->count, KV_ACCESS_EXCLUSIVE, err);
}

static int run_drops(struct ddl *d, const struct drop_plan *p, struct err *err)
{
    for (uint32_t i = p->drop.count; i-- > 0;) {
        const struct cat_object *obj = catalog_view_object(d->view, p->drop.items[i]);
        if (!obj)
            continue;
        bool is_relation = obj->relation;
        uint32_t oid = obj->oid;
        int rc = ddl_drop_object(d, obj, err);
        uint64_t at = 0;
        const struct cat_object *table;
        while (!rc && is_relation && (table = catalog_view_next_user(d->view, oid, &at)))
            rc = forget_default(d, table, oid, err);
        if (rc)
            return rc;
    }
    for (const struct lost_part *part = p->parts; part; part = part->next)
        if (ddl_drop_part(d, part->oid, &part->use, err))
            return err->code;
    return 0;
}

/* What CASCADE takes along, one a line of `detail`. */
static void tell_cascade(struct ddl *d, struct drop_plan *p)
{
    struct buf lines = {0};
    for (const char *line = buf_text(&p->detail), *next; line; line = next) {
        next = strchr(line, '\n');
        next = next ? next + 1 : NULL;
        const char *end = strstr(line, " depends on ");
        buf_printf(&lines, "%sdrop cascades to %.*s", lines.len ? "\n" : "",
                   (int)(end ? end - line : 0), line);
    }
    struct err notice;
    if (p->n_in_the_way == 1) {
        err_set(&notice, ERR_OK, "%s", buf_text(&lines));
    } else {
        err_set(&notice, ERR_OK, "drop cascades to %u other objects", p->n_in_the_way);
        count_unlisted(p, &lines);
        err_detail(&notice, "%s", buf_text(&lines));
    }
    session_notice_err(d->s, "NOTICE", &notice);
    buf_done(&lines);
}

/* Adds what DEPENDS ON EXTENSION has tied to `extension`. That needs no CASCADE, unless a
 * constraint or another extension must be dropped with it. */
static void add_tied(struct ddl *d, struct drop_plan *p, const struct cat_object *extension,
                     const struct cat_object *obj, const struct cat_index *index)
{
    const struct cat_object *holder = find_holder(d, obj->oid);
    if (index) {
        struct lost_part *part = arena_new(d->arena, struct lost_part);
        *part = (struct lost_part){p->parts, obj->oid, {CAT_INDEX, index->oid}};
        p->parts = part;
        ddl_oids_add(&p->loses, obj->oid, d->arena);
        if (index->constraint_oid) {
            part->use = (struct cat_use){CAT_CONSTRAINT, index->constraint_oid};
            note_dependant(d, p, ddl_describe_part(d, obj, &part->use), extension);
        }
    } else if (!holder) {
        ddl_oids_add(&p->drop, obj->oid, d->arena);
        ddl_oids_add(&p->asked, obj->oid, d->arena);
    } else if (!ddl_oids_has(&p->drop, holder->oid)) {
        note_dependant(d, p, ddl_describe(d, holder), extension);
        ddl_oids_add(&p->drop, holder->oid, d->arena);
    }
}

/* Moves from a trigger or an index of a partition to the parent's one that requires it. Returns
 * false if there is none. */
static bool find_above(struct ddl *d, const struct cat_object **obj, const struct cat_index **index)
{
    const struct cat_object *table = (*obj)->trigger
                                         ? catalog_view_object(d->view, (*obj)->parent_oid)
                                     : *index ? *obj
                                              : NULL;
    const struct cat_object *parent = table ? partition_parent(d->view, table) : NULL;
    if (!parent)
        return false;
    if (*index) {
        *index = partition_match_index(table, *index, parent);
        *obj = parent;
        return *index != NULL;
    }
    *obj = catalog_view_named(d->view, CLASS_TRIGGER, parent->oid, (*obj)->name);
    return *obj && ((*obj)->trigger->type & TRIGGER_ROW);
}

/* The triggers and indexes of partitions go with those of the topmost table, and only with them. */
static void add_if_tied(struct ddl *d, struct drop_plan *p, const struct cat_object *extension,
                        const struct cat_object *obj, const struct cat_index *index)
{
    const struct cat_object *top = obj;
    const struct cat_index *top_index = index;
    bool is_top_tied, is_any_tied = false;
    do {
        is_top_tied = false;
        for (struct extension_depends tie = {0}; extension_depends_next(top, &tie);)
            is_top_tied |= tie.index == top_index && strcmp(tie.extension, extension->name) == 0;
        is_any_tied |= is_top_tied;
        task_tick(d->task, 2);
    } while (find_above(d, &top, &top_index));
    if (is_top_tied)
        add_tied(d, p, extension, obj, index);
    else if (is_any_tied)
        p->required =
            index ? arena_printf(d->arena, "index %s", index->name) : ddl_describe(d, obj);
}

static void add_all_tied(struct ddl *d, struct drop_plan *p, const struct cat_object *extension)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(d->view, 0, &at));) {
        add_if_tied(d, p, extension, obj, NULL);
        for (uint32_t i = 0; obj->relation && i < obj->relation->n_indexes; i++)
            add_if_tied(d, p, extension, obj, &obj->relation->indexes[i]);
    }
}

static void find_dependants(struct ddl *d, struct drop_plan *p)
{
    p->drop.count = p->asked.count = p->n_named;
    p->loses.count = p->n_in_the_way = 0;
    p->parts = NULL;
    p->required = NULL;
    buf_reset(&p->detail);
    for (uint32_t i = 0; i < p->drop.count; i++) {
        const struct cat_object *obj = catalog_view_object(d->view, p->drop.items[i]);
        if (obj && obj->class_oid == CLASS_EXTENSION)
            add_all_tied(d, p, obj);
        if (obj)
            add_dependants_of(d, p, obj, obj->oid);
        if (obj && cat_extension_number(obj))
            add_dependants_of(d, p, obj, cat_extension_number(obj));
    }
    for (uint32_t i = 0; i < p->drop.count; i++) {
        const struct cat_object *obj = catalog_view_object(d->view, p->drop.items[i]);
        if (!obj)
            continue;
        note_foreign_keys(d, p, obj);
        note_keys_above(d, p, obj);
        note_defaults(d, p, obj);
        note_parts(d, p, obj);
    }
}

static int refuse_dependants(struct ddl *d, struct drop_plan *p, struct err *err)
{
    const struct cat_object *first = catalog_view_object(d->view, p->asked.items[0]);
    if (p->n_named == 1 || p->what)
        err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                "cannot drop %s because other objects depend on it",
                p->what ? p->what : ddl_describe(d, first));
    else
        err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                "cannot drop desired object(s) because other objects depend on them");
    count_unlisted(p, &p->detail);
    err_detail(err, "%s", buf_text(&p->detail));
    return err_hint(err, "Use DROP ... CASCADE to drop the dependent objects too.");
}

/* The sequence of an identity column goes with the column alone. */
static int check_identity(struct ddl *d, uint32_t oid, struct err *err)
{
    const struct cat_object *table, *obj = catalog_view_object(d->view, oid);
    const struct cat_column *c = obj ? ddl_identity_of(d, obj, &table) : NULL;
    if (!c)
        return 0;
    const char *column = arena_printf(d->arena, "column %s of %s",
                                      ast_print_name(d->arena, c->name), ddl_describe(d, table));
    err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST, "cannot drop %s because %s requires it",
            ddl_describe(d, obj), column);
    return err_hint(err, "You can drop %s instead.", column);
}

static int check_members(struct ddl *d, const struct drop_plan *p, struct err *err)
{
    for (uint32_t i = 0; i < p->n_named; i++) {
        const struct cat_object *holder = find_holder(d, p->asked.items[i]);
        if (!holder || ddl_oids_has(&p->asked, holder->oid))
            continue;
        const char *extension = ddl_describe(d, holder);
        err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST, "cannot drop %s because %s requires it",
                ddl_describe(d, catalog_view_object(d->view, p->asked.items[i])), extension);
        return err_hint(err, "You can drop %s instead.", extension);
    }
    return 0;
}

/* While a lock is waited for, others may change what hangs on these objects: it is looked for again
 * until everything that goes, is written or stands in the way was locked before. */
static int finish_plan(struct ddl *d, struct drop_plan *p, struct err *err)
{
    uint32_t n_locks;
    p->n_named = p->asked.count;
    ddl_event_note_named(ddl_event_of(d->s, d->result), p->asked.items, p->n_named);
    for (uint32_t i = 0; i < p->n_named && !p->table_oid; i++) {
        int rc = check_identity(d, p->asked.items[i], err);
        if (rc)
            return rc;
    }
    do {
        if (check_members(d, p, err))
            return err->code;
        n_locks = object_lock_count(d->s);
        for (bool is_outdated = true; is_outdated;) {
            find_dependants(d, p);
            if (ddl_view_prune(d, p->drop.items, p->drop.count, &is_outdated, err))
                return err->code;
        }
        if (p->required)
            return err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                           "cannot drop %s because the partitioned table requires it", p->required);
        int rc = lock_all(d, &p->drop, err);
        if (!rc && (p->cascade || !p->n_in_the_way))
            rc = lock_all(d, &p->loses, err);
        if (rc)
            return rc;
    } while (object_lock_count(d->s) != n_locks);
    if (p->n_in_the_way && !p->cascade)
        return refuse_dependants(d, p, err);
    if (p->n_in_the_way && !d->quiet)
        tell_cascade(d, p);
    enum kv_buffering outer = kv_buffer_changes(d->txn, KV_BUFFERS_CHANGES);
    return ddl_batch_end_changes(d, outer, run_drops(d, p, err), err);
}

int ddl_drop_owned(struct ddl *d, uint32_t table_oid, int32_t attnum, const char *what,
                   bool cascade, struct err *err)
{
    struct drop_plan p = {
        .cascade = cascade, .table_oid = table_oid, .attnum = attnum, .what = what};
    uint64_t at = 0;
    const struct cat_object *seq;
    int rc;
    while (!(rc = ddl_next_owned(d, table_oid, attnum, &at, &seq, err)) && seq) {
        ddl_oids_add(&p.drop, seq->oid, d->arena);
        ddl_oids_add(&p.asked, seq->oid, d->arena);
    }
    if (!rc && p.drop.count)
        rc = finish_plan(d, &p, err);
    buf_done(&p.detail);
    return rc;
}

int ddl_drop_cascading(struct ddl *d, uint32_t oid, struct err *err)
{
    return ddl_drop_all(d, &oid, 1, true, err);
}

int ddl_drop_all(struct ddl *d, const uint32_t *oids, uint32_t n, bool cascade, struct err *err)
{
    struct drop_plan p = {.cascade = cascade};
    for (uint32_t i = 0; i < n; i++) {
        ddl_oids_add(&p.drop, oids[i], d->arena);
        ddl_oids_add(&p.asked, oids[i], d->arena);
    }
    int rc = finish_plan(d, &p, err);
    buf_done(&p.detail);
    return rc;
}

/* ---- DROP ---- */

/* The command that removes what the one given does not. */
static int hint_at_kind(const struct cat_object *obj, struct err *err)
{
    const char *is = ddl_kind_name(cat_relkind(obj->relation));
    char upper[24];
    snprintf(upper, sizeof upper, "%s", is);
    for (char *c = upper; *c; c++)
        *c = *c == ' ' ? *c : (char)(*c - 32);
    return err_hint(err, "Use DROP %s to remove a %s.", upper, is);
}

static int drop_index(struct ddl *d, const struct ast_range_var *rv,
                      const struct ast_drop_stmt *stmt, struct err *err)
{
    uint32_t at;
    const struct cat_object *table;
    bool missing_ok = stmt->missing_ok, cascade = stmt->behavior == AST_DROP_CASCADE;
    bool in_steps = stmt->concurrent;
    int rc = ddl_find_index(d, rv, in_steps ? KV_SHARE_UPDATE_EXCLUSIVE : KV_ACCESS_EXCLUSIVE,
                            &table, &at, err);
    if (rc)
        return rc;
    if (!table && missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK, "index \"%s\" does not exist, skipping", rv->name);
        return 0;
    }
    const struct cat_object *other =
        table ? NULL : catalog_view_relation(d->view, rv->schema, rv->name);
    if (other) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not an index", rv->name);
        return hint_at_kind(other, err);
    }
    if (!table)
        return err_set(err, ERR_UNDEFINED_OBJECT, "index \"%s\" does not exist", rv->name);
    const struct cat_index *x = &table->relation->indexes[at];
    if (x->constraint_oid) {
        err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                "cannot drop index %s because constraint %s on table %s requires it", x->name,
                x->name, table->name);
        return err_hint(err, "You can drop constraint %s on table %s instead.", x->name,
                        table->name);
    }
    const char *what = arena_printf(d->arena, "index %s", x->name);
    uint32_t index_oid = x->oid;
    rc = ddl_cut_pointing(d, table->oid, index_oid, what, what, cascade, err);
    if (rc)
        return rc;
    table = catalog_view_index_by_oid(d->view, index_oid, &at);
    if (bug_if(!table, err))
        return err->code;
    if (in_steps && !kv_is_temp(table->relation->storage))
        return ddl_index_drop_begin(d, table, at, err);
    return ddl_index_drop_now(d, table, at, err);
}

static struct ast_range_var *name_of(struct ddl *d, const struct ast_node *object)
{
    struct ast_range_var *rv = ast_new(d->arena, range_var);
    if (ast_is(range_var, object))
        return ast_to(range_var, object);
    const struct ast_list *names =
        ast_is(node_list, object) ? ast_to(node_list, object)->items : NULL;
    uint32_t n = ast_count(names);
    rv->name = n                        ? ast_string_at(names, n - 1)
               : ast_is(string, object) ? ast_to(string, object)->text
                                        : "";
    rv->schema = n > 1 ? ast_string_at(names, n - 2) : NULL;
    rv->node.start = object->start;
    rv->node.at = object->at;
    return rv;
}

/* *found 0: there is none, and that is right. */
static int find_relation(struct ddl *d, const struct ast_range_var *rv, char kind, bool missing_ok,
                         uint32_t *found, struct err *err)
{
    *found = 0;
    const struct cat_object *obj = catalog_view_relation(d->view, rv->schema, rv->name);
    const char *word = ddl_kind_name(kind);
    if (!obj && rv->schema && !catalog_view_namespace(d->view, rv->schema)) {
        if (!missing_ok)
            return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist",
                           rv->schema);
        session_notice(d->s, "NOTICE", ERR_OK, "schema \"%s\" does not exist, skipping",
                       rv->schema);
        return 0;
    }
    if (!obj && missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK, "%s \"%s\" does not exist, skipping", word,
                       rv->name);
        return 0;
    }
    if (!obj)
        return err_set(err, kind == 'f' ? ERR_UNDEFINED_OBJECT : ERR_UNDEFINED_TABLE,
                       "%s \"%s\" does not exist", word, rv->name);
    if (obj->relation->system || obj->namespace_oid == OID_PG_CATALOG)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "permission denied: \"%s\" is a system catalog", obj->name);
    if (cat_relkind(obj->relation) != kind) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a %s", rv->name, word);
        return hint_at_kind(obj, err);
    }
    *found = obj->oid;
    return ddl_need(d, obj, DDL_NEEDS_OWNER, err);
}

static int plan_relation(struct ddl *d, struct drop_plan *p, const struct ast_range_var *rv,
                         char kind, bool missing_ok, struct err *err)
{
    uint32_t oid = 0, locked;
    do {
        locked = oid;
        int rc = find_relation(d, rv, kind, missing_ok, &oid, err);
        if (!rc && oid && oid != locked)
            rc = ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err);
        if (rc || !oid)
            return rc;
    } while (oid != locked);
    ddl_oids_add(&p->drop, oid, d->arena);
    ddl_oids_add(&p->asked, oid, d->arena);
    return 0;
}

static int plan_schema(struct ddl *d, struct drop_plan *p, const char *name, bool missing_ok,
                       struct err *err)
{
    const struct cat_object *obj;
    if (catalog_view_namespace(d->view, name) &&
        !catalog_view_named(d->view, CLASS_NAMESPACE, 0, name))
        return err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                       "cannot drop schema %s because it is required by the database system", name);
    int rc = ddl_find_named(d, AST_OBJ_SCHEMA, name, KV_ACCESS_EXCLUSIVE, &obj, err);
    if (rc == ERR_INVALID_SCHEMA_NAME && missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK, "schema \"%s\" does not exist, skipping", name);
        return 0;
    }
    if (rc)
        return rc;
    ddl_oids_add(&p->drop, obj->oid, d->arena);
    ddl_oids_add(&p->asked, obj->oid, d->arena);
    return 0;
}

static int plan_object(struct ddl *d, struct drop_plan *p, const struct ast_drop_stmt *stmt,
                       const struct ast_node *name, struct err *err)
{
    const struct cat_object *obj;
    int rc = ddl_find_object(d, stmt->kind, name, KV_ACCESS_EXCLUSIVE, stmt->missing_ok, &obj, err);
    if (rc || !obj)
        return rc;
    ddl_oids_add(&p->drop, obj->oid, d->arena);
    ddl_oids_add(&p->asked, obj->oid, d->arena);
    return 0;
}

static int check_concurrent(struct ddl *d, const struct ast_drop_stmt *stmt, struct err *err)
{
    int rc = session_forbid_block(d->s, "DROP INDEX CONCURRENTLY", err);
    if (!rc && ast_count(stmt->objects) > 1)
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                     "DROP INDEX CONCURRENTLY does not support dropping multiple objects");
    if (!rc && stmt->behavior == AST_DROP_CASCADE)
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                     "DROP INDEX CONCURRENTLY does not support CASCADE");
    return rc;
}

static uint32_t needs_ownership(const struct ddl *d, const struct ast_range_var *name)
{
    return DDL_NEEDS_OWNER;
}

/* Locks the leading tables of DROP TABLE together. plan_relation reports what is wrong with a name.
 */
static int lock_listed_tables(struct ddl *d, const struct ast_drop_stmt *stmt, struct err *err)
{
    struct ast_list *names = NULL;
    for (uint32_t i = 0; i < ast_count(stmt->objects); i++) {
        struct ast_range_var *rv = name_of(d, stmt->objects->items[i]);
        if (!stmt->missing_ok || catalog_view_relation(d->view, rv->schema, rv->name))
            names = ast_list_add(d->arena, names, rv);
    }
    return ddl_batch_lock_named(d, names, KV_ACCESS_EXCLUSIVE, needs_ownership,
                                &(struct ddl_oids){0}, err);
}

int ddl_drop(struct ddl *d, const struct ast_drop_stmt *stmt, struct err *err)
{
    struct drop_plan p = {.cascade = stmt->behavior == AST_DROP_CASCADE};
    const char *kind = ast_object_kind_name(stmt->kind);
    int rc = stmt->concurrent ? check_concurrent(d, stmt, err) : 0;
    if (!rc && stmt->kind == AST_OBJ_TABLE)
        rc = lock_listed_tables(d, stmt, err);
    for (uint32_t i = 0; i < ast_count(stmt->objects) && !rc; i++) {
        const struct ast_range_var *rv = name_of(d, stmt->objects->items[i]);
        switch (stmt->kind) {
        case AST_OBJ_TABLE:
            rc = plan_relation(d, &p, rv, 'r', stmt->missing_ok, err);
            break;
        case AST_OBJ_VIEW:
            rc = plan_relation(d, &p, rv, 'v', stmt->missing_ok, err);
            break;
        case AST_OBJ_MATVIEW:
            rc = plan_relation(d, &p, rv, 'm', stmt->missing_ok, err);
            break;
        case AST_OBJ_FOREIGN_TABLE:
            rc = plan_relation(d, &p, rv, 'f', stmt->missing_ok, err);
            break;
        case AST_OBJ_SEQUENCE:
            rc = plan_relation(d, &p, rv, 'S', stmt->missing_ok, err);
            break;
        case AST_OBJ_INDEX:
            rc = drop_index(d, rv, stmt, err);
            break;
        case AST_OBJ_SCHEMA:
            rc = plan_schema(d, &p, rv->name, stmt->missing_ok, err);
            break;
        default:
            if (ddl_class_of_kind(stmt->kind))
                rc = plan_object(d, &p, stmt, stmt->objects->items[i], err);
            else if (stmt->missing_ok) /* there are none: dumps and ORMs clean up like this */
                session_notice(d->s, "NOTICE", ERR_OK, "object \"%s\" does not exist, skipping",
                               rv->name);
            else
                rc = session_unsupported(err, arena_printf(d->arena, "DROP %s", kind));
        }
    }
    if (!rc && p.drop.count)
        rc = finish_plan(d, &p, err);
    buf_done(&p.detail);
    return rc;
}

/* ---- TRUNCATE ---- */

static int truncate_one(struct ddl *d, const struct cat_object *table, struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    int rc = ddl_create_storages(d, copy, false, err);
    if (!rc)
        rc = ddl_drop_storages(d, table, err);
    return ddl_put_unless(rc, d, table, copy, err);
}

static int check_references(struct ddl *d, struct ddl_oids *tables, bool cascade, struct err *err)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        for (const struct cat_object *t = catalog_view_object(d->view, tables->items[i]); t;
             t = partition_parent(d->view, t))
            for (uint32_t k = 0; k < t->relation->n_referenced_by; k++) {
                const struct cat_object *child =
                    catalog_view_object(d->view, t->relation->referenced_by[k]);
                if (!child || ddl_oids_has(tables, child->oid))
                    continue;
                if (!cascade) {
                    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                            "cannot truncate a table referenced in a foreign key constraint");
                    err_detail(err, "Table \"%s\" references \"%s\".", child->name, t->name);
                    return err_hint(
                        err, "Truncate table \"%s\" at the same time, or use TRUNCATE ... CASCADE.",
                        child->name);
                }
                if (ddl_need(d, child, ACL_TRUNCATE, err))
                    return err->code;
                session_notice(d->s, "NOTICE", ERR_OK, "truncate cascades to table \"%s\"",
                               child->name);
                ddl_oids_add(tables, child->oid, d->arena);
            }
    }
    return 0;
}

static int restart_owned(struct ddl *d, uint32_t table_oid, struct err *err)
{
    uint64_t at = 0;
    const struct cat_object *seq;
    int rc = 0;
    while (!rc && (seq = catalog_view_next_user(d->view, table_oid, &at))) {
        const struct cat_sequence *q = seq->relation->sequence;
        if (!q || q->owner_table != table_oid)
            continue;
        rc = ddl_need(d, seq, DDL_NEEDS_OWNER, err);
        if (!rc)
            rc = ddl_lock_object(d, seq->oid, KV_ACCESS_EXCLUSIVE, err);
        seq = catalog_view_object(d->view, seq->oid);
        if (!rc && seq)
            rc = sequence_restart(d->task, d->s, seq, seq->relation->sequence->start, err);
        if (!rc && seq)
            rc = ddl_put(d, seq, cat_object_copy(seq), err);
    }
    return rc;
}

static int truncate_all(struct ddl *d, const struct ddl_oids *tables, bool restarts_identity,
                        struct err *err)
{
    enum kv_buffering outer = kv_buffer_changes(d->txn, KV_BUFFERS_CREATIONS);
    int rc = 0;
    for (uint32_t i = 0; i < tables->count && !rc; i++) {
        const struct cat_object *table = catalog_view_object(d->view, tables->items[i]);
        if (table)
            rc = d->s->above->check_unused(d->s, table, "TRUNCATE", err);
        if (table && !rc && !table->relation->is_foreign)
            rc = truncate_one(d, table, err);
        if (table && !rc && restarts_identity)
            rc = restart_owned(d, tables->items[i], err);
    }
    return ddl_batch_end_changes(d, outer, rc, err);
}

int ddl_truncate(struct ddl *d, const struct ast_truncate_stmt *stmt, struct err *err)
{
    struct ddl_oids tables = {0};
    if (ddl_batch_lock_named(d, stmt->relations, KV_ACCESS_EXCLUSIVE, ddl_needs_of,
                             &(struct ddl_oids){0}, err))
        return err->code;
    for (uint32_t i = 0; i < ast_count(stmt->relations); i++) {
        const struct cat_object *table;
        const struct ast_range_var *rv = ast_to(range_var, stmt->relations->items[i]);
        int rc =
            ddl_find_for(d, rv, "rf", KV_ACCESS_EXCLUSIVE, false, ddl_needs_of(d, rv), &table, err);
        if (rc)
            return rc;
        ddl_oids_add(&tables, table->oid, d->arena);
    }
    int rc;
    uint32_t n_locks;
    do { /* as finish_plan */
        n_locks = object_lock_count(d->s);
        rc = check_references(d, &tables, stmt->behavior == AST_DROP_CASCADE, err);
        if (!rc)
            rc = lock_all(d, &tables, err);
    } while (!rc && object_lock_count(d->s) != n_locks);
    for (uint32_t i = 0; i < tables.count && !rc; i++)
        rc = ddl_fire_truncate(d, tables.items[i], true, err);
    if (!rc)
        rc = truncate_all(d, &tables, stmt->restart_identity, err);
    if (!rc)
        rc = ddl_foreign_truncate(d, stmt, tables.items, tables.count, err);
    if (!rc)
        rc = ddl_capture_truncate(d, stmt, tables.items, tables.count, err);
    for (uint32_t i = 0; i < tables.count && !rc; i++)
        rc = ddl_fire_truncate(d, tables.items[i], false, err);
    return rc;
}
