/* control_name.c: scans SQL text for names that start with a control character. */
#include "parser/control_name.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "parser/filter_int.h"

bool control_name_may_occur(const char *text, size_t len)
{
    const char *end = text + len;
    for (const char *at = text; end - at > 1; at++) {
        at = memchr(at, '"', (size_t)(end - at - 1));
        if (!at)
            break;
        bool has_escapes = at - text > 1 && at[-1] == '&' && (at[-2] == 'U' || at[-2] == 'u');
        if (has_escapes || (unsigned char)at[1] < '\t')
            return true;
    }
    return false;
}

int control_name_check(const char *text, size_t len, const struct parse_options *options,
                       bool (*is_reserved)(const char *name), struct arena *arena, struct err *err)
{
    struct filter filter;
    struct parse_token token;
    struct err lexical;
    filter_init(&filter, text, (uint32_t)len, arena, &lexical);
    filter.scan.backslash_quotes = options->nonstandard_strings;
    for (;;) {
        int code = filter_next(&filter, &token);
        if (!code || code == SCAN_ERROR)
            return 0;
        if (code == TK_IDENT && is_reserved(token.text))
            return err_set(err, ERR_RESERVED_NAME, "the name U&\"\\%04X%s\" is reserved",
                           (unsigned)token.text[0], token.text + 1);
        if (compute_check(1, err))
            return err->code;
    }
}
