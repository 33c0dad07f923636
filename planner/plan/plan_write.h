/* plan_write.h: the operators of a plan that write or lock rows, and what they know of their table.
 *
 * "Full row": every live column of the table in attnum order, plus the hidden row id last when the
 * table has no primary key.
 */
#ifndef CAIRN_PLANNER_PLAN_WRITE_H
#define CAIRN_PLANNER_PLAN_WRITE_H

#include "planner/plan/plan.h"
#include "planner/plan/plan_index.h"

/* One storage of the target: [0] is the table itself, the others its indexes. Rows are "full rows":
 * every live column of the table in attnum order (the operator's row layout), plus the hidden row
 * id last when the table has no primary key. */
struct plan_target_index {
    uint16_t schema;
    bool unique;
    bool nulls_not_distinct;
    bool partial; /* rows from before it may be missing in it (CREATE INDEX CONCURRENTLY) */
    uint8_t form; /* enum index_form */
    uint32_t oid;
    plan_off name; /* constraint or index name, for the error and for ON CONFLICT ON CONSTRAINT */
    struct plan_list key; /* plan_key_part; .column = position in the full row (or, >= 0x8000:
                             expression number - 0x8000) */
    uint16_t
        n_unique; /* leading parts that must be unique; the rest is the primary key's (see kv.h) */
    struct plan_list values; /* value columns in the schema's order: full-row positions; opaque key
                                parts' originals included */
    struct plan_list exprs;  /* programs over the full row for expression parts */
    plan_off predicate;      /* partial index: program over the full row; 0 = all rows */
    /* Of an index with programs: full-row positions of all that its entries are made of. */
    struct plan_list inputs;
    struct plan_list expr_texts; /* of a unique one, beside exprs: for errors */
    struct plan_list items; /* inverted: offsets of struct plan_item_source; exprs has every key */
    plan_off exclusion;     /* struct plan_exclusion; 0 = none */
    uint32_t vector_class, dimensions; /* These describe the key of a vector index. */
};

struct plan_item_source {
    uint32_t class_oid, type_oid;
};

enum plan_check_kind {
    PLAN_CHECK_CONSTRAINT,
    PLAN_CHECK_PARTITION,
    PLAN_CHECK_VIEW,
    /* Before all others, of every new row or of one kind. Their programs fail by themselves. */
    PLAN_CHECK_POLICY,
    PLAN_CHECK_POLICY_INSERT,
    PLAN_CHECK_POLICY_UPDATE,
    PLAN_CHECK_NOT_NULL, /* Of a virtual column, whose name it has. */
};
struct plan_check {
    uint8_t kind;     /* enum plan_check_kind */
    plan_off name;    /* of the constraint or the view */
    plan_off program; /* over the full row: false fails */
};

/* A generated column: computed from the row that is to be stored, when all else of it is known. */
struct plan_generated {
    uint32_t column;  /* full-row position */
    plan_off program; /* over the full row */
};

/* A foreign key seen from the referencing side (parent look-up at the end of the statement, KEY
 * SHARE lock) or, reverse, from the referenced side (no child may still point at a removed key,
 * unless an action sees to it). */
struct plan_foreign_key {
    plan_off name; /* constraint */
    uint32_t oid;
    plan_off table, other_table;
    uint32_t other_oid;
    bool reverse;
    bool match_full;
    bool has_period; /* The session checks this temporal key. */
    bool deferrable; /* Unless `reverse` is set, the session checks it, and no storage is named. */
    bool restricts;  /* reverse: no other row may stand in for the one whose key goes */
    bool follows_move; /* reverse: a row that moves to another partition counts as updated */
    char action;       /* reverse: 'c' CASCADE, 'n' SET NULL, 'd' SET DEFAULT; 0 = none */
    uint16_t schema;   /* the storage searched: the parent's key, or the child's index or table */
    struct plan_list columns;       /* full-row positions of this side */
    struct plan_list places;        /* their places in the constraint, pairwise */
    struct plan_list key;           /* plan_key_part of the searched storage (leading parts used) */
    bool full_scan;                 /* no index on the child: scan with tests on other_columns */
    struct plan_list other_columns; /* stable column ids on the other side, pairwise with columns */
    struct plan_list other_types;   /* and their types: an int8 may point at an int4 */
    struct plan_list other_typmods;
    struct plan_list collations; /* The rules of each nondeterministic collation, or else 0. */
    /* With full_scan, this can be the same key over a unique index that treats more values as equal
     * than its columns do. Only the row to which that index leads is then scanned. */
    plan_off locator;
    /* A partitioned parent: a program over the full row that gives the OID of the partition to
     * search, and the same key for each, by OID. A key without one is searched in the parent's own
     * storage, which is empty. With `reverse`, the program is instead a condition that is false if
     * the bounds of the referencing partition exclude the key. */
    plan_off choice;
    struct plan_list partitions;
    /* The searched table. If `schema` is a secondary index, the two lists have the plan_key_part
     * and the stable column ID of each part of the table's key. Otherwise they are empty. */
    uint16_t table_schema;
    struct plan_list table_key, table_key_columns;
};

/* Where a trigger's name sorts among the names that PostgreSQL gives to foreign key triggers. */
enum plan_trigger_rank {
    PLAN_TRIGGER_FIRST,   /* Before "RI_ConstraintTrigger_a_...", of the referenced side. */
    PLAN_TRIGGER_BETWEEN, /* Before "RI_ConstraintTrigger_c_...", of the referencing side. */
    PLAN_TRIGGER_LAST,
};

/* One of the table's triggers that the operator may fire. */
struct plan_trigger {
    uint32_t oid;
    uint32_t type;   /* enum cat_trigger_type, with only those events that the operator has */
    char enabled;    /* 'O', 'R', 'A' */
    bool has_tables; /* REFERENCING */
    uint8_t rank;    /* enum plan_trigger_rank */
    plan_off when;   /* program over the old full row and the new one; 0 = always */
};

/* What a writer puts into the change journal (planner/catalog/publication/capture_spec.h). */
struct plan_capture {
    uint64_t record_hash;
    struct plan_bytes record;
    uint32_t database;
    uint16_t actions;
    bool has_full_identity, marks_unchanged;
    struct plan_list identity, named_types, unread;
    struct plan_list filters; /* Programs over the full row. */
};

/* A statement that lacks a replica identity can be planned, but fails when it runs. */
struct plan_identity_error {
    int32_t code;
    plan_off message, detail, hint;
    uint32_t is_surely_read; /* No pruning removes this partition, so it fails without rows. */
};

struct plan_target {
    uint32_t table_oid;
    plan_off schema_name, table_name;
    uint32_t n_row;                /* columns of the full row */
    uint32_t width;                /* Those of them that precede the hidden ones. */
    struct plan_list column_names; /* per full-row position */
    struct plan_list row_cols;     /* offsets of struct plan_col per full-row position */
    struct plan_list indexes;      /* offsets of struct plan_target_index; [0] = the table */
    struct plan_list not_null;     /* full-row positions */
    struct plan_list checks;       /* offsets of struct plan_check */
    struct plan_list foreign_keys; /* offsets of struct plan_foreign_key, in firing order */
    bool hidden_rowid;             /* The last column of the full row is a row ID. */
    bool has_stamps; /* The full row has the birth at `width`, and the writer after it. */
    plan_off distribution;      /* struct plan_key_part that gives new row IDs their bucket, or 0 */
    struct plan_list generated; /* offsets of struct plan_generated */
    struct plan_list virtuals;  /* The full-row positions of the virtual columns. */
    struct plan_list triggers;  /* offsets of struct plan_trigger, in the order of their names */
    /* The statement names a table above this one, whose transition tables get the rows too: where
     * the full row has that one's columns. */
    bool has_whole;
    struct plan_list whole;
    bool gathers_moves; /* of such a table: a row that goes and one that comes were an UPDATE */
    plan_off capture;   /* A struct plan_capture, or 0. */
    plan_off identity_error; /* A struct plan_identity_error, or 0. */
};

/* What a writing operator is to its statement. */
struct plan_role {
    bool returns; /* it gives the rows it has written */
    bool counts;  /* they count for the command tag */
    bool shares;  /* other operators write too (executor/write/writers.h) */
    bool leaves;  /* the rows that it deletes go to another partition; those it updates may */
};

/* INSERT. Child gives full rows (defaults already projected; generated columns are nulls and the
 * hidden columns are missing: the operator makes them). RETURNING is a PROJECT above: the
 * operator's output is the full row as stored. */
struct plan_insert {
    struct plan_op op;
    plan_off target; /* struct plan_target */
    struct plan_role role;
    uint16_t on_conflict;
    struct plan_list arbiters; /* positions into target->indexes; none = any (NOTHING only) */
    struct plan_list set; /* DO UPDATE: programs, one per full-row position (old row ++ excluded
                             row); 0 = unchanged */
    plan_off where;       /* program over old ++ excluded */
    bool bulk; /* COPY or CTAS into a storage of this transaction's own: kv_bulk_write allowed if kv
                  says private */
    /* The output ends with the live columns of the row that DO UPDATE replaced and the value true.
     * All of these are null for an inserted row. */
    bool returns_old;
};

enum plan_recheck_action {
    PLAN_RECHECK_DROP,     /* The row is dropped unless it passes the program. */
    PLAN_RECHECK_SET_NULL, /* The columns become null unless the row passes the program. */
    PLAN_RECHECK_ASSIGN,   /* The only column gets the program's result. */
};

/* One of the steps for a row that changed before it was locked (planner/rewrite/recheck.h). */
struct plan_recheck {
    uint32_t action;  /* enum plan_recheck_action */
    plan_off program; /* It reads the columns of the operator's child. */
    struct plan_list columns;
    plan_off next; /* The following step, or 0. */
};

/* A recheck appends this to the ctid of a newer row version. */
#define PLAN_CTID_SUFFIX "+"

/* UPDATE / DELETE. Child columns: the old full row, the table's key bytes (BYTES), then `n_carried`
 * columns of other relations; for READ COMMITTED the operator locks each row, and if it changed
 * runs `recheck` and `set` on (new version, key, carried). Output: new full row (UPDATE) or old
 * (DELETE), then the carried columns (RETURNING may use them). */
struct plan_modify {
    struct plan_op op;
    plan_off target;
    struct plan_role role;
    uint8_t command; /* PLAN_UPDATE or PLAN_DELETE */
    uint16_t n_carried;
    bool key_changes; /* UPDATE may change key columns: locks UPDATE instead of NO KEY UPDATE */
    struct plan_list
        set; /* UPDATE: one program per full-row position over the child's columns; 0 = unchanged.
                A DELETE whose rows leave for another partition has their new values here. */
    plan_off recheck; /* The first struct plan_recheck, or 0. */
    /* A LOCK_ROWS below has locked the rows, so their keys are not those of the snapshot. */
    bool has_locked_input;
    bool is_merge_action; /* A row that the statement has already written is an error. */
};

/* The triggers of a relation that is not written itself; its target has no storages.
 *
 * instead: a view. Child and output as those of an INSERT, UPDATE or DELETE without a key; each row
 * goes to its INSTEAD OF triggers. Else a table with partitions or heirs: the child writes those,
 * and its rows pass. */
struct plan_fire {
    struct plan_op op;
    plan_off target;
    struct plan_role role;
    uint8_t command;
    bool instead;
    struct plan_list set; /* as plan_modify's */
    plan_off foreign;     /* If not 0, the target is a foreign table (plan_foreign_write.h). */
};

/* Whole plans that run one after the other with this one's parameters (planner/rule_plan.h). No
 * child; the output is the rows of the step that returns. */
struct plan_step {
    struct plan_bytes plan;
    bool returns, counts;
};

struct plan_steps {
    struct plan_op op;
    struct plan_list steps; /* offsets of struct plan_step */
};

/* SELECT ... FOR UPDATE / SHARE. Child columns: the query's, of which for each locked relation a
 * run [first, first + n_row) is the relation's full row and `key` its key bytes. Re-check as for
 * UPDATE. Output: the child's columns (new versions). */
struct plan_lock_rel {
    uint16_t schema;
    uint8_t mode;                /* enum kv_lock_mode */
    uint8_t wait;                /* enum kv_wait */
    uint16_t key;                /* child column */
    struct plan_list columns;    /* child columns that come from this relation ... */
    struct plan_list column_ids; /* ... and their stable ids */
    struct plan_list keys; /* KEY SHARE: places in `columns` of what makes another key, beside that
                              of the table */
    plan_off table_name;
    uint32_t partition; /* not 0: only rows that have this in child column `oid` are of it */
    uint16_t oid;
    /* If not 0, a child column that is set to PLAN_CTID_SUFFIX when the row is replaced. */
    uint16_t ctid_suffix;
    bool has_locked_input; /* See plan_modify.has_locked_input. */
    uint32_t target_oid;   /* The table if it is locked to be written, or 0 for a locking clause. */
    uint32_t table_oid;    /* The table or partition that stores the rows. */
};
struct plan_lock_rows {
    struct plan_op op;
    struct plan_list rels; /* offsets of struct plan_lock_rel */
    plan_off recheck;      /* The first struct plan_recheck, or 0. */
    /* MERGE: an int4 program, the number of the WHEN that a row takes, which is one more output
     * column. Rows with 0 are dropped and not locked; rels is the target, recheck the join's ON. */
    plan_off choice;
    /* If not 0, the child is a SORT whose input is ordered by this many of its keys. */
    uint32_t presorted_keys;
    /* MERGE with BY SOURCE: the columns from this one on come from the source. Otherwise 0. */
    uint32_t source_start;
};

#endif
