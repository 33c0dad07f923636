/* restore_uses.c: follows the references of restored objects. */
#include "server/backup/restore/restore_uses.h"

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/routine.h"
#include "server/backup/restore/restore_match.h"
#include "server/schema/common/ddl_class.h"

enum need { NEED_EXISTING, NEED_DEFINITION, NEED_ROWS };

/* ---- existing objects ---- */

static bool has_check(const struct cat_type *domain, const char *check)
{
    for (uint32_t i = 0; i < domain->n_constraints; i++)
        if (domain->constraints[i].validated &&
            strcmp(domain->constraints[i].check_expr, check) == 0)
            return true;
    return false;
}

static bool may_reject_values(const struct restore_plan *p, const struct cat_object *here,
                              const struct cat_object *saved)
{
    const struct cat_type *t = here->type;
    const struct cat_relation *r = saved->relation;
    for (uint32_t i = 0; t && i < t->n_constraints; i++)
        if (t->constraints[i].validated && (here != restore_match_original(p, saved) ||
                                            !has_check(saved->type, t->constraints[i].check_expr)))
            return true;
    for (uint32_t i = 0; r && r->kind != 'c' && i < r->n_columns; i++) {
        const struct cat_column *c = cat_column_at(here->relation, r->columns[i].attnum);
        if (c && (c->domain_oid != r->columns[i].domain_oid || c->typmod != r->columns[i].typmod))
            return true;
    }
    return t && t->base.not_null && !saved->type->base.not_null;
}

/* GROUP BY and ON CONFLICT refer to constraints. */
static void use_constraints(struct restore_plan *p, const struct cat_relation *here,
                            const struct cat_relation *saved)
{
    for (uint32_t i = 0; i < saved->n_constraints; i++) {
        for (uint32_t k = 0; k < here->n_constraints; k++) {
            const struct cat_constraint *old = &saved->constraints[i], *c = &here->constraints[k];
            if (c->kind == old->kind &&
                (c->kind == CONTYPE_PRIMARY || strcmp(c->name, old->name) == 0))
                cat_numbers_put(&p->numbers, old->oid, c->oid);
        }
    }
}

static void use_existing(struct restore_plan *p, const struct cat_object *here,
                         const struct cat_object *saved)
{
    if (intmap_put(&p->bound, saved->oid, (void *)here))
        return;
    restore_plan_use(p, saved->oid, here->oid);
    struct cat_shape *shape = restore_match_shape(p, here, saved);
    if (shape)
        intmap_put(&p->shapes, cat_object_type(saved), shape);
    if (may_reject_values(p, here, saved))
        intmap_put(&p->stricter, saved->oid, (void *)here);
    if (saved->relation)
        use_constraints(p, here->relation, saved->relation);
    if (saved->relation && saved->relation->sequence && here != restore_match_original(p, saved))
        restore_plan_note(p,
                          "kept: the value of %s, which is not the saved sequence; advance it with "
                          "setval() if it is behind the restored rows",
                          ddl_describe(p->d, here));
    if (restore_match_is_renamed(p, here, saved))
        restore_plan_note(p, "renamed: references to \"%s\" go to %s", saved->name,
                          ddl_describe(p->d, here));
}

/* Records what stored rows owe to an object. `here` is NULL if the object is restored. */
static void note_required(struct restore_plan *p, const struct cat_object *here,
                          const struct cat_object *saved)
{
    const struct cat_shape *shape = intmap_get(&p->shapes, cat_object_type(saved));
    bool is_replaced = !here || here->oid != saved->oid;
    struct buf facts = {0};
    buf_put_le32(&facts, here ? here->oid : 0);
    for (uint32_t i = 0; shape && shape->labels && i < shape->labels->n; i++)
        buf_put_le64(&facts, (uint64_t)shape->places[i]);
    for (uint32_t i = 0; shape && i < shape->field_count; i++)
        buf_printf(&facts, "%s %u %d,", shape->fields[i].name, shape->fields[i].type,
                   shape->fields[i].source);
    if (here && here->function) {
        buf_put_text(&facts, here->function->source);
        p->has_other_code |= strcmp(here->function->source, saved->function->source) != 0;
    }
    restore_plan_add_fingerprint(p, facts.data, facts.len);
    buf_done(&facts);
    p->has_other_code |= here && is_replaced && !cat_object_type(saved);
    p->converts |= is_replaced || shape;
}

/* ---- the search ---- */

struct search {
    struct restore_plan *p;
    enum need need;
    struct intmap reached; /* The saved objects outside the plan. It is also the work queue. */
    const char *missing;
};

static void reach_extension(struct search *s, const struct extension *extension)
{
    const struct cat_object *obj = catalog_extension(s->p->d->view, extension->number);
    if (obj) {
        buf_put_le32(&s->p->used_oids, obj->oid);
        return;
    }
    for (size_t at = 0; (obj = restore_plan_next(&s->p->objects, &at));)
        if (cat_extension_number(obj) == extension->number)
            return;
    s->missing = extension->name;
}

static void reach(struct search *s, uint32_t oid)
{
    const struct cat_object *saved = restore_plan_saved(s->p, user_type_object(oid));
    if (extension_of(oid))
        reach_extension(s, extension_of(oid));
    else if (saved && saved->db_oid && !restore_plan_has(s->p, saved->oid))
        intmap_put(&s->reached, saved->oid, (void *)saved);
}

/* The OID in a constant need not exist. */
static void reach_use(void *search, const struct cat_use *use)
{
    struct search *s = search;
    if (!use->is_constant || s->need == NEED_EXISTING || restore_match_compatible(s->p, use->oid))
        reach(s, use->oid);
}

static void reach_column(struct search *s, const struct cat_column *c)
{
    if (c->dropped)
        return;
    reach(s, c->type_oid);
    if (restore_match_compatible(s->p, user_type_object(c->domain_oid)))
        reach(s, c->domain_oid);
}

static bool may_add(struct search *s, const struct cat_object *saved)
{
    if (s->need == NEED_EXISTING || restore_plan_is_table(saved))
        return false;
    if (saved->foreign) /* A server would lack its user mappings. */
        return false;
    /* An operator cannot get another name. */
    if (saved->function && saved->function->kind == 'o' && restore_match_find(s->p, saved->oid))
        return false;
    if (restore_match_is_member(s->p, saved))
        return true;
    return saved->class_oid != CLASS_EXTENSION && !intmap_get(&s->p->extensions, saved->oid) &&
           (!saved->relation || saved->relation->kind == 'c');
}

static void visit(struct search *s, const struct cat_object *saved)
{
    const struct cat_object *here = restore_match_compatible(s->p, saved->oid);
    if (saved->type && type_is_user_range(saved->oid))
        reach(s, saved->type->kind == 'm' ? saved->parent_oid : saved->oid | USER_TYPE_MULTIRANGE);
    if (!here) {
        if (may_add(s, saved))
            cat_uses_visit(saved, reach_use, s);
        else
            s->missing = saved->name;
        return;
    }
    if (saved->type)
        reach_column(s, &saved->type->base);
    for (uint32_t i = 0; saved->relation && i < saved->relation->n_columns; i++)
        reach_column(s, &saved->relation->columns[i]);
}

static struct search begin_search(struct restore_plan *p, enum need need)
{
    struct search s = {.p = p, .need = need};
    intmap_init(&s.reached);
    return s;
}

static const char *end_search(struct search *s)
{
    const struct cat_object *saved;
    for (size_t at = 0; !s->missing && (saved = restore_plan_next(&s->reached, &at));
         task_tick(s->p->d->task, 10))
        visit(s, saved);
    for (size_t at = 0; !s->missing && (saved = restore_plan_next(&s->reached, &at));) {
        const struct cat_object *here = restore_match_compatible(s->p, saved->oid);
        if (here)
            use_existing(s->p, here, saved);
        else
            restore_plan_add(s->p, saved);
        if (s->need == NEED_ROWS)
            note_required(s->p, here, saved);
    }
    intmap_done(&s->reached);
    return s->missing;
}

const char *restore_uses_bind_text(struct restore_plan *p, const char *text)
{
    struct search s = begin_search(p, NEED_EXISTING);
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);)
        reach(&s, ref.oid);
    return end_search(&s);
}

const char *restore_uses_bind_object(struct restore_plan *p, const struct cat_object *obj)
{
    struct search s = begin_search(p, NEED_EXISTING);
    if (obj->trigger)
        reach(&s, obj->trigger->function);
    cat_uses_visit(obj, reach_use, &s);
    return end_search(&s);
}

const char *restore_uses_provide(struct restore_plan *p, uint32_t saved_oid)
{
    struct search s = begin_search(p, NEED_DEFINITION);
    reach(&s, saved_oid);
    return end_search(&s);
}

const char *restore_uses_require(struct restore_plan *p, const struct cat_object *table)
{
    struct search s = begin_search(p, NEED_ROWS);
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        if (!r->columns[i].is_virtual)
            r->columns[i].default_expr = r->columns[i].generated_expr = NULL;
        r->columns[i].domain_oid = 0;
    }
    for (uint32_t i = 0; i < r->n_indexes; i++)
        for (uint32_t k = 0; k < r->indexes[i].n_keys; k++)
            reach(&s, r->indexes[i].keys[k].type_oid);
    r->n_constraints = r->n_depends = r->n_parents = r->of_type = 0;
    r->view_query = NULL;
    cat_uses_visit(copy, reach_use, &s);
    cat_object_unref(copy);
    return end_search(&s);
}
