/* ast_print_replication.c: prints the statements that define publications and subscriptions. */
#include "parser/ast_print_int.h"

static void print_options(struct printer *p, const char *keyword, const struct ast_list *options)
{
    if (!options)
        return;
    print_text(p, keyword);
    print_reloptions(p, options);
}

static void print_head(struct printer *p, enum ast_replication_action action, const char *noun,
                       const char *name)
{
    print_text(p, action == AST_REPLICATION_CREATE ? "CREATE " : "ALTER ");
    print_text(p, noun);
    print_name(p, name);
    if (action != AST_REPLICATION_CREATE)
        print_format(p, " %s", ast_replication_action_name(action));
}

void print_publication_item(struct printer *p, const void *node)
{
    const struct ast_publication_item *item = node;
    print_text(p, item->table ? "TABLE " : "TABLES IN SCHEMA ");
    if (item->table)
        print_child(p, item->table);
    else if (item->schema)
        print_name(p, item->schema);
    else
        print_text(p, "CURRENT_SCHEMA");
    print_columns(p, item->columns);
    print_clause(p, " WHERE (", item->where);
    print_text(p, item->where ? ")" : "");
}

void print_publication_stmt(struct printer *p, const void *node)
{
    const struct ast_publication_stmt *stmt = node;
    bool creates = stmt->action == AST_REPLICATION_CREATE;
    print_head(p, stmt->action, "PUBLICATION ", stmt->name);
    if (stmt->has_all_tables)
        print_text(p, " FOR ALL TABLES");
    if (stmt->items)
        print_text(p, creates ? " FOR " : " ");
    print_list(p, stmt->items, ", ");
    print_options(p, creates ? " WITH " : " ", stmt->options);
}

void print_subscription_stmt(struct printer *p, const void *node)
{
    const struct ast_subscription_stmt *stmt = node;
    bool has_publication = stmt->publications || stmt->action == AST_REPLICATION_REFRESH;
    print_head(p, stmt->action, "SUBSCRIPTION ", stmt->name);
    if (stmt->connection) {
        print_text(p, stmt->action == AST_REPLICATION_CREATE ? " CONNECTION " : " ");
        print_literal(p, stmt->connection);
    }
    print_text(p, has_publication ? " PUBLICATION" : "");
    print_text(p, stmt->publications ? " " : "");
    print_strings(p, stmt->publications);
    print_options(p, has_publication ? " WITH " : " ", stmt->options);
}
