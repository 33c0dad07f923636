/* unsplit_tables.c: finds the tables with oversized tablets, and writes them as JSON. */
#include "server/maintenance/unsplit_tables.h"

#include "base/json_writer.h"
#include "base/runtime/periodic.h"
#include "server/maintenance/auto_split.h"
#include "server/maintenance/reshard_candidates.h"
#include "server/maintenance/reshard_runner.h"
#include "server/schema/rows/ddl_reshard.h"
#include "storage/kv_reshard.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/tablet/store.h"

enum {
    LISTED_MAX = 200,
    TICK_TABLE = 20,
};
#define REFRESH_NS UINT64_C(2000000000)

/* Returns the state of the table's statement in words, or NULL if it has none. */
static const char *describe_statement(const struct reshard_runner *runner,
                                      const struct cat_object *table, struct arena *arena)
{
    switch (reshard_runner_state(runner, table->oid)) {
    case RESHARD_WORKING:
        return arena_printf(arena, "table \"%s\" is being copied; see cairnctl job ls",
                            table->name);
    case RESHARD_DETACHED:
        return arena_printf(arena, "the copy waits for the transactions that use table \"%s\"",
                            table->name);
    case RESHARD_FAILED:
        return reshard_runner_failure(runner, table->oid);
    default:
        return NULL;
    }
}

/* Returns why the table is not divided into ranges as its size calls for, or NULL. */
static const char *find_reason(const struct reshard_runner *runner, struct range_survey *survey,
                               const struct cat_object *table)
{
    const struct kv_schema *schema = table->relation->schema;
    uint64_t size_max = ddl_tablet_bytes_max(survey->node);
    uint64_t rows, bytes;
    kv_size_est(survey->node->kv, schema, &rows, &bytes);
    if (bytes > schema->n_shards * size_max) {
        const char *refusal = range_survey_refusal(survey, table);
        if (refusal)
            return refusal;
    }

    /* The table may be on its way from a hash to ranges, or to stripes. */
    return bytes > size_max ? describe_statement(runner, table, &survey->arena) : NULL;
}

struct listing {
    struct range_survey survey;
    struct intmap listed; /* Its keys are the OIDs of the tables in `out`. */
    struct buf *out;
};

/* Appends the table to the JSON array, unless it or the reason is NULL. */
static void put_table(struct listing *list, const struct cat_object *table, const char *reason)
{
    struct range_survey *survey = &list->survey;
    const struct cat_object *database = table ? catalog_find(survey->catalog, table->db_oid) : NULL;
    if (!database || !reason || list->listed.count == LISTED_MAX ||
        intmap_get(&list->listed, table->oid))
        return;
    intmap_put(&list->listed, table->oid, list);

    const struct kv_schema *schema = table->relation->schema;
    const struct catalog_view view = {.catalog = survey->catalog, .db_oid = table->db_oid};
    const char *name =
        arena_printf(&survey->arena, "%s.%s.%s", database->name,
                     catalog_view_namespace_name(&view, table->namespace_oid), table->name);
    uint64_t rows, bytes;
    kv_size_est(survey->node->kv, schema, &rows, &bytes);
    json_printf(list->out,
                "%s{\"name\":\"%s\",\"bytes\":%llu,\"tablet_count\":%u,\"reason\":\"%s\"}",
                list->out->len ? "," : "[", name, (unsigned long long)bytes,
                ddl_count_tablets(survey->node, schema), reason);
}

static void put_busy_end(struct listing *list, const struct reshard_runner *runner,
                         const struct group_notes *notes, uint32_t group)
{
    struct arena *arena = &list->survey.arena;
    const struct cat_object *table = range_survey_find_table(&list->survey, notes->busy_table);
    if (!table)
        return;

    /* The obstacle was recorded before the plan, which may have started a copy. */
    const char *reason = describe_statement(runner, table, arena);
    if (!reason)
        reason = arena_printf(arena,
                              "its growing end keeps group %u busy, and is not striped because %s",
                              group, notes->stripe_obstacle);
    put_table(list, table, reason);
}

/* Leaves `out` empty if there is no such table. */
static void put_tables(struct task *task, const struct unsplit_sources *sources, struct buf *out)
{
    struct sql_node *node = sources->runner->node;
    struct listing list = {.out = out};
    struct range_survey *survey = &list.survey;
    struct buf oids = {0};
    range_survey_init(survey, node);
    reshard_candidates_list_urgent(task, node, survey->catalog, &oids);

    for (size_t i = 0; i < oids.len / sizeof(uint32_t); i++) {
        const struct cat_object *table =
            catalog_find(survey->catalog, ((const uint32_t *)oids.data)[i]);
        put_table(&list, table, find_reason(sources->runner, survey, table));
        task_tick(task, TICK_TABLE);
    }

    for (uint32_t i = 0; i < kv_data_group_count(node->kv); i++) {
        const struct group_notes *notes = &sources->splitter->regroup.notes[KV_GROUP_FIRST + i];
        if (notes->tablet_obstacle)
            put_table(&list, range_survey_find_table(survey, notes->stuck_table),
                      notes->tablet_obstacle);
        if (notes->obstacle)
            put_table(&list, range_survey_find_table(survey, notes->largest_table),
                      notes->obstacle);
        if (notes->stripe_obstacle)
            put_busy_end(&list, sources->runner, notes, KV_GROUP_FIRST + i);
    }
    if (out->len)
        buf_put_text(out, "]");

    buf_done(&oids);
    intmap_done(&list.listed);
    range_survey_done(survey);
}

void unsplit_tables_run(struct task *task, void *arg)
{
    const struct unsplit_sources *sources = arg;
    const struct reshard_runner *runner = sources->runner;
    struct buf *published =
        balancer_unsplit_tables(controller_balancer(runner->node->placement_controller));
    struct err canceled;
    while (!periodic_sleep(task, REFRESH_NS, &canceled)) {
        /* Building the list yields, and a reader must not see a part of it. */
        struct buf list = {0};
        if (auto_split_is_responsible(runner->node))
            put_tables(task, sources, &list);
        buf_done(published);
        *published = list;
    }
}
