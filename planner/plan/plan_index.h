/* plan_index.h: the plan operators that search inverted indexes, combine the results of several
 * indexes, and fill a new index. They run only on the gateway node. */
#ifndef CAIRN_PLANNER_PLAN_INDEX_H
#define CAIRN_PLANNER_PLAN_INDEX_H

#include "planner/plan/plan.h"

enum plan_search_kind : uint8_t {
    PLAN_SEARCH_ITEMS,
    PLAN_SEARCH_AND,
    PLAN_SEARCH_OR,
    PLAN_SEARCH_CTID
};

/* An index search, or an AND or OR of searches. Its result is a set of table keys. */
struct plan_search {
    enum plan_search_kind kind;
    /* For AND and OR, the offsets of the operands, each a struct plan_search. */
    struct plan_list parts;
    /* The remaining fields are for PLAN_SEARCH_ITEMS, which finds the rows for which `key oper
     * operand` may be true (types/index/item.h). PLAN_SEARCH_CTID finds the rows whose ctid
     * equals the operand, and uses only `each` and `operand`. */
    uint16_t schema; /* The schema number of the inverted index. */
    uint8_t key;     /* Which key column of the index is searched. */
    bool each;       /* Whether the operand is an array, any element of which may match. */
    uint32_t class_oid;
    uint32_t operand_type;
    plan_off oper; /* The name of the operator. */
    /* A program without column inputs. If it raises an error, an index search matches all rows. */
    plan_off operand;
    plan_off distance; /* Such a program for item_condition.distance, or 0. */
};

/* Returns the table rows that `search` finds, and those whose key the child outputs, each row only
 * once. The child is optional and outputs the columns of the table's key. */
struct plan_key_scan {
    struct plan_op op;
    uint16_t schema;
    bool with_key;
    bool intersects; /* A row must be found by both `search` and the child. */
    /* The stable column ID of each output column, not counting what `with_key` appends. */
    struct plan_list columns;
    struct plan_list key; /* The table's key, as a list of plan_key_part. */
    plan_off search;      /* The offset of a struct plan_search, or 0 if there is none. */
    plan_off recheck;     /* A filter that is applied to the rows unless the search was exact. */
};

enum { PLAN_VECTOR_PATIENCE = 40 }; /* The default of hnsw.ef_search. */

/* Returns the table rows that pass `filter`, approximately in the order of `distance`. The output
 * is `columns`, optionally the row's key, and the distance. The child outputs the keys of the same
 * rows in the exact order, and runs only if the index does not suffice. With an index of shapes,
 * the order of the scan is exact too. */
struct plan_vector_scan {
    struct plan_op op;
    uint16_t table_schema, index_schema;
    uint8_t key; /* Which key column of the index is searched. */
    uint32_t class_oid, type, dimensions;
    uint32_t lists;           /* The option of an ivfflat index, or 0. */
    struct plan_list columns; /* Stable column IDs. */
    /* Programs without column inputs. The last two may be 0, and only size the first round. */
    plan_off query, limit, offset;
    plan_off distance, filter; /* Programs over the output without the distance. */
    plan_off cutoff; /* A filter over the output, or 0. The scan ends at a row that fails it. */
    /* The estimated times to score an entry, to fetch a row, and to run the child. */
    float entry_us, row_us, exact_us;
};

/* Defines which rows conflict under an exclusion constraint or a deferrable unique key
 * (executor/write/exclusion.h). For such an index, `exprs` and `expr_texts` cover every key column.
 */
struct plan_exclusion {
    uint32_t deferrable;   /* The OID of the constraint if it is deferrable, otherwise 0. */
    bool is_key;           /* Whether errors report the constraint as UNIQUE or PRIMARY KEY. */
    bool without_overlaps; /* The last key must not be empty. */
    struct plan_list keys; /* The offsets of one struct plan_exclusion_key for each key column. */
    /* A filter that is true if two rows conflict. Its input is the keys of one row followed by the
     * keys of the other. */
    plan_off conflict;
};

enum plan_exclusion_kind : uint8_t { PLAN_EXCLUDE_OTHER, PLAN_EXCLUDE_EQUAL, PLAN_EXCLUDE_OVERLAP };

struct plan_exclusion_key {
    enum plan_exclusion_kind kind; /* PLAN_EXCLUDE_OVERLAP is used only for ranges. */
    uint32_t type_oid, class_oid;
    uint32_t column; /* For a temporal key, the column's position in the full row. */
    plan_off oper;   /* The name of the operator. */
};

enum plan_fill_mode : uint8_t {
    PLAN_FILL_ALL,   /* Fill the table and all its indexes, which only this transaction can see. */
    PLAN_FILL_INDEX, /* Fill only an index. The table already has the rows. */
    /* Fill an index that other transactions also write. This uses ordinary writes, and some entries
     * may already exist. */
    PLAN_FILL_SHARED,
    /* Write nothing. The child outputs the keys of rows whose deferred constraint check is now due.
     */
    PLAN_FILL_NOTHING,
    /* Only exec_convert runs this plan. Its target also has checks and generated columns. */
    PLAN_FILL_CONVERTED,
    /* Only foreign_due_lock runs this plan. Its target has one foreign key and no indexes. */
    PLAN_FILL_REFERENCES,
};

/* Writes the full rows that the child outputs into physical tables that do not have them yet.
 * Allocates row IDs if the child does not supply them. The operator has no output. */
struct plan_fill {
    struct plan_op op;
    /* A struct plan_target in which only the row layout and the indexes are filled in. */
    plan_off target;
    enum plan_fill_mode mode;
};

#endif
