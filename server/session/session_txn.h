/* session_txn.h: the state of a session's transaction and of its savepoints. */
#ifndef CAIRN_SERVER_SESSION_SESSION_TXN_H
#define CAIRN_SERVER_SESSION_SESSION_TXN_H

#include "base/arena.h"
#include "storage/kv.h"

enum txn_block : uint8_t { TXN_NONE, TXN_IMPLICIT, TXN_BLOCK, TXN_FAILED };

struct session_savepoint {
    struct session_savepoint *outer;
    char *name;
    uint32_t seq;     /* kv_savepoint */
    uint64_t portals; /* session.portal_count then */
    struct session_settings *settings, *settings_session;
    const struct foreign_modes *foreign_modes;
    const struct advisory_held *advisory;
    const struct sequence_held *sequences;
    struct notify_step *notify;
    uint32_t locks; /* object_lock_count then */
    bool read_only;
};

struct session_txn {
    enum txn_block block;
    bool read_only, deferrable;
    uint8_t isolation;       /* enum kv_isolation */
    bool uncommitted;        /* asked for as READ UNCOMMITTED, which is called so and is none */
    bool ran_statement;      /* isolation can be changed no more */
    bool has_next_statement; /* In TXN_IMPLICIT, the query has another statement. */
    bool pipelined;          /* a statement has run since the last Sync */
    bool apart;              /* its statement has it alone, and ends it */
    struct kv_txn *kv;       /* NULL: nothing read or written yet, or failed and aborted */
    struct catalog_overlay *overlay;                      /* NULL until DDL */
    struct session_savepoint *savepoints;                 /* innermost first */
    struct session_settings *settings, *settings_session; /* as they were at its start */
    int64_t start_us;                                     /* now(): us since 2000-01-01 UTC */
    uint64_t portals;                                     /* session.portal_count at its start */
    struct object_locks *locks; /* server/lock's, from the first lock to commit or abort */
    void *ddl;                  /* server/schema's, from the first DDL */
    /* query/constraint's, in the arena: what SET CONSTRAINTS said; what it has deferred. */
    const struct foreign_modes *foreign_modes;
    struct deferred_events *deferred;
    uint64_t deferred_trigger_count;            /* How many triggers it has ever deferred. */
    const struct sequence_held *sequences;      /* sequence.c's: those whose rows it has locked */
    const struct advisory_held *advisory;       /* advisory.h's: keys it has locked */
    const struct advisory_step *advisory_steps; /* what it did to the session's locks, last first */
    struct notify_step *notify;                 /* LISTEN and NOTIFY so far, last first */
    uint32_t foreign_depth;                     /* actions that run, one inside the other */
    struct large_descriptors *large;            /* large_object/large_object.c's, in the arena */
    uint64_t txid;                              /* session_txid.h; 0 until it is assigned */
    uint64_t next_txid;                         /* What age() counts from without an ID, or 0. */
    uint64_t txid_since_us;                     /* The store's clock before it was drawn. */
    struct txid_snapshot *txid_snapshot;        /* The last one computed, on the heap, or NULL. */
    struct portal *bound_portal; /* The last Bind's query, until it has a snapshot, or NULL. */
    bool is_txid_requested;      /* A client has asked for the ID. */
    bool reads_latest;           /* statements see all that is committed, under any isolation */
    bool has_missed_setting;     /* current_setting has not found one. */
    bool tables_only;            /* an index is younger than its snapshot: plans do without */
    /* One more than the routine_depth of the statement that validates rows, or 0. The routines that
     * it calls do not get planner_options.validates_rows. */
    uint32_t validation_depth;
    /* The snapshot that a command without a portal shares with its STABLE routines, or NULL. */
    const struct kv_read *command_read;
    const struct job_link *jobs;      /* The jobs that end with the transaction (job/job.h). */
    struct foreign_txn *foreign_txns; /* See query/portal/foreign_txn.h. */
    struct arena arena;               /* lives as long as the transaction */
};

#endif
