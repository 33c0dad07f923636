/* ddl_reshard.c: online resharding, which moves a table to new tablets while it is being read and
 * written (see resharding.md).
 *
 * 1. Under SHARE UPDATE EXCLUSIVE, it creates new physical tables and copies all rows. It then
 *    copies the changes committed meanwhile, in rounds.
 * 2. It requests ACCESS EXCLUSIVE with a short timeout, so that few statements queue behind the
 *    request.
 * 3. With that lock, it copies the last round. The old physical tables are dropped at commit.
 *
  * Indexes of every kind are copied entry by entry, like the table. The copy is a job, which
 * reshard_copy.c runs. A statement that cannot be a job rewrites the table under its lock (T11).
 */
#include "server/schema/rows/ddl_reshard.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/runtime/core.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/declared_size.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/physical.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/rows/ddl_distribution.h"
#include "server/schema/rows/reshard_copy.h"
#include "storage/kv_availability.h"
#include "storage/kv_range.h"
#include "storage/kv_reshard.h"
#include "storage/kv_schema.h"
#include "storage/kv_temp.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/placement/tablespace_admin.h"
#include "storage/placement/tablet_plan.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

enum {
    /* The longest pause that background resharding makes after copying a page of rows. A session
     * that needs to lock the table may have to wait that much longer. */
    REST_MS_MAX = 500,
    GROUPS_WAIT_MS = 20000,
    GROUPS_POLL_MS = 100,
};
#define MS UINT64_C(1000000)
static_assert((int)DDL_TABLETS_MAX == (int)TABLET_PLAN_MAX, "one limit on the number of tablets");

/* ---- number and placement of tablets ---- */

uint64_t ddl_tablet_bytes_max(const struct sql_node *node)
{
    return optimization_scale((uint64_t)node->defaults->s.tablet_size_max * 1024, 1024);
}

bool ddl_may_reshard(const struct cat_object *obj)
{
    const struct cat_relation *r = obj->relation;
    return r && r->kind == 'r' && !r->system && !r->is_foreign && r->schema;
}

uint32_t ddl_count_tablets(const struct sql_node *node, const struct kv_schema *schema)
{
    struct arena arena;
    uint32_t count = 0;
    arena_init(&arena, NULL);
    for (uint16_t shard = 0; shard < schema->n_shards; shard++)
        count += kv_range_list(node->kv, schema, shard, &arena).count;
    arena_done(&arena);
    return count;
}

static bool has_moved(const struct sql_node *node, const struct cat_relation *r)
{
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (r->indexes[i].schema && kv_range_has_moved(node->kv, r->indexes[i].schema->id))
            return true;
    return kv_range_has_moved(node->kv, r->schema->id);
}

static bool is_reference(const struct cat_relation *r)
{
    const char *value = cat_option_value(r->options, r->n_options, "reference");
    return value && strcmp(value, "true") == 0;
}

/* Only root groups grant the leases of reference tables (transactions.md, F11). */
static bool is_moved_reference(const struct sql_node *node, const struct cat_relation *r)
{
    return is_reference(r) && r->schema && node->store && has_moved(node, r);
}

bool ddl_has_ranges(const struct sql_node *node, const struct cat_relation *r)
{
    uint64_t rows, bytes;
    kv_size_est(node->kv, r->schema, &rows, &bytes);
    return bytes > r->schema->n_shards * ddl_tablet_bytes_max(node) || has_moved(node, r);
}

uint16_t ddl_tablets_requested(const struct cat_relation *r)
{
    const char *value = cat_option_value(r->options, r->n_options, "tablets");
    return value ? (uint16_t)strtoul(value, NULL, 10) : 0;
}

const char *ddl_stripe_refusal(const struct cat_relation *r)
{
    if (ddl_tablets_requested(r) || r->distribution_column || is_reference(r))
        return "its options or its co-located tables determine its shards";

    bool has_foreign_key = r->n_referenced_by > 0;
    for (uint32_t i = 0; i < r->n_constraints; i++)
        has_foreign_key |= r->constraints[i].kind == CONTYPE_FOREIGN;
    if (has_foreign_key)
        return "foreign keys tie its rows to others";

    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (!r->indexes[i].primary && r->indexes[i].form != INDEX_EMPTY)
            return "its indexes would make each insert commit in several groups";
    return NULL;
}

void ddl_set_striped(struct cat_object *table, bool is_striped)
{
    cat_set_attribute(table, "striped", is_striped ? "true" : NULL);
}

bool ddl_keeps_stripes(const struct sql_node *node, const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    if (r->schema->n_shards == 1 || !cat_attribute(table, "striped") || ddl_stripe_refusal(r))
        return false;

    /* A table that had just split can be somewhat smaller after its copy. */
    uint64_t rows, bytes;
    kv_size_est(node->kv, r->schema, &rows, &bytes);
    return bytes > ddl_tablet_bytes_max(node) / 2;
}

uint32_t ddl_count_groups(const struct kv_schema *schema)
{
    bool is_used[KV_GROUP_FIRST + PLACE_DATA_GROUPS_MAX] = {0};
    uint32_t n = 0;
    for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
        n += !is_used[schema->groups[shard]];
        is_used[schema->groups[shard]] = true;
    }
    return n;
}

uint32_t ddl_count_nodes(const struct store *store, uint32_t tablespace)
{
    uint32_t groups[PLACE_DATA_GROUPS_MAX];
    struct node_set nodes = {0};
    if (!tablespace || !store_has_regions(store))
        return node_set_count(store_nodes_serving(store));
    for (uint32_t i = store_tablespace_groups(store, tablespace, groups); i--;) {
        struct node_set holders = store_group_holders(store, groups[i]);
        for (uint32_t node = 0; (node = node_set_next(holders, node));)
            nodes = node_set_union(node_set_union(nodes, holders), store_region_nodes(store, node));
    }
    return node_set_count(nodes);
}

/* The size of the largest table of a family, and the load of the busiest. */
struct family_demand {
    struct sql_node *node;
    const struct catalog_view *view;
    uint64_t bytes;
    uint32_t overload;
    bool is_automatic, is_used, has_ranges, needs_hash;
};

/* Returns the number of tablets that `r` should be resharded to now, or 0. If automatic resharding
 * needs more Raft groups first, it asks the balancer for them and returns 0. */
static uint16_t count_due(const struct family_demand *f, const struct cat_relation *r)
{
    struct sql_node *node = f->node;
    struct balancer *balancer =
        f->is_automatic ? controller_balancer(node->placement_controller) : NULL;
    struct tablet_facts facts = {
        .tablets = r->schema->n_shards,
        .groups = ddl_count_groups(r->schema),
        .requested = ddl_tablets_requested(r),
        .bytes = f->bytes,
        .overload = f->overload,
        .is_cold = !f->is_used,
        .has_ranges = ddl_tablets_requested(r) ? has_moved(node, r) : f->has_ranges,
        .needs_hash = f->needs_hash || distribution_is_declared(r),
        .size_max = ddl_tablet_bytes_max(node),
        .n_groups = store_tablespace_groups(node->store, r->tablespace, NULL),
        .n_nodes = ddl_count_nodes(node->store, r->tablespace),
        .n_cores = core_running()->runtime->serving_count,
        .can_add_groups = balancer && balancer_can_add_groups(balancer, node->store),
        .is_manual = !balancer};
    if (!facts.n_groups)
        return 0;
    struct tablet_plan plan = tablet_plan_of(&facts);
    if (plan.n_groups <= facts.n_groups)
        return (uint16_t)plan.tablets;
    balancer_request_groups(balancer, r->tablespace, plan.n_groups);
    return 0;
}

/* The hash of a family also keeps transactions in one group, so less load justifies it. */
static bool is_hash_justified(struct sql_node *node, const struct cat_relation *r)
{
    enum heat heat =
        balancer_recent_table_load(controller_balancer(node->placement_controller), r->schema->id);
    return heat == TABLE_LOAD_HOT || (heat == TABLE_LOAD_NORMAL && r->distribution_column);
}

static void add_load(struct family_demand *f, const struct cat_relation *r, enum heat heat)
{
    const struct kv_schema *schema = r->schema;
    uint64_t rows, bytes;
    kv_size_est(f->node->kv, schema, &rows, &bytes);
    uint32_t overload = heat == TABLE_LOAD_HOT
                            ? balancer_table_overload(
                                  controller_balancer(f->node->placement_controller), schema->id)
                            : 0;
    f->bytes = bytes > f->bytes ? bytes : f->bytes;
    f->overload = overload > f->overload ? overload : f->overload;
    f->is_used |= heat != TABLE_LOAD_COLD;
    f->has_ranges |= ddl_has_ranges(f->node, r);
    f->needs_hash |= f->is_automatic && is_hash_justified(f->node, r);
}

uint16_t ddl_tablets_due(struct sql_node *node, const struct cat_relation *layout,
                         const struct cat_relation *measured, enum heat heat)
{
    struct family_demand f = {.node = node, .is_automatic = true};
    add_load(&f, measured, heat);
    return count_due(&f, layout);
}

static void add_demand(struct family_demand *f, const struct cat_object *table)
{
    const struct kv_schema *schema = table->relation->schema;
    add_load(f, table->relation,
             f->is_automatic ? controller_table_load(f->node->placement_controller, schema->id)
                             : TABLE_LOAD_NORMAL);
}

/* Adds the tables that foreign keys tie to `parent`, because they are about to join its family. */
static void add_inferred_demand(struct family_demand *f, const struct cat_object *parent,
                                uint32_t depth)
{
    const struct cat_relation *r = parent->relation;
    for (uint32_t i = 0; depth <= DISTRIBUTION_DEPTH_MAX && i < r->n_referenced_by; i++) {
        const struct cat_object *child = catalog_view_object(f->view, r->referenced_by[i]);
        int32_t column;
        compute_tick(1);
        const struct cat_object *above =
            child ? distribution_inferred_parent(f->view, child, &column) : NULL;
        if (!above || above->oid != parent->oid || distribution_family(child) ||
            ddl_has_ranges(f->node, child->relation))
            continue;
        add_demand(f, child);
        add_inferred_demand(f, child, depth + 1);
    }
}

uint16_t ddl_family_tablets_due(struct sql_node *node, const struct catalog_view *view,
                                const struct cat_object *root, bool is_automatic)
{
    struct family_demand f = {.node = node, .view = view, .is_automatic = is_automatic};
    const struct cat_object *member;
    add_demand(&f, root);
    for (uint64_t at = 0; (member = distribution_next_member(view, root, &at));)
        add_demand(&f, member);
    if (is_automatic && root->relation->distribution_inferred)
        add_inferred_demand(&f, root, 0);
    return count_due(&f, root->relation);
}

/* The choice of groups for one table. Groups are named by their positions in `groups`, which are
 * those of its tablespace, and NO_GROUP stands for none of them. */
struct choice {
    struct ddl *d;
    const struct cat_object *table;
    uint32_t groups[PLACE_DATA_GROUPS_MAX];
    uint32_t count;
};
#define NO_GROUP UINT32_MAX

static uint32_t position_of(const struct choice *c, uint32_t group)
{
    uint32_t low = 0;
    for (uint32_t high = c->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (c->groups[middle] < group)
            low = middle + 1;
        else
            high = middle;
    }
    return low < c->count && c->groups[low] == group ? low : NO_GROUP;
}

static bool is_available(const struct choice *c, uint32_t position)
{
    return kv_group_is_available(c->d->task, c->d->s->node->kv, c->groups[position]);
}

/* Returns the group of a relation's first tablet, if it has replicated rows. */
static uint32_t first_group_of(const struct choice *c, const struct cat_object *relation)
{
    const struct cat_relation *r = relation->relation;
    return !r || r->system || !r->schema || kv_is_temp(r->storage)
               ? NO_GROUP
               : position_of(c, r->schema->groups[0]);
}

/* Returns the group of a table with one tablet. A group that has no leader is stored in *lost
 * instead, so that it is not asked again. */
static uint32_t find_only_group(const struct choice *c, const struct cat_object *table,
                                uint32_t *lost)
{
    uint32_t group = table ? first_group_of(c, table) : NO_GROUP;
    if (group == NO_GROUP || group == *lost || table->relation->schema->n_shards > 1)
        return NO_GROUP;
    if (is_available(c, group))
        return group;
    *lost = group;
    return NO_GROUP;
}

/* Returns the group in which a small table already is, or else that of another small table in its
 * schema. Either may have been moved away from the rest of the database. */
static uint32_t find_schema_group(const struct choice *c)
{
    const struct cat_object *table = c->table, *other;
    const struct catalog_view database = {.catalog = c->d->view->catalog, .db_oid = table->db_oid};
    uint32_t lost = NO_GROUP;
    uint32_t group = find_only_group(c, catalog_find(database.catalog, table->oid), &lost);
    for (uint64_t at = 0; group == NO_GROUP &&
                          (other = catalog_view_next_user(&database, table->namespace_oid, &at));
         task_tick(c->d->task, 1))
        if (other->namespace_oid == table->namespace_oid && other->db_oid == table->db_oid &&
            ddl_may_reshard(other))
            group = find_only_group(c, other, &lost);
    return group;
}

/* Returns the group for the first tablet of a new table. It is the group of the other small tables
 * in the same database, so that a transaction on them commits with one Raft entry. A database's
 * first table goes to the group in which the fewest tables start. Groups without a leader are
 * avoided. */
static uint32_t choose_group(const struct choice *c)
{
    struct ddl *d = c->d;
    uint32_t best = 0;
    /* The first group of a table of the database that has several tablets. */
    uint32_t related = NO_GROUP;
    uint32_t *tables = arena_array(d->arena, uint32_t, c->count);
    const uint32_t lost = UINT32_MAX; /* In `tables`, this marks a group that has no leader. */
    const struct cat_object *other;
    const struct catalog_view database = {.catalog = d->view->catalog, .db_oid = c->table->db_oid};
    for (uint64_t at = 0; (other = catalog_view_next(&database, CLASS_RELATION, &at));
         task_tick(d->task, 1)) {
        uint32_t group = first_group_of(c, other);
        if (group == NO_GROUP || other->db_oid != database.db_oid || tables[group] == lost)
            continue;
        if (!is_available(c, group))
            tables[group] = lost;
        else if (other->relation->schema->n_shards == 1)
            return group;
        else if (related == NO_GROUP || ddl_tablets_requested(other->relation))
            related = group;
    }
    if (related != NO_GROUP)
        return related;
    for (uint64_t at = 0; (other = catalog_next_of(d->view->catalog, CLASS_RELATION, &at));
         task_tick(d->task, 1)) {
        uint32_t group = first_group_of(c, other);
        if (group != NO_GROUP && tables[group] != lost)
            tables[group]++;
    }
    for (;; tables[best] = lost) {
        for (uint32_t i = 0; i < c->count; i++)
            best = tables[i] < tables[best] ? i : best;
        if (tables[best] == lost || is_available(c, best))
            return best;
    }
}

/* Returns the first of the consecutive groups for a table that is spread over only some groups.
 * They are those that hold the least of the other tables. */
static uint32_t choose_emptiest_groups(const struct choice *c, uint32_t n_tablets)
{
    struct ddl *d = c->d;
    uint64_t *weights = arena_array(d->arena, uint64_t, c->count);
    const struct cat_object *other;
    for (uint64_t at = 0; (other = catalog_next(d->view->catalog, &at)); task_tick(d->task, 1)) {
        if (other->oid == c->table->oid || !ddl_may_reshard(other) ||
            kv_is_temp(other->relation->storage))
            continue;
        const struct kv_schema *schema = other->relation->schema;
        uint64_t rows, bytes;
        kv_size_est(d->s->node->kv, schema, &rows, &bytes);
        for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
            uint32_t group = position_of(c, schema->groups[shard]);
            if (group != NO_GROUP)
                weights[group] += 1 + bytes / schema->n_shards;
        }
    }
    return tablet_plan_first_group(weights, c->count, n_tablets);
}

static uint32_t choose_first_group(const struct choice *c, uint32_t n_tablets)
{
    /* Tables with the same `tablets` option share their groups, so that equal keys meet. */
    if (n_tablets > 1 && n_tablets < c->count && !ddl_tablets_requested(c->table->relation))
        return choose_emptiest_groups(c, n_tablets);
    uint32_t group = n_tablets == 1 ? find_schema_group(c) : NO_GROUP;
    return group != NO_GROUP ? group : choose_group(c);
}

int ddl_add_groups_for(struct ddl *d, const struct cat_object *table, struct err *err)
{
    struct sql_node *node = d->s->node;
    /* A SERIALIZABLE transaction would fail in a group that is newer than its snapshot (V7). */
    if (!node->placement_controller || d->s->is_background ||
        d->s->txn.isolation == KV_SERIALIZABLE || table->namespace_oid == d->s->temp.oid)
        return 0;
    uint32_t tablespace = table->relation->tablespace;
    uint32_t node_count = ddl_count_nodes(node->store, tablespace);
    uint32_t count = store_tablespace_groups(node->store, tablespace, NULL), promised;
    uint32_t wanted =
        tablet_plan_groups_for_option(ddl_tablets_requested(table->relation), count,
                                      node_count * core_running()->runtime->serving_count);
    if (!count || !wanted || node_count < PLACE_REPLICAS)
        return 0;
    if (tablespace_add_groups(d->task, node->placement_controller, tablespace, wanted, &promised,
                              err))
        return err->code;
    for (uint32_t ms = 0;
         (count = store_tablespace_groups(node->store, tablespace, NULL)) < promised;
         ms += GROUPS_POLL_MS) {
        if (ms == GROUPS_WAIT_MS) {
            session_notice(d->s, "NOTICE", ERR_OK,
                           "table \"%s\" uses only %u groups, because no more could be added yet",
                           table->name, count);
            break;
        }
        if (task_sleep(d->task, GROUPS_POLL_MS * MS, err))
            return err->code;
    }
    return 0;
}

void ddl_place_with_family(struct ddl *d, struct cat_object *table)
{
    const struct cat_object *root = distribution_model(d->view, table);
    if (root != table)
        table->relation->schema = kv_schema_copy(root->relation->schema, table->arena);
}

/* This node may not have heard yet of the groups of a new tablespace. */
static int list_groups(struct choice *c, struct err *err)
{
    struct ddl *d = c->d;
    uint32_t tablespace = c->table->relation->tablespace;
    for (uint32_t ms = 0;
         !(c->count = store_tablespace_groups(d->s->node->store, tablespace, c->groups));
         ms += GROUPS_POLL_MS) {
        if (ms == GROUPS_WAIT_MS) {
            err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                    "the tablespace of table \"%s\" has no Raft groups yet", c->table->name);
            return err_hint(err, "Check with \"cairnctl status\" that its nodes are running.");
        }
        if (task_sleep(d->task, GROUPS_POLL_MS * MS, err))
            return err->code;
    }
    return 0;
}

int ddl_assign_groups(struct ddl *d, const struct cat_object *table, const struct kv_schema *placed,
                      struct kv_schema *schema, struct err *err)
{
    struct sql_node *node = d->s->node;
    /* An index uses the groups of its table, so that the table's replicated locks also cover it. */
    if (schema->home != schema->id ||
        ((table->relation->distribution_column || d->has_groups) && placed && placed->groups)) {
        schema->groups =
            arena_memdup(table->arena, placed->groups, schema->n_shards * sizeof *schema->groups);
        return 0;
    }
    struct choice c = {.d = d, .table = table};
    if (list_groups(&c, err))
        return err->code;
    kv_assign_shard_groups(node->kv, schema, (struct kv_group_list){c.groups, c.count},
                           choose_first_group(&c, schema->n_shards), table->arena);
    return 0;
}

/* ---- whether the stored rows can be copied unchanged ---- */

static bool is_same_layout(const struct kv_schema *a, const struct kv_schema *b)
{
    bool same = a->n_columns == b->n_columns && a->n_key == b->n_key;
    for (uint32_t c = 0; same && c < a->n_columns; c++)
        same = a->columns[c].id == b->columns[c].id && a->columns[c].kind == b->columns[c].kind &&
               a->columns[c].dec_scale == b->columns[c].dec_scale;
    for (uint32_t k = 0; same && k < a->n_key; k++)
        same = a->key[k].column == b->key[k].column && a->key[k].desc == b->key[k].desc &&
               a->key[k].nulls_first == b->key[k].nulls_first;
    return same;
}

/* Returns whether the table can be copied online in its stored format. The copy sees only committed
 * data, so this transaction must not have altered or written the table. */
static bool may_copy(struct ddl *d, const struct cat_object *table)
{
    const uint32_t harmless =
        1u << KV_ACCESS_SHARE | 1u << KV_ROW_SHARE | 1u << KV_SHARE_UPDATE_EXCLUSIVE;
    const struct cat_relation *r = table->relation;
    bool may = catalog_find(d->view->catalog, table->oid) == table &&
               !(object_modes_held(d->s->txn.locks, table->oid) & ~harmless) &&
               kv_copy_is_possible(d->txn, r->schema) &&
               is_same_layout(r->schema, phys_schema(r, phys_primary(r), 0, 0, 1, 1, d->arena));
    for (uint32_t i = 0; may && i < r->n_indexes; i++)
        may = r->indexes[i].schema &&
              is_same_layout(r->indexes[i].schema,
                             phys_schema(r, &r->indexes[i], 0, 0, 1, 1, d->arena));
    return may;
}

bool ddl_needs_new_row_ids(const struct cat_relation *from, const struct cat_relation *to)
{
    return to->hidden_rowid && distribution_is_declared(to) &&
           (from->distribution_column != to->distribution_column || from->distribution_inferred);
}

static bool has_hash_of(const struct kv_schema *stored, const struct kv_schema *wanted)
{
    if (stored && stored->hash_method == KEY_HASH_UNLESS_NULL)
        return wanted->hash_method == KEY_HASH_PREFIX;
    return !stored || (stored->hash_method == wanted->hash_method &&
                       (wanted->hash_method == KEY_HASH_PREFIX ||
                        stored->n_hash_parts == wanted->n_hash_parts));
}

/* Returns whether the table and its indexes are sharded as its distribution column requires. */
static bool is_hashed_as_defined(struct ddl *d, const struct cat_relation *r)
{
    uint16_t n = r->schema->n_shards;
    bool is_same = has_hash_of(r->schema, phys_schema(r, phys_primary(r), 0, 0, 1, n, d->arena));
    for (const struct cat_index *x = r->indexes; is_same && x < r->indexes + r->n_indexes; x++)
        is_same = has_hash_of(x->schema, phys_schema(r, x, 0, 0, 1, n, d->arena));
    return is_same;
}

/* Sets the shard count and the groups in the schema of `table` to those that it should have. They
 * are all that ddl_create_storages reads from that schema. Returns whether rows must move. */
static bool choose_tablets(struct ddl *d, const struct cat_object *old, struct cat_object *table,
                           uint16_t due)
{
    struct kv_schema *schema = table->relation->schema;
    const struct cat_object *root = distribution_model(d->view, table);
    const struct kv_schema *shared = root->relation->schema;
    if (!distribution_is_aligned(schema, shared)) {
        schema->n_shards = shared->n_shards;
        schema->groups =
            arena_memdup(table->arena, shared->groups, shared->n_shards * sizeof *shared->groups);
        return true;
    }
    if (old->relation->tablespace != table->relation->tablespace) {
        schema->groups = NULL;
        return true;
    }
    if (d->has_groups)
        return true;
    if (!due || root != table)
        return !is_hashed_as_defined(d, table->relation) ||
               is_moved_reference(d->s->node, table->relation);
    schema->n_shards = due;
    schema->groups = NULL;
    return true;
}

bool ddl_reshards_members(const struct ddl *d, const struct cat_object *table)
{
    return !d->s->is_background && distribution_is_declared(table->relation) &&
           distribution_root(d->view, table) == table;
}

static const struct cat_object *find_unaligned(struct ddl *d, const struct cat_object *root,
                                               uint32_t after)
{
    const struct cat_object *member;
    if (!root || !ddl_reshards_members(d, root))
        return NULL;
    for (uint64_t at = 0; (member = distribution_next_member(d->view, root, &at));)
        if (member->oid > after &&
            !distribution_is_aligned(member->relation->schema, root->relation->schema))
            return member;
    return NULL;
}

static uint16_t find_tablets_due(struct ddl *d, const struct cat_object *table)
{
    if (d->has_groups || distribution_model(d->view, table) != table)
        return 0;
    return ddl_family_tablets_due(d->s->node, d->view, table, d->s->is_background);
}

int ddl_reshard_check_automatic(struct ddl *d, const struct cat_object *old,
                                const struct cat_object *new, struct err *err)
{
    const struct cat_relation *from = old->relation, *to = new->relation;
    bool is_root = distribution_root(d->view, new) == new;
    if (d->s->is_background &&
        (!may_copy(d, old) || ddl_needs_new_row_ids(from, to) ||
         (is_root && ddl_tablets_requested(to) != ddl_tablets_requested(from))))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "table \"%s\" was changed concurrently or needs a REINDEX", old->name);
    return 0;
}

bool ddl_reshard_may_move(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                          uint16_t *tablets_due)
{
    *tablets_due = find_tablets_due(d, new);
    return choose_tablets(d, old, new, *tablets_due) ||
           ddl_needs_new_row_ids(old->relation, new->relation) || find_unaligned(d, new, 0);
}

int ddl_reshard_table(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                      struct reshard_copy *job_copy, struct err *err)
{
    struct cat_relation *r = new->relation;
    bool is_renumbered = ddl_needs_new_row_ids(old->relation, r);
    bool is_copied = job_copy && may_copy(d, old) && !is_renumbered;
    if (ddl_reshard_check_automatic(d, old, new, err))
        return err->code;
    if (is_copied && reshard_copy_can_resume(job_copy, old, new))
        return reshard_copy_run(d, job_copy, old, new, err);
    /* The reason for an automatic copy may have gone with the table's earlier definition. */
    if (job_copy && job_copy->driver.round.ts && d->s->is_background)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "table \"%s\" was changed concurrently", old->name);
    /* Only the node that created an automatic job knows the load of the table. */
    uint16_t due =
        job_copy && d->s->is_background ? job_copy->tablets_due : find_tablets_due(d, new);
    bool must_move = choose_tablets(d, old, new, due) || is_renumbered;
    if (!must_move)
        return 0;
    if (is_copied)
        return reshard_copy_run(d, job_copy, old, new, err);

    /* No session has asked for an automatic change, so it must not block the table. */
    if (d->s->is_background)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "table \"%s\" cannot be resharded automatically without a job", old->name);
    if (ddl_lock_object(d, old->oid, KV_ACCESS_EXCLUSIVE, err) || ddl_rekey(d, old, new, err))
        return err->code;
    declared_size_keep(old, new);
    return 0;
}

static bool names_placement(const struct ast_list *options)
{
    return ddl_find_option(options, "tablets") || ddl_find_option(options, "distribute_by") ||
           ddl_find_option(options, "colocate_with") || ddl_find_option(options, "tablet_groups");
}

bool ddl_sets_placement(const struct ast_alter_table_stmt *stmt)
{
    bool is_named = false;
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        is_named |= (cmd->kind == AST_AT_SET_OPTIONS || cmd->kind == AST_AT_RESET_OPTIONS) &&
                    names_placement(cmd->options);
    }
    return is_named;
}

bool ddl_gathers_ranges(const struct ddl *d, const struct cat_object *table,
                        const struct ast_list *options)
{
    return ddl_find_option(options, "reference") && has_moved(d->s->node, table->relation);
}

int ddl_reshard(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                const struct ast_list *options, struct err *err)
{
    bool gathers_ranges =
        ddl_find_option(options, "reference") && is_moved_reference(d->s->node, new->relation);

    /* A temporary table always has one tablet, on this node. */
    if (!(names_placement(options) || gathers_ranges) || kv_is_temp(old->relation->storage))
        return 0;
    return ddl_reshard_table(d, old, new, NULL, err);
}

/* ---- families ---- */

const struct cat_object *ddl_unaligned_member(struct ddl *d, uint32_t root_oid, uint32_t after)
{
    return find_unaligned(d, catalog_view_object(d->view, root_oid), after);
}

int ddl_align_member(struct ddl *d, const struct cat_object *member, struct reshard_copy *job_copy,
                     struct err *err)
{
    uint32_t oid = member->oid;
    if (!session_acts_as(d->s, member->owner)) {
        session_notice(d->s, "WARNING", ERR_WARNING,
                       "skipping co-located table \"%s\" --- only its owner can reshard it",
                       member->name);
        return 0;
    }
    if (ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    member = catalog_view_object(d->view, oid);
    if (!member || distribution_root(d->view, member) == member)
        return 0;
    if (d->s->above->check_unused(d->s, member, "ALTER TABLE", err))
        return err->code;
    struct cat_object *copy = cat_object_copy(member);
    return ddl_put_unless(ddl_reshard_table(d, member, copy, job_copy, err), d, member, copy, err);
}

int ddl_reshard_next_member(struct ddl *d, struct err *err)
{
    struct index_build *b = &d->result->build;
    const struct cat_object *member = ddl_unaligned_member(d, b->root, b->table);
    if (!member) {
        b->step = BUILD_NONE;
        return 0;
    }
    uint32_t oid = member->oid;
    if (ddl_align_member(d, member, NULL, err))
        return err->code;
    b->table = oid;
    return 0;
}

int ddl_reshard_family(struct ddl *d, uint32_t oid, const struct ast_alter_table_stmt *stmt,
                       struct err *err)
{
    const struct cat_object *member;
    if (!ddl_sets_placement(stmt) || !ddl_unaligned_member(d, oid, 0))
        return 0;
    /* With a transaction for each member, no table stays locked while the next one is copied. */
    struct err in_block;
    if (ast_count(stmt->cmds) == 1 && !session_forbid_block(d->s, "ALTER TABLE", &in_block)) {
        d->result->build = (struct index_build){.step = BUILD_FAMILY, .root = oid};
        return 0;
    }
    for (uint32_t after = 0; (member = ddl_unaligned_member(d, oid, after));) {
        after = member->oid;
        if (ddl_align_member(d, member, NULL, err))
            return err->code;
    }
    return 0;
}
