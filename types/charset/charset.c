#include "types/charset/charset.h"

#include <stdio.h>

#include "base/runtime/compute.h"
#include "base/utf8.h"
#include "types/charset/charset_int.h"

#include "types/charset/charset_tables.h"

static const struct charset_info infos[CHARSET_COUNT] = {
#define CHARSET(number, name, form, bytes, library) {name, form, bytes},
#include "types/charset/charset.def"
#undef CHARSET
};

/* ---- names ---- */

/* Other names, without the marks and blanks that charset_find passes over. */
static const struct {
    const char *name;
    int charset;
} aliases[] = {
#define CHARSET_ALIAS(name, number) {name, number},
#include "types/charset/charset_alias.def"
#undef CHARSET_ALIAS
};

static bool names_alike(const char *name, size_t len, const char *known)
{
    for (size_t i = 0; i < len; i++) {
        char c = name[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!letter && !(c >= '0' && c <= '9'))
            continue;
        while (*known == '_')
            known++;
        if ((letter ? (char)(c | 0x20) : c) !=
            (*known >= 'A' && *known <= 'Z' ? (char)(*known | 0x20) : *known))
            return false;
        known++;
    }
    return !*known;
}

int charset_find(const char *name, size_t len)
{
    for (int i = 0; i < CHARSET_COUNT; i++)
        if (names_alike(name, len, infos[i].name))
            return i;
    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
        if (names_alike(name, len, aliases[i].name))
            return aliases[i].charset;
    return -1;
}

const char *charset_name(int charset)
{
    return charset >= 0 && charset < CHARSET_COUNT ? infos[charset].name : "";
}

int charset_bytes_max(int charset)
{
    return infos[charset].bytes_max;
}

bool charset_converts(int charset)
{
    return charset != CHARSET_MULE;
}

/* ---- what a character looks like ---- */

static bool is_high(uint8_t c)
{
    return c >= 0xa1 && c <= 0xfe;
}

/* Bytes that the character at p would take, by its beginning; more than `left` may be. */
static size_t claimed_size(enum charset_form form, const uint8_t *p, size_t left)
{
    if (*p < 0x80)
        return 1;
    switch (form) {
    case FORM_SINGLE:
        return 1;
    case FORM_EUC_JP:
    case FORM_JOHAB:
        return *p == 0x8f ? 3 : 2;
    case FORM_EUC_KR:
    case FORM_DOUBLE:
        return 2;
    case FORM_EUC_TW:
        return *p == 0x8e ? 4 : *p == 0x8f ? 3 : 2;
    case FORM_SJIS:
        return *p >= 0xa1 && *p <= 0xdf ? 1 : 2;
    case FORM_GB18030:
        return left > 1 && p[1] >= 0x30 && p[1] <= 0x39 ? 4 : 2;
    case FORM_UTF8:
        return utf8_size(*p);
    }
    return 1;
}

/* Are these n bytes, the first above ASCII, a character of that form, whether it exists or not? */
static bool is_well_formed(enum charset_form form, const uint8_t *p, size_t n)
{
    switch (form) {
    case FORM_EUC_JP:
        return *p == 0x8e ? p[1] >= 0xa1 && p[1] <= 0xdf
               : n == 3   ? is_high(p[1]) && is_high(p[2])
                          : is_high(p[0]) && is_high(p[1]);
    case FORM_EUC_KR:
        return is_high(p[0]) && is_high(p[1]);
    case FORM_EUC_TW:
        return n == 4 ? p[1] >= 0xa1 && p[1] <= 0xa7 && is_high(p[2]) && is_high(p[3])
                      : n == 2 && is_high(p[1]);
    case FORM_JOHAB:
        return is_high(p[1]) && (n == 2 || is_high(p[2]));
    case FORM_SJIS:
        return n == 1 || (((p[0] >= 0x81 && p[0] <= 0x9f) || (p[0] >= 0xe0 && p[0] <= 0xfc)) &&
                          ((p[1] >= 0x40 && p[1] <= 0x7e) || (p[1] >= 0x80 && p[1] <= 0xfc)));
    case FORM_DOUBLE:
        return p[1] != 0;
    case FORM_GB18030:
        return p[0] >= 0x81 && p[0] <= 0xfe &&
               (n == 4 ? p[2] >= 0x81 && p[2] <= 0xfe && p[3] >= 0x30 && p[3] <= 0x39
                       : (p[1] >= 0x40 && p[1] <= 0x7e) || (p[1] >= 0x80 && p[1] <= 0xfe));
    default:
        return true;
    }
}

static const char *spell_bytes(const uint8_t *p, size_t n, char text[32])
{
    size_t at = 0;
    for (size_t i = 0; i < n && i < 4; i++)
        at += (size_t)snprintf(text + at, 32 - at, "%s0x%02x", i ? " " : "", p[i]);
    return text;
}

static int refuse_bytes(int charset, const uint8_t *p, size_t left, struct err *err)
{
    char text[32];
    size_t n = claimed_size(infos[charset].form, p, left);
    return err_set(err, ERR_CHARACTER_NOT_IN_REPERTOIRE,
                   "invalid byte sequence for encoding \"%s\": %s", charset_name(charset),
                   spell_bytes(p, n < left ? n : left, text));
}

static int refuse_character(int from, int to, const uint8_t *p, size_t n, struct err *err)
{
    char text[32];
    return err_set(err, ERR_UNTRANSLATABLE_CHARACTER,
                   "character with byte sequence %s in encoding \"%s\" has no equivalent in "
                   "encoding \"%s\"",
                   spell_bytes(p, n, text), charset_name(from), charset_name(to));
}

/* ---- tables ---- */

/* 0 = not there. */
static uint32_t find_value(const struct charset_map *map, uint32_t key)
{
    uint32_t low = 0, high = map->n_pages, page = key >> 8;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (map->pages[middle].key < page)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == map->n_pages || map->pages[low].key != page)
        return 0;
    const struct charset_page *found = &map->pages[low];
    uint32_t i = (key & 0xff) - found->first;
    return i < found->count ? map->values[found->at + i] : 0;
}

/* GB18030's four bytes count on from 0x90308130 as the planes above the first do. */
enum { GB18030_PLANES = 0x90 - 0x81 };

static uint32_t gb18030_number(const uint8_t *p)
{
    return ((((uint32_t)p[0] - 0x81) * 10 + p[1] - 0x30) * 126 + p[2] - 0x81) * 10 + p[3] - 0x30;
}

static uint32_t code_point_at(int from, const uint8_t *p, size_t n)
{
    uint32_t key = 0;
    for (size_t i = 0; i < n; i++)
        key = key << 8 | p[i];
    if (infos[from].form == FORM_GB18030 && n == 4 && *p >= 0x90) {
        uint32_t code = gb18030_number(p) - GB18030_PLANES * 12600 + 0x10000;
        return code <= 0x10ffff ? code : 0;
    }
    return find_value(&tables[from].decode, key);
}

/* ---- to UTF-8 ---- */

/* Takes ASCII over as it is; returns how much. All, when the statement is over: nobody reads it. */
static size_t put_ascii(const uint8_t *p, size_t len, struct buf *out)
{
    enum { PIECE = 16 * 1024 };
    size_t done = 0, n;
    do {
        size_t most = len - done < PIECE ? len - done : PIECE;
        for (n = 0; n < most && p[n] && p[n] < 0x80; n++)
            ;
        buf_put(out, p, n);
        p += n;
        done += n;
        if (compute_over(1 + (uint32_t)n / 64))
            return len;
    } while (n == PIECE);
    return done;
}

/* Already UTF-8: looked at, not changed. */
static int take_utf8(const uint8_t *p, size_t len, size_t *used, struct buf *out, struct err *err)
{
    enum { PIECE = 256 * 1024 };
    size_t n = 0, good = 1;
    while (good && n < len) { /* a piece may end within a character: the next begins with it */
        good = utf8_valid_prefix(p + n, len - n < PIECE ? len - n : PIECE);
        buf_put(out, p + n, good);
        n += good;
        int late = compute_check(COMPUTE_BYTES(good), err);
        if (late)
            return late;
    }
    if (used)
        *used = n;
    if (n == len || (used && p[n] >= 0xc2 && utf8_size(p[n]) > len - n))
        return 0;
    return refuse_bytes(CHARSET_UTF8, p + n, len - n, err);
}

static void put_code_point(uint32_t value, struct buf *out)
{
    char bytes[8];
    size_t n = utf8_encode(value & CODE_POINT_MASK, bytes);
    if (value > CODE_POINT_MASK)
        n += utf8_encode(combining[value >> CODE_POINT_BITS], bytes + n);
    buf_put(out, bytes, n);
}

int charset_decode(int from, const void *text, size_t len, size_t *used, struct buf *out,
                   struct err *err)
{
    const uint8_t *p = text;
    if (from == CHARSET_UTF8 || from == CHARSET_ASCII)
        return take_utf8(p, len, used, out, err);
    enum charset_form form = infos[from].form;
    size_t at = 0;
    int rc = 0;
    while (at < len && !rc) {
        at += put_ascii(p + at, len - at, out);
        if (at == len)
            break;
        size_t n = claimed_size(form, p + at, len - at);
        if (used && (n > len - at || (form == FORM_GB18030 && len - at == 1)))
            break;
        uint32_t value = 0;
        if (!p[at] || n > len - at || !is_well_formed(form, p + at, n))
            rc = refuse_bytes(from, p + at, len - at, err);
        else if (!(value = code_point_at(from, p + at, n)))
            rc = refuse_character(from, CHARSET_UTF8, p + at, n, err);
        if (rc)
            break;
        put_code_point(value, out);
        at += n;
    }
    if (used)
        *used = at;
    return rc;
}

/* ---- from UTF-8 ---- */

/* Two characters that are one there (a letter and a combining mark of JIS X 0213). */
static uint32_t find_pair(int to, uint32_t first, const uint8_t *next, size_t left, size_t *size)
{
    const struct charset_table *t = &tables[to];
    if (!t->n_pairs || !left || *next < 0x80)
        return 0;
    uint32_t second = utf8_decode(next, left, 0, size);
    for (uint32_t i = 0; i < t->n_pairs; i++)
        if (t->pairs[i].first == first && t->pairs[i].second == second)
            return t->pairs[i].value;
    return 0;
}

static uint32_t gb18030_plane_value(uint32_t code)
{
    uint32_t n = code - 0x10000 + GB18030_PLANES * 12600;
    return (n / 12600 + 0x81) << 24 | (n / 1260 % 10 + 0x30) << 16 | (n / 10 % 126 + 0x81) << 8 |
           (n % 10 + 0x30);
}

static void put_value(uint32_t value, struct buf *out)
{
    for (int shift = 24; shift >= 0; shift -= 8)
        if (value >> shift)
            buf_put_u8(out, (uint8_t)(value >> shift));
}

/* The bytes it took from p; 0 = the encoding lacks that character. */
static size_t encode_one(int to, const uint8_t *p, size_t left, struct buf *out)
{
    size_t n, more = 0;
    uint32_t code = utf8_decode(p, left, 0, &n);
    uint32_t value = find_pair(to, code, p + n, left - n, &more);
    if (!value) {
        more = 0;
        value = infos[to].form == FORM_GB18030 && code > 0xffff
                    ? gb18030_plane_value(code)
                    : find_value(&tables[to].encode, code);
    }
    if (!value)
        return 0;
    put_value(value, out);
    return n + more;
}

/* Returns how many bytes could be converted. */
static size_t encode_some(int to, const uint8_t *p, size_t len, struct buf *out)
{
    for (size_t at = 0;;) {
        at += put_ascii(p + at, len - at, out);
        if (at == len)
            return len;
        size_t n = encode_one(to, p + at, len - at, out);
        if (!n)
            return at;
        at += n;
    }
}

int charset_encode(int to, const void *text, size_t len, struct buf *out, struct err *err)
{
    const uint8_t *p = text;
    if (to == CHARSET_UTF8 || to == CHARSET_ASCII) {
        buf_put(out, p, len);
        return 0;
    }
    size_t before = out->len, at = encode_some(to, p, len, out);
    if (at == len)
        return 0;
    out->len = before;
    size_t n = utf8_size(p[at]);
    return refuse_character(CHARSET_UTF8, to, p + at, n < len - at ? n : len - at, err);
}

void charset_encode_lossy(int to, const void *text, size_t len, struct buf *out)
{
    const uint8_t *p = text;
    if (to == CHARSET_UTF8 || to == CHARSET_ASCII) {
        buf_put(out, p, len);
        return;
    }
    for (size_t at = 0; at < len;) {
        at += encode_some(to, p + at, len - at, out);
        if (at == len)
            return;
        buf_put_u8(out, '?');
        size_t n = utf8_size(p[at]);
        at += n < len - at ? n : len - at;
    }
}
