/* The unaccent extension, which removes diacritics from Latin and Greek letters and replaces
 * symbols with ASCII equivalents. */
#include "types/func/kern_row.h"
#include "types/type/extension.h"
#include "types/type/scalar/text.h"
#include "types/type/scalar/text_normal.h"
#include "types/type/type_module.h"

static const struct {
    const char *each, *becomes;
} spellings[] = {
#define SPELL(each, becomes) {each, becomes},
#include "extensions/unaccent/unaccent.def"
#undef SPELL
};

static bool is_accent(uint32_t c)
{
    return (c >= 0x300 && c <= 0x362) || (c >= 0x20dd && c <= 0x20e4 && c != 0x20e1);
}

static bool is_plain_letter(uint32_t c)
{
    return ((c | 32) >= 'a' && (c | 32) <= 'z') || (c >= 0x391 && c <= 0x3a9) ||
           (c >= 0x3b1 && c <= 0x3c9);
}

/* Returns true for characters that are replaced by their ASCII compatibility decomposition, such as
 * ligatures, letter variants, Roman numerals and unit symbols. */
static bool is_spelled_out(uint32_t c)
{
    static const uint32_t ranges[][2] = {
        {0x132, 0x133},   {0x17f, 0x17f},   {0x1c4, 0x1cc},   {0x1f1, 0x1f3},   {0x2024, 0x2026},
        {0x203c, 0x2049}, {0x2100, 0x2121}, {0x2124, 0x217f}, {0x2474, 0x24b5}, {0x3371, 0x33df},
        {0xfb00, 0xfb06}, {0xfe10, 0xfe6b}, {0xff01, 0xff5e}};
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        if (c >= ranges[i][0] && c <= ranges[i][1])
            return true;
    return false;
}

/* Appends the Unicode decomposition of one character without its accents. Returns false and appends
 * nothing if the decomposition contains anything but plain letters (any ASCII if `spelled_out`) and
 * accents. */
static bool put_decomposed(const uint8_t *text, uint32_t len, bool spelled_out, struct arena *arena,
                           struct buf *out)
{
    struct buf parts = {0};
    size_t before = out->len;
    bool plain = true;
    text_normalize(text, len, spelled_out ? TEXT_NFKD : TEXT_NFD, arena, &parts);
    for (uint32_t at = 0, size; plain && at < parts.len; at += size) {
        uint32_t c = text_decode(parts.data + at, parts.data + parts.len, &size);
        plain = is_accent(c) || (spelled_out ? c < 0x80 : is_plain_letter(c));
        buf_put(out, parts.data + at, is_accent(c) ? 0 : size);
    }
    out->len = plain ? out->len : before;
    buf_done(&parts);
    return plain;
}

static void put_character(const uint8_t *text, uint32_t len, uint32_t c, struct arena *arena,
                          struct buf *out)
{
    char one[5] = {0};
    if (c < 0x80 || (c >= 0x3400 && c < 0xa720)) {
        buf_put(out, text, len);
        return;
    }
    if (put_decomposed(text, len, is_spelled_out(c), arena, out))
        return;
    memcpy(one, text, len);
    for (size_t i = 0; i < sizeof spellings / sizeof *spellings; i++) {
        if (strstr(spellings[i].each, one)) {
            buf_put_text(out, spellings[i].becomes);
            return;
        }
    }
    buf_put(out, text, len);
}

/* unaccent([dictionary,] text). */
ROW_KERNEL(unaccent_dict)
{
    const uint8_t *p = row_data(r, r->n_args - 1), *end = p + row_len(r, r->n_args - 1);
    if (r->n_args == 2 && r->arg[0].u.i64 != OID_UNACCENT_DICTIONARY)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "unaccent by a dictionary other than unaccent is not supported");
    int rc = type_check_room(r->arena, (size_t)(end - p), err);
    for (uint32_t len; !rc && p < end; p += len) {
        uint32_t c = text_decode(p, end, &len);
        put_character(p, len, c, r->arena, r->text);
        if (len > 1 || r->text->len % 1024 == 0) {
            arena_reset(r->arena);
            rc = compute_check(len > 1 ? 5 : 50, err);
        }
    }
    return rc ? rc : give_text(r);
}
