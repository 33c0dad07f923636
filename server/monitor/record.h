/* record.h: the one form in which statistics are counted, sent between nodes and added up.
 *
 * A record has a key and an array of numbers, whose meaning depends on its kind. Merging records
 * adds their numbers, except for minimums, maximums and points in time. The numbers are doubles,
 * which hold counters and microsecond timestamps exactly up to 2^53.
 *
 * The values of the enums in this file are sent between nodes, so new ones must be appended. */
#ifndef CAIRN_SERVER_MONITOR_RECORD_H
#define CAIRN_SERVER_MONITOR_RECORD_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/hashmap.h"
#include "base/list.h"

/* Each comment names the parts of the key. A transaction is named by a hash of its ID. */
enum stat_record_kind {
    RECORD_STATEMENT, /* db_oid, role_oid, is_nested, query ID and plan ID */
    RECORD_RELATION,  /* db_oid, table OID, and index OID or 0 */
    RECORD_DATABASE,  /* db_oid */
    RECORD_NODE,      /* The key is empty. */
    RECORD_SESSION,   /* db_oid, role_oid, process ID and query ID */
    RECORD_TXN,       /* transaction */
    RECORD_WAIT,      /* waiting transaction and blocking transaction */
    RECORD_ROW_LOCKS, /* transaction and storage ID */
    RECORD_TABLET,    /* storage ID, and shard + (group << 16), where the root group is 0 */
    RECORD_TENANT,    /* db_oid and role_oid */
    RECORD_EXAMPLE,   /* As for a statement, but is_nested numbers its examples (example.h). */
    RECORD_KIND_COUNT
};

enum { LATENCY_BUCKET_COUNT = 128, EXAMPLE_COUNT = 3 };

enum statement_value {
    STATEMENT_CALLS,
    STATEMENT_ERRORS,
    STATEMENT_EXEC_MS,
    STATEMENT_SQUARED_MS,
    STATEMENT_MIN_MS,
    STATEMENT_MAX_MS,
    STATEMENT_ROWS,
    STATEMENT_ROWS_READ,
    STATEMENT_BLOCKS_HIT,
    STATEMENT_BLOCKS_READ,
    STATEMENT_TEMP_BYTES,
    STATEMENT_FIRST_US,
    STATEMENT_LAST_US,
    STATEMENT_SAMPLED_US,
    STATEMENT_LATENCIES, /* The first bucket of the histogram (latency.h). */
    STATEMENT_MINMAX_RESET_US = STATEMENT_LATENCIES + LATENCY_BUCKET_COUNT,
    STATEMENT_ERROR_MS, /* The time of the calls that failed. */
    STATEMENT_VALUE_COUNT
};

enum relation_value {
    RELATION_SCANS,
    RELATION_ROWS_READ,
    RELATION_ROWS_RETURNED,
    RELATION_BLOCKS_HIT,
    RELATION_BLOCKS_READ,
    RELATION_INSERTED,
    RELATION_UPDATED,
    RELATION_DELETED,
    RELATION_CHANGED_SINCE_ANALYZE,
    RELATION_INSERTED_SINCE_VACUUM,
    RELATION_ANALYZES,
    RELATION_ANALYZED_US,
    RELATION_VACUUMS,
    RELATION_VACUUMED_US,
    RELATION_SCANNED_US,
    RELATION_ANALYZE_MS,
    RELATION_VACUUM_MS,
    RELATION_VALUE_COUNT
};

enum database_value {
    DATABASE_BACKENDS,
    DATABASE_COMMITS,
    DATABASE_ROLLBACKS,
    DATABASE_BLOCKS_HIT,
    DATABASE_BLOCKS_READ,
    DATABASE_ROWS_READ,
    DATABASE_ROWS_FETCHED,
    DATABASE_INSERTED,
    DATABASE_UPDATED,
    DATABASE_DELETED,
    DATABASE_SPILLS,
    DATABASE_TEMP_BYTES,
    DATABASE_DEADLOCKS,
    DATABASE_SESSION_MS,
    DATABASE_ACTIVE_MS,
    DATABASE_IDLE_IN_TXN_MS,
    DATABASE_SESSIONS,
    DATABASE_ABANDONED,
    DATABASE_FATAL,
    DATABASE_KILLED,
    DATABASE_RESET_US,
    DATABASE_WORKERS,
    DATABASE_VALUE_COUNT
};

enum node_value {
    NODE_WAL_RECORDS,
    NODE_WAL_BYTES,
    NODE_WAL_FULL,
    NODE_WAL_WRITES,
    NODE_WAL_SYNCS,
    NODE_WAL_SYNC_MS,
    NODE_WAL_RESET_US,
    NODE_BLOCKS_LOADED,
    NODE_BGWRITER_RESET_US,
    NODE_ARCHIVER_RESET_US,
    NODE_EVICTIONS,
    NODE_STATEMENTS_RESET_US,
    NODE_IO_READS,
    NODE_IO_HITS,
    NODE_IO_WRITES,
    NODE_IO_WRITE_BYTES,
    NODE_IO_SYNCS,
    NODE_IO_SYNC_MS,
    NODE_IO_RESET_US,
    NODE_CHECKPOINTER_RESET_US,
    NODE_VALUE_COUNT
};

/* A bit for each value of RECORD_NODE that is the time of a reset. */
enum {
    NODE_RESET_TIMES = 1 << NODE_WAL_RESET_US | 1 << NODE_BGWRITER_RESET_US |
                       1 << NODE_ARCHIVER_RESET_US | 1 << NODE_STATEMENTS_RESET_US |
                       1 << NODE_IO_RESET_US | 1 << NODE_CHECKPOINTER_RESET_US
};

/* The values of RECORD_SESSION, which are those of struct session_progress. */
enum job_value {
    JOB_COMMAND,
    JOB_PHASE,
    JOB_TABLE,
    JOB_INDEX_OID,
    JOB_ROWS_DONE,
    JOB_ROWS_TOTAL,
    JOB_BYTES_DONE,
    JOB_STARTED_US,
    JOB_VALUE_COUNT
};

/* The values of RECORD_TXN, which describe the transaction's session. */
enum owner_value {
    OWNER_PID,
    OWNER_DATABASE,
    OWNER_XID,
    OWNER_AWAITED_OID,
    OWNER_AWAITED_MODE, /* The enum kv_table_lock of the table or advisory lock, or 0. */
    OWNER_AWAITED_US,
    OWNER_VALUE_COUNT
};

/* The values of RECORD_WAIT. */
enum edge_value {
    EDGE_STORAGE,
    EDGE_ROW_MODE, /* The enum kv_lock_mode, or 0 if the lock is not on a row. */
    EDGE_SINCE_US,
    EDGE_BLOCKER_NODE,
    EDGE_IS_PREPARED,
    EDGE_VALUE_COUNT
};

/* RECORD_ROW_LOCKS has the number of rows for each enum kv_lock_mode. */
enum { ROW_LOCKS_VALUE_COUNT = 5 };

enum tablet_value { TABLET_BYTES, TABLET_LIVE_ROWS, TABLET_DEAD_ROWS, TABLET_VALUE_COUNT };

enum tenant_value {
    TENANT_SESSION_COUNT,
    TENANT_WAITING_COUNT,
    TENANT_CPU_MS,
    TENANT_CPU_WAIT_MS,
    TENANT_MEMORY_WAIT_MS,
    TENANT_MEMORY_BYTES,
    TENANT_VALUE_COUNT
};

/* Keys are compared as bytes, so this struct must have no padding. */
struct record_key {
    uint8_t kind;
    uint8_t is_nested;
    uint16_t node; /* 0 in a sum over nodes */
    uint32_t db_oid;
    uint64_t role_oid;
    uint64_t id, sub_id;
};

struct stat_record {
    struct record_key key;
    struct list_node link;
    char *text, *plan; /* A statement's text and its plan as JSON. Each may be NULL. */
    /* Some calls of a statement with their values (example.h). The codec leaves them out. */
    char *examples[EXAMPLE_COUNT];
    uint32_t tag; /* It is free for the owner of the set, and is neither sent nor merged. */
    double values[];
};

struct record_set {
    struct hashmap by_key;
    struct list records;
    struct mem_account *account; /* It may be NULL. */
    uint64_t size_bytes;
};

void record_set_init(struct record_set *set, struct mem_account *account);
void record_set_done(struct record_set *set);
/* Returns NULL if the set has no such record. */
struct stat_record *record_find(const struct record_set *set, struct record_key key);
/* Returns the record's values, or zeros if the set has no such record. */
const double *record_values(const struct record_set *set, struct record_key key);
/* Finds the record, or adds it with zeros. */
struct stat_record *record_get(struct record_set *set, struct record_key key);
void record_remove(struct record_set *set, struct stat_record *take_record);
/* Replaces a string of a record by a copy of `text`, or by NULL if `len` is 0. */
void record_set_string(struct record_set *set, char **field, const char *text, size_t len);

uint32_t record_value_count(enum stat_record_kind kind);
void record_merge_value(struct stat_record *to, uint32_t index, double value);
void record_merge_values(struct stat_record *to, const double *values);

#endif
