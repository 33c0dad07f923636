/* handoff_choice.c: decides from its first statement whether a transaction runs on a distant node.
 *
 * The later statements of a transaction are unknown, so the decision rests on where the tables of
 * the whole database are led. If they are led in several places, only a write to one distant table
 * shows where the transaction belongs. Transactions that only read may be served by this node's
 * replicas, so each core learns which of them gain from a handoff.
 */
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "parser/statement_kind.h"
#include "planner/catalog/role.h"
#include "server/backup/backup.h"
#include "server/catalog/node_catalog.h"
#include "server/statement/forward_int.h"
#include "server/statement/handoff.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_link.h"
#include "storage/tablet/store_regions.h"

enum {
    HINTS_MAX = 4096,
    /* A transaction that only reads is handed off this often before it is measured here again. */
    CREDIT_MAX = 32,
    /* Only this much of a text is hashed, and a longer text is not parsed. */
    TEXT_BYTES_MAX = 64 * 1024,
};
#define DISTANCE_CHECK_NS (FORWARD_SECOND / 10)

/* A text of several statements has the largest kind among them. */
enum statement_kind {
    KIND_NEUTRAL, /* It uses no table. */
    KIND_READ,    /* It may use tables. */
    KIND_WRITE,
    KIND_DDL,
    KIND_LOCAL, /* It would pin the session, or gains nothing. */
};

/* What a core knows about the transactions that start with the same text, apart from literals. */
struct handoff_hint {
    uint8_t kind;       /* An enum statement_kind. */
    bool begins_block;  /* The text contains BEGIN. */
    uint32_t table_oid; /* The table that the text writes first, or 0. */
    uint32_t group;     /* The anchor group of the last handoff, or 0. */
    uint32_t credit;    /* How many more transactions of KIND_READ are handed off. */
};

/* The groups that store a database's tables. The first one has the most shards. */
struct group_list {
    uint32_t count;
    uint32_t groups[];
};

/* ---- the core's memory ---- */

static void clear_map(struct intmap *map)
{
    for (size_t i = 0; i < map->entry_count; i++)
        free(map->entries[i].value);
    intmap_clear(map);
}

void handoff_core_init(struct handoff_core *core)
{
    intmap_init(&core->hints);
    intmap_init(&core->databases);
}

void handoff_core_done(struct handoff_core *core)
{
    clear_map(&core->hints);
    clear_map(&core->databases);
    intmap_done(&core->hints);
    intmap_done(&core->databases);
    for (size_t i = 0; i < HANDOFF_RESULTS_MAX; i++)
        buf_done(&core->results[i].message);
}

/* What the result points to is valid until the task waits. */
static struct handoff_core *current_core(const struct session *s)
{
    struct handoff_core *core = &s->sql_core->forward->handoff;
    uint64_t number = node_catalog_number(s->node->catalog);
    if (core->catalog_number != number || core->hints.count > HINTS_MAX) {
        clear_map(&core->hints);
        clear_map(&core->databases);
    }
    core->catalog_number = number;
    return core;
}

static struct group_list *list_groups(struct catalog *catalog, uint32_t db_oid)
{
    enum { GROUP_IDS = PLACE_DATA_GROUPS_MAX + 2 };
    uint32_t *shards = mem_zalloc(GROUP_IDS, sizeof *shards);
    uint32_t count = 0;
    uint64_t at = 0;
    for (const struct cat_object *obj; (obj = catalog_next_of(catalog, CLASS_RELATION, &at));) {
        const struct kv_schema *schema = obj->db_oid == db_oid ? obj->relation->schema : NULL;
        for (uint32_t i = 0; schema && schema->groups && i < schema->n_shards; i++)
            count += schema->groups[i] < GROUP_IDS && !shards[schema->groups[i]]++;
    }
    struct group_list *list = mem_zalloc(1, sizeof *list + ((count + 1) * sizeof *list->groups));
    for (uint32_t group = 0; group < GROUP_IDS; group++) {
        if (!shards[group])
            continue;
        bool is_largest = shards[group] > shards[list->groups[0]];
        list->groups[list->count++] = is_largest ? list->groups[0] : group;
        if (is_largest || list->count == 1)
            list->groups[0] = group;
    }
    if (!count)
        list->groups[list->count++] = PLACE_SYSTEM_GROUP;
    free(shards);
    return list;
}

static const struct group_list *database_groups(const struct session *s)
{
    struct handoff_core *core = current_core(s);
    struct group_list *list = intmap_get(&core->databases, s->db_oid);
    if (!list) {
        uint64_t number;
        struct catalog *catalog = node_catalog_get(s->node->catalog, &number);
        list = list_groups(catalog, s->db_oid);
        catalog_unref(catalog);
        intmap_put(&core->databases, s->db_oid, list);
    }
    return list;
}

/* ---- the kind of a statement ---- */

static const struct ast_range_var *written_table(const struct ast_node *node)
{
    switch (ast_tag_of(node)) {
    case AST_insert_stmt:
        return ast_to(insert_stmt, node)->relation;
    case AST_update_stmt:
        return ast_to(update_stmt, node)->relation;
    case AST_delete_stmt:
        return ast_to(delete_stmt, node)->relation;
    case AST_merge_stmt:
        return ast_to(merge_stmt, node)->relation;
    default:
        return NULL;
    }
}

static bool is_temporary(const struct ast_range_var *relation)
{
    return relation->persistence == AST_TEMPORARY;
}

static enum statement_kind kind_of(const struct ast_node *node)
{
    switch (ast_tag_of(node)) {
    case AST_transaction_stmt:
        return ast_to(transaction_stmt, node)->kind == AST_TRANS_SAVEPOINT ? KIND_READ
                                                                           : KIND_NEUTRAL;
    case AST_select_stmt:
        return ast_to(select_stmt, node)->into ? KIND_LOCAL : KIND_READ;
    case AST_execute_stmt:
    case AST_constraints_set_stmt:
        return KIND_READ;
    case AST_call_stmt:
        return backup_call_is(node) ? KIND_LOCAL : KIND_WRITE;
    case AST_do_stmt:
        return KIND_WRITE;
    case AST_create_stmt:
        return is_temporary(ast_to(create_stmt, node)->relation) ? KIND_LOCAL : KIND_DDL;
    case AST_create_table_as:
        return is_temporary(ast_to(create_table_as, node)->into->relation) ? KIND_LOCAL : KIND_DDL;
    case AST_copy_stmt:
    case AST_declare_cursor_stmt:
    case AST_listen_stmt:
    case AST_alter_system_stmt:
    case AST_create_database_stmt:
    case AST_drop_database_stmt:
    case AST_subscription_stmt:
    case AST_vacuum_stmt:
    case AST_reindex_stmt:
        return KIND_LOCAL;
    default:
        return written_table(node) ? KIND_WRITE : statement_is_ddl(node) ? KIND_DDL : KIND_NEUTRAL;
    }
}

static void add_statement(const struct session *s, const struct ast_node *node,
                          struct handoff_hint *hint)
{
    enum statement_kind kind = kind_of(node);
    const struct ast_range_var *name = hint->table_oid ? NULL : written_table(node);
    const struct cat_object *table =
        name ? catalog_view_relation(&s->view, name->schema, name->name) : NULL;
    hint->kind = kind > hint->kind ? (uint8_t)kind : hint->kind;
    hint->table_oid = table ? table->oid : hint->table_oid;
    if (ast_is(transaction_stmt, node)) {
        enum ast_transaction_kind control = ast_to(transaction_stmt, node)->kind;
        hint->begins_block |= control == AST_TRANS_BEGIN || control == AST_TRANS_START;
    }
}

/* A text that cannot be parsed stays here, where running it reports the error. */
static struct handoff_hint classify(struct task *task, struct session *s, const char *text,
                                    size_t len)
{
    static const char session_lock[] = "advisory_lock";
    struct handoff_hint hint = {.kind = KIND_LOCAL};
    struct parse_result parsed;
    struct arena arena;
    struct err ignored;
    if (len > TEXT_BYTES_MAX)
        return (struct handoff_hint){.kind = KIND_READ};
    if (memmem(text, len, session_lock, sizeof session_lock - 1))
        return hint;
    arena_init(&arena, &s->account);
    if (!statement_parse(task, s, &arena, text, len, &parsed, &ignored)) {
        hint.kind = KIND_NEUTRAL;
        for (uint32_t i = 0; i < parsed.count; i++)
            add_statement(s, parsed.statements[i].node, &hint);
    }
    arena_done(&arena);
    return hint;
}

static struct handoff_hint find_hint(struct task *task, struct session *s, uint64_t key,
                                     const char *text, size_t len)
{
    const struct handoff_hint *known = intmap_get(&current_core(s)->hints, key);
    if (known)
        return *known;
    struct handoff_hint hint = classify(task, s, text, len);
    hint.credit = hint.begins_block || txn_in_block(s);
    struct handoff_hint *kept = mem_alloc(sizeof *kept);
    *kept = hint;
    free(intmap_put(&current_core(s)->hints, key, kept));
    return hint;
}

/* ---- the place ---- */

static bool is_distant(const struct session *s, node_id node)
{
    const struct store *store = s->node->store;
    return store_node_is_distant(store, node) &&
           !node_set_has(store_region_nodes(store, kv_self(s->node->kv)), node);
}

/* Returns true if `node` or other nodes of its region lead all of the groups. */
static bool leads_nearby(const struct session *s, node_id node, const uint32_t *groups,
                         uint32_t count)
{
    struct node_set region = store_region_nodes(s->node->store, node);
    for (uint32_t i = 0; i < count; i++) {
        node_id leader = forward_leader_of(s, groups[i]);
        if (leader != node && !(leader && node_set_has(region, leader)))
            return false;
    }
    return true;
}

bool handoff_is_out_of_region(const struct session *s, node_id node)
{
    struct node_set region = store_region_nodes(s->node->store, kv_self(s->node->kv));
    if (!node_set_has(region, kv_self(s->node->kv)) || node_set_has(region, node))
        return false;
    const struct group_list *list = database_groups(s);
    for (uint32_t i = 0; i < list->count; i++) {
        node_id leader = forward_leader_of(s, list->groups[i]);
        if (leader && node_set_has(region, leader))
            return true;
    }
    return false;
}

static void choose_place(const struct session *s, const struct handoff_hint *hint,
                         struct handoff_choice *choice)
{
    static const uint32_t system_group = PLACE_SYSTEM_GROUP;
    const struct cat_object *table =
        hint->table_oid ? catalog_view_object(&s->view, hint->table_oid) : NULL;
    const struct cat_relation *relation = table ? table->relation : NULL;
    const struct kv_schema *schema =
        relation && !relation->partition_key.n && !relation->had_heirs ? relation->schema : NULL;
    const uint32_t *groups = schema ? schema->groups : NULL;
    uint32_t count = schema ? schema->n_shards : 0;
    if (!groups) {
        const struct group_list *all = database_groups(s);
        groups = all->groups;
        count = all->count;
    }
    node_id node = forward_leader_of(s, groups[0]);
    if (!forward_accepts_statements(s, node))
        return;
    bool pays = is_distant(s, node) && leads_nearby(s, node, groups, count) &&
                (hint->kind != KIND_DDL || leads_nearby(s, node, &system_group, 1));
    choice->node = OPTIMIZATION_CHOOSES(session_handoff, pays) ? node : 0;
    choice->group = hint->group ? hint->group : groups[0];
}

/* ---- the decision ---- */

static void check_distance(struct handoff_core *core, const struct store *store)
{
    struct node_set nodes = store_nodes(store);
    bool is_far = false;
    for (uint32_t node = 0; !is_far && (node = node_set_next(nodes, node));)
        is_far = store_node_is_distant(store, node);
    core->has_distant_node =
        store_level(store) >= HANDOFF_LEVEL && OPTIMIZATION_CHOOSES(session_handoff, is_far);
}

bool handoff_is_possible(struct session *s)
{
    struct handoff_core *core = &s->sql_core->forward->handoff;
    if (s->core->now >= core->checked_until && s->node->remote) {
        core->checked_until = s->core->now + DISTANCE_CHECK_NS;
        check_distance(core, s->node->store);
    }
    return core->has_distant_node && handoff_is_blank(s) && !handoff_is_pinned(s) &&
           !handoff_is_heavy(s);
}

static bool may_gain(const struct session *s, const struct handoff_hint *hint)
{
    bool is_read_only =
        s->txn.settings ? s->txn.read_only : s->settings->s.default_transaction_read_only;
    if (is_read_only || hint->kind == KIND_NEUTRAL || hint->kind == KIND_LOCAL)
        return false;
    /* A session that accepts stale reads must not wait for a leader that it could do without. */
    return hint->kind != KIND_READ || (hint->credit && !s->settings->s.max_read_staleness);
}

/* Only the origin knows the last name of a dropped role, which SHOW and the logs print. */
static bool take_view(struct task *task, struct session *s)
{
    struct err ignored;
    /* Only the statement may wait for a quorum, because it has a timeout and can be canceled. */
    if (!store_has_quorum_since(s->node->store, node_catalog_read_at(s->node->catalog)))
        return false;
    int rc = session_view_take(task, s, &ignored);
    return !rc && role_name(&s->view, s->role_oid) && role_name(&s->view, s->session_role_oid);
}

struct handoff_choice handoff_choose(struct task *task, struct session *s, const char *text,
                                     size_t len)
{
    struct handoff_choice choice = {0};
    struct task *outer = s->task;
    if (!s->txn.settings)
        session_settings_follow(s);
    uint64_t key = forward_hash_text(s, text, len < TEXT_BYTES_MAX ? len : TEXT_BYTES_MAX);
    key = ((key ^ s->settings->plan_hash) << 2) | (uint64_t)txn_in_block(s) << 1 | 1;
    const struct handoff_hint *known = intmap_get(&current_core(s)->hints, key);
    bool is_forced = OPTIMIZATION_IS_FORCED(session_handoff);
    if (known && !is_forced && !may_gain(s, known))
        return (struct handoff_choice){.key = known->kind == KIND_READ ? key : 0};
    s->task = task;
    if (take_view(task, s)) {
        struct handoff_hint hint = find_hint(task, s, key, text, len);
        if (is_forced || may_gain(s, &hint))
            choose_place(s, &hint, &choice);
        choice.key = choice.node || hint.kind == KIND_READ ? key : 0;
    }
    s->task = outer;
    return choice;
}

const char *handoff_prepared_text(struct session *s, const char *name, size_t *len)
{
    struct err ignored;
    const struct prepared *p = prepared_find(s, name, &ignored);
    *len = p ? p->whole_len : 0;
    return p ? p->whole : NULL;
}

/* ---- learning ---- */

/* At a proxy, each statement costs one round trip. */
void handoff_learn_here(struct session *s, const struct handoff_choice *choice)
{
    struct handoff_hint *hint = intmap_get(&current_core(s)->hints, choice->key);
    if (hint && choice->statement_count)
        hint->credit = choice->round_trip_count > choice->statement_count + 1 ? CREDIT_MAX : 0;
}

void handoff_learn_there(struct session *s, const struct handoff_choice *choice,
                         const struct handoff_report *report)
{
    struct handoff_hint *hint = intmap_get(&current_core(s)->hints, choice->key);
    forward_count_requests(s, &report->usage);
    if (!hint)
        return;
    if (report->has_written && report->usage.n_groups)
        hint->group = report->usage.groups[0];
    hint->credit = report->has_written ? CREDIT_MAX : hint->credit - (hint->credit > 0);
    hint->kind = report->is_pinned ? KIND_LOCAL : hint->kind;
}

void handoff_avoid(struct session *s, node_id node)
{
    s->sql_core->forward->declined_until[node] = s->core->now + FORWARD_SECOND;
}

/* ---- what a core keeps for its proxies ---- */

uint32_t *handoff_proxy_count_of(struct sql_core *core)
{
    return &core->forward->handoff.proxy_count;
}

void handoff_result_keep(struct sql_core *core, struct handoff_result *take_result)
{
    struct handoff_core *handoff = &core->forward->handoff;
    struct handoff_result *oldest = &handoff->results[handoff->next_result % HANDOFF_RESULTS_MAX];
    buf_done(take_result->txn.number ? &oldest->message : &take_result->message);
    if (take_result->txn.number) {
        *oldest = *take_result;
        handoff->next_result++;
    }
    *take_result = (struct handoff_result){0};
}

const struct handoff_result *handoff_result_find(const struct sql_core *core,
                                                 const struct kv_txn_id *txn)
{
    const struct handoff_result *results = core->forward->handoff.results;
    for (size_t i = 0; i < HANDOFF_RESULTS_MAX; i++)
        if (memcmp(&results[i].txn, txn, sizeof *txn) == 0)
            return &results[i];
    return NULL;
}
