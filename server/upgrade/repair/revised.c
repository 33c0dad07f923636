/* revised.c: searches a bound expression for what has changed. */
#include "server/upgrade/repair/revised.h"

#include <string.h>

#include "base/hashmap.h"
#include "planner/bind/binder.h"
#include "planner/bind/collate.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/routine.h"
#include "types/func/func_oid.h"
#include "types/search/dictionary.h"
#include "types/type/array.h"

struct search {
    struct arena *arena;
    bool has_locale;
    const struct catalog_view *view; /* If it is set, routines are judged by their text. */
    bool is_found;
};

static bool is_revised_function(const struct expr *e)
{
    const struct func_info *f = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    if (!f)
        return false;

    bool extracts = strcmp(f->name, "extract") == 0 || strcmp(f->name, "date_part") == 0;
    if (extracts)
        return e->args[e->n_args - 1]->type == TYPE_INTERVAL;
    if (strstr(f->name, "pow"))
        return e->type == TYPE_NUMERIC;
    return strcmp(f->name, "unaccent") == 0 || strcmp(f->name, "to_number") == 0;
}

static bool may_have_new_stop_words(const struct expr *e)
{
    if (e->type != TYPE_REGCONFIG && e->type != TYPE_REGDICTIONARY)
        return false;
    if (e->op != EXPR_CONST || e->type == TYPE_REGDICTIONARY)
        return true;

    const struct language *language = language_of((uint32_t)e->value.u.i64);
    return !language || language->id == LANGUAGE_turkish || language->id == LANGUAGE_nepali;
}

static bool may_have_other_collation(const struct search *s, const struct expr *e)
{
    uint32_t element = array_element_type(e->type);
    bool is_named = e->collation && e->collation != COLLATION_DEFAULT;
    bool has_fields = type_is_record(e->type) || type_is_record(element);

    /* A name that is made from a text had the collation "C", which the expression no longer
     * shows. */
    bool is_name = e->type == TYPE_NAME || element == TYPE_NAME;

    /* Some functions of arrays ignored the order of the database. */
    bool searches_by_locale = s->has_locale && e->op == EXPR_FUNC && e->n_args &&
                              collate_of_type(e->args[0]->type) &&
                              array_element_type(e->args[0]->type);
    return is_named || has_fields || is_name || searches_by_locale;
}

static bool mentions_change(const struct catalog_view *view, const struct cat_object *routine,
                            struct intmap *visited)
{
    /* The field of date_part can be an argument, as can that of extract in the form of a call. */
    static const char *const words[] = {"quarter", "date_part", ".extract",  "\"extract\"",
                                        "pow",     "^",         "to_number", "unaccent",
                                        "hstore",  "collate",   "nepali",    "turkish"};
    const char *source = routine ? routine->function->source : NULL;
    if (!source || intmap_get(visited, routine->oid))
        return false;
    intmap_put(visited, routine->oid, visited);

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcasestr(source, words[i]))
            return true;

    const struct cat_object *other = NULL;
    for (uint64_t at = 0; (other = catalog_view_next(view, CLASS_PROC, &at));)
        if (strcasestr(source, other->name) && mentions_change(view, other, visited))
            return true;
    return false;
}

static bool is_suspect_call(const struct search *s, const struct expr *e)
{
    struct routine_call call;
    bool is_call = routine_call_of(e, s->arena, &call);
    if (!is_call || !s->view)
        return is_call;

    struct intmap visited;
    intmap_init(&visited);
    bool is_suspect = mentions_change(s->view, catalog_view_object(s->view, call.oid), &visited);
    intmap_done(&visited);
    return is_suspect;
}

static bool search_node(const struct expr *e, void *arg, bool *stop)
{
    /* Any routine that is not inlined counts, because its body is bound only when it runs. */
    struct search *s = arg;
    s->is_found |= is_suspect_call(s, e) || may_have_other_collation(s, e) ||
                   is_revised_function(e) || may_have_new_stop_words(e);
    *stop = s->is_found;
    return true;
}

static bool has_citext(const struct catalog_view *view)
{
    return catalog_extension(view, FN_STRPOS_CITEXT_CITEXT);
}

/* The binder replaces these functions of citext by others. */
static bool may_call_citext(const struct catalog_view *view, const char *text)
{
    return (strstr(text, "strpos") || strstr(text, "translate")) && has_citext(view);
}

/* Routines chose among a user's operators, and among functions of domains, by other rules. The body
 * of an inlined routine would not show such a choice. */
static bool may_have_other_choices(struct task *task, const struct catalog_view *view)
{
    static const uint32_t classes[] = {CLASS_TYPE, CLASS_PROC};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++) {
        const struct cat_object *obj = NULL;
        for (uint64_t at = 0; (obj = catalog_view_next(view, classes[i], &at));) {
            if (obj->function ? obj->function->kind == 'o' : catalog_domain(view, obj->oid) != NULL)
                return true;
            task_tick(task, 1);
        }
    }
    return false;
}

enum routines : uint8_t { ROUTINES_COUNT, ROUTINES_COUNT_UNLESS_INLINED, ROUTINES_BY_TEXT };

static bool search_text(const struct planner_options *options, const struct cat_object *table,
                        const char *text, enum routines routines)
{
    struct arena arena;
    struct binder b;
    arena_init(&arena, NULL);
    bind_init(&b, options, &arena);
    if (routines == ROUTINES_COUNT)
        b.inline_call = NULL;

    struct expr *e = NULL;
    struct err ignored;
    struct search s = {&arena, b.has_locale, routines == ROUTINES_BY_TEXT ? options->view : NULL};
    s.is_found =
        bind_stored(&b, table, bind_object_rel(&b, table)->number, text, &e, &ignored) != 0;
    if (!s.is_found)
        expr_walk(e, search_node, &s);
    arena_done(&arena);
    return s.is_found;
}

bool revised_in_expression(struct task *task, const struct planner_options *options,
                           const struct cat_object *table, const char *text)
{
    if (!text)
        return false;

    /* Most expressions end here, without a walk over the catalog. */
    if (!search_text(options, table, text, ROUTINES_COUNT))
        return may_call_citext(options->view, text);
    return search_text(options, table, text, ROUTINES_COUNT_UNLESS_INLINED) ||
           has_citext(options->view) || may_have_other_choices(task, options->view);
}

bool revised_in_index(struct task *task, const struct planner_options *options,
                      const struct cat_object *table, const struct cat_index *index)
{
    bool is_revised = revised_in_expression(task, options, table, index->predicate);
    for (uint32_t k = 0; !is_revised && k < index->n_keys; k++)
        is_revised = revised_in_expression(task, options, table, index->keys[k].expr);
    return is_revised;
}

bool revised_visibly_in_index(const struct planner_options *options, const struct cat_object *table,
                              const struct cat_index *index)
{
    for (uint32_t k = 0; k <= index->n_keys; k++) {
        const char *text = k < index->n_keys ? index->keys[k].expr : index->predicate;
        if (text && search_text(options, table, text, ROUTINES_BY_TEXT))
            return true;
    }
    return false;
}
