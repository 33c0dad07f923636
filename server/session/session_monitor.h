/* session_monitor.h: what a session keeps for the statistics views (server/monitor). */
#ifndef CAIRN_SERVER_SESSION_SESSION_MONITOR_H
#define CAIRN_SERVER_SESSION_SESSION_MONITOR_H

#include <stdint.h>

/* The numbers of these two enums are sent between nodes. */
enum progress_command {
    PROGRESS_NONE,
    PROGRESS_COPY_FROM,
    PROGRESS_COPY_TO,
    PROGRESS_CREATE_INDEX,
    PROGRESS_CREATE_INDEX_CONCURRENTLY,
    PROGRESS_REINDEX,
    PROGRESS_ANALYZE,
    PROGRESS_VACUUM,
    PROGRESS_ALTER_TABLE,
    PROGRESS_COMMAND_COUNT
};
enum progress_phase {
    PHASE_INITIALIZING,
    PHASE_COPYING,
    PHASE_BUILDING_INDEX,
    PHASE_SAMPLING,
    PHASE_COUNT
};

/* The utility command that is running. The command adds to the counters itself. */
struct session_progress {
    enum progress_command command;
    enum progress_phase phase;
    uint32_t table_oid, index_oid;
    uint64_t rows_done, rows_total, bytes_done;
};

enum session_ending { SESSION_OPEN, SESSION_CLOSED, SESSION_ABANDONED, SESSION_FAILED };

struct session_monitor {
    struct measurement *running; /* The innermost statement that is being measured, or NULL. */
    uint64_t query_id;
    uint64_t query_number;  /* The session's statement_count when query_id was set. */
    uint64_t idle_since_ns; /* When the last statement of the open block ended, or 0. */
    /* These two are NULL until they are needed, and are freed when the transaction ends. */
    struct transaction_counts *transaction_counts;
    struct stat_snapshot *snapshot;
    struct session_progress progress;
    enum session_ending ending;
    struct schema_note *schema_notes; /* The transaction's DDL statements, in its arena. */
    uint64_t last_deadlock;           /* A hash that identifies the deadlock recorded last. */
    bool is_forwarded;                /* A proxy on another node runs the statement. */
};

#endif
