/* totals.h: finds rows that are labeled as totals and have the sums of other rows. */
#ifndef CAIRN_CLIENT_FILES_TOTALS_H
#define CAIRN_CLIENT_FILES_TOTALS_H

#include "client/files/source.h"

/* A row of data often has the sum of fewer values by chance. Zeros do not count. */
enum { TOTALS_TERMS_MIN = 5 };

struct totals {
    uint64_t row_count, labeled_line;
    /* For each column and decimal mark, the sum so far and the value in the first labeled row. */
    double sums[SOURCE_COLUMNS_MAX][2], labeled[SOURCE_COLUMNS_MAX][2];
    double largest[SOURCE_COLUMNS_MAX][2];
    uint8_t terms[SOURCE_COLUMNS_MAX][2]; /* The values other than zero, up to 255. */
    int found_terms;   /* Those of the longest sum in the line that totals_find has returned. */
    bool has_rare_sum; /* That line has a sum other than a small whole number. */
    bool is_found[SOURCE_COLUMNS_MAX][2]; /* That line has the sum with this decimal mark. */
    /* Adjacent labeled rows can share the total. This is their start, and the sums before it. */
    uint64_t run_line;
    double before_run[SOURCE_COLUMNS_MAX][2];
    uint64_t first_line; /* Where the totals begin that totals_find has returned. */
};

/* Returns true for a label that stops a CSV import unless data follows it. The list must not
 * grow, because released versions load the rows with other labels. */
bool totals_is_common_label(struct field f);
/* Returns true if the field is a word such as "Total". */
bool totals_is_label(struct field f);
/* Also accepts labels such as "North total", which are no evidence without a matching sum. */
bool totals_is_mentioned(struct field f);
/* Returns true for a text such as "Source: survey", which shows a footer below totals. */
bool totals_may_begin_footer(struct field f);
/* Returns true if so many rows have such a label that it is a value, like "men" and "women". */
bool totals_label_is_category(uint64_t label_count, uint64_t row_count);
/* Returns true if a field of the current row, which is not yet added, is the sum of its column. */
bool totals_has_sum(const struct totals *t, const struct source *s, int column,
                    struct buf *scratch);
/* Returns true if most numbers of that row are the sums of their columns. With a label such as
 * "Total", they may be approximate, and in a sheet one is enough. */
bool totals_match(const struct totals *t, const struct source *s, bool has_label,
                  struct buf *scratch);
/* Adds the current row, or finishes if the source has ended. Returns a line of totals, or 0. */
uint64_t totals_find(struct totals *t, const struct source *s, struct buf *scratch);
/* Returns true if the line that totals_find has returned has only one sum, which is a whole number
 * below 100 and has fewer than TOTALS_TERMS_MIN terms. */
bool totals_may_be_chance(const struct totals *t, int column_count);
/* Notes that a line is loaded although it may have totals. Line 0 stands for none. */
void totals_warn(struct source *s, uint64_t line);
/* Fails because of the totals at `line`, and advises skipping `first` to `last`. With --skip-lines,
 * it only notes the line. */
MUST_CHECK int totals_report(struct source *s, uint64_t first, uint64_t line, uint64_t last,
                             struct err *err);

#endif
