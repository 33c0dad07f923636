/* tamper.c: modifies the rows of a table file and recomputes the checksum, to simulate a memory
 * fault or a software bug.
 *
 *     tamper FILE OLD NEW     replaces a string with another of the same length
 *     tamper FILE COLUMN      removes a column from the rows, so that it reads as NULL
 *
 * It modifies only the file's first block, which must not be compressed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "storage/sst/sst_format.h"

enum { FILE_BYTES_MAX = 1 << 16 };

static bool replace_text(uint8_t *body, size_t len, const char *old, const char *new)
{
    uint8_t *at = memmem(body, len, old, strlen(old));
    if (!at || strlen(old) != strlen(new))
        return false;
    for (size_t i = 0; new[i]; i++)
        at[i] = (uint8_t)new[i];
    return true;
}

/* Hides a column by changing its id to id + 1, which the table does not have. Returns false if the
 * block lacks the column. */
static bool hide_column(uint8_t *body, uint32_t id)
{
    for (size_t c = 0; c < load_le16(body + 4); c++) {
        uint8_t *entry = body + SST_DATA_HEADER_BYTES + c * SST_DIR_BYTES;
        if (load_le32(entry) == id) {
            store_le32(entry, id + 1);
            return true;
        }
    }
    return false;
}

int main(int argc, char **argv)
{
    static uint8_t data[FILE_BYTES_MAX];
    struct sst_place place = {.offset = SST_HEADER_BYTES};
    FILE *file = argc == 3 || argc == 4 ? fopen(argv[1], "r+e") : NULL;
    if (!file)
        return 2;
    size_t size = fread(data, 1, sizeof data, file), len = 0;
    uint8_t *block = data + SST_HEADER_BYTES, *body = block + SST_BLOCK_HEADER_BYTES;
    const uint8_t *checked;
    bool ok =
        size > SST_HEADER_BYTES && sst_header_read(data, &place.uid, &place.generation) &&
        sst_block_check(block, size - SST_HEADER_BYTES, SST_BLOCK_DATA, &place, &checked, &len) &&
        !block[9] &&
        (argc == 4 ? replace_text(body, len, argv[2], argv[3])
                   : hide_column(body, (uint32_t)strtoul(argv[2], NULL, 10)));
    struct buf out = {0};
    size_t at = sst_block_begin(&out);
    buf_put(&out, body, len);
    sst_block_seal(&out, at, SST_BLOCK_DATA, &place);
    ok = ok && fseek(file, SST_HEADER_BYTES, SEEK_SET) == 0 &&
         fwrite(out.data, 1, out.len, file) == out.len;
    buf_done(&out);
    return fclose(file) == 0 && ok ? 0 : 1;
}
