/* icu_need.h: lists the ICU libraries that a version of the catalog needs. */
#ifndef CAIRN_SERVER_CATALOG_ICU_ICU_NEED_H
#define CAIRN_SERVER_CATALOG_ICU_ICU_NEED_H

#include "planner/catalog/catalog.h"

struct icu_library;

/* A need is for the library of a database, or for the one that has made the keys of its indexes. */
struct icu_need {
    const struct icu_need *next;
    const struct cat_object *database;
    const char *library; /* The database's library, or NULL if it has recorded none yet. */
    bool has_ranges;     /* The database's locale orders the bounds of a range type. */
    const char *rules;   /* The collation of the keys, or NULL in the need of a database. */
    uint64_t key_version;
};

/* Returns the first need, or NULL if nothing stored depends on ICU. The catalog owns the list. */
const struct icu_need *icu_need_list(struct task *task, struct catalog *catalog);
/* Returns the loaded library that meets the need, or NULL. */
const struct icu_library *icu_need_find_library(const struct icu_need *need);
/* Describes a need that this node does not meet. Returns false if it meets all. */
bool icu_need_describe_unmet(struct task *task, struct catalog *catalog, char *text, size_t size);
/* Returns the library that a database without one should record, or NULL if that of its indexes is
 * missing. `db_oid` is 0 for a new database. */
const char *icu_need_choose_library(struct task *task, struct catalog *catalog, uint32_t db_oid);

#endif
