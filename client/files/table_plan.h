/* table_plan.h: chooses the columns of a new table that several files fill. */
#ifndef CAIRN_CLIENT_FILES_TABLE_PLAN_H
#define CAIRN_CLIENT_FILES_TABLE_PLAN_H

#include "client/files/source.h"

struct table_plan_column {
    char name[64], type[40];
    char *exported_type; /* NULL unless all files agree on it. */
    char *heading;       /* As the first file with the column has it. */
    bool has_values;
};

struct table_plan {
    int count;
    struct table_plan_column columns[SOURCE_COLUMNS_MAX];
};

/* Samples a source. Adds its columns to the plan, and widens the types to fit its values. */
MUST_CHECK int table_plan_add(struct table_plan *plan, struct source *s, struct err *err);
/* Returns NULL if no file has the column. */
const struct table_plan_column *table_plan_find(const struct table_plan *plan, const char *name);
void table_plan_destroy(struct table_plan *plan);

#endif
