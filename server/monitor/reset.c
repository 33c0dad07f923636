/* reset.c: sends and applies requests to reset counters.
 *
 *     request   0 version (u8)   1 enum reset_scope (u8)   2 filter (a key of record_codec.h)
 */
#include "server/monitor/reset.h"

#include "server/monitor/counters.h"
#include "server/monitor/gather.h"
#include "server/monitor/ledger.h"
#include "server/monitor/record_codec.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

enum { METHOD_RESET = 216 };

struct reset {
    struct sql_node *node;
    enum reset_scope scope;
    struct record_key filter;
    struct node_set missing;
};

static bool is_selected(const struct stat_record *record, const struct record_key *filter)
{
    return (!filter->db_oid || record->key.db_oid == filter->db_oid) &&
           (!filter->role_oid || record->key.role_oid == filter->role_oid) &&
           (!filter->id || record->key.id == filter->id);
}

static void reset_minmax(struct record_set *statements, const struct reset *reset)
{
    double now_us = (double)env_wall_us(reset->node->env);
    list_each_safe(struct stat_record, record, &statements->records, link)
    {
        if (record->key.kind != RECORD_STATEMENT || !is_selected(record, &reset->filter))
            continue;
        record->values[STATEMENT_MIN_MS] = record->values[STATEMENT_MAX_MS] = 0;
        record->values[STATEMENT_MINMAX_RESET_US] = now_us;
    }
}

static void remove_matching(struct record_set *set, const struct record_key *filter)
{
    list_each_safe(struct stat_record, record, &set->records, link)
    {
        if (is_selected(record, filter))
            record_remove(set, record);
    }
}

/* Returns whether the reset covers a value of RECORD_NODE, and sets *is_time if that value is the
 * time of the reset. */
static bool covers_node_value(const struct reset *reset, uint32_t value, bool *is_time)
{
    static const struct {
        uint32_t first, time;
    } ranges[RESET_SCOPE_COUNT] = {
        [RESET_STATEMENTS] = {NODE_EVICTIONS, NODE_STATEMENTS_RESET_US},
        [RESET_WAL] = {NODE_WAL_RECORDS, NODE_WAL_RESET_US},
        [RESET_BGWRITER] = {NODE_BLOCKS_LOADED, NODE_BGWRITER_RESET_US},
        [RESET_ARCHIVER] = {NODE_ARCHIVER_RESET_US, NODE_ARCHIVER_RESET_US},
        [RESET_IO] = {NODE_IO_READS, NODE_IO_RESET_US},
        [RESET_CHECKPOINTER] = {NODE_CHECKPOINTER_RESET_US, NODE_CHECKPOINTER_RESET_US},
    };
    const struct record_key *filter = &reset->filter;
    uint32_t time = ranges[reset->scope].time;
    *is_time = value == time;
    if (reset->scope == RESET_STATEMENTS && (filter->db_oid || filter->role_oid || filter->id))
        return false;
    return time && value >= ranges[reset->scope].first && value <= time;
}

static void reset_node_values(struct task *task, const struct reset *reset)
{
    double now[NODE_VALUE_COUNT] = {0};
    bool is_time;
    counters_read_node(task->core, now);
    for (uint32_t i = 0; i < NODE_VALUE_COUNT; i++)
        if (covers_node_value(reset, i, &is_time))
            sql_core_of(task->core)->counters->at_reset[i] =
                is_time ? (double)env_wall_us(task->env) : now[i];
}

static void reset_relation(struct record_set *relations, const struct reset *reset)
{
    struct stat_record *record = record_find(relations, reset->filter);
    if (!record)
        return;
    if (reset->scope == RESET_SINCE_ANALYZE)
        record->values[RELATION_CHANGED_SINCE_ANALYZE] = 0;
    else if (reset->scope == RESET_SINCE_VACUUM)
        record->values[RELATION_INSERTED_SINCE_VACUUM] = 0;
    else
        record_remove(relations, record);
}

static void reset_core(struct task *task, void *arg)
{
    const struct reset *reset = arg;
    const struct record_key *filter = &reset->filter;
    struct record_key database = {RECORD_DATABASE, .db_oid = filter->db_oid};
    struct counters *counters = sql_core_of(task->core)->counters;
    switch (reset->scope) {
    case RESET_STATEMENTS:
        remove_matching(&counters->statements, filter);
        counters_measure_examples(counters);
        reset_node_values(task, reset);
        break;
    case RESET_MINMAX:
        reset_minmax(&counters->statements, reset);
        break;
    case RESET_DATABASE:
        remove_matching(&counters->relations, &database);
        counters->last_database = NULL;
        remove_matching(&counters->databases, &database);
        record_get(&counters->databases, database)->values[DATABASE_RESET_US] =
            (double)env_wall_us(task->env);
        break;
    case RESET_WAL:
    case RESET_BGWRITER:
    case RESET_ARCHIVER:
    case RESET_IO:
    case RESET_CHECKPOINTER:
        reset_node_values(task, reset);
        break;
    default:
        reset_relation(&counters->relations, reset);
    }
}

/* Resets the last known counts of a node, which would otherwise return when the node is absent. */
static void reset_report(struct record_set *report, void *arg)
{
    const struct reset *reset = arg;
    struct stat_record *node = record_find(report, (struct record_key){RECORD_NODE});
    bool is_time;
    if (node) {
        for (uint32_t i = 0; i < NODE_VALUE_COUNT; i++)
            if (covers_node_value(reset, i, &is_time))
                node->values[i] = is_time ? (double)env_wall_us(reset->node->env) : 0;
    } else if (reset->scope == RESET_MINMAX) {
        reset_minmax(report, reset);
    } else if (reset->scope == RESET_RELATION) {
        reset_relation(report, reset);
    } else if (reset->scope == RESET_DATABASE) {
        remove_matching(report, &(struct record_key){.db_oid = reset->filter.db_oid});
    } else {
        remove_matching(report, &reset->filter);
    }
}

static void reset_this_node(struct task *task, struct reset *reset)
{
    static const uint32_t kinds[RESET_SCOPE_COUNT] = {
        [RESET_STATEMENTS] = GATHER(RECORD_STATEMENT) | GATHER(RECORD_NODE),
        [RESET_DATABASE] = GATHER(RECORD_RELATION) | GATHER(RECORD_DATABASE),
        [RESET_RELATION] = GATHER(RECORD_RELATION),
        [RESET_WAL] = GATHER(RECORD_NODE),
        [RESET_BGWRITER] = GATHER(RECORD_NODE),
        [RESET_ARCHIVER] = GATHER(RECORD_NODE),
        [RESET_IO] = GATHER(RECORD_NODE),
        [RESET_CHECKPOINTER] = GATHER(RECORD_NODE),
        [RESET_MINMAX] = GATHER(RECORD_STATEMENT),
    };
    for (uint32_t i = 0; i < reset->node->runtime->core_count; i++)
        core_call(task, reset->node->runtime->cores[i], TASK_TXN, reset_core, reset);
    if (kinds[reset->scope])
        ledger_edit(task, reset->node, kinds[reset->scope], reset_report, reset);
}

static int serve_reset(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                       struct err *err)
{
    struct buf_reader request = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&request);
    struct reset reset = {.node = ctx, .scope = buf_take_u8(&request)};
    reset.filter = record_codec_take_key(&request);
    if (request.bad || version != MONITOR_MESSAGE_VERSION || reset.scope >= RESET_SCOPE_COUNT)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request to reset statistics");
    if (atomic_load(&reset.node->accepting))
        reset_this_node(task, &reset);
    else if (out)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    return 0;
}

void reset_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_RESET, "statistics_reset", serve_reset, node);
}

static struct buf encode_request(const struct reset *reset)
{
    struct buf request = {0};
    buf_put_u8(&request, MONITOR_MESSAGE_VERSION);
    buf_put_u8(&request, (uint8_t)reset->scope);
    record_codec_put_key(&request, &reset->filter);
    return request;
}

/* A node that has just come back can serve clients before this one has heard its heartbeat, so a
 * node that seems dead gets the same patience. */
static bool send_reset(struct task *task, struct sql_node *node, uint32_t id,
                       const struct buf *request)
{
    const uint64_t patience_ns = 1000000000, pause_ns = 100000000;
    mono_ns deadline = env_mono_ns(task->env) + patience_ns;
    struct rpc_reply reply;
    struct err canceled;
    while (!gather_ask(task, node, id, METHOD_RESET, request, &reply))
        if (env_mono_ns(task->env) > deadline || task_sleep(task, pause_ns, &canceled))
            return false;
    rpc_reply_done(&reply);
    return true;
}

static int ask_node(struct task *task, void *arg, uint32_t id, struct err *err)
{
    struct reset *reset = arg;
    struct buf request = encode_request(reset);
    if (id == store_node_id(reset->node->store))
        reset_this_node(task, reset);
    else if (!send_reset(task, reset->node, id, &request))
        node_set_add(&reset->missing, id);
    buf_done(&request);
    return task_check(task, err);
}

int reset_cluster(struct task *task, struct session *s, enum reset_scope scope,
                  struct record_key filter, struct err *err)
{
    struct reset reset = {.node = s->node, .scope = scope, .filter = filter};
    if (node_fan_out(task, "statistics", store_nodes(s->node->store), ask_node, &reset, err))
        return err->code;
    for (uint32_t id = 0; (id = node_set_next(reset.missing, id));)
        session_notice(s, "WARNING", ERR_WARNING,
                       "node %u did not answer, so its statistics may not have been reset", id);
    return 0;
}

void reset_after_maintenance(struct task *task, struct session *s, enum reset_scope scope,
                             uint32_t table_oid, uint64_t elapsed_ns)
{
    if (!s->settings->s.track_counts)
        return;
    struct sql_node *node = s->node;
    struct stat_record *table = counters_get_relation(s, table_oid, 0);
    bool is_vacuum = scope == RESET_SINCE_VACUUM;
    table->values[is_vacuum ? RELATION_VACUUMS : RELATION_ANALYZES]++;
    table->values[is_vacuum ? RELATION_VACUUM_MS : RELATION_ANALYZE_MS] += (double)elapsed_ns / 1e6;
    table->values[is_vacuum ? RELATION_VACUUMED_US : RELATION_ANALYZED_US] =
        (double)env_wall_us(node->env);
    struct reset reset = {.node = node, .scope = scope, .filter = table->key};
    struct buf request = encode_request(&reset);
    struct rpc_call call = {
        .method = METHOD_RESET, .cls = RPC_STATEMENT, .msg = request.data, .msg_len = request.len};
    while ((call.to = node_set_next(store_nodes(node->store), call.to)))
        if (call.to != store_node_id(node->store) && store_node_alive(node->store, call.to))
            (void)!rpc_send(task->core, node->rpc, &call);
    buf_done(&request);
    reset_this_node(task, &reset);
}
