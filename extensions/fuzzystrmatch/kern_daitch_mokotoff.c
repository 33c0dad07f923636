/* kern_daitch_mokotoff.c: the Daitch-Mokotoff Soundex of the extension fuzzystrmatch.
 *
 * A name is split into the longest spellings that the coding chart has. Some can be pronounced in
 * two ways, so a name has several codes, which grow side by side until they have six digits.
 */
#include "types/func/kern_row.h"
#include "types/type/scalar/text.h"

enum { CODE_DIGITS = 6, SPELLING_MAX = 7, SILENCE = 1 << 10 };
enum position { AT_START, BEFORE_VOWEL, ELSEWHERE, POSITION_COUNT };

/* A row of the chart. Lowercase letters stand for A and E with an ogonek and T with a cedilla. */
static const struct sound {
    const char *spellings;
    const char *digits[2][POSITION_COUNT]; /* One list for each pronunciation. */
} chart[] = {
    {" A E I O U ", {{"0", "", ""}}},
    {" AI AJ AY EI EJ EY OI OJ OY UE UI UJ UY ", {{"0", "1", ""}}},
    {" AU ", {{"0", "7", ""}}},
    {" EU ", {{"1", "1", ""}}},
    {" IA IE IO IU Y ", {{"1", "", ""}}},
    {" SC SCHTCH SCHTSCH SCHTSH SHCH SHTCH SHTSH STCH STRS STRZ STSCH STSH SZCS SZCZ ZDZ ZDZH"
     " ZHDZH ",
     {{"2", "4", "4"}}},
    {" SCHD SCHT SD SHD SHT ST SZD SZT ZD ZHD ", {{"2", "43", "43"}}},
    {" D DT T TH ", {{"3", "3", "3"}}},
    {" CS CSZ CZ CZS DRS DRZ DS DSH DSZ DZ DZH DZS S SCH SH SZ TC TCH TRS TRZ TS TSCH TSH TSZ TTCH"
     " TTS TTSCH TTSZ TTZ TZ TZS Z ZH ZS ZSCH ZSH ",
     {{"4", "4", "4"}}},
    {" G K KH Q ", {{"5", "5", "5"}}},
    {" H ", {{"5", "5", ""}}},
    {" CHS KS X ", {{"5", "54", "54"}}},
    {" M N ", {{"6", "6", "6"}}},
    {" MN NM ", {{"66", "66", "66"}}},
    {" B F FB P PF PH V W ", {{"7", "7", "7"}}},
    {" L ", {{"8", "8", "8"}}},
    {" R ", {{"9", "9", "9"}}},
    {" C CH ", {{"5", "5", "5"}, {"4", "4", "4"}}},
    {" CK ", {{"5", "5", "5"}, {"45", "45", "45"}}},
    {" J ", {{"1", "", ""}, {"4", "4", "4"}}},
    {" RS RZ ", {{"94", "94", "94"}, {"4", "4", "4"}}},
    {" a e ", {{"", "", "6"}, {"", "", ""}}},
    {" t ", {{"3", "3", "3"}, {"4", "4", "4"}}},
};
static const struct sound end_of_name = {"", {{"", "", ""}}};

/* ---- splitting a name ---- */

struct reader {
    const uint8_t *at, *end;
    char letters[SPELLING_MAX]; /* They were read, but belong to no sound yet. */
    uint32_t count;
};

/* Returns the chart's letter for a character, or a space if it has none. */
static char fold_letter(uint32_t c)
{
    if ((c | 32) >= 'a' && (c | 32) <= 'z')
        return (char)(c & ~32U);
    if (c == 0xff)
        return 'Y';
    if (c >= 0xc0 && c < 0xff)
        return "AAAAAAECEEEEIIIIDNOOOOO OUUUUYDS"[c % 32];
    c |= 1; /* Each of the following letters comes right after its capital. */
    return c == 0x105 ? 'a' : c == 0x119 ? 'e' : c == 0x163 || c == 0x21b ? 't' : ' ';
}

static const struct sound *read_sound(struct reader *in)
{
    for (uint32_t len; in->count < SPELLING_MAX && in->at < in->end && !compute_over(1);
         in->at += len) {
        char letter = fold_letter(text_decode(in->at, in->end, &len));
        if (letter != ' ')
            in->letters[in->count++] = letter;
    }
    for (uint32_t len = in->count; len > 0 && !compute_over(8); len--) {
        char word[SPELLING_MAX + 3] = {' '};
        memcpy(word + 1, in->letters, len);
        word[len + 1] = ' ';
        for (size_t i = 0; i < sizeof chart / sizeof *chart; i++) {
            if (strstr(chart[i].spellings, word)) {
                in->count -= len;
                memmove(in->letters, in->letters + len, in->count);
                return &chart[i];
            }
        }
    }
    return &end_of_name;
}

/* ---- growing the codes ---- */

struct code {
    char digits[CODE_DIGITS];
    uint16_t count;
    uint16_t endings;   /* A mask of the digits that the last sound may end in, and SILENCE. */
    uint16_t positions; /* A mask of the positions in which the last sound was coded. */
};

/* Lists of struct code, in which the digits are unique. */
struct codes {
    struct buf growing, complete;
};

static struct code *code_at(const struct buf *list, size_t index)
{
    return index < list->len / sizeof(struct code) ? (struct code *)list->data + index : NULL;
}

static void add_code(struct codes *codes, const struct code *code)
{
    struct buf *list = code->count == CODE_DIGITS ? &codes->complete : &codes->growing;
    struct code *known;
    compute_tick(1 + COMPUTE_BYTES(list->len));
    for (size_t i = 0; (known = code_at(list, i)); i++) {
        if (memcmp(known->digits, code->digits, CODE_DIGITS) == 0) {
            known->endings |= code->endings;
            known->positions |= code->positions;
            return;
        }
    }
    buf_put(list, code, sizeof *code);
}

static void add_extended(struct codes *codes, struct code code, const char *digits)
{
    for (; *digits && code.count < CODE_DIGITS; digits++)
        code.digits[code.count++] = *digits;
    add_code(codes, &code);
}

/* Adds a sound's digits to a code. A first digit that repeats the last sound is not coded. */
static void pronounce(struct codes *codes, struct code code, const char *digits,
                      enum position position)
{
    uint32_t before = code.endings, first = *digits ? 1U << (*digits - '0') : 0;
    code.endings = (uint16_t)(*digits ? 1U << (digits[strlen(digits) - 1] - '0') : SILENCE);
    code.positions = (uint16_t)(1U << position);
    /* If the digit may or may not be a repetition, PostgreSQL also codes it without a second. It
     * lists that code first if the code is complete. */
    bool is_in_doubt = (before & first) && before != first;
    const char alone[] = {*digits, 0};
    if (is_in_doubt && code.count == CODE_DIGITS - 1)
        add_extended(codes, code, alone);
    add_extended(codes, code, before & first ? digits + 1 : digits);
    code.endings = (uint16_t)first;
    if (is_in_doubt)
        add_extended(codes, code, alone);
}

/* Returns the position of the sound that precedes this pronunciation. */
static enum position position_before(const char *const *digits)
{
    return *digits[AT_START] == '0' || *digits[AT_START] == '1' ? BEFORE_VOWEL : ELSEWHERE;
}

static void add_sound(struct codes *codes, const struct code *code, const struct sound *sound,
                      const struct sound *next)
{
    for (int i = 0; i < 2 && sound->digits[i][0]; i++) {
        uint32_t fitting = 1U << AT_START | 1U << position_before(sound->digits[i]);
        if (code->positions && !(code->positions & fitting))
            continue;
        for (int k = 0; k < 2 && next->digits[k][0]; k++) {
            enum position position = code->positions ? position_before(next->digits[k]) : AT_START;
            pronounce(codes, *code, sound->digits[i][position], position);
        }
    }
}

/* Returns NULL for a text without letters. */
ROW_KERNEL(daitch_mokotoff)
{
    struct reader in = {row_data(r, 0), row_data(r, 0) + row_len(r, 0)};
    const struct sound *sound = read_sound(&in);
    const struct code *code;
    struct codes codes = {0};
    struct array_builder b;
    if (sound == &end_of_name)
        return give_null(r);
    add_code(&codes, &(struct code){.endings = SILENCE});
    while (sound != &end_of_name && codes.growing.len) {
        const struct sound *next = read_sound(&in);
        struct buf shorter = codes.growing;
        codes.growing = (struct buf){0};
        for (size_t i = 0; (code = code_at(&shorter, i)); i++)
            add_sound(&codes, code, sound, next);
        buf_done(&shorter);
        sound = next;
    }
    for (size_t i = 0; (code = code_at(&codes.growing, i)); i++)
        add_extended(&codes, *code, "000000");
    array_begin(&b, TYPE_TEXT);
    for (size_t i = 0; (code = code_at(&codes.complete, i)); i++) {
        struct datum text = datum_bytes(code->digits, CODE_DIGITS);
        array_add(&b, &text);
    }
    buf_done(&codes.growing);
    buf_done(&codes.complete);
    return give_array(r, &b, compute_check(0, err));
}
