/* workbook_compound.c: extracts the stream "Workbook" from a compound file, as in [MS-CFB].
 *
 * The file consists of sectors. An allocation table gives the successor of each sector. Streams
 * below 4,096 bytes use sectors of 64 bytes within the root's stream, which have their own table.
 */

#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "client/workbook/workbook_int.h"

/* The offsets of the fields in the header and in a directory entry. */
enum {
    HEADER_SHIFT = 30,
    HEADER_TABLE_COUNT = 44,
    HEADER_DIRECTORY = 48,
    HEADER_SMALL_TABLE = 60,
    HEADER_MORE_TABLES = 68,
    HEADER_TABLES = 76,
    HEADER_BYTES = 512
};
enum {
    ENTRY_LEFT = 68,
    ENTRY_RIGHT = 72,
    ENTRY_CHILD = 76,
    ENTRY_START = 116,
    ENTRY_SIZE = 120,
    ENTRY_BYTES = 128
};
enum { SMALL_SECTOR_BYTES = 64, SMALL_STREAM_BYTES = 4096 };

struct volume {
    struct buf data, table;
    size_t start, sector_bytes;
};

/* Returns false if the sector does not exist, or if `out` has grown as only a cycle can make it. */
static bool put_sector(const struct volume *v, uint64_t sector, struct buf *out)
{
    uint64_t at = v->start + sector * v->sector_bytes;
    if (at >= v->data.len || out->len > v->data.len)
        return false;
    buf_put(out, v->data.data + at,
            v->data.len - at < v->sector_bytes ? v->data.len - at : v->sector_bytes);
    return true;
}

static bool put_chain(const struct volume *v, const uint8_t *link, struct buf *out)
{
    for (size_t sector; (sector = load_le32(link)) <= INT32_MAX; link = v->table.data + 4 * sector)
        if (sector >= v->table.len / 4 || !put_sector(v, sector, out))
            return false;
    return true;
}

static bool read_table(struct volume *v)
{
    const uint8_t *header = v->data.data;
    size_t at = HEADER_TABLES, end = HEADER_BYTES, link = HEADER_MORE_TABLES;
    v->start = v->sector_bytes = load_le16(header + HEADER_SHIFT) == 12 ? 4096 : 512;
    for (uint32_t left = load_le32(header + HEADER_TABLE_COUNT); left; left--, at += 4) {
        if (at == end) {
            at = v->start + load_le32(header + link) * v->sector_bytes;
            link = end = at + v->sector_bytes - 4;
            if (link + 4 > v->data.len)
                return false;
        }
        if (!put_sector(v, load_le32(header + at), &v->table))
            return false;
    }
    return true;
}

/* Searches only the root's children, because an embedded object can be another workbook. */
static const uint8_t *find_workbook(const struct buf *directory)
{
    size_t entry_count = directory->len / ENTRY_BYTES, end = 0;
    uint32_t *queue = mem_zalloc(2 * entry_count + 1, sizeof *queue);
    const uint8_t *found = NULL;
    queue[end++] = load_le32(directory->data + ENTRY_CHILD);
    for (size_t at = 0; !found && at < end && end < 2 * entry_count; at++) {
        size_t index = queue[at];
        char name[sizeof "workbook"];
        if (index >= entry_count)
            continue;
        const uint8_t *entry = directory->data + index * ENTRY_BYTES;
        for (size_t i = 0; i < sizeof name; i++)
            name[i] = entry[2 * i];
        if (strncasecmp(name, "workbook", sizeof name) == 0)
            found = entry;
        queue[end++] = load_le32(entry + ENTRY_LEFT);
        queue[end++] = load_le32(entry + ENTRY_RIGHT);
    }
    free(queue);
    return found;
}

static int extract(struct volume *file, struct buf *directory, struct buf *out, struct err *err)
{
    struct volume small = {.sector_bytes = SMALL_SECTOR_BYTES};
    if (!read_table(file) || !put_chain(file, file->data.data + HEADER_DIRECTORY, directory) ||
        directory->len < ENTRY_BYTES)
        return workbook_fail("its directory", err);
    const uint8_t *entry = find_workbook(directory);
    if (!entry) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "encrypted workbooks, those of Excel 95 and other Office files are not supported");
        return err_hint(err, "Save the workbook as .xlsx without a password.");
    }
    size_t size = load_le32(entry + ENTRY_SIZE);
    bool is_small = size < SMALL_STREAM_BYTES;
    bool is_valid =
        (!is_small || (put_chain(file, directory->data + ENTRY_START, &small.data) &&
                       put_chain(file, file->data.data + HEADER_SMALL_TABLE, &small.table))) &&
        put_chain(is_small ? &small : file, entry + ENTRY_START, out) && out->len >= size;
    buf_done(&small.data);
    buf_done(&small.table);
    return is_valid ? 0 : workbook_fail("a chain of sectors", err);
}

int workbook_compound_read(struct workbook *w, struct err *err)
{
    struct volume file = {0};
    struct buf directory = {0};
    off_t size = lseek(w->fd, 0, SEEK_END);
    if (size < HEADER_BYTES || size > WORKBOOK_BYTES_MAX)
        return workbook_fail("its size", err);
    file.data = (struct buf){.data = mem_alloc(size), .len = size, .cap = size};
    bool is_read = pread(w->fd, file.data.data, size, 0) == size;
    int code =
        is_read ? extract(&file, &directory, &w->stream, err) : workbook_fail("its size", err);
    buf_done(&file.data);
    buf_done(&file.table);
    buf_done(&directory);
    return code;
}
