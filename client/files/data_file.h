/* data_file.h: recognizes the format of a file, and opens its tables as sources. */
#ifndef CAIRN_CLIENT_FILES_DATA_FILE_H
#define CAIRN_CLIENT_FILES_DATA_FILE_H

#include <limits.h>

#include "client/files/source.h"

struct data_file {
    const struct import_options *options;
    const char *path, *format;
    bool is_one_of_several;
    bool prefers_geojson; /* It is read as GeoJSON even if it is also JSON Lines. */
    bool is_empty;        /* It is JSON Lines without a line, and therefore has no columns. */
    bool has_features;    /* It is read as JSON Lines, but looks like GeoJSON. */
    char spool[PATH_MAX]; /* The name of the temporary copy while it has one. */
    char compression[16];
    int fd;
    struct input input;
    struct sqlite3 *db;
    struct workbook *workbook;
};

bool data_file_has_geojson_name(const char *path);
/* The caller sets `options`, `path`, `is_one_of_several` and `prefers_geojson`, and closes the file
 * also after a failure. */
MUST_CHECK int data_file_open(struct data_file *f, struct err *err);
/* Appends the zero-terminated names of its tables or sheets. Other files have one empty name. */
MUST_CHECK int data_file_list(struct data_file *f, struct buf *out, struct err *err);
/* Gives a new source one of those members. */
MUST_CHECK int data_file_read(struct data_file *f, const char *member, struct source *s,
                              struct err *err);
void data_file_close(struct data_file *f);

#endif
