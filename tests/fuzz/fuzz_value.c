/* Fuzzes what a client may bind: the first byte picks a type, the rest is a value of it in binary
 * form. What is accepted is sent back as a value that reads the same, in binary and as text. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fuzz/fuzz_main.h"
#include "types/type/user_type.h"

/* An enum, and a row that may hold one of its own kind. */
enum { MOOD = 20000 | USER_TYPE_ENUM, PAIR = 20001 | USER_TYPE_ROW };

static const struct user_labels *labels_of(void *ctx, uint32_t type, bool committed)
{
    static const struct user_label items[] = {{1, "abc", -5}, {2, "", 0}, {3, "t", 9}};
    static const struct user_labels labels = {3, (struct user_label *)items};
    return &labels;
}

static uint32_t fields_of(void *ctx, uint32_t type, struct arena *arena, struct user_field **out)
{
    static const struct user_field fields[] = {
        {"a", TYPE_TEXT, -1}, {"b", MOOD | USER_TYPE_ARRAY, -1}, {"c", PAIR, -1}};
    *out = arena_memdup(arena, fields, sizeof fields);
    return 3;
}

static const struct user_type_names user = {.labels_of = labels_of, .fields_of = fields_of};
static const struct type_names names = {.user = &user};
static const struct type_env env = {.names = &names};

/* The text of a row that is accepted reads as the same row. */
static void read_row_text(const char *text, size_t len, struct arena *arena)
{
    struct datum row, again;
    struct buf shown = {0};
    struct err err;
    if (memchr(text, 0, len) || type_in(&env, PAIR, -1, text, len, arena, &row, &err))
        return;
    assert(type_out(&env, PAIR, &row, &shown, &err) == 0);
    assert(type_in(&env, PAIR, -1, buf_text(&shown), shown.len, arena, &again, &err) == 0);
    assert(type_compare(PAIR, &row, &again) == 0);
    buf_done(&shown);
}

static const uint32_t types[] = {
    TYPE_BOOL,        TYPE_BYTEA,        TYPE_CHAR,         TYPE_NAME,
    TYPE_INT8,        TYPE_INT2,         TYPE_INT4,         TYPE_TEXT,
    TYPE_OID,         TYPE_FLOAT4,       TYPE_FLOAT8,       TYPE_BPCHAR,
    TYPE_VARCHAR,     TYPE_DATE,         TYPE_TIME,         TYPE_TIMESTAMP,
    TYPE_TIMESTAMPTZ, TYPE_INTERVAL,     TYPE_TIMETZ,       TYPE_UUID,
    TYPE_NUMERIC,     1007 /* int4[] */, 1009 /* text[] */, 1231 /* numeric[] */,
    TYPE_JSON,        TYPE_JSONB,        MOOD,              PAIR};
enum { N_TYPES = sizeof types / sizeof *types };

static void send(uint32_t type, const struct datum *d, struct buf *out)
{
    struct err err;
    buf_reset(out);
    assert(type_send(&env, type, d, out, &err) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size)
        return 0;
    uint32_t type = types[data[0] % N_TYPES];
    struct arena arena;
    struct err err;
    struct datum d = {0}, again = {0};
    struct buf first = {0}, second = {0};
    arena_init(&arena, NULL);
    read_row_text((const char *)data + 1, size - 1, &arena);
    if (type_recv(&env, type, -1, data + 1, size - 1, &arena, &d, &err) == 0 &&
        !d.null) {
        send(type, &d, &first);
        assert(type_recv(&env, type, -1, first.data, first.len, &arena, &again,
                         &err) == 0);
        send(type, &again, &second);
        assert(first.len == second.len && memcmp(first.data, second.data, first.len) == 0);
        buf_reset(&second);
        assert(type_out(&env, type, &d, &second, &err) == 0);
    }
    buf_done(&first);
    buf_done(&second);
    arena_done(&arena);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const texts[] = {"1",
                                        "t",
                                        "abc",
                                        "-12345.678",
                                        "NaN",
                                        "2024-02-29",
                                        "23:59:59",
                                        "1 mon 2 us",
                                        "{1,2,NULL}",
                                        "0",
                                        "(\"a,\"\" \\\\\",\"{t,NULL}\",\"(b,{abc},)\")",
                                        "{\"a\": [1, null, \"x\"], \"bb\": {}}"};
    uint8_t pick = (uint8_t)prng_below(prng, N_TYPES);
    buf_put_u8(out, pick);
    struct arena arena;
    struct err err;
    arena_init(&arena, NULL);
    for (int tries = 0; tries < 20; tries++) {
        const char *text = texts[prng_below(prng, sizeof texts / sizeof *texts)];
        struct datum d;
        if (type_in(&env, types[pick], -1, text, strlen(text), &arena, &d, &err))
            continue;
        if (types[pick] == PAIR && prng_below(prng, 2)) {
            buf_put_text(out, text);
            break;
        }
        if (type_send(&env, types[pick], &d, out, &err) == 0)
            break;
    }
    arena_done(&arena);
}
