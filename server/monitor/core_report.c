/* core_report.c: turns the state of one core into records. */
#include "server/monitor/core_report.h"

#include "base/hash.h"
#include "server/monitor/counters.h"
#include "server/monitor/example.h"
#include "server/monitor/record_codec.h"
#include "server/session/advisory.h"
#include "server/session/session_admission.h"
#include "server/session/session_forward.h"
#include "storage/kv_inspect.h"

enum { ROW_LOCKS_MAX = 10000, COUNTING_NS_MAX = 250000000 };

static_assert(KV_LOCK_UPDATE + 1 == ROW_LOCKS_VALUE_COUNT, "each row lock mode needs a value");

static uint64_t name_txn(const struct kv_txn_id *id)
{
    return hash_combine(hash_u64(id->number, id->gateway), id->boot_epoch);
}

static void add_txn(void *set, const struct kv_client *client, const struct kv_txn_id *txn)
{
    const struct session *s = container_of(client, struct session, kv_client);
    double *values = record_get(set, (struct record_key){RECORD_TXN, .id = name_txn(txn)})->values;
    values[OWNER_PID] = s->pid;
    values[OWNER_DATABASE] = s->db_oid;
    values[OWNER_XID] = (uint32_t)s->txn.txid;
    if (s->awaits.oid) {
        values[OWNER_AWAITED_OID] = s->awaits.oid;
        values[OWNER_AWAITED_MODE] = s->awaits.mode;
        values[OWNER_AWAITED_US] = (double)s->awaits.since_us;
    } else if (s->advisory_wish) {
        values[OWNER_AWAITED_MODE] = s->advisory_wish->shared ? KV_SHARE : KV_EXCLUSIVE;
        values[OWNER_AWAITED_US] = (double)s->advisory_wish->since_us;
    }
}

static void add_wait(void *set, const struct kv_lock_wait *wait)
{
    struct record_key key = {RECORD_WAIT, .id = name_txn(&wait->waiter),
                             .sub_id = name_txn(&wait->blocker)};
    double *values = record_get(set, key)->values;
    values[EDGE_STORAGE] = (double)wait->storage;
    values[EDGE_ROW_MODE] = wait->row_mode;
    values[EDGE_SINCE_US] = (double)wait->since_us;
    values[EDGE_BLOCKER_NODE] = wait->blocker.gateway;
    values[EDGE_IS_PREPARED] = wait->is_prepared;
}

static void add_row_lock(void *set, const struct kv_txn_id *txn, storage_id storage, uint8_t mode)
{
    struct record_key key = {RECORD_ROW_LOCKS, .id = name_txn(txn), .sub_id = storage};
    if (mode < ROW_LOCKS_VALUE_COUNT)
        record_get(set, key)->values[mode]++;
}

static void add_tablet(void *set, const struct kv_tablet_size *size)
{
    struct record_key key = {RECORD_TABLET, .id = size->storage,
                             .sub_id = (uint64_t)size->group << 16 | size->shard};
    double *values = record_get(set, key)->values;
    values[TABLET_BYTES] = (double)size->bytes;
    values[TABLET_LIVE_ROWS] = (double)size->live_rows;
    values[TABLET_DEAD_ROWS] = (double)size->dead_rows;
}

static void add_session(struct record_set *set, const struct session *s)
{
    const struct session_progress *progress = &s->monitor.progress;
    if (session_is_proxy(s) && s->activity != SESSION_ACTIVE)
        return;
    struct record_key key = {RECORD_SESSION, .db_oid = s->db_oid, .role_oid = s->session_role_oid,
                             .id = s->pid};
    if (s->monitor.query_number == s->statement_count)
        key.sub_id = s->monitor.query_id;
    double *values = record_get(set, key)->values;
    if (!progress->command)
        return;
    values[JOB_COMMAND] = progress->command;
    values[JOB_PHASE] = progress->phase;
    values[JOB_TABLE] = progress->table_oid;
    values[JOB_INDEX_OID] = progress->index_oid;
    values[JOB_ROWS_DONE] = (double)progress->rows_done;
    values[JOB_ROWS_TOTAL] = (double)progress->rows_total;
    values[JOB_BYTES_DONE] = (double)progress->bytes_done;
    values[JOB_STARTED_US] = (double)s->statement_us;
}

static void add_node(struct record_set *set, struct core *core)
{
    const struct sql_core *sql = sql_core_of(core);
    double *values = record_get(set, (struct record_key){RECORD_NODE})->values;
    counters_read_node(core, values);
    const double *at_reset = sql->counters->at_reset;
    for (int i = 0; i < NODE_VALUE_COUNT; i++)
        if (NODE_RESET_TIMES >> i & 1)
            values[i] = at_reset[i] > 0 ? at_reset[i] : (double)sql->node->boot_us;
        else
            values[i] -= at_reset[i];
}

static double *get_tenant_values(struct record_set *set, const struct tenant *tenant)
{
    struct record_key key = {RECORD_TENANT, .db_oid = tenant_oid(tenant->id, TENANT_DATABASE),
                             .role_oid = tenant_oid(tenant->id, TENANT_ROLE)};
    return record_get(set, key)->values;
}

static void add_tenants(struct record_set *set, struct core *core)
{
    const double ns_per_ms = 1e6;
    const struct intmap *tenants = &core->fair->tenants;
    for (size_t i = 0; i < tenants->entry_count; i++) {
        const struct tenant *tenant = tenants->entries[i].value;
        if (!tenant || !tenant->database)
            continue;
        double *values = get_tenant_values(set, tenant);
        values[TENANT_CPU_MS] = (double)tenant->share.cpu_ns / ns_per_ms;
        values[TENANT_CPU_WAIT_MS] = (double)tenant->cpu_wait_ns / ns_per_ms;
        values[TENANT_MEMORY_WAIT_MS] = (double)tenant->memory_wait_ns / ns_per_ms;
        for (int use = 0; use < TENANT_USE_COUNT; use++)
            values[TENANT_MEMORY_BYTES] += (double)tenant->accounts[use][TENANT_ROLE].used_bytes;
    }
    list_each(struct session, s, &sql_core_of(core)->sessions, link)
    {
        if (!s->share || !s->share->tenant)
            continue;
        double *values = get_tenant_values(set, s->share->tenant);
        values[TENANT_SESSION_COUNT] += !session_is_proxy(s);
        values[TENANT_WAITING_COUNT] += admit_waits_for(&s->ticket) != ADMIT_WAIT_NONE;
    }
}

static void add_current_state(struct task *task, uint32_t parts, struct record_set *set)
{
    const struct sql_core *core = sql_core_of(task->core);
    const struct kv_inspector inspector = {set, add_txn, add_wait, add_row_lock, add_tablet};
    bool has_counts = parts & GATHER_ROW_COUNTS;
    list_each(struct session, s, &core->sessions, link)
    {
        if (parts & GATHER(RECORD_SESSION))
            add_session(set, s);
        if (parts & GATHER_LOCKS)
            kv_inspect_client(&s->kv_client, &inspector);
    }
    if (parts & GATHER(RECORD_DATABASE))
        counters_list_backends(core, set);
    if (parts & GATHER(RECORD_TENANT))
        add_tenants(set, task->core);
    if (parts & GATHER(RECORD_NODE))
        add_node(set, task->core);
    if (parts & GATHER_LOCKS)
        kv_inspect_locks(task, core->node->kv, has_counts ? ROW_LOCKS_MAX : 1, &inspector);
    if (parts & GATHER(RECORD_TABLET))
        kv_inspect_tablets(task, core->node->kv,
                           has_counts ? env_mono_ns(task->env) + COUNTING_NS_MAX : 0, &inspector);
}

static void put_set(const struct record_set *set, uint32_t parts, struct buf *out)
{
    list_each(struct stat_record, record, &set->records, link)
    {
        record_codec_put(out, record, parts & GATHER_TEXTS, parts & GATHER_PLANS);
    }
}

void core_report_put(struct task *task, uint32_t parts, struct buf *out)
{
    const struct counters *counters = sql_core_of(task->core)->counters;
    if (parts & GATHER(RECORD_STATEMENT))
        put_set(&counters->statements, parts, out);
    if (parts & GATHER(RECORD_EXAMPLE))
        example_report(&counters->statements, out);
    if (parts & GATHER(RECORD_RELATION))
        put_set(&counters->relations, parts, out);
    if (parts & GATHER(RECORD_DATABASE))
        put_set(&counters->databases, parts, out);
    struct record_set state;
    record_set_init(&state, NULL);
    add_current_state(task, parts, &state);
    put_set(&state, parts, out);
    record_set_done(&state);
}
