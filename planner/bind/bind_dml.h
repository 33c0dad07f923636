/* bind_dml.h: binding the statements that write: INSERT, UPDATE, DELETE (bind_dml.c) and MERGE
 * (bind_merge.c), as a statement of their own or within the WITH of one (bind_with.c).
 *
 * `parent` is the scope whose WITH they stand in, or NULL. A "row" is the table's full row
 * (plan_write.h) as expressions.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_DML_H
#define CAIRN_PLANNER_BIND_BIND_DML_H

#include "parser/ast.h"

struct binder;
struct expr;
struct query;
struct rel;
struct scope;

/* Any statement that can be planned. */
int bind_statement(struct binder *b, struct scope *parent, const struct ast_node *stmt,
                   struct query **out, struct err *err) MUST_CHECK;
/* Is it a SELECT whose WITH writes? Views and cursors cannot be. */
bool bind_writes_in_with(const struct ast_node *query);

int bind_merge(struct binder *b, const struct ast_merge_stmt *stmt, struct query **out,
               struct err *err) MUST_CHECK;

/* What MERGE is made of. verb: "insert into", for errors. */
int bind_dml_target(struct binder *b, const struct ast_range_var *rv, const char *verb,
                    struct rel **out, struct err *err) MUST_CHECK;
/* The rows that an INSERT proposes: q's FROM and targets. */
int bind_insert_rows(struct binder *b, struct scope *s, const struct ast_insert_stmt *stmt,
                     struct rel *target, struct query *q, struct err *err) MUST_CHECK;
/* A SET list as a row, with NULL where a column stays. */
int bind_set_list(struct binder *b, struct scope *s, const struct ast_list *list,
                  struct rel *target, struct expr ***out, struct err *err) MUST_CHECK;

#endif
