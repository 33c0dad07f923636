/* exchange.h: what scans and joins need to know about fragments on other nodes. */
#ifndef CAIRN_EXECUTOR_OP_EXCHANGE_H
#define CAIRN_EXECUTOR_OP_EXCHANGE_H

#include "executor/exec_int.h"
#include "executor/key_filter.h"

/* Acts as scan_add_filter for an EXCHANGE, which passes the filter to its fragment's instances. */
void exchange_add_filter(struct op *op, uint32_t column, const struct key_filter *filter);
/* The key_filter_visit_fn with which an instance passes a filter to one of its scans. */
void exchange_filter_scan(void *filter, struct op *scan, uint32_t column);
/* Restricts the scan to the shards that belong to this instance of a fragment. */
void exchange_restrict_scan(struct exec *x, const struct plan_scan *plan,
                            struct kv_scan_spec *spec);
/* Returns the unfinished instance of the EXCHANGE's fragment on this node, or NULL. */
struct exec *exchange_running_instance(const struct op *op);
/* Starts the instances of a gathering EXCHANGE on other nodes, unless they are running. The
 * fragment may run in place instead, which starts nothing. */
int exchange_prefetch(struct op *op, struct err *err) MUST_CHECK;

#endif
