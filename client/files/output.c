/* output.c: writes through libarchive to a temporary name. */
#include "client/files/output.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/files/unfinished.h"

static int filter_of(const char *path)
{
    static const char *const extensions[] = {[ARCHIVE_FILTER_GZIP] = ".gz",
                                             [ARCHIVE_FILTER_BZIP2] = ".bz2",
                                             [ARCHIVE_FILTER_XZ] = ".xz",
                                             [ARCHIVE_FILTER_LZ4] = ".lz4",
                                             [ARCHIVE_FILTER_ZSTD] = ".zst"};
    const char *dot = strrchr(path, '.');
    for (int i = 0; dot && i < sizeof extensions / sizeof *extensions; i++)
        if (extensions[i] && strcasecmp(dot, extensions[i]) == 0)
            return i;
    return ARCHIVE_FILTER_NONE;
}

size_t output_uncompressed_length(const char *path)
{
    return filter_of(path) ? (size_t)(strrchr(path, '.') - path) : strlen(path);
}

static int fail(const struct output *o, struct err *err)
{
    return err_set(err, ERR_IO_ERROR, "could not write \"%s\": %s", o->path, strerror(errno));
}

int output_open(struct output *o, const char *path, bool may_replace, struct err *err)
{
    struct stat old = {.st_mode = 0666};
    *o = (struct output){.path = path, .may_replace = may_replace, .fd = STDOUT_FILENO};
    if (strcmp(path, "-") != 0) {
        if (lstat(path, &old) == 0 && !(may_replace && S_ISREG(old.st_mode))) {
            err_set(err, ERR_IO_ERROR, "\"%s\" already exists", path);
            return err_hint(err,
                            "--overwrite replaces a regular file. The name - is standard output.");
        }
        buf_printf(&o->partial_path, "%s.%d.partial", path, (int)getpid());
        o->fd = open(buf_text(&o->partial_path), O_WRONLY | O_CREAT | O_EXCL, old.st_mode & 0666);
        if (o->fd < 0)
            return fail(o, err);
        unfinished_set(UNFINISHED_EXPORT, buf_text(&o->partial_path));
    }
    o->is_terminal = isatty(o->fd);
    return 0;
}

static int open_archive(struct output *o, struct err *err)
{
    struct archive_entry *entry = archive_entry_new();
    o->archive = archive_write_new();
    archive_entry_set_filetype(entry, AE_IFREG);
    bool has_failed = archive_write_set_format_raw(o->archive) ||
                      archive_write_add_filter(o->archive, filter_of(o->path)) ||
                      archive_write_set_bytes_per_block(o->archive, 0) ||
                      archive_write_open_fd(o->archive, o->fd) ||
                      archive_write_header(o->archive, entry);
    archive_entry_free(entry);
    return has_failed ? fail(o, err) : 0;
}

int output_flush(struct output *o, struct err *err)
{
    size_t len = o->pending.len;
    buf_reset(&o->pending);
    if (len && !o->archive && !o->is_terminal && open_archive(o, err))
        return err->code;
    /* A terminal gets the data through stdout, which escapes control characters. */
    if (len && len != (o->archive ? archive_write_data(o->archive, o->pending.data, len)
                                  : fwrite(o->pending.data, 1, len, stdout)))
        return fail(o, err);
    return 0;
}

/* libarchive 3.6 crashes when it closes an LZ4 stream without data, so this writes that frame. */
static int write_empty(struct output *o, struct err *err)
{
    static const uint8_t frame[] = {4, 0x22, 0x4d, 0x18, 0x64, 0x40, 0xa7, 0,
                                    0, 0,    0,    5,    0x5d, 0xcc, 2};
    if (filter_of(o->path) != ARCHIVE_FILTER_LZ4)
        return open_archive(o, err);
    return write(o->fd, frame, sizeof frame) == sizeof frame ? 0 : fail(o, err);
}

int output_finish(struct output *o, struct err *err)
{
    if (output_flush(o, err) || (!o->archive && !o->is_terminal && write_empty(o, err)))
        return err->code;
    if (o->archive && archive_write_close(o->archive))
        return fail(o, err);
    if (!o->partial_path.len)
        return 0;
    if (!o->may_replace && access(o->path, F_OK) == 0)
        return err_set(err, ERR_IO_ERROR, "\"%s\" was created during the export", o->path);
    return fsync(o->fd) || rename(buf_text(&o->partial_path), o->path) ? fail(o, err) : 0;
}

void output_close(struct output *o)
{
    archive_write_free(o->archive);
    if (o->partial_path.len && o->fd >= 0) {
        close(o->fd);
        unlink(buf_text(&o->partial_path));
    }
    unfinished_set(UNFINISHED_EXPORT, NULL);
    buf_done(&o->partial_path);
    buf_done(&o->pending);
}
