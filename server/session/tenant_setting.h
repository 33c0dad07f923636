/* tenant_setting.h: the CPU weights and memory limits of roles and databases.
 *
 * They are stored like the other values of ALTER ROLE ... SET and ALTER DATABASE ... SET. They are
 * not settings of a session, so a session has no way to override them. */
#ifndef CAIRN_SERVER_SESSION_TENANT_SETTING_H
#define CAIRN_SERVER_SESSION_TENANT_SETTING_H

#include "base/config/setting.h"
#include "base/runtime/tenant.h"
#include "planner/catalog/catalog.h"

/* Returns NULL unless `name` is one of these settings. */
const struct setting_info *tenant_setting_find(const char *name);
/* Fails with cant_change_runtime_param (55P02) if `name` is one of these settings. */
MUST_CHECK int tenant_setting_refuse(const char *name, struct err *err);
/* Reads the settings from a catalog, as described for tenant_config_fn. */
bool tenant_setting_read(const struct catalog *catalog, uint64_t id, enum tenant_scope scope,
                         struct tenant_config *config);

#endif
