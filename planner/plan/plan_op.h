/* plan_op.h: the reading operators of a plan (plan.h), one struct a kind of
 * plan_op.def. Those that write are in plan_write.h.
 *
 * Each starts with struct plan_op. "program" is the offset of a compiled expression, "column" the
 * position of a column in the child's batch, 0 an absent offset.
 */
#ifndef CAIRN_PLANNER_PLAN_OP_H
#define CAIRN_PLANNER_PLAN_OP_H

#include "planner/plan/plan.h"

/* ---- scans ---------------------------------------------------------------------------------- */

/* What the program of a bound returns, from the most to the least useful form. A prefix stands for
 * the first or last text that has it. */
enum plan_bound_form {
    PLAN_BOUND_VALUE,
    PLAN_BOUND_PREFIX,
    PLAN_BOUND_LIKE_PATTERN,
    PLAN_BOUND_REGEX,
    PLAN_BOUND_NOT_NULL, /* A low bound without a program, which excludes only nulls. */
};

/* One bound of a key part or one equality value: an expression program without column inputs
 * (constants, parameters, $outer). If it gives null the span is empty. */
struct plan_span {
    struct plan_list eq; /* programs for the leading key parts; 0: the part is null */
    plan_off low, high;  /* programs for the next key part; 0 = open */
    bool low_incl, high_incl;
    bool may_fail; /* then the scan does without spans: the filter has its terms too */
    /* 1 + the place in eq whose program gives an array: a span for each element; 0 = none. */
    uint16_t each;
    uint8_t low_form, high_form; /* enum plan_bound_form */
};

enum plan_test_op {
    PLAN_TEST_EQ,
    PLAN_TEST_LT,
    PLAN_TEST_LE,
    PLAN_TEST_GT,
    PLAN_TEST_GE,
    PLAN_TEST_IS_NULL,
    PLAN_TEST_NOT_NULL
};

/* When a test's value is computed. A row needs it if it passes the earlier tests and the guard. */
enum plan_test_mode {
    PLAN_TEST_SAFE,     /* The value cannot fail. */
    PLAN_TEST_OPTIONAL, /* The test is left out if its value fails. A filter has the condition. */
    PLAN_TEST_FALLIBLE, /* An error in the value is raised only if a row needs the value. */
    PLAN_TEST_LAZY,     /* The value is computed only if a row needs it. */
};

/* Pushed to storage; values computed at open, converted to the column's physical kind by the
 * executor's rules (a program already of the column's type). A null value makes the scan empty. */
struct plan_test {
    uint32_t column_id;
    uint16_t op;   /* enum plan_test_op */
    uint16_t mode; /* enum plan_test_mode */
    plan_off value;
    plan_off guard; /* The conditions of the scan's filter that precede this one, or 0. */
};

/* How a key part is made from a value: enough for the executor to write keys. */
struct plan_key_part {
    uint32_t type_oid; /* of the SQL column or expression */
    int32_t typmod;
    uint32_t collation;
    uint16_t column; /* of the row the key is made from (see the user of this struct) */
    uint8_t kind;    /* physical kind of the key column */
    int16_t dec_scale;
    bool opaque; /* key bytes come from types/ and are stored as BYTES */
    bool desc, nulls_first;
};

struct plan_scan {
    struct plan_op op;
    uint16_t schema; /* index into header.schemas */
    bool ordered, reverse;
    bool with_key; /* the key bytes are one more column at the end */
    bool locks;    /* lock rows of full-key spans as they are read (see lock) */
    uint8_t lock;  /* enum kv_lock_mode */
    uint8_t wait;  /* enum kv_wait */
    /* Every instance of the scan's fragment reads the whole table, and not only its own shards. */
    bool reads_all_shards;
    struct plan_list
        columns; /* stable column ids of the storage, one per output column (before with_key) */
    struct plan_list spans; /* offsets of struct plan_span; none = whole storage */
    struct plan_list tests; /* offsets of struct plan_test */
    struct plan_list key;   /* offsets of struct plan_key_part, all parts of the storage's key */
    plan_off filter; /* program over the output columns; 0 = none. Its columns are decoded first */
    uint32_t table_oid;
    uint32_t index_oid; /* 0 = the table itself */
};

/* The same rows in two ways. children[0] looks up what an index's entries lead to, and runs if
 * these are few enough; children[1] reads the table. With a switch, nothing is counted. children[0]
 * then runs if the switch is true or fails, and otherwise children[1]. */
struct plan_either {
    struct plan_op op;
    uint32_t entries_max;
    /* If this is positive, the operator is a page trial instead (executor/op/scan/page_trial.h).
     * The scans and joins of children[0] may then return this share of their estimated rows. */
    float trial_share;
    plan_off switch_program; /* A Boolean value without column inputs, or 0. */
};

/* Rows of a system table: compiled in + stored + the transaction's own. Evaluated by the catalog
 * (executor/host). */
struct plan_catalog_scan {
    struct plan_op op;
    uint32_t table_oid;
    struct plan_list attnums; /* one per output column */
    plan_off filter;
    plan_off object, schema, name; /* the values of struct system_keys; 0 = any value */
};

/* Rows pushed from outside (COPY FROM): batches of the operator's columns come from exec's source
 * callback. */
struct plan_source {
    struct plan_op op;
};

/* Added to the offset of a cell that is a leaf (types/expr/leaf.h) instead of a program. */
enum { PLAN_CELL_IS_LEAF = 1 };

struct plan_values {
    struct plan_op op;
    uint32_t n_rows;
    struct plan_list cells; /* n_rows x n_cols, row by row */
    bool once; /* a function in FROM: computed anew only for other $outer values it reads */
};

/* A set-returning function in FROM, or ProjectSet. */
struct plan_function_scan {
    struct plan_op op;
    uint32_t func_oid;
    struct plan_list args; /* programs without column inputs */
    bool ordinality;
};

/* ---- one input ------------------------------------------------------------------------------ */

struct plan_filter {
    struct plan_op op;
    plan_off program;
    bool once; /* it reads no row: false ends the child before it begins */
};

/* Columns c of the output = programs[c] over the child's columns. */
struct plan_project {
    struct plan_op op;
    struct plan_list programs;
};

/* Project where some outputs are set-returning functions: rows multiply. srf[c] = function OID or
 * 0; args as programs. */
struct plan_project_set {
    struct plan_op op;
    struct plan_list programs; /* one per output; 0 where srf */
    struct plan_list srf;      /* function OID or 0 per output */
    struct plan_list srf_args; /* offsets of struct plan_list, per output (0 = none) */
};

struct plan_sort_key {
    uint16_t column; /* of the child */
    bool desc, nulls_first;
    uint32_t type_oid;
    uint32_t collation;
};

struct plan_sort {
    struct plan_op op;
    struct plan_list keys; /* offsets of struct plan_sort_key */
    plan_off limit;        /* top-N: program giving int8; 0 = full sort */
    plan_off offset;       /* added to limit */
};

struct plan_limit {
    struct plan_op op;
    plan_off limit; /* programs giving int8; 0 = none; null = none */
    plan_off offset;
    bool with_ties;
    bool by_runs;          /* with_ties, without an offset: rows with equal keys count as one */
    bool per_group;        /* It counts for each outer row of a PLAN_SUB_GROUPED separately. */
    struct plan_list ties; /* sort keys when with_ties */
};

/* DISTINCT over all columns, or DISTINCT ON: keeps the first row per value of `columns` (child
 * sorted by them if ordered). */
struct plan_distinct {
    struct plan_op op;
    struct plan_list columns; /* column numbers; all columns when n == 0 */
    bool ordered;
};

enum plan_agg_mode { PLAN_AGG_COMPLETE, PLAN_AGG_PARTIAL, PLAN_AGG_FINAL };

struct plan_agg_call {
    uint32_t agg_oid;      /* function OID of the aggregate */
    struct plan_list args; /* column numbers of the child (arguments are projected below). FINAL:
                              the state column */
    plan_off filter;       /* program; 0 = none */
    bool distinct;
    struct plan_list order; /* plan_sort_key: ORDER BY inside the call, unless the
                               child comes so */
    uint32_t type_oid;      /* result */
    int32_t typmod;
};

/* Output: group columns, then one column per call (PARTIAL: a BYTES state each). No groups: always
 * one row. */
struct plan_aggregate {
    struct plan_op op;
    uint16_t mode;           /* enum plan_agg_mode */
    struct plan_list order;  /* COMPLETE: plan_sort_key; group columns that the child comes by */
    struct plan_list groups; /* child columns */
    struct plan_list calls;  /* offsets of struct plan_agg_call */
    struct plan_list sets; /* grouping sets: offsets of plan_list of positions into groups; n == 0:
                              just one set, all */
    bool grouping_column;  /* one more output: INT64 bitmap of groups absent from the row's set */
};

/* Window functions over a child sorted by (partition, order). Output: child's columns, then one per
 * call. */
struct plan_window_call {
    uint32_t func_oid;
    bool is_aggregate;
    struct plan_list args;
    plan_off filter;
    uint32_t type_oid;
    int32_t typmod;
    uint8_t frame_mode;           /* 0 rows, 1 range, 2 groups */
    uint8_t start_kind, end_kind; /* 0 unbounded preceding, 1 offset preceding, 2 current row, 3
                                     offset following, 4 unb. following */
    plan_off start_offset, end_offset; /* int8; RANGE: whether it is negative */
    uint8_t exclude;
    /* RANGE with offsets: child columns of one type: the ordering value, what a row's frame begins
     * and ends at. */
    uint32_t range_key, range_start, range_end;
};
struct plan_window {
    struct plan_op op;
    struct plan_list partition; /* plan_sort_key */
    struct plan_list order;     /* plan_sort_key */
    struct plan_list calls;
    /* A program that gives an int8, or 0. The consumer discards the rows whose rank() is higher, so
     * any of them may be left out of the input. */
    plan_off rank_max;
};

/* ---- joins ---------------------------------------------------------------------------------- */

/* Beside enum plan_join_type, for HASH_JOIN alone: the rows of children[1] with a partner, or
 * without one, in their order; its columns only. Never null_aware. */
enum { PLAN_JOIN_RIGHT_SEMI = PLAN_JOIN_SINGLE + 1, PLAN_JOIN_RIGHT_ANTI };

/* A comparison between the two sides of a join. Each program reads the columns of its own child. */
struct plan_join_bound {
    plan_off programs[2];
    /* The type of both values, or 0 if there is no such bound. Integers may differ in width, and a
     * date may stand for a timestamp. */
    uint32_t type_oid;
    bool is_strict; /* The condition rejects equal values. */
};

enum { PLAN_JOIN_KEYS_MAX = 32 };
enum plan_join_key_form {
    PLAN_JOIN_KEY_VALUE,
    PLAN_JOIN_KEY_ARRAY,     /* Each element is a key. */
    PLAN_JOIN_KEY_CONDITION, /* The row has this key only if the value is true. */
};

/* A key of a join by alternatives (executor/op/join/join_alternatives.h). The join's condition
 * implies that a key of the left row equals a key of the right row with the same `alternative`. */
struct plan_join_key {
    plan_off program;  /* It reads the columns of children[side]. */
    uint32_t type_oid; /* The type of the value, or of an array's elements. */
    uint8_t side, alternative;
    uint16_t form; /* enum plan_join_key_form */
};

/* The bounds by which a join searches its right rows (executor/op/join/join_range.h). The condition
 * implies right <= left for the first bound, and right >= left for the second. */
struct plan_join_range {
    struct plan_join_bound bounds[2];
    /* The first bound has two shapes instead. The second has no type, and at most one program,
     * which gives the distance that they may have. */
    bool is_by_boxes;
    bool keeps_order; /* The rows of a key must stay in their order. */
    /* The offsets of struct plan_join_key. A nested loop can have them instead of bounds. */
    struct plan_list keys;
};

enum { PLAN_JOIN_OPERANDS_MAX = 32 };

/* The parts of a join's condition that read only one side (executor/op/join_condition.h). */
struct plan_join_operands {
    /* The condition with operand i replaced by a call of subplan i that has one unused argument. It
     * is 0 if there are no operands. */
    plan_off condition;
    struct plan_list programs; /* Each reads the columns of its own child. */
    uint32_t right_mask;       /* Bit i is set if operand i belongs to children[1]. */
};

/* children[0] probes, children[1] is built. LEFT: rows of children[0] are kept. FULL: both.
 * SEMI/ANTI: output is children[0]'s columns only. null_aware: NOT IN's rule for nulls. SINGLE: at
 * most one match, else 21000, when the row is consumed. */
struct plan_hash_join {
    struct plan_op op;
    uint16_t join_type;
    bool null_aware;
    /* That of children[0]. INNER, SEMI, ANTI; LEFT without residual. */
    bool keeps_order;
    struct plan_list left_keys;  /* column numbers of children[0] */
    struct plan_list right_keys; /* of children[1]; equal types pairwise */
    plan_off residual; /* program over left ++ right columns; part of the join condition */
    struct plan_join_range range;
    struct plan_join_operands operands;
};

/* Any condition; children[1] is spooled and rescanned. Cross join: condition 0. */
struct plan_nested_join {
    struct plan_op op;
    uint16_t join_type;
    bool null_aware;
    bool keeps_order; /* Whether an inner range join must keep the order of children[0]. */
    plan_off condition;
    struct plan_join_range range;
    struct plan_join_operands operands;
};

/* children[0]'s rows in batches -> point or prefix look-ups in a storage -> output left ++ right
 * columns, in children[0]'s order. */
struct plan_lookup_join {
    struct plan_op op;
    uint16_t join_type; /* INNER, LEFT, SEMI, ANTI */
    uint16_t schema;
    struct plan_list columns;      /* stable ids, right output columns */
    struct plan_list key;          /* plan_key_part of the storage */
    struct plan_list key_programs; /* programs over the left columns for the leading key parts */
    bool full_key;                 /* all parts given and the key is unique: at most one match */
    bool with_key;
    struct plan_list tests;
    plan_off residual; /* over left ++ right */
    uint32_t table_oid, index_oid;
    /* An index that lacks some of the columns only gives the table's key, and the table
     * all of them. No parts: it has them. */
    uint16_t table_schema;
    struct plan_list table_key;     /* plan_key_part */
    struct plan_list table_key_ids; /* of its columns in the index */
};

/* LATERAL and subqueries that stay: children[0] outer; children[1] is opened per distinct outer
 * parameters. */
struct plan_apply {
    struct plan_op op;
    uint16_t join_type; /* INNER, LEFT, SEMI, ANTI, SINGLE */
    bool memoise;
    bool takes_first;            /* in a PLAN_SUB_MANY: LEFT, to the first row of a SCAN's span */
    uint32_t many;               /* as plan_subplan's */
    uint32_t repeats;            /* entries of a span that a row asks for; takes_first: at most */
    struct plan_list order;      /* takes_first: plan_sort_key, of the SCAN; none: as they come */
    struct plan_list outer;      /* $outer slots set ... */
    struct plan_list outer_from; /* ... from these columns of children[0] */
    plan_off condition;          /* over left ++ right */
};

/* The rows of children[1], which is started for one $outer value after another. children[0] reads
 * none and gives the rows for all of them: the same columns first, in the same order where the keys
 * are equal. Whether it runs, once, is the executor's choice. */
struct plan_kept {
    struct plan_op op;
    struct plan_list columns; /* of children[0]: the keys */
    struct plan_list keys;    /* programs without column inputs: what they are to equal */
    plan_off filter;          /* what else children[1] asks of its rows */
    /* The bounds in `filter`. The left side consists of the $outer values, and has no columns. */
    struct plan_join_range range;
};

/* ---- sets, CTEs ------------------------------------------------------------------------------ */

/* UNION ALL of two or more: children chained to the left (children[0] may be an APPEND too). */
struct plan_append {
    struct plan_op op;
};

/* Merges two children that are both sorted by `keys`. It runs only on the gateway. */
struct plan_merge_append {
    struct plan_op op;
    struct plan_list keys; /* The offsets of struct plan_sort_key. */
};

struct plan_setop {
    struct plan_op op;
    uint16_t setop;
};

/* Runs children[0] once into spool `slot` (lazily, as its readers ask), then answers children[1].
 */
struct plan_with {
    struct plan_op op;
    uint16_t slot;
    bool varies; /* with $outer values: new ones start children[0] over */
    bool writes; /* children[0] runs to its end after children[1], whoever has read it */
    /* If this is not 0, children[0] starts over only after one of these inputs (plan_subplan.h) has
     * changed. It is set for a volatile query, where another run would give other rows, and for the
     * list of an ANY or ALL. */
    uint64_t inputs;
};
struct plan_cte_scan {
    struct plan_op op;
    uint16_t slot;
};
/* WITH RECURSIVE: children[0] the first term, children[1] the recursive one, whose CTE_SCAN of
 * `slot` reads the working table. */
struct plan_recursive {
    struct plan_op op;
    uint16_t slot;
    bool distinct;
};

/* ---- distribution ---------------------------------------------------------------------------- */

enum plan_exchange_kind {
    /* The gateway receives the rows of all instances of the fragment. */
    PLAN_EXCHANGE_GATHER,
    /* The fragment runs once, at the gateway, and every reading instance receives all rows. */
    PLAN_EXCHANGE_BROADCAST,
    /* Each row goes to the one reading instance that owns the row's key. */
    PLAN_EXCHANGE_SHUFFLE,
};

/* Returns the rows of another fragment (docs/internals/distributed-queries.md). */
struct plan_exchange {
    struct plan_op op; /* It has no children. */
    uint16_t fragment;
    uint16_t exchange;       /* An enum plan_exchange_kind. */
    struct plan_list merge;  /* The sort keys by which the rows of the instances are merged. */
    struct plan_list inputs; /* The offsets of the exchanges that the fragment reads. */
    bool repeats_order;      /* A second run of an instance returns its rows in the same order. */
    bool has_joins;
    uint16_t key_column; /* The key of a shuffle. */
    /* If not 0, the plan_key_part by which the reader's table assigns the key to a shard. */
    plan_off key_part;
};

#endif
