/* file_settings.c: lists the entries of the node's settings files. */
#include <strings.h>

#include "planner/catalog/system_table.h"
#include "server/config/config.h"
#include "server/session/session.h"

static bool is_overridden(const struct config *config, const struct config_entry *entry)
{
    int option = option_find(entry->name);
    for (const struct config_entry *later = entry->next; later; later = later->next)
        if (strcasecmp(later->name, entry->name) == 0)
            return true;
    return option >= 0 && config->options.given[option].source != CONFIG_FILE;
}

void file_settings_add_rows(struct sql_node *node, const struct options *command_line,
                            struct system_rows *rows)
{
    struct session_settings *settings = session_settings_ref(node->defaults);
    struct config config;
    struct err problem;
    int64_t number = 0;
    int rc = config_load(task_running(), &config, command_line, &settings, node->zones, &problem);
    for (const struct config_entry *e = config.entries; e; e = e->next) {
        int option = option_find(e->name);
        if (e->source != CONFIG_FILE)
            continue;
        system_row_begin(rows);
        system_row_text(rows, "sourcefile", e->place);
        system_row_int(rows, "sourceline", e->line);
        system_row_int(rows, "seqno", ++number);
        system_row_text(rows, "name", e->name);
        system_row_text(rows, "setting",
                        option >= 0 && option_info(option)->is_secret ? "(hidden)" : e->value);
        system_row_int(rows, "applied", !rc && !is_overridden(&config, e));
    }
    if (rc) {
        system_row_begin(rows);
        system_row_int(rows, "seqno", number + 1);
        system_row_int(rows, "applied", false);
        system_row_text(rows, "error",
                        arena_printf(&config.arena, "%s. %s", problem.message, problem.detail));
    }
    config_done(&config);
    session_settings_unref(settings);
}
