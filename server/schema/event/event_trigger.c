/* event_trigger.c: defines event triggers, and decides which of them a statement fires. */
#include <stdlib.h>
#include <string.h>

#include "parser/statement_kind.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/routine.h"
#include "server/schema/common/ddl.h"
#include "server/schema/common/ddl_class.h"

/* ---- command tags ---- */

/* A comma follows each item of these lists. They include commands that only PostgreSQL has, so that
 * its dumps load. The nouns follow CREATE, ALTER or DROP. */
static const char covered_nouns[] =
    "ACCESS METHOD,AGGREGATE,CAST,COLLATION,CONSTRAINT,CONVERSION,DOMAIN,EXTENSION,"
    "FOREIGN DATA WRAPPER,FOREIGN TABLE,FUNCTION,INDEX,LANGUAGE,MATERIALIZED VIEW,OPERATOR,"
    "OPERATOR CLASS,OPERATOR FAMILY,POLICY,PROCEDURE,PUBLICATION,ROUTINE,RULE,SCHEMA,SEQUENCE,"
    "SERVER,STATISTICS,SUBSCRIPTION,TABLE,TEXT SEARCH CONFIGURATION,TEXT SEARCH DICTIONARY,"
    "TEXT SEARCH PARSER,TEXT SEARCH TEMPLATE,TRANSFORM,TRIGGER,TYPE,USER MAPPING,VIEW,";
static const char covered_tags[] =
    "ALTER DEFAULT PRIVILEGES,ALTER LARGE OBJECT,COMMENT,CREATE TABLE AS,DROP OWNED,GRANT,"
    "IMPORT FOREIGN SCHEMA,REFRESH MATERIALIZED VIEW,REINDEX,REVOKE,SECURITY LABEL,SELECT INTO,";
static const char exempt_nouns[] = "DATABASE,EVENT TRIGGER,PARAMETER,ROLE,TABLESPACE,";
static const char other_tags[] = "ANALYZE,COMMIT,MOVE,RELEASE,RESET,REVOKE ROLE,ROLLBACK,SAVEPOINT,"
#define QUERY(node, tag, ...) tag ","
#define UTILITY(node, tag, ...) tag ","
#define DDL(node, tag, ...) tag ","
#include "parser/statement.def"
    ;

static bool is_listed(const char *list, const char *item)
{
    size_t len = strlen(item);
    for (const char *end; len && (end = strchr(list, ',')); list = end + 1)
        if ((size_t)(end - list) == len && memcmp(list, item, len) == 0)
            return true;
    return false;
}

static const char *find_noun(const char *tag)
{
    static const char *const verbs[] = {"CREATE ", "ALTER ", "DROP "};
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
        if (strncmp(tag, verbs[i], strlen(verbs[i])) == 0)
            return tag + strlen(verbs[i]);
    return "";
}

static bool is_covered(const char *tag)
{
    return is_listed(covered_tags, tag) || is_listed(covered_nouns, find_noun(tag));
}

bool event_trigger_covers(const struct ast_node *stmt)
{
    char tag[COMMAND_TAG_BYTES];
    if (ast_is(comment_stmt, stmt))
        return !is_listed(exempt_nouns, ast_object_kind_name(ast_to(comment_stmt, stmt)->kind));
    if (ast_is(grant_stmt, stmt))
        return !is_listed(exempt_nouns, ast_object_kind_name(ast_to(grant_stmt, stmt)->kind));
    return is_covered(statement_tag(stmt, tag));
}

bool event_trigger_may_drop(const struct ast_node *stmt)
{
    if (!ast_is(alter_table_stmt, stmt))
        return ast_is(drop_stmt, stmt) || ast_is(drop_owned_stmt, stmt) ||
               ast_is(publication_stmt, stmt) || ast_is(alter_domain_stmt, stmt) ||
               ast_is(alter_default_privileges_stmt, stmt);
    const struct ast_list *commands = ast_to(alter_table_stmt, stmt)->cmds;
    for (uint32_t i = 0; i < ast_count(commands); i++) {
        enum ast_alter_table_kind kind = ast_to(alter_table_cmd, commands->items[i])->kind;
        if (kind == AST_AT_DROP_COLUMN || kind == AST_AT_DROP_CONSTRAINT ||
            kind == AST_AT_DROP_DEFAULT || kind == AST_AT_DROP_EXPRESSION ||
            kind == AST_AT_SET_EXPRESSION || kind == AST_AT_DROP_NOT_NULL)
            return true;
    }
    return false;
}

/* ---- finding the triggers ---- */

struct match {
    const char *name;
    uint32_t function;
};

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct match *)a)->name, ((const struct match *)b)->name);
}

uint32_t event_trigger_list(struct session *s, const char *event, const char *tag,
                            struct arena *arena, uint32_t **functions)
{
    const char *enabled = session_triggers(s)->is_replica ? "A,R," : "A,O,";
    const struct cat_object *obj;
    /* In PostgreSQL 15, a trigger for all commands does not see REINDEX. */
    bool needs_tag = s->view.pg_version < PG_18 && strcmp(tag, "REINDEX") == 0;
    struct buf found = {0};
    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_EVENT_TRIGGER, &at));) {
        const char *tags = cat_attribute(obj, "tags");
        struct match match = {obj->name, obj->uses[0]};
        if (strcmp(cat_attribute(obj, "event"), event) == 0 &&
            is_listed(enabled, cat_attribute(obj, "enabled")) &&
            (tags ? is_listed(tags, tag) : !needs_tag))
            buf_put(&found, &match, sizeof match);
    }
    struct match *matches = (struct match *)found.data;
    uint32_t count = (uint32_t)(found.len / sizeof *matches);
    if (count)
        qsort(matches, count, sizeof *matches, compare_names);
    *functions = arena_array(arena, uint32_t, count + 1);
    for (uint32_t i = 0; i < count; i++)
        (*functions)[i] = matches[i].function;
    buf_done(&found);
    return count;
}

/* ---- CREATE and ALTER ---- */

static int add_tag(struct ddl *d, const char *written, struct buf *tags, struct err *err)
{
    char *tag = arena_strdup(d->arena, written);
    for (char *c = tag; *c; c++)
        if (*c >= 'a' && *c <= 'z')
            *c = (char)(*c - 'a' + 'A');
    buf_printf(tags, "%s,", tag);
    task_tick(d->task, 10);
    if (is_covered(tag))
        return 0;
    if (is_listed(other_tags, tag) || is_listed(exempt_nouns, find_noun(tag)))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "event triggers are not supported for %s",
                       written);
    return err_set(err, ERR_SYNTAX_ERROR,
                   "filter value \"%s\" not recognized for filter variable \"tag\"", written);
}

static int read_filters(struct ddl *d, struct ast_node *const *filters, uint32_t count,
                        const char **tags, struct err *err)
{
    const struct ast_list *values = NULL;
    for (uint32_t i = 0; i < count; i++) {
        const struct ast_def_elem *filter = ast_to(def_elem, filters[i]);
        if (strcmp(filter->name, "tag") != 0)
            return err_set(err, ERR_SYNTAX_ERROR, "unrecognized filter variable \"%s\"",
                           filter->name);
        if (i)
            return err_set(err, ERR_SYNTAX_ERROR,
                           "filter variable \"tag\" specified more than once");
        values = ast_to(node_list, filter->arg)->items;
    }
    struct buf list = {0};
    int rc = 0;
    for (uint32_t i = 0; !rc && i < ast_count(values); i++)
        rc = add_tag(d, ast_string_at(values, i), &list, err);
    if (!rc && values)
        *tags = arena_strdup(d->arena, buf_text(&list));
    buf_done(&list);
    return rc;
}

static int create(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    struct ast_node *const *options = stmt->options->items;
    uint32_t oid, filter_count = ast_count(stmt->options) - 2;
    const char *name = ast_string_at(stmt->name, 0), *tags = NULL;
    const char *event = ast_to(string, ast_to(def_elem, options[filter_count])->arg)->text;
    const struct ast_node *function_name = ast_to(def_elem, options[filter_count + 1])->arg;
    struct ast_object_with_args named = {.name = ast_to(node_list, function_name)->items};
    const struct cat_object *function;
    if (!d->s->who.is_superuser) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied to create event trigger \"%s\"",
                name);
        return err_hint(err, "Must be superuser to create an event trigger.");
    }
    if (strcmp(event, "table_rewrite") == 0)
        return session_unsupported(err, "an event trigger on table_rewrite");
    if (strcmp(event, "login") == 0 && filter_count)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "tag filtering is not supported for login event triggers");
    if (!is_listed("ddl_command_start,ddl_command_end,sql_drop,login,", event))
        return err_set(err, ERR_SYNTAX_ERROR, "unrecognized event name \"%s\"", event);
    if (read_filters(d, options, filter_count, &tags, err) ||
        ddl_check_name_free(d, CLASS_EVENT_TRIGGER, 0, name, err) ||
        ddl_look_up_object(d, AST_OBJ_FUNCTION, &named.node, false, &function, err))
        return err->code;
    if (function->function->result != TYPE_EVENT_TRIGGER || function->function->returns_set)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "function %s must return type event_trigger", function->name);
    if (function->namespace_oid == d->view->temp_oid)
        return session_unsupported(err, "an event trigger with a temporary function");
    if (ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *obj = cat_object_create(CLASS_EVENT_TRIGGER, oid, d->view->db_oid, name);
    obj->owner = d->s->role_oid;
    cat_uses_add(obj, function->oid);
    cat_set_attribute(obj, "event", event);
    cat_set_attribute(obj, "enabled", "O");
    cat_set_attribute(obj, "tags", tags);
    return ddl_put(d, NULL, obj, err);
}

static int define(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    if (!stmt->is_alter)
        return create(d, stmt, err);
    if (ddl_find_object(d, stmt->kind, stmt->name->items[0], KV_ACCESS_EXCLUSIVE, false, &obj, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(obj);
    cat_set_attribute(copy, "enabled", ddl_text_of(ast_to(def_elem, stmt->options->items[0])->arg));
    return ddl_put(d, obj, copy, err);
}

const struct ddl_class ddl_class_event_trigger = {.define = define};
