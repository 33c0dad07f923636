/* origin.c: the functions pg_replication_origin_*, and the tables that show origins. */
#include "server/replication/origin.h"

#include <stdio.h>
#include <strings.h>

#include "server/session/activity.h"
#include "server/session/session_standby.h"
#include "server/subscription/subscription_store.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_write_many.h"
#include "types/type/array.h"
#include "types/type/record.h"

enum { PG_REPLICATION_ORIGIN = 6000, PG_REPLICATION_ORIGIN_STATUS = 12332 };

/* ---- definitions ---- */

struct origin_list {
    const struct origin *items;
    size_t count;
};

static struct job_txn own_txn(struct session *s)
{
    return (struct job_txn){task_running(), s->node, session_kv(s)};
}

static int list_origins(struct session *s, struct arena *arena, struct origin_list *out,
                        struct err *err)
{
    struct job_txn t = own_txn(s);
    const struct cat_object *obj;
    struct buf all = {0};
    bool has_table = false;
    int rc = job_store_exists(t.task, s->node, &has_table, err);
    if (!rc && has_table)
        rc = origin_store_list(&t, &all, err);
    for (uint64_t at = 0; (obj = catalog_next_of(s->view.catalog, CLASS_SUBSCRIPTION, &at));) {
        struct origin origin = {.number = obj->oid, .id = obj->oid};
        snprintf(origin.name, sizeof origin.name, "pg_%u", obj->oid);
        buf_put(&all, &origin, sizeof origin);
    }
    *out = (struct origin_list){arena_memdup(arena, buf_text(&all), all.len),
                                all.len / sizeof *out->items};
    buf_done(&all);
    return rc;
}

static const struct origin *find_named(struct origin_list list, const char *name)
{
    for (size_t i = 0; i < list.count; i++)
        if (strcmp(list.items[i].name, name) == 0)
            return &list.items[i];
    return NULL;
}

static int lock_definitions(struct session *s, struct err *err)
{
    struct job_txn t = own_txn(s);
    if (s->txn.read_only)
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot create or drop a replication origin in a read-only transaction");
    if (job_store_prepare(t.task, s->node, err))
        return err->code;
    return origin_store_lock(&t, err);
}

static int check_name(const struct session *s, const char *name, struct err *err)
{
    bool is_18 = s->view.pg_version >= PG_18;
    if (strlen(name) > ORIGIN_NAME_BYTES_MAX) {
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "replication origin name is too long");
        return err_detail(err, "Replication origin names must be no longer than %d bytes.",
                          ORIGIN_NAME_BYTES_MAX);
    }
    if (strncmp(name, "pg_", strlen("pg_")) != 0 &&
        !(is_18 && (strcasecmp(name, "any") == 0 || strcasecmp(name, "none") == 0)))
        return 0;
    err_set(err, ERR_RESERVED_NAME, "replication origin name \"%s\" is reserved", name);
    return err_detail(err, "Origin names %sstarting with \"pg_\" are reserved.",
                      is_18 ? "\"any\", \"none\", and names " : "");
}

static int create_origin(struct host_answer *a, struct origin_list list, const char *name,
                         struct err *err)
{
    struct job_txn t = own_txn(a->host->session);
    struct origin origin = {.number = 1};
    if (check_name(a->host->session, name, err))
        return err->code;
    if (find_named(list, name)) {
        err_set(err, ERR_UNIQUE_VIOLATION,
                "duplicate key value violates unique constraint "
                "\"pg_replication_origin_roname_index\"");
        return err_detail(err, "Key (roname)=(%s) already exists.", name);
    }
    while (origin.number <= list.count && list.items[origin.number - 1].number == origin.number)
        origin.number++;
    if (origin.number > ORIGIN_NUMBER_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "could not find free replication origin ID");
    snprintf(origin.name, sizeof origin.name, "%s", name);
    env_random(t.node->env, &origin.id, sizeof origin.id);
    origin.id |= 1;
    answer_int(a, origin.number);
    return origin_store_put(&t, ORIGIN_DEFINITION, &origin, err);
}

/* ---- states ---- */

static bool is_subscription(const struct origin *origin)
{
    return origin->number > ORIGIN_NUMBER_MAX;
}

static bool is_owned_by(const struct origin *state, const struct session *s)
{
    return state->owner_pid == s->pid && state->owner_us == s->connected_us;
}

struct request {
    struct session *s;
    const struct origin *definition;
    enum host_func func;
    bool has_state;
    uint64_t lsn;
};

static int read_position(struct job_txn *t, void *arg, struct err *err)
{
    struct request *r = arg;
    struct subscription_progress progress = {0};
    struct origin state = *r->definition;
    int rc = is_subscription(&state)
                 ? subscription_store_get(t, state.number, SUBSCRIPTION_PROGRESS, KV_LOCK_NONE,
                                          &progress, err)
                 : origin_store_get_state(t, state.number, KV_LOCK_NONE, &state, err);
    r->has_state = state.id == r->definition->id;
    r->lsn = r->has_state && state.lsn ? state.lsn : progress.lsn;
    return rc;
}

static int run(job_store_fn *fn, struct request *r, struct err *err)
{
    return job_store_run(task_running(), r->s->node, fn, r, err);
}

static int check_unused(struct job_txn *t, const struct request *r, const struct origin *state,
                        struct err *err)
{
    struct session_info *sessions = NULL;
    struct arena arena;
    uint32_t count = 0;
    /* The session may meet its own earlier attempt. */
    if (!state->owner_pid || (is_owned_by(state, r->s) && r->s->replication.origin.id != state->id))
        return 0;
    arena_init(&arena, &r->s->account);
    int rc = activity_list(t->task, t->node, true, &arena, &sessions, &count, err);
    for (uint32_t i = 0; !rc && i < count; i++)
        if (sessions[i].pid == state->owner_pid && sessions[i].connected_us == state->owner_us)
            rc = err_set(err, ERR_OBJECT_IN_USE,
                         r->func == HOST_ORIGIN_DROP
                             ? "could not drop replication origin with ID %u, in use by PID %u"
                             : "replication origin with ID %u is already active for PID %u",
                         state->number, sessions[i].pid);
    arena_done(&arena);
    return rc;
}

/* Sets up, advances or prepares to drop an origin that no session uses. An absent row cannot be
 * locked, so the state with the number 0 is written first. */
static int take_state(struct job_txn *t, void *arg, struct err *err)
{
    const struct request *r = arg;
    struct origin state;
    if (origin_store_put(t, ORIGIN_STATE, &(struct origin){.id = 1}, err) ||
        origin_store_get_state(t, r->definition->number, KV_LOCK_UPDATE, &state, err))
        return err->code;
    if (state.id != r->definition->id)
        state = *r->definition;
    if (check_unused(t, r, &state, err))
        return err->code;
    state.owner_pid = r->func == HOST_ORIGIN_SESSION_SETUP ? r->s->pid : 0;
    state.owner_us = r->s->connected_us;
    state.lsn = r->func == HOST_ORIGIN_ADVANCE ? r->lsn : state.lsn;
    return origin_store_put(t, ORIGIN_STATE, &state, err);
}

static int release_state(struct job_txn *t, void *arg, struct err *err)
{
    const struct request *r = arg;
    struct origin state;
    int rc =
        origin_store_get_state(t, r->s->replication.origin.number, KV_LOCK_UPDATE, &state, err);
    if (rc || !is_owned_by(&state, r->s))
        return rc;
    state.owner_pid = 0;
    return origin_store_put(t, ORIGIN_STATE, &state, err);
}

/* This uses the session's transaction, which may hold the locks of ALTER SUBSCRIPTION. */
static int advance_subscription(const struct request *r, struct err *err)
{
    struct job_txn t = own_txn(r->s);
    struct subscription_control control;
    struct subscription_progress progress;
    uint32_t oid = r->definition->number;
    if (lock_definitions(r->s, err) ||
        subscription_store_get(&t, oid, SUBSCRIPTION_CONTROL, KV_LOCK_UPDATE, &control, err) ||
        subscription_store_get(&t, oid, SUBSCRIPTION_PROGRESS, KV_LOCK_UPDATE, &progress, err))
        return err->code;
    if (control.is_enabled) {
        err_set(err, ERR_OBJECT_IN_USE, "replication origin with ID %u is already active", oid);
        return err_hint(err, "Disable the subscription first.");
    }
    progress.lsn = r->lsn;
    return subscription_store_put(&t, oid, SUBSCRIPTION_PROGRESS, &progress, err);
}

int origin_join_commit(struct task *task, struct session *s, struct origin *state, struct err *err)
{
    struct job_txn t = own_txn(s);
    struct kv_read read;
    if (kv_flush_writes(task, t.kv, err) || kv_stmt_begin(task, t.kv, NULL, 0, NULL, &read, err) ||
        origin_store_get_state(&t, s->replication.origin.number, KV_LOCK_UPDATE, state, err))
        return err->code;
    if (!is_owned_by(state, s)) {
        err_set(err, ERR_OBJECT_IN_USE,
                "replication origin with ID %u no longer belongs to this session",
                s->replication.origin.number);
        return err_detail(err, "This node was out of contact with the other nodes for too long.");
    }
    state->lsn = s->replication.origin.lsn > state->lsn ? s->replication.origin.lsn : state->lsn;
    return origin_store_put(&t, ORIGIN_STATE, state, err);
}

/* ---- functions ---- */

static int answer_position(struct host_answer *a, const struct origin *definition, struct err *err)
{
    struct request r = {a->host->session, definition};
    int rc = run(read_position, &r, err);
    answer_int(a, (int64_t)r.lsn);
    a->out->null = !r.lsn;
    return rc;
}

static int change_origin(struct host_answer *a, enum host_func func, const struct origin *found,
                         struct err *err)
{
    struct session *s = a->host->session;
    struct job_txn t = own_txn(s);
    struct request r = {s, found, func};
    r.lsn = func == HOST_ORIGIN_ADVANCE ? (uint64_t)a->args[1].u.i64 : 0;
    answer_text(a, ""); /* The value of type void. */
    if (sql_node_is_in_recovery(s->node))
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot manipulate replication origins during recovery");
    if (is_subscription(found))
        return func == HOST_ORIGIN_ADVANCE
                   ? advance_subscription(&r, err)
                   : session_unsupported(err, "dropping or setting up a subscription's origin");
    if (func == HOST_ORIGIN_SESSION_SETUP &&
        (s->replication.origin.id || s->kv_client.first_record))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot setup replication origin when one is already setup");
    s->replication.slot_changes++;
    if (run(take_state, &r, err))
        return err->code;
    if (func == HOST_ORIGIN_SESSION_SETUP)
        s->replication.origin = (struct session_origin){.number = found->number, .id = found->id};
    if (func != HOST_ORIGIN_DROP)
        return 0;
    return origin_store_put(&t, ORIGIN_DEFINITION, &(struct origin){found->number}, err);
}

static int call_with_name(struct host_answer *a, enum host_func func, struct err *err)
{
    const char *name = arg_text(a, 0);
    struct origin_list list;
    bool defines = func == HOST_ORIGIN_CREATE || func == HOST_ORIGIN_DROP;
    if ((defines && lock_definitions(a->host->session, err)) ||
        list_origins(a->host->session, a->arena, &list, err))
        return err->code;
    const struct origin *found = find_named(list, name);
    if (func == HOST_ORIGIN_CREATE)
        return create_origin(a, list, name, err);
    if (func == HOST_ORIGIN_OID) {
        answer_int(a, found ? found->number : 0);
        a->out->null = !found;
        return 0;
    }
    if (!found)
        return err_set(err, ERR_UNDEFINED_OBJECT, "replication origin \"%s\" does not exist", name);
    return func == HOST_ORIGIN_PROGRESS ? answer_position(a, found, err)
                                        : change_origin(a, func, found, err);
}

static int call_for_session(struct host_answer *a, enum host_func func, struct err *err)
{
    struct session *s = a->host->session;
    if (func == HOST_ORIGIN_SESSION_IS_SETUP) {
        answer_bool(a, s->replication.origin.id || s->kv_client.first_record);
        return 0;
    }
    if (!s->replication.origin.id && func != HOST_ORIGIN_XACT_RESET)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "no replication origin is configured");
    if (func == HOST_ORIGIN_SESSION_PROGRESS)
        return answer_position(
            a, &(struct origin){s->replication.origin.number, s->replication.origin.id}, err);
    answer_text(a, "");
    s->replication.origin.lsn = func == HOST_ORIGIN_XACT_SETUP ? (uint64_t)a->args[0].u.i64 : 0;
    s->replication.origin.commit_us = func == HOST_ORIGIN_XACT_SETUP ? a->args[1].u.i64 : 0;
    if (func != HOST_ORIGIN_SESSION_RESET)
        return 0;
    s->replication.slot_changes++;
    if (run(release_state, &(struct request){s}, err))
        return err->code;
    s->replication.origin.id = 0;
    return 0;
}

/* A commit does not learn its own LSN, so local_lsn is null. */
static void add_status(struct array_builder *rows, const struct request *r)
{
    static const uint32_t types[] = {TYPE_OID, TYPE_TEXT, TYPE_PG_LSN, TYPE_PG_LSN};
    enum { WIDTH = sizeof types / sizeof *types };
    const char *name = r->definition->name;
    const struct datum values[WIDTH] = {datum_i64(r->definition->number),
                                        datum_bytes(name, (uint32_t)strlen(name)),
                                        datum_i64((int64_t)r->lsn), datum_null(PHYS_INT64)};
    record_add_to_array(rows, types, NULL, values, WIDTH);
}

static int answer_status(struct host_answer *a, struct err *err)
{
    struct origin_list list;
    struct array_builder rows;
    int rc = list_origins(a->host->session, a->arena, &list, err);
    array_begin(&rows, TYPE_RECORD);
    for (size_t i = 0; !rc && i < list.count; i++) {
        struct request r = {a->host->session, &list.items[i]};
        rc = run(read_position, &r, err);
        if (r.has_state)
            add_status(&rows, &r);
    }
    *a->out = array_end(&rows, a->arena);
    return rc;
}

int origin_call(struct host_answer *a, enum host_func func, struct err *err)
{
    if (func == HOST_ORIGIN_STATUS)
        return answer_status(a, err);
    return func >= HOST_ORIGIN_SESSION_RESET && func <= HOST_ORIGIN_XACT_RESET
               ? call_for_session(a, func, err)
               : call_with_name(a, func, err);
}

int origin_add_rows(struct session *s, uint32_t table_oid, struct system_rows *rows,
                    struct err *err)
{
    bool is_status = table_oid == PG_REPLICATION_ORIGIN_STATUS;
    struct origin_list list;
    struct arena arena;
    if (!is_status && table_oid != PG_REPLICATION_ORIGIN)
        return 0;
    arena_init(&arena, &s->account);
    int rc = list_origins(s, &arena, &list, err);
    for (size_t i = 0; !rc && i < list.count; i++) {
        struct request r = {s, &list.items[i]};
        if (is_status && ((rc = run(read_position, &r, err)) || !r.has_state))
            continue;
        system_row_begin(rows);
        system_row_int(rows, is_status ? "local_id" : "roident", r.definition->number);
        system_row_text(rows, is_status ? "external_id" : "roname", r.definition->name);
        if (is_status)
            system_row_int(rows, "remote_lsn", (int64_t)r.lsn);
    }
    arena_done(&arena);
    return rc;
}
