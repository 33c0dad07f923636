/* ast_print_replication.c: prints the statements that define publications and subscriptions, and
 * those about foreign data. */
#include <string.h>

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

/* ---- foreign data ---- */

void print_foreign_options(struct printer *p, const char *before, const struct ast_list *options)
{
    static const char *const actions[] = {[AST_DEF_NONE] = "",
                                          [AST_DEF_SET] = "SET ",
                                          [AST_DEF_ADD] = "ADD ",
                                          [AST_DEF_DROP] = "DROP "};
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *o = print_option_at(options, i);
        print_format(p, "%s%s%s", i ? "" : before, i ? ", " : "OPTIONS (", actions[o->action]);
        print_name(p, o->name);
        print_clause(p, " ", o->arg);
    }
    print_text(p, options ? ")" : "");
}

static void print_attribute(struct printer *p, const struct ast_def_elem *e)
{
    if (strcmp(e->name, "type") == 0 || strcmp(e->name, "version") == 0) {
        print_text(p, e->name[0] == 't' ? " TYPE " : e->arg ? " VERSION " : " VERSION NULL");
        print_child(p, e->arg);
        return;
    }
    print_format(p, "%s %s", e->arg ? "" : " NO", e->name[0] == 'h' ? "HANDLER" : "VALIDATOR");
    if (e->arg) {
        print_text(p, " ");
        print_dotted(p, ast_to(node_list, e->arg)->items);
    }
}

void print_foreign_stmt(struct printer *p, const void *node)
{
    const struct ast_foreign_stmt *s = node;
    bool is_new = s->action == AST_DEF_ADD;
    print_text(p, is_new ? "CREATE " : s->action == AST_DEF_SET ? "ALTER " : "DROP ");
    print_text(p, ast_object_kind_name(s->kind));
    if (s->missing_ok)
        print_text(p, is_new ? " IF NOT EXISTS" : " IF EXISTS");
    print_clause(p, " FOR ", s->user);
    print_text(p, s->user ? " SERVER " : " ");
    print_name(p, s->name);
    for (uint32_t i = 0; i < ast_count(s->attributes); i++)
        print_attribute(p, print_option_at(s->attributes, i));
    if (s->wrapper) {
        print_text(p, " FOREIGN DATA WRAPPER ");
        print_name(p, s->wrapper);
    }
    print_foreign_options(p, " ", s->options);
}

void print_import_foreign_stmt(struct printer *p, const void *node)
{
    const struct ast_import_foreign_stmt *s = node;
    print_text(p, "IMPORT FOREIGN SCHEMA ");
    print_name(p, s->remote_schema);
    if (s->tables) {
        print_text(p, s->is_except ? " EXCEPT (" : " LIMIT TO (");
        print_list(p, s->tables, ", ");
        print_text(p, ")");
    }
    print_text(p, " FROM SERVER ");
    print_name(p, s->server);
    print_text(p, " INTO ");
    print_name(p, s->local_schema);
    print_foreign_options(p, " ", s->options);
}
