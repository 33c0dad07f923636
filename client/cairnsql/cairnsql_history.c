/* cairnsql_history.c: filters and writes the history file. */
#include "client/cairnsql/cairnsql_history.h"

#include <editline/readline.h>
#include <string.h>

#include "base/buf.h"
#include "base/password_text.h"

/* The argument of a backslash command, as in \setenv PGPASSWORD x, needs no quotes. */
static bool is_secret(const char *entry)
{
    const char *command = strstr(entry, "\\set");
    return (command && strcasestr(command, "pass")) ||
           password_text_is_secret(entry, strlen(entry));
}

void cairnsql_history_save(const char *path)
{
    struct buf kept = {0};
    for (int i = 0; i < history_length; i++) {
        const HIST_ENTRY *entry = history_get(history_base + i);
        if (entry && !is_secret(entry->line))
            buf_put(&kept, entry->line, strlen(entry->line) + 1);
    }
    clear_history();
    for (size_t at = 0; at < kept.len; at += strlen((const char *)kept.data + at) + 1)
        add_history((const char *)kept.data + at);
    buf_done(&kept);
    (void)write_history(path);
}
