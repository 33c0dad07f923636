/* trigger_host.h: what the executor asks of the session when a table has triggers: the one door
 * from a writing operator up to the functions that users wrote (server/sql/routine). */
#ifndef CAIRN_EXECUTOR_TRIGGER_HOST_H
#define CAIRN_EXECUTOR_TRIGGER_HOST_H

#include "base/column.h"

/* One run of a trigger's function. Rows have a value for each live column of the table. */
struct trigger_call {
    uint32_t trigger_oid;
    uint32_t event;    /* TRIGGER_INSERT ... */
    uint32_t read_seq; /* of the statement that fires it */
    uint32_t n_columns;
    const struct datum *old; /* NULL: the event has no such row */
    struct datum *new_row;   /* BEFORE ROW: gets the row that the function returns */
    struct arena *arena;     /* for its values */
    bool skips;              /* BEFORE ROW: it returned null */
    /* Transition tables: arrays of rows; null where no trigger of the statement asks for them. */
    struct datum old_table, new_table;
};

struct after_queue;
struct batch;

/* One of the statements that rules have made of the one that runs. */
struct step_call {
    const uint8_t *plan;
    uint32_t plan_len, n_params;
    const struct datum *params;
    int (*each)(void *ctx, struct batch *batch, struct err *err); /* NULL: nobody wants its rows */
    void *ctx;
    uint64_t affected; /* set by the run */
};

enum { TRIGGER_WRITE_COUNTS = 32 };

/* One a session. */
struct trigger_host {
    void *ctx;
    int (*fire)(void *ctx, struct task *task, struct trigger_call *call, struct err *err);
    /* *quiet: the function surely reads and writes no table, so that it cannot tell whether the
     * rows before its own are stored yet. */
    int (*is_quiet)(void *ctx, struct task *task, uint32_t trigger_oid, bool *quiet,
                    struct err *err);
    int (*run_step)(void *ctx, struct task *task, struct step_call *call, struct err *err);
    /* Returns whether the result of deleting rows from these tables is the same in whichever order
     * the referential actions run. */
    bool (*is_order_free)(void *ctx, const uint32_t *table_oids, uint32_t count);
    /* Removes the values from a constraint violation if the user may not read the table. */
    void (*hide_detail)(void *ctx, uint32_t table_oid, struct err *err);
    /* While the session starts a referential action: the queue that receives its events. */
    struct after_queue *action_queue;
    /* session_replication_role = replica: only triggers enabled for that fire, and foreign keys
     * neither check nor act. */
    bool is_replica;
    /* How often an UPDATE, DELETE or ON CONFLICT DO UPDATE has begun, by its table's OID: what a
     * statement calls may have changed the rows that it has read only if this moved. */
    uint32_t writes[TRIGGER_WRITE_COUNTS];
};

#endif
