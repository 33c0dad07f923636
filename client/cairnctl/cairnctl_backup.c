/* cairnctl_backup.c: parses the arguments of backup and restore, and opens the store and cluster.
 */
#include "client/cairnctl/cairnctl_backup.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/config/flag.h"
#include "base/err_text.h"
#include "base/os/env_uv_key.h"
#include "client/backup/backup.h"
#include "client/backup/backup_drops.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_series.h"
#include "client/backup/backup_text.h"
#include "client/backup/backup_tracker.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_exit.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { CREATE = 1, ARCHIVE = 2, LOOK = 4, RESTORE = 8, WRITES = CREATE | ARCHIVE, ANY = 15 };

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

/* The command-line options. Those listed before JSON take a value. */
enum option {
    URL,
    DATABASE,
    EVERY,
    PACE,
    AS_OF,
    TABLE,
    TABLES,
    SCHEMA,
    AS,
    ENDPOINT,
    REGION,
    ADDRESSING,
    PART_SIZE,
    KEY,
    TIMEOUT,
    JOBS,
    JSON,
    DRY_RUN,
    ALLOW_PARTIAL,
    WAIT,
    DETACH,
    COMPLETE,
    NO_SETTINGS,
    NO_TABLESPACES,
    OPTION_COUNT
};
static const struct {
    const char *name;
    int verbs;
} options[OPTION_COUNT] = {
    [URL] = {"--url", ANY},
    [DATABASE] = {"--database", WRITES | RESTORE},
    [EVERY] = {"--every", ARCHIVE},
    [PACE] = {"--pace", WRITES},
    [AS_OF] = {"--as-of", RESTORE},
    [TABLE] = {"--table", RESTORE},
    [TABLES] = {"--tables", RESTORE},
    [SCHEMA] = {"--schema", RESTORE},
    [AS] = {"--as", RESTORE},
    [ENDPOINT] = {"--endpoint", ANY},
    [REGION] = {"--region", ANY},
    [KEY] = {"--key", ANY},
    [TIMEOUT] = {"--timeout", ANY},
    [WAIT] = {"--wait", ANY},
    [DETACH] = {"--detach", WRITES | RESTORE},
    [JOBS] = {"--jobs", RESTORE},
    [COMPLETE] = {"--complete", RESTORE},
    [NO_SETTINGS] = {"--no-settings", RESTORE},
    [NO_TABLESPACES] = {"--no-tablespaces", RESTORE},
    [JSON] = {"--json", ANY},
    [DRY_RUN] = {"--dry-run", ANY},
    [ALLOW_PARTIAL] = {"--allow-partial", CREATE | RESTORE},
    [ADDRESSING] = {"--addressing", ANY},
    [PART_SIZE] = {"--part-size", WRITES},
};

struct line {
    const char *words[4], *values[OPTION_COUNT];
    int n_words;
    bool is_replaced[OPTION_COUNT]; /* The option was given with two different values. */
    const char *wrong;              /* An option that is unknown or lacks its value, or NULL. */
};

static struct line read_line(int argc, char **argv)
{
    struct line line = {0};
    for (int i = 1; i < argc; i++) {
        const char *arg = argv[i];
        size_t len = strcspn(arg, "="), o = 0;
        if (*arg != '-') {
            if (line.n_words < 4)
                line.words[line.n_words++] = arg;
            continue;
        }
        while (o < OPTION_COUNT &&
               (strncmp(arg, options[o].name, len) != 0 || options[o].name[len]))
            o++;
        if (o == OPTION_COUNT || (o < JSON ? !arg[len] && i + 1 == argc : arg[len] != 0)) {
            line.wrong = arg;
            continue;
        }
        const char *value = o >= JSON ? arg : arg[len] ? arg + len + 1 : argv[++i];
        line.is_replaced[o] |= line.values[o] && strcmp(line.values[o], value) != 0;
        line.values[o] = value;
    }
    return line;
}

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

static bool read_tables(const char *list, struct backup_job *job)
{
    job->table_list = list;
    do {
        struct backup_name name = {0};
        char item[sizeof name];
        int len = (int)strcspn(list, ",");
        if ((size_t)snprintf(item, sizeof item, "%.*s", len, list) >= sizeof item ||
            !read_name(item, "public", &name))
            return false;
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

/* Reads --tables or --schema. */
static int read_set(const char *const *values, struct backup_job *job)
{
    static const enum option excluded[] = {TABLE, NO_SETTINGS, ALLOW_PARTIAL};
    const char *as = values[AS] ? values[AS] : values[SCHEMA];
    for (size_t i = 0; i < sizeof excluded / sizeof *excluded; i++)
        if (values[excluded[i]])
            return complain("--tables and --schema cannot be combined with",
                            options[excluded[i]].name);
    if (values[TABLES] && values[SCHEMA])
        return complain("--tables cannot be combined with", "--schema");
    if (values[TABLES] && !read_tables(values[TABLES], job))
        return complain("--tables must be a comma-separated list of [SCHEMA.]NAME, not",
                        values[TABLES]);
    if (values[SCHEMA] && !read_schema(values[SCHEMA], &job->table))
        return complain("--schema must have 1 to 63 bytes:", values[SCHEMA]);
    if (as && !read_schema(as, &job->as))
        return complain("--as must have 1 to 63 bytes:", as);
    job->scope = values[SCHEMA]     ? RESTORE_SCHEMA
                 : values[COMPLETE] ? RESTORE_TABLE
                                    : RESTORE_BARE_TABLE;
    return 0;
}

/* Reads the options that say what to restore, and how. */
static int read_scope(const char *const *values, struct backup_job *job)
{
    const char *as = values[AS] ? values[AS] : values[TABLE];
    double streams = 0;
    if (values[JOBS] && (!read_number(values[JOBS], 1, BACKUP_STREAMS_MAX, &streams) ||
                         streams != (uint32_t)streams))
        return complain("--jobs must be between 1 and 64, not", values[JOBS]);
    job->stream_count = (uint32_t)streams;
    job->omits_tablespaces = values[NO_TABLESPACES];
    if (values[TABLES] || values[SCHEMA])
        return read_set(values, job);
    if (values[NO_SETTINGS] && as)
        return complain("only a restore of the whole cluster accepts", "--no-settings");
    job->omits_settings = values[NO_SETTINGS];
    if (values[TABLE]) {
        if (!read_name(values[TABLE], "public", &job->table))
            return complain("--table must be NAME or SCHEMA.NAME, not", values[TABLE]);
        if (!read_name(as, job->table.schema, &job->as))
            return complain("--as must be NAME or SCHEMA.NAME, not", as);
        job->scope = values[COMPLETE] ? RESTORE_TABLE : RESTORE_BARE_TABLE;
    } else if (values[COMPLETE]) {
        return complain("--complete requires", "--table");
    } else if (as) {
        if (!values[DATABASE] || !read_database(values[DATABASE], &job->table) ||
            !read_database(as, &job->as))
            return complain("--as requires --table or --database, and names of 1 to 63 bytes:", as);
        job->scope = RESTORE_DATABASE;
    }
    return 0;
}

static int read_values(const char *const *values, const struct verb *verb, struct backup_job *job)
{
    double pace = 10, every = 5, part_mb = 0, timeout = values[WAIT] ? 1e9 : 0;
    for (int o = 0; o < OPTION_COUNT; o++)
        if (values[o] && !(options[o].verbs & verb->kind))
            return complain("this command does not accept the option", options[o].name);
    if (values[PACE] && !read_number(values[PACE], 1, 100, &pace))
        return complain("--pace must be between 1 and 100, not", values[PACE]);
    if (values[EVERY] && !read_number(values[EVERY], 0.01, 3600, &every))
        return complain("--every must be between 0.01 and 3600 seconds, not", values[EVERY]);
    if (values[PART_SIZE] && (!read_number(values[PART_SIZE], 5, 5120, &part_mb) ||
                              values[PART_SIZE][strspn(values[PART_SIZE], "0123456789")]))
        return complain("--part-size must be between 5 and 5120 megabytes, not", values[PART_SIZE]);
    if (values[ADDRESSING] && strcmp(values[ADDRESSING], "path") != 0 &&
        strcmp(values[ADDRESSING], "virtual") != 0)
        return complain("--addressing must be path or virtual, not", values[ADDRESSING]);
    if (values[AS_OF] && !(job->as_of = backup_text_parse_timestamp(values[AS_OF])))
        return complain(
            "--as-of must be a date, time and zone such as '2026-12-19 14:31:07.811+01', not",
            values[AS_OF]);
    if (read_scope(values, job))
        return CTL_WRONG_ARGUMENTS;
    if (values[TIMEOUT] && !(values[WAIT] && read_number(values[TIMEOUT], 0, 1e9, &timeout)))
        return complain("--timeout requires --wait and must be a number of seconds:",
                        values[TIMEOUT]);
    if (values[ALLOW_PARTIAL] && values[TABLE])
        return complain("--table cannot be combined with", "--allow-partial");
    if (values[DETACH] && values[DRY_RUN])
        return complain("--detach cannot be combined with", "--dry-run");
    job->detaches = values[DETACH];
    job->allows_partial = values[ALLOW_PARTIAL];
    job->lock_wait_us = (uint64_t)(timeout * 1e6);
    job->pace_percent = (uint32_t)pace;
    job->every_us = (uint64_t)(every * 1e6);
    job->json = values[JSON];
    job->dry_run = values[DRY_RUN];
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

static int connect_cluster(const char *const *values, struct arena *arena, struct backup_link *link,
                           struct err *err)
{
    struct contacts *c = arena_new(arena, struct contacts);
    struct ctl_contact_failure failure;
    struct buf in = {0};
    /* A database that is to be restored need not exist. */
    c->database = values[AS] && !values[TABLE] && !values[TABLES] && !values[SCHEMA]
                      ? NULL
                      : values[DATABASE];
    const char *status = ctl_contact_ask(values[URL], &c->cluster, &in, &failure);
    if (status && cluster_learn(&c->cluster, status))
        list_nodes(c, link);
    buf_done(&in);
    if (link->cluster)
        return backup_link_connect(link, err);
    err_set(err, ERR_CONNECTION_FAILURE, "%s", failure.message);
    return err_hint(err, "%s", failure.hint);
}

/* ---- running ---- */

struct request {
    const struct verb *verb;
    const char *const *values;
    struct backup_access access;
    struct backup_job *job;
};

/* Says how to restore a table or a database that was not found. */
static void advise_restore(const struct request *q, struct err *err)
{
    const char *database = q->values[DATABASE];
    char absence[100]; /* libpq gives no SQLSTATE for a refused connection. */
    snprintf(absence, sizeof absence, "database \"%s\" does not exist", database ? database : "");
    if (database && strstr(err->message, absence))
        err_hint(err, "To restore the whole database, use --database %s --as %s.", database,
                 database);
    else if ((err->code == ERR_UNDEFINED_TABLE && !q->job->table_list) ||
             (err->code == ERR_INVALID_SCHEMA_NAME && q->values[SCHEMA]) ||
             err->code == ERR_INVALID_CATALOG_NAME)
        backup_drops_hint(q->job, database, err);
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
    int rc = backup_chain_open(chain, store, err);
    if (!rc && !backup_chain_last(chain) && !writes) {
        *err = chain->broken;
        rc = err->code ? err->code : err_set(err, ERR_IO_ERROR, "there is no backup in %s", dir);
        if (chain->n_files && !chain->broken.code)
            err_detail(err, "The first backup was not finished.");
    }
    if (!rc && q->verb->kind != LOOK)
        rc = connect_cluster(q->values, &chain->arena, &job->link, err);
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

static int run(const struct verb *verb, const char *dir, const char *const *values,
               struct backup_job *job, struct err *err)
{
    struct operator_keys keys;
    struct backup_series series;
    struct s3_config s3 = {
        .endpoint = values[ENDPOINT],
        .region = values[REGION],
        .is_virtual_host = values[ADDRESSING] && strcmp(values[ADDRESSING], "virtual") == 0,
        .part_bytes = values[PART_SIZE] ? (size_t)strtoul(values[PART_SIZE], NULL, 10) << 20 : 0};
    struct request q = {verb, values, {s3, values[KEY] ? &keys : NULL}, job};
    if (values[KEY] && key_source_read(values[KEY], &keys, err))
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
    struct line line = read_line(argc, argv);
    const char **words = line.words + (line.words[0] && strcmp(line.words[0], "backup") == 0);
    const struct verb *verb = NULL;
    struct backup_job job = {.is_recorded = true};
    struct err err = {0};
    for (size_t i = 0; words[0] && i < sizeof verbs / sizeof *verbs; i++)
        verb = strcmp(verbs[i].name, words[0]) == 0 ? &verbs[i] : verb;
    if (line.wrong)
        return complain("unknown option or missing option value:", line.wrong);
    if (!verb)
        return complain("unknown command", argv[1]);
    if (!words[1] || !*words[1])
        return complain("a directory is missing after", words[0]);
    if (words[2])
        return complain("unexpected extra argument", words[2]);
    if ((line.values[ENDPOINT] || line.values[REGION]) && !backup_place_is_bucket(words[1]))
        return complain("--endpoint and --region apply only to s3://BUCKET, not to", words[1]);
    for (int o = 0; o < OPTION_COUNT; o++)
        if (line.is_replaced[o])
            flag_warn_repeated("cairnctl", options[o].name);
    if ((line.values[ADDRESSING] || line.values[PART_SIZE]) && !backup_place_is_bucket(words[1]))
        return complain("--addressing and --part-size apply only to s3://BUCKET, not to", words[1]);
    if (line.is_replaced[TABLE])
        fprintf(stderr, "To restore several tables together, list them after --tables.\n");
    if (read_values(line.values, verb, &job)) {
        buf_done(&job.further_tables);
        return CTL_WRONG_ARGUMENTS;
    }
    /* Exceeding the file size limit then fails the write instead of killing the process. */
    signal(SIGXFSZ, SIG_IGN);
    if (job.detaches)
        backup_detach_begin();
    int status = run(verb, words[1], line.values, &job, &err) ? report_error(&err, job.json) : 0;
    buf_done(&job.further_tables);
    if (status && is_interrupted && fflush(stdout) == 0)
        raise(SIGINT);
    return status;
}
