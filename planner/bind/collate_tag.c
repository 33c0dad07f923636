/* collate_tag.c: tags the arguments of functions that read a collation (type/collator_tag.h). */

#include "planner/bind/collate.h"
#include "planner/catalog/database.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"
#include "types/type/array.h"
#include "types/type/collator_tag.h"
#include "types/type/module/range.h"

static void add_tag(struct binder *b, struct expr **arg, const char *rules)
{
    if (!rules)
        return;
    struct buf bytes = {0};
    collator_tag_put(&bytes, rules);
    struct datum value = datum_bytes(bytes.data, (uint32_t)bytes.len);
    struct expr *tag = expr_const(b->arena, TYPE_TEXT, -1, &value), *text = *arg;
    buf_done(&bytes);
    *arg = array_element_type(text->type)
               ? expr_call(b->arena, FN_CAIRN_COLLATED_ITEMS, text->type,
                           (struct expr *[]){text, tag}, 2)
               : expr_call(b->arena, FN_TEXTCAT, text->type, (struct expr *[]){tag, text}, 2);
    (*arg)->position = text->position;
    (*arg)->collation = text->collation;
    (*arg)->derivation = text->derivation ? text->derivation : COLLATE_NONE;
}

static const char *choose_regex_rules(const struct binder *b, uint32_t collation)
{
    if (collation_is_icu(collation))
        return "dund";
    if (!b->has_locale)
        return collation_builtin_letters(b->view, collation);
    const char *rules = collate_letter_rules(b, collation);
    /* A libc locale that borrows ICU's case mapping keeps its own classes. */
    return rules && rules[0] == 'l' && !database_locale_of(b->view).icu_locale ? NULL : rules;
}

const char *collate_regex_rules(const struct binder *b, uint32_t collation)
{
    return collation_add_library(b->view, choose_regex_rules(b, collation), b->arena);
}

/* Returns the rules by which strpos or translate of citext maps case, or NULL for the usual
 * ones. */
static const char *choose_citext_rules(const struct binder *b, const struct func_info *f,
                                       uint32_t collation)
{
    bool maps_case = f->oid == FN_STRPOS_CITEXT_CITEXT || f->oid == FN_TRANSLATE_CITEXT_CITEXT_TEXT;
    if (!maps_case)
        return NULL;
    if (!collation_is_icu(collation))
        return collation_add_library(b->view, collate_letter_rules(b, collation), b->arena);

    char rules[COLLATOR_RULES_MAX];
    collation_rules(b->view, collation, rules);
    return arena_strdup(b->arena, rules);
}

void collate_tag_arguments(struct binder *b, struct expr *e, const struct func_info *f,
                           uint32_t collation)
{
    if (b->has_locale && (f->traits & TRAIT_PARSES_FIRST))
        add_tag(b, &e->args[0], database_locale_of(b->view).search);
    if (b->has_locale && (f->traits & TRAIT_PARSES_SECOND))
        add_tag(b, &e->args[1], database_locale_of(b->view).search);

    if (f->n_args < 2 || e->n_args < 2)
        return;
    if (f->traits & TRAIT_TAKES_REGEX)
        add_tag(b, &e->args[1], collate_regex_rules(b, collation));
    add_tag(b, &e->args[1], choose_citext_rules(b, f, collation));
    if (f->args[1] == TYPE_JSONPATH)
        add_tag(b, &e->args[1], collate_regex_rules(b, COLLATION_DEFAULT));

    /* The constructors of all user-defined ranges are those of int4range. */
    bool builds_range = f->oid == FN_INT4RANGE_INT4_INT4 || f->oid == FN_INT4RANGE_INT4_INT4_TEXT;
    for (int i = 0; i < 2 && builds_range && range_has_strings(e->type); i++)
        add_tag(b, &e->args[i], collation_range_rules(b->view, e->type));
}
