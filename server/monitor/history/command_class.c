#include "server/monitor/history/command_class.h"

#include <ctype.h>
#include <strings.h>

#include "parser/normalize.h"

/* The positions are stored and sent, so new names must be appended. */
static const char *const names[] = {"other",  "SELECT",   "INSERT", "UPDATE",  "DELETE", "MERGE",
                                    "COPY",   "TRUNCATE", "CREATE", "ALTER",   "DROP",   "GRANT",
                                    "REVOKE", "CALL",     "DO",     "REASSIGN"};
enum { NAME_COUNT = sizeof names / sizeof *names, PREFIX_BYTES = 1024, WORD_BYTES = 32 };

static uint32_t find_word(const char *text)
{
    for (uint32_t i = 1; i < NAME_COUNT; i++) {
        size_t len = strlen(names[i]);
        if (strncasecmp(text, names[i], len) == 0 && !isalpha((unsigned char)text[len]))
            return i;
    }
    return 0;
}

uint32_t command_class_of(const char *text, const char *plan)
{
    static const char operation[] = "\"Operation\":\"";
    struct buf start = {0};
    normalize_statement(text, strnlen(text, PREFIX_BYTES), NORMALIZE_COMPACT, WORD_BYTES, &start);
    const char *word = buf_text(&start);
    uint32_t number = find_word(word + strspn(word, " ("));
    buf_done(&start);
    if (number || !plan)
        return number;
    /* The plan tells what a statement does that starts with a word such as WITH or EXECUTE. */
    const char *write = strstr(plan, operation);
    return find_word(write ? write + strlen(operation) : "SELECT");
}

const char *command_class_name(uint64_t number)
{
    return names[number < NAME_COUNT ? number : 0];
}
