/* import_file.h: imports files and folders of any supported format in one transaction. */
#ifndef CAIRN_CLIENT_FILES_IMPORT_FILE_H
#define CAIRN_CLIENT_FILES_IMPORT_FILE_H

#include "client/files/loader.h"

/* A path of "-" is standard input. After a failure, the caller must close the connection. */
MUST_CHECK int import_file(PGconn *conn, const char *const *paths, int count,
                           const struct import_options *options, struct loader_totals *totals,
                           struct err *err);

#endif
