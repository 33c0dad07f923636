/* settings_file.h: warnings about the entries of a node's settings file. */
#ifndef CAIRN_SERVER_SQL_SESSION_SETTINGS_FILE_H
#define CAIRN_SERVER_SQL_SESSION_SETTINGS_FILE_H

#include "base/runtime/log.h"

/* Logs the event setting_has_no_effect once for each setting that Cairn does not use, and for each
 * that a later line replaces. Fails as settings_read_file does if a line is malformed. */
MUST_CHECK int settings_file_warn(const char *text, size_t len, struct log *log, struct err *err);

#endif
