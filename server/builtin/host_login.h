/* host_login.h: produces the rows of pg_stat_ssl and of the login rules and maps. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_LOGIN_H
#define CAIRN_SERVER_BUILTIN_HOST_LOGIN_H

#include "server/builtin/host_int.h"

enum { PG_HBA_FILE_RULES = 12114, PG_IDENT_FILE_MAPPINGS = 12118, PG_STAT_SSL = 12249 };

/* Adds a pg_stat_ssl row for each client session in the cluster that the current role may see. */
MUST_CHECK int host_add_tls(struct system_rows *rows, const struct session *s, struct err *err);
/* Adds the rows of pg_hba_file_rules. Fails with insufficient_privilege (42501) unless the role is
 * a superuser. */
MUST_CHECK int host_add_rules(struct system_rows *rows, const struct session *s, struct err *err);
/* Adds the rows of pg_ident_file_mappings, and fails like host_add_rules. */
MUST_CHECK int host_add_maps(struct system_rows *rows, const struct session *s, struct err *err);

#endif
