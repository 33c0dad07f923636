/* locale_name.c: parses locale names. */
#include "types/type/locale_name.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unicode/uloc.h>

bool locale_name_read_builtin(const char *name, struct locale_rules *out)
{
    static const struct {
        const char *name, *letters;
    } builtins[] = {{"C", COLLATOR_ASCII},
                    {"POSIX", COLLATOR_ASCII},
                    {"C.UTF-8", NULL},
                    {"C.utf8", NULL},
                    {"PG_UNICODE_FAST", COLLATOR_FULL}};
    for (size_t i = 0; i < sizeof builtins / sizeof *builtins; i++) {
        if (strcasecmp(name, builtins[i].name) != 0)
            continue;
        *out = (struct locale_rules){.letters = builtins[i].letters};
        return true;
    }
    return false;
}

static bool is_listed(const char *const *known, const char *code)
{
    for (; *known; known++)
        if (strcmp(*known, code) == 0)
            return true;
    return false;
}

static bool is_language(const char *code)
{
    return is_listed(uloc_getISOLanguages(), code);
}

/* Returns the script subtag for a name's modifier, or NULL if the modifier is unknown. */
static const char *find_script(const char *modifier)
{
    if (!modifier || strcmp(modifier, "@euro") == 0 || strcmp(modifier, "@valencia") == 0)
        return "";
    if (strcmp(modifier, "@latin") == 0)
        return "_Latn";
    return strcmp(modifier, "@cyrillic") == 0 ? "_Cyrl" : NULL;
}

void locale_name_libc_order(const char *locale, char out[COLLATOR_DEFINITION_MAX])
{
    static const char *const with_spaces[] = {"ca", "es", "gl", "pl", NULL};
    static const char *const upper_first[] = {"da", "et", "mt", "nb", "nn", "no", "tr", "uk", NULL};
    static const char *const by_code_table[] = {"ja", "ko", NULL};
    char language[ULOC_LANG_CAPACITY];
    (void)snprintf(language, sizeof language, "%.*s", (int)strcspn(locale, "_-"), locale);
    bool is_canadian_english = strcmp(locale, "en_CA") == 0 || strcmp(locale, "en-CA") == 0;

    /* glibc ignores punctuation and symbols, and has Latin before the language's own script. */
    const char *options = "@colAlternate=shifted;colReorder=zzzz;kv=symbol";
    if (is_listed(upper_first, language) || is_canadian_english)
        options = "@colAlternate=shifted;colCaseFirst=upper;colReorder=zzzz;kv=symbol";
    else if (is_listed(with_spaces, language))
        options = "\n[alternate shifted][maxVariable symbol]&[before 1]0<' '=\u00A0";
    else if (is_listed(by_code_table, language))
        options = ""; /* No option of ICU comes closer to those tables. */
    (void)snprintf(out, COLLATOR_DEFINITION_MAX, "%s%s", locale, options);
}

bool locale_name_read_libc(const char *name, struct arena *arena, struct locale_rules *out)
{
    enum { NAME_LENGTH_MAX = 63 };
    if (locale_name_read_builtin(name, out))
        return true;
    const char *language = arena_strndup(arena, name, strcspn(name, "_-.@"));
    const char *territory = name + strlen(language), *script = find_script(strchr(name, '@'));
    size_t len = strcspn(territory, ".@");
    if (!is_language(language) || !script || strlen(name) > NAME_LENGTH_MAX ||
        (len && (len != 3 || strspn(territory + 1, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != 2)))
        return false;
    const char *rules = arena_printf(arena, "l%s%s%s%.2s", language, script, len ? "_" : "",
                                     len ? territory + 1 : "");
    /* The C library maps case alike in all languages but those with a dotless i. */
    bool has_dotless_i = strcmp(language, "tr") == 0 || strcmp(language, "az") == 0;
    char order[COLLATOR_DEFINITION_MAX];
    locale_name_libc_order(rules + 1, order);
    *out = (struct locale_rules){arena_printf(arena, "l%s", order), has_dotless_i ? rules : NULL};
    return true;
}

bool locale_name_is_installable(const char *name)
{
    char country[ULOC_COUNTRY_CAPACITY] = "";
    const char *separator = name + strcspn(name, "_-.@"), *codeset = strchr(name, '.');
    if (locale_name_read_builtin(name, &(struct locale_rules){0}))
        return true;

    if (*separator == '_' || *separator == '-')
        (void)snprintf(country, sizeof country, "%.2s", separator + 1);
    if (*country && !is_listed(uloc_getISOCountries(), country))
        return false;

    size_t len = codeset ? strcspn(codeset, "@") : 0;
    return !codeset || (len == strlen(".utf8") && strncasecmp(codeset, ".utf8", len) == 0) ||
           (len == strlen(".utf-8") && strncasecmp(codeset, ".utf-8", len) == 0);
}

bool locale_name_has_icu_language(const char *name)
{
    static const char *const neutral[] = {"", "c", "posix", "root", "und", NULL};
    char language[ULOC_LANG_CAPACITY];
    UErrorCode status = U_ZERO_ERROR;
    uloc_getLanguage(name, language, sizeof language, &status);
    return status == U_ZERO_ERROR && (is_listed(neutral, language) || is_language(language));
}

bool locale_name_read_icu(const char *name, struct arena *arena, struct locale_rules *out)
{
    const char *rules = arena_printf(arena, "l%s", *name ? name : "und");
    if (strchr(name, '\n') || !collator_version(rules))
        return false;
    *out = (struct locale_rules){rules, rules};
    return true;
}
