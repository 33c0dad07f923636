/* footer.c: a footer consists of totals that the rows above add up to, and then of notes. */
#include "client/files/footer.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/files/mapping.h"
#include "client/files/spelling.h"
#include "client/files/totals.h"

/* With fewer rows, a name such as "Total Recall" could have their sum by chance. */
enum { PROVING_ROWS = 10, LABELED_TERMS_MIN = 3, WIDE_CELLS_MIN = 4, SIGN_BYTES_MAX = 2 };
enum { PHRASE_BYTES_MIN = 15, SENTENCE_BYTES_MIN = 30, PARAGRAPH_BYTES_MIN = 60 };

struct footer {
    struct totals totals;
    uint64_t totals_line, notes_line; /* Where they begin, or 0 if data has followed them. */
    uint64_t lone_line;               /* The first of the last rows that have only one text. */
    uint64_t phrase_line;             /* The first of those that are adjacent phrases. */
    uint64_t first_line, last_line, empty_count, wide_count, label_count;
    int indent_max;         /* The most empty cells that a row has begun with. */
    uint64_t doubtful_line; /* The last row of values has sums, and may be data. */
    uint64_t certain_line;  /* The rows from here cannot be data of a CSV file, or 0. */
    bool begins_with_label; /* The first row has a label such as "Total". */
    int filled_max;
    bool has_data_like_notes; /* Data has followed a row that passed as a note. */
    bool has_lone_data, has_lone_phrases, has_data_with_colon, has_gaps;
    size_t longest[SOURCE_COLUMNS_MAX];
    bool has_words[SOURCE_COLUMNS_MAX];
};

static bool begins_note(struct field f)
{
    const char *colon = memchr(f.text, ':', f.len);
    colon = colon ? colon : memmem(f.text, f.len, "：", strlen("："));
    return colon &&
           spelling_is_one_of(spelling_trim((struct field){f.text, colon - f.text}),
                              "note|notes|footnotes|source|sources|data source|quelle|"
                              "fuente|fonte|nota|notas|bron|kaynak|källa|Źródło|Источник|"
                              "Примечание|注|註|说明|說明|资料来源|資料來源|数据来源|출처|");
}

/* Returns true for "References" and "Notes on the method", but not for "Notes payable". */
static bool heads_notes(struct field f)
{
    const char *space = memchr(f.text, ' ', f.len);
    if (space) {
        const char *word = space + 1, *end = memchr(word, ' ', f.text + f.len - word);
        if (!end || !spelling_is_one_of((struct field){word, end - word}, "on|to|for|about|and|"))
            return false;
        f.len = space - f.text;
    }
    return spelling_is_one_of(f, "notes|footnotes|sources|references|");
}

static bool has_colon(struct field f)
{
    return memchr(f.text, ':', f.len) || memmem(f.text, f.len, "：", strlen("："));
}

/* Returns true for "* estimated", "(r) revised" and "1) estimated". */
static bool is_footnote(struct field f)
{
    return *f.text == '*' || memmem(f.text, f.len < 5 ? f.len : 5, ") ", 2);
}

static bool has_mark(struct field f)
{
    return has_colon(f) || is_footnote(f);
}

static bool is_text(const struct source *s, struct field f)
{
    return s->sheet ? f.is_quoted : !spelling_is_number_or_date(f);
}

/* A sign such as "-" or "..." stands for a missing number. */
static bool is_word(const struct source *s, struct field f)
{
    return !spelling_is_missing(f) && (f.len > 3 || isalnum((uint8_t)*f.text)) && is_text(s, f);
}

/* Some scripts have no spaces between words. */
static bool has_phrase(struct field f, size_t len_min)
{
    return f.len >= len_min && (memchr(f.text, ' ', f.len) || (uint8_t)*f.text >= 0xe3);
}

/* Returns true for a row with one text, or with two cells such as "Last update:", "2024-01-31"
 * below a wide table. */
static bool could_be_note(const struct footer *f, const struct source *s, int indent, int filled)
{
    struct field first = s->fields[indent];
    if (filled > 2 || !is_text(s, first))
        return false;
    if (filled == 1)
        return true;
    if (f->filled_max < WIDE_CELLS_MIN || f->wide_count < 2 || totals_is_mentioned(first))
        return false;
    const struct field *second = &s->fields[indent + 1];
    while (!second->len)
        second++;
    /* A legend explains a sign or has a phrase, unlike a sparse row such as "Ann,Leeds,,". */
    bool is_legend = s->sheet || *s->problem || first.len <= SIGN_BYTES_MAX ||
                     ispunct((uint8_t)*first.text) || has_phrase(first, SENTENCE_BYTES_MIN) ||
                     has_phrase(*second, PHRASE_BYTES_MIN);
    if (f->notes_line)
        return (is_legend && is_text(s, *second)) || has_colon(first);
    return begins_note(first) || (first.text[first.len - 1] == ':' && !f->has_data_with_colon);
}

/* Returns true if a text has a mark or a length that the data of a wide table lacks. */
static bool stands_out(const struct footer *f, struct field text, int column)
{
    bool has_new_mark = has_mark(text) && !f->has_data_with_colon;
    bool is_much_longer = text.len * 2 > f->longest[column] * 3;
    return f->filled_max > 2 &&
           (has_new_mark || (is_much_longer && has_phrase(text, PARAGRAPH_BYTES_MIN)));
}

/* Returns true if a text is unlike the data above it. Programs write most CSV files, so there a
 * complete row needs an empty row above it, unless it has a phrase in a first column of numbers. */
static bool is_note(const struct footer *f, const struct source *s, int column, bool is_detached)
{
    struct field text = s->fields[column];
    if (!s->sheet && f->has_data_like_notes && !*s->problem && !begins_note(text))
        return false;

    bool is_among_numbers = f->wide_count > 2 && !f->has_words[column] && f->longest[column];
    bool is_apart = s->sheet || is_detached || *s->problem || (is_among_numbers && !column);
    bool outgrows_numbers = is_among_numbers && text.len > f->longest[column];
    if (is_apart && (begins_note(text) || (outgrows_numbers && has_phrase(text, PHRASE_BYTES_MIN))))
        return true;

    bool is_isolated = is_detached && !f->has_lone_data;
    if (s->sheet && is_isolated && heads_notes(spelling_trim(text)))
        return true;
    if (!s->sheet && (!is_detached || text.len < PHRASE_BYTES_MIN))
        return false;
    if (is_isolated && has_phrase(text, has_colon(text) ? 0 : SENTENCE_BYTES_MIN))
        return true;
    return stands_out(f, text, column);
}

/* Returns true if a possible note in a CSV file cannot be a sparse row of data. */
static bool is_certain_note(const struct footer *f, const struct source *s, int indent, int filled)
{
    struct field text = s->fields[indent];
    if (*s->problem && f->notes_line)
        return true;
    if (indent || f->has_data_with_colon || (filled > 1 && text.text[text.len - 1] != ':'))
        return false;
    if (!f->certain_line)
        return f->notes_line && begins_note(text);
    return begins_note(text) || is_footnote(text) ||
           (has_phrase(text, SENTENCE_BYTES_MIN) && text.len > f->longest[0] * 2);
}

static void add_text(struct footer *f, const struct source *s, int column, bool is_detached)
{
    if (f->notes_line)
        return;
    bool is_phrase = s->sheet && has_phrase(s->fields[column], SENTENCE_BYTES_MIN);
    bool is_paragraph = is_phrase && f->phrase_line && !f->has_lone_phrases && f->filled_max > 2;
    if (f->wide_count > 1 && (is_paragraph || is_note(f, s, column, is_detached)))
        f->notes_line = f->phrase_line && !is_detached ? f->phrase_line : s->line;
    else if (!f->lone_line)
        f->lone_line = s->line;
    if (!is_phrase || is_detached || !f->phrase_line)
        f->phrase_line = is_phrase ? s->line : 0;
}

/* A full row that is called "Total" may be data, so its sum must be unlikely to occur by chance. */
static bool has_enough_terms(const struct footer *f, const struct source *s, struct field label,
                             int filled, int terms)
{
    bool may_be_name = filled >= f->filled_max && spelling_is_one_of(label, "total|sum|");
    return terms >= LABELED_TERMS_MIN &&
           !(may_be_name && totals_may_be_chance(&f->totals, s->column_count));
}

/* Returns true if the row is a total of the rows above it, and records how certain that is. */
static bool track_total(struct footer *f, const struct source *s, int indent, int filled,
                        struct buf *scratch)
{
    struct field first = s->fields[indent];
    bool has_label =
        totals_is_label(first) && !totals_label_is_category(++f->label_count, f->wide_count);
    bool is_proven = f->wide_count >= PROVING_ROWS;
    bool is_bare_sum = indent > f->indent_max && totals_has_sum(&f->totals, s, indent, scratch);
    bool is_match = totals_match(&f->totals, s, has_label, scratch);
    bool has_sums = is_proven && is_match && is_text(s, first);
    bool has_labeled_sum = totals_find(&f->totals, s, scratch);

    int terms = is_bare_sum ? f->totals.terms[indent][0] - 1 : f->totals.found_terms;
    bool is_long_sum = terms >= TOTALS_TERMS_MIN;
    bool is_credible = has_label ? s->sheet || has_enough_terms(f, s, first, filled, terms)
                                 : (is_proven || is_match) && is_long_sum;
    bool is_total = has_sums || ((has_labeled_sum || is_bare_sum) && is_credible);
    f->totals_line = is_total ? f->totals.first_line : 0;

    bool is_doubtful = s->sheet ? !is_total && is_bare_sum
                                : has_label && has_labeled_sum && totals_is_common_label(first);
    f->doubtful_line = is_doubtful ? s->line : 0;
    bool is_certain = has_label && f->totals_line == s->line &&
                      (totals_is_common_label(first) || (is_match && is_long_sum));
    f->certain_line = is_certain ? s->line : 0;
    f->begins_with_label |= has_label && !f->first_line;
    return is_total;
}

static void add_values(struct footer *f, const struct source *s, int indent, int filled,
                       struct buf *scratch)
{
    struct field first = s->fields[indent];
    bool is_total = track_total(f, s, indent, filled, scratch);

    f->has_data_like_notes |= f->notes_line != 0;
    f->indent_max = indent > f->indent_max ? indent : f->indent_max;
    f->has_lone_data |= f->lone_line != 0;
    f->has_lone_phrases |= f->phrase_line != 0;
    f->notes_line = f->lone_line = f->phrase_line = 0;
    f->wide_count += filled > 1;
    f->filled_max = filled > f->filled_max ? filled : f->filled_max;

    f->has_data_with_colon |= !is_total && has_mark(first) && is_text(s, first);
    for (int i = 0; !is_total && i < s->column_count; i++) {
        struct field value = s->fields[i];
        f->longest[i] = value.len > f->longest[i] ? value.len : f->longest[i];
        f->has_words[i] = f->has_words[i] || is_word(s, value);
    }
}

static void add_row(struct footer *f, const struct source *s, struct buf *scratch)
{
    int filled = 0, indent = 0;
    for (int i = 0; i < s->column_count; i++)
        if (s->fields[i].len && !filled++)
            indent = i;
    if (!filled)
        return;
    /* Some CSV files have an empty line after every row. */
    bool has_gap = s->sheet ? s->line > f->last_line + 1 : s->empty_count > f->empty_count;
    if (could_be_note(f, s, indent, filled)) {
        add_text(f, s, indent, has_gap && !f->has_gaps);
        if (!is_certain_note(f, s, indent, filled))
            f->certain_line = 0;
        else if (!f->certain_line)
            f->certain_line = s->line;
    } else {
        add_values(f, s, indent, filled, scratch);
        f->has_gaps = !s->sheet && has_gap && !f->totals_line;
    }
    f->first_line = f->first_line ? f->first_line : s->line;
    f->last_line = s->line;
    f->empty_count = s->empty_count;
}

static void deduce_decimal_marks(const struct totals *t, struct source *s)
{
    for (int i = 0; i < s->column_count; i++)
        if (t->is_found[i][0] != t->is_found[i][1])
            s->columns[i].decimal_mark = t->is_found[i][0] ? '.' : ',';
}

static void skip_rows(struct footer *f, struct source *s, struct buf *scratch)
{
    uint64_t start = f->totals_line ? f->totals_line : f->notes_line;
    s->footer_line = s->sheet ? start : f->certain_line;
    if (!f->totals_line && f->wide_count > PROVING_ROWS && (s->sheet || f->begins_with_label) &&
        totals_find(&f->totals, s, scratch) == f->first_line &&
        f->totals.found_terms >= TOTALS_TERMS_MIN) {
        s->total_line = f->first_line;
        source_note(s,
                    "Skipping line %" PRIu64 ", which has the totals of the rows below. "
                    "--skip-lines none loads it.",
                    s->total_line);
    }
    if (!s->sheet && (s->total_line || (f->totals_line && f->totals_line == s->footer_line)))
        deduce_decimal_marks(&f->totals, s);
    if (s->footer_line)
        source_note(s,
                    "Skipping lines %" PRIu64 " to %" PRIu64
                    ", which have %s. --skip-lines none loads them.",
                    s->footer_line, f->last_line,
                    f->totals_line == s->footer_line ? "the totals of the rows above and any notes"
                                                     : "notes");
    if (start != s->footer_line) {
        s->doubtful_line = start;
        source_note(s,
                    "Line %" PRIu64 " is loaded as data, although totals or notes may begin there. "
                    "--skip-lines %" PRIu64 "-%" PRIu64 " skips them.",
                    start, start, f->last_line);
    }
    if (s->sheet && f->lone_line && f->lone_line != f->notes_line && !f->totals_line &&
        !f->has_lone_data && f->wide_count > 1)
        source_note(s,
                    "From line %" PRIu64 ", rows with a single text are loaded as data. If they "
                    "are notes, give --skip-lines %" PRIu64 "-%" PRIu64 ".",
                    f->lone_line, f->lone_line, f->last_line);
}

int footer_find(struct source *s, struct err *err)
{
    if (s->options->skip_lines ||
        (!s->sheet && (s->is_export || s->column_count < 2 || s->options->rejects)))
        return 0;
    if (s->rewind(s, err))
        return err->code;
    struct footer *f = mem_zalloc(1, sizeof *f);
    struct buf scratch = {0};
    struct err ignored; /* It recurs when the rows are loaded, unless the footer has its cause. */
    for (uint64_t bytes = 0; !s->next(s, &ignored) && s->has_row;) {
        /* Line ends count, because an export must have tried all rows of such a file. */
        if (!s->sheet && bytes >= MAPPING_SAMPLE_BYTES)
            break;
        bytes += s->raw.len + (s->raw.text[s->raw.len] == '\r' ? 2 : 1);
        add_row(f, s, &scratch);
    }
    /* Totals that have stopped the reading of a CSV file will stop its import too. */
    bool skips_totals = !s->sheet && f->totals_line && f->totals_line == f->certain_line;
    bool will_stop = !s->sheet && s->is_unclear && !skips_totals;
    s->is_unclear = false;
    int code = 0;
    if (!s->has_row && f->doubtful_line && !skips_totals)
        code = totals_report(s, f->doubtful_line, f->doubtful_line,
                             s->sheet ? f->doubtful_line : f->last_line, err);
    else if (!s->has_row && !will_stop)
        skip_rows(f, s, &scratch);
    buf_done(&scratch);
    free(f);
    return code;
}
