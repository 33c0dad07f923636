/* parquet_writer.c: writes row groups with one page for each column, and then the footer. */
#include "client/parquet/parquet_writer.h"

#include <assert.h>
#include <stdlib.h>
#include <zlib.h>
#include <zstd.h>

#include "base/mem.h"
#include "base/version.h"
#include "client/parquet/parquet_schema.h"
#include "client/parquet/parquet_value.h"

enum { GROUP_ROWS_MAX = 1 << 17, GROUP_BYTES_MAX = 32 << 20 };

struct pending_column {
    struct parquet_column column;
    struct buf levels, values;
};

struct parquet_writer {
    struct buf *out;
    struct buf groups, page, stored, types;
    uint64_t offset, row_count, group_count, pending_rows;
    int column_count;
    struct pending_column columns[PARQUET_COLUMNS_MAX];
};

struct parquet_writer *parquet_writer_create(struct buf *out)
{
    struct parquet_writer *w = mem_zalloc(1, sizeof *w);
    w->out = out;
    w->offset = 4;
    buf_put_text(out, "PAR1");
    return w;
}

void parquet_writer_add_column(struct parquet_writer *w, struct parquet_column column,
                               const char *sql_type)
{
    assert(w->column_count < PARQUET_COLUMNS_MAX);
    w->columns[w->column_count++].column = column;
    buf_printf(&w->types, "%s\n", strchr(sql_type, '\n') ? "" : sql_type);
}

static void put_bits(struct buf *out, const struct buf *flags)
{
    for (size_t i = 0; i < flags->len; i++) {
        if (i % 8 == 0)
            buf_put_u8(out, 0);
        out->data[out->len - 1] |= flags->data[i] << i % 8;
    }
}

static void put_page(struct parquet_writer *w, struct pending_column *c)
{
    struct buf *page = &w->page, *out = w->out;
    page->len = w->stored.len = 0;
    buf_put_le32(page, 0);
    buf_put_varint(page, (w->pending_rows + 7) / 8 << 1 | 1);
    put_bits(page, &c->levels);
    store_le32(page->data, page->len - 4);
    if (c->column.physical == PHYSICAL_BOOLEAN)
        put_bits(page, &c->values);
    else
        buf_put(page, c->values.data, c->values.len);
    c->levels.len = c->values.len = 0;
    buf_reserve(&w->stored, ZSTD_compressBound(page->len));
    w->stored.len = ZSTD_compress(w->stored.data, w->stored.cap, page->data, page->len, 1);
    assert(!ZSTD_isError(w->stored.len));
    thrift_put_i32(out, HEADER_TYPE, PAGE_DATA);
    thrift_put_i32(out, HEADER_BYTES, page->len);
    thrift_put_i32(out, HEADER_STORED_BYTES, w->stored.len);
    thrift_put_i32(out, HEADER_CRC, crc32(0, w->stored.data, w->stored.len));
    thrift_put_field(out, HEADER_DATA, THRIFT_STRUCT);
    thrift_put_i32(out, DATA_VALUES, w->pending_rows);
    thrift_put_i32(out, DATA_ENCODING, ENCODING_PLAIN);
    thrift_put_i32(out, DATA_DEFINITION_ENCODING, ENCODING_RLE);
    thrift_put_i32(out, DATA_REPETITION_ENCODING, ENCODING_RLE);
    thrift_put_end(out);
    thrift_put_end(out);
    buf_put(out, w->stored.data, w->stored.len);
}

static void put_group(struct parquet_writer *w)
{
    struct buf *meta = &w->groups;
    uint64_t total = 0;
    thrift_put_list(meta, GROUP_CHUNKS, THRIFT_STRUCT, w->column_count);
    for (struct pending_column *c = w->columns; c < w->columns + w->column_count; c++) {
        size_t start = w->out->len;
        put_page(w, c);
        size_t stored = w->out->len - start, size = stored - w->stored.len + w->page.len;
        thrift_put_i64(meta, CHUNK_OFFSET, 0);
        thrift_put_field(meta, CHUNK_META, THRIFT_STRUCT);
        thrift_put_i32(meta, META_TYPE, c->column.physical);
        thrift_put_list(meta, META_ENCODINGS, THRIFT_I32, 2);
        buf_put_svarint(meta, ENCODING_PLAIN);
        buf_put_svarint(meta, ENCODING_RLE);
        thrift_put_list(meta, META_PATH, THRIFT_BINARY, 1);
        buf_put_sized(meta, c->column.name, strlen(c->column.name));
        thrift_put_i32(meta, META_CODEC, CODEC_ZSTD);
        thrift_put_i64(meta, META_VALUES, w->pending_rows);
        thrift_put_i64(meta, META_BYTES, size);
        thrift_put_i64(meta, META_STORED_BYTES, stored);
        thrift_put_i64(meta, META_DATA_OFFSET, w->offset);
        thrift_put_end(meta);
        thrift_put_end(meta);
        w->offset += stored;
        total += size;
    }
    thrift_put_i64(meta, GROUP_BYTES, total);
    thrift_put_i64(meta, GROUP_ROWS, w->pending_rows);
    thrift_put_end(meta);
    w->group_count++;
    w->pending_rows = 0;
}

int parquet_writer_add_row(struct parquet_writer *w, const char *const *values, struct err *err)
{
    size_t bytes = 0;
    for (int i = 0; i < w->column_count; i++) {
        struct pending_column *c = &w->columns[i];
        buf_put_u8(&c->levels, values[i] != NULL);
        if (values[i] && !parquet_value_parse(&c->column, values[i], &c->values)) {
            err_set(err, ERR_FEATURE_NOT_SUPPORTED, "Parquet cannot store \"%s\" in column \"%s\"",
                    values[i], c->column.name);
            return err_hint(err, "Cast the column to text with --query.");
        }
        bytes += c->levels.len + c->values.len;
    }
    w->row_count++;
    if (++w->pending_rows == GROUP_ROWS_MAX || bytes >= GROUP_BYTES_MAX)
        put_group(w);
    return 0;
}

void parquet_writer_finish(struct parquet_writer *w)
{
    struct buf *out = w->out;
    if (w->pending_rows)
        put_group(w);
    size_t start = out->len;
    thrift_put_i32(out, FILE_VERSION, 1);
    thrift_put_list(out, FILE_SCHEMA, THRIFT_STRUCT, w->column_count + 1);
    thrift_put_text(out, SCHEMA_NAME, "schema");
    thrift_put_i32(out, SCHEMA_CHILDREN, w->column_count);
    thrift_put_end(out);
    for (int i = 0; i < w->column_count; i++)
        parquet_schema_put(out, &w->columns[i].column);
    thrift_put_i64(out, FILE_ROWS, w->row_count);
    thrift_put_list(out, FILE_GROUPS, THRIFT_STRUCT, w->group_count);
    buf_put(out, w->groups.data, w->groups.len);
    thrift_put_list(out, FILE_PROPERTIES, THRIFT_STRUCT, 1);
    thrift_put_text(out, PROPERTY_KEY, PARQUET_TYPES_KEY);
    thrift_put_text(out, PROPERTY_VALUE, buf_text(&w->types));
    thrift_put_end(out);
    thrift_put_text(out, FILE_CREATOR, "cairn version " CAIRN_VERSION);
    thrift_put_end(out);
    buf_put_le32(out, out->len - start);
    buf_put_text(out, "PAR1");
}

void parquet_writer_destroy(struct parquet_writer *w)
{
    for (int i = 0; i < w->column_count; i++) {
        buf_done(&w->columns[i].levels);
        buf_done(&w->columns[i].values);
    }
    buf_done(&w->groups);
    buf_done(&w->page);
    buf_done(&w->stored);
    buf_done(&w->types);
    free(w);
}
