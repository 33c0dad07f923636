/* native_connectby.c: connectby, which lists a tree in depth-first order with one query for each
 * of its rows. The rows that are still to be visited form a list, so the walk does not recurse. */
#include <stdlib.h>

#include "base/mem.h"
#include "server/routine/native.h"

enum { COLUMN_KEY, COLUMN_PARENT, COLUMN_LEVEL, COLUMN_BRANCH, COLUMNS_MAX = 5 };

struct tree_row {
    const char *key, *parent_key;
    int32_t level;
    size_t branch_len; /* The length of the branch that ends with this row. */
    struct tree_row *parent, *next;
    size_t size_bytes; /* The size of its allocation, which ends with the two keys. */
};

struct walk {
    struct sink sink; /* It must be the first member. */
    struct native_call *call;
    const char *table, *key, *parent_key;
    const char *order, *delimiter; /* NULL if the argument is absent. */
    int32_t depth_max;
    uint32_t serial;
    struct tree_row *current, **insert_at;
    struct hashmap ancestors; /* The keys of the current row and of the rows above it. */
    struct buf branch;
    struct arena input; /* It holds the texts of one source row. */
};

static int check_result(struct walk *w, struct err *err)
{
    uint32_t width = w->call->result->n, needed = COLUMN_BRANCH + !!w->delimiter + !!w->order;
    if (width != needed) {
        err_set(err, ERR_DATATYPE_MISMATCH, "invalid connectby return type");
        return err_detail(err, "Return row must have %u columns, not %u.", needed, width);
    }
    for (uint32_t i = COLUMN_LEVEL; i < width; i++) {
        struct routine_column wanted = {.type = i == COLUMN_BRANCH && w->delimiter ? TYPE_TEXT
                                                                                   : TYPE_INT4};
        if (native_check_column(w->call, "connectby", i, &wanted, err))
            return err->code;
    }
    return 0;
}

/* Copies the keys, which may be NULL. The row is charged to the call until leave_row frees it. */
static struct tree_row *create_row(struct walk *w, const char *key, const char *parent_key)
{
    size_t key_bytes = key ? strlen(key) + 1 : 0;
    size_t parent_bytes = parent_key ? strlen(parent_key) + 1 : 0;
    size_t size_bytes = sizeof(struct tree_row) + key_bytes + parent_bytes;
    struct tree_row *row = mem_alloc(size_bytes);
    mem_charge_always(w->input.account, size_bytes);

    char *texts = (char *)(row + 1);
    *row = (struct tree_row){.parent = w->current, .size_bytes = size_bytes};
    if (key)
        row->key = memcpy(texts, key, key_bytes);
    if (parent_key)
        row->parent_key = memcpy(texts + key_bytes, parent_key, parent_bytes);
    return row;
}

/* Returns the row after `row`, and frees the rows whose subtrees end with `row`. */
static struct tree_row *leave_row(struct walk *w, struct tree_row *row)
{
    struct tree_row *next = row->next, *unfinished = next ? next->parent : NULL;
    while (row && row != unfinished) {
        struct tree_row *parent = row->parent;
        if (row == w->current) {
            hashmap_remove(&w->ancestors, row->key, strlen(row->key));
            w->current = parent;
        }
        mem_release(w->input.account, row->size_bytes);
        free(row);
        task_tick(w->call->frame->task, 1);
        row = parent;
    }
    return next;
}

static int add_child(struct frame *f, struct sink *sink, const struct row *row, struct err *err)
{
    struct walk *w = (struct walk *)sink;
    if (row->n <= COLUMN_PARENT) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid connectby source data query");
        return err_detail(err, "The query must return at least two columns.");
    }

    const char *key, *parent_key;
    arena_reset(&w->input);
    for (uint32_t i = COLUMN_KEY; i <= COLUMN_PARENT; i++)
        if (native_check_column(w->call, "connectby", i, &row->columns[i], err) ||
            native_read(w->call, row, i, &w->input, i == COLUMN_KEY ? &key : &parent_key, err))
            return err->code;
    if (key && hashmap_get(&w->ancestors, key, strlen(key)))
        return err_set(err, ERR_INVALID_RECURSION, "infinite recursion detected");
    if (mem_is_over(w->input.account))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for the rows of connectby");

    struct tree_row *child = create_row(w, key, parent_key);
    child->level = w->current->level + 1;
    child->next = *w->insert_at;
    *w->insert_at = child;
    w->insert_at = &child->next;
    return 0;
}

/* Inserts the children of `row` behind it. As in PostgreSQL, the names are SQL text. */
static int find_children(struct walk *w, struct tree_row *row, struct err *err)
{
    struct buf sql = {0};
    hashmap_put(&w->ancestors, row->key, strlen(row->key), row);
    w->current = row;
    w->insert_at = &row->next;
    w->sink = (struct sink){add_child};
    buf_printf(&sql, "SELECT %s, %s FROM %s WHERE %s = E'", w->key, w->parent_key, w->table,
               w->parent_key);
    for (const char *c = row->key; *c; c++) {
        buf_put(&sql, c, *c == '\'' || *c == '\\');
        buf_put(&sql, c, 1);
    }
    buf_printf(&sql, "' AND %s IS NOT NULL AND %s <> %s", w->key, w->key, w->parent_key);
    if (w->order)
        buf_printf(&sql, " ORDER BY %s", w->order);
    int rc = run_text(w->call->frame, buf_text(&sql), &w->sink, err);
    buf_done(&sql);
    return rc;
}

static int return_row(struct walk *w, struct tree_row *row, struct err *err)
{
    struct arena *scratch = &w->call->frame->scratch;
    const char *texts[COLUMNS_MAX] = {row->key, row->parent_key,
                                      arena_printf(scratch, "%d", row->level)};
    if (w->delimiter) {
        w->branch.len = row->parent ? row->parent->branch_len : 0;
        if (row->key)
            buf_printf(&w->branch, "%s%s", row->parent ? w->delimiter : "", row->key);
        row->branch_len = w->branch.len;
        texts[COLUMN_BRANCH] = buf_text(&w->branch);
    }
    texts[COLUMN_BRANCH + !!w->delimiter] = arena_printf(scratch, "%u", ++w->serial);
    return native_return(w->call, texts, err);
}

static int run_connectby(struct native_call *call, bool is_ordered, struct err *err)
{
    uint32_t start_arg = 3 + is_ordered;
    struct walk w = {.call = call,
                     .table = native_text_arg(call, 0),
                     .key = native_text_arg(call, 1),
                     .parent_key = native_text_arg(call, 2),
                     .order = is_ordered ? native_text_arg(call, 3) : NULL,
                     .depth_max = call->frame->slots[start_arg + 1].value.datum.u.i32};
    if (call->n_args > start_arg + 2)
        w.delimiter = native_text_arg(call, start_arg + 2);
    hashmap_init(&w.ancestors);
    arena_init(&w.input, call->arena.account);

    /* After an error, the loop only frees the remaining rows. */
    int rc = check_result(&w, err);
    struct tree_row *root = create_row(&w, native_text_arg(call, start_arg), NULL);
    for (struct tree_row *row = root; row; row = leave_row(&w, row)) {
        if (!rc && row->key && (w.depth_max <= 0 || row->level < w.depth_max))
            rc = find_children(&w, row, err);
        if (!rc)
            rc = return_row(&w, row, err);
    }

    arena_done(&w.input);
    hashmap_done(&w.ancestors);
    buf_done(&w.branch);
    return rc;
}

extern native_fn native_connectby, native_connectby_serial;

int native_connectby(struct native_call *call, struct err *err)
{
    return run_connectby(call, false, err);
}

int native_connectby_serial(struct native_call *call, struct err *err)
{
    return run_connectby(call, true, err);
}
