/* move_survey.h: gathers the view for storage/placement/move_plan.h from the catalog and the
 * balancer, and describes the resulting plan. The functions must be called on core 0. */
#ifndef CAIRN_SERVER_MAINTENANCE_MOVE_SURVEY_H
#define CAIRN_SERVER_MAINTENANCE_MOVE_SURVEY_H

#include "planner/catalog/catalog.h"
#include "storage/placement/move_plan.h"

struct sql_node;

struct move_survey {
    struct arena arena; /* It holds the view, which shares no memory with the balancer. */
    struct catalog *catalog;
    uint32_t tablespace; /* The view has only its tables. */
    struct move_view view;
    const struct cat_object **objects; /* They correspond to the view's tables. */
};

/* Returns how long a load must last before tables move because of it. */
uint64_t move_survey_sustained_ns(const struct sql_node *node);
/* Returns a view in which no table has moved recently. */
struct move_survey *move_survey_create(struct task *task, struct sql_node *node,
                                       uint32_t tablespace);
void move_survey_destroy(struct move_survey *s);

/* Returns what a step does, as a phrase in the survey's arena. */
const char *move_survey_describe(struct move_survey *s, const struct move_step *step);
/* Appends the load and the plan as members of a JSON object, each followed by a comma. */
void move_survey_explain(struct move_survey *s, const struct move_plan *plan, struct buf *out);

#endif
