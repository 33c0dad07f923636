/* view.h: writes the rows of a statistics view.
 *
 * Related views share one function that sets the columns of all of them. A column is skipped if the
 * view lacks it or the query does not read it. A pg_stat_get_* function uses the same code, as a
 * view that has one column. Column names must be string literals. */
#ifndef CAIRN_SERVER_MONITOR_VIEW_H
#define CAIRN_SERVER_MONITOR_VIEW_H

#include "planner/catalog/system_table.h"
#include "server/monitor/stat_snapshot.h"

enum view_flags {
    VIEW_BY_NODE = 1,
    VIEW_USER = 2,        /* It lists the relations of users. */
    VIEW_SYSTEM = 4,      /* It lists the system catalogs. */
    VIEW_TRANSACTION = 8, /* It shows the counts of the current transaction. */
    VIEW_BY_PLAN = 16,
    VIEW_WITHOUT_TEXT = 32,
    VIEW_FAILED = 64, /* It lists the statements that have failed. */
};

enum { VIEW_NAME_SLOTS = 251 };

struct view {
    struct task *task;
    struct session *session;
    uint32_t flags;
    uint32_t commands; /* For a progress view, a bit for each enum progress_command. */
    struct system_rows *rows;
    /* A function has no `rows`. It asks for one column of one object, and gets it in `value`. */
    const char *only_column;
    uint32_t only_oid;
    bool has_value;
    double value;
    struct {
        const char *name;
        bool is_wanted;
    } names[VIEW_NAME_SLOTS]; /* A cache for view_wants, by the address of the name. */
};

/* A column that shows one value of a record. A list of them ends with a NULL name. */
struct view_column {
    const char *name;
    int index;
};
enum { VIEW_ZERO = -1 }; /* The index for a count of events that never happen in Cairn. */

typedef int view_fn(struct view *v, struct err *err);

/* Collects records with stat_snapshot_get, by node if the view is by node. */
int view_gather(struct view *v, uint32_t parts, const struct record_set **out,
                struct err *err) MUST_CHECK;
/* Steps *node, which starts at UINT32_MAX, through the nodes that have answered, or through the
 * single value 0 if the view shows sums. Returns false at the end. */
bool view_next_node(const struct view *v, uint32_t *node);
bool view_wants(struct view *v, const char *column);
/* Returns true if the session may see the statements of a role. */
bool view_may_watch(const struct view *v, uint32_t role_oid);

void view_begin_row(struct view *v, uint32_t node);
void view_set_int(struct view *v, const char *column, int64_t value);
/* Sets a column of any numeric type. */
void view_set_number(struct view *v, const char *column, double value);
void view_set_numbers(struct view *v, const struct view_column *columns, const double *values);
/* `wall_us` counts from 1970, and 0 leaves the column NULL. */
void view_set_time(struct view *v, const char *column, double wall_us);
void view_set_text(struct view *v, const char *column, const char *text);
/* Sets `relname` to the qualified name of a relation in any database, if the session may see it. */
void view_set_relation_name(struct view *v, uint32_t oid);

#endif
