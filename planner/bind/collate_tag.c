/* collate_tag.c: tags the arguments of functions that read a collation (type/collator_tag.h). */
#include <string.h>

#include "planner/bind/collate.h"
#include "planner/catalog/database.h"
#include "types/func/func_oid.h"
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

/* In a database without a locale, released versions ignored the collation, and indexes may hold
 * their results. */
static const char *choose_regex_rules(const struct binder *b, uint32_t collation)
{
    if (!b->has_locale)
        return collation_builtin_letters(b->view, collation);
    if (collation_is_icu(collation))
        return "dund";
    const char *rules = collate_letter_rules(b, collation);
    /* A libc locale that borrows ICU's case mapping keeps its own classes. */
    return rules && rules[0] == 'l' && !database_locale_of(b->view).icu_locale ? NULL : rules;
}

const char *collate_regex_rules(const struct binder *b, uint32_t collation)
{
    return collation_add_library(b->view, choose_regex_rules(b, collation), b->arena);
}

static bool takes_regex(const struct func_info *f)
{
    if (type_is_folded_text(f->args[1]) &&
        (strcmp(f->name, "replace") == 0 || strcmp(f->name, "split_part") == 0))
        return true;
    return (f->args[1] == TYPE_TEXT || type_is_folded_text(f->args[1])) &&
           (strstr(f->name, "regex") || f->oid == FN_SUBSTRING_TEXT_TEXT ||
            f->oid == FN_SUBSTRING_TEXT_TEXT_TEXT);
}

/* Returns the position of the document or query that a text search function parses, or -1. */
static int find_searched_text(const struct func_info *f)
{
    static const char *const names[] = {
        "json_to_tsvector", "jsonb_to_tsvector", "phraseto_tsquery", "plainto_tsquery",
        "to_tsquery",       "to_tsvector",       "ts_debug",         "ts_headline",
        "ts_lexize",        "ts_match_tq",       "ts_match_tt",      "websearch_to_tsquery"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(f->name, names[i]) == 0)
            return f->args[0] == TYPE_REGCONFIG || f->args[0] == TYPE_REGDICTIONARY;
    return strcmp(f->name, "ts_parse") == 0 ? 1 : -1;
}

void collate_tag_arguments(struct binder *b, struct expr *e, const struct func_info *f,
                           uint32_t collation)
{
    int searched = b->has_locale ? find_searched_text(f) : -1;
    if (searched >= 0)
        add_tag(b, &e->args[searched], database_locale_of(b->view).search);
    if (f->n_args < 2 || e->n_args < 2)
        return;
    if (takes_regex(f))
        add_tag(b, &e->args[1], collate_regex_rules(b, collation));
    if (f->args[1] == TYPE_JSONPATH)
        add_tag(b, &e->args[1], collate_regex_rules(b, COLLATION_DEFAULT));
    /* The constructors of all user-defined ranges are those of int4range. */
    for (int i = 0; i < 2 && range_has_strings(e->type) && strcmp(f->name, "int4range") == 0; i++)
        add_tag(b, &e->args[i], collation_range_rules(b->view, e->type));
}
