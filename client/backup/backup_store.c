/* backup_store.c: the file names and error reporting that all backup stores share. */
#include "client/backup/backup_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { DIGITS = 10 };
static const char suffix[] = ".backup";

struct backup_store_name backup_store_name_of(uint64_t number)
{
    struct backup_store_name name;
    snprintf(name.s, sizeof name.s, "%0*llu%s", DIGITS, (unsigned long long)number, suffix);
    return name;
}

uint64_t backup_store_number_of(const char *name)
{
    bool is_one = strspn(name, "0123456789") == DIGITS && strcmp(name + DIGITS, suffix) == 0;
    return is_one ? strtoull(name, NULL, 10) : 0;
}

int backup_fail_system(const char *verb, const char *path, struct err *err)
{
    int why = errno;
    err_set(err, ERR_IO_ERROR, "could not %s %s: %s", verb, path, strerror(why));
    if (why == ENOSPC || why == EDQUOT || why == EFBIG)
        err_hint(err, "Free some space and run the command again. The earlier backups are intact.");
    return ERR_IO_ERROR;
}
