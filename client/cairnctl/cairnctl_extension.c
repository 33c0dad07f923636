/* cairnctl_extension.c: sends the files of an extension to the cluster, which checks them. */
#include "client/cairnctl/cairnctl_extension.h"

#include <dirent.h>
#include <errno.h>
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnctl/cairnctl_listing.h"
#include "client/cairnctl/cairnctl_sql.h"

/* Two hexadecimal digits for each byte that a cluster can hold. */
enum { UPLOAD_BYTES_MAX = 128 << 20 };

/* Runs a query and prints its error. The caller clears *rows whatever the result. */
static enum ctl_exit ask(const struct ctl_arguments *a, const char *sql, const char *const *values,
                         int count, PGresult **rows)
{
    struct ctl_cluster *cluster = mem_zalloc(1, sizeof *cluster);
    struct buf answer = {0};
    PGconn *conn = NULL;
    bool json = ctl_argument(a, "--json");
    enum ctl_exit status = ctl_contact(ctl_argument(a, "--url"), json, cluster, &answer);
    if (status == CTL_DONE)
        status =
            ctl_connect_node(cluster, cluster->first, TOOL_SESSION_ADMINISTRATIVE, json, &conn);
    *rows = status == CTL_DONE ? PQexecParams(conn, sql, count, NULL, values, NULL, NULL, 0) : NULL;
    if (status == CTL_DONE && PQresultStatus(*rows) != PGRES_TUPLES_OK)
        status = ctl_report_failure(conn, *rows, json);
    PQfinish(conn);
    buf_done(&answer);
    cluster_done(cluster);
    free(cluster);
    return status;
}

/* ---- extension install ---- */

struct upload {
    struct ctl_arguments arguments;
    struct arena arena;
    struct buf file_names, contents; /* Two array literals without their closing braces. */
    int file_count;
};

static enum ctl_exit refuse_path(const struct upload *u, const char *path, int error)
{
    return ctl_arguments_refuse(&u->arguments, "could not read \"%s\": %s", path, strerror(error));
}

static enum ctl_exit add_file(struct upload *u, const char *path, const char *name)
{
    static const uint8_t digits[] = "0123456789abcdef";
    FILE *file = fopen(path, "rb");
    if (!file)
        return refuse_path(u, path, errno);
    const char *separator = u->file_count++ ? "," : "{";
    buf_put_text(&u->file_names, separator);
    for (const char *c = name; *c; c++)
        buf_printf(&u->file_names, *c & 0x80 ? "%c" : "\\%c", *c);
    buf_printf(&u->contents, "%s\\\\x", separator);
    for (int c; u->contents.len < UPLOAD_BYTES_MAX && (c = getc(file)) != EOF;) {
        buf_put_u8(&u->contents, digits[c >> 4]);
        buf_put_u8(&u->contents, digits[c & 15]);
    }
    int error = ferror(file) ? errno : feof(file) ? 0 : EFBIG;
    (void)fclose(file);
    return error ? refuse_path(u, path, error) : CTL_DONE;
}

static bool has_suffix(const char *name, const char *suffix)
{
    const char *dot = strrchr(name, '.');
    return dot && strcmp(dot, suffix) == 0;
}

/* Adds the scripts and the secondary control files, whose names start with `prefix`. */
static enum ctl_exit add_directory(struct upload *u, const char *path, const char *prefix)
{
    enum ctl_exit status = CTL_DONE;
    DIR *directory = opendir(path);
    if (!directory)
        return refuse_path(u, path, errno);
    for (const struct dirent *e; status == CTL_DONE && (e = readdir(directory));)
        if (strncmp(e->d_name, prefix, strlen(prefix)) == 0 &&
            (has_suffix(e->d_name, ".sql") || has_suffix(e->d_name, ".control")))
            status = add_file(u, arena_printf(&u->arena, "%s/%s", path, e->d_name), e->d_name);
    closedir(directory);
    return status;
}

static enum ctl_exit install(struct upload *u)
{
    const struct ctl_arguments *a = &u->arguments;
    const char *path = a->operands[0], *slash = strrchr(path, '/');
    const char *file_name = slash ? slash + 1 : path;
    if (!has_suffix(file_name, ".control"))
        return ctl_arguments_refuse(a, "\"%s\" is not a control file, such as pgtap.control", path);
    const char *name = arena_strndup(&u->arena, file_name, strlen(file_name) - strlen(".control"));
    const char *prefix = arena_printf(&u->arena, "%s--", name);
    enum ctl_exit status = add_file(u, path, file_name);
    if (status == CTL_DONE && a->operand_count == 1)
        status = add_directory(u, arena_printf(&u->arena, "%.*s.", (int)(file_name - path), path),
                               prefix);
    for (int i = 1; status == CTL_DONE && i < a->operand_count; i++)
        status = add_directory(u, a->operands[i], prefix);
    if (status != CTL_DONE)
        return status;
    buf_put_u8(&u->file_names, '}');
    buf_put_u8(&u->contents, '}');
    const char *values[] = {name, buf_text(&u->file_names), buf_text(&u->contents)};
    PGresult *rows;
    status = ask(a, "SELECT pg_catalog.cairn_install_extension($1, $2, $3)", values, 3, &rows);
    PQclear(rows);
    if (status == CTL_DONE)
        printf("installed %s (%d files)\n", name, u->file_count);
    return status;
}

int ctl_extension_install_main(int argc, char **argv)
{
    struct upload u = {0};
    if (ctl_arguments_read(argc, argv, 1, CTL_OPERANDS_MAX, &u.arguments))
        return CTL_WRONG_ARGUMENTS;
    arena_init(&u.arena, NULL);
    enum ctl_exit status = install(&u);
    buf_done(&u.file_names);
    buf_done(&u.contents);
    arena_done(&u.arena);
    return status;
}

/* ---- the other commands ---- */

int ctl_extension_uninstall_main(int argc, char **argv)
{
    struct ctl_arguments a;
    PGresult *rows;
    if (ctl_arguments_read(argc, argv, 1, 1, &a))
        return CTL_WRONG_ARGUMENTS;
    enum ctl_exit status =
        ask(&a, "SELECT pg_catalog.cairn_uninstall_extension($1)", a.operands, 1, &rows);
    PQclear(rows);
    if (status == CTL_DONE)
        printf("uninstalled %s\n", a.operands[0]);
    return status;
}

int ctl_extension_list_main(int argc, char **argv)
{
    static const char *const headers[] = {"name", "default_version", "comment"};
    enum { COLUMNS = sizeof headers / sizeof *headers };
    struct ctl_arguments a;
    PGresult *rows;
    if (ctl_arguments_read(argc, argv, 0, 0, &a))
        return CTL_WRONG_ARGUMENTS;
    enum ctl_exit status = ask(
        &a,
        "SELECT name, default_version, comment FROM pg_catalog.pg_available_extensions ORDER BY 1",
        NULL, 0, &rows);
    const char **cells = mem_zalloc((size_t)PQntuples(rows) * COLUMNS + 1, sizeof *cells);
    for (int i = 0; i < PQntuples(rows) * COLUMNS; i++)
        cells[i] = PQgetvalue(rows, i / COLUMNS, i % COLUMNS);
    if (status == CTL_DONE)
        ctl_listing_print(&a, "extensions", headers, COLUMNS, cells, PQntuples(rows));
    free(cells);
    PQclear(rows);
    return status;
}
