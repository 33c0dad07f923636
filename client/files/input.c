/* input.c: decompresses with zlib and libarchive, and converts text with ICU. */
#include "client/files/input.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unicode/ucnv.h>
#include <unistd.h>
#include <zlib.h>

#include "base/mem.h"
#include "base/utf8.h"

enum { BLOCK_BYTES = 256 << 10 };

/* zlib verifies the checksum of a gzip file, and passes other files through. */
static la_ssize_t read_block(struct archive *archive, void *context, const void **data)
{
    struct input *in = context;
    int code, len = gzread(in->gzip, in->block.data, BLOCK_BYTES);
    const char *message = gzerror(in->gzip, &code), *space = strchr(message, ' ');
    *data = in->block.data;
    if (code == Z_OK)
        return len;
    archive_set_error(archive, EIO, "%s", space ? space + 1 : message);
    return -1;
}

static int fail_to_read(struct input *in, struct err *err)
{
    const char *why = archive_error_string(in->archive);
    return err_set(err, ERR_IO_ERROR, "the file is damaged or unreadable: %s",
                   why ? why : "unexpected end of file");
}

static int next_member(struct input *in)
{
    struct archive_entry *entry;
    int status;
    while ((status = archive_read_next_header(in->archive, &entry)) == ARCHIVE_OK ||
           status == ARCHIVE_WARN) {
        const char *name = archive_entry_pathname(entry);
        if (archive_entry_filetype(entry) != AE_IFDIR && !(name && strstr(name, "__MACOSX/")))
            return ARCHIVE_OK;
    }
    return status;
}

int input_open(struct input *in, int fd, struct err *err)
{
    *in = (struct input){.fd = fd, .archive = archive_read_new()};
    if ((lseek(fd, 0, SEEK_SET) < 0 && errno != ESPIPE) || !in->archive)
        return err_set(err, ERR_IO_ERROR, "could not read the file: %s", strerror(errno));
    in->gzip = gzdopen(dup(fd), "rb");
    if (!in->gzip)
        return err_set(err, ERR_IO_ERROR, "could not read the file: %s", strerror(errno));
    buf_reserve(&in->block, BLOCK_BYTES);
    archive_read_support_filter_bzip2(in->archive);
    archive_read_support_filter_lz4(in->archive);
    archive_read_support_filter_xz(in->archive);
    archive_read_support_filter_zstd(in->archive);
    archive_read_support_format_zip_streamable(in->archive);
    archive_read_support_format_tar(in->archive);
    archive_read_support_format_empty(in->archive);
    archive_read_support_format_raw(in->archive);
    if (archive_read_open(in->archive, in, NULL, read_block, NULL) != ARCHIVE_OK)
        return fail_to_read(in, err);
    int status = next_member(in);
    in->is_empty = status == ARCHIVE_EOF && gzeof(in->gzip) && !archive_errno(in->archive);
    if (in->is_empty)
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT, "the file is empty");
    if (status != ARCHIVE_OK)
        return fail_to_read(in, err);
    if (!gzdirect(in->gzip))
        in->compression = "gzip";
    else if (archive_filter_count(in->archive) > 1)
        in->compression = archive_filter_name(in->archive, 0);
    else if (archive_format(in->archive) != ARCHIVE_FORMAT_RAW)
        in->compression = archive_format(in->archive) == ARCHIVE_FORMAT_ZIP ? "zip" : "tar";
    return input_fill(in, err);
}

/* Moves complete characters to the window. An invalid sequence becomes the byte 0xFF, so that its
 * row is rejected with a line number. */
static void convert(struct input *in)
{
    enum { CHARACTER_BYTES_MAX = 16 };
    const char *start = buf_text(&in->encoded), *at = start, *end = at + in->encoded.len;
    while (in->is_at_end || end - at > CHARACTER_BYTES_MAX) {
        UErrorCode status = U_ZERO_ERROR;
        UChar32 code = ucnv_getNextUChar(in->converter, &at, end, &status);
        char bytes[4] = "\xff";
        if (status == U_INDEX_OUTOFBOUNDS_ERROR)
            break;
        size_t len = U_SUCCESS(status) ? utf8_encode(code, bytes) : 1;
        buf_put(&in->window, bytes, len ? len : 1);
    }
    buf_consume(&in->encoded, at - start);
}

int input_fill(struct input *in, struct err *err)
{
    if (in->at)
        buf_consume(&in->window, in->at);
    in->at = 0;
    if (in->window.len >= INPUT_ROW_BYTES_MAX) {
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "a row is longer than the limit of 64 MB");
        return err_hint(err, "Look for a quotation mark that is not closed, or give --quote none.");
    }
    /* Doubling keeps the repeated scans of a long row linear in total. */
    size_t wanted = in->window.len > BLOCK_BYTES ? in->window.len : BLOCK_BYTES;
    if (wanted > INPUT_ROW_BYTES_MAX - in->window.len)
        wanted = INPUT_ROW_BYTES_MAX - in->window.len;
    struct buf *to = in->converter ? &in->encoded : &in->window;
    if (to->cap <= to->len + wanted) { /* buf_reserve could take twice the limit of a row. */
        to->cap = to->len + wanted + 1;
        to->data = mem_resize(to->data, to->cap);
    }
    while (wanted && !in->is_at_end) {
        la_ssize_t len = archive_read_data(in->archive, to->data + to->len, wanted);
        int status = len ? ARCHIVE_EOF : next_member(in);
        if (len < 0 || status < 0)
            return fail_to_read(in, err);
        if (status == ARCHIVE_OK) {
            err_set(err, ERR_FEATURE_NOT_SUPPORTED, "archives of several files are not supported");
            return err_hint(err,
                            "Unpack the archive and import its folder. A workbook must be an .xlsx "
                            "or .xls file that is neither compressed again nor read from a pipe.");
        }
        in->is_at_end = !len;
        to->len += len;
        wanted -= len;
    }
    if (in->converter)
        convert(in);
    buf_text(&in->window);
    return 0;
}

int input_decode(struct input *in, const char *encoding, struct err *err)
{
    UErrorCode status = U_ZERO_ERROR;
    const char *text = buf_text(&in->window);
    if (!encoding)
        encoding = ucnv_detectUnicodeSignature(text, in->window.len, NULL, &status);
    if (!encoding && in->window.len >= 4 && !text[0] != !text[1] && !text[2] != !text[3])
        encoding = text[0] ? "UTF-16LE" : "UTF-16BE";
    in->encoding = encoding ? encoding : "UTF-8";
    if (ucnv_compareNames(in->encoding, "UTF-8") != 0) {
        in->converter = ucnv_open(encoding, &status);
        if (!in->converter)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "the encoding \"%s\" is unknown",
                           in->encoding);
        ucnv_setToUCallBack(in->converter, UCNV_TO_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
        in->encoded = in->window;
        buf_init(&in->window);
        convert(in);
    }
    while (strncmp(buf_text(&in->window) + in->at, "\xef\xbb\xbf", 3) == 0)
        in->at += 3;
    return 0;
}

void input_name_spool(char *path, size_t size)
{
    const char *directory = getenv("TMPDIR");
    snprintf(path, size, "%s/cairn-import-XXXXXX", directory ? directory : "/tmp");
}

int input_spool(struct input *in, char *path, int *fd, struct err *err)
{
    int to = mkstemp(path), code = 0;
    while (!code && (in->at < in->window.len || !in->is_at_end)) {
        ssize_t len = to < 0 ? -1 : write(to, in->window.data + in->at, in->window.len - in->at);
        if (len < 0) {
            err_set(err, ERR_IO_ERROR, "could not write \"%s\": %s", path, strerror(errno));
            code = err_hint(err, "Set TMPDIR to a directory with room for the uncompressed file.");
        } else {
            in->at += len;
            code = input_fill(in, err);
        }
    }
    if (!code) {
        *fd = to;
    } else if (to >= 0) {
        close(to);
        unlink(path);
    }
    return code;
}

void input_close(struct input *in)
{
    archive_read_free(in->archive);
    gzclose(in->gzip);
    ucnv_close(in->converter);
    buf_done(&in->window);
    buf_done(&in->block);
    buf_done(&in->encoded);
    *in = (struct input){0};
}
