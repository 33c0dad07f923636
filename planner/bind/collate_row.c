/* collate_row.c: finds the collations of the fields of rows that are compared. */
#include "planner/bind/collate_int.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_type.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"
#include "types/type/array.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

enum { DESCRIPTION_BYTES_MAX = 65536 };

uint32_t collate_of_field(const struct binder *b, uint32_t type, uint32_t index)
{
    const struct cat_object *row = catalog_view_object(b->view, user_type_object(type));
    for (uint32_t i = 0, at = 0; row && row->relation && i < row->relation->n_columns; i++)
        if (!row->relation->columns[i].dropped && at++ == index)
            return row->relation->columns[i].collation;
    return 0;
}

bool collate_field_differs(const struct binder *b, const struct expr *row, uint32_t index)
{
    const struct expr *value = row->args[index];
    uint32_t of_type = collate_of_type(value->type);
    if (!of_type || !type_is_named_row(row->type))
        return false;

    const struct rel *rel = value->op == EXPR_COLUMN ? bind_rel(b, value->rel) : NULL;
    if (rel && rel->object && cat_object_type(rel->object) == row->type)
        return false;

    /* A conversion that the row has added has no collation yet. */
    while (!value->derivation && value->n_args == 1)
        value = value->args[0];
    uint32_t declared = collate_of_field(b, row->type, index);
    return (declared ? declared : of_type) !=
           (value->collation ? value->collation : COLLATION_DEFAULT);
}

void collate_field_like(struct binder *b, struct expr *field, const struct expr *value)
{
    if (value->derivation <= COLLATE_NONE || !value->collation)
        return;
    collate_declare(b, field, value->collation);
    collate_keep_strength(field, (struct collate_state){value->collation, value->derivation});
}

static bool is_anonymous(uint32_t type)
{
    return type == TYPE_RECORD || type == TYPE_RECORD_ARRAY || type == TYPE_COLLATED;
}

/* Returns an expression that supplies the anonymous rows of `e`, or NULL. */
static struct expr *find_source(const struct binder *b, const struct expr *e)
{
    if (e->op == EXPR_OUTER)
        return e->extra;
    if (e->op == EXPR_SUBQUERY)
        return ((const struct sub_link *)e->extra)->query->targets[0].expr;
    const struct rel *rel = e->op == EXPR_COLUMN && e->rel < b->n_rels ? b->rels[e->rel] : NULL;
    if (rel && (rel->kind == REL_SUBQUERY || rel->kind == REL_CTE)) {
        const struct query *q = rel->kind == REL_CTE ? rel->cte->query : rel->query;
        while (q && q->n_arms)
            q = q->arms[0];
        return q && e->index < q->n_targets ? q->targets[e->index].expr : NULL;
    }
    if (e->op == EXPR_FUNC && (e->func == FN_CAIRN_COLLATED || e->func == FN_CAIRN_COLLATED_TEXT))
        return e->args[0];
    if (e->op == EXPR_FIELD || e->op == EXPR_LET || e->op == EXPR_FUNC)
        return NULL;
    for (uint32_t i = 0; i < e->n_args; i++)
        if (is_anonymous(e->args[i]->type) || type_is_named_row(e->args[i]->type))
            return e->args[i];
    return NULL;
}

static bool put_field(const struct binder *b, const struct expr *e, int depth, struct buf *out)
{
    if (!is_anonymous(e->type) || depth > RECORD_DEPTH_MAX || out->len > DESCRIPTION_BYTES_MAX)
        return collation_put_field(b->view, e->type, e->collation, out);
    if (e->op != EXPR_ROW) {
        const struct expr *source = find_source(b, e);
        return source ? put_field(b, source, depth + 1, out)
                      : collation_put_field(b->view, e->type, 0, out);
    }
    bool differs = false;
    buf_put_u8(out, '(');
    for (uint32_t i = 0; i < e->n_args - (e->sub != 0); i++)
        differs |= put_field(b, e->args[i], depth + 1, out);
    buf_put_u8(out, ')');
    return differs;
}

static enum collation_reach find_reach(const struct binder *b, const struct expr *e, int depth,
                                       int *budget)
{
    if (!e || depth > RECORD_DEPTH_MAX || --*budget < 0)
        return REACH_NONE;
    if (collator_takes(e->type) || collator_takes(array_element_type(e->type)))
        return collation_reach_of(b->view, e->collation);
    if (!is_anonymous(e->type))
        return collation_reach_of_fields(b->view, e->type);
    if (e->op != EXPR_ROW)
        return find_reach(b, find_source(b, e), depth + 1, budget);
    enum collation_reach all = REACH_NONE;
    for (uint32_t i = 0; i < e->n_args - (e->sub != 0); i++)
        all |= find_reach(b, e->args[i], depth + 1, budget);
    return all;
}

bool collate_is_table_text(const struct binder *b)
{
    return b->bound_table || b->infers_index || (b->opt->validates_rows && !b->opt->variables);
}

bool collate_row_is_nondeterministic(const struct binder *b, const struct expr *e)
{
    int budget = DESCRIPTION_BYTES_MAX;
    if (!type_is_record(e->type) && !type_is_record(array_element_type(e->type)))
        return false;
    enum collation_reach reach = find_reach(b, e, 0, &budget);
    return reach == REACH_ALL || (reach && !collate_is_table_text(b) && !b->opt->variables);
}

bool collate_row_has_order(const struct binder *b, const struct expr *e)
{
    bool is_row = type_is_record(e->type) || type_is_record(array_element_type(e->type));
    if (!is_row)
        return false;

    struct buf fields = {0};
    bool has_rules = put_field(b, e, 0, &fields) && memchr(fields.data, ':', fields.len);
    buf_done(&fields);
    return has_rules && (is_anonymous(e->type) || catalog_type_is_ordered(b->view, e->type));
}

struct search {
    const struct catalog_view *view;
    bool is_found;
};

static bool find_older_search(const struct expr *e, void *search, bool *stop)
{
    struct search *s = search;
    const struct func_info *func = e->op == EXPR_FUNC && e->n_args > 1 ? func_info(e->func) : NULL;
    if (func && e->args[0]->type == TYPE_COLLATED_ARRAY && func->collation_use != USE_SORTS_ITEMS)
        s->is_found = *stop = collation_reach_of(s->view, e->args[0]->index) == REACH_QUERIES;
    return true;
}

int collate_check_searches(const struct binder *b, const struct expr *e, struct err *err)
{
    struct search s = {b->view};
    if (b->view->pg_version >= PG_18)
        expr_walk(e, find_older_search, &s);
    if (!s.is_found)
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "a search of an array under this nondeterministic collation is not supported in the "
            "definition of a table or an index");
    return err_hint(err, "The collation is older than cluster version 14. Use a copy of it.");
}

void collate_row_describe(struct binder *b, struct expr *const *keys, uint32_t n,
                          uint32_t collation)
{
    struct buf rules = {0};
    bool differs = false;
    for (uint32_t i = 0; !differs && i < n; i++) {
        const struct expr *value = keys[i]->args[0];
        buf_reset(&rules);
        differs =
            (type_is_record(value->type) || type_is_record(array_element_type(value->type))) &&
            put_field(b, value, 0, &rules);
    }
    if (differs) {
        char locale[COLLATOR_RULES_MAX];
        collation_rules(b->view, collation, locale);
        buf_put_text(&rules, locale);
        struct datum value = datum_bytes(rules.data, (uint32_t)rules.len);
        for (uint32_t i = 0; i < n; i++)
            keys[i]->args[1] = expr_const(b->arena, TYPE_TEXT, -1, &value);
    }
    buf_done(&rules);
}
