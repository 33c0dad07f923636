/* Text search ranking. ts_rank scores by the frequency and proximity of the query's lexemes.
 * ts_rank_cd scores by cover density (Clarke, Cormack and Tudhope). Each sum uses float or double
 * exactly as in PostgreSQL, because applications can see the last digit. */
#include <math.h>

#include "types/func/kern_row.h"
#include "types/search/match.h"
#include "types/type/sort.h"

enum normalization {
    BY_LOG_LENGTH = 1,
    BY_LENGTH = 2,
    BY_COVER_DISTANCE = 4,
    BY_UNIQUE = 8,
    BY_LOG_UNIQUE = 16,
    BY_ITSELF = 32,
};

struct ranking {
    float weights[4];
    const struct bytes_view *vector, *query;
    /* The tsvector's number of distinct lexemes, and its length counting every position. */
    uint32_t n_lexemes, length;
    int32_t method;
    struct arena *arena;
};

static int read_weights(const struct bytes_view *v, float *weights, struct err *err)
{
    struct array a;
    struct datum d;
    if (!array_open(v, &a) || a.n_dims != 1)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "array of weight must be one-dimensional");
    if (a.n < 4)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "array of weight is too short");
    for (uint32_t i = 0; array_next(&a, &d); i++) {
        if (d.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "array of weight must not contain nulls");
        if (i < 4 && d.u.f32 > 1)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "weight out of range");
        if (i < 4 && d.u.f32 >= 0)
            weights[i] = d.u.f32;
    }
    return 0;
}

/* Reads the arguments of a ranking function, ([weights,] vector, query [, method]), into *k. */
static int read_arguments(struct kern_row *r, struct ranking *k, struct err *err)
{
    uint32_t at = r->call->info->args[0] == TYPE_FLOAT4_ARRAY;
    *k = (struct ranking){.weights = {0.1F, 0.2F, 0.4F, 1.0F},
                          .vector = &r->arg[at].u.bytes,
                          .query = &r->arg[at + 1].u.bytes,
                          .n_lexemes = tsvector_count(&r->arg[at].u.bytes),
                          .method = r->n_args > at + 2 ? r->arg[at + 2].u.i32 : 0,
                          .arena = r->arena};
    for (uint32_t i = 0; k->method & (BY_LOG_LENGTH | BY_LENGTH) && i < k->n_lexemes; i++) {
        uint32_t n = tsvector_lexeme(k->vector, i).n_positions;
        k->length += n ? n : 1;
    }
    return at ? read_weights(&r->arg[0].u.bytes, k->weights, err) : 0;
}

/* ---- ts_rank --------------------------------------------------------------------------------- */

static int compare_nodes(const void *a, const void *b, void *ctx)
{
    const struct ts_node *x = a, *y = b;
    return ts_compare_text(x->text, x->len, y->text, y->len);
}

/* Reduces the query's nodes to its distinct lexemes, sorted, and drops the operators. */
static void keep_lexemes(struct tsquery *q)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < q->n; i++)
        if (q->nodes[i].kind == TS_LEXEME)
            q->nodes[n++] = q->nodes[i];
    sort_items(q->nodes, n, sizeof *q->nodes, compare_nodes, NULL);
    q->n = 0;
    for (uint32_t i = 0; i < n; i++)
        if (!q->n || compare_nodes(&q->nodes[i], &q->nodes[q->n - 1], NULL))
            q->nodes[q->n++] = q->nodes[i];
}

/* The position list used for a lexeme that has no positions. It holds one occurrence at the maximum
 * position with the lowest weight. */
static const uint8_t default_position[] = {TS_POSITION_MAX & 0xff, TS_POSITION_MAX >> 8};

static struct ts_lexeme placed_lexeme(const struct ranking *k, uint32_t i)
{
    struct ts_lexeme l = tsvector_lexeme(k->vector, i);
    return l.n_positions ? l : (struct ts_lexeme){.n_positions = 1, .positions = default_position};
}

static float weight_at(const struct ranking *k, const struct ts_lexeme *l, uint32_t i)
{
    return k->weights[ts_position(l, i) >> TS_WEIGHT_SHIFT];
}

/* Ranks by lexeme frequency. The nth occurrence contributes its weight times 1/n^2, except that the
 * occurrence with the highest weight counts in full. The result is divided by pi^2/6, the sum of
 * all 1/n^2. */
static float rank_occurrences(const struct ranking *k, const struct tsquery *q)
{
    float rank = 0;
    for (const struct ts_node *node = q->nodes; node < q->nodes + q->n; node++) {
        uint32_t first, n = tsvector_find(k->vector, node->text, node->len, node->prefix, &first);
        for (uint32_t at = first; at < first + n && !compute_over(2); at++) {
            struct ts_lexeme l = placed_lexeme(k, at);
            float sum = 0, most = -1, most_counted = 0;
            for (uint32_t i = 0; i < l.n_positions; i++) {
                float counted = weight_at(k, &l, i) / (float)((i + 1) * (i + 1));
                sum += counted;
                if (weight_at(k, &l, i) > most) {
                    most = weight_at(k, &l, i);
                    most_counted = counted;
                }
            }
            rank = (float)(rank + (most + sum - most_counted) / 1.64493406685);
        }
    }
    return rank / (float)q->n;
}

static float add_pairs(const struct ranking *k, const struct ts_lexeme *a,
                       const struct ts_lexeme *b, float rank)
{
    for (uint32_t i = 0; i < a->n_positions && !compute_over(b->n_positions); i++) {
        for (uint32_t j = 0; j < b->n_positions; j++) {
            int apart =
                (ts_position(a, i) & TS_POSITION_MAX) - (ts_position(b, j) & TS_POSITION_MAX);
            apart = apart < 0 ? -apart : apart;
            if (!apart && a->positions != default_position && b->positions != default_position)
                continue;
            float nearness =
                !apart || apart > 100 ? 1e-30F : (float)(1 / (1.005 + 0.05 * exp(apart / 1.5 - 2)));
            float pair = (float)sqrt((double)(weight_at(k, a, i) * weight_at(k, b, j) * nearness));
            rank = rank < 0 ? pair : (float)(1.0 - (1.0 - rank) * (1.0 - pair));
        }
    }
    return rank;
}

static float rank_nearness(const struct ranking *k, const struct tsquery *q)
{
    struct ts_lexeme *found = arena_array(k->arena, struct ts_lexeme, q->n);
    uint32_t n_found = 0;
    float rank = -1;
    for (const struct ts_node *node = q->nodes; node < q->nodes + q->n; node++) {
        uint32_t first, n = tsvector_find(k->vector, node->text, node->len, node->prefix, &first);
        for (uint32_t at = first; at < first + n && !compute_over(1); at++) {
            found[n_found] = placed_lexeme(k, at);
            for (uint32_t i = 0; i < n_found; i++)
                rank = add_pairs(k, &found[n_found], &found[i], rank);
        }
        n_found += n > 0;
    }
    return rank < 0 ? 1e-20F : rank;
}

ROW_KERNEL(ts_rank)
{
    struct ranking k;
    int rc = read_arguments(r, &k, err);
    struct tsquery q = tsquery_open(k.query, r->arena);
    if (rc || !k.n_lexemes || !q.n)
        return rc ? rc : give_f32(r, 0);
    bool wants_all = q.nodes[q.n - 1].kind == TS_AND || q.nodes[q.n - 1].kind == TS_PHRASE;
    keep_lexemes(&q);
    float rank = wants_all && q.n > 1 ? rank_nearness(&k, &q) : rank_occurrences(&k, &q);
    if (k.method & BY_LOG_LENGTH)
        rank = (float)(rank / (log(k.length + 1.0) / log(2.0)));
    if (k.method & BY_LENGTH)
        rank /= (float)k.length;
    if (k.method & BY_UNIQUE)
        rank /= (float)k.n_lexemes;
    if (k.method & BY_LOG_UNIQUE)
        rank = (float)(rank / (log(k.n_lexemes + 1.0) / log(2.0)));
    return give_f32(r, k.method & BY_ITSELF ? rank / (rank + 1) : rank);
}

/* ---- ts_rank_cd ------------------------------------------------------------------------------ */

/* One occurrence in the tsvector of a lexeme that appears in the query. */
struct hit {
    uint16_t position; /* The position, including its weight bits. */
    uint32_t lexeme;
};

struct covering {
    struct ts_matcher matcher;
    /* For each query node, the range of tsvector lexemes that it matches. */
    uint32_t *first, *count;
    struct hit *hits; /* The occurrences, sorted by position. */
    uint32_t n_hits;
    uint32_t from, to; /* The inclusive range of `hits` that is being tested. */
};

static uint32_t place_of(const struct hit *hit)
{
    return hit->position & TS_POSITION_MAX;
}

static int compare_hits(const void *a, const void *b, void *ctx)
{
    const struct hit *x = a, *y = b;
    int cmp = (int)place_of(x) - (int)place_of(y);
    if (!cmp)
        cmp = x->position - y->position;
    return cmp ? cmp : (int)x->lexeme - (int)y->lexeme;
}

static int gather_hits(const struct ranking *k, struct covering *c, struct buf *hits,
                       struct err *err)
{
    for (uint32_t i = 0; i < c->matcher.query.n; i++) {
        const struct ts_node *node = &c->matcher.query.nodes[i];
        if (node->kind == TS_LEXEME)
            c->count[i] =
                tsvector_find(k->vector, node->text, node->len, node->prefix, &c->first[i]);
        for (uint32_t at = c->first[i]; at < c->first[i] + c->count[i]; at++) {
            struct ts_lexeme l = tsvector_lexeme(k->vector, at);
            for (uint32_t p = 0; p < l.n_positions; p++)
                if (ts_weight_counts(node, ts_position(&l, p)))
                    buf_put(hits, &(struct hit){ts_position(&l, p), at}, sizeof(struct hit));
            int rc = type_check_room(k->arena, hits->len, err);
            if (rc)
                return rc;
        }
    }
    size_t n = hits->len / sizeof *c->hits;
    c->hits = (struct hit *)hits->data;
    sort_items(c->hits, n, sizeof *c->hits, compare_hits, NULL);
    for (size_t i = 0; i < n; i++)
        if (!c->n_hits || compare_hits(&c->hits[i], &c->hits[c->n_hits - 1], NULL))
            c->hits[c->n_hits++] = c->hits[i];
    return 0;
}

static enum ts_answer find_in_range(const void *ctx, const struct ts_node *node, uint32_t i,
                                    struct buf *places)
{
    const struct covering *c = ctx;
    enum ts_answer answer = TS_NO;
    compute_tick((c->to - c->from) / 32);
    for (const struct hit *hit = c->hits + c->from; hit <= c->hits + c->to; hit++) {
        if (hit->lexeme - c->first[i] >= c->count[i] || !ts_weight_counts(node, hit->position))
            continue;
        if (!places)
            return TS_YES;
        buf_put(places, &(uint32_t){place_of(hit)}, sizeof(uint32_t));
        answer = TS_YES;
    }
    return answer;
}

/* Finds the cover that ends first among those that begin at or after hit `start`. A cover is a
 * minimal range of hits that satisfies the query. The range is left in c->from and c->to. */
static int find_cover(struct covering *c, uint32_t start, bool *found, struct err *err)
{
    const struct ts_document stretch = {find_in_range, c};
    int rc = 0;
    *found = false;
    c->from = start;
    for (uint32_t to = start; !rc && !*found && to < c->n_hits; to++) {
        c->to = to;
        rc = ts_match(&c->matcher, &stretch, found, err);
    }
    bool holds = !*found;
    for (uint32_t from = c->to + 1; !rc && !holds && from > start;) {
        c->from = --from;
        rc = ts_match(&c->matcher, &stretch, &holds, err);
    }
    return rc;
}

static double cover_density(const struct ranking *k, const struct covering *c)
{
    double inverse_sum = 0;
    for (uint32_t i = c->from; i <= c->to; i++)
        inverse_sum += 1.0 / k->weights[c->hits[i].position >> TS_WEIGHT_SHIFT];
    uint32_t steps = c->to - c->from;
    uint32_t span = place_of(&c->hits[c->to]) - place_of(&c->hits[c->from]);
    uint32_t noise = span >= steps ? span - steps : steps / 2;
    return (steps + 1) / inverse_sum / (1 + noise);
}

static int sum_covers(const struct ranking *k, struct covering *c, double *out, struct err *err)
{
    double sum = 0, nearness = 0, middle_before = 0;
    uint32_t n = 0;
    for (uint32_t start = 0;; start = c->from + 1, n++) {
        bool found;
        int rc = find_cover(c, start, &found, err);
        if (rc)
            return rc;
        if (!found)
            break;
        double middle = (place_of(&c->hits[c->from]) + place_of(&c->hits[c->to])) / 2.0;
        sum += cover_density(k, c);
        nearness += n && middle > middle_before ? 1 / (middle - middle_before) : 0;
        middle_before = middle;
    }
    if (n && k->method & BY_LOG_LENGTH)
        sum /= log(k->length + 1.0);
    if (n && k->method & BY_LENGTH)
        sum /= k->length;
    if (nearness > 0 && k->method & BY_COVER_DISTANCE)
        sum /= n / nearness;
    if (n && k->method & BY_UNIQUE)
        sum /= k->n_lexemes;
    if (n && k->method & BY_LOG_UNIQUE)
        sum /= log(k->n_lexemes + 1.0) / log(2.0);
    *out = k->method & BY_ITSELF ? sum / (sum + 1) : sum;
    return 0;
}

ROW_KERNEL(ts_rank_cd)
{
    struct ranking k;
    int rc = read_arguments(r, &k, err);
    if (rc)
        return rc;
    struct covering c = {.matcher = ts_matcher_open(k.query, r->arena)};
    double rank = 0;
    c.first = arena_array(r->arena, uint32_t, c.matcher.query.n + 1);
    c.count = arena_array(r->arena, uint32_t, c.matcher.query.n + 1);
    rc = gather_hits(&k, &c, r->text, err);
    if (!rc)
        rc = sum_covers(&k, &c, &rank, err);
    ts_matcher_close(&c.matcher);
    return rc ? rc : give_f32(r, (float)rank);
}
