/* fuzz_workbook.c: reads arbitrary bytes as a workbook. Its inputs derive from an .xls file. */

#include <assert.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/workbook/workbook.h"
#include "tests/fuzz/fuzz_main.h"

enum { SECTOR_BYTES = 512 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct workbook *w;
    struct workbook_sheet *sheet;
    struct err err;
    int fd = memfd_create("fuzz", 0);
    FILE *out = fdopen(memfd_create("sheet", 0), "w");
    ssize_t written = write(fd, data, size);
    assert(out && written == size);
    if (!workbook_open(fd, &w, &err)) {
        for (int i = 0; (sheet = workbook_sheet(w, i)); i++) {
            long start = ftell(out);
            if (!workbook_write_sheet(w, sheet, out, &err))
                assert(ftell(out) - start >= sheet->width);
        }
        workbook_close(w);
    }
    fclose(out);
    close(fd);
    return 0;
}

/* The header is followed by the table, the directory, the small table and the root's stream. */
static void put_container(uint8_t *file)
{
    uint8_t *table = file + SECTOR_BYTES, *root = table + SECTOR_BYTES, *entry = root + 128;
    store_be32(file, 0xd0cf11e0);
    file[44] = file[48] = 1;
    file[60] = 2;
    memset(table, 0xff, SECTOR_BYTES);
    root[76] = 1;
    root[116] = 3;
    for (size_t i = 0; i < strlen("Workbook"); i++)
        entry[2 * i] = "Workbook"[i];
    store_le32(entry + 120, SECTOR_BYTES);
    for (size_t i = 0; i < 8; i++)
        store_le32(root + SECTOR_BYTES + 4 * i, i < 7 ? i + 1 : UINT32_MAX);
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char start[] = "\x85\0\x09\0\x2a\0\0\0\0\0\1\0s"      /* A sheet at offset 42. */
                                "\xe0\0\4\0\0\0\x16\0"                 /* A style for dates. */
                                "\xfc\0\x0d\0\1\0\0\0\1\0\0\0\2\0\0hi" /* A shared string. */
                                "\x0a\0\0\0\x09\x08\0\0";
    static const uint16_t cell_types[] = {0x06, 0xbd, 0xfd, 0x203, 0x204, 0x205, 0x27e};
    uint8_t file[5][SECTOR_BYTES] = {0}, *at = file[4] + sizeof start - 1;
    put_container((uint8_t *)file);
    memcpy(file[4], start, sizeof start);
    for (int row = 0; row < 24; row++, at += 18) {
        uint16_t type = cell_types[prng_below(prng, sizeof cell_types / sizeof *cell_types)];
        store_le32(at, 14 << 16 | type);
        store_le16(at + 4, row);
        store_le64(at + 10, type == 0xfd ? 0 : type == 0x204 ? 3 : prng_next(prng));
    }
    *at = 0x0a;
    buf_put(out, file, sizeof file);
}
