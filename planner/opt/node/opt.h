/* opt.h: what the planner's files share: physical nodes, relation sets, the statement being
 * planned.
 *
 * A pnode is one operator before emission. Its output columns are expressions (outs): column c of
 * its batches holds the value of outs[c], an expression over the query's relations. A parent's
 * expression is computed from a child's outs by replacing each subtree equal to some outs[c] by
 * that column (emit.c); what remains must be computable from columns alone. So no renumbering is
 * written anywhere but in one function.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_OPT_H
#define CAIRN_PLANNER_OPT_NODE_OPT_H

#include "planner/bind/binder.h"
#include "planner/catalog/physical.h"
#include "planner/opt/node/relset.h"
#include "planner/plan/plan_op.h"
#include "planner/plan/plan_write.h"
#include "planner/stat/stat.h"

struct pspan {
    uint32_t n_eq;
    uint8_t low_form, high_form; /* enum plan_bound_form */
    struct expr **eq;
    struct expr *low, *high;
    bool low_incl, high_incl;
    bool may_fail; /* its terms are in the filter too */
    uint32_t each; /* 1 + the place in eq of an array: a span for each of its elements; 0 = none */
};

struct ptest {
    uint32_t column_id;
    uint8_t op, mode; /* enum plan_test_op, enum plan_test_mode */
    struct expr *value, *written, *guard;
};

struct pnode {
    uint16_t kind; /* enum plan_op_kind */
    struct pnode *child[2];
    uint32_t n_outs;
    struct expr **outs;      /* how parents name the columns */
    struct expr **defs;      /* PROJECT: what to compute for each */
    const struct pnode *own; /* a subquery's: the node by whose names its own terms go; or NULL */
    double rows;             /* given */
    double scanned;          /* SCAN, LOOKUP_JOIN, CATALOG_SCAN: looked at */
    double cost;             /* of the whole subtree, microseconds (price.c) */
    double startup;          /* of it: before the first row */
    struct plan_work work;
    uint64_t rels;    /* those of the first 64 relations that it reads */
    uint64_t set;     /* whose rows it gives (row_hints.h); 0: nobody asks */
    double fetched;   /* SCAN: rows that pass its tests, if it has any */
    double sifted;    /* SCAN: the share of them that the key filters of joins drop */
    uint32_t n_order; /* the order its rows come in */
    struct expr_order *order;
    /* The estimate that its row count teaches (learned_rows.h), or NULL. */
    const struct learned_scope *learned;
    uint64_t learned_members;

    /* filter of SCAN, CATALOG_SCAN, FILTER; residual or condition of joins */
    uint32_t n_terms;
    struct expr **terms;

    /* SCAN, LOOKUP_JOIN */
    struct rel *rel;
    const struct cat_index *index; /* NULL: the table's own storage by its hidden row id */
    const struct kv_schema *schema;
    uint32_t n_ids;
    uint32_t *ids; /* stable column ids, one per out (SCAN) or right out (LOOKUP_JOIN) */
    uint32_t n_spans;
    struct pspan *spans;
    uint32_t n_tests;
    struct ptest *tests;
    bool ordered, reverse, with_key, full_key; /* ordered, of a HASH_JOIN: keeps_order */
    uint8_t lock, wait;
    bool through;           /* LOOKUP_JOIN: the index gives the table's keys, that the columns */
    struct psearch *search; /* KEY_SCAN */
    const struct pbirth_order *by_birth; /* See emit/birth_order.h. It may be NULL. */
    const struct pnearest *nearest; /* VECTOR_SCAN */
    /* CATALOG_SCAN: the value of each enum system_key, or NULL. NULL: all rows are generated. */
    struct expr **catalog_keys;
    const struct foreign_query *remote; /* FOREIGN_SCAN: see foreign_tree.h. It may be NULL. */
    uint32_t entries_max;               /* EITHER */
    float trial_share;                  /* EITHER: as in plan_either. */

    /* PROJECT: outs. VALUES: rows. FUNCTION_SCAN: rel. */
    struct expr **rows_exprs;
    uint32_t n_rows;

    /* joins */
    uint8_t join_type;
    bool null_aware;
    uint32_t n_keys;
    struct expr **left_keys,
        **right_keys; /* hash keys; lookup: left_keys are values of the leading key parts */
    uint32_t n_params;
    struct query_param *params; /* APPLY: slots fed from left columns */
    bool takes_first;           /* APPLY: plan_apply's; its order is `sort` */
    uint32_t repeats;

    /* SORT, LIMIT, DISTINCT, AGGREGATE, WINDOW */
    uint32_t n_sort;
    struct expr_order *sort;
    struct expr *limit, *offset;
    bool with_ties, by_runs, per_group;
    uint32_t n_group;
    struct expr **group;
    uint32_t n_calls;
    struct expr **calls; /* EXPR_AGG or EXPR_WINDOW */
    bool own_order;      /* each call sorts its input for itself */
    uint32_t n_sets;
    struct plan_list_u32 *sets;
    struct expr *grouping; /* pseudo column of the grouping bitmap */
    struct window_spec *window;
    uint32_t n_partition; /* For an incremental SORT, the keys by which its input is ordered. */

    uint8_t setop;
    uint32_t slot;
    bool distinct;
    bool varies, keeps_rows; /* WITH: the second asks for plan_with.inputs. */

    /* Distribution over the nodes (emit/distribute.h) */
    const struct pexchange *exchange; /* EXCHANGE */
    uint8_t agg_mode;                 /* AGGREGATE: enum plan_agg_mode */
    bool reads_all_shards;            /* SCAN: it is not divided among the nodes. */

    /* DML */
    struct query *query;
    uint32_t n_carried;
    const char *remote_write; /* FIRE: the whole statement for a foreign server, or NULL */
    bool bulk;
    uint8_t fill;        /* enum plan_fill_mode */
    struct query *locks; /* LOCK_ROWS */
    struct route *route; /* ROUTE (partitioned.h) */
    /* LOCK_ROWS of a SELECT (recheck.h) */
    const struct recheck *recheck;
};

/* A column that conditions alone read is not carried further once all that they read is joined. */
struct column_use {
    uint64_t partners; /* those relations; all ones: it is read to the end */
    float width;       /* 0: not asked yet */
};

/* What the planner was told of a relation. */
struct known {
    bool asked;
    double rows, bytes;             /* rows >= 1 */
    const struct stat_table *stats; /* NULL = none */
    struct bound_index *indexes;    /* those that were needed so far (index_trees) */
    /* The expressions with statistics, or NULL until they are needed (estimate_expression.c). */
    struct known_expressions *expressions;
    struct column_use *uses;                /* by column; NULL: all are read to the end */
    struct known_storage *storages;         /* those that were priced so far */
    const struct planned_subquery *planned; /* The last plan of a subquery (join_int.h), or NULL. */
    struct expr **terms;                    /* The conditions of a table that has been planned. */
    uint32_t n_terms;
    double rows_kept;  /* The rows that pass them. */
    double referenced; /* The fraction of its key range that a join can reach, or 0 for all. */
    /* mark_used's */
    bool is_in_from;
    uint64_t named_columns;      /* A bit for each column that an expression names, modulo 64. */
    uint32_t n_reads;            /* places that name a column of it, or more */
    struct join_node *left_join; /* whose right side it is alone; NULL = none */
    struct query *query;         /* The query in whose FROM it is. */
};

/* A part of FROM that has its plan before the rest has (limit_pushdown.c). */
struct planned_join {
    const struct join_node *join;
    struct pnode *rows;
};

struct decorrelation_offer;
/* The planner's addition to enum expr_sub_traits: the subquery runs again whenever the operator
 * that uses its value does (access/access_stable.c). */
enum { EXPR_SUB_PER_RUN = EXPR_SUB_VARIES << 1 };

struct planner {
    struct binder *b;
    const struct planner_options *opt;
    struct arena *arena;
    uint64_t **used;             /* per relation: bitmap of columns read anywhere */
    struct known *known;         /* per relation */
    struct expr *limit, *offset; /* of the query being planned, while they bound a scan */
    /* Of joins that a LIMIT may cut short: they are planned twice, the second time perhaps without
     * this share of their rows. */
    bool is_cut_short;
    bool ignores_marks; /* The join search compares plans without price_marks. */
    double unread;
    double unread_in_order;   /* the same, of rows that come in the LIMIT's order */
    struct unit **subqueries; /* by relation: as the first time made them; NULL: no second comes */
    struct planned_join planned;
    const struct expr *nearest;     /* See ../access/access_nearest.h. It is usually NULL. */
    const struct search *key_hints; /* See ../key_hints.h. It is usually NULL. */
    /* A bit for the slot of each WITH query that is spooled only because it has several readers. */
    uint64_t shared_ctes;
    struct trial_cache *trials; /* The conditions that were evaluated on statistics, or NULL. */
    /* emission */
    bool writes_only_locally;  /* No write can reach a foreign server while rows are read. */
    uint32_t statement_traits; /* enum expr_traits of all that the statement computes */
    struct plan_builder pb;
    struct buf code;
    uint32_t n_ops, n_pipelines;
    uint32_t *fragments, n_fragments, cap_fragments;
    uint32_t *subplans, n_subplans, cap_subplans;
    struct kv_schema const **schemas;
    bool *are_only_checked; /* Whether only the checks of foreign keys use each of `schemas`. */
    uint32_t n_schemas, cap_schemas;
    struct value_needs *value_needs; /* What the writers need of their tables' long values. */
    bool writes, is_volatile, reads_settings, rechecks_settings, in_fragment;
    bool may_run_again; /* What is being planned can be rescanned, as a correlated subquery is. */
    bool is_in_subplan; /* It is a subquery of an expression, so no fetch ends within its run. */
    bool uses_session;  /* The plan has something that rules out PLAN_PLAIN_INSERT. */
    uint32_t pipeline;
    uint64_t inputs_read; /* The inputs of the subplan that is being written (plan_subplan.h). */
    uint32_t recursion_depth; /* The number of RECURSIVE operators around the current operator. */
    uint32_t libraries;       /* The library_set of the functions that fragments call. */
    struct fragment_draft *draft; /* The fragment that is being written (emit/emit_fragment.c). */
    int (*judge_decorrelation)(struct planner *p, const struct decorrelation_offer *offer,
                               bool *is_refused, struct err *err);
};

/* rewrite/rewrite.c: pull-up, unnesting, folding, outer-join reduction; in place. */
int rewrite_query(struct planner *p, struct query *q, struct err *err);
/* factor.c: adds a WHERE or ON term that is an OR, with what all its arms demand as terms
 * of their own. */
void factor_or(struct planner *p, struct expr *e, struct expr ***terms, uint32_t *n, uint32_t *cap);
/* A subquery in FROM whose neighbour's column became a value when that was pulled up has nobody to
 * feed it from: the value takes the parameter's place. */
int settle_params(struct planner *p, struct query *q, struct err *err);

/* Terms of a conjunction. */
void split_terms(struct arena *arena, struct expr *e, struct expr ***terms, uint32_t *n,
                 uint32_t *cap);
struct expr *replace_slots(struct planner *p, struct expr *e, const struct query_param *params,
                           uint32_t n, struct err *err);

/* Elements of an array; ten, when they are not known. */
uint32_t count_items(const struct expr *array);
/* otherwise may be NULL. */
struct expr *make_case(struct planner *p, struct expr *when, struct expr *then,
                       struct expr *otherwise);
/* Reads no row: it decides for all of them, and before what a row may ask. */
bool is_for_all(const struct expr *e);
/* Returns whether `e` has one value for all rows of its query. Unlike is_for_all, this accepts
 * stable routines and all subqueries that do not read the row, even volatile ones. */
bool is_row_independent(const struct expr *e);
/* Returns whether `e`, which may be NULL, can stand in several places of a plan. It then makes no
 * volatile call itself, and each of its subqueries has one value for the whole statement. */
bool may_copy_expr(const struct expr *e);
/* Returns whether `n` is a FILTER that is tested once, before its child runs. */
bool is_one_time_filter(const struct pnode *n);
/* Returns the conditions in PostgreSQL's order: cheap ones first, and otherwise as written. */
struct expr **order_terms(struct planner *p, struct expr *const *terms, uint32_t n);

/* node.c */
struct pnode *node_new(struct planner *p, enum plan_op_kind kind, struct pnode *a, struct pnode *b);
void node_outs(struct planner *p, struct pnode *n, struct expr **outs, uint32_t n_outs);
struct pnode *node_filter(struct planner *p, struct pnode *child, struct expr **terms, uint32_t n);
struct pnode *node_project(struct planner *p, struct pnode *child, struct expr **outs, uint32_t n);
/* The first n_outs columns under other names. Of the order what these can say: rows still come in
 * all of it. */
void node_rename(struct planner *p, struct pnode *n, struct expr **outs, uint32_t n_outs);
/* Position of an equal expression among the outs; -1 = none. */
int32_t node_find(const struct pnode *n, const struct expr *e);
/* The child with every expression of `wanted` among its outs (a PROJECT above it when something
 * must be computed). */
struct pnode *node_with(struct planner *p, struct pnode *child, struct expr **wanted, uint32_t n);
struct pnode *node_sort(struct planner *p, struct pnode *child, const struct expr_order *keys,
                        uint32_t n, struct expr *limit, struct expr *offset);
/* Rows that a LIMIT and OFFSET (int8 expressions or NULL) need: 0 = all. For anything but
 * constants, this is only an estimate. */
double limit_value(const struct expr *limit, const struct expr *offset);
bool node_ordered_by(const struct pnode *n, const struct expr_order *keys, uint32_t n_keys);

/* estimate.c */
const struct known *rel_known(struct planner *p, const struct rel *rel); /* a TABLE */
/* Share of rows that pass. */
double term_selectivity(struct planner *p, struct expr *e);
double terms_selectivity(struct planner *p, struct expr *const *terms, uint32_t n);
/* Distinct combinations of the expressions' values among `rows` rows. */
double exprs_distinct(struct planner *p, struct expr *const *es, uint32_t n, double rows);
double expr_width(struct planner *p, const struct expr *e); /* bytes */
struct join_size {
    double left, right; /* rows */
    struct expr **left_keys, **right_keys;
    uint32_t n_keys;
    struct expr **terms; /* the rest of the condition */
    uint32_t n_terms;
};
double join_rows(struct planner *p, const struct join_size *j, uint8_t type);

/* price.c */
/* Sets work, cost and startup from everything else of the node. */
void node_price(struct planner *p, struct pnode *n);
/* Sets the cost of a node that one query computes on a foreign server, from tables of that size. */
void price_foreign_query(struct pnode *n, double table_rows);
/* Cost when only the first `rows` rows are taken. */
double cost_of_part(const struct pnode *n, double rows);
/* Sets work alone. */
void node_work(struct planner *p, struct pnode *n);
/* What the cost of one way is multiplied by to get other plans than the best: 1 without a seed. */
double price_noise(const struct planner *p, uint64_t way);
/* Microseconds that count against reading so many rows of a table, beside the time it takes. */
double price_marks(const struct planner *p, double rows);
/* The rows that the spans of a way into one table cover, however few of them are asked for. */
double rows_covered(const struct pnode *n);

/* column_pruning.c: the plan without the columns that nothing reads any more. */
struct pnode *narrow_plan(struct planner *p, struct pnode *root);

/* Plans how to read the rows of one relation (access_choice.c). `order` is the wanted order, and
 * may be NULL. */
int plan_rel(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
             const struct expr_order *order, uint32_t n_order, struct pnode **out, struct err *err);
/* A way to look rows up by equality with outer expressions. */
struct lookup_way {
    const struct cat_index *index;
    struct expr **keys; /* by leading key part */
    uint32_t n_keys;
    bool *consumed; /* by term */
    bool unique;
};
/* The best that has all used columns, and the best that only leads to the rows. */
enum { LOOKUP_COVERING, LOOKUP_THROUGH, LOOKUP_WAYS };
void find_lookups(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                  const struct relset *left, struct lookup_way ways[LOOKUP_WAYS]);
struct pnode *make_lookup(struct planner *p, struct pnode *left, struct rel *rel,
                          const struct cat_index *index, struct expr **keys, uint32_t n_keys,
                          bool unique, uint8_t join_type);
/* Does it give a row for each entry of the index below it? An OFFSET then skips entries. */
bool follows_entries(const struct pnode *n);
/* The value as an expression of the column's type, or NULL when its meaning could change. */
struct expr *fit_value(struct planner *p, struct expr *value, uint32_t type);
enum opclass_strategy flip_strategy(enum opclass_strategy s); /* of value op column */

/* The type of plan_rel and plan_partitioned_scan. */
typedef int table_planner(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                          const struct expr_order *order, uint32_t n_order, struct pnode **out,
                          struct err *err);
/* minmax_index.c: *rows, all that q's aggregate calls are computed from, become the few that
 * decide. */
int plan_extremes(struct planner *p, const struct query *q, struct expr *const *calls, uint32_t n,
                  table_planner *plan_partitions, struct pnode **rows, struct err *err);
/* The one table with an index that q reads, and all its conditions; else NULL. */
struct rel *find_only_table(struct planner *p, const struct query *q, struct expr ***terms,
                            uint32_t *n_terms);
bool is_extreme(const struct expr *call); /* a plain min or max */
/* plan_first_by_index for it. */
int plan_extreme(struct planner *p, struct rel *rel, struct expr *const *terms, uint32_t n_terms,
                 const struct expr *call, struct pnode **out, struct err *err) MUST_CHECK;
/* Of rel's rows that pass the terms one with the least value (desc: the greatest), not null; NULL:
 * no index has that order. */
int plan_first_by_index(struct planner *p, struct rel *rel, struct expr *const *terms,
                        uint32_t n_terms, struct expr_order by, struct pnode **out,
                        struct err *err) MUST_CHECK;
/* The same of any rows, by looking at all; one with a null if there is no other. */
struct pnode *plan_first_of(struct planner *p, struct pnode *rows, struct expr_order by);
/* A comparison that some value of args[side] passes only if their least or greatest does: *by. */
bool is_decided_by_extreme(const struct expr *term, int side, struct expr_order *by);

/* join.c */
/* Few tables and nothing else: those may be planned twice; a subquery is changed by it. *n: 0. */
bool has_tables_only(const struct planner *p, const struct join_node *j, uint32_t *n);
int plan_from(struct planner *p, struct join_node *from, struct expr **terms, uint32_t n_terms,
              const struct expr_order *order, uint32_t n_order, struct pnode **out,
              struct err *err);
/* push.c: conditions that may as well stand in the subquery go there; the others stay. */
int push_terms(struct planner *p, const struct rel *rel, struct expr ***terms, uint32_t *n,
               struct err *err);
/* HAVING that asks for a group's keys is asked of its rows. */
void lower_having(struct planner *p, struct query *q);
/* select.c: outs of the result: the visible targets first, junk after when keep_junk. */
int plan_query(struct planner *p, struct query *q, bool keep_junk, struct pnode **out,
               struct err *err);
struct expr_order *sort_keys(struct planner *p, const struct query *q);
/* Rows for the sets among the expressions, but for those the child has computed. */
struct pnode *plan_srf(struct planner *p, struct expr *const *exprs, uint32_t n_exprs,
                       struct pnode *child);
/* Plans materialised CTEs, first; later puts their spools above the plan that reads them. */
int plan_cte_bodies(struct planner *p, struct query *q, struct err *err);
void plan_ctes_of(struct planner *p, struct query *q, struct pnode **node);
/* `reader` with `body` in a spool. writer: the body's query if it writes, else NULL. */
struct pnode *plan_spool(struct planner *p, uint32_t slot, struct pnode *body, struct query *writer,
                         struct pnode *reader);
/* dml.c */
int plan_dml(struct planner *p, struct query *q, struct pnode **out, struct err *err);
/* emit.c */
int emit_plan(struct planner *p, struct query *q, struct pnode *root, struct plan *out,
              struct err *err);
/* emit_dml.c */
int emit_node(struct planner *p, struct pnode *n, plan_off *out, struct err *err);
int emit_program(struct planner *p, const struct pnode *left, const struct pnode *right,
                 struct expr *const *outs, uint32_t n, bool filter, plan_off *out, struct err *err);
uint32_t emit_schema(struct planner *p, const struct kv_schema *schema);
uint32_t emit_checked_schema(struct planner *p, const struct kv_schema *schema);
void emit_base(struct planner *p, const struct pnode *n, const plan_off *children,
               struct plan_op *op);
/* Emits the IDs of the columns that `n` reads from its table. emit_base has filled `op`. */
struct plan_list emit_column_ids(struct planner *p, const struct pnode *n,
                                 const struct plan_op *op);
struct plan_list emit_key_parts(struct planner *p, const struct cat_relation *r,
                                const struct cat_index *index);
int emit_dml(struct planner *p, struct pnode *n, plan_off child, plan_off *out, struct err *err);
struct plan_col emit_col(const struct planner *p, const struct expr *e);
int map_expr(struct planner *p, const struct pnode *left, const struct pnode *right, struct expr *e,
             struct expr **out, struct err *err);
/* Completes *sub, of q's plan `root`, and adds it to the statement's. */
int emit_subplan(struct planner *p, const struct query *q, struct pnode *root,
                 struct plan_subplan *sub, uint32_t *index, struct err *err) MUST_CHECK;
void describe_node(struct planner *p, const struct pnode *n, struct buf *title,
                   struct buf *details);
void expr_print(struct planner *p, const struct expr *e, struct buf *out);

#endif
