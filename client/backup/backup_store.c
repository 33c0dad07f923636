/* backup_store.c: the file names and error reporting that all backup stores share. */
#include "client/backup/backup_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { DIGITS = 10, DATA_DIGITS = 16 };
static const char suffix[] = ".backup";

struct backup_store_name backup_store_name_of(uint64_t number)
{
    struct backup_store_name name;
    if (number >= BACKUP_DATA_NUMBER_MIN)
        snprintf(name.s, sizeof name.s, BACKUP_DATA_PREFIX "%llx", (unsigned long long)number);
    else
        snprintf(name.s, sizeof name.s, "%0*llu%s", DIGITS, (unsigned long long)number, suffix);
    return name;
}

uint64_t backup_store_number_of(const char *name)
{
    bool is_one = strspn(name, "0123456789") == DIGITS && strcmp(name + DIGITS, suffix) == 0;
    return is_one ? strtoull(name, NULL, 10) : 0;
}

uint64_t backup_store_data_number_of(const char *name)
{
    if (strncmp(name, BACKUP_DATA_PREFIX, strlen(BACKUP_DATA_PREFIX)) != 0)
        return 0;

    const char *digits = name + strlen(BACKUP_DATA_PREFIX);
    bool is_one = strspn(digits, "0123456789abcdef") == DATA_DIGITS && !digits[DATA_DIGITS];
    uint64_t number = is_one ? strtoull(digits, NULL, 16) : 0;
    return number >= BACKUP_DATA_NUMBER_MIN ? number : 0;
}

int backup_fail_system(const char *verb, const char *path, struct err *err)
{
    int why = errno;
    err_set(err, ERR_IO_ERROR, "could not %s %s: %s", verb, path, strerror(why));
    if (why == ENOSPC || why == EDQUOT || why == EFBIG)
        err_hint(err, "Free some space and run the command again. The earlier backups are intact.");
    return ERR_IO_ERROR;
}
