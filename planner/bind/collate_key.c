/* collate_key.c: converts strings, and values that contain strings, to TYPE_COLLATED and back. */
#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/collate_int.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/database.h"
#include "types/func/func_oid.h"
#include "types/type/collator_nested.h"
#include "types/type/user_type.h"

const char *collate_letter_rules(const struct binder *b, uint32_t collation)
{
    if (collation == COLLATION_DEFAULT)
        return database_locale_of(b->view).rules.letters;
    if (collation_builtin_letters(b->view, collation))
        return collation_builtin_letters(b->view, collation);
    struct collation c;
    struct locale_rules rules;
    return collation_get(b->view, collation, &c) && locale_name_read_builtin(c.locale, &rules)
               ? rules.letters
               : NULL;
}

bool collate_orders_rows(uint32_t collation)
{
    return collation == COLLATION_DATABASE || collation == COLLATION_FIELDS;
}

struct expr *collate_make_call(struct binder *b, uint32_t func, uint32_t type, struct expr *arg,
                               uint32_t collation, uint32_t n_args)
{
    char icu_rules[COLLATOR_RULES_MAX];
    const char *rules = collation_is_icu(collation) ? NULL : collate_letter_rules(b, collation);
    struct expr *e = expr_new(b->arena, EXPR_FUNC, type, -1, n_args);
    collation_rules(b->view, collation, icu_rules);
    rules = rules ? collation_add_library(b->view, rules, b->arena) : icu_rules;
    struct datum value = datum_bytes(rules, (uint32_t)strlen(rules));
    e->func = func;
    e->args[0] = arg;
    e->args[1] = expr_const(b->arena, TYPE_TEXT, -1, &value);
    e->position = arg->position;
    e->derivation = COLLATE_NONE;
    if (collate_orders_rows(collation))
        collate_row_describe(b, &e, 1, collation);
    return e;
}

const struct expr *collate_peel(const struct expr *e, uint32_t *collation)
{
    bool is_key = e->op == EXPR_FUNC && e->func == FN_CAIRN_COLLATED && e->n_args == 2;
    *collation = is_key ? e->index : 0;
    return is_key && e->index ? e->args[0] : e;
}

struct expr *collate_bare(struct expr *text)
{
    while (text->op == EXPR_RELABEL && collator_takes(text->args[0]->type) &&
           (text->type == TYPE_BPCHAR) == (text->args[0]->type == TYPE_BPCHAR))
        text = text->args[0];
    return text;
}

int collate_wrap(struct binder *b, struct expr **e, uint32_t collation, struct err *err)
{
    bool is_nested = collate_orders_rows(collation) || type_is_folded_text((*e)->type)
                         ? collator_nested_takes((*e)->type)
                         : collator_nested_is_string_array((*e)->type);
    struct expr *text = is_nested ? *e : collate_bare(*e);
    if (!is_nested && !collator_takes(text->type)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "comparing values of type %s under collation \"%s\" is not supported",
                type_name(text->type, b->arena), collate_name_of(b, collation));
        return bind_expr_error(b, *e, err);
    }
    *e = collate_make_call(b, FN_CAIRN_COLLATED, TYPE_COLLATED, text, collation, 2);
    (*e)->index = collation;
    return 0;
}

bool collate_matters(const struct binder *b, uint32_t collation, bool equality_only)
{
    return equality_only ? collation_is_nondeterministic(b->view, collation)
                         : collation_is_icu(collation);
}

/* Returns whether an anonymous row may contain strings. */
static bool has_text_fields(struct binder *b, struct expr *e)
{
    const struct expr *row = bind_record_origin(b, e);
    while (row->op == EXPR_RELABEL)
        row = row->args[0];
    if (row->type != TYPE_RECORD)
        return collation_of_order(b->view, row->type, 0) == COLLATION_DATABASE;
    bool has_text = row->op != EXPR_ROW;
    for (uint32_t i = 0; row->op == EXPR_ROW && i < row->n_args; i++) {
        const struct expr *field = row->args[i];
        has_text |= collator_takes(field->type) || collator_nested_takes(field->type);
    }
    return has_text;
}

/* Returns true if two rows are known to differ in their fields' types. Their plain comparison
 * reports that, which a comparison of keys cannot. */
static bool are_dissimilar(struct binder *b, struct expr *first, struct expr *second)
{
    struct target *x = NULL, *y = NULL;
    if (!type_is_record(first->type) || !type_is_record(second->type))
        return false;
    uint32_t n = bind_record_fields(b, first, &x), other = bind_record_fields(b, second, &y);
    for (uint32_t i = 0; i < n && i < other; i++)
        if (x[i].expr->type != y[i].expr->type)
            return true;
    return n && other && n != other;
}

bool collate_fields_decide_equality(struct binder *b, struct expr *const *operands, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (collate_row_is_nondeterministic(b, operands[i]))
            return n != 2 || !are_dissimilar(b, operands[0], operands[1]);
    return false;
}

bool collate_fields_decide_order(struct binder *b, struct expr *const *operands, uint32_t n)
{
    /* The server's own statements rely on the order of stored keys. */
    bool keeps_order =
        b->view->is_trusted && !b->opt->validates_rows && !b->view_depth && !b->opt->variables;
    for (uint32_t i = 0; !keeps_order && i < n; i++)
        if (collate_row_has_order(b, operands[i]))
            return n != 2 || !are_dissimilar(b, operands[0], operands[1]);
    return collate_fields_decide_equality(b, operands, n);
}

uint32_t collate_equality_of(const struct binder *b, const struct expr *e)
{
    if (collate_row_is_nondeterministic(b, e))
        return COLLATION_FIELDS;
    return !type_is_folded_text(e->type) && collate_matters(b, e->collation, true) ? e->collation
                                                                                   : 0;
}

uint32_t collate_order_of_operands(struct binder *b, struct expr *const *operands, uint32_t n,
                                   uint32_t collation)
{
    if (collate_fields_decide_order(b, operands, n) && !database_locale_of(b->view).rules.order)
        return COLLATION_FIELDS;
    if (!b->has_locale || !n || (n == 2 && are_dissimilar(b, operands[0], operands[1])))
        return collation;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t type = operands[i]->type;
        if (collation_of_order(b->view, type, collation ? collation : collate_of_type(type)) !=
                COLLATION_DATABASE ||
            (type == TYPE_RECORD && !has_text_fields(b, operands[i])))
            return collation;
    }
    return COLLATION_DATABASE;
}

uint32_t collate_order_of(struct binder *b, struct expr *e)
{
    return collate_order_of_operands(b, &e, 1, e->collation);
}

int collate_key(struct binder *b, struct expr **e, bool equality_only, struct err *err)
{
    if (collate_expr(b, *e, err) || collate_check_key(b, *e, err))
        return err->code;
    uint32_t collation = equality_only ? collate_equality_of(b, *e) : collate_order_of(b, *e);
    if (!collate_matters(b, collation, equality_only))
        return 0;
    return collate_wrap(b, e, collation, err);
}

struct expr *collate_text_of(struct binder *b, struct expr *value, const struct expr *like)
{
    struct expr *e = expr_call(b->arena, FN_CAIRN_COLLATED_TEXT, TYPE_TEXT, &value, 1);
    e->derivation = COLLATE_NONE;
    if (collation_is_nondeterministic(b->view, like->collation))
        e->collation = like->collation; /* The planner reads it, also below a relabeling. */
    if (collator_nested_takes(like->type)) {
        e->type = like->type;
        e->typmod = like->typmod;
    } else if (like->type != TYPE_TEXT || like->typmod != -1) {
        struct expr *text = e;
        e = expr_new(b->arena, EXPR_RELABEL, like->type, like->typmod, 1);
        e->args[0] = text;
    }
    e->position = like->position;
    collate_set_state(e, (struct collate_state){like->collation, like->derivation});
    return e;
}

struct expr *collate_original(struct binder *b, struct expr *value, const struct expr *like)
{
    if (value->op == EXPR_FUNC && value->func == FN_CAIRN_COLLATED)
        return value->args[0];
    if (value->op != EXPR_CONST || value->value.null)
        return collator_is_string(like->type) ? collate_text_of(b, value, like) : NULL;
    struct datum original = value->value;
    original.u.bytes = collated_text(&value->value.u.bytes);
    bool is_text = like->type == TYPE_VARCHAR || like->type == TYPE_NAME;
    return expr_const(b->arena, is_text ? TYPE_TEXT : like->type, -1, &original);
}

int collate_wrap_args(struct binder *b, struct expr *e, uint32_t collation, struct err *err)
{
    for (uint32_t i = 0; i < e->n_args; i++)
        if (collate_wrap(b, &e->args[i], collation, err))
            return err->code;
    collate_row_describe(b, e->args, e->n_args, collation);
    return 0;
}

int collate_wrap_with_items(struct binder *b, struct expr *e, uint32_t collation, struct err *err)
{
    e->args[1] = collate_make_call(b, FN_CAIRN_COLLATED_ITEMS, TYPE_COLLATED_ARRAY, e->args[1],
                                   collation, 2);
    if (collate_wrap(b, e->args, collation, err))
        return err->code;
    collate_row_describe(b, e->args, 2, collation);
    return 0;
}

int collate_pick(struct binder *b, struct expr *e, uint32_t collation, struct err *err)
{
    struct expr *inner = expr_clone(b->arena, e);
    inner->type = TYPE_COLLATED;
    inner->typmod = -1;
    collate_set_state(inner, (struct collate_state){0});
    if (e->agg ? collate_wrap(b, inner->args, collation, err)
               : collate_wrap_args(b, inner, collation, err))
        return err->code;
    /* The keys of these types lack the original value, so an index must not supply them. */
    for (uint32_t i = 0; i < (e->agg ? 1 : e->n_args); i++)
        if ((e->type == TYPE_BPCHAR && collation == COLLATION_DATABASE) || !collator_takes(e->type))
            inner->args[i]->index = 0;
    *e = *collate_text_of(b, inner, e);
    return 0;
}
