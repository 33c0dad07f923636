/* planner_options.h: the inputs of the binder and the planner, and the functions that DDL calls to
 * bind type names, stored expressions and view queries. */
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

/* Controls partition pruning by parameter values. A generic plan has to include every partition
 * that some parameter value may select. For a table with many partitions, the caller can instead
 * have a plan made for each execution. */
struct planner_pruning {
    /* The values of the parameters, or NULL if they are not known yet. */
    const struct datum *values;
    uint32_t n_values;
    /* The planner sets the remaining fields. If needs_values is set, partitions are missing from
     * the plan. Such a plan describes the statement's parameters and result, but must not be
     * executed. */
    bool needs_values;
    /* Partition counts before and after pruning, summed over the tables with many partitions. */
    uint32_t n_partitions, n_kept;
};

struct planner_options {
    const struct catalog_view *view;
    /* The settings used to parse literals. A plan is valid only while they stay the same. */
    const struct type_env *env;
    /* The settings for the literals of inlined functions, or NULL to use `env`. A prepared
     * statement keeps the settings from when it was prepared, but its functions do not. */
    const struct type_env *function_env;
    const char *text; /* The query string, used for error positions. */
    size_t text_len;
    uint32_t n_param_types;
    /* The declared parameter types. 0 means that the type is inferred. */
    const uint32_t *param_types;
    /* The variables of the enclosing routine (variable.h), or NULL outside a routine. */
    const struct planner_variables *variables;
    struct planner_pruning *pruning; /* NULL if the plan must be valid for all parameter values. */
    /* Allows more than n_param_types parameters and infers their types, as a Parse message needs.
     */
    bool params_extend;
    /* Adds result columns that identify the locked rows, for WHERE CURRENT OF
     * (bind/bind_current.h). */
    bool for_cursor;
    bool for_loop;        /* A routine runs other statements between the rows. */
    bool explain;         /* Fills in the titles and details that EXPLAIN shows. */
    bool hides_constants; /* Those details show a question mark for each constant. */
    bool unnest;          /* The unnest_subqueries setting, which enables decorrelation. */
    /* True if the cluster has other nodes, so that the planner must add EXCHANGE operators. */
    bool remote;
    uint16_t node_count; /* The size of that cluster. */
    /* True if session_replication_role is "replica", which determines the rules that fire. */
    bool is_replica;
    /* A subscription applies rows with this statement. An UPDATE may then set identity columns, and
     * a row that changes its partition fires no UPDATE triggers, as on a PostgreSQL subscriber. */
    bool applies_rows;
    bool tables_only; /* Forbids secondary indexes, because they may be newer than the snapshot. */
    /* The statement tests rows against the text of a table's check or partition bound. */
    bool validates_rows;
    /* True under SERIALIZABLE, where every key range that a scan covers can cause other
     * transactions to abort. */
    bool serializable;
    uint32_t cluster_version; /* A plan may call the built-in functions up to this version. */
    bool may_leave_unread;    /* The storage can keep long values that a write has not read. */
    /* If not 0, seeds random changes to the costs, so that plans other than the best are chosen. */
    uint32_t seed;
    /* The partitions that are being detached but that the transaction still sees. The list ends
     * with 0, and may be NULL. */
    const uint32_t *kept_partitions;
    /* Chooses between plans (cost/choice.h). If NULL, only the analytic cost model is used. */
    struct cost_judge *judge;
    struct plan_machine machine;
    /* Collects index recommendations (opt/index_advisor.h). NULL if none are wanted. */
    struct advice *advice;
    /* The statement is known to scan, so its parameters do not select a partial index. */
    bool is_seen_scanning;
    /* Estimates the number of rows and bytes in a physical table. */
    void (*size_est)(void *ctx, const struct kv_schema *schema, uint64_t *rows, uint64_t *bytes);
    /* Estimates the rows and bytes of a physical table that are not yet flushed to files. May be
     * NULL. */
    void (*unflushed_est)(void *ctx, const struct kv_schema *schema, uint64_t *rows,
                          uint64_t *bytes);
    /* Returns the column statistics of a table, or NULL if there are none. The result must not
     * change while a statement is planned. */
    const struct stat_table *(*stats)(void *ctx, const struct cat_object *table);
    void *ctx;
    const char *role_name, *database_name, *session_role_name;
    /* The OID of a table whose primary key is ignored when GROUP BY is checked for ungrouped
     * columns, except inside views, or 0. DDL sets it to test whether a view's query relies on that
     * key. */
    uint32_t keyless_table;
    uint32_t sealed_extension; /* The extension whose code this is (extension_seal.h), or 0. */
    /* What the plan may assume about the parameter values (opt/node/param_probe.h), or NULL. */
    struct param_probes *probes;
    /* Receives the newest built-in object that stored text uses (bind_version.h). May be NULL. */
    struct bind_version *newest;
};

/* ---- binding types and stored expressions for DDL (server/schema) ---- */

/* Resolves a parsed type name to its declared type. Unlike bind_type_name, it does not reduce a
 * domain to its base type (catalog_type.h). */
int bind_declared_type(const struct planner_options *options, const struct ast_type_name *name,
                       struct arena *arena, uint32_t *type, int32_t *typmod,
                       struct err *err) MUST_CHECK;
/* Builds an expression that converts parameter $1 of type `from` to the type `declared`, with an
 * assignment cast and any domain checks. */
int bind_conversion(const struct planner_options *options, uint32_t from, uint32_t declared,
                    struct arena *arena, struct expr **out, struct err *err) MUST_CHECK;
/* Binds the CHECK expression of a domain over `base` and returns its stored text in *bound. */
int bind_domain_expr(const struct planner_options *options, const struct ast_node *expr,
                     const struct cat_column *base, struct arena *arena, const char **bound,
                     struct err *err) MUST_CHECK;
/* Resolves a parsed type name to the type of its values, which for a domain is the base type. */
int bind_type_name(const struct planner_options *options, const struct ast_type_name *name,
                   struct arena *arena, uint32_t *type, int32_t *typmod,
                   struct err *err) MUST_CHECK;
/* Binds a column's DEFAULT expression, which must not refer to columns, and converts it to the
 * column's type with an assignment cast. Returns its stored text in *bound. */
int bind_default(const struct planner_options *options, const struct ast_node *expr,
                 const struct cat_column *column, struct arena *arena, const char **bound,
                 struct expr **tree, struct err *err) MUST_CHECK;
/* Binds an expression over one table, such as a CHECK constraint, index expression, index predicate
 * or generated column. `type` is the required result type, or 0 for any type. Returns the stored
 * text in *bound. */
int bind_table_expr(const struct planner_options *options, const struct ast_node *expr,
                    const struct cat_object *table, uint32_t type, const char *what,
                    struct arena *arena, const char **bound, struct expr **tree,
                    struct err *err) MUST_CHECK;
/* Binds a view's query. Returns its stored text, its columns and the relations that it reads. */
int bind_view_query(const struct planner_options *options, const struct ast_node *query,
                    struct arena *arena, const char **bound, struct cat_column **columns,
                    uint32_t *n_columns, uint32_t **depends, uint32_t *n_depends,
                    struct err *err) MUST_CHECK;

#endif
