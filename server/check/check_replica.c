/* check_replica.c: compares the replicas of a table's or an index's tablets and reports those that
 * differ. */
#include "server/check/check_int.h"
#include "storage/kv_range.h"
#include "storage/kv_replica.h"

static void report_replica(struct check *c, const struct kv_schema *schema, const char *name,
                           uint16_t shard, const struct kv_replicas *all,
                           const struct kv_replica *r)
{
    struct arena *arena = c->d.arena;
    const char *which = arena_printf(arena, "the replica of shard %u of %s on node %u", shard,
                                     check_quote(c, name), r->node);
    if (r->state == KV_REPLICA_UNCHECKED || !all->reference) {
        check_add_skipped(c, name, arena_printf(arena, "%s was not compared: %s", which, r->why));
        return;
    }
    const char *what =
        r->state == KV_REPLICA_CORRUPT
            ? arena_printf(arena, "%s cannot be read: %s", which, r->why)
            : arena_printf(arena, "%s (%llu rows) differs from the one on node %u (%llu rows)",
                           which, (unsigned long long)r->row_count, all->reference->node,
                           (unsigned long long)all->reference->row_count);
    const char *repair =
        arena_printf(arena, "SELECT cairn_repair_replica(%llu, %u, %u, %u);",
                     (unsigned long long)schema->id, shard, r->node, all->reference->node);
    check_add_finding(c, (struct finding){"replica", name, what, repair});
}

static uint32_t count_tablets(const struct check *c, const struct kv_schema *schema, uint16_t shard)
{
    return kv_range_list(c->d.s->node->kv, schema, shard, c->d.arena).count;
}

int check_tablet_replicas(struct check *c, const struct kv_schema *schema, const char *name,
                          uint16_t shard, const struct kv_span *span, struct err *err)
{
    struct kv_replicas all;
    bool is_complete = true;
    check_progress(c, "replicas of %s, shard %u of %u", name, shard + 1, schema->n_shards);
    int rc = kv_replicas_compare(c->d.task, c->d.s->node->kv, schema, shard, span, c->d.arena, &all,
                                 err);
    if (rc)
        return rc;
    for (const struct kv_replicas *piece = &all; piece; piece = piece->next) {
        for (const struct kv_replica *r = piece->items; r < piece->items + piece->count; r++) {
            is_complete &= r->state != KV_REPLICA_UNCHECKED;
            if (r->state != KV_REPLICA_AGREES)
                report_replica(c, schema, name, shard, piece, r);
        }
    }
    c->tablet_count += is_complete && !span ? count_tablets(c, schema, shard) : 0;
    return 0;
}

int check_replicas(struct check *c, const struct kv_schema *schema, const char *name,
                   bool is_verified, struct err *err)
{
    for (uint16_t shard = 0; shard < schema->n_shards; shard++) {
        if (!check_job_begin_step(c))
            continue;
        c->tablet_count += is_verified ? count_tablets(c, schema, shard) : 0;
        int rc = is_verified ? 0 : check_tablet_replicas(c, schema, name, shard, NULL, err);
        if (rc) {
            while (++shard < schema->n_shards)
                (void)check_job_begin_step(c);
            return check_skip_on_error(c, name, rc, err);
        }
        if (check_job_end_step(c, err))
            return err->code;
    }
    return 0;
}
