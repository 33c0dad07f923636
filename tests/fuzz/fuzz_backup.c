/* Fuzzes the decoders of backup files and messages, bypassing their checksums. An index must refer
 * only to its own bytes, and decoded row versions must survive a round trip. It also fuzzes the
 * parsers of S3 credentials, XML responses, schedules and events. */
#include <assert.h>

#include "base/config/backup_schedule.h"
#include "base/encoding/backup_events.h"
#include "client/backup/backup_assignment.h"
#include "client/backup/backup_file.h"
#include "client/backup/backup_link.h"
#include "client/s3/s3_text.h"
#include "client/s3/s3_xml.h"
#include "tests/fuzz/fuzz_main.h"

enum { ENTRY_BYTES = 8 + BACKUP_SUM_BYTES };

static void try_index(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct backup_file file = {.has_segments = size && data[0] & 2};
    file.has_indexes = file.has_segments && data[0] & 1;
    file.has_parts = file.has_segments && data[0] & 4;
    arena_init(&arena, NULL);
    uint64_t end = backup_index_decode(data, size, &arena, &file);
    for (const struct backup_run *run = file.runs; end && run; run = run->next) {
        assert(run->blocks + (size_t)run->n_blocks * ENTRY_BYTES <= data + size);
        const struct backup_run *next = run->next;
        while (next && next->data_number)
            next = next->next;
        assert(run->data_number || run->offset + run->n_blocks <= (next ? next->offset : end));
        assert(!run->pass.after_len || run->pass.after + run->pass.after_len <= data + size);
    }
    arena_done(&arena);
}

static void try_origin(const uint8_t *data, size_t size)
{
    struct buf_reader in = buf_reader_of(data, size);
    struct backup_origin origin;
    struct backup_staged table;
    struct buf out = {0};
    if (!backup_origin_take(&in, &origin))
        return;
    backup_origin_put(&out, &origin);
    assert(out.len <= size);
    for (in = origin.staged; backup_staged_take(&in, &table);)
        assert(table.shard_count && buf_reader_left(&table.schema) < size);
    assert(!in.bad);
    buf_done(&out);
}

static void try_schedule(const uint8_t *data, size_t size)
{
    static struct backup_schedule schedule, again;
    struct buf text = {0};
    struct err err;
    buf_put(&text, data, size);
    if (!backup_schedule_parse(buf_text(&text), &schedule, &err)) {
        buf_reset(&text);
        for (int field = 0; field < SCHEDULE_FIELD_COUNT; field++)
            if (*schedule.values[field])
                backup_schedule_put(&text, field, schedule.values[field]);
        int rc = backup_schedule_parse(buf_text(&text), &again, &err);
        assert(!rc && memcmp(schedule.values, again.values, sizeof again.values) == 0);
        uint64_t now_us = size * UINT64_C(12345678901234), every_us = schedule.every_us;
        uint64_t next_us = backup_schedule_next_us(&schedule, now_us);
        assert(next_us > now_us && next_us <= now_us + every_us);
        assert(next_us % every_us == schedule.at_us % every_us);
    }
    buf_done(&text);
}

static void try_events(const uint8_t *data, size_t size)
{
    struct backup_events events, merged = {0};
    if (!backup_events_decode(buf_reader_of(data, size), &events))
        return;
    backup_events_merge(&merged, &events);
    uint32_t changed =
        backup_events_merge(&merged, &events) | backup_events_merge(&events, &merged);
    assert(!changed);
}

static void try_s3_texts(const uint8_t *data, size_t size)
{
    static struct s3_credentials credentials;
    struct buf_reader in = buf_reader_of(data, size);
    char key[8];
    if (s3_credentials_parse(in, "p", &credentials))
        assert(strlen(credentials.key_id) + strlen(credentials.secret) < size);
    for (enum s3_issued format = S3_ISSUED_BY_STS; format <= S3_ISSUED_BY_PROCESS; format++)
        if (s3_issued_parse(in, format, &credentials))
            assert(*credentials.secret && !strpbrk(credentials.token, " \r\n"));
    assert(s3_xml_answer_text(in, "AccessKeyId", key, sizeof key) ? strlen(key) < size : !*key);
}

static void try_assignment(const uint8_t *data, size_t size)
{
    struct backup_assignment a;
    if (backup_assignment_decode(buf_reader_of(data, size), &a))
        assert(a.pace_percent && strlen(a.place) + a.part.start_len + a.part.end_len < size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct history_version v, again;
    struct history_range range;
    struct backup_table table;
    struct buf out = {0};
    struct buf_reader in = buf_reader_of(data, size);
    for (; history_take(&in, &v); buf_reset(&out)) {
        history_put(&out, &v);
        struct buf_reader back = buf_reader_of(out.data, out.len);
        assert(history_take(&back, &again) && history_compare(&v, &again) == 0);
        assert(v.row_len == again.row_len && memcmp(v.row, again.row, v.row_len) == 0);
    }
    in = buf_reader_of(data, size);
    if (history_range_take(&in, &range))
        history_range_put(&out, &range);
    assert(out.len <= size);
    for (in = buf_reader_of(data, size); backup_table_take(&in, &table);)
        assert(strlen(table.name) < size);
    try_index(data, size);
    try_origin(data, size);
    try_s3_texts(data, size);
    try_schedule(data, size);
    try_events(data, size);
    try_assignment(data, size);
    buf_done(&out);
    return 0;
}

static void draw_origin(struct prng *prng, struct buf *out)
{
    struct buf names = {0}, tables = {0};
    for (uint64_t n = prng_below(prng, 3); n-- > 0;) {
        buf_put_sized(&names, "name", 4);
        backup_staged_put(&tables, &(struct backup_staged){n, 1, 1, buf_reader_of("schema", 6)});
    }
    backup_origin_put(out,
                      &(struct backup_origin){.prepared = buf_reader_of(names.data, names.len),
                                              .staged = buf_reader_of(tables.data, tables.len)});
    buf_done(&names);
    buf_done(&tables);
}

static void draw_index(struct prng *prng, struct buf *out)
{
    bool has_segments = prng_below(prng, 2), has_indexes = has_segments && prng_below(prng, 2);
    bool has_parts = has_segments && prng_below(prng, 2);
    memset(buf_extend(out, 84), 1 + has_segments + has_indexes + (4 * has_parts), 84);
    if (has_segments) {
        buf_put_u8(out, 2); /* The file has a summary. */
        buf_put_le64(out, 1);
        buf_put_sized(out, "drops", 5);
        buf_put_sized(out, "summary", 7);
    }
    if (has_indexes)
        draw_origin(prng, out);
    for (uint64_t runs = prng_below(prng, 4); runs-- > 0;) {
        uint32_t n = (uint32_t)prng_below(prng, 3);
        memset(buf_extend(out, 19), BACKUP_BASE + (has_indexes ? 64 : 0), 19);
        buf_put_le32(out, n);
        memset(buf_extend(out, (size_t)n * ENTRY_BYTES), 1, (size_t)n * ENTRY_BYTES);
        if (has_segments) {
            buf_put_le64(out, 1);
            buf_put_sized(out, "key", n);
        }
        if (has_indexes) { /* The run is staged, and has a pass. */
            memset(buf_extend(out, 16), 1, 16);
            buf_put_sized(out, "key", n);
        }
        if (has_parts) {
            buf_put_sized(out, "start", n);
            buf_put_sized(out, "end", n);
            buf_put_le64(out, prng_below(prng, 2) ? BACKUP_DATA_NUMBER_MIN : 0);
        }
    }
}

static void draw_issued(struct prng *prng, struct buf *out)
{
    if (prng_below(prng, 3))
        buf_put_text(out, "{\"Version\": 1, \"x\": [{\"y\": null}, \"]\"], \"AccessKeyId\": \"a\", "
                          "\"SecretAccessKey\": \"b\\/\\u002b\", \"Token\": \"c\", "
                          "\"Expiration\": \"2030-01-02T03:04:05.6+01:00\"}");
    else
        buf_put_text(out, "<Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>b"
                          "</SecretAccessKey><SessionToken>c</SessionToken><Expiration>"
                          "2030-01-02T03:04:05Z</Expiration></Credentials>");
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const uint8_t bytes[200] = "some bytes";
    if (!prng_below(prng, 4)) {
        if (prng_below(prng, 2))
            buf_put_text(out, "to=s3://b/a\\ b every=6h at=02:30 keep=90min key=file:/k pace=50");
        else
            backup_events_encode(&(struct backup_events){{{.order = 1, .text = "/backups"}}}, out);
        return;
    }
    if (!prng_below(prng, 4)) {
        draw_issued(prng, out);
        return;
    }
    if (!prng_below(prng, 3)) {
        buf_put_text(out, "[p]\naws_access_key_id = a\naws_secret_access_key=b\n"
                          "<C><K>a&amp;b</K></C><C><K>&#34;too long for it</K></C>");
        return;
    }
    if (!prng_below(prng, 8)) {
        struct backup_assignment a = {.pace_percent = 10,
                                      .range = {0, 1, 2},
                                      .part = {bytes, bytes, 2, 4},
                                      .place = "s3://b"};
        backup_assignment_put(out, &a);
        return;
    }
    if (!prng_below(prng, 8)) {
        draw_origin(prng, out);
        return;
    }
    if (prng_below(prng, 2)) {
        draw_index(prng, out);
        return;
    }
    for (uint64_t n = 1 + prng_below(prng, 5); n-- > 0;) {
        struct history_version v = {
            .kind = (uint8_t)(1 + prng_below(prng, 3)), .key = bytes, .row = bytes};
        v.ts = prng_next(prng);
        v.key_len = 1 + prng_below(prng, 20);
        v.row_len = v.kind == HISTORY_PUT ? prng_below(prng, sizeof bytes) : 0;
        history_put(out, &v);
    }
}
