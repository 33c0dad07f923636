/* login_syntax.c: separates a quoted word from the next one. */
#include "server/upgrade/repair/login_syntax.h"

#include <string.h>

#include "server/security/auth/hba.h"

static const char *add_spaces(const char *rules, struct arena *arena)
{
    struct buf out = {0};
    bool is_quoted = false;
    bool is_comment = false;
    for (const char *at = rules; *at; at++) {
        buf_put_u8(&out, (uint8_t)*at);
        is_comment = *at != '\n' && (is_comment || (*at == '#' && !is_quoted));
        if (*at != '"' || is_comment)
            continue;

        is_quoted = !is_quoted;
        if (!is_quoted && !strchr(" \t\r\n,#", at[1]))
            buf_put_u8(&out, ' ');
    }
    return arena_take_text(arena, &out);
}

static bool is_valid(const char *rules)
{
    struct arena arena;
    struct rule *parsed = NULL;
    struct err ignored;
    arena_init(&arena, NULL);
    bool has_parsed = !hba_parse(rules, &arena, &parsed, &ignored);
    arena_done(&arena);
    return has_parsed;
}

bool login_syntax_repair(struct cat_object *cluster)
{
    for (uint32_t i = 0; i < cluster->n_settings; i++) {
        struct cat_setting *setting = &cluster->settings[i];
        /* Such a rule lacks a field in today's syntax, so no text has two meanings. */
        if (strcmp(setting->name, "login_rules") != 0 || is_valid(setting->value))
            continue;

        const char *spaced = add_spaces(setting->value, cluster->arena);
        if (!is_valid(spaced))
            return false;
        setting->value = spaced;
        return true;
    }
    return false;
}
