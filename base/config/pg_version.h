/* pg_version.h: the PostgreSQL versions that a session can report.
 *
 * The setting postgresql_version selects one. It decides which catalogs a session sees, and the
 * result wherever the versions disagree. It never decides which SQL is accepted, and it must not
 * affect the value of a stored expression. Functions read type_env.pg_version, and the planner
 * reads catalog_view.pg_version.
 */
#ifndef CAIRN_BASE_CONFIG_PG_VERSION_H
#define CAIRN_BASE_CONFIG_PG_VERSION_H

#include "base/version.h"

enum pg_version { PG_15, PG_18, PG_VERSION_COUNT };

/* PostgreSQL accepts any setting with a dot in its name, so stored settings use this alias. Their
 * dumps then restore there. */
#define PG_VERSION_STORED_SETTING "cairn.postgresql_version"

/* The values of server_version and server_version_num. */
#define PG_15_TEXT "15.6 (Cairn " CAIRN_VERSION ")"
#define PG_18_TEXT "18.6 (Cairn " CAIRN_VERSION ")"
enum { PG_15_NUMBER = 150006, PG_18_NUMBER = 180006 };

#endif
