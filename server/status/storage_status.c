/* storage_status.c: collects and prints the figures of compaction. */
#include "server/status/storage_status.h"

#include "base/json_writer.h"
#include "base/metric.h"
#include "storage/kv_inspect.h"
#include "storage/lsm/lsm.h"
#include "storage/lsm/lsm_backlog.h"
#include "storage/tablet/store_lsm.h"
#include "storage/tablet/store_stall.h"

struct figure {
    const char *name, *help;
    double value;
    enum metric_kind kind;
};

/* Returns the size of `base` and `extra` together, relative to `base`, or 1 without a base. */
static double amplification(uint64_t base, uint64_t extra)
{
    return base ? 1 + (double)extra / (double)base : 1;
}

static void put_figures(struct task *task, const struct sql_node *node, bool is_json,
                        struct buf *out)
{
    struct lsm_node *engine = store_lsm_node(node->store);
    struct lsm_backlog backlog = store_lsm_backlog(task, node->store);
    struct lsm_node_stats stats;
    lsm_node_stats_get(engine, &stats);
    const struct figure figures[] = {
        {"table_files", "Table files of this node's tablets", (double)backlog.file_count,
         METRIC_GAUGE},
        {"table_files_open", "Table files that have an open descriptor", (double)stats.open_files,
         METRIC_GAUGE},
        {"table_file_bytes", "Size of the table files of this node's tablets",
         (double)backlog.file_bytes, METRIC_GAUGE},
        {"sorted_runs", "Sorted runs in all tablets of this node", (double)backlog.run_count,
         METRIC_GAUGE},
        {"sorted_runs_max", "Sorted runs in the tablet that has the most",
         (double)backlog.tablet_runs_max, METRIC_GAUGE},
        {"compaction_debt_bytes", "Size of the sorted runs that are due for compaction",
         (double)backlog.debt_bytes, METRIC_GAUGE},
        {"dead_bytes", "Estimated bytes of deleted and superseded rows in table files",
         (double)backlog.dead_bytes, METRIC_GAUGE},
        {"write_amplification", "Bytes written to table files for each byte flushed since startup",
         amplification(stats.flushed_bytes, stats.compacted_bytes_out), METRIC_GAUGE},
        {"space_amplification", "Estimated size of table files relative to their live rows",
         amplification(backlog.file_bytes - backlog.dead_bytes, backlog.dead_bytes), METRIC_GAUGE},
        {"write_pressure", "How far flushes or compactions are behind, from 0 to 100",
         lsm_backlog_pressure(engine), METRIC_GAUGE},
        {"write_stall_us", "Time that writers waited for flushes and compactions in microseconds",
         (double)store_stall_waited_us(node->store), METRIC_COUNTER},
        {"oldest_snapshot_age_seconds",
         "Age of the cluster's oldest snapshot, which keeps dead rows",
         kv_inspect_snapshot_age_s(node->kv), METRIC_GAUGE},
    };
    for (const struct figure *f = figures; f < figures + sizeof figures / sizeof *f; f++) {
        if (is_json)
            json_printf(out, "%s\"%s\":%.15g", f == figures ? "" : ",", f->name, f->value);
        else
            metric_print(out, f->name, f->help, f->kind, f->value);
    }
}

void storage_status_put_metrics(struct task *task, const struct sql_node *node, struct buf *out)
{
    put_figures(task, node, false, out);
}

void storage_status_put_json(struct task *task, const struct sql_node *node, struct buf *out)
{
    buf_put_text(out, ",\"storage\":{");
    put_figures(task, node, true, out);
    buf_put_u8(out, '}');
}
