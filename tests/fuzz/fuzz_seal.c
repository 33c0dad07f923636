/* Fuzzes encrypted files. Any plaintext, written in pieces of any size, must be readable from any
 * offset. A modified byte must be detected, and arbitrary bytes must not decrypt. */
#include <assert.h>
#include <stdlib.h>

#include "base/crypto/aead.h"
#include "base/mem.h"
#include "tests/fuzz/fuzz_main.h"

static const struct aead_key key = {{1}};

static void try_foreign(const uint8_t *data, size_t size)
{
    uint8_t *span = mem_alloc(size + 1), out[64];
    uint32_t number;
    size_t got;
    memcpy(span, data, size);
    (void)aead_head_read(data, size, &number);
    (void)aead_span_open(&key, span, size, size % 7, out, sizeof out, &got);
    assert(got == 0);
    free(span);
}

static void write_all(const struct buf *text, size_t piece, struct buf *file)
{
    struct aead_writer writer = {.aead = aead_create(&key)};
    memset(buf_extend(file, AEAD_HEAD_BYTES), 0, AEAD_HEAD_BYTES);
    for (size_t at = 0; at < text->len; at += piece)
        aead_writer_put(&writer, text->data + at, text->len - at < piece ? text->len - at : piece,
                        file);
    aead_writer_flush(&writer, file);
    aead_destroy(writer.aead);
    assert(aead_text_bytes(file->len) == text->len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf text = {0}, file = {0};
    try_foreign(data, size);
    if (size < 8)
        return 0;
    while (text.len <= load_le16(data) % (4 * AEAD_FRAME_BYTES))
        buf_put(&text, data, size);
    write_all(&text, 1 + load_le16(data + 2) % (2 * AEAD_FRAME_BYTES), &file);
    size_t at = load_le16(data + 4) % text.len, len = 1 + load_le16(data + 6) % text.len, got;
    size_t from = aead_frame_offset(at), span_len = aead_span_bytes(at, len);
    span_len = span_len < file.len - from ? span_len : file.len - from;
    bool flips = size % 2;
    uint8_t *out = mem_alloc(len);
    file.data[from + load_le32(data) % span_len] ^= flips;
    assert(aead_span_open(&key, file.data + from, span_len, at, out, len, &got) == !flips);
    assert(flips || got == (len < text.len - at ? len : text.len - at));
    assert(memcmp(out, text.data + at, got) == 0);
    free(out);
    buf_done(&text);
    buf_done(&file);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    for (uint64_t n = 8 + prng_below(prng, 200); n-- > 0;)
        buf_put_u8(out, (uint8_t)prng_next(prng));
}
