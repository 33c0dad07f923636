/* cairnctl_survival.c: the failures that a cluster would survive. */
#include "client/cairnctl/cairnctl_survival.h"

#include <stdio.h>
#include <string.h>

static bool remains(const struct ctl_node *node, const char *lost_zone)
{
    return node && node->answered && (!lost_zone || strcmp(node->zone, lost_zone) != 0);
}

/* Returns how many more nodes may fail after the loss of `lost_zone`, which may be NULL. The result
 * is negative if a majority is already lost. *group is set to the group with the smallest margin,
 * or to 0 if the voting nodes have a smaller one. */
static int find_margin(const struct ctl_cluster *c, const char *lost_zone, uint32_t *group)
{
    int voters = 0;
    int up = 0;
    for (const struct ctl_node *node = c->nodes; node < c->nodes + c->n_nodes; node++) {
        voters += node->votes;
        up += node->votes && remains(node, lost_zone);
    }
    /* Earlier releases do not report which nodes vote. There, all nodes with replicas do. */
    int margin = voters ? up - (voters / 2 + 1) : CTL_REPLICAS_MAX;
    *group = 0;
    for (const struct ctl_group *g = c->groups; g < c->groups + c->n_groups; g++) {
        int spare = -(g->n_replicas / 2 + 1);
        for (int i = 0; i < g->n_replicas; i++)
            spare += !g->replicas[i].quarantined &&
                     remains(cluster_node(c, g->replicas[i].node), lost_zone);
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
        if (*node->zone ? find_margin(c, node->zone, &group) >= 0 : node->leaving)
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
    out->zone = true;
    (void)snprintf(text, room, ", or of any one zone");
}

void cluster_survival(const struct ctl_cluster *c, struct ctl_survival *out)
{
    uint32_t group;
    int margin = c->n_groups ? find_margin(c, NULL, &group) : 0;
    *out = (struct ctl_survival){.nodes = margin > 0 ? margin : 0};
    for (const struct ctl_node *node = c->nodes; node < c->nodes + c->n_nodes; node++)
        out->has_zones |= *node->zone != 0;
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
