/* ast_print_int.h: what the printers share. A printer appends the parts of one node (text and
 * children) in order; the driver prints them one after the other. See ast_print.h for the
 * invariants. */
#ifndef CAIRN_PARSER_AST_PRINT_INT_H
#define CAIRN_PARSER_AST_PRINT_INT_H

#include "parser/ast_print.h"

struct printer;
typedef void print_fn(struct printer *p, const void *node);

void print_text(struct printer *p, const char *text);
enum print_style print_style_of(const struct printer *p);
/* A new line, indented by `plus` more than the level; on one line: `flat`. */
void print_line(struct printer *p, int plus, const char *flat);
void print_shift(struct printer *p, int by); /* of the level */
void print_format(struct printer *p, const char *fmt, ...) PRINTF_LIKE(2, 3);
void print_name(struct printer *p, const char *name);
void print_name_copy(struct printer *p, const char *name); /* of a name that will not stay */
void print_literal(struct printer *p, const char *text);
void print_child(struct printer *p, const void *node); /* as it stands; NULL prints nothing */
void print_operand(struct printer *p,
                   const struct ast_node *n); /* in brackets unless of one piece */
void print_primary(struct printer *p, const struct ast_node *n); /* casts in brackets too */
void print_list(struct printer *p, const struct ast_list *list, const char *separator);
void print_dotted(struct printer *p, const struct ast_list *name);   /* a.b.c */
void print_strings(struct printer *p, const struct ast_list *names); /* a, b, c */
void print_columns(struct printer *p, const struct ast_list *names); /* " (a, b)" or nothing */
/* Prints `before` and "(a, b)", or nothing if the list is NULL. */
void print_bracketed(struct printer *p, const char *before, const struct ast_list *list);
void print_operator(struct printer *p, const struct ast_list *name);
void print_clause(struct printer *p, const char *before, const void *node); /* both or neither */
void print_targets(struct printer *p, const struct ast_list *targets);
void print_assignments(struct printer *p, const struct ast_list *targets);
void print_insert_columns(struct printer *p, const struct ast_list *targets);
void print_indirection(struct printer *p, const struct ast_list *indirection);
void print_behavior(struct printer *p, enum ast_drop_behavior behavior);
/* words, then the name, or `all` where there is none */
void print_verb(struct printer *p, const char *words, const char *name, const char *all);
const struct ast_def_elem *print_option_at(const struct ast_list *options, uint32_t i);
void print_setting(struct printer *p, const char *name); /* a.b */
void print_object(struct printer *p, enum ast_object_kind kind, const struct ast_node *object);
void print_reloptions(struct printer *p, const struct ast_list *options); /* "(a = 1, b)" */

bool print_is_canonical(const struct printer *p);
/* Prints the node and returns true if its canonical form differs from its usual one. */
bool print_canonical(struct printer *p, const struct ast_node *node);
/* Print the keys of ORDER BY, GROUP BY, PARTITION BY and DISTINCT ON. */
void print_key(struct printer *p, const struct ast_node *key);
void print_keys(struct printer *p, const struct ast_list *keys);

/* The table of each file: tag -> printer, NULL when it is another file's. */
void print_xml_cast(struct printer *p, const struct ast_type_cast *cast);
bool print_xml_form(struct printer *p, const struct ast_func_call *c); /* false: it is none */
void print_xml_table(struct printer *p, const void *node);
void print_xml_column(struct printer *p, const void *node);
void print_json_clause(struct printer *p, const void *node);
void print_json_argument(struct printer *p, const void *node);
void print_json_column(struct printer *p, const void *node);
void print_json_test(struct printer *p, const void *node);
void print_json_operand(struct printer *p, const void *node);
void print_publication_item(struct printer *p, const void *node);
void print_publication_stmt(struct printer *p, const void *node);
void print_subscription_stmt(struct printer *p, const void *node);
void print_foreign_stmt(struct printer *p, const void *node);
void print_import_foreign_stmt(struct printer *p, const void *node);
/* Prints `before` and "OPTIONS (...)", or nothing if there are no options. */
void print_foreign_options(struct printer *p, const char *before, const struct ast_list *options);
void print_event_trigger(struct printer *p, const struct ast_define_stmt *stmt);

print_fn *print_query_fn(enum ast_tag tag);
print_fn *print_table_fn(enum ast_tag tag);
print_fn *print_object_fn(enum ast_tag tag);
print_fn *print_stmt_fn(enum ast_tag tag);
print_fn *print_role_fn(enum ast_tag tag);

#endif
