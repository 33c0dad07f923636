/* Fuzzes how postgres_fdw reads the answer of a server. It must accept every generated answer. */
#include <assert.h>

#include "extensions/postgres_fdw/connection.h"
#include "tests/fuzz/fuzz_main.h"

enum { COLUMN_COUNT = 2 };

struct fake_server {
    struct sock sock;
    struct buf_reader answer;
};

static uint64_t read_clock(struct env *env)
{
    return 1;
}

static int read_answer(struct task *task, struct sock *sock, void *out, size_t len, size_t *got,
                       struct err *err)
{
    struct buf_reader *answer = &((struct fake_server *)sock)->answer;
    *got = len < buf_reader_left(answer) ? len : buf_reader_left(answer);
    if (*got)
        memcpy(out, buf_take(answer, *got), *got);
    return 0;
}

static int drop_request(struct sock *sock, const struct file_iov *iov, int count, struct err *err)
{
    return 0;
}

static void close_socket(struct sock *sock)
{
    ((struct fake_server *)sock)->answer.bad = true;
}

static int copy_row(void *out, const struct foreign_value *row, struct err *err)
{
    for (int i = 0; i < COLUMN_COUNT; i++)
        if (row[i].data)
            buf_put(out, row[i].data, row[i].len);
    return 0;
}

static int run(const uint8_t *data, size_t size)
{
    static const struct env_ops ops = {.mono_ns = read_clock,
                                       .sock_read = read_answer,
                                       .sock_queue = drop_request,
                                       .sock_close = close_socket};
    static struct session session;
    struct env env = {&ops};
    struct fake_server server = {{&env}, buf_reader_of(data, size)};
    struct cat_object object = {.name = "s"};
    struct fdw_connection c = {.session = &session,
                               .server = &object,
                               .client = {.account = &session.account, .sock = &server.sock}};
    struct buf rows = {0};
    struct fdw_statement fetch = {"FETCH", NULL, 0, copy_row, &rows, COLUMN_COUNT};
    struct task task;
    struct err err;
    task_init_thread(&task, &env);
    int rc = fdw_connection_run(&task, &c, &fetch, 1, &err);
    assert(!c.is_busy && rows.len <= size);
    fdw_connection_close(&c);
    buf_done(&rows);
    return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    run(data, size);
    return 0;
}

#define PUT(out, type, body)                                                                       \
    (buf_put_u8(out, type), buf_put_be32(out, sizeof(body) + 3),                                   \
     buf_put(out, body, sizeof(body) - 1))

void fuzz_draw(struct prng *prng, struct buf *out)
{
    bool fails = !prng_below(prng, 3);
    PUT(out, '1', "");
    for (uint64_t rows = prng_below(prng, 4); rows > 0; rows--)
        PUT(out, 'D', "\0\2\0\0\0\2xy\377\377\377\377");
    if (fails)
        PUT(out, 'E', "C22012\0Mdivision by zero\0Hhint\0Wcontext\0\0");
    else
        PUT(out, 'C', "FETCH 3\0");
    PUT(out, 'Z', "T");
    int rc = run(out->data, out->len);
    assert(rc == (fails ? ERR_DIVISION_BY_ZERO : 0));
}
