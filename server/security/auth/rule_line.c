/* rule_line.c: the tokenizer of login rules and user name maps. */
#include "server/security/auth/rule_line.h"

#include <string.h>

#include "base/buf.h"

enum { SHOWN_BYTES_MAX = 100 };
#define BLANKS " \t\r"

int rule_line_refuse(const struct rule_line *l, const char *what, const char *word, struct err *err)
{
    if (!word)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid %s on line %u: %s", l->noun,
                       l->number, what);
    size_t len = strcspn(word, "=");
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid %s on line %u: %s \"%.*s\"", l->noun,
                   l->number, what, (int)(len < SHOWN_BYTES_MAX ? len : SHOWN_BYTES_MAX), word);
}

/* Skips line continuations and returns the next character. */
static char peek(struct rule_line *l)
{
    while (*l->rest == '\\') {
        const char *end = l->rest + 1 + (l->rest[1] == '\r');
        if (*end != '\n')
            break;
        l->rest = end + 1;
        l->lines_read++;
    }
    return *l->rest;
}

static bool is_lookalike(const char *at)
{
    static const char *const lookalikes[] = {"\u00a0", "\u201c", "\u201d", "\u201e", "\ufeff"};
    for (size_t i = 0; i < sizeof lookalikes / sizeof *lookalikes; i++)
        if (strncmp(at, lookalikes[i], strlen(lookalikes[i])) == 0)
            return true;
    return false;
}

/* Returns NULL if the word is empty or its quote is not closed. */
static struct rule_word *take_word(struct rule_line *l)
{
    struct rule_word *word = arena_new(l->arena, struct rule_word);
    struct buf text = {0};
    bool is_in_quotes = false;
    word->is_quoted = peek(l) == '"';
    word->from = l->rest;
    for (char c; (c = peek(l)) && c != '\n' && (is_in_quotes || !strchr(BLANKS ",#", c));) {
        l->has_lookalike |= !is_in_quotes && is_lookalike(l->rest);
        l->rest++;
        if (c != '"' || (is_in_quotes && peek(l) == '"')) {
            buf_put_u8(&text, (uint8_t)c);
            l->rest += c == '"';
        } else {
            is_in_quotes = !is_in_quotes;
        }
    }
    word->to = l->rest;
    word->text = arena_take_text(l->arena, &text);
    return *word->text && !is_in_quotes ? word : NULL;
}

static int split_line(struct rule_line *l, struct err *err)
{
    /* Where to link the next word after a comma, or NULL if the next word starts a new field. */
    struct rule_word **next = NULL;
    l->number = ++l->lines_read;
    for (char c; (c = peek(l)) && c != '\n' && c != '#';) {
        if (strchr(BLANKS, c)) {
            l->rest++;
            continue;
        }
        if (!next && l->n_fields == RULE_FIELDS_MAX)
            return rule_line_refuse(l, "too many fields", NULL, err);
        next = next ? next : &l->fields[l->n_fields++];
        *next = take_word(l);
        if (!*next)
            return rule_line_refuse(l, "a field is empty or incorrectly quoted", NULL, err);
        next = *l->rest == ',' ? &(*next)->next : NULL;
        l->rest += next != NULL;
    }
    l->rest += strcspn(l->rest, "\n");
    l->rest += *l->rest == '\n';
    return 0;
}

int rule_line_next(struct rule_line *l, struct err *err)
{
    if (!l->lines_read && strlen(l->rest) > RULES_BYTES_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%ss are longer than %d bytes", l->noun,
                       RULES_BYTES_MAX);
    l->n_fields = l->at = 0;
    l->has_lookalike = false;
    while (*l->rest && !l->n_fields)
        if (split_line(l, err))
            return err->code;
    return 0;
}

int rule_line_refuse_lookalike(const struct rule_line *l, struct err *err)
{
    rule_line_refuse(l, "found a typographic quote, a no-break space or a byte order mark", NULL,
                     err);
    return err_hint(err, "Type the line again with plain spaces and straight double quotes.");
}

bool rule_line_is_include(const struct rule_line *l)
{
    const char *word = l->fields[0]->text;
    return l->n_fields == 2 && (strcmp(word, "include") == 0 || strcmp(word, "include_dir") == 0 ||
                                strcmp(word, "include_if_exists") == 0);
}

const char *rule_line_take(struct rule_line *l)
{
    const struct rule_word *word = l->at < l->n_fields ? l->fields[l->at++] : NULL;
    return word && !word->next ? word->text : "";
}

static void put_unless_secret(const struct rule_word *w, struct buf *out)
{
    static const char *const secrets[] = {"ldapbindpasswd=", "client_secret="};
    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++)
        if (strncmp(w->text, secrets[i], strlen(secrets[i])) == 0) {
            buf_printf(out, "%s\"...\"", secrets[i]);
            return;
        }
    buf_put(out, w->from, (size_t)(w->to - w->from));
}

const char *rule_line_hide_secrets(const char *text, struct arena *arena)
{
    struct rule_line l = {.arena = arena, .noun = "login rule", .rest = text};
    struct buf out = {0};
    struct err ignored;
    while (!rule_line_next(&l, &ignored) && l.n_fields)
        for (uint32_t i = 0; i < l.n_fields; i++)
            for (const struct rule_word *w = l.fields[i]; w; w = w->next) {
                put_unless_secret(w, &out);
                buf_put_text(&out, w->next ? "," : i + 1 < l.n_fields ? " " : "\n");
            }
    return arena_take_text(arena, &out);
}
