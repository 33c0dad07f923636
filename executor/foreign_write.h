/* foreign_write.h: the request through which the executor writes to a foreign table. */
#ifndef CAIRN_EXECUTOR_FOREIGN_WRITE_H
#define CAIRN_EXECUTOR_FOREIGN_WRITE_H

#include "executor/foreign_host.h"

/* A request without rows and without a statement only checks that the table can be written. */
struct foreign_write {
    const struct catalog_view *view;
    const struct cat_object *table;
    struct mem_account *account;
    uint32_t role;   /* The role whose user mapping applies, or 0 for the current user. */
    uint8_t command; /* An enum plan_command. */
    bool ignores_conflicts;
    /* The columns that are sent and read back. The server computes generated columns itself. */
    const struct cat_column *const *assigned, *const *returned;
    uint32_t assigned_count, returned_count;
    /* Each row has the values of `assigned`, and for an UPDATE or DELETE then its identity
     * (REL_KEY). With a `statement` from the planner, the only row has its parameters. */
    const struct foreign_value *rows;
    uint32_t row_count, row_width;
    const char *statement;
    /* If set, it is called in order for each row that was written, with the row's index in `rows`
     * and the values of `returned`. */
    int (*on_row)(void *ctx, uint32_t index, const struct foreign_value *values, struct err *err);
    void *ctx;
    uint64_t written_count; /* The result. */
};

#endif
