/* cairnsql_history.h: saves the history without the entries that may contain a password. */
#ifndef CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_HISTORY_H
#define CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_HISTORY_H

/* Removes those entries from libedit's history, and writes the others to the file. */
void cairnsql_history_save(const char *path);

#endif
