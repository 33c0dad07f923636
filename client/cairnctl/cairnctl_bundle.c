/* cairnctl_bundle.c: writes the state of a cluster to a compressed tar archive.
 *
 * The archive holds names, addresses and numbers. It must never hold rows, the text of statements,
 * stored expressions or credentials, so a query of a view that has any of them lists its columns.
 * A part that cannot be collected is noted in the archive, because a broken cluster is the usual
 * reason for making one.
 */
#include "client/cairnctl/cairnctl_bundle.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <zlib.h>

#include "base/mem.h"
#include "base/version.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_log_filter.h"
#include "client/cairnctl/cairnctl_probe.h"

enum { BLOCK_BYTES = 512, NAME_BYTES = 64 };

struct bundle {
    gzFile file;
    int write_errno;
    struct ctl_cluster cluster;
    struct buf missing; /* One line for each part that could not be collected. */
    bool has_views;
};

/* Applications keep data in settings of their own, which have no boot value. */
static const char settings_query[] =
    "SELECT name, setting, unit, source FROM pg_settings WHERE boot_val IS NOT NULL AND "
    "(vartype <> 'string' OR short_desc NOT LIKE 'No effect%')";

static const struct {
    const char *file, *query;
} views[] = {
    {"sessions.jsonl", "SELECT pid, datname, usename, state, wait_event_type, wait_event, "
                       "backend_start, xact_start, query_start, query_id FROM pg_stat_activity"},
    {"lock-waits.jsonl", "SELECT pid, blocking_pid, locktype, relname, mode, waitstart "
                         "FROM cairn_lock_waits LIMIT 10000"},
    {"databases.jsonl", "SELECT * FROM pg_stat_database"},
    {"tables.jsonl", "SELECT * FROM cairn_stat_tables"},
    {"plans.jsonl", "SELECT dbid, queryid, planid, calls, errors, total_exec_time, max_exec_time, "
                    "rows, rows_read, plan::jsonb FROM cairn_stat_plans "
                    "ORDER BY total_exec_time DESC LIMIT 200"},
    {"columns.jsonl",
     "SELECT attrelid::regclass AS relation, attnum, attname, attnotnull, "
     "format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid >= 16384 AND attnum > 0"},
    {"indexes.jsonl",
     "SELECT indexrelid::regclass AS index, indrelid::regclass AS relation, indkey::text, "
     "indisunique, indisvalid, indpred IS NOT NULL AS is_partial FROM pg_index "
     "WHERE indrelid >= 16384"},
};

/* ---- the archive ---- */

/* The ustar header of POSIX. Its numbers are octal text. */
struct tar_header {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8], type, link[100];
    char magic[6], version[2], unused[247];
};
static_assert(sizeof(struct tar_header) == BLOCK_BYTES, "a header fills one block");

static const char zeros[2 * BLOCK_BYTES];

static void write_bytes(struct bundle *b, const void *bytes, size_t size)
{
    if (!b->write_errno && gzfwrite(bytes, 1, size, b->file) != size)
        b->write_errno = errno ? errno : EIO;
}

static void add_file(struct bundle *b, const char *name, const char *text)
{
    struct tar_header header = {.mode = "0000600",
                                .uid = "0000000",
                                .gid = "0000000",
                                .type = '0',
                                .magic = "ustar",
                                .version = {'0', '0'}};
    uint32_t size = (uint32_t)strlen(text);
    uint16_t checksum = 0;
    snprintf(header.name, sizeof header.name, "cairn-debug/%s", name);
    snprintf(header.size, sizeof header.size, "%011o", size);
    snprintf(header.mtime, sizeof header.mtime, "%011o", (uint32_t)time(NULL));
    memset(header.checksum, ' ', sizeof header.checksum);
    for (size_t i = 0; i < sizeof header; i++)
        checksum += ((const uint8_t *)&header)[i];
    snprintf(header.checksum, sizeof header.checksum, "%06o", checksum);
    write_bytes(b, &header, sizeof header);
    write_bytes(b, text, size);
    write_bytes(b, zeros, (BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES);
}

/* ---- its contents ---- */

/* Adds the file, or notes the reason if `text` is NULL. */
static void add_part(struct bundle *b, const char *name, const char *text, const char *why)
{
    if (text)
        add_file(b, name, text);
    else
        buf_printf(&b->missing, "  %s: %s\n", name, why);
}

static void add_query(struct bundle *b, struct ctl_probe *probe, const char *name,
                      const char *query)
{
    struct buf text = {0};
    buf_printf(&text, "SELECT row_to_json(r) FROM (%s) r", query);
    probe->warning[0] = 0;
    PGresult *rows = ctl_probe_query(probe, buf_text(&text));
    buf_reset(&text);
    for (int i = 0; i < PQntuples(rows); i++)
        buf_printf(&text, "%s\n", PQgetvalue(rows, i, 0));
    add_part(b, name, rows ? buf_text(&text) : NULL, probe->why);
    if (probe->warning[0])
        add_part(b, name, NULL, probe->warning);
    PQclear(rows);
    buf_done(&text);
}

/* An address such as 127.0.0.1 may lead to another node from this machine. */
static bool is_status_of(const struct ctl_cluster *c, const struct ctl_node *node,
                         const char *status)
{
    char id[sizeof c->id];
    return !cluster_answer_of(status) ||
           (cluster_answer_of(status) == node->id &&
            strcmp(json_text(status, "cluster", id, sizeof id), c->id) == 0);
}

/* Adds the node's status and metrics. Returns whether it has answered. */
static bool add_pages(struct bundle *b, const struct ctl_node *node)
{
    const struct ctl_cluster *c = &b->cluster;
    const char *address = node->id == c->first ? c->url : node->http;
    char name[NAME_BYTES], path[NAME_BYTES];
    struct buf page = {0}, metrics = {0};
    struct ctl_question direct = {.path = "/status", .has_tls = c->has_tls};
    struct ctl_question relayed = {.path = path, .has_tls = c->has_tls};
    const char *status = *address ? ctl_ask(address, &direct, &page) : NULL;
    bool is_direct = status && is_status_of(c, node, status);
    snprintf(path, sizeof path, "/status/of?%u", node->id);
    if (!is_direct) {
        buf_reset(&page);
        status = ctl_ask(c->url, &relayed, &page);
    }
    snprintf(name, sizeof name, "node-%u/status.json", node->id);
    add_part(b, name, status, *direct.why ? direct.why : relayed.why);
    direct.path = "/metrics";
    const char *text = is_direct ? ctl_ask(address, &direct, &metrics) : NULL;
    snprintf(name, sizeof name, "node-%u/metrics.txt", node->id);
    add_part(b, name, text, *direct.why ? direct.why : "its HTTP port is not reachable from here");
    bool has_answered = status != NULL;
    buf_done(&page);
    buf_done(&metrics);
    return has_answered;
}

static void add_node(struct bundle *b, const struct ctl_node *node)
{
    struct ctl_probe probe = {0};
    char name[NAME_BYTES];
    fprintf(stderr, "collecting from node %u\n", node->id);
    if (!add_pages(b, node))
        return;
    snprintf(name, sizeof name, "node-%u/settings.jsonl", node->id);
    /* An administrative session would hide the settings that this file is meant to show. */
    probe.options = "-c statement_timeout=0 -c search_path=pg_catalog -c role=none";
    ctl_probe_open(&probe, &b->cluster, node);
    add_query(b, &probe, name, settings_query);
    ctl_probe_close(&probe);
    probe.options = NULL;
    bool reads_views = !b->has_views && ctl_probe_open(&probe, &b->cluster, node);
    for (size_t i = 0; reads_views && i < sizeof views / sizeof *views; i++)
        add_query(b, &probe, views[i].file, views[i].query);
    b->has_views |= reads_views;
    ctl_probe_close(&probe);
}

/* Returns false if no node has answered. */
static bool add_cluster(struct bundle *b, const char *urls)
{
    struct buf page = {0};
    struct ctl_contact_failure failure;
    const char *status = ctl_contact_ask(urls, &b->cluster, &page, &failure);
    bool has_answer = status != NULL;
    if (!status || !cluster_learn(&b->cluster, status))
        add_part(b, "status.json", status, failure.message);
    for (int i = 0; i < b->cluster.n_nodes; i++)
        add_node(b, &b->cluster.nodes[i]);
    if (!b->has_views)
        add_part(b, "the statistics and the schema", NULL,
                 "no SQL session could be used, for the reasons above");
    cluster_done(&b->cluster);
    buf_done(&page);
    return has_answer;
}

static void add_summary(struct bundle *b)
{
    struct buf text = {0};
    buf_printf(&text, "Written by cairnctl %s, commit %s.\n%s%s", CAIRN_VERSION, version_commit(),
               b->missing.len ? "\nMissing or incomplete:\n" : "", buf_text(&b->missing));
    add_file(b, "README.txt", buf_text(&text));
    buf_done(&text);
}

/* ---- the command ---- */

static enum ctl_exit report_file_error(const char *verb, const char *path, int error)
{
    fprintf(stderr, "cairnctl: could not %s \"%s\": %s\n", verb, path, strerror(error));
    return CTL_REFUSED;
}

static enum ctl_exit read_log(const char *path, struct buf *out)
{
    bool is_stdin = strcmp(path, "-") == 0;
    FILE *file = is_stdin ? stdin : fopen(path, "re");
    enum ctl_exit status =
        file && ctl_log_filter(file, out) ? CTL_DONE : report_file_error("read", path, errno);
    if (file && !is_stdin)
        fclose(file);
    return status;
}

/* `log` is NULL if none was given. */
static enum ctl_exit write_bundle(struct bundle *b, const char *path, const char *urls,
                                  const char *log)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return report_file_error("create", path, errno);
    b->file = gzdopen(fd, "wb");
    bool has_contents = add_cluster(b, urls) || log;
    if (log)
        add_part(b, "server.log", *log ? log : NULL,
                 "no line was recognized; with journalctl, use --output cat");
    add_summary(b);
    write_bytes(b, zeros, sizeof zeros);
    if (gzclose(b->file) != Z_OK && !b->write_errno)
        b->write_errno = errno ? errno : EIO;
    if (b->missing.len)
        fprintf(stderr, "missing or incomplete:\n%s", buf_text(&b->missing));
    if (b->write_errno || !has_contents) {
        unlink(path);
        return b->write_errno ? report_file_error("write", path, b->write_errno) : CTL_NO_ANSWER;
    }
    printf("wrote %s\nIt has names, addresses and counters, but no rows or statements.%s\n", path,
           log ? "" : " To add a server log, use --log.");
    return CTL_DONE;
}

int ctl_bundle_main(int argc, char **argv)
{
    struct ctl_arguments a;
    if (ctl_arguments_read(argc, argv, 0, 1, &a))
        return CTL_WRONG_ARGUMENTS;
    char dated[NAME_BYTES];
    struct tm parts;
    time_t now = time(NULL);
    strftime(dated, sizeof dated, "cairn-debug-%Y%m%d-%H%M%S.tar.gz", gmtime_r(&now, &parts));
    const char *log_path = ctl_argument(&a, "--log");
    struct buf log = {0};
    struct bundle *b = mem_zalloc(1, sizeof *b);
    enum ctl_exit status = log_path ? read_log(log_path, &log) : CTL_DONE;
    if (status == CTL_DONE)
        status = write_bundle(b, a.operand_count ? a.operands[0] : dated, ctl_argument(&a, "--url"),
                              log_path ? buf_text(&log) : NULL);
    buf_done(&b->missing);
    buf_done(&log);
    free(b);
    return (int)status;
}
