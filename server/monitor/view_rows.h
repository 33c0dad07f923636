/* view_rows.h: the functions that make the rows of the statistics views. */
#ifndef CAIRN_SERVER_MONITOR_VIEW_ROWS_H
#define CAIRN_SERVER_MONITOR_VIEW_ROWS_H

#include "server/monitor/view.h"

int view_statements(struct view *v, struct err *err) MUST_CHECK;
int view_statement_examples(struct view *v, struct err *err) MUST_CHECK;
int view_statements_info(struct view *v, struct err *err) MUST_CHECK;
int view_tables(struct view *v, struct err *err) MUST_CHECK;
int view_indexes(struct view *v, struct err *err) MUST_CHECK;
int view_databases(struct view *v, struct err *err) MUST_CHECK;
int view_usage(struct view *v, struct err *err) MUST_CHECK;
int view_wal(struct view *v, struct err *err) MUST_CHECK;
int view_bgwriter(struct view *v, struct err *err) MUST_CHECK;
int view_checkpointer(struct view *v, struct err *err) MUST_CHECK;
int view_io(struct view *v, struct err *err) MUST_CHECK;
int view_archiver(struct view *v, struct err *err) MUST_CHECK;
int view_progress(struct view *v, struct err *err) MUST_CHECK;
/* Returns the rows of pg_stat_get_progress_info(type) as an array of records. */
int view_progress_info(struct view *v, const char *type, struct arena *arena, struct datum *out,
                       struct err *err) MUST_CHECK;
int view_lock_waits(struct view *v, struct err *err) MUST_CHECK;
int view_row_locks(struct view *v, struct err *err) MUST_CHECK;
/* Adds the rows of pg_locks that stand for row locks. */
int view_transaction_locks(struct view *v, struct err *err) MUST_CHECK;

#endif
