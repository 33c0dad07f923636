/* ast_print_foreign.c: prints the statements about wrappers, servers and user mappings. */
#include <string.h>

#include "parser/ast_print_int.h"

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
