/* standby_store.c: reads and writes the rows of a standby. */
#include "server/backup/standby_store.h"

#include <stdlib.h>

#include "base/encoding/standby_wire.h"
#include "base/mem.h"
#include "server/routine/routine.h"
#include "storage/kv_database.h"
#include "storage/kv_fence.h"
#include "storage/kv_schema.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store_regions.h"

enum { FORMAT = 1, GROUPS_ID = 1, TABLESPACE_SHIFT = 32 };

/* ---- formats ---- */

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "the stored state of the standby is malformed");
}

int standby_head_decode(struct buf_reader in, struct standby_head *head, struct err *err)
{
    buf_done(&head->prepared);
    *head = (struct standby_head){0};
    if (!buf_reader_left(&in))
        return 0;
    uint64_t format = buf_take_varint(&in);
    head->epoch = buf_take_varint(&in);
    head->stage = buf_take_varint(&in);
    head->closing = buf_take_varint(&in);
    head->step_count = buf_take_varint(&in);
    head->position = buf_take_varint(&in);
    head->goal = buf_take_varint(&in);
    standby_take_text(&in, head->origin, sizeof head->origin);
    struct buf_reader prepared = standby_take_list(&in);
    buf_put(&head->prepared, prepared.at, buf_reader_left(&prepared));
    return in.bad || format != FORMAT ? fail_malformed(err) : 0;
}

void standby_head_encode(const struct standby_head *head, struct buf *out)
{
    const uint64_t numbers[] = {FORMAT,           head->epoch,    head->stage, head->closing,
                                head->step_count, head->position, head->goal};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        buf_put_varint(out, numbers[i]);
    buf_put_sized(out, head->origin, strlen(head->origin));
    buf_put_sized(out, head->prepared.data, head->prepared.len);
}

int standby_table_decode(struct buf_reader in, struct standby_table *table, struct err *err)
{
    uint64_t state = buf_take_varint(&in);
    table->tablespace = (uint32_t)buf_take_varint(&in);
    uint64_t loaded_count = buf_take_varint(&in);
    struct buf_reader schema = standby_take_list(&in);
    if (in.bad || state > STANDBY_LIVE ||
        kv_schema_decode(schema.at, buf_reader_left(&schema), &table->arena, &table->schema, err) ||
        loaded_count > table->schema->n_shards)
        return fail_malformed(err);
    table->state = (enum standby_table_state)state;
    table->loaded_shard_count = (uint16_t)loaded_count;
    return 0;
}

void standby_table_encode(const struct standby_table *table, struct buf *out)
{
    buf_put_varint(out, table->state);
    buf_put_varint(out, table->tablespace);
    buf_put_varint(out, table->loaded_shard_count);
    size_t begun = buf_begin_sized(out);
    kv_schema_encode(table->schema, out);
    buf_end_sized(out, begun);
}

/* ---- memory ---- */

struct standby_table *standby_table_create(storage_id source, struct mem_account *account)
{
    struct standby_table *table = mem_zalloc(1, sizeof *table);
    table->source = source;
    arena_init(&table->arena, account);
    return table;
}

void standby_table_destroy(struct standby_table *table)
{
    if (table)
        arena_done(&table->arena);
    free(table);
}

struct standby_table *standby_next_table(const struct intmap *tables, size_t *at)
{
    while (*at < tables->entry_count)
        if (tables->entries[(*at)++].value)
            return tables->entries[*at - 1].value;
    return NULL;
}

void standby_init(struct standby *sb, struct task *task, struct session *s)
{
    *sb = (struct standby){.task = task, .s = s};
    intmap_init(&sb->live);
    intmap_init(&sb->staged);
    intmap_init(&sb->groups);
    arena_init(&sb->arena, &s->account);
}

static void destroy_tables(struct intmap *tables)
{
    struct standby_table *table;
    for (size_t at = 0; (table = standby_next_table(tables, &at));)
        standby_table_destroy(table);
    intmap_done(tables);
}

void standby_done(struct standby *sb)
{
    if (sb->d.s)
        ddl_done(&sb->d);
    destroy_tables(&sb->live);
    destroy_tables(&sb->staged);
    intmap_done(&sb->groups);
    arena_done(&sb->arena);
    buf_done(&sb->head.prepared);
}

/* ---- transactions ---- */

static struct job_txn get_txn(const struct standby *sb)
{
    return (struct job_txn){sb->task, sb->s->node, sb->d.txn};
}

int standby_put(struct standby *sb, struct job_key key, const struct buf *value, struct err *err)
{
    struct job_txn t = get_txn(sb);
    return job_store_put(&t, key, value, err);
}

int standby_begin(struct standby *sb, struct err *err)
{
    sb->s->txn.isolation = KV_READ_COMMITTED;
    sb->s->txn.read_only = false;
    sb->s->txn.ran_statement = true;
    arena_init(&sb->ddl_arena, &sb->s->account);
    sb->d = (struct ddl){.task = sb->task, .s = sb->s, .arena = &sb->ddl_arena};
    if (ddl_begin(&sb->d, err))
        return err->code;
    kv_txn_pass_fence(sb->d.txn);
    kv_txn_set_database(sb->d.txn, KV_ALL_DATABASES);
    return 0;
}

static int lock_head(struct standby *sb, struct standby_head *head, struct err *err)
{
    struct job_txn t = get_txn(sb);
    struct buf value = {0};
    int rc = job_store_lock(&t, standby_key(STANDBY_SLOT_HEAD), &value, err);
    if (!rc)
        rc = standby_head_decode(buf_reader_of(value.data, value.len), head, err);
    buf_done(&value);
    return rc;
}

int standby_take_over(struct standby *sb, struct err *err)
{
    int rc = lock_head(sb, &sb->head, err);
    sb->head.epoch++;
    return rc;
}

int standby_fence(struct standby *sb, struct err *err)
{
    struct standby_head stored = {0};
    int rc = lock_head(sb, &stored, err);
    buf_done(&stored.prepared);
    if (rc || stored.epoch == sb->head.epoch)
        return rc;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "another follower has taken over, or the standby was promoted");
}

static struct job_key get_table_key(const struct standby_table *table)
{
    return (struct job_key){JOB_SECTION_STANDBY, table->source, table->state != STANDBY_LIVE};
}

static int save_tables(struct standby *sb, const struct intmap *tables, struct err *err)
{
    struct standby_table *table;
    struct buf value = {0};
    int rc = 0;
    for (size_t at = 0; !rc && (table = standby_next_table(tables, &at)); task_tick(sb->task, 1)) {
        if (!table->is_unsaved)
            continue;
        buf_reset(&value);
        standby_table_encode(table, &value);
        table->is_unsaved = false;
        rc = standby_put(sb, get_table_key(table), &value, err);
    }
    buf_done(&value);
    return rc;
}

int standby_commit(struct standby *sb, struct err *err)
{
    struct buf value = {0};
    standby_head_encode(&sb->head, &value);
    int rc = standby_put(sb, standby_key(STANDBY_SLOT_HEAD), &value, err);
    buf_done(&value);
    if (rc || save_tables(sb, &sb->live, err) || save_tables(sb, &sb->staged, err))
        return err->code;
    ddl_done(&sb->d);
    sb->d.s = NULL;
    return sb->s->above->routines->end(sb->task, sb->s, true, false, err);
}

int standby_remove_table(struct standby *sb, const struct standby_table *table, struct err *err)
{
    intmap_remove(table->state == STANDBY_LIVE ? &sb->live : &sb->staged, table->source);
    return standby_put(sb, get_table_key(table), NULL, err);
}

static int scan_section(struct standby *sb, enum job_section section, uint64_t first_id,
                        job_visit_fn *visit, struct err *err)
{
    struct job_txn t = get_txn(sb);
    return job_store_scan(&t, (struct job_key){section, first_id},
                          (struct job_key){section, INT64_MAX}, visit, sb, err);
}

static int delete_row(void *sb, struct job_key key, struct buf_reader value, struct err *err)
{
    return standby_put(sb, key, NULL, err);
}

int standby_clear_section(struct standby *sb, enum job_section section, uint64_t first_id,
                          struct err *err)
{
    return scan_section(sb, section, first_id, delete_row, err);
}

static void remember_group(struct standby *sb, uint64_t slot, uint32_t group)
{
    intmap_put(&sb->groups, slot, arena_memdup(&sb->arena, &group, sizeof group));
}

static int load_row(void *standby, struct job_key key, struct buf_reader value, struct err *err)
{
    struct standby *sb = standby;
    if (key.id == GROUPS_ID) {
        remember_group(sb, key.slot, (uint32_t)buf_take_varint(&value));
        return value.bad ? fail_malformed(err) : 0;
    }
    struct standby_table *table = standby_table_create(key.id, &sb->s->account);
    standby_table_destroy(intmap_put(key.slot ? &sb->staged : &sb->live, key.id, table));
    return standby_table_decode(value, table, err);
}

int standby_load(struct standby *sb, struct err *err)
{
    return scan_section(sb, JOB_SECTION_STANDBY, GROUPS_ID, load_row, err);
}

/* ---- placement ---- */

/* The groups of a tablespace are used in turn. */
int standby_map_group(struct standby *sb, uint32_t tablespace, uint32_t source_group,
                      uint32_t *group, struct err *err)
{
    uint64_t slot = (uint64_t)tablespace << TABLESPACE_SHIFT | source_group;
    const uint32_t *known = intmap_get(&sb->groups, slot);
    if (known) {
        *group = *known;
        return 0;
    }
    uint32_t *groups = arena_array(sb->d.arena, uint32_t, PLACE_DATA_GROUPS_MAX);
    uint32_t count = store_tablespace_groups(sb->s->node->store, tablespace, groups), used = 0;
    if (!count)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "tablespace %u has no Raft groups yet",
                       tablespace);
    for (size_t i = 0; i < sb->groups.entry_count; i++)
        used += sb->groups.entries[i].key >> TABLESPACE_SHIFT == tablespace;
    struct buf value = {0};
    *group = groups[used % count];
    remember_group(sb, slot, *group);
    buf_put_varint(&value, *group);
    int rc = standby_put(sb, (struct job_key){JOB_SECTION_STANDBY, GROUPS_ID, slot}, &value, err);
    buf_done(&value);
    return rc;
}

uint32_t standby_guess_tablespace(const struct standby *sb, uint32_t source_group)
{
    uint32_t tablespace = 0;
    for (size_t i = 0; i < sb->groups.entry_count; i++) {
        uint64_t slot = sb->groups.entries[i].key;
        if ((uint32_t)slot == source_group && slot >> TABLESPACE_SHIFT > tablespace)
            tablespace = (uint32_t)(slot >> TABLESPACE_SHIFT);
    }
    return tablespace;
}

/* ---- the stage ---- */

struct kv_stage standby_stage(const struct standby *sb)
{
    return (struct kv_stage){.kv = sb->s->node->kv,
                             .job = sb->head.stage,
                             .epoch = (uint32_t)sb->head.epoch,
                             .round = sb->round,
                             .skips_compression = true};
}

int standby_close_stage(struct standby *sb, struct err *err)
{
    if (sb->head.closing &&
        kv_stage_close(sb->task, sb->s->node->kv, sb->head.closing, (struct kv_tables){0}, err))
        return err->code;
    sb->head.closing = 0;
    return 0;
}

/* The commit comes first, so that a deposed follower cannot close its successor's stage. */
int standby_discard_staged(struct standby *sb, struct err *err)
{
    struct standby_table *table;
    if (standby_begin(sb, err) || standby_fence(sb, err))
        return err->code;
    for (size_t at = 0; (table = standby_next_table(&sb->staged, &at));) {
        int rc = standby_remove_table(sb, table, err);
        standby_table_destroy(table);
        if (rc)
            return rc;
    }
    struct job_txn t = get_txn(sb);
    sb->head.closing = sb->head.stage;
    sb->head.goal = 0;
    if (job_store_next_id(&t, &sb->head.stage, err) || standby_commit(sb, err))
        return err->code;
    return standby_close_stage(sb, err);
}
