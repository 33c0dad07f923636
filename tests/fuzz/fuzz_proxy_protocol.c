/* Fuzzes the parsers of PROXY headers and of the list of proxies. A reader that asks for the sizes
 * that the parser names must reach the same result, and must never read beyond the header. */
#include <assert.h>
#include <string.h>

#include "server/security/auth/proxy_protocol.h"
#include "tests/fuzz/fuzz_main.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct proxy_header whole, part;
    enum proxy_status status = proxy_header_parse(data, size, &whole);
    if (status == PROXY_INCOMPLETE)
        assert(whole.size_bytes > size && whole.size_bytes <= PROXY_HEADER_BYTES_MAX);
    if (status == PROXY_COMPLETE) {
        assert(whole.size_bytes <= size);
        assert(!whole.client[strspn(whole.client, "0123456789abcdef.:[]")]);
        for (size_t len = 0; len < whole.size_bytes; len++) {
            status = proxy_header_parse(data, len, &part);
            assert(status == PROXY_INCOMPLETE);
            assert(part.size_bytes > len && part.size_bytes <= whole.size_bytes);
        }
        status = proxy_header_parse(data, whole.size_bytes, &part);
        assert(status == PROXY_COMPLETE && strcmp(part.client, whole.client) == 0);
    }
    struct proxy_list list = {0};
    struct buf text = {0};
    struct err err;
    buf_put(&text, data, size);
    if (!proxy_list_parse(buf_text(&text), &list, &err))
        for (uint32_t i = 0; i < list.count; i++)
            assert(list.networks[i].bit_count <= 128);
    buf_done(&text);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const texts[] = {"PROXY TCP4 192.0.2.1 192.0.2.255 65535 0\r\nGET /",
                                        "PROXY TCP6 2001:db8::1 ::ffff:192.0.2.1 1 7432\r\n",
                                        "PROXY UNKNOWN\r\n\r\n", "PROXY UNKNOWN a b c d e f\r\n",
                                        "192.0.2.0/24, 2001:db8::/64,127.0.0.2"};
    static const uint8_t protocols[] = {0, 0x11, 0x12, 0x21, 0x31};
    if (prng_below(prng, 2)) {
        buf_put_text(out, texts[prng_below(prng, sizeof texts / sizeof *texts)]);
        return;
    }
    uint16_t len = (uint16_t)prng_below(prng, 80);
    buf_put(out, "\r\n\r\n\0\r\nQUIT\n", 12);
    buf_put_u8(out, (uint8_t)(0x20 + prng_below(prng, 2)));
    buf_put_u8(out, protocols[prng_below(prng, sizeof protocols)]);
    buf_put_be16(out, len);
    for (uint64_t n = len + prng_below(prng, 4); n-- > 0;)
        buf_put_u8(out, (uint8_t)prng_next(prng));
}
