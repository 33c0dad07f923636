/* source.h: presents a file of any format as rows of text, which can be read several times. */
#ifndef CAIRN_CLIENT_FILES_SOURCE_H
#define CAIRN_CLIENT_FILES_SOURCE_H

#include <stdio.h>

#include "base/json/json_split.h"
#include "client/files/input.h"

enum { SOURCE_COLUMNS_MAX = 1600 };

/* An export writes JSON's own null with spacing that no formatter produces. */
#define SOURCE_JSON_NULL "null\t \t "

/* The values of the options of "cairnctl import", or NULL. */
struct import_options {
    const char *table, *from, *format, *encoding, *delimiter, *header, *skip_lines, *null;
    const char *quote, *decimal, *date_order, *types, *primary_key, *rejects;
    bool keeps_spaces, keeps_empty_rows, ignores_extra, scans_all, is_dry_run, is_quiet;
    FILE *notes; /* Receives the decisions, unless it is NULL. */
};

struct field {
    const char *text; /* NULL for the null value. It is not terminated. */
    size_t len;
    bool is_quoted;
    bool is_plain; /* It is known to consist of printable ASCII without a backslash. */
};

struct source_column {
    char *name;
    char type[40]; /* If this is empty, the type is inferred. Otherwise values have its syntax. */
    int key_position;      /* Its position in the primary key from 1, or 0. */
    char *exported_type;   /* The type that it had in Cairn, according to the file, or NULL. */
    int64_t next_identity; /* The next number that the source would generate for it, or 0. */
    bool is_constant;      /* All rows have the same value. */
    bool is_untyped;       /* Its writer saw only NULLs or empty lists, so `type` is arbitrary. */
    bool is_nested;        /* Its values are JSON that stands for lists, maps and structs. */
    bool is_geometry;      /* It has the shapes of GeoJSON features, as hexadecimal EWKB. */
    bool is_list;          /* Its values are arrays with one dimension. */
    bool wants_json;       /* The destination needs those arrays as JSON. */
    char decimal_mark;     /* The only mark with which it adds up to its skipped total, or 0. */
    bool is_marked_text;   /* Its heading has needless quotation marks, unlike another heading. */
};

struct source {
    const struct import_options *options;
    int fd;
    struct input input;
    const char *encoding; /* As for input_decode. */
    const char *label;    /* The name of the file if it is one of several, or NULL. */
    FILE *sheet;   /* The temporary CSV of a sheet, which client/workbook/workbook.h describes. */
    bool is_trial; /* It has borrowed `fd` and `sheet` from another source. */
    int sheet_width;
    int usual_width;      /* The number of fields that most of the first rows have. */
    const char *header;   /* The value of --header, or what other evidence has chosen, or NULL. */
    uint64_t header_line; /* The line with the column names, or the one that is unclear, or 0. */
    char chosen_header[24];
    bool has_named_table;   /* The table exists, so a row of data cannot pass as its headings. */
    bool is_range;          /* It is only a part of its sheet. */
    uint64_t header_end;    /* The last line of a header of several rows, or 0. */
    uint64_t total_line;    /* A first row of totals, which is skipped, or 0. */
    uint64_t doubtful_line; /* A note has said that the rows from here may be no data, or 0. */
    uint64_t end_line;      /* The rows of a defined table end before this line, unless it is 0. */
    uint64_t footer_line;   /* The rows end before this line, unless it is 0. */
    struct source_column columns[SOURCE_COLUMNS_MAX];
    int column_count;
    bool is_json;            /* The fields are JSON values. */
    bool has_decimal_points; /* The format is written by programs, which use decimal points. */
    bool is_loading;         /* The columns are final. */
    char delimiter;          /* 0 unless the format is CSV. */
    uint64_t row_count;      /* 0 if it is unknown. */
    uint64_t empty_count, trimmed_count, noted_total_line;
    bool has_quotes;
    bool is_export;  /* The header has the mark that csv_mark.h describes. */
    bool is_unclear; /* Reading has failed because an option must say which rows are data. */

    /* The current row is valid until the next call. */
    bool has_row;
    uint64_t line; /* Its first line, or its number in a binary file. */
    struct field fields[SOURCE_COLUMNS_MAX], raw;
    char problem[200]; /* If this is not empty, the row is malformed and has no fields. */

    void *state;
    int (*rewind)(struct source *s, struct err *err); /* Must precede the first `next`. */
    int (*next)(struct source *s, struct err *err);
    void (*close)(struct source *s);
};

struct source *source_create(int fd, const struct import_options *options);
/* Creates a source that reads the same text with other options. The original must be rewound
 * afterward. */
struct source *source_create_trial(const struct source *s, const struct import_options *options);
void source_destroy(struct source *s);
/* One of these functions gives a new source its format. */
MUST_CHECK int source_csv_open(struct source *s, struct err *err);
void source_json_open(struct source *s);
MUST_CHECK int source_geojson_open(struct source *s, struct err *err);
/* Folders in `label` with names such as year=2024 become columns. */
MUST_CHECK int source_parquet_open(struct source *s, struct err *err);
struct workbook;
struct workbook_sheet;
MUST_CHECK int source_sheet_open(struct source *s, struct workbook *w, struct workbook_sheet *sheet,
                                 struct err *err);
struct sqlite3;
MUST_CHECK int source_sqlite_open(struct source *s, struct sqlite3 *db, const char *table,
                                  struct err *err);

MUST_CHECK int source_add_column(struct source *s, const char *name, size_t len, struct err *err);
MUST_CHECK int source_rewind_text(struct source *s, struct err *err);
/* Returns true if the current line has totals, or if --skip-lines lists it. */
bool source_skips_line(const struct source *s);
void source_note(const struct source *s, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Returns true if the beginning of a file, which a NUL byte follows, looks like GeoJSON. */
bool source_geojson_recognize(const char *text, size_t len);
/* Sets the fields to the members of a JSON object, or sets `problem`. `name` is scratch space. */
MUST_CHECK int source_json_split(struct source *s, struct field object, struct buf *name,
                                 struct err *err);
/* Starts to split a field, as json_split_open does. */
struct json_split source_json_items(struct field f, char bracket);
/* Sets *out to the next item, or returns false as json_split_next does. */
bool source_json_take(struct json_split *items, struct field *out);
/* Appends a JSON array of scalars or arrays as a SQL array. Returns false for anything else. */
bool source_json_array(struct field f, struct buf *out);
/* Appends a JSON array as a one-dimensional SQL array of JSON values, or returns false. */
bool source_json_array_of_json(struct field f, struct buf *out);

#endif
