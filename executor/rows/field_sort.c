/* field_sort.c: packs fields into words and sorts the words by radix.
 *
 * Every loop that sees a cancellation stops early. The words then still hold valid row numbers, in
 * no particular order, and field_sort fails.
 */
#include "executor/rows/field_sort.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "types/type/float_rank.h"

enum {
    STRIDE = 512, /* The words that a loop handles between two looks at its time slice. */
    DIGIT_BITS_MAX = 11,
    LENGTH_BITS = 3,
    WORD_STRING_BYTES_MAX = 6,
    PREFIX_BYTES_MAX = 256,
    DEPTH_MAX = 24, /* Rows that tie in this many words are sorted by comparison. */
    BUCKET_BITS = 8,
    BUCKET_COUNT = 1 << BUCKET_BITS,
    SLICE_COUNT = 32,
};

#define SIGN_BIT (UINT64_C(1) << 63)

struct sorting {
    const struct sort_field *fields;
    uint32_t field_count, row_bits;
    uint64_t row_mask;
};

/* A position in the fields. The offset counts the bits of a number or the bytes of a string. */
struct cursor {
    uint32_t field, offset;
};

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static uint32_t count_bits(uint64_t value)
{
    return value ? 64 - (uint32_t)__builtin_clzll(value) : 0;
}

static uint64_t low_bits(uint32_t count)
{
    return count < 64 ? (UINT64_C(1) << count) - 1 : UINT64_MAX;
}

static inline bool is_canceled_at(uint32_t i)
{
    return i % STRIDE == STRIDE - 1 && compute_over(STRIDE / 16);
}

/* ---- codes and words ---- */

#define LOAD_CODES(code)                                                                           \
    for (uint32_t i = 0; i < n; i++) {                                                             \
        row = (uint32_t)(words[i] & row_mask);                                                     \
        codes[i] = (uint64_t)(code) ^ flip;                                                        \
    }                                                                                              \
    break

/* Computes numbers in the field's order for the rows of `words`. Those of nulls are arbitrary. */
static void load_codes(const struct sort_field *field, const uint64_t *words, uint64_t row_mask,
                       uint32_t n, uint64_t *codes)
{
    const void *data = field->data;
    uint64_t flip = field->is_descending ? UINT64_MAX : 0;
    uint32_t row;
    switch (field->kind) {
    case SORT_FIELD_VALIDITY:
        LOAD_CODES(bit_get(data, row));
    case SORT_FIELD_BOOL:
        LOAD_CODES(((const uint8_t *)data)[row]);
    case SORT_FIELD_INT16:
        LOAD_CODES((uint64_t)((const int16_t *)data)[row] ^ SIGN_BIT);
    case SORT_FIELD_INT32:
        LOAD_CODES((uint64_t)((const int32_t *)data)[row] ^ SIGN_BIT);
    case SORT_FIELD_INT64:
        LOAD_CODES(((const uint64_t *)data)[row] ^ SIGN_BIT);
    case SORT_FIELD_UINT64:
        LOAD_CODES(((const uint64_t *)data)[row]);
    /* Adding the sign bit gives all values that fit into 64 bits the same high half. The addition
     * cannot overflow for 38 digits, and NaN keeps the highest code. */
    case SORT_FIELD_INT128_HIGH:
        LOAD_CODES((uint64_t)((((const uint128 *)data)[row] + SIGN_BIT) >> 64) + SIGN_BIT - 1);
    case SORT_FIELD_INT128_LOW:
        LOAD_CODES(((const uint128 *)data)[row] + SIGN_BIT);
    case SORT_FIELD_FLOAT32:
        LOAD_CODES(float_rank((double)((const float *)data)[row]) >> 29);
    default:
        LOAD_CODES(float_rank(((const double *)data)[row]));
    }
}

void sort_field_measure(struct sort_field *field, uint32_t row_count)
{
    uint64_t low = UINT64_MAX, high = 0, codes[STRIDE];
    for (uint32_t first = 0; first < row_count; first += STRIDE) {
        uint32_t n = least(STRIDE, row_count - first);
        for (uint32_t i = 0; i < n; i++)
            codes[i] = first + i;
        load_codes(field, codes, UINT32_MAX, n, codes);
        for (uint32_t i = 0; i < n; i++) {
            if (field->valid && !bit_get(field->valid, first + i))
                continue;
            low = codes[i] < low ? codes[i] : low;
            high = codes[i] > high ? codes[i] : high;
        }
        compute_tick(1 + n / 32);
    }
    field->base = low;
    field->bit_count = low < high ? count_bits(high - low) : 0;
}

/* Puts `count` bits of a number field, from the cursor on, into each word at bit `shift`. */
static void pack_numbers(const struct sorting *s, struct cursor at, uint32_t count, uint32_t shift,
                         uint64_t *words, uint32_t n)
{
    const struct sort_field *field = &s->fields[at.field];
    uint64_t codes[STRIDE], mask = low_bits(count), base = field->base;
    uint32_t dropped = field->bit_count - at.offset - count;
    load_codes(field, words, s->row_mask, n, codes);
    for (uint32_t i = 0; field->valid && i < n; i++)
        codes[i] = bit_get(field->valid, (uint32_t)(words[i] & s->row_mask)) ? codes[i] : base;
    for (uint32_t i = 0; i < n; i++)
        words[i] |= ((codes[i] - base) >> dropped & mask) << shift;
}

static const struct bytes_view *string_of(const struct sorting *s, uint32_t field, uint64_t word)
{
    return (const struct bytes_view *)s->fields[field].data + (word & s->row_mask);
}

/* Puts `count` bytes of a string, padded with zeros, into each word. They are followed by the
 * number of remaining bytes, up to count + 1. Strings that tie thus all end here or all go on. */
static void pack_strings(const struct sorting *s, struct cursor at, uint32_t count, uint32_t shift,
                         uint64_t *words, uint32_t n)
{
    uint64_t flip = s->fields[at.field].is_descending ? low_bits(8 * count + LENGTH_BITS) : 0;
    for (uint32_t i = 0; i < n; i++)
        __builtin_prefetch(view_data(string_of(s, at.field, words[i])) + at.offset);
    for (uint32_t i = 0; i < n; i++) {
        const struct bytes_view *string = string_of(s, at.field, words[i]);
        const uint8_t *bytes = view_data(string) + at.offset;
        uint32_t left = string->len - at.offset;
        uint64_t code = 0;
        for (uint32_t k = 0; k < count; k++)
            code = code << 8 | (k < left ? bytes[k] : 0);
        words[i] |= ((code << LENGTH_BITS | least(left, count + 1)) ^ flip) << shift;
    }
}

/* Fills at most STRIDE words from the cursor on, and returns the cursor for their ties. */
static struct cursor pack_stride(const struct sorting *s, struct cursor at, uint64_t *words,
                                 uint32_t n)
{
    uint32_t shift = 64;
    for (uint32_t i = 0; i < n; i++)
        words[i] &= s->row_mask;
    while (at.field < s->field_count && shift > s->row_bits) {
        const struct sort_field *field = &s->fields[at.field];
        uint32_t room = shift - s->row_bits;
        if (field->kind == SORT_FIELD_BYTES) {
            if (room < 8 + LENGTH_BITS)
                break;
            uint32_t count = least((room - LENGTH_BITS) / 8, WORD_STRING_BYTES_MAX);
            pack_strings(s, at, count, shift - 8 * count - LENGTH_BITS, words, n);
            at.offset += count;
            break;
        }
        uint32_t count = least(room, field->bit_count - at.offset);
        shift -= count;
        pack_numbers(s, at, count, shift, words, n);
        at.offset += count;
        if (at.offset == field->bit_count)
            at = (struct cursor){at.field + 1, 0};
    }
    return at;
}

static struct cursor pack_words(const struct sorting *s, struct cursor at, uint64_t *words,
                                uint32_t n)
{
    struct cursor next = pack_stride(s, at, words, least(STRIDE, n));
    for (uint32_t first = STRIDE; first < n && !compute_over(STRIDE / 4); first += STRIDE)
        pack_stride(s, at, words + first, least(STRIDE, n - first));
    return next;
}

static bool is_at_string(const struct sorting *s, struct cursor at)
{
    return at.field < s->field_count && s->fields[at.field].kind == SORT_FIELD_BYTES;
}

/* Returns how many bytes from the cursor on are equal in the rows of `words`, or in the first `n`
 * rows if `words` is NULL. */
static uint32_t measure_prefix(const struct sorting *s, struct cursor at, const uint64_t *words,
                               uint32_t n)
{
    const struct bytes_view *first = string_of(s, at.field, words ? words[0] : 0);
    const uint8_t *prefix = view_data(first) + at.offset;
    uint32_t length = least(first->len - at.offset, PREFIX_BYTES_MAX);
    for (uint32_t i = 1; i < n && length; i++) {
        const struct bytes_view *string = string_of(s, at.field, words ? words[i] : i);
        const uint8_t *bytes = view_data(string) + at.offset;
        length = least(length, string->len - at.offset);
        if (memcmp(prefix, bytes, length) != 0)
            for (length = 0; prefix[length] == bytes[length];)
                length++;
        if (i % 64 == 0 && compute_over(32))
            return 0;
    }
    return length;
}

/* ---- sorting words ---- */

static void sort_by_insertion(uint64_t *words, uint32_t n)
{
    for (uint32_t i = 1; i < n; i++) {
        uint64_t word = words[i];
        uint32_t at = i;
        for (; at && words[at - 1] > word; at--)
            words[at] = words[at - 1];
        words[at] = word;
    }
}

/* Returns the bits in which any word differs from the first. */
static uint64_t find_differences(const uint64_t *words, uint32_t n, bool *is_sorted)
{
    uint64_t differences = 0, descents = 0;
    for (uint32_t first = 1; first < n; first += STRIDE) {
        uint32_t end = least(first + STRIDE, n);
        for (uint32_t i = first; i < end; i++) {
            differences |= words[i] ^ words[0];
            descents += words[i] < words[i - 1];
        }
        compute_tick(1 + (end - first) / 32);
    }
    *is_sorted = descents == 0;
    return differences;
}

struct digit {
    uint32_t shift, mask;
};

/* Chooses at most `bit_count` bits from the highest difference down, outside the row number. */
static struct digit choose_digit(const struct sorting *s, uint64_t differences, uint32_t bit_count)
{
    uint32_t key_bits = count_bits(differences >> s->row_bits), count = least(key_bits, bit_count);
    return (struct digit){s->row_bits + key_bits - count, (uint32_t)low_bits(count)};
}

static void count_digits(const uint64_t *words, uint32_t n, struct digit digit, uint32_t *counts)
{
    for (uint32_t first = 0; first < n; first += STRIDE) {
        for (uint32_t i = first, end = least(first + STRIDE, n); i < end; i++)
            counts[words[i] >> digit.shift & digit.mask]++;
        compute_tick(least(STRIDE, n) / 32);
    }
}

static void scatter_words(const uint64_t *words, uint32_t n, struct digit digit,
                          uint32_t *positions, uint64_t *to)
{
    for (uint32_t first = 0; first < n; first += STRIDE) {
        for (uint32_t i = first, end = least(first + STRIDE, n); i < end; i++)
            to[positions[words[i] >> digit.shift & digit.mask]++] = words[i];
        compute_tick(least(STRIDE, n) / 4);
    }
}

/* Orders the words by one digit. It is not inlined, to keep its counters out of the recursion. */
static __attribute__((noinline)) void distribute(uint64_t *words, uint64_t *spare, uint32_t n,
                                                 struct digit digit)
{
    uint32_t counts[1 << DIGIT_BITS_MAX];
    memset(counts, 0, (digit.mask + 1) * sizeof *counts);
    count_digits(words, n, digit, counts);
    for (uint32_t d = 0, sum = 0; d <= digit.mask; d++) {
        uint32_t count = counts[d];
        counts[d] = sum;
        sum += count;
    }
    scatter_words(words, n, digit, counts, spare);
    compute_copy(words, spare, n * sizeof *words);
}

/* Returns the end of the run of words that equal words[first] from bit `shift` upward. */
static inline uint32_t find_run_end(const uint64_t *words, uint32_t first, uint32_t n,
                                    uint32_t shift)
{
    uint32_t end = first + 1;
    while (end < n && (words[end] ^ words[first]) >> shift == 0 && !is_canceled_at(end))
        end++;
    return end;
}

/* Sorts words whose row numbers ascend. Each level of the recursion uses up one digit. */
static void sort_words(const struct sorting *s, uint64_t *words, uint64_t *spare, uint32_t n)
{
    uint32_t few = (uint32_t)OPTIMIZATION(insertion_sort_rows);
    if (n <= few) {
        sort_by_insertion(words, n);
        return;
    }
    bool is_sorted;
    uint64_t differences = find_differences(words, n, &is_sorted) & ~s->row_mask;
    if (is_sorted || !differences || compute_over(1))
        return;
    /* Insertion is fastest for buckets of about one word. If one digit cannot get there, it leaves
     * buckets that are worth a second digit. */
    uint32_t wanted = count_bits(n), span = count_bits(differences >> __builtin_ctzll(differences));
    bool is_last = wanted <= DIGIT_BITS_MAX + 1 || span <= DIGIT_BITS_MAX;
    uint32_t bit_count = least(least(is_last ? wanted : wanted / 2, DIGIT_BITS_MAX), span);
    struct digit digit = choose_digit(s, differences, bit_count);
    distribute(words, spare, n, digit);
    if (bit_count == span)
        return;
    for (uint32_t first = 0, i = 0; i < n;) {
        bool is_large = i + few < n && (words[i] ^ words[i + few]) >> digit.shift == 0;
        if (is_large) {
            first = find_run_end(words, i, n, digit.shift);
            sort_words(s, words + i, spare, first - i);
            i = first;
            continue;
        }
        uint64_t word = words[i];
        uint32_t at = i;
        for (; at > first && words[at - 1] > word; at--)
            words[at] = words[at - 1];
        words[at] = word;
        if (is_canceled_at(i++))
            return;
    }
}

/* ---- ties ---- */

static int compare_field(const struct sorting *s, uint32_t index, uint64_t a, uint64_t b)
{
    const struct sort_field *field = &s->fields[index];
    if (field->kind == SORT_FIELD_BYTES) {
        const struct bytes_view *x = string_of(s, index, a), *y = string_of(s, index, b);
        if (compute_over(1 + least(x->len, y->len) / 1024))
            return 0;
        return field->is_descending ? view_compare(y, x) : view_compare(x, y);
    }
    if (field->valid && !bit_get(field->valid, (uint32_t)(a & s->row_mask)))
        return 0;
    uint64_t codes[2] = {a, b};
    load_codes(field, codes, s->row_mask, 2, codes);
    return (codes[0] > codes[1]) - (codes[0] < codes[1]);
}

static int compare_words(const void *a, const void *b, void *ctx)
{
    const struct sorting *s = ctx;
    int order = 0;
    uint32_t i = 0;
    for (; i < s->field_count && !order; i++)
        order = compare_field(s, i, *(const uint64_t *)a, *(const uint64_t *)b);
    compute_tick(1 + i / 8);
    return order;
}

static void sort_from(const struct sorting *s, struct cursor at, uint64_t *words, uint64_t *spare,
                      uint32_t n, uint32_t depth);

/* Sorts filled words, and then their ties by the fields from `next` on. */
static void sort_packed(const struct sorting *s, struct cursor next, uint64_t *words,
                        uint64_t *spare, uint32_t n, uint32_t depth)
{
    sort_words(s, words, spare, n);
    for (uint32_t first = 0, end; next.field < s->field_count && first < n; first = end) {
        end = find_run_end(words, first, n, s->row_bits);
        if (end - first > 1 ? compute_over(least(end - first, STRIDE)) : is_canceled_at(first))
            return;
        if (end - first > 1)
            sort_from(s, next, words + first, spare, end - first, depth + 1);
    }
}

/* Sorts rows that tie in everything before the cursor. */
static void sort_from(const struct sorting *s, struct cursor at, uint64_t *words, uint64_t *spare,
                      uint32_t n, uint32_t depth)
{
    if (is_at_string(s, at) && at.offset && string_of(s, at.field, words[0])->len <= at.offset)
        at = (struct cursor){at.field + 1, 0};
    if (at.field == s->field_count)
        return;
    if (depth == DEPTH_MAX) {
        struct sorting rest = *s;
        rest.fields += at.field;
        rest.field_count -= at.field;
        sort_stable(words, n, sizeof *words, compare_words, &rest, compute_over);
        return;
    }
    if (is_at_string(s, at))
        at.offset += measure_prefix(s, at, words, n);
    sort_packed(s, pack_words(s, at, words, n), words, spare, n, depth);
}

static void number_rows(uint64_t *words, uint32_t first, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        words[i] = first + i;
        if (i % STRIDE == STRIDE - 1)
            compute_tick(STRIDE / 16);
    }
}

/* ---- sorting in tasks ----
 *
 * Tasks fill slices of the words and distribute them to buckets by their first digit. Each bucket
 * is then sorted by a task of its own. */

struct slice {
    uint32_t first, count;
    uint64_t differences;
    uint32_t positions[BUCKET_COUNT];
};

struct task_sort {
    const struct sorting *sorting;
    struct cursor start, next;
    struct digit digit;
    uint64_t *input, *output;
    struct slice slices[SLICE_COUNT];
    uint32_t bucket_starts[BUCKET_COUNT + 1];
};

static int fill_slice(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    struct task_sort *t = ctx;
    struct slice *slice = &t->slices[index];
    uint64_t *words = t->input + slice->first;
    bool is_sorted;
    number_rows(words, slice->first, slice->count);
    pack_words(t->sorting, t->start, words, slice->count);
    slice->differences = find_differences(words, slice->count, &is_sorted);
    return compute_check(0, err);
}

static int count_slice(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    struct task_sort *t = ctx;
    struct slice *slice = &t->slices[index];
    count_digits(t->input + slice->first, slice->count, t->digit, slice->positions);
    return compute_check(0, err);
}

static int scatter_slice(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    struct task_sort *t = ctx;
    struct slice *slice = &t->slices[index];
    scatter_words(t->input + slice->first, slice->count, t->digit, slice->positions, t->output);
    return compute_check(0, err);
}

static int sort_bucket(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    struct task_sort *t = ctx;
    uint32_t first = t->bucket_starts[index], n = t->bucket_starts[index + 1] - first;
    sort_packed(t->sorting, t->next, t->output + first, t->input + first, n, 0);
    return compute_check(0, err);
}

/* Turns the slices' counts into positions. Earlier slices come first in each bucket. */
static void place_buckets(struct task_sort *t, uint32_t slice_count)
{
    for (uint32_t bucket = 0, sum = 0; bucket < BUCKET_COUNT; bucket++) {
        for (uint32_t i = 0; i < slice_count; i++) {
            uint32_t count = t->slices[i].positions[bucket];
            t->slices[i].positions[bucket] = sum;
            sum += count;
        }
        t->bucket_starts[bucket + 1] = sum;
    }
}

static int sort_in_tasks(struct task_sort *t, uint32_t n, const struct sort_runner *runner,
                         struct err *err)
{
    uint32_t slice_count = 0, size = n / SLICE_COUNT + 1;
    for (uint32_t first = 0; first < n; first += size, slice_count++) {
        t->slices[slice_count].first = first;
        t->slices[slice_count].count = least(size, n - first);
    }
    if (is_at_string(t->sorting, t->start))
        t->start.offset = measure_prefix(t->sorting, t->start, NULL, n);
    t->next = pack_stride(t->sorting, t->start, t->input, 0);
    if (runner->run(runner->owner, slice_count, fill_slice, t, err))
        return err->code;
    uint64_t differences = 0;
    for (uint32_t i = 0; i < slice_count; i++)
        differences |= t->slices[i].differences | (t->input[t->slices[i].first] ^ t->input[0]);
    t->digit = choose_digit(t->sorting, differences, BUCKET_BITS);
    if (runner->run(runner->owner, slice_count, count_slice, t, err))
        return err->code;
    place_buckets(t, slice_count);
    if (runner->run(runner->owner, slice_count, scatter_slice, t, err))
        return err->code;
    return runner->run(runner->owner, t->digit.mask + 1, sort_bucket, t, err);
}

int field_sort(const struct sort_field *fields, uint32_t field_count, uint32_t row_count,
               const struct sort_runner *runner, struct row_order *out, struct err *err)
{
    struct sorting s = {fields, field_count, count_bits(row_count), 0};
    s.row_mask = low_bits(s.row_bits);
    size_t size_bytes = ((size_t)row_count + 1) * sizeof(uint64_t);
    uint64_t *words = mem_alloc(size_bytes), *spare = mem_alloc(size_bytes);
    int rc = 0;
    if (runner && row_count > 1) {
        struct task_sort *t = mem_zalloc(1, sizeof *t);
        t->sorting = &s;
        t->input = spare;
        t->output = words;
        rc = sort_in_tasks(t, row_count, runner, err);
        free(t);
    } else {
        number_rows(words, 0, row_count);
        if (row_count > 1)
            sort_from(&s, (struct cursor){0}, words, spare, row_count, 0);
    }
    free(spare);
    if (rc || compute_check(1, err)) {
        free(words);
        return err->code;
    }
    *out = (struct row_order){words, s.row_mask};
    return 0;
}
