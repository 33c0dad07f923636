/* trigger_host.h: the session callbacks that the executor needs for tables with triggers or rules.
 *
 * This is the only interface through which a writing operator calls user-defined trigger functions
 * (server/routine).
 */
#ifndef CAIRN_EXECUTOR_TRIGGER_HOST_H
#define CAIRN_EXECUTOR_TRIGGER_HOST_H

#include "base/column.h"

/* One call of a trigger function. Each row has a value for every column of the table that has not
 * been dropped. */
struct trigger_call {
    uint32_t trigger_oid;
    uint32_t event; /* TRIGGER_INSERT, TRIGGER_UPDATE and so on. */
    /* The sequence number (like a command ID) at which the statement that fires the trigger reads.
     */
    uint32_t read_seq;
    uint32_t n_columns;
    const struct datum *old;   /* The OLD row, or NULL if the event has none. */
    struct bytes_view old_key; /* The key of OLD. It is empty if that is no stored row. */
    uint32_t old_writer;       /* The stamp of OLD, or 0 if it has none. */
    /* The NEW row. A BEFORE ROW trigger overwrites it with the row that the function returns. */
    struct datum *new_row;
    struct arena *arena; /* Holds the values of the returned row. */
    bool skips;          /* Set if a BEFORE ROW trigger returned null, which skips the row. */
    bool is_of_action;   /* A referential action queued this AFTER event. */
    /* The transition tables, as arrays of rows. They are null if no trigger of the statement uses
     * them. */
    struct datum old_table, new_table;
    /* The further rows of large transition tables, or NULL. Each record is an array of rows. */
    const struct record_log *old_rest, *new_rest;
};

struct after_queue;
struct batch;

/* A request to run one of the statements into which rules rewrote the current statement. */
struct step_call {
    const uint8_t *plan;
    uint32_t plan_len, n_params;
    const struct datum *params;
    /* Receives each batch of result rows. NULL discards the rows. */
    int (*each)(void *ctx, struct batch *batch, struct err *err);
    void *ctx;
    uint64_t affected; /* Output: the number of rows that the statement affected. */
};

enum { TRIGGER_WRITE_COUNTS = 32 };

/* The callbacks and trigger state that a session gives to its executions. Each session has one. */
struct trigger_host {
    void *ctx;
    int (*fire)(void *ctx, struct task *task, struct trigger_call *call, struct err *err);
    /* Sets *quiet if the trigger's function is known not to read or write any table. Such a
     * function cannot observe whether the statement's earlier rows have been stored yet. */
    int (*is_quiet)(void *ctx, struct task *task, uint32_t trigger_oid, bool *quiet,
                    struct err *err);
    /* Sets *is_pure if the function is quiet, sends no notice, and calls nothing that is volatile
     * or reads a setting. Its calls can then be repeated and reordered. */
    int (*is_pure)(void *ctx, struct task *task, uint32_t trigger_oid, bool *is_pure,
                   struct err *err);
    int (*run_step)(void *ctx, struct task *task, struct step_call *call, struct err *err);
    /* Returns whether the result of deleting rows from these tables is the same in whichever order
     * the referential actions run. */
    bool (*is_order_free)(void *ctx, const uint32_t *table_oids, uint32_t count);
    /* Removes the values from a constraint violation if the user may not read the table. */
    void (*hide_detail)(void *ctx, uint32_t table_oid, struct err *err);
    /* The queue that receives the events of a referential action. It is set only while the session
     * starts such an action. */
    struct after_queue *action_queue;
    /* True if session_replication_role is `replica`. Only triggers enabled for that role fire, and
     * foreign keys are neither checked nor acted on. */
    bool is_replica;
    bool is_rows_only; /* The statement that is starting fires no statement triggers. */
    /* Counts the UPDATE, DELETE and ON CONFLICT DO UPDATE statements that the transaction has
     * started, indexed by table OID modulo the array size. If a table's counter is unchanged, the
     * functions and triggers that a statement called cannot have modified the rows that it read
     * from that table. */
    uint32_t writes[TRIGGER_WRITE_COUNTS];
};

#endif
