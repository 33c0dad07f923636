/* locale_use.c: lists the locales that agree with Cairn's formats. */
#include "types/type/scalar/locale_use.h"

#include <string.h>
#include <strings.h>

static const struct use {
    uint8_t bit;
    const char *setting, *what;
} all[] = {
    {LOCALE_CURRENCY, "lc_monetary", "currency format"},
    {LOCALE_MONEY_SCALE, "lc_monetary", "scale of money"},
    {LOCALE_SEPARATORS, "lc_numeric", "number format"},
    {LOCALE_DATE_NAMES, "lc_time", "language"},
};
enum { USE_COUNT = sizeof all / sizeof *all };

uint8_t locale_use_of_setting(const char *name)
{
    uint8_t uses = 0;
    for (const struct use *use = all; use < all + USE_COUNT; use++)
        if (strcmp(name, use->setting) == 0)
            uses |= use->bit;
    return uses;
}

/* Returns true if a locale or its language is in a list whose items end with '|'. */
static bool is_listed(const char *locale, const char *list)
{
    for (size_t len; *list; list += len + 1) {
        len = strcspn(list, "|");
        if (strncasecmp(list, locale, len) == 0 && strchr("._-@", locale[len]))
            return true;
    }
    return false;
}

uint8_t locale_use_missing(const char *locale)
{
    uint8_t uses = 0;
    if (!*locale || is_listed(locale, "C|POSIX|en_US|en-US|English_United States|"))
        return 0;
    if (!is_listed(locale, "en_AU|en_CA|en_NZ|"))
        uses |= LOCALE_CURRENCY;
    /* In glibc, these languages have a locale whose money does not have two decimals. */
    if (is_listed(locale, "ar|ber|ckb|dz|eu|fa|is|ja|ko|ps|sq|sr|ti|vi|"))
        uses |= LOCALE_MONEY_SCALE;
    if (!is_listed(locale, "en_AU|en_CA|en_GB|en_HK|en_IE|en_IN|en_NZ|en_PH|en_SG|he|ja|ko|th|zh|"))
        uses |= LOCALE_SEPARATORS;
    if (!is_listed(locale, "en|English|"))
        uses |= LOCALE_DATE_NAMES;
    return uses;
}

int locale_use_check(const struct type_env *env, uint8_t uses, struct err *err)
{
    uses &= env ? env->missing_formats : 0;
    for (const struct use *use = all; uses && use < all + USE_COUNT; use++) {
        if (!(uses & use->bit))
            continue;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "the %s that %s selects is not supported",
                use->what, use->setting);
        return err_hint(err, "Set %s to \"C\".", use->setting);
    }
    return 0;
}
