/* static_file.c: serves the embedded files, which are the web console and the OpenAPI document. */
#define ZLIB_CONST
#include <inttypes.h>
#include <stdio.h>
#include <zlib.h>

#include "base/hash.h"
#include "server/http/console_files.h"
#include "server/http/http_int.h"

static const unsigned char openapi_document[] = {
#embed "openapi.json"
};

/* Returns an entry whose path is NULL if there is no such file. */
static struct console_file find_file(const char *path)
{
    if (strcmp(path, "/api/v1/openapi.json") == 0)
        return (struct console_file){.path = path,
                                     .type = "application/json",
                                     .data = openapi_document,
                                     .size = sizeof openapi_document};
    const struct console_file *file = console_files;
    while (file->path && strcmp(file->path, path) != 0)
        file++;
    return *file;
}

bool static_file_exists(const char *path)
{
    return find_file(path).path != NULL;
}

static bool decompress(struct task *task, const struct console_file *file, struct buf *out)
{
    enum { STEP_BYTES = 32 * 1024, GZIP_WINDOW_BITS = 16 + MAX_WBITS };
    z_stream stream = {.next_in = file->data, .avail_in = (uInt)file->size};
    int result = inflateInit2(&stream, GZIP_WINDOW_BITS);
    while (result == Z_OK) {
        stream.next_out = buf_extend(out, STEP_BYTES);
        stream.avail_out = STEP_BYTES;
        result = inflate(&stream, Z_NO_FLUSH);
        out->len -= stream.avail_out;
        task_tick(task, STEP_BYTES / 16);
    }
    inflateEnd(&stream);
    return result == Z_STREAM_END;
}

void static_file_serve(struct task *task, const struct http_request *r, struct http_answer *a)
{
    struct console_file file = find_file(r->head.path);
    bool sends_gzip = file.is_gzipped && http_list_has(r->head.accept_encoding, "gzip");
    char tag[24];
    snprintf(tag, sizeof tag, "\"%016" PRIx64 "\"", hash_bytes(file.data, file.size, sends_gzip));
    if (strstr(r->head.if_none_match, tag) || strcmp(r->head.if_none_match, "*") == 0) {
        a->status = 304;
    } else if (sends_gzip || !file.is_gzipped) {
        buf_put(&a->body, file.data, file.size);
    } else if (!decompress(task, &file, &a->body)) {
        http_refuse(a, 500, "could not decompress the file");
        return;
    }
    a->type = file.type;
    a->may_cache = true;
    buf_printf(&a->headers, "ETag: %s\r\nVary: Accept-Encoding\r\n%s", tag,
               sends_gzip ? "Content-Encoding: gzip\r\n" : "");
}
