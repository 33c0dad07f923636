/* mapping.h: decides what the columns of a source contain, and converts its rows for COPY.
 *
 * A number has two possible readings, with a decimal point or comma, and a date has two, with the
 * day or the month first. An option, the column's sample or the other columns choose one. If the
 * evidence is too thin, a value whose readings differ stops the import.
 */
#ifndef CAIRN_CLIENT_FILES_MAPPING_H
#define CAIRN_CLIENT_FILES_MAPPING_H

#include "client/files/json_shape.h"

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
    MAPPING_TIME,
    MAPPING_TIMETZ,
    MAPPING_RANGE,
    MAPPING_OTHER
};

enum { MAPPING_EXAMPLE_BYTES = 44, MAPPING_SAMPLE_BYTES = 4 << 20 };
/* This many values that have only one reading are not typing errors. */
enum { MAPPING_PROOFS_MIN = 3 };

/* Which values with two readings the evidence decides. */
enum mapping_certainty {
    MAPPING_UNDECIDED,
    MAPPING_LIKELY, /* The mark in "1.250" may be read as a decimal mark, but not be dropped. */
    MAPPING_CERTAIN
};

/* How the sample of a column reads as numbers, or as dates. */
struct mapping_evidence {
    uint64_t valid[2], either, unusual;
    uint64_t ambiguous; /* The values whose two readings differ. */
    unsigned flags[2],
        proof_flags[2];   /* The latter are of the values that have only one reading. */
    uint64_t failed_line; /* The first value that has neither reading. */
    char failed_text[MAPPING_EXAMPLE_BYTES];
    char code_text[MAPPING_EXAMPLE_BYTES]; /* The first value that may be a code. */
    char choice; /* The argument for spelling_number or spelling_date, or 0 if it is undecided. */
    enum mapping_certainty certainty;
    /* Nothing contradicts `choice`, so it also decides beyond its certainty, with a message. */
    bool may_guess, is_guess_noted;
};

struct mapping_column {
    char name[64], stem[64]; /* `stem` lacks the number that makes the name unique. */
    int target, attribute;   /* Its position among the table's columns, and its attnum. */
    int scale;               /* The decimal places that its type keeps, or -1. */
    bool is_declared;        /* --types gave its type. */
    bool has_exported_type;  /* The file says that its values were printed from this type. */
    bool is_loaded;
    bool is_inferred; /* The sample chose its type, so a later value must not lose anything. */
    enum mapping_kind kind, element_kind;               /* The latter is for arrays and ranges. */
    uint64_t filled, values, booleans, nested, strings; /* `values` excludes markers like "n/a". */
    struct mapping_evidence number, date;
    uint64_t serials, measures; /* Values like 45306, and values like "$12" or "3 kg". */
    uint64_t grouped, lists, odd_signs, footnotes, spans, rising_spans; /* See enum spelling. */
    uint64_t clocks, durations; /* The time cells of a sheet, and those of them beyond a day. */
    uint64_t late_years;        /* The dates with a short year that cannot begin with their year. */
    /* With the day first, a bit for each day, month and year (modulo 64) of dates like 25/03/24. */
    uint64_t days, months, years;
    int date_separator; /* That of the dates which decide or need an order. */
    /* The whole numbers of three digits that differ from the one before, and the last. */
    uint64_t short_whole_count, last_short_whole;
    uint64_t small_whole_count, last_small_whole; /* The same for one to three digits. */
    bool has_long_whole, has_final_zero;          /* A value is like 1250, and one is like 1.250. */
    uint64_t pairs;                               /* The values like "1,2", which may be lists. */
    bool has_comma, has_cents, has_short_value, would_change;
    const char *null_word; /* A value of the sample that other programs write for NULL. */
    unsigned noted_changes, noted_losses; /* The spellings that have had a note. */
    struct json_shape *shape; /* NULL unless JSON objects become composite or hstore values. */
    uint64_t marker_count;
};

struct mapping {
    struct source *source;
    struct mapping_column columns[SOURCE_COLUMNS_MAX];
    const struct table_plan *plan; /* The columns of all files for a new table, or NULL. */
    bool is_partial;               /* The sample is not the whole file. */
    bool predicts_changes;         /* All columns get `would_change`, not only the marked ones. */
    struct buf decoded, scratch, amount;
};

static inline bool mapping_has_dates(const struct mapping_column *c)
{
    return c->kind == MAPPING_DATE || c->kind == MAPPING_TIMESTAMP ||
           c->kind == MAPPING_TIMESTAMPTZ;
}

/* Returns the number of values that have only the first (0) or only the second (1) reading. */
static inline uint64_t mapping_proofs(const struct mapping_evidence *e, int reading)
{
    return e->either - e->valid[!reading];
}

/* Returns true if thin evidence may decide, which released versions allow. They read no sheets, and
 * an export must not depend on a guess. */
static inline bool mapping_may_guess(const struct mapping *m)
{
    return !m->source->sheet && !m->source->is_export && !m->predicts_changes;
}

/* Returns true unless the sample or an option shows that "(1)" is a negative number. */
bool mapping_may_have_footnotes(const struct mapping *m, const struct mapping_column *c);
/* Returns true if the sample shows that dates such as 25/03/24 end with their year. */
bool mapping_has_final_years(const struct mapping_column *c);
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
