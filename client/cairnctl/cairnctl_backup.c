/* cairnctl_backup.c: parses the arguments of backup and restore, and opens the store and cluster.
 */
#include "client/cairnctl/cairnctl_backup.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/err_text.h"
#include "base/os/env_uv_key.h"
#include "client/backup/backup.h"
#include "client/backup/backup_cache.h"
#include "client/backup/backup_drops.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_series.h"
#include "client/backup/backup_text.h"
#include "client/backup/backup_tracker.h"
#include "client/backup/loss_gate.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_exit.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { CREATE = 1, ARCHIVE = 2, LOOK = 4, RESTORE = 8, WRITES = CREATE | ARCHIVE };

static volatile sig_atomic_t is_interrupted;

static void note_interrupt(int number)
{
    is_interrupted = true;
}

/* Ctrl-C cancels the job. Any other signal leaves it for the same command to resume. */
static int restore_until_interrupted(struct backup_job *job, struct err *err)
{
    sigaction(
        SIGINT,
        &(struct sigaction){.sa_handler = note_interrupt, .sa_flags = SA_RESETHAND | SA_RESTART},
        NULL);
    job->link.is_interrupted = &is_interrupted;
    return backup_restore(job, err);
}

static const struct verb {
    const char *name;
    int kind;
    int (*run)(struct backup_job *job, struct err *err);
} verbs[] = {
    {"create", CREATE, backup_create_tracked},
    {"archive", ARCHIVE, backup_archive_tracked},
    {"ls", LOOK, backup_list},
    {"verify", LOOK, backup_verify},
    {"restore", RESTORE, restore_until_interrupted},
};

static int complain(const char *what, const char *of)
{
    fprintf(stderr, "cairnctl: %s \"%s\"\nTry \"cairnctl backup --help\".\n", what, of);
    return CTL_WRONG_ARGUMENTS;
}

static bool read_number(const char *text, double min, double max, double *out)
{
    char *end;
    *out = strtod(text, &end);
    return !*end && *out >= min && *out <= max;
}

static bool read_name(const char *text, const char *schema, struct backup_name *out)
{
    const char *dot = strchr(text, '.'), *table = dot ? dot + 1 : text;
    size_t schema_len = dot ? (size_t)(dot - text) : strlen(schema), table_len = strlen(table);
    if (!schema_len || schema_len >= sizeof out->schema || !table_len ||
        table_len >= sizeof out->table)
        return false;
    memcpy(out->schema, dot ? text : schema, schema_len);
    memcpy(out->table, table, table_len);
    return true;
}

static bool read_database(const char *text, struct backup_name *out)
{
    return *text && (size_t)snprintf(out->table, sizeof out->table, "%s", text) < sizeof out->table;
}

static bool read_schema(const char *text, struct backup_name *out)
{
    return *text &&
           (size_t)snprintf(out->schema, sizeof out->schema, "%s", text) < sizeof out->schema;
}

/* Sets *is_copy if a table goes to another schema than its own. */
static bool read_tables(const char *list, struct backup_job *job, bool *is_copy)
{
    job->table_list = list;
    do {
        struct backup_name name = {0};
        char item[sizeof name];
        int len = (int)strcspn(list, ",");
        if ((size_t)snprintf(item, sizeof item, "%.*s", len, list) >= sizeof item ||
            !read_name(item, "public", &name))
            return false;
        *is_copy |= *job->as.schema && strcmp(job->as.schema, name.schema) != 0;
        if (list == job->table_list) {
            job->table = name;
        } else {
            buf_put_sized(&job->further_tables, name.schema, strlen(name.schema));
            buf_put_sized(&job->further_tables, name.table, strlen(name.table));
        }
        list += len;
    } while (*list++);
    return true;
}

/* A table that takes the place of the original must enforce what that one did. */
static enum restore_scope choose_table_scope(const struct ctl_arguments *a, bool is_copy)
{
    return is_copy && !ctl_argument(a, "--complete") ? RESTORE_BARE_TABLE : RESTORE_TABLE;
}

/* Reads --tables or --schema. */
static int read_set(const struct ctl_arguments *a, struct backup_job *job)
{
    const char *tables = ctl_argument(a, "--tables"), *schema = ctl_argument(a, "--schema");
    static const char *const excluded[] = {"--table", "--no-settings", "--allow-partial"};
    const char *as = ctl_argument(a, "--as") ? ctl_argument(a, "--as") : schema;
    for (size_t i = 0; i < sizeof excluded / sizeof *excluded; i++)
        if (ctl_argument(a, excluded[i]))
            return complain("--tables and --schema cannot be combined with", excluded[i]);
    if (tables && schema)
        return complain("--tables cannot be combined with", "--schema");
    if (schema && !read_schema(schema, &job->table))
        return complain("--schema must have 1 to 63 bytes:", schema);
    if (as && !read_schema(as, &job->as))
        return complain("--as must have 1 to 63 bytes:", as);

    bool is_copy = false;
    if (tables && !read_tables(tables, job, &is_copy))
        return complain("--tables must be a comma-separated list of [SCHEMA.]NAME, not", tables);
    job->scope = schema ? RESTORE_SCHEMA : choose_table_scope(a, is_copy);
    return 0;
}

/* Reads the options that say what to restore, and how. */
static int read_scope(const struct ctl_arguments *a, struct backup_job *job)
{
    const char *table = ctl_argument(a, "--table"), *jobs = ctl_argument(a, "--jobs");
    const char *database = ctl_argument(a, "--database");
    const char *as = ctl_argument(a, "--as") ? ctl_argument(a, "--as") : table;
    double streams = 0;
    if (jobs &&
        (!read_number(jobs, 1, BACKUP_STREAMS_MAX, &streams) || streams != (uint32_t)streams))
        return complain("--jobs must be between 1 and 64, not", jobs);
    job->stream_count = (uint32_t)streams;
    job->accepts_loss = ctl_argument(a, LOSS_GATE_OPTION);
    job->omits_tablespaces = ctl_argument(a, "--no-tablespaces");
    if (ctl_argument(a, "--tables") || ctl_argument(a, "--schema"))
        return read_set(a, job);
    if (ctl_argument(a, "--no-settings") && as)
        return complain("only a restore of the whole cluster accepts", "--no-settings");
    job->omits_settings = ctl_argument(a, "--no-settings");
    if (table) {
        if (!read_name(table, "public", &job->table))
            return complain("--table must be NAME or SCHEMA.NAME, not", table);
        if (!read_name(as, job->table.schema, &job->as))
            return complain("--as must be NAME or SCHEMA.NAME, not", as);
        job->scope = choose_table_scope(a, memcmp(&job->table, &job->as, sizeof job->as) != 0);
    } else if (ctl_argument(a, "--complete")) {
        return complain("--complete requires", "--table");
    } else if (as) {
        if (!database || !read_database(database, &job->table) || !read_database(as, &job->as))
            return complain("--as requires --table or --database, and names of 1 to 63 bytes:", as);
        job->scope = RESTORE_DATABASE;
    }
    return 0;
}

static int read_values(const struct ctl_arguments *a, struct backup_job *job)
{
    const char *percent = ctl_argument(a, "--pace"), *seconds = ctl_argument(a, "--every");
    const char *part_size = ctl_argument(a, "--part-size"), *as_of = ctl_argument(a, "--as-of");
    const char *addressing = ctl_argument(a, "--addressing"), *limit = ctl_argument(a, "--timeout");
    double pace = 10, every = 5, part_mb = 0, timeout = ctl_argument(a, "--wait") ? 1e9 : 0;
    if (percent && !read_number(percent, 1, 100, &pace))
        return complain("--pace must be between 1 and 100, not", percent);
    if (seconds && !read_number(seconds, 0.01, 3600, &every))
        return complain("--every must be between 0.01 and 3600 seconds, not", seconds);
    if (part_size &&
        (!read_number(part_size, 5, 5120, &part_mb) || part_size[strspn(part_size, "0123456789")]))
        return complain("--part-size must be between 5 and 5120 megabytes, not", part_size);
    if (addressing && strcmp(addressing, "path") != 0 && strcmp(addressing, "virtual") != 0)
        return complain("--addressing must be path or virtual, not", addressing);
    if (as_of && !(job->as_of = backup_text_parse_timestamp(as_of)))
        return complain(
            "--as-of must be a date, time and zone such as '2026-12-19 14:31:07.811+01', not",
            as_of);
    if (read_scope(a, job))
        return CTL_WRONG_ARGUMENTS;
    if (limit && !(ctl_argument(a, "--wait") && read_number(limit, 0, 1e9, &timeout)))
        return complain("--timeout requires --wait and must be a number of seconds:", limit);
    if (ctl_argument(a, "--allow-partial") && ctl_argument(a, "--table"))
        return complain("--table cannot be combined with", "--allow-partial");
    if (ctl_argument(a, "--detach") && ctl_argument(a, "--dry-run"))
        return complain("--detach cannot be combined with", "--dry-run");
    job->detaches = ctl_argument(a, "--detach");
    job->allows_partial = ctl_argument(a, "--allow-partial");
    job->lock_wait_us = (uint64_t)(timeout * 1e6);
    job->pace_percent = (uint32_t)pace;
    job->adapts_pace = !percent;
    job->every_us = (uint64_t)(every * 1e6);
    job->json = ctl_argument(a, "--json");
    job->dry_run = ctl_argument(a, "--dry-run");
    return 0;
}

/* ---- connecting to the cluster ---- */

struct contacts {
    struct ctl_cluster cluster;
    const struct ctl_node *nodes[CTL_NODES_MAX]; /* The nodes whose SQL address is known. */
    const char *database;
};

static struct pg_conn *connect_node(const void *ctx, size_t at)
{
    const struct contacts *c = ctx;
    return ctl_sql_connect(&c->cluster, c->nodes[at], c->database);
}

/* Initializes `link` with the nodes whose SQL address is known. The node that answered the status
 * request will be tried first. */
static void list_nodes(struct contacts *c, struct backup_link *link)
{
    *link = (struct backup_link){.cluster = c->cluster.id, .connect = connect_node, .ctx = c};
    for (int i = 0; i < c->cluster.n_nodes; i++) {
        const struct ctl_node *node = &c->cluster.nodes[i];
        if (node->id == c->cluster.first)
            link->turn = link->n_nodes;
        if (*node->sql)
            c->nodes[link->n_nodes++] = node;
    }
}

static int connect_cluster(const struct ctl_arguments *a, struct arena *arena,
                           struct backup_link *link, struct err *err)
{
    struct contacts *c = arena_new(arena, struct contacts);
    struct ctl_contact_failure failure;
    struct buf in = {0};
    /* A database that is to be restored need not exist. */
    c->database = ctl_argument(a, "--as") && !ctl_argument(a, "--table") &&
                          !ctl_argument(a, "--tables") && !ctl_argument(a, "--schema")
                      ? NULL
                      : ctl_argument(a, "--database");
    const char *status = ctl_contact_ask(ctl_argument(a, "--url"), &c->cluster, &in, &failure);
    if (status && cluster_learn(&c->cluster, status))
        list_nodes(c, link);
    buf_done(&in);
    link->has_key = ctl_argument(a, "--key");
    if (link->cluster)
        return backup_link_connect(link, err);
    err_set(err, ERR_CONNECTION_FAILURE, "%s", failure.message);
    return err_hint(err, "%s", failure.hint);
}

/* ---- running ---- */

struct request {
    const struct verb *verb;
    const struct ctl_arguments *arguments;
    struct backup_access access;
    struct backup_job *job;
};

/* Says how to restore a table or a database that was not found. */
static void advise_restore(const struct request *q, struct err *err)
{
    const char *database = ctl_argument(q->arguments, "--database");
    char absence[100]; /* libpq gives no SQLSTATE for a refused connection. */
    snprintf(absence, sizeof absence, "database \"%s\" does not exist", database ? database : "");
    if (database && strstr(err->message, absence))
        err_hint(err, "To restore the whole database, use --database %s --as %s.", database,
                 database);
    else if ((err->code == ERR_UNDEFINED_TABLE && !q->job->table_list) ||
             (err->code == ERR_INVALID_SCHEMA_NAME && ctl_argument(q->arguments, "--schema")) ||
             err->code == ERR_INVALID_CATALOG_NAME)
        backup_drops_hint(q->job, database, err);
}

/* A restore reads each file once for every shard, and therefore gets a cache. */
static int open_chain(const struct request *q, struct backup_store *take_store, struct err *err)
{
    if (q->verb->kind != RESTORE)
        return backup_chain_open(&q->job->chain, take_store, err);

    struct backup_store *cache = backup_cache_open(take_store, BACKUP_CACHE_MEMORY_BYTES);
    if (backup_chain_open(&q->job->chain, cache, err))
        return err->code;
    backup_cache_fill_on_demand(cache, backup_scratch_find_room());
    return 0;
}

static int run_on_chain(const struct request *q, const char *dir, struct err *err)
{
    struct backup_job *job = q->job;
    struct backup_chain *chain = &job->chain;
    struct backup_store *store;
    bool writes = q->verb->kind & WRITES;
    if (backup_place_open(dir, &q->access, &store, err))
        return err->code;
    if (writes && !job->dry_run && backup_place_lock(store, job->lock_wait_us, err)) {
        store->ops->close(store);
        return err->code;
    }
    int rc = open_chain(q, store, err);
    if (!rc && !backup_chain_last(chain) && !writes) {
        *err = chain->broken;
        rc = err->code ? err->code : err_set(err, ERR_IO_ERROR, "there is no backup in %s", dir);
        if (chain->n_files && !chain->broken.code)
            err_detail(err, "The first backup was not finished.");
    }
    if (!rc && writes)
        rc = backup_chain_check_files(chain, err);
    if (!rc && q->verb->kind != LOOK)
        rc = connect_cluster(q->arguments, &chain->arena, &job->link, err);
    if (!rc)
        rc = q->verb->run(job, err);
    if ((!rc || rc == ERR_QUERY_CANCELED) && writes)
        backup_link_end(&job->link);
    if (rc && q->verb->kind == RESTORE)
        advise_restore(q, err);
    backup_link_done(&job->link);
    backup_chain_close(chain);
    return rc;
}

/* Lists or verifies one chain of a series, unless its first backup is unfinished. */
static int look_at_folder(const struct request *q, const struct backup_series *series, size_t index,
                          size_t *shown, struct err *err)
{
    struct backup_chain *chain = &q->job->chain;
    if (backup_series_read(series, index, chain, err))
        return err->code;
    *err = chain->broken;
    int rc = err->code;
    if (backup_first_point(chain)) {
        if (!q->job->json)
            printf("%s%s\n", *shown ? "\n" : "", chain->store->place);
        ++*shown;
        rc = q->verb->run(q->job, err);
    }
    backup_chain_close(chain);
    return rc;
}

/* A corrupt chain does not hide the others. The last error is returned, the rest are printed. */
static int look_at_series(const struct request *q, const struct backup_series *series,
                          struct err *err)
{
    size_t shown = 0;
    q->job->names_place = true;
    for (size_t i = 0; i < series->count; i++) {
        struct err failure = {0};
        if (!look_at_folder(q, series, i, &shown, &failure))
            continue;
        if (err->code)
            fprintf(stderr, "cairnctl: %s\n", err->message);
        *err = failure;
    }
    if (!shown && !err->code)
        return err_set(err, ERR_IO_ERROR, "there is no backup in %s", series->place);
    return err->code;
}

/* A continuous schedule is some seconds behind, so a restore waits for a very recent time. */
static int await_archive(const struct backup_series *series, size_t index, hlc_time as_of,
                         struct err *err)
{
    enum { SECOND_US = 1000000, LAG_S_MAX = 20 };
    for (bool is_first = true;; is_first = false) {
        struct backup_chain chain;
        int64_t age_s = (int64_t)time(NULL) - (int64_t)(hlc_micros(as_of) / SECOND_US);
        if (age_s < -1 || age_s > LAG_S_MAX)
            return 0;
        if (backup_series_read(series, index, &chain, err))
            return err->code;
        const struct backup_file *last = backup_chain_last(&chain);
        bool is_behind = last && !chain.broken.code && hlc_micros(last->ts) < hlc_micros(as_of);
        backup_chain_close(&chain);
        if (!is_behind)
            return 0;
        if (is_first)
            fprintf(stderr, "cairnctl: waiting for the backup to reach that point in time\n");
        backup_sleep_us(SECOND_US);
    }
}

static int run_on_series(const struct request *q, const struct backup_series *series,
                         struct err *err)
{
    size_t index;
    if (q->verb->kind & WRITES) {
        err_set(err, ERR_OBJECT_IN_USE, "%s holds scheduled backups", series->place);
        return err_hint(err, "Use another directory for a manual backup.");
    }
    if (q->verb->kind == LOOK)
        return look_at_series(q, series, err);
    if (backup_series_find(series, q->job->as_of, &index, err) ||
        await_archive(series, index, q->job->as_of, err))
        return err->code;
    return run_on_chain(q, series->folders[index].place, err);
}

static int run(const struct verb *verb, const char *dir, const struct ctl_arguments *a,
               struct backup_job *job, struct err *err)
{
    const char *part_size = ctl_argument(a, "--part-size"), *key = ctl_argument(a, "--key");
    const char *addressing = ctl_argument(a, "--addressing");
    struct operator_keys keys;
    struct backup_series series;
    struct s3_config s3 = {.endpoint = ctl_argument(a, "--endpoint"),
                           .region = ctl_argument(a, "--region"),
                           .is_virtual_host = addressing && strcmp(addressing, "virtual") == 0,
                           .part_bytes =
                               part_size ? (size_t)strtoul(part_size, NULL, 10) << 20 : 0};
    struct request q = {verb, a, {s3, key ? &keys : NULL}, job};
    if (key && key_source_read(key, &keys, err))
        return err->code;
    int rc = backup_series_open(&series, dir, &q.access, err);
    if (!rc)
        rc = backup_series_list(&series, err);
    if (!rc)
        rc = series.count ? run_on_series(&q, &series, err) : run_on_chain(&q, dir, err);
    backup_series_close(&series);
    aead_wipe(&keys, sizeof keys);
    return rc;
}

static int report_error(struct err *err, bool json)
{
    bool may_retry = backup_link_may_retry(err->code) || err->code == ERR_SNAPSHOT_TOO_OLD ||
                     err->code == ERR_STATEMENT_COMPLETION_UNKNOWN;
    const char *names[] = {"error", "detail", "hint"};
    struct buf text = {0};
    int status = err->code == ERR_CONNECTION_FAILURE ? CTL_NO_ANSWER
                 : may_retry                         ? CTL_NOT_YET
                                                     : CTL_REFUSED;
    if (status == CTL_NOT_YET && !*err->hint)
        err_hint(err, "Run the command again when \"cairnctl status\" reports that the cluster is "
                      "available.");
    backup_progress_clear();
    fflush(stdout);
    for (enum err_field i = ERR_FIELD_MESSAGE; i <= ERR_FIELD_HINT; i++)
        if (*err_text_get(err, i, &text))
            fprintf(stderr, "%s%s\n", i ? "" : "cairnctl: ", err_text_get(err, i, &text));
    for (enum err_field i = ERR_FIELD_MESSAGE; json && i <= ERR_FIELD_HINT; i++)
        print_json("%c\"%s\":\"%s\"", i ? ',' : '{', names[i], err_text_get(err, i, &text));
    buf_done(&text);
    if (json)
        print_json(",\"sqlstate\":\"%s\"}\n", err_sqlstate(err->code));
    return status;
}

int ctl_backup_main(int argc, char **argv)
{
    struct ctl_arguments a;
    const char *given[4] = {""};
    const char *wrong =
        ctl_arguments_scan(argc, argv, "--url --dry-run --wait --timeout", given, 4, &a);
    const struct ctl_option *known = wrong ? ctl_option_find(wrong) : NULL;
    if (known && !ctl_subcommand_accepts(a.command, known->name))
        return complain("this command does not accept the option", known->name);
    if (wrong)
        return complain("unknown option or missing option value:", wrong);

    const char **words = given + (strcmp(given[0], "backup") == 0);
    const struct verb *verb = NULL;
    struct backup_job job = {.is_recorded = true};
    struct err err = {0};
    for (size_t i = 0; words[0] && i < sizeof verbs / sizeof *verbs; i++)
        verb = strcmp(verbs[i].name, words[0]) == 0 ? &verbs[i] : verb;
    if (!verb)
        return complain("unknown command", argv[1]);
    if (!words[1] || !*words[1])
        return complain("a directory is missing after", words[0]);
    if (words[2])
        return complain("unexpected extra argument", words[2]);
    if ((ctl_argument(&a, "--endpoint") || ctl_argument(&a, "--region")) &&
        !backup_place_is_bucket(words[1]))
        return complain("--endpoint and --region apply only to s3://BUCKET, not to", words[1]);
    if ((ctl_argument(&a, "--addressing") || ctl_argument(&a, "--part-size")) &&
        !backup_place_is_bucket(words[1]))
        return complain("--addressing and --part-size apply only to s3://BUCKET, not to", words[1]);
    if (a.is_replaced[ctl_option_find("--table") - ctl_options])
        fprintf(stderr, "To restore several tables together, list them after --tables.\n");
    if (read_values(&a, &job)) {
        buf_done(&job.further_tables);
        return CTL_WRONG_ARGUMENTS;
    }
    /* Exceeding the file size limit then fails the write instead of killing the process. */
    signal(SIGXFSZ, SIG_IGN);
    if (job.detaches)
        backup_detach_begin();
    int status = run(verb, words[1], &a, &job, &err) ? report_error(&err, job.json) : 0;
    buf_done(&job.further_tables);
    if (status && is_interrupted && fflush(stdout) == 0)
        raise(SIGINT);
    return status;
}
