/* mapping_choose.c: weighs the evidence for decimal marks and date orders.
 *
 * A proof is a value that has only one reading, such as "4,5" or "25/03/2024". A single proof
 * may be a typing error, so it is only a guess if it multiplies values by 1,000 or decides for
 * another column. A guess for another column also needs the support of the file's delimiter, or
 * dates with the same separator.
 */

#include "client/files/mapping.h"
#include "client/files/spelling.h"

/* One proof can speak for this many ambiguous values. */
enum { VALUES_PER_PROOF = 10 };

/* The proofs of all columns. Those of dates count separately for each separator. */
struct proofs {
    uint64_t marks[2], orders[SPELLING_SEPARATORS][2];
};

/* Returns true if a file of this kind usually has the decimal point (0) or comma (1). */
static bool is_usual(const struct source *s, int reading)
{
    if (s->sheet)
        return false;
    if (s->is_export)
        return !reading;
    return reading ? s->delimiter == ';' : s->delimiter == ',' || s->has_decimal_points;
}

static enum mapping_certainty weigh_own_marks(const struct source *s,
                                              const struct mapping_evidence *e, int reading)
{
    uint64_t proofs = mapping_proofs(e, reading);
    bool has_groups = e->proof_flags[reading] & SPELLING_GROUPED;
    bool is_expected = is_usual(s, reading);
    if (mapping_proofs(e, !reading))
        return is_expected ? MAPPING_LIKELY : MAPPING_UNDECIDED;
    if ((proofs >= MAPPING_PROOFS_MIN && proofs * VALUES_PER_PROOF >= e->ambiguous) ||
        (has_groups && is_expected) ||
        (proofs >= e->ambiguous && (proofs > 1 || has_groups || (is_expected && !reading))))
        return MAPPING_CERTAIN;
    return proofs > 1 || proofs >= e->ambiguous || !is_usual(s, !reading) ? MAPPING_LIKELY
                                                                          : MAPPING_UNDECIDED;
}

static bool is_mixed(const struct mapping_column *c)
{
    return c->kind == MAPPING_NUMBER && c->is_inferred && !c->has_long_whole &&
           c->short_whole_count && c->number.ambiguous >= MAPPING_PROOFS_MIN;
}

/* A program that prints the fraction 7.850 with its final zero would print 594 as 594.000. Returns
 * true if columns mix both forms, and may therefore have points between thousands. */
static bool has_mixed_columns(const struct mapping *m)
{
    const struct source *s = m->source;
    bool has_zero = false;
    uint64_t whole_count = 0;
    for (const struct mapping_column *c = m->columns; c < m->columns + s->column_count; c++) {
        if (!is_mixed(c))
            continue;
        has_zero |= c->has_final_zero;
        whole_count += c->short_whole_count;
    }
    return has_zero && whole_count >= MAPPING_PROOFS_MIN && s->delimiter && !s->is_export;
}

static bool may_have_lists(const struct mapping_column *c)
{
    return c->is_inferred && c->lists && c->lists == c->grouped;
}

static bool has_numbers(const struct mapping_column *c)
{
    return c->kind == MAPPING_INTEGER || c->kind == MAPPING_NUMBER || c->kind == MAPPING_MONEY;
}

/* Returns true if a column has counts such as 776 and 8,720, whose mark separates thousands. A
 * program that printed fractions would give all or none of them final zeros. */
static bool has_thousands(const struct source *s, const struct mapping_column *c)
{
    const struct mapping_evidence *e = &c->number;
    bool has_only_counts = has_numbers(c) && c->scale != 3 && !c->has_long_whole &&
                           e->ambiguous >= MAPPING_PROOFS_MIN && !mapping_proofs(e, 0) &&
                           !mapping_proofs(e, 1) && !may_have_lists(c);
    if (!has_only_counts || !s->delimiter || s->sheet || s->is_export || is_usual(s, c->has_comma))
        return false;

    /* A single whole number may stand for a missing value. */
    bool has_hundreds = c->short_whole_count >= MAPPING_PROOFS_MIN;
    if (!c->has_comma || !is_usual(s, 0))
        return c->has_final_zero && has_hundreds;
    /* A comma-separated file rarely has decimal commas, so less evidence is enough. */
    return c->has_final_zero ? c->small_whole_count > 1
                             : has_hundreds && e->ambiguous >= VALUES_PER_PROOF;
}

/* Returns the decimal mark that columns with thousands imply, or 0 if there are none or if other
 * values contradict them. */
static char find_implied_mark(const struct mapping *m, const uint64_t all[2])
{
    bool is_implied[2] = {0};
    for (const struct mapping_column *c = m->columns; c < m->columns + m->source->column_count; c++)
        is_implied[!c->has_comma] |= has_thousands(m->source, c);
    for (int reading = 0; reading < 2; reading++)
        if (is_implied[reading] && !is_implied[!reading] && !all[!reading])
            return ".,"[reading];
    return 0;
}

/* `known_mark` is the mark that the column's total or the file's thousands show, or 0. */
static void choose_mark(const struct source *s, struct mapping_column *c, const uint64_t all[2],
                        char known_mark, bool has_mixed)
{
    struct mapping_evidence *e = &c->number;
    int reading = e->valid[1] > e->valid[0];
    if (s->options->decimal) {
        e->choice = *s->options->decimal;
        e->certainty = MAPPING_CERTAIN;
    } else if (mapping_proofs(e, reading)) {
        if (e->valid[0] == e->valid[1])
            return;
        e->choice = ".,"[reading];
        e->certainty = weigh_own_marks(s, e, reading);
    } else if (known_mark) {
        e->choice = known_mark;
        e->certainty = MAPPING_CERTAIN;
    } else if (!all[0] != !all[1]) {
        reading = all[1] > 0;
        e->choice = ".,"[reading];
        if (is_usual(s, reading) && all[reading] >= MAPPING_PROOFS_MIN && !may_have_lists(c))
            e->certainty = MAPPING_CERTAIN;
        else if (all[reading] > 1 || is_usual(s, reading) || (!reading && !is_usual(s, 1)))
            e->certainty = MAPPING_LIKELY;
    } else if (!all[1] && !c->has_comma) {
        /* The declared type can show that the column has fractions. */
        bool has_fractions = c->kind == MAPPING_NUMBER && !c->is_inferred &&
                             (c->scale == 3 || (c->scale < 0 && !is_usual(s, 1)));
        bool may_have_thousands = has_mixed && is_mixed(c);
        if ((is_usual(s, 0) || has_fractions) && !may_have_thousands) {
            e->choice = '.';
            e->certainty = MAPPING_LIKELY;
        }
    }
}

static void choose_order(const struct source *s, struct mapping_column *c, const struct proofs *all)
{
    struct mapping_evidence *e = &c->date;
    int reading = e->valid[1] > e->valid[0];
    uint64_t own = mapping_proofs(e, reading);
    const uint64_t *others = all->orders[c->date_separator];
    if (s->options->date_order) {
        e->choice = *s->options->date_order;
        e->certainty = MAPPING_CERTAIN;
    } else if (own && e->valid[0] != e->valid[1]) {
        e->choice = "dm"[reading];
        if (!mapping_proofs(e, !reading) &&
            (others[reading] > 1 || e->ambiguous <= VALUES_PER_PROOF))
            e->certainty = MAPPING_CERTAIN;
    } else if (!own && e->ambiguous && !others[0] != !others[1] && others[0] + others[1] > 1) {
        e->choice = "dm"[others[1] > 0];
        e->certainty = MAPPING_CERTAIN;
    }
}

/* Lets the proofs of a column, or else those of the file, decide if they all agree. */
static void allow_guess(struct mapping_evidence *e, const uint64_t all[2], const char *readings)
{
    uint64_t own[2] = {mapping_proofs(e, 0), mapping_proofs(e, 1)};
    const uint64_t *proofs = own[0] || own[1] ? own : all;
    e->may_guess = !proofs[0] != !proofs[1];
    if (e->may_guess && !e->choice)
        e->choice = readings[proofs[1] > 0];
}

static void allow_guesses(const struct mapping *m, struct mapping_column *c,
                          const struct proofs *all)
{
    uint64_t marks[2] = {0};
    int reading = all->marks[1] > 0;
    if (!all->marks[!reading] && is_usual(m->source, reading))
        marks[reading] = all->marks[reading];

    if (c->number.choice)
        allow_guess(&c->number, marks, ".,");
    if (c->date.ambiguous || m->is_partial)
        allow_guess(&c->date, all->orders[c->date_separator], "dm");
}

static void note_choices(const struct source *s, const struct mapping_column *c)
{
    if (c->kind == MAPPING_TEXT && c->is_loaded && c->null_word)
        source_note(s, "In column \"%s\", %s stays text. --null '%s' reads it as a null value.",
                    c->name, c->null_word, c->null_word);
    if (has_numbers(c) && c->number.either && c->number.certainty &&
        (c->has_comma || (c->number.ambiguous && (c->number.choice == ',' || !is_usual(s, 0)))))
        source_note(s, "Column \"%s\" is read with a decimal %s.", c->name,
                    c->number.choice == ',' ? "comma" : "point");
    if (mapping_has_dates(c) && c->date.certainty && !s->options->date_order)
        source_note(s, "Column \"%s\" is read with the %s first.", c->name,
                    c->date.choice == 'd' ? "day" : "month");
}

void mapping_choose(struct mapping *m)
{
    const struct source *s = m->source;
    struct mapping_column *end = m->columns + s->column_count;
    struct proofs all = {0};
    for (struct mapping_column *c = m->columns; c < end; c++)
        for (int reading = 0; reading < 2; reading++) {
            /* A fraction among integers is an error, and proves nothing. */
            bool is_error =
                c->kind == MAPPING_INTEGER && c->number.proof_flags[reading] & SPELLING_QUANTITY;
            if (has_numbers(c) && !is_error)
                all.marks[reading] += mapping_proofs(&c->number, reading);
            if (mapping_has_dates(c))
                all.orders[c->date_separator][reading] += mapping_proofs(&c->date, reading);
        }
    /* A total that shows points between thousands casts doubt on the points of other columns. */
    uint64_t marks[2] = {all.marks[0], all.marks[1]};
    for (int i = 0; i < s->column_count; i++)
        marks[1] += s->columns[i].decimal_mark == ',' && !m->columns[i].has_comma;
    bool has_mixed = has_mixed_columns(m);
    char implied_mark = find_implied_mark(m, marks);
    for (struct mapping_column *c = m->columns; c < end; c++) {
        char known_mark = s->columns[c - m->columns].decimal_mark;
        if (!known_mark && !may_have_lists(c))
            known_mark = implied_mark;
        choose_mark(s, c, marks, known_mark, has_mixed);
        choose_order(s, c, &all);
        if (mapping_may_guess(m))
            allow_guesses(m, c, &all);
        note_choices(s, c);
    }
}
