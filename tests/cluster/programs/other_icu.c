/* other_icu.c: a library that is preloaded into cairnd to simulate another version of ICU.
 *
 * Its setting is a version number and an order, such as "1f" or "2r". A test writes it into a copy
 * of the file, so that it also holds for the copy that a node keeps. The order is that of the ASCII
 * characters, forward or reversed. The sort keys do not depend on the installed ICU, so a store
 * that was written with them can be kept as a test input.
 */
#include <dlfcn.h>
#include <string.h>
#include <unicode/ucol.h>

#define QUOTE(name) #name
#define SYMBOL(name) QUOTE(name)

static const volatile char *setting(void)
{
    static const volatile char text[] = "OTHER_ICU=1f";
    return text + strlen("OTHER_ICU=");
}

/* A node takes the file that has this function for its library. */
UCollator *ucol_open(const char *loc, UErrorCode *status)
{
    typeof(ucol_open) *real = dlsym(RTLD_NEXT, SYMBOL(ucol_open));
    return real(loc, status);
}

void ucol_getVersion(const UCollator *coll, UVersionInfo info)
{
    memset(info, 0, sizeof(UVersionInfo));
    info[0] = (uint8_t)(setting()[0] - '0');
}

int32_t ucol_getSortKey(const UCollator *coll, const UChar *source, int32_t sourceLength,
                        uint8_t *result, int32_t resultLength)
{
    int is_reversed = setting()[1] == 'r';
    if (sourceLength >= resultLength)
        return sourceLength + 1;
    for (int32_t i = 0; i < sourceLength; i++)
        result[i] = (uint8_t)(is_reversed ? 255 - source[i] % 128 : 1 + source[i] % 128);
    result[sourceLength] = 0;
    return sourceLength + 1;
}

UCollationResult ucol_strcollUTF8(const UCollator *coll, const char *source, int32_t sourceLength,
                                  const char *target, int32_t targetLength, UErrorCode *status)
{
    int32_t common = sourceLength < targetLength ? sourceLength : targetLength;
    int order = memcmp(source, target, (size_t)common) * (setting()[1] == 'r' ? -1 : 1);
    order = order ? order : sourceLength - targetLength;
    if (order == 0)
        return UCOL_EQUAL;
    return order < 0 ? UCOL_LESS : UCOL_GREATER;
}
