/* backup_inspect.c: lists the points in time that a backup can restore, and verifies its contents.
 * Neither needs a cluster. */
#include <stdio.h>

#include "client/backup/backup.h"
#include "client/backup/backup_drops.h"
#include "client/backup/backup_partial.h"
#include "client/backup/backup_text.h"

static unsigned long long count_bytes(const struct backup_chain *c)
{
    unsigned long long bytes = 0;
    for (size_t i = 0; i < c->n_files; i++)
        bytes += c->files[i]->size_bytes + c->files[i]->data_bytes;
    return bytes;
}

/* A contiguous range of restorable points in time, with totals for the files that cover it. */
struct restorable_range {
    hlc_time from, to;
    const struct backup_file *last; /* A file that lacks tables has a range of its own. */
    unsigned long long files, rows, bytes;
};

static bool next_restorable_range(const struct backup_chain *c, size_t *at,
                                  struct restorable_range *s)
{
    *s = (struct restorable_range){0};
    for (size_t end = *at; end < c->n_files; end++) {
        const struct backup_file *f = c->files[end];
        if (f->is_checkpoint)
            continue;
        if (s->from && (f->from != s->to || !backup_is_whole(f) || !backup_is_whole(s->last)))
            break;
        s->last = f;
        s->from = s->from ? s->from : f->from;
        s->to = f->ts;
        for (; *at <= end; ++*at) {
            s->files++;
            s->rows += c->files[*at]->n_versions;
            s->bytes += c->files[*at]->size_bytes + c->files[*at]->data_bytes;
        }
    }
    return s->from != 0;
}

static void end_json(const struct backup_job *job, const char *closing)
{
    printf("%s%s", closing, job->names_place ? ",\"place\":" : "");
    if (job->names_place)
        print_json("\"%s\"", job->chain.store->place);
    printf("}\n");
}

int backup_list(struct backup_job *job, struct err *err)
{
    const struct backup_chain *c = &job->chain;
    struct restorable_range s;
    if (job->json)
        print_json("{\"cluster\":\"%s\",\"files\":%zu,\"bytes\":%llu,\"moments\":[",
                   c->files[0]->cluster, c->n_files, count_bytes(c));
    else
        printf("backup of cluster %.8s, %s\n%-29s  %-29s  %6s  %12s  %9s\n", c->files[0]->cluster,
               backup_text_size(count_bytes(c)).s, "restorable as of", "and every moment up to",
               "files", "rows", "size");
    for (size_t at = 0, n = 0; next_restorable_range(c, &at, &s); n++) {
        if (job->json)
            print_json(
                "%s{\"from\":\"%s\",\"to\":\"%s\",\"files\":%llu,\"rows\":%llu,\"bytes\":%llu",
                n ? "," : "", backup_text_timestamp(s.from).s, backup_text_timestamp(s.to).s,
                s.files, s.rows, s.bytes);
        else
            printf("%-29s  %-29s  %6llu  %12llu  %9s\n", backup_text_timestamp(s.from).s,
                   s.to > s.from ? backup_text_timestamp(s.to).s : "", s.files, s.rows,
                   backup_text_size(s.bytes).s);
        backup_print_missing(s.last, "  PARTIAL, without the tables", job->json);
        if (job->json)
            printf("}");
    }
    if (job->json)
        printf("],\"drops\":[");
    backup_drops_print(job);
    if (job->json)
        end_json(job, "]");
    return backup_chain_check_files(c, err);
}

/* A run is read with its first segment, and may extend into the later files of its round. */
static int verify_file(const struct backup_chain *chain, const struct backup_file *f,
                       struct backup_bar *bar, struct err *err)
{
    int rc = f->is_from_summary ? backup_file_verify_index(f, err) : 0;
    if (chain->yield)
        chain->yield(chain->yield_context);
    for (const struct backup_run *run = f->runs; run && !rc; run = run->next) {
        if (run->data_number && backup_run_verify_data_file(run, err))
            return err->code;

        struct backup_cursor c = {.run = run};
        while (!run->is_continuation && !(rc = backup_cursor_next(&c, err)) && c.version.kind) {
            bar->done++;
            if (buf_reader_left(&c.in))
                continue;
            const struct backup_file *read = c.segment->file;
            backup_progress_bar(bar, "%s: %s of %s", read->path,
                                backup_text_size(c.segment->offset + c.passed_bytes).s,
                                backup_text_size(read->size_bytes + read->data_bytes).s);
            if (chain->yield)
                chain->yield(chain->yield_context);
        }
        backup_cursor_done(&c);
    }
    return rc;
}

int backup_verify_chain(const struct backup_chain *c, const struct backup_file **latest,
                        struct err *err)
{
    struct backup_bar bar = {0};
    for (size_t i = 0; i < c->n_files; i++)
        bar.total += c->files[i]->n_versions;
    *latest = NULL;
    *err = c->broken;
    for (size_t i = 0; i < c->n_files && !verify_file(c, c->files[i], &bar, err); i++)
        *latest = c->files[i]->from ? c->files[i] : *latest;
    backup_progress_clear();
    return err->code;
}

int backup_verify(struct backup_job *job, struct err *err)
{
    const struct backup_chain *c = &job->chain;
    const struct backup_file *latest;
    int rc = backup_verify_chain(c, &latest, err);
    hlc_time good = latest ? latest->ts : 0;
    if (rc && good)
        return err_detail(err, "The backup is intact up to %s.", backup_text_timestamp(good).s);
    if (rc)
        return rc;
    if (!latest)
        return err_set(err, ERR_SERIALIZATION_FAILURE, "the first backup was not finished");
    if (job->json)
        print_json("{\"as_of\":\"%s\",\"files\":%zu,\"bytes\":%llu", backup_text_timestamp(good).s,
                   c->n_files, count_bytes(c));
    else
        printf("%s up to %s: every byte of %zu files is as it was written, %s\n",
               backup_is_whole(latest) ? "whole" : "PARTIAL", backup_text_timestamp(good).s,
               c->n_files, backup_text_size(count_bytes(c)).s);
    backup_print_missing(latest, "the latest point in time lacks the tables", job->json);
    if (job->json)
        end_json(job, "");
    return 0;
}
