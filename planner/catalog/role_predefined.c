/* role_predefined.c: the table of predefined roles. */
#include "planner/catalog/role_predefined.h"

#include <assert.h>
#include <string.h>

#include "planner/catalog/catalog.h"

static const struct cat_membership monitor_memberships[] = {
    {ROLE_READ_ALL_SETTINGS, OID_ROLE_CAIRN, false},
    {ROLE_READ_ALL_STATS, OID_ROLE_CAIRN, false},
    {ROLE_STAT_SCAN_TABLES, OID_ROLE_CAIRN, false},
};
static const struct cat_role plain = {0};
static const struct cat_role monitor = {
    .n_memberships = sizeof monitor_memberships / sizeof *monitor_memberships,
    .memberships = (struct cat_membership *)monitor_memberships};

#define PREDEFINED(role_oid, called, attributes)                                                   \
    {.oid = (role_oid),                                                                            \
     .class_oid = CLASS_ROLE,                                                                      \
     .name = (called),                                                                             \
     .version = 1,                                                                                 \
     .role = (struct cat_role *)&(attributes)}

static const struct cat_object predefined[] = {
    PREDEFINED(ROLE_DATABASE_OWNER, "pg_database_owner", plain),
    PREDEFINED(ROLE_READ_ALL_DATA, "pg_read_all_data", plain),
    PREDEFINED(ROLE_WRITE_ALL_DATA, "pg_write_all_data", plain),
    PREDEFINED(ROLE_MONITOR, "pg_monitor", monitor),
    PREDEFINED(ROLE_READ_ALL_SETTINGS, "pg_read_all_settings", plain),
    PREDEFINED(ROLE_READ_ALL_STATS, "pg_read_all_stats", plain),
    PREDEFINED(ROLE_STAT_SCAN_TABLES, "pg_stat_scan_tables", plain),
    PREDEFINED(ROLE_READ_SERVER_FILES, "pg_read_server_files", plain),
    PREDEFINED(ROLE_WRITE_SERVER_FILES, "pg_write_server_files", plain),
    PREDEFINED(ROLE_EXECUTE_SERVER_PROGRAM, "pg_execute_server_program", plain),
    PREDEFINED(ROLE_SIGNAL_BACKEND, "pg_signal_backend", plain),
    PREDEFINED(ROLE_CHECKPOINT, "pg_checkpoint", plain),
    PREDEFINED(ROLE_MAINTAIN, "pg_maintain", plain),
    PREDEFINED(ROLE_USE_RESERVED_CONNECTIONS, "pg_use_reserved_connections", plain),
    PREDEFINED(ROLE_CREATE_SUBSCRIPTION, "pg_create_subscription", plain),
    PREDEFINED(ROLE_SIGNAL_AUTOVACUUM_WORKER, "pg_signal_autovacuum_worker", plain),
};
static_assert(sizeof predefined / sizeof *predefined == ROLE_PREDEFINED_COUNT, "all are counted");

const struct cat_object *role_predefined(uint32_t oid)
{
    for (size_t i = 0; oid < CATALOG_OID_FIRST && i < ROLE_PREDEFINED_COUNT; i++)
        if (predefined[i].oid == oid)
            return &predefined[i];
    return NULL;
}

const struct cat_object *role_predefined_named(const char *name)
{
    for (size_t i = 0; i < ROLE_PREDEFINED_COUNT; i++)
        if (strcmp(predefined[i].name, name) == 0)
            return &predefined[i];
    return NULL;
}

const struct cat_object *role_predefined_nth(uint64_t i)
{
    return i < ROLE_PREDEFINED_COUNT ? &predefined[i] : NULL;
}

bool role_predefined_is_after_15(uint32_t oid)
{
    return oid == ROLE_USE_RESERVED_CONNECTIONS ||
           (oid > ROLE_WRITE_ALL_DATA && role_predefined(oid));
}
