/* archive_closure.c: runs the process that writes the closure of an archive. */
#include "server/status/archive_closure.h"

#include "base/config/backup_schedule.h"
#include "base/config/optimization.h"
#include "base/encoding/standby_wire.h"
#include "base/utf8.h"
#include "planner/catalog/cluster_role.h"
#include "planner/catalog/cluster_setting.h"
#include "server/status/backup_child.h"

enum { POLL_MS = 20, NS_PER_MS = 1000000 };

static bool is_for_standbys(const char *text, struct backup_schedule *out)
{
    struct err malformed;
    return text && !backup_schedule_parse(text, out, &malformed) && out->has_indexes;
}

static bool is_same_archive(const struct backup_schedule *a, const struct backup_schedule *b)
{
    return backup_schedule_is_same_destination(a->values[SCHEDULE_TO], b->values[SCHEDULE_TO]) &&
           strcmp(a->values[SCHEDULE_ENDPOINT], b->values[SCHEDULE_ENDPOINT]) == 0;
}

/* Appends the line of the process (marker_watch.h) to `output`, unless a lease passes before it. */
static int run_process(struct task *task, struct sql_node *node, const char *schedule,
                       uint64_t generation, struct buf *output, struct err *err)
{
    /* The process does not connect to the node, so it needs no address. */
    uint8_t input[16] = {};
    store_le64(input, generation);
    struct backup_command command = {"backup", schedule, "none", "--markers",
                                     buf_reader_of(input, sizeof input)};
    struct child_process child;
    if (backup_child_start(task, node, command, &child, err))
        return err->code;

    int rc = 0;
    int status = 0;
    for (int64_t waited_ms = 0; !rc && waited_ms < OPTIMIZATION(write_lease_ms);
         waited_ms += POLL_MS) {
        if (child_process_poll(&child, output, &status))
            return 0;
        rc = task_sleep(task, (uint64_t)POLL_MS * NS_PER_MS, err);
    }
    backup_child_kill(task, &child);
    return rc;
}

static bool accepts_loss(const struct session *s)
{
    static const struct setting_info info = {STANDBY_ACCEPT_LOSS_SETTING, SETTING_BOOL};
    char given[SETTING_TEXT_MAX], value[SETTING_TEXT_MAX];
    struct err malformed;
    return session_settings_plain(s->settings, info.name, given, sizeof given) &&
           !setting_check(&info, given, value, &malformed) && strcmp(value, "on") == 0;
}

static int judge_answer(struct session *s, const struct cluster_role *role, char *line,
                        struct err *err)
{
    char *text = line;
    const char *word = strsep(&text, "\t");
    bool has_marker = strcmp(word, "found") == 0;
    if (strcmp(word, "absent") == 0 || (has_marker && role->kind != CLUSTER_PRIMARY))
        return 0;

    if (has_marker) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot end the archive, because a standby has been promoted");
        return err_hint(err, "Repeat the command when this cluster has demoted itself.");
    }

    /* A standby and a replaced primary accept no writes beside a promoted cluster. */
    bool may_write = role->kind != CLUSTER_STANDBY && !role->is_replaced;
    const char *reason = text ? text : "the archive does not answer";
    int len = (int)utf8_valid_prefix(reason, strcspn(reason, "\n"));
    if (may_write && !accepts_loss(s)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot end the archive, because one of its standbys could be promoted beside this "
                "cluster: %.*s",
                len, reason);
        return err_hint(
            err,
            "Repair the archive. Or make sure that none of its standbys is or will "
            "be promoted, and add --accept-loss, or in SQL first SET " STANDBY_ACCEPT_LOSS_SETTING
            " = on.");
    }

    session_notice(s, "WARNING", ERR_WARNING,
                   "the standbys of the earlier archive could not be told that it has ended, so do "
                   "not promote them: %.*s",
                   len, reason);
    return 0;
}

int archive_closure_write(struct task *task, struct session *s, const char *next, struct err *err)
{
    struct cluster_role role;
    struct backup_schedule before;
    struct backup_schedule after;
    const char *current = cluster_setting(s->view.catalog, "backup_schedule");
    if (!is_for_standbys(current, &before))
        return 0;
    if (is_for_standbys(next, &after) && is_same_archive(&before, &after))
        return 0;

    /* A standby closes its archive too, because it can become the primary later. */
    struct buf output = {};
    cluster_role_read(s->view.catalog, &role);
    int rc = run_process(task, s->node, current, role.generation, &output, err);
    buf_put_u8(&output, 0);
    if (!rc)
        rc = judge_answer(s, &role, (char *)output.data, err);
    buf_done(&output);
    return rc;
}
