/* encoding.c: text in the client's encoding, in messages both ways. Values are converted where
 * their types are known: in rows.c on the way out, by the session on the way in. */
#include <string.h>

#include "base/runtime/compute.h"
#include "server/pgwire/pgwire_int.h"
#include "types/charset/charset.h"

static int charset_of(const struct pg_conn *c)
{
    return c->session ? c->session->type_env.client_charset : CHARSET_UTF8;
}

int encoding_take(struct pg_conn *c, const char **text, struct err *err)
{
    int charset = charset_of(c);
    if (!charset || charset == CHARSET_UTF8)
        return 0;
    struct buf converted = {0};
    int rc = charset_decode(charset, *text, strlen(*text), NULL, &converted, err);
    if (!rc)
        *text = arena_strndup(&c->session->message_arena, buf_text(&converted), converted.len);
    buf_done(&converted);
    return rc;
}

void encoding_put(struct pg_conn *c, const char *text)
{
    charset_encode_lossy(charset_of(c), text, strlen(text), &c->out);
    buf_put_u8(&c->out, 0);
}

int encoding_convert_tail(struct pg_conn *c, size_t at, struct err *err)
{
    struct buf converted = compute_buf();
    int rc = charset_encode(charset_of(c), c->out.data + at, c->out.len - at, &converted, err);
    if (!rc) {
        c->out.len = at;
        buf_put(&c->out, converted.data, converted.len);
    }
    buf_done(&converted);
    return rc;
}
