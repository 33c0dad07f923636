/* apply_batch.h: turns replicated row changes into few SQL statements.
 *
 * * Changes are folded into their net effect for each row, and each table gets one statement for
 * each kind of effect. That reorders the changes, which a constraint can notice. The statements
 * therefore run after a savepoint. If one fails, the batch rolls back and applies each change by
 * itself, in the source's order, so that only an error of that order reaches the caller.
 *
 * * The caller runs the statements, in a transaction of its own and with
 * standard_conforming_strings. A full batch sends itself, which bounds its memory.
 */
#ifndef CAIRN_BASE_LOGICAL_APPLY_BATCH_H
#define CAIRN_BASE_LOGICAL_APPLY_BATCH_H

#include "base/arena.h"
#include "base/logical/pgoutput.h"

enum apply_action { APPLY_DELETE, APPLY_UPDATE, APPLY_INSERT, APPLY_ACTION_COUNT };

/* Tests whether the column `attnum` of the table `attrelid` may have is_indexed. */
#define APPLY_IS_INDEXED                                                                           \
    "(EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisvalid AND indpred IS NULL"   \
    " AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]) AND (SELECT opcdefault AND"           \
    " opcmethod IN (403, 405) FROM pg_opclass WHERE oid = indclass[array_position(indkey::int2[]," \
    " attnum)])) AND (SELECT typcategory NOT IN ('A', 'C') AND (typcategory, typtype) <> ('E', "   \
    "'d')"                                                                                         \
    " FROM pg_type WHERE oid = atttypid))"

/* Returns the equality operator of the type `base`. That of an extension needs its schema. */
#define APPLY_EQUALS(base)                                                                         \
    "coalesce((SELECT (SELECT format('OPERATOR(%s.=)', oprnamespace::regnamespace) FROM "          \
    "pg_operator"                                                                                  \
    " WHERE oprname = '=' AND oprleft = y.oid AND oprright = y.oid AND oprnamespace = "            \
    "y.typnamespace)"                                                                              \
    " FROM pg_type y WHERE y.oid = " base " AND typtype = 'b' AND typcategory <> 'A'"              \
    " AND typnamespace <> 11), '=')"

/* The names of columns, types and tables are quoted. */
struct apply_column {
    struct pgoutput_column source;
    const char *name, *type;
    const char *input_type; /* For assigned values. A cast to `type` could truncate them. */
    const char *equals;     /* The operator that finds a key or an indexed value. */
    bool is_key;
    bool is_indexed; /* An index can find its values, which are not arrays. */
    bool is_fixed;   /* UPDATE cannot set it, because it is GENERATED ALWAYS AS IDENTITY. */
};

struct apply_table {
    const char *name;
    uint32_t column_count;
    struct apply_column *columns; /* Those that the source sends, in its order. */
    const char *column_list;      /* Their names in parentheses, or "" if there are none. */
    bool has_key, is_partitioned;
    bool may_differ;         /* The target can have other rows or columns than the source. */
    bool is_ordered;         /* Each change gets its own statement, in the source's order. */
    struct apply_fold *fold; /* Its unsent changes, or NULL. */
};

struct apply_batch;
struct apply_batch_ops {
    /* Runs batch->sql, and returns the number of rows that it changed. */
    int (*run)(struct apply_batch *batch, const struct apply_table *t, enum apply_action action,
               int64_t *row_count, struct err *err);
    /* Runs a statement that controls a savepoint. */
    int (*control)(struct apply_batch *batch, const char *sql, struct err *err);
    /* Decides what happens when `count` changes had no effect. */
    int (*miss)(struct apply_batch *batch, const struct apply_table *t, enum apply_action action,
                int64_t count, struct err *err);
};

struct apply_batch {
    const struct apply_batch_ops *ops;
    struct arena arena;
    struct buf key, sql; /* The batch yields if the caller sets sql.task. */
    struct buf tables;   /* Pointers to the tables with unsent changes, which must stay valid. */
    struct buf changes;  /* The unsent changes in the source's order. */
    /* If the caller sets a size, values from that size on are neither copied nor quoted. They
     * become the statement's parameters, which are an array of struct pgoutput_value. */
    uint64_t parameter_bytes_min;
    struct buf parameters;
};

/* `account` may be NULL. */
void apply_batch_init(struct apply_batch *b, const struct apply_batch_ops *ops,
                      struct mem_account *account);
void apply_batch_done(struct apply_batch *b);
/* Adds an INSERT, UPDATE or DELETE that has the table's columns. It may modify the message. */
int apply_batch_add(struct apply_batch *b, struct apply_table *t, struct pgoutput *message,
                    struct err *err) MUST_CHECK;
/* Runs the statements for all unsent changes. The batch is empty afterward, even after an error. */
int apply_batch_send(struct apply_batch *b, struct err *err) MUST_CHECK;
/* Appends a string literal, or NULL if `text` is NULL. */
void apply_batch_put_literal(struct buf *out, const char *text, size_t len);

#endif
