/* Evaluation of a tsquery against a document. */
#include "types/search/match.h"

#include "base/runtime/compute.h"
#include "types/type/sort.h"

/* The value of one query node. Its `n` positions are stored in the matcher's `places` buffer
 * starting at index `first`. The positions of an operator overwrite those of its operands. */
struct ts_value {
    enum ts_answer answer;
    bool inverse; /* True if the node matches at every position except the listed ones. */
    uint32_t first, n;
    uint32_t width; /* The distance from the first lexeme of a match to its last. */
};

struct ts_matcher ts_matcher_open(const struct bytes_view *query, struct arena *arena)
{
    struct ts_matcher m = {.query = tsquery_open(query, arena), .arena = arena};
    m.values = arena_array(arena, struct ts_value, m.query.n + 1);
    return m;
}

void ts_matcher_close(struct ts_matcher *m)
{
    buf_done(&m->places);
}

static uint32_t *places_of(const struct ts_matcher *m)
{
    return (uint32_t *)m->places.data;
}

static uint32_t count_places(const struct ts_matcher *m)
{
    return (uint32_t)(m->places.len / sizeof(uint32_t));
}

static int compare_places(const void *a, const void *b, void *ctx)
{
    return (int)*(const uint32_t *)a - (int)*(const uint32_t *)b;
}

static struct ts_value find_places(struct ts_matcher *m, const struct ts_document *document,
                                   uint32_t i)
{
    struct ts_value v = {.first = count_places(m)};
    v.answer = document->find(document->ctx, &m->query.nodes[i], i, &m->places);
    uint32_t n = v.answer == TS_YES ? count_places(m) - v.first : 0;
    uint32_t *places = n ? places_of(m) + v.first : NULL;
    sort_items(places, n, sizeof *places, compare_places, NULL);
    for (uint32_t k = 0; k < n; k++)
        if (!v.n || places[k] != places[v.n - 1])
            places[v.n++] = places[k];
    return v;
}

static struct ts_value invert(struct ts_value v)
{
    if (v.answer == TS_NO_POSITIONS)
        return v;
    v.inverse = !v.inverse;
    v.answer = v.inverse || v.n ? TS_YES : TS_NO;
    return v;
}

/* Merges the position sets of `l` and `r`, each offset by its entry in `shift`, into `out`.
 * Computes the union if `is_or` is true and the intersection otherwise. */
static void merge(struct ts_matcher *m, const struct ts_value *l, const struct ts_value *r,
                  const uint32_t shift[2], bool is_or, struct ts_value *out)
{
    out->inverse = is_or ? l->inverse || r->inverse : l->inverse && r->inverse;
    buf_reserve(&m->places, ((size_t)l->n + r->n + 1) * sizeof(uint32_t));
    uint32_t *places = places_of(m), *merged = places + count_places(m);
    for (uint32_t i = 0, k = 0; i < l->n || k < r->n;) {
        uint64_t a = i < l->n ? (uint64_t)places[l->first + i] + shift[0] : UINT64_MAX;
        uint64_t b = k < r->n ? (uint64_t)places[r->first + k] + shift[1] : UINT64_MAX;
        bool left = (a <= b) != l->inverse, right = (b <= a) != r->inverse;
        if ((is_or ? left || right : left && right) != out->inverse)
            merged[out->n++] = (uint32_t)(a < b ? a : b);
        i += a <= b;
        k += b <= a;
    }
    memmove(places + out->first, merged, out->n * sizeof *places);
    out->answer = out->n || out->inverse ? TS_YES : TS_NO;
    compute_tick((l->n + r->n) / 16);
}

static struct ts_value join_places(struct ts_matcher *m, const struct ts_node *node)
{
    const struct ts_value *l = &m->values[node->left], *r = &m->values[node->right];
    struct ts_value v = {.first = l->first};
    bool is_or = node->kind == TS_OR;
    if (is_or ? l->answer == TS_NO && r->answer == TS_NO : l->answer == TS_NO || r->answer == TS_NO)
        return v;
    if (l->answer == TS_NO_POSITIONS || r->answer == TS_NO_POSITIONS) {
        v.answer = TS_NO_POSITIONS;
        return v;
    }
    uint32_t l_width = l->answer == TS_NO ? 0 : l->width;
    uint32_t r_width = r->answer == TS_NO ? 0 : r->width;
    bool is_phrase = node->kind == TS_PHRASE;
    v.width = is_phrase           ? l_width + node->distance + r_width
              : l_width > r_width ? l_width
                                  : r_width;
    const uint32_t shift[] = {v.width - l_width, is_phrase ? 0 : v.width - r_width};
    merge(m, l, r, shift, is_or, &v);
    return v;
}

static struct ts_value compute_node(struct ts_matcher *m, const struct ts_document *document,
                                    uint32_t i)
{
    const struct ts_node *node = &m->query.nodes[i];
    if (node->in_phrase)
        return node->kind == TS_LEXEME ? find_places(m, document, i)
               : node->kind == TS_NOT  ? invert(m->values[node->right])
                                       : join_places(m, node);
    bool left = m->values[node->left].answer, right = m->values[node->right].answer, holds;
    switch (node->kind) {
    case TS_LEXEME:
        holds = document->find(document->ctx, node, i, NULL) != TS_NO;
        break;
    case TS_PHRASE:
        holds = join_places(m, node).answer == TS_YES;
        break;
    default:
        holds = node->kind == TS_NOT ? !right : node->kind == TS_OR ? left || right : left && right;
        break;
    }
    return (struct ts_value){.answer = holds ? TS_YES : TS_NO};
}

int ts_match(struct ts_matcher *m, const struct ts_document *document, bool *out, struct err *err)
{
    buf_reset(&m->places);
    for (uint32_t i = 0; i < m->query.n; i++) {
        struct ts_value v = m->values[i] = compute_node(m, document, i);
        m->places.len = ((size_t)v.first + v.n) * sizeof(uint32_t);
        int rc = type_check_room(m->arena, m->places.len, err);
        if (rc)
            return rc;
    }
    *out = m->query.n && m->values[m->query.n - 1].answer == TS_YES;
    return 0;
}

static enum ts_answer find_in_vector(const void *vector, const struct ts_node *node, uint32_t i,
                                     struct buf *places)
{
    uint32_t first, n = tsvector_find(vector, node->text, node->len, node->prefix, &first);
    enum ts_answer answer = TS_NO;
    if (n && !places && !node->weights)
        return TS_YES;
    for (uint32_t at = first; at < first + n; at++) {
        struct ts_lexeme lexeme = tsvector_lexeme(vector, at);
        if (!lexeme.n_positions)
            return TS_NO_POSITIONS;
        for (uint32_t k = 0; k < lexeme.n_positions; k++) {
            uint32_t place = ts_position(&lexeme, k) & TS_POSITION_MAX;
            if (!ts_weight_counts(node, ts_position(&lexeme, k)))
                continue;
            if (places)
                buf_put(places, &place, sizeof place);
            answer = TS_YES;
        }
        compute_tick(1 + lexeme.n_positions / 16);
    }
    return answer;
}

int ts_match_vector(const struct bytes_view *vector, const struct bytes_view *query,
                    struct arena *arena, bool *out, struct err *err)
{
    struct ts_matcher m = ts_matcher_open(query, arena);
    int rc = ts_match(&m, &(struct ts_document){find_in_vector, vector}, out, err);
    ts_matcher_close(&m);
    return rc;
}
