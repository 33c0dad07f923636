/* region_status.c: reports regions and the placement of tablespaces. */
#include "server/status/region_status.h"

#include "base/json_writer.h"
#include "base/metric.h"
#include "server/catalog/node_catalog.h"
#include "storage/placement/survival.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

struct report {
    struct arena arena;
    const struct cluster_survival *survival;
    const char *names[1 + TABLESPACES_MAX]; /* In the order of survival->tablespaces. */
};

/* The levels of survival need `rpc`, which may otherwise be NULL. */
static void report_init(struct report *r, struct task *task, struct sql_node *node, struct rpc *rpc)
{
    arena_init(&r->arena, NULL);
    r->survival = survival_of_store(task, node->store, rpc, &r->arena);
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    for (uint32_t i = 0; i < r->survival->tablespace_count; i++) {
        uint32_t oid = r->survival->tablespaces[i].tablespace;
        /* The membership record learns of a tablespace before its transaction commits. */
        const struct cat_object *object = catalog ? catalog_find(catalog, oid) : NULL;
        r->names[i] = oid == TABLESPACE_DEFAULT ? "pg_default"
                      : object                  ? arena_strdup(&r->arena, object->name)
                                                : arena_printf(&r->arena, "%u", oid);
    }
    catalog_unref(catalog);
}

struct region_counts {
    uint32_t all, live; /* A region is live while one of its nodes is. */
};

static struct region_counts count_regions(const struct store *store)
{
    struct region_counts counts = {0};
    struct node_set nodes = store_nodes(store);
    for (uint32_t id = 0; (id = node_set_next(nodes, id));) {
        struct node_set members = store_region_nodes(store, id);
        if (node_set_next(members, 0) != id)
            continue;
        bool is_live = false;
        for (uint32_t member = 0; (member = node_set_next(members, member));)
            is_live |= store_node_alive(store, member);
        counts.all++;
        counts.live += is_live;
    }
    return counts;
}

void region_status_list_problems(struct task *task, struct sql_node *node,
                                 region_problem_fn *report, void *arg)
{
    if (!store_has_regions(node->store))
        return;
    struct report r;
    report_init(&r, task, node, NULL);
    for (uint32_t i = 0; i < r.survival->tablespace_count; i++)
        if (*r.survival->tablespaces[i].unmet)
            report(arg, arena_printf(&r.arena, "the policy of tablespace \"%s\" is not met: %s",
                                     r.names[i], r.survival->tablespaces[i].unmet));
    arena_done(&r.arena);
}

/* ---- JSON ---- */

static void describe_region_loss(const struct report *r, struct buf *out)
{
    const struct cluster_survival *s = r->survival;
    if (s->cluster.level < SURVIVAL_REGION) {
        buf_put_text(out, "the loss of a region could stop the whole cluster");
        return;
    }
    if (s->all_data.level == SURVIVAL_REGION) {
        buf_put_text(out, "all data survives the loss of any one region");
        return;
    }
    const char *separator = "the loss of a region could stop only these tablespaces: ";
    for (uint32_t i = 0; i < s->tablespace_count; i++) {
        if (s->tablespaces[i].survival.level == SURVIVAL_REGION)
            continue;
        buf_printf(out, "%s%s", separator, r->names[i]);
        separator = ", ";
    }
}

static const char *describe_streams(const struct cluster_survival *s)
{
    if (s->all_data.level == SURVIVAL_REGION && s->dropped.level == SURVIVAL_REGION)
        return "backups, the archive, standbys and replication slots would outlast a lost region";

    /* This node does not know which groups have a journal, or which tables a backup is reading. */
    if (s->tablespaces[0].survival.level == SURVIVAL_REGION)
        return "a lost region could stop backups, the archive and standbys if it stops a "
               "tablespace in use, and the replication slots of the databases that use it";
    return "a lost region could stop backups, the archive, standbys and replication slots";
}

static void put_regions(struct buf *out, const char *member, const struct region_list *list)
{
    struct buf text = {0};
    region_list_print(list, &text);
    json_put_member(out, member, buf_text(&text));
    buf_done(&text);
}

static void put_tablespace(const struct tablespace_survival *t, const char *name, struct buf *out)
{
    const struct place_policy *policy = &t->policy;
    json_printf(out, "{\"groups\":%u", t->group_count);
    json_put_member(out, "name", name);
    put_regions(out, "regions", &policy->regions);
    put_regions(out, "leaders", policy->leaders.count ? &policy->leaders : &policy->regions);
    put_regions(out, "read_regions", &policy->read_regions);
    json_put_member(out, "survive",
                    policy->regions.count ? place_survival_name(policy->survive) : "");
    json_put_member(out, "survives_now", survival_level_name(t->survival.level));
    json_put_member(out, "limit", t->survival.limit);
    json_put_member(out, "unmet", t->unmet);
    buf_put_u8(out, '}');
}

void region_status_put_json(struct task *task, struct sql_node *node, struct buf *out)
{
    if (!store_has_regions(node->store))
        return;
    struct report r;
    report_init(&r, task, node, node->rpc);
    buf_put_text(out, ",\"tablespaces\":[");
    for (uint32_t i = 0; i < r.survival->tablespace_count; i++) {
        buf_put_text(out, i ? "," : "");
        put_tablespace(&r.survival->tablespaces[i], r.names[i], out);
    }
    buf_put_u8(out, ']');
    if (count_regions(node->store).all > 1) {
        struct buf text = {0};
        describe_region_loss(&r, &text);
        json_put_member(out, "region_loss", buf_text(&text));
        buf_done(&text);
        json_put_member(out, "region_loss_streams", describe_streams(r.survival));
    }
    arena_done(&r.arena);
}

/* ---- metrics ---- */

void region_status_put_metrics(struct task *task, struct sql_node *node, struct buf *out)
{
    static const char survival_help[] =
        "What more the tablespace can lose: 4 a region, 3 a zone, 2 a node, 1 nothing, and 0 if "
        "it is unavailable";
    static const char unmet_help[] =
        "Whether the replicas of the tablespace are not on live nodes as its policy demands";
    struct region_counts counts = count_regions(node->store);
    metric_print(out, "regions", "Regions of the cluster's nodes", METRIC_GAUGE, counts.all);
    metric_print(out, "regions_live", "Regions in which this node reaches at least one node",
                 METRIC_GAUGE, counts.live);
    struct report r;
    report_init(&r, task, node, node->rpc);
    const struct tablespace_survival *all = r.survival->tablespaces;
    for (uint32_t i = 0; i < r.survival->tablespace_count; i++)
        metric_print_labelled(out, "tablespace_survival", i ? NULL : survival_help, METRIC_GAUGE,
                              "tablespace", r.names[i], all[i].survival.level);
    for (uint32_t i = 0; i < r.survival->tablespace_count; i++)
        metric_print_labelled(out, "tablespace_policy_unmet", i ? NULL : unmet_help, METRIC_GAUGE,
                              "tablespace", r.names[i], *all[i].unmet != 0);
    arena_done(&r.arena);
}
