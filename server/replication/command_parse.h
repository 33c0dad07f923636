/* command_parse.h: parses the commands of PostgreSQL's streaming replication protocol. */
#ifndef CAIRN_SERVER_REPLICATION_COMMAND_PARSE_H
#define CAIRN_SERVER_REPLICATION_COMMAND_PARSE_H

#include "server/replication/plugin.h"

enum command_kind {
    COMMAND_IDENTIFY,
    COMMAND_CREATE_SLOT,
    COMMAND_DROP_SLOT,
    COMMAND_ALTER_SLOT,
    COMMAND_START,
    COMMAND_READ_SLOT,
    COMMAND_TIMELINE,
    COMMAND_BASE_BACKUP,
    COMMAND_MANIFEST,
    COMMAND_SQL
};

struct command {
    enum command_kind kind;
    const char *tag, *slot, *plugin;
    bool is_temporary, waits;
    uint64_t lsn;
    struct plugin_option *options; /* Old keywords, such as USE_SNAPSHOT, appear in the new form. */
};

/* Always sets out->kind and out->tag. Commands of physical replication fail with 0A000. */
int command_parse(const char *text, struct arena *arena, struct command *out,
                  struct err *err) MUST_CHECK;
/* Splits a list of identifiers at its commas. Returns false if it is malformed. */
bool command_parse_names(const char *text, struct arena *arena, struct plugin_option **out);
/* Fails if an option before `option` in the list `all` has the same name. */
int command_check_repeated(const struct plugin_option *all, const struct plugin_option *option,
                           struct err *err) MUST_CHECK;

#endif
