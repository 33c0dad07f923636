/* tenant_setting.c: reads CPU weights and memory limits from the catalog. */
#include "server/session/tenant_setting.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { LIMIT_KB_MIN = 8192 };

static const struct setting_info weight = {
    .name = TENANT_WEIGHT_SETTING, .type = SETTING_INT, .int_min = 1, .int_max = TENANT_WEIGHT_MAX};
static const struct setting_info memory = {.name = TENANT_MEMORY_SETTING,
                                           .type = SETTING_INT,
                                           .unit = UNIT_KB,
                                           .int_min = LIMIT_KB_MIN,
                                           .int_max = INT32_MAX};

const struct setting_info *tenant_setting_find(const char *name)
{
    if (strcasecmp(name, weight.name) == 0)
        return &weight;
    return strcasecmp(name, memory.name) == 0 ? &memory : NULL;
}

int tenant_setting_refuse(const char *name, struct err *err)
{
    if (!tenant_setting_find(name))
        return 0;
    err_set(err, ERR_CANT_CHANGE_RUNTIME_PARAM,
            "parameter \"%s\" can only be set for a role or database", name);
    return err_hint(err, "Use ALTER ROLE ... SET or ALTER DATABASE ... SET with a value.");
}

static void apply_stored(const struct cat_object *object, uint32_t db_oid,
                         struct tenant_config *config)
{
    for (uint32_t i = 0; i < object->n_settings; i++) {
        const struct cat_setting *stored = &object->settings[i];
        const struct setting_info *info = tenant_setting_find(stored->name);
        char plain[SETTING_TEXT_MAX];
        struct err err;
        if (!info || stored->db_oid != db_oid || setting_check(info, stored->value, plain, &err))
            continue;
        if (info == &weight)
            config->weight = (uint32_t)strtoul(plain, NULL, 10);
        else
            config->limit_bytes = strtoull(plain, NULL, 10) * 1024;
    }
}

bool tenant_setting_read(const struct catalog *catalog, uint64_t id, enum tenant_scope scope,
                         struct tenant_config *config)
{
    const struct cat_object *object = catalog_find(catalog, tenant_oid(id, scope));
    if (object) {
        (void)snprintf(config->owner.name, sizeof config->owner.name, "%s \"%s\"",
                       scope == TENANT_ROLE ? "role" : "database", object->name);
        apply_stored(object, 0, config);
        apply_stored(object, tenant_oid(id, TENANT_DATABASE), config);
    }
    return object != NULL;
}
