/* replication_status.c: judges subscriptions and slots, and prints them as warnings, JSON and
 * metrics. */
#include "server/status/replication_status.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cluster_version.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "base/metric.h"
#include "server/catalog/node_catalog.h"
#include "server/subscription/subscription_store.h"
#include "storage/tablet/store.h"

enum { LAG_S_MAX = 60, INACTIVE_S_MAX = 600 };

struct subscription_summary {
    uint32_t oid;
    char name[64], database[64], sqlstate[8];
    bool is_enabled, has_slot, is_copying, is_failing;
    uint64_t error_count, lag_s;
};

struct replication_status {
    struct task *fiber;
    bool is_reading;
    struct buf subscriptions, slots;
};

struct lists {
    const struct subscription_summary *subscriptions;
    const struct replication_status_slot *slots;
    size_t subscription_count, slot_count;
};

static struct lists get_lists(const struct sql_node *node)
{
    const struct replication_status *r = node->replication_status;
    if (!r)
        return (struct lists){0};
    return (struct lists){(const void *)r->subscriptions.data, (const void *)r->slots.data,
                          r->subscriptions.len / sizeof(struct subscription_summary),
                          r->slots.len / sizeof(struct replication_status_slot)};
}

static uint64_t measure_age_s(const struct sql_node *node, uint64_t time_us)
{
    uint64_t now_us = env_wall_us(node->env);
    return time_us && time_us < now_us ? (now_us - time_us) / 1000000 : 0;
}

/* ---- reading ---- */

static void list_subscriptions(struct sql_node *node, struct buf *list)
{
    struct catalog *catalog = node_catalog_get(node->catalog, &(uint64_t){0});
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_next_of(catalog, CLASS_SUBSCRIPTION, &at));) {
        const struct cat_object *database = catalog_find(catalog, obj->db_oid);
        struct subscription_summary s = {obj->oid};
        (void)snprintf(s.name, sizeof s.name, "%s", obj->name);
        (void)snprintf(s.database, sizeof s.database, "%s", database ? database->name : "");
        buf_put(list, &s, sizeof s);
    }
    catalog_unref(catalog);
}

static int read_states(struct job_txn *t, void *arg, struct err *err)
{
    struct buf *list = arg;
    for (size_t at = 0; at < list->len; at += sizeof(struct subscription_summary)) {
        struct subscription_summary *s = (void *)(list->data + at);
        struct subscription_control control;
        struct subscription_status status;
        if (subscription_store_get(t, s->oid, SUBSCRIPTION_CONTROL, KV_LOCK_NONE, &control, err) ||
            subscription_store_get(t, s->oid, SUBSCRIPTION_STATUS, KV_LOCK_NONE, &status, err))
            return err->code;
        s->is_enabled = control.is_enabled;
        s->has_slot = *control.slot;
        s->is_copying = status.activity.epoch == control.epoch && status.activity.copy_oid;
        s->is_failing =
            s->has_slot && (status.health.is_apply_failing || status.health.is_copy_failing);
        s->error_count =
            status.counts[SUBSCRIPTION_APPLY_ERRORS] + status.counts[SUBSCRIPTION_SYNC_ERRORS];
        s->lag_s = s->is_enabled ? measure_age_s(t->node, status.health.behind_since_us) : 0;
        memcpy(s->sqlstate, status.error.sqlstate, sizeof s->sqlstate);
    }
    return 0;
}

/* If the system group does not answer, which is a health problem by itself, the last copy stays. */
static void run_reader(struct task *task, void *arg)
{
    struct sql_node *node = arg;
    struct replication_status *r = node->replication_status;
    struct buf list = {0};
    struct err ignored;
    list_subscriptions(node, &list);
    if (!job_store_run(task, node, read_states, &list, &ignored)) {
        buf_reset(&r->subscriptions);
        buf_put(&r->subscriptions, buf_text(&list), list.len);
    }
    buf_done(&list);
    r->is_reading = false;
}

void replication_status_open(struct sql_node *node)
{
    node->replication_status = mem_zalloc(1, sizeof(struct replication_status));
}

void replication_status_tick(struct task *task, struct sql_node *node)
{
    struct replication_status *r = node->replication_status;
    if (r->is_reading)
        return;
    if (r->fiber)
        task_join(task, r->fiber);
    struct catalog *catalog = node_catalog_get(node->catalog, &(uint64_t){0});
    r->is_reading =
        r->subscriptions.len || catalog_next_of(catalog, CLASS_SUBSCRIPTION, &(uint64_t){0});
    catalog_unref(catalog);
    r->fiber = r->is_reading ? task_spawn_joinable(task->core, TASK_TXN, "replication_status",
                                                   run_reader, node)
                             : NULL;
}

void replication_status_close(struct task *task, struct sql_node *node)
{
    struct replication_status *r = node->replication_status;
    if (r->is_reading)
        task_cancel(r->fiber, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    if (r->fiber)
        task_join(task, r->fiber);
    node->replication_status = NULL;
    buf_done(&r->subscriptions);
    buf_done(&r->slots);
    free(r);
}

static uint64_t find_stuck_since(const struct sql_node *node,
                                 const struct replication_status_slot *slot)
{
    struct lists l = get_lists(node);
    for (size_t i = 0; i < l.slot_count; i++)
        if (l.slots[i].stuck_since_us && l.slots[i].restart_lsn == slot->restart_lsn &&
            strcmp(l.slots[i].name, slot->name) == 0)
            return l.slots[i].stuck_since_us;
    return env_wall_us(node->env);
}

void replication_status_set_slots(struct sql_node *node, const struct buf *slots)
{
    struct replication_status *r = node->replication_status;
    if (!r)
        return;
    struct buf list = {0};
    struct replication_status_slot slot;
    for (size_t at = 0; at < slots->len; at += sizeof slot) {
        memcpy(&slot, slots->data + at, sizeof slot);
        slot.stuck_since_us = slot.lag_bytes ? find_stuck_since(node, &slot) : 0;
        buf_put(&list, &slot, sizeof slot);
    }
    buf_done(&r->slots);
    r->slots = list;
}

/* ---- warnings ---- */

/* The error's message can quote rows, so the text has only its SQLSTATE. */
static bool describe_subscription(const struct subscription_summary *s, char *text, size_t size)
{
    char problem[120];
    if (s->is_failing)
        (void)snprintf(problem, sizeof problem, "%s%s%s; see the view cairn_stat_subscriptions",
                       s->is_enabled ? "is failing" : "is disabled after a failure",
                       *s->sqlstate ? " with SQLSTATE " : "", s->sqlstate);
    else if (!s->is_enabled && s->has_slot)
        (void)snprintf(problem, sizeof problem,
                       "is disabled, while its slot keeps the publisher's log");
    else if (s->lag_s >= LAG_S_MAX)
        (void)snprintf(problem, sizeof problem, "is %llu s behind its publisher",
                       (unsigned long long)s->lag_s);
    else
        return false;
    (void)snprintf(text, size, "subscription \"%s\" in database \"%s\" %s", s->name, s->database,
                   problem);
    return true;
}

static bool is_stalled(const struct sql_node *node, const struct replication_status_slot *slot)
{
    return !slot->is_lost && slot->lag_bytes &&
           (slot->lag_bytes > slot->limit_bytes / 2 ||
            measure_age_s(node, slot->stuck_since_us) >= INACTIVE_S_MAX ||
            measure_age_s(node, slot->released_us) >= INACTIVE_S_MAX);
}

static bool describe_slot(const struct sql_node *node, const struct replication_status_slot *slot,
                          char *text, size_t size)
{
    if (slot->is_lost)
        (void)snprintf(
            text, size,
            "replication slot \"%s\" is lost; drop it, and let its consumer copy the tables again",
            slot->name);
    else if (is_stalled(node, slot))
        (void)snprintf(text, size,
                       "replication slot \"%s\" %sis %llu kB behind; it will be lost at %llu kB",
                       slot->name, slot->released_us ? "has no consumer and " : "",
                       (unsigned long long)(slot->lag_bytes + 1023) >> 10,
                       (unsigned long long)slot->limit_bytes >> 10);
    else
        return false;
    return true;
}

bool replication_status_next_problem(const struct sql_node *node, size_t *at, char *text,
                                     size_t size)
{
    struct lists l = get_lists(node);
    while (*at < l.subscription_count)
        if (describe_subscription(&l.subscriptions[(*at)++], text, size))
            return true;
    while (*at - l.subscription_count < l.slot_count)
        if (describe_slot(node, &l.slots[(*at)++ - l.subscription_count], text, size))
            return true;
    return false;
}

/* ---- JSON and metrics ---- */

static const char *get_state(const struct subscription_summary *s)
{
    if (!s->is_enabled)
        return s->is_failing ? "failed" : "disabled";
    if (s->is_failing)
        return "failing";
    if (s->lag_s >= LAG_S_MAX)
        return "lagging";
    return s->is_copying ? "copying" : "streaming";
}

void replication_status_put_json(const struct sql_node *node, struct buf *out)
{
    struct lists l = get_lists(node);
    buf_put_text(out, ",\"subscriptions\":[");
    for (size_t i = 0; i < l.subscription_count; i++) {
        const struct subscription_summary *s = &l.subscriptions[i];
        buf_put_text(out, i ? ",{" : "{");
        json_put_member(out, "name", s->name);
        json_put_member(out, "database", s->database);
        json_put_member(out, "state", get_state(s));
        buf_printf(out, ",\"id\":%u,\"errors\":%llu,\"lag_seconds\":%llu}", s->oid,
                   (unsigned long long)s->error_count, (unsigned long long)s->lag_s);
    }
    buf_put_u8(out, ']');
}

struct family {
    const char *name, *help;
    enum metric_kind kind;
};

/* A family without members has one sample of 0 without a label, so that dashboards can find it. */
static void put_subscription_metrics(struct lists l, struct buf *out)
{
    static const struct family families[] = {
        {"subscription_enabled", "Whether the subscription is enabled", METRIC_GAUGE},
        {"subscription_failing",
         "Whether an error has stopped the subscription or the copy of one of its tables",
         METRIC_GAUGE},
        {"subscription_errors", "Errors of the subscription since its statistics were reset",
         METRIC_COUNTER},
        {"subscription_lag_seconds",
         "Age of the oldest transaction that the subscription has received but not applied, or the "
         "time since it lost its publisher",
         METRIC_GAUGE}};
    for (size_t k = 0; k < sizeof families / sizeof *families; k++) {
        const struct family *f = &families[k];
        if (!l.subscription_count)
            metric_print(out, f->name, f->help, f->kind, 0);
        for (size_t i = 0; i < l.subscription_count; i++) {
            const struct subscription_summary *s = &l.subscriptions[i];
            const uint64_t values[] = {s->is_enabled, s->is_failing, s->error_count, s->lag_s};
            char label[sizeof s->database + sizeof s->name];
            (void)snprintf(label, sizeof label, "%s.%s", s->database, s->name);
            metric_print_labelled(out, f->name, i ? NULL : f->help, f->kind, "subscription", label,
                                  (double)values[k]);
        }
    }
}

static void put_slot_metrics(const struct sql_node *node, struct lists l, struct buf *out)
{
    static const struct family families[] = {
        {"replication_slot_lost", "Whether the replication slot is invalidated", METRIC_GAUGE},
        {"replication_slot_stalled",
         "Whether the replication slot is behind by half of its limit, or is behind and has had no "
         "consumer or no progress for ten minutes",
         METRIC_GAUGE},
        {"replication_slot_retained_bytes", "Changes that the replication slot has not confirmed",
         METRIC_GAUGE}};
    for (size_t k = 0; k < sizeof families / sizeof *families; k++) {
        const struct family *f = &families[k];
        if (!l.slot_count)
            metric_print(out, f->name, f->help, f->kind, 0);
        for (size_t i = 0; i < l.slot_count; i++) {
            const struct replication_status_slot *slot = &l.slots[i];
            const uint64_t values[] = {slot->is_lost, is_stalled(node, slot),
                                       slot->is_lost ? 0 : slot->lag_bytes};
            metric_print_labelled(out, f->name, i ? NULL : f->help, f->kind, "slot", slot->name,
                                  (double)values[k]);
        }
    }
}

void replication_status_put_metrics(const struct sql_node *node, struct buf *out)
{
    put_subscription_metrics(get_lists(node), out);
    put_slot_metrics(node, get_lists(node), out);
}
