#include "client/cairnctl/cairnctl_cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cairnctl/cairnctl_json.h"

static struct ctl_node *find_node(struct ctl_cluster *c, uint32_t id)
{
    for (int i = 0; i < c->n_nodes; i++)
        if (c->nodes[i].id == id)
            return &c->nodes[i];
    return NULL;
}

const struct ctl_node *cluster_node(const struct ctl_cluster *c, uint32_t id)
{
    return find_node((struct ctl_cluster *)c, id);
}

uint32_t cluster_answer_of(const char *status)
{
    return (uint32_t)json_number(status, "node");
}

bool cluster_learn(struct ctl_cluster *c, const char *status)
{
    const char *nodes = json_member(status, "nodes");
    json_text(status, "cluster", c->id, sizeof c->id);
    json_text(status, "version", c->version, sizeof c->version);
    c->first = cluster_answer_of(status);
    c->vote_change_risks_zone = json_true(status, "vote_change_risks_zone");
    for (const char *n = json_item(nodes, NULL); n && c->n_nodes < CTL_NODES_MAX;
         n = json_item(nodes, n)) {
        struct ctl_node *node = &c->nodes[c->n_nodes++];
        node->id = (uint32_t)json_number(n, "id");
        json_text(n, "rpc", node->rpc, sizeof node->rpc);
        json_text(n, "sql", node->sql, sizeof node->sql);
        json_text(n, "http", node->http, sizeof node->http);
        json_text(n, "why", node->why, sizeof node->why);
        json_text(n, "region", node->region, sizeof node->region);
        json_text(n, "zone", node->zone, sizeof node->zone);
        node->votes = json_true(n, "votes");
        node->alive = json_true(n, "alive");
        node->leaving = json_true(n, "leaving");
    }
    return c->n_nodes > 0;
}

const char *cluster_sql_address(const struct ctl_cluster *c, const struct ctl_node *node,
                                char out[CTL_ADDRESS_BYTES])
{
    bool is_any = strncmp(node->sql, "0.0.0.0:", 8) == 0 || strncmp(node->sql, "[::]:", 5) == 0;
    const char *url = strstr(c->url, "://") ? strstr(c->url, "://") + 3 : c->url;
    const char *host = node->id == c->first ? url : node->rpc;
    const char *end = strrchr(host, ':'), *port = strrchr(node->sql, ':');
    if (is_any && end && port)
        snprintf(out, CTL_ADDRESS_BYTES, "%.*s%s", (int)(end - host), host, port);
    else
        snprintf(out, CTL_ADDRESS_BYTES, "%s", node->sql);
    return out;
}

/* ---- an answer ---- */

static struct ctl_group *group_at(struct ctl_cluster *c, uint32_t id)
{
    size_t i = 0;
    while (i < c->n_groups && c->groups[i].id < id)
        i++;
    if (i < c->n_groups && c->groups[i].id == id)
        return &c->groups[i];
    c->groups = realloc(c->groups, (c->n_groups + 1) * sizeof *c->groups);
    if (!c->groups)
        abort();
    memmove(&c->groups[i + 1], &c->groups[i], (c->n_groups - i) * sizeof *c->groups);
    c->n_groups++;
    c->groups[i] = (struct ctl_group){.id = id};
    return &c->groups[i];
}

/* They may be changing: what is known of those that stay is kept. */
static void learn_replicas(struct ctl_group *group, const char *answer)
{
    const char *list = json_member(answer, "replicas");
    const char *coming = json_item(json_member(answer, "coming"), NULL);
    struct ctl_group before = *group;
    group->n_replicas = 0;
    for (const char *r = json_item(list, NULL); r && group->n_replicas < CTL_REPLICAS_MAX;
         r = json_item(list, r)) {
        struct ctl_replica replica = {.node = (uint32_t)strtoul(r, NULL, 10)};
        for (int i = 0; i < before.n_replicas; i++)
            if (before.replicas[i].node == replica.node)
                replica = before.replicas[i];
        group->replicas[group->n_replicas++] = replica;
    }
    group->coming = coming ? (uint32_t)strtoul(coming, NULL, 10) : 0;
    group->known_at = json_number(answer, "committed");
}

static void take_group(struct ctl_cluster *c, struct ctl_node *node, const char *answer)
{
    struct ctl_group *group = group_at(c, (uint32_t)json_number(answer, "id"));
    uint64_t term = json_number(answer, "term"), committed = json_number(answer, "committed");
    uint32_t leader = (uint32_t)json_number(answer, "leader");
    bool leads = leader == node->id;
    if (!group->n_replicas || committed > group->known_at)
        learn_replicas(group, answer);
    if (!c->second_round && committed > group->committed)
        group->committed = committed;
    for (int i = 0; i < group->n_replicas; i++) {
        struct ctl_replica *r = &group->replicas[i];
        if (r->node != node->id)
            continue;
        r->answered = true;
        r->quarantined = json_true(answer, "quarantined");
        r->applied = json_number(answer, "applied");
    }
    if (!group->tablets || (leads && !group->told_by_leader) || term > group->term) {
        group->tablets = json_member(answer, "tablets");
        group->settled_ms =
            json_has(answer, "settled_ms") ? json_number(answer, "settled_ms") : UINT64_MAX;
    }
    if (term > group->term || (term == group->term && (leads || !group->leader))) {
        group->leader = leader;
        group->told_by_leader = leads;
        group->term = term;
    }
}

bool cluster_tablets_are_settled(const struct ctl_cluster *c, uint64_t elapsed_ms)
{
    for (size_t i = 0; i < c->n_groups; i++)
        if (c->groups[i].tablets && c->groups[i].settled_ms <= elapsed_ms)
            return false;
    return true;
}

/* For a node that has its majority, a link that is down says something only about the peer. */
static void take_links(struct ctl_node *node, const char *status)
{
    const char *links = json_member(status, "links");
    bool has_quorum = json_true(status, "quorum");
    char state[16];
    node->links = links;
    node->is_cut_off = json_member(status, "quorum") && !has_quorum;
    memset(node->broken_links, 0, sizeof node->broken_links);
    for (const char *link = json_item(links, NULL); link; link = json_item(links, link)) {
        uint64_t peer = json_number(link, "peer");
        json_text(link, "state", state, sizeof state);
        if (peer <= CTL_NODES_MAX && strcmp(state, "direct") != 0 &&
            (!has_quorum || strcmp(state, "down") != 0))
            node->broken_links[peer / 8] |= (uint8_t)(1 << peer % 8);
    }
}

static bool reports_broken(const struct ctl_node *node, uint32_t peer)
{
    return peer <= CTL_NODES_MAX && node->broken_links[peer / 8] >> peer % 8 & 1;
}

bool cluster_link_is_broken(const struct ctl_node *a, const struct ctl_node *b)
{
    return a->ready && b->ready && (reports_broken(a, b->id) || reports_broken(b, a->id));
}

int cluster_count_broken_links(const struct ctl_cluster *c)
{
    int count = 0;
    for (int i = 0; i < c->n_nodes; i++)
        for (int k = 0; k < i; k++)
            count += cluster_link_is_broken(&c->nodes[i], &c->nodes[k]);
    return count;
}

bool cluster_is_same_zone(const struct ctl_node *a, const struct ctl_node *b)
{
    return strcmp(a->zone, b->zone) == 0 && strcmp(a->region, b->region) == 0;
}

uint64_t cluster_round_trip_us(const struct ctl_cluster *c, const char *from, const char *to)
{
    uint64_t least_us = 0;
    for (const struct ctl_node *n = c->nodes; n < c->nodes + c->n_nodes; n++) {
        if (strcmp(n->region, from) != 0)
            continue;
        for (const char *link = json_item(n->links, NULL); link; link = json_item(n->links, link)) {
            const struct ctl_node *peer = cluster_node(c, (uint32_t)json_number(link, "peer"));
            uint64_t us = json_number(link, "round_trip_us");
            if (us && peer && strcmp(peer->region, to) == 0 && (!least_us || us < least_us))
                least_us = us;
        }
    }
    return least_us;
}

void cluster_take(struct ctl_cluster *c, const char *status)
{
    struct ctl_node *node = find_node(c, cluster_answer_of(status));
    char id[sizeof c->id];
    if (!node || (*json_text(status, "cluster", id, sizeof id) && strcmp(id, c->id) != 0))
        return;
    node->answered = node->alive = true;
    node->ready = json_true(status, "ready");
    node->troubles = json_member(status, "troubles");
    node->warnings = json_member(status, "warnings");
    node->uptime_us = json_number(status, "uptime_us");
    node->memory_bytes = json_number(status, "memory_bytes");
    node->sessions = 0;
    if (json_member(status, "unsplit_tables"))
        c->unsplit_tables = json_member(status, "unsplit_tables");
    take_links(node, status);
    const char *sessions = json_member(status, "sessions"), *groups = json_member(status, "groups");
    for (const char *s = json_item(sessions, NULL); s; s = json_item(sessions, s))
        node->sessions++;
    for (const char *g = json_item(groups, NULL); g; g = json_item(groups, g))
        take_group(c, node, g);
    const char *leaderless = json_member(status, "leaderless");
    for (const char *g = json_item(leaderless, NULL); g; g = json_item(leaderless, g)) {
        struct ctl_group *group = group_at(c, (uint32_t)json_number(g, "id"));
        group->tables = json_member(g, "tables");
        if (!group->tablets) { /* A replica's list replaces this one, which has no sizes. */
            group->tablets = json_member(g, "tablets");
            group->settled_ms = UINT64_MAX;
        }
        if (!group->n_replicas)
            learn_replicas(group, g);
    }
}

void cluster_take_starting(struct ctl_cluster *c, uint32_t id, const char *status)
{
    struct ctl_node *node = find_node(c, id);
    if (!node || (node->leaving && !node->alive)) /* that is its successor */
        return;
    node->answered = node->alive = true;
    node->troubles = json_member(status, "troubles");
}

bool cluster_is_behind(const struct ctl_cluster *c, uint32_t node)
{
    for (size_t i = 0; i < c->n_groups; i++) {
        const struct ctl_group *g = &c->groups[i];
        for (int k = 0; k < g->n_replicas; k++) {
            const struct ctl_replica *r = &g->replicas[k];
            if (r->node == node && r->answered && (r->quarantined || r->applied < g->committed))
                return true;
        }
    }
    return false;
}

/* ---- the verdict ---- */

static void judge_group(struct ctl_cluster *c, struct ctl_group *g)
{
    int alive = 0, cut_off = 0;
    uint32_t missing = 0;
    const struct ctl_replica *late = NULL;
    for (int i = 0; i < g->n_replicas; i++) {
        const struct ctl_node *node = cluster_node(c, g->replicas[i].node);
        bool is_alive = node && node->alive;
        alive += is_alive;
        cut_off += is_alive && node->is_cut_off;
        if (!is_alive)
            missing = g->replicas[i].node;
        else if (g->replicas[i].answered &&
                 (g->replicas[i].quarantined || g->replicas[i].applied < g->committed))
            late = &g->replicas[i];
    }
    const struct ctl_node *leader = cluster_node(c, g->leader);
    g->state = CTL_DEGRADED;
    g->note[0] = 0;
    if (alive <= g->n_replicas / 2) {
        g->state = CTL_DOWN;
        g->leader = 0;
        snprintf(g->note, sizeof g->note, "no quorum: %d of %d replicas", alive, g->n_replicas);
    } else if (!leader || !leader->alive) {
        g->state = CTL_DOWN;
        g->leader = 0;
        snprintf(g->note, sizeof g->note, "no leader yet");
    } else if (cut_off > g->n_replicas / 2) { /* They can elect a leader, but it serves nothing. */
        g->state = CTL_DOWN;
        snprintf(g->note, sizeof g->note, "cut off from the cluster");
    } else if (g->coming) {
        snprintf(g->note, sizeof g->note, "being copied to node %u", g->coming);
    } else if (missing) {
        snprintf(g->note, sizeof g->note, "under-replicated: node %u is down", missing);
    } else if (late && late->quarantined) {
        snprintf(g->note, sizeof g->note, "node %u is being refilled", late->node);
    } else if (late) {
        snprintf(g->note, sizeof g->note, "node %u is %llu entries behind", late->node,
                 (unsigned long long)(g->committed - late->applied));
    } else {
        g->state = CTL_OK;
        snprintf(g->note, sizeof g->note, "ok");
    }
}

/* Nodes that are not as they should be. */
struct tally {
    int down, starting, silent, troubled;
    int idle; /* of the troubled: they serve nothing */
    int broken_links;
};

static void append(struct ctl_cluster *c, const char *text)
{
    size_t len = strlen(c->summary);
    snprintf(c->summary + len, sizeof c->summary - len, "%s", text);
}

static void summarise(struct ctl_cluster *c, const struct tally *t, size_t groups[3])
{
    static const char *const names[] = {"healthy", "DEGRADED", "UNAVAILABLE"};
    char part[120];
    snprintf(c->summary, sizeof c->summary, "%s: %d of %d nodes up", names[c->state],
             c->n_nodes - t->down, c->n_nodes);
    if (t->starting) {
        snprintf(part, sizeof part, " (%d starting)", t->starting);
        append(c, part);
    }
    if (t->silent) {
        snprintf(part, sizeof part, " (%d silent on the http address)", t->silent);
        append(c, part);
    }
    if (t->troubled) {
        snprintf(part, sizeof part, " (%d in trouble)", t->troubled);
        append(c, part);
    }
    if (groups[CTL_DOWN])
        snprintf(part, sizeof part, ", %zu of %zu groups serve nothing", groups[CTL_DOWN],
                 c->n_groups);
    else if (c->state == CTL_DOWN && (groups[CTL_DEGRADED] || t->down))
        snprintf(part, sizeof part, ", too few of them serve");
    else if (groups[CTL_DEGRADED])
        snprintf(part, sizeof part, ", %zu of %zu groups miss a replica; everything is served",
                 groups[CTL_DEGRADED], c->n_groups);
    else
        snprintf(part, sizeof part, ", every replica in place");
    append(c, part);
    if (t->broken_links) {
        snprintf(part, sizeof part, "; %d %s broken", t->broken_links,
                 t->broken_links == 1 ? "link is" : "links are");
        append(c, part);
    }
}

/* A damaged file costs its rows there, not the node; one that drains serves too. */
static bool is_idle(const struct ctl_node *node)
{
    char kind[32];
    for (const char *t = json_item(node->troubles, NULL); t; t = json_item(node->troubles, t))
        if (strcmp(json_text(t, "kind", kind, sizeof kind), "damage") != 0 &&
            strcmp(kind, "draining") != 0 && strcmp(kind, "icu") != 0)
            return true;
    return false;
}

struct votes {
    int all, alive, idle;
};

static struct votes count_votes(const struct ctl_cluster *c)
{
    struct votes votes = {0};
    for (const struct ctl_node *node = c->nodes; node < c->nodes + c->n_nodes; node++) {
        if (!node->votes)
            continue;
        votes.all++;
        votes.alive += node->alive;
        votes.idle += node->ready && is_idle(node);
    }
    return votes;
}

bool cluster_lacks_majority(const struct ctl_cluster *c)
{
    /* The first answer may come from a node that is cut off, and that has an old list of votes. */
    for (const struct ctl_node *node = c->nodes; node < c->nodes + c->n_nodes; node++)
        if (node->id != c->first && node->ready && !node->is_cut_off)
            return false;

    struct votes votes = count_votes(c);
    return votes.all && 2 * votes.alive <= votes.all;
}

void cluster_judge(struct ctl_cluster *c)
{
    struct tally t = {.broken_links = cluster_count_broken_links(c)};
    size_t groups[3] = {0};
    for (int i = 0; i < c->n_nodes; i++) {
        struct ctl_node *node = &c->nodes[i];
        t.down += !node->alive;
        t.starting += node->answered && !node->ready;
        t.silent += node->alive && !node->answered;
        t.troubled += node->ready && json_item(node->troubles, NULL);
        t.idle += node->ready && is_idle(node);
        node->leads = 0;
    }
    c->state =
        t.down || t.starting || t.silent || t.troubled || t.broken_links ? CTL_DEGRADED : CTL_OK;
    struct votes votes = count_votes(c);
    bool too_few_serve = t.idle > (c->n_nodes - 1) / 2 && votes.idle > (votes.all - 1) / 2;
    if (too_few_serve)
        c->state = CTL_DOWN;
    if (t.idle && t.idle + t.down + t.starting == c->n_nodes)
        c->state = CTL_DOWN;
    for (size_t i = 0; i < c->n_groups; i++) {
        judge_group(c, &c->groups[i]);
        groups[c->groups[i].state]++;
        if (c->groups[i].state > c->state)
            c->state = c->groups[i].state;
        struct ctl_node *leader = find_node(c, c->groups[i].leader);
        if (leader)
            leader->leads++;
    }
    summarise(c, &t, groups);
}

void cluster_done(struct ctl_cluster *c)
{
    free(c->groups);
    c->groups = NULL;
    c->n_groups = 0;
}
