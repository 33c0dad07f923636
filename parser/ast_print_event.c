/* ast_print_event.c: prints what follows the name in CREATE and ALTER EVENT TRIGGER. */
#include "parser/ast_print_int.h"

void print_event_trigger(struct printer *p, const struct ast_define_stmt *stmt)
{
    struct ast_node *const *options = stmt->options->items;
    uint32_t count = ast_count(stmt->options);
    const struct ast_node *last = ast_to(def_elem, options[count - 1])->arg;
    if (stmt->is_alter) {
        char enabled = ast_to(string, last)->text[0];
        print_text(p, enabled == 'D' ? " DISABLE" : " ENABLE");
        print_text(p, enabled == 'R' ? " REPLICA" : enabled == 'A' ? " ALWAYS" : "");
        return;
    }
    print_text(p, " ON ");
    print_name(p, ast_to(string, ast_to(def_elem, options[count - 2])->arg)->text);
    for (uint32_t i = 0; i + 2 < count; i++) {
        const struct ast_def_elem *filter = ast_to(def_elem, options[i]);
        const struct ast_list *values = ast_to(node_list, filter->arg)->items;
        print_text(p, i ? " AND " : " WHEN ");
        print_name(p, filter->name);
        for (uint32_t k = 0; k < ast_count(values); k++) {
            print_text(p, k ? ", " : " IN (");
            print_literal(p, ast_string_at(values, k));
        }
        print_text(p, ")");
    }
    print_text(p, " EXECUTE FUNCTION ");
    print_dotted(p, ast_to(node_list, last)->items);
    print_text(p, "()");
}
