/* dependency.c: extracts the dependencies of a catalog object. */
#include "planner/catalog/dependency.h"

#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/column_oid.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/rule_policy.h"
#include "planner/catalog/stored_tree.h"
#include "types/stored/stored_text.h"
#include "types/type/extension.h"

/* ---- stored texts ---- */

struct text_walk {
    cat_text_visitor *visit;
    void *ctx;
};

static void list_expression(const struct text_walk *w, enum cat_part part, uint32_t number,
                            const char *const *text)
{
    if (*text)
        w->visit(w->ctx, &(struct cat_text){part, number, *text, false, text});
}

static void list_query(const struct text_walk *w, const char *const *text)
{
    if (*text)
        w->visit(w->ctx, &(struct cat_text){CAT_WHOLE, 0, *text, true, text});
}

static void list_checks(const struct text_walk *w, const struct cat_constraint *all, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        list_expression(w, CAT_CONSTRAINT, all[i].oid, &all[i].check_expr);
}

static void list_relation(const struct text_walk *w, const struct cat_relation *r)
{
    list_query(w, &r->view_query);
    for (uint32_t i = 1; i < r->partition_key.n; i++) /* The first item is the strategy. */
        list_expression(w, CAT_WHOLE, 0, &r->partition_key.items[i]);
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (c->dropped)
            continue;
        list_expression(w, CAT_COLUMN, (uint32_t)c->attnum, &c->generated_expr);
        list_expression(w, CAT_DEFAULT, (uint32_t)c->attnum, &c->default_expr);
    }
    list_checks(w, r->constraints, r->n_constraints);
    for (const struct cat_index *x = r->indexes; x && x < r->indexes + r->n_indexes; x++) {
        enum cat_part part = x->constraint_oid ? CAT_CONSTRAINT : CAT_INDEX;
        uint32_t number = x->constraint_oid ? x->constraint_oid : x->oid;
        for (uint32_t k = 0; k < x->n_keys; k++)
            list_expression(w, part, number, &x->keys[k].expr);
        list_expression(w, part, number, &x->predicate);
    }
}

void cat_texts_visit(const struct cat_object *obj, cat_text_visitor *visit, void *ctx)
{
    struct text_walk w = {visit, ctx};
    if (obj->relation)
        list_relation(&w, obj->relation);
    if (obj->type) {
        list_expression(&w, CAT_WHOLE, 0, &obj->type->base.default_expr);
        list_checks(&w, obj->type->constraints, obj->type->n_constraints);
    }
    bool has_expressions =
        obj->class_oid == CLASS_COLUMN_GROUP || obj->class_oid == CLASS_PUBLICATION_TABLE;
    for (uint32_t i = 0; has_expressions && i < obj->n_settings; i++)
        if (strncmp(obj->settings[i].name, "expression", strlen("expression")) == 0)
            list_expression(&w, CAT_WHOLE, 0, &obj->settings[i].value);
    if (obj->trigger)
        list_expression(&w, CAT_WHOLE, 0, &obj->trigger->when);
    if (obj->policy) {
        list_query(&w, &obj->policy->using_query);
        list_query(&w, &obj->policy->check_query);
    }
    if (obj->rule)
        list_expression(&w, CAT_WHOLE, 0, &obj->rule->condition);
    for (uint32_t i = 0; obj->rule && i < obj->rule->actions.n; i++)
        list_query(&w, &obj->rule->actions.items[i]);
    for (uint32_t i = 0; obj->function && i < obj->function->n_params; i++)
        list_expression(&w, CAT_WHOLE, 0, &obj->function->params[i].default_expr);
    if (obj->function && stored_tree_body_casts(obj->function))
        list_query(&w, &obj->function->source);
}

/* ---- dependencies ---- */

struct walk {
    uint32_t self;
    cat_use_visitor *visit;
    void *ctx;
    bool is_constant;
};

static void visit_oid(const struct walk *w, enum cat_part part, uint32_t number, uint32_t named)
{
    struct cat_use use = {part, number, user_type_object(named), named, w->is_constant};
    if (extension_has(named))
        use.oid = extension_number_of(named);
    if ((use.oid >= CATALOG_OID_FIRST || extension_has(named)) && use.oid != w->self)
        w->visit(w->ctx, &use);
}

static void visit_collation(const struct walk *w, enum cat_part part, uint32_t number, uint32_t oid)
{
    if (collation_is_stored(oid))
        visit_oid(w, part, number, oid);
}

static void visit_text(void *walk, const struct cat_text *text)
{
    struct walk w = *(const struct walk *)walk;
    for (struct stored_ref ref = stored_text_refs(text->text); stored_text_next(&ref);) {
        w.is_constant = ref.kind == STORED_CONSTANT ||
                        (ref.kind == STORED_RELATION_CONSTANT && text->part != CAT_DEFAULT);
        if (w.is_constant || ref.kind == STORED_OBJECT || ref.kind == STORED_CONSTRAINT)
            visit_oid(&w, text->part, text->number, ref.oid);
    }
}

static bool is_in_partition_key(const struct cat_relation *r, int32_t attnum)
{
    for (uint32_t i = 1; i < r->partition_key.n; i++)
        for (struct stored_ref ref = stored_text_refs(r->partition_key.items[i]);
             stored_text_next(&ref);)
            if (ref.kind == STORED_COLUMN && ref.attnum == attnum)
                return true;
    return false;
}

static void visit_column(const struct walk *w, const struct cat_relation *r,
                         const struct cat_column *c)
{
    bool is_essential = r->view_query || is_in_partition_key(r, c->attnum);
    enum cat_part part = is_essential ? CAT_WHOLE : CAT_COLUMN;
    uint32_t number = is_essential ? 0 : (uint32_t)c->attnum;
    visit_oid(w, part, number, cat_column_declared(c));
    visit_collation(w, part, number, c->collation);
}

static void visit_relation(const struct walk *w, const struct cat_relation *r)
{
    for (uint32_t i = 0; i < r->n_depends; i++)
        visit_oid(w, CAT_WHOLE, 0, r->depends[i]);
    for (uint32_t i = 0; i < r->n_parents; i++)
        visit_oid(w, CAT_WHOLE, 0, r->parents[i]);
    visit_oid(w, CAT_WHOLE, 0, r->of_type);
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped)
            visit_column(w, r, &r->columns[i]);
    for (const struct cat_index *x = r->indexes; x && x < r->indexes + r->n_indexes; x++) {
        enum cat_part part = x->constraint_oid ? CAT_CONSTRAINT : CAT_INDEX;
        uint32_t number = x->constraint_oid ? x->constraint_oid : x->oid;
        for (uint32_t k = 0; k < x->n_keys; k++) {
            visit_collation(w, part, number, x->keys[k].collation);
            visit_oid(w, part, number, index_extension(x, k));
        }
    }
}

static void visit_type(const struct walk *w, const struct cat_type *t)
{
    visit_oid(w, CAT_WHOLE, 0, cat_column_declared(&t->base));
    visit_collation(w, CAT_WHOLE, 0, t->base.collation);
}

void cat_uses_visit(const struct cat_object *obj, cat_use_visitor *visit, void *ctx)
{
    struct walk w = {obj->oid, visit, ctx};
    for (uint32_t i = 0; i < obj->n_uses; i++)
        visit_oid(&w, CAT_WHOLE, 0, obj->uses[i]);
    if (obj->relation)
        visit_relation(&w, obj->relation);
    if (obj->type)
        visit_type(&w, obj->type);
    cat_texts_visit(obj, visit_text, &w);
}

struct use_list {
    struct arena *arena;
    uint32_t n, capacity;
    struct cat_use *uses;
};

static void add_once(void *ctx, const struct cat_use *use)
{
    struct use_list *l = ctx;
    for (uint32_t i = 0; i < l->n; i++)
        if (l->uses[i].oid == use->oid && l->uses[i].part == use->part &&
            l->uses[i].number == use->number) {
            l->uses[i].is_constant &= use->is_constant;
            return;
        }
    if (l->n == l->capacity) {
        l->capacity = l->capacity ? l->capacity * 2 : 8;
        struct cat_use *grown = arena_array(l->arena, struct cat_use, l->capacity);
        if (l->n)
            memcpy(grown, l->uses, l->n * sizeof *grown);
        l->uses = grown;
    }
    l->uses[l->n++] = *use;
}

uint32_t cat_uses_list(const struct cat_object *obj, struct arena *arena, struct cat_use **out)
{
    struct use_list l = {.arena = arena};
    cat_uses_visit(obj, add_once, &l);
    *out = l.uses;
    return l.n;
}

void cat_uses_add(struct cat_object *obj, uint32_t oid)
{
    if (oid < CATALOG_OID_FIRST && !extension_has(oid))
        return;
    for (uint32_t i = 0; i < obj->n_uses; i++)
        if (obj->uses[i] == oid)
            return;
    uint32_t *uses = arena_array(obj->arena, uint32_t, obj->n_uses + 1);
    if (obj->n_uses)
        memcpy(uses, obj->uses, obj->n_uses * sizeof *uses);
    uses[obj->n_uses++] = oid;
    obj->uses = uses;
}

static void add_named(void *obj, const struct cat_use *use)
{
    if (!use->is_constant)
        cat_uses_add(obj, use->named);
}

void cat_uses_add_text(struct cat_object *obj, const char *bound)
{
    visit_text(&(struct walk){obj->oid, add_named, obj}, &(struct cat_text){.text = bound});
}

/* Defaults have no OID of their own: one is made of table and column, far above allocated ones. */
uint32_t cat_default_oid(const struct cat_object *obj, const struct cat_column *c)
{
    return UINT32_C(0x80000000) |
           ((obj->oid * COLUMN_OID_STRIDE + (uint32_t)c->attnum) & UINT32_C(0x7fffffff));
}
