/* insight.h: produces the rows of cairn_insights.
 *
 * Insights are not stored. Each query derives them from the merged history of all nodes, so a
 * client or a leader that moves to another node is not mistaken for a change.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_INSIGHT_H
#define CAIRN_SERVER_MONITOR_HISTORY_INSIGHT_H

#include "planner/catalog/system_table.h"
#include "server/monitor/history/history_fetch.h"
#include "server/monitor/history/trend.h"

/* Adds all insights to `rows`, and the nodes that did not answer to *missing. */
MUST_CHECK int insight_add_rows(struct task *task, struct session *s, struct system_rows *rows,
                                struct node_set *missing, struct err *err);

/* ---- for the files that report one group of insights each ---- */

struct insight_report {
    struct task *task;
    const struct session *session;
    struct catalog *catalog;
    struct system_rows *rows;
    struct trend_clock clock;
    struct usage_log usage;       /* Of all nodes, in the order of usage_log_sort. */
    struct record_set statements; /* The texts and plans that insights need. */
    struct hashmap advised;       /* The missing indexes that have been reported. */
    uint32_t question_count;      /* How often the index advisor has been asked. */
    struct buf evidence;          /* The JSON members of the next insight. */
    struct arena arena;
    struct err failure;
};

/* A number that is 0 becomes NULL. */
struct insight {
    const char *kind, *severity, *subject, *summary, *advice;
    uint64_t node, db_oid, query_id, since_us;
};

/* These two add evidence to the next insight. A NULL text is left out. */
void insight_put_number(struct insight_report *report, const char *name, double value);
void insight_put_text(struct insight_report *report, const char *name, const char *text);
void insight_add(struct insight_report *report, const struct insight *insight);
/* Returns the name of a catalog object, or NULL if it has been dropped. */
const char *insight_object_name(const struct insight_report *report, uint64_t oid);
/* Returns a text such as "3 hours". */
const char *insight_format_duration(struct insight_report *report, double duration_us);

/* Returns whether a statement reads so many rows so often that its plan should be examined. */
bool insight_index_is_candidate(const struct insight_report *report, const struct usage *usage);
void insight_index_add_missing(struct insight_report *report, const struct usage *usage,
                               const struct stat_record *statement);
void insight_index_add_unused(struct insight_report *report);
void insight_role_add(struct insight_report *report);

#endif
