/* ddl_text_search.c: creates, alters and finds text search configurations and dictionaries. */
#include <string.h>
#include <strings.h>

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/text_search.h"
#include "server/schema/type/ddl_collation.h"
#include "server/session/session_role.h"
#include "types/search/dictionary.h"

/* ---- lookup for generic commands (struct ddl_class) ---- */

static uint32_t class_of(enum ast_object_kind kind)
{
    return kind == AST_OBJ_TS_CONFIGURATION ? CLASS_TS_CONFIG : CLASS_TS_DICT;
}

static int find_object(struct ddl *d, enum ast_object_kind kind, const struct ast_node *node,
                       bool missing_ok, const struct cat_object **out, struct err *err)
{
    const char *schema, *name = ddl_last_name(node, &schema),
                        *noun = object_class_find(class_of(kind))->noun;
    uint32_t oid;
    *out = NULL;
    if (missing_ok && !search_named(d->view, class_of(kind), schema, name)) {
        session_notice(d->s, "NOTICE", ERR_OK, "%s \"%s\" does not exist, skipping", noun, name);
        return 0;
    }
    if (search_find(d->view, class_of(kind), schema, name, &oid, err))
        return err->code;
    if (oid < CATALOG_OID_FIRST) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "changing the built-in %s \"%s\" is not supported",
                noun, name);
        return err_hint(err, "Create your own text search object and change that instead.");
    }
    *out = catalog_view_object(d->view, oid);
    return 0;
}

static int check_name(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                      const char *name, struct err *err)
{
    const char *schema = catalog_view_namespace_name(d->view, namespace_oid);
    if (!search_named(d->view, obj->class_oid, schema, name))
        return 0;
    /* For a duplicate CREATE, PostgreSQL reports a unique violation from its catalog index.
     * Applications catch that error code. */
    bool is_new = !catalog_view_object(d->view, obj->oid);
    return err_set(err, is_new ? ERR_UNIQUE_VIOLATION : ERR_DUPLICATE_OBJECT,
                   "%s \"%s\" already exists in schema \"%s\"",
                   object_class_find(obj->class_oid)->noun, name, schema);
}

/* Stores `take_new` if `rc` is 0. Otherwise releases it and returns `rc`. */
static int finish(struct ddl *d, int rc, const struct cat_object *old, struct cat_object *take_new,
                  struct err *err)
{
    return ddl_put_unless(rc, d, old, take_new, err);
}

/* ---- dictionaries ---- */

static int set_template(struct ddl *d, const struct ast_list *options, struct cat_object *obj,
                        struct err *err)
{
    const char *schema = NULL, *name = NULL;
    for (uint32_t i = 0; i < ast_count(options); i++)
        if (strcmp(ast_to(def_elem, options->items[i])->name, "template") == 0)
            name = ddl_attribute_text(d, ast_to(def_elem, options->items[i]), &schema);
    if (!name)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION, "text search template is required");
    if (strcmp(name, "ispell") == 0 || strcmp(name, "synonym") == 0 ||
        strcmp(name, "thesaurus") == 0) /* These templates read files on the server. */
        return session_unsupported(err, arena_printf(d->arena, "text search template %s", name));
    uint32_t template = search_template(name);
    if (!template || !catalog_builtin_is_in(d->view, template, schema))
        return err_set(err, ERR_UNDEFINED_OBJECT, "text search template \"%s\" does not exist",
                       name);
    cat_set_attribute(obj, "template", name);
    cat_uses_add(obj, template);
    return 0;
}

static int check_option(uint32_t template, const char *name, const char **value, struct err *err)
{
    uint32_t language = search_language(*value);
    bool is_named = language != LANGUAGE_COUNT && language != LANGUAGE_simple;
    if (template != TEMPLATE_UNACCENT && strcmp(name, "stopwords") == 0)
        return is_named && dictionary_has_stop_words(&languages[language])
                   ? 0
                   : err_set(err, ERR_CONFIG_FILE_ERROR, "stop word list \"%s\" does not exist",
                             *value);
    if (template == TEMPLATE_SNOWBALL && strcmp(name, "language") == 0)
        return is_named ? 0
                        : err_set(err, ERR_UNDEFINED_OBJECT,
                                  "no Snowball stemmer available for language \"%s\"", *value);
    if (template == TEMPLATE_UNACCENT && strcmp(name, "rules") == 0)
        return strcmp(*value, "unaccent") == 0
                   ? 0
                   : err_set(err, ERR_CONFIG_FILE_ERROR, "unaccent rules \"%s\" do not exist",
                             *value);
    if (template != TEMPLATE_SIMPLE || strcmp(name, "accept") != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "unrecognized dictionary parameter: \"%s\"", name);
    bool accepts;
    int rc = ddl_read_boolean(name, *value, &accepts, err);
    *value = accepts ? "true" : "false";
    return rc;
}

/* Applies the statement's options to the dictionary `obj`. In ALTER, an option without a value is
 * removed. */
static int set_options(struct ddl *d, const struct ast_define_stmt *stmt, struct cat_object *obj,
                       struct err *err)
{
    uint32_t template = search_template(cat_attribute(obj, "template"));
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->options->items[i]);
        bool is_template = strcmp(e->name, "template") == 0;
        if (is_template && !stmt->is_alter)
            continue;
        const char *value =
            stmt->is_alter && !e->arg && !is_template ? NULL : ddl_attribute_text(d, e, NULL);
        if (!stmt->is_alter && cat_attribute(obj, e->name))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "multiple %s parameters", e->name);
        if (value && check_option(template, e->name, &value, err))
            return err->code;
        cat_set_attribute(obj, e->name, value);
    }
    const char *needed = template == TEMPLATE_SNOWBALL   ? "language"
                         : template == TEMPLATE_UNACCENT ? "rules"
                                                         : "template";
    return cat_attribute(obj, needed)
               ? 0
               : err_set(err, ERR_INVALID_PARAMETER_VALUE, "missing %s parameter", needed);
}

/* ---- configurations ---- */

static int set_config(struct ddl *d, const struct ast_list *options, struct cat_object *obj,
                      struct err *err)
{
    static const char *const names[] = {"parser", "copy"};
    const struct ast_def_elem *said[2];
    const char *schema;
    struct search_map map;
    uint32_t source;
    if (ddl_read_attributes(d, options, "text search configuration", names, 2, said, err))
        return err->code;
    if (!said[0] == !said[1])
        return err_set(err, ERR_SYNTAX_ERROR, "cannot specify both PARSER and COPY options");
    const char *name = ddl_attribute_text(d, said[0] ? said[0] : said[1], &schema);
    if (said[0])
        return strcmp(name, "default") == 0 && (!schema || strcmp(schema, "pg_catalog") == 0)
                   ? 0
                   : err_set(err, ERR_UNDEFINED_OBJECT, "text search parser \"%s\" does not exist",
                             name);
    if (search_find(d->view, CLASS_TS_CONFIG, schema, name, &source, err) ||
        bug_if(!search_map_get(d->view, source, &map), err))
        return err->code;
    search_map_put(obj, &map);
    return 0;
}

static int read_tokens(const struct ast_list *names, bool named[TOKEN_COUNT], struct err *err)
{
    for (enum token_kind kind = TOKEN_ASCII_WORD; kind < TOKEN_COUNT; kind++)
        named[kind] = !ast_count(names);
    for (uint32_t i = 0; i < ast_count(names); i++) {
        enum token_kind kind = TOKEN_ASCII_WORD;
        while (kind < TOKEN_COUNT && strcmp(token_infos[kind].alias, ast_string_at(names, i)) != 0)
            kind++;
        if (kind == TOKEN_COUNT)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "token type \"%s\" does not exist",
                           ast_string_at(names, i));
        named[kind] = true;
    }
    return 0;
}

static int read_dictionaries(struct ddl *d, const struct ast_list *names,
                             uint32_t oids[CHAIN_STEPS_MAX], struct err *err)
{
    if (ast_count(names) > CHAIN_STEPS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "a token type can have at most %d dictionaries", CHAIN_STEPS_MAX);
    for (uint32_t i = 0; i < ast_count(names); i++) {
        const char *schema, *name = ddl_last_name(names->items[i], &schema);
        if ((schema && session_need(d->s, ACL_OF_SCHEMA, catalog_view_namespace(d->view, schema),
                                    ACL_USAGE, err)) ||
            search_find(d->view, CLASS_TS_DICT, schema, name, &oids[i], err))
            return err->code;
    }
    return 0;
}

static int change_mapping(struct ddl *d, const struct ast_alter_mapping_stmt *stmt,
                          const uint32_t *oids, enum token_kind kind, struct search_map *map,
                          struct err *err)
{
    const char *alias = token_infos[kind].alias;
    uint32_t n = ast_count(stmt->dictionaries);
    if (stmt->replaces) {
        for (uint32_t i = 0; i < map->n[kind]; i++)
            if (map->dictionaries[kind][i] == oids[0])
                map->dictionaries[kind][i] = oids[1];
        return 0;
    }
    if (stmt->adds && map->n[kind])
        return err_set(err, ERR_UNIQUE_VIOLATION, "mapping for token type \"%s\" already exists",
                       alias);
    if (!n && !map->n[kind] && !stmt->missing_ok)
        return err_set(err, ERR_UNDEFINED_OBJECT, "mapping for token type \"%s\" does not exist",
                       alias);
    if (!n && !map->n[kind])
        session_notice(d->s, "NOTICE", ERR_OK,
                       "mapping for token type \"%s\" does not exist, skipping", alias);
    memcpy(map->dictionaries[kind], oids, n * sizeof *oids);
    map->n[kind] = n;
    return 0;
}

/* ---- statements ---- */

static int find_locked(struct ddl *d, enum ast_object_kind kind, struct ast_list *names,
                       const struct cat_object **out, struct err *err)
{
    struct ast_node_list name = {.node.tag = AST_node_list, .items = names};
    return ddl_find_object(d, kind, &name.node, KV_SHARE_UPDATE_EXCLUSIVE, false, out, err);
}

int ddl_alter_mapping(struct ddl *d, const struct ast_alter_mapping_stmt *stmt, struct err *err)
{
    const struct cat_object *old;
    struct search_map map;
    bool named[TOKEN_COUNT];
    uint32_t oids[CHAIN_STEPS_MAX] = {0};
    if (find_locked(d, AST_OBJ_TS_CONFIGURATION, stmt->name, &old, err) ||
        read_tokens(stmt->tokens, named, err) ||
        read_dictionaries(d, stmt->dictionaries, oids, err) ||
        bug_if(!search_map_get(d->view, old->oid, &map), err))
        return err->code;
    for (enum token_kind kind = TOKEN_ASCII_WORD; kind < TOKEN_COUNT; kind++)
        if (named[kind] && change_mapping(d, stmt, oids, kind, &map, err))
            return err->code;
    struct cat_object *copy = cat_object_copy(old);
    search_map_put(copy, &map);
    d->redefined_oid = old->oid;
    return ddl_put(d, old, copy, err);
}

static int alter_dictionary(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    const struct cat_object *old;
    if (find_locked(d, stmt->kind, stmt->name, &old, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(old);
    d->redefined_oid = old->oid;
    return finish(d, set_options(d, stmt, copy, err), old, copy, err);
}

static int define_search(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    uint32_t oid, namespace_oid, n = ast_count(stmt->name);
    if (stmt->is_alter)
        return alter_dictionary(d, stmt, err);
    if (ddl_namespace(d, n > 1 ? ast_string_at(stmt->name, n - 2) : NULL, &namespace_oid, err) ||
        ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *obj = cat_object_create(class_of(stmt->kind), oid, d->view->db_oid,
                                               ast_string_at(stmt->name, n - 1));
    obj->namespace_oid = namespace_oid;
    obj->owner = d->s->role_oid;
    int rc = obj->class_oid == CLASS_TS_CONFIG          ? set_config(d, stmt->options, obj, err)
             : set_template(d, stmt->options, obj, err) ? err->code
                                                        : set_options(d, stmt, obj, err);
    return finish(d, rc ? rc : check_name(d, obj, namespace_oid, obj->name, err), NULL, obj, err);
}

const struct ddl_class ddl_class_search = {
    .define = define_search, .find = find_object, .check_name = check_name};
