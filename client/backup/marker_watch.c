/* marker_watch.c: looks for the marker of a promotion, and demotes the cluster. */
#include "client/backup/marker_watch.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <time.h>

#include "client/backup/backup_env.h"
#include "client/backup/backup_marker.h"

struct watch {
    const struct backup_link *link;
    struct backup_schedule schedule;
    struct backup_markers markers, completions;
    uint64_t generation, interval_us;
    char successor[BACKUP_MARKER_ID_BYTES];
    bool is_complete; /* The cluster knows that its successor has every commit. */
};

static void print_line(const char *word, const char *text)
{
    printf("%s\t%.*s\n", word, (int)strcspn(text, "\n"), text);
    fflush(stdout);
}

static int find_successor(struct watch *w, struct err *err)
{
    char writer[BACKUP_MARKER_ID_BYTES] = "";
    bool is_foreign = false;
    if (backup_markers_read(&w->markers, w->generation + 1, writer, err))
        return err->code;

    /* A cache may have answered the lookup. The standby cannot notice that while this cluster adds
     * no files, as during a restart. */
    if (*writer ? backup_markers_check_owner(&w->schedule, w->link->cluster, &is_foreign, err)
                : backup_markers_confirm_absence(&w->markers, w->generation + 1, err))
        return err->code;
    if (!is_foreign)
        memcpy(w->successor, writer, sizeof writer);
    return 0;
}

static int look(struct watch *w, struct err *err)
{
    struct timespec now;
    char began_ns[24];
    clock_gettime(CLOCK_BOOTTIME, &now);
    snprintf(began_ns, sizeof began_ns, "%lld", now.tv_sec * 1000000000LL + now.tv_nsec);
    if (find_successor(w, err))
        return err->code;

    print_line(*w->successor ? "found" : "absent", *w->successor ? w->successor : began_ns);
    return 0;
}

/* Returns the word for a look that has failed. If the archive answers and shows that it has seen a
 * promotion, the failure is no outage that the node may write through. */
static const char *classify_failure(const struct watch *w)
{
    struct err outage;
    bool is_listed = false;
    bool is_reachable = !backup_markers_find_folder(&w->schedule, &is_listed, &outage);
    return is_reachable && is_listed ? "hidden" : "failed";
}

/* `cluster` is the ID for a third argument, or "". */
static int set_role(const struct watch *w, const char *name, const char *cluster, struct err *err)
{
    char sql[128];
    snprintf(sql, sizeof sql, "CALL cairn_set_role('%s', '%llu%s%s')", name,
             (unsigned long long)w->generation, *cluster ? "', '" : "", cluster);
    PGconn *conn = w->link->connect(w->link->ctx, 0);
    PGresult *result = PQexec(conn, sql);

    const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    int rc = 0;
    if (PQresultStatus(result) != PGRES_COMMAND_OK)
        rc = err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s",
                     message ? message : "the node did not answer");
    PQclear(result);
    PQfinish(conn);
    return rc;
}

/* The receipt follows the demotion, so a node without a majority keeps no standby waiting. */
static int hand_over(const struct watch *w, struct err *err)
{
    if (set_role(w, "replaced", "", err))
        return err->code;

    char writer[BACKUP_MARKER_ID_BYTES];
    int rc = backup_marker_claim(&w->schedule, BACKUP_RECEIPTS, w->generation + 1, w->link->cluster,
                                 writer, err);
    return set_role(w, "drained", "", err) ? (int)err->code : rc;
}

/* Tells the cluster once the promoted one is known to have all its commits. */
static int look_for_completion(struct watch *w, struct err *err)
{
    char writer[BACKUP_MARKER_ID_BYTES];
    if (backup_markers_read(&w->completions, w->generation + 1, writer, err))
        return err->code;
    if (strcmp(writer, w->successor) != 0)
        return 0;

    int rc = set_role(w, "applied", writer, err);
    w->is_complete = !rc;
    return rc;
}

static int write_closure(const struct watch *w, struct err *err)
{
    char writer[BACKUP_MARKER_ID_BYTES];
    bool is_foreign = false;
    if (backup_markers_check_owner(&w->schedule, w->link->cluster, &is_foreign, err))
        return err->code;
    if (is_foreign)
        return 0;
    return backup_marker_claim(&w->schedule, BACKUP_CLOSURES, (uint64_t)time(nullptr),
                               w->link->cluster, writer, err);
}

/* A standby looks for a closure after it has written its marker, so at least one of the two sides
 * sees the other's file. */
static int close_archive(struct watch *w, struct err *err)
{
    if (!write_closure(w, err))
        return look(w, err);

    /* A marker outweighs the failure, which the operator could accept. */
    struct err ignored;
    if (find_successor(w, &ignored) || !*w->successor)
        return err->code;
    print_line("found", w->successor);
    return 0;
}

static int open_watch(struct watch *w, const char *text, struct err *err)
{
    uint8_t input[16];
    if (fread(input, 1, sizeof input, stdin) != sizeof input)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "the watcher's input is malformed");
    w->generation = load_le64(input);
    w->interval_us = load_le64(input + 8);

    bool has_failed = backup_schedule_parse(text, &w->schedule, err) ||
                      backup_markers_open(&w->markers, &w->schedule, BACKUP_PROMOTIONS, err) ||
                      backup_markers_open(&w->completions, &w->schedule, BACKUP_COMPLETIONS, err);
    return has_failed ? err->code : 0;
}

void marker_watch_run(const char *text, const struct backup_link *link)
{
    struct watch w = {.link = link};
    struct err err = {0};
    bool has_failed = open_watch(&w, text, &err) || (!w.interval_us && close_archive(&w, &err));
    if (has_failed)
        print_line("failed", err.message);
    if (has_failed || !w.interval_us) {
        backup_markers_close(&w.markers);
        backup_markers_close(&w.completions);
        return;
    }

    for (bool has_handed_over = false;; backup_sleep_us(w.interval_us)) {
        int rc = *w.successor ? 0 : look(&w, &err);
        if (!rc && *w.successor && !has_handed_over) {
            rc = hand_over(&w, &err);
            has_handed_over = !rc;
        }
        if (has_handed_over && !w.is_complete)
            rc = look_for_completion(&w, &err);
        if (rc)
            print_line(*w.successor ? "failed" : classify_failure(&w), err.message);
        err_clear(&err);
    }
}
