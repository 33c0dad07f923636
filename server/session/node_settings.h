/* node_settings.h: combines a node's own settings with those that ALTER SYSTEM has stored.
 *
 * The result is published in sql_node.defaults, from which sessions take their settings. A
 * cluster-wide value overrides the node's own. Any core may call these functions, and none waits.
 *
 * Invariants
 * 1. A published snapshot stays valid until node_settings_destroy, because other cores read it
 *    without a reference. Equal snapshots are stored once, so switching a setting back and forth
 *    takes no additional memory.
 * 2. An older version of the cluster-wide settings never replaces a newer one.
 */
#ifndef CAIRN_SERVER_SESSION_NODE_SETTINGS_H
#define CAIRN_SERVER_SESSION_NODE_SETTINGS_H

struct catalog;
struct node_settings;
struct options;
struct session_settings;
struct sql_node;
struct system_rows;

/* Publishes the built-in defaults. The node must already have its log and its time zones. */
struct node_settings *node_settings_create(struct sql_node *node);
void node_settings_destroy(struct node_settings *settings);
/* Replaces the node's own settings. */
void node_settings_set_local(struct node_settings *settings, struct session_settings *take_local);
/* Adopts the cluster-wide settings of `catalog` if they have changed. A value that this node
 * rejects, such as a time zone that it lacks, is logged and skipped. */
void node_settings_follow(struct node_settings *settings, const struct catalog *catalog);
/* Returns whether a stored name belongs in the snapshots. The others, such as login_rules, are read
 * directly from the catalog. */
bool node_settings_covers(const char *name);

typedef void settings_file_lister(struct sql_node *node, const struct options *command_line,
                                  struct system_rows *rows);
/* Says how to list the node's settings files. It is called before the node serves. */
void node_settings_set_files(struct node_settings *settings, settings_file_lister *list,
                             const struct options *command_line);
/* Adds the rows of pg_file_settings. Unlike the other functions, it waits, for it reads files. */
void node_settings_list_files(struct node_settings *settings, struct system_rows *rows);

#endif
