/* catalog_action.h: the schema change that a write to one row of a system catalog stands for. */
#ifndef CAIRN_SERVER_SCHEMA_CATALOG_WRITE_CATALOG_ACTION_H
#define CAIRN_SERVER_SCHEMA_CATALOG_WRITE_CATALOG_ACTION_H

#include "server/schema/common/ddl_int.h"

enum { CATALOG_KEY_COUNT = 2 };

/* All values are in their text form, and none is NULL. */
struct catalog_row {
    struct ddl *d;
    ddl_command *run;
    const struct catalog_action *action;
    const char *const *keys;
    const char *value; /* The new value of an updated column. */
};

struct catalog_action {
    const char *catalog;
    enum ast_tag command;
    const char *column; /* The column that UPDATE sets, or "" for DELETE. */
    /* The columns that identify the row. They are the same for all updates of a catalog. */
    const char *keys[CATALOG_KEY_COUNT];
    int (*apply)(const struct catalog_row *row, struct err *err);
};

/* Returns NULL if the write is not supported. */
const struct catalog_action *catalog_action_find(const char *catalog, enum ast_tag command,
                                                 const char *column);

#endif
