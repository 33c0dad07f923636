/* Fuzzes HTTP requests and their JSON bodies. The result must not depend on how the bytes are split
 * into reads. */
#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "server/http/api_body.h"
#include "server/http/http_parse.h"
#include "tests/fuzz/fuzz_main.h"

enum { BODY_BYTES_MAX = 200, INCOMPLETE = 1 };

/* Decodes input that arrives in steps. Returns 0, INCOMPLETE or an HTTP status. */
static int decode(const struct http_head *head, const uint8_t *data, size_t size, size_t step,
                  struct buf *out)
{
    struct http_body body;
    struct buf_reader in = buf_reader_of(data, 0);
    http_body_init(&body, head);
    for (size_t arrived = 0;; arrived += step) {
        in.end = data + (arrived < size ? arrived : size);
        struct http_error error = http_body_decode(&body, &in, BODY_BYTES_MAX, out);
        if (error.status || body.state == HTTP_BODY_DONE)
            return error.status;
        if (arrived >= size)
            return INCOMPLETE;
    }
}

static void check_json(const struct buf *text)
{
    struct arena arena;
    struct api_body body = {0};
    struct buf literal = {0};
    struct err err;
    arena_init(&arena, NULL);
    if (!api_body_parse(API_BODY_LOGIN, text, &arena, &body, &err))
        assert(body.user && !body.statement_count);
    if (!api_body_parse(API_BODY_OIDC_START, text, &arena, &body, &err))
        assert(body.redirect_uri);
    if (!api_body_parse(API_BODY_OIDC_REDEEM, text, &arena, &body, &err))
        assert(body.redirect_uri && body.code && body.verifier);
    if (!api_body_parse(API_BODY_OIDC_LOGIN, text, &arena, &body, &err))
        assert(body.id_token && body.verifier && body.user && !body.password);
    if (!api_body_parse(API_BODY_SQL, text, &arena, &body, &err))
        assert(!body.user && body.statement_count);
    for (uint32_t i = 0; i < body.statement_count; i++) {
        const struct api_statement *statement = &body.statements[i];
        assert(statement->sql);
        for (uint32_t k = 0; k < statement->param_count; k++)
            if (statement->params[k].is_array)
                assert(!api_body_convert_array(statement->params[k].text, &literal, &err));
    }
    buf_done(&literal);
    arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t head_size = 0;
    for (size_t len = 1; len <= size && !head_size; len++)
        head_size = http_head_size(data, len, len - 1);
    assert(head_size == http_head_size(data, size, 0));
    if (!head_size)
        return 0;
    char *text = memcpy(mem_alloc(head_size), data, head_size);
    struct http_head head;
    struct buf whole = {0}, pieces = {0};
    if (!http_head_parse(text, head_size, &head).status) {
        assert(*head.method && *head.path && !strpbrk(head.host, "\r\n /"));
        assert(!head.is_chunked || !head.content_length);
        int status = decode(&head, data + head_size, size - head_size, size, &whole);
        assert(status == decode(&head, data + head_size, size - head_size, 1, &pieces));
        assert(whole.len == pieces.len && whole.len <= BODY_BYTES_MAX);
        assert(memcmp(buf_text(&whole), buf_text(&pieces), whole.len) == 0);
        check_json(&whole);
    }
    buf_done(&whole);
    buf_done(&pieces);
    free(text);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const bodies[] = {
        "{\"user\":\"ann\",\"password\":\"\\u00e9\",\"database\":null}",
        "{\"sql\":\"SELECT $1\",\"params\":[1,null,[[\"\\\"\"],[{\"a\":[]}]]],\"max_rows\":5}",
        "{\"statements\":[{\"sql\":\"\",\"params\":[true]},{\"sql\":\"END\"}],\"format\":\"text\"}",
        "{\"sql\":\"\",\"settings\":{\"a.b\":1,\"c.d\":\"e\"}}"};
    const char *body = bodies[prng_below(prng, sizeof bodies / sizeof *bodies)];
    buf_printf(out, "POST %s/a?b HTTP/1.1\r\nHost: h\r\nConnection: a;q=0, close\r\n",
               prng_below(prng, 2) ? "http://[::1]:1" : "");
    if (prng_below(prng, 2)) {
        buf_printf(out, "Content-Length: %zu\r\n\r\n%s", strlen(body), body);
        return;
    }
    buf_put_text(out, "Transfer-Encoding: chunked\r\n\r\n");
    while (*body) {
        size_t len = 1 + prng_below(prng, strlen(body));
        buf_printf(out, "%zx%s\r\n%.*s\r\n", len, len % 2 ? ";a=b" : "", (int)len, body);
        body += len;
    }
    buf_put_text(out, "0\r\nA: b\r\n\r\n");
}
