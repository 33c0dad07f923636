#include "server/http/metrics.h"

#include <stdio.h>

#include "base/metric.h"
#include "base/os/process_clock.h"
#include "raft/raft.h"
#include "server/http/http_int.h"
#include "server/job/job.h"
#include "server/monitor/memory_report.h"
#include "server/replication/replication.h"
#include "server/security/login.h"
#include "server/status/backup_status.h"
#include "server/status/link_status.h"
#include "server/status/region_status.h"
#include "server/status/replication_status.h"
#include "server/status/standby_status.h"
#include "server/status/storage_status.h"
#include "server/status/trouble.h"
#include "storage/lsm/lsm.h"
#include "storage/tablet/snapshot_inbox.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_replication.h"
#include "storage/tablet/store_stall.h"
#include "storage/wal/wal.h"

static void put_gauge(struct buf *out, const char *name, const char *help, uint64_t value)
{
    metric_print(out, name, help, METRIC_GAUGE, (double)value);
}

static void put_counter(struct buf *out, const char *name, const char *help, uint64_t value)
{
    metric_print(out, name, help, METRIC_COUNTER, (double)value);
}

static void put_log(const struct wal_stats *log, struct buf *out)
{
    put_counter(out, "log_appended_bytes", "Bytes written to the WAL", log->appended_bytes);
    put_counter(out, "log_syncs", "Syncs of the WAL, each of which can cover many commits",
                log->syncs);
    put_counter(out, "log_sync_us", "Time spent in syncs of the WAL in microseconds",
                log->sync_ns_sum / 1000);
    put_gauge(out, "log_sync_max_us", "Longest sync of the WAL since startup in microseconds",
              log->sync_ns_max / 1000);
    put_gauge(out, "log_bytes", "Size of the WAL on disk", log->log_bytes);
}

static void put_tablets(const struct lsm_node_stats *t, struct buf *out)
{
    put_gauge(out, "memtable_bytes", "Memory of rows not yet flushed to table files",
              t->memtable_bytes + t->frozen_bytes);
    put_counter(out, "flushes", "Memtables written to files", t->flushes);
    put_counter(out, "flushed_bytes", "Bytes written by flushes", t->flushed_bytes);
    put_counter(out, "compactions", "Compactions of table files", t->compactions);
    put_counter(out, "compaction_read_bytes", "Bytes read by compactions", t->compacted_bytes_in);
    put_counter(out, "compaction_written_bytes", "Bytes written by compactions",
                t->compacted_bytes_out);
    put_gauge(out, "block_cache_bytes", "Size of the block cache", t->cache_bytes);
    put_counter(out, "block_cache_hits", "Blocks found in the cache", t->cache_hits);
    put_counter(out, "block_cache_misses", "Blocks read from disk", t->cache_misses);
    put_counter(out, "corrupt_blocks", "Blocks whose checksum was wrong", t->corrupt_blocks);
}

/* One gauge over the local groups, labelled with the group's number. */
static void put_groups(const struct store_group_status *groups, size_t n, const char *name,
                       const char *help, double (*value)(const struct store_group_status *),
                       struct buf *out)
{
    for (size_t i = 0; i < n; i++) {
        char id[16];
        snprintf(id, sizeof id, "%u", groups[i].group_id);
        metric_print_labelled(out, name, i ? NULL : help, METRIC_GAUGE, "group", id,
                              value(&groups[i]));
    }
}

static double leads_here(const struct store_group_status *g)
{
    return g->role == RAFT_LEADER;
}

static double knows_leader(const struct store_group_status *g)
{
    return g->leader_node != 0;
}

static double is_quarantined(const struct store_group_status *g)
{
    return g->quarantine != 0;
}

static double term_of(const struct store_group_status *g)
{
    return (double)g->term;
}

static double unapplied(const struct store_group_status *g)
{
    return (double)(g->last_index - g->applied_index);
}

static double behind(const struct store_group_status *g)
{
    return (double)g->behind;
}

static void put_machine(struct task *task, const struct sql_node *node, struct buf *out)
{
    uint64_t free_bytes, total_bytes, stalled_ms = store_log_stalled_ms(node->store);
    struct err err;
    metric_print(out, "clock_offset_us", "How far this machine's clock is ahead of the others'",
                 METRIC_GAUGE, (double)trouble_clock_offset_us(node));
    put_gauge(out, "cluster_level", "The cluster version", store_level(node->store));
    if (stalled_ms || store_stall_blocks_disk(node->store) ||
        fs_free_space(task, node->store_path, &free_bytes, &total_bytes, &err))
        return;
    put_gauge(out, "disk_free_bytes", "Free space on the store's file system", free_bytes);
    put_gauge(out, "disk_bytes", "Size of the store's file system", total_bytes);
}

static void put_replication(struct task *task, struct store *store, struct buf *out)
{
    struct store_replication replication;
    struct node_set nodes = store_nodes(store);
    uint32_t live_count = 0;
    const char *help = "Committed entries that a follower lacks in the groups that this node leads";
    store_replication_get(task, store, &replication);
    for (uint32_t node = 0; (node = node_set_next(nodes, node)); help = NULL) {
        char id[16];
        snprintf(id, sizeof id, "%u", node);
        metric_print_labelled(out, "follower_lag_entries", help, METRIC_GAUGE, "follower", id,
                              (double)replication.lag_entries[node]);
        live_count += store_node_alive(store, node);
    }
    put_gauge(out, "nodes", "Nodes of the cluster", node_set_count(nodes));
    put_gauge(out, "nodes_live", "Nodes that this node believes to be up, including itself",
              live_count);
    put_gauge(out, "groups_under_replicated",
              "Raft groups of the cluster that this node knows to have too few working replicas",
              replication.under_replicated_count);
}

static void put_store(struct task *task, const struct sql_node *node, struct buf *out)
{
    struct wal_stats log;
    struct lsm_node_stats tablets;
    store_stats_get(node->store, &log, &tablets);
    put_machine(task, node, out);
    put_replication(task, node->store, out);
    put_log(&log, out);
    put_tablets(&tablets, out);
    storage_status_put_metrics(task, node, out);
    link_status_put_metrics(node, out);
    struct store_scrub scrub;
    store_scrub_get(node->store, &scrub);
    put_counter(out, "scrubbed_files", "Table files read by the weekly check", scrub.files);
    put_counter(out, "scrubbed_bytes", "Bytes read by the weekly check of table files",
                scrub.bytes);
    put_counter(out, "scrubbed_damaged_files", "Corrupt table files found by the weekly check",
                scrub.damaged);
    put_counter(out, "replica_sent_bytes", "Bytes of table files sent to move or repair replicas",
                snapshot_counted(node->store, SNAPSHOT_SENT));
    put_counter(out, "replica_received_bytes",
                "Bytes of table files received to move or repair replicas",
                snapshot_counted(node->store, SNAPSHOT_RECEIVED));
    put_counter(out, "replica_reused_bytes",
                "Bytes of table files that a transfer did not have to receive again",
                snapshot_counted(node->store, SNAPSHOT_REUSED));
    put_gauge(out, "quorum", "Whether this node is in contact with a majority of the nodes",
              store_has_quorum(node->store));
    struct arena arena;
    struct store_group_status *groups;
    struct err err;
    size_t n;
    arena_init(&arena, NULL);
    if (!store_status_brief(task, node->store, &arena, &groups, &n, &err)) {
        put_groups(groups, n, "group_leads", "Whether this node leads the group", leads_here, out);
        put_groups(groups, n, "group_has_leader", "Whether this node knows the group's leader",
                   knows_leader, out);
        put_groups(groups, n, "group_quarantined",
                   "Whether the replica is being rebuilt after damage or a move", is_quarantined,
                   out);
        put_groups(groups, n, "group_term", "The group's Raft term", term_of, out);
        put_groups(groups, n, "group_unapplied_entries", "Raft log entries not applied yet",
                   unapplied, out);
        put_groups(groups, n, "group_behind_entries", "Committed entries not applied on this node",
                   behind, out);
    }
    arena_done(&arena);
}

/* One gauge over all kinds: an alert can name the one it is for. */
static void put_troubles(struct task *task, struct sql_node *node, struct buf *out)
{
    struct arena arena;
    struct trouble *list;
    arena_init(&arena, NULL);
    size_t n = trouble_list(task, node, &arena, &list);
    for (int kind = 0; kind < TROUBLE_KINDS; kind++) {
        bool here = false;
        for (size_t i = 0; i < n; i++)
            here = here || (int)list[i].kind == kind;
        metric_print_labelled(out, "trouble",
                              kind ? NULL : "Whether the node has this health problem",
                              METRIC_GAUGE, "kind", trouble_name(kind), here);
    }
    arena_done(&arena);
}

void metrics_page(struct task *task, struct sql_node *node, struct buf *out)
{
    bool ready = atomic_load(&node->accepting);
    struct env_memory memory;
    env_memory(node->env, &memory);
    put_gauge(out, "ready", "Whether the node serves statements, as /ready reports",
              http_is_ready(task, node));
    put_gauge(out, "process_resident_bytes", "Resident memory of the process",
              memory.resident_bytes);
    put_counter(out, "process_cpu_us", "CPU time of the process in microseconds",
                env_process_cpu_ns(node->env) / 1000);
    put_gauge(out, "sql_sessions", "Open SQL sessions", atomic_load(&node->n_sessions));
    put_counter(out, "bugs", "Internal errors (XX000) that failed a statement", bug_count());
    int64_t left_s = node->login && ready ? credentials_time_left(node->login->credentials) : 0;
    if (node->login && ready)
        put_gauge(out, "certificate_left_seconds", "Seconds until the node's certificate expires",
                  left_s > 0 ? (uint64_t)left_s : 0);
    memory_report_put_metrics(out);
    put_troubles(task, node, out);
    if (ready)
        backup_status_put_metrics(node, out);
    if (ready)
        standby_status_put_metrics(node, out);
    if (ready)
        region_status_put_metrics(task, node, out);
    if (ready)
        job_node_put_metrics(node, out);
    if (ready)
        slot_watch_put_metrics(node, out);
    if (ready)
        replication_status_put_metrics(node, out);
    metrics_print(node->runtime->metrics, out);
    if (ready)
        put_store(task, node, out);
}
