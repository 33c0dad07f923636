/* kern_metaphone.c: Lawrence Philips's Metaphone and Double Metaphone, for fuzzystrmatch.
 *
 * Both read a word from left to right. The rule for a letter looks at its neighbors, appends to the
 * code, and returns the number of letters that it has consumed. As in PostgreSQL, they read bytes.
 */
#include "types/func/kern_row.h"

enum { BYTES_MAX = 255, DOUBLE_CODE_LEN = 4 };

struct word {
    const uint8_t *text;
    int64_t len, at;
    bool is_slavic;    /* The word has W, K or CZ. */
    bool is_alternate; /* Of two pronunciations, the code takes the second. */
    struct buf *code;
};

/* Returns the letter at `offset` from the current one in upper case. Spaces follow the word, and
 * zeros precede it. */
static char letter(const struct word *w, int64_t offset)
{
    int64_t i = w->at + offset;
    uint8_t c = i < 0 ? 0 : i < w->len ? w->text[i] : ' ';
    return (char)(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c);
}

/* Returns whether one of the `choices`, which bars separate, begins at `offset`. */
static bool has(const struct word *w, int64_t offset, const char *choices)
{
    for (const char *p = choices;; p++) {
        int64_t i = offset;
        while (*p && *p != '|' && *p == letter(w, i))
            p++, i++;
        if (!*p || *p == '|')
            return true;
        if (!(p = strchr(p, '|')))
            return false;
    }
}

static bool begins(const struct word *w, const char *choices)
{
    return has(w, -w->at, choices);
}

static bool is_letter(const struct word *w, int64_t offset)
{
    return letter(w, offset) >= 'A' && letter(w, offset) <= 'Z';
}

static int put(const struct word *w, const char *sound, int consumed)
{
    buf_put_text(w->code, sound);
    return consumed;
}

/* ---- Metaphone ---- */

static int encode_initial(const struct word *w)
{
    char vowel[] = {letter(w, 0), 0};
    if (has(w, 0, "AE|GN|KN|PN|WH|WR"))
        return put(w, (char[]){letter(w, 1), 0}, 2);
    if (has(w, 0, "WA|WE|WI|WO|WU"))
        return put(w, "W", 2);
    if (has(w, 0, "X"))
        return put(w, "S", 1);
    return has(w, 0, "A|E|I|O|U") ? put(w, vowel, 1) : 0;
}

static int encode_c(const struct word *w)
{
    if (has(w, 1, "E|I|Y"))
        return put(w, has(w, 1, "IA") ? "X" : has(w, -1, "S") ? "" : "S", 1);
    if (has(w, 1, "H"))
        return put(w, has(w, 2, "R") || has(w, -1, "S") ? "K" : "X", 2);
    return put(w, "K", 1);
}

static int encode_g(const struct word *w)
{
    if (has(w, 1, "H"))
        return has(w, -3, "B|D|H") || has(w, -4, "H") ? 1 : put(w, "F", 2);
    if (has(w, 1, "N"))
        return !is_letter(w, 2) || has(w, 2, "ED") ? 1 : put(w, "K", 1);
    return put(w, has(w, 1, "E|I|Y") ? "J" : "K", 1);
}

static int encode_letter(const struct word *w)
{
    char same[] = {letter(w, 0), 0};
    bool precedes_vowel = has(w, 1, "A|E|I|O|U");
    if (has(w, 0, "C"))
        return encode_c(w);
    if (!is_letter(w, 0) || letter(w, 0) == letter(w, -1) || has(w, -1, "MB|CK") ||
        has(w, 0, "A|E|I|O|U"))
        return 1;
    if (has(w, 0, "SIO|SIA|TIO|TIA"))
        return put(w, "X", 1);
    switch (letter(w, 0)) {
    case 'D':
        return has(w, 1, "GE|GI|GY") ? put(w, "J", 2) : put(w, "T", 1);
    case 'G':
        return encode_g(w);
    case 'H':
        return precedes_vowel && !has(w, -1, "C|G|P|S|T") ? put(w, "H", 1) : 1;
    case 'P':
        return put(w, has(w, 1, "H") ? "F" : "P", 1);
    case 'Q':
        return put(w, "K", 1);
    case 'S':
        return has(w, 1, "H") ? put(w, "X", 2) : has(w, 1, "CHW") ? put(w, "X", 3) : put(w, "S", 1);
    case 'T':
        return has(w, 1, "H") ? put(w, "0", 2) : put(w, "T", 1);
    case 'V':
        return put(w, "F", 1);
    case 'W':
    case 'Y':
        return precedes_vowel ? put(w, same, 1) : 1;
    case 'X':
        return put(w, "KS", 1);
    case 'Z':
        return put(w, "S", 1);
    default:
        return put(w, same, 1);
    }
}

ROW_KERNEL(metaphone)
{
    struct word w = {.text = row_data(r, 0), .len = row_len(r, 0), .code = r->text};
    int32_t len_max = r->arg[1].u.i32;
    if (!w.len)
        return give_bytes(r, "", 0);
    if (w.len > BYTES_MAX || len_max > BYTES_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "%s exceeds the maximum length of %d bytes",
                       w.len > BYTES_MAX ? "argument" : "output", BYTES_MAX);
    if (len_max <= 0)
        return err_set(err, ERR_ZERO_LENGTH_CHARACTER_STRING, "output cannot be empty string");
    while (w.at < w.len && !is_letter(&w, 0))
        w.at++;
    w.at += encode_initial(&w);
    while (w.at < w.len && w.code->len < (size_t)len_max)
        w.at += encode_letter(&w);
    return give_bytes(r, buf_text(w.code), w.code->len < (size_t)len_max ? w.code->len : len_max);
}

/* ---- Double Metaphone ---- */

static int put_either(const struct word *w, const char *first, const char *second, int consumed)
{
    return put(w, w->is_alternate ? second : first, consumed);
}

static bool is_vowel(const struct word *w, int64_t offset)
{
    return has(w, offset, "A|E|I|O|U|Y");
}

static bool is_last(const struct word *w, int64_t offset)
{
    return w->at + offset == w->len - 1;
}

static bool is_germanic(const struct word *w)
{
    return begins(w, "VAN |VON |SCH");
}

/* Returns 2 if the next letter is one of `silent`, and otherwise 1. */
static int count_with(const struct word *w, const char *silent)
{
    return 1 + has(w, 1, silent);
}

static int encode_double_ch(const struct word *w)
{
    if (w->at && has(w, 2, "AE"))
        return put_either(w, "K", "X", 2);
    if ((!w->at && has(w, 2, "ARAC|ARIS|OR|YM|EM") && !has(w, 2, "ORE")) || is_germanic(w) ||
        has(w, -2, "ORCHES|ARCHIT|ORCHID") || has(w, 2, "T|S") ||
        ((!w->at || has(w, -1, "A|O|U|E")) && has(w, 2, "L|R|N|M|B|H|F|V|W| ")) || begins(w, "MC"))
        return put(w, "K", 2);
    return put_either(w, "X", w->at ? "K" : "X", 2);
}

static int encode_double_c(const struct word *w)
{
    if (has(w, 0, "CHIA") || (w->at > 1 && !is_vowel(w, -2) && has(w, -1, "ACH") &&
                              (!has(w, 2, "I|E") || has(w, -2, "BACHER|MACHER"))))
        return put(w, "K", 2);
    if (!w->at && has(w, 0, "CAESAR"))
        return put(w, "S", 2);
    if (has(w, 1, "H"))
        return encode_double_ch(w);
    if (has(w, 1, "Z") && !has(w, -2, "WI"))
        return put_either(w, "S", "X", 2);
    if (has(w, 1, "CIA"))
        return put(w, "X", 3);
    if (has(w, 1, "C") && !(w->at == 1 && has(w, -1, "M"))) {
        if (!has(w, 2, "I|E|H") || has(w, 2, "HU"))
            return put(w, "K", 2);
        return put(w, (w->at == 1 && has(w, -1, "A")) || has(w, -1, "UCCEE|UCCES") ? "KS" : "X", 3);
    }
    if (has(w, 1, "I|E|Y"))
        return put_either(w, "S", has(w, 1, "IO|IE|IA") ? "X" : "S", 2);
    return put(w, "K",
               has(w, 1, " C| Q| G") ? 3
               : has(w, 1, "CE|CI")  ? 1
                                     : count_with(w, "C|K|G|Q"));
}

static int encode_double_gh(const struct word *w)
{
    if (!w->at || !is_vowel(w, -1))
        return put(w, !w->at && has(w, 2, "I") ? "J" : "K", 2);
    if (has(w, -2, "B|H|D") || has(w, -3, "B|H|D") || has(w, -4, "B|H"))
        return 2;
    if (has(w, -1, "U") && has(w, -3, "C|G|L|R|T"))
        return put(w, "F", 2);
    return put(w, has(w, -1, "I") ? "" : "K", 2);
}

static int encode_double_g(const struct word *w)
{
    if (has(w, 1, "H"))
        return encode_double_gh(w);
    if (has(w, 1, "N") && w->at == 1 && is_vowel(w, -1) && !w->is_slavic)
        return put_either(w, "KN", "N", 2);
    if (has(w, 1, "N"))
        return put_either(w, has(w, 2, "EY") || w->is_slavic ? "KN" : "N", "KN", 2);
    if (has(w, 1, "LI") && !w->is_slavic)
        return put_either(w, "KL", "L", 2);
    if ((!w->at && has(w, 1, "Y|ES|EP|EB|EL|EY|IB|IL|IN|IE|EI|ER")) ||
        (has(w, 1, "ER|Y") && !begins(w, "DANGER|RANGER|MANGER") && !has(w, -1, "E|I|RGY|OGY")))
        return put_either(w, "K", "J", 2);
    if (!has(w, 1, "E|I|Y") && !has(w, -1, "AGGI|OGGI"))
        return put(w, "K", count_with(w, "G"));
    if (is_germanic(w) || has(w, 1, "ET"))
        return put(w, "K", 2);
    return put_either(w, "J", has(w, 1, "IER ") ? "J" : "K", 2);
}

static int encode_double_j(const struct word *w)
{
    int consumed = count_with(w, "J");
    if (begins(w, "SAN ") || (!w->at && has(w, 0, "JOSE ")))
        return put(w, "H", 1);
    if (has(w, 0, "JOSE") || (is_vowel(w, -1) && !w->is_slavic && has(w, 1, "A|O")))
        return put_either(w, "J", "H", 1);
    if (!w->at || is_last(w, 0))
        return put_either(w, "J", w->at ? "" : "A", consumed);
    return put(w, has(w, 1, "L|T|K|S|N|M|B|Z") || has(w, -1, "S|K|L") ? "" : "J", consumed);
}

static int encode_double_l(const struct word *w)
{
    bool is_spanish = (is_last(w, 2) && has(w, -1, "ILLO|ILLA|ALLE")) ||
                      (has(w, -1, "ALLE") &&
                       (has(w, w->len - 2 - w->at, "AS|OS") || has(w, w->len - 1 - w->at, "A|O")));
    return put_either(w, "L", is_spanish ? "" : "L", count_with(w, "L"));
}

static int encode_double_s(const struct word *w)
{
    if (has(w, -1, "ISL|YSL"))
        return 1;
    if (!w->at && has(w, 0, "SUGAR"))
        return put_either(w, "X", "S", 1);
    if (has(w, 1, "H"))
        return put(w, has(w, 2, "EIM|OEK|OLM|OLZ") ? "S" : "X", 2);
    if (has(w, 1, "IO|IA"))
        return put_either(w, "S", w->is_slavic ? "S" : "X", 3);
    if (has(w, 1, w->at ? "Z" : "M|N|L|W|Z"))
        return put_either(w, "S", "X", count_with(w, "Z"));
    if (has(w, 1, "CH") && has(w, 3, "OO|ER|EN|UY|ED|EM"))
        return put_either(w, has(w, 3, "ER|EN") ? "X" : "SK", "SK", 3);
    if (has(w, 1, "CH"))
        return put_either(w, "X", w->at || is_vowel(w, 3) || has(w, 3, "W") ? "X" : "S", 3);
    if (has(w, 1, "C"))
        return put(w, has(w, 2, "I|E|Y") ? "S" : "SK", 3);
    return put_either(w, is_last(w, 0) && has(w, -2, "AI|OI") ? "" : "S", "S", count_with(w, "S"));
}

static int encode_double_t(const struct word *w)
{
    if (has(w, 1, "ION|IA|CH"))
        return put(w, "X", 3);
    if (has(w, 1, "H|TH"))
        return put_either(w, has(w, 2, "OM|AM") || is_germanic(w) ? "T" : "0", "T", 2);
    return put(w, "T", count_with(w, "T|D"));
}

static int encode_double_w(const struct word *w)
{
    if (has(w, 1, "R"))
        return put(w, "R", 2);
    if (!w->at && (is_vowel(w, 1) || has(w, 1, "H")))
        (void)put_either(w, "A", is_vowel(w, 1) ? "F" : "A", 0);
    if ((is_last(w, 0) && is_vowel(w, -1)) || has(w, -1, "EWSKI|EWSKY|OWSKI|OWSKY") ||
        begins(w, "SCH"))
        return put_either(w, "", "F", 1);
    return has(w, 1, "ICZ|ITZ") ? put_either(w, "TS", "FX", 4) : 1;
}

static int encode_double_z(const struct word *w)
{
    if (has(w, 1, "H"))
        return put(w, "J", 2);
    bool is_hard = has(w, 1, "ZO|ZI|ZA") || (w->is_slavic && w->at && !has(w, -1, "T"));
    return put_either(w, "S", is_hard ? "TS" : "S", count_with(w, "Z"));
}

static int encode_double_letter(const struct word *w)
{
    /* PostgreSQL looks for the Latin-1 codes of these two letters in every encoding. */
    enum { C_CEDILLA = 0xC7, N_TILDE = 0xD1 };
    char same[] = {letter(w, 0), 0};
    switch ((uint8_t)same[0]) {
    case 'B':
        return put(w, "P", count_with(w, same));
    case 'C':
        return encode_double_c(w);
    case 'D':
        return has(w, 1, "GI|GE|GY") ? put(w, "J", 3)
               : has(w, 1, "G")      ? put(w, "TK", 2)
                                     : put(w, "T", count_with(w, "T|D"));
    case 'F':
    case 'V':
        return put(w, "F", count_with(w, same));
    case 'G':
        return encode_double_g(w);
    case 'H':
        return (!w->at || is_vowel(w, -1)) && is_vowel(w, 1) ? put(w, "H", 2) : 1;
    case 'J':
        return encode_double_j(w);
    case 'K':
    case 'Q':
        return put(w, "K", count_with(w, same));
    case 'L':
        return encode_double_l(w);
    case 'M':
        return put(
            w, "M",
            count_with(w, has(w, -1, "U") && (is_last(w, 1) || has(w, 2, "ER")) ? "B|M" : "M"));
    case 'N':
        return put(w, "N", count_with(w, same));
    case 'P':
        return put(w, has(w, 1, "H") ? "F" : "P", count_with(w, "H|P|B"));
    case 'R':
        return put_either(
            w,
            is_last(w, 0) && !w->is_slavic && has(w, -2, "IE") && !has(w, -4, "ME|MA") ? "" : "R",
            "R", count_with(w, same));
    case 'S':
        return encode_double_s(w);
    case 'T':
        return encode_double_t(w);
    case 'W':
        return encode_double_w(w);
    case 'X':
        return put(w, is_last(w, 0) && has(w, -2, "AU|OU") ? "" : "KS", count_with(w, "C|X"));
    case 'Z':
        return encode_double_z(w);
    case C_CEDILLA:
        return put(w, "S", 1);
    case N_TILDE:
        return put(w, "N", 1);
    default:
        return put(w, !w->at && is_vowel(w, 0) ? "A" : "", 1);
    }
}

static int give_double_metaphone(struct kern_row *r, bool is_alternate)
{
    struct word w = {row_data(r, 0), row_len(r, 0), .is_alternate = is_alternate, .code = r->text};
    for (; w.at < w.len && !w.is_slavic && !compute_byte((size_t)w.at); w.at++)
        w.is_slavic = has(&w, 0, "W|K|CZ");
    w.at = 0;
    w.at = has(&w, 0, "X") ? put(&w, "S", 1) : has(&w, 0, "GN|KN|PN|WR|PS");
    for (size_t i = 0; w.at < w.len && w.code->len < DOUBLE_CODE_LEN && !compute_byte(i); i++)
        w.at += encode_double_letter(&w);
    return give_bytes(r, buf_text(w.code),
                      w.code->len < DOUBLE_CODE_LEN ? w.code->len : DOUBLE_CODE_LEN);
}

ROW_KERNEL(dmetaphone)
{
    return give_double_metaphone(r, false);
}

ROW_KERNEL(dmetaphone_alt)
{
    return give_double_metaphone(r, true);
}
