/* explain_pin.c: adds and removes pinned plans. */
#include "server/command/explain_pin.h"

#include <inttypes.h>

#include "planner/cost/plan_memory_codec.h"
#include "server/command/command.h"
#include "server/monitor/measurement.h"
#include "server/monitor/plan_outline.h"
#include "server/query/learn/learning.h"
#include "server/query/learn/plan_pin.h"
#include "server/schema/common/ddl_access.h"

enum { PINS_MAX = 2000 }; /* This many fit into the store, which therefore never evicts one. */

#define SAME_TEXT_HINT "Write constants and parameters where the application has them."

static int check_allowed(struct session *s, const char *command, struct err *err)
{
    if (!s->who.is_superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to pin or unpin plans");
    return bug_if(!learning_store(s->node), err) ? err->code
                                                 : session_forbid_block(s, command, err);
}

struct plan_search_by_id {
    uint32_t db_oid;
    uint64_t query_id, plan_id;
    struct plan_guide found;
};

static void search_memory(void *ctx, uint64_t key, const uint8_t *value, size_t size)
{
    struct plan_search_by_id *search = ctx;
    struct plan_memory memory;
    if (!plan_memory_decode(value, size, &memory) || memory.db_oid != search->db_oid ||
        memory.query_id != search->query_id)
        return;
    for (uint32_t i = 0; i < memory.trial_count; i++)
        for (uint32_t kind = 0; kind < CANDIDATE_KINDS; kind++)
            if (memory.trials[i].candidates[kind].plan_id == search->plan_id)
                search->found = memory.trials[i].candidates[kind].guide;
}

static int find_guide(struct task *task, struct guarded_planning *g,
                      struct plan_search_by_id *search, struct err *err)
{
    if (!search->plan_id) {
        struct plan plan;
        g->ignores_pin = true;
        int rc = plan_guard_plan(task, g, &plan, err);
        search->found = g->judge->judge.taken;
        return rc;
    }
    struct learned_store *store = learning_store(g->judge->session->node);
    learned_store_each(store, LEARNED_PLAN_HISTORY, search_memory, search);
    struct plan_memory *pin = arena_new(g->arena, struct plan_memory);
    if (plan_guard_find_pin(g->judge->session, search->query_id, pin) &&
        pin->trials->candidates->plan_id == search->plan_id)
        search->found = pin->trials->candidates->guide;
    if (search->found.id)
        return 0;
    err_set(err, ERR_UNDEFINED_OBJECT, "plan %" PRId64 " of query %" PRId64 " is not remembered",
            (int64_t)search->plan_id, (int64_t)search->query_id);
    return err_hint(err, "Take the ID from cairn_stat_plan_changes. " SAME_TEXT_HINT);
}

static void count_pin(void *count, uint64_t key, const uint8_t *value, size_t size)
{
    ++*(uint32_t *)count;
}

static int make_durable(struct task *task, struct session *s, struct err *err)
{
    if (learning_save(task, s->node, err))
        return err_hint(err, "The change is in effect, but a restart may lose it.");
    return 0;
}

static int replace_object(struct ddl *d, uint64_t query_id, const struct plan_memory *pin,
                          struct err *err)
{
    const struct cat_object *database;
    /* The lock on the database's row orders this with other pins and with DROP DATABASE. */
    if (ddl_begin(d, err) || ddl_take(d, d->s->db_oid, &database, err))
        return err->code;
    if (!database)
        return err_set(err, ERR_UNDEFINED_OBJECT, "database \"%s\" does not exist", d->s->database);
    const struct cat_object *old = plan_pin_find(d->view, query_id);
    if (old && ddl_take(d, old->oid, &old, err))
        return err->code;
    uint32_t oid = old ? old->oid : 0;
    if (!old && pin && ddl_oid(d, &oid, err))
        return err->code;
    return old || pin ? ddl_put(d, old, pin ? plan_pin_create(oid, pin) : NULL, err) : 0;
}

/* Writes `pin` to the catalog in the session's transaction, or removes the pin if that is NULL. */
static int change_catalog(struct task *task, struct session *s, uint64_t query_id,
                          const struct plan_memory *pin, struct err *err)
{
    /* A pin changes no data, so a read-only session may make one. */
    bool is_read_only = s->txn.read_only;
    s->txn.read_only = false;
    struct arena arena;
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task, .s = s, .arena = &arena};
    int rc = replace_object(&d, query_id, pin, err);
    ddl_done(&d);
    s->txn.read_only = is_read_only;
    return rc;
}

static int remove_from_store(struct task *task, struct session *s, uint64_t key, struct err *err)
{
    struct plan_memory pin;
    if (!plan_guard_load(s->node, LEARNED_PLAN_PINS, key, &pin))
        return 0;
    learned_store_put(learning_store(s->node), LEARNED_PLAN_PINS, key, "", 0,
                      env_wall_us(s->node->env));
    return make_durable(task, s, err);
}

static int save_pin(struct task *task, struct guarded_planning *g, uint64_t query_id,
                    const struct plan *plan, struct err *err)
{
    struct session *s = g->judge->session;
    struct cached_plan *loaded;
    uint32_t count = 0;
    learned_store_each(learning_store(s->node), LEARNED_PLAN_PINS, count_pin, &count);
    uint64_t key = plan_guard_pin_key(s->db_oid, query_id);
    for (uint64_t at = 0; catalog_next_of(s->view.catalog, CLASS_PLAN_PIN, &at);)
        count++;
    if (count >= PINS_MAX &&
        !plan_guard_find_pin(s, query_id, arena_new(g->arena, struct plan_memory)))
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "at most %d plans can be pinned", PINS_MAX);
    if (plan_load(s, plan, &loaded, err))
        return err->code;
    struct plan_memory *pin = arena_new(g->arena, struct plan_memory);
    pin->query_id = query_id;
    pin->trial_count = 1;
    pin->trials->changed_at_us = env_wall_us(s->node->env);
    pin->trials->candidates->guide = g->judge->judge.taken;
    pin->trials->candidates->plan_id = plan_outline_create(&s->view, loaded->exec, g->arena)->id;
    cached_plan_unref(loaded);
    plan_guard_label(s, pin, g->text, g->len);
    g->remark = arena_printf(g->arena, "pinned for query %" PRId64, (int64_t)query_id);
    int rc = change_catalog(task, s, query_id, pin, err);
    return rc ? rc : remove_from_store(task, s, key, err);
}

int explain_pin(struct task *task, struct guarded_planning *g, uint64_t plan_id, struct plan *out,
                struct err *err)
{
    struct session *s = g->judge->session;
    struct plan_search_by_id search = {s->db_oid, measurement_query_id(s, g->text, g->len),
                                       plan_id};
    if (check_allowed(s, "EXPLAIN (PIN)", err) || find_guide(task, g, &search, err))
        return err->code;
    /* Other sessions must arrive at the plan without this one's seed and row counts. */
    struct planner_options options = *g->options;
    struct guarded_planning plain = *g;
    options.seed = 0;
    plain.options = &options;
    g->judge->judge.given = NULL;
    if (plan_guard_follow(task, &plain, &search.found, out, err))
        return err->code;
    if (search.found.id && g->judge->judge.taken.id == search.found.id)
        return save_pin(task, g, search.query_id, out, err);
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the plan cannot be pinned: %s",
                   search.found.id ? "the planner cannot reproduce it" : "it has no scan or join");
}

int explain_unpin(struct task *task, struct session *s, const char *text, size_t len,
                  struct err *err)
{
    struct plan_memory pin;
    uint64_t query_id = measurement_query_id(s, text, len);
    uint64_t key = plan_guard_pin_key(s->db_oid, query_id);
    if (check_allowed(s, "EXPLAIN (UNPIN)", err))
        return err->code;
    if (!plan_guard_find_pin(s, query_id, &pin)) {
        err_set(err, ERR_UNDEFINED_OBJECT, "query %" PRId64 " has no pinned plan",
                (int64_t)query_id);
        return err_hint(err, SAME_TEXT_HINT);
    }
    int rc = plan_pin_find(&s->view, query_id) ? change_catalog(task, s, query_id, NULL, err) : 0;
    return rc ? rc : remove_from_store(task, s, key, err);
}
