/* Fuzzes the decoder of PostgreSQL's logical replication messages. It must accept every generated
 * message, and whatever it returns must lie within the input. */
#include <assert.h>

#include "base/logical/pgoutput.h"
#include "tests/fuzz/fuzz_main.h"

static struct pgoutput message = {.allows_binary = true};

static void check_inside(const uint8_t *data, size_t size, const void *start, size_t len)
{
    const uint8_t *at = start;
    assert(!len || (at >= data && at + len <= data + size));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct err err;
    if (pgoutput_decode(data, size, &message, &err))
        return 0;
    assert(message.column_count <= PGOUTPUT_COLUMNS_MAX);
    check_inside(data, size, message.truncated, (size_t)message.truncated_count * 4);
    for (uint32_t i = 0; i < message.column_count; i++) {
        if (message.has_old_row)
            check_inside(data, size, message.old_row[i].text, message.old_row[i].len);
        if (message.kind == PGOUTPUT_RELATION)
            check_inside(data, size, message.columns[i].name, strlen(message.columns[i].name) + 1);
        else if (message.kind != PGOUTPUT_DELETE)
            check_inside(data, size, message.new_row[i].text, message.new_row[i].len);
    }
    return 0;
}

static void put_letters(struct prng *prng, struct buf *out, size_t count)
{
    while (count--)
        buf_put_u8(out, (uint8_t)('a' + prng_below(prng, 26)));
}

static void put_row(struct prng *prng, struct buf *out, uint16_t count, const char *forms)
{
    buf_put_be16(out, count);
    while (count--) {
        uint8_t form = (uint8_t)forms[prng_below(prng, strlen(forms))];
        uint32_t len = (uint32_t)prng_below(prng, 12);
        buf_put_u8(out, form);
        if (form == 't' || form == 'b') {
            buf_put_be32(out, len);
            put_letters(prng, out, len);
        }
    }
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    /* A digit stands for that many bytes, "." for a zero byte, "=" for a row, "~" for a row with
     * unchanged values, and any other character for itself. */
    static const char *const layouts[] = {
        "k881",       "w888B884",   "w888C1888", "w888I4N=",        "w888U4N~",
        "w888U4K=N~", "w888U4O=N~", "w888D4K=",  "w888T...\002144", "w888R46.3.d.\00212.4415.44",
        "w888Y46.4."};
    uint16_t count = prng_below(prng, 50) ? (uint16_t)prng_below(prng, 6) : PGOUTPUT_COLUMNS_MAX;
    struct err err;
    for (const char *at = layouts[prng_below(prng, sizeof layouts / sizeof *layouts)]; *at; at++) {
        if (*at >= '1' && *at <= '8')
            put_letters(prng, out, (size_t)(*at - '0'));
        else if (*at == '=' || *at == '~')
            put_row(prng, out, count, *at == '=' ? "ttbn" : "ttbnu");
        else
            buf_put_u8(out, *at == '.' ? 0 : (uint8_t)*at);
    }
    int rc = pgoutput_decode(out->data, out->len, &message, &err);
    assert(rc == 0);
}
