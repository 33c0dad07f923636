/* catalog_reads.h: records the lookups in a catalog version, to test whether another version gives
 * the same answers.
 *
 * A plan depends on more than the objects that it uses. It also depends on the absence of a table
 * that would hide one of them, of a better overload, and of triggers, policies and partitions. The
 * planner learns all of this by lookups in the catalog's index (catalog_index.h). If every lookup
 * finds the same object in another version, or again finds none, the plan is valid there too.
 * catalog_lookup.h has the functions that start and end a recording.
 *
 * Invariants:
 * 1. Every function that reads the index or a memo of a version records what it has read.
 * 2. Objects are the same if their addresses, OIDs and versions are equal. A record holds no
 *    references, so it keeps no dropped object in memory.
 * 3. Lookups in a transaction's uncommitted changes are not recorded.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_READS_H
#define CAIRN_PLANNER_CATALOG_CATALOG_READS_H

#include "planner/catalog/catalog_index.h"

struct catalog;
struct catalog_recorder;
struct catalog_reads;

struct catalog_recorder *catalog_recorder_create(void);
/* Frees the recorder and returns its lookups in `arena`. Returns NULL if `arena` is NULL, or if the
 * record is incomplete, as it is after too many lookups. */
const struct catalog_reads *catalog_recorder_finish(struct catalog_recorder *take_recorder,
                                                    struct arena *arena);
/* Marks the record as incomplete. */
void catalog_recorder_give_up(struct catalog_recorder *recorder);
/* Records that `found`, which may be NULL, is the first object at or after `from` whose key starts
 * with the first `prefix_len` bytes of `from`. */
void catalog_recorder_note_first(struct catalog_recorder *recorder, const struct catalog_key *from,
                                 uint32_t prefix_len, const struct cat_object *found);
/* Records that all objects under `prefix` were read. `hash` is from catalog_reads_hash_all. */
void catalog_recorder_note_all(struct catalog_recorder *recorder, const struct catalog_key *prefix,
                               uint64_t hash);

/* Returns a hash of the identities of all objects whose keys start with `prefix`. */
uint64_t catalog_reads_hash_all(const struct trie *index, const struct catalog_key *prefix);
/* Returns whether all the lookups have the same results in `index`. */
bool catalog_reads_hold(const struct catalog_reads *reads, const struct trie *index);
/* Returns a time since which `c` has had its present contents. It is earlier than catalog_version
 * if the catalog was read again and found unchanged. */
hlc_time catalog_changed_at(const struct catalog *c);

#endif
