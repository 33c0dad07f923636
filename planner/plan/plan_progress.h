/* plan_progress.h: how far the execution of a plan has got. */
#ifndef CAIRN_PLANNER_PLAN_PLAN_PROGRESS_H
#define CAIRN_PLANNER_PLAN_PLAN_PROGRESS_H

struct op_progress {
    bool has_ended;    /* The operator has reported the end of its rows. */
    double read_share; /* The share of its input that a scan has read, or 0 if that is unknown. */
};

/* The arrays are indexed by operator ID. */
struct plan_progress {
    struct plan_actual *actual;
    struct op_progress *ops;
};

#endif
