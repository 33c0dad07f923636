/* check_settings.c: repeats a check step under the settings that the table's writers may have. */
#include "server/check/check_int.h"
#include "server/schema/rows/writer_settings.h"

/* The outcomes of a step, best first. */
enum outcome { OUTCOME_CLEAN, OUTCOME_FINDING, OUTCOME_SKIPPED };

/* The number after the last search path stands for the session's own settings. */
static int run_under(struct check *c, struct writer_settings *w, uint32_t path,
                     const struct check_step *step, struct err *err)
{
    if (path == w->path_count)
        return check_skip_on_error(c, step->name, step->run(c, step->subject, err), err);
    int rc = writer_settings_enter(w, &c->d, path, err);
    c->settings = w;
    c->settings_path = path;
    if (!rc)
        rc = step->run(c, step->subject, err);
    c->settings = NULL;
    return check_skip_on_error(c, step->name, writer_settings_leave(w, &c->d, rc, err), err);
}

bool check_needs_settings(struct check *c, uint32_t part)
{
    struct writer_settings w;
    if (likely_schemas_are_needed(&c->d, c->table, part))
        return true;
    writer_settings_init(&w, &c->d, c->table, part);
    return w.stored_count != 0;
}

int check_try_step(struct check *c, struct check_step step, struct err *err)
{
    struct writer_settings w = {0};
    if (check_needs_settings(c, step.part))
        writer_settings_init(&w, &c->d, c->table, step.part);
    return run_under(c, &w, 0, &step, err);
}

int check_run_step(struct check *c, struct check_step step, struct err *err)
{
    struct writer_settings w = {0};
    if (!check_needs_settings(c, step.part))
        return run_under(c, &w, 0, &step, err);
    size_t findings_len = c->findings.len, skipped_len = c->skipped.len;
    uint64_t index_count = c->index_count, constraint_count = c->constraint_count;
    enum outcome best = OUTCOME_SKIPPED;
    uint32_t best_path = 0;
    writer_settings_init(&w, &c->d, c->table, step.part);
    for (uint32_t path = 0; path <= w.path_count; path++) {
        int rc = run_under(c, &w, path, &step, err);
        enum outcome outcome = c->findings.len > findings_len ? OUTCOME_FINDING
                               : c->skipped.len > skipped_len ? OUTCOME_SKIPPED
                                                              : OUTCOME_CLEAN;
        if (rc || outcome == OUTCOME_CLEAN)
            return rc;
        if (outcome < best) {
            best = outcome;
            best_path = path;
        }
        c->findings.len = findings_len;
        c->skipped.len = skipped_len;
        c->index_count = index_count;
        c->constraint_count = constraint_count;
    }
    return run_under(c, &w, best_path, &step, err);
}
