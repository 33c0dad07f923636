/* cairnctl_survival.c: the failures that a cluster would survive. */
#include "client/cairnctl/cairnctl_survival.h"

#include <stdio.h>
#include <string.h>

/* The nodes that are assumed to fail. Either member may be NULL. */
struct loss {
    const struct ctl_node *zone; /* Any node of the zone. */
    const struct ctl_node *node;
};

static bool remains(const struct ctl_node *node, struct loss loss)
{
    return node->answered && node != loss.node &&
           (!loss.zone || !cluster_is_same_zone(node, loss.zone));
}

/* Marks the remaining nodes that the node at index `first` reaches, also through others. */
static void mark_connected(const struct ctl_cluster *c, struct loss loss, int first,
                           bool *is_reached)
{
    int queue[CTL_NODES_MAX] = {first};
    is_reached[first] = true;
    for (int at = 0, count = 1; at < count; at++) {
        for (int i = 0; i < c->n_nodes; i++) {
            if (is_reached[i] || !remains(&c->nodes[i], loss) ||
                cluster_link_is_broken(&c->nodes[queue[at]], &c->nodes[i]))
                continue;
            is_reached[i] = true;
            queue[count++] = i;
        }
    }
}

/* Marks the connected part of the remaining nodes that has the most votes. */
static void mark_serving(const struct ctl_cluster *c, struct loss loss, bool serves[CTL_NODES_MAX])
{
    for (int first = 0, most = -1; first < c->n_nodes; first++) {
        if (serves[first] || !remains(&c->nodes[first], loss))
            continue;
        bool is_reached[CTL_NODES_MAX] = {false};
        int votes = 0;
        mark_connected(c, loss, first, is_reached);
        for (int i = 0; i < c->n_nodes; i++)
            votes += is_reached[i] && c->nodes[i].votes;
        if (votes > most) {
            most = votes;
            memcpy(serves, is_reached, sizeof is_reached);
        }
    }
}

/* Returns how many more nodes may fail after `loss`, if they are not needed as relays. The result
 * is negative if a majority is already lost. *group is set to the group with the smallest margin,
 * or to 0 if the voting nodes have a smaller one. */
static int find_margin(const struct ctl_cluster *c, struct loss loss, uint32_t *group)
{
    bool serves[CTL_NODES_MAX] = {false};
    mark_serving(c, loss, serves);
    int voters = 0;
    int up = 0;
    for (const struct ctl_node *node = c->nodes; node < c->nodes + c->n_nodes; node++) {
        voters += node->votes;
        up += node->votes && serves[node - c->nodes];
    }
    int margin = up - (voters / 2 + 1);
    *group = 0;
    for (const struct ctl_group *g = c->groups; g < c->groups + c->n_groups; g++) {
        int spare = -(g->n_replicas / 2 + 1);
        for (int i = 0; i < g->n_replicas; i++) {
            const struct ctl_node *node = cluster_node(c, g->replicas[i].node);
            spare += !g->replicas[i].quarantined && node && serves[node - c->nodes];
        }
        if (spare < margin || (spare == margin && !*group)) {
            margin = spare;
            *group = g->id;
        }
    }
    return margin;
}

static void describe_zones(const struct ctl_cluster *c, struct ctl_survival *out)
{
    size_t len = strlen(out->text);
    char *text = out->text + len;
    size_t room = sizeof out->text - len;
    for (const struct ctl_node *node = c->nodes; node < c->nodes + c->n_nodes; node++) {
        uint32_t group = 0;
        if (*node->zone ? find_margin(c, (struct loss){.zone = node}, &group) >= 0 : node->leaving)
            continue;
        if (!*node->zone)
            (void)snprintf(text, room, "; node %u has no zone", node->id);
        else if (group)
            (void)snprintf(text, room, ", but not of zone %s: group %u would lose its quorum",
                           node->zone, group);
        else
            (void)snprintf(text, room, ", but not of zone %s: too few voting nodes would remain",
                           node->zone);
        return;
    }

    if (c->vote_change_risks_zone) {
        (void)snprintf(text, room, ", but not of every zone while the voting nodes change");
        return;
    }
    out->zone = true;
    (void)snprintf(text, room, ", or of any one zone");
}

static const struct ctl_node *find_vital_relay(const struct ctl_cluster *c)
{
    uint32_t group;
    for (const struct ctl_node *node = c->nodes; node < c->nodes + c->n_nodes; node++)
        if (find_margin(c, (struct loss){.node = node}, &group) < 0)
            return node;
    return NULL;
}

void cluster_survival(const struct ctl_cluster *c, struct ctl_survival *out)
{
    uint32_t group;
    int margin = c->n_groups ? find_margin(c, (struct loss){0}, &group) : 0;
    const struct ctl_node *relay = NULL;
    if (margin > 0 && cluster_count_broken_links(c)) { /* Only single losses are then examined. */
        relay = find_vital_relay(c);
        margin = relay ? 0 : 1;
    }
    *out = (struct ctl_survival){.nodes = margin > 0 ? margin : 0};
    for (const struct ctl_node *node = c->nodes; node < c->nodes + c->n_nodes; node++)
        out->has_zones |= *node->zone != 0;
    if (relay) {
        (void)snprintf(out->text, sizeof out->text,
                       "would not survive the loss of node %u, which relays for others", relay->id);
        return;
    }
    if (margin <= 0) {
        (void)snprintf(out->text, sizeof out->text, "%s",
                       margin ? "may have lost a quorum" : "may not survive the loss of a node");
        return;
    }
    if (margin == 1)
        (void)snprintf(out->text, sizeof out->text, "survives the loss of any one node");
    else
        (void)snprintf(out->text, sizeof out->text, "survives the loss of any %d nodes", margin);
    if (out->has_zones)
        describe_zones(c, out);
}
