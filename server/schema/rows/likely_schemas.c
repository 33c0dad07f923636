/* likely_schemas.c: follows the words of function bodies through the catalog. */
#include "server/schema/rows/likely_schemas.h"

#include <ctype.h>
#include <string.h>

#include "base/hash.h"
#include "base/hashmap.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/role.h"
#include "planner/catalog/routine_native.h"
#include "types/func/func.h"

struct search {
    struct ddl *d;
    const struct cat_object *table;
    uint32_t part;
    struct intmap objects; /* The collected objects by OID, in the order of their discovery. */
    size_t direct_count;   /* The part itself uses this many of the first objects. */
    struct intmap words;   /* The hashes of the words in the bodies of the collected functions. */
    struct intmap schemas; /* The schemas of the objects that these words name, by OID. */
    struct intmap distrusted_schemas;
};

static void collect_use(void *arg, const struct cat_use *use)
{
    struct search *s = arg;
    const struct cat_object *obj = catalog_view_object(s->d->view, use->oid);
    if (obj && obj->class_oid != CLASS_COLLATION)
        intmap_put(&s->objects, obj->oid, (void *)obj);
}

static void collect_direct_use(void *arg, const struct cat_use *use)
{
    const struct search *s = arg;
    if (!s->part || use->number == s->part)
        collect_use(arg, use);
}

static void begin_search(struct search *s)
{
    intmap_init(&s->objects);
    for (const struct cat_object *t = s->table; t; t = partition_parent(s->d->view, t))
        cat_uses_visit(t, collect_direct_use, s);
    s->direct_count = s->objects.entry_count;
}

bool likely_schemas_are_needed(struct ddl *d, const struct cat_object *table, uint32_t part)
{
    struct search s = {.d = d, .table = table, .part = part};
    begin_search(&s);
    intmap_done(&s.objects);
    return s.direct_count != 0;
}

/* ---- words ---- */

static bool is_word_byte(unsigned char c)
{
    return isalnum(c) || c == '_' || c > 127;
}

/* Returns a hash of the next word in lowercase, and advances *text. Every other character counts as
 * a word by itself, which makes operators and quoted names match too. */
static uint64_t take_word(const char **text)
{
    uint64_t hash = 0;
    unsigned char c;
    do {
        c = (unsigned char)tolower((unsigned char)*(*text)++);
        hash = hash_bytes(&c, 1, hash);
    } while (is_word_byte(c) && is_word_byte((unsigned char)**text));
    return hash;
}

static bool is_mentioned(const struct search *s, const char *name)
{
    while (*name)
        if (!intmap_get(&s->words, take_word(&name)))
            return false;
    return true;
}

/* The types of an extension have the name of the extension, or of one of its functions. */
static bool is_member_mentioned(const struct search *s, const struct cat_object *extension)
{
    uint32_t count;
    const struct func_info *all = func_table(&count);
    for (const struct func_info *f = all; f < all + count; f++)
        if (extension_has(f->oid) && is_mentioned(s, f->name) &&
            catalog_extension(s->d->view, f->oid) == extension)
            return true;
    return false;
}

static void read_object(struct search *s, const struct cat_object *obj)
{
    const char *text = obj->function ? obj->function->source : NULL;
    for (; text && *text; task_tick(s->d->task, 1))
        intmap_put(&s->words, take_word(&text), s);
    cat_uses_visit(obj, collect_use, s);
}

/* ---- trust ---- */

static bool is_trusted(const struct search *s, uint32_t role)
{
    for (size_t i = 0; i < s->direct_count; i++)
        if (role_acts_as(s->d->view, role,
                         ((const struct cat_object *)s->objects.entries[i].value)->owner))
            return true;
    return role_acts_as(s->d->view, role, s->table->owner);
}

/* No other session can see the schemas of a cluster that is being restored. */
static bool is_open_to_others(const struct search *s, const struct cat_object *schema)
{
    const struct catalog_view *view = s->d->view;
    const struct cat_object *role;
    for (uint64_t at = 0; !s->d->restores_all && (role = catalog_view_next(view, CLASS_ROLE, &at));)
        if (!is_trusted(s, role->oid) &&
            (role_acts_as(view, role->oid, schema->owner) ||
             acl_allows(view, role->oid, ACL_OF_SCHEMA, schema->oid, ACL_CREATE)))
            return true;
    return false;
}

/* ---- the search ---- */

static void collect_mentioned(struct search *s)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(s->d->view, 0, &at)); task_tick(s->d->task, 5)) {
        bool is_extension = cat_extension_number(obj) != 0;
        if (!is_mentioned(s, obj->name) && !(is_extension && is_member_mentioned(s, obj)))
            continue;
        const struct cat_object *schema = catalog_view_object(s->d->view, obj->namespace_oid);
        if (!schema || schema->class_oid != CLASS_NAMESPACE || temp_is_schema_name(schema->name))
            continue;
        intmap_put(&s->objects, obj->oid, (void *)obj);
        intmap_put(is_extension || is_trusted(s, obj->owner) ? &s->schemas : &s->distrusted_schemas,
                   schema->oid, (void *)schema);
    }
}

static void move_schema(struct search *s, uint32_t oid, bool is_own, struct likely_schemas *out)
{
    const struct cat_object *schema = intmap_get(&s->schemas, oid);
    if (!schema || (is_own && strcmp(schema->name, "public") == 0))
        return;
    intmap_remove(&s->schemas, oid);
    if (intmap_get(&s->distrusted_schemas, oid) || is_open_to_others(s, schema))
        return;
    out->names[out->count++] = schema->name;
    out->own_count += is_own;
}

static void run_search(struct search *s)
{
    intmap_init(&s->words);
    intmap_init(&s->schemas);
    intmap_init(&s->distrusted_schemas);
    begin_search(s);
    for (size_t read = 0; read < s->objects.entry_count;) {
        size_t word_count = s->words.count;
        while (read < s->objects.entry_count)
            read_object(s, s->objects.entries[read++].value);
        if (s->words.count > word_count)
            collect_mentioned(s);
    }
}

static void end_search(struct search *s)
{
    intmap_done(&s->objects);
    intmap_done(&s->words);
    intmap_done(&s->schemas);
    intmap_done(&s->distrusted_schemas);
}

bool likely_schemas_may_read_database(struct ddl *d, const struct cat_object *table, uint32_t part)
{
    static const char *const words[] = {"execute",          "ts_stat",        "ts_rewrite",
                                        "query_to_xml",     "lo_get",         "lo_open",
                                        "current_database", "current_catalog"};
    struct search s = {.d = d, .table = table, .part = part};
    uint64_t at = 0;
    run_search(&s);
    /* A function's body can use a cast without naming the cast's function. */
    bool may_read = s.words.count && catalog_view_next(d->view, CLASS_CAST, &at);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        may_read |= is_mentioned(&s, words[i]);
    for (size_t i = 0; i < s.objects.entry_count; i++) {
        const struct cat_object *obj = s.objects.entries[i].value;
        may_read |= obj->relation && obj->relation->kind != 'c';
        may_read |= obj->function && obj->function->language == LANGUAGE_NATIVE;
    }
    end_search(&s);
    return may_read;
}

struct likely_schemas likely_schemas_find(struct ddl *d, const struct cat_object *table,
                                          uint32_t part)
{
    struct search s = {.d = d, .table = table, .part = part};
    run_search(&s);
    struct likely_schemas out = {.names = arena_array(d->arena, const char *, s.schemas.count + 1)};
    for (size_t i = 0; i < s.direct_count; i++)
        move_schema(&s, ((const struct cat_object *)s.objects.entries[i].value)->namespace_oid,
                    true, &out);
    move_schema(&s, table->namespace_oid, true, &out);
    for (size_t i = 0; i < s.schemas.entry_count; i++)
        move_schema(&s, (uint32_t)s.schemas.entries[i].key, false, &out);
    end_search(&s);
    return out;
}
