/* collation.c: the table of built-in collations, and collation lookup. */
#include "planner/catalog/collation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hashmap.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/database.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/search_path.h"
#include "types/func/func.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/collator_nested.h"
#include "types/type/module/range.h"
#include "types/type/record.h"
#include "types/type/scalar/text.h"
#include "types/type/user_type.h"

struct builtin {
    uint32_t oid;
    const char *tag; /* The locale tag of an ICU collation, or the name of any other collation. */
};

/* The built-in collations, sorted by OID for binary search. */
static const struct builtin builtins[] = {
    {COLLATION_DEFAULT, "default"},
    {COLLATION_C, "C"},
    {COLLATION_POSIX, "POSIX"},
    {COLLATION_UCS_BASIC, "ucs_basic"},
#include "planner/catalog/collation_names.h"
};
enum { N_BUILTINS = sizeof builtins / sizeof *builtins };
static const char icu_suffix[] = "-x-icu";
static const char upper_letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";

static uint32_t find_libc_locale(const char *name);

#define AFTER_15(oid, name, locale, is_builtin)                                                    \
    {oid, OID_PG_CATALOG, OID_ROLE_CAIRN, name, locale, NULL, "", true, is_builtin}
static const struct collation after_15[] = {
    AFTER_15(COLLATION_PG_C_UTF8, "pg_c_utf8", "C.UTF-8", true),
    AFTER_15(COLLATION_PG_UNICODE_FAST, "pg_unicode_fast", "PG_UNICODE_FAST", true),
    AFTER_15(COLLATION_UNICODE, "unicode", "und", false),
};
enum { N_AFTER_15 = sizeof after_15 / sizeof *after_15 };

/* ---- attributes ---- */

const char *cat_attribute(const struct cat_object *obj, const char *name)
{
    for (uint32_t i = 0; i < obj->n_settings; i++)
        if (strcmp(obj->settings[i].name, name) == 0)
            return obj->settings[i].value ? obj->settings[i].value : "";
    return NULL;
}

void cat_set_attribute(struct cat_object *obj, const char *name, const char *value)
{
    struct cat_setting *all = arena_array(obj->arena, struct cat_setting, obj->n_settings + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < obj->n_settings; i++)
        if (strcmp(obj->settings[i].name, name) != 0)
            all[n++] = obj->settings[i];
    if (value)
        all[n++] = (struct cat_setting){.name = arena_strdup(obj->arena, name),
                                        .value = arena_strdup(obj->arena, value)};
    obj->settings = all;
    obj->n_settings = n;
}

/* ---- by OID ---- */

static void describe_builtin(const struct builtin *b, struct collation *out)
{
    *out = (struct collation){.oid = b->oid,
                              .namespace_oid = OID_PG_CATALOG,
                              .owner = OID_ROLE_CAIRN,
                              .locale = b->oid == COLLATION_DEFAULT     ? NULL
                                        : b->oid == COLLATION_UCS_BASIC ? "C"
                                                                        : b->tag,
                              .is_deterministic = true};
    snprintf(out->name, sizeof out->name, "%s%s", b->tag,
             collation_is_icu(b->oid) ? icu_suffix : "");
}

/* Returns false if the tag has no country, or is not the one that a libc name selects. */
static bool describe_twin(const struct builtin *b, struct collation *out)
{
    const char *country = strrchr(b->tag, '-');
    if (!country || strlen(country) != strlen("-US") || strspn(country + 1, upper_letters) != 2)
        return false;

    describe_builtin(b, out);
    out->oid |= COLLATION_LIBC;
    (void)snprintf(out->name, sizeof out->name, "%.*s_%s.utf8", (int)strcspn(b->tag, "-"), b->tag,
                   country + 1);
    memcpy(out->libc, out->name, sizeof out->libc);
    bool has_script = country != strchr(b->tag, '-');
    return !has_script || find_libc_locale(out->name) == b->oid;
}

static void describe_stored(const struct cat_object *obj, struct collation *out)
{
    const char *locale = cat_attribute(obj, "locale"), *exact = cat_attribute(obj, "deterministic");
    *out = (struct collation){.oid = obj->oid,
                              .namespace_oid = obj->namespace_oid,
                              .owner = obj->owner,
                              .locale = locale ? locale : "",
                              .version = cat_attribute(obj, "version"),
                              .is_deterministic = !exact || strcmp(exact, "false") != 0,
                              .has_builtin_provider = cat_attribute(obj, "builtin") != NULL,
                              .object = obj};
    snprintf(out->name, sizeof out->name, "%s", obj->name);
    if (cat_attribute(obj, "libc"))
        (void)snprintf(out->libc, sizeof out->libc, "%s", cat_attribute(obj, "libc"));
}

static int compare_oid(const void *oid, const void *line)
{
    uint32_t a = *(const uint32_t *)oid, b = ((const struct builtin *)line)->oid;
    return (a > b) - (a < b);
}

static const struct collation *find_after_15(uint32_t oid)
{
    for (const struct collation *c = after_15; c < after_15 + N_AFTER_15; c++)
        if (c->oid == oid)
            return c;
    return NULL;
}

bool collation_is_after_15(uint32_t oid)
{
    return find_after_15(oid) != NULL;
}

bool collation_get(const struct catalog_view *v, uint32_t oid, struct collation *out)
{
    const struct collation *newer = find_after_15(oid);
    if (newer) {
        *out = *newer;
        return true;
    }
    if (!collation_is_stored(oid)) {
        uint32_t plain = collation_is_libc_twin(oid) ? oid - COLLATION_LIBC : oid;
        const struct builtin *b = bsearch(&plain, builtins, N_BUILTINS, sizeof *b, compare_oid);
        if (b && plain != oid)
            return describe_twin(b, out);
        if (b)
            describe_builtin(b, out);
        return b != NULL;
    }
    const struct cat_object *obj = catalog_view_object(v, oid);
    if (!obj || obj->class_oid != CLASS_COLLATION)
        return false;
    describe_stored(obj, out);
    return true;
}

bool collation_next(const struct catalog_view *v, uint64_t *at, struct collation *out)
{
    if (*at < N_BUILTINS) {
        describe_builtin(&builtins[(*at)++], out);
        return true;
    }
    if (*at < N_BUILTINS + N_AFTER_15) {
        *out = after_15[(*at)++ - N_BUILTINS];
        return true;
    }

    enum { FIRST_TWIN = N_BUILTINS + N_AFTER_15, FIRST_STORED = FIRST_TWIN + N_BUILTINS };
    if (*at == FIRST_TWIN && !database_locale_of(v).libc)
        *at = FIRST_STORED;
    while (*at < FIRST_STORED)
        if (describe_twin(&builtins[(*at)++ - FIRST_TWIN], out))
            return true;

    uint64_t stored = *at - FIRST_STORED;
    const struct cat_object *obj = catalog_view_next(v, CLASS_COLLATION, &stored);
    *at = stored + FIRST_STORED;
    if (obj)
        describe_stored(obj, out);
    return obj != NULL;
}

/* ---- by name ---- */

static uint32_t builtin_named(const char *name)
{
    size_t len = strlen(name), n_suffix = sizeof icu_suffix - 1;
    bool icu = len > n_suffix && strcmp(name + len - n_suffix, icu_suffix) == 0;
    len -= icu ? n_suffix : 0;
    for (const struct builtin *b = builtins; b < builtins + N_BUILTINS; b++) {
        if (!icu && collation_is_icu(b->oid))
            break;
        if (collation_is_icu(b->oid) == icu && strncmp(b->tag, name, len) == 0 && !b->tag[len])
            return b->oid;
    }
    return 0;
}

uint32_t collation_named(const struct catalog_view *v, const char *schema, const char *name)
{
    struct collation marked;
    if (stored_name_is_marker(name))
        return collation_get(v, stored_name_oid(name), &marked) ? marked.oid : 0;
    bool may_be_builtin = !schema || strcmp(schema, "pg_catalog") == 0;
    uint32_t oid = may_be_builtin ? builtin_named(name) : 0;
    if (may_be_builtin && !oid && strstr(name, ".utf8") && database_locale_of(v).libc)
        oid = collation_of_libc_locale(name);
    const struct cat_object *obj =
        oid ? NULL : catalog_view_on_path(v, CLASS_COLLATION, schema, name);
    for (size_t i = 0; may_be_builtin && !oid && i < N_AFTER_15; i++)
        oid = strcmp(after_15[i].name, name) == 0 ? after_15[i].oid : 0;
    return obj ? obj->oid : oid;
}

/* Returns the ICU collation for the language and country of a name such as "en_US.utf8", or 0. */
static uint32_t find_libc_locale(const char *name)
{
    const char *encoding = name + strcspn(name, ".");
    if (*encoding && strcmp(encoding, ".utf8") != 0 && strcmp(encoding, ".UTF-8") != 0)
        return 0;
    char tag[64];
    snprintf(tag, sizeof tag, "%.*s%s", (int)(encoding - name), name, icu_suffix);
    char *separator = strchr(tag, '_');
    if (!separator || strspn(separator + 1, upper_letters) != 2 ||
        strcmp(separator + strlen("_US"), icu_suffix) != 0)
        return 0;
    *separator = '-';
    uint32_t oid = builtin_named(tag);
    if (oid)
        return oid;
    /* ICU's name may have a script in the middle, as zh-Hans-CN has. */
    size_t language_len = (size_t)(separator - tag) + 1, script_len = strlen("Hans-");
    for (const struct builtin *b = builtins; b < builtins + N_BUILTINS; b++)
        if (strncmp(b->tag, tag, language_len) == 0 &&
            strlen(b->tag) == language_len + script_len + 2 &&
            strncmp(b->tag + language_len + script_len, separator + 1, 2) == 0)
            return b->oid;
    return 0;
}

uint32_t collation_of_libc_locale(const char *name)
{
    uint32_t oid = find_libc_locale(name);
    return oid ? oid | COLLATION_LIBC : 0;
}

/* Finds a name that pg_collation does not list. A user's collation can have such a name. */
static uint32_t find_alias(const struct catalog_view *v, const char *name)
{
    if (strcmp(name, "C.utf8") == 0 || strcmp(name, "C.UTF-8") == 0)
        return COLLATION_PG_C_UTF8;
    return database_locale_of(v).libc ? collation_of_libc_locale(name) : find_libc_locale(name);
}

int collation_find(const struct catalog_view *v, const char *schema, const char *name,
                   uint32_t *oid, struct err *err)
{
    uint32_t found = collation_named(v, schema, name);
    if (!found && (!schema || strcmp(schema, "pg_catalog") == 0))
        found = find_alias(v, name);
    if (!found && schema && !catalog_view_namespace(v, schema))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", schema);
    if (!found)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "collation \"%s%s%s\" for encoding \"UTF8\" does not exist",
                       schema ? schema : "", schema ? "." : "", name);
    *oid = found;
    return 0;
}

const char *collation_qualifier(const struct catalog_view *v, const struct collation *c)
{
    if (!c->object && !collation_is_after_15(c->oid))
        return search_path_hides(v, CLASS_COLLATION, c->name) ? "pg_catalog" : NULL;
    return collation_named(v, NULL, c->name) == c->oid
               ? NULL
               : catalog_view_namespace_name(v, c->namespace_oid);
}

bool collation_put_name(const struct catalog_view *v, uint32_t oid, struct buf *out)
{
    struct collation c;
    if (!collation_get(v, oid, &c))
        return false;
    const char *schema = collation_qualifier(v, &c);
    if (schema) {
        text_quote_ident(schema, strlen(schema), out);
        buf_put_text(out, ".");
    }
    text_quote_ident(c.name, strlen(c.name), out);
    return true;
}

/* ---- properties ---- */

const char *collation_builtin_letters(const struct catalog_view *v, uint32_t oid)
{
    struct collation c;
    if (!oid || oid == COLLATION_DEFAULT || !collation_get(v, oid, &c))
        return NULL;

    if (!c.has_builtin_provider) {
        struct locale_rules rules;
        bool is_ascii = !collation_is_icu(oid) && locale_name_read_builtin(c.locale, &rules) &&
                        rules.letters && strcmp(rules.letters, COLLATOR_ASCII) == 0;
        return is_ascii ? COLLATOR_ASCII : NULL;
    }
    return strcmp(c.locale, "C") == 0         ? COLLATOR_ASCII
           : strcmp(c.locale, "C.UTF-8") == 0 ? COLLATOR_SIMPLE
                                              : COLLATOR_FULL;
}

bool collation_is_nondeterministic(const struct catalog_view *v, uint32_t oid)
{
    struct collation c;
    return oid == COLLATION_FIELDS || (collation_is_icu(oid) && collation_is_stored(oid) &&
                                       collation_get(v, oid, &c) && !c.is_deterministic);
}

enum collation_reach collation_reach_of(const struct catalog_view *v, uint32_t oid)
{
    if (!collation_is_stored(oid) || !collation_is_nondeterministic(v, oid))
        return REACH_NONE;
    return cat_attribute(catalog_view_object(v, oid), "nested") ? REACH_ALL : REACH_QUERIES;
}

const char *collation_tailoring(const struct collation *c)
{
    return c->object && !c->libc[0] ? cat_attribute(c->object, "rules") : NULL;
}

static void write_rules(const struct catalog_view *v, uint32_t oid, char out[COLLATOR_RULES_MAX])
{
    struct collation c;
    const char *order = oid == COLLATION_DATABASE ? database_locale_of(v).rules.order : NULL;
    order = oid == COLLATION_FIELDS ? "dund" : order;
    out[0] = 0;
    if (order)
        snprintf(out, COLLATOR_RULES_MAX, "%s", order);
    if (order || !collation_get(v, oid, &c) || !c.locale)
        return;

    const char *tailoring = c.object ? cat_attribute(c.object, "rules") : NULL;
    out[0] = c.is_deterministic ? 'd' : 'n';
    if (collation_is_libc_twin(oid))
        locale_name_libc_order(c.locale, out + 1);
    else
        snprintf(out + 1, COLLATOR_RULES_MAX - 1, "%s%s%s", c.locale, tailoring ? "\n" : "",
                 tailoring ? tailoring : "");
}

void collation_rules(const struct catalog_view *v, uint32_t oid, char out[COLLATOR_RULES_MAX])
{
    write_rules(v, oid, out);
    collator_add_library(out, database_locale_of(v).library, out);
}

const char *collation_add_library(const struct catalog_view *v, const char *rules,
                                  struct arena *arena)
{
    char whole[COLLATOR_RULES_MAX];
    if (!rules || rules[0] == COLLATOR_ASCII[0])
        return rules;
    collator_add_library(rules, database_locale_of(v).library, whole);
    return arena_strdup(arena, whole);
}

static uint32_t element_or_self(uint32_t type)
{
    return array_element_type(type) ? array_element_type(type) : type;
}

static bool has_text_fields(const struct catalog_view *v, uint32_t type)
{
    const struct cat_object *row = catalog_view_object(v, user_type_object(type));
    for (uint32_t i = 0; row && row->relation && i < row->relation->n_columns; i++) {
        const struct cat_column *c = &row->relation->columns[i];
        if (!c->dropped && (c->collation || collator_nested_takes(c->type_oid)))
            return true;
    }
    return false;
}

/* A type can contain another many times at each depth, so the length needs a limit too. */
static bool put_field(const struct catalog_view *v, uint32_t type, uint32_t oid, int depth,
                      struct buf *out)
{
    enum { DESCRIPTION_BYTES_MAX = 65536 };
    type = element_or_self(type);
    if (collation_is_icu(oid)) {
        char rules[COLLATOR_RULES_MAX];
        write_rules(v, oid, rules);
        buf_printf(out, "%zu:%s", strlen(rules), rules);
        return true;
    }
    if (!type_is_named_row(type) || depth > RECORD_DEPTH_MAX || out->len > DESCRIPTION_BYTES_MAX) {
        bool is_bytewise = oid ? oid != COLLATION_DEFAULT : type == TYPE_NAME;
        buf_put_u8(out, is_bytewise ? 'c' : 'l');
        return is_bytewise != (type == TYPE_NAME);
    }
    const struct cat_object *row = catalog_view_object(v, user_type_object(type));
    bool differs = false;
    buf_put_u8(out, '(');
    for (uint32_t i = 0; row && row->relation && i < row->relation->n_columns; i++) {
        const struct cat_column *c = &row->relation->columns[i];
        differs |= !c->dropped && put_field(v, c->type_oid, c->collation, depth + 1, out);
    }
    buf_put_u8(out, ')');
    return differs;
}

bool collation_put_field(const struct catalog_view *v, uint32_t type, uint32_t oid, struct buf *out)
{
    return put_field(v, type, oid, 0, out);
}

/* `seen` has the visited types, because a type can contain another many times at each depth. */
static enum collation_reach find_reach(const struct catalog_view *v, uint32_t type,
                                       struct intmap *seen)
{
    enum collation_reach all = REACH_NONE;
    const struct cat_object *row = catalog_view_object(v, user_type_object(type));
    for (uint32_t i = 0; row && row->relation && i < row->relation->n_columns; i++) {
        const struct cat_column *c = &row->relation->columns[i];
        uint32_t inner = c->dropped ? 0 : element_or_self(c->type_oid);
        if (collator_takes(inner))
            all |= collation_reach_of(v, c->collation);
        if (!type_is_named_row(inner) || intmap_get(seen, inner))
            continue;
        intmap_put(seen, inner, seen);
        all |= find_reach(v, inner, seen);
    }
    return all;
}

enum collation_reach collation_reach_of_fields(const struct catalog_view *v, uint32_t type)
{
    struct intmap seen;
    if (!type_is_user(type) || !type_is_named_row(element_or_self(type)))
        return REACH_NONE;
    intmap_init(&seen);
    enum collation_reach reach = find_reach(v, element_or_self(type), &seen);
    intmap_done(&seen);
    return reach && catalog_type_is_ordered(v, type) ? reach : REACH_NONE;
}

const char *collation_key_rules(const struct catalog_view *v, uint32_t oid, uint32_t type,
                                struct arena *arena)
{
    char rules[COLLATOR_RULES_MAX];
    struct buf fields = {0};
    collation_rules(v, oid, rules);
    if (oid != COLLATION_FIELDS)
        return arena_strdup(arena, rules);
    collation_put_field(v, type, 0, &fields);
    const char *all = arena_printf(arena, "%s%s", buf_text(&fields), rules);
    buf_done(&fields);
    return all;
}

const char *collation_range_rules(const struct catalog_view *v, uint32_t type)
{
    const struct cat_object *range =
        range_has_strings(type) ? catalog_view_object(v, range_type_of(type).range) : NULL;
    return range && range->type && range->type->base.collation == COLLATION_DEFAULT
               ? database_locale_of(v).rules.order
               : NULL;
}

uint32_t collation_of_order(const struct catalog_view *v, uint32_t type, uint32_t oid)
{
    if ((oid && oid != COLLATION_DEFAULT) ||
        !(collator_takes(type) || collator_nested_takes(type)) ||
        !database_locale_of(v).rules.order)
        return oid;
    return type_is_named_row(element_or_self(type)) && !has_text_fields(v, type)
               ? oid
               : COLLATION_DATABASE;
}

static bool has_pattern_class(const struct cat_key_part *key)
{
    const struct opclass_info *class = key->opclass ? opclass_by_oid(key->opclass) : NULL;
    return class && strstr(class->name, "_pattern_ops");
}

/* A key that stays bytewise serves only equality. Rows do, because their type can be altered. So do
 * arrays and jsonb in a primary key, because a table may be distributed by their bytes. */
void collation_resolve_key(const struct catalog_view *v, const struct cat_index *index,
                           struct cat_key_part *key)
{
    uint32_t type = key->type_oid;
    bool is_string = collator_is_string(type);
    if ((!index->method || index->method == INDEX_BTREE) && !has_pattern_class(key) &&
        (is_string || (!index->primary && !type_is_record(element_or_self(type)))))
        key->collation = collation_of_order(v, type, key->collation);
}

uint32_t collation_of_key(const struct cat_key_part *key)
{
    if (key->collation != COLLATION_DATABASE)
        return key->collation;
    return type_info(key->type_oid)->collation ? COLLATION_DEFAULT : 0;
}

/* A row, or an array with a named collation, has sort keys only if it was stamped
 * (ddl_collation_use.c). */
bool collation_orders_key(const struct cat_key_part *key)
{
    return key->collation == COLLATION_DATABASE ||
           (!key->collation && key->sort_version &&
            type_is_named_row(element_or_self(key->type_oid))) ||
           (collation_is_icu(key->collation) &&
            (collator_takes(key->type_oid) || key->sort_version) && !has_pattern_class(key));
}

uint32_t collation_of_sort_keys(const struct cat_key_part *key)
{
    if (!collation_orders_key(key))
        return 0;
    return key->collation ? key->collation : COLLATION_FIELDS;
}
