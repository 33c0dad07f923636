/* newer_keywords.c: finds the names in printed SQL that version 18 needs in quotes. */
#include "server/builtin/newer_keywords.h"

#include <string.h>

#include "planner/catalog/search_path.h"

#define LOWER "abcdefghijklmnopqrstuvwxyz_"
#define LETTERS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

static bool prints_sql(enum host_func func)
{
    switch (func) {
    case HOST_PG_GET_EXPR:
    case HOST_PG_GET_EXPR_EXT:
    case HOST_PG_GET_VIEWDEF_NAME:
    case HOST_PG_GET_VIEWDEF:
    case HOST_PG_GET_VIEWDEF_NAME_EXT:
    case HOST_PG_GET_VIEWDEF_EXT:
    case HOST_PG_GET_VIEWDEF_WRAP:
    case HOST_PG_GET_INDEXDEF:
    case HOST_PG_GET_INDEXDEF_EXT:
    case HOST_PG_GET_CONSTRAINTDEF:
    case HOST_PG_GET_CONSTRAINTDEF_EXT:
    case HOST_PG_GET_RULEDEF:
    case HOST_PG_GET_RULEDEF_EXT:
    case HOST_PG_GET_TRIGGERDEF:
    case HOST_PG_GET_TRIGGERDEF_EXT:
    case HOST_PG_GET_STATISTICSOBJDEF_COLUMNS:
    case HOST_PG_GET_PARTKEYDEF:
    case HOST_PG_GET_PARTITION_CONSTRAINTDEF:
    case HOST_PG_GET_FUNCTIONDEF:
    case HOST_PG_GET_FUNCTION_ARG_DEFAULT:
    case HOST_PG_GET_FUNCTION_ARGUMENTS:
    case HOST_PG_GET_FUNCTION_IDENTITY_ARGUMENTS:
    case HOST_PG_GET_FUNCTION_RESULT:
    case HOST_PG_GET_FUNCTION_SQLBODY:
    case HOST_FORMAT_TYPE:
    case HOST_PG_GET_STATISTICSOBJDEF:
        return true;
    default:
        return false;
    }
}

/* Returns the length of the word, quoted text or single character at `at`. The printer doubles
 * quotes, which therefore read as two adjacent tokens. */
static size_t measure_token(const char *at)
{
    size_t word = strspn(at, LETTERS "0123456789");
    if (word)
        return word;
    size_t tag = *at == '$' ? strspn(at + 1, LETTERS) + 2 : 1;
    if (!strchr("'\"$", *at) || at[tag - 1] != *at)
        return 1;
    for (const char *end = at + tag; (end = strchr(end, *at)); end++)
        if (strncmp(end, at, tag) == 0)
            return (size_t)(end - at) + tag;
    return strlen(at);
}

static bool needs_quotes(const char *sql, const char *at, size_t len)
{
    static const char *const words[] = {"json_array",  "json_arrayagg",  "json_exists",
                                        "json_object", "json_objectagg", "json_query",
                                        "json_scalar", "json_serialize", "json_table",
                                        "json_value",  "merge_action",   "system_user"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strlen(words[i]) == len && memcmp(words[i], at, len) == 0)
            return true;
    if (len != strlen("json") || memcmp(at, "json", len) != 0)
        return false;
    /* The type stays bare. A name is part of a path, is called, or has a type after it. */
    return (at > sql && at[-1] == '.') || at[len] == '.' || at[len] == '(' ||
           (at[len] == ' ' && strspn(at + len + 1, LOWER "\"") > 0) ||
           strncmp(at + len, " =>", strlen(" =>")) == 0;
}

/* In PostgreSQL, merge_action() is syntax, and the quoted name means a user's function. */
static bool is_merge_action(const struct catalog_view *view, const char *sql, const char *at)
{
    return strncmp(at, "merge_action()", strlen("merge_action()")) == 0 &&
           (at == sql || at[-1] != '.') && !search_path_has_routine(view, "merge_action");
}

void newer_keywords_quote(struct host_answer *a, enum host_func func)
{
    if (a->view->pg_version < PG_18 || a->out->null || !prints_sql(func))
        return;
    const struct bytes_view *printed = &a->out->u.bytes;
    const char *sql = arena_strndup(a->arena, (const char *)view_data(printed), printed->len);
    if (!strstr(sql, "json") && !strstr(sql, "merge_action") && !strstr(sql, "system_user"))
        return;
    struct buf quoted = {0};
    for (const char *at = sql; *at;) {
        size_t len = measure_token(at);
        bool is_quoted = needs_quotes(sql, at, len) && !is_merge_action(a->view, sql, at);
        buf_put(&quoted, "\"", is_quoted);
        buf_put(&quoted, at, len);
        buf_put(&quoted, "\"", is_quoted);
        at += len;
    }
    answer_buf(a, &quoted);
}
