/* cluster_backup_env.c: the simulated connections, clock and in-memory files of the backup client.
 */
#include "tests/sim/cluster/cluster_backup_env.h"

#include <assert.h>

#include "client/backup/backup_env.h"
#include "tests/sim/env_sim.h"

enum { FILES_MAX = 1000, ANSWER_S = 30 };

struct pg_conn {
    struct sql_client c;
};

static struct {
    struct task *task;
    struct cluster_work *w;
    struct pg_conn conn;
    volatile sig_atomic_t *stop_flag;
    struct buf files[1 + FILES_MAX]; /* The contents of each file, indexed by file number. */
    uint64_t n_files;
} world;

/* ---- nodes ---- */

static struct pg_conn *connect_node(const void *ctx, size_t at)
{
    world.conn.c.answer_ns = 2 * SIM_SECOND;
    work_connect(world.task, &world.conn.c, (uint32_t)at);
    return &world.conn;
}

static int judge(struct backup_link *l, enum sql_result result, struct err *err)
{
    const struct sql_client *c = &l->conn->c;
    if (result == SQL_LOST)
        return err_set(err, ERR_CONNECTION_FAILURE, "the node is not heard");
    return result == SQL_DONE ? 0
                              : err_set(err, err_code_of_sqlstate(c->sqlstate), "%s", c->message);
}

static int await(struct backup_link *l, char type, struct err *err)
{
    l->conn->c.answer_ns = l->silence_ms_max ? l->silence_ms_max * SIM_MS : ANSWER_S * SIM_SECOND;
    return judge(l, sql_await(world.task, &l->conn->c, type, &l->answer), err);
}

static int send_message(struct backup_link *l, char type, const void *body, size_t len,
                        struct err *err)
{
    return judge(l, sql_send(world.task, &l->conn->c, type, body, len) ? SQL_DONE : SQL_LOST, err);
}

int backup_env_call(struct backup_link *l, struct err *err)
{
    static const char text[] = "CALL cairn_backup()";
    return send_message(l, 'Q', text, sizeof text, err);
}

int backup_env_send(struct backup_link *l, struct err *err)
{
    if (await(l, 'G', err) || send_message(l, 'd', l->request.data, l->request.len, err))
        return err->code;
    return send_message(l, 'c', "", 0, err);
}

int backup_env_receive(struct backup_link *l, struct err *err)
{
    return await(l, 'c', err);
}

/* The simulated client has one connection, so it can do the waiting in backup_env_receive. */
bool backup_env_await_any(struct backup_link *const *links, size_t count, int timeout_ms)
{
    assert(count == 1);
    return true;
}

int backup_env_finish(struct backup_link *l, struct err *err)
{
    return await(l, 'Z', err);
}

void backup_env_disconnect(struct backup_link *l)
{
    sql_close(&world.conn.c);
    l->conn = NULL;
}

void backup_env_peer(const struct backup_link *l, char *out, size_t size)
{
    snprintf(out, size, "%s", l->conn->c.sock ? sock_peer(l->conn->c.sock) : "");
}

/* ---- time ---- */

uint64_t backup_clock_us(void)
{
    return env_mono_ns(world.task->env) / SIM_US;
}

void backup_sleep_us(uint64_t us)
{
    struct err err;
    (void)!task_sleep(world.task, us * SIM_US, &err);
    if (world.stop_flag && (world.w->stop || world.w->result->failed))
        *world.stop_flag = true;
}

void backup_catch_stop(volatile sig_atomic_t *flag)
{
    world.stop_flag = flag;
}

void backup_detach_finish(uint64_t job_id, bool json)
{
    assert(!"the simulated operator never detaches");
}

/* ---- files ---- */

static int list_files(struct backup_store *s, uint64_t *highest, struct err *err)
{
    *highest = world.n_files;
    return 0;
}

static int size_file(struct backup_store *s, uint64_t number, bool fresh, uint64_t *bytes,
                     struct err *err)
{
    *bytes = number <= world.n_files ? world.files[number].len : BACKUP_MISSING;
    return 0;
}

static int read_file(struct backup_store *s, uint64_t number, uint64_t at, size_t len,
                     struct buf *out, struct err *err)
{
    const struct buf *file = &world.files[number];
    if (at < file->len)
        buf_put(out, file->data + at, len < file->len - at ? len : file->len - at);
    return 0;
}

static int check_lock(struct backup_store *s, bool *is_held, struct err *err)
{
    *is_held = true;
    return 0;
}

static int begin_file(struct backup_store *s, uint64_t number, struct err *err)
{
    assert(number == world.n_files + 1 && number <= FILES_MAX);
    buf_reset(&world.files[number]);
    return 0;
}

static int append_file(struct backup_store *s, const void *data, size_t len, struct err *err)
{
    buf_put(&world.files[world.n_files + 1], data, len);
    return 0;
}

static int commit_file(struct backup_store *s, struct err *err)
{
    world.w->result->backups = (uint32_t)++world.n_files;
    return 0;
}

static void keep_files(struct backup_store *s)
{
}

/* ---- a job ---- */

int backup_job_open(struct task *task, struct cluster_work *w, struct backup_job *job,
                    struct err *err)
{
    static const struct backup_store_ops ops = {.list = list_files,
                                                .size = size_file,
                                                .read = read_file,
                                                .check_lock = check_lock,
                                                .begin = begin_file,
                                                .append = append_file,
                                                .commit = commit_file,
                                                .end = keep_files,
                                                .close = keep_files};
    static struct backup_store store = {.ops = &ops, .place = "memory"};
    world.task = task;
    world.w = w;
    job->stream_count = 1;
    job->link = (struct backup_link){.cluster = w->cluster,
                                     .connect = connect_node,
                                     .n_nodes = w->n_nodes,
                                     .has_key = true, /* The files exist only in memory. */
                                     .turn = prng_below(&w->prng, w->n_nodes)};
    if (backup_chain_open(&job->chain, &store, err))
        return err->code;
    return backup_link_connect(&job->link, err);
}

void backup_job_close(struct backup_job *job)
{
    backup_link_done(&job->link);
    backup_chain_close(&job->chain);
}
