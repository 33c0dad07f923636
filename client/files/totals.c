/* totals.c: compares labeled rows with the sums of their columns. */
#include "client/files/totals.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "client/files/spelling.h"

enum { FIELD_BYTES_MAX = 60, SMALL_SUM_MAX = 99 };

bool totals_is_common_label(struct field f)
{
    return spelling_is_one_of(f, "total|total:|totals|grand total|sum|summe|gesamt|");
}

bool totals_is_label(struct field f)
{
    f.len -= f.len && f.text[f.len - 1] == ':';
    return f.len && (uint8_t)*f.text > '9' &&
           (totals_is_common_label(f) ||
            spelling_is_one_of(f, "insgesamt|totale|totaal|totalt|totales|total general|"
                                  "total geral|razem|ogółem|celkem|toplam|"
                                  "total général|totale complessivo|gesamtergebnis|eindtotaal|"
                                  "suma końcowa|genel toplam|Общий итог|"
                                  "Итого|Всего|合计|合計|总计|總計|総計|합계|"));
}

bool totals_is_mentioned(struct field f)
{
    if (f.len > FIELD_BYTES_MAX)
        return false;
    for (size_t at = 0, end; at < f.len; at = end + 1) {
        for (end = at; end < f.len && !strchr(" -:(*", f.text[end]);)
            end++;
        struct field word = {f.text + at, end - at};
        if (spelling_is_one_of(word, "total|totals|sum|summe|gesamt|subtotal|totale|totaal|"
                                     "gesamtsumme|zwischensumme|insgesamt|"))
            return true;
    }
    return false;
}

bool totals_may_begin_footer(struct field f)
{
    return f.len && (f.text[f.len - 1] == ':' || memmem(f.text, f.len, ": ", 2));
}

bool totals_label_is_category(uint64_t label_count, uint64_t row_count)
{
    return label_count > 2 && label_count * 5 > row_count;
}

static bool is_sum(double value, double sum)
{
    return value != 0 && fabs(value - sum) < fabs(value) * 1e-9;
}

bool totals_has_sum(const struct totals *t, const struct source *s, int column, struct buf *scratch)
{
    buf_reset(scratch);
    if (t->terms[column][0] < 2 || !spelling_number(s->fields[column], '.', scratch))
        return false;
    double value = strtod(buf_text(scratch), NULL);
    return is_sum(value, t->sums[column][0]) && value != t->largest[column][0];
}

/* Allows for rounded values, and for one or two levels of subtotals among them. */
static bool is_about_sum(double value, double sum)
{
    double levels = round(sum / value);
    return levels >= 1 && levels <= 3 && fabs(sum / levels - value) < value * 0.005;
}

bool totals_match(const struct totals *t, const struct source *s, bool has_label,
                  struct buf *scratch)
{
    int number_count = 0, sum_count = 0;
    for (int i = 0; i < s->column_count; i++) {
        bool has_number = false, has_sum = false;
        for (int mark = 0; s->fields[i].len && mark < 2; mark++) {
            buf_reset(scratch);
            if (!spelling_number(s->fields[i], ".,"[mark], scratch))
                continue;
            double value = strtod(buf_text(scratch), NULL), sum = t->sums[i][mark];
            has_number = true;
            has_sum |= t->terms[i][mark] >= TOTALS_TERMS_MIN && value > t->largest[i][mark] &&
                       (has_label ? is_about_sum(value, sum) : is_sum(value, sum));
        }
        number_count += has_number;
        sum_count += has_sum;
    }
    return has_label ? sum_count > 0 && (s->sheet || sum_count * 2 >= number_count)
                     : sum_count > 1 && sum_count * 2 > number_count;
}

/* A value that equals the only other one is no sum. */
static void note_sum(struct totals *t, int column, int mark, int terms)
{
    t->is_found[column][mark] = terms > 1;
    if (terms > 1 && terms > t->found_terms)
        t->found_terms = terms;
}

/* Finds a total that precedes its rows. */
static uint64_t finish(struct totals *t, int column_count)
{
    for (int i = 0; i < column_count; i++)
        for (int mark = 0; mark < 2; mark++)
            if (is_sum(t->labeled[i][mark], t->sums[i][mark] - t->labeled[i][mark]))
                note_sum(t, i, mark, t->terms[i][mark] - 1);
    return t->found_terms ? t->labeled_line : 0;
}

/* Adds a field of column `i`, read with the decimal mark `mark`, and notes whether it is a sum. */
static void add_term(struct totals *t, int i, int mark, struct field f, double value,
                     bool has_label)
{
    int terms = t->terms[i][mark];
    if (has_label && is_sum(value, t->sums[i][mark]))
        note_sum(t, i, mark, terms);
    t->terms[i][mark] += value != 0 && terms < UINT8_MAX;
    t->sums[i][mark] += value;
    t->largest[i][mark] = fmax(t->largest[i][mark], value);

    double before = t->before_run[i][mark];
    if (has_label && t->run_line && terms > 2 && is_sum(t->sums[i][mark] - before, before)) {
        note_sum(t, i, mark, terms);
        t->first_line = t->run_line;
    }

    t->has_rare_sum |= t->is_found[i][mark] && (fabs(value) > SMALL_SUM_MAX ||
                                                value != floor(value) || f.len > strlen("-99"));
    if (has_label && !t->labeled_line)
        t->labeled[i][mark] = value;
}

uint64_t totals_find(struct totals *t, const struct source *s, struct buf *scratch)
{
    bool has_label = false, has_number = false;
    t->found_terms = 0;
    t->has_rare_sum = false;
    memset(t->is_found, 0, s->column_count * sizeof *t->is_found);
    t->first_line = s->has_row ? s->line : t->labeled_line;
    if (!s->has_row)
        return finish(t, s->column_count);

    if (!t->run_line)
        memcpy(t->before_run, t->sums, s->column_count * sizeof *t->sums);
    for (int i = 0; !*s->problem && i < s->column_count; i++) {
        struct field f = s->fields[i];
        if (!f.len || f.len > FIELD_BYTES_MAX)
            continue;
        for (int mark = 0; mark < 2; mark++) {
            buf_reset(scratch);
            if (!spelling_number(f, ".,"[mark], scratch))
                continue;
            double value = strtod(buf_text(scratch), NULL);
            has_number = true;
            add_term(t, i, mark, f, value, has_label);
        }
        has_label |= !has_number && (totals_is_mentioned(f) || totals_is_label(f));
    }

    if (has_label && !t->labeled_line)
        t->labeled_line = s->line;
    if (!has_label || !t->run_line)
        t->run_line = has_label ? s->line : 0;
    t->row_count++;
    return t->found_terms ? s->line : 0;
}

bool totals_may_be_chance(const struct totals *t, int column_count)
{
    int sum_count = 0;
    for (int i = 0; i < column_count; i++)
        sum_count += t->is_found[i][0] || t->is_found[i][1];
    return sum_count == 1 && !t->has_rare_sum && t->found_terms < TOTALS_TERMS_MIN;
}

void totals_warn(struct source *s, uint64_t line)
{
    const char *skipped = s->options->skip_lines;
    if (!line || line == s->noted_total_line || (s->doubtful_line && line >= s->doubtful_line))
        return;
    s->noted_total_line = line;
    if (!skipped)
        source_note(s,
                    "Line %" PRIu64 " is loaded as data, although it looks like a row of totals. "
                    "--skip-lines %" PRIu64 " skips it.",
                    line, line);
    else if (strcmp(skipped, "none") != 0)
        source_note(
            s, "Line %" PRIu64 " looks like a row of totals, but --skip-lines does not list it.",
            line);
}

int totals_report(struct source *s, uint64_t first, uint64_t line, uint64_t last, struct err *err)
{
    if (!s->options->skip_lines) {
        s->is_unclear = true;
        err_set(err, ERR_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " looks like a row of totals", line);
        if (first < last)
            return err_hint(err,
                            "Give --skip-lines %" PRIu64 "-%" PRIu64
                            ", or --skip-lines none to load those lines.",
                            first, last);
        return err_hint(err, "Give --skip-lines %" PRIu64 ", or --skip-lines none to load it.",
                        line);
    }
    totals_warn(s, line);
    return 0;
}
