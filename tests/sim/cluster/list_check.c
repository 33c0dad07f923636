/* list_check.c: finds the anomalies in a list-append history (list_history.h). */
#include <stdlib.h>

#include "base/mem.h"
#include "tests/sim/cluster/list_history.h"

/* An edge says that one event must precede another, because of operation `op`. Node T is the commit
 * of transaction T, and node last_txn + S is snapshot S. */
struct edge {
    uint32_t from, to, op;
    uint32_t next; /* The next edge with the same `to`, counted from 1. */
    const char *why;
};

struct checker {
    struct list_history *h;
    uint32_t *positions; /* For each append, its position in the final list from 1, or 0. */
    /* For each append, the first moment when a client knew that it or a later element of its list
     * was committed. */
    uint64_t *known_ns;
    struct buf timeline;     /* Edges between commits and snapshots. */
    struct buf dependencies; /* Edges between SERIALIZABLE transactions. */
};

/* ---- the final lists ---- */

static void place_elements(struct checker *c, uint32_t key)
{
    struct list_history *h = c->h;
    const uint32_t *elements = list_history_elements(h, h->finals[key]);
    for (uint32_t i = 0; i < h->finals[key].count; i++) {
        uint32_t element = elements[i];
        const struct list_op *op = &h->ops[element];
        struct list_txn *t = &h->txns[op->txn];
        if (!op->is_append || op->key != key)
            list_history_fail(h, "key %u has %u, which was never appended to it", key, element);
        else if (c->positions[element])
            list_history_fail(h, "duplicate: key %u has %u twice", key, element);
        else if (op->undone_at || t->outcome == LIST_ABORTED)
            list_history_fail(h, "aborted write: key %u has %u, which was rolled back", key,
                              element);
        else if (i && h->ops[elements[i - 1]].txn == op->txn && elements[i - 1] > element)
            list_history_fail(h, "reordered writes: key %u has %u too late", key, element);
        c->positions[element] = i + 1;
        if (t->outcome == LIST_UNKNOWN) {
            t->outcome = LIST_COMMITTED;
            t->end_ns = UINT64_MAX;
        }
    }
}

static bool has_taken_effect(const struct list_history *h, const struct list_op *op)
{
    return h->txns[op->txn].outcome == LIST_COMMITTED && !op->undone_at;
}

static void find_lost_appends(struct checker *c)
{
    struct list_history *h = c->h;
    for (uint32_t id = 1; id <= h->last_op; id++) {
        const struct list_op *op = &h->ops[id];
        c->known_ns[id] = h->txns[op->txn].end_ns;
        if (op->is_append && !op->is_optional && has_taken_effect(h, op) && !c->positions[id])
            list_history_fail(h, "lost write: key %u lacks %u, which was committed", op->key, id);
    }
}

/* ---- single reads ---- */

/* Returns how many elements of the list that an operation saw precede its transaction's own. */
static uint32_t count_foreign(struct list_history *h, uint32_t id)
{
    const struct list_op *op = &h->ops[id];
    const uint32_t *seen = list_history_elements(h, op->seen);
    uint32_t count = op->seen.count;
    for (uint32_t own = id; own; own = h->ops[own].previous) {
        const struct list_op *write = &h->ops[own];
        if (!write->is_append || write->key != op->key ||
            (write->undone_at && write->undone_at <= id))
            continue;
        if (count && seen[count - 1] == own)
            count--;
        else
            list_history_fail(h, "own write missed: operation %u on key %u does not show %u", id,
                              op->key, own);
    }
    return count;
}

static void check_prefix(struct checker *c, uint32_t id)
{
    struct list_history *h = c->h;
    const struct list_op *op = &h->ops[id];
    const uint32_t *seen = list_history_elements(h, op->seen);
    uint32_t count = count_foreign(h, id);
    for (uint32_t i = 0; i < count; i++) {
        const struct list_op *write = &h->ops[seen[i]];
        if (!has_taken_effect(h, write) || write->txn == op->txn)
            list_history_fail(h, "aborted read: operation %u on key %u shows %u", id, op->key,
                              seen[i]);
        else if (write->key != op->key || c->positions[seen[i]] != i + 1)
            list_history_fail(h, "incompatible order: operation %u on key %u shows %u at %u", id,
                              op->key, seen[i], i + 1);
    }
    if (c->positions[id] && c->positions[id] != op->seen.count)
        list_history_fail(h, "incompatible order: %u was appended to key %u at %u and is at %u", id,
                          op->key, op->seen.count, c->positions[id]);
    if (count && op->seen_ns < c->known_ns[seen[count - 1]])
        c->known_ns[seen[count - 1]] = op->seen_ns;
}

/* Whoever knows of an element also knows of the earlier ones. */
static void spread_knowledge(struct checker *c, uint32_t key)
{
    const uint32_t *elements = list_history_elements(c->h, c->h->finals[key]);
    for (uint32_t i = c->h->finals[key].count; i > 1; i--) {
        if (c->known_ns[elements[i - 1]] < c->known_ns[elements[i - 2]])
            c->known_ns[elements[i - 2]] = c->known_ns[elements[i - 1]];
    }
}

/* Returns the element at a position of the key's final list, counted from 1, or 0 if there is
 * none. */
static uint32_t find_element(const struct list_history *h, uint32_t key, uint32_t position)
{
    struct list_value list = h->finals[key];
    return position && position <= list.count ? list_history_elements(h, list)[position - 1] : 0;
}

static void check_real_time(struct checker *c, uint32_t id, uint32_t missed)
{
    struct list_history *h = c->h;
    const struct list_op *op = &h->ops[id];
    uint64_t begin_ns = h->snapshots[op->snapshot].begin_ns;
    uint64_t known_ns = c->known_ns[missed];
    if (missed && known_ns < begin_ns && begin_ns - known_ns > h->txns[op->txn].staleness_ns)
        list_history_fail(h,
                          "stale read: operation %u on key %u began at %.6f and misses %u, which "
                          "was known at %.6f",
                          id, op->key, (double)begin_ns / 1e9, missed, (double)known_ns / 1e9);
}

/* ---- edges ---- */

static void add_edge(struct buf *edges, uint32_t from, uint32_t to, const char *why, uint32_t op)
{
    if (from && to && from != to)
        buf_put(edges, &(struct edge){from, to, op, 0, why}, sizeof(struct edge));
}

static void add_dependency(struct checker *c, uint32_t from, uint32_t to, const char *why,
                           uint32_t op)
{
    const struct list_txn *txns = c->h->txns;
    if (txns[from].isolation == LIST_SERIALIZABLE && txns[from].outcome == LIST_COMMITTED &&
        txns[to].isolation == LIST_SERIALIZABLE && txns[to].outcome == LIST_COMMITTED)
        add_edge(&c->dependencies, from, to, why, op);
}

static void order_write(struct checker *c, uint32_t id)
{
    struct list_history *h = c->h;
    const struct list_op *op = &h->ops[id];
    uint32_t earlier = h->ops[find_element(h, op->key, c->positions[id] - 1)].txn;
    check_real_time(c, id, find_element(h, op->key, c->positions[id] + 1));
    if (earlier == op->txn)
        return;
    bool needs_snapshot = h->txns[op->txn].isolation != LIST_READ_COMMITTED;
    add_edge(&c->timeline, earlier, needs_snapshot ? h->last_txn + op->snapshot : op->txn, "ww",
             id);
    add_dependency(c, earlier, op->txn, "ww", id);
}

static void order_read(struct checker *c, uint32_t id)
{
    struct list_history *h = c->h;
    const struct list_op *op = &h->ops[id];
    uint32_t count = count_foreign(h, id);
    uint32_t missed = find_element(h, op->key, count + 1);
    uint32_t writer = h->ops[find_element(h, op->key, count)].txn;
    uint32_t next_writer = h->ops[missed].txn;
    if (writer && writer == next_writer)
        list_history_fail(h, "intermediate read: operation %u on key %u misses %u", id, op->key,
                          missed);
    check_real_time(c, id, missed);
    /* Under READ COMMITTED, a row that the transaction has locked shows its latest version. */
    uint32_t reader = h->last_txn + op->snapshot;
    if (h->txns[op->txn].isolation == LIST_READ_COMMITTED &&
        (op->is_locking || count < op->seen.count))
        reader = has_taken_effect(h, op) ? op->txn : 0;
    add_edge(&c->timeline, writer, reader, "wr", id);
    add_edge(&c->timeline, reader, next_writer, "rw", id);
    if (!op->is_append) {
        add_dependency(c, writer, op->txn, "wr", id);
        add_dependency(c, op->txn, next_writer, "rw", id);
    }
}

static void order_snapshots(struct checker *c)
{
    const struct list_history *h = c->h;
    for (uint32_t id = 1; id <= h->last_snapshot; id++) {
        const struct list_snapshot *s = &h->snapshots[id];
        if (s->previous)
            add_edge(&c->timeline, h->last_txn + s->previous, h->last_txn + id, "then", 0);
        add_edge(&c->timeline, h->last_txn + id, s->txn, "then", 0);
    }
}

/* ---- cycles ---- */

struct graph {
    struct edge *edges;
    uint32_t *unvisited;  /* For each node, the next incoming edge to follow, counted from 1. */
    uint32_t *reached_by; /* For each node on the search path, the edge that leaves it. */
    bool *is_on_path;
};

static void report_cycle(struct list_history *h, const struct graph *g, const struct edge *first,
                         const char *kind)
{
    struct buf text = {0};
    for (const struct edge *e = first;; e = &g->edges[g->reached_by[e->to] - 1]) {
        bool is_commit = e->from <= h->last_txn;
        buf_printf(&text, " %s T%u, %s", is_commit ? "commit" : "snapshot",
                   is_commit ? e->from : h->snapshots[e->from - h->last_txn].txn, e->why);
        if (e->op)
            buf_printf(&text, " by operation %u on key %u", e->op, h->ops[e->op].key);
        buf_put_u8(&text, ';');
        if (e->to == first->from)
            break;
    }
    list_history_fail(h, "%s cycle:%.*s", kind, (int)text.len - 1, (const char *)text.data);
    buf_done(&text);
}

/* Searches depth-first against the direction of the edges. Returns an edge of a cycle, or NULL. */
static const struct edge *search(struct graph *g, uint32_t start)
{
    uint32_t node = start;
    g->is_on_path[start] = true;
    while (node != start || g->unvisited[start]) {
        uint32_t index = g->unvisited[node];
        if (!index) {
            g->is_on_path[node] = false;
            node = g->edges[g->reached_by[node] - 1].to;
            continue;
        }
        const struct edge *e = &g->edges[index - 1];
        g->unvisited[node] = e->next;
        if (g->is_on_path[e->from])
            return e;
        node = e->from;
        g->reached_by[node] = index;
        g->is_on_path[node] = true;
    }
    g->is_on_path[start] = false;
    return NULL;
}

static void find_cycle(struct list_history *h, struct buf *edges, const char *kind)
{
    size_t nodes = (size_t)h->last_txn + h->last_snapshot + 1;
    struct graph g = {.edges = (struct edge *)edges->data,
                      .unvisited = mem_zalloc(nodes, sizeof *g.unvisited),
                      .reached_by = mem_zalloc(nodes, sizeof *g.reached_by),
                      .is_on_path = mem_zalloc(nodes, sizeof *g.is_on_path)};
    for (uint32_t i = 0; i < edges->len / sizeof(struct edge); i++) {
        g.edges[i].next = g.unvisited[g.edges[i].to];
        g.unvisited[g.edges[i].to] = i + 1;
    }
    for (uint32_t node = 1; node < nodes && !h->failure[0]; node++) {
        const struct edge *e = search(&g, node);
        if (e)
            report_cycle(h, &g, e, kind);
    }
    free(g.unvisited);
    free(g.reached_by);
    free(g.is_on_path);
}

bool list_history_check(struct list_history *h)
{
    size_t ops = (size_t)h->last_op + 1;
    struct checker c = {.h = h,
                        .positions = mem_zalloc(ops, sizeof *c.positions),
                        .known_ns = mem_zalloc(ops, sizeof *c.known_ns)};
    for (uint32_t key = 0; key < LIST_RECORDS_MAX; key++)
        place_elements(&c, key);
    find_lost_appends(&c);
    for (uint32_t id = 1; id <= h->last_op; id++) {
        if (h->ops[id].has_seen)
            check_prefix(&c, id);
    }
    for (uint32_t key = 0; key < LIST_RECORDS_MAX; key++)
        spread_knowledge(&c, key);
    for (uint32_t id = 1; id <= h->last_op; id++) {
        if (c.positions[id])
            order_write(&c, id);
        if (h->ops[id].has_seen)
            order_read(&c, id);
    }
    order_snapshots(&c);
    find_cycle(h, &c.timeline, "snapshot");
    find_cycle(h, &c.dependencies, "serialization");
    free(c.positions);
    free(c.known_ns);
    buf_done(&c.timeline);
    buf_done(&c.dependencies);
    return !h->failure[0];
}
