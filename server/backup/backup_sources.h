/* backup_sources.h: the tables that one round of a backup reads, from the catalog's history. */
#ifndef CAIRN_SERVER_BACKUP_BACKUP_SOURCES_H
#define CAIRN_SERVER_BACKUP_BACKUP_SOURCES_H

#include "base/encoding/history.h"
#include "base/hashmap.h"
#include "planner/catalog/cluster_role.h"
#include "storage/kv.h"

struct backup_source {
    struct kv_schema *schema; /* It lists every column that the round needs. */
    const char *name;         /* It is qualified by its database and schema. */
};

struct backup_sources {
    struct arena arena;
    /* Maps the ID of a physical table to its struct backup_source, in the order of creation.
     * Temporary tables are left out. */
    struct intmap tables;
    uint32_t index_count; /* This many of the tables are indexes. */
    enum cluster_role_kind role;
    uint64_t generation;
    bool is_final;    /* The cluster is demoted, and all its commits have ended. */
    struct buf drops; /* The DDL that has discarded data, as in backup_wire.h. */
    hlc_time from;    /* The earliest time in the range for which these tables are complete. */
};

struct backup_sources_request {
    struct kv_txn *txn;
    const struct buf *unavailable; /* It is passed to kv_history_read_without. */
    hlc_time floor, ts;
    /* Whether to include the tables and columns that were dropped after `floor`. */
    bool includes_dropped;
    bool includes_indexes; /* Whether to include the secondary indexes that exist at `ts`. */
};

void backup_sources_init(struct backup_sources *sources);
void backup_sources_done(struct backup_sources *sources);
/* Replaces the contents of `sources`. */
int backup_sources_read(struct task *task, struct backup_sources *sources,
                        const struct backup_sources_request *request, struct err *err) MUST_CHECK;

#endif
