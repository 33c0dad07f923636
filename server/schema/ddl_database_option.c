/* ddl_database_option.c: validation and storage of database options. */
#include "server/schema/ddl_database_option.h"

#include <string.h>
#include <strings.h>

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/database.h"
#include "planner/catalog/public_type.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_tablespace_use.h"
#include "server/schema/ddl_database_locale.h"
#include "server/schema/rows/ddl_distribution.h"
#include "server/schema/tablespace/ddl_move.h"
#include "storage/kv_cluster_version.h"
#include "types/charset/charset.h"

/* The options that control PostgreSQL's file layout and locales. */
static const struct fixed_option {
    const char *name;
    bool is_locale;    /* ddl_database_locale_apply handles it. The other options have no effect. */
    const char *valid; /* All valid values, each surrounded by spaces, or NULL for any. */
} fixed_options[] = {
    {"builtin_locale", true, NULL},
    {"collation_version", true, NULL},
    {"icu_locale", true, NULL},
    {"icu_rules", true, NULL},
    {"lc_collate", true, NULL},
    {"lc_ctype", true, NULL},
    {"locale", true, NULL},
    {"locale_provider", true, " libc icu builtin "},
    {"location", false, NULL},
    {"oid", false, NULL},
    {"strategy", false, " wal_log file_copy "},
};

static bool is_named(const struct ast_def_elem *option, const char *name)
{
    return strcmp(option->name, name) == 0;
}

static bool is_among(struct ddl *d, const char *value, const char *words)
{
    return !strchr(value, ' ') && strcasestr(words, arena_printf(d->arena, " %s ", value));
}

static int refuse_unknown(struct ddl *d, const struct ast_def_elem *option, struct err *err)
{
    err_set(err, ERR_SYNTAX_ERROR, "option \"%s\" not recognized", option->name);
    return ddl_position(d, &option->node, err);
}

static int check_fixed(struct ddl *d, const struct ast_def_elem *option,
                       struct unused_options *unused, struct err *err)
{
    const char *value = option_value(option, d->arena);
    for (size_t i = 0; i < sizeof fixed_options / sizeof *fixed_options; i++) {
        const struct fixed_option *fixed = &fixed_options[i];
        if (!is_named(option, fixed->name))
            continue;
        if (value && fixed->valid && !is_among(d, value, fixed->valid))
            return is_named(option, "strategy")
                       ? err_set(err, ERR_INVALID_PARAMETER_VALUE,
                                 "invalid create database strategy \"%s\"", value)
                       : err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                                 "unrecognized locale provider: %s", value);
        if (value && !fixed->is_locale)
            unused_options_add(unused, option->name, true);
        return 0;
    }
    return refuse_unknown(d, option, err);
}

static int check_encoding(struct ddl *d, const struct ast_def_elem *option, struct err *err)
{
    enum { SERVER_ENCODING_LAST = 34 }; /* Encodings with higher numbers are client-only. */
    const char *value = option_value(option, d->arena);
    int32_t charset = CHARSET_UTF8;
    if (value && option_read_int(option, &charset, NULL))
        charset = charset_find(value, strlen(value));
    if (charset < 0 || charset > SERVER_ENCODING_LAST)
        return err_set(err, ERR_UNDEFINED_OBJECT, "%s is not a valid encoding name", value);
    if (charset == CHARSET_UTF8)
        return 0;

    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "a database with the encoding %s is not supported",
            value);
    return err_hint(err, "Use ENCODING 'UTF8'. Clients can keep their own client_encoding.");
}

static int set_owner(struct ddl *d, struct cat_object *database, const char *name, struct err *err)
{
    struct ast_role_spec spec = {.kind = AST_ROLE_NAME, .name = name};
    if (!name)
        return 0;
    if (ddl_role(d, &spec, &database->owner, err))
        return err->code;
    return session_require(d->s, role_may_become(d->view, d->s->role_oid, database->owner), err,
                           "must be member of role \"%s\"", name);
}

static bool is_attribute(const struct ast_def_elem *option)
{
    return is_named(option, "is_template") || is_named(option, "allow_connections") ||
           is_named(option, "connection_limit");
}

/* Applies IS_TEMPLATE, ALLOW_CONNECTIONS or CONNECTION LIMIT to `attributes`. An option without a
 * value was specified as DEFAULT. */
static int read_attribute(const struct ast_def_elem *option, struct database_attributes *attributes,
                          struct err *err)
{
    if (is_named(option, "allow_connections"))
        return option_read_bool(option, &attributes->allows_connections, err);
    if (is_named(option, "is_template")) {
        attributes->is_template = false;
        return option->arg ? option_read_bool(option, &attributes->is_template, err) : 0;
    }
    attributes->connection_limit = -1;
    if (option->arg && option_read_int(option, &attributes->connection_limit, err))
        return err->code;
    if (attributes->connection_limit < -1)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid connection limit: %d",
                       attributes->connection_limit);
    return 0;
}

int ddl_database_apply_options(struct ddl *d, struct cat_object *database,
                               const struct ast_list *options, struct unused_options *unused,
                               struct err *err)
{
    struct database_attributes attributes = database_attributes_get(database);
    int rc = option_check_unique(options, err);
    for (uint32_t i = 0; !rc && i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        if (is_attribute(option))
            rc = read_attribute(option, &attributes, err);
        else if (is_named(option, "owner"))
            rc = set_owner(d, database, option_value(option, d->arena), err);
        else if (is_named(option, "encoding"))
            rc = check_encoding(d, option, err);
        else if (!is_named(option, "template") && !is_named(option, "tablespace"))
            rc = check_fixed(d, option, unused, err);
    }
    if (!rc)
        database_attributes_set(database, attributes);
    return rc;
}

int ddl_database_choose_tablespace(struct ddl *d, struct cat_object *database,
                                   const struct cat_object *template,
                                   const struct ast_list *options, struct err *err)
{
    const struct ast_def_elem *option = ddl_find_option(options, "tablespace");
    struct database_attributes attributes = database_attributes_get(database);
    uint32_t usual = attributes.tablespace = tablespace_of_database(template);
    if (option && option->arg &&
        tablespace_find(d->view, option_value(option, d->arena), &attributes.tablespace, err))
        return err->code;
    database_attributes_set(database, attributes);
    return ddl_tablespace_use(d, attributes.tablespace, usual, err);
}

/* The choice is stored with each extension, so that templates and backups carry it. */
static int switch_type_oids(struct ddl *d, const struct cat_object *database, const char *value,
                            struct err *err)
{
    if (!value || !is_among(d, value, " high low "))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "extension_type_oids must be \"high\" or \"low\"");
    if (database->oid != d->s->db_oid)
        return session_unsupported(err, "changing extension_type_oids of another database");
    int rc = 0;
    const struct cat_object *old;
    for (uint64_t at = 0; !rc && (old = catalog_view_next(d->view, CLASS_EXTENSION, &at));) {
        if (!cat_extension_number(old))
            continue;
        if (ddl_lock_object(d, old->oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
            return err->code;
        struct cat_object *copy = cat_object_copy(old);
        public_type_set_high(copy, is_among(d, value, " high "));
        rc = ddl_put(d, old, copy, err);
    }
    return rc;
}

/* Beside other options, TABLESPACE can only name the tablespace that the database is in. */
static int check_stays(struct ddl *d, const struct cat_object *database,
                       const struct ast_def_elem *option, struct err *err)
{
    uint32_t tablespace = tablespace_of_database(database);
    if (option->arg && tablespace_find(d->view, option_value(option, d->arena), &tablespace, err))
        return err->code;
    if (tablespace == tablespace_of_database(database))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "option \"tablespace\" cannot be specified with other options");
    return ddl_position(d, &option->node, err);
}

int ddl_alter_database(struct ddl *d, const struct ast_alter_database_stmt *stmt, struct err *err)
{
    const struct cat_object *old = NULL;
    if (option_check_unique(stmt->options, err) ||
        ddl_find_named(d, AST_OBJ_DATABASE, stmt->name, KV_SHARE_UPDATE_EXCLUSIVE, &old, err))
        return err->code;
    if (!stmt->options)
        return ddl_database_locale_refresh(d, old, err);
    const struct ast_def_elem *first = ast_to(def_elem, stmt->options->items[0]);
    if (stmt->options->count == 1 && is_named(first, "tablespace") && first->arg)
        return ddl_move_database(d, old, option_value(first, d->arena), err);
    struct database_attributes attributes = database_attributes_get(old);
    int rc = 0;
    for (uint32_t i = 0; !rc && i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, stmt->options->items[i]);
        if (is_attribute(option))
            rc = read_attribute(option, &attributes, err);
        else if (is_named(option, "tablespace"))
            rc = check_stays(d, old, option, err);
        else if (is_named(option, "extension_type_oids"))
            rc = switch_type_oids(d, old, option_value(option, d->arena), err);
        else
            rc = refuse_unknown(d, option, err);
    }
    if (rc)
        return rc;
    if (!attributes.allows_connections && database_attributes_get(old).allows_connections &&
        old->oid == d->s->db_oid)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "cannot disallow connections for current database");
    struct cat_object *copy = cat_object_copy(old);
    database_attributes_set(copy, attributes);
    return ddl_put(d, old, copy, err);
}
