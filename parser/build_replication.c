/* build_replication.c: builds the statements that define publications and subscriptions. */
#include "parser/build_replication_int.h"

static const char *turn_into_schema(struct ast_publication_item *item)
{
    if (item->where)
        return "WHERE clause not allowed for schema";
    if (item->columns)
        return "column specification not allowed for schema";
    if (item->table && (item->table->schema || item->table->only))
        return "invalid schema name";
    item->schema = item->table ? item->table->name : NULL;
    item->table = NULL;
    return NULL;
}

struct ast_list *build_publication_items(struct parse_state *ps, struct ast_list *items,
                                         struct ast_publication_item *item)
{
    const char *problem = NULL;
    if (!items)
        problem = "invalid publication object list";
    else if (!ast_to(publication_item, items->items[ast_count(items) - 1])->table)
        problem = turn_into_schema(item);
    else if (!item->table)
        problem = "invalid table name";
    if (problem && !ps->failed) {
        build_error(ps, ERR_SYNTAX_ERROR, item->node.start, "%s", problem);
        if (!items)
            err_detail(ps->err, "One of TABLE or TABLES IN SCHEMA must be specified before a "
                                "standalone table or schema name.");
    }
    return ADD(items, item);
}

struct ast_node *build_publication(struct parse_state *ps, struct parse_token verb,
                                   const char *name, struct ast_list *items,
                                   struct ast_list *options)
{
    struct ast_publication_stmt *stmt = NEW(publication_stmt, verb);
    stmt->action = (enum ast_replication_action)verb.value;
    stmt->name = name;
    stmt->items = items;
    stmt->options = options;
    return &stmt->node;
}

struct ast_node *build_subscription(struct parse_state *ps, struct parse_token verb,
                                    const char *name, const char *connection,
                                    struct ast_list *publications, struct ast_list *options)
{
    struct ast_subscription_stmt *stmt = NEW(subscription_stmt, verb);
    stmt->action = (enum ast_replication_action)verb.value;
    stmt->name = name;
    stmt->connection = connection;
    stmt->publications = publications;
    stmt->options = options;
    return &stmt->node;
}
