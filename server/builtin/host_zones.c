/* host_zones.c: produces the rows of pg_timezone_names and pg_timezone_abbrevs. */
#include <ctype.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "server/builtin/host_int.h"
#include "types/type/datetime/abbrev_set.h"
#include "types/type/datetime/datetime.h"
#include "types/type/datetime/tz.h"

static void add_zone(struct system_rows *rows, const char *name, const char *abbrev,
                     const struct tz_offset *offset)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct interval east = {.us = (int64_t)offset->seconds * 1000000};
    struct datum value = interval_datum(&east, &arena);
    system_row_begin(rows);
    if (name)
        system_row_text(rows, "name", name);
    system_row_text(rows, "abbrev", abbrev);
    system_row_datum(rows, "utc_offset", &value);
    system_row_int(rows, "is_dst", offset->dst);
    arena_done(&arena);
}

void host_add_zone_abbrevs(struct system_rows *rows, const struct session *s)
{
    struct tz_offset offset;
    const char *name = "";
    while ((name = abbrev_set_next(s->settings->env.abbrev_set, name, &offset))) {
        char upper[TZ_ABBREV_MAX] = {0};
        for (size_t k = 0; name[k] && k + 1 < sizeof upper; k++)
            upper[k] = (char)toupper((unsigned char)name[k]);
        add_zone(rows, NULL, upper, &offset);
    }
}

struct zone_line {
    struct zone_line *next;
    const char *name;
    struct tz_offset offset;
};

struct zone_job {
    /* Not charged to a memory account, because accounts belong to a core and the job runs on
     * another thread. */
    struct arena arena;
    struct zone_line *first, **end;
    int64_t now_us;
    struct err *err;
    int rc;
};

static int read_zone(struct task *task, struct zone_job *job, const char *name)
{
    struct buf data = {0};
    enum fs_result result;
    int rc = env_zoneinfo(task, name, &data, &result, job->err);
    const struct tz *zone =
        !rc && result == FS_OK ? tz_parse(name, data.data, data.len, &job->arena) : NULL;
    if (zone) {
        struct zone_line *line = arena_new(&job->arena, struct zone_line);
        *line = (struct zone_line){.name = name, .offset = tz_at(zone, job->now_us)};
        *job->end = line;
        job->end = &line->next;
    }
    buf_done(&data);
    return rc ? rc : compute_check(100, job->err);
}

/* Reads all time zone files. There are about a thousand, so this runs on a worker thread, which may
 * block. */
static void read_zones(struct task *task, void *arg)
{
    struct zone_job *job = arg;
    struct buf names = {0};
    enum fs_result result;
    job->rc = env_zoneinfo(task, "", &names, &result, job->err);
    char *name = arena_strndup(&job->arena, buf_text(&names), names.len), *end;
    for (; !job->rc && (end = strchr(name, '\n')); name = end + 1) {
        *end = 0;
        job->rc = read_zone(task, job, name);
    }
    buf_done(&names);
}

int host_add_zones(struct system_rows *rows, const struct session *s, struct err *err)
{
    struct zone_job job = {.now_us = s->txn.start_us, .err = err};
    arena_init(&job.arena, NULL);
    job.end = &job.first;
    job_run_cancelable(task_running(), read_zones, &job);
    for (const struct zone_line *line = job.first; line && !job.rc; line = line->next) {
        add_zone(rows, line->name, line->offset.abbrev, &line->offset);
        compute_tick(10);
    }
    arena_done(&job.arena);
    return job.rc;
}
