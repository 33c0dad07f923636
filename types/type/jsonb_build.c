/* jsonb_build.c: making jsonb: values as trees of finished nodes, written once their lengths are
 * known. */
#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "types/type/jsonb.h"
#include "types/type/numeric/numeric.h"

enum { USUAL_ITEMS = 32 }; /* Room for this many is made at once. */

/* ---- values -------------------------------------------------------------------------------- */

static struct jsonb_value copy_node(enum json_event kind, const void *data, size_t len,
                                    struct arena *arena)
{
    uint8_t *node = arena_alloc(arena, len + 1);
    node[0] = (uint8_t)kind;
    if (len)
        compute_copy(node + 1, data, len);
    return (struct jsonb_value){.at = node, .len = (uint32_t)len + 1, .kind = (uint8_t)kind};
}

struct jsonb_value jsonb_value_string(const void *text, size_t len, struct arena *arena)
{
    return copy_node(JSON_STRING, text, len, arena);
}

struct jsonb_value jsonb_value_number(const struct datum *numeric, struct arena *arena)
{
    struct datum d = *numeric;
    if (d.kind != PHYS_BYTES) {
        struct numeric n;
        numeric_open(&d, arena, &n);
        d = numeric_close_num(&n, arena);
    }
    return copy_node(JSON_NUMBER, view_data(&d.u.bytes), d.u.bytes.len, arena);
}

struct jsonb_value jsonb_value_key(struct jsonb key)
{
    return (struct jsonb_value){.at = key.at, .len = key.len, .kind = JSON_KEY};
}

static uint32_t width_for(uint32_t bytes)
{
    return bytes <= UINT8_MAX ? 1 : bytes <= UINT16_MAX ? 2 : 4;
}

static uint32_t slots_of(const struct jsonb_value *v)
{
    return v->kind == JSON_OBJECT ? 2 * v->n : v->n;
}

static int too_big(enum json_event kind, struct err *err)
{
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                   "total size of jsonb %s elements exceeds the maximum of %d bytes",
                   kind == JSON_ARRAY ? "array" : "object", JSONB_BYTES_MAX);
}

int jsonb_value_container(enum json_event kind, struct jsonb_value *items, uint32_t n,
                          struct jsonb_value *out, struct err *err)
{
    struct jsonb_value v = {.items = items, .n = n, .kind = (uint8_t)kind};
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < slots_of(&v); i++) {
        bytes += items[i].len;
        compute_byte(i);
    }
    uint64_t len = 1 + bytes + 4 * ((uint64_t)slots_of(&v) + 1);
    if (len > JSONB_BYTES_MAX)
        return too_big(kind, err);
    v.len = (uint32_t)bytes + 1 + width_for((uint32_t)bytes) * (slots_of(&v) + 1);
    *out = v;
    return 0;
}

/* ---- writing ------------------------------------------------------------------------------- */

static uint8_t *put_end(uint8_t *to, uint32_t width, uint32_t v)
{
    if (width == 1)
        *to = (uint8_t)v;
    else if (width == 2)
        store_le16(to, (uint16_t)v);
    else
        store_le32(to, v);
    return to + width;
}

/* Head, count and ends of a container; an object's keys too. What is left are its values. */
static uint8_t *write_head(const struct jsonb_value *v, uint8_t *to)
{
    uint32_t slots = slots_of(v), bytes = 0;
    for (uint32_t i = 0; i < slots; i++) {
        bytes += v->items[i].len;
        compute_byte(i);
    }
    uint32_t width = width_for(bytes), end = 0;
    *to++ = (uint8_t)(v->kind | (width == 4 ? 2 : width - 1) << 4);
    to = put_end(to, width, v->n);
    if (v->kind == JSON_ARRAY) {
        for (uint32_t i = 0; i < slots; i++) {
            to = put_end(to, width, end += v->items[i].len);
            compute_byte(i);
        }
        return to;
    }
    for (uint32_t half = 0; half < 2; half++) {
        for (uint32_t i = half; i < slots; i += 2) {
            to = put_end(to, width, end += v->items[i].len);
            compute_byte(i / 2);
        }
    }
    for (uint32_t i = 0; i < slots; i += 2) {
        compute_tick(1);
        if (v->items[i].len)
            memcpy(to, v->items[i].at, v->items[i].len);
        to += v->items[i].len;
    }
    return to;
}

/* Depth first, with the values still to write on a stack of their own. */
struct datum jsonb_write(const struct jsonb_value *v, struct arena *arena)
{
    uint8_t *bytes = arena_alloc(arena, v->len), *to = bytes;
    struct buf todo = compute_buf();
    buf_reserve(&todo, USUAL_ITEMS * sizeof v);
    buf_put(&todo, &v, sizeof v);
    while (todo.len) {
        compute_tick(1);
        const struct jsonb_value *at;
        todo.len -= sizeof at;
        memcpy(&at, todo.data + todo.len, sizeof at);
        if (at->at) {
            compute_copy(to, at->at, at->len);
            to += at->len;
            continue;
        }
        to = write_head(at, to);
        uint32_t step = at->kind == JSON_OBJECT ? 2 : 1;
        for (uint32_t i = at->n; i-- > 0;) {
            const struct jsonb_value *item = &at->items[i * step + step - 1];
            buf_put(&todo, &item, sizeof item);
        }
    }
    buf_done(&todo);
    struct datum d = {.kind = PHYS_BYTES, .dec_scale = -1};
    d.u.bytes = view_of(bytes, v->len);
    return d;
}

/* ---- from events --------------------------------------------------------------------------- */

struct open_level {
    uint32_t first; /* of its items on the stack */
    uint32_t kind;
};

void jsonb_build(struct jsonb_builder *b, struct arena *arena)
{
    *b = (struct jsonb_builder){.arena = arena, .items = compute_buf()};
}

void jsonb_build_abandon(struct jsonb_builder *b)
{
    buf_done(&b->items);
    buf_done(&b->levels);
}

void jsonb_build_add(struct jsonb_builder *b, const struct jsonb_value *v)
{
    if (!b->items.cap)
        buf_reserve(&b->items, USUAL_ITEMS * sizeof *v);
    buf_put(&b->items, v, sizeof *v);
    b->bytes += v->at ? v->len : 0;
}

void jsonb_build_key(struct jsonb_builder *b, const void *text, size_t len)
{
    struct jsonb_value key = {
        .at = arena_memdup(b->arena, text, len), .len = (uint32_t)len, .kind = JSON_KEY};
    jsonb_build_add(b, &key);
}

void jsonb_build_begin(struct jsonb_builder *b, enum json_event kind)
{
    struct open_level level = {.first = (uint32_t)(b->items.len / sizeof(struct jsonb_value)),
                               .kind = kind};
    buf_put(&b->levels, &level, sizeof level);
}

struct pair {
    struct jsonb_value key, value;
};

/* By key; of equal ones the later first. (Both lie in one array: addresses tell.)
 * A sort of many pairs passes a `ctx`, and can then be canceled. */
static int compare_pairs(const void *x, const void *y, void *ctx)
{
    const struct pair *a = x, *b = y;
    if (ctx && compute_over(1)) /* the order does not matter any more */
        return 0;
    if (a->key.len != b->key.len)
        return a->key.len < b->key.len ? -1 : 1;
    int cmp = a->key.len ? memcmp(a->key.at, b->key.at, a->key.len) : 0;
    return cmp ? cmp : a > b ? -1 : a < b;
}

/* Puts pairs in order and keeps the last of each key. */
static uint32_t order_pairs(const struct pair *pairs, uint32_t n, struct pair *out)
{
    const struct pair *few[USUAL_ITEMS];
    const struct pair **order = n <= USUAL_ITEMS ? few : mem_alloc(sizeof *order * n);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) {
        order[i] = &pairs[i];
        compute_byte(i);
    }
    sort_pointers((void **)order, n, compare_pairs, order == few ? NULL : order, compute_over);
    for (uint32_t i = 0; i < n && !compute_over(1); i++) {
        const struct jsonb_value *key = &order[i]->key, *last = kept ? &out[kept - 1].key : NULL;
        if (!last || last->len != key->len || (key->len && memcmp(last->at, key->at, key->len)))
            out[kept++] = *order[i];
    }
    if (order != few)
        free(order);
    return kept;
}

int jsonb_build_end(struct jsonb_builder *b, struct err *err)
{
    struct open_level level;
    b->levels.len -= sizeof level;
    memcpy(&level, b->levels.data + b->levels.len, sizeof level);
    size_t start = level.first * sizeof(struct jsonb_value);
    uint32_t n = (uint32_t)((b->items.len - start) / sizeof(struct jsonb_value));
    const struct jsonb_value *added = (const struct jsonb_value *)(b->items.data + start);
    struct jsonb_value *items = arena_alloc(b->arena, (n + 1) * sizeof *items), v;
    if (level.kind == JSON_OBJECT)
        n = order_pairs((const struct pair *)added, n / 2, (struct pair *)items);
    else if (n)
        compute_copy(items, added, n * sizeof *items);
    b->items.len = start;
    int rc = jsonb_value_container((enum json_event)level.kind, items, n, &v, err);
    if (rc == 0)
        jsonb_build_add(b, &v);
    return rc;
}

struct datum jsonb_build_done(struct jsonb_builder *b)
{
    struct datum d = jsonb_write((const struct jsonb_value *)b->items.data, b->arena);
    jsonb_build_abandon(b);
    return d;
}

/* ---- from text ----------------------------------------------------------------------------- */

static int add_number(struct jsonb_builder *b, const struct json_reader *r, struct err *err)
{
    struct datum d;
    int rc = numeric_in((const char *)r->token, (size_t)(r->token_end - r->token), -1, b->arena, &d,
                        err);
    if (rc)
        return rc;
    struct jsonb_value v = jsonb_value_number(&d, b->arena);
    jsonb_build_add(b, &v);
    return 0;
}

static int check_string(const struct json_reader *r, struct err *err)
{
    if (r->value.len <= JSONB_BYTES_MAX)
        return 0;
    err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "string too long to represent as jsonb string");
    return err_detail(err,
                      "Due to an implementation restriction, jsonb strings cannot exceed %d bytes.",
                      JSONB_BYTES_MAX);
}

static int add_event(struct jsonb_builder *b, const struct json_reader *r, struct err *err)
{
    struct jsonb_value v;
    int rc = 0;
    switch (r->event) {
    case JSON_ARRAY:
    case JSON_OBJECT:
        jsonb_build_begin(b, r->event);
        return 0;
    case JSON_ARRAY_END:
    case JSON_OBJECT_END:
        return jsonb_build_end(b, err);
    case JSON_NUMBER:
        return add_number(b, r, err);
    case JSON_KEY:
        rc = check_string(r, err);
        if (rc == 0)
            jsonb_build_key(b, r->value.data, r->value.len);
        return rc;
    case JSON_STRING:
        rc = check_string(r, err);
        v = jsonb_value_string(r->value.data, r->value.len, b->arena);
        break;
    default:
        v = copy_node(r->event, NULL, 0, b->arena);
        break;
    }
    if (rc == 0)
        jsonb_build_add(b, &v);
    return rc;
}

int jsonb_build_text(struct jsonb_builder *b, const void *text, size_t len, struct err *err)
{
    struct json_reader r;
    json_open(&r, text, len, true);
    int rc;
    while ((rc = json_next(&r, err)) == 0 && r.event != JSON_DONE) {
        rc = add_event(b, &r, err);
        /* 1e100000 takes far more than its text: not all of them are made first. */
        if (rc == 0 && b->bytes > JSONB_BYTES_MAX)
            rc = too_big(JSON_ARRAY, err);
        if (rc)
            break;
    }
    json_close(&r);
    return rc;
}

int jsonb_in(const char *text, size_t len, struct arena *arena, struct datum *out, struct err *err)
{
    struct jsonb_builder b;
    struct arena scratch;
    arena_init(&scratch, arena->account);
    jsonb_build(&b, &scratch);
    int rc = jsonb_build_text(&b, text, len, err);
    if (rc == 0)
        *out = jsonb_write((const struct jsonb_value *)b.items.data, arena);
    jsonb_build_abandon(&b);
    arena_done(&scratch);
    return rc;
}
