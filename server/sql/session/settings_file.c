/* settings_file.c: finds the entries of a settings file that have no effect. */
#include "server/sql/session/settings_file.h"

#include <ctype.h>
#include <string.h>

#include "base/hashmap.h"
#include "server/sql/session/pg_setting.h"

struct file_check {
    struct log *log;
    struct arena arena;
    /* Maps a lowercase setting name to a bool that is true once a warning has been logged for it.
     */
    struct hashmap seen;
};

/* Returns the reason why a setting in the file has no effect, or NULL if it does have one. */
static const char *find_reason(const char *name)
{
    int own = setting_find(name);
    if (own == SETTING_ID_transaction_isolation || own == SETTING_ID_transaction_read_only ||
        own == SETTING_ID_transaction_deferrable)
        return "it applies to a single transaction; add the prefix \"default_\" to its name";
    const struct pg_setting *known = own < 0 ? pg_setting_find(name) : NULL;
    return known && !pg_setting_effect(known) ? known->group->no_effect : NULL;
}

static int check_entry(void *context, const char *name, const char *value, struct err *err)
{
    struct file_check *c = context;
    char *key = arena_strdup(&c->arena, name);
    for (char *at = key; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    bool *has_warned = hashmap_get(&c->seen, key, strlen(key));
    const char *reason = has_warned ? "a later line replaces its earlier value" : find_reason(name);
    if (!has_warned) {
        has_warned = arena_new(&c->arena, bool);
        hashmap_put(&c->seen, key, strlen(key), has_warned);
    }
    if (reason && !*has_warned)
        log_event(c->log, LOG_WARN, "setting_has_no_effect", LOG_TEXT("name", name),
                  LOG_TEXT("message", arena_printf(&c->arena, "has no effect here: %s", reason)));
    *has_warned |= reason != NULL;
    return 0;
}

int settings_file_warn(const char *text, size_t len, struct log *log, struct err *err)
{
    struct file_check c = {.log = log};
    arena_init(&c.arena, NULL);
    hashmap_init(&c.seen);
    int rc = settings_read_file(text, len, &(struct setting_file){check_entry, &c}, err);
    hashmap_done(&c.seen);
    arena_done(&c.arena);
    return rc;
}
