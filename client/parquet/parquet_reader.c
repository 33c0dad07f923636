/* parquet_reader.c: walks the footer, the row groups and the pages of a file. */
#include "client/parquet/parquet_reader.h"

#include <brotli/decode.h>
#include <lz4.h>
#include <snappy-c.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#include "base/mem.h"
#include "client/parquet/parquet_encoding.h"
#include "client/parquet/parquet_reader_int.h"
#include "client/parquet/parquet_value.h"

static const uint64_t held_bytes_max = 2ULL << 30;
/* A larger buffer is freed after its use, and not kept for the next page. */
enum { KEPT_BYTES_MAX = 16 << 20 };

int parquet_reader_fail(const char *part, struct err *err)
{
    return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                   "the Parquet file is damaged or incomplete: %s is invalid", part);
}

static int too_large(const char *limit, struct err *err)
{
    err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the Parquet file exceeds the limit of %s", limit);
    return err->code;
}

static bool read_at(const struct parquet_reader *r, uint64_t offset, uint64_t len, struct buf *out)
{
    if (offset > r->size_bytes || len > r->size_bytes - offset || len > PARQUET_PAGE_BYTES_MAX)
        return false;
    buf_reset(out);
    buf_reserve(out, len + 1);
    return pread(r->fd, buf_extend(out, len), len, offset) == len;
}

static struct buf_reader reader_of(struct buf *b)
{
    return buf_reader_of(buf_text(b), b->len);
}

static void create_fields(struct parquet_reader *r)
{
    const struct parquet_node *root = r->nodes, *n;
    r->chunk_count = root->leaf_count;
    r->chunks = mem_zalloc(r->chunk_count, sizeof *r->chunks);
    r->fields = mem_zalloc(root->child_count, sizeof *r->fields);
    for (n = root + 1; n < root + root->node_count; n++)
        if (n->kind == PARQUET_LEAF)
            r->chunks[n->first_leaf] =
                (struct parquet_chunk){n->column, n->definition, n->repetition};
    for (n = root + 1; n < root + root->node_count; n += n->node_count) {
        const struct parquet_node *inner = n;
        while (inner->kind == PARQUET_WRAPPER)
            inner++;
        bool is_json = inner->kind != PARQUET_LEAF || inner->repetition > 1;
        r->fields[r->column_count++] =
            (struct parquet_field){n, .is_list = !is_json && inner->repetition, .is_json = is_json};
    }
}

const char *parquet_reader_property(struct parquet_reader *r, const char *key, int *len)
{
    struct thrift file = {THRIFT_STRUCT, reader_of(&r->footer)};
    struct buf_reader items;
    bool is_own = strncmp(thrift_text(file, FILE_CREATOR, len), "cairn ", strlen("cairn ")) == 0;
    for (uint64_t left = thrift_list(file, FILE_PROPERTIES, &items); is_own && left && !items.bad;
         left--) {
        struct thrift item = thrift_take_struct(&items);
        const char *name = thrift_text(item, PROPERTY_KEY, len);
        if (*len == strlen(key) && memcmp(name, key, *len) == 0)
            return thrift_text(item, PROPERTY_VALUE, len);
    }
    *len = 0;
    return "";
}

int parquet_reader_open(struct parquet_reader *r, int fd, struct err *err)
{
    r->fd = fd;
    r->size_bytes = lseek(fd, 0, SEEK_END);
    if (!read_at(r, r->size_bytes - 8, 8, &r->header))
        return parquet_reader_fail("its end", err);
    if (memcmp(r->header.data + 4, "PARE", 4) == 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "encrypted Parquet files are not supported");
    uint32_t len = load_le32(r->header.data);
    if (memcmp(r->header.data + 4, "PAR1", 4) != 0 ||
        !read_at(r, r->size_bytes - 8 - len, len, &r->footer))
        return parquet_reader_fail("its end", err);
    struct buf_reader in = reader_of(&r->footer), schema = {0};
    struct thrift file = thrift_take_struct(&in);
    uint64_t count = thrift_list(file, FILE_SCHEMA, &schema);
    int64_t columns = thrift_integer((struct thrift){THRIFT_STRUCT, schema}, SCHEMA_CHILDREN);
    if (!count || columns < 1 || (uint64_t)columns >= count)
        return parquet_reader_fail("the schema", err);
    if (columns > PARQUET_COLUMNS_MAX)
        return too_large("1600 columns", err);
    if (count > PARQUET_NODES_MAX)
        return too_large("32,768 nested fields", err);
    r->nodes = mem_zalloc(count, sizeof *r->nodes);
    if (parquet_schema_read(schema, r->nodes, count, err))
        return err->code;
    create_fields(r);
    r->row_count = thrift_integer(file, FILE_ROWS);
    /* Some writers leave the total at zero. */
    if (!r->row_count)
        for (parquet_reader_rewind(r); r->groups_left && !r->groups.bad; r->groups_left--)
            r->row_count += thrift_integer(thrift_take_struct(&r->groups), GROUP_ROWS);
    parquet_reader_rewind(r);
    return 0;
}

void parquet_reader_rewind(struct parquet_reader *r)
{
    r->groups_left =
        thrift_list((struct thrift){THRIFT_STRUCT, reader_of(&r->footer)}, FILE_GROUPS, &r->groups);
    r->group_rows_left = r->rows_read = 0;
}

static int begin_group(struct parquet_reader *r, struct err *err)
{
    struct thrift group = thrift_take_struct(&r->groups);
    struct buf_reader chunks;
    r->groups_left--;
    r->group_rows_left = thrift_integer(group, GROUP_ROWS);
    if (thrift_list(group, GROUP_CHUNKS, &chunks) != r->chunk_count)
        return parquet_reader_fail("a row group", err);
    for (struct parquet_chunk *c = r->chunks; c < r->chunks + r->chunk_count; c++) {
        struct thrift chunk = thrift_take_struct(&chunks), meta = thrift_field(chunk, CHUNK_META);
        if (thrift_field(chunk, CHUNK_CRYPTO).type)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "encrypted Parquet columns are not supported");
        int64_t dictionary = thrift_integer(meta, META_DICTIONARY_OFFSET);
        c->offset = dictionary > 0 ? dictionary : thrift_integer(meta, META_DATA_OFFSET);
        c->end = c->offset + thrift_integer(meta, META_STORED_BYTES);
        c->codec = thrift_integer(meta, META_CODEC);
        c->level_at = c->levels.len = c->entries.len = 0;
        if (c->codec == CODEC_LZO) {
            err_set(err, ERR_FEATURE_NOT_SUPPORTED, "the Parquet compression LZO is not supported");
            return err_hint(err, "Write the file with SNAPPY, ZSTD, GZIP or LZ4_RAW.");
        }
        if (c->end < c->offset || c->end > r->size_bytes)
            return parquet_reader_fail("a column chunk", err);
    }
    return 0;
}

/* Hadoop puts the original and the stored size before each block of LZ4. */
static bool decompress_hadoop(struct buf_reader in, char *to, size_t size)
{
    while (buf_reader_left(&in)) {
        size_t original = buf_take_be32(&in), stored = buf_take_be32(&in);
        const char *block = (const char *)buf_take(&in, stored);
        if (in.bad || original > size ||
            LZ4_decompress_safe(block, to, stored, original) != original)
            return false;
        to += original;
        size -= original;
    }
    return !size;
}

static bool decompress(int64_t codec, struct buf_reader in, size_t size, struct buf *out)
{
    size_t len = buf_reader_left(&in), got = size;
    buf_reset(out);
    buf_reserve(out, size + 1);
    char *to = (char *)buf_extend(out, size);
    if (!size || (codec == CODEC_NONE && len == size))
        return memcpy(to, in.at, size);
    if (codec == CODEC_SNAPPY)
        return snappy_uncompress((const char *)in.at, len, to, &got) == SNAPPY_OK && got == size;
    if (codec == CODEC_ZSTD)
        return ZSTD_decompress(to, size, in.at, len) == size;
    if (codec == CODEC_BROTLI)
        return BrotliDecoderDecompress(len, in.at, &got, out->data) ==
                   BROTLI_DECODER_RESULT_SUCCESS &&
               got == size;
    if (codec == CODEC_LZ4 && decompress_hadoop(in, to, size))
        return true;
    if (codec == CODEC_LZ4 || codec == CODEC_LZ4_RAW)
        return LZ4_decompress_safe((const char *)in.at, to, len, size) == size;
    z_stream z = {
        .next_in = (Bytef *)in.at, .avail_in = len, .next_out = out->data, .avail_out = size};
    if (codec != CODEC_GZIP || inflateInit2(&z, MAX_WBITS + 32) != Z_OK)
        return false;
    int status;
    while ((status = inflate(&z, Z_FINISH)) == Z_STREAM_END && z.avail_in)
        inflateReset(&z);
    inflateEnd(&z);
    return status == Z_STREAM_END && !z.avail_out;
}

static const uint8_t *take_value(const struct parquet_chunk *c, struct buf_reader *in, size_t *len)
{
    *len = c->column.width ? c->column.width : buf_take_le32(in);
    return buf_take(in, *len);
}

static bool load_dictionary(struct parquet_reader *r, struct parquet_chunk *c, size_t size,
                            size_t count)
{
    c->dictionary.len = c->entries.len = 0;
    if (!decompress(c->codec, reader_of(&r->stored), size, &r->page) ||
        !parquet_decode_values(&c->column, ENCODING_PLAIN, reader_of(&r->page), count,
                               &c->dictionary))
        return false;
    struct buf_reader in = reader_of(&c->dictionary);
    for (size_t len; count && !in.bad; count--) {
        buf_put_le32(&c->entries, in.at - c->dictionary.data);
        take_value(c, &in, &len);
    }
    return !in.bad;
}

static bool decode_levels(struct buf_reader in, int level_max, size_t count, struct buf *out)
{
    if (level_max)
        return parquet_decode_hybrid(in, 32 - __builtin_clz(level_max), count, 1, out);
    memset(buf_extend(out, count), 0, count);
    return true;
}

static struct buf_reader take_levels(struct buf_reader *in, size_t size)
{
    const uint8_t *levels = buf_take(in, size);
    return levels ? buf_reader_of(levels, size) : *in;
}

/* The levels are compressed with the values in version 1, and precede them in version 2. */
static bool load_data(struct parquet_reader *r, struct parquet_chunk *c, struct thrift data,
                      bool is_v2, size_t size, size_t count)
{
    struct buf_reader in = reader_of(&r->stored);
    struct buf_reader repetitions =
        take_levels(&in, is_v2 ? thrift_integer(data, V2_REPETITION_BYTES) : 0);
    struct buf_reader levels =
        take_levels(&in, is_v2 ? thrift_integer(data, V2_DEFINITION_BYTES) : 0);
    size_t used = in.at - r->stored.data, present = 0;
    bool is_raw = is_v2 && thrift_field(data, V2_IS_COMPRESSED).type == THRIFT_FALSE;
    if (in.bad || used > size ||
        !decompress(is_raw ? CODEC_NONE : c->codec, in, size - used, &r->page))
        return false;
    in = reader_of(&r->page);
    if (!is_v2 && c->repetition_max)
        repetitions = take_levels(&in, buf_take_le32(&in));
    if (!is_v2 && c->definition_max) {
        levels = take_levels(&in, buf_take_le32(&in));
        if (in.bad || thrift_integer(data, DATA_DEFINITION_ENCODING) != ENCODING_RLE)
            return false;
    }
    c->level_at = c->levels.len = c->repetitions.len = c->values.len = 0;
    if (!decode_levels(levels, c->definition_max, count, &c->levels) ||
        (c->repetition_max &&
         !decode_levels(repetitions, c->repetition_max, count, &c->repetitions)))
        return false;
    for (size_t i = 0; i < count; i++)
        present += c->levels.data[i] == c->definition_max;
    int64_t encoding = thrift_integer(data, is_v2 ? V2_ENCODING : DATA_ENCODING);
    c->has_indexes = encoding == ENCODING_DICTIONARY || encoding == ENCODING_PLAIN_DICTIONARY;
    bool is_valid = parquet_decode_values(&c->column, encoding, in, present, &c->values);
    c->unread = reader_of(&c->values);
    return is_valid;
}

static size_t held_by(const struct parquet_chunk *c)
{
    return c->dictionary.cap + c->entries.cap + c->levels.cap + c->repetitions.cap + c->values.cap;
}

static void release_if_large(struct buf *b)
{
    if (b->cap > KEPT_BYTES_MAX)
        buf_done(b);
}

static int read_page(struct parquet_reader *r, struct parquet_chunk *c, struct err *err)
{
    struct thrift header = {0};
    struct buf_reader in;
    /* The length of a header is known only after it has been parsed. */
    for (uint64_t len = 256, left = c->end - c->offset; !header.type; len *= 16) {
        if (!read_at(r, c->offset, len < left ? len : left, &r->header))
            return parquet_reader_fail("a page header", err);
        in = reader_of(&r->header);
        header = thrift_take_struct(&in);
        if (!header.type && len >= left)
            return parquet_reader_fail("a page header", err);
    }
    c->offset += in.at - r->header.data;
    int64_t type = thrift_integer(header, HEADER_TYPE);
    struct thrift data = thrift_field(header, type == PAGE_DATA      ? HEADER_DATA
                                              : type == PAGE_DATA_V2 ? HEADER_DATA_V2
                                                                     : HEADER_DICTIONARY);
    uint64_t size = thrift_integer(header, HEADER_BYTES),
             stored = thrift_integer(header, HEADER_STORED_BYTES);
    uint64_t count = type == PAGE_INDEX ? 0 : thrift_integer(data, DATA_VALUES);
    if (size > PARQUET_PAGE_BYTES_MAX || count > PARQUET_PAGE_VALUES_MAX)
        return too_large("256 MB and 16,777,216 values in a page", err);
    if (stored > c->end - c->offset || !read_at(r, c->offset, stored, &r->stored))
        return parquet_reader_fail("the size of a page", err);
    c->offset += stored;
    if (thrift_field(header, HEADER_CRC).type &&
        (uint32_t)thrift_integer(header, HEADER_CRC) != crc32(0, r->stored.data, stored))
        return parquet_reader_fail("the checksum of a page", err);
    r->held_bytes -= held_by(c);
    if (count &&
        !(type == PAGE_DICTIONARY ? load_dictionary(r, c, size, count)
                                  : load_data(r, c, data, type == PAGE_DATA_V2, size, count)))
        return parquet_reader_fail("the encoding of a page", err);
    r->held_bytes += held_by(c);
    release_if_large(&r->stored);
    release_if_large(&r->page);
    return r->held_bytes > held_bytes_max ? too_large("2 GB for one page of every column", err) : 0;
}

bool parquet_reader_take(struct parquet_chunk *c, struct buf *out)
{
    struct buf_reader entry, *in = &c->unread;
    size_t len;
    if (c->has_indexes) {
        size_t index = buf_take_le32(in);
        if (index >= c->entries.len / 4)
            return false;
        entry = buf_reader_of(c->dictionary.data, c->dictionary.len);
        entry.at += load_le32(c->entries.data + 4 * index);
        in = &entry;
    }
    const uint8_t *data = take_value(c, in, &len);
    return !in->bad && parquet_value_format(&c->column, data, len, out);
}

int parquet_reader_fill(struct parquet_reader *r, struct parquet_chunk *c, struct err *err)
{
    while (c->level_at == c->levels.len && c->offset < c->end)
        if (read_page(r, c, err))
            return err->code;
    return 0;
}

int parquet_reader_next(struct parquet_reader *r, bool *has_row, struct err *err)
{
    size_t row_bytes = 0;
    while (!r->group_rows_left && r->groups_left)
        if (begin_group(r, err))
            return err->code;
    *has_row = r->group_rows_left > 0;
    if (!*has_row)
        return r->rows_read == r->row_count ? 0 : parquet_reader_fail("the number of rows", err);
    r->group_rows_left--;
    r->rows_read++;
    for (struct parquet_field *f = r->fields; f < r->fields + r->column_count; f++) {
        struct parquet_chunk *c = &r->chunks[f->node->first_leaf];
        release_if_large(&f->text);
        if (parquet_assemble(r, f, err))
            return err->code;
        if (c->level_at == c->levels.len) {
            r->held_bytes -= held_by(c);
            release_if_large(&c->values);
            r->held_bytes += held_by(c);
        }
        row_bytes += f->text.len;
        if (row_bytes > PARQUET_PAGE_BYTES_MAX)
            return too_large("256 MB in a row", err);
    }
    return 0;
}

void parquet_reader_close(struct parquet_reader *r)
{
    for (int i = 0; i < r->column_count; i++)
        buf_done(&r->fields[i].text);
    for (int i = 0; i < r->chunk_count; i++) {
        struct parquet_chunk *c = &r->chunks[i];
        buf_done(&c->dictionary);
        buf_done(&c->entries);
        buf_done(&c->levels);
        buf_done(&c->repetitions);
        buf_done(&c->values);
    }
    free(r->chunks);
    free(r->fields);
    free(r->nodes);
    buf_done(&r->scalar);
    buf_done(&r->footer);
    buf_done(&r->header);
    buf_done(&r->stored);
    buf_done(&r->page);
}
