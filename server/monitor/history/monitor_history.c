#include "server/monitor/history/monitor_history.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/os/process_clock.h"
#include "base/runtime/sync.h"
#include "server/catalog/node_catalog.h"
#include "server/monitor/history/history_codec.h"
#include "server/monitor/history/journal.h"
#include "server/monitor/history/usage_sampler.h"
#include "server/monitor/history/wait_sampler.h"
#include "server/monitor/ledger.h"
#include "server/monitor/sealed_file.h"
#include "server/security/auth/hba.h"
#include "storage/tablet/store.h"

enum {
    SAVE_INTERVALS = INTERVALS_PER_MINUTE,
    IDLE_SAVE_INTERVALS = 5 * INTERVALS_PER_MINUTE,
    LOGINS_MAX = 1024, /* The pairs of a role and an address that one sample can hold. */
};

/* The node's counters since it started. */
struct totals {
    uint64_t wall_us, mono_us, cpu_us, commits, errors, statement_us;
    uint64_t latencies[METRIC_BUCKETS];
};

struct monitor_history {
    struct sql_node *node;
    struct task *recorder, *watcher, *writer;
    uint64_t interval_us;
    struct mutex mutex; /* Only the recorder changes `tables`, and it holds this mutex to do so. */
    struct history_tables tables;
    struct totals totals;           /* At the latest sample. */
    struct usage_log fresh;         /* The entries of the sample that is being taken. */
    struct usage_sampler *samplers; /* One for each core. */
    bool has_counted;               /* Statements have run since the last ledger_tick. */
    bool has_unsaved_usage;
    struct lock login_lock;
    struct usage_log logins; /* Since the latest sample. */
    struct sealed_file file;
};

/* ---- sampling ---- */

static struct totals read_totals(const struct sql_node *node)
{
    const struct metrics *metrics = node->runtime->metrics;
    struct totals totals = {.wall_us = env_wall_us(node->env),
                            .mono_us = env_mono_ns(node->env) / 1000,
                            .cpu_us = env_process_cpu_ns(node->env) / 1000,
                            .commits = (uint64_t)metric_total(metrics, METRIC_txn_commits),
                            .errors = (uint64_t)metric_total(metrics, METRIC_sql_errors)};
    for (uint32_t core = 0; core < metrics->core_count; core++) {
        const struct metric_histogram *histogram =
            metrics->cores[core]->histograms[METRIC_sql_statement_us];
        totals.statement_us += atomic_load(&histogram->sum);
        for (int i = 0; i < METRIC_BUCKETS; i++)
            totals.latencies[i] += atomic_load(&histogram->buckets[i]);
    }
    return totals;
}

static void sample_node(struct task *task, struct monitor_history *h, const struct totals *before,
                        uint64_t time_us)
{
    const struct totals *now = &h->totals;
    struct env_memory memory;
    struct err err;
    uint64_t latencies[METRIC_BUCKETS];
    env_memory(task->env, &memory);
    struct node_sample sample = {.time_us = time_us,
                                 .observed_us = now->mono_us - before->mono_us,
                                 .commits = now->commits - before->commits,
                                 .errors = now->errors - before->errors,
                                 .statement_us = now->statement_us - before->statement_us,
                                 .cpu_us = now->cpu_us - before->cpu_us,
                                 .memory_bytes = memory.resident_bytes,
                                 .sessions = atomic_load(&h->node->n_sessions)};
    for (int i = 0; i < METRIC_BUCKETS; i++) {
        latencies[i] = now->latencies[i] - before->latencies[i];
        sample.statements += latencies[i];
    }
    if (store_log_stalled_ms(h->node->store) ||
        fs_free_space(task, h->node->store_path, &sample.disk_free_bytes, &sample.disk_total_bytes,
                      &err))
        sample.disk_total_bytes = 0;
    mutex_lock_always(task, &h->mutex);
    for (int tier = 0; tier < NODE_TIER_COUNT; tier++)
        node_series_add(&h->tables.tiers[tier], tier, h->interval_us, &sample, latencies);
    mutex_unlock(task, &h->mutex);
}

/* Sorting can take milliseconds, so this runs as a job. It only reads the current log, and leaves
 * the next one in h->fresh. */
static void build_next_log(struct task *task, void *arg)
{
    struct monitor_history *h = arg;
    usage_log_merge(&h->fresh);
    for (size_t i = 0; i < usage_log_count(&h->fresh); i++) {
        struct usage *entry = usage_log_at(&h->fresh, i);
        if (entry->kind != USAGE_ROLE_READS)
            continue;
        entry->samples = 1;
        entry->peak_rows = entry->rows;
        entry->peak_rows_per_call = entry->rows / entry->calls;
    }
    struct catalog *catalog = node_catalog_get(h->node->catalog, NULL);
    for (size_t i = 0; i < usage_log_count(&h->tables.usage); i++) {
        const struct usage *entry = usage_log_at(&h->tables.usage, i);
        if (entry->kind < USAGE_INDEX_SCANS ||
            usage_sampler_find_index(catalog_find(catalog, (uint32_t)entry->id), entry->sub_id))
            usage_log_add(&h->fresh, entry);
    }
    catalog_unref(catalog);
    usage_log_compact(&h->fresh, h->totals.wall_us, h->interval_us);
}

static void sample_usage(struct task *task, struct monitor_history *h, uint64_t from_us,
                         uint64_t time_us)
{
    struct catalog *catalog = node_catalog_get(h->node->catalog, NULL);
    struct usage_sampling sampling = {.from_us = from_us,
                                      .to_us = h->totals.wall_us,
                                      .time_us = time_us - time_us % h->interval_us,
                                      .step_us = h->interval_us,
                                      .catalog = catalog,
                                      .out = &h->fresh};
    lock_take(&h->login_lock);
    h->fresh = h->logins;
    h->logins = (struct usage_log){0};
    lock_give(&h->login_lock);
    for (uint32_t i = 0; i < h->node->runtime->core_count; i++) {
        sampling.sampler = &h->samplers[i];
        core_call(task, h->node->runtime->cores[i], TASK_BACKGROUND, usage_sampler_run, &sampling);
    }
    catalog_unref(catalog);
    if (!usage_log_count(&h->fresh))
        return;
    job_run(task, build_next_log, h);
    mutex_lock_always(task, &h->mutex);
    buf_done(&h->tables.usage.entries);
    h->tables.usage = h->fresh;
    mutex_unlock(task, &h->mutex);
    h->fresh = (struct usage_log){0};
    h->has_unsaved_usage = h->has_counted = true;
}

/* A sample belongs to the step that contains the middle of the time that it covers. */
static void take_sample(struct task *task, struct monitor_history *h)
{
    struct totals before = h->totals;
    h->totals = read_totals(h->node);
    uint64_t elapsed_us = h->totals.mono_us - before.mono_us;
    uint64_t middle_us = h->totals.wall_us - elapsed_us / 2;
    sample_usage(task, h, h->totals.wall_us - elapsed_us, middle_us);
    sample_node(task, h, &before, middle_us);
    h->has_counted |= h->totals.statement_us != before.statement_us;
}

void monitor_history_note_login(const struct session *s)
{
    struct monitor_history *h = s->node->history;
    const char *start = s->client_address + (*s->client_address == '[');
    char host[sizeof s->client_address];
    uint8_t address[16];
    snprintf(host, sizeof host, "%.*s",
             (int)strcspn(start, start == s->client_address ? ":" : "%]"), start);
    bool has_address = rule_address_parse(host, address);
    struct usage login = {.kind = USAGE_ROLE_ADDRESS,
                          .role_oid = s->who.login_role_oid,
                          .id = has_address ? load_be64(address) : 0,
                          .sub_id = has_address ? load_be64(address + 8) : 0,
                          .first_us = s->connected_us,
                          .last_us = s->connected_us,
                          .calls = 1};
    lock_take(&h->login_lock);
    size_t at = 0, count = usage_log_count(&h->logins);
    while (at < count &&
           memcmp(usage_log_at(&h->logins, at), &login, offsetof(struct usage, first_us)) != 0)
        at++;
    if (at < count)
        usage_merge(usage_log_at(&h->logins, at), &login);
    else if (count < LOGINS_MAX)
        usage_log_add(&h->logins, &login);
    lock_give(&h->login_lock);
}

/* ---- the file ---- */

static void load(struct task *task, struct monitor_history *h)
{
    struct buf bytes = {0};
    struct err err;
    sealed_file_load(task, &h->file, &bytes);
    if (bytes.len && !history_codec_take(task, bytes.data, bytes.len, &h->tables)) {
        err_set(&err, ERR_DATA_CORRUPTED, "the file HISTORY has a newer format");
        log_event(h->node->log, LOG_WARN, "metric_history_lost", LOG_ERR(&err));
    }
    buf_done(&bytes);
}

static void save(struct task *task, struct monitor_history *h)
{
    struct buf bytes = {0};
    struct err err;
    if (store_log_stalled_ms(h->node->store)) /* A write would hang, and the samples with it. */
        return;
    history_codec_put(task, &h->tables, HISTORY_ALL, &bytes);
    h->has_unsaved_usage &= sealed_file_save(task, &h->file, &bytes, &err) != 0;
    buf_done(&bytes);
}

/* ---- the recorder ---- */

static void run_recorder(struct task *task, void *arg)
{
    struct monitor_history *h = arg;
    struct err canceled;
    for (uint64_t round = 1;; round++) {
        uint64_t wait_us = h->interval_us - env_wall_us(task->env) % h->interval_us;
        if (wait_us < h->interval_us / 10) /* A very short sample would have erratic rates. */
            wait_us += h->interval_us;
        if (task_sleep(task, wait_us * 1000, &canceled))
            return;
        take_sample(task, h);
        if (round % (h->has_unsaved_usage ? SAVE_INTERVALS : IDLE_SAVE_INTERVALS) == 0)
            save(task, h);
    }
}

/* A sample stands for the time since the previous one, unless the process was suspended. */
static void run_watcher(struct task *task, void *node)
{
    enum { DELAYED_SAMPLES_MAX = 5 };
    uint64_t period_us = journal_sample_us(node), before_us = env_mono_ns(task->env) / 1000;
    struct err canceled;
    while (!task_sleep(task, period_us * 1000, &canceled)) {
        uint64_t passed_us = env_mono_ns(task->env) / 1000 - before_us;
        before_us += passed_us;
        wait_sampler_run(task, node,
                         passed_us > DELAYED_SAMPLES_MAX * period_us ? period_us : passed_us);
    }
}

/* It has its own fiber, so that a slow disk does not hold up the samples. */
static void run_writer(struct task *task, void *arg)
{
    struct monitor_history *h = arg;
    struct err canceled;
    while (!task_sleep(task, journal_sample_us(h->node) * 1000, &canceled)) {
        bool has_counted = h->has_counted;
        h->has_counted = false;
        journal_tick(task, h->node);
        ledger_tick(task, h->node, has_counted);
    }
}

/* Keeps the first sample from taking the restored counters for new work. */
static void take_baseline(struct task *task, struct monitor_history *h)
{
    struct usage_log ignored = {0};
    struct catalog *catalog = node_catalog_get(h->node->catalog, NULL);
    struct usage_sampling sampling = {.catalog = catalog, .out = &ignored, .is_baseline = true};
    for (uint32_t i = 0; i < h->node->runtime->core_count; i++) {
        sampling.sampler = &h->samplers[i];
        core_call(task, h->node->runtime->cores[i], TASK_TXN, usage_sampler_run, &sampling);
    }
    catalog_unref(catalog);
    buf_done(&ignored.entries);
}

void monitor_history_open(struct task *task, struct sql_node *node)
{
    struct monitor_history *h = mem_zalloc(1, sizeof *h);
    h->node = node;
    h->interval_us = (uint64_t)node->defaults->s.history_interval * 1000;
    mutex_init(&h->mutex);
    lock_init(&h->login_lock);
    h->samplers = mem_zalloc(node->runtime->core_count, sizeof *h->samplers);
    for (uint32_t i = 0; i < node->runtime->core_count; i++)
        usage_sampler_init(&h->samplers[i]);
    h->file = (struct sealed_file){.node = node, .name = "HISTORY", .is_plain = true};
    load(task, h);
    ledger_open(task, node);
    take_baseline(task, h);
    journal_open(task, node);
    h->totals = read_totals(node);
    h->recorder = task_spawn_joinable(task->core, TASK_BACKGROUND, "history", run_recorder, h);
    h->watcher = task_spawn_joinable(task->core, TASK_TXN, "wait_sampler", run_watcher, node);
    h->writer = task_spawn_joinable(task->core, TASK_BACKGROUND, "journal", run_writer, h);
    node->history = h;
}

void monitor_history_close(struct task *task, struct sql_node *node)
{
    struct monitor_history *h = node->history;
    if (!h)
        return;
    task_shut_down(task, h->watcher);
    task_shut_down(task, h->writer);
    task_shut_down(task, h->recorder);
    journal_close(task, node);
    ledger_close(task, node);
    take_sample(task, h);
    save(task, h);
    for (uint32_t i = 0; i < node->runtime->core_count; i++)
        usage_sampler_done(&h->samplers[i]);
    history_tables_done(&h->tables);
    lock_done(&h->login_lock);
    free(h->samplers);
    free(h);
    node->history = NULL;
}

struct put_call {
    struct monitor_history *history;
    uint32_t parts;
    struct buf *out;
};

static void put_tables(struct task *task, void *arg)
{
    const struct put_call *call = arg;
    mutex_lock_always(task, &call->history->mutex);
    history_codec_put(task, &call->history->tables, call->parts, call->out);
    mutex_unlock(task, &call->history->mutex);
}

void monitor_history_put(struct task *task, struct sql_node *node, uint32_t parts, struct buf *out)
{
    struct put_call call = {node->history, parts, out};
    core_call(task, node->runtime->cores[0], TASK_TXN, put_tables, &call);
}
