/* copy_reader.h: the client's COPY data as lines of UTF-8, or as the bytes of the binary format.
 *
 *     client_ops.copy_in --bytes--> charset_decode --text--> copy_find_line --> a line at a time
 *
 * Invariants
 * 1. What was given out stays in place until copy_reader_forget; `data` may move when more is read,
 *    so keep offsets, not pointers, for longer than a call.
 * 2. A fault in the encoding is told when the line it is in is asked for, not before. */
#ifndef CAIRN_SERVER_COMMAND_COPY_COPY_READER_H
#define CAIRN_SERVER_COMMAND_COPY_COPY_READER_H

#include "server/command/copy/copy_format.h"

struct copy_reader {
    struct task *task;
    struct session_client *client;
    const struct copy_options *o;
    struct buf raw;  /* as it came, where it is not converted yet */
    struct buf data; /* text, or the binary format's bytes */
    size_t at;       /* first byte of data not given out */
    bool at_end;     /* the client has sent all */
    bool ended;      /* nothing more is given out */
    bool looks_utf16;
    uint64_t bytes; /* that came */
    uint64_t line;  /* being read, from 1; of the binary format: the row */
    enum copy_eol eol;
    struct err fault; /* behind data */
};

void copy_reader_done(struct copy_reader *r);
/* The next line, borrowed until the next call; *line NULL at the end. 22P04, 22021, 22P05. */
int copy_reader_line(struct copy_reader *r, const char **line, size_t *len,
                     struct err *err) MUST_CHECK;
/* The next n bytes, borrowed alike; *bytes NULL: the data ended before. */
int copy_reader_bytes(struct copy_reader *r, size_t n, const uint8_t **bytes,
                      struct err *err) MUST_CHECK;
/* Lets go of what was given out. */
void copy_reader_forget(struct copy_reader *r);
/* Where it stands, to return to until then: what was given out since comes again. */
struct copy_reader_place {
    size_t at;
    uint64_t line;
    bool ended;
};
struct copy_reader_place copy_reader_place(const struct copy_reader *r);
void copy_reader_return(struct copy_reader *r, const struct copy_reader_place *place);
/* Reads away what still comes, as PostgreSQL does after \. */
int copy_reader_drain(struct copy_reader *r, struct err *err) MUST_CHECK;

#endif
