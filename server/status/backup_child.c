/* backup_child.c: starts and ends the node's cairnctl processes. */
#include "server/status/backup_child.h"

#include "planner/catalog/database.h"
#include "server/catalog/node_catalog.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

#define KILL_POLL_NS UINT64_C(100000000)
enum { KILL_POLLS_MAX = 20 };

struct spawning {
    const char *const *argv;
    struct buf_reader input;
    struct child_process *child;
    struct err *err;
    int rc;
};

/* Finds the oldest superuser and database that accept a login, because "cairn" may not. */
static void choose_login(struct task *task, struct sql_node *node, struct arena *arena,
                         const char **role_name, const char **database_name)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *role = NULL, *database = NULL, *obj;
    for (uint64_t at = 0; (obj = catalog_next(catalog, &at)); task_tick(task, 1)) {
        if (obj->class_oid == CLASS_ROLE && obj->role->superuser && obj->role->login &&
            (!role || obj->oid < role->oid))
            role = obj;
        if (obj->class_oid != CLASS_DATABASE || (database && database->oid < obj->oid))
            continue;
        struct database_attributes attributes = database_attributes_get(obj);
        if (attributes.allows_connections && !attributes.is_template)
            database = obj;
    }
    *role_name = arena_strdup(arena, role ? role->name : "cairn");
    *database_name = arena_strdup(arena, database ? database->name : "cairn");
    catalog_unref(catalog);
}

static void spawn_child(struct task *task, void *arg)
{
    struct spawning *spawning = arg;
    spawning->rc =
        child_process_start(spawning->argv, spawning->input, spawning->child, spawning->err);
}

int backup_child_start(struct task *task, struct sql_node *node, struct backup_command command,
                       struct child_process *out, struct err *err)
{
    struct arena arena;
    const char *role, *database;
    char cluster[33];
    arena_init(&arena, NULL);
    const char *declaration = arena_strdup(&arena, command.declaration);
    choose_login(task, node, &arena, &role, &database);
    store_cluster_text(store_cluster_id(node->store), cluster);
    const char *argv[] = {"cairnctl",      command.family, "run",          declaration,
                          command.address, cluster,        "--user",       role,
                          "--database",    database,       command.option, NULL};
    struct spawning spawning = {argv, command.input, out, err};
    job_run(task, spawn_child, &spawning);
    arena_done(&arena);
    return spawning.rc;
}

void backup_child_kill(struct task *task, struct child_process *child)
{
    struct buf output = {0};
    struct err ignored;
    int status;
    child_process_kill(child);
    for (int i = 0; i < KILL_POLLS_MAX && !child_process_poll(child, &output, &status); i++)
        if (task_sleep(task, KILL_POLL_NS, &ignored))
            break;
    buf_done(&output);
}
