#include "server/secure/redact.h"

#include <string.h>
#include <strings.h>

/* Also a comment, which may hide one, and the placeholder of format(). */
static const char *const string_starts[] = {"'", "e'", "n'", "u&'", "$", "%", "/*", "--", "\\"};

void redact_passwords(char *text)
{
    for (char *at = text; (at = strcasestr(at, "password"));) {
        at += strlen("password");
        at += strspn(at, " \t\r\n\f\v");
        for (size_t i = 0; i < sizeof string_starts / sizeof *string_starts; i++) {
            if (strncasecmp(at, string_starts[i], strlen(string_starts[i])) != 0)
                continue;
            size_t n = strnlen(at, 3);
            memset(at, '*', n);
            at[n] = 0;
            return;
        }
    }
}
