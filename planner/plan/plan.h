/* plan.h: the physical plan, an immutable, position-independent buffer: also the wire format
 * between nodes.
 *
 * The planner writes it with a plan_builder; the executor runs it, here or on other nodes, where it
 * travels once and is then named by its hash. References inside are byte offsets from the start of
 * the buffer (plan_off, 0 = none). It never holds a parameter value, a timestamp, a node address or
 * a list of tablets: those come with the start message (executor/remote.h).
 *
 *   plan_header | operators, expression programs, schemas, strings ... in any order, each
 *                 8-byte aligned
 *
 * This header holds what every plan is made of; plan_op.h the operators that read, plan_write.h
 * those that write.
 *
 * Operators form trees, one a fragment. Fragment 0 is the root: it runs at the gateway and alone
 * writes. Another fragment runs on every node that leads shards of the storage named in it
 * (plan_fragment.place), each instance scanning its node's shards, and sends its rows to the
 * EXCHANGE operator that names it. A plan whose data is all local, or that touches one shard, is
 * run as if each EXCHANGE were its fragment's tree (the executor inlines it): one mechanism, no
 * second plan.
 *
 * Rows between operators are batches; an operator's output columns are cols[0..n_cols). Expression
 * programs (types/expr) of an operator read the columns of its child's batch by position; for
 * joins: the left (outer) child's columns, then the right's. An outer parameter ($outer k) is a
 * value an APPLY, LOOKUP_JOIN or expression subquery sets before it opens its inner plan.
 *
 * Pipelines are numbered over the whole plan: operators up to a breaker (hash build, sort,
 * aggregation) share one. The executor records each pipeline's actuals under its number
 * (planner/cost).
 *
 * Demand (types/expr): next(op, rows_max) never computes a row its consumer cannot use,
 * where the row's computation may fail or has side effects; rows before a failing row are delivered
 * first.
 *
 * Invariants
 * 1. plan_check() accepted it: every offset lies inside, every tree is finite, every column
 * reference exists. A plan from a peer is checked before it runs; nothing in it is trusted.
 * 2. The same statement, catalog version and settings give the same bytes.
 */
#ifndef CAIRN_PLANNER_PLAN_H
#define CAIRN_PLANNER_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"

typedef uint32_t plan_off;

/* plan_key_part.column from here on: number of an expression of plan_target_index.exprs. */
enum { PLAN_EXPR_PART = 0x8000 };
enum { PLAN_MAGIC = 0x4e4c5043 /* "CPLN" */, PLAN_VERSION = 4 };

/* What an offset called "program" points to: a compiled expression (types/expr). */
struct plan_program {
    uint32_t len;
    uint32_t spare;
    /* `len` bytes of program follow, 8-byte aligned */
};

/* An array of uint32 (offsets or numbers) elsewhere in the buffer. */
struct plan_list {
    uint32_t n;
    plan_off at;
};

struct plan_bytes {
    uint32_t len;
    plan_off at;
};

enum plan_join_type {
    PLAN_JOIN_INNER,
    PLAN_JOIN_LEFT,
    PLAN_JOIN_FULL,
    PLAN_JOIN_SEMI,
    PLAN_JOIN_ANTI,
    PLAN_JOIN_SINGLE
};

enum plan_setop_kind { PLAN_INTERSECT, PLAN_INTERSECT_ALL, PLAN_EXCEPT, PLAN_EXCEPT_ALL };
enum plan_conflict { PLAN_CONFLICT_ERROR, PLAN_CONFLICT_NOTHING, PLAN_CONFLICT_UPDATE };
enum plan_command { PLAN_SELECT, PLAN_INSERT, PLAN_UPDATE, PLAN_DELETE, PLAN_MERGE };

enum plan_flags {
    PLAN_READ_ONLY = 1,    /* no operator writes or locks */
    PLAN_RETURNS_ROWS = 2, /* SELECT or RETURNING */
    PLAN_VOLATILE = 4,     /* some program is volatile: never retried silently after it ran */
    PLAN_CALLS_STABLE = 8, /* a STABLE routine, whose statements read at this one's snapshot */
    PLAN_FIRST_LOCK = 16,  /* times 1 + ast_lock_strength of its first FOR UPDATE, SHARE ... */
    /* An INSERT that returns no rows and uses no routine, trigger, rule, referential action, system
     * table or function of host.def other than nextval. */
    PLAN_PLAIN_INSERT = 128,
    PLAN_AVOIDS_LOCK_WAITS = 256, /* It has SKIP LOCKED or NOWAIT. */
    PLAN_CURRENT_OF = 512,        /* It has WHERE CURRENT OF. */
    PLAN_READS_SETTINGS = 1024,   /* An expression may depend on the session's settings. */
    /* A filter may repeat an index condition that reads a setting. A cursor's plan would not. */
    PLAN_RECHECKS_SETTINGS = 2048,
    /* This is multiplied by the library_set of the functions that fragments call. */
    PLAN_FIRST_LIBRARY = 1 << 16,
};

/* What the time of an operator hangs on, and by how much the machine that has made a plan takes
 * longer for it than the one that planner/cost's constants come from: 0 = alike, -0.5 = half. */
enum plan_resource { PLAN_LOOPS, PLAN_BRANCHES, PLAN_MEMORY, PLAN_RESOURCES };
struct plan_machine {
    float slower[PLAN_RESOURCES];
};

struct plan_header {
    uint32_t magic;
    uint16_t version;
    uint16_t command; /* enum plan_command */
    uint32_t total_bytes;
    uint32_t flags;
    uint64_t catalog_version;   /* it was bound against */
    struct plan_list fragments; /* offsets of struct plan_fragment; [0] is the root */
    struct plan_list subplans;  /* offsets of struct plan_subplan, by number */
    struct plan_list schemas;   /* offsets of struct plan_bytes: kv_schema_encode bytes */
    struct plan_list
        depends; /* object OIDs the plan is void without: catalog looks at their versions */
    struct plan_list locks;   /* enum kv_table_lock the statement takes on each of them */
    struct plan_list params;  /* type OID of $1.. */
    struct plan_list columns; /* offsets of struct plan_result_column */
    uint32_t n_ops;           /* operator ids are below it */
    uint32_t n_pipelines;
    uint32_t n_outer; /* number of $outer slots */
    uint32_t n_ctes;  /* number of CTE / spool slots */
    float cost_est;   /* microseconds of CPU, from planner/cost */
    struct plan_machine machine;
};

struct plan_result_column {
    plan_off name; /* NUL-terminated */
    uint32_t type_oid;
    int32_t typmod;
    uint32_t table_oid; /* 0 = not a plain column */
    int32_t attnum;
    /* Each may be 0. Only the gateway reads these, so they are not serialized. */
    uint32_t domain, collation;
};

struct plan_fragment {
    plan_off root;
    int32_t place; /* index into schemas: runs where its shards lead; -1 = at the gateway */
};

/* The inner plan of a subquery evaluated by an expression (EXPR_SUBQUERY) or an APPLY. */
enum plan_subplan_kind {
    PLAN_SUB_SCALAR, /* one column; no row = null; a second row = 21000 */
    PLAN_SUB_EXISTS,
    PLAN_SUB_ANY, /* x op ANY (subquery): the inner plan gives one bool column, x op y: true / null
                     / false by SQL's rules */
    PLAN_SUB_ALL,
    PLAN_SUB_ARRAY,
    PLAN_SUB_IN, /* x IN (subquery) that reads nothing outside: the inner plan gives its columns,
                    run once; x is the arguments, of the same types */
    /* Another subplan's or an APPLY's answers for a batch of outer rows, which it reads from a
     * spool: a row for each, or fewer where it gives up (planner/opt/emit/subquery_batch.h). */
    PLAN_SUB_MANY,
    /* Another subplan's or an APPLY's rows for a batch of outer rows, computed from the rows that
     * its KEPT has cached (plan_subplan.h). */
    PLAN_SUB_GROUPED,
};
/* Its columns: whether the answer is known, and if it is a row; then that row's, else nulls. */
enum { PLAN_MANY_KNOWN, PLAN_MANY_HAS_ROW, PLAN_MANY_VALUES };
struct plan_subplan {
    plan_off root;
    uint16_t kind;
    bool memoise;           /* deterministic: equal outer parameters may reuse the answer */
    struct plan_list outer; /* $outer slot numbers it reads that its caller sets, in the order of
                               the caller's arguments */
    uint32_t many;          /* 1 + the number of its PLAN_SUB_MANY or GROUPED; 0 = none */
    uint32_t slot;          /* MANY, GROUPED: the spool */
};

/* An output column of an operator. */
struct plan_col {
    uint32_t type_oid;
    int32_t typmod;
    uint8_t
        kind; /* enum phys_kind; for numeric: as stored or BYTES, see types/type storage forms */
    int16_t dec_scale;
};

enum plan_op_kind {
#define PLAN_OP(name, struct_name) PLAN_OP_##name,
#include "planner/plan/plan_op.def"
#undef PLAN_OP
    PLAN_OP_COUNT
};

/* What an operator does to a row: with its kind and its rows, all that planner/cost needs to say
 * what it costs. */
enum plan_work_flags {
    PLAN_WORK_REMOTE = 1,  /* rows may lie on other nodes */
    PLAN_WORK_TOP_N = 2,   /* a sort that keeps only what its limit lets out */
    PLAN_WORK_UNIQUE = 4,  /* a join whose left rows have one partner at most */
    PLAN_WORK_INTEGER = 8, /* a hash join by one integer */
    PLAN_WORK_INDEX = 16,  /* of an index: its new entries lie among the old ones */
};
struct plan_storage {
    float bytes;     /* of its files */
    float unflushed; /* the share of its rows that are in memtables, which are read row by row */
};
struct plan_work {
    float width;   /* bytes of an output row, on average */
    float live;    /* of them, those that an operator above reads */
    float cold;    /* bytes from disk for a row looked at */
    float scanned; /* rows looked at in storage, estimated */
    float sifted;  /* likewise: rows of a scan that the key filters of joins drop */
    float asked;   /* likewise: rows that a scan's terms are asked of; keys that are looked up */
    struct plan_storage storage, through; /* what is read; the table that an index leads to */
    uint16_t terms;                       /* expression nodes computed for a row */
    uint16_t text_bytes;                  /* that they read */
    uint16_t spans;                       /* key spans */
    uint16_t tablets;
    uint8_t text_terms, coded_terms, numeric_terms; /* coded: of text with few values */
    uint8_t keys; /* columns hashed, compared or sorted by; writes: storages written */
    uint8_t text_keys, coded_keys, numeric_keys, key_bytes;
    uint8_t calls; /* aggregates or window functions */
    uint8_t distinct_calls, text_calls, numeric_calls, bare_calls; /* bare: count(*) */
    uint8_t columns;  /* read from storage; of other operators: put into an output row */
    uint8_t texts;    /* those of them whose values have a length */
    uint8_t carried;  /* joins: values of the left side copied a pair; a long one is several */
    uint8_t tests;    /* tests pushed to storage */
    uint8_t flags;    /* enum plan_work_flags */
    uint8_t stored;   /* bytes of a row in a file */
    uint8_t compared; /* texts that those tests compare in 100 rows: a block has each once */
};

/* Every operator starts with this. */
/* Puts the rows of a SCAN, KEY_SCAN or LOOKUP_JOIN into the order of their insertion, if there are
 * few (executor/birth_order.h). */
struct plan_birth_order {
    uint16_t rows_max; /* It is 0 if the rows are returned as they come. */
    /* The column to sort by. If it is n_cols, the operator reads it in addition to its output. */
    uint16_t column;
    struct plan_list ties; /* Only neighbors that are equal in these columns change places. */
};

struct plan_op {
    uint16_t kind; /* enum plan_op_kind */
    uint16_t pipeline;
    uint16_t id; /* number over the whole plan: where actuals are kept */
    uint16_t n_children;
    plan_off children[2];
    uint32_t n_cols;
    plan_off cols; /* struct plan_col[n_cols] */
    float rows_est;
    float start_est, cost_est; /* of the subtree, microseconds: to the first row, to the last */
    struct plan_work work;
    struct plan_birth_order by_birth;
    plan_off title;   /* EXPLAIN's line, e.g. "Index Scan using t_pkey on t"; only in plans made for
                         EXPLAIN */
    plan_off details; /* EXPLAIN's further lines, '\n' separated */
};

static inline bool plan_op_reads_birth(const struct plan_op *op)
{
    return op->by_birth.rows_max && op->by_birth.column == op->n_cols;
}

/* ---- access ---------------------------------------------------------------------------------- */

struct plan {
    const uint8_t *data; /* 16-byte aligned */
    uint32_t size;
    uint64_t hash; /* of the bytes */
    /* Of the planner, and not among the bytes: a privilege that the role lacks. NULL: none. */
    const struct err *refusal;
    /* The types of the parameters with their domains, or NULL. They are not among the bytes. */
    const uint32_t *declared_params;
};

#define plan_at(plan, off, type) ((const type *)(const void *)((plan)->data + (off)))
#define plan_head(plan) plan_at(plan, 0, struct plan_header)

static inline uint32_t plan_list_get(const struct plan *plan, struct plan_list list, uint32_t i)
{
    return plan_at(plan, list.at, uint32_t)[i];
}
static inline const void *plan_program_code(const struct plan *plan, plan_off off, uint32_t *len)
{
    const struct plan_program *p = plan_at(plan, off, struct plan_program);
    *len = p->len;
    return p + 1;
}
static inline const char *plan_str(const struct plan *plan, plan_off off)
{
    return off ? (const char *)plan->data + off : "";
}

/* Operators nest no deeper: who walks them may recurse with a small frame. */
enum { PLAN_DEPTH_MAX = 2500 };

/* Takes bytes from outside (a peer): verifies invariant 1. Deeper than PLAN_DEPTH_MAX is 54001. */
int plan_check(const struct plan *plan, struct err *err) MUST_CHECK;

/* Writer. Offsets stay valid, pointers do not (the buffer grows): fill structs first, then put
 * them. */
struct plan_builder {
    struct arena *arena;
    uint8_t *data;
    uint32_t size, capacity;
};
void plan_builder_init(struct plan_builder *b, struct arena *arena); /* reserves the header */
plan_off plan_put(struct plan_builder *b, const void *bytes, uint32_t size); /* 8-byte aligned */
plan_off plan_put_str(struct plan_builder *b, const char *text);
struct plan_list plan_put_list(struct plan_builder *b, const uint32_t *items, uint32_t n);
/* Copies the finished buffer, header filled in, to one aligned block in `arena`. */
int plan_finish(struct plan_builder *b, const struct plan_header *header, struct arena *arena,
                struct plan *out, struct err *err) MUST_CHECK;

#endif
