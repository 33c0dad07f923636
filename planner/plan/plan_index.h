/* plan_index.h: the operators of a plan that search inverted indexes, unite what several indexes
 * find, and fill a new index. They run at the gateway only.
 */
#ifndef CAIRN_PLANNER_PLAN_INDEX_H
#define CAIRN_PLANNER_PLAN_INDEX_H

#include "planner/plan/plan.h"

enum plan_search_kind { PLAN_SEARCH_ITEMS, PLAN_SEARCH_AND, PLAN_SEARCH_OR };

/* A set of a table's keys. */
struct plan_search {
    uint8_t kind;           /* enum plan_search_kind */
    struct plan_list parts; /* AND, OR: offsets of struct plan_search */
    /* ITEMS: those for which `key oper operand` may be true (types/index/item.h). */
    uint16_t schema; /* an inverted index */
    uint8_t key;     /* which of its keys */
    bool each;       /* the operand is an array: for any of its elements */
    uint32_t class_oid;
    uint32_t operand_type;
    plan_off oper;    /* its name */
    plan_off operand; /* program without column inputs; if it fails, all rows are found */
};

/* A table's rows, each once: those that `search` finds, and those whose key the child gives. The
 * child, if there is one, has the columns of the table's key. */
struct plan_key_scan {
    struct plan_op op;
    uint16_t schema;
    bool with_key;
    struct plan_list columns; /* stable ids, one per output column (before with_key) */
    struct plan_list key;     /* plan_key_part of the table */
    plan_off search;          /* 0 = none */
    plan_off recheck;         /* filter for the rows, unless the search was exact */
};

/* What conflicts under an exclusion constraint or a deferrable key (executor/write/exclusion.h).
 * The index's exprs and expr_texts have every key. */
struct plan_exclusion {
    uint32_t deferrable;   /* the constraint's OID if it is; else 0 */
    bool is_key;           /* UNIQUE or PRIMARY KEY, in errors */
    struct plan_list keys; /* offsets of struct plan_exclusion_key */
    plan_off conflict;     /* filter over the keys of one row ++ those of another */
};

enum plan_exclusion_kind { PLAN_EXCLUDE_OTHER, PLAN_EXCLUDE_EQUAL, PLAN_EXCLUDE_OVERLAP };

struct plan_exclusion_key {
    uint8_t kind; /* enum plan_exclusion_kind; OVERLAP: of ranges */
    uint32_t type_oid, class_oid;
    plan_off oper; /* its name */
};

enum plan_fill_mode {
    PLAN_FILL_ALL,     /* the table and its indexes, which are the transaction's own */
    PLAN_FILL_INDEX,   /* the table has the rows */
    PLAN_FILL_SHARED,  /* others write to the index too: ordinary writes, some entries are there */
    PLAN_FILL_NOTHING, /* the child gives keys of rows whose constraint's check was deferred */
};

/* Writes the child's rows, full rows, into storages that lack them. Row ids that the child does not
 * have are drawn. No output. */
struct plan_fill {
    struct plan_op op;
    plan_off target; /* struct plan_target, of which only rows and indexes are there */
    uint8_t mode;    /* enum plan_fill_mode */
};

#endif
