#include "types/type/jsonb.h"

#include <stdlib.h>

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "base/sort.h"
#include "types/type/numeric/numeric.h"

/* ---- looking into a node ------------------------------------------------------------------- */

struct container {
    const uint8_t *ends, *data;
    uint32_t n, width, data_len;
};

static uint32_t load_end(const uint8_t *at, uint32_t width)
{
    return width == 1 ? *at : width == 2 ? load_le16(at) : load_le32(at);
}

enum json_event jsonb_kind(struct jsonb v)
{
    uint8_t kind = v.len ? v.at[0] & 15 : 0;
    return kind >= JSON_NULL && kind <= JSON_OBJECT ? (enum json_event)kind : JSON_NULL;
}

/* Bytes that are no container, or do not hold what they promise, give an empty one. */
static struct container open_container(struct jsonb v)
{
    struct container c = {.width = 1};
    if (jsonb_kind(v) < JSON_ARRAY)
        return c;
    c.width = 1u << (v.at[0] >> 4 & 3);
    if (c.width > 4 || v.len < 1 + c.width)
        return c;
    uint64_t n = load_end(v.at + 1, c.width);
    uint64_t ends = n * c.width * (jsonb_kind(v) == JSON_OBJECT ? 2 : 1);
    if (1 + c.width + ends > v.len)
        return c;
    c.n = (uint32_t)n;
    c.ends = v.at + 1 + c.width;
    c.data = c.ends + ends;
    c.data_len = v.len - (uint32_t)(c.data - v.at);
    return c;
}

static struct jsonb slot_of(const struct container *c, uint32_t slot)
{
    uint32_t start = slot ? load_end(c->ends + (slot - 1) * (size_t)c->width, c->width) : 0;
    uint32_t end = load_end(c->ends + slot * (size_t)c->width, c->width);
    if (end > c->data_len || start > end)
        return (struct jsonb){.at = c->data};
    return (struct jsonb){.at = c->data + start, .len = end - start};
}

uint32_t jsonb_count(struct jsonb v)
{
    return open_container(v).n;
}

struct jsonb jsonb_item(struct jsonb v, uint32_t i)
{
    struct container c = open_container(v);
    return slot_of(&c, jsonb_kind(v) == JSON_OBJECT ? c.n + i : i);
}

struct jsonb jsonb_key(struct jsonb v, uint32_t i)
{
    struct container c = open_container(v);
    return slot_of(&c, i);
}

static int compare_keys(const void *a, uint32_t a_len, const void *b, uint32_t b_len)
{
    if (a_len != b_len)
        return a_len < b_len ? -1 : 1;
    return a_len ? memcmp(a, b, a_len) : 0;
}

bool jsonb_find(struct jsonb object, const void *key, uint32_t len, uint32_t *at)
{
    struct container c = open_container(object);
    uint32_t lo = 0, hi = c.n;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        struct jsonb k = slot_of(&c, mid);
        int cmp = compare_keys(k.at, k.len, key, len);
        if (cmp == 0) {
            *at = mid;
            return true;
        }
        if (cmp < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    *at = lo;
    return false;
}

struct datum jsonb_scalar(struct jsonb v)
{
    return datum_bytes(v.at + 1, v.len - 1);
}

/* ---- walking ------------------------------------------------------------------------------- */

struct level {
    struct container c;
    uint32_t i;
    bool object, key_given;
};

void jsonb_walk_open(struct jsonb_walk *w, struct jsonb v)
{
    *w = (struct jsonb_walk){.node = v};
}

void jsonb_walk_close(struct jsonb_walk *w)
{
    buf_done(&w->levels);
}

static enum json_event enter_node(struct jsonb_walk *w)
{
    enum json_event kind = jsonb_kind(w->node);
    if (kind >= JSON_ARRAY) {
        struct level level = {.c = open_container(w->node), .object = kind == JSON_OBJECT};
        buf_put(&w->levels, &level, sizeof level);
    }
    return kind;
}

enum json_event jsonb_walk_next(struct jsonb_walk *w)
{
    if (!w->started) {
        w->started = true;
        return enter_node(w);
    }
    if (w->levels.len == 0 || compute_over(1)) /* over: nobody will look at the result */
        return JSON_DONE;
    struct level *top = (struct level *)(w->levels.data + w->levels.len) - 1;
    if (top->i == top->c.n) {
        w->levels.len -= sizeof *top;
        return top->object ? JSON_OBJECT_END : JSON_ARRAY_END;
    }
    if (top->object && !top->key_given) {
        top->key_given = true;
        w->node = slot_of(&top->c, top->i);
        return JSON_KEY;
    }
    top->key_given = false;
    w->node = slot_of(&top->c, top->object ? top->c.n + top->i : top->i);
    top->i++;
    return enter_node(w);
}

/* ---- text ---------------------------------------------------------------------------------- */

static void put_scalar(enum json_event kind, struct jsonb v, struct buf *out)
{
    struct datum d;
    switch (kind) {
    case JSON_NULL:
        buf_put_text(out, "null");
        break;
    case JSON_FALSE:
        buf_put_text(out, "false");
        break;
    case JSON_TRUE:
        buf_put_text(out, "true");
        break;
    case JSON_NUMBER:
        d = jsonb_scalar(v);
        numeric_out(&d, out);
        break;
    default:
        json_put_string(v.at + 1, v.len - 1, out);
        break;
    }
}

static void put_line(uint32_t depth, struct buf *out)
{
    buf_put_u8(out, '\n');
    for (uint32_t i = 0; i < depth; i++)
        buf_put_text(out, "    ");
}

int jsonb_out(struct jsonb v, bool pretty, struct buf *out, struct err *err)
{
    size_t start = out->len;
    struct jsonb_walk w;
    jsonb_walk_open(&w, v);
    uint32_t depth = 0;
    enum json_event before = JSON_KEY, e;
    while (out->len - start <= JSONB_TEXT_MAX && (e = jsonb_walk_next(&w)) != JSON_DONE) {
        bool ends = e == JSON_ARRAY_END || e == JSON_OBJECT_END;
        bool first = before == JSON_ARRAY || before == JSON_OBJECT;
        depth -= ends;
        if (!ends && !first && before != JSON_KEY)
            buf_put_text(out, pretty ? "," : ", ");
        if (pretty && before != JSON_KEY)
            put_line(depth, out);
        if (ends) {
            buf_put_u8(out, e == JSON_ARRAY_END ? ']' : '}');
        } else if (e == JSON_KEY) {
            json_put_string(w.node.at, w.node.len, out);
            buf_put_text(out, ": ");
        } else if (e >= JSON_ARRAY) {
            buf_put_u8(out, e == JSON_ARRAY ? '[' : '{');
            depth++;
        } else {
            put_scalar(e, w.node, out);
        }
        before = e;
    }
    jsonb_walk_close(&w);
    if (out->len - start <= JSONB_TEXT_MAX)
        return 0;
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                   "text representation of a jsonb value exceeds %d bytes", JSONB_TEXT_MAX);
}

int jsonb_put_text(struct jsonb v, struct buf *out, struct err *err)
{
    if (jsonb_kind(v) != JSON_STRING)
        return jsonb_out(v, false, out, err);
    buf_put(out, v.at + 1, v.len - 1);
    return 0;
}

/* ---- order --------------------------------------------------------------------------------- */

/* null < string < number < boolean < array < object */
static int rank_of(enum json_event kind)
{
    static const uint8_t ranks[] = {
        [JSON_NULL] = 1, [JSON_STRING] = 2, [JSON_NUMBER] = 3, [JSON_FALSE] = 4,
        [JSON_TRUE] = 5, [JSON_ARRAY] = 6,  [JSON_OBJECT] = 7, [JSON_KEY] = 8};
    return kind <= JSON_KEY ? ranks[kind] : 0;
}

static int compare_numbers(uint32_t a, uint32_t b)
{
    return (a > b) - (a < b);
}

static int compare_nodes(enum json_event kind, struct jsonb a, struct jsonb b)
{
    struct datum x, y;
    switch (kind) {
    case JSON_ARRAY:
    case JSON_OBJECT:
        return compare_numbers(jsonb_count(a), jsonb_count(b));
    case JSON_KEY:
        x = datum_bytes(a.at, a.len);
        y = datum_bytes(b.at, b.len);
        return view_compare(&x.u.bytes, &y.u.bytes);
    case JSON_STRING:
        x = jsonb_scalar(a);
        y = jsonb_scalar(b);
        return view_compare(&x.u.bytes, &y.u.bytes);
    case JSON_NUMBER:
        x = jsonb_scalar(a);
        y = jsonb_scalar(b);
        return numeric_compare(&x, &y);
    default:
        return 0;
    }
}

/* A scalar on its own counts as an array of one, and comes before real ones of one. */
static bool compare_roots(struct jsonb a, struct jsonb b, int *cmp)
{
    bool x = jsonb_is_scalar(a), y = jsonb_is_scalar(b);
    if (x == y || jsonb_kind(a) == JSON_OBJECT || jsonb_kind(b) == JSON_OBJECT)
        return false;
    *cmp = compare_numbers(x ? 1 : jsonb_count(a), y ? 1 : jsonb_count(b));
    if (*cmp == 0)
        *cmp = x ? -1 : 1;
    return true;
}

int jsonb_compare(struct jsonb a, struct jsonb b)
{
    int cmp = 0;
    if ((a.len == b.len && memcmp(a.at, b.at, a.len) == 0) || compare_roots(a, b, &cmp))
        return cmp;
    struct jsonb_walk x, y;
    jsonb_walk_open(&x, a);
    jsonb_walk_open(&y, b);
    enum json_event p, q;
    do {
        p = jsonb_walk_next(&x);
        q = jsonb_walk_next(&y);
        cmp = p == q ? compare_nodes(p, x.node, y.node) : rank_of(p) - rank_of(q);
    } while (cmp == 0 && p != JSON_DONE);
    jsonb_walk_close(&x);
    jsonb_walk_close(&y);
    return cmp;
}

/* Bytes whose order is jsonb_compare's: rank, then count or value, in the order of the walk. Texts
 * hold no zero byte, which so ends them. */
void jsonb_key_append(struct jsonb v, struct buf *out)
{
    jsonb_key_append_with(v, NULL, NULL, out);
}

void jsonb_key_append_with(struct jsonb v, jsonb_key_writer put, void *ctx, struct buf *out)
{
    bool scalar = jsonb_is_scalar(v);
    if (scalar) {
        buf_put_u8(out, (uint8_t)rank_of(JSON_ARRAY));
        buf_put_be32(out, 1);
        buf_put_u8(out, 0);
    }
    struct jsonb_walk w;
    jsonb_walk_open(&w, v);
    enum json_event e;
    for (bool root = true; (e = jsonb_walk_next(&w)) != JSON_DONE; root = false) {
        if (e == JSON_ARRAY_END || e == JSON_OBJECT_END)
            continue;
        struct datum d;
        buf_put_u8(out, (uint8_t)rank_of(e));
        if (e == JSON_NUMBER) {
            d = jsonb_scalar(w.node);
            type_key_append(out, TYPE_NUMERIC, false, false, &d);
        } else if (e == JSON_STRING || e == JSON_KEY) {
            uint32_t skip = e == JSON_STRING;
            if (put) {
                d = datum_bytes(w.node.at + skip, w.node.len - skip);
                put(ctx, &d.u.bytes, out);
            } else {
                buf_put(out, w.node.at + skip, w.node.len - skip);
            }
            buf_put_u8(out, 0);
        } else if (e >= JSON_ARRAY) {
            buf_put_be32(out, jsonb_count(w.node));
            if (root && e == JSON_ARRAY)
                buf_put_u8(out, 1);
        }
    }
    jsonb_walk_close(&w);
}

/* ---- containment --------------------------------------------------------------------------- */

struct contain {
    struct jsonb a, b;
    bool *out;
    struct err *err;
};

static int contain_here(void *arg);

static int contain_value(struct jsonb a, struct jsonb b, bool *out, struct err *err)
{
    if (jsonb_kind(a) != jsonb_kind(b)) {
        *out = false;
        return 0;
    }
    if (jsonb_is_scalar(b)) {
        *out = compare_nodes(jsonb_kind(a), a, b) == 0;
        return 0;
    }
    struct contain c = {.a = a, .b = b, .out = out, .err = err};
    return stack_call(contain_here, &c, err);
}

static int compare_items(const void *x, const void *y)
{
    const struct jsonb *a = x, *b = y;
    enum json_event p = jsonb_kind(*a), q = jsonb_kind(*b);
    if (p != q)
        return (int)p - (int)q;
    return p < JSON_ARRAY ? compare_nodes(p, *a, *b) : jsonb_compare(*a, *b);
}

static int order_items(const void *x, const void *y, void *ctx)
{
    return compute_over(1) ? 0 : compare_items(x, y);
}

/* Where many are looked for among many, those with an equal are found in a's items in order. */
static void sort_items(const struct contain *c, struct buf *out)
{
    enum { FEW = 8 };
    uint32_t n = jsonb_count(c->a);
    if (n <= FEW || jsonb_count(c->b) <= FEW)
        return;
    buf_reserve(out, n * sizeof(struct jsonb));
    for (uint32_t i = 0; i < n; i++) {
        compute_byte(i);
        struct jsonb item = jsonb_item(c->a, i);
        buf_put(out, &item, sizeof item);
    }
    sort_stable(out->data, n, sizeof(struct jsonb), order_items, NULL, compute_over);
}

static int contain_item(const struct contain *c, const struct buf *sorted, struct jsonb want)
{
    bool a_scalar = jsonb_is_scalar(c->a);
    uint32_t n = a_scalar ? 1 : jsonb_count(c->a);
    int rc = compute_check(5, c->err);
    *c->out = sorted->len && bsearch(&want, sorted->data, n, sizeof want, compare_items);
    if (sorted->len && jsonb_is_scalar(want))
        return 0;
    for (uint32_t i = 0; rc == 0 && !*c->out && i < n; i++)
        rc = contain_value(a_scalar ? c->a : jsonb_item(c->a, i), want, c->out, c->err);
    return rc;
}

/* Every item of b is among a's. */
static int contain_items(const struct contain *c)
{
    bool b_scalar = jsonb_is_scalar(c->b);
    uint32_t n = b_scalar ? 1 : jsonb_count(c->b);
    struct buf sorted = compute_buf();
    int rc = 0;
    *c->out = !jsonb_is_scalar(c->a) || b_scalar;
    if (*c->out)
        sort_items(c, &sorted);
    for (uint32_t i = 0; rc == 0 && *c->out && i < n; i++)
        rc = contain_item(c, &sorted, b_scalar ? c->b : jsonb_item(c->b, i));
    buf_done(&sorted);
    return rc;
}

static int contain_here(void *arg)
{
    const struct contain *c = arg;
    if (jsonb_kind(c->a) != JSON_OBJECT)
        return contain_items(c);
    uint32_t n = jsonb_count(c->b), at;
    int rc = 0;
    *c->out = n <= jsonb_count(c->a);
    for (uint32_t i = 0; rc == 0 && *c->out && i < n; i++) {
        struct jsonb key = jsonb_key(c->b, i);
        *c->out = jsonb_find(c->a, key.at, key.len, &at);
        rc = compute_check(5, c->err);
        if (*c->out && rc == 0)
            rc = contain_value(jsonb_item(c->a, at), jsonb_item(c->b, i), c->out, c->err);
    }
    return rc;
}

int jsonb_contains(struct jsonb a, struct jsonb b, bool *out, struct err *err)
{
    struct contain c = {.a = a, .b = b, .out = out, .err = err};
    *out = false;
    if ((jsonb_kind(a) == JSON_OBJECT) != (jsonb_kind(b) == JSON_OBJECT))
        return 0;
    return contain_here(&c);
}
