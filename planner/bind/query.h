/* query.h: the bound query: what a statement means, resolved against a catalog view.
 *
 * Names are gone: every column is EXPR_COLUMN(rel, index), where `rel` is the number of a relation
 * in the planner's list (unique over the whole statement, so a subquery can be pulled up without
 * renumbering) and `index` the position in that relation's columns[]. A column of an enclosing
 * query is EXPR_OUTER(slot): each subquery lists the slots it reads and the expression of its
 * parent that feeds each (params), so a subquery is a function of its parameters.
 *
 * An expression subquery is EXPR_SUBQUERY with extra = struct sub_link; its args are the parent's
 * expressions for params, in order, so that walks over the parent see what it uses.
 *
 * Everything lives in the statement's arena. The rewrites (planner/rewrite) change queries in
 * place.
 */
#ifndef CAIRN_PLANNER_BIND_QUERY_H
#define CAIRN_PLANNER_BIND_QUERY_H

#include "planner/catalog/catalog.h"
#include "planner/plan/plan_op.h"
#include "planner/plan/plan_write.h"
#include "types/expr/tree.h"

/* REL_MAX limits the relations of a statement, for each of which the plan numbers an operator.
 * REL_NESTED_MAX limits those that are joined with or nested in each other, and so the depth of all
 * recursion over queries. */
enum { REL_MAX = UINT16_MAX, REL_NESTED_MAX = 512 };

enum rel_kind {
    REL_TABLE,    /* object; system tables too (object->relation->system) */
    REL_SUBQUERY, /* query */
    REL_FUNCTION, /* func with args; one or more columns */
    REL_VALUES,   /* rows */
    REL_CTE,      /* cte */
    REL_EXCLUDED, /* ON CONFLICT's excluded row, or a row of bind_returning.h */
};

struct rel_column {
    const char *name;
    uint32_t type;
    int32_t typmod;
    uint32_t collation;
    int32_t attnum; /* TABLE: attnum; or that of a hidden column, or REL_KEY for the key bytes */
};
/* Pseudo attnums. REL_OF_HEIRS: a column that tables below this one have, by its name and type.
 * REL_PRESENT: a column of a subquery that is always true, unless an outer join makes it null. */
enum { REL_PRESENT = -102, REL_OF_HEIRS = -101, REL_KEY = -100, REL_TABLEOID = -6, REL_XMAX = -5 };

struct rel {
    uint32_t number; /* in planner->rels */
    uint8_t kind;    /* enum rel_kind */
    bool lateral;
    bool scalar;   /* a function's values: the whole row is the value itself */
    bool nullable; /* on the side of an outer join that may be all nulls */
    bool ordinality;
    bool is_rule_row; /* OLD or NEW of a rule: subqueries in FROM see it without LATERAL */
    bool is_source;   /* VALUES: rows are pushed from outside (COPY FROM) */
    const char *alias;
    uint32_t n_columns;
    uint32_t n_visible; /* columns that names and * see: the first n_visible */
    struct rel_column *columns;
    const struct cat_object *object; /* TABLE */
    struct query *query;             /* SUBQUERY */
    struct cte *cte;                 /* CTE */
    uint32_t func;                   /* FUNCTION */
    uint32_t n_args;
    struct expr **args;
    uint32_t n_rows; /* VALUES: rows[r * n_columns + c] */
    struct expr **rows;
    uint8_t lock; /* enum kv_lock_mode asked by FOR UPDATE ..., or of the DML target */
    uint8_t wait;
    struct rel_access *access;  /* what it takes to use it (bind_access.h); NULL: nothing */
    struct write_view *through; /* a DML target that was named by a view (write_view.h) */
    /* TABLE with its partitions or heirs (opt/partitioned.h); those that its scan reads, once
     * planned. */
    bool partitioned;
    struct partition_node *read;
    bool takes_writes; /* a view that is written by its triggers or rules: it stays a subquery */
    /* Its rows are deleted to move to another partition of this table, or NULL. */
    const struct cat_object *left_within;
    bool routed; /* a partition that is written for a statement about its parent */
    const struct cat_object *whole; /* that parent, if its triggers want to see the rows */
};

/* Join tree: a leaf is one relation. */
struct join_node {
    bool is_leaf;
    uint32_t rel; /* leaf: number */
    uint8_t type; /* enum plan_join_type; RIGHT is bound as LEFT with sides swapped */
    bool null_aware;
    bool is_run_anew; /* It was made from a subquery with sub_link.is_run_anew. */
    struct join_node *left, *right;
    struct expr *on; /* NULL = true */
    bool lateral;    /* right side reads columns of the left through right_params */
};

struct query_param {
    uint32_t slot;     /* $outer slot */
    struct expr *from; /* the parent's expression */
};

/* Returns whether the parent only passes on the value, which comes from further out. */
static inline bool query_param_is_passed_on(const struct query_param *param)
{
    return param->from->op == EXPR_OUTER && param->from->index == param->slot;
}

struct target {
    struct expr *expr;
    const char *name;
    bool junk;          /* only for sorting or grouping */
    bool is_group_key;  /* an item of a GROUP BY with grouping sets means this target */
    uint32_t table_oid; /* of a plain column */
    int32_t attnum;
    uint32_t domain, collation; /* Set for a statement's result, before rewriting loses them. */
};

struct sort_item {
    uint32_t target; /* index into targets */
    bool desc, nulls_first;
    bool is_bytewise; /* It was written with USING ~<~ or ~>~. */
};

struct window_spec {
    const char *name;
    uint32_t n_partition;
    struct expr **partition;
    uint32_t n_order;
    struct expr_order *order;
    uint8_t frame_mode; /* 0 rows, 1 range, 2 groups */
    uint8_t start_kind, end_kind;
    struct expr *start_offset, *end_offset;
    /* RANGE with offsets, the planner's: the ordering column and its bounds for a row's frame */
    struct expr *range_key, *range_start, *range_end;
    uint8_t exclude;
};

enum set_kind {
    SET_NONE,
    SET_UNION,
    SET_UNION_ALL,
    SET_INTERSECT,
    SET_INTERSECT_ALL,
    SET_EXCEPT,
    SET_EXCEPT_ALL
};

struct cte {
    const char *name;
    uint32_t slot; /* spool number */
    struct query *query;
    bool recursive;   /* query is first UNION [ALL] recursive term */
    bool materialize; /* kept as a spool; else it was expanded where used */
    bool is_list;     /* It holds the list of an ANY or ALL, and not a WITH query of the user. */
    uint32_t n_refs;
    uint32_t n_columns;
    struct rel_column *columns;
    uint32_t n_added, n_hidden; /* its last columns: those of SEARCH and CYCLE; of these nobody's */
    bool in_recursion;          /* binding its own recursive term */
    struct pnode *body;         /* its plan, once made (planner/opt) */
    double rows;                /* estimated; 0 = not planned yet */
    struct cte_source *source;  /* Set if a reader may get its own copy (bind_with_reader). */
};

struct on_conflict {
    uint8_t action; /* enum plan_conflict */
    uint32_t n_arbiters;
    uint32_t
        *arbiters; /* positions in the table's indexes[]; hidden-rowid tables: same numbering */
    uint32_t excluded_rel;
    struct expr **set; /* by position in the full row; NULL = unchanged */
    struct expr *where;
};

/* MERGE: FROM joins source and target, `recheck` is that join's condition, `set_exprs` what its
 * UPDATEs write and `targets` what its INSERTs do. */
struct merge {
    struct expr *choice;                      /* number of the WHEN a row takes; 0: no action */
    struct expr *chosen;                      /* the column that holds it */
    struct expr *deletes, *updates, *inserts; /* conditions on `chosen`; NULL: no such action */
    struct expr *insert_number;               /* The number of one of the WHENs that insert. */
    bool has_by_source;                       /* Target rows without a source row take part. */
};

/* One of the statements that rules have made of one (planner/rule_plan.h). */
struct query_step {
    struct plan plan;
    bool returns, counts; /* its rows, their number: those of the whole */
};

struct query {
    uint8_t command;        /* enum plan_command */
    struct join_node *from; /* NULL = one empty row */
    struct expr *where;
    uint32_t n_targets;
    struct target *targets;
    uint32_t n_group;
    struct expr **group;
    uint32_t n_sets; /* grouping sets; 0 = plain */
    struct plan_list_u32 *sets;
    bool has_agg; /* aggregates in targets/having/sort, or GROUP BY / HAVING present */
    struct expr *having;
    uint32_t n_windows;
    struct window_spec *windows;
    bool has_window, has_srf;
    bool distinct;
    uint32_t n_distinct_on;
    uint32_t *distinct_on; /* target indexes */
    uint32_t n_sort;
    struct sort_item *sort;
    struct expr *limit, *offset; /* int8 */
    bool with_ties;
    uint8_t set; /* enum set_kind: then arms[0..n_arms) combine left to right; from/where/group
                    unused */
    uint32_t n_arms;
    struct query **arms;
    uint32_t n_values; /* top-level VALUES: bound as a REL_VALUES in from; kept for INSERT ...
                          VALUES with DEFAULT */
    uint32_t n_ctes;
    struct cte **ctes;
    uint32_t n_params;
    struct query_param *params;
    bool locks;    /* FOR UPDATE/SHARE: rel->lock says which */
    bool may_lock; /* An enclosing query locks its rows. `locks` is set unless that can do it. */
    /* WHERE again, its subqueries as written: asked of rows that changed while they were waited
     * for. NULL: WHERE has no subqueries, which rewriting could turn into joins */
    struct expr *recheck;
    bool rewritten;
    bool is_in_exists; /* Only its first row is needed. It is set before the rewrites. */
    bool is_barrier; /* its conditions hide rows from those of the query around it (leakproof.h) */
    bool reads_varying;  /* a WITH outside of it that changes with an enclosing query's row */
    bool reads_volatile; /* It reads a WITH query outside of it that is volatile or writes. */

    /* DML */
    uint32_t target_rel;
    struct expr **set_exprs; /* UPDATE: by full-row position, NULL = unchanged. INSERT: targets give
                                the full row */
    struct on_conflict *conflict;
    uint32_t n_returning;
    struct target *returning;
    struct returned_rows *returned; /* OLD and NEW of RETURNING (bind_returning.h), or NULL. */
    struct merge *merge;
    uint32_t n_given;          /* INSERT: values of a row, as it is written */
    struct view_level *levels; /* what OLD and NEW stand for (bind_rule.h) */
    uint32_t n_steps;
    struct query_step *steps;
    bool in_with; /* its rows do not count for the command tag */
    bool shares;  /* the statement writes in more places than this one */
    bool leaves;  /* a DELETE of rows that go to another partition, or an UPDATE of rows that may */
    bool updates_settings; /* It is a query that stands for an UPDATE (settings_update.h). */
    bool has_locked_input; /* See plan_modify.has_locked_input. */
    bool is_merge_action;  /* It writes the rows of one kind of action of a MERGE. */
};

/* Returns the number of targets that are not junk. They come first. */
static inline uint32_t query_output_count(const struct query *q)
{
    uint32_t n = 0;
    while (n < q->n_targets && !q->targets[n].junk)
        n++;
    return n;
}

struct plan_list_u32 {
    uint32_t n;
    uint32_t *items;
};

struct ast_sub_link;

struct sub_link {
    uint8_t kind;        /* enum plan_subplan_kind */
    struct query *query; /* ANY/ALL: its single target is the boolean comparison */
    /* ANY made from IN / = ANY: kept for unnesting */
    bool is_in;
    struct expr *test;  /* in the parent's terms */
    struct expr *inner; /* in the query's terms */
    /* The binder's: what is written alike, in one query, may be one; NULL: never */
    const struct ast_sub_link *written;
    uint64_t hash;                 /* of that; 0: nobody asked yet */
    const struct ast_node *source; /* Its text, by which a recheck's copy is recognized, or NULL. */
    bool is_shared;                /* A recheck uses it too, so it must not become a join. */
    bool is_run_anew;              /* PostgreSQL makes no join of it, so a recheck runs it anew. */
    uint32_t subplan;              /* 1 + the number of the subplan of all its uses, or 0. */
    uint64_t inputs;               /* The inputs of that subplan (plan_subplan.h). */
};

/* Returns whether all arguments of the EXPR_SUBQUERY `e` are values from further out that its query
 * only passes on. All uses of such a subquery share one subplan. */
static inline bool subquery_passes_on(const struct expr *e)
{
    const struct query *q = ((const struct sub_link *)e->extra)->query;
    for (uint32_t i = 0; i < e->n_args; i++)
        if (i >= q->n_params ||
            !query_param_is_passed_on(&(struct query_param){q->params[i].slot, e->args[i]}))
            return false;
    return true;
}

#endif
