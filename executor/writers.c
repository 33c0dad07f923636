#include "executor/writers.h"

#include "executor/trigger_host.h"
#include "executor/write_int.h"

struct written {
    struct written *next;
    uint32_t table_oid;
    struct row_table keys;
};

struct unsettled {
    struct unsettled *next;
    struct foreign_keys *keys;
};

struct writers {
    struct written *tables;
    struct unsettled *first, **last;
    struct target *whole;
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

static struct row_table *find_keys(struct exec *x, uint32_t table_oid)
{
    struct writers *all = writers_of(x);
    for (struct written *w = all->tables; w; w = w->next)
        if (w->table_oid == table_oid)
            return &w->keys;
    struct written *w = op_alloc(x, sizeof *w);
    w->next = all->tables;
    w->table_oid = table_oid;
    row_table_init(&w->keys, 1, &x->arena);
    all->tables = w;
    return &w->keys;
}

void writers_claim(struct exec *x, uint32_t table_oid, const struct vec *keys, uint32_t n,
                   bool *live, bool note)
{
    struct row_table *written = find_keys(x, table_oid);
    uint64_t hashes[BATCH_ROWS];
    keys_hash(keys, 1, n, hashes);
    for (uint32_t i = 0; i < n; i++) {
        bool added = false;
        if (live[i])
            live[i] =
                row_table_find(written, keys, i, hashes[i], note, &added) == UINT32_MAX || added;
    }
}

static int check_keys(struct foreign_keys *f, struct err *err)
{
    const struct trigger_host *host = f->t->x->env.triggers;
    int rc = f->t->check_rows(f->t, err);
    if (!rc && !(host && host->is_replica))
        rc = foreign_check(f, err);
    batch_list_clear(&f->added);
    batch_list_clear(&f->removed);
    return rc || !f->t->at_end ? rc : f->t->at_end(f->t, err);
}

int writers_settle(struct foreign_keys *f, bool shares, struct err *err)
{
    if (!shares)
        return check_keys(f, err);
    if (f->waits)
        return 0;
    f->waits = true;
    struct writers *all = writers_of(f->t->x);
    struct unsettled *u = op_alloc(f->t->x, sizeof *u);
    u->keys = f;
    *all->last = u;
    all->last = &u->next;
    return 0;
}

int writers_finish(struct exec *x, struct err *err)
{
    int rc = 0;
    for (struct unsettled *u; !rc && x->writers && (u = x->writers->first);) {
        x->writers->first = u->next;
        rc = check_keys(u->keys, err);
    }
    return rc;
}

void writers_close(struct exec *x)
{
    for (struct written *w = x->writers ? x->writers->tables : NULL; w; w = w->next)
        row_table_done(&w->keys);
}
