/* backup_restore.c: runs a restore, and resumes it after failures (base/encoding/restore_wire.h).
 *
 * A job is identified by the backup and by the command's arguments, so the same command finds the
 * job of an earlier process.
 */
#include <stdio.h>

#include "base/err_text.h"
#include "base/hash.h"
#include "base/utf8.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_partial.h"
#include "client/backup/loss_gate.h"
#include "client/backup/restore_send.h"

enum { RETRY_US = 500000, PATIENCE_US = 120000000, ABANDON_MS_MAX = 20000, LIST_BYTES_MAX = 200 };

struct attempts {
    struct restoring r;
    struct buf key;
    bool is_one_transaction, is_committing, has_succeeded;
};

/* Returns the file that covers the requested point in time, or sets `err` and returns NULL. Users
 * give times in microseconds, so a file that ends within the requested microsecond also matches. */
static const struct backup_file *find_moment(const struct backup_job *job, hlc_time as_of,
                                             struct err *err)
{
    const struct backup_file *before = NULL, *after = NULL;
    for (size_t i = 0; i < job->chain.n_files && !after; i++) {
        const struct backup_file *f = job->chain.files[i];
        if (f->from && as_of && f->from > as_of)
            after = f;
        else if (f->from)
            before = f;
    }
    if (before && (as_of ? hlc_micros(as_of) <= hlc_micros(before->ts) : !job->chain.broken.code))
        return before;
    if (!after && job->chain.broken.code)
        *err = job->chain.broken;
    else
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "the backup does not contain the point in time %s",
                as_of ? backup_text_timestamp(as_of).s : "for which it was started");
    err_hint(err,
             "The nearest values for --as-of: %s before, %s after. \"cairnctl backup ls\" lists "
             "all recovery points.",
             before ? backup_text_timestamp(before->ts).s : "none",
             after ? backup_text_timestamp(after->from).s : "none");
    return NULL;
}

static int choose_moment(struct restoring *r, hlc_time as_of, struct err *err)
{
    r->file = find_moment(r->job, as_of, err);
    if (!r->file)
        return err->code;
    r->moment = as_of && as_of < r->file->ts ? as_of : r->file->ts;
    if (r->file->level > r->job->link.level)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "the backup has cluster version %u, which is newer than this cluster's "
                       "version %u: upgrade the cluster and finalize the upgrade",
                       r->file->level, r->job->link.level);
    return 0;
}

/* Fails if the backup lacks a table in `plan`, unless that is allowed. */
static int check_complete(const struct restoring *r, struct buf_reader plan, struct err *err)
{
    const struct backup_job *job = r->job;
    const struct backup_file *earlier = NULL;
    struct backup_table table;
    bool lacks = false;
    while (!lacks && backup_table_take(&plan, &table))
        lacks = backup_lacks_table(r->file, table.storage);
    bool has_doubts = r->file->has_doubts && !*job->table.schema;
    if (!(lacks || has_doubts) || job->allows_partial)
        return 0;
    for (size_t i = 0; job->chain.files[i] != r->file; i++)
        if (job->chain.files[i]->from && backup_is_whole(job->chain.files[i]))
            earlier = job->chain.files[i];
    struct buf names = {0};
    backup_name_missing(r->file, &names);
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the backup as of %s is partial: it lacks %s%s", backup_text_timestamp(r->moment).s,
            lacks ? "the tables " : "the writes of undecided transactions",
            lacks ? buf_text(&names) : "");
    buf_done(&names);
    return err_hint(err, "The last complete point in time for --as-of is: %s.%s",
                    earlier ? backup_text_timestamp(earlier->ts).s : "none",
                    *job->table.schema ? ""
                                       : " With --allow-partial, these tables are left empty.");
}

/* ---- the job ---- */

static void describe(const struct backup_job *job, struct buf *out)
{
    if (job->scope == RESTORE_CLUSTER)
        buf_printf(out, "restore the cluster");
    else if (job->scope == RESTORE_DATABASE)
        buf_printf(out, "restore database %s as %s", job->table.table, job->as.table);
    else if (job->scope == RESTORE_SCHEMA)
        buf_printf(out, "restore schema %s as %s", job->table.schema, job->as.schema);
    else if (job->table_list)
        buf_printf(out, "restore tables %.*s%s%s",
                   (int)utf8_cut(job->table_list, strlen(job->table_list), LIST_BYTES_MAX),
                   job->table_list, *job->as.schema ? " into " : "", job->as.schema);
    else
        buf_printf(out, "restore table %s.%s as %s.%s", job->table.schema, job->table.table,
                   job->as.schema, job->as.table);
}

static void make_key(const struct backup_job *job, struct buf *out)
{
    describe(job, out);
    buf_printf(out, " %d %llu ", job->scope, (unsigned long long)job->as_of);
    for (int i = 0; i < BACKUP_SUM_BYTES; i++)
        buf_printf(out, "%02x", job->chain.files[0]->sum[i]);
    if (job->table_list) /* The description may have only its start. */
        buf_printf(out, " %llx",
                   (unsigned long long)hash_bytes(job->table_list, strlen(job->table_list), 0));
}

/* A job keeps its point in time, even if the backup has grown since it began. */
static int find_job(struct attempts *a, struct err *err)
{
    struct backup_link *link = &a->r.job->link;
    struct buf *request = backup_link_request(link, RESTORE_ASK_FIND);
    buf_put_sized(request, a->key.data, a->key.len);
    buf_put_le64(request, a->r.job_id);
    if (backup_link_ask(link, err))
        return err->code;
    struct buf_reader in = buf_reader_of(link->answer.data, link->answer.len);
    unsigned long long id = buf_take_le64(&in);
    hlc_time moment = buf_take_le64(&in);
    a->has_succeeded = buf_take_u8(&in);
    a->is_committing = false;
    if (!moment || a->r.job_id)
        return 0;
    fprintf(stderr, "cairnctl: resuming job %llu, as of %s\n", id, backup_text_timestamp(moment).s);
    return choose_moment(&a->r, moment, err);
}

static int start_job(struct attempts *a, struct err *err)
{
    struct restoring *r = &a->r;
    struct backup_link *link = &r->job->link;
    struct buf *request = backup_link_request(link, RESTORE_ASK_START);
    size_t begun = buf_begin_sized(request);
    describe(r->job, request);
    buf_printf(request, " as of %s", backup_text_timestamp(r->moment).s);
    buf_end_sized(request, begun);
    if (backup_link_ask(link, err))
        return err->code;
    struct buf_reader in = buf_reader_of(link->answer.data, link->answer.len);
    r->job_id = buf_take_le64(&in);
    r->epoch = buf_take_le64(&in);
    if (in.bad)
        return backup_link_fail_answer(err);
    if (r->job->detaches)
        backup_detach_finish(r->job_id, r->job->json);
    r->job->detaches = false;
    backup_link_request(link, RESTORE_ASK_STAGE);
    if (backup_link_ask(link, err))
        return err->code;
    buf_reset(&r->positions);
    buf_put(&r->positions, link->answer.data, link->answer.len);
    return 0;
}

/* Ends the job as failed, or as canceled if `reason` is empty. Returns whether it has ended. */
static bool abandon_job(struct attempts *a, const char *reason)
{
    struct backup_link *link = &a->r.job->link;
    struct err failure;
    link->is_interrupted = NULL;
    link->silence_ms_max = ABANDON_MS_MAX;
    if (backup_link_connect(link, &failure))
        return false;
    struct buf *request = backup_link_request(link, RESTORE_ASK_ABANDON);
    buf_put_le64(request, a->r.job_id);
    buf_put_le64(request, a->r.epoch);
    buf_put_sized(request, reason, strlen(reason));
    if (backup_link_ask(link, &failure))
        return false;
    a->has_succeeded = link->answer.len && link->answer.data[0];
    a->is_committing = false;
    (void)!backup_link_finish(link, &failure);
    return true;
}

/* ---- attempts ---- */

static int end_statement(struct backup_link *link, uint8_t request, struct err *err)
{
    backup_link_request(link, request);
    return backup_link_ask(link, err) ? err->code : backup_link_finish(link, err);
}

static int attempt(struct attempts *a, struct err *err)
{
    struct restoring *r = &a->r;
    struct backup_link *link = &r->job->link;
    link->probes = !a->is_one_transaction;
    if (!a->is_one_transaction && find_job(a, err))
        return err->code;
    if (a->has_succeeded)
        return end_statement(link, RESTORE_ASK_LEAVE, err);
    if (restore_send_plan(r, err) ||
        check_complete(r, buf_reader_of(r->tables.data, r->tables.len), err))
        return err->code;
    if (!a->is_one_transaction && (start_job(a, err) || restore_send_staged(r, err)))
        return err->code;
    if (restore_send_final(r, err))
        return err->code;
    restore_send_close(r, true);
    if (r->job->dry_run)
        return end_statement(link, RESTORE_ASK_LEAVE, err);
    a->is_committing = true;
    if (end_statement(link, BACKUP_ASK_COMMIT, err))
        return err->code;
    buf_reset(&r->notes);
    buf_put(&r->notes, link->answer.data, link->answer.len);
    return 0;
}

static bool is_transient(int code)
{
    return backup_link_may_retry(code) || strncmp(err_sqlstate(code), "40", 2) == 0;
}

/* Returns whether the same command can continue after an operator has removed the cause. */
static bool may_resume(int code)
{
    return is_transient(code) || strncmp(err_sqlstate(code), "53", 2) == 0 ||
           code == ERR_IO_ERROR || code == ERR_DUPLICATE_TABLE || code == ERR_DUPLICATE_DATABASE ||
           code == ERR_LOCK_NOT_AVAILABLE || code == ERR_INVALID_AUTHORIZATION_SPECIFICATION ||
           code == RESTORE_LOSS_ERROR;
}

static bool is_interrupted(const struct backup_link *link)
{
    return link->is_interrupted && *link->is_interrupted;
}

/* Repeats the attempt until it has made no progress for PATIENCE_US. */
static int persist(struct attempts *a, struct err *err)
{
    struct restoring *r = &a->r;
    uint64_t furthest = 0, deadline_us = 0;
    int rc = attempt(a, err);
    for (; rc && !a->has_succeeded; r->was_paused = false) {
        restore_send_close(r, false);
        if (!r->job_id || !is_transient(rc) || is_interrupted(&r->job->link))
            break;
        if (!deadline_us || r->bar.done > furthest || r->was_paused) {
            furthest = r->bar.done;
            deadline_us = backup_clock_us() + PATIENCE_US;
            backup_progress_clear();
            fprintf(stderr, "cairnctl: %s; job %llu continues from its checkpoints\n", err->message,
                    (unsigned long long)r->job_id);
        } else if (backup_clock_us() > deadline_us) {
            break;
        }
        backup_env_disconnect(&r->job->link);
        backup_sleep_us(RETRY_US);
        rc = backup_link_connect(&r->job->link, err) ? err->code : attempt(a, err);
    }
    return rc;
}

/* Turns the node's RESTORE_LOSS_ERROR into the refusal of the gate. */
static int refuse_loss(const struct attempts *a, struct err *err)
{
    struct loss_gate gate = {0};
    struct buf scratch = {0};
    for (const char *line = err_text_get(err, ERR_FIELD_DETAIL, &scratch); *line;) {
        int len = (int)strcspn(line, "\n");
        loss_gate_add(&gate, "%.*s", len, line);
        line += len + (line[len] != 0);
    }
    buf_done(&scratch);

    int rc = loss_gate_pass(&gate, err);
    if (!a->r.job_id)
        return rc;
    return err_detail(
        err, "The loaded rows are kept until you resume, or run \"cairnctl job cancel %llu\".",
        (unsigned long long)a->r.job_id);
}

static int run(struct attempts *a, struct err *err)
{
    struct backup_link *link = &a->r.job->link;
    const volatile sig_atomic_t *interrupt = link->is_interrupted;
    int rc = persist(a, err);
    if (rc && a->r.job_id && !a->has_succeeded && (is_interrupted(link) || !may_resume(rc)) &&
        abandon_job(a, is_interrupted(link) ? "" : err->message))
        a->r.job_id = 0;
    if (rc == ERR_COLLATION_MISMATCH && !a->is_one_transaction && !a->r.job_id) {
        fprintf(stderr, "cairnctl: %s; starting again as one transaction, which cannot resume\n",
                err->message);
        a->is_one_transaction = true;
        link->is_interrupted = interrupt;
        link->silence_ms_max = 0;
        rc = backup_link_connect(link, err) ? err->code : attempt(a, err);
    }
    if (a->has_succeeded && (a->r.job->scope == RESTORE_TABLE || a->r.job->scope == RESTORE_SCHEMA))
        fprintf(stderr,
                "cairnctl: interrupted after the commit; foreign keys may remain NOT VALID\n");
    if (!rc || a->has_succeeded)
        return 0;
    if (rc == RESTORE_LOSS_ERROR && *err->detail)
        return refuse_loss(a, err);
    if (a->is_committing)
        return err_detail(
            err, "The failure occurred during the commit, so either everything or nothing was "
                 "restored. Run the command again: it is refused if the restore succeeded.");
    if (!a->r.job_id)
        return err_detail(err, "Nothing was restored.");
    return err_detail(
        err,
        "Nothing was restored. Run the same command to resume, or \"cairnctl job cancel %llu\".",
        (unsigned long long)a->r.job_id);
}

/* ---- the result ---- */

/* Scripts read the one line that describes a bare table, so its notes go to the standard error. */
static void print_notes(const struct restoring *r)
{
    struct buf_reader in = buf_reader_of(r->notes.data, r->notes.len);
    bool is_bare = r->job->scope == RESTORE_BARE_TABLE;
    for (const char *separator = ""; buf_reader_left(&in) && !in.bad; separator = ",") {
        char text[1000];
        size_t len = 0;
        const char *note = (const char *)buf_take_sized(&in, &len);
        snprintf(text, sizeof text, "%.*s", (int)len, note ? note : "");
        if (r->job->json)
            print_json("%s\"%s\"", separator, text);
        else
            fprintf(is_bare ? stderr : stdout, "%s\n", text);
    }
    if (is_bare && r->notes.len && !r->job->json)
        fprintf(stderr, "With --complete, defaults, constraints and triggers are kept.\n");
}

static void print_result(const struct restoring *r)
{
    const struct backup_job *job = r->job;
    const char *done = job->dry_run ? "would restore" : "restored";
    const char *extent = job->scope == RESTORE_BARE_TABLE ? "; no defaults, checks or foreign keys"
                         : r->notes.len                   ? "; complete except as noted above"
                                                          : "; complete";
    struct backup_text moment = backup_text_timestamp(r->moment);
    backup_progress_clear();
    if (!job->json)
        print_notes(r);
    if (job->json)
        print_json("{\"as_of\":\"%s\",\"tables\":%u,\"rows\":%llu,\"dry_run\":%s", moment.s,
                   r->table_count, r->row_count, job->dry_run ? "true" : "false");
    else if (job->table_list || job->scope == RESTORE_SCHEMA)
        printf("%s%s%s as of %s: %u tables, %llu rows%s\n", done,
               !*job->as.schema  ? ""
               : job->table_list ? " into schema "
                                 : " schema ",
               job->as.schema, moment.s, r->table_count, r->row_count, extent);
    else if (*job->as.schema)
        printf("%s %s.%s as of %s: %llu rows, keys and indexes%s\n", done, job->as.schema,
               job->as.table, moment.s, r->row_count, extent);
    else
        printf("%s%s%s as of %s: %u tables, %llu rows\n", done, *job->as.table ? " database " : "",
               job->as.table, moment.s, r->table_count, r->row_count);
    if (job->scope == RESTORE_CLUSTER || job->allows_partial)
        backup_print_missing(r->file, "left empty:", job->json);
    if (job->json && job->scope != RESTORE_CLUSTER) {
        printf(",\"notes\":[");
        print_notes(r);
        printf("]");
    }
    if (job->json)
        printf("}\n");
}

int backup_restore(struct backup_job *job, struct err *err)
{
    struct attempts a = {.r.job = job, .is_one_transaction = job->dry_run};
    if (choose_moment(&a.r, job->as_of, err))
        return err->code;
    make_key(job, &a.key);
    int rc = run(&a, err);
    if (!rc)
        print_result(&a.r);
    buf_done(&a.key);
    buf_done(&a.r.tables);
    buf_done(&a.r.positions);
    buf_done(&a.r.notes);
    return rc;
}
