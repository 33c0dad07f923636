/* pgclient.c: exchanges messages with the other server. */
#include "server/subscription/pgclient/pgclient.h"

#include <stdlib.h>

#include "base/crypto/tls.h"
#include "base/err_text.h"
#include "base/mem.h"
#include "base/sqlstate.h"
#include "base/utf8.h"

enum { HEADER_BYTES = 5, READ_BYTES = 256 << 10, MESSAGE_BYTES_MAX = 1 << 30 };
enum { FIELD_BYTES_MAX = 8192 };
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

int pgclient_reject(uint8_t type, struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION,
                   "the server sent an unexpected or malformed message of type 0x%02x", type);
}

int pgclient_send(struct pgclient *c, uint8_t type, const void *body, size_t len, struct err *err)
{
    uint8_t header[HEADER_BYTES] = {type};
    store_be32(header + 1, (uint32_t)len + 4);
    struct file_iov parts[] = {{header + !type, sizeof header - !type}, {body, len}};
    return sock_queue(c->sock, parts, len ? 2 : 1, err);
}

static void free_input(struct pgclient *c)
{
    mem_release(c->account, c->charged_bytes);
    buf_done(&c->input);
    c->input = (struct buf){0};
    c->charged_bytes = c->consumed_bytes = 0;
}

void pgclient_trim(struct pgclient *c)
{
    if (c->input.len == c->consumed_bytes)
        free_input(c);
}

void pgclient_close(struct pgclient *c)
{
    struct err ignored;
    if (c->sock && c->server_version)
        (void)!pgclient_send(c, 'X', NULL, 0, &ignored);
    if (c->sock)
        sock_close(c->sock);
    if (c->tls)
        tls_destroy(c->tls);
    free_input(c);
    *c = (struct pgclient){.account = c->account};
}

/* Reads until `len` bytes are unconsumed. */
static int fill(struct task *task, struct pgclient *c, size_t len, struct err *err)
{
    if (c->input.len - c->consumed_bytes >= len)
        return 0;
    if (c->consumed_bytes)
        buf_consume(&c->input, c->consumed_bytes);
    c->consumed_bytes = 0;
    if (!c->input.len && c->charged_bytes > READ_BYTES)
        free_input(c);
    size_t size = len > READ_BYTES ? len : READ_BYTES;
    if (size > c->charged_bytes) {
        if (!mem_charge(c->account, size - c->charged_bytes))
            return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for a message of %zu bytes", len);
        c->charged_bytes = size;
        buf_reserve(&c->input, size - c->input.len);
    }
    for (size_t got = 0; c->input.len < len; c->input.len += got) {
        c->waits_since = env_mono_ns(task->env);
        int rc =
            sock_read(task, c->sock, c->input.data + c->input.len, size - c->input.len, &got, err);
        c->waits_since = 0;
        if (rc || !got)
            return rc ? rc
                      : err_set(err, ERR_CONNECTION_FAILURE,
                                "server closed the connection unexpectedly");
        task_tick(task, TASK_BYTES(got));
    }
    return task_check(task, err);
}

bool pgclient_has_message(const struct pgclient *c)
{
    size_t left = c->input.len - c->consumed_bytes;
    return left >= HEADER_BYTES && left > load_be32(c->input.data + c->consumed_bytes + 1);
}

static const char *take_string(struct buf_reader *in)
{
    const uint8_t *text = buf_take(in, strnlen((const char *)in->at, buf_reader_left(in)) + 1);
    return text ? (const char *)text : "";
}

static int read_error(struct buf_reader *in, struct err *err)
{
    static const char letters[ERR_FIELD_COUNT + 1] = "MDHWstcdn"; /* By enum err_field. */
    const char *state = "", *texts[ERR_FIELD_COUNT] = {0};
    for (uint8_t field; (field = buf_take_u8(in));) {
        const char *text = take_string(in), *known = strchr(letters, field);
        state = field == 'C' ? text : state;
        if (known)
            texts[known - letters] = text;
    }
    bool is_state = strlen(state) == 5 && !state[strspn(state, "0123456789" CAPITALS)];
    int code = is_state ? sqlstate_code(state) : 0;
    err_set(err, code ? code : ERR_CONNECTION_FAILURE,
            "the server sent an error without a message");
    struct buf valid = {0};
    for (int i = 0; i < ERR_FIELD_COUNT; i++) {
        if (!texts[i])
            continue;
        /* An error during the login can be in another encoding. */
        buf_reset(&valid);
        buf_put(&valid, texts[i], utf8_valid_prefix(texts[i], strnlen(texts[i], FIELD_BYTES_MAX)));
        err_text_set(err, (enum err_field)i, buf_text(&valid));
    }
    buf_done(&valid);
    return err->code;
}

int pgclient_read(struct task *task, struct pgclient *c, uint8_t *type, struct buf_reader *body,
                  struct err *err)
{
    do {
        *type = 0;
        if (fill(task, c, HEADER_BYTES, err))
            return err->code;
        uint8_t letter = c->input.data[c->consumed_bytes];
        size_t len = load_be32(c->input.data + c->consumed_bytes + 1);
        if (len < 4 || len > (c->server_version ? MESSAGE_BYTES_MAX : READ_BYTES))
            return pgclient_reject(letter, err);
        if (fill(task, c, len + 1, err))
            return err->code;
        *type = letter;
        *body = buf_reader_of(c->input.data + c->consumed_bytes + HEADER_BYTES, len - 4);
        c->consumed_bytes += len + 1;
        task_tick(task, 5);
        if (*type == 'S' && strcmp(take_string(body), "server_version") == 0)
            c->server_version = (int)strtol(take_string(body), NULL, 10);
    } while (*type == 'S' || *type == 'N');
    return *type == 'E' ? read_error(body, err) : 0;
}

const char **pgclient_add_row(struct pgclient_rows *rows, uint32_t width, struct arena *arena)
{
    if (rows->count == rows->capacity) {
        rows->capacity = 2 * rows->capacity + 4;
        const char ***values = arena_array(arena, const char **, rows->capacity);
        for (uint32_t i = 0; i < rows->count; i++)
            values[i] = rows->values[i];
        rows->values = values;
    }
    return rows->values[rows->count++] = arena_zalloc(arena, width * sizeof(char *));
}

static bool read_row(struct buf_reader *in, uint32_t width, struct arena *arena, const char **row)
{
    if (buf_take_be16(in) < width)
        return false;
    for (uint32_t i = 0; i < width; i++) {
        uint32_t len = buf_take_be32(in);
        const uint8_t *text = len == UINT32_MAX ? NULL : buf_take(in, len);
        row[i] = text ? arena_strndup(arena, (const char *)text, len) : "";
    }
    return !in->bad;
}

int pgclient_query(struct task *task, struct pgclient *c, const char *sql, uint32_t width,
                   struct arena *arena, struct pgclient_rows *rows, struct err *err)
{
    struct buf_reader body = {0};
    if (rows)
        *rows = (struct pgclient_rows){0};
    if (pgclient_send(c, 'Q', sql, strlen(sql) + 1, err))
        return err->code;
    for (uint8_t type = 0; type != 'Z' && type != 'H' && type != 'W';) {
        if (pgclient_read(task, c, &type, &body, err) || mem_check(c->account, err))
            return err->code;
        if (!strchr("TDCZHW", type) ||
            (type == 'D' && rows &&
             !read_row(&body, width, arena, pgclient_add_row(rows, width, arena))))
            return pgclient_reject(type, err);
    }
    return 0;
}

int pgclient_read_copy(struct task *task, struct pgclient *c, struct buf_reader *data, bool *is_end,
                       struct err *err)
{
    uint8_t type = 'c';
    while (type == 'c')
        if (pgclient_read(task, c, &type, data, err))
            return err->code;
    *is_end = type == 'C';
    return type == 'd' || type == 'C' ? 0 : pgclient_reject(type, err);
}
