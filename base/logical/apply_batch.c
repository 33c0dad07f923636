/* apply_batch.c: folds changes, and applies them folded or in their order. */
#include "base/logical/apply_batch.h"

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/logical/apply_sql.h"

/* The life of one row within a batch. */
struct net_change {
    const struct pgoutput_value *old_row; /* It is NULL if the batch has inserted the row. */
    const struct pgoutput_value *row;     /* Its last values. */
    bool is_deleted;
    struct net_change *duplicate; /* Another live row with the same identity. */
};

struct identity {
    struct net_change *live;
    /* The last row with this identity that the batch has both inserted and deleted. */
    const struct pgoutput_value *transient;
};

struct apply_fold {
    struct buf rows; /* Pointers to struct net_change. */
    struct hashmap identities;
    bool has_moves; /* An update has changed an identity. */
    int64_t missing_counts[APPLY_ACTION_COUNT];
};

/* The statements of a table, in their order. Transient rows are written if the target may differ,
 * because they can conflict with its own rows, and it may publish them. */
enum step {
    STEP_DELETE,
    STEP_UPDATE,
    STEP_INSERT_TRANSIENT,
    STEP_DELETE_TRANSIENT,
    STEP_INSERT,
    STEP_COUNT
};

/* ---- sending ---- */

static int run_changes(struct apply_batch *b, const struct apply_change *changes, size_t count,
                       int64_t *missing_count, struct err *err)
{
    int64_t row_count = 0;
    if (count == 1)
        apply_sql_put_change(b, changes);
    else
        apply_sql_put_changes(b, changes, count);
    int rc = b->ops->run(b, changes->table, apply_sql_get_action(changes), &row_count, err);
    buf_reset(&b->sql);
    buf_reset(&b->parameters);
    *missing_count += (int64_t)count - row_count;
    return rc;
}

static int send_change(struct apply_batch *b, const struct apply_change *change, struct err *err)
{
    int64_t missing_count = 0;
    if (run_changes(b, change, 1, &missing_count, err))
        return err->code;
    return missing_count
               ? b->ops->miss(b, change->table, apply_sql_get_action(change), missing_count, err)
               : 0;
}

static void list_step(const struct apply_table *t, enum step step, struct buf *out)
{
    struct net_change **rows = (void *)t->fold->rows.data;
    if (step == STEP_INSERT_TRANSIENT || step == STEP_DELETE_TRANSIENT) {
        for (size_t i = 0; t->may_differ && i < t->fold->identities.count; i++) {
            const struct identity *identity = t->fold->identities.entries[i].value;
            struct apply_change change = {t};
            *(step == STEP_INSERT_TRANSIENT ? &change.new_row : &change.old_row) =
                identity->transient;
            if (identity->transient)
                buf_put(out, &change, sizeof change);
        }
        return;
    }
    for (size_t i = 0; i < t->fold->rows.len / sizeof(void *); i++) {
        struct apply_change change = {t, rows[i]->old_row,
                                      rows[i]->is_deleted ? NULL : rows[i]->row};
        if (!change.old_row == (step == STEP_INSERT) && !change.new_row == (step == STEP_DELETE))
            buf_put(out, &change, sizeof change);
    }
}

static int send_table(struct apply_batch *b, const struct apply_table *t, struct err *err)
{
    int64_t *missing_counts = t->fold->missing_counts;
    struct buf list = {0};
    int rc = 0;
    for (enum step step = STEP_DELETE; !rc && step < STEP_COUNT; step++) {
        buf_reset(&list);
        list_step(t, step, &list);
        const struct apply_change *changes = (const void *)list.data;
        if (list.len)
            rc = run_changes(b, changes, list.len / sizeof *changes,
                             &missing_counts[apply_sql_get_action(changes)], err);
    }
    buf_done(&list);
    /* Folding has followed rows from one identity to the next, which assumes that they exist. */
    if (!rc && t->fold->has_moves && (missing_counts[APPLY_UPDATE] || missing_counts[APPLY_DELETE]))
        return err_set(err, ERR_DATA_CORRUPTED, "a row of %s is missing", t->name);
    return rc;
}

/* Returns true for the errors of the connection, the transaction, the operator and the system. */
static bool is_independent_of_order(int code)
{
    const char *state = err_sqlstate(code);
    return strstr("08 40 57 58", (char[]){state[0], state[1], 0}) != NULL;
}

/* Sets *is_applied, unless the folded changes have failed and were rolled back. */
static int try_folded(struct apply_batch *b, bool *is_applied, struct err *err)
{
    struct apply_table **tables = (void *)b->tables.data;
    size_t count = b->tables.len / sizeof(void *);
    int rc = 0;
    if (b->ops->control(b, "SAVEPOINT folded", err))
        return err->code;
    for (size_t i = 0; !rc && i < count; i++)
        rc = send_table(b, tables[i], err);
    if (rc && is_independent_of_order(rc))
        return rc;
    if (rc || OPTIMIZATION(apply_batch_retry))
        return b->ops->control(b, "ROLLBACK TO folded; RELEASE folded", err);
    for (size_t i = 0; i < count; i++) {
        const int64_t *missing_counts = tables[i]->fold->missing_counts;
        for (enum apply_action action = APPLY_DELETE; action < APPLY_ACTION_COUNT; action++)
            if (missing_counts[action] &&
                b->ops->miss(b, tables[i], action, missing_counts[action], err))
                return err->code;
    }
    *is_applied = true;
    return b->ops->control(b, "RELEASE folded", err);
}

static void clear(struct apply_batch *b)
{
    struct apply_table **tables = (void *)b->tables.data;
    for (size_t i = 0; i < b->tables.len / sizeof(void *); i++) {
        hashmap_done(&tables[i]->fold->identities);
        buf_done(&tables[i]->fold->rows);
        tables[i]->fold = NULL;
    }
    buf_reset(&b->tables);
    buf_reset(&b->changes);
    arena_reset(&b->arena);
}

int apply_batch_send(struct apply_batch *b, struct err *err)
{
    const struct apply_change *changes = (const void *)b->changes.data;
    size_t count = b->changes.len / sizeof *changes;
    bool is_applied = false;
    int rc = count > b->tables.len / sizeof(void *) ? try_folded(b, &is_applied, err) : 0;
    for (size_t i = 0; !rc && !is_applied && i < count; i++)
        rc = send_change(b, &changes[i], err);
    clear(b);
    return rc;
}

/* ---- folding ---- */

static struct identity *find_identity(struct apply_batch *b, const struct apply_table *t,
                                      const struct pgoutput_value *row)
{
    buf_reset(&b->key);
    for (uint32_t i = 0; i < t->column_count; i++) {
        if (!apply_sql_is_identity(t, i))
            continue;
        buf_put_u8(&b->key, row[i].text != NULL);
        buf_put_sized(&b->key, row[i].text, row[i].len);
    }
    struct identity *identity = hashmap_get(&t->fold->identities, b->key.data, b->key.len);
    if (!identity) {
        identity = arena_new(&b->arena, struct identity);
        hashmap_put(&t->fold->identities, arena_memdup(&b->arena, b->key.data, b->key.len),
                    b->key.len, identity);
    }
    return identity;
}

static bool is_complete(const struct apply_table *t, const struct pgoutput_value *row)
{
    for (uint32_t i = 0; i < t->column_count; i++)
        if (row[i].is_unchanged)
            return false;
    return true;
}

/* Returns `row`, with its unchanged values taken from `earlier` if that is not NULL. */
static const struct pgoutput_value *merge_rows(struct apply_batch *b, const struct apply_table *t,
                                               const struct pgoutput_value *earlier,
                                               const struct pgoutput_value *row)
{
    if (!earlier || is_complete(t, row))
        return row;
    struct pgoutput_value *merged = arena_array(&b->arena, struct pgoutput_value, t->column_count);
    for (uint32_t i = 0; i < t->column_count; i++)
        merged[i] = row[i].is_unchanged ? earlier[i] : row[i];
    return merged;
}

static void fold(struct apply_batch *b, const struct apply_change *change)
{
    const struct apply_table *t = change->table;
    struct identity *from = change->old_row ? find_identity(b, t, change->old_row) : NULL;
    struct net_change *net = from ? from->live : NULL;
    if (net) {
        from->live = net->duplicate;
    } else {
        net = arena_new(&b->arena, struct net_change);
        net->old_row = change->old_row;
        buf_put(&t->fold->rows, &net, sizeof(void *));
    }
    if (!change->new_row) {
        net->is_deleted = true;
        if (from && !net->old_row)
            from->transient = net->row;
        return;
    }
    struct identity *to =
        change->new_row == change->old_row ? from : find_identity(b, t, change->new_row);
    t->fold->has_moves |= from && from != to;
    net->row = merge_rows(b, t, net->row, change->new_row);
    net->duplicate = to->live;
    to->live = net;
}

static const struct pgoutput_value *copy_row(struct apply_batch *b, const struct apply_table *t,
                                             const struct pgoutput_value *row)
{
    struct pgoutput_value *copy =
        row ? arena_memdup(&b->arena, row, t->column_count * sizeof *row) : NULL;
    for (uint32_t i = 0; row && i < t->column_count; i++)
        if (row[i].text)
            copy[i].text = arena_strndup(&b->arena, row[i].text, row[i].len);
    return copy;
}

/* Returns true for an update that is folded as a delete and an insert. These can change fixed
 * columns, and PostgreSQL accepts their keys in any order. */
static bool is_split(const struct apply_change *change)
{
    return change->old_row && change->new_row && !change->table->may_differ &&
           is_complete(change->table, change->new_row) &&
           (apply_sql_sets_identity(change) || apply_sql_sets_fixed(change));
}

static bool may_fold(const struct apply_batch *b, const struct apply_change *change)
{
    const struct apply_table *t = change->table;
    if (t->is_ordered || !t->column_count)
        return false;
    for (uint32_t i = 0; i < t->column_count; i++)
        if ((change->old_row && apply_sql_is_parameter(b, &change->old_row[i])) ||
            (change->new_row && apply_sql_is_parameter(b, &change->new_row[i])))
            return false;
    return !change->old_row || !change->new_row || !apply_sql_sets_fixed(change) ||
           is_split(change);
}

static struct apply_change read_change(const struct apply_table *t, struct pgoutput *message)
{
    if (message->kind == PGOUTPUT_INSERT)
        return (struct apply_change){t, NULL, message->new_row};
    if (message->kind == PGOUTPUT_DELETE)
        return (struct apply_change){t, message->old_row, NULL};
    const struct pgoutput_value *old = message->has_old_row ? message->old_row : message->new_row;
    for (uint32_t i = 0; i < t->column_count; i++)
        if (message->new_row[i].is_unchanged && old[i].text)
            message->new_row[i] = old[i];
    return (struct apply_change){t, old, message->new_row};
}

int apply_batch_add(struct apply_batch *b, struct apply_table *t, struct pgoutput *message,
                    struct err *err)
{
    struct apply_change given = read_change(t, message), change = {t};
    if (!may_fold(b, &given))
        return apply_batch_send(b, err) ? err->code : send_change(b, &given, err);
    if (!t->fold) {
        t->fold = arena_new(&b->arena, struct apply_fold);
        hashmap_init(&t->fold->identities);
        buf_put(&b->tables, &t, sizeof(void *));
    }
    change.new_row = copy_row(b, t, given.new_row);
    change.old_row =
        given.old_row == given.new_row ? change.new_row : copy_row(b, t, given.old_row);
    buf_put(&b->changes, &change, sizeof change);
    if (is_split(&change)) {
        fold(b, &(struct apply_change){t, change.old_row, NULL});
        change.old_row = NULL;
    }
    fold(b, &change);
    bool is_full = b->changes.len / sizeof change >= (size_t)OPTIMIZATION(apply_batch_rows) ||
                   b->arena.total_bytes >= (size_t)OPTIMIZATION(apply_batch_bytes);
    return is_full ? apply_batch_send(b, err) : 0;
}

void apply_batch_init(struct apply_batch *b, const struct apply_batch_ops *ops,
                      struct mem_account *account)
{
    *b = (struct apply_batch){.ops = ops};
    arena_init(&b->arena, account);
}

void apply_batch_done(struct apply_batch *b)
{
    clear(b);
    buf_done(&b->tables);
    buf_done(&b->changes);
    buf_done(&b->key);
    buf_done(&b->sql);
    buf_done(&b->parameters);
    arena_done(&b->arena);
}
