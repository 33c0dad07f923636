/* stat_snapshot.c: caches collected records for one statement. */
#include "server/monitor/stat_snapshot.h"

#include <math.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "server/monitor/ledger.h"
#include "storage/kv_range_stats.h"
#include "storage/tablet/place.h"

struct collection {
    struct collection *next;
    uint32_t parts;
    uint64_t portal_count;
    mono_ns expires_ns;
    struct record_set set;
};

struct stat_snapshot {
    uint64_t statement_count;
    struct node_set missing, reported;
    struct collection *first;
};

void stat_snapshot_clear(struct session *s)
{
    struct stat_snapshot *snapshot = s->monitor.snapshot;
    if (!snapshot)
        return;
    for (struct collection *c = snapshot->first, *next; c; c = next) {
        next = c->next;
        record_set_done(&c->set);
        free(c);
    }
    free(snapshot);
    s->monitor.snapshot = NULL;
}

struct node_set stat_snapshot_missing(const struct session *s)
{
    return s->monitor.snapshot ? s->monitor.snapshot->missing : NODE_SET_EMPTY;
}

static struct collection *get_collection(struct session *s, uint32_t parts)
{
    if (!s->monitor.snapshot || s->monitor.snapshot->statement_count != s->statement_count) {
        stat_snapshot_clear(s);
        s->monitor.snapshot = mem_zalloc(1, sizeof(struct stat_snapshot));
        s->monitor.snapshot->statement_count = s->statement_count;
    }
    struct collection **at = &s->monitor.snapshot->first;
    while (*at && (*at)->parts != parts)
        at = &(*at)->next;
    if (!*at) {
        *at = mem_zalloc(1, sizeof **at);
        (*at)->parts = parts;
        record_set_init(&(*at)->set, &s->account);
    }
    return *at;
}

static void report_missing(struct session *s, struct stat_snapshot *snapshot, bool has_last_known)
{
    struct node_set unreported = node_set_minus(snapshot->missing, snapshot->reported);
    for (uint32_t id = 0; (id = node_set_next(unreported, id));) {
        struct err warning;
        err_set(&warning, ERR_WARNING, "the statistics of node %u are %s this result", id,
                has_last_known ? "out of date in" : "missing from");
        err_hint(&warning, "The node is down or does not answer. Run \"cairnctl status\".");
        session_notice_err(s, "WARNING", &warning);
    }
    snapshot->reported = snapshot->missing;
}

int stat_snapshot_get(struct task *task, struct session *s, uint32_t parts,
                      const struct record_set **out, struct err *err)
{
    struct collection *c = get_collection(s, parts);
    bool is_kept = ledger_covers(s->node, parts);
    /* Sizes change only at a commit, and the sizes of a missing node have a substitute. */
    bool is_sizes = parts & GATHER(RECORD_TABLET);
    if (env_mono_ns(task->env) >= c->expires_ns ||
        (!is_sizes && c->portal_count != s->portal_count)) {
        c->expires_ns = 0;
        record_set_done(&c->set);
        record_set_init(&c->set, &s->account);
        struct node_set *missing = &s->monitor.snapshot->missing;
        if (is_kept ? ledger_gather(task, s->node, parts, &c->set, missing, err)
                    : gather_cluster(task, s->node, parts, &c->set, missing, err))
            return err->code;
        c->portal_count = s->portal_count;
        c->expires_ns = env_mono_ns(task->env) + (uint64_t)OPTIMIZATION(statistics_cache_us) * 1000;
    }
    if (!is_sizes)
        report_missing(s, s->monitor.snapshot, is_kept && !(parts & GATHER_BY_NODE));
    *out = &c->set;
    return 0;
}

static double round_to_blocks(double bytes)
{
    return ceil(bytes / STAT_BLOCK_BYTES) * STAT_BLOCK_BYTES;
}

/* Returns false if a group that owns keys of the shard has not reported. */
static bool add_shard(struct kv *kv, const struct record_set *tablets,
                      const struct kv_schema *schema, uint16_t shard, double *size)
{
    uint32_t groups[PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_MAX];
    uint32_t count = kv_range_list_owners(kv, schema, shard, groups);
    for (uint32_t g = 0; g < count; g++) {
        bool is_root = !kv_range_has_moved(kv, schema->id) || groups[g] == schema->groups[shard];
        struct record_key key = {RECORD_TABLET, .id = schema->id,
                                 .sub_id = (is_root ? 0 : (uint64_t)groups[g] << 16) | shard};
        const struct stat_record *tree = record_find(tablets, key);
        if (!tree)
            return false;

        for (int i = 0; i < TABLET_VALUE_COUNT; i++)
            size[i] += tree->values[i];
    }
    return true;
}

bool stat_snapshot_size(const struct session *s, const struct record_set *tablets,
                        const struct kv_schema *schema, double size[TABLET_VALUE_COUNT])
{
    memset(size, 0, TABLET_VALUE_COUNT * sizeof *size);
    for (uint16_t shard = 0; schema && shard < schema->n_shards; shard++) {
        if (!add_shard(s->node->kv, tablets, schema, shard, size)) {
            uint64_t rows, bytes;
            kv_size_est(s->node->kv, schema, &rows, &bytes);
            size[TABLET_BYTES] = round_to_blocks((double)bytes);
            size[TABLET_LIVE_ROWS] = (double)rows;
            return false;
        }
    }
    size[TABLET_BYTES] = round_to_blocks(size[TABLET_BYTES]);
    return true;
}
