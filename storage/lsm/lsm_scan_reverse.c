/* lsm_scan_reverse.c: turns a slice of a block around for a backward scan.
 *
 * The columns stay encoded, and keep their dictionaries. A column is reversed when it is decoded.
 */
#include <assert.h>

#include "base/column_dictionary.h"
#include "storage/lsm/lsm_scan_int.h"

static uint64_t reverse_word(uint64_t word)
{
    static const uint64_t masks[] = {0x5555555555555555, 0x3333333333333333, 0x0f0f0f0f0f0f0f0f};
    for (unsigned i = 0; i < sizeof masks / sizeof *masks; i++)
        word = (word & masks[i]) << (1U << i) | (word >> (1U << i) & masks[i]);
    return __builtin_bswap64(word);
}

void scan_reverse_bits(uint64_t *out, const uint64_t *bits, uint32_t n)
{
    uint64_t reversed[BATCH_WORDS] = {0};
    uint32_t words = (n + 63) / 64;
    for (uint32_t w = 0; w < words; w++)
        reversed[w] = reverse_word(bits[words - 1 - w]);
    bits_copy(out, reversed, words * 64 - n, n, words);
}

static inline __attribute__((always_inline)) void reverse_width(uint8_t *data, size_t n,
                                                                size_t width)
{
    uint8_t value[sizeof(int128)];
    for (size_t i = 0; i < n / 2; i++) {
        memcpy(value, data + i * width, width);
        memcpy(data + i * width, data + (n - 1 - i) * width, width);
        memcpy(data + (n - 1 - i) * width, value, width);
    }
}

static void reverse_values(void *data, size_t n, size_t width)
{
    if (width == 1)
        reverse_width(data, n, 1);
    else if (width == 2)
        reverse_width(data, n, 2);
    else if (width == 4)
        reverse_width(data, n, 4);
    else if (width == 8)
        reverse_width(data, n, 8);
    else
        reverse_width(data, n, sizeof(int128));
}

/* Returns the rows of `v` in the block's order. Truncating `v` has removed the first of them. */
static struct vec get_forward(const struct vec *v)
{
    struct vec forward = *(const struct vec *)v->enc;
    assert(v->n <= forward.n);
    forward.enc_row += forward.n - v->n;
    forward.n = v->n;
    return forward;
}

static void decode_column(const struct vec *v, const uint16_t *sel, uint32_t n_sel, void *data,
                          struct arena *arena)
{
    struct vec forward = get_forward(v);
    uint16_t mirrored[BATCH_ROWS];
    for (uint32_t i = 0; sel && i < n_sel; i++)
        mirrored[i] = (uint16_t)(v->n - 1 - sel[n_sel - 1 - i]);
    forward.codec->decode(&forward, sel ? mirrored : NULL, n_sel, data, arena);
    reverse_values(data, v->n, phys_width[v->kind]);
}

static const struct vec_codec reversed_codec = {.decode = decode_column};

static void decode_dictionary(const struct vec *v, void *entries, uint16_t *codes)
{
    struct vec forward = get_forward(v);
    ((const struct encoded_dictionary *)forward.dict)->decode(&forward, entries, codes);
    reverse_values(codes, v->n, sizeof *codes);
}

static void reverse_column(struct vec *v, struct arena *arena)
{
    if (v->form == VEC_CONST)
        return;
    if (v->valid)
        scan_reverse_bits(v->valid, v->valid, v->n);
    if (v->form == VEC_FLAT) {
        reverse_values(v->data, v->n, phys_width[v->kind]);
        return;
    }
    assert(v->form == VEC_ENCODED);
    v->enc = arena_memdup(arena, v, sizeof *v);
    v->codec = &reversed_codec;
    if (v->dict) {
        struct encoded_dictionary dictionary = {*v->dict, decode_dictionary};
        v->dict = arena_memdup(arena, &dictionary, sizeof dictionary);
    }
}

int scan_emit_in_order(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t n,
                       const uint64_t *live, struct mem_account *account, struct batch **out,
                       struct err *err)
{
    if (!scan->spec.reverse)
        return scan_emit_slice(task, scan, s, s->row, n, live, account, out, err);
    uint64_t forward[BATCH_WORDS];
    if (live)
        scan_reverse_bits(forward, live, n);
    uint32_t first = sst_block_key_end(s->block, s->row) - n;
    int code = scan_emit_slice(task, scan, s, first, n, live ? forward : NULL, account, out, err);
    for (uint32_t i = 0; code == 0 && i < (*out)->n_cols; i++)
        reverse_column(&(*out)->cols[i], (*out)->arena);
    return code;
}
