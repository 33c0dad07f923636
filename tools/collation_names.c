/* collation_names.c: prints the built-in ICU collations as {oid, "language tag"}, in OID order.
 *
 * Stores contain these OIDs, and ICU's list of locales changes between versions. Each OID is
 * therefore derived from a hash of the tag. The build fails if two tags have the same hash.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unicode/uloc.h>

enum { TAG_BYTES = 64, HASH_BITS = 27 };

struct line {
    uint32_t hash;
    char tag[TAG_BYTES];
};

static uint32_t hash_tag(const char *tag)
{
    uint32_t h = 2166136261u; /* The hash function is 32-bit FNV-1a. */
    for (; *tag; tag++)
        h = (h ^ (uint8_t)*tag) * 16777619u;
    return h >> (32 - HASH_BITS);
}

static int compare_lines(const void *a, const void *b)
{
    uint32_t x = ((const struct line *)a)->hash, y = ((const struct line *)b)->hash;
    return (x > y) - (x < y);
}

/* ICU 72 lists these locales and later releases do not, but stores may use them. */
static const char *const retired[] = {"kok-IN", "yi-001"};
enum { RETIRED_COUNT = sizeof retired / sizeof *retired };

int main(void)
{
    /* Add one for the root locale, which ICU does not list. */
    int32_t n = uloc_countAvailable() + 1 + RETIRED_COUNT;
    struct line *lines = calloc((size_t)n, sizeof *lines);
    UErrorCode status = U_ZERO_ERROR;
    if (!lines)
        return 1;
    for (int32_t i = 0; i < n; i++) {
        int32_t listed = i - RETIRED_COUNT;
        const char *locale = listed > 0 ? uloc_getAvailable(listed - 1) : "";
        uloc_toLanguageTag(listed < 0 ? retired[i] : locale, lines[i].tag, TAG_BYTES - 1, true,
                           &status);
        lines[i].hash = hash_tag(lines[i].tag);
    }
    qsort(lines, (size_t)n, sizeof *lines, compare_lines);
    int failed = U_FAILURE(status);
    for (int32_t i = 0; i < n; i++) {
        if (i && strcmp(lines[i].tag, lines[i - 1].tag) == 0)
            continue;
        failed |= i && lines[i].hash == lines[i - 1].hash;
        printf("{COLLATION_BUILTIN_ICU | %u, \"%s\"},\n", lines[i].hash, lines[i].tag);
    }
    free(lines);
    return failed;
}
