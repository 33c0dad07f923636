/* standby_call.c: makes a cluster a standby, passes on its follower's steps, and promotes it. */
#include "server/backup/standby_call.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/config/backup_schedule.h"
#include "base/config/optimization.h"
#include "base/encoding/standby_wire.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "server/backup/backup.h"
#include "server/backup/prepared_recover.h"
#include "server/backup/standby_step.h"
#include "server/catalog/node_catalog.h"
#include "server/schema/common/ddl_cluster_role.h"
#include "server/session/audit.h"
#include "server/session/pg_setting.h"
#include "server/session/prepared_txn.h"
#include "server/session/replication_hooks.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

enum { HURRY_US = 10 * 1000000, DELAY_S_MAX = INT32_MAX };

/* The values are bits, so that a request can be allowed in several phases. */
enum phase { UNCLAIMED = 1, CLAIMED = 2, COLLECTING = 4, LOADING = 8, APPLYING = 16 };

struct hurry {
    uint64_t number, expiry_us;
    hlc_time until, since;
    enum standby_aim aim;
};

struct standby_call {
    struct standby sb;
    struct buf *answer;
    enum phase phase;
    struct standby_step *step;
    struct standby_state state;
    struct hurry hurry;
    uint64_t failed_hurry; /* A HURRY that has ended with the first step of lead_takeover, or 0. */
};

static void copy_text(char *out, size_t size, const char *text)
{
    (void)snprintf(out, size, "%.*s", (int)utf8_cut(text, strlen(text), size - 1), text);
}

static const char *get_cluster_id(struct standby *sb)
{
    char id[33];
    store_cluster_text(store_cluster_id(sb->s->node->store), id);
    return arena_strdup(&sb->arena, id);
}

static void audit(const struct standby_call *c, const char *command)
{
    struct audit_statement line = {
        .class = AUDIT_ROLE | AUDIT_DDL | AUDIT_WRITE, .command = command, .text = ""};
    audit_statement(c->sb.s, &line);
}

/* ---- the state ---- */

static int read_hurry(struct job_txn *t, void *hurry, struct err *err);

/* The node's value counts, because the follower's session stays in one statement. */
static uint64_t find_query_wait_ms(const struct sql_node *node)
{
    const struct pg_setting *delay = pg_setting_find("max_standby_archive_delay");
    char value[SETTING_TEXT_MAX];
    session_settings_plain(node->defaults, delay->info.name, value, sizeof value);
    if (strcmp(value, delay->boot) == 0)
        return (uint64_t)OPTIMIZATION(standby_query_wait_ms);

    long long delay_ms = strtoll(value, NULL, 10);
    return delay_ms < 0 ? UINT64_MAX : (uint64_t)delay_ms;
}

/* Only the head of the current follower is exact, but its position never passes the stored one. */
static int serve_state(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct standby *sb = &c->sb;
    struct standby_state *state = &c->state;
    struct standby_head head = {0};
    struct hurry hurry = {0};
    struct cluster_role role;
    struct buf value = {0};
    int rc = job_store_read(sb->task, sb->s->node, standby_key(STANDBY_SLOT_ANSWER), &value, err);
    struct buf_reader answer = buf_reader_of(value.data, value.len);
    state->answered = buf_take_varint(&answer);
    if (c->failed_hurry && state->answered == ~c->failed_hurry)
        state->answered = c->failed_hurry;
    standby_take_text(&answer, state->answer, sizeof state->answer);
    bool has_failed =
        rc || job_store_read(sb->task, sb->s->node, standby_key(STANDBY_SLOT_HEAD), &value, err) ||
        standby_head_decode(buf_reader_of(value.data, value.len), &head, err) ||
        job_store_run(sb->task, sb->s->node, read_hurry, &hurry, err) ||
        session_view_refresh(sb->task, sb->s, err);
    cluster_role_read(sb->s->view.catalog, &role);
    state->is_standby = role.kind == CLUSTER_STANDBY;
    state->is_demoted = role.kind == CLUSTER_DEMOTED;
    state->generation = role.generation;
    state->epoch = role.epoch;
    state->delay_s = role.delay_s;
    state->applied_ts = role.applied_ts;
    state->position = head.position;
    state->goal = head.goal;
    bool is_step_awaited = hurry.until > role.applied_ts;
    state->query_wait_ms = is_step_awaited ? 0 : find_query_wait_ms(sb->s->node);
    state->prepared = buf_reader_of(head.prepared.data, head.prepared.len);
    copy_text(state->source, sizeof state->source, role.access);
    copy_text(state->progress, sizeof state->progress, role.progress);
    copy_text(state->note, sizeof state->note, role.note);
    copy_text(state->error, sizeof state->error, role.error);
    state->is_detached = role.is_detached;
    state->is_source_standby = head.position && role.is_source_standby;
    state->is_source_final = head.position && role.is_source_final;
    state->primary_ts = cluster_role_primary_ts(&role);
    state->lease_ms = (uint64_t)OPTIMIZATION(write_lease_ms);
    copy_text(state->successor, sizeof state->successor, role.successor);
    standby_state_put(c->answer, state);
    buf_done(&head.prepared);
    buf_done(&value);
    return has_failed ? err->code : 0;
}

/* ---- following ---- */

/* The tables of large objects are stored in pg_catalog, once a database has had one. */
static bool holds_user_data(const struct cat_object *obj)
{
    return obj->relation &&
           (obj->namespace_oid != OID_PG_CATALOG || strcmp(obj->name, "pg_largeobject") == 0) &&
           !obj->relation->system;
}

static int check_replaceable(struct standby *sb, const struct cluster_role *role, struct err *err)
{
    const struct cat_object *obj;
    struct prepared_txn_info *prepared;
    uint32_t count;
    if (role->kind == CLUSTER_DEMOTED && !role->is_replaced) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "this cluster is demoted, but its switchover has not been completed");
        return err_hint(err, "Run \"cairnctl standby promote --from\" on its standby again.");
    }
    for (uint64_t at = 0;
         role->kind == CLUSTER_PRIMARY && (obj = catalog_next(sb->d.view->catalog, &at));
         task_tick(sb->task, 1)) {
        if (!holds_user_data(obj))
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot make this cluster a standby, because it is a primary with relation \"%s\"",
                obj->name);
        return err_hint(err, "Check --url, or start a new cluster. A former primary can follow "
                             "once it has been demoted.");
    }

    /* The archive has those of a demoted cluster, and the first follower discards them here. */
    if (role->kind == CLUSTER_DEMOTED && store_level(sb->s->node->store) >= BACKUP_PREPARED_LEVEL)
        return 0;
    if (prepared_txn_list(sb->task, sb->s, sb->d.arena, &prepared, &count, err))
        return err->code;
    if (!count)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot make this cluster a standby, because transaction \"%s\" is prepared",
            prepared->name);
    return err_hint(err, "End it with ROLLBACK PREPARED.");
}

/* The next step is a reload, and the staged tables of an interrupted one are given up. A former
 * primary also forgets its subscriptions' state, so they stay disabled after a promotion. After a
 * switchover, its data is that of the successor's generation at final_ts. It can then be promoted
 * before the reload ends, and no earlier state of the successor replaces that data. */
static int forget_source(struct standby *sb, struct cluster_role *role, struct err *err)
{
    sb->head.position = 0;
    sb->head.goal = HLC_MAX;
    *sb->head.origin = 0;
    bool has_successor = *role->successor;
    role->successor = "";
    if (role->kind == CLUSTER_STANDBY)
        return 0;

    bool has_data = role->kind == CLUSTER_DEMOTED;
    const char *history = has_data ? cluster_role_history(role, get_cluster_id(sb)) : "";
    *role = (struct cluster_role){.kind = CLUSTER_STANDBY,
                                  .generation = role->generation + has_successor,
                                  .history = history,
                                  .applied_ts = has_successor ? role->final_ts : 0};
    buf_reset(&sb->head.prepared);
    int rc = standby_clear_section(sb, JOB_SECTION_STANDBY, 1, err);
    return rc ? rc : standby_clear_section(sb, JOB_SECTION_SUBSCRIPTION, 0, err);
}

/* A standby that returns to the source of its data needs no reload. */
static int change_source(struct standby *sb, struct cluster_role *role, const char *place,
                         bool may_replace, struct err *err)
{
    bool is_standby = role->kind == CLUSTER_STANDBY;
    bool is_return = is_standby && !may_replace && strcmp(role->applied_source, place) == 0;
    if (is_standby && !may_replace && strcmp(role->source, place) == 0)
        return 0;
    if ((!is_standby && check_replaceable(sb, role, err)) || forget_source(sb, role, err))
        return err->code;

    if (is_return) {
        sb->head.position = role->applied_ts;
        copy_text(sb->head.origin, sizeof sb->head.origin, role->origin);
    }
    return 0;
}

static int serve_follow(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct standby *sb = &c->sb;
    struct backup_schedule *source = arena_new(&sb->arena, struct backup_schedule);
    struct cluster_role role;
    standby_take_text(in, c->state.source, sizeof c->state.source);
    uint64_t delay_s = buf_take_le64(in);
    bool may_replace = standby_take_option(in);
    if (in->bad || delay_s > DELAY_S_MAX ||
        utf8_valid_prefix(c->state.source, strlen(c->state.source)) != strlen(c->state.source))
        return standby_refuse_request(err);
    if (backup_schedule_parse(c->state.source, source, err) ||
        job_store_prepare(sb->task, sb->s->node, err) || standby_begin(sb, err) ||
        standby_take_over(sb, err) || ddl_take_cluster_role(&sb->d, &role, err))
        return err->code;

    /* The HURRY of an earlier promotion must not put a marker into the new source. */
    if (change_source(sb, &role, source->values[SCHEDULE_TO], may_replace, err) ||
        standby_put(sb, standby_key(STANDBY_SLOT_HURRY), NULL, err))
        return err->code;
    role.may_replace = may_replace;
    role.source = source->values[SCHEDULE_TO];
    role.access = c->state.source;
    role.delay_s = delay_s;
    role.epoch = sb->head.epoch;
    role.error = "";
    role.progress = STANDBY_STARTING;
    if (ddl_set_cluster_role(&sb->d, &role, err) || standby_commit(sb, err))
        return err->code;
    audit(c, "FOLLOW");
    return serve_state(c, in, err);
}

/* The catalog is read again, because the last follower's node may have died before it told the
 * others about its commit. */
static int serve_claim(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct standby *sb = &c->sb;
    if (job_store_prepare(sb->task, sb->s->node, err) || standby_begin(sb, err) ||
        standby_take_over(sb, err) || prepared_recover_discard(&sb->d, err) ||
        standby_load(sb, err) || standby_commit(sb, err) ||
        node_catalog_load(sb->task, sb->s->node, err) || standby_close_stage(sb, err))
        return err->code;
    return serve_state(c, in, err);
}

static int put_answer(struct standby *sb, uint64_t number, const char *error, struct err *err)
{
    struct buf value = {0};
    buf_put_varint(&value, number);
    buf_put_sized(&value, error, strlen(error));
    int rc = standby_put(sb, standby_key(STANDBY_SLOT_ANSWER), &value, err);
    buf_done(&value);
    return rc;
}

static void take_message(struct buf_reader *in, char out[STANDBY_TEXT_BYTES])
{
    standby_take_text(in, out, STANDBY_TEXT_BYTES);
    out[utf8_valid_prefix(out, strlen(out))] = 0;
}

static int serve_report(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct standby *sb = &c->sb;
    struct cluster_role role;
    uint64_t number = buf_take_le64(in);
    take_message(in, c->state.progress);
    take_message(in, c->state.error);
    if (in->bad)
        return standby_refuse_request(err);
    if (standby_begin(sb, err) || standby_fence(sb, err) ||
        ddl_take_cluster_role(&sb->d, &role, err) ||
        (number && put_answer(sb, number, c->state.error, err)))
        return err->code;
    role.progress = c->state.progress;
    role.error = c->state.error;
    return ddl_set_cluster_role(&sb->d, &role, err) ? (int)err->code : standby_commit(sb, err);
}

static int serve_successor(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct standby *sb = &c->sb;
    char *id = c->state.successor;
    standby_take_text(in, id, sizeof c->state.successor);
    if (in->bad || !c->state.is_standby || utf8_valid_prefix(id, strlen(id)) != strlen(id))
        return standby_refuse_request(err);

    struct cluster_role role;
    if (standby_begin(sb, err) || standby_fence(sb, err) ||
        ddl_take_cluster_role(&sb->d, &role, err))
        return err->code;
    role.successor = id;
    return ddl_set_cluster_role(&sb->d, &role, err) ? (int)err->code : standby_commit(sb, err);
}

/* ---- promotion ---- */

static int read_hurry(struct job_txn *t, void *hurry, struct err *err)
{
    struct hurry *out = hurry;
    struct buf value = {0};
    int rc = job_store_get(t, standby_key(STANDBY_SLOT_HURRY), &value, err);
    struct buf_reader in = buf_reader_of(value.data, value.len);
    out->number = buf_take_varint(&in);
    out->until = buf_take_varint(&in);
    out->since = buf_take_varint(&in);
    out->expiry_us = buf_take_varint(&in);
    out->aim = standby_take_option(&in);
    if (in.bad || out->expiry_us < env_wall_us(t->task->env))
        *out = (struct hurry){0};
    buf_done(&value);
    return rc;
}

static int write_hurry(struct job_txn *t, void *hurry, struct err *err)
{
    const struct hurry *h = hurry;
    struct buf value = {0};
    buf_put_varint(&value, h->number);
    buf_put_varint(&value, h->until);
    buf_put_varint(&value, h->since);
    buf_put_varint(&value, h->expiry_us);
    if (h->aim)
        buf_put_u8(&value, h->aim);
    int rc = job_store_put(t, standby_key(STANDBY_SLOT_HURRY), &value, err);
    buf_done(&value);
    return rc;
}

static int post_hurry(struct standby_call *c, struct hurry hurry, struct err *err)
{
    uint64_t now_us = env_wall_us(c->sb.task->env);
    hurry.since = hurry.number == c->hurry.number ? c->hurry.since : hlc_make(now_us, 0);
    hurry.expiry_us = now_us + HURRY_US;
    c->hurry = hurry;
    return job_store_run(c->sb.task, c->sb.s->node, write_hurry, &c->hurry, err);
}

/* A cairnctl that sends no aim promotes as soon as it has the answer, so the node takes the steps
 * of SB12 for it. The files come first, under a number of their own, because only a promotion that
 * can succeed may demote the primary. The stored answer says which step is due. */
static int lead_takeover(struct standby_call *c, struct hurry hurry, struct buf_reader *in,
                         struct err *err)
{
    const struct standby_state *state = &c->state;
    uint64_t number = hurry.number, files_number = ~number;
    if (serve_state(c, in, err))
        return err->code;

    bool has_files = state->answered == files_number;
    bool has_failed =
        has_files && (*state->answer || !standby_state_is_promotable(state, hurry.until));
    if (has_failed) /* The client gets this answer as its own. */
        c->failed_hurry = number;

    if ((has_files && !has_failed) || state->answered == number)
        hurry.aim = hurry.until == HLC_MAX ? STANDBY_AIM_FINAL_FILE : STANDBY_AIM_EXPIRY;
    else
        hurry.number = files_number;
    buf_reset(c->answer);
    return post_hurry(c, hurry, err) ? (int)err->code : serve_state(c, in, err);
}

static int serve_hurry(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct hurry hurry = {.number = buf_take_le64(in)};
    hurry.until = buf_take_le64(in);
    bool has_aim = buf_reader_left(in) > 0;
    hurry.aim = standby_take_option(in);
    if (in->bad || hurry.aim > STANDBY_AIM_FINAL_FILE)
        return standby_refuse_request(err);

    if (!has_aim)
        return lead_takeover(c, hurry, in, err);
    return post_hurry(c, hurry, err) ? (int)err->code : serve_state(c, in, err);
}

static int serve_poll(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    int rc = job_store_run(c->sb.task, c->sb.s->node, read_hurry, &c->hurry, err);
    buf_put_le64(c->answer, c->hurry.number);
    buf_put_le64(c->answer, c->hurry.until);
    buf_put_le64(c->answer, c->hurry.since);
    buf_put_u8(c->answer, c->hurry.aim);
    return rc;
}

static int check_promotable(const struct cluster_role *role, hlc_time latest_ts, struct err *err)
{
    if (role->kind != CLUSTER_STANDBY)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot promote a cluster whose role is \"%s\"",
                       cluster_role_name(role->kind));
    if (!role->applied_ts) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot promote the standby before it has loaded the archive");
        return err_hint(err, "See \"cairnctl standby status\".");
    }
    if (role->applied_ts <= latest_ts)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the standby has already applied changes after that point in time");
    return err_hint(err, "Use \"cairnctl restore --as-of\" to get earlier data.");
}

/* Fails if the marker belongs to another cluster, or would demote the wrong one. */
static int check_marker(struct standby *sb, const struct cluster_role *role, struct err *err)
{
    if (standby_error_is_other_history(role->error))
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot promote the standby, because its source is an unrelated cluster's archive");
    else if (*role->successor && strcmp(role->successor, get_cluster_id(sb)) != 0)
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot promote the standby, because cluster %.8s has already been promoted",
                role->successor);
    else
        return 0;
    return err_hint(err, "Let it follow the archive of the current primary. If that is lost too, "
                         "promote it with --detach.");
}

/* The new epoch rolls back a step that is under way, so no table is read or written (SB6). The
 * nodes raise their clocks and their row IDs in sql_node_follow_role. */
static int serve_promote(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct standby *sb = &c->sb;
    struct cluster_role role;
    hlc_time latest_ts = buf_take_le64(in);
    bool detaches = standby_take_option(in);
    bool adopts_streams = standby_take_option(in) && !detaches;
    if (in->bad)
        return standby_refuse_request(err);

    /* The client takes the refusal of a repeated request to mean that writes work. */
    if (session_view_refresh(sb->task, sb->s, err) || prepared_recover_run(sb->task, sb->s, err))
        return err->code;

    if (job_store_prepare(sb->task, sb->s->node, err) || standby_begin(sb, err) ||
        standby_take_over(sb, err) || ddl_take_cluster_role(&sb->d, &role, err) ||
        check_promotable(&role, latest_ts, err) || (!detaches && check_marker(sb, &role, err)))
        return err->code;
    hlc_merge_trusted(store_hlc(sb->s->node->store), role.applied_ts);
    struct cluster_role promoted = {.kind = CLUSTER_PRIMARY,
                                    .generation = role.generation + 1,
                                    .history = cluster_role_history(&role, ""),
                                    .is_detached = detaches,
                                    .applied_ts = role.applied_ts,
                                    .applied_lsn = role.applied_lsn,
                                    .access = role.access,
                                    .origin = role.origin,
                                    .note = role.note};
    if (detaches) { /* The ID alone may name the old history, if this cluster has begun it. */
        promoted.history = arena_printf(&sb->arena, "%s-%llu", get_cluster_id(sb),
                                        (unsigned long long)promoted.generation);
        promoted.origin = "";
    }
    if (ddl_set_cluster_role(&sb->d, &promoted, err) ||
        (adopts_streams &&
         sb->s->node->replication->adopt_streams(sb->s, &sb->d, promoted.generation, err)) ||
        prepared_recover_schedule(&sb->d, err) || standby_commit(sb, err))
        return err->code;
    audit(c, "PROMOTE");
    return prepared_recover_run(sb->task, sb->s, err) ? (int)err->code : serve_state(c, in, err);
}

static int serve_marked(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct standby *sb = &c->sb;
    struct cluster_role role;
    if (c->state.is_standby)
        return standby_refuse_request(err);
    if (standby_begin(sb, err) || standby_fence(sb, err) ||
        ddl_take_cluster_role(&sb->d, &role, err))
        return err->code;
    role.access = role.error = "";
    return ddl_set_cluster_role(&sb->d, &role, err) ? (int)err->code : standby_commit(sb, err);
}

/* The last follower removes the tablets of a step that the promotion has interrupted. */
static int serve_first_claim(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    if (serve_claim(c, in, err))
        return err->code;
    return !c->state.is_standby && c->sb.staged.count ? standby_discard_staged(&c->sb, err) : 0;
}

/* ---- steps ---- */

static int serve_begin(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    if (!c->state.is_standby)
        return standby_refuse_request(err);
    return standby_step_begin(&c->sb, in, c->answer, &c->step, err);
}

static int serve_objects(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    return standby_step_add_objects(c->step, in, err);
}

static int serve_plan(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    return standby_step_plan(c->step, in, c->answer, err);
}

static int serve_rows(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    struct standby_shard rows = {.source = buf_take_le64(in)};
    rows.shard = buf_take_le16(in);
    if (in->bad || !buf_reader_left(in))
        return standby_refuse_request(err);
    rows.versions = buf_reader_of(in->at, buf_reader_left(in) - 1);
    rows.is_last = in->at[buf_reader_left(in) - 1];
    return c->phase == LOADING ? standby_step_load(c->step, &rows, err)
                               : standby_step_change(c->step, &rows, err);
}

static int serve_apply(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    return standby_step_apply(c->step, err);
}

static int serve_commit(struct standby_call *c, struct buf_reader *in, struct err *err)
{
    int rc = standby_step_commit(c->step, err);
    standby_step_destroy(c->step);
    c->step = NULL;
    return rc;
}

/* ---- requests ---- */

static const struct {
    uint8_t request, phases;
    uint8_t next_phase; /* It is 0 if the phase stays. */
    int (*serve)(struct standby_call *c, struct buf_reader *in, struct err *err);
} handlers[] = {
    {STANDBY_ASK_STATE, UNCLAIMED | CLAIMED, 0, serve_state},
    {STANDBY_ASK_FOLLOW, UNCLAIMED, 0, serve_follow},
    {STANDBY_ASK_HURRY, UNCLAIMED, 0, serve_hurry},
    {STANDBY_ASK_PROMOTE, UNCLAIMED, 0, serve_promote},
    {STANDBY_ASK_CLAIM, UNCLAIMED, CLAIMED, serve_first_claim},
    {STANDBY_ASK_POLL, CLAIMED, 0, serve_poll},
    {STANDBY_ASK_REPORT, CLAIMED | LOADING, 0, serve_report},
    {STANDBY_ASK_SUCCESSOR, CLAIMED, 0, serve_successor},
    {STANDBY_ASK_MARKED, CLAIMED, 0, serve_marked},
    {STANDBY_ASK_BEGIN, CLAIMED, COLLECTING, serve_begin},
    {STANDBY_ASK_OBJECTS, COLLECTING, 0, serve_objects},
    {STANDBY_ASK_PLAN, COLLECTING, LOADING, serve_plan},
    {STANDBY_ASK_LOAD, LOADING, 0, serve_rows},
    {STANDBY_ASK_APPLY, LOADING, APPLYING, serve_apply},
    {STANDBY_ASK_CHANGE, APPLYING, 0, serve_rows},
    {STANDBY_ASK_COMMIT, APPLYING, CLAIMED, serve_commit},
};

bool standby_call_serves(uint8_t request)
{
    return request >= STANDBY_ASK_STATE && request <= STANDBY_ASK_SUCCESSOR;
}

struct standby_call *standby_call_create(struct task *task, struct session *s, struct buf *answer)
{
    struct standby_call *c = mem_zalloc(1, sizeof *c);
    standby_init(&c->sb, task, s);
    c->answer = answer;
    c->phase = UNCLAIMED;
    return c;
}

int standby_call_serve(struct standby_call *c, uint8_t request, struct buf_reader *in,
                       struct err *err)
{
    for (size_t i = 0; i < sizeof handlers / sizeof *handlers; i++) {
        if (handlers[i].request != request || !(handlers[i].phases & c->phase))
            continue;
        if (handlers[i].serve(c, in, err))
            return err->code;
        c->phase = handlers[i].next_phase ? handlers[i].next_phase : c->phase;
        return 0;
    }
    return standby_refuse_request(err);
}

bool standby_call_is_in_step(const struct standby_call *c)
{
    return c && c->step;
}

void standby_call_destroy(struct standby_call *c)
{
    if (!c)
        return;
    standby_step_destroy(c->step);
    standby_done(&c->sb);
    free(c);
}
