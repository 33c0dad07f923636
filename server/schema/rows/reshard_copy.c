/* reshard_copy.c: copies a table for a resharding job. See reshard_copy.h.
 *
 * The job's slots have these little-endian formats:
 *
 *     plan := u32 round, u64 known, u64 ts, fingerprint (sized), u32 n, u32 group x n,
 *             u32 m, (age, target schema (sized)) x m, bounds (work_units.h)
 *     unit := u32 round, u8 done, age, last copied key (sized)
 *     age  := u64 complete_from, u8 made
 *
 * Round numbers rise throughout a job, so a unit's checkpoint from another plan never matches.
 */
#include "server/schema/rows/reshard_copy.h"

#include "base/config/optimization.h"
#include "base/runtime/fan_out.h"
#include "planner/catalog/declared_size.h"
#include "planner/catalog/physical.h"
#include "server/monitor/progress.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/rows/copy_yield.h"
#include "server/schema/rows/ddl_reshard.h"
#include "storage/kv_schema.h"

#define MS UINT64_C(1000000)

/* ---- the plan ---- */

static void put_age(struct buf *out, const struct kv_copy *copy)
{
    buf_put_le64(out, copy->complete_from);
    buf_put_u8(out, copy->made);
}

static void merge_age(struct buf_reader *in, struct kv_copy *copy)
{
    hlc_time complete_from = buf_take_le64(in);
    uint8_t made = buf_take_u8(in);
    if (complete_from <= copy->complete_from)
        return;
    copy->complete_from = complete_from;
    copy->made = made;
}

static int fail_malformed(const struct job *job, struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "a checkpoint of job %llu is malformed",
                   (unsigned long long)job->id);
}

static int save_plan(const struct reshard_copy *c, struct err *err)
{
    const uint32_t *groups = (const uint32_t *)c->groups.data;
    struct buf out = {0};
    buf_put_le32(&out, c->driver.round.number);
    buf_put_le64(&out, c->driver.round.known);
    buf_put_le64(&out, c->driver.round.ts);
    buf_put_sized(&out, c->fingerprint.data, c->fingerprint.len);
    buf_put_le32(&out, (uint32_t)(c->groups.len / sizeof *groups));
    for (size_t i = 0; i < c->groups.len / sizeof *groups; i++)
        buf_put_le32(&out, groups[i]);
    buf_put_le32(&out, c->copy_count);
    for (uint32_t i = 0; i < c->copy_count; i++) {
        put_age(&out, &c->copies[i]);
        size_t begun = buf_begin_sized(&out);
        kv_schema_encode(c->copies[i].to, &out);
        buf_end_sized(&out, begun);
    }
    buf_put(&out, c->bounds.data, c->bounds.len);
    int rc = job_save_now(c->driver.d->task, c->job, RESHARD_SLOT_PLAN, &out, 0, err);
    buf_done(&out);
    return rc;
}

static void add_group(struct reshard_copy *c, uint32_t group)
{
    const uint32_t *groups = (const uint32_t *)c->groups.data;
    for (size_t i = 0; i < c->groups.len / sizeof group; i++)
        if (groups[i] == group)
            return;
    buf_put(&c->groups, &group, sizeof group);
}

static int decode_plan(struct reshard_copy *c, struct buf_reader in, struct arena *arena,
                       struct err *err)
{
    size_t len;
    c->resumed_round = c->driver.round.number = buf_take_le32(&in);
    c->driver.round.known = buf_take_le64(&in);
    c->driver.round.ts = buf_take_le64(&in);
    const uint8_t *bytes = buf_take_sized(&in, &len);
    buf_put(&c->fingerprint, bytes, in.bad ? 0 : len);
    for (uint32_t n = buf_take_le32(&in); n && !in.bad; n--)
        add_group(c, buf_take_le32(&in));
    c->copy_count = buf_take_le32(&in);
    if (in.bad || c->copy_count > buf_reader_left(&in))
        return fail_malformed(c->job, err);
    c->copies = arena_array(arena, struct kv_copy, c->copy_count);
    for (uint32_t i = 0; i < c->copy_count; i++) {
        struct kv_schema *target;
        merge_age(&in, &c->copies[i]);
        bytes = buf_take_sized(&in, &len);
        if (in.bad || kv_schema_decode(bytes, len, arena, &target, err))
            return fail_malformed(c->job, err);
        c->copies[i].to = target;
    }
    buf_put(&c->bounds, in.at, buf_reader_left(&in));
    return 0;
}

int reshard_copy_load(struct task *task, struct reshard_copy *copy, struct arena *arena,
                      struct err *err)
{
    struct job *job = copy->job;
    struct buf plan = {0};
    int rc = job_load(task, job, RESHARD_SLOT_PLAN, &plan, NULL, err);
    if (!rc && plan.len)
        rc = decode_plan(copy, buf_reader_of(plan.data, plan.len), arena, err);
    buf_done(&plan);
    copy->stage = (struct kv_stage){.kv = job->s->node->kv,
                                    .job = job->id,
                                    .epoch = (uint32_t)job->epoch,
                                    .round = copy->driver.round.number};
    return rc;
}

void reshard_copy_done(struct reshard_copy *copy)
{
    buf_done(&copy->groups);
    buf_done(&copy->fingerprint);
    buf_done(&copy->bounds);
}

static uint32_t count_schemas(const struct cat_relation *r)
{
    return r->n_indexes + !phys_primary(r);
}

/* Returns the table's schema for 0, and those of its secondary indexes from 1 on. */
static const struct kv_schema *schema_at(const struct cat_relation *r, uint32_t i)
{
    return i ? r->indexes[i - !phys_primary(r)].schema : r->schema;
}

static void put_fingerprint(struct buf *out, const struct cat_object *old,
                            const struct cat_object *new)
{
    buf_put_le32(out, (uint32_t)new->relation->distribution_column);
    for (uint32_t i = 0; i < count_schemas(old->relation); i++)
        kv_schema_encode(schema_at(old->relation, i), out);
}

bool reshard_copy_can_resume(const struct reshard_copy *copy, const struct cat_object *old,
                             const struct cat_object *new)
{
    struct buf now = {0};
    put_fingerprint(&now, old, new);
    bool can = copy->driver.round.ts &&
               key_compare(now.data, now.len, copy->fingerprint.data, copy->fingerprint.len) == 0;
    buf_done(&now);
    return can;
}

static struct kv_tables list_sources(const struct cat_relation *r, struct arena *arena)
{
    const struct kv_schema **sources =
        arena_array(arena, const struct kv_schema *, count_schemas(r));
    for (uint32_t i = 0; i < count_schemas(r); i++)
        sources[i] = schema_at(r, i);
    return (struct kv_tables){sources, count_schemas(r)};
}

static struct kv_tables list_targets(const struct reshard_copy *c)
{
    const struct kv_schema **targets =
        arena_array(c->driver.d->arena, const struct kv_schema *, c->copy_count + 1);
    for (uint32_t i = 0; i < c->copy_count; i++)
        targets[i] = c->copies[i].to;
    return (struct kv_tables){targets, c->copy_count};
}

/* Replaces the plan, and drops the tablets of the old one unless they were adopted. */
static int start(struct reshard_copy *c, struct cat_object *new, struct err *err)
{
    struct ddl *d = c->driver.d;
    const struct cat_relation *from = c->table->relation, *to = new->relation;
    if (kv_stage_drop(d->task, &c->stage, list_targets(c), err) || ddl_plan_storages(d, new, err))
        return err->code;
    ddl_keep_stamps(from, new);
    c->copy_count = count_schemas(to);
    c->copies = arena_array(d->arena, struct kv_copy, c->copy_count);
    for (uint32_t i = 0; i < c->copy_count; i++)
        c->copies[i].to = schema_at(to, i);
    for (uint32_t shard = 0; shard < from->schema->n_shards; shard++)
        add_group(c, from->schema->groups[shard]);
    for (uint32_t shard = 0; shard < to->schema->n_shards; shard++)
        add_group(c, to->schema->groups[shard]);
    buf_reset(&c->fingerprint);
    put_fingerprint(&c->fingerprint, c->table, new);
    buf_reset(&c->bounds);
    work_units_choose_bounds(d->s->node, c->driver.sources, &c->bounds);
    c->driver.round = (struct copy_round){.number = ++c->stage.round};
    if (save_plan(c, err))
        return err->code;
    return kv_stage_create(d->task, &c->stage, list_targets(c), err);
}

static int resume(struct reshard_copy *c, struct cat_object *new, struct err *err)
{
    struct cat_relation *r = new->relation;
    r->schema = kv_schema_copy(c->copies[0].to, new->arena);
    r->storage = r->schema->id;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        uint32_t at = i + !phys_primary(r);
        r->indexes[i].schema = at ? kv_schema_copy(c->copies[at].to, new->arena) : r->schema;
        r->indexes[i].storage = r->indexes[i].schema->id;
    }
    return kv_stage_resume(c->driver.d->task, &c->stage, list_targets(c), err);
}

/* ---- the units of a round ---- */

struct unit {
    struct kv_copy_part part;
    struct reshard_copy *whole;
    struct kv_copy *copy;
    struct job *worker; /* It is NULL in a round without checkpoints. */
    uint64_t slot;
    mono_ns saved_at;
    uint64_t reported_count; /* The part's key_count as the job's progress knows it. */
};

static int load_unit(struct task *task, struct unit *u, struct err *err)
{
    struct buf checkpoint = {0};
    uint64_t work;
    int rc = job_load(task, u->worker, u->slot, &checkpoint, &work, err);
    struct buf_reader in = buf_reader_of(checkpoint.data, checkpoint.len);
    if (!rc && checkpoint.len && buf_take_le32(&in) == u->whole->resumed_round) {
        size_t len;
        u->part.key_count = u->reported_count = work;
        u->part.is_done = buf_take_u8(&in);
        merge_age(&in, u->copy);
        const uint8_t *key = buf_take_sized(&in, &len);
        buf_put(&u->part.after, key, in.bad ? 0 : len);
        rc = in.bad ? fail_malformed(u->worker, err) : 0;
    }
    buf_done(&checkpoint);
    return rc;
}

static int save_unit(struct task *task, const struct unit *u, struct err *err)
{
    struct buf out = {0};
    buf_put_le32(&out, u->whole->driver.round.number);
    buf_put_u8(&out, u->part.is_done);
    put_age(&out, u->copy);
    buf_put_sized(&out, u->part.after.data, u->part.is_done ? 0 : u->part.after.len);
    int rc = job_save(task, u->worker, u->slot, &out, u->copy->known ? 0 : u->part.key_count, err);
    buf_done(&out);
    return rc;
}

static int pace(struct task *task, struct kv_copy_part *part, struct err *err)
{
    struct unit *u = container_of(part, struct unit, part);
    struct online_copy *driver = &u->whole->driver;
    if (online_copy_tick(task, driver, err))
        return err->code;
    part->is_urgent = driver->is_locked;
    if (driver->is_locked)
        return 0;
    part->should_stop = u->worker && (env_mono_ns(task->env) - u->saved_at) / MS >=
                                         (uint64_t)OPTIMIZATION(reshard_checkpoint_ms);
    if (copy_yield_check(driver->d, u->whole->table->oid, err)) {
        if (!u->worker)
            return err->code;
        /* run_unit yields after a checkpoint, so that frequent locks cannot prevent progress. */
        err_clear(err);
        part->should_stop = true;
        return 0;
    }
    /* The later rounds run at full speed, because they have to overtake the writers. */
    if (u->copy->known)
        return 0;
    job_advance(u->worker, part->key_count - u->reported_count);
    u->reported_count = part->key_count;
    return job_yield(task, u->worker, err);
}

static int run_unit(struct task *task, struct job *worker, uint32_t number, void *arg,
                    struct err *err)
{
    enum { KEY_BYTES_MAX = 512 << 10 }; /* A checkpoint has no room for a longer key. */
    struct reshard_copy *c = arg;
    const struct copy_round *round = &c->driver.round;
    const struct work_unit *keys = &c->units.items[number];
    /* The first round has its own slots, because they hold the job's progress. */
    struct unit u = {.whole = c,
                     .copy = &c->copies[keys->table],
                     .worker = worker,
                     .slot = (uint64_t)c->table->oid << 32 | number << 1 | (round->known != 0)};
    u.part = (struct kv_copy_part){.stage = &c->stage,
                                   .shard = keys->shard,
                                   .span = keys->span,
                                   .ts = round->ts,
                                   .pace = pace,
                                   .is_urgent = c->driver.is_locked};
    int rc = worker && round->number == c->resumed_round ? load_unit(task, &u, err) : 0;
    while (!rc && !u.part.is_done) {
        u.saved_at = env_mono_ns(task->env);
        rc = kv_copy_run_part(task, c->driver.d->txn, u.copy, &u.part, err);
        if (!rc && u.part.key_count && worker &&
            (u.part.is_done || u.part.after.len <= KEY_BYTES_MAX))
            rc = save_unit(task, &u, err);
        if (!rc && worker)
            rc = copy_yield_check(c->driver.d, c->table->oid, err);
    }
    buf_done(&u.part.after);
    return rc;
}

static int take_units(struct task *task, void *arg, uint32_t fiber, struct err *err)
{
    struct reshard_copy *c = arg;
    while (c->next_unit < c->units.count)
        if (run_unit(task, NULL, c->next_unit++, c, err))
            return err->code;
    return 0;
}

/* The changes of a few seconds need no checkpoints. Copying them mostly means waiting for round
 * trips, so many fibers share them, at the priority of a statement. */
static int run_units(struct reshard_copy *c, struct err *err)
{
    enum { FIBERS_MAX = 32 };
    const struct copy_round *round = &c->driver.round;
    struct task *task = c->driver.d->task;
    uint64_t span_ms = (hlc_micros(round->ts) - hlc_micros(round->known)) / 1000;
    if (!c->driver.is_locked &&
        (!round->known || span_ms >= (uint64_t)OPTIMIZATION(reshard_checkpoint_ms)))
        return job_for_each(task, c->job, c->units.count, run_unit, c, err);
    return fan_out(task, "reshard", c->units.count < FIBERS_MAX ? c->units.count : FIBERS_MAX,
                   take_units, c, err);
}

static int run_round(struct online_copy *driver, struct err *err)
{
    struct reshard_copy *c = driver->arg;
    c->next_unit = 0;
    for (uint32_t i = 0; i < c->copy_count; i++)
        c->copies[i].known = driver->round.known;
    job_set_phase(c->job, driver->round.known ? "copying changes" : "copying rows");
    return save_plan(c, err) ? (int)err->code : run_units(c, err);
}

int reshard_copy_run(struct ddl *d, struct reshard_copy *copy, const struct cat_object *old,
                     struct cat_object *new, struct err *err)
{
    struct kv_tables sources = list_sources(old->relation, d->arena);
    copy->table = old;
    copy->driver = (struct online_copy){.d = d,
                                        .oids = &old->oid,
                                        .oid_count = 1,
                                        .sources = sources,
                                        .held = sources,
                                        .stage = &copy->stage,
                                        .round = copy->driver.round,
                                        .run_round = run_round,
                                        .arg = copy,
                                        .job = copy->job};
    if (reshard_copy_can_resume(copy, old, new) ? resume(copy, new, err) : start(copy, new, err))
        return err->code;
    if (work_units_list(sources, buf_reader_of(copy->bounds.data, copy->bounds.len), d->arena,
                        &copy->units, err))
        return err->code;

    for (uint32_t i = 0; i < copy->copy_count; i++)
        copy->copies[i].from = sources.schemas[i];
    copy->driver.targets = list_targets(copy);
    copy->driver.keeps_timestamps = true;
    progress_set_phase(d->s, PHASE_COPYING, old->oid, 0, NULL);
    if (online_copy_run(&copy->driver, err))
        return err->code;
    for (uint32_t i = 0; i < copy->copy_count; i++)
        copy->copies[i].known = copy->driver.round.ts;
    if (kv_copy_adopt(d->task, &copy->stage, d->txn, copy->copies, copy->copy_count, err))
        return err->code;
    declared_size_keep(old, new);
    return ddl_drop_storages(d, old, err);
}

int reshard_copy_clean_up(struct task *task, struct job *job, struct err *err)
{
    struct reshard_copy copy = {.job = job};
    struct arena arena;
    arena_init(&arena, NULL);
    int rc = reshard_copy_load(task, &copy, &arena, err);
    const struct kv_schema *placement =
        &(struct kv_schema){.n_shards = (uint16_t)(copy.groups.len / sizeof(uint32_t)),
                            .groups = (uint32_t *)copy.groups.data};
    if (!rc)
        rc = kv_stage_close(task, copy.stage.kv, job->id, (struct kv_tables){&placement, 1}, err);
    reshard_copy_done(&copy);
    arena_done(&arena);
    return rc;
}
