/* Fuzzes the parser of connection strings. It must accept every generated string. */
#include <assert.h>

#include "server/subscription/pgclient/conninfo.h"
#include "tests/fuzz/fuzz_main.h"

static int parse(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct conninfo info;
    struct err err;
    arena_init(&arena, NULL);
    int rc = conninfo_parse(size ? arena_strndup(&arena, (const char *)data, size) : "", &arena,
                            &info, &err);
    assert(rc || (info.sslmode >= 0 && info.sslmode <= SSLMODE_VERIFY_FULL));
    assert(rc || !info.password || strlen(info.password) < size);
    arena_done(&arena);
    return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    parse(data, size);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const parts[2][6] = {
        {"host=a,b ", "port = 1 ", "password='a\\' b' ", "user=\\ a ", "sslmode=allow ",
         "dbname=''"},
        {"postgres://", "u:p%40@", "[::1]:1", ",b:2", "/d", "?sslmode=require&keepalives=1"}};
    const char *const *form = parts[prng_below(prng, 2)];
    for (size_t i = 0; i < sizeof *parts / sizeof **parts; i++)
        if (!i || prng_below(prng, 3))
            buf_put_text(out, form[i]);
    int rc = parse(out->data, out->len);
    assert(rc == 0);
}
