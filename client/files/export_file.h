/* export_file.h: writes a table or the result of a query to a file. */
#ifndef CAIRN_CLIENT_FILES_EXPORT_FILE_H
#define CAIRN_CLIENT_FILES_EXPORT_FILE_H

#include "client/files/statement.h"

enum export_format {
    EXPORT_CSV,
    EXPORT_JSON,
    EXPORT_PARQUET,
    EXPORT_GEOJSON,          /* One FeatureCollection. */
    EXPORT_GEOJSON_LINES,    /* One feature in each line. */
    EXPORT_GEOJSON_SEQUENCE, /* A record separator precedes each of those lines. */
};

struct export_options {
    const char *table, *query; /* One of them is NULL. */
    const char *path;
    enum export_format format;
    char delimiter;
    bool is_for_spreadsheet, may_replace, is_quiet;
};

/* Runs in a read-only transaction. The caller closes the connection afterward. */
MUST_CHECK int export_file(PGconn *conn, const struct export_options *options, uint64_t *row_count,
                           struct err *err);

#endif
