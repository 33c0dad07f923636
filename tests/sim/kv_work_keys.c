/* kv_work_keys.c: a simulated client that checks a foreign key with kv_lock_keys (transactions.md,
 * U1 to U3), while other clients delete and insert the referenced rows. */
#include "storage/kv_key_lock.h"
#include "tests/sim/kv_work_int.h"

struct key_check {
    struct client *client;
    struct kv_txn *txn;
    struct kv_read read;
    int64_t parent;
    bool exists;
    int64_t value; /* The parent's second column if the row was requested, and otherwise -1. */
};

static struct bytes_view make_key(int64_t number, struct arena *arena)
{
    struct buf bytes = {0};
    struct datum value = datum_i64(number);
    key_append(&bytes, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
    struct bytes_view key = view_copy(arena, bytes.data, (uint32_t)bytes.len);
    buf_done(&bytes);
    return key;
}

/* Locks the parent. Without its row, the same call locks two accounts, which may be in other
 * groups. */
static int lock_parent(struct key_check *check, bool with_row)
{
    struct client *c = check->client;
    struct arena arena;
    arena_init(&arena, NULL);
    struct bytes_view keys[] = {make_key(check->parent, &arena), make_key(0, &arena),
                                make_key(1 + (int64_t)draw(c, ACCOUNTS - 1), &arena)};
    struct vec column;
    uint8_t results[3];
    struct kv_key_list lists[] = {
        {&c->w->parents.schema, 1, keys, results, with_row, &c->w->parents.ids[1], &column},
        {&c->w->accounts.schema, 2, keys + 1, results + 1}};
    int code = kv_lock_keys(c->task, check->txn, &check->read,
                            with_row ? KV_LOCK_NO_KEY_UPDATE : KV_LOCK_KEY_SHARE, lists,
                            with_row ? 1 : 2, &arena, &c->err);
    check->exists = !code && results[0] == KV_ROW_OK;
    check->value = -1;
    if (!code && !with_row && (results[1] == KV_ROW_GONE || results[2] == KV_ROW_GONE))
        kv_work_fail(c->w, "kv_lock_keys did not find an account");
    if (check->exists && with_row)
        check->value = vec_datum(&column, 0).u.i64;
    arena_done(&arena);
    return code;
}

/* Verifies that a parent that was reported as locked is visible to the next statement. */
static int verify_parent(struct key_check *check)
{
    struct client *c = check->client;
    struct kv_rows rows = {0};
    struct kv_rows_query query = {.table = &c->w->parents, .keys = &check->parent, .n_keys = 1};
    int code = statement(c, check->txn, &c->w->parents, &c->w->children, &check->read);
    if (!code)
        code = kv_rows_read(c->task, c->kv, check->txn, &check->read, &query, &rows, &c->err);
    if (!code && (!rows.n || (check->value >= 0 && rows.values[1] != check->value)))
        kv_work_fail(c->w, "parent %lld is locked, but a scan disagrees", (long long)check->parent);
    kv_rows_done(&rows);
    return code;
}

/* Locks the parent and sometimes deletes it, and then rolls back to a savepoint. */
static int lock_and_roll_back(struct key_check *check)
{
    struct client *c = check->client;
    uint32_t savepoint = kv_savepoint(check->txn);
    uint8_t result;
    int code = lock_parent(check, false);
    if (!code && check->exists && draw(c, 3) == 0) {
        code = kv_rows_write(c->task, check->txn, &c->w->parents, KV_DELETE, &check->parent,
                             &result, &c->err);
        if (!code)
            code = lock_parent(check, false);
        if (!code && check->exists)
            kv_work_fail(c->w, "parent %lld exists after its deletion", (long long)check->parent);
    }
    if (!code)
        code = kv_rollback_to(c->task, check->txn, savepoint, &c->err);
    if (!code)
        kv_unlock_since(c->task, check->txn, savepoint);
    return code;
}

int kv_work_add_checked_child(struct client *c, struct kv_txn *txn)
{
    struct kv_work *w = c->w;
    struct key_check check = {.client = c, .txn = txn, .parent = (int64_t)draw(c, PARENTS)};
    int code = statement(c, txn, &w->parents, &w->children, &check.read);
    if (!code && draw(c, 2))
        code = lock_and_roll_back(&check);
    if (!code)
        code = task_sleep(c->task, draw(c, 200 * WORK_MS), &c->err);
    if (!code)
        code = lock_parent(&check, draw(c, 4) == 0);
    if (code || !check.exists)
        return code;
    uint8_t result;
    int64_t child[KV_ROWS_COLUMNS_MAX] = {w->child_next++, check.parent};
    code = verify_parent(&check);
    if (!code)
        code = kv_rows_write(c->task, txn, &w->children, KV_INSERT, child, &result, &c->err);
    return code ? code : task_sleep(c->task, draw(c, 100 * WORK_MS), &c->err);
}
