/* window_int.h: what the parts of the WINDOW operator share. */
#ifndef CAIRN_EXECUTOR_WINDOW_WINDOW_INT_H
#define CAIRN_EXECUTOR_WINDOW_WINDOW_INT_H

#include "executor/window/window_input.h"
#include "types/func/kern_row.h"

/* The pg_proc OIDs of the window functions. */
enum {
    WIN_ROW_NUMBER = 3100,
    WIN_RANK,
    WIN_DENSE_RANK,
    WIN_PERCENT_RANK,
    WIN_CUME_DIST,
    WIN_NTILE,
    WIN_LAG,
    WIN_LAG_OFFSET,
    WIN_LAG_DEFAULT,
    WIN_LEAD,
    WIN_LEAD_OFFSET,
    WIN_LEAD_DEFAULT,
    WIN_FIRST_VALUE,
    WIN_LAST_VALUE,
    WIN_NTH_VALUE,
};

/* The values of frame_mode, of start_kind and end_kind, and of exclude in plan_window_call. */
enum { MODE_ROWS, MODE_RANGE, MODE_GROUPS };
enum { EDGE_FIRST, EDGE_PRECEDING, EDGE_CURRENT, EDGE_FOLLOWING, EDGE_LAST };
enum { EXCLUDE_NOTHING, EXCLUDE_ROW, EXCLUDE_GROUP, EXCLUDE_TIES };

/* The partitions or the peer groups of a step. */
struct window_groups {
    enum window_level level;
    /* For each row, its group is [start, end). The last group may go on beyond its `end` until
     * window_look_ahead has found the true one. */
    int64_t *start, *end;
    int64_t last_start;  /* The start of the last group so far. */
    int64_t searched_to; /* No group starts between the step and this row. */
};

/* One end of a call's frames. */
struct window_edge {
    uint8_t kind;
    bool is_end;
    uint32_t range_column;
    struct program offset_program;
    int64_t offset; /* In rows or groups. It is negative for PRECEDING. */
    /* With RANGE and GROUPS offsets, where the edge of the previous row was. With GROUPS, how many
     * groups that was after the row's own. */
    int64_t row, distance;
};

struct window_call {
    const struct plan_window_call *plan;
    uint32_t *args; /* Input columns. */
    struct window_edge start, end;
    struct window_aggregate *aggregate; /* NULL for a window function. */
    int64_t rank;                       /* The last result of dense_rank or ntile. */
    int64_t bucket_count, bucket_rows_left;

    const struct func_info *kernel; /* It is set only for the function of an extension. */
    struct array results;           /* Those of the partition's remaining rows. */
    struct arena results_arena;
};

struct window_op {
    struct op op;
    struct window_call *calls;
    uint32_t call_count;
    struct window_input input;
    struct window_groups partitions, peer_groups;
    struct window_groups *peers; /* It is `partitions` if no order is given or needed. */
    struct window_tasks *tasks;  /* NULL unless several cores compute the next rows. */
    bool has_begun;

    /* The current step computes the rows [first, first + count). */
    int64_t first;
    uint32_t count;
    struct batch *batch; /* Its result, which already has the input columns. */
    int64_t needed_row;  /* The first row that a later step may read. */
    struct arena arena;  /* It is reset for each call. */
    struct arena step_arena;
};

/* The rows [from, to). */
struct window_span {
    int64_t from, to;
};

/* The frames of a step's rows, before exclusion. */
struct window_frames {
    const int64_t *from, *to;
};

enum { WINDOW_SPANS_MAX = 3 };

static inline void window_keep_from(struct window_op *w, int64_t row)
{
    w->needed_row = row < w->needed_row ? row : w->needed_row;
}

void window_init(struct window_op *w, struct sort_keys partition, struct sort_keys order);
/* Computes the next rows. Leaves *out NULL at the end. The caller destroys it even on failure. */
MUST_CHECK int window_step(struct window_op *w, uint32_t rows_max, struct batch **out,
                           struct err *err);
/* Makes the `end` of the step's last group exact, or at least `limit`. */
MUST_CHECK int window_look_ahead(struct window_op *w, struct window_groups *groups, int64_t limit,
                                 struct err *err);
/* Ends the step before its row `index`. The error is raised after the earlier rows. */
void window_fail_at(struct window_op *w, uint32_t index, const struct err *err);

MUST_CHECK int window_frame_open(struct exec *x, struct window_call *call, struct err *err);
/* Evaluates and checks the frame's offsets. It is called before the first row. */
MUST_CHECK int window_frame_begin(struct window_op *w, struct window_call *call, struct err *err);
/* Finds the frames of the step, and reads the input up to their ends. */
MUST_CHECK int window_frame_find(struct window_op *w, struct window_call *call,
                                 struct window_frames *out, struct err *err);
/* Returns the number of spans that remain of the frame of row `index` after its exclusion. */
uint32_t window_frame_spans(const struct window_op *w, const struct window_call *call,
                            struct window_frames frames, uint32_t index, struct window_span *spans);

/* These compute a call's column for the step, in the arena of the step's batch. */
MUST_CHECK int window_function_compute(struct window_op *w, struct window_call *call,
                                       struct vec *out, struct err *err);
MUST_CHECK int window_kernel_compute(struct window_op *w, struct window_call *call, struct vec *out,
                                     struct err *err);
MUST_CHECK int window_aggregate_compute(struct window_op *w, struct window_call *call,
                                        struct vec *out, struct err *err);

MUST_CHECK int window_aggregate_open(struct window_op *w, struct window_call *call,
                                     struct err *err);
/* Frees the aggregate's states, and leaves it ready for a new input. */
void window_aggregate_clear(struct window_aggregate *aggregate);

/* Sets w->tasks if several cores can share the input, of which only the first batch was read. */
void window_tasks_open(struct window_op *w);
/* Returns the next batch, or closes the tasks and leaves the remaining rows to window_step. */
MUST_CHECK int window_tasks_next(struct window_op *w, struct batch **out, struct err *err);
void window_tasks_close(struct window_op *w);

#endif
