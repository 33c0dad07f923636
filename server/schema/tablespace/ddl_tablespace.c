/* ddl_tablespace.c: CREATE, ALTER and DROP TABLESPACE. tablespace_sync.h explains how the
 * membership record follows them. */
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/tablespace.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/rows/tablespace_sync.h"
#include "server/schema/tablespace/ddl_move.h"
#include "server/session/option.h"
#include "storage/kv_cluster_version.h"

enum { IO_CONCURRENCY_MAX = 1000 };

/* ---- options ---- */

/* PostgreSQL's own options describe a disk. They are stored, so that dumps keep them. */
static int check_disk_option(const char *name, const char *value, struct err *err)
{
    bool is_cost = strcmp(name, "seq_page_cost") == 0 || strcmp(name, "random_page_cost") == 0;
    char *end;
    if (!is_cost && strcmp(name, "effective_io_concurrency") != 0 &&
        strcmp(name, "maintenance_io_concurrency") != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", name);
    double number = strtod(value, &end);
    if (end == value || *end || value[strspn(value, "0123456789+-.eE")])
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for %s option \"%s\": %s",
                       is_cost ? "floating point" : "integer", name, value);
    if (number < 0 || (!is_cost && number > IO_CONCURRENCY_MAX))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "value %s out of bounds for option \"%s\"",
                       value, name);
    return 0;
}

static int set_option(struct ddl *d, struct cat_object *tablespace,
                      const struct ast_def_elem *option, struct unused_options *unused,
                      struct err *err)
{
    const char *value = option_value(option, d->arena);
    if (!tablespace_is_policy_option(option->name)) {
        if (check_disk_option(option->name, value ? value : "true", err))
            return err->code;
        unused_options_add(unused, option->name, false);
    } else if (!value) {
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "option \"%s\" requires a value",
                       option->name);
    }
    cat_set_attribute(tablespace, option->name, value);
    return 0;
}

static int apply_options(struct ddl *d, struct cat_object *tablespace,
                         const struct ast_tablespace_stmt *stmt, struct unused_options *unused,
                         struct err *err)
{
    struct place_policy policy;
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, stmt->options->items[i]);
        if (option->name_space)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "unrecognized parameter namespace \"%s\"", option->name_space);
        if (stmt->is_reset && option->arg)
            return err_set(err, ERR_SYNTAX_ERROR, "RESET must not include values for parameters");
        for (uint32_t k = 0; !stmt->is_reset && k < i; k++)
            if (strcmp(ast_to(def_elem, stmt->options->items[k])->name, option->name) == 0)
                return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                               "parameter \"%s\" specified more than once", option->name);
        if (stmt->is_reset)
            cat_set_attribute(tablespace, option->name, NULL);
        else if (set_option(d, tablespace, option, unused, err))
            return err->code;
    }
    return tablespace_sync_read_policy(tablespace, &policy, err);
}

/* ---- CREATE and ALTER ---- */

static int check_name(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                      const char *name, struct err *err)
{
    if (strncmp(name, "pg_", strlen("pg_")) != 0)
        return ddl_check_name_free(d, CLASS_TABLESPACE, 0, name, err);
    err_set(err, ERR_RESERVED_NAME, "unacceptable tablespace name \"%s\"", name);
    return err_detail(err, "The prefix \"pg_\" is reserved for system tablespaces.");
}

static int check_creation(struct ddl *d, const struct ast_tablespace_stmt *stmt, struct err *err)
{
    if (session_forbid_block(d->s, "CREATE TABLESPACE", err))
        return err->code;
    if (session_require(d->s, d->s->who.is_superuser, err,
                        "permission denied to create tablespace \"%s\"", stmt->name))
        return err_hint(err, "Must be superuser to create a tablespace.");
    if (*stmt->location && *stmt->location != '/')
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "tablespace location must be an absolute path");
    return check_name(d, NULL, 0, stmt->name, err);
}

static int create(struct ddl *d, const struct ast_tablespace_stmt *stmt,
                  struct unused_options *unused, struct err *err)
{
    uint32_t oid = 0, owner = d->s->role_oid;
    bool is_free = false;
    if (check_creation(d, stmt, err) || (stmt->owner && ddl_role(d, stmt->owner, &owner, err)) ||
        ddl_oid(d, &oid, err) || catalog_store_claim(d->task, d->txn, oid, &is_free, err) ||
        bug_if(!is_free, err))
        return err->code;
    if (*stmt->location)
        unused_options_add(unused, "location", true);
    struct cat_object *obj = cat_object_create(CLASS_TABLESPACE, oid, 0, stmt->name);
    obj->owner = owner;
    if (ddl_put_unless(apply_options(d, obj, stmt, unused, err), d, NULL, obj, err))
        return err->code;
    return tablespace_sync_define(d->task, d->s->node, obj, err);
}

static bool has_same_policy(const struct cat_object *a, const struct cat_object *b)
{
    struct place_policy first, second;
    struct err invalid;
    return !tablespace_sync_read_policy(a, &first, &invalid) &&
           !tablespace_sync_read_policy(b, &second, &invalid) &&
           place_policy_equal(&first, &second);
}

static int alter(struct ddl *d, const struct ast_tablespace_stmt *stmt,
                 struct unused_options *unused, struct err *err)
{
    const struct cat_object *old;
    if (ddl_find_object(d, AST_OBJ_TABLESPACE, (void *)ast_new_string(d->arena, stmt->name),
                        KV_SHARE_UPDATE_EXCLUSIVE, false, &old, err))
        return err->code;
    struct cat_object *obj = cat_object_copy(old);
    int rc = apply_options(d, obj, stmt, unused, err);
    bool is_same = rc || has_same_policy(old, obj);
    if (ddl_put_unless(rc, d, old, obj, err))
        return err->code;
    if (is_same)
        return 0;
    /* No replica may move for a transaction that can still be rolled back by its client. */
    return d->result->is_alone ? tablespace_sync_define(d->task, d->s->node, obj, err)
                               : tablespace_sync_check(d->task, d->s->node, obj, err);
}

int ddl_define_tablespace(struct ddl *d, const struct ast_tablespace_stmt *stmt, struct err *err)
{
    struct unused_options unused = {0};
    int rc = stmt->location ? create(d, stmt, &unused, err) : alter(d, stmt, &unused, err);
    if (!rc)
        unused_options_warn(&unused, d->s);
    return rc;
}

/* ---- the class ---- */

static int find(struct ddl *d, enum ast_object_kind kind, const struct ast_node *object,
                bool missing_ok, const struct cat_object **out, struct err *err)
{
    const char *schema, *name = ddl_last_name(object, &schema);
    bool drops = strcmp(d->result->tag, "DROP TABLESPACE") == 0;
    if (drops && session_forbid_block(d->s, "DROP TABLESPACE", err))
        return err->code;
    *out = catalog_view_named(d->view, CLASS_TABLESPACE, 0, name);
    if (*out)
        return 0;
    if (tablespace_named(d->view, name) && drops)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied for tablespace %s",
                       name);
    if (tablespace_named(d->view, name)) {
        session_unsupported(err, "changing a built-in tablespace");
        return err_hint(err,
                        "The setting preferred_leader_region places the leaders of pg_default.");
    }
    if (!missing_ok)
        return err_set(err, ERR_UNDEFINED_OBJECT, "tablespace \"%s\" does not exist", name);
    session_notice(d->s, "NOTICE", ERR_OK, "tablespace \"%s\" does not exist, skipping", name);
    return 0;
}

static int check_empty(struct ddl *d, const struct cat_object *tablespace, struct err *err)
{
    const struct cat_object *database, *user = NULL;
    for (uint64_t at = 0; !user && (database = catalog_view_next(d->view, CLASS_DATABASE, &at));)
        user = tablespace_find_user(d->view, database, tablespace->oid);
    if (!user)
        return ddl_move_check_no_job(d, tablespace, err);
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "tablespace \"%s\" is not empty",
            tablespace->name);
    if (user == database && tablespace_of_database(database) != tablespace->oid) {
        err_detail(err, "It holds advisory locks of database \"%s\".", user->name);
        return err_hint(err, "Repeat ALTER DATABASE ... SET TABLESPACE to move them.");
    }
    if (user == database)
        return err_detail(err, "It is the tablespace of database \"%s\".", user->name);
    return err_detail(err, "It holds %s \"%s\" of database \"%s\".",
                      ddl_kind_name(cat_relkind(user->relation)), user->name, database->name);
}

const struct ddl_class ddl_class_tablespace = {
    .find = find, .check_name = check_name, .before_drop = check_empty};
