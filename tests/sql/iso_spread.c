/* iso_spread.c: makes the tables of a transcript resemble those of a database in use.
 *
 * With `iso --tablets N`, each table that a step creates gets N tablets. After a step has inserted
 * rows, a separate session gives about half of the table's rows a second version with the same
 * values. Neither change affects a right answer, except for the order of unordered rows.
 * VACUUM first moves the old versions to table files.
 *
 * A transcript that depends on the order of a scan has a line "# Fresh tables: REASON". Its tables
 * stay as they are.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/iso.h"

/* Returns where the options of the CREATE TABLE statement at `sql` belong, which is before AS or at
 * the statement's end. Returns NULL if the statement has options of its own. */
static const char *find_place_of_options(const char *sql)
{
    int depth = 0;
    bool is_quoted = false;
    for (; *sql; sql++) {
        if (!depth && strncmp(sql, " WITH (", strlen(" WITH (")) == 0)
            return NULL;
        if (!depth && (strchr(";'$", *sql) || strncmp(sql, " AS ", strlen(" AS ")) == 0))
            break;
        is_quoted ^= *sql == '\'';
        if (!is_quoted)
            depth += (*sql == '(') - (*sql == ')');
    }
    /* A quote means that the statement is assembled from strings. */
    return *sql == '\'' || *sql == '$' ? NULL : sql;
}

char *iso_add_tablets(const char *sql, int tablet_count)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    for (const char *next = sql; tablet_count && (next = strstr(next, "CREATE TABLE ")); next++) {
        const char *place = find_place_of_options(next);
        if (place && place > sql) {
            fprintf(out, "%.*s WITH (tablets = %d)", (int)(place - sql), sql, tablet_count);
            sql = place;
        }
    }
    fputs(sql, out);
    fclose(out);
    return text;
}

/* Runs a statement with the parameter `value`, or with none if that is NULL. Exits on an error. */
static PGresult *execute(PGconn *c, const char *sql, const char *value)
{
    PGresult *result = PQexecParams(c, sql, value != NULL, NULL, &value, NULL, NULL, 0);
    if (PQresultStatus(result) != PGRES_TUPLES_OK && PQresultStatus(result) != PGRES_COMMAND_OK) {
        fprintf(stderr, "iso: %s: %s", sql, PQerrorMessage(c));
        exit(2);
    }
    return result;
}

/* Returns two statements for each table into which the step $1 inserts. The UPDATE would fail on a
 * row that violates a constraint that is not validated, and would wait for a prepared
 * transaction. */
static const char scatter_query[] =
    "SELECT DISTINCT ON (c.oid) format('VACUUM %s', c.oid::regclass), "
    "  format('UPDATE %s scattered SET %2$I = %2$I WHERE md5(scattered::text) < ''8''', "
    "         c.oid::regclass, attname) "
    "FROM regexp_matches($1, 'INSERT INTO ([\\w.]+)', 'g') AS m (name) "
    "JOIN pg_class c ON c.oid = to_regclass(name[1]) AND relkind IN ('r', 'p') "
    "JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped "
    "WHERE attgenerated = '' AND attidentity = '' AND NOT EXISTS (TABLE pg_prepared_xacts) "
    "  AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND NOT convalidated) "
    "ORDER BY c.oid, attnum DESC";

long iso_scatter_updates(const struct iso_server *s, const char *sql)
{
    if (!strstr(sql, "INSERT INTO "))
        return 0;
    for (int i = 0; i < ISO_SESSIONS_MAX; i++)
        if (s->sessions[i] && PQtransactionStatus(s->sessions[i]) != PQTRANS_IDLE)
            return 0;
    PGconn *c = PQconnectdb(s->urls[0]);
    PQclear(execute(c, "SET session_replication_role = replica", NULL)); /* No trigger fires. */
    PGresult *tables = execute(c, scatter_query, sql);
    long row_count = 0;
    for (int i = 0; i < PQntuples(tables); i++) {
        PQclear(execute(c, PQgetvalue(tables, i, 0), NULL));
        PGresult *update = execute(c, PQgetvalue(tables, i, 1), NULL);
        row_count += strtol(PQcmdTuples(update), NULL, 10);
        PQclear(update);
    }
    PQclear(tables);
    PQfinish(c);
    return row_count;
}

/* Returns how often the line at `line` occurs in `text`. All lines end with a newline. */
static int count_line(const char *text, const char *line)
{
    int count = 0;
    for (const char *end; (end = strchr(text, '\n')); text = end + 1)
        count += strncmp(text, line, (size_t)(end + 1 - text)) == 0;
    return count;
}

bool iso_has_same_lines(const char *want, const char *got)
{
    for (const char *line = got, *end; (end = strchr(line, '\n')); line = end + 1)
        if (count_line(want, line) != count_line(got, line))
            return false;
    return strlen(want) == strlen(got);
}
