/* wal2json_options.h: the options of the wal2json plugin, and the filters that they define. */
#ifndef CAIRN_SERVER_REPLICATION_WAL2JSON_OPTIONS_H
#define CAIRN_SERVER_REPLICATION_WAL2JSON_OPTIONS_H

#include "server/replication/plugin.h"

enum wal2json_flag {
    WAL2JSON_TRANSACTION,
    WAL2JSON_XIDS,
    WAL2JSON_TIMESTAMP,
    WAL2JSON_PRIMARY_KEY,
    WAL2JSON_SCHEMAS,
    WAL2JSON_TYPES,
    WAL2JSON_TYPE_OIDS,
    WAL2JSON_TYPMOD,
    WAL2JSON_BASE_TYPES,
    WAL2JSON_POSITIONS,
    WAL2JSON_NOT_NULL,
    WAL2JSON_PRETTY,
    WAL2JSON_CHUNKS,
    WAL2JSON_LSN,
    WAL2JSON_NUMBER_STRINGS,
    WAL2JSON_DEFAULTS,
    WAL2JSON_ORIGIN,
    WAL2JSON_FLAGS
};
enum wal2json_list {
    WAL2JSON_ADDED_TABLES,
    WAL2JSON_FILTERED_TABLES,
    WAL2JSON_ADDED_PREFIXES,
    WAL2JSON_FILTERED_PREFIXES,
    WAL2JSON_ACTIONS,
    WAL2JSON_LISTS
};

struct wal2json_options {
    int version;
    bool flags[WAL2JSON_FLAGS];
    struct wal2json_pattern *lists[WAL2JSON_LISTS];
};

int wal2json_options_read(const struct plugin_option *options, struct arena *arena,
                          struct wal2json_options *out, struct err *err) MUST_CHECK;
const char *wal2json_action_name(enum change_kind kind);
bool wal2json_wants_change(const struct wal2json_options *options, enum change_kind kind,
                           const struct change_table *table);
bool wal2json_wants_message(const struct wal2json_options *options, const char *prefix);

#endif
