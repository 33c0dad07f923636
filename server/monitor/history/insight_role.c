/* insight_role.c: reports roles that behave unlike their history. */
#include <inttypes.h>

#include "server/monitor/history/command_class.h"
#include "server/monitor/history/insight.h"
#include "server/security/auth/hba.h"

/* A role with more known addresses than this has clients that move, so a new one is no surprise. */
enum { LISTED_MAX = 16 };

struct role_history {
    const char *name;
    uint64_t oid;
    struct usage_range reads;
};

struct habits {
    const char *names;
    uint32_t count;
    struct usage sum;
};

static const char *name_habit(struct insight_report *report, const struct usage *habit)
{
    if (habit->kind == USAGE_ROLE_COMMAND)
        return command_class_name(habit->id);
    if (!habit->id && !habit->sub_id)
        return "the Unix socket";
    struct rule rule = {.place = RULE_NETWORK};
    char address[RULE_ADDRESS_BYTES], mask[RULE_ADDRESS_BYTES];
    store_be64(rule.address, habit->id);
    store_be64(rule.address + 8, habit->sub_id);
    rule_address_format(&rule, address, mask);
    return arena_strdup(&report->arena, address);
}

static void add_habit(struct insight_report *report, struct habits *to, const struct usage *habit)
{
    usage_merge(&to->sum, habit);
    if (to->count <= LISTED_MAX)
        to->names = arena_printf(&report->arena, "%s%s%s", to->names, to->count ? ", " : "",
                                 to->count < LISTED_MAX ? name_habit(report, habit) : "and more");
    to->count++;
}

static void examine_habits(struct insight_report *report, const struct role_history *role,
                           enum usage_kind kind)
{
    struct usage key = {.kind = kind, .role_oid = role->oid};
    struct usage_range all = usage_log_find(&report->usage, &key, USAGE_SAME_ROLE);
    struct habits known = {.names = ""}, fresh = {.names = ""};
    for (size_t i = 0; i < all.count; i++) {
        uint64_t first_us = all.entries[i].first_us;
        bool is_new = trend_is_recent(report->clock, first_us, INTERVALS_PER_DAY) &&
                      trend_has_habits(role->reads, report->clock, first_us);
        add_habit(report, is_new ? &fresh : &known, &all.entries[i]);
        task_tick(report->task, 1 + (uint32_t)role->reads.count / 4);
    }
    if (!fresh.count || !known.count || known.count > LISTED_MAX)
        return;
    bool is_address = kind == USAGE_ROLE_ADDRESS;
    struct insight insight = {.kind = is_address ? "role_new_address" : "role_new_statements",
                              .severity = "warning",
                              .subject = role->name,
                              .since_us = fresh.sum.first_us};
    insight.summary = arena_printf(&report->arena, "Role \"%s\" has %s %s for the first time.",
                                   role->name, is_address ? "logged in from" : "run", fresh.names);
    insight.advice = is_address ? "If this client is unknown, change the role's password, end its "
                                  "sessions, and restrict its addresses in the login rules."
                                : "Review the role's statements in pg_stat_statements, and revoke "
                                  "the privileges that it does not need.";
    insight_put_text(report, is_address ? "new_addresses" : "new_commands", fresh.names);
    insight_put_text(report, is_address ? "usual_addresses" : "usual_commands", known.names);
    insight_put_number(report, is_address ? "new_logins" : "new_calls", (double)fresh.sum.calls);
    insight_put_number(report, is_address ? "usual_logins" : "usual_calls",
                       (double)known.sum.calls);
    insight_add(report, &insight);
}

/* Returns the role's statement that read the most rows in a step, or zeros if none is known. */
static struct usage find_largest_reader(const struct insight_report *report,
                                        const struct usage *step)
{
    struct usage key = {.kind = USAGE_STATEMENT, .role_oid = step->role_oid}, largest = {0};
    struct usage_range all = usage_log_find(&report->usage, &key, USAGE_SAME_ROLE);
    for (size_t i = 0; i < all.count; i++)
        if (all.entries[i].time_us == step->time_us && all.entries[i].rows > largest.rows)
            largest = all.entries[i];
    return largest;
}

static void examine_reads(struct insight_report *report, const struct role_history *role)
{
    struct trend_change change;
    if (!trend_find_read_surge(role->reads, report->clock, &change))
        return;
    const struct usage *before = &change.before, *after = &change.after;
    struct usage statement = find_largest_reader(report, after);
    struct insight insight = {.kind = "role_reads_more",
                              .severity = "warning",
                              .subject = role->name,
                              .db_oid = statement.db_oid,
                              .query_id = statement.id,
                              .since_us = after->first_us};
    insight.summary = arena_printf(
        &report->arena,
        "Role \"%s\" read %" PRIu64 " rows in %s; its earlier peak was %" PRIu64 ".", role->name,
        after->peak_rows, insight_format_duration(report, (double)report->clock.interval_us),
        before->peak_rows);
    insight.advice = "Check whether the statement that read the most rows is expected. It may be "
                     "an export of data, a new report, or a query that has lost its index.";
    insight_put_number(report, "rows_read", (double)after->peak_rows);
    insight_put_number(report, "earlier_peak_rows_read", (double)before->peak_rows);
    insight_put_number(report, "rows_per_statement", (double)after->peak_rows_per_call);
    insight_put_number(report, "usual_rows_per_statement", trend_per_call(before->rows, before));
    insight_add(report, &insight);
}

void insight_role_add(struct insight_report *report)
{
    struct role_history role;
    struct usage_range rest =
        usage_log_find(&report->usage, &(struct usage){.kind = USAGE_ROLE_READS}, USAGE_SAME_KIND);
    while (usage_range_next(&rest, USAGE_SAME_ROLE, &role.reads)) {
        role.oid = role.reads.entries->role_oid;
        role.name = insight_object_name(report, role.oid);
        if (!role.name)
            continue;
        examine_habits(report, &role, USAGE_ROLE_ADDRESS);
        examine_habits(report, &role, USAGE_ROLE_COMMAND);
        examine_reads(report, &role);
    }
}
