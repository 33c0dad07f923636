/* cairnctl_security.c: manages join tokens, certificates, login rules and user name maps. */
#include "client/cairnctl/cairnctl_security.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libpq-fe.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/config/flag.h"
#include "base/crypto/cert.h"
#include "base/crypto/token.h"
#include "base/utf8.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_ask.h"
#include "client/cairnctl/cairnctl_exit.h"
#include "client/cairnctl/cairnctl_security_int.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { WORDS_MAX = 3, DAYS_MAX = 36500 };

struct command {
    const char *words[WORDS_MAX + 1], *argument;
    const char *url, *certs, *out, *days;
    const char *wrong; /* The first invalid argument, or NULL. */
    struct ctl_cluster cluster;
};

int security_fail(enum ctl_exit status, const char *what, const char *why)
{
    fprintf(stderr, "cairnctl: %s%s%.*s\n", what, *why ? ": " : "", (int)strcspn(why, "\n"), why);
    return status;
}

/* ---- files ---- */

static int read_file(const char *path, struct buf *out)
{
    FILE *f = strcmp(path, "-") == 0 ? fdopen(dup(STDIN_FILENO), "r") : fopen(path, "re");
    char block[4096];
    if (!f)
        return security_fail(CTL_REFUSED, path, strerror(errno));
    while (!feof(f) && !ferror(f))
        buf_put(out, block, fread(block, 1, sizeof block, f));
    int rc = ferror(f) ? security_fail(CTL_REFUSED, path, "could not be read") : 0;
    fclose(f);
    return rc;
}

static bool holds(const char *path, const char *text)
{
    struct buf old = {0};
    bool same = !read_file(path, &old) && strcmp(buf_text(&old), text) == 0;
    buf_done(&old);
    return same;
}

int security_write_file(const char *dir, const char *name, const char *suffix, const char *text)
{
    char path[PATH_MAX];
    if (strchr(name, '/'))
        return security_fail(CTL_REFUSED, name, "not a valid file name");
    snprintf(path, sizeof path, "%s/%s%s", dir, name, suffix);
    mkdir(dir, 0700);
    int fd =
        open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, strcmp(suffix, ".crt") ? 0600 : 0644);
    if (fd < 0 && errno != EEXIST)
        return security_fail(CTL_REFUSED, path, strerror(errno));
    if (fd < 0)
        return holds(path, text)
                   ? 0
                   : security_fail(CTL_REFUSED, path,
                                   "the file already exists with different contents: move it, "
                                   "or specify another directory with --out");
    bool written = write(fd, text, strlen(text)) == (ssize_t)strlen(text) && fsync(fd) == 0;
    close(fd);
    return written ? 0 : security_fail(CTL_REFUSED, path, "could not be written");
}

static int write_pair(const char *dir, const char *name, struct cert_pair *pair)
{
    int rc = security_write_file(dir, name, ".key", buf_text(&pair->key));
    if (!rc)
        rc = security_write_file(dir, name, ".crt", buf_text(&pair->cert));
    if (!rc)
        printf("wrote %s/%s.crt and %s/%s.key\n", dir, name, dir, name);
    return rc;
}

static int read_in(const char *dir, const char *name, struct buf *out)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return read_file(path, out);
}

/* ---- requests to a node ---- */

int security_ask(const char *url, struct ctl_cluster *cluster, const char *path, bool is_order,
                 struct buf *in)
{
    struct ctl_question q = {
        .path = path, .is_order = is_order, .has_tls = cluster->has_tls, .why = "no address"};
    char known[sizeof cluster->url];
    memcpy(known, cluster->url, sizeof known);
    const char *urls = *known ? known : ctl_ask_urls(url);
    for (const char *at = urls; *at && !q.status; at += strcspn(at, ","), at += *at == ',') {
        snprintf(cluster->url, sizeof cluster->url, "%.*s", (int)strcspn(at, ","), at);
        const char *body = ctl_ask(cluster->url, &q, in);
        cluster->has_tls = q.has_tls;
        if (body)
            return 0;
    }
    if (q.status == 404 || q.status == 405)
        return security_fail(CTL_REFUSED, cluster->url, "this node is not running in secure mode");
    return security_fail(!q.status         ? CTL_NO_ANSWER
                         : q.status == 503 ? CTL_UNAVAILABLE
                                           : CTL_REFUSED,
                         cluster->url, q.why);
}

static int print_page(struct command *c, const char *path, bool is_order)
{
    struct buf in = {0};
    int rc = security_ask(c->url, &c->cluster, path, is_order, &in);
    if (!rc)
        fputs(buf_text(&in), stdout);
    buf_done(&in);
    return rc;
}

int security_run_sql(PGconn *conn, const char *sql, struct buf *value)
{
    PGresult *result = PQexec(conn, sql);
    const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
    ExecStatusType status = PQresultStatus(result);
    int rc =
        status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK
            ? 0
            : security_fail(message ? CTL_REFUSED : CTL_UNAVAILABLE,
                            message ? message : "no answer", message ? "" : PQerrorMessage(conn));
    if (rc && hint)
        fprintf(stderr, "%s\n", hint);
    if (!rc && value && PQntuples(result))
        buf_put_text(value, PQgetvalue(result, 0, 0));
    PQclear(result);
    return rc;
}

int security_connect(const char *url, struct ctl_cluster *cluster, PGconn **conn)
{
    struct buf in = {0}, id = {0};
    int rc = security_ask(url, cluster, "/status", false, &in);
    if (!rc && (!cluster_learn(cluster, buf_text(&in)) || !cluster_node(cluster, cluster->first)))
        rc = security_fail(CTL_UNAVAILABLE, cluster->url, "it has not joined its cluster yet");
    *conn = rc ? NULL : ctl_sql_connect(cluster, cluster_node(cluster, cluster->first), NULL);
    if (!rc && PQstatus(*conn) != CONNECTION_OK)
        rc = security_fail(CTL_UNAVAILABLE, "could not connect", PQerrorMessage(*conn));
    if (!rc)
        rc = security_run_sql(*conn, "SELECT pg_catalog.cairn_status()::text", &id);
    if (!rc && !strstr(buf_text(&id), cluster->id))
        rc = security_fail(CTL_UNAVAILABLE, cluster_node(cluster, cluster->first)->sql,
                           "from this machine, this address leads to a node of another cluster");
    buf_done(&in);
    buf_done(&id);
    return rc;
}

void security_put_coded(struct buf *out, const char *text)
{
    for (const unsigned char *at = (const unsigned char *)text; *at; at++)
        buf_printf(out, isalnum(*at) || strchr("-._~", *at) ? "%c" : "%%%02X", *at);
}

/* ---- token ---- */

static int make_token(struct command *c)
{
    return print_page(c, "/token", true);
}

static int revoke_tokens(struct command *c)
{
    int rc = print_page(c, "/token/revoke", true);
    if (!rc)
        puts("all existing join tokens are revoked");
    return rc;
}

static int make_first_token(struct command *c)
{
    struct token token;
    char word[TOKEN_TEXT_BYTES];
    token_make_first(&token);
    token_format(&token, word);
    puts(word);
    return 0;
}

/* ---- rules and maps ---- */

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* An SQL expression that puts a text in double quotes if the rules' syntax requires them. */
#define QUOTED(text)                                                                               \
    "CASE WHEN " text " ~ E'[[:space:],#\"\\\\\\\\]|^@' THEN '\"' || replace(" text                \
    ", '\"', '\"\"') || '\"' ELSE " text " END"

static int ask_insecure(PGconn *conn, bool *is_insecure)
{
    struct buf ssl = {0};
    int rc = security_run_sql(conn, "SHOW ssl", &ssl);
    if (!rc)
        *is_insecure = strcmp(buf_text(&ssl), "off") == 0;
    buf_done(&ssl);
    return rc;
}

static int print_result(struct command *c, const char *sql)
{
    struct buf text = {0};
    PGconn *conn;
    bool is_insecure = false;
    int rc = security_connect(c->url, &c->cluster, &conn);
    if (!rc)
        rc = ask_insecure(conn, &is_insecure);

    /* Such a node reports one rule that trusts everyone, which "rules set" would then store. */
    if (!rc && is_insecure)
        puts("# The node runs with --insecure, so no stored rule or map is in effect.");
    else if (!rc)
        rc = security_run_sql(conn, sql, &text);
    fputs(buf_text(&text), stdout);
    PQfinish(conn);
    buf_done(&text);
    return rc;
}

static int show_rules(struct command *c)
{
    return print_result(
        c, "SELECT string_agg(concat_ws(' ', type, array_to_string(database, ','), "
           "array_to_string(user_name, ','), address, netmask, auth_method, "
           "(SELECT string_agg(split_part(o, '=', 1) || '=' || " QUOTED(
               "substr(o, strpos(o, '=') + 1)") ", ' ' ORDER BY n) "
                                                "FROM unnest(options) WITH ORDINALITY u (o, n))) "
                                                "|| chr(10), '' ORDER BY line_number) "
                                                "FROM pg_catalog.pg_hba_file_rules");
}

static int show_maps(struct command *c)
{
    return print_result(c, "SELECT string_agg(concat_ws(' ', " QUOTED(
                               "map_name") ", sys_name, "
                                           "pg_username) || chr(10), '' ORDER BY line_number) "
                                           "FROM pg_catalog.pg_ident_file_mappings");
}

/* Refuses a file of which the server would see only a part. libpq stops at a NUL, and a comment
 * continues past a carriage return. */
static int check_lines(const char *path, const char *text, size_t len)
{
    size_t valid_len = utf8_valid_prefix(text, len), line = 1;
    for (size_t i = 0; i < len; line += text[i++] == '\n') {
        bool is_lone_return = text[i] == '\r' && !strchr("\r\n", text[i + 1]);
        if (i < valid_len && text[i] && !is_lone_return)
            continue;
        char problem[128];
        snprintf(problem, sizeof problem, "line %zu %s", line,
                 is_lone_return ? "ends with a carriage return only; save the file with LF or CRLF"
                                : "has a NUL or a byte that is not UTF-8; save the file as UTF-8");
        return security_fail(CTL_REFUSED, path, problem);
    }
    return 0;
}

/* Sets login_rules or login_maps from the file given as the argument. Without an argument, restores
 * the default. */
static int set_from_file(struct command *c, const char *noun)
{
    struct buf text = {0}, sql = {0};
    PGconn *conn = NULL;
    bool is_insecure = false;
    int rc = c->argument ? read_file(c->argument, &text) : 0;
    const char *lines = buf_text(&text);
    if (!rc)
        rc = check_lines(c->argument, lines, text.len);
    if (strncmp(lines, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
        lines += strlen(BYTE_ORDER_MARK);
    if (!rc)
        rc = security_connect(c->url, &c->cluster, &conn);
    if (!rc)
        rc = ask_insecure(conn, &is_insecure);
    char *literal = rc ? NULL : PQescapeLiteral(conn, lines, strlen(lines));
    if (!rc && !literal)
        rc = security_fail(CTL_REFUSED, "the file is not valid text", PQerrorMessage(conn));
    if (!rc) {
        buf_printf(&sql, "ALTER SYSTEM SET login_%s = %s", noun, c->argument ? literal : "DEFAULT");
        rc = security_run_sql(conn, buf_text(&sql), NULL);
    }
    if (!rc && is_insecure)
        printf("the %s are stored, but have no effect while the nodes run with --insecure\n", noun);
    else if (!rc)
        printf("the %s apply to new logins on every node\n", noun);
    PQfreemem(literal);
    PQfinish(conn);
    buf_done(&text);
    buf_done(&sql);
    return rc;
}

static int set_rules(struct command *c)
{
    return set_from_file(c, "rules");
}

static int set_maps(struct command *c)
{
    return set_from_file(c, "maps");
}

/* ---- cert ---- */

static void print_certificates(const struct buf *pem)
{
    struct cert_info f;
    for (uint32_t i = 0; cert_describe(pem, i, &f); i++) {
        char day[16];
        struct tm calendar;
        time_t until = (time_t)f.until_s;
        strftime(day, sizeof day, "%F", gmtime_r(&until, &calendar));
        printf("%s\t%s\tuntil %s (%lld days)%s%s\n", f.is_authority ? "authority" : "node",
               f.subject, day, (long long)(until - time(NULL)) / CERT_DAY_S, *f.hosts ? "\t" : "",
               f.hosts);
    }
}

static int list_certificates(struct command *c)
{
    struct buf authority = {0}, node = {0};
    char path[PATH_MAX];
    int rc = c->certs ? read_in(c->certs, "ca.crt", &authority)
                      : security_ask(c->url, &c->cluster, "/ca.crt", false, &authority);
    snprintf(path, sizeof path, "%s/node.crt", c->certs ? c->certs : "");
    if (!rc && (!c->certs || access(path, F_OK) == 0))
        rc = c->certs ? read_file(path, &node)
                      : security_ask(c->url, &c->cluster, path, false, &node);
    if (!rc) {
        print_certificates(&authority);
        print_certificates(&node);
    }
    buf_done(&authority);
    buf_done(&node);
    return rc;
}

static int print_authority(struct command *c)
{
    return print_page(c, "/ca.crt", false);
}

static int create_authority(struct command *c)
{
    struct cert_pair made = {0};
    struct err err;
    int rc = cert_make_authority(time(NULL), &made, &err)
                 ? security_fail(CTL_REFUSED, err.message, "")
                 : write_pair(c->certs, "ca", &made);
    cert_pair_done(&made);
    return rc;
}

static int sign_here(struct command *c, struct cert_request *wish, const char *name)
{
    struct cert_pair authority = {0}, made = {0};
    struct err err;
    char *end = NULL;
    wish->now_s = time(NULL);
    wish->days = c->days ? strtol(c->days, &end, 10) : CERT_CLIENT_DAYS;
    if (end && (end == c->days || *end || wish->days < 0 || wish->days > DAYS_MAX))
        return security_fail(CTL_WRONG_ARGUMENTS, "invalid number of days", c->days);
    int rc = read_in(c->certs, "ca.crt", &authority.cert);
    if (!rc)
        rc = read_in(c->certs, "ca.key", &authority.key);
    if (!rc && cert_issue(&authority, wish, &made, &err))
        rc = security_fail(CTL_REFUSED, err.message, "");
    if (!rc)
        rc = security_write_file(c->out, "ca", ".crt", buf_text(&authority.cert));
    if (!rc)
        rc = write_pair(c->out, name, &made);
    cert_pair_done(&authority);
    cert_pair_done(&made);
    return rc;
}

static int create_node(struct command *c)
{
    struct cert_request wish = {
        .common_name = "Cairn node", .uri = "cairn:node", .hosts = c->argument};
    return sign_here(c, &wish, "node");
}

static int create_client(struct command *c)
{
    if (c->certs)
        return sign_here(c, &(struct cert_request){.common_name = c->argument}, c->argument);
    struct buf path = {0};
    struct cert_pair made = {0};
    buf_put_text(&path, "/cert/client?");
    security_put_coded(&path, c->argument);
    int rc = security_ask(c->url, &c->cluster, buf_text(&path), true, &made.cert);
    const char *key = strstr(buf_text(&made.cert), "-----BEGIN PRIVATE KEY");
    if (!rc && key) {
        buf_put_text(&made.key, key);
        made.cert.len -= made.key.len;
    }
    if (!rc)
        rc = key ? write_pair(c->out, c->argument, &made)
                 : security_fail(CTL_NO_ANSWER, c->cluster.url,
                                 "the response contains no private key");
    buf_done(&path);
    cert_pair_done(&made);
    return rc;
}

static int find_serial(const char *argument, char out[CERT_SERIAL_BYTES])
{
    struct buf pem = {0};
    struct cert_info facts = {0};
    bool is_number = !argument[strspn(argument, "0123456789")];
    int rc = is_number ? 0 : read_file(argument, &pem);
    if (is_number && strlen(argument) < sizeof facts.serial)
        snprintf(facts.serial, sizeof facts.serial, "%s", argument);
    else if (!rc && (!cert_describe(&pem, 0, &facts) || facts.is_authority || !*facts.serial))
        rc = security_fail(CTL_REFUSED, argument, "not a client or node certificate");
    memcpy(out, facts.serial, sizeof facts.serial);
    buf_done(&pem);
    return rc;
}

/* Adds a certificate to the revoked_certificates setting. An advisory lock, which is released when
 * the session ends, keeps two commands from updating the list at once. */
static int revoke_certificate(struct command *c)
{
    char serial[CERT_SERIAL_BYTES];
    struct buf list = {0}, sql = {0};
    PGconn *conn = NULL;
    int rc = find_serial(c->argument, serial);
    if (!rc)
        rc = security_connect(c->url, &c->cluster, &conn);
    if (!rc)
        rc = security_run_sql(conn, "SELECT pg_advisory_lock(hashtext('revoked_certificates'))",
                              NULL);
    if (!rc)
        rc = security_run_sql(conn, "SHOW revoked_certificates", &list);
    if (!rc && !cert_serials_are_valid(buf_text(&list)))
        rc = security_fail(CTL_REFUSED, c->cluster.url,
                           "revoked_certificates is not a list of serial numbers");
    if (!rc && !cert_serials_have(buf_text(&list), serial)) {
        buf_printf(&sql, "ALTER SYSTEM SET revoked_certificates = '%s%s%s'", buf_text(&list),
                   list.len ? "," : "", serial);
        rc = security_run_sql(conn, buf_text(&sql), NULL);
    }
    if (!rc)
        printf("certificate %s is revoked. A node that has it is cut off until it gets another.\n"
               "Clients' sessions that are open stay so; this ends them:\n"
               "  SELECT pg_terminate_backend(pid) FROM pg_stat_ssl WHERE client_serial = %s\n",
               serial, serial);
    PQfinish(conn);
    buf_done(&list);
    buf_done(&sql);
    return rc;
}

static int rotate_authority(struct command *c)
{
    static const char *const steps[][2] = {
        {"trust",
         "every node now also trusts a new CA: give clients the new output of `cairnctl cert ca`"},
        {"sign",
         "the node certificates are now signed by the new CA: reissue the client certificates"},
        {"finish", "only the CA that signs certificates is now trusted"}};
    bool all = strcmp(c->argument, "now") == 0;
    int rc = -1;
    for (size_t i = 0; i < sizeof steps / sizeof *steps && rc <= 0; i++) {
        char path[32];
        if (!all && strcmp(c->argument, steps[i][0]) != 0)
            continue;
        snprintf(path, sizeof path, "/cert/rotate?%s", steps[i][0]);
        rc = print_page(c, path, true);
        if (!rc)
            puts(steps[i][1]);
    }
    return rc < 0 ? security_fail(CTL_WRONG_ARGUMENTS,
                                  "the step must be trust, sign, finish or now", "")
                  : rc;
}

/* ---- the command line ---- */

enum use_of_files { NO_FILES, FILES_OR_NODE, FILES_ONLY };

static const struct verb {
    const char *noun, *verb;
    int (*run)(struct command *c);
    bool has_argument;
    enum use_of_files files; /* Whether the subcommand rejects, accepts or requires --certs. */
} verbs[] = {
    {"token", "new", make_token},
    {"token", "revoke", revoke_tokens},
    {"token", "first", make_first_token},
    {"rules", "show", show_rules},
    {"rules", "set", set_rules, true},
    {"rules", "reset", set_rules},
    {"maps", "show", show_maps},
    {"maps", "set", set_maps, true},
    {"maps", "reset", set_maps},
    {"cert", "ls", list_certificates, false, FILES_OR_NODE},
    {"cert", "ca", print_authority},
    {"cert", "create-ca", create_authority, false, FILES_ONLY},
    {"cert", "create-node", create_node, true, FILES_ONLY},
    {"cert", "create-client", create_client, true, FILES_OR_NODE},
    {"cert", "revoke", revoke_certificate, true},
    {"cert", "rotate-ca", rotate_authority, true},
};
enum { VERB_COUNT = sizeof verbs / sizeof *verbs };

static void read_command(int argc, char **argv, struct command *c)
{
    struct ctl_arguments a;
    const char *wrong =
        ctl_arguments_scan(argc, argv, "--url --certs --out --days -", c->words, WORDS_MAX + 1, &a);
    c->wrong = wrong ? wrong : c->words[WORDS_MAX];
    c->url = ctl_argument(&a, "--url");
    c->certs = ctl_argument(&a, "--certs");
    c->out = ctl_argument(&a, "--out");
    c->days = ctl_argument(&a, "--days");
    c->argument = c->words[2];
}

static void warn_of_unused_flags(const struct command *c, const struct verb *v)
{
    bool signs = v->run == create_node || v->run == create_client;
    if (c->out && !signs)
        flag_warn_unused("cairnctl", "--out", "on this command");
    if (c->days && !signs)
        flag_warn_unused("cairnctl", "--days", "on this command");
    if (c->url && (c->certs || v->run == make_first_token))
        flag_warn_unused("cairnctl", "--url", "on this command, which contacts no node");
}

int ctl_security_main(int argc, char **argv)
{
    struct command c = {0};
    const struct verb *v = NULL;
    read_command(argc, argv, &c);
    for (size_t i = 0; c.words[1] && i < VERB_COUNT; i++)
        if (strcmp(verbs[i].noun, c.words[0]) == 0 && strcmp(verbs[i].verb, c.words[1]) == 0)
            v = &verbs[i];
    if (c.wrong || !v || (c.argument && !v->has_argument))
        return security_fail(CTL_WRONG_ARGUMENTS, "unexpected argument",
                             c.wrong ? c.wrong
                             : v     ? c.argument
                                     : argv[1]);
    if (v->has_argument && (!c.argument || !*c.argument))
        return security_fail(CTL_WRONG_ARGUMENTS, "an argument is missing after", v->verb);
    if (v->files == (c.certs ? NO_FILES : FILES_ONLY) || (c.days && !c.certs))
        return security_fail(CTL_WRONG_ARGUMENTS, v->verb,
                             c.certs ? "this command does not accept --certs"
                                     : "--certs DIR is missing");
    warn_of_unused_flags(&c, v);
    c.out = c.out ? c.out : ".";
    int rc = v->run(&c);
    cluster_done(&c.cluster);
    return rc;
}
