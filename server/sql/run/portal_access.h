/* portal_access.h: what privileges mean to a plan that is run. */
#ifndef CAIRN_SERVER_SQL_RUN_PORTAL_ACCESS_H
#define CAIRN_SERVER_SQL_RUN_PORTAL_ACCESS_H

#include "server/sql/run/run.h"

/* Before it runs: what planning found missing refuses it now; else the audit log hears of it. */
int portal_admit(struct session *s, const struct portal *p, struct err *err) MUST_CHECK;
/* The detail of a violated constraint shows a row: not to who may not read the table's rows. */
void portal_cut_detail(const struct session *s, const struct cached_plan *plan, struct err *err);
/* The same of a check that has waited, and shows a key of `table`. */
void portal_cut_detail_of(const struct session *s, const struct cat_object *table, struct err *err);

#endif
