/* cairnctl_backup_run.c: connects a scheduled backup or a follower to the node that started it. */
#include "client/cairnctl/cairnctl_backup_run.h"

#include <libpq-fe.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/config/tool_session.h"
#include "client/backup/backup_file.h"
#include "client/backup/backup_run.h"
#include "client/backup/marker_watch.h"
#include "client/backup/standby_follower.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_node_name.h"

static bool is_follower(const struct ctl_arguments *a)
{
    return ctl_subcommand_is_in(a->command, "standby");
}

/* The address is the path of a Unix socket, or HOST:PORT. */
static struct pg_conn *connect_node(const void *ctx, size_t at)
{
    const struct ctl_arguments *a = ctx;
    const char *address = a->operands[1], *slash = strrchr(address, '/');
    const char *port = strrchr(address, slash ? '.' : ':');
    char host[PATH_MAX];
    if (slash) /* libpq needs an absolute directory. */
        snprintf(host, sizeof host, "%s%.*s", *address == '/' ? "" : "/proc/self/cwd/",
                 (int)(slash - address), address);
    else
        ctl_address_host(address, host);
    const char *keys[] = {
        "host", "port", "user", "dbname", "application_name", "connect_timeout", "options", NULL};
    const char *values[] = {host,
                            port ? port + 1 : address,
                            ctl_argument(a, "--user"),
                            ctl_argument(a, "--database"),
                            is_follower(a) ? "standby follower" : "scheduled backup",
                            "10",
                            (TOOL_SESSION_ADMINISTRATIVE),
                            NULL};
    return PQconnectdbParams(keys, values, false);
}

/* The node's environment may have libpq variables that are meant for other clients. */
static void clear_libpq_variables(void)
{
    for (size_t i = 0; environ[i];) {
        char name[64];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(environ[i], "="), environ[i]);
        bool is_removed = strncmp(name, "PG", 2) == 0 && getenv(name) && unsetenv(name) == 0;
        i = is_removed ? 0 : i + 1;
    }
}

/* Standard output is a pipe to the node. If the node dies, the run must give up its lock. */
static void *exit_with_node(void *arg)
{
    while (poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, -1) <= 0)
        ;
    _exit(CTL_NO_ANSWER);
}

int ctl_backup_run_main(int argc, char **argv)
{
    struct ctl_arguments a;
    pthread_t watcher;
    if (ctl_arguments_read(argc, argv, 3, 3, &a))
        return CTL_WRONG_ARGUMENTS;
    struct backup_link link = {
        .cluster = a.operands[2], .connect = connect_node, .ctx = &a, .n_nodes = 1};
    if (strspn(link.cluster, "0123456789abcdef") != BACKUP_CLUSTER_BYTES)
        return ctl_arguments_refuse(&a, "a cluster ID has 32 hexadecimal digits");
    clear_libpq_variables();
    signal(SIGXFSZ, SIG_IGN);
    /* systemd signals all processes of a service, but a stopping node needs a last round. */
    signal(SIGTERM, SIG_IGN);
    if (pthread_create(&watcher, NULL, exit_with_node, NULL) != 0) {
        printf("failed\tcould not start a thread\n");
        return CTL_REFUSED;
    }
    pthread_detach(watcher);
    if (is_follower(&a))
        return standby_follow(a.operands[0], &link) ? CTL_DONE : CTL_REFUSED;
    if (ctl_argument(&a, "--markers")) {
        marker_watch_run(a.operands[0], &link);
        return CTL_REFUSED;
    }
    if (ctl_argument(&a, "--worker"))
        return backup_run_worker(a.operands[0], &link) ? CTL_DONE : CTL_REFUSED;
    return backup_run_schedule(a.operands[0], &link, ctl_argument(&a, "--verify")) ? CTL_DONE
                                                                                   : CTL_REFUSED;
}
