/* headings.c: matches headings in rounds, from the strictest comparison to the loosest. */
#include "client/files/headings.h"

#include <ctype.h>

#include "client/files/destination.h"

static const char comment_prefix[] = "Imported from the heading: ";

enum round { SAME_HEADING, SAME_NAME, SIMILAR_HEADING, SIMILAR_NAME, SIMPLE_NAME, ROUND_COUNT };

/* Ignores case, spaces and underscores, but no symbols. */
static bool is_similar(const char *a, const char *b)
{
    for (;; a++, b++) {
        a += strspn(a, " _");
        b += strspn(b, " _");
        if (!*a || tolower((uint8_t)*a) != tolower((uint8_t)*b))
            return !*a && !*b;
    }
}

/* Returns a different heading that has the same simplified name, or NULL. */
static const char *find_twin(const struct mapping *m, int column)
{
    const struct source *s = m->source;
    for (int i = 0; *s->columns[column].name && i < s->column_count; i++)
        if (*s->columns[i].name && !strcmp(m->columns[i].stem, m->columns[column].stem) &&
            strcmp(s->columns[i].name, s->columns[column].name) != 0)
            return s->columns[i].name;
    return NULL;
}

void headings_put_comment(const struct mapping *m, int column, struct buf *out)
{
    if (find_twin(m, column))
        buf_printf(out, "%s%s", comment_prefix, m->source->columns[column].name);
}

static const char *recorded_heading(const struct headings_target *t)
{
    size_t len = strlen(comment_prefix);
    return strncmp(t->comment, comment_prefix, len) == 0 ? t->comment + len : NULL;
}

static bool fits(const struct mapping *m, int column, const struct headings_target *t,
                 enum round round)
{
    const char *heading = m->source->columns[column].name, *recorded = recorded_heading(t);
    char simple[64];
    if (round == SAME_NAME)
        return strcmp(t->name, heading) == 0;
    if (round == SAME_HEADING)
        return recorded && strcmp(recorded, heading) == 0;
    if (round == SIMILAR_HEADING)
        return recorded && is_similar(recorded, heading);
    destination_simplify_name(t->name, simple);
    if (round == SIMILAR_NAME)
        return strcmp(simple, m->columns[column].stem) == 0 && is_similar(t->name, heading);
    return strcmp(simple, m->columns[column].name) == 0;
}

static int match(struct mapping *m, int column, struct headings_target *targets, int count,
                 enum round round, struct err *err)
{
    const char *rival = NULL;
    int found = -1;
    for (int i = 0; i < count; i++) {
        if (targets[i].is_used || !fits(m, column, &targets[i], round))
            continue;
        if (found < 0)
            found = i;
        else if (round != SAME_HEADING)
            rival = targets[i].name;
    }
    if (found < 0)
        return 0;
    if (round == SIMPLE_NAME && !rival)
        rival = recorded_heading(&targets[found]);
    if (round == SIMPLE_NAME && !rival)
        rival = find_twin(m, column);
    if (rival) {
        err_set(err, ERR_AMBIGUOUS_COLUMN,
                "it is unclear whether the heading \"%s\" means the column \"%s\", because \"%s\" "
                "is similar",
                m->source->columns[column].name, targets[found].name, rival);
        return err_hint(err, "Replace the heading with the exact name of its column.");
    }
    targets[found].is_used = true;
    m->columns[column].target = found;
    return 0;
}

int headings_match(struct mapping *m, struct headings_target *targets, int count, struct err *err)
{
    int column_count = m->source->column_count, exact_count = 0;
    for (int i = 0; i < column_count; i++) {
        m->columns[i].target = -1;
        for (int k = 0; k < count; k++)
            exact_count += fits(m, i, &targets[k], SAME_NAME);
    }
    /* An export has the names of the columns, and one may equal another column's recorded
     * heading. */
    enum round first = exact_count == count && count == column_count ? SAME_NAME : SAME_HEADING;
    for (enum round round = first; round < ROUND_COUNT; round++)
        for (int i = 0; i < column_count; i++)
            if (m->columns[i].is_loaded && m->columns[i].target < 0 &&
                match(m, i, targets, count, round, err))
                return err->code;
    return 0;
}
