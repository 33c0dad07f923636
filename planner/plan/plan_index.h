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

/* Writes the child's rows, full rows, into storages that lack them. Row ids that the child does not
 * have are drawn. No output. */
struct plan_fill {
    struct plan_op op;
    plan_off target; /* struct plan_target, of which only rows and indexes are there */
    bool with_table; /* else the table has them, and only its indexes get them */
    bool shared;     /* others write there too: ordinary writes, and some entries are there */
};

#endif
