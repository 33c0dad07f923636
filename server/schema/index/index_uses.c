/* index_uses.c: follows the expressions of indexes through functions and text search objects. */
#include "server/schema/index/index_uses.h"

#include <ctype.h>
#include <string.h>

#include "base/hashmap.h"
#include "parser/words.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/text_search.h"
#include "server/schema/rows/likely_schemas.h"

struct search {
    struct ddl *d;
    const struct cat_object *wanted;
    const struct cat_index *index;
    struct intmap used;              /* The objects that the index uses, in the order found. */
    const struct cat_object *caller; /* The function whose body is being read. */
};

static void add_object(struct search *s, const struct cat_object *object)
{
    if (object && !object->relation)
        intmap_put(&s->used, object->oid, (void *)object);
}

static void add_use(void *search, const struct cat_use *use)
{
    struct search *s = search;
    add_object(s, catalog_view_object(s->d->view, use->oid));
}

static void add_index_use(void *search, const struct cat_use *use)
{
    const struct search *s = search;
    if (use->number == likely_schemas_part_of(s->index))
        add_use(search, use);
}

static bool mentions(const char *text, const char *name)
{
    for (const char *at = text; (at = strcasestr(at, name)); at++) {
        bool starts_word = at == text || !isalnum((unsigned char)at[-1]);
        if (starts_word && !isalnum((unsigned char)at[strlen(name)]))
            return true;
    }
    return false;
}

static bool mentions_schema(const struct cat_function *f, const char *schema)
{
    for (uint32_t i = 0; i < f->n_settings; i++)
        if (mentions(f->settings[i], schema))
            return true;
    return mentions(f->source, schema);
}

/* Adds the functions called `name`. Tenants' schemas repeat the same names, so a function in the
 * caller's schema hides those in the schemas that the caller does not mention. */
static void add_called(void *search, const char *name, bool is_called)
{
    struct search *s = search;
    const struct catalog_view *view = s->d->view;
    task_tick(s->d->task, 5);
    if (!is_called)
        return;

    const struct cat_object *object;
    uint32_t own_schema = s->caller->namespace_oid;
    bool has_own = false;
    for (uint64_t at = 0; !has_own && (object = catalog_view_next_called(view, name, &at));)
        has_own = object->function && object != s->caller && object->namespace_oid == own_schema;

    for (uint64_t at = 0; (object = catalog_view_next_called(view, name, &at));) {
        const char *schema = catalog_view_namespace_name(view, object->namespace_oid);
        bool is_visible = !has_own || object->namespace_oid == own_schema ||
                          (schema && mentions_schema(s->caller->function, schema));
        if (object->function && is_visible)
            add_object(s, object);
        task_tick(s->d->task, 5);
    }
}

/* Adds the objects of a text search class that `body` mentions, or all if `body` is NULL. */
static void add_text_search(struct search *s, uint32_t class_oid, const char *body)
{
    if (s->wanted->function)
        return;

    const struct cat_object *object;
    for (uint64_t at = 0; (object = catalog_view_next(s->d->view, class_oid, &at));) {
        if (!body || mentions(body, object->name))
            add_object(s, object);
        task_tick(s->d->task, 5);
    }
}

static void read_object(struct search *s, const struct cat_object *object)
{
    cat_uses_visit(object, add_use, s);
    const char *body = object->function ? object->function->source : NULL;
    if (!body)
        return;

    struct arena words;
    arena_init(&words, &s->d->s->account);
    s->caller = object;
    words_visit(body, &words, add_called, s);
    arena_done(&words);

    add_text_search(s, CLASS_TS_CONFIG, body);
    add_text_search(s, CLASS_TS_DICT, body);
}

static bool may_use(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                    const struct cat_object *wanted)
{
    struct search s = {d, wanted, index};
    intmap_init(&s.used);
    cat_uses_visit(table, add_index_use, &s);
    for (uint32_t i = 0; i < table->relation->n_columns; i++)
        if (table->relation->columns[i].type_oid == TYPE_REGCONFIG)
            add_text_search(&s, CLASS_TS_CONFIG, NULL);

    for (size_t i = 0; i < s.used.entry_count; i++)
        read_object(&s, s.used.entries[i].value);

    bool is_used = intmap_get(&s.used, wanted->oid) != NULL;
    intmap_done(&s.used);
    return is_used;
}

struct ddl_oids index_uses_find(struct ddl *d, const struct cat_object *object)
{
    struct ddl_oids found = {0};
    const struct cat_object *table;
    for (uint64_t at = 0; (table = catalog_view_next(d->view, CLASS_RELATION, &at));) {
        const struct cat_relation *r = table->relation;
        bool has_rows = r->schema && !is_partitioned(table);
        for (uint32_t i = 0; has_rows && i < r->n_indexes; i++) {
            const struct cat_index *x = &r->indexes[i];
            bool is_computed = x->predicate || index_has_expressions(x);
            if (x->valid && x->method != INDEX_BRIN && is_computed && may_use(d, table, x, object))
                ddl_oids_add(&found, x->oid, d->arena);
        }
        task_tick(d->task, 20);
    }
    return found;
}
