/* backup_status.c: works out when a backup is due, and reports the state of backups. */
#include "server/status/backup_status.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "base/metric.h"
#include "base/utf8.h"
#include "planner/catalog/cluster_setting.h"
#include "server/catalog/node_catalog.h"
#include "server/status/backup_groups.h"
#include "storage/tablet/store.h"

#define SECOND_US UINT64_C(1000000)

enum {
    RETRY_DOUBLINGS_MAX = 10, /* The pause after a failure grows from 2 s to about 17 minutes. */
    CONTINUOUS_DOUBLINGS_MAX = 6,
    RUNNING_SILENCE_S = 30,
    OVERDUE_S_MIN = 600,
    CLOCK_SLACK_S = 60,
    BLOCKED_S = 15, /* An archive that lacks a group is reported after this time without a file. */
    STALLED_S = 60, /* The same for any archive with indexes, which writes a file in each round. */
};

struct backup_status *backup_status_get(struct sql_node *node)
{
    struct err err;
    if (!node->backups)
        node->backups = mem_zalloc(1, sizeof *node->backups);
    struct backup_status *s = node->backups;
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const char *text = cluster_setting(catalog, "backup_schedule");
    uint64_t hash = text ? hash_bytes(text, strlen(text), 0) | 1 : 0;
    if (hash != s->schedule_hash) {
        s->schedule_hash = hash;
        s->declared_us = env_wall_us(node->env);
        buf_reset(&s->declaration);
        buf_put_text(&s->declaration, text ? text : "");
        /* ALTER SYSTEM has checked the text. Otherwise, the runs would fail and report why. */
        if (text && backup_schedule_parse(text, &s->schedule, &err))
            s->schedule.every_us = OVERDUE_S_MIN * SECOND_US;
    }
    catalog_unref(catalog);
    return s;
}

void backup_status_destroy(struct backup_status *status)
{
    if (status)
        buf_done(&status->declaration);
    free(status);
}

/* Paths and truncated messages can have bytes that must not get into JSON. */
static void repair_text(char *text)
{
    for (size_t at = 0, len = strlen(text); (at += utf8_valid_prefix(text + at, len - at)) < len;)
        text[at] = '?';
}

void backup_status_note(struct sql_node *node, enum backup_event_kind kind, uint64_t time_us,
                        const char *text)
{
    struct backup_status *s = node->backups ? node->backups : backup_status_get(node);
    const struct backup_event *run = backup_status_last_run(s);
    struct backup_event event = {.order = env_wall_us(node->env),
                                 .time_us = time_us,
                                 .schedule = kind == BACKUP_EVENT_TAKEN ? 0 : s->schedule_hash,
                                 .node = store_node_id(node->store)};
    for (int i = 0; i < BACKUP_EVENT_COUNT; i++)
        if (s->events.last[i].order >= event.order)
            event.order = s->events.last[i].order + 1;
    if (kind == BACKUP_EVENT_FAILED)
        event.attempts = run && run->attempts != BACKUP_CANCELED ? run->attempts + 1 : 1;
    snprintf(event.text, sizeof event.text, "%s", text);
    repair_text(event.text);
    s->events.last[kind] = event;
    s->is_unsent = true;
    s->is_unsaved |= kind != BACKUP_EVENT_RUNNING;
}

/* ---- what is due ---- */

const struct backup_event *backup_status_event(const struct backup_status *s,
                                               enum backup_event_kind kind)
{
    const struct backup_event *event = &s->events.last[kind];
    return s->schedule_hash && event->schedule == s->schedule_hash ? event : NULL;
}

static const struct backup_event *later_of(const struct backup_status *s,
                                           enum backup_event_kind one, enum backup_event_kind other)
{
    const struct backup_event *a = backup_status_event(s, one), *b = backup_status_event(s, other);
    return a && (!b || a->order > b->order) ? a : b;
}

const struct backup_event *backup_status_last_run(const struct backup_status *s)
{
    return later_of(s, BACKUP_EVENT_SUCCEEDED, BACKUP_EVENT_FAILED);
}

/* An event that was recorded with a wrong clock must not postpone backups. */
static bool has_happened(const struct backup_event *event, uint64_t now_us)
{
    return event && event->time_us <= now_us + CLOCK_SLACK_S * SECOND_US;
}

uint64_t backup_status_due_us(const struct backup_status *s, uint64_t now_us)
{
    const struct backup_event *run = backup_status_last_run(s);
    if (!has_happened(run, now_us))
        return s->declared_us < now_us ? s->declared_us : now_us;
    uint32_t doublings = run->attempts < RETRY_DOUBLINGS_MAX ? run->attempts : RETRY_DOUBLINGS_MAX;
    uint64_t next_us = backup_schedule_next_us(&s->schedule, run->time_us);
    if (run->attempts == BACKUP_CANCELED)
        return next_us;
    if (s->schedule.is_continuous && !run->attempts)
        return now_us;
    if (s->schedule.is_continuous && doublings > CONTINUOUS_DOUBLINGS_MAX)
        doublings = CONTINUOUS_DOUBLINGS_MAX;
    uint64_t retry_us = run->time_us + (SECOND_US << doublings);
    return run->attempts && retry_us < next_us ? retry_us : next_us;
}

/* Verification is part of a run, so it belongs to the run that is nearest to its time. */
bool backup_status_needs_verification(const struct backup_status *s, uint64_t now_us)
{
    const struct backup_event *last = later_of(s, BACKUP_EVENT_VERIFIED, BACKUP_EVENT_DAMAGED);
    return !has_happened(last, now_us) ||
           last->time_us + s->schedule.verify_every_us <= now_us + s->schedule.every_us / 2;
}

uint32_t backup_status_runner(struct sql_node *node)
{
    const struct backup_status *s = backup_status_get(node);
    const struct backup_event *running = backup_status_event(s, BACKUP_EVENT_RUNNING);
    const struct backup_event *run = backup_status_last_run(s);
    uint64_t now_us = env_wall_us(node->env);
    if (!has_happened(running, now_us) || (run && run->order > running->order) ||
        running->time_us + RUNNING_SILENCE_S * SECOND_US < now_us)
        return 0;
    return store_node_alive(node->store, running->node) ? running->node : 0;
}

/* ---- reports ---- */

/* Returns true, with a description, if a continuous schedule has stopped adding files. */
static bool describe_stall(struct sql_node *node, char *text, size_t size)
{
    const struct backup_status *s = node->backups;
    uint64_t now_us = env_wall_us(node->env), taken_us = s->events.last[BACKUP_EVENT_TAKEN].time_us;
    /* A new full backup is recorded long after its timestamp, although nothing has stalled. */
    uint64_t noted_us = s->events.last[BACKUP_EVENT_TAKEN].order;
    uint64_t since_us = noted_us > s->declared_us ? noted_us : s->declared_us;
    if (!s->schedule.is_continuous || now_us < since_us + BLOCKED_S * SECOND_US)
        return false;

    uint32_t group = backup_groups_find_lost(node);
    if (group) {
        snprintf(text, size, "the continuous backup is stalled, because group %u has no majority",
                 group);
        return true;
    }

    bool is_late = now_us > taken_us + OVERDUE_S_MIN * SECOND_US ||
                   (s->schedule.has_indexes && now_us > since_us + STALLED_S * SECOND_US);
    if (!is_late || !backup_status_last_run(s))
        return false;
    unsigned long long minutes = (now_us - taken_us) / SECOND_US / 60;
    snprintf(text, size, "the continuous backup has archived nothing for %llu minute%s", minutes,
             minutes == 1 ? "" : "s");
    return true;
}

bool backup_status_has_problem(struct sql_node *node, char *text, size_t size)
{
    const struct backup_status *s = backup_status_get(node);
    if (!s->schedule_hash)
        return false;
    const struct backup_event *run = backup_status_last_run(s);
    const struct backup_event *damage = &s->events.last[BACKUP_EVENT_DAMAGED];
    uint64_t now_us = env_wall_us(node->env), due_us = backup_status_due_us(s, now_us);
    if (run && run->attempts)
        snprintf(text, size, "the scheduled backup failed on node %u: %s", run->node, run->text);
    else if (now_us > due_us + OVERDUE_S_MIN * SECOND_US + s->schedule.every_us)
        snprintf(text, size, "a scheduled backup was due %llu minutes ago, and has not finished",
                 (unsigned long long)((now_us - due_us) / SECOND_US / 60));
    else if (describe_stall(node, text, size))
        return true;
    else if (later_of(s, BACKUP_EVENT_VERIFIED, BACKUP_EVENT_DAMAGED) == damage)
        snprintf(text, size, "a backup failed its verification: %s", damage->text);
    else
        return false;
    repair_text(text);
    return true;
}

/* Returns -1 if there has been no such event. */
static long long age_seconds(const struct sql_node *node, enum backup_event_kind kind)
{
    const struct backup_event *event = &node->backups->events.last[kind];
    uint64_t now_us = env_wall_us(node->env);
    if (!event->order)
        return -1;
    return now_us > event->time_us ? (long long)((now_us - event->time_us) / SECOND_US) : 0;
}

void backup_status_put_json(struct sql_node *node, struct buf *out)
{
    static const char *const names[BACKUP_EVENT_RUNNING] = {
        "last_backup", "last_scheduled", "last_failure", "last_verified", "last_damage"};
    char problem[800];
    bool has_problem = backup_status_has_problem(node, problem, sizeof problem);
    uint32_t runner = backup_status_runner(node);
    struct backup_status *s = node->backups;
    const struct backup_event *run = backup_status_last_run(s);
    uint64_t next_us = s->schedule_hash ? backup_status_due_us(s, env_wall_us(node->env)) : 0;
    json_printf(out, ",\"backup\":{\"schedule\":\"%s\"",
                s->schedule_hash ? buf_text(&s->declaration) : NULL);
    json_printf(out, ",\"problem\":\"%s\"", has_problem ? problem : NULL);
    json_printf(out, ",\"last_result\":\"%s\"",
                !run            ? NULL
                : run->attempts ? "failure"
                                : "success");
    json_printf(out, ",\"next_us\":%llu,\"running_on\":%u", (unsigned long long)next_us, runner);
    for (int kind = 0; kind < BACKUP_EVENT_RUNNING; kind++) {
        const struct backup_event *event = &s->events.last[kind];
        json_printf(out, ",\"%s\":%s", names[kind], event->order ? "{" : "null");
        if (!event->order)
            continue;
        json_printf(out, "\"time_us\":%llu,\"age_seconds\":%lld,\"node\":%u",
                    (unsigned long long)event->time_us, age_seconds(node, kind), event->node);
        json_printf(out, ",\"text\":\"%s\"", event->text);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, '}');
}

void backup_status_put_metrics(struct sql_node *node, struct buf *out)
{
    char problem[800];
    bool has_problem = backup_status_has_problem(node, problem, sizeof problem);
    const struct backup_status *s = node->backups;
    metric_print(out, "backup_age_seconds",
                 "Age of the last complete backup, manual or scheduled, or -1", METRIC_GAUGE,
                 (double)age_seconds(node, BACKUP_EVENT_TAKEN));
    metric_print(out, "backup_verification_age_seconds",
                 "Time since the scheduled backups were last found intact, or -1", METRIC_GAUGE,
                 (double)age_seconds(node, BACKUP_EVENT_VERIFIED));
    metric_print(out, "backup_failure_age_seconds",
                 "Time since a scheduled backup last failed, or -1", METRIC_GAUGE,
                 (double)age_seconds(node, BACKUP_EVENT_FAILED));
    metric_print(out, "backup_interval_seconds",
                 "Interval of scheduled backups, or 0 without a schedule", METRIC_GAUGE,
                 s->schedule_hash ? (double)s->schedule.every_us / 1e6 : 0);
    metric_print(out, "backup_failing",
                 "Whether scheduled backups fail, are overdue or are corrupt", METRIC_GAUGE,
                 has_problem);
}
