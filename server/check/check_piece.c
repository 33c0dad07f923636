/* check_piece.c: works on one subject of a sweep in one key range.
 *
 *     checkpoint   0 u64 timestamp, 8 u32 unit and 12 u64 definition of the sweep, 20 u8 is at the
 *                  end, 21 u8 has failed, 22 varint counts, then the key at which to continue
 */
#include <stdlib.h>

#include "base/mem.h"
#include "server/check/check_sweep.h"
#include "server/schema/rows/likely_schemas.h"
#include "types/type/array.h"
#include "types/type/module/tid.h"

#define HOLD_RENEWAL_NS (UINT64_C(600) * 1000000000)
enum { QUERY_ROWS = 4096, QUERY_KEY_BYTES = 1 << 20, COUNTED_ENTRIES = 1 << 18 };

struct piece {
    struct check_sweep *sweep;
    struct sweep_subject *subject;
    uint64_t slot;
    struct check *check; /* It belongs to the current transaction. */
    struct tablet_cursor cursor;
    bool has_failed;
    bool has_run; /* The last transaction has found the table unchanged. */
    uint64_t *counts;
    uint64_t work; /* The rows that the job's progress includes. */
};

/* ---- checkpoints ---- */

static int load_piece(struct piece *p, struct err *err)
{
    struct check *c = p->check;
    struct buf bytes = {0};
    uint64_t work = 0;
    int rc = job_load(c->d.task, c->job, p->slot, &bytes, &work, err);
    struct buf_reader in = buf_reader_of(buf_text(&bytes), bytes.len);
    bool is_saved = bytes.len && buf_take_le64(&in) == p->sweep->ts &&
                    buf_take_le32(&in) == p->sweep->unit &&
                    buf_take_le64(&in) == p->sweep->definition;
    p->cursor.is_at_end = is_saved && buf_take_u8(&in);
    p->has_failed = is_saved && buf_take_u8(&in);
    for (uint32_t i = 0; i < p->subject->width; i++)
        p->counts[i] = is_saved ? buf_take_varint(&in) : 0;
    buf_reset(&p->cursor.next);
    buf_put(&p->cursor.next, in.at, is_saved ? buf_reader_left(&in) : 0);
    p->cursor.should_stop = false;
    work = is_saved ? work : 0;
    job_retreat(c->job, p->work > work ? p->work - work : 0);
    p->work = work;
    buf_done(&bytes);
    return !rc && in.bad ? check_job_fail_malformed(err) : rc;
}

static int save_piece(const struct piece *p, struct err *err)
{
    struct buf out = {0};
    buf_put_le64(&out, p->sweep->ts);
    buf_put_le32(&out, p->sweep->unit);
    buf_put_le64(&out, p->sweep->definition);
    buf_put_u8(&out, p->cursor.is_at_end);
    buf_put_u8(&out, p->has_failed);
    for (uint32_t i = 0; i < p->subject->width; i++)
        buf_put_varint(&out, p->counts[i]);
    buf_put(&out, p->cursor.next.data, p->cursor.next.len);
    int rc = job_save(p->check->d.task, p->check->job, p->slot, &out, p->work, err);
    buf_done(&out);
    return rc;
}

/* Ends the transaction's share of the piece if a checkpoint is due. */
static int pace(struct piece *p, struct err *err)
{
    p->cursor.should_stop = job_is_save_due(p->check->job);
    return p->cursor.should_stop ? 0 : job_yield(p->check->d.task, p->check->job, err);
}

/* ---- comparing rows with indexes ---- */

static int note_rows(void *arg, const struct table_verification *so_far, struct err *err)
{
    struct piece *p = arg;
    uint64_t rows = p->counts[0] + so_far->row_count;
    check_progress(p->check, "%llu rows of shard %u compared with the indexes",
                   (unsigned long long)rows, p->cursor.shard + 1);
    if (p->subject->kind == SWEEP_ROWS) {
        job_advance(p->check->job, rows - p->work);
        p->work = rows;
    }
    return pace(p, err);
}

static int compare_rows(struct check *c, const void *arg, struct err *err)
{
    struct piece *p = (struct piece *)arg;
    const struct cat_relation *r = c->table->relation;
    struct table_verification found = {
        .progress = note_rows, .progress_ctx = p, .cursor = &p->cursor};
    bool *wanted = arena_array(c->d.arena, bool, r->n_indexes + 1);
    for (uint32_t i = 0; i < r->n_indexes; i++)
        wanted[i] = check_sweep_compares(p->sweep, p->subject, i);
    if (ddl_verify_indexes(&c->d, c->table, wanted, &found, err))
        return err->code;
    uint64_t *counts = p->counts;
    *counts++ += found.row_count;
    for (uint32_t i = 0; i < r->n_indexes; i++, counts += SWEEP_INDEX_COUNTS) {
        counts[SWEEP_MATCHED] += found.indexes[i].matched;
        counts[SWEEP_MISSING] += found.indexes[i].missing;
        counts[SWEEP_CONFLICTS] += found.indexes[i].has_conflict;
    }
    for (uint32_t i = 0; i < r->n_columns; i++)
        counts[i] += found.null_counts[i];
    return 0;
}

/* ---- counting entries, and querying rows ---- */

/* Returns the number of bytes that it has added. */
static size_t add_ctids(struct array_builder *ctids, const struct batch *keys)
{
    struct buf ctid = {0};
    size_t bytes = 0;
    for (uint32_t i = 0; i < batch_count(keys); i++) {
        struct datum value = vec_datum(&keys->cols[0], batch_row(keys, i));
        buf_reset(&ctid);
        buf_put(&ctid, TID_FIRST, sizeof TID_FIRST - 1);
        buf_put(&ctid, view_data(&value.u.bytes), value.u.bytes.len);
        value = datum_bytes(ctid.data, (uint32_t)ctid.len);
        array_add(ctids, &value);
        bytes += ctid.len;
    }
    buf_done(&ctid);
    return bytes;
}

/* Counts about `wanted` more keys, and lists their rows unless `ctids` is NULL. */
static int read_keys(struct piece *p, uint64_t wanted, struct array_builder *ctids, struct err *err)
{
    struct ddl *d = &p->check->d;
    struct kv_scan_spec spec = {.schema =
                                    check_sweep_schema(p->check->table->relation, p->subject)};
    struct kv_read read;
    struct kv_scan *scan;
    struct batch *keys;
    if (kv_stmt_begin(d->task, d->txn, &spec.schema, 1, NULL, &read, err))
        return err->code;
    tablet_cursor_restrict(&p->cursor, &read, &spec, d->arena);
    int rc = kv_scan_open(d->task, d->s->node->kv, d->txn, &read, &spec, &scan, err);
    if (rc)
        return rc;
    for (uint64_t end = p->counts[0] + wanted, bytes = 0;
         p->counts[0] < end && bytes < QUERY_KEY_BYTES;) {
        rc = kv_scan_next(d->task, scan, BATCH_ROWS, &keys, err);
        if (rc || !tablet_cursor_advance(&p->cursor, keys))
            break;
        p->counts[0] += batch_count(keys);
        bytes += ctids ? add_ctids(ctids, keys) : 0;
        task_tick(d->task, batch_count(keys));
        batch_destroy(keys);
    }
    kv_scan_close(d->task, scan);
    return rc;
}

static bool has_reported(const struct check *c)
{
    return c->findings.len || c->skipped.len;
}

static int query_next_rows(struct piece *p, struct err *err)
{
    struct check *c = p->check;
    struct array_builder builder;
    array_begin(&builder, TYPE_TID);
    int rc = read_keys(p, QUERY_ROWS, &builder, err);
    struct datum ctids = array_end(&builder, c->d.arena);
    if (rc)
        return rc;
    c->ctids = &ctids;
    if (p->subject->kind == SWEEP_ARRAYS) {
        rc = check_columns(c, err);
    } else {
        struct check_step step = check_constraint_step(c, p->subject->at);
        rc = step.run(c, step.subject, err);
    }
    c->ctids = NULL;
    return rc;
}

static int walk_keys(struct check *c, const void *arg, struct err *err)
{
    struct piece *p = (struct piece *)arg;
    struct arena arena, *outer = c->d.arena;
    int rc = 0;
    while (!rc && !p->cursor.is_at_end && !p->cursor.should_stop && !has_reported(c)) {
        arena_init(c->d.arena = &arena, &c->d.s->account);
        rc = p->subject->kind == SWEEP_ENTRIES ? read_keys(p, COUNTED_ENTRIES, NULL, err)
                                               : query_next_rows(p, err);
        arena_done(&arena);
        rc = rc ? rc : pace(p, err);
    }
    c->d.arena = outer;
    return rc;
}

/* ---- transactions ---- */

static int advance(struct check *c, struct piece *p, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    uint32_t at = p->subject->at;
    switch (p->subject->kind) {
    case SWEEP_ROWS:
        return compare_rows(c, p, err);
    case SWEEP_INDEX:
        return check_try_step(
            c, (struct check_step){"", likely_schemas_part_of(&r->indexes[at]), compare_rows, p},
            err);
    case SWEEP_CONSTRAINT:
        return check_try_step(
            c, (struct check_step){"", check_constraint_step(c, at).part, walk_keys, p}, err);
    case SWEEP_REPLICAS:
        p->cursor.is_at_end = true;
        return check_tablet_replicas(c, check_sweep_schema(r, p->subject),
                                     at ? r->indexes[at - 1].name : c->table->name, p->cursor.shard,
                                     &p->cursor.span, err);
    default:
        return walk_keys(c, p, err);
    }
}

static int continue_piece(struct check *c, void *arg, struct err *err)
{
    struct piece *p = arg;
    struct check_sweep *sweep = p->sweep;
    mono_ns now = env_mono_ns(c->d.task->env);
    if (check_definition_sum(c->table) != sweep->definition)
        return 0;
    if (now - sweep->held_at > HOLD_RENEWAL_NS) {
        sweep->held_at = now;
        if (check_sweep_hold(c, sweep->ts, err))
            return err->code;
    }
    p->check = c;
    int rc = load_piece(p, err);
    if (!rc && !p->cursor.is_at_end && !p->has_failed) {
        rc = check_skip_on_error(c, "", advance(c, p, err), err);
        p->has_failed = has_reported(c);
        rc = rc ? rc : save_piece(p, err);
    }
    p->check = NULL;
    p->has_run = !rc;
    return rc;
}

int check_piece_run(struct task *task, struct job *worker, uint32_t number, void *sweep,
                    struct err *err)
{
    struct piece p = {.sweep = sweep};
    /* The rows have the first slots. They come last, because the time remaining follows them. */
    number = p.sweep->pieces.count - 1 - number;
    p.slot = SWEEP_SLOT + 1 + number;
    const struct work_unit *keys = &p.sweep->pieces.items[number];
    p.subject = &p.sweep->subjects[keys->table];
    p.cursor = (struct tablet_cursor){.shard = keys->shard, .ts = p.sweep->ts, .span = keys->span};
    p.counts = mem_zalloc(p.subject->width, sizeof *p.counts);
    int rc = 0;
    while (!rc && !p.cursor.is_at_end && !p.subject->has_failed && !p.sweep->is_outdated) {
        p.has_run = false;
        rc = check_job_transact(task, worker, p.sweep->oid, continue_piece, &p, err);
        p.sweep->is_outdated |= rc ? rc == ERR_SNAPSHOT_TOO_OLD : !p.has_run;
        p.subject->has_failed |= p.has_failed;
        if (!rc || rc == ERR_SNAPSHOT_TOO_OLD)
            rc = job_yield(task, worker, err);
    }
    for (uint32_t i = 0; i < p.subject->width; i++)
        p.subject->counts[i] += p.counts[i];
    free(p.counts);
    buf_done(&p.cursor.next);
    return rc;
}
