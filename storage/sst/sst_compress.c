/* sst_compress.c: LZ4 and Zstandard compression of SST blocks. */
#include "storage/sst/sst_compress.h"

#include <assert.h>
#include <lz4.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <zstd.h>

#include "base/config/optimization.h"
#include "base/mem.h"

enum {
    PIECE_HEADER_BYTES = 9,
    ZSTD_LEVEL = 1,
    IDLE_CONTEXTS_MAX = 64,
    /* Compression must save at least one eighth of the size to be worth the decompression time. */
    GAIN_SHARE = 8,
    /* Zstandard builds its tables for each piece. For a small piece, which a lookup of one row
     * reads, that takes as long as the disk read, so it must save a third. */
    SMALL_PIECE_BYTES = 16384,
    SMALL_PIECE_GAIN_SHARE = 3,
};

void sst_compressor_done(struct sst_compressor *c)
{
    ZSTD_freeCCtx(c->zstd);
    c->zstd = NULL;
}

static void write_header(uint8_t *at, enum sst_codec codec, size_t len, size_t stored)
{
    at[0] = (uint8_t)codec;
    store_le32(at + 1, (uint32_t)len);
    store_le32(at + 5, (uint32_t)stored);
}

static void put_plain(const uint8_t *data, size_t len, struct buf *out)
{
    if (!len)
        return;
    write_header(buf_extend(out, PIECE_HEADER_BYTES), SST_CODEC_NONE, len, len);
    buf_put(out, data, len);
}

/* Compresses `data` into `to`. Returns the compressed size, or 0 if it would exceed `room`. */
static size_t run_codec(struct sst_compressor *c, const uint8_t *data, size_t len, uint8_t *to,
                        size_t room)
{
    if (c->codec == SST_CODEC_LZ4)
        return (size_t)LZ4_compress_default((const char *)data, (char *)to, (int)len, (int)room);
    if (!c->zstd)
        c->zstd = ZSTD_createCCtx();
    size_t stored = c->zstd ? ZSTD_compressCCtx(c->zstd, to, room, data, len, ZSTD_LEVEL) : 0;
    return ZSTD_isError(stored) ? 0 : stored;
}

static bool put_compressed(struct sst_compressor *c, const uint8_t *data, size_t len,
                           struct buf *out)
{
    bool is_slow = c->codec == SST_CODEC_ZSTD && len < SMALL_PIECE_BYTES;
    size_t at = out->len, room = len - len / (is_slow ? SMALL_PIECE_GAIN_SHARE : GAIN_SHARE);
    uint8_t *to = buf_extend(out, PIECE_HEADER_BYTES + room);
    size_t stored = run_codec(c, data, len, to + PIECE_HEADER_BYTES, room);
    write_header(to, c->codec, len, stored);
    out->len = stored ? at + PIECE_HEADER_BYTES + stored : at;
    return stored != 0;
}

bool sst_compress(struct sst_compressor *c, const uint8_t *body, size_t len,
                  const struct sst_piece *pieces, size_t n_pieces, struct buf *out)
{
    size_t begun = out->len, done = 0, tried = 0;
    for (size_t i = 0; i < n_pieces; i++)
        tried += pieces[i].size_bytes >= OPTIMIZATION(compression_bytes) ? pieces[i].size_bytes : 0;
    if (c->codec == SST_CODEC_NONE || len > SST_COMPRESSED_BODY_MAX || tried <= len / GAIN_SHARE)
        return false;
    buf_put_le32(out, (uint32_t)len);
    for (const struct sst_piece *p = pieces; p < pieces + n_pieces; p++) {
        assert(p->offset >= done && (size_t)p->offset + p->size_bytes <= len);
        if (p->size_bytes < OPTIMIZATION(compression_bytes))
            continue;
        size_t before = out->len;
        put_plain(body + done, p->offset - done, out);
        if (put_compressed(c, body + p->offset, p->size_bytes, out))
            done = (size_t)p->offset + p->size_bytes;
        else
            out->len = before;
    }
    put_plain(body + done, len - done, out);
    bool pays = out->len - begun <= len - len / GAIN_SHARE;
    if (!pays)
        out->len = begun;
    return pays;
}

static bool take_piece(struct buf_reader *in, struct sst_stored_piece *p)
{
    p->codec = buf_take_u8(in);
    p->len = buf_take_le32(in);
    p->stored_len = buf_take_le32(in);
    p->data = buf_take(in, p->stored_len);
    return !in->bad && p->codec <= SST_CODEC_ZSTD &&
           (p->codec == SST_CODEC_NONE ? p->stored_len == p->len : p->stored_len <= p->len);
}

/* Creating a Zstandard context takes longer than decompressing a page, so idle ones are kept. There
 * are never more of them than threads that have decompressed at the same time. */
static ZSTD_DCtx *_Atomic idle_contexts[IDLE_CONTEXTS_MAX];

static bool expand_zstd(const struct sst_stored_piece *p, uint8_t *to)
{
    ZSTD_DCtx *context = NULL;
    for (size_t i = 0; i < IDLE_CONTEXTS_MAX && !context; i++)
        context = atomic_load(&idle_contexts[i]) ? atomic_exchange(&idle_contexts[i], NULL) : NULL;
    if (!context)
        context = ZSTD_createDCtx();
    assert(context);
    size_t len = ZSTD_decompressDCtx(context, to, p->len, p->data, p->stored_len);
    for (size_t i = 0; i < IDLE_CONTEXTS_MAX && context; i++)
        if (!atomic_load(&idle_contexts[i]))
            context = atomic_exchange(&idle_contexts[i], context);
    ZSTD_freeDCtx(context);
    return len == p->len;
}

static bool expand_piece(const struct sst_stored_piece *p, uint8_t *to)
{
    if (p->codec == SST_CODEC_ZSTD)
        return expand_zstd(p, to);
    return LZ4_decompress_safe((const char *)p->data, (char *)to, (int)p->stored_len,
                               (int)p->len) == (int)p->len;
}

struct sst_body_reader sst_body_reader_of(const uint8_t *stored, size_t len, bool is_compressed)
{
    struct sst_body_reader reader = {.in = buf_reader_of(stored, is_compressed ? len : 0)};
    reader.size_bytes = is_compressed ? buf_take_le32(&reader.in) : (uint32_t)len;
    if (!is_compressed)
        reader.piece = (struct sst_stored_piece){.len = (uint32_t)len, .data = stored};
    return reader;
}

bool sst_body_is_consumed(const struct sst_body_reader *reader)
{
    return !reader->in.bad && !reader->piece.len && !buf_reader_left(&reader->in);
}

bool sst_body_read(struct sst_body_reader *reader, uint8_t *to, uint32_t len)
{
    struct sst_stored_piece *p = &reader->piece;
    for (uint32_t done = 0; done < len;) {
        if (!p->len && !take_piece(&reader->in, p))
            return false;
        uint32_t step = p->len < len - done ? p->len : len - done;
        if (p->codec == SST_CODEC_NONE) {
            if (to)
                memcpy(to + done, p->data, step);
            p->data += step;
        } else if (step < p->len || (to && !expand_piece(p, to + done))) {
            return false;
        }
        p->len -= step;
        done += step;
    }
    return true;
}

uint8_t *sst_decompress(const uint8_t *compressed, size_t len, const struct sst_piece *omitted,
                        size_t n_omitted, size_t *body_len)
{
    struct sst_body_reader in = sst_body_reader_of(compressed, len, true);
    uint32_t size = in.size_bytes, kept = size, end = 0;
    for (size_t i = 0; i < n_omitted; i++) {
        if (omitted[i].offset < end || (uint64_t)omitted[i].offset + omitted[i].size_bytes > size)
            return NULL;
        end = omitted[i].offset + omitted[i].size_bytes;
        kept -= omitted[i].size_bytes;
    }
    if (!kept || size > SST_COMPRESSED_BODY_MAX)
        return NULL;
    uint8_t *body = mem_alloc(kept), *to = body;
    bool is_valid = true;
    end = 0;
    for (size_t i = 0; is_valid && i < n_omitted; i++) {
        is_valid = sst_body_read(&in, to, omitted[i].offset - end) &&
                   sst_body_read(&in, NULL, omitted[i].size_bytes);
        to += omitted[i].offset - end;
        end = omitted[i].offset + omitted[i].size_bytes;
    }
    if (!is_valid || !sst_body_read(&in, to, size - end) || !sst_body_is_consumed(&in)) {
        free(body);
        return NULL;
    }
    *body_len = kept;
    return body;
}

const uint8_t *sst_plain_prefix(const uint8_t *compressed, size_t len, size_t *prefix_len)
{
    struct buf_reader in = buf_reader_of(compressed, len);
    struct sst_stored_piece piece;
    (void)buf_take_le32(&in);
    *prefix_len = take_piece(&in, &piece) && piece.codec == SST_CODEC_NONE ? piece.len : 0;
    return piece.data;
}
