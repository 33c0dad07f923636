/* capture_spec.h: what a writer of one table puts into the change journal (journal.md, J1). */
#ifndef CAIRN_PLANNER_CATALOG_PUBLICATION_CAPTURE_SPEC_H
#define CAIRN_PLANNER_CATALOG_PUBLICATION_CAPTURE_SPEC_H

#include "planner/catalog/publication/publication.h"

/* This flag is added to a database's capture level if all its slots accept the marks for unchanged
 * values, and the IDs of txid_current(). Slots from before cluster version 14 accept neither. */
enum { CAPTURE_FORMAT_2 = 4 };

struct capture_spec {
    uint8_t actions; /* PUBLISH_INSERT and so on. If it is 0, the other fields are empty. */
    struct change_table table;
    const uint8_t *record; /* The relation record. */
    uint32_t record_len;
    uint64_t record_hash;
    uint32_t identity_count;
    uint32_t *identity;    /* The positions of the columns in the replica identity. */
    uint32_t *named_types; /* For each column, its type if that needs change_names.h, or 0. */
    uint32_t unread_count;
    uint32_t *unread;     /* The positions of the columns that no slot can read. */
    bool marks_unchanged; /* Whether an update leaves out the long values that it keeps. */
    uint32_t filter_count;
    struct published *filters; /* In the order of change.filters. */
};

struct capture_spec capture_spec_make(const struct catalog_view *view,
                                      const struct cat_object *table, struct arena *arena);
/* Fails if the table publishes `action`, which is PUBLISH_UPDATE or PUBLISH_DELETE, and its replica
 * identity is missing (55000) or does not suit a publication (42P10). Slots do not matter. */
int capture_spec_check_identity(const struct catalog_view *view, const struct cat_object *table,
                                uint8_t action, struct err *err) MUST_CHECK;

#endif
