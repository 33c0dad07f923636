/* ledger.c: stores and exchanges the reports of nodes. Only core 0 touches the ledger.
 *
 *     file      reports (report_table.h), in a sealed_file.h
 *     request   0 version (u8)   1 the wanted kinds, as GATHER bits (u8)
 *               2 whether the receiver's own reports are wanted (u8)
 *               3 stamps, and then reports for the receiver to keep
 *     reply     reports
 */
#include "server/monitor/ledger.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/sync.h"
#include "server/monitor/counters.h"
#include "server/monitor/recent_reports.h"
#include "server/monitor/record_codec.h"
#include "server/monitor/sealed_file.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

enum { METHOD_LEDGER = 217, WANTS_NEW_AT = 2, KEEPER_COUNT = 2, RECORD_WORK_UNITS = 50 };
/* Between reads, the statements of other nodes take at most this much. */
enum { STATEMENT_BYTES_MAX = 32 << 20, MEMORY_SHARE = 32 };

struct ledger {
    struct sql_node *node;
    struct mutex reporting; /* It makes the order of stamps the order of the counts. */
    struct mutex saving;
    struct sealed_file file;
    uint32_t self; /* It is 0 until the ledger is open. */
    uint32_t reader_count;
    bool is_unsaved;
    struct report_table table;
    struct recent_reports recent;
};

/* ---- reports ---- */

static void decode_records(struct task *task, const struct buf *records, uint32_t node,
                           struct record_set *set)
{
    struct buf copy = {0}; /* A report can be replaced while this fiber yields. */
    if (!records->len)
        return;
    buf_put(&copy, records->data, records->len);
    for (struct buf_reader in = buf_reader_of(copy.data, copy.len);
         !in.bad && buf_reader_left(&in);) {
        record_codec_merge(&in, node, set);
        task_tick(task, RECORD_WORK_UNITS);
    }
    buf_done(&copy);
}

static void encode_records(struct task *task, const struct record_set *set, struct buf *out)
{
    list_each(struct stat_record, record, &set->records, link)
    {
        record_codec_put(out, record, true, true);
        task_tick(task, RECORD_WORK_UNITS);
    }
}

/* Keeps the reports that are newer than the ledger's. Returns false if the bytes are invalid. */
static bool take_reports(struct ledger *l, struct buf_reader in)
{
    return report_table_take(&l->table, in, l->self, &l->is_unsaved);
}

static void renew_own_reports(struct task *task, struct ledger *l, uint32_t parts)
{
    task_mask(task); /* A report must not lack a core. */
    mutex_lock_always(task, &l->reporting);
    for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++) {
        if (!(parts & GATHER(kind)))
            continue;
        struct record_set set;
        struct buf records = {0};
        record_set_init(&set, NULL);
        gather_node(task, l->node, GATHER(kind) | GATHER_TEXTS | (parts & GATHER_PLANS), &set);
        encode_records(task, &set, &records);
        record_set_done(&set);
        /* The gap leaves room for the stamps that ledger_edit gives to the previous report. */
        struct report *report = &l->table.reports[l->self][kind];
        uint64_t now_us = env_wall_us(task->env), least = report->stamp + 1000;
        report_table_replace(report, now_us > least ? now_us : least, &records);
    }
    mutex_unlock(task, &l->reporting);
    task_unmask(task);
}

/* Each node prefers the nodes before it, so that together they keep as many reports as possible. */
static void trim_statements(struct ledger *l)
{
    uint64_t room = l->node->memory.limit_bytes / MEMORY_SHARE;
    room = room < STATEMENT_BYTES_MAX ? room : STATEMENT_BYTES_MAX;
    for (uint32_t i = 1; !l->reader_count && i <= NODE_SET_MAX; i++) {
        uint32_t id = (l->self + NODE_SET_MAX + 1 - i) % (NODE_SET_MAX + 1);
        struct report *report = &l->table.reports[id][RECORD_STATEMENT];
        if (report->records.len <= room) {
            room -= report->records.len;
        } else {
            buf_done(&report->records);
            *report = (struct report){0};
        }
    }
}

/* Makes the reports survive a crash of the process now, and a power failure after the next save. */
static void keep_reports(struct task *task, struct ledger *l, uint32_t kinds)
{
    l->is_unsaved = true;
    recent_reports_write(task, &l->recent, kinds);
}

/* ---- between nodes ---- */

struct service {
    struct ledger *ledger;
    struct buf_reader request;
    struct buf *reply;
    bool is_valid;
};

static void answer(struct task *task, void *arg)
{
    struct service *s = arg;
    struct ledger *l = s->ledger;
    uint32_t version = buf_take_u8(&s->request), kinds = buf_take_u8(&s->request);
    if (version != MONITOR_MESSAGE_VERSION)
        return;
    bool wants_new = buf_take_u8(&s->request);
    if (wants_new) {
        renew_own_reports(task, l, kinds);
        report_table_put(&l->table, l->self, kinds, s->reply);
    }
    report_table_put_newer(&l->table, kinds, &s->request, s->reply);
    s->is_valid = take_reports(l, s->request);
    trim_statements(l);
    if (wants_new)
        keep_reports(task, l, kinds);
}

static int serve(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    struct sql_node *node = ctx;
    struct service s = {node->ledger, buf_reader_of(in->msg, in->msg_len), out ? &out->msg : NULL,
                        false};
    if (!atomic_load(&node->accepting)) {
        /* An empty reply keeps nodes that start together from waiting for each other. */
        if (in->msg_len > WANTS_NEW_AT && !s.request.at[WANTS_NEW_AT])
            return 0;
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    }
    if (out)
        core_call(task, node->runtime->cores[0], TASK_TXN, answer, &s);
    return s.is_valid ? 0
                      : err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for statistics");
}

struct exchange {
    struct ledger *ledger;
    uint32_t wanted_kinds, given_kinds;
    bool wants_new;           /* Each member is asked for new reports of its own. */
    struct node_set unwanted; /* The nodes whose stored reports are not needed. */
    struct node_set given;    /* The nodes whose reports go to the keepers. */
    struct node_set keepers, missing;
};

static int ask_member(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct exchange *x = arg;
    struct ledger *l = x->ledger;
    struct buf request = {0};
    struct rpc_reply reply;
    if (to == store_node_id(l->node->store))
        return 0;
    buf_put_u8(&request, MONITOR_MESSAGE_VERSION);
    buf_put_u8(&request, (uint8_t)x->wanted_kinds);
    buf_put_u8(&request, x->wants_new);
    report_table_put_stamps(&l->table, x->wanted_kinds, x->unwanted, &request);
    for (uint32_t id = 0; node_set_has(x->keepers, to) && (id = node_set_next(x->given, id));)
        report_table_put(&l->table, id, x->given_kinds, &request);
    bool has_answer = gather_ask(task, l->node, to, METHOD_LEDGER, &request, &reply);
    if (has_answer) {
        has_answer = !reply.msg_len || take_reports(l, buf_reader_of(reply.msg, reply.msg_len));
        rpc_reply_done(&reply);
    }
    if (!has_answer)
        node_set_add(&x->missing, to);
    buf_done(&request);
    return 0;
}

/* The keepers are the next members after this node that are likely to answer. */
static void ask_members(struct task *task, struct exchange *x)
{
    struct sql_node *node = x->ledger->node;
    struct node_set members = node_set_minus(store_nodes(node->store), x->missing);
    struct err canceled; /* The caller's next wait reports it again. */
    for (uint32_t i = 1; i <= NODE_SET_MAX && node_set_count(x->keepers) < KEEPER_COUNT; i++) {
        uint32_t id = (x->ledger->self + i) % (NODE_SET_MAX + 1);
        if (id && node_set_has(members, id) && store_node_alive(node->store, id))
            node_set_add(&x->keepers, id);
    }
    (void)!node_fan_out(task, "statistics", x->wanted_kinds ? members : x->keepers, ask_member, x,
                        &canceled);
}

/* ---- reading ---- */

/* Clears the values that describe the present, which an absent node no longer contributes to. */
static void clear_gauges(struct record_set *set)
{
    list_each(struct stat_record, record, &set->records, link)
    {
        if (record->key.kind == RECORD_DATABASE)
            record->values[DATABASE_BACKENDS] = 0;
        if (record->key.kind == RECORD_RELATION) {
            record->values[RELATION_CHANGED_SINCE_ANALYZE] = 0;
            record->values[RELATION_INSERTED_SINCE_VACUUM] = 0;
        }
    }
}

struct reading {
    struct exchange exchange;
    struct node_set present;
    struct buf records[NODE_SET_MAX + 1];
};

static void collect_reports(struct task *task, void *arg)
{
    struct reading *r = arg;
    struct exchange *x = &r->exchange;
    struct ledger *l = x->ledger;
    l->reader_count++;
    renew_own_reports(task, l, x->wanted_kinds);
    node_set_add(&x->given, l->self);
    x->unwanted = node_set_minus(store_nodes(l->node->store), x->missing);
    ask_members(task, x);
    r->present = node_set_minus(x->unwanted, x->missing);
    if (node_set_count(r->present) < node_set_count(x->unwanted))
        ask_members(task, &(struct exchange){l, x->wanted_kinds, .unwanted = r->present,
                                             .missing = x->missing});
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++)
            if (x->wanted_kinds & GATHER(kind) && l->table.reports[id][kind].records.len)
                buf_put(&r->records[id], l->table.reports[id][kind].records.data,
                        l->table.reports[id][kind].records.len);
    l->reader_count--;
    trim_statements(l);
    keep_reports(task, l, x->wanted_kinds);
}

bool ledger_covers(const struct sql_node *node, uint32_t parts)
{
    return !(parts & ~(uint32_t)(REPORT_ALL_KINDS | GATHER_TEXTS | GATHER_BY_NODE)) &&
           atomic_load(&node->accepting);
}

int ledger_gather(struct task *task, struct sql_node *node, uint32_t parts, struct record_set *set,
                  struct node_set *missing, struct err *err)
{
    struct reading *r = mem_zalloc(1, sizeof *r);
    r->exchange =
        (struct exchange){node->ledger, parts & REPORT_ALL_KINDS, parts & REPORT_ALL_KINDS,
                          .wants_new = true, .missing = *missing};
    core_call(task, node->runtime->cores[0], TASK_TXN, collect_reports, r);
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        if (!(parts & GATHER_BY_NODE) && !node_set_has(r->present, id))
            decode_records(task, &r->records[id], 0, set);
    clear_gauges(set);
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++) {
        if (node_set_has(r->present, id) && !mem_is_over(set->account))
            decode_records(task, &r->records[id], parts & GATHER_BY_NODE ? id : 0, set);
        buf_done(&r->records[id]);
    }
    *missing = r->exchange.missing;
    free(r);
    if (mem_is_over(set->account))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory while collecting statistics");
    return task_check(task, err);
}

/* ---- resets ---- */

struct editing {
    struct ledger *ledger;
    uint32_t kinds;
    void (*edit)(struct record_set *report, void *arg);
    void *arg;
};

static void edit_report(struct task *task, const struct editing *e, struct report *report)
{
    uint64_t stamp = report->stamp;
    struct record_set set;
    struct buf records = {0};
    record_set_init(&set, NULL);
    decode_records(task, &report->records, 0, &set);
    e->edit(&set, e->arg);
    encode_records(task, &set, &records);
    record_set_done(&set);
    report_table_replace(report, stamp + 1, &records);
}

static void edit_reports(struct task *task, void *arg)
{
    const struct editing *e = arg;
    struct ledger *l = e->ledger;
    mutex_lock_always(task, &l->reporting);
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++)
            if (e->kinds & GATHER(kind) && l->table.reports[id][kind].stamp)
                edit_report(task, e, &l->table.reports[id][kind]);
    mutex_unlock(task, &l->reporting);
    keep_reports(task, l, e->kinds);
}

void ledger_edit(struct task *task, struct sql_node *node, uint32_t kinds,
                 void (*edit)(struct record_set *report, void *arg), void *arg)
{
    struct editing editing = {node->ledger, kinds, edit, arg};
    core_call(task, node->runtime->cores[0], TASK_TXN, edit_reports, &editing);
}

/* ---- starting, saving and stopping ---- */

void ledger_create(struct sql_node *node)
{
    struct ledger *l = node->ledger = mem_zalloc(1, sizeof *l);
    l->node = node;
    l->file = (struct sealed_file){.node = node, .name = "STATISTICS"};
    mutex_init(&l->reporting);
    mutex_init(&l->saving);
    rpc_handle(node->rpc, METHOD_LEDGER, "statistics_ledger", serve, node);
}

void ledger_destroy(struct sql_node *node)
{
    if (node->ledger)
        report_table_done(&node->ledger->table);
    free(node->ledger);
    node->ledger = NULL;
}

/* Only the node's own file has plans, so they are added to a report that came from elsewhere. */
static void restore_counters(struct task *task, struct ledger *l, const struct record_set *saved)
{
    struct record_set newest;
    record_set_init(&newest, NULL);
    for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++)
        decode_records(task, &l->table.reports[l->self][kind].records, 0, &newest);
    list_each(struct stat_record, old, &saved->records, link)
    {
        struct stat_record *record = record_find(&newest, old->key);
        if (record && !record->plan && old->plan)
            record_set_string(&newest, &record->plan, old->plan, strlen(old->plan));
    }
    for (uint32_t i = 0; i < l->node->runtime->core_count; i++)
        core_call(task, l->node->runtime->cores[i], TASK_TXN, counters_restore, &newest);
    record_set_done(&newest);
}

/* A node that has just started may not be in contact with its peers yet. It asks again while so
 * many are silent that all of its keepers could be among them. */
static void fetch_kept_reports(struct task *task, struct ledger *l, uint32_t self)
{
    const uint64_t patience_ns = UINT64_C(3000000000), pause_ns = 50000000;
    mono_ns deadline = env_mono_ns(task->env) + patience_ns;
    struct exchange x;
    struct err canceled;
    do {
        x = (struct exchange){.ledger = l, .wanted_kinds = REPORT_ALL_KINDS};
        for (uint32_t id = 0; (id = node_set_next(store_nodes(l->node->store), id));)
            if (id != self && store_node_alive(l->node->store, id))
                node_set_add(&x.unwanted, id);
        ask_members(task, &x);
    } while (node_set_count(x.missing) >= KEEPER_COUNT && env_mono_ns(task->env) < deadline &&
             !task_sleep(task, pause_ns, &canceled));
}

void ledger_open(struct task *task, struct sql_node *node)
{
    struct ledger *l = node->ledger;
    uint32_t self = store_node_id(node->store);
    struct buf bytes = {0};
    struct record_set saved;
    sealed_file_load(task, &l->file, &bytes);
    if (bytes.len)
        take_reports(l, buf_reader_of(bytes.data, bytes.len));
    buf_done(&bytes);
    record_set_init(&saved, NULL);
    decode_records(task, &l->table.reports[self][RECORD_STATEMENT].records, 0, &saved);
    recent_reports_open(task, &l->recent, node, &l->table);
    l->is_unsaved = false;
    fetch_kept_reports(task, l, self);
    l->self = self;
    restore_counters(task, l, &saved);
    record_set_done(&saved);
    trim_statements(l);
}

void ledger_hand_over(struct task *task, struct sql_node *node)
{
    struct ledger *l = node->ledger;
    if (!l || !l->self)
        return;
    struct exchange x = {.ledger = l, .given_kinds = REPORT_ALL_KINDS};
    struct node_set members = store_nodes(node->store);
    renew_own_reports(task, l, REPORT_ALL_KINDS);
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        if (id == l->self || !node_set_has(members, id) || !store_node_alive(node->store, id))
            node_set_add(&x.given, id);
    ask_members(task, &x);
}

int ledger_save(struct task *task, struct sql_node *node, struct err *err)
{
    struct ledger *l = node->ledger;
    struct buf bytes = {0};
    mutex_lock_always(task, &l->saving);
    l->is_unsaved = false;
    renew_own_reports(task, l, REPORT_ALL_KINDS | GATHER_PLANS);
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        report_table_put(&l->table, id, REPORT_ALL_KINDS, &bytes);
    uint64_t request_count = l->recent.request_count;
    int rc = sealed_file_save(task, &l->file, &bytes, err);
    if (!rc)
        recent_reports_remove(task, &l->recent, request_count);
    l->is_unsaved |= rc != 0;
    mutex_unlock(task, &l->saving);
    buf_done(&bytes);
    return rc;
}

void ledger_close(struct task *task, struct sql_node *node)
{
    struct err logged;
    recent_reports_close(task, &node->ledger->recent);
    if (!store_log_stalled_ms(node->store))
        (void)!ledger_save(task, node, &logged);
}

void ledger_tick(struct task *task, struct sql_node *node, bool has_counted)
{
    struct ledger *l = node->ledger;
    struct err logged;
    l->is_unsaved |= has_counted;
    if (l->is_unsaved && sealed_file_is_due(&l->file, 0))
        (void)!ledger_save(task, node, &logged);
}
