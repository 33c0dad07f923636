/* slot_owner.c: acquires, saves, releases and drops replication slots. */
#include "server/replication/slot_owner.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "planner/catalog/role.h"
#include "server/catalog/node_catalog.h"
#include "server/session/activity.h"
#include "server/session/audit.h"
#include "server/session/session_standby.h"
#include "storage/tablet/group_recovery.h"
#include "storage/tablet/store.h"

/* A client that reconnects at once can be ahead of its old session's release. */
enum { OWNER_POLL_MS = 50, OWNER_POLLS = 10 };
enum { CLEANUP_MS = 10000, SHUTDOWN_CLEANUP_MS = 500 };

bool slot_is_permitted(const struct session *s)
{
    const struct cat_object *role = catalog_view_object(&s->view, s->role_oid);
    return role_is_superuser(&s->view, s->role_oid) || (role && role->role->replication);
}

void slot_audit(struct session *s, uint8_t class, const char *command, const char *name,
                const struct err *failure)
{
    audit_statement(s, &(struct audit_statement){.class = class,
                                                 .command = command,
                                                 .text = command,
                                                 .len = strlen(command),
                                                 .object_name = name,
                                                 .failure = failure});
}

int slot_current_position(struct task *task, struct sql_node *node, uint64_t db_oid,
                          struct kv_journal_position *out, struct err *err)
{
    /* A snapshot includes what was committed through nodes whose clocks are ahead. */
    struct kv_txn_options options = {.isolation = KV_REPEATABLE_READ, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(node->kv, &options);
    struct kv_read read;
    int rc = kv_stmt_begin(task, txn, NULL, 0, NULL, &read, err);
    kv_abort(task, txn);
    return rc ? rc
              : kv_journal_position_at(task, node->kv, (uint32_t)db_oid, read.read_ts, out, err);
}

uint64_t slot_history_id_at(const struct sql_node *node, uint64_t generation)
{
    return load_le64(store_cluster_id(node->store)) + generation - 1;
}

uint64_t slot_history_id(const struct sql_node *node)
{
    return slot_history_id_at(node, node_catalog_generation(node->catalog));
}

bool slot_is_lost(const struct sql_node *node, const struct slot *slot)
{
    return (slot->flags & SLOT_LOST) || slot->cluster != slot_history_id(node) ||
           slot->recovery_count < store_recovery_count(node->store);
}

int slot_check_readable(const struct session *s, const struct slot *slot, struct err *err)
{
    if (slot->db_oid != s->db_oid)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "replication slot \"%s\" was not created in this database", slot->name);
    if (!slot_is_lost(s->node, slot))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "can no longer get changes from replication slot \"%s\"", slot->name);
    if (sql_node_is_in_recovery(s->node)) {
        err_detail(err, "This cluster is no longer the primary.");
        return err_hint(err, "Connect to the new primary, to which a switchover carries the slot.");
    }

    err_detail(err, "This slot has been invalidated because it exceeded the maximum reserved size, "
                    "or by a disaster recovery.");
    return err_hint(err, "Drop the slot, create it again, and copy the tables again.");
}

/* ---- owners and databases that are gone ---- */

static bool has_same_owner(const struct slot *a, const struct slot *b)
{
    return a->id == b->id && a->owner_pid == b->owner_pid && a->owner_us == b->owner_us;
}

static bool is_owned_by(const struct slot *slot, const struct session *s)
{
    return slot->owner_pid == s->pid && slot->owner_us == s->connected_us;
}

static int remove_owner(struct slot *slot, const void *seen, struct err *err)
{
    if (!has_same_owner(slot, seen))
        return 0;
    slot->owner_pid = slot->owner_us = 0;
    slot->progress.sender = (struct sender_status){0};
    slot->released_us = env_wall_us(task_running()->env);
    if ((slot->flags & (SLOT_READY | SLOT_TEMPORARY)) != SLOT_READY)
        slot->id = 0;
    return 0;
}

static int remove_slot(struct slot *slot, const void *seen, struct err *err)
{
    if (has_same_owner(slot, seen))
        slot->id = 0;
    return 0;
}

static bool has_database(struct sql_node *node, const struct slot *slot)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    bool is_found = catalog_find(catalog, (uint32_t)slot->db_oid) != NULL;
    catalog_unref(catalog);
    return is_found;
}

struct owner_search {
    const struct slot *slot;
    bool is_found;
};

static void search_core(struct task *task, void *arg)
{
    struct owner_search *search = arg;
    const struct session *s = intmap_get(&sql_core_of(task->core)->by_pid, search->slot->owner_pid);
    search->is_found |= s && is_owned_by(search->slot, s);
}

static bool is_owner_gone(struct task *task, struct sql_node *node, const struct slot *slot)
{
    struct owner_search search = {slot};
    uint32_t owner = activity_pid_node((uint32_t)slot->owner_pid);
    /* Only the leader judges others, because a node that has just started knows too little. */
    if (owner != store_node_id(node->store))
        return store_leads_roster(node->store) && (!node_set_has(store_nodes(node->store), owner) ||
                                                   !store_node_alive(node->store, owner));
    for (uint32_t i = 0; i < node->runtime->core_count && !search.is_found; i++)
        core_call(task, node->runtime->cores[i], TASK_TXN, search_core, &search);
    return !search.is_found;
}

static int remove_leftovers(struct task *task, struct sql_node *node, struct slot *slot,
                            struct err *err)
{
    struct slot seen = *slot;
    /* A node that was cut off may not know the database yet. */
    if (!has_database(node, slot) && node_catalog_load(task, node, err))
        return err->code;
    if (!has_database(node, slot))
        return slot_store_update(task, node, seen.name, remove_slot, &seen, slot, err);
    if (slot->owner_pid && is_owner_gone(task, node, slot))
        return slot_store_update(task, node, seen.name, remove_owner, &seen, slot, err);
    return 0;
}

int slot_list_live(struct task *task, struct sql_node *node, struct slot_list *out, struct err *err)
{
    size_t kept = 0;
    int rc = slot_store_list(task, node, out, err);
    for (size_t i = 0; !rc && i < out->count; i++) {
        rc = remove_leftovers(task, node, &out->items[i], err);
        if (out->items[i].id)
            out->items[kept++] = out->items[i];
    }
    out->count = kept;
    return rc;
}

int slot_find(struct task *task, struct sql_node *node, const char *name, struct slot *out,
              struct err *err)
{
    if (slot_store_update(task, node, name, NULL, NULL, out, err) ||
        (out->id && remove_leftovers(task, node, out, err)))
        return err->code;
    return out->id
               ? 0
               : err_set(err, ERR_UNDEFINED_OBJECT, "replication slot \"%s\" does not exist", name);
}

/* ---- owning ---- */

static int await_free(struct task *task, struct session *s, const char *name, bool waits,
                      struct slot *out, struct err *err)
{
    for (uint64_t polls = 0; !slot_find(task, s->node, name, out, err); polls++) {
        bool is_forced = !polls && OPTIMIZATION(slot_owner_retry);
        if (!is_forced && (!out->owner_pid || is_owned_by(out, s)))
            return 0;
        if (!waits && polls == OWNER_POLLS)
            return err_set(err, ERR_OBJECT_IN_USE, "replication slot \"%s\" is active for PID %u",
                           name, (uint32_t)out->owner_pid);
        if (task_sleep(task, OWNER_POLL_MS * SLOT_MS, err))
            break;
    }
    return err->code;
}

static int claim(struct slot *slot, const void *arg, struct err *err)
{
    const struct session *s = arg;
    if (!slot->owner_pid) {
        slot->owner_pid = s->pid;
        slot->owner_us = s->connected_us;
    }
    if (is_owned_by(slot, s) && !(slot->flags & SLOT_READY))
        slot->id = 0; /* Its creation has failed, and so has the cleanup. */
    return slot_check_readable(s, slot, err);
}

int slot_acquire(struct task *task, struct session *s, const char *name, struct slot *out,
                 struct err *err)
{
    s->replication.slot_changes++;
    do {
        if (await_free(task, s, name, false, out, err) ||
            slot_store_update(task, s->node, name, claim, s, out, err))
            return err->code;
    } while (!out->id || !is_owned_by(out, s));
    return 0;
}

int slot_drop(struct task *task, struct session *s, const char *name, bool waits, struct err *err)
{
    struct slot seen, left;
    s->replication.slot_changes++;
    do {
        if (await_free(task, s, name, waits, &seen, err) ||
            slot_store_update(task, s->node, name, remove_slot, &seen, &left, err))
            return err->code;
    } while (left.id == seen.id);
    return 0;
}

static int store_progress(struct slot *slot, const void *arg, struct err *err)
{
    const struct slot *owned = arg;
    if (has_same_owner(slot, owned)) {
        slot->progress = owned->progress;
        slot->flags |= owned->flags & SLOT_READY;
    }
    return 0;
}

static int fail_taken(const struct slot *slot, struct err *err)
{
    err_set(err, ERR_OBJECT_IN_USE, "replication slot \"%s\" no longer belongs to this session",
            slot->name);
    return err_detail(err, "This node was out of contact with the other nodes for too long.");
}

int slot_save(struct task *task, struct session *s, const struct slot *slot, bool writes,
              struct err *err)
{
    struct slot stored;
    if (slot_store_update(task, s->node, slot->name, writes ? store_progress : NULL, slot, &stored,
                          err))
        return err->code;
    return has_same_owner(&stored, slot) ? slot_check_readable(s, &stored, err)
                                         : fail_taken(slot, err);
}

/* ---- releasing ---- */

struct cleanup {
    struct session *s;
    const struct slot *slot;
    int rc;
    struct err err;
};

/* Uses a new fiber, because the session's own may be canceled. */
static void run_cleanup(struct task *task, task_fn *fn, struct cleanup *cleanup)
{
    uint64_t ms = cleanup->s->node->stopping ? SHUTDOWN_CLEANUP_MS : CLEANUP_MS;
    struct task *child = task_spawn_joinable(task->core, TASK_TXN, "slot_release", fn, cleanup);
    task_deadline_set(child, env_mono_ns(task->env) + ms * SLOT_MS, ERR_QUERY_CANCELED,
                      "could not release the replication slot in time");
    task_join(task, child);
}

static int store_and_release(struct slot *slot, const void *arg, struct err *err)
{
    struct slot owned = *(const struct slot *)arg;
    owned.progress.sender = (struct sender_status){0};
    if (!(owned.flags & SLOT_READY))
        return remove_slot(slot, &owned, err);
    int rc = store_progress(slot, &owned, err);
    return rc || (owned.flags & SLOT_TEMPORARY) ? rc : remove_owner(slot, &owned, err);
}

static void release_one(struct task *task, void *arg)
{
    struct cleanup *c = arg;
    struct slot stored;
    c->rc = slot_store_update(task, c->s->node, c->slot->name, store_and_release, c->slot, &stored,
                              &c->err);
    if (!c->rc && (stored.id != c->slot->id ||
                   stored.progress.confirmed_lsn < c->slot->progress.confirmed_lsn))
        c->rc = fail_taken(c->slot, &c->err);
}

int slot_give_up(struct task *task, struct session *s, const struct slot *slot, int rc,
                 struct err *err)
{
    struct cleanup cleanup = {s, slot};
    run_cleanup(task, release_one, &cleanup);
    if (!rc && cleanup.rc)
        *err = cleanup.err;
    return rc ? rc : cleanup.rc;
}

/* If this fails, remove_leftovers does the work later. */
static void release_all(struct task *task, void *arg)
{
    struct cleanup *c = arg;
    struct slot_list list;
    struct slot left;
    c->rc = slot_store_list(task, c->s->node, &list, &c->err);
    for (size_t i = 0; !c->rc && i < list.count; i++)
        if (is_owned_by(&list.items[i], c->s))
            c->rc = slot_store_update(task, c->s->node, list.items[i].name, remove_owner,
                                      &list.items[i], &left, &c->err);
    free(list.items);
}

void slot_give_up_all(struct task *task, struct session *s)
{
    run_cleanup(task, release_all, &(struct cleanup){s});
}
