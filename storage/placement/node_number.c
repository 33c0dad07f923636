/* node_number.c: the choice between unused and free node numbers. */
#include "storage/placement/node_number.h"

#include "base/config/optimization.h"

static uint32_t find_longest_free(const struct store_identity *id)
{
    uint32_t best = 0;
    for (uint32_t number = 0; (number = node_set_next(id->roster.gone, number));) {
        const struct store_node *node = &id->nodes[number - 1];
        if (node->generation < STORE_GENERATION_MAX &&
            (!best || node->removed_version < id->nodes[best - 1].removed_version))
            best = number;
    }
    return best;
}

int node_number_choose(const struct store_identity *id, uint32_t *number, struct err *err)
{
    bool has_unused = id->n_nodes < STORE_NODES_MAX;
    *number =
        !has_unused || id->n_nodes >= OPTIMIZATION(unused_node_numbers) ? find_longest_free(id) : 0;
    if (!*number && has_unused)
        *number = id->n_nodes + 1;
    if (*number)
        return 0;
    err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "all %d node numbers of this cluster are in use",
            STORE_NODES_MAX);
    return err_hint(err, "Decommission a node, or wait until a leaving node has been removed.");
}

void node_number_assign(struct store_identity *id, uint32_t number, const struct store_node *node)
{
    struct store_node *entry = &id->nodes[number - 1];
    bool is_reused = number <= id->n_nodes;
    uint32_t generation = is_reused ? entry->generation + 1 : 0;
    *entry = *node;
    entry->id = number;
    entry->generation = generation;
    entry->first_group = is_reused ? PLACE_DATA_GROUP_FIRST + id->n_data_groups : 0;
    entry->joined_version = id->roster.version + 1;
    entry->removed_version = 0;
    id->n_nodes += !is_reused;
    node_set_remove(&id->roster.gone, number);
    node_set_add(&id->roster.aside, number);
}

bool node_joined_before(const struct store_identity *id, uint32_t a, uint32_t b)
{
    uint32_t version_a = id->nodes[a - 1].joined_version;
    uint32_t version_b = id->nodes[b - 1].joined_version;
    return version_a != version_b ? version_a < version_b : a < b;
}
