/* decoder.c: keeps the relation records of a stream, and calls the plugin for all others. */
#include "server/replication/decoder.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "server/replication/slot_backlog.h"

enum { RECORD_WORK_UNITS = 10 };

int decoder_open(struct task *task, struct session *s, struct slot *slot,
                 const struct plugin_option *options, struct decoder *out, struct err *err)
{
    *out = (struct decoder){.context = {task, s},
                            .plugin = plugin_find(slot->plugin, err),
                            .slot = slot,
                            .reader = slot_backlog_open_reader(task, s->node, slot),
                            .start_lsn = slot->progress.confirmed_lsn};
    arena_init(&out->context.arena, &s->account);
    arena_init(&out->record_arena, &s->account);
    intmap_init(&out->context.relations);
    return out->plugin ? out->plugin->open(&out->context, options, err) : (int)err->code;
}

static void destroy_relation(struct plugin_relation *relation)
{
    if (relation)
        arena_done(&relation->arena);
    free(relation);
}

static void free_caches(struct plugin_context *c)
{
    for (size_t i = 0; i < c->relations.entry_count; i++)
        destroy_relation(c->relations.entries[i].value);
    intmap_clear(&c->relations);
    buf_done(&c->out);
    buf_done(&c->scratch);
    plugin_charge_buffers(c);
}

void decoder_close(struct decoder *d)
{
    if (d->plugin && d->plugin->close)
        d->plugin->close(&d->context);
    free_caches(&d->context);
    intmap_done(&d->context.relations);
    buf_done(&d->context.origin);
    arena_done(&d->context.arena);
    arena_done(&d->record_arena);
    kv_journal_close(d->reader);
}

static int keep_relation(struct plugin_context *c, uint32_t oid,
                         const struct kv_journal_record *record, struct err *err)
{
    struct plugin_relation *r = intmap_get(&c->relations, oid);
    struct change change = {0};
    if (r && r->record.len == record->len &&
        memcmp(view_data(&r->record), record->data, record->len) == 0)
        return 0;
    destroy_relation(r);
    r = mem_zalloc(1, sizeof *r);
    intmap_put(&c->relations, oid, r);
    arena_init(&r->arena, &c->s->account);
    r->record = view_copy(&r->arena, record->data, record->len);
    int rc = change_decode(view_data(&r->record), record->len, &r->arena, &change, err);
    r->definition = change.relation;
    return rc;
}

static int fail_undescribed(uint32_t oid, struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "change set does not describe relation %u", oid);
}

static int pass_change(struct decoder *d, const struct change *change, struct err *err)
{
    struct plugin_context *c = &d->context;
    if (change->kind == CHANGE_MESSAGE && !change->message.is_transactional) {
        c->xid = 0;
        c->lsn = c->end_lsn; /* A consumer that confirms it does not get it again. */
    } else if (!d->has_begun) {
        d->has_begun = true;
        if (d->plugin->begin(c, err))
            return err->code;
    }
    if (change->kind == CHANGE_MESSAGE)
        return d->plugin->message(c, change, err);
    if (change->kind == CHANGE_TRUNCATE) {
        for (uint32_t i = 0; i < change->truncate.count; i++)
            if (!intmap_get(&c->relations, change->truncate.tables[i]))
                return fail_undescribed(change->truncate.tables[i], err);
        return d->plugin->truncate(c, change, err);
    }
    struct plugin_relation *relation = intmap_get(&c->relations, change->table_oid);
    if (!relation)
        return fail_undescribed(change->table_oid, err);
    int rc = change_check(change, &relation->definition, err);
    return rc ? rc : d->plugin->row(c, relation, change, err);
}

static int pass_record(struct decoder *d, const struct kv_journal_record *record, struct err *err)
{
    struct plugin_context *c = &d->context;
    struct change change;
    arena_reset(&d->record_arena);
    c->lsn = SLOT_LSN_BASE + record->lsn;
    if (change_decode(record->data, record->len, &d->record_arena, &change, err))
        return err->code;
    if (change.kind == CHANGE_RELATION)
        return keep_relation(c, change.table_oid, record, err);
    if (change.kind == CHANGE_BEGIN) {
        c->xid = change.begin.xid ? change.begin.xid : c->xid;
        c->commit_us = change.begin.commit_us ? change.begin.commit_us : c->commit_us;
        return 0;
    }
    if (change.kind != CHANGE_ORIGIN)
        return pass_change(d, &change, err);
    buf_put_text(&c->origin, change.origin.name);
    c->origin_lsn = change.origin.lsn;
    return 0;
}

int decoder_run(struct task *task, struct decoder *d, struct err *err)
{
    struct plugin_context *c = &d->context;
    struct kv_journal_position end = kv_journal_reached(d->reader);
    struct kv_journal_record record;
    c->task = c->out.task = c->scratch.task = task;
    c->end_lsn = slot_lsn(&end);
    c->commit_lsn = c->end_lsn - KV_JOURNAL_MARGIN;
    c->xid = slot_xid(&end);
    c->commit_us = (int64_t)(hlc_micros(kv_journal_position_ts(&end)) - SQL_EPOCH_US);
    buf_reset(&c->origin);
    d->has_begun = false;
    int rc = slot_check_readable(c->s, d->slot, err);
    if (rc || c->commit_lsn < d->start_lsn)
        return rc;
    while (!rc && !(rc = kv_journal_take(task, d->reader, &record, err)) && record.len) {
        bool computes = compute_open(task);
        mem_charge_always(&c->s->account, record.len); /* The reader holds it. */
        rc = plugin_check_memory(c, err);
        if (!rc)
            rc = pass_record(d, &record, err);
        plugin_charge_buffers(c);
        if (!rc)
            rc = compute_check(RECORD_WORK_UNITS + TASK_BYTES(record.len), err);
        mem_release(&c->s->account, record.len);
        compute_close(task, computes);
        d->slot->progress.bytes += record.len;
        if (c->skips_origins && c->origin.len)
            break;
    }
    c->lsn = c->end_lsn;
    if (!rc && d->has_begun)
        rc = d->plugin->commit(c, err);
    d->slot->progress.txn_count += d->has_begun;
    if (c->relations.count > (size_t)OPTIMIZATION(decoder_kept_relations) ||
        c->out.cap + c->scratch.cap > (size_t)OPTIMIZATION(decoder_kept_bytes))
        free_caches(c);
    return rc;
}
