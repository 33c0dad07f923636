/* Fuzzes the decoders of a job's record and progress. Accepted input must survive a round trip. */
#include <assert.h>

#include "server/job/job_record.h"
#include "tests/fuzz/fuzz_main.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct job_record record, copy;
    struct job_progress progress;
    struct buf bytes = {0};
    struct err err;
    if (!job_record_decode(buf_reader_of(data, size), &record, &err)) {
        job_record_encode(&record, &bytes);
        int rc = job_record_decode(buf_reader_of(bytes.data, bytes.len), &copy, &err);
        assert(!rc && copy.epoch == record.epoch && copy.error.code == record.error.code);
        assert(*job_state_name(&copy) && *job_kind_name(copy.kind));
    }
    if (!job_progress_decode(buf_reader_of(data, size), &progress, &err))
        assert(strlen(progress.phase) < sizeof progress.phase);
    buf_done(&bytes);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct job_record record = {.id = 1, .epoch = prng_below(prng, 1000), .description = "check"};
    err_set(&record.error, ERR_QUERY_CANCELED, "canceled");
    if (prng_below(prng, 2))
        job_record_encode(&record, out);
    else
        job_progress_encode(&(struct job_progress){.done = record.epoch, .phase = "copying"}, out);
}
