/* Fuzzes the types that are implemented as modules (types/type/type_module.h), and functions on
 * their values. The first byte selects a sample, and the rest is parsed as text and as binary input
 * of its type. An accepted value must survive text and binary round trips, and is passed to the
 * sample's function. */
#include <assert.h>
#include <string.h>

#include "extensions/cube/cube.h"
#include "extensions/hstore/hstore.h"
#include "extensions/intarray/intarray.h"
#include "extensions/ltree/ltree.h"
#include "extensions/postgis/sphere/globe.h"
#include "extensions/vector/vector.h"
#include "tests/fuzz/fuzz_main.h"
#include "types/func/kern_row.h"

static const struct sample {
    uint32_t type;
    const char *text;
    const char *function; /* The name of a function with one parameter of this type, or NULL. */
    const char *others[3];
} samples[] = {
    {TYPE_INET, "::ffff:1.2.3.4/100", "broadcast"},
    {TYPE_CIDR, "10.1/16", "abbrev"},
    {TYPE_MACADDR, "0800.2b01.0203", "trunc"},
    {TYPE_MACADDR8, "08:00:2b:01:02:03", "macaddr"},
    {TYPE_PG_SNAPSHOT, "10:20:11,11,15", "pg_snapshot_xmax"},
    {TYPE_SPHEROID, "SPHEROID[\"WGS 84\",6378137,298.257]"},
    {TYPE_TID, "(4000000000,7)"},
    {TYPE_INT4RANGE, "(1,\"5\"]"},
    {TYPE_TSMULTIRANGE, "{(,2020-01-02], empty, [2020-01-01,infinity)}"},
    {TYPE_NUMMULTIRANGE, "{[1.5,2),[2,3e2]}"},
    {TYPE_BIT, "x1f0", "bit_count"},
    {TYPE_MONEY, "($1,234.567)", "numeric"},
    {TYPE_PATH, "[(0,1),(2,3e1)]", "length"},
    {TYPE_CIRCLE, "<(0,1),2>", "area"},
    {TYPE_LINE, "{1,2,3}"},
    {TYPE_TSVECTOR, "a:1,3A 'b''c':2 ab", "ts_rank", {"a:* <-> !b | ab"}},
    {TYPE_TSQUERY, "!(a:*B | b) <2> (a & !c) <-> b", "ts_rank_cd", {"a:1B,4 b:2,5 ab:3"}},
    {TYPE_TSQUERY, "a <-> b | !c", "ts_headline", {"simple", "a b <i>c</i> a-b", "MaxFragments=2"}},
    {TYPE_TEXT, "x-y1 a@b.cd http://e.fg:1/h ../i 1.2e3 <j k='l'>&#1;", "to_tsvector", {"english"}},
    {TYPE_TEXT, "-\"a b\" or the & c:*", "websearch_to_tsquery", {"english"}},
    {TYPE_TEXT, "'a the b' <-> the & !(c:* | the)", "to_tsquery", {"english"}},
    {TYPE_TEXT, "Two wörds ½", "strict_word_similarity", {NULL, "two wards"}},
    {TYPE_TEXT, "Łódź ½ ﬁ", "unaccent"},
    {TYPE_JSONPATH,
     "$.**{1 to 2}[0,last] ? (@.a > -1.5 || !exists(@.*) && @ like_regex \"\\u0061\").keyvalue()",
     "jsonb_path_query_array",
     {"[{\"a\": [1, \"a\"]}, [2], null]", "{}", "f"}},
    {TYPE_JSONPATH,
     "strict ($[*].datetime() < $x.datetime()).type().size() % 2",
     "jsonb_path_exists",
     {"[\"2020-01-02 03:04:05\"]", "{\"x\": \"2021-01-01\"}", "t"}},
    {TYPE_HSTORE, "a=>1, \"b c\"=>NULL", "hstore_to_jsonb_loose"},
    {TYPE_LTREE, "a.b_c.d", "subpath", {"-2"}},
    {TYPE_CUBE, "[(1,-2e3),(nan,4)]", "cube_enlarge", {"1", "3"}},
    {TYPE_VECTOR, "[1, -0.123456789,2e-3]", "cosine_distance", {"[1,2,3]"}},
    {TYPE_HALFVEC, "[65504,-6e-8,0x1p3]", "l2_normalize"},
    {TYPE_SPARSEVEC, "{3:-1.5, 1:2,2:0}/5", "l2_distance", {"{2:1,3:1}/5"}},
    {TYPE_QUERY_INT, "1&!(2|-3)", "boolop", {"{1,2}"}},
    {TYPE_LQUERY, "*{1,2}.!a|b@*%{1}.*", "ltq_regex", {"x.b_c.d"}},
    {TYPE_BYTEA,
     "\\xc30c040701026ae936c9d3112b88d23d01ed5f5fd9beeb912b76f4996fbd22e5252808"
     "f539670bfdab211f4162d65246052add890ebae555b2860361cd008de4d34d9899a10232492dc8fb5ed2",
     "pgp_sym_decrypt",
     {"pw"}},
};
enum { N_SAMPLES = sizeof samples / sizeof *samples };

static int read_text(uint32_t type, const char *text, size_t len, struct arena *arena,
                     struct datum *out)
{
    struct err err;
    return type_in(&type_env_default, type, -1, text, len, arena, out, &err);
}

/* Fills `args` with `value` and the sample's other arguments. Returns false if they do not match
 * the parameters of `f`. */
static bool fill_arguments(const struct func_info *f, const struct sample *s,
                           const struct datum *value, struct arena *arena, struct datum *args)
{
    const char *const *other = s->others, *const *end = s->others + 3;
    bool placed = false;
    for (uint32_t i = 0; i < f->n_args; i++) {
        if (!placed && f->args[i] == s->type) {
            args[i] = *value;
            placed = true;
            other += other < end && !*other;
        } else if (other == end || !*other ||
                   read_text(f->args[i], *other, strlen(*other), arena, &args[i])) {
            return false;
        } else {
            other++;
        }
    }
    return placed && (other == end || !*other);
}

static void call_function(const struct sample *s, const struct datum *value, struct arena *arena)
{
    struct func_call call = {.env = &type_env_default};
    struct kern_row row = {.call = &call, .arena = arena};
    struct datum args[KERN_ROW_ARGS_MAX], result;
    struct buf text = {0};
    struct err err;
    uint32_t first, n = func_find(s->function, strlen(s->function), &first);
    while (n && !fill_arguments(func_by_name(first + n - 1), s, value, arena, args))
        n--;
    assert(n);
    const struct func_info *f = func_by_name(first + n - 1);
    if (kern_row_call(&row, f->oid, args, &result, &err) == 0 && !result.null)
        assert(type_out(&type_env_default, f->result, &result, &text, &err) == 0);
    buf_done(&text);
}

static void check_value(const struct sample *s, const struct datum *value, struct arena *arena)
{
    struct buf text = {0}, wire = {0}, again = {0};
    struct datum read = {0};
    struct err err;
    assert(type_out(&type_env_default, s->type, value, &text, &err) == 0);
    if (type_send(&type_env_default, s->type, value, &wire, &err)) {
        /* A tid that holds a row key has no binary output, but can be read from binary input. */
        assert(s->type == TYPE_TID);
        buf_put(&wire, view_data(&value->u.bytes), value->u.bytes.len);
    }
    assert(type_recv(&type_env_default, s->type, -1, wire.data, wire.len, arena, &read, &err) == 0);
    assert(type_out(&type_env_default, s->type, &read, &again, &err) == 0);
    assert(strcmp(buf_text(&text), buf_text(&again)) == 0);
    assert(read_text(s->type, buf_text(&text), text.len, arena, &read) == 0);
    if (type_info(s->type)->flags & TYPE_ORDERED)
        assert(type_compare(s->type, value, &read) == 0);
    if (s->function)
        call_function(s, value, arena);
    buf_done(&text);
    buf_done(&wire);
    buf_done(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size)
        return 0;
    const struct sample *s = &samples[data[0] % N_SAMPLES];
    struct mem_account account = {.limit_bytes = (uint64_t)16 << 20};
    struct arena arena;
    struct datum value = {0};
    struct err err;
    arena_init(&arena, &account);
    if (read_text(s->type, (const char *)data + 1, size - 1, &arena, &value) == 0)
        check_value(s, &value, &arena);
    if (type_recv(&type_env_default, s->type, -1, data + 1, size - 1, &arena, &value, &err) == 0)
        check_value(s, &value, &arena);
    arena_done(&arena);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    uint8_t pick = (uint8_t)prng_below(prng, N_SAMPLES);
    const struct sample *s = &samples[pick];
    struct arena arena;
    struct datum value = {0};
    struct err err;
    arena_init(&arena, NULL);
    buf_put_u8(out, pick);
    assert(read_text(s->type, s->text, strlen(s->text), &arena, &value) == 0);
    if (prng_below(prng, 3))
        buf_put_text(out, s->text);
    else
        assert(type_send(&type_env_default, s->type, &value, out, &err) == 0);
    arena_done(&arena);
}
