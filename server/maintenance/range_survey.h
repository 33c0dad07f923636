/* range_survey.h: joins a group's report of its tablets with what the catalog says about them. */
#ifndef CAIRN_SERVER_MAINTENANCE_RANGE_SURVEY_H
#define CAIRN_SERVER_MAINTENANCE_RANGE_SURVEY_H

#include "planner/catalog/catalog.h"
#include "storage/placement/range_plan.h"

struct sql_node;

struct range_survey {
    struct sql_node *node;
    struct catalog *catalog;
    struct arena arena; /* It holds the results, which also point into the catalog. */
};

void range_survey_init(struct range_survey *survey, struct sql_node *node);
void range_survey_done(struct range_survey *survey);

/* Acts as kv_range_report, but leaves out the trees that are neither in the catalog nor staged. */
MUST_CHECK int range_survey_read(struct task *task, struct range_survey *survey, uint32_t group,
                                 uint64_t bytes_min, struct range_trees *out, struct err *err);
/* Returns the table whose rows are in `storage`, or NULL. */
const struct cat_object *range_survey_find_table(const struct range_survey *survey,
                                                 storage_id storage);
/* Returns the group that the catalog names for the tree. */
uint32_t range_survey_root_group(const struct range_tree *tree);
/* Returns why the table's tablets must not split, or NULL if they may. */
const char *range_survey_refusal(struct range_survey *survey, const struct cat_object *table);

#endif
