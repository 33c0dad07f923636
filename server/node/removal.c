/* removal.c: erases the store of a removed node, and answers health checks in its place. */
#include "server/node/removal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/placement/join_list.h"

static const char marker[] = "REMOVED";
enum { PATH_BYTES = 1024, DEPTH_MAX = 8, REQUEST_BYTES_MAX = 8192 };
#define REQUEST_TIMEOUT_NS UINT64_C(2000000000)
#define ACCEPT_RETRY_NS UINT64_C(100000000)

int removal_mark_store(struct task *task, const struct node_config *config, struct err *err)
{
    static const char text[] = "This node has left its cluster. A start with --on-removal rejoin "
                               "deletes everything in this directory.\n";
    char path[PATH_BYTES];
    if (config->on_removal != REMOVAL_REJOIN)
        return 0;
    snprintf(path, sizeof path, "%s/%s", config->store, marker);
    return file_replace(task, path, text, sizeof text - 1, err);
}

int removal_unmark_store(struct task *task, const struct node_config *config, struct err *err)
{
    char path[PATH_BYTES];
    enum fs_result result = FS_NOT_FOUND;
    snprintf(path, sizeof path, "%s/%s", config->store, marker);
    int rc = fs_unlink(task, path, &result, err);
    return rc || result != FS_OK ? rc : fs_sync_dir(task, config->store, err);
}

static bool is_kept(const char *name)
{
    return strcmp(name, marker) == 0 || strcmp(name, "LOCK") == 0 ||
           strcmp(name, "lost+found") == 0 || strcmp(name, "icu") == 0;
}

static int empty_directory(struct task *task, const char *dir, int depth, struct err *err)
{
    struct fs_entry *entries = NULL;
    struct buf path = {0};
    size_t count = 0;
    enum fs_result result;
    int rc = fs_list(task, dir, &result, &entries, &count, err);
    for (size_t i = 0; !rc && i < count; i++) {
        if (!depth && is_kept(entries[i].name))
            continue;
        buf_reset(&path);
        buf_printf(&path, "%s/%s", dir, entries[i].name);
        /* Unlinking comes first, so that a symbolic link to a directory is not followed. */
        rc = fs_unlink(task, buf_text(&path), &result, err);
        if (!rc || !entries[i].is_dir || depth == DEPTH_MAX)
            continue;
        rc = empty_directory(task, buf_text(&path), depth + 1, err);
        if (!rc)
            rc = fs_rmdir(task, buf_text(&path), &result, err);
    }
    buf_done(&path);
    free(entries);
    return rc;
}

static int erase_if_marked(struct task *task, const struct node_config *config, struct err *err)
{
    char path[PATH_BYTES];
    struct file_stat stat;
    enum fs_result result = FS_NOT_FOUND;
    snprintf(path, sizeof path, "%s/%s", config->store, marker);
    int rc = fs_stat(task, path, &result, &stat, err);
    if (rc || result != FS_OK)
        return rc;
    config->tell(config->arg, "erasing the store of a removed node, to join as a new node");
    if (empty_directory(task, config->store, 0, err) || fs_sync_dir(task, config->store, err) ||
        fs_unlink(task, path, &result, err))
        return err->code;
    return fs_sync_dir(task, config->store, err);
}

int removal_erase_store(struct task *task, const struct node_config *config, struct err *err)
{
    char path[PATH_BYTES];
    struct file_stat stat;
    struct file *lock = NULL;
    enum fs_result result = FS_NOT_FOUND;
    if (config->on_removal != REMOVAL_REJOIN || config->recover)
        return 0;
    snprintf(path, sizeof path, "%s/LOCK", config->store);
    int rc = fs_stat(task, path, &result, &stat, err);
    if (!rc && result == FS_OK)
        rc = fs_lock(task, path, &result, &lock, err);
    if (rc || result != FS_OK)
        return rc; /* store_dir_open reports a directory that is in use or is not a store. */
    rc = erase_if_marked(task, config, err);
    file_close(task, lock);
    return rc;
}

/* ---- waiting ---- */

static int answer_request(struct task *task, struct sock *sock, struct buf *text, struct err *err)
{
    while (!strstr(buf_text(text), "\r\n\r\n") && text->len < REQUEST_BYTES_MAX) {
        size_t got = 0;
        buf_reserve(text, REQUEST_BYTES_MAX);
        int rc = sock_read(task, sock, text->data + text->len, REQUEST_BYTES_MAX, &got, err);
        /* A client that tries TLS is disconnected at once. */
        if (rc || !got || text->data[0] < 'A')
            return rc;
        text->len += got;
    }
    const char *target = strchr(buf_text(text), ' ');
    bool is_head = strncmp(buf_text(text), "HEAD ", strlen("HEAD ")) == 0;
    bool is_health = target && strncmp(target, " /health ", strlen(" /health ")) == 0;
    const char *body = is_health ? "ok\n" : "not ready\nremoved: the node has left its cluster\n";
    buf_reset(text);
    buf_printf(text,
               "HTTP/1.1 %s\r\nContent-Type: text/plain\r\nContent-Length: %zu\r\n"
               "Connection: close\r\n\r\n%s",
               is_health ? "200 OK" : "503 Service Unavailable", strlen(body), is_head ? "" : body);
    return sock_write(task, sock, text->data, text->len, err);
}

static void serve_connection(struct task *task, void *sock)
{
    struct buf text = {0};
    struct err err;
    task_deadline_set(task, env_mono_ns(task->env) + REQUEST_TIMEOUT_NS, ERR_CONNECTION_FAILURE,
                      "HTTP timeout");
    if (answer_request(task, sock, &text, &err))
        sock_shutdown(sock);
    sock_close(sock);
    buf_done(&text);
}

int removal_wait(struct task *task, const struct node_config *config, struct err *err)
{
    char host[STORE_ADDRESS_MAX];
    uint16_t port;
    struct listener *listener;
    if (join_address_split(config->http, host, sizeof host, &port, err) ||
        sock_listen(task, host, port, &listener, err))
        return task_is_cancelled(task) ? 0 : err->code;
    config->tell(config->arg, "the node has left its cluster, and waits to be stopped");
    for (;;) {
        struct sock *sock;
        if (!listener_accept(task, listener, &sock, err))
            task_spawn(task->core, TASK_TXN, "removed_http", serve_connection, sock);
        else if (task_sleep(task, ACCEPT_RETRY_NS, err))
            break;
    }
    listener_close(listener);
    return 0;
}
