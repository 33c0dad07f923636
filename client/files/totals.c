/* totals.c: compares labeled rows with the sums of their columns. */
#include "client/files/totals.h"

#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "client/files/spelling.h"

enum { FIELD_BYTES_MAX = 60 };

/* A last row with one of these labels is never loaded without an option. */
#define COMMON_LABELS "total|totals|grand total|sum|summe|gesamt|"

bool totals_is_label(struct field f)
{
    f.len -= f.len && f.text[f.len - 1] == ':';
    return f.len && (uint8_t)*f.text > '9' &&
           spelling_is_one_of(f, COMMON_LABELS
                              "insgesamt|totale|totaal|"
                              "totalt|totales|total general|total geral|razem|ogółem|celkem|toplam|"
                              "Итого|Всего|合计|合計|总计|總計|総計|합계|");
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

/* Returns true for "Total Recall" and "Dim sum", but not for "Subtotal" or "North total". */
static bool may_be_name(struct field label)
{
    const char *space = memrchr(label.text, ' ', label.len);
    if (!space || totals_is_label(label))
        return false;
    struct field last = {space + 1, label.text + label.len - space - 1};
    return last.len && isalnum((uint8_t)*last.text) && last.text[last.len - 1] != ':' &&
           (!totals_is_mentioned(last) || spelling_is_one_of(last, "sum|"));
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

bool totals_label_is_refuted(const struct totals *t, const struct source *s, struct field label,
                             struct buf *scratch)
{
    if (*s->problem || label.text[label.len - 1] == ':' || spelling_is_one_of(label, COMMON_LABELS))
        return false;
    for (int i = 0; i < s->column_count; i++) {
        struct field f = s->fields[i];
        bool has_number = false;
        for (int mark = 0; f.len && mark < 2; mark++) {
            buf_reset(scratch);
            if (!spelling_number(f, ".,"[mark], scratch))
                continue;
            double value = strtod(buf_text(scratch), NULL);
            if (value <= 0 || value >= t->largest[i][mark] || is_about_sum(value, t->sums[i][mark]))
                return false;
            has_number = true;
        }
        /* An amount such as "30 kg" cannot be compared. */
        for (size_t at = 0; !has_number && at < f.len; at++)
            if (isdigit((uint8_t)f.text[at]))
                return false;
    }
    return true;
}

/* A value that equals the only other one is no sum. */
static void note_sum(struct totals *t, int column, int terms)
{
    if (terms < 2)
        return;
    t->found_column = !t->found_terms || t->found_column == column ? column : -1;
    t->found_terms = terms > t->found_terms ? terms : t->found_terms;
}

/* Finds a total that precedes its rows. */
static uint64_t finish(struct totals *t, int column_count)
{
    for (int i = 0; i < column_count; i++)
        for (int mark = 0; mark < 2; mark++)
            if (is_sum(t->labeled[i][mark], t->sums[i][mark] - t->labeled[i][mark]))
                note_sum(t, i, t->terms[i][mark] - 1);
    t->has_name = t->has_first_name;
    return t->found_terms ? t->labeled_line : 0;
}

uint64_t totals_find(struct totals *t, const struct source *s, struct buf *scratch)
{
    bool has_label = false, has_number = false;
    t->found_terms = 0;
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
            int terms = t->terms[i][mark];
            if (has_label && is_sum(value, t->sums[i][mark]))
                note_sum(t, i, terms);
            t->terms[i][mark] += value != 0 && terms < UINT8_MAX;
            t->sums[i][mark] += value;
            t->largest[i][mark] = fmax(t->largest[i][mark], value);
            double before = t->before_run[i][mark];
            if (has_label && t->run_line && terms > 2 &&
                is_sum(t->sums[i][mark] - before, before)) {
                note_sum(t, i, terms);
                t->first_line = t->run_line;
            }
            if (has_label && !t->labeled_line)
                t->labeled[i][mark] = value;
        }
        if (!has_number && (totals_is_mentioned(f) || (s->sheet && totals_is_label(f)))) {
            t->has_name = (!has_label || t->has_name) && may_be_name(f);
            has_label = true;
        }
    }
    if (has_label && !t->labeled_line) {
        t->labeled_line = s->line;
        t->has_first_name = t->has_name;
    }
    if (!has_label || !t->run_line)
        t->run_line = has_label ? s->line : 0;
    t->row_count++;
    return t->found_terms ? s->line : 0;
}

int totals_check(const struct totals *t, struct source *s, uint64_t line, struct err *err)
{
    if (s->sheet || s->options->skip_lines || !t->has_name || t->found_terms > 2 ||
        t->found_column < 0)
        return totals_report(s, t->first_line, line, err);
    if (line != s->noted_total_line)
        source_note(s,
                    "Line %" PRIu64 " is loaded as data, although it has the sum of two other "
                    "rows. --skip-lines %" PRIu64 " skips it.",
                    line, line);
    s->noted_total_line = line;
    return 0;
}

int totals_report(struct source *s, uint64_t first, uint64_t line, struct err *err)
{
    if (!s->options->skip_lines) {
        s->is_unclear = true;
        err_set(err, ERR_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " looks like a row of totals", line);
        if (first < line)
            return err_hint(err,
                            "Give --skip-lines %" PRIu64 "-%" PRIu64
                            ", or --skip-lines none to load those lines.",
                            first, line);
        return err_hint(err, "Give --skip-lines %" PRIu64 ", or --skip-lines none to load it.",
                        line);
    }
    if (strcmp(s->options->skip_lines, "none") != 0 && line != s->noted_total_line)
        source_note(
            s, "Line %" PRIu64 " looks like a row of totals, but --skip-lines does not list it.",
            line);
    s->noted_total_line = line;
    return 0;
}
