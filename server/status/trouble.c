#include "server/status/trouble.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/runtime/hlc.h"
#include "planner/catalog/relation_part.h"
#include "server/catalog/icu/icu_need.h"
#include "server/catalog/node_catalog.h"
#include "server/security/login.h"
#include "server/status/backup_status.h"
#include "server/status/index_status.h"
#include "server/status/link_status.h"
#include "server/status/region_status.h"
#include "server/status/replication_status.h"
#include "server/status/standby_status.h"
#include "storage/lsm/lsm.h"
#include "storage/placement/placement.h"
#include "storage/tablet/replica_damage.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_stall.h"
#include "storage/wal/wal.h"

#define CLAIM_NS UINT64_C(5000000000) /* who claims a node tries again every second */

enum { DISK_LOW_PERCENT = 90, LAG_ENTRIES = 1000, CERTIFICATE_LOW_DAYS = 28 };

const char *trouble_name(enum trouble_kind kind)
{
    static const char *const names[TROUBLE_KINDS] = {
        "waiting",  "starting", "majority",   "clock",    "disk_full",   "damage", "joining",
        "draining", "claimed",  "disk_stall", "icu", "unreachable", "disk_low", "clock_drift",
        "lag", "link", "certificate", "backup", "write_stall", "replication", "standby",
        "placement", "stale_index", "icu_copy", "insecure"};
    return names[kind];
}

struct troubles {
    struct arena *arena;
    struct trouble *list;
    size_t n, room;
};

static struct trouble *add(struct troubles *t, enum trouble_kind kind)
{
    if (t->n == t->room) {
        struct trouble *more = arena_array(t->arena, struct trouble, t->room * 2 + 4);
        if (t->n)
            memcpy(more, t->list, t->n * sizeof *more);
        t->list = more;
        t->room = t->room * 2 + 4;
    }
    struct trouble *one = &t->list[t->n++];
    *one = (struct trouble){.kind = kind};
    return one;
}

/* False: the node has its certificate, or needs none. */
static bool list_admission(const struct login_node *login, struct troubles *t)
{
    if (!login || tls_has_certificate(credentials_tls(login->credentials)))
        return false;
    const struct admission *a = login->admission;
    for (uint32_t i = 0; i < a->list.count; i++)
        if (a->why[i][0])
            snprintf(add(t, TROUBLE_WAITING)->text, sizeof t->list->text,
                     "waiting for %s to form the cluster: %s", a->list.addresses[i], a->why[i]);
    return t->n > 0;
}

static void list_certificate(const struct login_node *login, struct troubles *t)
{
    int64_t left_s = credentials_time_left(login->credentials);
    if (left_s < CERTIFICATE_LOW_DAYS * CERT_DAY_S)
        snprintf(add(t, TROUBLE_CERTIFICATE)->text, sizeof t->list->text,
                 "the node or CA certificate expires in %lld days; see cairnctl cert ls",
                 (long long)(left_s > 0 ? left_s / CERT_DAY_S : 0));
}

static void list_start(struct task *task, struct sql_node *node, struct troubles *t)
{
    struct placement_missing *missing = NULL;
    size_t n = node->placement ? placement_missing(task, node->placement, t->arena, &missing) : 0;
    for (size_t i = 0; i < n; i++) {
        struct trouble *one = add(t, TROUBLE_WAITING);
        snprintf(one->text, sizeof one->text, "waiting for %s to %s the cluster: %s",
                 missing[i].address, missing[i].joins ? "join" : "form", missing[i].why);
    }
    bool joins =
        node->store && !node_set_has(store_nodes_serving(node->store), store_node_id(node->store));
    if (!n && !joins)
        snprintf(add(t, TROUBLE_STARTING)->text, sizeof t->list->text, "loading its tables");
}

static void describe_majority(struct task *task, struct sql_node *node, struct trouble *one)
{
    struct node_set counted = store_nodes_counted(node->store);
    uint32_t count = node_set_count(counted), alive = 0;
    for (uint32_t id = 0; (id = node_set_next(counted, id));)
        alive += store_node_alive(node->store, id);
    if (alive == count) {
        snprintf(one->text, sizeof one->text,
                 "no majority: all nodes answer, but they have not renewed this node's lease yet");
        return;
    }
    size_t len =
        (size_t)snprintf(one->text, sizeof one->text,
                         "no majority: this node reaches %u of %u nodes%s", alive, count,
                         node_set_has(counted, store_node_id(node->store)) ? ", including itself"
                                                                           : " that hold replicas");
    for (uint32_t id = 0; len + 1 < sizeof one->text && (id = node_set_next(counted, id));) {
        char why[RPC_WHY_MAX];
        if (store_node_alive(node->store, id))
            continue;
        rpc_peer_why(task, node->rpc, id, why);
        len += (size_t)snprintf(one->text + len, sizeof one->text - len, "; node %u: %s", id,
                                why[0] ? why : "it does not answer");
    }
}

static void list_standing(struct task *task, struct sql_node *node, struct troubles *t)
{
    uint32_t self = store_node_id(node->store), held;
    uint32_t moving = store_groups_moving(node->store, &held);
    bool serves = node_set_has(store_nodes_serving(node->store), self);
    mono_ns claimed = rpc_claimed_at(node->rpc);
    if (store_node_drains(node->store, self))
        snprintf(add(t, TROUBLE_DRAINING)->text, sizeof t->list->text,
                 "the node is %s; to cancel, run: cairnctl node recommission %u",
                 node_set_has(store_nodes_leaving(node->store), self) ? "leaving"
                                                                      : "drained until it restarts",
                 self);
    else if (!serves && !moving)
        snprintf(add(t, TROUBLE_JOINING)->text, sizeof t->list->text,
                 "joining the cluster: waiting until the other nodes know this node and have all "
                 "their replicas");
    else if (!serves)
        snprintf(add(t, TROUBLE_JOINING)->text, sizeof t->list->text,
                 "joining the cluster: %u of its %u replicas have been copied", held - moving,
                 held);
    if (claimed && env_mono_ns(node->env) - claimed < CLAIM_NS &&
        node_set_equal(store_nodes(node->store), node_set_of(self)) &&
        !store_roster_version(node->store))
        snprintf(add(t, TROUBLE_CLAIMED)->text, sizeof t->list->text,
                 "this node forms its own cluster, but another cluster has a node at this address; "
                 "to join that cluster, start with an empty directory and with --join set to one "
                 "of its nodes");
    /* Of a node that has fallen silent, the others are not to blame. */
    if (serves && !store_has_quorum(node->store) && !store_log_stalled_ms(node->store))
        describe_majority(task, node, add(t, TROUBLE_MAJORITY));
}

int64_t trouble_clock_offset_us(const struct sql_node *node)
{
    int64_t found[NODE_SET_MAX];
    size_t n = 0;
    for (uint32_t id = 0; (id = node_set_next(store_nodes(node->store), id));) {
        struct hlc_sample sample;
        if (!hlc_offset(store_hlc(node->store), id, &sample))
            continue;
        size_t at = n++;
        for (; at > 0 && found[at - 1] > -sample.offset_us; at--)
            found[at] = found[at - 1];
        found[at] = -sample.offset_us;
    }
    return n ? found[n / 2] : 0;
}

static void list_clock(struct sql_node *node, struct troubles *t)
{
    long long off_ms = trouble_clock_offset_us(node) / 1000;
    long long max_ms = (long long)store_max_clock_offset_us(node->store) / 1000;
    bool is_fenced = hlc_is_fenced(store_hlc(node->store));
    if (is_fenced || 2 * llabs(off_ms) > max_ms)
        snprintf(
            add(t, is_fenced ? TROUBLE_CLOCK : TROUBLE_CLOCK_DRIFT)->text, sizeof t->list->text,
            "the clock of this machine is %lld ms %s the other nodes, more than "
            "%smax_clock_offset_ms (%lld) allows; synchronize it (NTP)%s",
            llabs(off_ms), off_ms < 0 ? "behind" : "ahead of",
            is_fenced ? "80% of what " : "half of what ", max_ms,
            is_fenced ? ", and the node will resume automatically" : "");
}

static void list_disk(struct task *task, struct sql_node *node, struct troubles *t)
{
    uint64_t stalled_ms = store_log_stalled_ms(node->store), free_bytes, total_bytes;
    struct err err;
    if (stalled_ms)
        snprintf(add(t, TROUBLE_DISK_STALL)->text, sizeof t->list->text,
                 "the disk of %s has not completed a WAL write for %llu s", node->store_path,
                 (unsigned long long)stalled_ms / 1000);
    else if (store_is_disk_full(node->store))
        snprintf(add(t, TROUBLE_DISK_FULL)->text, sizeof t->list->text,
                 "the disk of %s is full: nothing can be written until space is freed",
                 node->store_path);
    else if (!store_stall_blocks_disk(node->store) &&
             !fs_free_space(task, node->store_path, &free_bytes, &total_bytes, &err) &&
             free_bytes < total_bytes / 100 * (100 - DISK_LOW_PERCENT))
        snprintf(add(t, TROUBLE_DISK_LOW)->text, sizeof t->list->text,
                 "the disk of %s is %llu %% full, with %llu MB left", node->store_path,
                 (unsigned long long)(100 - free_bytes * 100 / total_bytes),
                 (unsigned long long)free_bytes >> 20);
}

/* Whose rows a storage holds. */
static const char *table_of(const struct catalog *catalog, uint64_t storage)
{
    const struct cat_object *table = catalog ? catalog_find_by_storage(catalog, storage) : NULL;
    return table ? table->name : "a system table";
}

static void list_damage(struct task *task, struct sql_node *node, struct troubles *t)
{
    struct wal_stats log;
    struct lsm_node_stats tablets;
    struct store_group_status *groups;
    struct err err;
    size_t n;
    store_stats_get(node->store, &log, &tablets);
    if (!tablets.corrupt_blocks || store_status(task, node->store, t->arena, &groups, &n, &err))
        return;
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    for (size_t i = 0; i < n; i++) {
        for (uint32_t k = 0; k < groups[i].n_tablets; k++) {
            const struct store_tablet_status *tablet = &groups[i].tablets[k];
            if (!tablet->damage)
                continue;
            snprintf(add(t, TROUBLE_DAMAGE)->text, sizeof t->list->text,
                     "rows of \"%.63s\" cannot be read on this node because %s is corrupt%s",
                     table_of(catalog, tablet->storage), tablet->damage,
                     groups[i].n_replicas > 1 ? "; they are being copied from another node" : "");
        }
    }
    catalog_unref(catalog);
}

static void list_replicas(struct task *task, struct sql_node *node, struct troubles *t)
{
    struct store_group_status *groups;
    struct err err;
    size_t n;
    if (store_status_brief(task, node->store, t->arena, &groups, &n, &err))
        return;
    for (const struct store_group_status *g = groups; g < groups + n; g++) {
        if (replica_is_damaged(node->store, g))
            snprintf(
                add(t, TROUBLE_DAMAGE)->text, sizeof t->list->text,
                "this node's replica of group %u is corrupt and cannot vote until it is rebuilt",
                g->group_id);
        else if (g->behind >= LAG_ENTRIES)
            snprintf(add(t, TROUBLE_LAG)->text, sizeof t->list->text,
                     "this node's replica of group %u is %llu entries behind", g->group_id,
                     (unsigned long long)g->behind);
    }
    list_damage(task, node, t);
}

static void list_icu(struct task *task, struct sql_node *node, struct troubles *t)
{
    char text[sizeof t->list->text];
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    if (icu_need_describe_unmet(task, catalog, text, sizeof text))
        snprintf(add(t, TROUBLE_ICU)->text, sizeof text, "%s", text);
    if (atomic_load(&node->is_store_noexec) && icu_need_list(task, catalog))
        snprintf(add(t, TROUBLE_ICU_COPY)->text, sizeof text,
                 "%s is mounted with noexec, so this node cannot load its copy of the ICU library "
                 "after an update of ICU; remove that mount option before such an update",
                 node->store_path);
    catalog_unref(catalog);
}

static void list_links(struct sql_node *node, struct troubles *t)
{
    char text[sizeof t->list->text];
    for (uint32_t peer = 0; (peer = node_set_next(store_nodes(node->store), peer));) {
        if (!link_status_describe(node, peer, text, sizeof text))
            continue;
        bool is_fatal = link_status_hides_leader(node, peer);
        snprintf(add(t, is_fatal ? TROUBLE_UNREACHABLE : TROUBLE_LINK)->text, sizeof text, "%s",
                 text);
    }
}

static void list_backups(struct sql_node *node, struct troubles *t)
{
    char text[sizeof t->list->text];
    if (backup_status_has_problem(node, text, sizeof text))
        snprintf(add(t, TROUBLE_BACKUP)->text, sizeof text, "%s", text);
}

static void list_replication(struct sql_node *node, struct troubles *t)
{
    char text[sizeof t->list->text];
    for (size_t at = 0; replication_status_next_problem(node, &at, text, sizeof text);)
        snprintf(add(t, TROUBLE_REPLICATION)->text, sizeof text, "%s", text);
    if (standby_status_has_problem(node, text, sizeof text))
        snprintf(add(t, TROUBLE_STANDBY)->text, sizeof text, "%s", text);
}

static void add_placement(void *troubles, const char *text)
{
    struct trouble *one = add(troubles, TROUBLE_PLACEMENT);
    snprintf(one->text, sizeof one->text, "%s", text);
}

static void add_stale_index(void *troubles, const char *text)
{
    struct trouble *one = add(troubles, TROUBLE_STALE_INDEX);
    snprintf(one->text, sizeof one->text, "%s", text);
}

size_t trouble_list(struct task *task, struct sql_node *node, struct arena *arena,
                    struct trouble **out)
{
    struct troubles t = {.arena = arena};
    if (!atomic_load(&node->accepting) && !list_admission(node->login, &t))
        list_start(task, node, &t);
    if (atomic_load(&node->is_initializing))
        snprintf(add(&t, TROUBLE_STARTING)->text, sizeof t.list->text,
                 "node 1 has not finished the new cluster's --init-command yet");
    if (atomic_load(&node->is_about_to_stop))
        snprintf(add(&t, TROUBLE_DRAINING)->text, sizeof t.list->text,
                 "the node will stop when its --shutdown-delay has passed");
    if (node->store) {
        list_standing(task, node, &t);
        list_clock(node, &t);
        if (node->login)
            list_certificate(node->login, &t);
        if (node->is_half_secured)
            snprintf(add(&t, TROUBLE_INSECURE)->text, sizeof t.list->text,
                     "this node still admits every client; once all nodes have the certificate "
                     "authority, restart it without --insecure");
        list_disk(task, node, &t);
        if (store_stall_is_lasting(node->store))
            snprintf(add(&t, TROUBLE_WRITE_STALL)->text, sizeof t.list->text,
                     "writes are slowed down because flushes or compactions are behind");
        if (atomic_load(&node->accepting)) {
            list_links(node, &t);
            list_icu(task, node, &t);
            list_replicas(task, node, &t);
            list_backups(node, &t);
            list_replication(node, &t);
            region_status_list_problems(task, node, add_placement, &t);
            index_status_list_problems(task, node, add_stale_index, &t);
        }
    }
    *out = t.list;
    return t.n;
}

void trouble_watch(struct task *task, struct sql_node *node, bool seen[TROUBLE_KINDS])
{
    struct arena arena;
    struct trouble *list;
    bool here[TROUBLE_KINDS] = {false}, serves_all = true;
    arena_init(&arena, NULL);
    size_t n = trouble_list(task, node, &arena, &list);
    for (size_t i = 0; i < n; i++) {
        here[list[i].kind] = true;
        int level = trouble_is_warning(list[i].kind) ? LOG_WARN : LOG_ERROR;
        if (!seen[list[i].kind])
            log_event(node->log, list[i].kind == TROUBLE_DRAINING ? LOG_INFO : level, "trouble",
                      LOG_TEXT("kind", trouble_name(list[i].kind)),
                      LOG_TEXT("reason", list[i].text));
    }
    for (int kind = 0; kind < TROUBLE_KINDS; kind++) {
        if (seen[kind] && !here[kind])
            log_event(node->log, LOG_WARN, "trouble_ended", LOG_TEXT("kind", trouble_name(kind)));
        seen[kind] = here[kind];
        serves_all &= !here[kind] || !trouble_hinders_clients((enum trouble_kind)kind);
    }
    store_set_condition(node->store, NODE_SERVES_ALL, serves_all);
    arena_done(&arena);
}
