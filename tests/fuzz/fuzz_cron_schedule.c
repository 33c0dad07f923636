/* Fuzzes the parser of pg_cron's schedules. A due time must be inside the searched period. */
#include <assert.h>

#include "extensions/pg_cron/schedule.h"
#include "tests/fuzz/fuzz_main.h"

enum { AFTER_S = 800000000, NOW_S = AFTER_S + 4000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf text = {0};
    struct cron_schedule schedule;
    buf_put(&text, data, size);
    if (cron_schedule_parse(buf_text(&text), &schedule)) {
        int64_t due_s = cron_schedule_find_due(&schedule, NULL, AFTER_S, NOW_S);
        assert(!due_s || (due_s > AFTER_S && due_s <= NOW_S));
    }
    buf_done(&text);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const texts[] = {"*/5 1-23/2,0 $ jan-DEC sun,7", "* * * * *", "59 seconds",
                                        "@hourly", "0,30 * 1-31 */3 mon-fri"};
    buf_put_text(out, texts[prng_below(prng, sizeof texts / sizeof *texts)]);
}
