/* PostgreSQL-compatible partition hashing, and the function satisfies_hash_partition. */
#include "types/func/partition_hash.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "types/func/func.h"
#include "types/func/hash.h"
#include "types/type/array.h"
#include "types/type/type.h"

#define SEED UINT64_C(0x7a5b22367996dcfd)

enum { BLOCK_BYTES = 12, ARG_MODULUS = 1, ARG_REMAINDER, ARG_KEY };

static uint32_t rotate(uint32_t x, int bits)
{
    return x << bits | x >> (32 - bits);
}

static void mix(uint32_t s[3])
{
    static const int bits[] = {4, 6, 8, 16, 19, 4};
    for (int i = 0; i < 6; i++) {
        uint32_t *own = &s[i % 3], *last = &s[(i + 2) % 3];
        *own = (*own - *last) ^ rotate(*last, bits[i]);
        *last += s[(i + 1) % 3];
    }
}

static void finish(uint32_t s[3])
{
    static const int bits[] = {14, 11, 25, 16, 4, 14, 24};
    for (int i = 0; i < 7; i++) {
        uint32_t *own = &s[(i + 2) % 3], last = s[(i + 1) % 3];
        *own = (*own ^ last) - rotate(last, bits[i]);
    }
}

static uint64_t hash_run(const uint8_t *data, uint32_t len)
{
    uint32_t start = 0x9e3779b9 + len + 3923095;
    uint32_t s[3] = {start + (uint32_t)(SEED >> 32), start + (uint32_t)SEED, start};
    uint8_t rest[BLOCK_BYTES] = {0};
    mix(s);
    for (; len >= BLOCK_BYTES; data += BLOCK_BYTES, len -= BLOCK_BYTES) {
        for (size_t i = 0; i < 3; i++)
            s[i] += load_le32(data + 4 * i);
        mix(s);
        compute_tick(1);
    }
    if (len)
        memcpy(rest, data, len);
    s[0] += load_le32(rest);
    s[1] += load_le32(rest + 4);
    s[2] += load_le32(rest + 8) << 8;
    finish(s);
    return (uint64_t)s[1] << 32 | s[2];
}

static uint64_t hash_word(uint32_t word)
{
    uint8_t bytes[4];
    store_le32(bytes, word);
    return hash_run(bytes, sizeof bytes);
}

bool partition_hash_is_plain(uint32_t type)
{
    static const uint32_t known[] = {TYPE_BOOL,      TYPE_INT2,        TYPE_INT4, TYPE_INT8,
                                     TYPE_OID,       TYPE_DATE,        TYPE_TIME, TYPE_UUID,
                                     TYPE_TIMESTAMP, TYPE_TIMESTAMPTZ, TYPE_TEXT, TYPE_VARCHAR,
                                     TYPE_BPCHAR,    TYPE_BYTEA,       TYPE_NAME};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (known[i] == type)
            return true;
    return false;
}

bool partition_hash_supports(uint32_t type)
{
    uint32_t scalar = array_element_type(type) ? array_element_type(type) : type;
    if (type == TYPE_OIDVECTOR || type == TYPE_INT2VECTOR)
        return false;
    return partition_hash_is_plain(scalar) || scalar == TYPE_NUMERIC || scalar == TYPE_FLOAT4 ||
           scalar == TYPE_FLOAT8 || scalar == TYPE_INTERVAL || scalar == TYPE_TIMETZ ||
           scalar == TYPE_CHAR;
}

/* Returns the hash of one non-NULL value. Equal integers have the same hash regardless of their
 * width. */
static uint64_t hash_value(uint32_t type, const struct datum *d, struct arena *arena)
{
    uint64_t hash = 0;
    if (!partition_hash_is_plain(type)) {
        (void)pg_hash_value(type, d, SEED, arena, &hash); /* It knows every supported type. */
        return hash;
    }
    if (d->kind == PHYS_BYTES) {
        const uint8_t *data = view_data(&d->u.bytes);
        uint32_t len = d->u.bytes.len;
        while (type == TYPE_BPCHAR && len && data[len - 1] == ' ')
            len--;
        return hash_run(data, len);
    }
    if (type == TYPE_UUID)
        return hash_run((const uint8_t *)&d->u, 16);
    int64_t value = d->kind == PHYS_BOOL    ? d->u.b
                    : d->kind == PHYS_INT16 ? d->u.i16
                    : d->kind == PHYS_INT32 ? d->u.i32
                                            : d->u.i64;
    uint32_t high = (uint32_t)((uint64_t)value >> 32);
    return hash_word((uint32_t)value ^ (value < 0 ? ~high : high));
}

uint64_t partition_hash_add(uint64_t hash, uint32_t type, const struct datum *value,
                            struct arena *arena)
{
    if (value->null)
        return hash;
    return hash ^ (hash_value(type, value, arena) + UINT64_C(0x49a0f4dd15e5a8e3) + (hash << 54) +
                   (hash >> 7));
}

static int answer_row(const struct func_call *call, uint32_t row, bool *within, struct err *err)
{
    struct datum modulus = vec_datum(&call->args[ARG_MODULUS], row),
                 remainder = vec_datum(&call->args[ARG_REMAINDER], row);
    uint64_t hash = 0;
    if (modulus.null || remainder.null)
        return 0;
    if (remainder.u.i32 < 0 || remainder.u.i32 >= modulus.u.i32)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "remainder for hash partition must be from zero to less than modulus");
    for (uint32_t k = ARG_KEY; k < call->n_args; k++) {
        struct datum d = vec_datum(&call->args[k], row);
        if (!d.null && !partition_hash_supports(call->arg_types[k]))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "hash partitioning by type %s is not supported",
                           type_name(call->arg_types[k], call->arena));
        hash = partition_hash_add(hash, call->arg_types[k], &d, call->arena);
    }
    *within = hash % (uint64_t)modulus.u.i32 == (uint64_t)remainder.u.i32;
    return 0;
}

int kernel_satisfies_hash_partition(struct func_call *call, struct err *err);
int kernel_satisfies_hash_partition(struct func_call *call, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call->sel ? call->sel[i] : i;
        struct datum out = {.kind = PHYS_BOOL, .dec_scale = -1};
        if (answer_row(call, row, &out.u.b, err)) {
            call->failed = i;
            return err->code;
        }
        vec_put(call->out, row, &out, call->arena);
    }
    return 0;
}
