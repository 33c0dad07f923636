/* console_files.h: the files of the web console, which the build embeds in the server. */
#ifndef CAIRN_SERVER_HTTP_CONSOLE_FILES_H
#define CAIRN_SERVER_HTTP_CONSOLE_FILES_H

#include <stddef.h>

struct console_file {
    const char *path; /* The path of its URL. */
    const char *type; /* The value of its Content-Type header. */
    const unsigned char *data;
    size_t size;
    bool is_gzipped;
};

/* The table ends with an entry whose path is NULL. */
extern const struct console_file console_files[];

#endif
