/* input.c: decompresses with zlib and libarchive, and converts text with ICU. */
#include "client/files/input.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unicode/ucnv.h>
#include <unistd.h>
#include <zlib.h>

#include "base/mem.h"
#include "base/utf8.h"

enum { BLOCK_BYTES = 256 << 10, PIVOT_UNITS = 1024 };

/* The state of ucnv_convertEx between two blocks. */
struct conversion {
    UConverter *from, *to;
    UChar pivot[PIVOT_UNITS], *pivot_at, *pivot_end;
};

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

/* Converts the bytes from *at to `end` into the window, and returns false at an invalid one. */
static bool convert_bytes(struct input *in, const char **at, const char *end, bool is_last)
{
    struct conversion *c = in->conversion;
    UErrorCode status;
    do {
        buf_reserve(&in->window, BLOCK_BYTES);
        char *start = (char *)in->window.data + in->window.len, *to = start;
        status = U_ZERO_ERROR;
        ucnv_convertEx(c->to, c->from, &to, start + BLOCK_BYTES, at, end, c->pivot, &c->pivot_at,
                       &c->pivot_end, c->pivot + PIVOT_UNITS, false, is_last, &status);
        in->window.len += to - start;
    } while (status == U_BUFFER_OVERFLOW_ERROR);
    return U_SUCCESS(status);
}

/* Moves the encoded text to the window, up to its first invalid byte. */
static void convert(struct input *in)
{
    const char *at = buf_text(&in->encoded);
    in->is_invalid = !convert_bytes(in, &at, at + in->encoded.len, in->is_at_end);
    if (in->is_invalid) {
        (void)convert_bytes(in, &at, at, false); /* The pivot still has the text before the byte. */
        in->is_at_end = false;
    }
    buf_reset(&in->encoded);
    buf_text(&in->window);
}

int input_fill(struct input *in, struct err *err)
{
    if (in->is_invalid)
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT, "the text is not valid %s", in->encoding);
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
    struct buf *to = in->conversion ? &in->encoded : &in->window;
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
    if (in->conversion)
        convert(in);
    buf_text(&in->window);
    return 0;
}

static int start_conversion(struct input *in, struct err *err)
{
    UErrorCode status = U_ZERO_ERROR;
    struct conversion *c = in->conversion = mem_zalloc(1, sizeof *c);
    c->pivot_at = c->pivot_end = c->pivot;
    c->from = ucnv_open(in->encoding, &status);
    c->to = ucnv_open("UTF-8", &status);
    ucnv_setToUCallBack(c->from, UCNV_TO_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
    ucnv_setFromUCallBack(c->to, UCNV_FROM_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
    if (U_FAILURE(status)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "the encoding \"%s\" is unknown", in->encoding);
        return err_hint(err, "Give --encoding with an IANA name, such as windows-1252.");
    }

    /* ICU would assume a byte order. */
    UConverterType type = ucnv_getType(c->from);
    if (type == UCNV_UTF16 || type == UCNV_UTF32) {
        const char *name = type == UCNV_UTF16 ? "UTF-16" : "UTF-32";
        err_set(err, ERR_BAD_COPY_FILE_FORMAT, "line 1: the text has no byte-order mark");
        return err_hint(err, "Give --encoding %sLE or --encoding %sBE.", name, name);
    }

    in->encoded = in->window;
    buf_init(&in->window);
    convert(in);
    return 0;
}

int input_decode(struct input *in, const char *encoding, struct err *err)
{
    UErrorCode status = U_ZERO_ERROR;
    const char *marked =
        ucnv_detectUnicodeSignature(buf_text(&in->window), (int32_t)in->window.len, NULL, &status);
    /* The signature of UTF-7 is ordinary text. */
    in->has_mark = marked && strcmp(marked, "UTF-7") != 0;
    in->encoding = in->has_mark ? marked : encoding ? encoding : "UTF-8";
    if (ucnv_compareNames(in->encoding, "UTF-8") != 0 && start_conversion(in, err))
        return err->code;

    while (strncmp(buf_text(&in->window) + in->at, "\xef\xbb\xbf", 3) == 0)
        in->at += 3;
    return 0;
}

/* Returns the length of the valid UTF-8 at the start of a text. Unlike in SQL, NUL is valid. */
static size_t measure_valid(const char *text, size_t len)
{
    size_t valid = utf8_valid_prefix(text, len);
    while (valid < len && !text[valid])
        valid += 1 + utf8_valid_prefix(text + valid + 1, len - valid - 1);
    return valid;
}

/* Counts the line ends in a text that is followed by at least one more byte. */
static uint64_t count_lines(const char *text, size_t len)
{
    uint64_t count = 0;
    for (size_t i = 0; i < len; i++)
        count += (text[i] == '\n') + ((text[i] == '\r') & (text[i + 1] != '\n'));
    return count;
}

static int refuse_text(const struct input *in, uint64_t line, struct err *err)
{
    err_set(err, ERR_BAD_COPY_FILE_FORMAT, "line %" PRIu64 ": the text is not valid %s", line,
            in->encoding);
    if (in->has_mark)
        return err_hint(err, "The file's byte-order mark names this encoding. Correct the line, or "
                             "remove the mark and give --encoding.");
    return err_hint(err, "Give the file's encoding with --encoding, such as windows-1252, "
                         "windows-1251 or shift_jis.");
}

static int check_lines(struct input *in, struct err *err)
{
    enum { CHARACTER_BYTES_MAX = 4 };

    /* UTF-16 and UTF-32 can be valid UTF-8, but have a NUL byte beside each line end. */
    const char *first = buf_text(&in->window) + in->at;
    size_t first_len = strcspn(first, "\r\n"), left = in->window.len - in->at;
    if (!in->has_mark && memchr(first, 0, first_len + 2 < left ? first_len + 2 : left)) {
        err_set(err, ERR_BAD_COPY_FILE_FORMAT, "line 1: the text has a NUL character");
        return err_hint(err, "Give the file's encoding with --encoding, such as UTF-16LE.");
    }

    for (uint64_t line = 1;;) {
        const char *text = buf_text(&in->window) + in->at;
        size_t len = in->window.len - in->at, valid = measure_valid(text, len);
        bool has_more = !in->is_at_end && !in->is_invalid;
        if (!has_more && valid == len && !in->is_invalid)
            return 0;
        if (!has_more || len - valid >= CHARACTER_BYTES_MAX)
            return refuse_text(in, line + count_lines(text, valid), err);

        /* The next block may complete the last character or the last line end. */
        valid -= valid && text[valid - 1] == '\r';
        line += count_lines(text, valid);
        in->at += valid;
        if (input_fill(in, err))
            return err->code;
    }
}

int input_check_text(int fd, const char *encoding, struct err *err)
{
    struct input in;
    bool has_failed =
        input_open(&in, fd, err) || input_decode(&in, encoding, err) || check_lines(&in, err);
    input_close(&in);
    return has_failed ? (int)err->code : 0;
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
    if (in->conversion) {
        ucnv_close(in->conversion->from);
        ucnv_close(in->conversion->to);
        free(in->conversion);
    }
    buf_done(&in->window);
    buf_done(&in->block);
    buf_done(&in->encoded);
    *in = (struct input){0};
}
