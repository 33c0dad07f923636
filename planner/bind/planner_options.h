/* planner_options.h: the inputs of the binder and the planner, and the entry points with which DDL
 * binds type names, stored expressions and view queries. */
#ifndef CAIRN_PLANNER_BIND_PLANNER_OPTIONS_H
#define CAIRN_PLANNER_BIND_PLANNER_OPTIONS_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"
#include "planner/cost/pipeline.h"
#include "planner/plan/plan.h"
#include "planner/stat/stat.h"
#include "types/expr/tree.h"
#include "types/type/type.h"

struct planner_variables;

/* A plan for all parameter values has to include every partition that some value may select. For a
 * table with many partitions the caller can instead have a plan made for each execution. */
struct planner_pruning {
    const struct datum *values; /* of the parameters; NULL: they are not known yet */
    uint32_t n_values;
    /* The planner sets the rest. With needs_values, partitions are missing from the plan. It
     * describes the statement's parameters and result, but it must not be executed. */
    bool needs_values;
    uint32_t n_partitions, n_kept; /* of the tables with many partitions */
};

struct planner_options {
    const struct catalog_view *view;
    const struct type_env
        *env;         /* literals are read by it; a plan is only good for equal settings */
    const char *text; /* the query string, for error positions */
    size_t text_len;
    uint32_t n_param_types;
    const uint32_t *param_types;               /* 0 = infer */
    const struct planner_variables *variables; /* of a routine (variable.h); NULL = none */
    struct planner_pruning *pruning;           /* NULL: the plan must serve all parameter values */
    bool params_extend;       /* more parameters than n_param_types may occur and be inferred (Parse
                           message) */
    bool for_cursor;          /* the result tells which rows it has locked (bind/bind_current.h) */
    bool explain;             /* fill titles and details */
    bool unnest;              /* setting */
    bool remote;              /* the cluster has other nodes: place EXCHANGEs */
    bool is_replica;          /* session_replication_role, for rules */
    bool tables_only;         /* secondary indexes may be younger than the snapshot */
    bool serializable;        /* all that a scan covers may end other transactions */
    uint32_t seed;            /* not 0: costs are disturbed by it, for other plans than the best */
    struct cost_judge *judge; /* cost/choice.h; NULL: the analytic model alone */
    struct plan_machine machine;
    struct advice *advice; /* opt/index_advisor.h; NULL: none is wanted */
    /* Estimated rows and bytes of a storage. */
    void (*size_est)(void *ctx, const struct kv_schema *schema, uint64_t *rows, uint64_t *bytes);
    /* Those of them that no file holds yet. May be NULL. */
    void (*unflushed_est)(void *ctx, const struct kv_schema *schema, uint64_t *rows,
                          uint64_t *bytes);
    /* What is known of a table's columns; NULL = nothing. Constant while a statement is planned. */
    const struct stat_table *(*stats)(void *ctx, const struct cat_object *table);
    void *ctx;
    const char *role_name, *database_name, *session_role_name;
    uint32_t keyless_table; /* OID: GROUP BY does without its primary key, but not inside views */
};

/* Binding of stored pieces, for DDL (server/sql). */

/* A type name of the grammar as it is declared: a domain stays one (catalog_type.h). */
int bind_declared_type(const struct planner_options *options, const struct ast_type_name *name,
                       struct arena *arena, uint32_t *type, int32_t *typmod,
                       struct err *err) MUST_CHECK;
/* $1, of type `from`, converted to a declared type as in an assignment. */
int bind_conversion(const struct planner_options *options, uint32_t from, uint32_t declared,
                    struct arena *arena, struct expr **out, struct err *err) MUST_CHECK;
/* The CHECK of a domain over `base`. */
int bind_domain_expr(const struct planner_options *options, const struct ast_node *expr,
                     const struct cat_column *base, struct arena *arena, const char **bound,
                     struct err *err) MUST_CHECK;
/* A type name of the grammar: the type of its values. */
int bind_type_name(const struct planner_options *options, const struct ast_type_name *name,
                   struct arena *arena, uint32_t *type, int32_t *typmod,
                   struct err *err) MUST_CHECK;
/* DEFAULT expression: no columns, coerced by assignment to the column's type; *bound is its bound
 * text. what: "DEFAULT". */
int bind_default(const struct planner_options *options, const struct ast_node *expr,
                 const struct cat_column *column, struct arena *arena, const char **bound,
                 struct expr **tree, struct err *err) MUST_CHECK;
/* CHECK, index expression, predicate, generated column over one table. type: required (0 = any). */
int bind_table_expr(const struct planner_options *options, const struct ast_node *expr,
                    const struct cat_object *table, uint32_t type, const char *what,
                    struct arena *arena, const char **bound, struct expr **tree,
                    struct err *err) MUST_CHECK;
/* A view's query: its columns, the relations it reads, its bound text. */
int bind_view_query(const struct planner_options *options, const struct ast_node *query,
                    struct arena *arena, const char **bound, struct cat_column **columns,
                    uint32_t *n_columns, uint32_t **depends, uint32_t *n_depends,
                    struct err *err) MUST_CHECK;

#endif
