/* balancer.h: the steward's part that evens out: it surveys the nodes once a second, asks
 * balance.h for a step, and decides whether it is time for it.
 *
 * Time is counted in `rebalance_delay`, d. Nothing but relief for a slow disk begins before the
 * same nodes have been up for d. A group whose copy has moved stays for 20 d, as far as bytes go.
 * One that is advised again and again waits twice as long each time. A disk is slow when its syncs
 * take over 20 ms and 8 times the median of the others', three surveys in a row, and stays so for
 * 10 d; only a minority of the nodes can be. A table is hot (table_load.h) after d.
 *
 * It keeps nothing beyond a leadership. On core 0, but for the settings.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_BALANCER_H
#define CAIRN_STORAGE_PLACEMENT_BALANCER_H

#include "storage/placement/balance.h"
#include "storage/placement/membership_plan.h"
#include "storage/placement/table_load.h"

struct balancer;
struct rpc;
struct store;

struct balancer *balancer_create(struct rpc *rpc, const struct store_dir *dir);
void balancer_destroy(struct balancer *b);
/* Negative: nothing is evened out. */
void balancer_set_delay(struct balancer *b, int64_t delay_ms);
/* cold_ms negative: no table is ever cold. */
void balancer_set_heat(struct balancer *b, uint64_t per_second, int64_t cold_ms);
enum heat balancer_heat_of(const struct balancer *b, uint64_t table);
/* This node does not lead group 1: what it has seen is void. */
void balancer_forget(struct balancer *b);

/* Asks every node that is up. */
void balancer_survey(struct task *task, struct balancer *b, struct store *store);
/* The step that is due by the last survey, if any: it counts as taken. Never waits. */
void balancer_choose(struct balancer *b, struct store *store, const struct roster_sight *sight,
                     struct balance_step *step);
/* Takes a step that moves a lead; says in the log whether it has moved. */
void balancer_advise(struct task *task, struct balancer *b, const struct balance_step *step);
/* How it stands, in out->done and out->text; `members` gets more as members of a JSON object,
 * each with its comma: "nodes", and with `plans` all "steps" that would follow. */
void balancer_explain(struct balancer *b, struct store *store, const struct roster_sight *sight,
                      bool plans, struct roster_outcome *out, struct buf *members);
/* No groups or copies are about to come or move. */
bool balancer_is_at_rest(const struct balancer *b);
/* How many bytes of rows, spread evenly, would fill the first disk. */
uint64_t balancer_room(const struct balancer *b);

#endif
