/* footer.c: a footer consists of totals that the rows above add up to, and then of notes. */
#include "client/files/footer.h"

#include <inttypes.h>

#include "client/files/mapping.h"
#include "client/files/spelling.h"
#include "client/files/totals.h"

/* With fewer rows, a name such as "Total Recall" could have their sum by chance. */
enum { PROVING_ROWS = 10, SENTENCE_BYTES_MIN = 30, WIDE_CELLS_MIN = 4 };

struct footer {
    struct totals totals;
    uint64_t totals_line, notes_line; /* Where they begin, or 0 if data has followed them. */
    uint64_t lone_line;               /* The first of the last rows that have only one text. */
    uint64_t last_line, wide_count;
    int indent_max; /* The most empty cells that a row has begun with. */
    uint64_t doubtful_line;
    int filled_max;
    bool has_lone_data, has_data_with_colon;
};

static bool begins_note(struct field f)
{
    const char *colon = memchr(f.text, ':', f.len);
    return colon && spelling_is_one_of(spelling_trim((struct field){f.text, colon - f.text}),
                                       "note|notes|footnotes|source|sources|data source|quelle|");
}

static bool has_colon(struct field f)
{
    return memchr(f.text, ':', f.len) || memmem(f.text, f.len, "\uff1a", strlen("\uff1a"));
}

/* Returns true for a row such as "Last update:", "2024-01-31" below a wide table. */
static bool is_labeled_note(const struct footer *f, const struct source *s, int indent, int filled)
{
    struct field label = s->fields[indent];
    return filled == 2 && f->filled_max >= WIDE_CELLS_MIN && f->wide_count > 1 && label.is_quoted &&
           !totals_is_mentioned(label) && s->fields[indent + 1].len &&
           (f->notes_line ? s->fields[indent + 1].is_quoted || has_colon(label)
                          : label.text[label.len - 1] == ':' && !f->has_data_with_colon);
}

static void add_row(struct footer *f, const struct source *s, struct buf *scratch)
{
    int filled = 0, indent = 0;
    for (int i = 0; i < s->column_count; i++)
        if (s->fields[i].len && !filled++)
            indent = i;
    if (!filled)
        return;
    struct field first = s->fields[indent];
    bool is_detached_sentence = s->line > f->last_line + 1 && !f->has_lone_data &&
                                first.len >= SENTENCE_BYTES_MIN &&
                                memchr(first.text, ' ', first.len);
    f->last_line = s->line;
    bool is_marked =
        f->filled_max > 2 && !f->has_data_with_colon && (has_colon(first) || *first.text == '*');
    if ((filled == 1 && first.is_quoted) || is_labeled_note(f, s, indent, filled)) {
        if (!f->notes_line && f->wide_count > 1 &&
            (begins_note(first) || is_detached_sentence || is_marked))
            f->notes_line = s->line;
        if (!f->notes_line && !f->lone_line)
            f->lone_line = s->line;
        return;
    }
    bool is_bare_sum = indent > f->indent_max && totals_has_sum(&f->totals, s, indent, scratch);
    bool is_total = (totals_find(&f->totals, s, scratch) || is_bare_sum) &&
                    (totals_is_label(first) || f->wide_count >= PROVING_ROWS);
    f->totals_line = is_total ? f->totals.first_line : 0;
    f->doubtful_line = is_bare_sum && !is_total ? s->line : 0;
    f->indent_max = indent > f->indent_max ? indent : f->indent_max;
    f->has_lone_data |= f->lone_line != 0;
    f->notes_line = f->lone_line = 0;
    f->wide_count += filled > 1;
    f->filled_max = filled > f->filled_max ? filled : f->filled_max;
    f->has_data_with_colon |= first.is_quoted && (has_colon(first) || *first.text == '*');
}

int footer_find(struct source *s, struct err *err)
{
    struct footer f = {0};
    struct buf scratch = {0};
    int code = s->rewind(s, err);
    while (!code) {
        code = s->next(s, err);
        if (code || !s->has_row)
            break;
        add_row(&f, s, &scratch);
    }
    buf_done(&scratch);
    /* The reader's doubt about a last row of totals recurs unless the footer has that row. */
    if (code && (s->has_row || !s->is_unclear))
        return code;
    if (f.doubtful_line)
        return totals_report(s, f.doubtful_line, f.doubtful_line, err);
    s->is_unclear = false;
    s->footer_line = f.totals_line ? f.totals_line : f.notes_line;
    if (s->footer_line)
        source_note(s,
                    "Skipping lines %" PRIu64 " to %" PRIu64
                    ", which have %s. --skip-lines none loads them.",
                    s->footer_line, f.last_line,
                    f.totals_line ? "the totals of the rows above and any notes" : "notes");
    if (f.lone_line && !f.totals_line && !f.has_lone_data && f.wide_count > 1)
        source_note(s,
                    "From line %" PRIu64 ", rows with a single text are loaded as data. If they "
                    "are notes, give --skip-lines %" PRIu64 "-%" PRIu64 ".",
                    f.lone_line, f.lone_line, f.last_line);
    return 0;
}

int footer_find_notes(struct source *s, struct err *err)
{
    struct err ignored; /* It recurs when the rows are loaded. */
    uint64_t notes_line = 0, last_line = 0, empty_count = 0, row_count = 0, bytes = 0;
    if (s->is_export || s->column_count < 2 || s->options->skip_lines || s->options->rejects)
        return 0;
    if (s->rewind(s, err))
        return err->code;
    for (; !s->next(s, &ignored) && s->has_row; empty_count = s->empty_count) {
        struct field first = s->fields[0];
        bool is_lone = first.len;
        for (int i = 1; i < s->column_count; i++)
            is_lone &= !s->fields[i].len;
        bool may_begin = row_count++ > 1 && s->empty_count > empty_count && is_lone &&
                         has_colon(first) && memchr(first.text, ' ', first.len);
        bytes += s->raw.len;
        if (bytes > MAPPING_SAMPLE_BYTES || (is_lone && !notes_line && !may_begin))
            return 0;
        notes_line = !is_lone ? 0 : notes_line ? notes_line : s->line;
        last_line = s->line;
    }
    s->is_unclear = false;
    s->footer_line = s->has_row ? 0 : notes_line;
    if (s->footer_line)
        source_note(s,
                    "Skipping lines %" PRIu64 " to %" PRIu64 ", which have notes. "
                    "--skip-lines none loads them.",
                    notes_line, last_line);
    return 0;
}
