/* view_usage.c: cairn_stat_usage, which shows what each role uses in each database. */
#include "server/monitor/view_rows.h"
#include "server/session/tenant_setting.h"

static const struct view_column counters[] = {{"sessions", TENANT_SESSION_COUNT},
                                              {"waiting", TENANT_WAITING_COUNT},
                                              {"cpu_time", TENANT_CPU_MS},
                                              {"cpu_wait_time", TENANT_CPU_WAIT_MS},
                                              {"memory_wait_time", TENANT_MEMORY_WAIT_MS},
                                              {"memory_bytes", TENANT_MEMORY_BYTES},
                                              {NULL, 0}};

static void set_config(struct view *v, uint64_t id, enum tenant_scope scope,
                       const char *weight_column, const char *limit_column)
{
    struct tenant_config config = {.weight = TENANT_WEIGHT_DEFAULT};
    tenant_setting_read(v->session->view.catalog, id, scope, &config);
    view_set_int(v, weight_column, config.weight);
    if (config.limit_bytes)
        view_set_int(v, limit_column, (int64_t)config.limit_bytes);
}

int view_usage(struct view *v, struct err *err)
{
    const struct record_set *set;
    if (view_gather(v, GATHER(RECORD_TENANT), &set, err))
        return err->code;
    list_each(struct stat_record, record, &set->records, link)
    {
        const struct catalog *catalog = v->session->view.catalog;
        const struct cat_object *role = catalog_find(catalog, (uint32_t)record->key.role_oid);
        const struct cat_object *database = catalog_find(catalog, record->key.db_oid);
        if (record->key.kind != RECORD_TENANT || !role || !database ||
            !view_may_watch(v, role->oid))
            continue;
        uint64_t id = tenant_id(role->oid, database->oid);
        view_begin_row(v, record->key.node);
        view_set_text(v, "datname", database->name);
        view_set_text(v, "usename", role->name);
        view_set_numbers(v, counters, record->values);
        set_config(v, id, TENANT_ROLE, "role_cpu_weight", "role_mem_limit");
        set_config(v, id, TENANT_DATABASE, "database_cpu_weight", "database_mem_limit");
    }
    return 0;
}
