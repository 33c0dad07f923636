/* binder.h: what the binder's files share.
 *
 * A struct binder is one statement's binding; a struct scope is one query level: the names its FROM
 * offers, a link to the enclosing level, and what the clause being bound allows (aggregates,
 * windows). Recursion over the tree goes through bind_deeper, which continues on a new stack
 * segment when the present one runs low. */
#ifndef CAIRN_PLANNER_BIND_BINDER_H
#define CAIRN_PLANNER_BIND_BINDER_H

#include "base/buf.h"
#include "parser/ast.h"
#include "planner/bind/bind_nesting.h"
#include "planner/bind/bind_xmin.h"
#include "planner/bind/planner_options.h"
#include "planner/bind/query.h"
#include "types/func/aggregate/agg.h"

struct scope;

struct binder {
    const struct planner_options *opt;
    const struct catalog_view *view;
    struct arena *arena;
    /* Conversions lie below the binding of SQL, but the checks of a domain are SQL. */
    int (*check_domain)(struct binder *b, struct expr **e, uint32_t declared, struct err *err);
    int (*inline_call)(struct binder *b, const struct cat_object *function, struct expr **call,
                       struct err *err);
    int (*call_cast)(struct binder *b, uint32_t func, struct expr **e, struct err *err);
    struct bind_trace *trace; /* Records the binder's decisions (bind_trace.h). Usually NULL. */
    struct rel **rels;
    uint32_t n_rels, cap_rels;
    uint32_t n_outer; /* $outer slots handed out */
    uint32_t n_ctes;
    uint32_t n_calls;   /* of volatile functions, numbered */
    uint32_t n_queries; /* with n_rels a bound of how deep the bound tree nests */
    uint32_t *param_types;
    uint32_t n_params, cap_params;
    uint32_t *param_domains; /* The domain that was inferred for each parameter, or 0. */
    uint32_t n_param_domains, cap_param_domains;
    uint32_t *depends; /* OIDs */
    uint32_t *locks;   /* enum kv_table_lock of each */
    uint32_t n_depends, cap_depends;
    uint32_t view_depth;
    bool is_refresh;           /* of a materialized view: all of the statement is bound text */
    bool is_in_system_view;    /* Built-in queries see the newest columns of pg_catalog. */
    uint32_t as_role;          /* whose privileges count: a view's owner; 0: the current user's */
    const struct err *refusal; /* the first privilege found missing (bind_access.h) */
    bool has_guards;           /* leakproof.h */
    /* Binds what writes within the statement's WITH (bind_statement); NULL: nothing may. */
    int (*bind_writer)(struct binder *b, struct scope *parent, const struct ast_node *stmt,
                       struct query **out, struct err *err);
    struct rule_context *rules; /* rule_context.h; NULL: no rule is being applied */
    uint8_t first_lock;         /* 1 + ast_lock_strength of FOR UPDATE's first kin */
    bool collates;              /* it has met a collation (collate.h) */
    bool avoids_lock_waits;     /* PLAN_AVOIDS_LOCK_WAITS */
    bool calls_stable;          /* PLAN_CALLS_STABLE */
    bool sets_generated;        /* The statement sets a generated column to DEFAULT. */
    bool shows_snapshot;        /* The statement calls pg_current_snapshot. */
    bool has_locale;   /* The database has rules for order or case. */
    bool infers_index; /* The target of ON CONFLICT is being bound. */
    struct rel *inserted;                 /* binding RETURNING of an INSERT: its target */
    const struct cat_object *bound_table; /* numbered columns belong to it */
    uint32_t bound_rel;
    bool records_refs; /* binding what will be stored: every table it names is kept */
    struct view_ref *refs;
    uint32_t n_refs, cap_refs;
    struct stored_literal *literals; /* and the constants of that text */
    uint32_t n_literals, cap_literals;
    struct stored_name *names; /* and its columns named without their table */
    uint32_t n_names, cap_names;
    struct ast_list *replaced;      /* Pairs of a node and the node that is stored for it. */
    const char *casts, *used_casts; /* See stored_context.h. */
    /* The arguments of the last call that fitted no function, as written and as bound. */
    const struct ast_list *unresolved;
    struct expr **unresolved_args;
    /* bind_expr and bind_call, for the files that they call in turn. */
    int (*bind_expr)(struct binder *b, struct scope *s, const struct ast_node *node,
                     struct expr **out, struct err *err);
    int (*bind_call)(struct binder *b, struct scope *s, const struct ast_func_call *call,
                     struct expr **out, struct err *err);
    struct bind_nesting nesting;
    struct bind_xmin xmin;
    bool has_current_of; /* PLAN_CURRENT_OF */
};

/* Is this the text that will be stored, not that of a view it reads? What a later reader would take
 * for something else is then written anew in the tree. */
static inline bool bind_stores(const struct binder *b)
{
    return b->records_refs && b->view_depth == 0;
}

/* A name FROM offers: a relation's alias, with the columns it shows. */
struct scope_rel {
    struct rel *rel;
    const char *alias; /* NULL: join without alias (columns only) */
    bool visible;      /* by qualified name */
    bool lateral_only; /* not yet: right side of a join being bound */
};

/* A column an unqualified name may mean, in * order. */
struct scope_column {
    const char *name;
    struct expr *expr;
    struct rel *rel;   /* NULL: merged USING column */
    bool lateral_only; /* as its relation's */
    bool hidden;       /* merged away by USING / NATURAL: only qualified */
};

enum clause {
    CLAUSE_NONE,
    CLAUSE_SELECT,
    CLAUSE_WHERE,
    CLAUSE_ON,
    CLAUSE_GROUP,
    CLAUSE_HAVING,
    CLAUSE_ORDER,
    CLAUSE_LIMIT,
    CLAUSE_VALUES,
    CLAUSE_RETURNING,
    CLAUSE_SET,
    CLAUSE_DEFAULT,
    CLAUSE_CHECK,
    CLAUSE_INDEX,
    CLAUSE_PREDICATE,
    CLAUSE_FROM_FUNCTION,
    CLAUSE_FILTER,
    CLAUSE_AGG_ARG,
    CLAUSE_WINDOW,
    CLAUSE_DISTINCT_ON,
    CLAUSE_GENERATED,
    CLAUSE_CALL,
    CLAUSE_WHEN,
    CLAUSE_TRANSFORM,
    CLAUSE_STATISTICS,
};

struct scope {
    struct scope *parent;
    const struct scope *level; /* what a hint may name beyond this: ON: all of FROM so far, INSERT:
                                  its table. NULL: nothing */
    struct query *query;
    uint32_t n_rels, cap_rels;
    struct scope_rel *rels;
    uint32_t n_columns, cap_columns;
    struct scope_column *columns;
    struct cte_scope *ctes;
    enum clause clause;
    bool has_agg, has_window, has_srf;
    bool in_agg;       /* inside an aggregate's arguments: no other aggregate may be */
    bool keep_unknown; /* output columns of type unknown stay so: their type is decided outside */
    bool arms_keep_unknown; /* those of the query that is bound next */
    bool is_barrier;        /* names of the parent are not visible (no LATERAL) but in hints */
    const struct ast_list *window_defs;
    struct bound_sub *subs; /* subqueries but those of WHERE and ON, the last one first */
};

struct bound_sub {
    struct expr *expr;
    bool is_key; /* stands in GROUP BY */
    struct bound_sub *next;
};

struct cte_scope {
    struct cte *cte;
    struct cte_scope *next;
};

/* bind.c */
int bind_error(struct binder *b, const struct ast_node *at,
               struct err *err); /* adds the position; returns err->code */
/* The same from an expression: its `position` is a 1-based byte offset of the text. */
int bind_expr_error(struct binder *b, const struct expr *e, struct err *err);
struct rel *bind_new_rel(struct binder *b, enum rel_kind kind, const char *alias);
struct rel *bind_rel(const struct binder *b, uint32_t number);
int bind_check_rels(const struct binder *b, struct err *err); /* are there too many? */
/* The plan reads the object; or it takes the table lock `mode` on it (enum kv_table_lock; 0:
 * none). */
void bind_depend(struct binder *b, uint32_t oid);
void bind_use(struct binder *b, uint32_t oid, uint32_t mode);
void bind_init(struct binder *b, const struct planner_options *options, struct arena *arena);
void *bind_grow(struct binder *b, void *items, uint32_t n, uint32_t *capacity, size_t size);
int bind_deeper(struct binder *b, int (*fn)(void *), void *arg, struct err *err);
bool bind_stack_low(void);

/* scope.c */
int scope_add_rel(struct binder *b, struct scope *s, struct rel *rel, bool columns,
                  struct err *err);
/* Is it the plain name of one or more columns of the relations in FROM? */
bool scope_has_column(struct scope *s, const struct ast_node *node);
int scope_find_column(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
                      struct expr **out, struct err *err);
/* Expands * or rel.* into targets. */
/* What a star stands for, written out; NULL: not all of it has a name of its own. */
struct ast_list *scope_star_columns(struct binder *b, struct scope *s,
                                    const struct ast_column_ref *ref);
int scope_expand_star(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
                      struct target **targets, uint32_t *n, uint32_t *cap, struct err *err);
/* name_hints.c: reports a name that is not in scope, with what was perhaps meant. table: NULL, or
 * what the column was qualified with. */
int scope_no_column(struct binder *b, const struct scope *s, const char *table, const char *column,
                    const struct ast_node *at, struct err *err);
int scope_no_table(struct binder *b, struct scope *s, const char *schema, const char *table,
                   const struct ast_node *at, struct err *err);
/* bind_record.c */
struct expr *bind_whole_row(struct binder *b, struct rel *rel);
/* Returns the expression that makes the anonymous record `e`, or `e` if it is not known. */
struct expr *bind_record_origin(struct binder *b, struct expr *e);
/* The fields of a record with their names; 0 when they are not known before it is computed. */
uint32_t bind_record_fields(struct binder *b, struct expr *e, struct target **fields);
/* Older versions stored (t).a and (t).* as they were written: a field is called as the view's FROM
 * has the column; NULL: the table got it later. */
const char *bind_field_name(const struct binder *b, const struct target *field);
int bind_record_field(struct binder *b, struct expr *e, const char *name, const struct ast_node *at,
                      struct expr **out, struct err *err) MUST_CHECK;

struct expr *rel_column_expr(struct binder *b, struct rel *rel, uint32_t at);
/* Returns a reference to the column with this attribute number, or NULL if there is none. */
struct expr *rel_attnum_expr(struct binder *b, struct rel *rel, int32_t attnum);
/* For what is stored: a column of s's own FROM by name; NULL: it has none there. */
struct ast_node *scope_column_name(struct binder *b, struct scope *s, const struct expr *column);
struct scope_rel *scope_find_rel(struct scope *s, const char *schema, const char *name);
struct expr *scope_outer(struct binder *b, struct scope *from, struct scope *owner,
                         struct expr *expr);

/* bound.c: the bound text of a tree that `b` has bound with records_refs. table: whose columns it
 * names, or NULL. */
int bind_make_bound(const struct binder *b, const struct ast_node *tree,
                    const struct cat_object *table, const char **bound, struct err *err);

/* The same for a statement: the tables that it reads are kept with their columns. */
int bind_make_bound_query(const struct binder *b, const struct ast_node *query, const char **bound,
                          struct err *err);

/* bind_type.c: see planner.h */

/* coerce.c */
enum coercion { COERCE_IMPLICIT = 'i', COERCE_ASSIGNMENT = 'a', COERCE_EXPLICIT = 'e' };
bool coerce_possible(uint32_t from, uint32_t to, enum coercion context);
/* Reports "cannot cast type" when impossible. Resolves unknown literals and parameters. */
int coerce_to(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
              enum coercion context, struct expr **out, struct err *err);
/* For column assignment: PostgreSQL's message names the column. */
int coerce_assign(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                  const char *column, struct expr **out, struct err *err);
int coerce_bool(struct binder *b, struct expr *e, const char *what, struct expr **out,
                struct err *err);
/* The common type of several expressions (UNION, CASE, VALUES...). what: "CASE". */
int coerce_common(struct binder *b, struct expr *const *exprs, uint32_t n, const char *what,
                  uint32_t *type, struct err *err);
int32_t coerce_common_typmod(struct expr *const *exprs, uint32_t n, uint32_t type);
/* unknown -> text, where the final type of an output column is decided. */
int coerce_unknown_text(struct binder *b, struct expr *e, struct expr **out, struct err *err);
bool bind_is_polymorphic_container(uint32_t type);

/* resolve.c: operators and functions */
int resolve_oper(struct binder *b, const struct ast_list *name, struct expr *left,
                 struct expr *right, const struct ast_node *at, struct expr **out, struct err *err);
int resolve_oper_name(struct binder *b, const char *name, struct expr *left, struct expr *right,
                      const struct ast_node *at, struct expr **out, struct err *err);
/* What a literal is read as that stands right of the operator. */
uint32_t resolve_right_type(struct binder *b, const struct ast_list *name, uint32_t left);
/* resolve_func.c */
struct call_args {
    struct expr **items;
    const char **names; /* of arguments given as name => value; NULL: none is */
    uint32_t n;
    bool variadic; /* the last is VARIADIC array */
    bool of_procedure;
};
/* The function a call means. `call` becomes what it takes: coerced, in its order, complete. *func
 * NULL: a cast of the one argument to *result. For aggregates and SRFs the caller makes the node.
 */
int resolve_func(struct binder *b, const struct ast_list *name, struct call_args *call,
                 const struct ast_node *at, const struct func_info **func, uint32_t *result,
                 struct err *err);
/* The equality function and operator for two already coerced expressions of one type. */
int resolve_equal(struct binder *b, uint32_t type, uint32_t *func, uint32_t *oper,
                  const struct ast_node *at, struct err *err);

/* bind_expr.c */
int bind_expr(struct binder *b, struct scope *s, const struct ast_node *node, struct expr **out,
              struct err *err);
int bind_list(struct binder *b, struct scope *s, const struct ast_list *list, struct expr ***out,
              uint32_t *n, struct err *err);
/* a op b, where either may be a row. */
int bind_pair(struct binder *b, struct scope *s, const struct ast_list *name,
              const struct ast_node *left, const struct ast_node *right, const struct ast_node *at,
              struct expr **out, struct err *err);
int bind_bool(struct binder *b, struct scope *s, const struct ast_node *node, enum clause clause,
              const char *what, struct expr **out, struct err *err);
/* WHERE for the rows that a statement locks: q->where, and q->recheck if it has subqueries. */
int bind_locked_where(struct binder *b, struct scope *s, struct query *q,
                      const struct ast_node *where, struct err *err);
/* bind_call.c */
/* The WINDOW clause, whether its windows are used or not. */
int bind_window_defs(struct binder *b, struct scope *s, struct err *err);
bool bind_same_window(const struct window_spec *a, const struct window_spec *w);
/* An int8 with this typmod holds a pair: place * 65536 + element (information_schema's
 * _pg_expandarray). */
enum { TYPMOD_ARRAY_ITEM = 0x7061 };
int bind_call(struct binder *b, struct scope *s, const struct ast_func_call *call,
              struct expr **out, struct err *err);
int bind_grouping(struct binder *b, struct scope *s, const struct ast_grouping_func *g,
                  struct expr **out, struct err *err);
/* bind_ordered_set.c: percentile_cont(0.5) WITHIN GROUP (ORDER BY x) and its kin. What one is
 * ordered by (NULL: it is another call); then, that being of a type, what to bind instead. */
int ordered_argument(struct binder *b, const struct ast_func_call *call,
                     const struct ast_node **out, struct err *err);
int ordered_tree(struct binder *b, const struct ast_func_call *call, uint32_t type,
                 struct expr *fraction, struct ast_node **out, struct err *err);
/* bind_in.c */
int bind_in(struct binder *b, struct scope *s, const struct ast_a_expr *e, struct expr **out,
            struct err *err);
int bind_between(struct binder *b, struct scope *s, const struct ast_a_expr *e, struct expr **out,
                 struct err *err);
/* bind_subscript.c: subscripts i..*end of the list, one after another, on *e. */
int bind_subscripts(struct binder *b, struct scope *s, const struct ast_a_indirection *a,
                    uint32_t i, uint32_t *end, struct expr **e, struct err *err);
/* bind_sub.c */
/* What to group, sort or tell rows apart by is the first target that is written alike, as a whole:
 * its subqueries become that one's. */
void bind_unite_target(struct binder *b, const struct query *q, const struct expr *e);
int bind_sub_link(struct binder *b, struct scope *s, const struct ast_sub_link *link,
                  struct expr **out, struct err *err);
/* The columns of a query's only row: (a, b) = (SELECT ...). Each asks by itself, so that volatile
 * functions are refused. */
int bind_sub_row(struct binder *b, struct scope *s, const struct ast_node *query,
                 struct expr ***columns, uint32_t *n, struct err *err);

/* bind_select.c */
int bind_query(struct binder *b, struct scope *parent, const struct ast_node *stmt, bool barrier,
               struct query **out, struct err *err);
int bind_targets(struct binder *b, struct scope *s, const struct ast_list *list,
                 struct target **targets, uint32_t *n, struct err *err);
/* Adds the items to *out, with the fields of a row in place of each row.* among them. */
int bind_spread_row(struct binder *b, struct scope *s, const struct ast_list *items,
                    struct ast_list **out, struct err *err) MUST_CHECK;
/* The same for each row of VALUES. */
int bind_spread_values(struct binder *b, struct scope *s, const struct ast_select_stmt **values,
                       struct err *err) MUST_CHECK;
/* Adds a junk target unless an equal one is there; gives its index. */
uint32_t bind_add_target(struct binder *b, struct query *q, struct expr *e);
/* calls.c */
/* enum expr_traits of all that a query computes. */
uint32_t query_traits(const struct binder *b, const struct query *q);
/* Returns whether the query reads the outer value in `slot`. */
bool query_reads_outer(const struct binder *b, const struct query *q, uint32_t slot);
/* Does it hang on the row of a query around the one whose WITH it is? */
bool cte_varies(const struct cte *cte);
/* sum(random()) written twice is two sums, unlike sum(x): equal trees are computed once. Last of
 * all, when ORDER BY has found what it means by reading the same. */
void bind_number_calls(struct binder *b, const struct query *q);
/* What an item of ORDER BY, GROUP BY or DISTINCT ON means: an output column's position or name; -1:
 * neither. */
int bind_output_position(struct binder *b, const struct query *q, const struct ast_node *node,
                         const char *clause, int32_t *found, struct err *err);
int bind_output_name(struct binder *b, const struct query *q, const struct ast_node *node,
                     const char *clause, int32_t *found, struct err *err);
int bind_check_sortable(struct binder *b, const struct expr *e, const struct ast_node *at,
                        struct err *err);
/* bind_group.c */
int bind_group_by(struct binder *b, struct scope *s, struct query *q, const struct ast_list *list,
                  bool distinct, struct err *err);
/* Every column outside of aggregates is grouped by, or follows from what is. */
int bind_check_grouped(struct binder *b, struct query *q, struct err *err);
/* bind_from.c */
int bind_from(struct binder *b, struct scope *s, const struct ast_list *from,
              struct join_node **out, struct err *err);
int bind_table_rel(struct binder *b, const struct ast_range_var *rv, struct rel **out,
                   struct err *err);
int bind_from_item(struct binder *b, struct scope *s, const struct ast_node *item,
                   struct join_node **out, struct err *err);
/* bind_json.c: the query that stands for json_to_record and its kin, where $1 is *arg; nothing for
 * other functions. */
int json_record_query(struct binder *b, const struct ast_range_function *f, struct buf *sql,
                      struct ast_node **arg, struct err *err);
/* The live columns in order (a full row), the hidden row id, with partitions (unless `only`) the
 * OID of a row's partition, then the key bytes. */
void bind_table_columns(struct binder *b, struct rel *rel, const struct cat_object *obj, bool only);
/* A relation for an object already found. */
struct rel *bind_object_rel(struct binder *b, const struct cat_object *obj);
struct join_node *bind_leaf(struct binder *b, struct rel *rel);
/* recursion.c: what WITH RECURSIVE may look like. */
/* Its queries, each after those it reads. */
int recursion_order(struct binder *b, const struct ast_with_clause *with,
                    const struct ast_common_table_expr ***out, struct err *err);
bool recursion_mentions(struct binder *b, struct ast_node *query, const char *name);
/* Of one that reads itself. */
int recursion_check(struct binder *b, const struct ast_common_table_expr *def, struct err *err);
/* All but the last, recursive term. */
struct ast_node *recursion_start(struct binder *b, const struct ast_select_stmt *stmt);

/* bind_with.c */
/* Replaces *cte by a new copy if it is NOT MATERIALIZED and already has a reader. */
int bind_with_reader(struct binder *b, struct cte **cte, struct err *err) MUST_CHECK;
int bind_with(struct binder *b, struct scope *s, const struct ast_with_clause *with,
              struct err *err);
/* bind_dml.c */
/* Gives rel every column of the table's full row first (visible ones in order), then hidden row id
 * and key bytes. */
int bind_default_of(struct binder *b, const struct cat_object *table,
                    const struct cat_column *column, struct expr **out, struct err *err);
/* Binds a stored default or generation expression, and assigns it to the column. */
int bind_stored_value(struct binder *b, const struct cat_object *table, uint32_t rel,
                      const char *bound, const struct cat_column *column, struct expr **out,
                      struct err *err);
/* A stored bound text over `rel`'s table (check, generated, index expression). rel 0: none. */
int bind_stored(struct binder *b, const struct cat_object *table, uint32_t rel, const char *bound,
                struct expr **out, struct err *err);
/* Positions in the full row of a table: live columns in attnum order. -1: none. */
int32_t row_position(const struct cat_relation *r, int32_t attnum);
uint32_t row_width(const struct cat_relation *r);

#endif
