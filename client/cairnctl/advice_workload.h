/* advice_workload.h: the statements for which indexes are chosen, and their predicted times.
 *
 * The server lists each statement's candidates, and predicts its time with any set of indexes
 * (server/command/explain_advice.h). Candidates are grouped by their lead, which is their table
 * and first key. A partition counts as its partitioned table. An index can matter only to the
 * statements that have a candidate with its lead.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_ADVICE_WORKLOAD_H
#define CAIRN_CLIENT_CAIRNCTL_ADVICE_WORKLOAD_H

#include <libpq-fe.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/hashmap.h"
#include "client/cairnctl/cairnctl_exit.h"

struct pointer_list {
    size_t count, capacity;
    void **items;
};

/* The settings that give the names and values of a statement their meaning. */
enum workload_setting {
    WORKLOAD_ROLE,
    WORKLOAD_SEARCH_PATH,
    WORKLOAD_DATE_STYLE,
    WORKLOAD_STANDARD_STRINGS,
    WORKLOAD_SETTING_COUNT
};

/* A recorded statement has one of these for each of its examples. */
struct workload_statement {
    const char *sql;
    const char *settings[WORKLOAD_SETTING_COUNT]; /* NULL selects that of the tool's session. */
    int param_count;
    Oid *types;
    const char **values; /* NULL if the values are unknown. */
    uint64_t query_id;
    double scale;    /* Converts the predicted time of one call to that of all recorded calls. */
    double first_ms; /* The predicted time with the existing indexes. */
    struct pointer_list leads;
    uint64_t visit; /* It is free for advice_choice.c. */
};

struct workload_lead {
    struct pointer_list statements, indexes;
};

struct workload_index {
    const char *create;
    struct workload_lead *lead;
    uint32_t table_oid, key_count, entries_per_row;
    double write_ms; /* What it would add to the workload's writes. */
    bool is_assumed;
};

struct workload {
    PGconn *conn;
    bool is_json, is_recorded, has_warned;
    enum ctl_exit status; /* After a failure, all functions do nothing. */
    struct arena arena;
    struct pointer_list indexes;
    struct pointer_list sets; /* Each is a pointer_list of indexes that help only together. */
    struct hashmap named;     /* The leads, indexes, sets, writes and predictions, by a text. */
    const char *settings[WORKLOAD_SETTING_COUNT]; /* Those that the session has now. */
    const char *own_settings[WORKLOAD_SETTING_COUNT];
};

void pointer_list_add(struct pointer_list *list, struct arena *arena, void *item);

/* Runs `head` followed by `sql`, which is one statement. Returns NULL after a failure. */
PGresult *workload_ask(struct workload *w, const char *head, const char *sql);
/* Adds the statements of standard input. It fails if one of them cannot be planned. */
void workload_read_input(struct workload *w);
/* Adds the statements that the database has recorded, and warns of those that it leaves out. */
void workload_read_recorded(struct workload *w);
/* Returns the time of one call with the indexes that have is_assumed set. */
double workload_predict_ms(struct workload *w, const struct workload_statement *statement);

#endif
