/* ddl_publication.c: CREATE and ALTER PUBLICATION. */
#include <strings.h>

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/publication/publication.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/publication/ddl_publication_member.h"
#include "server/session/option.h"

static int read_actions(const char *list, uint8_t *out, struct err *err)
{
    static const char *const names[] = {"insert", "update", "delete", "truncate"};
    static const char blanks[] = " \t\n\r\f\"";
    *out = 0;
    for (bool has_more = list[strspn(list, blanks)]; has_more; has_more = *list++) {
        const char *word = list + strspn(list, blanks);
        size_t len = strcspn(word, ", \t\n\r\f\"");
        uint8_t action = 0;
        list = word + len + strspn(word + len, blanks);
        if (!len || (*list && *list != ','))
            return err_set(err, ERR_SYNTAX_ERROR, "invalid list syntax in parameter \"publish\"");
        for (uint32_t i = 0; i < sizeof names / sizeof *names; i++)
            if (strlen(names[i]) == len && strncasecmp(word, names[i], len) == 0)
                action = (uint8_t)(PUBLISH_INSERT << i);
        if (!action)
            return err_set(err, ERR_SYNTAX_ERROR,
                           "unrecognized value for publication option \"publish\": \"%.*s\"",
                           err_shown(len), word);
        *out |= action;
    }
    return 0;
}

static int read_option(struct ddl *d, const struct ast_def_elem *option,
                       struct publication_options *out, struct err *err)
{
    const char *value = option_value(option, d->arena);
    if (strcmp(option->name, "publish_via_partition_root") == 0)
        return option_read_bool(option, &out->is_via_root, err);
    if (strcmp(option->name, "publish") == 0)
        return value ? read_actions(value, &out->actions, err)
                     : err_set(err, ERR_SYNTAX_ERROR, "publish requires a parameter");
    if (strcmp(option->name, "publish_generated_columns") != 0)
        return err_set(err, ERR_SYNTAX_ERROR, "unrecognized publication parameter: \"%s\"",
                       option->name);
    value = value ? value : "";
    out->has_generated = strcasecmp(value, "stored") == 0;
    if (out->has_generated || strcasecmp(value, "none") == 0)
        return 0;
    err_set(err, ERR_SYNTAX_ERROR, "invalid value for publication parameter \"%s\": \"%s\"",
            option->name, value);
    return err_detail(err, "Valid values are \"none\" and \"stored\".");
}

static int read_options(struct ddl *d, const struct ast_list *options,
                        struct publication_options *out, struct err *err)
{
    int rc = option_check_unique(options, err);
    for (uint32_t i = 0; !rc && i < ast_count(options); i++)
        rc = read_option(d, ast_to(def_elem, options->items[i]), out, err);
    return rc;
}

static bool lists_schema(const struct ast_publication_stmt *stmt)
{
    for (uint32_t i = 0; i < ast_count(stmt->items); i++)
        if (!ast_to(publication_item, stmt->items->items[i])->table)
            return true;
    return false;
}

static int need_superuser(struct ddl *d, const char *action, struct err *err)
{
    if (d->s->who.is_superuser)
        return 0;
    return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to %s", action);
}

static int create(struct ddl *d, const struct ast_publication_stmt *stmt, struct err *err)
{
    struct publication_options options = {.actions = PUBLISH_ALL,
                                          .has_all_tables = stmt->has_all_tables};
    uint32_t oid;
    if (session_need(d->s, ACL_OF_DATABASE, d->s->db_oid, ACL_CREATE, err) ||
        (stmt->has_all_tables && need_superuser(d, "create FOR ALL TABLES publication", err)) ||
        ddl_check_name_free(d, CLASS_PUBLICATION, 0, stmt->name, err) ||
        read_options(d, stmt->options, &options, err) ||
        (lists_schema(stmt) && need_superuser(d, "create FOR TABLES IN SCHEMA publication", err)) ||
        ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *obj = cat_object_create(CLASS_PUBLICATION, oid, d->s->db_oid, stmt->name);
    obj->owner = d->s->role_oid;
    publication_set_options(obj, options);
    if (ddl_put(d, NULL, obj, err))
        return err->code;
    return ddl_publication_change_members(d, catalog_view_object(d->view, oid), stmt, err);
}

/* Fails if a partitioned table has a filter or a column list, which only apply via the root. */
static int check_needs_no_root(struct ddl *d, const struct cat_object *publication, struct err *err)
{
    const struct cat_object *member;
    for (uint64_t at = 0; (member = catalog_view_next_dependant(d->view, publication->oid, &at));) {
        const struct cat_object *table = catalog_view_object(d->view, member->parent_oid);
        if (!is_partitioned(table) || (!publication_filter(member) && !publication_columns(member)))
            continue;
        err_set(
            err, ERR_INVALID_PARAMETER_VALUE,
            "cannot set parameter \"publish_via_partition_root\" to false for publication \"%s\"",
            publication->name);
        return err_detail(
            err,
            "The publication contains a %s for partitioned table \"%s\", which is not "
            "allowed when \"publish_via_partition_root\" is false.",
            publication_filter(member) ? "WHERE clause" : "column list", table->name);
    }
    return 0;
}

static int alter(struct ddl *d, const struct ast_publication_stmt *stmt, struct err *err)
{
    const struct ast_node *name = ast_name_list(d->arena, NULL, stmt->name)->items[0];
    const struct cat_object *old;
    if (ddl_find_object(d, AST_OBJ_PUBLICATION, name, KV_ACCESS_EXCLUSIVE, false, &old, err))
        return err->code;
    struct publication_options options = publication_get_options(old);
    if (lists_schema(stmt) && stmt->action != AST_REPLICATION_DROP &&
        need_superuser(d, "add or set schemas", err))
        return err->code;
    if (stmt->items && options.has_all_tables) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "publication \"%s\" is defined as FOR ALL TABLES", old->name);
        return err_detail(err, "%s cannot be added to or dropped from FOR ALL TABLES publications.",
                          lists_schema(stmt) ? "Schemas" : "Tables");
    }
    if (read_options(d, stmt->options, &options, err) ||
        (stmt->options && !options.is_via_root && check_needs_no_root(d, old, err)) ||
        (stmt->items && ddl_publication_change_members(d, old, stmt, err)))
        return err->code;
    struct cat_object *copy = cat_object_copy(old);
    publication_set_options(copy, options);
    return ddl_put(d, old, copy, err);
}

int ddl_define_publication(struct ddl *d, const struct ast_publication_stmt *stmt, struct err *err)
{
    return stmt->action == AST_REPLICATION_CREATE ? create(d, stmt, err) : alter(d, stmt, err);
}

const struct ddl_class ddl_class_publication = {0};
