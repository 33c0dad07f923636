/* Fuzzes the responses of helper processes, whose memory a library may have corrupted. A failure
 * must be a valid error that names one of the rows. */
#include <assert.h>

#include "base/os/helper_process.h"
#include "tests/fuzz/fuzz_main.h"
#include "types/func/isolated_batch.h"

enum { ROW_COUNT = 3, FIRST_POSITION = 5 };

static struct buf_reader given;
static struct buf *drawn; /* While it is set, calls compute their response into it. */

/* This replaces the function of the same name in base/os. */
int helper_process_call(const struct helper_request *request, struct arena *arena,
                        struct buf_reader *response, struct err *err)
{
    struct buf_reader in = buf_reader_of(request->data, request->len);
    if (drawn)
        request->fn(&in, drawn);
    *response = drawn ? buf_reader_of(drawn->data, drawn->len) : given;
    return 0;
}

static int compute_row(struct kern_row *r, struct err *err)
{
    static const char text[] = "a result that is too long to be inline";
    int64_t len = r->arg[0].u.i64;
    if (len >= (int64_t)sizeof text)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%*s", (int)len * 10, text);
    return len ? give_bytes(r, text, (size_t)len) : give_null(r);
}

static void run_batch(int64_t first_len)
{
    static const struct func_info info = {.name = "fuzzed"};
    struct arena arena;
    struct vec out;
    struct err err = {0};
    arena_init(&arena, NULL);
    vec_alloc(&out, PHYS_BYTES, ROW_COUNT, &arena);

    struct isolated_batch batch = {&info, compute_row, &out, &arena};
    uint32_t failed = 0;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < ROW_COUNT; i++) {
        struct datum len = datum_i64(first_len + i);
        rc = isolated_batch_add(&batch, FIRST_POSITION + i, i, &len, 1, &err);
    }

    if (isolated_batch_finish(&batch, rc, &failed, &err)) {
        assert(err.code > ERR_OK && err.code < ERR_COUNT);
        assert(memchr(err.message, 0, sizeof err.message));
        assert(failed >= FIRST_POSITION && failed < FIRST_POSITION + ROW_COUNT);
    }
    arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    given = buf_reader_of(data, size);
    run_batch(0);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static struct isolated_version version = {"library"};
    if (!version.text)
        isolated_batch_note_version(&version, "1.0");

    drawn = out;
    run_batch((int64_t)prng_below(prng, 50));
    drawn = NULL;
}
