/* cairnctl_bounds.c: queries cairn_tablets and searches its rows. */
#include "client/cairnctl/cairnctl_bounds.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { ID_COLUMNS = 4, START_KEY = ID_COLUMNS, END_KEY };

static const char query[] =
    "SET statement_timeout = '5s'; "
    "SELECT storage_id, shard, range_number, group_id, start_key, end_key "
    "FROM pg_catalog.cairn_tablets WHERE start_key IS NOT NULL OR end_key IS NOT NULL "
    "ORDER BY 1, 2, 3";

void ctl_bounds_load(struct ctl_bounds *bounds, const struct ctl_cluster *c, const char *database)
{
    const struct ctl_node *node = cluster_node(c, c->first);
    if (!node || !node->sql[0] || strcmp(bounds->database, database) == 0)
        return;
    ctl_bounds_done(bounds);
    (void)snprintf(bounds->database, sizeof bounds->database, "%s", database);

    PGconn *connection = ctl_sql_connect(c, node, database);
    bounds->rows = PQstatus(connection) == CONNECTION_OK ? PQexec(connection, query) : NULL;
    if (PQresultStatus(bounds->rows) != PGRES_TUPLES_OK) {
        const char *cause = PQerrorMessage(connection);
        char message[400];
        (void)snprintf(message, sizeof message, "could not read the keys of the tablets: %.*s",
                       (int)strcspn(cause, "\n"), cause);
        ctl_print_error(message, "", "01000", false);
    }
    PQfinish(connection);
}

static int compare_row(const PGresult *rows, int row, struct ctl_tablet_id id)
{
    const uint64_t wanted[ID_COLUMNS] = {id.storage, id.shard, id.range, id.group};
    for (int column = 0; column < ID_COLUMNS; column++) {
        uint64_t value = strtoull(PQgetvalue(rows, row, column), NULL, 10);
        if (value != wanted[column])
            return value < wanted[column] ? -1 : 1;
    }
    return 0;
}

struct ctl_key_range ctl_bounds_find(const struct ctl_bounds *bounds, struct ctl_tablet_id id)
{
    for (int low = 0, high = PQntuples(bounds->rows); low < high;) {
        int row = low + (high - low) / 2;
        int order = compare_row(bounds->rows, row, id);
        if (order == 0)
            return (struct ctl_key_range){PQgetvalue(bounds->rows, row, START_KEY),
                                          PQgetvalue(bounds->rows, row, END_KEY)};
        if (order < 0)
            low = row + 1;
        else
            high = row;
    }
    return (struct ctl_key_range){"", ""};
}

void ctl_bounds_done(struct ctl_bounds *bounds)
{
    PQclear(bounds->rows);
    *bounds = (struct ctl_bounds){0};
}
