/* legacy_encoding.c: reads the words that are not ASCII in each common encoding, and compares.
 *
 * A reading is implausible if its words are misshapen, as in "M³ller", "cafÈ" or "cafй", or if
 * it garbles a common word. The text settles the encoding if all plausible readings are equal.
 * With enough different letters, it also does if only one reading keeps to the usual letters of a
 * language, or if ICU's statistics for a script other than Latin clearly favor one.
 */
#include "client/files/legacy_encoding.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <unicode/uchar.h>
#include <unicode/ucnv.h>
#include <unicode/ucsdet.h>
#include <unicode/ulocdata.h>
#include <unicode/uscript.h>
#include <unicode/ustring.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "client/files/input.h"

enum { SAMPLE_BYTES = 32 << 10, WORD_BYTES_MAX = 4096, UTF8_WORDS_MIN = 100 };
enum {
    ALPHABET_LETTERS_MIN = 6,
    STATISTICS_LETTERS_MIN = 15,
    HANGUL_LETTERS_MIN = 20,
    EAST_ASIAN_LETTERS_MIN = 6,
    CONFIDENCE_MIN = 20,
    SHOWN_WORDS = 3
};

#define WESTERN "fr de es pt it ca sv da fi is et "
#define CENTRAL "pl cs sk hu hr sl ro "
static const struct candidate {
    const char *name, *languages;
} candidates[] = {
    {"windows-1252", WESTERN},
    {"ISO-8859-15", WESTERN},
    {"macintosh", WESTERN},
    {"cp850", WESTERN},
    {"windows-1250", CENTRAL},
    {"ISO-8859-2", CENTRAL},
    {"cp852", CENTRAL},
    {"windows-1254", "tr "},
    {"windows-1257", "lt lv et "},
    {"windows-1251", "ru uk be sr mk "},
    {"KOI8-R", "ru "},
    {"cp866", "ru "},
    {"ISO-8859-5", "ru "},
    {"windows-1253", "el "},
    {"ISO-8859-7", "el "},
    {"windows-1255", "he "},
    {"windows-1256", "ar fa "},
    {"windows-874", "th "},
    {"Shift_JIS", "ja "},
    {"EUC-JP", "ja "},
    {"GB18030", "zh "},
    {"Big5", "zh_Hant "},
    {"windows-949", "ko "},
};
enum { CANDIDATES = sizeof candidates / sizeof *candidates, KOREAN = CANDIDATES - 1 };
enum { FIRST_EAST_ASIAN = CANDIDATES - 5 };

/* Frequent words and endings whose bytes make no word in another candidate. */
static const UChar *const common_words[] = {
    u" für ",  u" über ", u"traße ", u" très ", u" après ", u" être ", u" même ",
    u" déjà ", u"ière ",  u" año ",  u" años ", u"ción ",   u" não ",  u" São ",
    u"ção ",   u"ções ",  u" più ",  u" può ",  u" città ", u" på ",   u" från ",
    u" się ",  u"ość ",   u" może ", u" při ",  u" před",   u" může ", u" değil",
    u"ları",   u"n’t ",   u"’ll ",   u" Côte ", u" Åland ",
};

struct sample {
    struct buf words; /* The distinct words that are not ASCII, each between spaces. */
    struct buf start; /* The first bytes of the file. */
    int word_count;
    uint64_t valid_count, invalid_count; /* The occurrences of words that are UTF-8 or are not. */
    bool has_byte[256];
};

struct reading {
    UChar *text;   /* NULL if the bytes are invalid in this encoding. */
    USet *letters; /* Those that are not ASCII, in lower case. */
    int len, oddities, letter_count;
    int foreign_count; /* The fewest of its letters that one of its languages rarely uses. */
    uint64_t common;   /* A bit for each of the common words that it has. */
    bool is_possible, fits_alphabet, is_latin, has_controls;
    bool is_hangul; /* All its letters are Korean syllables, and in the range of EUC-KR. */
};

/* No candidate uses a byte below "0" or one of ":;<=>?" within a character. */
static bool is_word_byte(uint8_t byte)
{
    return byte >= '@' || isdigit(byte);
}

static void add_word(struct sample *s, const uint8_t *word, size_t len)
{
    size_t start = s->words.len;
    bool is_wanted =
        start < SAMPLE_BYTES && s->invalid_count < SAMPLE_BYTES && len < WORD_BYTES_MAX;
    *(utf8_valid_prefix(word, len) == len ? &s->valid_count : &s->invalid_count) += 1;
    /* A byte that is new can tell two encodings apart, however late it comes. */
    for (size_t i = 0; i < len; i++) {
        is_wanted |= word[i] > 127 && !s->has_byte[word[i]];
        s->has_byte[word[i]] = true;
    }
    if (!is_wanted)
        return;
    buf_put(&s->words, word, len);
    buf_put_u8(&s->words, ' ');
    if (memmem(s->words.data, start, s->words.data + start - 1, len + 2))
        s->words.len = start;
    else
        s->word_count++;
}

/* Consumes the window, except for a word that may continue. */
static void add_words(struct sample *s, struct input *in)
{
    const uint8_t *text = in->window.data;
    size_t end = in->window.len;
    while (!in->is_at_end && end && in->window.len - end < WORD_BYTES_MAX &&
           is_word_byte(text[end - 1]))
        end--;
    while (!in->is_at_end && in->window.len - end >= WORD_BYTES_MAX && end > 1 &&
           text[end] >> 6 == 2)
        end--;
    for (size_t at = 0; at < end; at++) {
        while (at + 8 < end && !(load_le64(text + at) & 0x8080808080808080))
            at += 8;
        if (text[at] < 128)
            continue;
        size_t start = at;
        while (start && is_word_byte(text[start - 1]))
            start--;
        while (at < end && is_word_byte(text[at]))
            at++;
        add_word(s, text + start, at - start);
    }
    in->at = end;
}

/* A few invalid words among valid ones are damage, which is reported with its line. */
static bool is_utf8(const struct sample *s)
{
    return s->valid_count * 3 >= s->invalid_count;
}

static int collect(int fd, struct sample *s, struct err *err)
{
    struct input in;
    int code = input_open(&in, fd, err) ? err->code : input_decode(&in, NULL, err);
    bool is_known = in.converter || in.at;
    buf_put_u8(&s->words, ' ');
    while (!code && !is_known) {
        if (!s->start.len)
            buf_put(&s->start, in.window.data,
                    in.window.len < SAMPLE_BYTES ? in.window.len : SAMPLE_BYTES);
        add_words(s, &in);
        is_known = in.is_at_end || (s->valid_count >= UTF8_WORDS_MIN && is_utf8(s));
        code = input_fill(&in, err);
    }
    input_close(&in);
    return code;
}

static bool is_letter(UChar c)
{
    return U_GET_GC_MASK(c) & (U_GC_L_MASK | U_GC_M_MASK) && !u_strchr(u"ªºµˆˇƒ", c);
}

static bool is_latin(UChar c)
{
    return is_letter(c) && uscript_hasScript(c, USCRIPT_LATIN);
}

/* Returns true if a letter of an alphabet does not fit into its word. */
static bool is_odd_letter(const UChar *at)
{
    UChar before = at[-1], c = *at, after = at[1];
    bool mixes_scripts = (is_letter(before) && is_latin(before) != is_latin(c)) ||
                         (is_letter(after) && is_latin(after) != is_latin(c));
    bool has_inner_capital =
        (u_islower(before) && u_isupper(c)) || (u_islower(c) && c != u'ß' && u_isupper(after));
    bool is_second_capital = u_isupper(before) && u_isupper(c) && u_islower(after);
    if (mixes_scripts || has_inner_capital || is_second_capital)
        return true;

    /* Polish writes "ni" before a vowel, which is where Spanish has the "ñ" of the same byte. */
    if (u_tolower(c) == u'ń' && u_strchr(u"aeiouáéíóú", u_tolower(after)))
        return true;

    int run = 0;
    while (run < 5 && at[run] > 127 && is_latin(at[run]))
        run++;
    return run == 5 || (before == ' ' && (u_isdigit(after) || (run == 4 && at[run] == ' ')));
}

/* Returns true if a character that is not ASCII is out of place between its neighbors. */
static bool is_odd(const UChar *at)
{
    UChar before = at[-1], c = *at, after = at[1];
    bool is_east_asian = c >= 0x3000 && (c < 0xfb00 || c >= 0xff00);
    if (U_GET_GC_MASK(c) & (U_GC_CC_MASK | U_GC_CO_MASK | U_GC_CN_MASK) ||
        (c >= 0x2500 && c < 0x25a0) || u_strchr(u"¤¦¨¬¯¸ˆˇ˘˙˚˛˜˝ƒ", c))
        return true;

    if (!is_letter(c) && is_east_asian)
        return false;
    if (!is_letter(c) && is_letter(before) && is_letter(after))
        return !u_strchr(u"’‘´–—…·\u00a0\u00ad", c);
    if (!is_letter(c))
        return (is_letter(before) || is_letter(after)) && u_strchr(u"¶÷¼¾‰‚∂∑∏∫√◊", c);

    if (is_east_asian)
        return before < 128 && after < 128 &&
               (u_islower(before) || u_islower(after) || (u_isupper(before) && u_isupper(after)));
    return is_odd_letter(at);
}

static int count_foreign(const USet *letters, const char *languages)
{
    int fewest = uset_size(letters);
    for (; fewest && *languages; languages += strcspn(languages, " ") + 1) {
        UErrorCode status = U_ZERO_ERROR;
        char name[16] = "";
        memcpy(name, languages, strcspn(languages, " "));
        ULocaleData *data = ulocdata_open(name, &status);
        USet *alphabet = ulocdata_getExemplarSet(data, NULL, USET_CASE_INSENSITIVE,
                                                 ULOCDATA_ES_STANDARD, &status);
        USet *foreign = uset_cloneAsThawed(letters);
        if (U_SUCCESS(status))
            uset_removeAll(foreign, alphabet);
        fewest = uset_size(foreign) < fewest ? uset_size(foreign) : fewest;
        uset_close(foreign);
        uset_close(alphabet);
        ulocdata_close(data);
    }
    return fewest;
}

static UChar *decode(const struct sample *s, const char *encoding, int *len)
{
    UErrorCode status = U_ZERO_ERROR;
    UConverter *converter = ucnv_open(encoding, &status);
    UChar *text = mem_zalloc(s->words.len + 1, sizeof *text);
    ucnv_setToUCallBack(converter, UCNV_TO_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
    *len = ucnv_toUChars(converter, text, s->words.len, (const char *)s->words.data, s->words.len,
                         &status);
    ucnv_close(converter);
    if (U_SUCCESS(status))
        return text;
    free(text);
    return NULL;
}

static struct reading read_sample(const struct sample *s, const struct candidate *candidate)
{
    struct reading r = {0};
    r.text = decode(s, candidate->name, &r.len);
    if (!r.text)
        return r;
    r.is_hangul = memchr(s->has_byte + 0x80, true, 0x21) == NULL;
    USet *letters = r.letters = uset_openEmpty();
    for (const UChar *at = r.text + 1; at < r.text + r.len; at++) {
        r.has_controls |= *at > 127 && *at < 0xa0;
        r.oddities += *at > 127 && is_odd(at);
        if (*at > 127 && is_letter(*at)) {
            uset_add(letters, u_tolower(*at));
            r.is_latin |= is_latin(*at);
            r.is_hangul &= uscript_hasScript(*at, USCRIPT_HANGUL) && *at >= 0xac00;
        }
    }
    for (size_t i = 0; i < sizeof common_words / sizeof *common_words; i++)
        r.common |= (uint64_t)(u_strstr(r.text, common_words[i]) != NULL) << i;
    r.letter_count = uset_size(letters);
    r.foreign_count = count_foreign(letters, candidate->languages);
    r.fits_alphabet = !r.foreign_count;
    return r;
}

/* Marks the distinct readings that are about as well-formed as the best. Returns its oddities. */
static int mark_possible(struct reading *readings, int word_count)
{
    int fewest = INT32_MAX;
    for (const struct reading *r = readings; r < readings + CANDIDATES; r++)
        if (r->text && r->oddities < fewest)
            fewest = r->oddities;
    for (struct reading *r = readings; r < readings + CANDIDATES; r++) {
        r->is_possible =
            r->text &&
            r->oddities <= (r->has_controls ? fewest : 2 * (int64_t)fewest + (word_count >= 50));
        for (struct reading *first = readings; r->is_possible && first < r; first++)
            if (first->is_possible && u_strcmp(first->text, r->text) == 0) {
                first->fits_alphabet |= r->fits_alphabet;
                r->is_possible = false;
            }
    }
    for (struct reading *r = readings; r < readings + CANDIDATES; r++)
        for (const struct reading *other = readings; other < readings + CANDIDATES; other++)
            if (other->is_possible && other->oddities <= r->oddities &&
                other->common & ~r->common && !(r->common & ~other->common))
                r->is_possible = false;
    return fewest;
}

/* Returns the possible reading that ICU's letter statistics clearly favor, or -1. */
static int ask_statistics(const struct sample *s, const struct reading *readings)
{
    UErrorCode status = U_ZERO_ERROR;
    UCharsetDetector *detector = ucsdet_open(&status);
    int count = 0, best = -1, best_confidence = 0, rival_confidence = 0, len;
    ucsdet_setText(detector, (const char *)s->words.data, s->words.len, &status);
    const UCharsetMatch **matches = ucsdet_detectAll(detector, &count, &status);
    for (int i = 0; U_SUCCESS(status) && i < count && !rival_confidence; i++) {
        UChar *text = decode(s, ucsdet_getName(matches[i], &status), &len);
        for (int k = 0; text && k < CANDIDATES; k++) {
            if (k == best || !readings[k].is_possible || u_strcmp(text, readings[k].text) != 0)
                continue;
            *(best < 0 ? &best_confidence : &rival_confidence) =
                ucsdet_getConfidence(matches[i], &status);
            best = best < 0 ? k : best;
        }
        free(text);
    }
    ucsdet_close(detector);
    bool is_clear = best_confidence >= CONFIDENCE_MIN && best_confidence >= 2 * rival_confidence;
    return is_clear && !readings[best].is_latin &&
                   readings[best].letter_count >= STATISTICS_LETTERS_MIN
               ? best
               : -1;
}

/* Returns true if ICU clearly finds a Western language in the file, and only the first reading
 * keeps to its alphabet. English says nothing about the names in a text, and lists of names are too
 * weak evidence for a rarer encoding. */
static bool has_western_language(const struct sample *s, const struct reading *readings)
{
    UErrorCode status = U_ZERO_ERROR;
    UCharsetDetector *detector = ucsdet_open(&status);
    int count = 0;
    char language[16] = "";
    ucsdet_setText(detector, (const char *)s->start.data, s->start.len, &status);
    const UCharsetMatch **matches = ucsdet_detectAll(detector, &count, &status);
    if (U_SUCCESS(status) && count > 1) {
        int confidence = ucsdet_getConfidence(matches[0], &status);
        if (confidence >= CONFIDENCE_MIN &&
            confidence * 4 >= ucsdet_getConfidence(matches[1], &status) * 5)
            snprintf(language, sizeof language, "%s ", ucsdet_getLanguage(matches[0], &status));
    }
    ucsdet_close(detector);
    bool is_western = strlen(language) > 1 && strstr(WESTERN, language) && readings->is_possible &&
                      !count_foreign(readings->letters, language);
    for (const struct reading *r = readings + 1; is_western && r < readings + CANDIDATES; r++)
        is_western = !r->is_possible || !r->is_latin || count_foreign(r->letters, language);
    return is_western;
}

/* Returns true if another reading is as well-formed, and lacks only one or two of the characters.
 * A single foreign name could then decide between them. */
static bool has_close_rival(const struct reading *readings, const struct reading *best)
{
    bool is_close = false;
    for (const struct reading *r = readings; r < readings + CANDIDATES; r++) {
        UChar differences[4] = {0};
        int count = 0;
        if (r == best || !r->is_possible || r->oddities > best->oddities + 1 || r->len != best->len)
            continue;
        for (int i = 0; i < r->len && count < 3; i++)
            if (r->text[i] != best->text[i] && !u_strchr(differences, best->text[i]))
                differences[count++] = best->text[i];
        is_close |= count < 3;
    }
    return is_close;
}

/* Returns the only East Asian reading that keeps to the common characters of its language, or -1.
 * In a wrong one, about half of the characters are rare. */
static int find_common_characters(const struct reading *readings)
{
    int best = -1;
    for (int i = FIRST_EAST_ASIAN; i < CANDIDATES; i++) {
        const struct reading *r = &readings[i];
        if (!r->is_possible || r->foreign_count * 5 > r->letter_count ||
            (i == KOREAN && !r->is_hangul))
            continue;
        if (best >= 0 || r->letter_count < EAST_ASIAN_LETTERS_MIN ||
            r->foreign_count * 10 > r->letter_count)
            return -1;
        best = i;
    }
    return best;
}

/* Returns the reading that the text settles, or -1. */
static int choose(const struct sample *s, struct reading *readings)
{
    int possible = -1, possible_count = 0, fitting = -1, fitting_count = 0;
    if (mark_possible(readings, s->word_count) > s->word_count / 10)
        return -1;
    for (int i = 0; i < CANDIDATES; i++) {
        if (!readings[i].is_possible)
            continue;
        possible = i;
        possible_count++;
        fitting = readings[i].fits_alphabet ? i : fitting;
        fitting_count += readings[i].fits_alphabet;
    }
    /* One unusual word in the most common encoding must not select a rare one. */
    if (possible_count == 1 && (!possible || readings[possible].common & ~readings->common ||
                                readings->oddities >= readings[possible].oddities + 3))
        return possible;
    /* Chinese and Japanese text would also have the Chinese characters of the Korean encoding. */
    const struct reading *korean = &readings[KOREAN];
    if (korean->is_possible && korean->is_hangul && korean->letter_count >= HANGUL_LETTERS_MIN)
        return KOREAN;
    int east_asian = find_common_characters(readings);
    if (east_asian >= 0)
        return east_asian;
    bool has_alphabet = fitting_count == 1 && readings[fitting].is_latin &&
                        readings[fitting].letter_count >= ALPHABET_LETTERS_MIN;
    int best = has_alphabet ? fitting : ask_statistics(s, readings);
    if (best >= 0 && !has_close_rival(readings, &readings[best]))
        return best;
    return has_western_language(s, readings) ? 0 : -1;
}

/* Returns a bit for each other possible reading that lacks a word, given with its two spaces. */
static unsigned find_rivals(const struct reading *readings, const UChar *word, int len)
{
    unsigned rivals = 0;
    for (int i = 0; i < CANDIDATES; i++)
        if (readings[i].is_possible &&
            !u_strFindFirst(readings[i].text, readings[i].len, word, len))
            rivals |= 1U << i;
    return rivals;
}

/* Appends the first word, and then words that tell a reading from the others. */
static void put_examples(const struct reading *readings, const UChar *word, struct buf *out)
{
    enum { SHOWN_LETTERS = 30 };
    unsigned excluded = 0;
    int shown = 0;
    for (const UChar *end; shown < SHOWN_WORDS && (end = u_strchr(word + 1, ' ')); word = end) {
        unsigned rivals = find_rivals(readings, word, end + 1 - word);
        char bytes[4];
        if (shown && !(rivals & ~excluded))
            continue;
        excluded |= rivals;
        shown++;
        for (const UChar *at = word; at < end && at < word + SHOWN_LETTERS; at++)
            buf_put(out, bytes, utf8_encode(u_isprint(*at) ? *at : '?', bytes));
    }
}

static int show_readings(struct reading *readings, struct err *err)
{
    struct buf hint = {0};
    readings->is_possible = readings->text;
    for (int i = 0; i < CANDIDATES; i++) {
        if (!readings[i].is_possible)
            continue;
        buf_printf(&hint, "\n    --encoding %-13s", candidates[i].name);
        put_examples(readings, readings[i].text, &hint);
    }
    err_set(err, ERR_BAD_COPY_FILE_FORMAT,
            "the file is not UTF-8, and its text does not settle the encoding");
    err_hint(err, "Give the option with the right reading:%s", buf_text(&hint));
    buf_done(&hint);
    return err->code;
}

int legacy_encoding_recognize(int fd, const char **out, struct err *err)
{
    struct sample s = {0};
    struct reading readings[CANDIDATES];
    int code = collect(fd, &s, err), chosen = -1;
    if (!code && !is_utf8(&s)) {
        for (int i = 0; i < CANDIDATES; i++)
            readings[i] = read_sample(&s, &candidates[i]);
        chosen = choose(&s, readings);
        code = chosen < 0 ? show_readings(readings, err) : 0;
        for (int i = 0; i < CANDIDATES; i++) {
            free(readings[i].text);
            if (readings[i].letters)
                uset_close(readings[i].letters);
        }
    }
    if (!code)
        *out = chosen < 0 ? NULL : candidates[chosen].name;
    buf_done(&s.words);
    buf_done(&s.start);
    return code;
}
