/* lsm_backlog.h: measures how far flushes and compactions are behind.
 *
 * Write pressure is a number from 0 to LSM_PRESSURE_MAX by which the layers above slow writers
 * down. It rises when memtables exceed one and a half times their budget, or when runs pile up in a
 * tablet. It is positive only while a flush or a compaction that will lower it is under way, so
 * writers never wait for something that only another write would start.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_BACKLOG_H
#define CAIRN_STORAGE_LSM_LSM_BACKLOG_H

#include <stdint.h>

struct lsm;
struct lsm_node;

enum { LSM_PRESSURE_MAX = 100 };

/* Returns the node's write pressure. It may be called on any core. */
uint8_t lsm_backlog_pressure(const struct lsm_node *node);

struct lsm_backlog {
    uint64_t file_count, file_bytes;
    uint64_t run_count, tablet_runs_max;
    uint64_t debt_bytes; /* The size of the runs that are due for compaction. */
    uint64_t dead_bytes; /* An estimate of what merging all runs would free. */
};

/* Adds a tablet to the totals, on the tablet's core. */
void lsm_backlog_add(const struct lsm *lsm, struct lsm_backlog *totals);

#endif
