/* migrate.h: moves a running PostgreSQL database into Cairn. README.md has the invariants. */
#ifndef CAIRN_CLIENT_MIGRATE_MIGRATE_H
#define CAIRN_CLIENT_MIGRATE_MIGRATE_H

#include <libpq-fe.h>

#include "base/err.h"

enum { MIGRATE_JOBS_MAX = 64 };

enum migrate_goal {
    MIGRATE_FOLLOW,
    MIGRATE_REPORT,
    MIGRATE_VERIFY,
    MIGRATE_CUTOVER,
    MIGRATE_REVERT,
    MIGRATE_ABANDON,
};

struct migrate_options {
    const char *source_url;
    const char
        *database; /* Cairn's database, or NULL. It is created unless it is the connected one. */
    enum migrate_goal goal;
    int jobs, pause_ms_max;
    bool omits_owners, skips_unsupported, follows_back, accepts_loss;
    bool is_forced;             /* A revert does not involve Cairn. */
    const char *switch_command; /* A shell command, or NULL. */
};

/* Starts or resumes an import, and prints its progress. If the target is NULL, it only abandons the
 * import, forces a revert or reopens a paused source. Removes Cairn's credentials from the
 * process's environment. */
int migrate_run(const struct migrate_options *options, PGconn *take_target,
                struct err *err) MUST_CHECK;

#endif
