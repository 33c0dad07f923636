/* mapping.h: decides what the columns of a source contain, and converts its rows for COPY.
 *
 * A number has two possible readings, with a decimal point or comma, and a date has two, with the
 * day or the month first. An option, the column's sample or the other columns choose one. If none
 * of them does, a value whose readings differ stops the import.
 */
#ifndef CAIRN_CLIENT_FILES_MAPPING_H
#define CAIRN_CLIENT_FILES_MAPPING_H

#include "client/files/source.h"

enum mapping_kind {
    MAPPING_TEXT,
    MAPPING_INTEGER,
    MAPPING_NUMBER,
    MAPPING_DATE,
    MAPPING_TIMESTAMP,
    MAPPING_TIMESTAMPTZ,
    MAPPING_JSON,
    MAPPING_ARRAY,
    MAPPING_BOOLEAN,
    MAPPING_MONEY,
    MAPPING_OTHER
};

enum { MAPPING_EXAMPLE_BYTES = 44 };

/* How the sample of a column reads as numbers, or as dates. */
struct mapping_evidence {
    uint64_t valid[2], either, unusual;
    unsigned flags[2];
    uint64_t failed_line; /* The first value that has neither reading. */
    char failed_text[MAPPING_EXAMPLE_BYTES];
    char code_text[MAPPING_EXAMPLE_BYTES]; /* The first value that may be a code. */
    char choice; /* The argument for spelling_number or spelling_date, or 0 if it is undecided. */
};

struct mapping_column {
    char name[64];
    bool is_loaded;
    bool is_inferred; /* The sample chose its type, so a later value must not lose anything. */
    bool has_json_elements;
    enum mapping_kind kind;
    uint64_t filled, values, booleans, nested, strings; /* `values` excludes markers like "n/a". */
    struct mapping_evidence number, date;
    uint64_t serials, measures; /* Values like 45306, and values like "$12" or "3 kg". */
    bool has_comma, has_local_time;
    const char *null_word; /* A value of the sample that other programs write for NULL. */
    bool is_change_noted;
    uint64_t marker_count;
};

struct mapping {
    struct source *source;
    struct mapping_column columns[SOURCE_COLUMNS_MAX];
    bool is_partial; /* The sample is not the whole file. */
    struct buf decoded, scratch;
};

static inline bool mapping_has_dates(const struct mapping_column *c)
{
    return c->kind == MAPPING_DATE || c->kind == MAPPING_TIMESTAMP ||
           c->kind == MAPPING_TIMESTAMPTZ;
}

MUST_CHECK int mapping_sample(struct mapping *m, struct err *err);
/* Returns the SQL type for a new column. */
const char *mapping_infer_type(const struct mapping *m, int column);
/* Chooses the readings, after the caller has set `is_loaded` and `kind`. */
void mapping_choose(struct mapping *m);
/* Appends the current row in COPY's text format, or sets the source's `problem`. Fails only if
 * the file is ambiguous. */
MUST_CHECK int mapping_convert(struct mapping *m, struct buf *out, struct err *err);
void mapping_destroy(struct mapping *m);

#endif
