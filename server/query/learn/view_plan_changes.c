/* view_plan_changes.c: cairn_stat_plan_changes, which lists plan memory, rescues and pins. */
#include "server/query/learn/view_plan_changes.h"

#include "planner/catalog/role_predefined.h"
#include "planner/cost/plan_memory_codec.h"
#include "server/query/learn/learning.h"
#include "server/query/learn/plan_pin.h"
#include "server/session/session_role.h"

struct plan_change {
    const char *status; /* NULL if the plan has not changed. */
    uint64_t plan_id_before;
    float us_before;
    bool has_unknown_saving;
};

static struct plan_change describe_change(const struct plan_trial *trial)
{
    const struct trial_candidate *all = trial->candidates;
    bool is_unjudged_rescue = trial->origin == FALLBACK_RESCUE && !trial->is_judged;
    if (all[CANDIDATE_FALLBACK].run_count && !is_unjudged_rescue) {
        bool has_won = trial->winner == CANDIDATE_FALLBACK;
        enum candidate_kind rival = has_won ? CANDIDATE_FIRST : CANDIDATE_FALLBACK;
        const char *verdict = has_won && plan_trial_is_learned(trial) ? "learned" : "reverted";
        return (struct plan_change){trial->is_judged ? verdict : "testing", all[rival].plan_id,
                                    plan_trial_reported_us(trial, rival), !trial->has_saving};
    }
    bool has_changed = trial->former_plan_id && trial->former_plan_id != all[trial->winner].plan_id;
    if (!has_changed && trial->has_saving && trial->origin == FALLBACK_FORMULAS)
        return (struct plan_change){"kept"};
    return (struct plan_change){has_changed || trial->saved_us ? "replanned" : NULL,
                                trial->former_plan_id, trial->former_us};
}

static struct plan_change describe_entry(enum learned_kind kind, const struct plan_trial *trial)
{
    if (kind == LEARNED_PLAN_RESCUES)
        return (struct plan_change){"rescued", trial->former_plan_id, trial->former_us, true};
    return kind == LEARNED_PLAN_PINS ? (struct plan_change){.status = "pinned"}
                                     : describe_change(trial);
}

static void set_milliseconds(struct view *v, const char *column, float us)
{
    if (us > 0)
        view_set_number(v, column, (double)us / 1e3);
}

static void add_row(struct view *v, const struct plan_memory *memory,
                    const struct plan_trial *trial, struct plan_change change)
{
    if (!change.status)
        return;
    view_begin_row(v, 0);
    view_set_int(v, "userid", memory->role_oid);
    view_set_int(v, "dbid", memory->db_oid);
    view_set_text(v, "status", change.status);
    view_set_time(v, "changed_at", (double)trial->changed_at_us);
    set_milliseconds(v, "time_before", change.us_before);
    set_milliseconds(v, "time_after", plan_trial_reported_us(trial, trial->winner));
    if (!change.has_unknown_saving)
        view_set_number(v, "total_time_saved", (double)trial->saved_us / 1e3);
    if (memory->role_oid != v->session->role_oid &&
        !session_acts_as(v->session, ROLE_READ_ALL_STATS)) {
        view_set_text(v, "query", "<insufficient privilege>");
        return;
    }
    view_set_int(v, "queryid", (int64_t)memory->query_id);
    view_set_text(v, "query", memory->text[0] ? memory->text : NULL);
    if (change.plan_id_before)
        view_set_int(v, "planid_before", (int64_t)change.plan_id_before);
    view_set_int(v, "planid_after", (int64_t)trial->candidates[trial->winner].plan_id);
}

static void copy_entry(void *copies, uint64_t key, const uint8_t *value, size_t size)
{
    buf_put_sized(copies, value, size);
}

/* The entries are copied first, because adding a row may yield. */
static void add_rows(struct view *v, struct learned_store *store, enum learned_kind kind)
{
    struct buf copies = {0};
    learned_store_each(store, kind, copy_entry, &copies);
    for (struct buf_reader in = buf_reader_of(buf_text(&copies), copies.len);
         buf_reader_left(&in);) {
        struct plan_memory memory;
        size_t size;
        const uint8_t *value = buf_take_sized(&in, &size);
        plan_memory_decode(value, size, &memory);
        for (uint32_t i = 0; i < memory.trial_count; i++)
            add_row(v, &memory, &memory.trials[i], describe_entry(kind, &memory.trials[i]));
    }
    buf_done(&copies);
}

static void add_catalog_pins(struct view *v)
{
    struct catalog *catalog = v->session->view.catalog;
    const struct cat_object *object;
    struct plan_memory pin;
    for (uint64_t at = 0; (object = catalog_next_of(catalog, CLASS_PLAN_PIN, &at));) {
        if (!plan_pin_decode(object, &pin))
            continue;
        pin.db_oid = object->db_oid;
        add_row(v, &pin, pin.trials, (struct plan_change){.status = "pinned"});
    }
}

int view_plan_changes(struct view *v, struct err *err)
{
    struct learned_store *store = learning_store(v->session->node);
    add_catalog_pins(v);
    if (store) {
        add_rows(v, store, LEARNED_PLAN_PINS);
        add_rows(v, store, LEARNED_PLAN_HISTORY);
        add_rows(v, store, LEARNED_PLAN_RESCUES);
    }
    return task_check(v->task, err);
}
