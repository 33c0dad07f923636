#include "server/monitor/history/journal.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/sync.h"
#include "server/monitor/history/logged_event.h"
#include "server/monitor/sealed_file.h"
#include "storage/tablet/store.h"

enum { SAMPLES_PER_INTERVAL = 10, SAMPLE_US_MIN = 50000, ENTRY_WORK_UNITS = 20 };

static const struct {
    const char *file;
    size_t bytes_max;
    uint64_t step, gap, save_pause; /* In samples. */
} rules[JOURNAL_STREAM_COUNT] = {
    [JOURNAL_ACTIVITY] = {"HISTORY.activity", 2 << 20, 10, 0, 10},
    [JOURNAL_LOCK_WAITS] = {"HISTORY.locks", 2 << 20, 0, 5, 2},
    [JOURNAL_DEADLOCKS] = {"HISTORY.deadlocks", 512 << 10, 0, 0, 0},
    [JOURNAL_CLUSTER] = {"HISTORY.cluster", 256 << 10, 0, 0, 0},
    [JOURNAL_LEADERS] = {"HISTORY.leaders", 128 << 10, 0, 0, 0},
    [JOURNAL_SCHEMA] = {"HISTORY.schema", 1 << 20, 0, 0, 0},
    [JOURNAL_JOBS] = {"HISTORY.jobs", 256 << 10, 0, 0, 0},
};

struct stream {
    struct buf arrived; /* The encoded entries that are not in the log yet. */
    struct journal_log log;
    struct sealed_file file;
    bool is_unsaved;
};

struct journal {
    struct sql_node *node;
    struct log_observer observer;
    struct lock arrival_lock; /* It protects `arrived`. */
    struct mutex mutex;       /* It protects the logs, and is not held during a write. */
    struct mutex saving;
    struct stream streams[JOURNAL_STREAM_COUNT];
};

uint64_t journal_sample_us(const struct sql_node *node)
{
    uint64_t us = (uint64_t)node->defaults->s.history_interval * 1000 / SAMPLES_PER_INTERVAL;
    return us > SAMPLE_US_MIN ? us : SAMPLE_US_MIN;
}

void journal_add(struct sql_node *node, enum journal_stream stream, uint64_t time_us,
                 uint64_t sampled_us, struct buf *take_fields)
{
    struct journal *j = node->journal;
    struct journal_entry entry = {time_us, time_us, sampled_us, take_fields->data,
                                  take_fields->len};
    lock_take(&j->arrival_lock);
    if (j->streams[stream].arrived.len < rules[stream].bytes_max)
        journal_entry_put(&j->streams[stream].arrived, &entry);
    lock_give(&j->arrival_lock);
    buf_done(take_fields);
}

static void see_event(struct log_observer *observer, enum log_level level, const char *event,
                      const struct log_field *fields)
{
    struct sql_node *node = container_of(observer, struct journal, observer)->node;
    struct buf entry = {0};
    enum journal_stream stream;
    if (logged_event_describe(level, event, fields, &stream, &entry))
        journal_add(node, stream, env_wall_us(node->env), 0, &entry);
}

void journal_create(struct sql_node *node)
{
    struct journal *j = node->journal = mem_zalloc(1, sizeof *j);
    j->node = node;
    j->observer.see = see_event;
    lock_init(&j->arrival_lock);
    mutex_init(&j->mutex);
    mutex_init(&j->saving);
    atomic_store(&node->log->observer, &j->observer);
}

void journal_detach(struct sql_node *node)
{
    if (node->journal)
        atomic_store(&node->log->observer, NULL);
}

void journal_destroy(struct sql_node *node)
{
    struct journal *j = node->journal;
    if (!j)
        return;
    for (int i = 0; i < JOURNAL_STREAM_COUNT; i++) {
        buf_done(&j->streams[i].arrived);
        journal_log_done(&j->streams[i].log);
    }
    lock_done(&j->arrival_lock);
    free(j);
    node->journal = NULL;
}

/* ---- the logs ---- */

static void add_entries(struct task *task, struct journal_log *log, struct buf *take_bytes)
{
    struct journal_entry entry;
    if (take_bytes->len) {
        struct buf_reader in = buf_reader_of(take_bytes->data, take_bytes->len);
        while (journal_entry_take(&in, &entry)) {
            journal_log_add(log, &entry);
            task_tick(task, ENTRY_WORK_UNITS);
        }
    }
    buf_done(take_bytes);
}

/* Moves the new entries into the log. Then appends all entries to `out`, unless it is NULL. */
static void update_stream(struct task *task, struct journal *j, struct stream *stream,
                          struct buf *out)
{
    mutex_lock_always(task, &j->mutex);
    lock_take(&j->arrival_lock);
    struct buf arrived = stream->arrived;
    stream->arrived = (struct buf){0};
    lock_give(&j->arrival_lock);
    stream->is_unsaved |= arrived.len > 0;
    add_entries(task, &stream->log, &arrived);
    for (size_t i = 0; out && i < journal_log_count(&stream->log); i++) {
        journal_entry_put(out, journal_log_at(&stream->log, i));
        task_tick(task, ENTRY_WORK_UNITS);
    }
    mutex_unlock(task, &j->mutex);
}

struct put_call {
    struct journal *journal;
    uint32_t stream_bits;
    struct buf *out;
};

static void put_streams(struct task *task, void *arg)
{
    const struct put_call *call = arg;
    for (int i = 0; i < JOURNAL_STREAM_COUNT; i++)
        if (call->stream_bits >> i & 1)
            update_stream(task, call->journal, &call->journal->streams[i], call->out);
}

void journal_put(struct task *task, struct sql_node *node, uint32_t stream_bits, struct buf *out)
{
    struct put_call call = {node->journal, stream_bits, out};
    core_call(task, node->runtime->cores[0], TASK_TXN, put_streams, &call);
}

/* ---- the files ---- */

static int save_stream(struct task *task, struct journal *j, struct stream *stream, struct err *err)
{
    struct buf bytes = {0};
    mutex_lock_always(task, &j->saving);
    update_stream(task, j, stream, &bytes);
    stream->is_unsaved = false;
    int rc = bytes.len ? sealed_file_save(task, &stream->file, &bytes, err) : 0;
    stream->is_unsaved |= rc != 0;
    mutex_unlock(task, &j->saving);
    buf_done(&bytes);
    return rc;
}

static void save_changes(struct task *task, struct sql_node *node, bool is_urgent)
{
    struct err logged;
    for (int i = 0; i < JOURNAL_STREAM_COUNT; i++) {
        struct stream *stream = &node->journal->streams[i];
        uint64_t pause_us = rules[i].save_pause * journal_sample_us(node);
        update_stream(task, node->journal, stream, NULL);
        if (stream->is_unsaved && (is_urgent || sealed_file_is_due(&stream->file, pause_us)))
            (void)!save_stream(task, node->journal, stream, &logged);
    }
}

void journal_tick(struct task *task, struct sql_node *node)
{
    save_changes(task, node, false);
}

int journal_rewrite(struct task *task, struct sql_node *node, struct err *err)
{
    for (int i = 0; i < JOURNAL_STREAM_COUNT; i++)
        if (save_stream(task, node->journal, &node->journal->streams[i], err))
            return err->code;
    return 0;
}

static void add_node_event(struct sql_node *node, const char *event, bool is_warning,
                           const char *detail)
{
    struct buf fields = {0};
    journal_put_text(&fields, FIELD_category, "node");
    journal_put_text(&fields, FIELD_event, event);
    journal_put_text(&fields, FIELD_severity, is_warning ? "warning" : "info");
    journal_put_text(&fields, FIELD_detail, detail);
    journal_add(node, JOURNAL_CLUSTER, env_wall_us(node->env), 0, &fields);
}

static bool has_crashed(const struct journal_log *log)
{
    const char *texts[JOURNAL_FIELD_COUNT];
    for (size_t i = journal_log_count(log); i-- > 0;) {
        journal_entry_read(journal_log_at(log, i), texts);
        const char *event = texts[FIELD_event] ? texts[FIELD_event] : "";
        if (strcmp(event, "node_stopped") == 0)
            return false;
        if (strcmp(event, "node_started") == 0)
            return true;
    }
    return journal_log_count(log) > 0;
}

void journal_open(struct task *task, struct sql_node *node)
{
    struct stream *streams = node->journal->streams;
    for (int i = 0; i < JOURNAL_STREAM_COUNT; i++) {
        struct buf bytes = {0};
        streams[i].log = (struct journal_log){.bytes_max = rules[i].bytes_max,
                                              .step_us = rules[i].step * journal_sample_us(node),
                                              .gap_us = rules[i].gap * journal_sample_us(node)};
        streams[i].file = (struct sealed_file){.node = node, .name = rules[i].file};
        sealed_file_load(task, &streams[i].file, &bytes);
        add_entries(task, &streams[i].log, &bytes);
    }
    bool is_recovery = has_crashed(&streams[JOURNAL_CLUSTER].log);
    add_node_event(node, "node_started", is_recovery,
                   is_recovery ? "The node started after a crash, with Cairn " CAIRN_VERSION "."
                               : "The node started with Cairn " CAIRN_VERSION ".");
    save_changes(task, node, true); /* The next start can then tell whether the node has crashed. */
}

void journal_close(struct task *task, struct sql_node *node)
{
    add_node_event(node, "node_stopped", false, "The node shut down.");
    if (!store_log_stalled_ms(node->store))
        save_changes(task, node, true);
}
