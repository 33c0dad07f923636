/* Fuzzes the decoder of journal entries. What it accepts must be safe to read and to store. */
#include <assert.h>

#include "server/monitor/history/journal_log.h"
#include "tests/fuzz/fuzz_main.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct journal_log log = {.bytes_max = 256, .step_us = 10};
    struct buf_reader in = buf_reader_of(data, size);
    const char *texts[JOURNAL_FIELD_COUNT];
    for (struct journal_entry entry; journal_entry_take(&in, &entry);) {
        journal_entry_read(&entry, texts);
        for (int field = 0; field < JOURNAL_FIELD_COUNT; field++)
            assert(!texts[field] || strlen(texts[field]) < entry.len);
        journal_log_add(&log, &entry);
        assert(log.size_bytes <= log.bytes_max);
    }
    journal_log_done(&log);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    for (uint64_t time_us = 0; time_us < 1000; time_us += prng_below(prng, 100)) {
        struct buf fields = {0};
        journal_put_number(&fields, FIELD_pid, 1 + prng_below(prng, 3));
        journal_put_text(&fields, FIELD_query, "select $1");
        journal_entry_put(out, &(struct journal_entry){time_us, time_us, prng_below(prng, 3),
                                                       fields.data, fields.len});
        buf_done(&fields);
    }
}
