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
    /* session_replication_role = replica: only triggers enabled for that fire, and foreign keys
     * neither check nor act. */
    bool is_replica;
    /* How often an UPDATE, DELETE or ON CONFLICT DO UPDATE has begun, by its table's OID: what a
     * statement calls may have changed the rows that it has read only if this moved. */
    uint32_t writes[TRIGGER_WRITE_COUNTS];
};

#endif
