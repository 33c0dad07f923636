/* cairnctl_user.c: lists and creates users, and changes their passwords. */
#include "client/cairnctl/cairnctl_user.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnctl/cairnctl_listing.h"
#include "client/cairnctl/cairnctl_password.h"
#include "client/cairnctl/cairnctl_security_int.h"
#include "client/cairnctl/cairnctl_sql.h"
#include "client/cairnctl/cairnctl_verifier.h"

enum { NAME_BYTES_MAX = 63 };

struct user {
    struct ctl_arguments arguments;
    const char *name, *url, *password_file;
    const char *out; /* The directory for the user's files, or NULL if none are written. */
    bool is_admin, is_monitor;
    char password[CTL_PASSWORD_BYTES];
    struct ctl_cluster cluster;
    PGconn *conn;
    char *quoted_name;
};

static int user_init(struct user *u, int argc, char **argv)
{
    if (ctl_arguments_read(argc, argv, 1, 1, &u->arguments))
        return CTL_WRONG_ARGUMENTS;
    u->name = u->arguments.operands[0];
    u->url = ctl_argument(&u->arguments, "--url");
    u->password_file = ctl_argument(&u->arguments, "--password-file");
    if (strlen(u->name) > NAME_BYTES_MAX)
        return security_fail(CTL_WRONG_ARGUMENTS, u->name, "a role name can have at most 63 bytes");
    return u->password_file ? ctl_password_read(u->password_file, u->password) : 0;
}

static void user_done(struct user *u)
{
    PQfreemem(u->quoted_name);
    PQfinish(u->conn);
    cluster_done(&u->cluster);
}

static int connect_for(struct user *u)
{
    int rc = security_connect(u->url, &u->cluster, &u->conn);
    if (rc)
        return rc;
    u->quoted_name = PQescapeIdentifier(u->conn, u->name, strlen(u->name));
    return u->quoted_name ? 0 : security_fail(CTL_REFUSED, u->name, PQerrorMessage(u->conn));
}

static int run_on(const struct user *u, const char *command, const char *rest)
{
    struct buf sql = {0};
    buf_printf(&sql, "%s %s%s", command, u->quoted_name, rest);
    int rc = security_run_sql(u->conn, buf_text(&sql), NULL);
    buf_done(&sql);
    return rc;
}

/* The server receives only the password's SCRAM verifier. */
static int run_with_password(const struct user *u, const char *command, const char *attributes)
{
    struct buf rest = {0};
    buf_printf(&rest, "%s PASSWORD '", attributes);
    bool has_verifier = ctl_verifier_put(u->conn, u->name, u->password, &rest);
    buf_put_u8(&rest, '\'');
    int rc = has_verifier ? run_on(u, command, buf_text(&rest))
                          : security_fail(CTL_REFUSED, u->name, PQerrorMessage(u->conn));
    buf_done(&rest);
    return rc;
}

/* ---- user add ---- */

/* Creates a database that only the new role and monitoring roles may connect to, or else drops
 * the role again. */
static int create_database(const struct user *u)
{
    struct buf owner = {0};
    buf_printf(&owner, " OWNER %s", u->quoted_name);
    int rc = run_on(u, "CREATE DATABASE", buf_text(&owner));
    buf_done(&owner);
    if (!rc) {
        rc = run_on(u, "REVOKE ALL ON DATABASE", " FROM PUBLIC");
        if (!rc)
            rc = run_on(u, "GRANT CONNECT ON DATABASE", " TO pg_monitor");
        if (rc)
            run_on(u, "DROP DATABASE", "");
    }
    if (rc)
        run_on(u, "DROP ROLE", "");
    return rc;
}

/* Appends the new user's connection string. It uses "localhost" instead of 127.0.0.1, because older
 * clients do not match IP addresses against a certificate. */
static void put_address(const struct user *u, struct buf *out)
{
    char address[CTL_ADDRESS_BYTES], dir[PATH_MAX];
    const char *host = ctl_argument(&u->arguments, "--host");
    cluster_sql_address(&u->cluster, cluster_node(&u->cluster, u->cluster.first), address);
    buf_put_text(out, "postgresql://");
    security_put_coded(out, u->name);
    if (!u->password_file)
        buf_printf(out, ":%s", u->password);
    if (!host && strncmp(address, "127.0.0.1:", 10) == 0)
        buf_printf(out, "@localhost:%s/", address + 10);
    else
        buf_printf(out, "@%s/", host ? host : address);
    security_put_coded(out, u->is_admin || u->is_monitor ? PQdb(u->conn) : u->name);
    buf_put_text(out, "?sslmode=verify-full");
    if (u->out) {
        buf_put_text(out, "&sslrootcert=");
        char *rest = realpath(u->out, dir);
        for (const char *part; (part = strsep(&rest, "/")); buf_put_u8(out, '/'))
            security_put_coded(out, part);
        buf_put_text(out, "cairn-ca.crt");
    }
    buf_put_u8(out, '\n');
}

static void report_added(const struct user *u)
{
    struct buf address = {0};
    put_address(u, &address);
    bool is_kept = u->out && security_write_file(u->out, u->name, ".url", buf_text(&address)) == 0;
    if (!u->out)
        fputs("note: clients need the cluster's CA certificate. Save the output of \"cairnctl cert "
              "ca\" as\n~/.postgresql/root.crt, or in another file that you name with "
              "&sslrootcert=FILE.\n",
              stderr);
    if (u->is_admin || u->is_monitor)
        fprintf(stderr, "role %s is a %s.", u->name,
                u->is_admin ? "superuser" : "member of pg_monitor");
    else
        fprintf(stderr, "role %s owns the new database %s.", u->name, u->name);
    fprintf(stderr, " Its connection string (%s",
            u->password_file ? "without the password" : "shown only once");
    if (is_kept)
        fprintf(stderr, "; also in %s.url, mode 0600, beside cairn-ca.crt", u->name);
    fputs("):\n", stderr);
    fputs(buf_text(&address), stdout);
    buf_done(&address);
}

static int create_user(const struct user *u)
{
    if (ctl_argument(&u->arguments, "--if-not-exists")) {
        PGresult *found = PQexecParams(
            u->conn, "SELECT 1 FROM pg_catalog.pg_roles WHERE rolname OPERATOR(pg_catalog.=) $1", 1,
            NULL, &u->name, NULL, NULL, 0);
        bool exists = PQntuples(found) > 0;
        PQclear(found);
        if (exists) {
            fprintf(stderr, "role %s already exists, and was not changed\n", u->name);
            return 0;
        }
    }
    int rc = run_with_password(u, "CREATE ROLE",
                               u->is_admin     ? " LOGIN SUPERUSER"
                               : u->is_monitor ? " LOGIN IN ROLE pg_monitor"
                                               : " LOGIN");
    if (!rc && !u->is_admin && !u->is_monitor)
        rc = create_database(u);
    if (!rc)
        report_added(u);
    return rc;
}

int ctl_user_add_main(int argc, char **argv)
{
    struct user u = {0};
    struct buf authority = {0};
    int rc = user_init(&u, argc, argv);
    if (rc)
        return rc;
    const char *host = ctl_argument(&u.arguments, "--host");
    u.is_admin = ctl_argument(&u.arguments, "--admin");
    u.is_monitor = ctl_argument(&u.arguments, "--monitor");
    u.out = ctl_argument(&u.arguments, "--out");
    if (u.is_admin && u.is_monitor)
        return ctl_arguments_refuse(&u.arguments, "--admin cannot be combined with --monitor");
    if (host && (!strchr(host, ':') || strpbrk(host, "/?@ \n")))
        return ctl_arguments_refuse(&u.arguments, "--host must be HOST:PORT, not \"%s\"", host);
    if (!u.password_file) {
        u.out = u.out ? u.out : ".";
        rc = ctl_password_generate(u.password);
    }
    if (!rc)
        rc = security_ask(u.url, &u.cluster, "/ca.crt", false, &authority);
    if (!rc && u.out)
        rc = security_write_file(u.out, "cairn-ca", ".crt", buf_text(&authority));
    if (!rc)
        rc = connect_for(&u);
    if (!rc)
        rc = create_user(&u);
    buf_done(&authority);
    user_done(&u);
    return rc;
}

/* ---- user passwd ---- */

int ctl_user_password_main(int argc, char **argv)
{
    struct user u = {0};
    int rc = user_init(&u, argc, argv);
    if (rc)
        return rc;
    bool is_generated = ctl_argument(&u.arguments, "--generate");
    if (u.password_file ? is_generated : !is_generated && !isatty(STDIN_FILENO))
        return ctl_arguments_refuse(&u.arguments, "give either --password-file or --generate");
    rc = connect_for(&u);
    if (!rc && !u.password_file)
        rc = is_generated ? ctl_password_generate(u.password) : ctl_password_prompt(u.password);
    if (!rc)
        rc = run_with_password(&u, "ALTER ROLE", "");
    if (!rc)
        fprintf(stderr, "changed the password of %s%s\n", u.name,
                is_generated ? " to (shown only once):" : "");
    if (!rc && is_generated)
        printf("%s\n", u.password);
    user_done(&u);
    return rc;
}

/* ---- user ls ---- */

static int print_users(const struct ctl_arguments *a, PGconn *conn)
{
    enum { COLUMN_COUNT = 5 };
    static const char *const headers[COLUMN_COUNT] = {"name", "kind", "member_of", "databases",
                                                      "valid_until"};
    static const char sql[] =
        "SELECT rolname, CASE WHEN rolsuper THEN 'admin' "
        "WHEN pg_has_role(r.oid, 'pg_monitor', 'USAGE') THEN 'monitor' ELSE 'user' END, "
        "(SELECT string_agg(g.rolname::text, ', ' ORDER BY g.rolname) FROM pg_auth_members m "
        "JOIN pg_roles g ON g.oid = m.roleid WHERE m.member = r.oid), "
        "(SELECT string_agg(datname::text, ', ' ORDER BY datname) FROM pg_database "
        "WHERE datdba = r.oid AND NOT datistemplate), "
        "rolvaliduntil FROM pg_roles r WHERE rolcanlogin ORDER BY 1";
    PGresult *rows = PQexec(conn, sql);
    int rc = 0;
    if (PQresultStatus(rows) == PGRES_TUPLES_OK) {
        int cell_count = PQntuples(rows) * COLUMN_COUNT;
        const char **cells = mem_zalloc((size_t)cell_count + 1, sizeof *cells);
        for (int i = 0; i < cell_count; i++)
            cells[i] = PQgetvalue(rows, i / COLUMN_COUNT, i % COLUMN_COUNT);
        ctl_listing_print(a, "users", headers, COLUMN_COUNT, cells, PQntuples(rows));
        free(cells);
    } else {
        rc = ctl_report_failure(conn, rows, ctl_argument(a, "--json"));
    }
    PQclear(rows);
    return rc;
}

int ctl_user_list_main(int argc, char **argv)
{
    struct ctl_arguments a;
    struct ctl_cluster cluster = {0};
    struct buf status = {0};
    PGconn *conn = NULL;
    if (ctl_arguments_read(argc, argv, 0, 0, &a))
        return CTL_WRONG_ARGUMENTS;
    bool json = ctl_argument(&a, "--json");
    int rc = ctl_contact(ctl_argument(&a, "--url"), json, &cluster, &status);
    if (!rc) {
        const struct ctl_node *node = cluster_node(&cluster, cluster.first);
        conn = ctl_sql_connect(&cluster, node ? node : cluster.nodes, NULL);
        rc = PQstatus(conn) == CONNECTION_OK ? print_users(&a, conn)
                                             : (int)ctl_report_failure(conn, NULL, json);
    }
    PQfinish(conn);
    cluster_done(&cluster);
    buf_done(&status);
    return rc;
}
