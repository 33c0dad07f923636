/* apply_relation.h: matches a published table with the local table of the same name. */
#ifndef CAIRN_SERVER_REPLICATION_APPLY_APPLY_RELATION_H
#define CAIRN_SERVER_REPLICATION_APPLY_APPLY_RELATION_H

#include "base/logical/apply_batch.h"
#include "server/replication/apply/apply_session.h"

struct apply_relation {
    struct arena arena;
    const char *schema, *name;
    uint64_t name_hash;
    uint32_t copy_oid; /* The local table that needs its changes during a replay, or 0. */
    bool has_full_identity;
    struct apply_table table; /* Before a match, it has only the source's side of the columns. */

    /* The catalog for which `oid` and `owner` were found. The rest is valid if is_matched is
     * set. */
    uint64_t catalog_number;
    uint32_t oid, owner;
    bool is_found_by_oid, is_matched, has_local_key;
    size_t *lengths_max; /* The characters that each published column can hold, or 0. */
    uint32_t *types;     /* The local type of each published column's values. */
    struct arena match_arena;
};

/* The caller fills in the source's side of the columns. */
struct apply_relation *apply_relation_create(struct apply_session *a, const char *schema,
                                             const char *name, uint32_t column_count);
void apply_relation_destroy(struct apply_relation *r);
/* Finds the local table in the session's view, by name if `oid` is 0, and forgets an earlier
 * match. */
int apply_relation_find(struct apply_session *a, struct apply_relation *r, uint32_t oid,
                        struct err *err) MUST_CHECK;
/* Matches the columns by name, and chooses the key. */
int apply_relation_match(struct apply_session *a, struct apply_relation *r,
                         struct err *err) MUST_CHECK;
/* Fails with 55000 if the publisher sends too little to find a row, and with 22001 if it sends
 * a string that is too long. */
int apply_relation_check_identity(const struct apply_relation *r, const struct pgoutput *change,
                                  struct err *err) MUST_CHECK;

#endif
