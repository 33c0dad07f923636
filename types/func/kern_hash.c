/* hash.h, and the functions that programs call: hashtext() and its kin. */
#include <math.h>

#include "types/func/hash.h"
#include "types/func/kern.h"
#include "types/type/array.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/numeric.h"
#include "types/type/scalar/text.h"

/* Bob Jenkins' lookup3, as PostgreSQL begins and ends it. */
struct words {
    uint32_t a, b, c;
};

static uint32_t turn(uint32_t x, int k)
{
    return x << k | x >> (32 - k);
}

static void mix(struct words *w)
{
    static const uint8_t turns[6] = {4, 6, 8, 16, 19, 4};
    uint32_t a = w->a, b = w->b, c = w->c;
    for (int i = 0; i < 6; i++) { /* after each step the three change places */
        a = (a - c) ^ turn(c, turns[i]);
        c += b;
        uint32_t next = b;
        b = c;
        c = a;
        a = next;
    }
    *w = (struct words){a, b, c};
}

static uint64_t finish(struct words w)
{
    static const uint8_t turns[7] = {14, 11, 25, 16, 4, 14, 24};
    uint32_t a = w.a, b = w.b, c = w.c;
    for (int i = 0; i < 7; i++) {
        uint32_t next = (c ^ b) - turn(b, turns[i]);
        c = a;
        a = b;
        b = next;
    }
    /* seven steps of three places: the last result is in b, the one before in a */
    return (uint64_t)a << 32 | b;
}

static struct words start(size_t len, uint64_t seed)
{
    uint32_t first = 0x9e3779b9u + (uint32_t)len + 3923095u;
    struct words w = {first, first, first};
    if (seed) {
        w.a += (uint32_t)(seed >> 32);
        w.b += (uint32_t)seed;
        mix(&w);
    }
    return w;
}

uint64_t pg_hash_bytes(const void *data, size_t len, uint64_t seed)
{
    struct words w = start(len, seed);
    const uint8_t *p = data;
    for (; len >= 12; p += 12, len -= 12) {
        w.a += load_le32(p);
        w.b += load_le32(p + 4);
        w.c += load_le32(p + 8);
        mix(&w);
    }
    uint8_t rest[12] = {0};
    memcpy(rest, p, len);
    w.a += load_le32(rest);
    w.b += load_le32(rest + 4);
    w.c += load_le32(rest + 8) << 8; /* the lowest byte is the length's */
    return finish(w);
}

uint64_t pg_hash_word(uint32_t word, uint64_t seed)
{
    struct words w = start(sizeof word, seed);
    w.a += word;
    return finish(w);
}

static uint64_t hash_i64(int64_t v, uint64_t seed)
{
    uint32_t high = (uint32_t)((uint64_t)v >> 32);
    return pg_hash_word((uint32_t)v ^ (v >= 0 ? high : ~high), seed);
}

static uint64_t hash_f64(double v, uint64_t seed)
{
    static const uint64_t nan_bits = UINT64_C(0x7ff8000000000000);
    if (v == 0)
        return seed;
    return isnan(v) ? pg_hash_bytes(&nan_bits, 8, seed) : pg_hash_bytes(&v, 8, seed);
}

/* By the digits to base 10,000 that carry the value, as the binary form has them. */
static uint64_t hash_decimal(const struct datum *value, uint64_t seed, struct arena *arena)
{
    struct buf wire = compute_buf();
    numeric_send(value, &wire);
    const uint8_t *p = wire.data;
    uint32_t n = load_be16(p), from = 0;
    int16_t weight = (int16_t)load_be16(p + 2);
    bool special = load_be16(p + 4) >= 0xc000;
    uint16_t *digits = arena_array(arena, uint16_t, n + 1);
    for (uint32_t i = 0; i < n; i++)
        digits[i] = load_be16(p + 8 + 2 * i);
    buf_done(&wire);
    for (; from < n && digits[from] == 0; from++)
        weight--;
    while (n > from && digits[n - 1] == 0)
        n--;
    if (special || n == from)
        return seed - !special;
    return pg_hash_bytes(digits + from, 2 * (size_t)(n - from), seed) ^ (uint64_t)(int64_t)weight;
}

static bool hash_elements(const struct bytes_view *v, uint64_t seed, struct arena *arena,
                          uint64_t *out)
{
    struct array a;
    struct datum d;
    if (!array_open(v, &a))
        return false;
    for (*out = 1; array_next(&a, &d);) {
        uint64_t h = 0;
        if (!d.null && !pg_hash_value(a.elem, &d, seed, arena, &h))
            return false;
        *out = *out * 31 + h;
    }
    return true;
}

/* The vectors hash as the words they are made of. */
static uint64_t hash_vector(const struct bytes_view *v, uint64_t seed, struct arena *arena)
{
    struct array a;
    struct datum d;
    if (!array_open(v, &a))
        return 0;
    uint32_t *words = arena_array(arena, uint32_t, a.n + 1), n = 0;
    while (array_next(&a, &d))
        words[n++] = (uint32_t)d.u.i64;
    return pg_hash_bytes(words, n * sizeof *words, seed);
}

static bool hash_view(uint32_t type, const struct bytes_view *v, uint64_t seed, uint64_t *out)
{
    const uint8_t *p = view_data(v);
    switch (type) {
    case TYPE_CHAR:
        *out = pg_hash_word((uint32_t)(v->len ? (int8_t)p[0] : 0), seed);
        return true;
    case TYPE_BPCHAR:
        *out = pg_hash_bytes(p, text_bpchar_len(v), seed);
        return true;
    case TYPE_INTERVAL: {
        struct interval iv = interval_load(v);
        *out = hash_i64((int64_t)interval_span(&iv), seed);
        return true;
    }
    case TYPE_TIMETZ: {
        struct timetz t = timetz_load(v);
        *out = hash_i64(t.us, seed) ^ pg_hash_word((uint32_t)t.zone, seed);
        return true;
    }
    case TYPE_TEXT:
    case TYPE_VARCHAR:
    case TYPE_NAME:
    case TYPE_BYTEA:
    case TYPE_UUID:
        *out = pg_hash_bytes(p, v->len, seed);
        return true;
    default:
        return false;
    }
}

bool pg_hash_value(uint32_t type, const struct datum *value, uint64_t seed, struct arena *arena,
                   uint64_t *out)
{
    if (type == TYPE_NUMERIC || type == TYPE_OIDVECTOR) {
        *out = type == TYPE_NUMERIC ? hash_decimal(value, seed, arena)
                                    : hash_vector(&value->u.bytes, seed, arena);
        return true;
    }
    switch ((enum phys_kind)value->kind) {
    case PHYS_BOOL:
        *out = pg_hash_word(value->u.b, seed);
        return true;
    case PHYS_INT16:
        *out = pg_hash_word((uint32_t)value->u.i16, seed);
        return true;
    case PHYS_INT32:
        *out = pg_hash_word((uint32_t)value->u.i32, seed);
        return true;
    case PHYS_FLOAT32:
        *out = hash_f64((double)value->u.f32, seed);
        return true;
    case PHYS_FLOAT64:
        *out = hash_f64(value->u.f64, seed);
        return true;
    case PHYS_INT64: { /* OIDs and their like have 32 bits */
        const struct type_info *t = type_info(type);
        bool narrow = t && t->len == 4;
        *out = narrow ? pg_hash_word((uint32_t)value->u.i64, seed) : hash_i64(value->u.i64, seed);
        return true;
    }
    default:
        return array_element_type(type) ? hash_elements(&value->u.bytes, seed, arena, out)
                                        : hash_view(type, &value->u.bytes, seed, out);
    }
}

static int hash_rows(struct func_call *call, bool seeded, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum d = vec_datum(&call->args[0], row);
        uint64_t seed = seeded ? (uint64_t)arg_i64(call, 1, row) : 0, h = 0;
        if (!pg_hash_value(call->arg_types[0], &d, seed, call->arena, &h))
            return fail_row(call, i,
                            err_set(err, ERR_UNDEFINED_FUNCTION,
                                    "could not identify a hash function for type %s",
                                    type_name(call->arg_types[0], call->arena)));
        if (seeded)
            out_i64(call, row, (int64_t)h);
        else
            out_i32(call, row, (int32_t)(uint32_t)h);
    }
    return 0;
}

KERNEL(hash)
{
    return hash_rows(call, false, err);
}
KERNEL(hash_extended)
{
    return hash_rows(call, true, err);
}
