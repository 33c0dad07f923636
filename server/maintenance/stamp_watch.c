/* stamp_watch.c: finds the indexes that this node cannot read, and has them rebuilt.
 *
 * A node asks another whether it has the same libraries with a format version (u8, 1) and the text
 * of its versions. The answer is a u8, which is 1 if they are the same.
 */
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/hashmap.h"
#include "base/mem.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/older_results.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "server/session/session_standby.h"
#include "server/statement/statement.h"
#include "storage/tablet/store.h"
#include "types/func/library_version.h"

#define SECOND UINT64_C(1000000000)

enum {
    METHOD_LIBRARIES = 247,
    REQUEST_VERSION = 1,
    REQUEST_SECONDS_MAX = 5,
    PAUSE_DOUBLINGS_MAX = 12, /* The longest pause is about an hour. */
};

struct attempts {
    uint32_t count;
    mono_ns next_at;
};

struct stamp_watch {
    struct sql_node *node;
    struct task *fiber;
    bool has_ended;
    bool has_work;           /* The last pass has found an index that is not current. */
    uint64_t catalog_number; /* That of the last pass. */
    struct intmap attempts;  /* Its keys stand for a physical index and a kind of work. */
    struct arena arena;      /* It holds the attempts. */
};

struct pass {
    struct task *task;
    struct stamp_watch *watch;
    struct arena arena;
    const char *disputed; /* The last versions that another node did not have. */
    bool has_work;
};

/* ---- agreement ---- */

static int serve(struct task *task, void *unused, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    if (in->msg_len < 2 || in->msg[0] != REQUEST_VERSION)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for library versions");

    struct arena arena;
    arena_init(&arena, NULL);
    const char *versions = arena_strndup(&arena, (const char *)in->msg + 1, in->msg_len - 1);
    buf_put_u8(&out->msg, library_stamp_fit(versions, &arena) == LIBRARY_FIT_CURRENT);
    arena_done(&arena);
    return 0;
}

static bool node_agrees(struct pass *pass, node_id id, const char *versions)
{
    const char *msg = arena_printf(&pass->arena, "%c%s", REQUEST_VERSION, versions);
    struct rpc_call call = {id, METHOD_LIBRARIES, RPC_BULK, msg, strlen(msg)};
    struct rpc_reply reply;
    struct err ignored; /* The next pass asks again. */
    call.timeout_ns = REQUEST_SECONDS_MAX * SECOND;
    if (rpc_call(pass->task, pass->watch->node->rpc, &call, &reply, &ignored))
        return false;

    bool agrees = reply.msg_len == 1 && reply.msg[0];
    rpc_reply_done(&reply);
    return agrees;
}

/* Returns whether all running nodes have these versions, which may be empty, and this node is the
 * first of them. */
static bool may_rebuild_with(struct pass *pass, const char *versions)
{
    struct store *store = pass->watch->node->store;
    node_id self = store_node_id(store);
    if (pass->disputed && strcmp(pass->disputed, versions) == 0)
        return false;

    for (node_id id = 0; (id = node_set_next(store_nodes(store), id));) {
        if (id == self || !store_node_alive(store, id))
            continue;
        if (id < self || (*versions && !node_agrees(pass, id, versions))) {
            pass->disputed = versions;
            return false;
        }
    }
    return true;
}

/* ---- a pass over the indexes ---- */

static struct attempts *find_attempts(struct stamp_watch *watch, const struct cat_index *x,
                                      bool is_rebuild)
{
    uint64_t key = hash_u64(x->storage, is_rebuild);
    struct attempts *attempts = intmap_get(&watch->attempts, key);
    if (!attempts) {
        attempts = arena_new(&watch->arena, struct attempts);
        intmap_put(&watch->attempts, key, attempts);
    }
    return attempts;
}

static void attempt(struct pass *pass, const struct cat_object *table, const struct cat_index *x,
                    bool is_rebuild)
{
    struct task *task = pass->task;
    struct sql_node *node = pass->watch->node;
    struct attempts *attempts = find_attempts(pass->watch, x, is_rebuild);
    if (env_mono_ns(task->env) < attempts->next_at)
        return;

    struct err err = {0};
    int rc = is_rebuild
                 ? index_admission_rebuild(task, node, table->db_oid, x->oid, attempts->count, &err)
                 : index_admission_run(task, node, table->db_oid, x->oid, &err);
    if (rc && !task_is_cancelled(task))
        log_event(node->log, LOG_WARN, "stale_index_failed", LOG_TEXT("index", x->name),
                  LOG_ERR(&err));

    attempts->count += rc != 0;
    uint32_t doublings =
        attempts->count < PAUSE_DOUBLINGS_MAX ? attempts->count : PAUSE_DOUBLINGS_MAX;
    attempts->next_at = env_mono_ns(task->env) + (SECOND << doublings);
}

static void visit_index(struct pass *pass, const struct cat_object *table,
                        const struct cat_index *x)
{
    /* An index whose build has failed stays invalid. Only a stale stamp can have hidden one. */
    bool guards = index_guards_constraint(x);
    if (x->retired || (!x->valid && (guards || !x->keys->libraries)))
        return;
    enum library_fit fit = index_library_fit(x, &pass->arena);
    if (fit == LIBRARY_FIT_CURRENT)
        return;

    const char *own = "";
    struct err ignored; /* Writers and the node's status report it. */
    pass->has_work = true;
    if (x->keys->libraries && library_stamp_own(x->keys->libraries, &pass->arena, &own, &ignored))
        return;

    /* The comparison may take longer than the statement of any writer is allowed to. */
    if (guards && fit == LIBRARY_FIT_UNTRIED)
        attempt(pass, table, x, false);

    /* A rebuild is in vain while release 0.15 may add entries with its own results. */
    bool has_older_writers = store_level(pass->watch->node->store) < RESULTS_LEVEL;
    bool may_need_none = x->keys->results == RESULTS_UNEXAMINED && x->valid;
    bool awaits_upgrade = x->keys->results && (has_older_writers || may_need_none);
    if ((!awaits_upgrade || fit == LIBRARY_FIT_REFUSED) && may_rebuild_with(pass, own))
        attempt(pass, table, x, true);
}

static void run_pass(struct task *task, void *arg)
{
    struct stamp_watch *watch = arg;
    struct pass pass = {task, watch};
    struct catalog *catalog = node_catalog_get(watch->node->catalog, &watch->catalog_number);
    const struct cat_object *table;
    arena_init(&pass.arena, NULL);

    for (uint64_t at = 0; (table = catalog_next_by_trait(catalog, TRAIT_LIBRARY, &at));) {
        for (uint32_t i = 0; i < table->relation->n_indexes && !task_is_cancelled(task); i++)
            visit_index(&pass, table, &table->relation->indexes[i]);
        task_tick(task, table->relation->n_indexes);
    }
    if (!pass.has_work) {
        intmap_clear(&watch->attempts);
        arena_reset(&watch->arena);
    }

    arena_done(&pass.arena);
    catalog_unref(catalog);
    watch->has_work = pass.has_work;
    watch->has_ended = true;
}

/* ---- the watch ---- */

struct stamp_watch *stamp_watch_create(struct sql_node *node)
{
    struct stamp_watch *watch = mem_zalloc(1, sizeof *watch);
    watch->node = node;
    intmap_init(&watch->attempts);
    arena_init(&watch->arena, NULL);
    rpc_handle(node->rpc, METHOD_LIBRARIES, "library_versions", serve, NULL);
    return watch;
}

void stamp_watch_tick(struct task *task, struct stamp_watch *watch)
{
    if (!watch || (watch->fiber && !watch->has_ended) || sql_node_is_in_recovery(watch->node))
        return;
    if (watch->fiber)
        task_join(task, watch->fiber);
    watch->fiber = NULL;

    uint64_t number;
    struct catalog *catalog = node_catalog_get(watch->node->catalog, &number);
    bool has_stamps = catalog_next_by_trait(catalog, TRAIT_LIBRARY, &(uint64_t){0}) != NULL;
    catalog_unref(catalog);
    if (!has_stamps || (!watch->has_work && number == watch->catalog_number))
        return;

    watch->has_ended = false;
    watch->fiber =
        task_spawn_joinable(task_core(task), TASK_ANALYTICS, "stamp_watch", run_pass, watch);
}

void stamp_watch_cancel(struct stamp_watch *watch)
{
    if (watch && watch->fiber && !watch->has_ended)
        task_cancel(watch->fiber, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
}

void stamp_watch_destroy(struct task *task, struct stamp_watch *watch)
{
    if (!watch)
        return;
    if (watch->fiber)
        task_join(task, watch->fiber);
    intmap_done(&watch->attempts);
    arena_done(&watch->arena);
    free(watch);
}
