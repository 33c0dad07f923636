/* role_predefined.h: the predefined roles, such as pg_monitor, which are compiled in and exist in
 * every cluster. */
#ifndef CAIRN_PLANNER_CATALOG_ROLE_PREDEFINED_H
#define CAIRN_PLANNER_CATALOG_ROLE_PREDEFINED_H

#include <stdint.h>

struct cat_object;

enum {
    ROLE_PUBLIC = 0,
    ROLE_MONITOR = 3373,
    ROLE_READ_ALL_SETTINGS = 3374,
    ROLE_READ_ALL_STATS = 3375,
    ROLE_STAT_SCAN_TABLES = 3377,
    ROLE_SIGNAL_BACKEND = 4200,
    ROLE_CHECKPOINT = 4544,
    ROLE_USE_RESERVED_CONNECTIONS = 4550,
    ROLE_READ_SERVER_FILES = 4569,
    ROLE_WRITE_SERVER_FILES = 4570,
    ROLE_EXECUTE_SERVER_PROGRAM = 4571,
    ROLE_DATABASE_OWNER = 6171,
    ROLE_READ_ALL_DATA = 6181,
    ROLE_WRITE_ALL_DATA = 6182,
    ROLE_CREATE_SUBSCRIPTION = 6304,
    ROLE_MAINTAIN = 6337,
    ROLE_SIGNAL_AUTOVACUUM_WORKER = 6392,
};

struct cat_membership {
    uint32_t role, grantor;
    bool admin; /* True if granted WITH ADMIN OPTION. */
    /* WITH INHERIT TRUE and FALSE. If neither is set, the member's INHERIT attribute decides. */
    bool always_inherits, never_inherits;
    bool forbids_set; /* WITH SET FALSE. */
};

/* These functions return a predefined role by OID, by name and by position, or NULL if there is no
 * such role. */
const struct cat_object *role_predefined(uint32_t oid);
const struct cat_object *role_predefined_named(const char *name);
const struct cat_object *role_predefined_nth(uint64_t i);
/* Returns true for a predefined role that PostgreSQL 15 does not have. */
bool role_predefined_is_after_15(uint32_t oid);

enum { ROLE_PREDEFINED_COUNT = 16 };

#endif
