/* config.h: combines the command line with the environment and the settings files. */
#ifndef CAIRN_SERVER_CONFIG_CONFIG_H
#define CAIRN_SERVER_CONFIG_CONFIG_H

#include "base/buf.h"
#include "base/runtime/task.h"
#include "server/config/options.h"
#include "server/session/session_setting.h"

struct config {
    struct arena arena;
    struct options options;
    struct config_entry *entries; /* All options and settings. Later ones override earlier ones. */
};

/* Reads all sources, stores the options in `config`, and replaces *settings by a snapshot that also
 * has the configured settings. The detail of an error names the file and line, or the variable. The
 * caller calls config_done even after a failure. */
MUST_CHECK int config_load(struct task *task, struct config *config,
                           const struct options *command_line, struct session_settings **settings,
                           struct zone_cache *zones, struct err *err);
void config_done(struct config *config);
/* Reports each setting that Cairn does not use, and each name that one file sets twice, once. */
void config_warn(const struct config *config,
                 void (*warn)(void *arg, const char *name, const char *reason), void *arg);
/* Appends a line with the value and the origin of each entry that is in effect. */
void config_describe(const struct config *config, struct buf *out);
/* Returns true if config_load reads the variable with this name. */
bool config_reads_variable(const char *name);

/* ---- addresses ---- */

/* addresses.c: the addresses that a node listens on, and those that it advertises.
 *
 * The cluster's membership record has the advertised addresses. They differ from the listening ones
 * behind address translation, and when the node listens on all interfaces.
 */

/* Validates all addresses in the options, and completes advertise_sql, advertise_rpc and
 * advertise_http to the form HOST:PORT. It neither resolves names nor opens sockets. */
MUST_CHECK int addresses_complete(struct options *options, struct arena *arena, struct err *err);
/* Returns true if the host stands for all interfaces. */
bool addresses_is_wildcard(const char *host);
/* Returns true if only this machine can reach the address HOST:PORT. */
bool addresses_is_loopback(const char *address);

/* ---- pg_file_settings ---- */

/* file_settings.c: the rows of the view pg_file_settings. */

struct sql_node;
struct system_rows;

/* Reads the settings files as they are now, and adds a row for each entry. The first error ends the
 * list with a row of its own, and no entry counts as applied then. Nothing takes effect. */
void file_settings_add_rows(struct sql_node *node, const struct options *command_line,
                            struct system_rows *rows);

#endif
