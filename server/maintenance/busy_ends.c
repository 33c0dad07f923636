/* busy_ends.c: joins a group's trees with the tables and samples of a move survey. */
#include "server/maintenance/busy_ends.h"

#include "server/session/session.h"
#include "storage/placement/end_plan.h"
#include "storage/placement/stripe_plan.h"
#include "storage/tablet/store_regions.h"

/* With fewer samples, tables that are used together could seem unrelated. */
enum { SAMPLES_MIN = 200 };

struct set_search {
    struct move_survey *tables;
    struct range_trees *trees;
    uint32_t set_count;
};

static void assign_sets(struct task *task, void *arg)
{
    struct set_search *search = arg;
    const struct move_view *view = &search->tables->view;
    struct table_sets sets[TIE_COUNT];
    table_sets_find(load_model_create(view, &search->tables->arena), sets);

    struct intmap by_storage = {0};
    for (uint32_t i = 0; i < view->table_count; i++)
        intmap_put(&by_storage, view->tables[i].id, &sets[TIE_USE].set_of_table[i]);

    /* The trees of unknown tables form one more set, which stays. */
    search->set_count = sets[TIE_USE].count + 1;
    for (uint32_t i = 0; i < search->trees->count; i++) {
        struct range_tree *tree = &search->trees->items[i];
        const uint32_t *set = intmap_get(&by_storage, tree->schema->home);
        tree->set = set ? *set : sets[TIE_USE].count;
        tree->is_fixed |= !set;
    }
    intmap_done(&by_storage);
}

struct range_cut busy_ends_separate(struct task *task, struct range_survey *survey,
                                    struct range_trees *trees)
{
    uint32_t group = trees->items[0].tablets[0].range.group;
    uint32_t tablespace = store_group_tablespace(survey->node->store, group);
    struct set_search search = {.tables = move_survey_create(task, survey->node, tablespace),
                                .trees = trees};

    struct range_cut cut = {0};
    if (search.tables->view.sample_count >= SAMPLES_MIN) {
        job_run(task, assign_sets, &search);
        cut = end_plan_separate(trees, search.set_count, &survey->arena);
    }
    move_survey_destroy(search.tables);
    return cut;
}

void busy_ends_mark(struct move_survey *survey, struct group_notes *notes)
{
    struct move_view *view = &survey->view;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group < view->group_end; group++) {
        for (uint32_t i = 0; notes[group].busy_table && i < view->table_count; i++) {
            if (view->tables[i].id != notes[group].busy_table)
                continue;

            /* If the plan does stripe the table, the status shows the copy instead. */
            view->tables[i].busy_group = group;
            const char *obstacle = stripe_plan_find_obstacle(view, i);
            notes[group].stripe_obstacle = obstacle ? obstacle : "the predicted gain is small";
        }
    }
}
