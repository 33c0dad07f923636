/* site.c: counts the storage requests of a step, and starts the disturbance at one of them. */
#include "server/node/node.h"
#include "tests/sim/disturb/disturb.h"
#include "tests/sim/env_sim_int.h"

/* The rival may itself be waiting for the transaction whose request is held. */
enum { HOLD_MS_MAX = 150 };

/* A proxy has the process ID of its origin. Other sessions run jobs, also the rival's. */
static bool works_for_step(const struct pass *pass, const struct session *s)
{
    return s->pid == pass->current->server->pid || (!pass->rival_kind && !s->is_background);
}

bool site_find_sender(const struct pass *pass, const struct kv_txn_id *id, struct sender *out)
{
    for (uint32_t i = 0; pass && pass->is_in_step && i < pass->world->n; i++) {
        const struct machine *m = &pass->world->machines[i];
        if (!m->ready || kv_self(m->node->sql.kv) != id->gateway)
            continue;

        list_each(struct session, s, &sql_core_of(m->node->runtime->cores[0])->sessions, link)
        {
            const struct kv_txn *txn = intercept_find_txn(&s->kv_client, id);
            if (txn) {
                *out = (struct sender){s, txn, i};
                return works_for_step(pass, s);
            }
        }
    }
    return false;
}

/* Chooses a committed table that the transaction's latest statement uses, or that DDL mentions. */
static void choose_table(struct pass *pass, const struct sender *sender, struct site *site)
{
    struct catalog_view view = observe_catalog(sender->session);
    const struct cat_object *table;
    uint64_t at = 0, candidates = 0;
    view.overlay = NULL;

    while ((table = catalog_next_of(view.catalog, CLASS_RELATION, &at))) {
        if (table->db_oid != view.db_oid || !table->relation->schema ||
            table->relation->kind != 'r')
            continue;
        bool is_used = intercept_is_named(sender->txn, table->relation->storage) ||
                       (pass->step->has_ddl && strstr(pass->step->record->sql, table->name));
        if (is_used && !prng_below(&pass->prng, ++candidates))
            site->table = table;
    }

    if (site->table)
        observe_table_name(&view, cat_object_ref(site->table), site->table_name);
    catalog_unref(view.catalog);
}

static void run_rival(struct task *task, void *arg)
{
    struct pass *pass = arg;
    pass->rival_kind->act(task, pass, &pass->rival_site);
    if (pass->rival_site.table)
        cat_object_unref(pass->rival_site.table);
    pass->rival_kind = NULL;
    pass->is_holding = false;
}

static void spawn_rival(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "rival", run_rival, container_of(msg, struct pass, rival_msg));
}

static void hold_for_rival(struct task *task, struct pass *pass, const struct kind *kind,
                           const struct site *take_site)
{
    pass->rival_kind = kind;
    pass->rival_site = *take_site;
    pass->is_holding = true;
    core_post(sim_node_runtime(pass->world->sim, pass->world->n)->cores[0], &pass->rival_msg,
              spawn_rival);

    /* After a short hold, the request meets the rival in the middle of its work. */
    uint64_t hold_ms = prng_chance(&pass->prng, 0.7) ? HOLD_MS_MAX : prng_below(&pass->prng, 30);
    uint64_t until = sim_now(pass->world->sim) + hold_ms * SIM_MS;
    while (pass->is_holding && sim_now(pass->world->sim) < until)
        sim_wait(task, 250 * SIM_US);
}

bool site_reach(struct task *task, struct pass *pass, enum point point, const struct sender *sender,
                struct site site)
{
    const struct kind *kind = pass->armed;
    uint32_t index = pass->outcome->seen.point_counts[point]++;
    pass->outcome->seen.has_writes |= intercept_written_tables(sender->txn) != 0;
    if (!kind || kind->point != point || index < pass->armed_index)
        return false;

    site.gateway_machine = sender->machine;
    site.keeps_snapshot = sender->session->txn.isolation != KV_READ_COMMITTED;
    if (kind->act)
        choose_table(pass, sender, &site);
    if (kind->suits_site && !kind->suits_site(pass, &site)) {
        if (site.table)
            cat_object_unref(site.table);
        return false;
    }

    pass->armed = NULL;
    pass->step->was_disturbed = true;
    pass->kinds_in_txn |= 1U << (kind - kinds);
    pass->outcome->kind_counts[kind - kinds]++;
    pass_note(pass, "%s at %s %u in group %u %s", kind->name,
              point == POINT_SCAN ? "scan" : "request", index + 1, site.group, site.table_name);

    if (kind->inject)
        kind->inject(pass);
    if (kind->act)
        hold_for_rival(task, pass, kind, &site);
    return true;
}
