/* tidy_subsystem.c: checks the order, the public headers and the sizes of the folders directly
 * below server/, which server/README.md describes. */
#include <string.h>

#include "tests/tidy/tidy.h"

enum { PUBLIC_MAX = 3 };

struct subsystem {
    const char *folder;
    /* The headers or subfolders that other subsystems may include. A library names none, and all
     * of its headers are public. */
    const char *public[PUBLIC_MAX];
};

/* A subsystem includes only from those before it. */
static const struct subsystem subsystems[] = {
    {"server/session/", {NULL}},
    {"server/catalog/", {NULL}},
    {"server/foreign/", {NULL}},
    {"server/lock/", {NULL}},
    {"server/notify/", {"notify.h"}},
    {"server/sequence/", {"sequence.h", "sequence_sweep.h", "txid_counter.h"}},
    {"server/security/", {"login.h", "console_login.h", "auth/"}},
    {"server/monitor/", {NULL}},
    {"server/job/", {"job.h", "job_store.h", "job_archive.h"}},
    {"server/subscription/", {NULL}},
    {"server/status/", {NULL}},
    {"server/builtin/", {"host.h", "host_answer.h"}},
    {"server/query/", {NULL}},
    {"server/schema/", {"common/ddl.h"}},
    {"server/upgrade/repair/", {NULL}},
    {"server/command/", {"command.h"}},
    {"server/routine/", {"routine.h"}},
    {"server/check/", {"check.h"}},
    {"server/backup/", {"backup.h"}},
    {"server/large_object/", {"large_object.h"}},
    {"server/statement/", {"statement.h"}},
    {"server/replication/", {"replication.h"}},
    {"server/maintenance/", {"maintenance.h", "maintenance_ddl.h"}},
    {"server/upgrade/", {"upgrade.h"}},
    {"server/pgwire/", {"pgwire.h"}},
    {"server/http/", {"http.h"}},
    {"server/config/", {"config.h"}},
    {"server/node/", {NULL}},
};

enum { SUBSYSTEM_COUNT = sizeof subsystems / sizeof *subsystems };
static_assert(SUBSYSTEM_COUNT <= (int)SUBSYSTEMS_MAX, "tidy.subsystem_lines is too short");

/* This code changes catalog objects or works on the rows of tables itself, so it may use the inner
 * headers of server/schema. */
static const char *const schema_builders[] = {"server/backup/",
                                              "server/check/",
                                              "server/maintenance/",
                                              "server/upgrade/",
                                              "server/command/explain_pin.c",
                                              "server/replication/slot_capture.c"};

/* Returns the index of the subsystem that contains the path, or -1. */
static int find_subsystem(const char *path)
{
    for (int i = 0; i < SUBSYSTEM_COUNT; i++)
        if (text_starts(path, subsystems[i].folder))
            return i;
    return -1;
}

static bool may_include(const char *path, const struct subsystem *to, const char *included)
{
    for (int i = 0; i < PUBLIC_MAX && to->public[i]; i++)
        if (text_starts(included + strlen(to->folder), to->public[i]))
            return true;
    for (size_t i = 0; i < sizeof schema_builders / sizeof *schema_builders; i++)
        if (text_starts(included, "server/schema/") && text_starts(path, schema_builders[i]))
            return true;
    return !to->public[0];
}

void check_subsystem(struct tidy *t, const struct source *s)
{
    if (!text_starts(s->path, "server/"))
        return;
    int from = find_subsystem(s->path);
    if (from >= 0) {
        t->subsystem_lines[from] += s->lines;
    } else if (strchr(s->path + strlen("server/"), '/')) {
        tidy_report(t, s->path, 0, "subsystem", "tidy_subsystem.c does not list this folder");
        return;
    }
    char name[PATH_SIZE], bracket;
    for (int i = 0; i < s->lines; i++) {
        if (!strchr(s->code_line[i], '#') || !parse_include(s->line[i], name, &bracket))
            continue;
        int to = find_subsystem(name);
        if (to < 0 || to == from)
            continue;
        if (from >= 0 && to > from)
            tidy_report(t, s->path, i + 1, "subsystem", "%s is below %s and cannot include %s",
                        subsystems[from].folder, subsystems[to].folder, name);
        else if (!may_include(s->path, &subsystems[to], name))
            tidy_report(t, s->path, i + 1, "subsystem", "%s is not public: use %s%s", name,
                        subsystems[to].folder, subsystems[to].public[0]);
    }
}

void check_subsystem_sizes(struct tidy *t)
{
    int total = 0;
    for (int i = 0; i < SUBSYSTEM_COUNT; i++)
        total += t->subsystem_lines[i];
    for (int i = 0; i < SUBSYSTEM_COUNT; i++)
        tidy_report_size(t, subsystems[i].folder, 0, "subsystem-size", t->subsystem_lines[i],
                         total / 3, "lines");
}
