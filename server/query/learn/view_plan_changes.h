/* view_plan_changes.h: makes the rows of cairn_stat_plan_changes. */
#ifndef CAIRN_SERVER_QUERY_LEARN_VIEW_PLAN_CHANGES_H
#define CAIRN_SERVER_QUERY_LEARN_VIEW_PLAN_CHANGES_H

#include "server/monitor/view.h"

int view_plan_changes(struct view *v, struct err *err) MUST_CHECK;

#endif
