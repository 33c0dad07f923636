/* store_requests.h: counts the requests that this node sends to each Raft group, whether the group
 * is led here or elsewhere. The placement controller uses the counts to move leaders to their
 * clients. Both functions may be called on any core, and ignore a group that does not exist. */
#ifndef CAIRN_STORAGE_TABLET_STORE_REQUESTS_H
#define CAIRN_STORAGE_TABLET_STORE_REQUESTS_H

#include <stdint.h>

struct store;

void store_count_request(struct store *store, uint32_t group_id);
/* Returns the number of requests counted for the group since the previous call. */
uint64_t store_take_request_count(struct store *store, uint32_t group_id);

#endif
