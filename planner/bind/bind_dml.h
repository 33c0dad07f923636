/* bind_dml.h: binds the data-modifying statements INSERT, UPDATE, DELETE (bind_dml.c) and MERGE
 * (bind_merge.c), either at the top level or inside a WITH clause (bind_with.c).
 *
 * `parent` is the scope whose WITH clause contains the statement, or NULL at the top level. In this
 * file, a "row" is an array with one expression for each column of the table's full row (see
 * plan_write.h).
 */
#ifndef CAIRN_PLANNER_BIND_BIND_DML_H
#define CAIRN_PLANNER_BIND_BIND_DML_H

#include "parser/ast.h"

struct binder;
struct expr;
struct query;
struct rel;
struct scope;

/* Binds any statement that can be planned: a query, INSERT, UPDATE, DELETE or MERGE. */
int bind_statement(struct binder *b, struct scope *parent, const struct ast_node *stmt,
                   struct query **out, struct err *err) MUST_CHECK;
/* Returns true if `query` is a SELECT with a data-modifying statement in its WITH clause. Views and
 * cursors do not allow such queries. */
bool bind_writes_in_with(const struct ast_node *query);

int bind_merge(struct binder *b, struct scope *parent, const struct ast_merge_stmt *stmt,
               struct query **out, struct err *err) MUST_CHECK;

/* Fails with feature_not_supported (0A000) for a superuser, and with insufficient_privilege (42501)
 * for any other role. */
int bind_refuse_catalog_write(const char *catalog, bool is_superuser, struct err *err);

/* Binds the target relation of a data-modifying statement. `verb` names the command in error
 * messages, for example "insert into". This function and the next two are exported for MERGE. */
int bind_dml_target(struct binder *b, const struct ast_range_var *rv, const char *verb,
                    struct rel **out, struct err *err) MUST_CHECK;
/* Binds the rows that an INSERT proposes to insert and stores them as the FROM clause and targets
 * of `q`. */
int bind_insert_rows(struct binder *b, struct scope *s, const struct ast_insert_stmt *stmt,
                     struct rel *target, struct query *q, struct err *err) MUST_CHECK;
/* Binds a SET list and returns it in *out as a full row, with NULL for each column that is not
 * assigned. */
int bind_set_list(struct binder *b, struct scope *s, const struct ast_list *list,
                  struct rel *target, struct expr ***out, struct err *err) MUST_CHECK;

#endif
