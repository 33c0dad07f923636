/* sst_compress.h: the body of a block, smaller on the disk than in memory.
 *
 * Numbers are packed to their bits already (enc.h) and gain nothing; text does. So a body is cut
 * into pieces, and only those that its writer names are tried:
 *
 *     compressed := u32 bytes of the body, piece ...
 *     piece      := u8 enum sst_codec, u32 bytes of the body in it, u32 stored bytes, those
 *
 * A reader expands all of it once, on the way into the cache. Pure; sst_expand refuses any bytes
 * that are no such thing, and is fuzzed.
 */
#ifndef CAIRN_STORAGE_SST_SST_COMPRESS_H
#define CAIRN_STORAGE_SST_SST_COMPRESS_H

#include "base/buf.h"

enum sst_codec { SST_CODEC_NONE, SST_CODEC_LZ4, SST_CODEC_ZSTD };

enum { SST_COMPRESSED_BODY_MAX = 16 << 20 }; /* a longer body is stored as it is */

/* Zero but for the codec at first; keeps the codec's tables from block to block. */
struct sst_compressor {
    enum sst_codec codec;
    struct ZSTD_CCtx_s *zstd;
};
void sst_compressor_done(struct sst_compressor *c);

struct sst_piece {
    uint32_t offset, size_bytes; /* in the body */
};

/* Appends the compressed form of the body. pieces: ascending and disjoint. False: it does not pay,
 * and `out` is as it was. */
bool sst_compress(struct sst_compressor *c, const uint8_t *body, size_t len,
                  const struct sst_piece *pieces, size_t n_pieces, struct buf *out);
/* The body again, malloc'ed; NULL: malformed. */
uint8_t *sst_expand(const uint8_t *compressed, size_t len, size_t *body_len);

#endif
