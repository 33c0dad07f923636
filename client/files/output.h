/* output.h: writes a file, compressed as its name says. It gets that name once it is complete. */
#ifndef CAIRN_CLIENT_FILES_OUTPUT_H
#define CAIRN_CLIENT_FILES_OUTPUT_H

#include "base/buf.h"

struct output {
    const char *path; /* "-" is standard output. */
    bool may_replace, is_terminal;
    int fd;
    struct archive *archive;
    struct buf partial_path, pending;
};

/* Returns the length of `path` without the extension of a compression format. */
size_t output_uncompressed_length(const char *path);
/* The caller calls output_close, also after a failure. */
MUST_CHECK int output_open(struct output *o, const char *path, bool may_replace, struct err *err);
/* Writes and empties `pending`. */
MUST_CHECK int output_flush(struct output *o, struct err *err);
MUST_CHECK int output_finish(struct output *o, struct err *err);
void output_close(struct output *o);

#endif
