/* sst_compress.h: compresses the body of an SST block on disk.
 *
 * Numbers are already bit-packed (enc.h) and gain nothing from compression, but text does. A body
 * is therefore divided into pieces, and only the pieces that the writer selects are compressed:
 *
 *     compressed := u32 uncompressed size of the body, piece ...
 *     piece      := u8 enum sst_codec, u32 uncompressed size, u32 stored size, stored bytes
 *
 * A reader decompresses the pieces that it needs when it loads the block into the cache. The module
 * does no I/O. sst_decompress rejects malformed input and is fuzz tested.
 */
#ifndef CAIRN_STORAGE_SST_SST_COMPRESS_H
#define CAIRN_STORAGE_SST_SST_COMPRESS_H

#include "base/buf.h"

enum sst_codec { SST_CODEC_NONE, SST_CODEC_LZ4, SST_CODEC_ZSTD };

enum { SST_COMPRESSED_BODY_MAX = 16 << 20 }; /* A longer body is stored uncompressed. */

/* Holds the codec's context, which is reused from block to block. Initialize it by setting `codec`
 * and zeroing the rest. */
struct sst_compressor {
    enum sst_codec codec;
    struct ZSTD_CCtx_s *zstd;
};
void sst_compressor_done(struct sst_compressor *c);

struct sst_piece {
    uint32_t offset, size_bytes; /* The position of the piece in the uncompressed body. */
};

/* Appends the compressed form of the body to `out`. `pieces` must be disjoint and in ascending
 * order. Returns false and leaves `out` unchanged if compression does not save enough space. */
bool sst_compress(struct sst_compressor *c, const uint8_t *body, size_t len,
                  const struct sst_piece *pieces, size_t n_pieces, struct buf *out);
/* Decompresses a body and returns it in memory that the caller must free. Returns NULL if the input
 * is malformed. The `omitted` ranges are cut out of the result. They must be among the pieces that
 * sst_compress was given, in the same order. */
uint8_t *sst_decompress(const uint8_t *compressed, size_t len, const struct sst_piece *omitted,
                        size_t n_omitted, size_t *body_len);
/* Returns the leading bytes of the body that are stored uncompressed. There may be none. */
const uint8_t *sst_plain_prefix(const uint8_t *compressed, size_t len, size_t *prefix_len);

/* Reads a stored body from front to back. */
struct sst_body_reader {
    struct buf_reader in;
    uint32_t size_bytes; /* The uncompressed size that the body claims. */
    struct sst_stored_piece {
        uint8_t codec;
        uint32_t len, stored_len;
        const uint8_t *data;
    } piece; /* The unread part of the current piece. */
};
struct sst_body_reader sst_body_reader_of(const uint8_t *stored, size_t len, bool is_compressed);
/* Reads the next `len` bytes of the body, or skips them if `to` is NULL. Returns false if the input
 * is malformed, or if the bytes end inside a compressed piece. */
bool sst_body_read(struct sst_body_reader *reader, uint8_t *to, uint32_t len);
bool sst_body_is_consumed(const struct sst_body_reader *reader);

#endif
