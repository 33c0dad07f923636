/* bind_nesting.h: counts the relations that are joined with or nested in each other. */
#ifndef CAIRN_PLANNER_BIND_BIND_NESTING_H
#define CAIRN_PLANNER_BIND_BIND_NESTING_H

#include <stdint.h>

/* A branch is a subquery in an expression, or an arm of a set operation. Of the branches of one
 * query, only the largest counts toward REL_NESTED_MAX. */
struct bind_nesting {
    uint32_t open_count;   /* The relations of the current branch and of those around it. */
    uint32_t closed_count; /* The count of the largest finished branch within the current one. */
};

/* Starts a branch, and returns the counts that bind_nesting_leave needs. */
static inline struct bind_nesting bind_nesting_enter(struct bind_nesting *nesting)
{
    struct bind_nesting outside = *nesting;
    nesting->closed_count = 0;
    return outside;
}

static inline void bind_nesting_leave(struct bind_nesting *nesting, struct bind_nesting outside)
{
    uint32_t count = nesting->open_count - outside.open_count + nesting->closed_count;
    *nesting = outside;
    if (count > nesting->closed_count)
        nesting->closed_count = count;
}

#endif
