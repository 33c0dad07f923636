/* measurement.h: measures one call of a statement and adds it to the core's counters.
 *
 * A call whose rows are fetched in parts is started and stopped several times, and finished once.
 * The time and the work of a statement include those of the statements that run inside it. */
#ifndef CAIRN_SERVER_MONITOR_MEASUREMENT_H
#define CAIRN_SERVER_MONITOR_MEASUREMENT_H

#include "server/monitor/record.h"
#include "server/session/session.h"

/* The values of the setting track_statements. */
enum statement_tracking { TRACK_NONE, TRACK_TOP, TRACK_ALL };

struct plan_outline;

struct work_counts {
    uint64_t accesses, rows_read, blocks_hit, blocks_read, temp_bytes;
};

/* It starts as zeros. */
struct measurement {
    struct measurement *outer;
    struct record_key key; /* Its query ID is 0 if there is nothing to record. */
    bool is_running, has_failed;
    bool keeps_constants;
    uint64_t started_ns, elapsed_ns, rows;
    struct work_counts work;
    struct buf sample;  /* The plan as JSON, if this call was sampled. */
    struct buf example; /* The call with its values (example.h), if it is to be kept. */
    uint32_t example_index;
};

/* Starts the clock. Returns false if it runs already or if the settings exclude the statement.
 * Otherwise the caller must call measurement_stop with the statement's result. */
bool measurement_start(struct session *s, struct measurement *m);
void measurement_stop(struct session *s, struct measurement *m, int code);
/* Takes time in which the running statement had nothing to do out of its execution time. */
void measurement_exclude(struct session *s, uint64_t idle_ns);
uint64_t measurement_query_id(const struct session *s, const char *text, size_t len);
/* Names the statement that is running. A utility command has the plan ID 0. */
void measurement_identify(struct session *s, struct measurement *m, uint64_t query_id,
                          uint64_t plan_id);
/* Counts a finished execution for its tables, for `m` and for all statements that are running. */
void measurement_add_execution(struct session *s, struct measurement *m,
                               const struct plan_outline *outline,
                               const struct plan_actual *actuals);
/* Records a stopped call if it was identified, and resets `m`. */
void measurement_finish(struct session *s, struct measurement *m, const char *text, size_t len);

#endif
