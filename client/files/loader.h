/* loader.h: loads a source into a table, within the caller's transaction. */
#ifndef CAIRN_CLIENT_FILES_LOADER_H
#define CAIRN_CLIENT_FILES_LOADER_H

#include "client/files/source.h"
#include "client/files/statement.h"

struct table_plan;

struct loader_totals {
    uint64_t loaded, rejected;
    int skipped_sheets;
};

/* Adds to *totals. Bad rows are written to `rejects`, or fail the load if that is NULL. */
MUST_CHECK int loader_run(PGconn *conn, struct source *s, const char *table,
                          const struct table_plan *plan, FILE *rejects,
                          struct loader_totals *totals, struct err *err);

#endif
