/* ddl_vector.h: gives the steps of a vector index (executor/vector_method.h) a session's
 * transaction and the rows of their table. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_DDL_VECTOR_H
#define CAIRN_SERVER_SCHEMA_ROWS_DDL_VECTOR_H

#include "executor/vector_method.h"
#include "server/schema/rows/ddl_backfill.h"

struct ddl_vector_call {
    uint32_t table_oid;
    storage_id storage; /* That of the index. */
    bool writes;
    bool is_background; /* The session lacks the settings of the table's writers. */
    vector_step_fn *fn;
    void *arg;
    uint32_t path; /* In the background, which search path of writer_settings.h is tried. */
};

/* Locks the table and runs one step. Fails with serialization_failure (40001) if the index has been
 * dropped or has other tablets by now. */
int ddl_vector_run(struct ddl *d, const struct ddl_vector_call *call, struct err *err) MUST_CHECK;
/* Acts as ddl_scan_entries inside such a step. */
int ddl_vector_scan(struct vector_txn *txn, const struct entry_scan *part,
                    struct err *err) MUST_CHECK;

#endif
