/* writers.c: coordinates the writing operators of one statement. */
#include "executor/write/writers.h"

#include "executor/write/after_queue.h"
#include "executor/write/key_set.h"
#include "executor/write/trigger.h"

struct written {
    struct written *next;
    uint32_t table_oid;
    uint32_t scope;
    struct with_writer *with_queries; /* Those that have claimed rows. */
};

struct pending_check {
    struct pending_check *next;
    struct target *target;
};

struct writers {
    struct written *tables;
    struct key_set keys; /* It is opened with the first scope. */
    uint32_t scope_count;
    struct pending_check *first, **last;
    struct target *whole;
    struct capture *waiting;
    bool is_known, are_disjoint;
    bool has_moves;
    /* What trigger_host.writes would be if only this statement had written, or NULL. */
    uint32_t *expected_writes;
};

static struct writers *writers_of(struct exec *x)
{
    if (!x->writers) {
        x->writers = op_alloc(x, sizeof *x->writers);
        x->writers->last = &x->writers->first;
    }
    return x->writers;
}

struct target **writers_whole(struct exec *x)
{
    return &writers_of(x)->whole;
}

struct capture **writers_waiting_captures(struct exec *x)
{
    return &writers_of(x)->waiting;
}

bool writers_are_disjoint(struct exec *x)
{
    struct writers *all = writers_of(x);
    if (all->is_known)
        return all->are_disjoint;
    all->is_known = true;
    all->are_disjoint =
        x->plan->head->command == PLAN_INSERT || x->plan->head->command == PLAN_MERGE;
    for (uint32_t i = 0; i < x->n_ops; i++)
        if (x->ops[i] && x->ops[i]->plan->kind == PLAN_OP_WITH &&
            ((const struct plan_with *)x->ops[i]->plan)->writes)
            all->are_disjoint = false;
    return all->are_disjoint;
}

void writers_note_move(struct exec *x)
{
    writers_of(x)->has_moves = true;
}

bool writers_have_moves(struct exec *x)
{
    return writers_of(x)->has_moves;
}

void writers_watch(struct exec *x)
{
    const struct trigger_host *host = x->env.triggers;
    struct writers *all = writers_of(x);
    if (host && !all->expected_writes)
        all->expected_writes = arena_memdup(&x->arena, host->writes, sizeof host->writes);
}

void writers_watch_target(struct target *t)
{
    target_watch(t);

    uint32_t *expected = t->x->writers ? t->x->writers->expected_writes : NULL;
    if (expected)
        t->writes_seen = ++expected[t->plan->table_oid % TRIGGER_WRITE_COUNTS];
}

uint32_t writers_add_scope(struct exec *x)
{
    struct writers *all = writers_of(x);
    if (!all->scope_count)
        key_set_init(&all->keys, x);
    return all->scope_count++;
}

int writers_claim_in_scope(struct exec *x, uint32_t scope, const struct vec *keys, uint32_t n,
                           bool *live, struct err *err)
{
    return key_set_claim(&x->writers->keys, scope, keys, n, live, true, err);
}

static struct written *find_table(struct exec *x, uint32_t table_oid)
{
    struct writers *all = writers_of(x);
    for (struct written *w = all->tables; w; w = w->next)
        if (w->table_oid == table_oid)
            return w;
    struct written *w = op_alloc(x, sizeof *w);
    w->next = all->tables;
    w->table_oid = table_oid;
    w->scope = writers_add_scope(x);
    all->tables = w;
    return w;
}

static void note_with_query(struct exec *x, struct written *table)
{
    const struct spool *running = x->write_order.running;
    if (!running || !running->writes)
        return;
    for (const struct with_writer *w = table->with_queries; w; w = w->next)
        if (w->spool == running)
            return;

    struct with_writer *added = op_alloc(x, sizeof *added);
    *added = (struct with_writer){table->with_queries, running};
    table->with_queries = added;
}

int writers_claim(struct exec *x, uint32_t table_oid, const struct vec *keys, uint32_t n,
                  bool *live, bool note, struct err *err)
{
    struct written *table = find_table(x, table_oid);
    if (note)
        note_with_query(x, table);
    return key_set_claim(&x->writers->keys, table->scope, keys, n, live, note, err);
}

const struct with_writer *writers_list_with_queries(const struct exec *x, uint32_t table_oid)
{
    for (const struct written *w = x->writers ? x->writers->tables : NULL; w; w = w->next)
        if (w->table_oid == table_oid)
            return w->with_queries;
    return NULL;
}

int writers_fail_merge(struct err *err)
{
    err_set(err, ERR_CARDINALITY_VIOLATION, "MERGE command cannot affect row a second time");
    return err_hint(err, "Ensure that not more than one source row matches any one target row.");
}

int writers_finish_target(struct target *t, struct plan_role role, struct err *err)
{
    if (after_queue_add_statement(t, err))
        return err->code;
    if (!role.shares) {
        if (t->check_rows && t->check_rows(t, err))
            return err->code;
        /* Fire the AFTER events now, because the consumer of RETURNING may stop before the last
         * row. */
        return role.returns ? after_queue_fire(t->x, err) : 0;
    }
    if (t->is_settled_later || !t->check_rows)
        return 0;
    t->is_settled_later = true;
    struct writers *all = writers_of(t->x);
    struct pending_check *u = op_alloc(t->x, sizeof *u);
    u->target = t;
    *all->last = u;
    all->last = &u->next;
    return 0;
}

bool writers_interleave(const struct target *t, struct plan_role role)
{
    return role.shares && role.returns && !role.counts && triggers_follow_rows(t);
}

static int finish_writers(struct exec *x, struct err *err)
{
    for (struct pending_check *u; x->writers && (u = x->writers->first);) {
        x->writers->first = u->next;
        if (u->target->check_rows(u->target, err))
            return err->code;
    }
    return after_queue_fire(x, err);
}

static void close_writers(struct exec *x)
{
    if (x->writers)
        key_set_done(&x->writers->keys);
    after_queue_detach(x);
}

void writers_open(struct exec *x)
{
    if (x->finish_writers)
        return;
    x->finish_writers = finish_writers;
    x->close_writers = close_writers;
    after_queue_attach(x);
}
