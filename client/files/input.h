/* input.h: reads a file through a window, decompressed and optionally converted to UTF-8. */
#ifndef CAIRN_CLIENT_FILES_INPUT_H
#define CAIRN_CLIENT_FILES_INPUT_H

#include "base/buf.h"

enum { INPUT_ROW_BYTES_MAX = 64 << 20 };

struct input {
    int fd;            /* A regular file, which the caller owns. */
    struct buf window; /* A NUL byte follows its end. */
    size_t at;         /* The bytes before this offset are consumed. */
    bool is_at_end;    /* The window reaches the end of the file. */
    bool is_empty;     /* input_open failed because the file has no content. */
    bool has_mark;     /* A byte-order mark has given the encoding. */
    bool is_invalid;   /* The bytes after the window are not valid in the encoding. */
    const char *compression, *encoding;
    struct gzFile_s *gzip;
    struct archive *archive;
    struct conversion *conversion; /* NULL unless the text is in another encoding than UTF-8. */
    struct buf block, encoded;
};

/* Starts at the beginning of the file. The caller calls input_close, also after a failure. */
MUST_CHECK int input_open(struct input *in, int fd, struct err *err);
/* Treats a newly opened input as text. Its encoding is that of its byte-order mark, or else
 * `encoding`, or UTF-8 if that is NULL. */
MUST_CHECK int input_decode(struct input *in, const char *encoding, struct err *err);
/* Reads a whole file as input_decode does, and fails with the first line that is not valid text. */
MUST_CHECK int input_check_text(int fd, const char *encoding, struct err *err);
/* Drops the consumed bytes and reads more. Fails if the rest exceeds INPUT_ROW_BYTES_MAX. */
MUST_CHECK int input_fill(struct input *in, struct err *err);
/* Writes a template for mkstemp in the directory for temporary files. */
void input_name_spool(char *path, size_t size);
/* Copies the remaining content to a new file, which is named after the mkstemp template `path`. */
MUST_CHECK int input_spool(struct input *in, char *path, int *fd, struct err *err);
void input_close(struct input *in);

#endif
