/* list_work.c: the transactions of the list-append workload. */
#include "tests/sim/cluster/list_work.h"

#include <stdlib.h>
#include <string.h>

#include "base/runtime/task.h"

#define MS UINT64_C(1000000)

enum {
    HOT_SLOTS = 5,  /* The lists that most transactions append to, in the table `lists`. */
    SLOT_RARE = 5,  /* The one row of rare_lists. */
    SLOT_ITEM = 6,  /* Rows of list_items, which are inserted once and have foreign keys. */
    SLOT_PLAIN = 7, /* Rows of `lists` that are inserted once. */
    APPENDS_MAX = 24,
    RARE_APPENDS_MAX = 200,
    OWNERS = 300,
    STALENESS_MS = 1000,
    /* A commit timestamp may be ahead of real time, and the reader's clock may be behind it. */
    CLOCK_SLACK_MS = 500,
    /* The records that are left for the transactions in progress when the history is full. */
    RECORDS_RESERVED = 4096,
};

#define UPSERT_ACTION "ON CONFLICT (k) DO UPDATE SET v = lists.v || excluded.v, n = lists.n + 1"

struct session {
    struct list_work *w;
    struct list_history *h;
    struct task *task;
    struct sql_client *c;
    uint32_t txn;
    bool is_in_block;
    uint32_t lowest_slot; /* Rows are mostly locked in the order of slots, to avoid deadlocks. */
    uint32_t parent;      /* A key of `lists` whose row the transaction has written, or 0. */
    const char *provoked; /* The SQLSTATE with which the current statement may rightly fail. */
};

typedef enum sql_result step_fn(struct session *s);

/* ---- tables ---- */

bool list_work_setup(uint32_t step, uint32_t tablets, char *text, size_t size)
{
    static const struct {
        const char *text;
        bool is_spread;
    } steps[] = {
        {"CREATE TABLE IF NOT EXISTS lists (k int PRIMARY KEY, alias int, n int, v text)", true},
        {"CREATE INDEX IF NOT EXISTS lists_alias ON lists (alias, n)"},
        {"CREATE TABLE IF NOT EXISTS rare_lists (k int PRIMARY KEY, n int, v text)"},
        {"INSERT INTO rare_lists VALUES (13, 0, '') ON CONFLICT DO NOTHING"},
        {"CREATE TABLE IF NOT EXISTS list_owners (id int PRIMARY KEY)"},
        {"INSERT INTO list_owners SELECT generate_series(1, 300) ON CONFLICT DO NOTHING"},
        {"CREATE TABLE IF NOT EXISTS list_items (k int PRIMARY KEY, parent int REFERENCES lists, "
         "rare int REFERENCES rare_lists, owner int REFERENCES list_owners, v text)",
         true},
        {"CREATE OR REPLACE PROCEDURE list_steps(a int, r int, b int, INOUT a_list text, "
         "INOUT r_list text, INOUT b_list text) LANGUAGE plpgsql AS $$ "
         "DECLARE element text := a_list; BEGIN "
         "UPDATE lists SET v = v || element, n = n + 1 WHERE k = a RETURNING v INTO a_list; "
         "IF NOT FOUND THEN INSERT INTO lists VALUES (a, a, 1, element) " UPSERT_ACTION
         " RETURNING v INTO a_list; END IF; "
         "IF r = 13 THEN SELECT v INTO r_list FROM rare_lists WHERE k = r; "
         "ELSE SELECT v INTO r_list FROM lists WHERE k = r; END IF; "
         "INSERT INTO lists VALUES (b, b, 1, b_list) " UPSERT_ACTION " RETURNING v INTO b_list; "
         "END $$"},
    };
    if (step >= sizeof steps / sizeof *steps)
        return false;
    if (steps[step].is_spread && tablets > 1)
        snprintf(text, size, "%s WITH (tablets = %u)", steps[step].text, tablets);
    else
        snprintf(text, size, "%s", steps[step].text);
    return true;
}

static const char *table_of(uint32_t key)
{
    if (key % LIST_SLOTS == SLOT_RARE)
        return "rare_lists";
    return key % LIST_SLOTS == SLOT_ITEM ? "list_items" : "lists";
}

/* ---- helpers of the steps ---- */

static uint32_t draw(struct session *s, uint32_t below)
{
    return (uint32_t)prng_below(&s->w->prng, below);
}

static bool chance(struct session *s, double probability)
{
    return prng_chance(&s->w->prng, probability);
}

static uint64_t read_clock(const struct session *s)
{
    return env_boot_ns(s->task->env);
}

static uint32_t choose_hot_key(struct session *s)
{
    return s->w->keys[draw(s, HOT_SLOTS)];
}

static uint32_t choose_key_to_lock(struct session *s)
{
    if (chance(s, 0.005))
        s->lowest_slot = 0;
    s->lowest_slot += draw(s, HOT_SLOTS - s->lowest_slot);
    return s->w->keys[s->lowest_slot];
}

static uint32_t add_read(struct session *s, uint32_t key)
{
    return list_history_add(s->h, s->txn, key, false);
}

/* Returns the new element. A slot gets its next key when the list is long enough. */
static uint32_t add_append(struct session *s, uint32_t key)
{
    struct list_work *w = s->w;
    uint32_t slot = key % LIST_SLOTS;
    if (++w->appends[slot] == APPENDS_MAX && slot < HOT_SLOTS) {
        w->appends[slot] = 0;
        w->keys[slot] += LIST_SLOTS;
    }
    return list_history_add(s->h, s->txn, key, true);
}

static void see(struct session *s, uint32_t op, const char *list)
{
    list_history_see(s->h, op, list, read_clock(s));
    s->w->reads++;
}

/* Records that an operation has found no row, which makes it a read of the empty list. */
static void see_no_row(struct session *s, uint32_t id)
{
    struct list_op *op = &s->h->ops[id];
    op->is_append = op->is_locking = false;
    see(s, id, "");
}

/* Assigns the result, which consists of pairs of a key and a list, to the operations from `first`
 * to `last`. Any other pair is a further read. */
static enum sql_result see_rows(struct session *s, enum sql_result result, uint32_t first,
                                uint32_t last)
{
    if (result != SQL_DONE)
        return result;
    for (uint32_t cell = 0; cell + 1 < s->c->n_cells; cell += 2) {
        uint32_t key = (uint32_t)sql_number(s->c, cell);
        uint32_t op = first;
        while (op <= last && (s->h->ops[op].key != key || s->h->ops[op].has_seen))
            op++;
        see(s, op <= last ? op : add_read(s, key), sql_cell(s->c, cell + 1));
    }
    for (uint32_t op = first; op <= last; op++) {
        if (!s->h->ops[op].has_seen)
            see_no_row(s, op);
    }
    return result;
}

/* ---- steps that read ---- */

static enum sql_result read_by_key(struct session *s)
{
    uint32_t key = s->w->keys[chance(s, 0.3) ? SLOT_RARE : draw(s, LIST_SLOTS)];
    uint32_t op = add_read(s, key);
    return see_rows(
        s, sql_run(s->task, s->c, "SELECT k, v FROM %s WHERE k = %u", table_of(key), key), op, op);
}

static enum sql_result read_several(struct session *s)
{
    static const char *const queries[] = {
        "SELECT k, v FROM lists WHERE k IN",
        "SELECT k, v FROM lists WHERE alias IN",
        "SELECT k, v FROM lists WHERE k + 0 IN",
        "SELECT a.k, a.v, b.k, b.v FROM lists a JOIN lists b ON b.k = a.alias WHERE a.k IN",
        "SELECT a.k, a.v, r.k, r.v FROM lists a JOIN rare_lists r ON r.k = 13 WHERE a.alias IN",
    };
    uint32_t slot = draw(s, HOT_SLOTS);
    uint32_t keys[] = {s->w->keys[slot], s->w->keys[(slot + 1 + draw(s, 4)) % HOT_SLOTS],
                       s->w->keys[SLOT_PLAIN]};
    uint32_t first = add_read(s, keys[0]);
    add_read(s, keys[1]);
    uint32_t last = add_read(s, keys[2]);
    const char *query = queries[draw(s, sizeof queries / sizeof *queries)];
    return see_rows(s, sql_run(s->task, s->c, "%s (%u, %u, %u)", query, keys[0], keys[1], keys[2]),
                    first, last);
}

/* ---- steps that write ---- */

static enum sql_result update_key(struct session *s, uint32_t key, const char *old_list)
{
    uint32_t op = add_append(s, key);
    bool is_returning = chance(s, 0.4);
    s->h->ops[op].is_optional = true;
    enum sql_result result =
        sql_run(s->task, s->c, "UPDATE %s SET v = %s || ' %u', n = n + 1 WHERE k = %u%s",
                table_of(key), old_list, op, key, is_returning ? " RETURNING k, v" : "");
    if (result != SQL_DONE)
        return result;
    s->h->ops[op].is_optional = false;
    if (is_returning || strcmp(s->c->tag, "UPDATE 0") == 0)
        see_rows(s, result, op, op);
    return result;
}

static enum sql_result update_one(struct session *s)
{
    struct list_work *w = s->w;
    if (read_clock(s) < w->rare_write_at || w->appends[SLOT_RARE] == RARE_APPENDS_MAX)
        return update_key(s, choose_key_to_lock(s), "v");
    w->rare_write_at = read_clock(s) + prng_below(&w->prng, w->rare_gap_ns_max);
    return update_key(s, w->keys[SLOT_RARE], "v");
}

/* Reads a list, and writes it back with one more element. This relies on a row lock, or on the
 * isolation level, to prevent a lost update. */
static enum sql_result read_and_write(struct session *s)
{
    static const char *const locks[] = {"FOR UPDATE", "FOR NO KEY UPDATE", ""};
    bool needs_lock = s->h->txns[s->txn].isolation == LIST_READ_COMMITTED;
    const char *lock = locks[draw(s, needs_lock ? 2 : 3)];
    uint32_t key = choose_key_to_lock(s);
    uint32_t op = add_read(s, key);
    s->h->ops[op].is_locking = lock[0] != 0;
    enum sql_result result = see_rows(
        s, sql_run(s->task, s->c, "SELECT k, v FROM lists WHERE k = %u %s", key, lock), op, op);
    if (result != SQL_DONE || !s->c->n_rows || !s->is_in_block || chance(s, 0.3))
        return result;
    char old_list[1000];
    snprintf(old_list, sizeof old_list, "'%s'", sql_cell(s->c, 1));
    list_history_statement(s->h, s->txn, read_clock(s));
    return update_key(s, key, old_list);
}

static enum sql_result upsert(struct session *s)
{
    char second_row[80] = "";
    uint32_t key = choose_key_to_lock(s);
    uint32_t other = chance(s, 0.5) ? choose_key_to_lock(s) : key;
    uint32_t first = add_append(s, key);
    uint32_t last = other == key ? first : add_append(s, other);
    if (other != key)
        snprintf(second_row, sizeof second_row, ", (%u, %u, 1, ' %u')", other, other, last);
    bool is_returning = chance(s, 0.4);
    enum sql_result result =
        sql_run(s->task, s->c, "INSERT INTO lists VALUES (%u, %u, 1, ' %u')%s " UPSERT_ACTION "%s",
                key, key, first, second_row, is_returning ? " RETURNING k, v" : "");
    s->parent = key;
    return is_returning ? see_rows(s, result, first, last) : result;
}

static enum sql_result insert_plain(struct session *s)
{
    uint32_t key = s->w->keys[SLOT_PLAIN] += LIST_SLOTS;
    return sql_run(s->task, s->c, "INSERT INTO lists VALUES (%u, %u, 1, ' %u')", key, key,
                   add_append(s, key));
}

static enum sql_result insert_item(struct session *s)
{
    struct list_work *w = s->w;
    uint32_t key = w->keys[SLOT_ITEM] += LIST_SLOTS;
    uint32_t owner = w->owner <= OWNERS && chance(s, 0.5) ? w->owner : 0;
    enum sql_result result =
        sql_run(s->task, s->c,
                "INSERT INTO list_items VALUES (%u, nullif(%u, 0), 13, nullif(%u, 0), ' %u')", key,
                s->parent, owner, add_append(s, key));
    if (owner && owner <= w->deleted_owner)
        s->provoked = "23503";
    return result;
}

/* Races with insert_item. One of the two must fail, or the item would lose its owner. */
static enum sql_result delete_owner(struct session *s)
{
    uint32_t owner = s->w->deleted_owner = s->w->owner;
    s->provoked = "23503";
    enum sql_result result = sql_run(s->task, s->c, "DELETE FROM list_owners WHERE id = %u", owner);
    s->w->owner += s->w->owner == owner;
    return result;
}

/* The statement fails after it has written its row. */
static enum sql_result update_and_fail(struct session *s)
{
    uint32_t key = choose_key_to_lock(s);
    uint32_t op = add_append(s, key);
    s->provoked = "22012";
    enum sql_result result =
        sql_run(s->task, s->c, "UPDATE lists SET v = v || ' %u' WHERE k = %u RETURNING 1 / (n - n)",
                op, key);
    if (result == SQL_DONE)
        see_no_row(s, op);
    else
        list_history_undo(s->h, s->txn, op - 1);
    return result;
}

static enum sql_result call_procedure(struct session *s)
{
    uint32_t keys[3];
    keys[0] = choose_key_to_lock(s);
    keys[1] = chance(s, 0.3) ? s->w->keys[SLOT_RARE] : choose_hot_key(s);
    keys[2] = choose_key_to_lock(s);
    uint32_t first = add_append(s, keys[0]);
    list_history_statement(s->h, s->txn, read_clock(s));
    add_read(s, keys[1]);
    list_history_statement(s->h, s->txn, read_clock(s));
    uint32_t last = add_append(s, keys[2]);
    enum sql_result result =
        sql_run(s->task, s->c, "CALL list_steps(%u, %u, %u, ' %u', NULL, ' %u')", keys[0], keys[1],
                keys[2], first, last);
    for (uint32_t op = first; op <= last && result == SQL_DONE; op++)
        see(s, op, sql_cell(s->c, op - first));
    s->parent = keys[2];
    return result;
}

/* ---- transactions ---- */

static step_fn *choose_step(struct session *s, bool is_read_only)
{
    static const struct {
        step_fn *run;
        uint32_t percent;
    } steps[] = {{read_by_key, 22},    {read_several, 18}, {update_one, 14}, {read_and_write, 10},
                 {upsert, 12},         {insert_plain, 4},  {insert_item, 7}, {delete_owner, 3},
                 {update_and_fail, 2}, {call_procedure, 8}};
    uint32_t left = draw(s, is_read_only ? steps[0].percent + steps[1].percent : 100);
    size_t i = 0;
    for (; left >= steps[i].percent; i++)
        left -= steps[i].percent;
    return steps[i].run;
}

static enum sql_result judge(struct session *s, enum sql_result result)
{
    if (result == SQL_REFUSED && (!s->provoked || strcmp(s->c->sqlstate, s->provoked) != 0))
        s->w->judge(s->w->judge_arg, s->c);
    s->provoked = NULL;
    return result;
}

static bool run_command(struct session *s, const char *text)
{
    return judge(s, sql_run(s->task, s->c, "%s", text)) == SQL_DONE;
}

static enum sql_result run_step(struct session *s, bool is_read_only)
{
    if (s->c->log)
        fprintf(s->c->log, "client %u: T%u, operation %u\n", s->c->number, s->txn,
                s->h->last_op + 1);
    list_history_statement(s->h, s->txn, read_clock(s));
    return judge(s, choose_step(s, is_read_only)(s));
}

/* Returns whether the transaction can continue. */
static bool run_subtransaction(struct session *s)
{
    const struct list_txn *t = &s->h->txns[s->txn];
    uint32_t kept = t->last_op;
    uint32_t parent = s->parent;
    if (!run_command(s, "SAVEPOINT s"))
        return false;
    enum sql_result result = run_step(s, false);
    if (result == SQL_DONE && chance(s, 0.5))
        result = run_step(s, false);
    if (result == SQL_DONE && chance(s, 0.4))
        return run_command(s, "RELEASE s");
    if (result == SQL_LOST || (result == SQL_REFUSED && t->isolation == LIST_SERIALIZABLE))
        return false;
    list_history_undo(s->h, s->txn, kept);
    s->parent = parent;
    return run_command(s, "ROLLBACK TO s");
}

static enum list_outcome find_outcome(const struct session *s, enum sql_result result)
{
    if (result == SQL_DONE)
        return strcmp(s->c->tag, "ROLLBACK") == 0 ? LIST_ABORTED : LIST_COMMITTED;
    return result == SQL_LOST || strcmp(s->c->sqlstate, "40003") == 0 ? LIST_UNKNOWN : LIST_ABORTED;
}

static enum list_outcome run_block(struct session *s, bool is_read_only)
{
    static const char *const levels[] = {"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"};
    char begin[60];
    snprintf(begin, sizeof begin, "BEGIN ISOLATION LEVEL %s%s",
             levels[s->h->txns[s->txn].isolation], is_read_only ? " READ ONLY" : "");
    bool is_good = run_command(s, begin);
    for (uint32_t steps = 2 + draw(s, 4); steps && is_good; steps--) {
        if (!is_read_only && chance(s, 0.12))
            is_good = run_subtransaction(s);
        else
            is_good = run_step(s, is_read_only) == SQL_DONE;
    }
    struct err err;
    if (is_good && chance(s, 0.05)) /* This gives a fault the time to take the locks away. */
        (void)!task_sleep(s->task, draw(s, 80) * MS, &err);
    if (is_good && !chance(s, 0.04))
        return find_outcome(s, judge(s, sql_run(s->task, s->c, "COMMIT")));
    run_command(s, "ROLLBACK");
    return LIST_ABORTED;
}

/* Returns whether the session may now read stale data. Earlier releases do not have the setting. */
static bool allow_staleness(struct session *s)
{
    s->provoked = s->w->may_meet_old_release ? "42704" : NULL;
    return judge(s, sql_run(s->task, s->c, "SET max_read_staleness = %d", STALENESS_MS)) ==
           SQL_DONE;
}

void list_work_run(struct task *task, struct list_work *w, struct sql_client *c)
{
    struct list_history *h = &w->history;
    struct session s = {.w = w, .h = h, .task = task, .c = c};
    if (h->last_op + h->last_snapshot + h->last_txn > LIST_RECORDS_MAX - RECORDS_RESERVED) {
        sql_close(c);
        return;
    }
    c->extended = chance(&s, 0.4);
    bool is_stale = chance(&s, 0.08) && allow_staleness(&s);
    bool is_read_only = is_stale || chance(&s, 0.2);
    s.is_in_block = w->is_all_serializable || chance(&s, 0.5);
    enum list_isolation isolation = LIST_READ_COMMITTED;
    if (s.is_in_block && is_stale)
        isolation = LIST_REPEATABLE_READ;
    else if (w->is_all_serializable)
        isolation = LIST_SERIALIZABLE;
    else if (s.is_in_block && chance(&s, 0.45))
        isolation = chance(&s, 0.6) ? LIST_REPEATABLE_READ : LIST_SERIALIZABLE;
    s.txn = list_history_begin(h, isolation);
    struct list_txn *t = &h->txns[s.txn];
    t->staleness_ns = is_stale ? (STALENESS_MS + CLOCK_SLACK_MS) * MS : 0;
    t->outcome =
        s.is_in_block ? run_block(&s, is_read_only) : find_outcome(&s, run_step(&s, is_read_only));
    t->end_ns = read_clock(&s);
    w->outcomes[t->outcome]++;
    w->stale_txns += is_stale && t->outcome == LIST_COMMITTED;
    if ((is_stale && !run_command(&s, "RESET max_read_staleness")) || c->status != 'I')
        sql_close(c);
}

void list_work_init(struct list_work *w, uint64_t seed, list_judge *judge_error, void *judge_arg)
{
    *w = (struct list_work){.judge = judge_error, .judge_arg = judge_arg, .owner = 1};
    list_history_init(&w->history);
    prng_init(&w->prng, seed);
    w->is_all_serializable = seed % 8 == 4;
    w->rare_gap_ns_max = prng_chance(&w->prng, 0.5) ? 500 * MS : 5000 * MS;
    for (uint32_t slot = 0; slot < LIST_SLOTS; slot++)
        w->keys[slot] = LIST_SLOTS + slot;
}

void list_work_done(struct list_work *w)
{
    list_history_done(&w->history);
}

/* An item that has lost a referenced row appears with a negative key. */
const char list_work_final_query[] =
    "SELECT k, v FROM lists UNION ALL SELECT k, v FROM rare_lists UNION ALL "
    "SELECT CASE WHEN owner NOT IN (SELECT id FROM list_owners) "
    "OR parent NOT IN (SELECT k FROM lists) THEN -k ELSE k END, v FROM list_items ORDER BY 1";

bool list_work_check(struct list_work *w, const struct sql_client *c)
{
    struct list_history *h = &w->history;
    memset(h->finals, 0, LIST_RECORDS_MAX * sizeof *h->finals);
    const char *at = (const char *)c->cells.data;
    for (uint32_t row = 0; row < c->n_rows; row++) {
        long key = strtol(at, NULL, 10);
        at += strlen(at) + 1;
        if (key < 0)
            list_history_fail(h, "item %ld refers to a row that does not exist", -key);
        else
            list_history_set_final(h, (uint32_t)key, at);
        at += strlen(at) + 1;
    }
    return list_history_check(h);
}
