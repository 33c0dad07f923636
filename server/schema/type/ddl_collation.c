/* ddl_collation.c: creates, alters and finds collations. */
#include "server/schema/type/ddl_collation.h"

#include <string.h>
#include <strings.h>

#include "parser/ast_print.h"
#include "server/schema/common/ddl_membership.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"

/* ---- attributes ---- */

int ddl_read_attributes(struct ddl *d, const struct ast_list *list, const char *what,
                        const char *const *names, uint32_t n, const struct ast_def_elem **out,
                        struct err *err)
{
    for (uint32_t k = 0; k < n; k++)
        out[k] = NULL;
    for (uint32_t i = 0; i < ast_count(list); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, list->items[i]);
        uint32_t k = 0;
        while (k < n && strcmp(names[k], e->name) != 0)
            k++;
        if (k < n && !out[k]) {
            out[k] = e;
            continue;
        }
        if (k < n)
            err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
        else
            err_set(err, ERR_SYNTAX_ERROR, "%s attribute \"%s\" not recognized", what, e->name);
        return ddl_position(d, &e->node, err);
    }
    return 0;
}

const char *ddl_attribute_text(struct ddl *d, const struct ast_def_elem *e, const char **schema)
{
    const struct ast_list *names = !e->arg                     ? NULL
                                   : ast_is(type_name, e->arg) ? ast_to(type_name, e->arg)->names
                                   : ast_is(node_list, e->arg) ? ast_to(node_list, e->arg)->items
                                                               : NULL;
    uint32_t n = ast_count(names);
    if (schema)
        *schema = n > 1 ? ast_string_at(names, n - 2) : NULL;
    if (n || !e->arg)
        return n ? ast_string_at(names, n - 1) : "true";
    return ast_is(string, e->arg) ? ast_to(string, e->arg)->text : ast_print(d->arena, e->arg);
}

int ddl_read_boolean(const char *name, const char *text, bool *out, struct err *err)
{
    *out = strcasecmp(text, "true") == 0 || strcasecmp(text, "on") == 0 || strcmp(text, "1") == 0;
    if (*out || strcasecmp(text, "false") == 0 || strcasecmp(text, "off") == 0 ||
        strcmp(text, "0") == 0)
        return 0;
    return err_set(err, ERR_SYNTAX_ERROR, "%s requires a Boolean value", name);
}

/* ---- lookup for generic commands (struct ddl_class) ---- */

static int find_collation(struct ddl *d, enum ast_object_kind kind, const struct ast_node *node,
                          bool missing_ok, const struct cat_object **out, struct err *err)
{
    const char *schema, *name = ddl_last_name(node, &schema);
    uint32_t oid;
    *out = NULL;
    if (missing_ok && !collation_named(d->view, schema, name)) {
        session_notice(d->s, "NOTICE", ERR_OK, "collation \"%s\" does not exist, skipping", name);
        return 0;
    }
    if (collation_find(d->view, schema, name, &oid, err))
        return err->code;
    if (!collation_is_stored(oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "permission denied: collation \"%s\" is built in", name);
    *out = catalog_view_object(d->view, oid);
    return 0;
}

/* ---- CREATE ---- */

enum {
    FROM,
    LOCALE,
    LC_COLLATE_SAID,
    LC_CTYPE_SAID,
    PROVIDER,
    DETERMINISTIC,
    VERSION,
    RULES,
    N_SAID
};

struct definition {
    bool is_icu, is_deterministic;
    const char *locale, *version;
    bool has_builtin_provider;
    const char *tailoring;
    const char *libc; /* The name of the libc locale that ICU stands in for, or NULL. */
};

static struct definition define_as_libc(struct ddl *d, const char *name, uint32_t oid)
{
    char rules[COLLATOR_RULES_MAX];
    collation_rules(d->view, oid, rules);
    rules[strcspn(rules, (const char[]){COLLATOR_LIBRARY_MARK, 0})] = 0;

    const char *tailoring = strchr(rules, '\n');
    return (struct definition){
        .is_icu = true,
        .is_deterministic = true,
        .locale = arena_strndup(d->arena, rules + 1, strcspn(rules + 1, "\n")),
        .tailoring = tailoring ? arena_strdup(d->arena, tailoring + 1) : NULL,
        .libc = arena_strdup(d->arena, name)};
}

static int copy_definition(struct ddl *d, const struct ast_def_elem *from, struct definition *out,
                           struct err *err)
{
    const char *schema, *name = ddl_attribute_text(d, from, &schema);
    struct collation c;
    uint32_t oid;
    if (collation_find(d->view, schema, name, &oid, err) ||
        bug_if(!collation_get(d->view, oid, &c), err))
        return err->code;
    if (!c.locale)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "collation \"default\" cannot be copied");
    *out = (struct definition){collation_is_icu(oid),  c.is_deterministic,     c.locale, NULL,
                               c.has_builtin_provider, collation_tailoring(&c)};
    if (c.libc[0])
        *out = define_as_libc(d, c.libc, oid);
    return 0;
}

static bool is_bytewise(const char *locale)
{
    return strcmp(locale, "C") == 0 || strcmp(locale, "PG_UNICODE_FAST") == 0 ||
           strcmp(locale, "POSIX") == 0 || strcasecmp(locale, "C.UTF-8") == 0 ||
           strcasecmp(locale, "C.utf8") == 0;
}

/* Reads the definition of a libc collation. The locale of a language becomes ICU's, because those
 * of libc differ between machines and have no version that could be checked. */
static int read_libc(struct ddl *d, const struct ast_def_elem *const *said, struct definition *out,
                     struct err *err)
{
    const struct ast_def_elem *collate = said[LOCALE] ? said[LOCALE] : said[LC_COLLATE_SAID];
    const struct ast_def_elem *ctype = said[LOCALE] ? said[LOCALE] : said[LC_CTYPE_SAID];
    if (!collate || !ctype)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION, "parameter \"%s\" must be specified",
                       collate ? "lc_ctype" : "lc_collate");
    const char *order = ddl_attribute_text(d, collate, NULL);
    out->locale = ddl_attribute_text(d, ctype, NULL);
    if (!out->is_deterministic || (is_bytewise(order) && is_bytewise(out->locale)))
        return 0; /* The caller refuses a nondeterministic one. */
    if (strcmp(order, out->locale) != 0)
        return session_unsupported(err, "a collation whose LC_COLLATE and LC_CTYPE differ");
    uint32_t oid = collation_of_libc_locale(order);
    if (!oid) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "locale \"%s\" of provider libc is not supported",
                order);
        return err_hint(err, "Use provider = icu.");
    }
    *out = define_as_libc(d, order, oid);
    return 0;
}

static int check_builtin_locale(struct definition *def, struct err *err)
{
    if (strcmp(def->locale, "C.UTF8") == 0)
        def->locale = "C.UTF-8";
    if (strcmp(def->locale, "C") == 0 || strcmp(def->locale, "C.UTF-8") == 0 ||
        strcmp(def->locale, "PG_UNICODE_FAST") == 0)
        return 0;
    return err_set(err, ERR_WRONG_OBJECT_TYPE, "invalid locale name \"%s\" for builtin provider",
                   def->locale);
}

static int read_definition(struct ddl *d, const struct ast_list *options, struct definition *out,
                           struct err *err)
{
    static const char *const names[N_SAID] = {"from",     "locale",        "lc_collate", "lc_ctype",
                                              "provider", "deterministic", "version",    "rules"};
    const struct ast_def_elem *said[N_SAID];
    if (ddl_read_attributes(d, options, "collation", names, N_SAID, said, err))
        return err->code;
    if ((said[FROM] && ast_count(options) > 1) ||
        (said[LOCALE] && (said[LC_COLLATE_SAID] || said[LC_CTYPE_SAID])))
        return err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
    if (said[FROM])
        return copy_definition(d, said[FROM], out, err);
    const char *provider = said[PROVIDER] ? ddl_attribute_text(d, said[PROVIDER], NULL) : "libc";
    *out =
        (struct definition){.is_icu = strcasecmp(provider, "icu") == 0, .is_deterministic = true};
    if (said[DETERMINISTIC] &&
        ddl_read_boolean("deterministic", ddl_attribute_text(d, said[DETERMINISTIC], NULL),
                         &out->is_deterministic, err))
        return err->code;
    out->has_builtin_provider = strcasecmp(provider, "builtin") == 0;
    if (!out->is_icu && !out->has_builtin_provider && strcasecmp(provider, "libc") != 0)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION, "unrecognized collation provider: %s",
                       provider);
    if (said[RULES] && !out->is_icu)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "ICU rules cannot be specified unless locale provider is ICU");
    out->tailoring = said[RULES] ? ddl_attribute_text(d, said[RULES], NULL) : NULL;
    out->version = said[VERSION] ? ddl_attribute_text(d, said[VERSION], NULL) : NULL;
    if (!out->is_icu && !out->has_builtin_provider)
        return read_libc(d, said, out, err);
    if (!said[LOCALE])
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "parameter \"locale\" must be specified");
    out->locale = ddl_attribute_text(d, said[LOCALE], NULL);
    return out->is_icu ? 0 : check_builtin_locale(out, err);
}

static int library_version(struct ddl *d, const char *locale, const char *tailoring,
                           const char **out, struct err *err)
{
    const char *rules = arena_printf(d->arena, "d%s", locale);
    if (tailoring)
        rules = arena_printf(d->arena, "%s\n%s", rules, tailoring);
    if (tailoring && strlen(rules) >= COLLATOR_DEFINITION_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the locale and the rules of a collation can have at most %d bytes",
                       COLLATOR_DEFINITION_MAX - 3);
    struct collator collator;
    rules = collation_add_library(d->view, rules, d->arena);
    if (collator_open(&collator, rules, err))
        return err->code;
    collator_close(&collator);
    *out = collator_version_text(collator_version(rules), d->arena);
    return 0;
}

static int create_collation(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    uint32_t oid, namespace_oid, n = ast_count(stmt->name);
    const char *name = ast_string_at(stmt->name, n - 1), *version = NULL;
    struct definition def = {0};
    if (ddl_namespace(d, n > 1 ? ast_string_at(stmt->name, n - 2) : NULL, &namespace_oid, err) ||
        read_definition(d, stmt->options, &def, err) ||
        (def.is_icu && library_version(d, def.locale, def.tailoring, &version, err)))
        return err->code;
    /* Version 15 has no built-in provider, so its catalogs and dumps show this locale as libc's. */
    def.has_builtin_provider |= !def.is_icu && strcmp(def.locale, "PG_UNICODE_FAST") == 0;
    if (!def.is_icu && !def.is_deterministic)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "nondeterministic collations not supported with this provider");
    if (stmt->if_not_exists && catalog_view_named(d->view, CLASS_COLLATION, namespace_oid, name)) {
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_OBJECT,
                       "collation \"%s\" already exists, skipping", name);
        return ddl_membership_check_reuse(
            d, catalog_view_named(d->view, CLASS_COLLATION, namespace_oid, name), err);
    }
    if (ddl_check_name_free(d, CLASS_COLLATION, namespace_oid, name, err) || ddl_oid(d, &oid, err))
        return err->code;
    oid |= def.is_icu ? COLLATION_ICU : 0;
    struct cat_object *obj = cat_object_create(CLASS_COLLATION, oid, d->view->db_oid, name);
    obj->namespace_oid = namespace_oid;
    obj->owner = d->s->role_oid;
    cat_set_attribute(obj, "locale", def.locale);
    cat_set_attribute(obj, "rules", def.tailoring);
    cat_set_attribute(obj, "libc", def.libc);
    cat_set_attribute(obj, "builtin", def.has_builtin_provider ? "true" : NULL);
    cat_set_attribute(obj, "deterministic", def.is_deterministic ? "true" : "false");
    if (!def.is_deterministic)
        cat_set_attribute(obj, "nested", "true");
    cat_set_attribute(obj, "version", def.version ? def.version : version);
    return ddl_put(d, NULL, obj, err);
}

/* Executes ALTER COLLATION ... REFRESH VERSION. A built-in collation always has the version of the
 * ICU library. Indexes are not affected, because they record their own version (ddl_stamp_keys). */
static int refresh_version(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    struct ast_node_list name = {.node.tag = AST_node_list, .items = stmt->name};
    const char *schema, *last = ddl_last_name(&name.node, &schema), *version = NULL;
    const struct cat_object *obj = NULL;
    uint32_t oid;
    if (collation_find(d->view, schema, last, &oid, err) ||
        (collation_is_stored(oid) &&
         ddl_find_object(d, AST_OBJ_COLLATION, &name.node, KV_ACCESS_EXCLUSIVE, false, &obj, err)))
        return err->code;
    struct collation c = {0};
    if (obj && collation_is_icu(obj->oid) && collation_get(d->view, obj->oid, &c) &&
        library_version(d, c.locale, cat_attribute(obj, "rules"), &version, err))
        return err->code;
    if (!obj || !version || (c.version && strcmp(version, c.version) == 0)) {
        session_notice(d->s, "NOTICE", ERR_OK, "version has not changed");
        return 0;
    }
    session_notice(d->s, "NOTICE", ERR_OK, "changing version from %s to %s",
                   c.version ? c.version : "none", version);
    struct cat_object *copy = cat_object_copy(obj);
    cat_set_attribute(copy, "version", version);
    return ddl_put(d, obj, copy, err);
}

static int define_collation(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    return stmt->is_alter ? refresh_version(d, stmt, err) : create_collation(d, stmt, err);
}

const struct ddl_class ddl_class_collation = {.define = define_collation, .find = find_collation};
