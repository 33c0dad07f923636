/* advisory_home.c: maps a database to the groups of its advisory locks. */
#include "server/lock/advisory_home.h"

#include "planner/catalog/cluster_role.h"
#include "planner/catalog/database.h"
#include "planner/catalog/tablespace.h"
#include "server/catalog/catalog_lease.h"
#include "server/catalog/node_catalog.h"
#include "storage/kv_advisory.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

#define MS UINT64_C(1000000)
#define GROUPS_WAIT_NS (10000 * MS)
#define HOLDERS_WAIT_NS (3000 * MS)

/* `tablespace` may be a public OID. The membership record may be behind the catalog. */
static int find_group(struct task *task, const struct sql_node *node, uint32_t tablespace,
                      uint32_t *group, struct err *err)
{
    *group = PLACE_SYSTEM_GROUP;
    if (!tablespace || tablespace == OID_TABLESPACE_DEFAULT)
        return 0;
    uint32_t groups[PLACE_DATA_GROUPS_MAX];
    mono_ns until = env_mono_ns(node->env) + GROUPS_WAIT_NS;
    while (!store_tablespace_groups(node->store, tablespace, groups)) {
        if (env_mono_ns(node->env) >= until)
            return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "tablespace %u has no Raft group for advisory locks", tablespace);
        if (task_sleep(task, 20 * MS, err))
            return err->code;
    }
    *group = groups[0];
    return 0;
}

static int add_homes(struct task *task, const struct sql_node *node,
                     struct database_attributes attributes, struct advisory_homes *homes,
                     struct err *err)
{
    if (attributes.former_tablespace &&
        find_group(task, node, attributes.former_tablespace, &homes->groups[homes->count++], err))
        return err->code;
    return find_group(task, node, attributes.tablespace, &homes->groups[homes->count++], err);
}

int advisory_home_find(struct task *task, struct session *s, bool needs_lease,
                       struct advisory_homes *homes, struct err *err)
{
    uint64_t number = 0;
    if (needs_lease && catalog_lease_hold(task, s->node, err))
        return err->code;
    struct catalog *catalog = node_catalog_get(s->node->catalog, &number);
    const struct cat_object *database = catalog_find(catalog, s->db_oid);
    struct database_attributes attributes =
        database ? database_attributes_get(database) : (struct database_attributes){0};
    struct cluster_role role = {.kind = CLUSTER_PRIMARY};
    if (attributes.tablespace || attributes.former_tablespace)
        cluster_role_read(catalog, &role);
    catalog_unref(catalog);
    homes->count = 0;
    if (role.kind != CLUSTER_PRIMARY)
        homes->groups[homes->count++] = PLACE_SYSTEM_GROUP;
    return add_homes(task, s->node, attributes, homes, err);
}

int advisory_home_await(struct task *task, struct sql_node *node, const struct cat_object *database,
                        bool *are_gone, struct err *err)
{
    struct advisory_homes homes = {0};
    struct buf start = {0}, end = {0};
    if (add_homes(task, node, database_attributes_get(database), &homes, err))
        return err->code;
    advisory_put_span(database->oid, &start, &end);
    struct kv_advisory_move move = {.storage = CATALOG_SEQUENCE,
                                    .start = view_of(start.data, (uint32_t)start.len),
                                    .end = view_of(end.data, (uint32_t)end.len),
                                    .from_group = homes.groups[0],
                                    .to_group = homes.groups[homes.count - 1]};
    int rc = kv_advisory_await_holders(task, node->kv, &move,
                                       env_mono_ns(node->env) + HOLDERS_WAIT_NS, are_gone, err);
    buf_done(&start);
    buf_done(&end);
    return rc;
}
