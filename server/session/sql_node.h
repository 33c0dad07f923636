/* sql_node.h: what the sessions of a node share, and what those of one core share.
 *
 * A subsystem with state for a node or a core has a pointer here, and defines the struct itself. */
#ifndef CAIRN_SERVER_SESSION_SQL_NODE_H
#define CAIRN_SERVER_SESSION_SQL_NODE_H

#include "base/hashmap.h"
#include "base/list.h"
#include "base/rpc/rpc.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/core.h"
#include "base/runtime/log.h"
#include "executor/spill.h"
#include "storage/kv.h"

struct placement;
struct placement_controller;
struct store;

enum { SQL_CHANGE_COUNTERS = 1021 };

struct sql_node {
    struct env *env;
    struct runtime *runtime;
    struct rpc *rpc;
    struct store *store;
    struct placement *placement;
    struct placement_controller *placement_controller;
    struct kv *kv;
    struct exec_remote *_Atomic remote; /* fragments on other nodes, once there are any */
    struct log *log;
    struct node_catalog *catalog;
    struct object_node *locks; /* server/lock */
    struct ddl_node *ddl;      /* server/schema/common/ddl_node.c */
    /* The progress of upgrade/catalog.c. The first two belong to core 0. */
    bool is_upgrading; /* Some steps must still precede the sessions. */
    uint64_t upgraded_count;
    _Atomic bool has_examined_indexes;
    _Atomic uint64_t own_catalogs, own_oids; /* given out so far (catalog/session_catalog.h) */
    struct notify_node *notify;              /* server/notify */
    struct login_node *login;                /* server/security; NULL: --insecure */
    struct monitor_history *history;         /* server/monitor/history */
    struct journal *journal;                 /* history/journal.h */
    struct ledger *ledger;                   /* monitor/ledger.h */
    struct backup_status *backups;           /* status/backup_status.h; only core 0 uses it */
    struct replication_status *replication_status; /* status/replication_status.h; core 0's */
    struct zone_cache *zones;
    struct learning *_Atomic learning;             /* learn/learning.h */
    struct cost_models *_Atomic models;            /* plan/cost_models.h; from the first plan on */
    _Atomic uint64_t changes[SQL_CHANGE_COUNTERS]; /* statistics_changes */
    struct session_settings *_Atomic defaults;     /* of new sessions */
    struct mem_pool memory;                        /* of all statements, including fragments */
    struct admit_queue *admit_queue;
    struct spill_space spill;       /* temporary files of statements */
    _Atomic uint64_t next_row_id;   /* hidden row ids, see session_row_id */
    struct row_id_buckets *row_ids; /* the same for co-located tables (row_id.h) */
    struct txid_table *txids;
    struct txid_block *txid_block;
    _Atomic bool renews_txids;  /* See txid_counter_renew_blocks. */
    _Atomic int64_t next_birth; /* See row_stamp.h. */
    _Atomic uint32_t next_session;
    _Atomic uint32_t n_sessions;
    uint64_t boot_us; /* wall clock at start: pg_postmaster_start_time */
    /* The wall clock when the settings file was last read. */
    _Atomic uint64_t loaded_us;
    _Atomic bool accepting, stopping;
    _Atomic uint8_t role; /* An enum cluster_role_kind (session_standby.h). */
    /* While either is set, the node serves but does not report itself as ready. While it is
     * initializing, it accepts only its own operating system user, whom `local` identifies. */
    _Atomic bool is_initializing, is_about_to_stop;
    const struct env_local *local;
    _Atomic bool is_store_noexec; /* The node could not load its copies of ICU libraries. */
    bool is_half_secured;         /* It has a token or certificates, but runs with --insecure. */
    bool is_plain_by_choice;      /* It runs with --store-key none. */
    _Atomic bool reload_asked;    /* the settings file is to be read again */
    char sql_address[120];        /* inet_server_addr, /status */
    const char *store_path;
    struct job_node *jobs;                       /* job/job_node.c */
    const struct replication_hooks *replication; /* replication_hooks.h */
    struct slot_watch *slot_watch;               /* replication/slot_watch.h */
};

/* What a core's sessions share: in core->local[CORE_LOCAL_SERVER]. */
struct sql_core {
    struct sql_node *node;
    struct list sessions; /* struct session.link */
    struct intmap by_pid;
    struct plan_cache *plans;
    struct stat_cache *stats;
    struct cost_log *pipelines; /* what they cost (planner/cost/actual.h) */
    struct mem_account account; /* of all its sessions; it shares sql_node.memory */
    struct list connections;    /* of pgwire */
    struct list strangers;      /* those of them that have not logged in, the oldest first */
    uint32_t n_connections, n_strangers; /* The first includes HTTP connections. */
    struct forward_core *forward;        /* statement/forward.h */
    struct counters *counters;           /* monitor/counters.h */
    struct lock_wait_log *lock_waits;    /* statement/lock_wait_log.h; NULL while it does not run */
};
struct sql_core *sql_core_of(struct core *core);

#endif
