/* host_login.h: the rows of pg_stat_ssl and pg_hba_file_rules. */
#ifndef CAIRN_SERVER_SQL_HOST_HOST_LOGIN_H
#define CAIRN_SERVER_SQL_HOST_HOST_LOGIN_H

#include "server/sql/host/host_int.h"

enum { PG_HBA_FILE_RULES = 12114, PG_STAT_SSL = 12249 };

MUST_CHECK int host_add_tls(struct system_rows *rows, const struct session *s, struct err *err);
/* 42501 for all but superusers. */
MUST_CHECK int host_add_rules(struct system_rows *rows, const struct session *s, struct err *err);

#endif
