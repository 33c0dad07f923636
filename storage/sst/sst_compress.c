/* sst_compress.c: LZ4 and Zstandard compression of SST blocks. */
#include "storage/sst/sst_compress.h"

#include <assert.h>
#include <lz4.h>
#include <stdlib.h>
#include <zstd.h>

#include "base/config/optimization.h"
#include "base/mem.h"

enum {
    PIECE_HEADER_BYTES = 9,
    ZSTD_LEVEL = 1,
    /* Compression must save at least one eighth of the size to be worth the decompression time. */
    GAIN_SHARE = 8,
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
    size_t at = out->len, room = len - len / GAIN_SHARE;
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

static bool expand_piece(uint8_t codec, const uint8_t *stored, uint32_t stored_len, uint8_t *to,
                         uint32_t len)
{
    if (codec == SST_CODEC_LZ4)
        return LZ4_decompress_safe((const char *)stored, (char *)to, (int)stored_len, (int)len) ==
               (int)len;
    if (codec == SST_CODEC_ZSTD)
        return ZSTD_decompress(to, len, stored, stored_len) == len;
    if (codec != SST_CODEC_NONE || stored_len != len)
        return false;
    memcpy(to, stored, len);
    return true;
}

uint8_t *sst_decompress(const uint8_t *compressed, size_t len, size_t *body_len)
{
    struct buf_reader in = buf_reader_of(compressed, len);
    uint32_t size = buf_take_le32(&in), done = 0;
    if (in.bad || !size || size > SST_COMPRESSED_BODY_MAX)
        return NULL;
    uint8_t *body = mem_alloc(size);
    while (done < size) {
        uint8_t codec = buf_take_u8(&in);
        uint32_t piece_len = buf_take_le32(&in), stored_len = buf_take_le32(&in);
        const uint8_t *stored = buf_take(&in, stored_len);
        if (in.bad || piece_len > size - done || stored_len > piece_len ||
            !expand_piece(codec, stored, stored_len, body + done, piece_len))
            break;
        done += piece_len;
    }
    if (done < size || buf_reader_left(&in)) {
        free(body);
        return NULL;
    }
    *body_len = size;
    return body;
}
