/* standby_follower.c: chooses the steps of a standby, and sends them to its node. */
#include "client/backup/standby_follower.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/config/backup_schedule.h"
#include "base/config/tool_session.h"
#include "base/encoding/standby_wire.h"
#include "base/mem.h"
#include "base/os/env_uv_key.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_feed.h"
#include "client/backup/backup_text.h"
#include "client/backup/standby_takeover.h"

#define SECOND_US UINT64_C(1000000)

enum { POLL_US = 250000, REPORT_US = 5000000, REST_US_MAX = 30000000, WATCH_MS = 500 };
enum { REQUEST_BYTES = 512 * 1024, SILENT_FAILURES_MAX = 2 };

struct work {
    uint64_t storage;
    uint16_t shard_count, first_shard;
    enum standby_work kind;
};

struct follower {
    struct backup_link link;
    const char *source;
    struct backup_schedule schedule;
    struct operator_keys keys;
    struct backup_access access;
    struct backup_feed *feed;
    struct standby_state state; /* As the cluster has stored it. */
    uint64_t epoch; /* The epoch of the FOLLOW that this process serves, or 0 before its CLAIM. */
    uint64_t hurry; /* The number of the current HURRY, or 0. */
    hlc_time hurry_until, hurry_since;
    enum standby_aim hurry_aim;
    struct standby_takeover takeover;
    char failure[STANDBY_TEXT_BYTES]; /* An error that the cluster has not been told yet, or "". */
    bool is_failure_final;            /* That error also ends the HURRY. */
    uint32_t failure_count;           /* The number of failures since the last success. */
    /* The remaining fields belong to a step. */
    const struct backup_step *step;
    uint64_t shard_count, sent_shard_count, sent_bytes, report_due_us;
};

/* ---- talking to the node ---- */

static void print_line(const char *word, const char *text)
{
    printf("%s\t%.*s\n", word, (int)strcspn(text, "\n"), text);
    fflush(stdout);
}

static int report(struct follower *f, uint64_t hurry, const char *progress, const char *error,
                  struct err *err)
{
    struct standby_state *state = &f->state;
    if ((!hurry || hurry == state->answered) && strcmp(progress, state->progress) == 0 &&
        strcmp(error, state->error) == 0)
        return 0;
    struct buf *request = backup_link_request(&f->link, STANDBY_ASK_REPORT);
    buf_put_le64(request, hurry);
    buf_put_sized(request, progress, strlen(progress));
    buf_put_sized(request, error, strlen(error));
    state->answered = hurry ? hurry : state->answered;
    memmove(state->progress, progress, strlen(progress) + 1);
    memmove(state->error, error, strlen(error) + 1);
    return backup_link_ask(&f->link, err);
}

static int poll_hurry(struct follower *f, struct err *err)
{
    backup_link_request(&f->link, STANDBY_ASK_POLL);
    if (backup_link_ask(&f->link, err))
        return err->code;
    struct buf_reader in = buf_reader_of(f->link.answer.data, f->link.answer.len);
    f->hurry = buf_take_le64(&in);
    f->hurry_until = buf_take_le64(&in);
    f->hurry_since = buf_take_le64(&in);
    f->hurry_aim = standby_take_option(&in);
    return in.bad ? backup_link_fail_answer(err) : 0;
}

/* A failure is harmless, because the step is still waiting at the next call. */
static void end_blocking_sessions(const struct follower *f)
{
    char sql[200];
    PGconn *conn = f->link.connect(f->link.ctx, 0);
    snprintf(sql, sizeof sql,
             "SET " TOOL_SESSION_RECOVERY " = on; "
             "SELECT string_agg(p::text, ',') FROM unnest(pg_blocking_pids(%d)) p "
             "WHERE pg_terminate_backend(p)",
             PQbackendPID(f->link.conn));
    PGresult *result = PQexec(conn, sql);
    if (PQresultStatus(result) == PGRES_TUPLES_OK && !PQgetisnull(result, 0, 0))
        print_line("ended", PQgetvalue(result, 0, 0));
    PQclear(result);
    PQfinish(conn);
}

/* Asks over a second link how long a step waits for queries. A HURRY or a new setting can shorten
 * that time during the wait. After a failure, the next call connects again. */
static bool has_waited_enough(struct backup_link *watch, uint64_t waited_ms)
{
    struct standby_state state;
    struct err ignored;
    bool is_connected = watch->conn || !backup_link_connect(watch, &ignored);
    backup_link_request(watch, STANDBY_ASK_STATE);
    if (is_connected && !backup_link_ask(watch, &ignored) &&
        standby_state_take(buf_reader_of(watch->answer.data, watch->answer.len), &state))
        return waited_ms >= state.query_wait_ms;

    backup_env_disconnect(watch);
    return false;
}

/* Begins the step's transaction, whose table locks may have to wait for queries. */
static int ask_apply(struct follower *f, struct err *err)
{
    struct backup_link *link = &f->link;
    backup_link_request(link, STANDBY_ASK_APPLY);
    if (backup_link_send(link, err))
        return err->code;

    struct backup_link watch = {.cluster = link->cluster,
                                .connect = link->connect,
                                .ctx = link->ctx,
                                .n_nodes = link->n_nodes};
    uint64_t began_us = backup_clock_us();
    while (!backup_env_await_any(&link, 1, WATCH_MS))
        if (has_waited_enough(&watch, (backup_clock_us() - began_us) / 1000))
            end_blocking_sessions(f);
    backup_link_end(&watch);
    backup_link_done(&watch);

    return backup_link_receive(link, err);
}

/* ---- one step ---- */

static int report_load(struct follower *f, struct err *err)
{
    char text[STANDBY_TEXT_BYTES];
    uint64_t now_us = backup_clock_us();
    if (now_us < f->report_due_us)
        return 0;
    f->report_due_us = now_us + REPORT_US;
    snprintf(text, sizeof text, "%s: %llu of %llu tablets, %s",
             !f->step->is_reload ? "loading new tables"
             : f->state.position ? "loading all tables again, because the archive has a gap"
                                 : "loading the archive",
             (unsigned long long)f->sent_shard_count, (unsigned long long)f->shard_count,
             backup_text_size(f->sent_bytes).s);
    /* An error stays until the new attempt has gone on for a while. */
    return report(f, 0, text, f->sent_bytes ? "" : f->state.error, err);
}

static void begin_versions(struct follower *f, uint8_t request, struct backup_shard shard)
{
    struct buf *out = backup_link_request(&f->link, request);
    if (request == STANDBY_ASK_OBJECTS)
        return;
    buf_put_le64(out, shard.storage);
    buf_put_le16(out, shard.shard);
}

static int end_versions(struct follower *f, uint8_t request, bool is_last, struct err *err)
{
    if (request != STANDBY_ASK_OBJECTS)
        buf_put_u8(&f->link.request, is_last);
    f->sent_bytes += f->link.request.len;
    int rc = backup_link_send(&f->link, err);
    return rc || request != STANDBY_ASK_LOAD ? rc : report_load(f, err);
}

/* Each request is sent while the next one is read from the archive. */
static int send_shard(struct follower *f, uint8_t request, struct backup_shard shard,
                      enum backup_holding holding, struct err *err)
{
    struct backup_merge *merge;
    const struct history_version *v;
    bool is_needed = request == STANDBY_ASK_LOAD;
    int rc = backup_feed_read(f->feed, shard, holding, &merge, err);
    if (rc)
        return rc;
    begin_versions(f, request, shard);
    while (!rc && !(rc = backup_merge_next(merge, &v, err)) && v) {
        is_needed = true;
        history_put(&f->link.request, v);
        if (f->link.request.len < REQUEST_BYTES)
            continue;
        rc = end_versions(f, request, false, err);
        begin_versions(f, request, shard);
    }
    backup_merge_close(merge);
    return rc || !is_needed ? rc : end_versions(f, request, true, err);
}

static bool take_work(struct buf_reader *in, struct work *out)
{
    if (!buf_reader_left(in))
        return false;
    out->storage = buf_take_le64(in);
    out->shard_count = buf_take_le16(in);
    out->first_shard = buf_take_le16(in);
    out->kind = buf_take_u8(in);
    return !in->bad;
}

static bool is_applied(const struct work *w)
{
    return w->kind == STANDBY_APPLY_CHANGES || w->kind == STANDBY_APPLY_ROWS;
}

static enum backup_holding find_holding(const struct follower *f)
{
    return f->step->is_reload ? BACKUP_HOLDS_NOTHING : BACKUP_HOLDS_ROWS;
}

/* Sends the shards of the plan for which `request` is LOAD, or those for which it is CHANGE. */
static int send_work(struct follower *f, const struct buf *plan, uint8_t request, struct err *err)
{
    struct buf_reader in = buf_reader_of(plan->data, plan->len);
    for (struct work w; take_work(&in, &w);) {
        bool is_whole = w.kind == STANDBY_LOAD_ROWS || w.kind == STANDBY_APPLY_ROWS;
        enum backup_holding holding = is_whole                         ? BACKUP_HOLDS_NOTHING
                                      : w.kind == STANDBY_LOAD_CHANGES ? BACKUP_HOLDS_STAGED
                                                                       : find_holding(f);
        if (is_applied(&w) != (request == STANDBY_ASK_CHANGE))
            continue;
        for (uint16_t shard = w.first_shard; shard < w.shard_count; shard++, f->sent_shard_count++)
            if (send_shard(f, request, (struct backup_shard){w.storage, shard}, holding, err))
                return err->code;
    }
    return in.bad ? backup_link_fail_answer(err) : 0;
}

static int begin_step(struct follower *f, struct buf *discarded, struct err *err)
{
    const struct backup_file *file = f->step->file;
    struct buf *request = backup_link_request(&f->link, STANDBY_ASK_BEGIN);
    buf_put_le64(request, file->ts);
    buf_put_u8(request, f->step->is_reload);
    buf_put_le32(request, file->level);
    buf_put_sized(request, file->cluster, strlen(file->cluster));
    backup_origin_put(request, &file->origin);
    if (backup_link_ask(&f->link, err))
        return err->code;
    struct buf_reader in = buf_reader_of(f->link.answer.data, f->link.answer.len);
    while (buf_reader_left(&in) && !in.bad) {
        uint64_t storage = buf_take_le64(&in);
        if (!backup_feed_continues(f->feed, storage, buf_take_le16(&in), BACKUP_HOLDS_STAGED))
            buf_put_le64(discarded, storage);
    }
    return in.bad ? backup_link_fail_answer(err) : 0;
}

static int plan_step(struct follower *f, const struct buf *discarded, struct buf *plan,
                     struct err *err)
{
    const struct backup_shard *changed = f->step->changed;
    struct buf *request = backup_link_request(&f->link, STANDBY_ASK_PLAN);
    buf_put_sized(request, discarded->data, discarded->len);
    for (size_t i = 0; i < f->step->changed_count; i++)
        if (!i || changed[i].storage != changed[i - 1].storage)
            buf_put_le64(request, changed[i].storage);
    if (backup_link_ask(&f->link, err))
        return err->code;
    buf_put(plan, f->link.answer.data, f->link.answer.len);
    f->shard_count = f->sent_shard_count = f->sent_bytes = 0;
    struct buf_reader in = buf_reader_of(plan->data, plan->len);
    for (struct work w; take_work(&in, &w);) {
        f->shard_count += is_applied(&w) ? 0 : w.shard_count;
        f->sent_shard_count += w.first_shard;
    }
    f->report_due_us = f->step->is_reload ? 0 : backup_clock_us() + REPORT_US;
    return report_load(f, err);
}

static int take_step(struct follower *f, struct err *err)
{
    struct buf discarded = {0}, plan = {0};
    struct backup_shard objects = {BACKUP_OBJECTS, 0};
    bool has_failed = begin_step(f, &discarded, err) ||
                      send_shard(f, STANDBY_ASK_OBJECTS, objects, find_holding(f), err) ||
                      plan_step(f, &discarded, &plan, err) ||
                      send_work(f, &plan, STANDBY_ASK_LOAD, err) || ask_apply(f, err) ||
                      send_work(f, &plan, STANDBY_ASK_CHANGE, err);
    buf_done(&discarded);
    buf_done(&plan);
    backup_link_request(&f->link, STANDBY_ASK_COMMIT);
    if (has_failed || backup_link_ask(&f->link, err))
        return err->code;
    f->state.position = f->step->file->ts;
    f->state.goal = 0;
    *f->state.progress = *f->state.error = 0;
    return 0;
}

/* ---- following ---- */

static hlc_time find_limit(const struct follower *f)
{
    struct timespec now;
    if (f->hurry || !f->state.delay_s)
        return f->hurry ? f->hurry_until : HLC_MAX;
    clock_gettime(CLOCK_REALTIME, &now);
    uint64_t now_us = (uint64_t)now.tv_sec * SECOND_US + (uint64_t)now.tv_nsec / 1000;
    uint64_t delay_us = f->state.delay_s * SECOND_US;
    return hlc_make(now_us > delay_us ? now_us - delay_us : 1, 0);
}

/* An interrupted step is repeated if the archive still has it, so that its loaded rows are kept. */
static bool find_interrupted_step(struct follower *f)
{
    struct err ignored; /* The search without a goal reports it too. */
    backup_feed_look_again(f->feed);
    if (!backup_feed_next(f->feed, f->state.position, f->state.goal, &f->step, &ignored)) {
        if (f->step && f->step->file->ts == f->state.goal)
            return true;
        f->state.goal = 0;
    }
    backup_feed_look_again(f->feed);
    return false;
}

/* After a switchover, the new primary's archive can still end at a time when it was a standby. */
static bool precedes_promotion(const struct follower *f)
{
    const struct backup_file *file = f->step->file;
    return !f->state.position && !file->origin.is_primary &&
           file->origin.generation + 1 == f->state.generation &&
           strcmp(file->cluster, f->link.cluster) != 0;
}

static int find_step(struct follower *f, struct err *err)
{
    hlc_time goal = f->state.goal, limit = find_limit(f);
    if (goal && goal != HLC_MAX && goal <= limit && find_interrupted_step(f))
        return 0;
    if (f->hurry && f->hurry != f->state.answered)
        backup_feed_look_again(f->feed);
    if (backup_feed_next(f->feed, f->state.position, limit, &f->step, err))
        return err->code;
    if (f->step && precedes_promotion(f))
        f->step = NULL;
    return 0;
}

static const char *describe_wait(const struct standby_state *state)
{
    if (state->position)
        return "";
    return state->delay_s      ? "waiting for a file that is older than the delay"
           : state->applied_ts ? "waiting for the new primary's archive"
                               : "waiting for the first backup in the archive";
}

static const char *get_value(const struct follower *f, enum backup_schedule_field field)
{
    return *f->schedule.values[field] ? f->schedule.values[field] : NULL;
}

static int read_access(struct follower *f, bool needs_key, struct err *err)
{
    if (backup_schedule_parse(f->source, &f->schedule, err))
        return err->code;
    const char *key = needs_key ? get_value(f, SCHEDULE_KEY) : NULL;
    f->access = (struct backup_access){
        .s3 = {.endpoint = get_value(f, SCHEDULE_ENDPOINT),
               .region = get_value(f, SCHEDULE_REGION),
               .is_virtual_host = strcmp(f->schedule.values[SCHEDULE_ADDRESSING], "virtual") == 0},
        .keys = key ? &f->keys : NULL};
    return key ? key_source_read(key, &f->keys, err) : 0;
}

/* Returns only after an error. */
static int follow(struct follower *f, struct err *err)
{
    if (poll_hurry(f, err) ||
        (!f->feed && (read_access(f, true, err) ||
                      backup_feed_open(get_value(f, SCHEDULE_TO), &f->access, &f->feed, err))))
        return err->code;
    for (;;) {
        if (standby_takeover_prepare(&f->takeover, f->hurry, f->hurry_aim, err))
            return err->code;
        struct standby_look look = {.began_us = backup_clock_us()};
        if (find_step(f, err) || (f->step && take_step(f, err)))
            return err->code;

        bool has_reached_aim;
        look.newest_ts = backup_feed_get_newest_ts(f->feed);
        if (standby_takeover_judge(&f->takeover, f->hurry, f->hurry_aim, look, &has_reached_aim,
                                   err))
            return err->code;
        f->failure_count = 0;
        /* A primary that is still writing would otherwise keep the HURRY waiting forever. */
        bool has_caught_up = has_reached_aim && (!f->step || f->state.position >= f->hurry_since);
        if (report(f, has_caught_up ? f->hurry : 0, describe_wait(&f->state), "", err))
            return err->code;
        if (!f->step)
            backup_sleep_us(POLL_US);
        if (poll_hurry(f, err))
            return err->code;
    }
}

static int write_marker(struct follower *f, struct err *err)
{
    if (read_access(f, false, err) || standby_takeover_finish(&f->takeover, &f->state, err))
        return err->code;
    backup_link_request(&f->link, STANDBY_ASK_MARKED);
    return backup_link_ask(&f->link, err);
}

/* An error that a change of leader or of key explains is reported only if it keeps coming back. */
static void note_failure(struct follower *f, const struct err *err)
{
    bool may_lack_key = err->code == ERR_CONFIG_FILE_ERROR;
    if (may_lack_key) { /* The keys are read again for the next feed. */
        backup_feed_close(f->feed);
        f->feed = NULL;
    }

    bool is_transient = may_lack_key || backup_link_may_retry(err->code) ||
                        err->code == ERR_DEADLOCK_DETECTED ||
                        err->code == ERR_STATEMENT_COMPLETION_UNKNOWN;
    if (++f->failure_count <= SILENT_FAILURES_MAX && is_transient)
        return;
    snprintf(f->failure, sizeof f->failure, "%.600s%s%.390s", err->message, *err->hint ? ". " : "",
             err->hint);
    f->is_failure_final = f->hurry;
    if (strcmp(f->failure, f->state.error) != 0)
        print_line("failed", f->failure);
}

/* The pause grows with each failure, but a HURRY that has no answer yet ends it. */
static int rest(struct follower *f, struct err *err)
{
    uint64_t us = (uint64_t)f->failure_count * POLL_US;
    uint64_t until_us = backup_clock_us() + (us < REST_US_MAX ? us : REST_US_MAX);
    if (*f->failure && report(f, f->is_failure_final ? f->hurry : 0, "", f->failure, err))
        return err->code;
    *f->failure = 0;
    while (backup_clock_us() < until_us) {
        backup_sleep_us(POLL_US);
        if (poll_hurry(f, err))
            return err->code;
        if (f->hurry && f->hurry != f->state.answered)
            break;
    }
    return 0;
}

static int claim(struct follower *f, struct err *err)
{
    struct backup_link *link = &f->link;
    bool was_standby = f->state.is_standby;
    if (backup_link_connect(link, err))
        return err->code;
    err_clear(err);
    backup_link_request(link, STANDBY_ASK_CLAIM);
    if (backup_link_ask(link, err))
        return err->code;
    if (!standby_state_take(buf_reader_of(link->answer.data, link->answer.len), &f->state))
        return backup_link_fail_answer(err);
    if (was_standby && !f->state.is_standby)
        *f->failure = 0;
    return 0;
}

/* The node replaces this process after each FOLLOW. Until then, it must not report what it has seen
 * before, because the administrator would take that for the result of the new attempt. */
static bool is_current(struct follower *f)
{
    f->epoch = f->epoch ? f->epoch : f->state.epoch;
    return f->epoch == f->state.epoch && strcmp(f->state.source, f->source) == 0;
}

bool standby_follow(const char *source, const struct backup_link *link)
{
    struct follower *f = mem_zalloc(1, sizeof *f);
    struct err err = {0};
    bool is_done = false;
    f->link = *link;
    f->source = source;
    f->takeover.link = &f->link;
    f->takeover.archive = &f->schedule;
    while (!is_done && !claim(f, &err) && is_current(f)) {
        is_done =
            !rest(f, &err) && !(f->state.is_standby ? follow(f, &err) : write_marker(f, &err));
        if (!is_done)
            note_failure(f, &err);
        err_clear(&err);
    }
    if (err.code)
        print_line("failed", err.message);
    backup_feed_close(f->feed);
    standby_takeover_done(&f->takeover);
    backup_link_done(&f->link);
    aead_wipe(&f->keys, sizeof f->keys);
    free(f);
    return is_done;
}
