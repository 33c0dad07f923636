/* The fuzzystrmatch extension: Levenshtein distance and Soundex. */
#include "types/func/kern_row.h"
#include "types/type/scalar/text.h"

enum { CHARS_MAX = 255, SOUNDEX_LEN = 4 };

/* Decodes text argument `arg` into code points and returns their number. The result exceeds
 * CHARS_MAX if the text is too long. */
static uint32_t decode_all(const struct kern_row *r, uint32_t arg, uint32_t *chars)
{
    const uint8_t *p = row_data(r, arg), *end = p + row_len(r, arg);
    uint32_t n = 0;
    for (uint32_t len; p < end && n <= CHARS_MAX; p += len)
        chars[n++] = text_decode(p, end, &len);
    return n;
}

/* levenshtein(from, to [, insertion cost, deletion cost, substitution cost] [, bound]). If the
 * distance exceeds the bound, any number greater than the bound is a valid result. */
ROW_KERNEL(levenshtein)
{
    uint32_t from[CHARS_MAX + 1], to[CHARS_MAX + 1];
    uint32_t n_from = decode_all(r, 0, from), n_to = decode_all(r, 1, to);
    int64_t costs[] = {1, 1, 1}, row[CHARS_MAX + 1];
    if (n_from > CHARS_MAX || n_to > CHARS_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "levenshtein argument exceeds maximum length of %d characters", CHARS_MAX);
    for (uint32_t i = 0; r->n_args >= 5 && i < 3; i++)
        costs[i] = r->arg[2 + i].u.i32;
    for (uint32_t k = 0; k <= n_to; k++)
        row[k] = k * costs[0];
    for (uint32_t i = 0; i < n_from; i++) {
        int64_t diagonal = row[0];
        row[0] += costs[1];
        for (uint32_t k = 1; k <= n_to; k++) {
            int64_t least = diagonal + (from[i] == to[k - 1] ? 0 : costs[2]);
            diagonal = row[k];
            least = row[k - 1] + costs[0] < least ? row[k - 1] + costs[0] : least;
            row[k] = diagonal + costs[1] < least ? diagonal + costs[1] : least;
        }
    }
    int64_t distance = row[n_to], bound = r->n_args % 3 ? -1 : r->arg[r->n_args - 1].u.i32;
    compute_tick(n_from * n_to / 64);
    return give_i32(r, (int32_t)(bound >= 0 && distance > bound ? bound + 1 : distance));
}

static bool is_letter(uint8_t c)
{
    return (c | 32) >= 'a' && (c | 32) <= 'z';
}

static uint8_t sound_of(uint8_t c)
{
    return is_letter(c) ? (uint8_t)"01230120022455012623010202"[(c | 32) - 'a'] : c;
}

/* Writes the Soundex code of argument `arg` to `code` and returns its length, which is 0 if the
 * text has no letters. */
static uint32_t make_soundex(const struct kern_row *r, uint32_t arg, uint8_t *code)
{
    const uint8_t *text = row_data(r, arg);
    uint32_t n = 0;
    for (size_t i = 0; i < row_len(r, arg) && n < SOUNDEX_LEN && !compute_byte(i); i++) {
        if (!is_letter(text[i]))
            continue;
        if (!n)
            code[n++] = text[i] & ~32;
        else if (sound_of(text[i]) != sound_of(text[i - 1]) && sound_of(text[i]) != '0')
            code[n++] = sound_of(text[i]);
    }
    memset(code + n, n ? '0' : 0, SOUNDEX_LEN - n);
    return n ? SOUNDEX_LEN : 0;
}

ROW_KERNEL(soundex)
{
    uint8_t code[SOUNDEX_LEN];
    return give_bytes(r, code, make_soundex(r, 0, code));
}

ROW_KERNEL(difference)
{
    uint8_t a[SOUNDEX_LEN], b[SOUNDEX_LEN];
    int32_t same = 0;
    make_soundex(r, 0, a);
    make_soundex(r, 1, b);
    for (size_t i = 0; i < SOUNDEX_LEN; i++)
        same += a[i] == b[i];
    return give_i32(r, same);
}
