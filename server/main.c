/* main.c: the program cairnd: start a node, or a demo cluster of processes; signals. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "base/config/flag.h"
#include "base/config/optimization.h"
#include "base/crypto/keyring.h"
#include "base/err_text.h"
#include "base/mem.h"
#include "base/os/crash_handler.h"
#include "base/os/env_uv.h"
#include "base/os/env_uv_key.h"
#include "base/os/env_uv_notify.h"
#include "base/os/env_uv_proxy.h"
#include "base/os/env_uv_shell.h"
#include "base/os/mem_trim.h"
#include "server/config/config.h"
#include "server/job/job.h"
#include "server/node/demo_network.h"
#include "server/node/library_memory.h"
#include "server/node/memory_defense.h"
#include "server/node/memory_watch.h"
#include "server/node/node.h"
#include "server/security/auth/proxy_protocol.h"
#include "server/session/statement_log.h"
#include "server/session/zone_cache.h"
#include "storage/tablet/zone_map.h"

/* jemalloc's own: buffers of large values are given back to the system like all others, some
 * seconds after their use and by a thread of its own. By default those beyond 8 MiB go at once: a
 * value of 50 MB then spends more time in page faults than in copying, and its leader loses the
 * lease. */
extern const char *malloc_conf;
const char *malloc_conf = "oversize_threshold:0,background_thread:true";

static const char help_text[] =
    "cairnd is the Cairn database server. Clients connect to it as to PostgreSQL.\n"
    "\n"
    "  cairnd start --store DIR ...   Run one node of a cluster.\n"
    "  cairnd demo                    Run three nodes on this machine, to try Cairn out.\n"
    "  cairnd config check [FILE]     Validate the configuration, and print each value with its\n"
    "                                 origin. It accepts the options of start.\n"
    "  cairnd version                 Print the release number and the commit.\n"
    "\n"
    "Options of start\n"
    "  --store DIR            The node's data directory, created if missing. Required.\n"
    "  --sql HOST:PORT        The address for clients. Default: 127.0.0.1:7432\n"
    "  --extra-sql HOST:PORT  A second address for clients, which is not advertised. If it is not\n"
    "                         available, the node logs a warning and starts without it.\n"
    "  --rpc HOST:PORT        The address for other nodes. Default: 127.0.0.1:7500\n"
    "  --http HOST:PORT       The address for cairnctl, health checks and metrics.\n"
    "                         Default: 127.0.0.1:7480\n"
    "  --advertise-host HOST  The host that others connect to, if it differs from that of the\n"
    "                         three listening addresses above, as it does with 0.0.0.0.\n"
    "  --advertise-sql HOST[:PORT], --advertise-rpc HOST[:PORT], --advertise-http HOST[:PORT]\n"
    "                         The same for one address, optionally with another port.\n"
    "  --join HOST:PORT,...   To form a cluster, the RPC addresses of all its nodes. To join\n"
    "                         a cluster, those of any members. Without this option, a new\n"
    "                         node forms a single-node cluster.\n"
    "  --region NAME          The node's region, which contains its zone. Tablespaces place data\n"
    "                         by region, and the cluster survives the loss of one of three.\n"
    "  --zone NAME            The node's data center or rack. Replicas are placed so that the\n"
    "                         cluster survives the loss of one of three or more zones.\n"
    "  --token TOKEN          The join token, from \"cairnctl token first\" or \"token new\".\n"
    "  --token-file FILE      Read the join token from a file, again at every attempt.\n"
    "  --join-secret-file FILE\n"
    "                         A random secret of 32 to 1024 bytes that all nodes share. It\n"
    "                         replaces join tokens and does not expire.\n"
    "  --settings FILE        A file of \"name = value\" lines, as in postgresql.conf.\n"
    "  -c, --set NAME=VALUE   Set one setting, as a line of that file would.\n"
    "  --cores N              The number of worker threads. Default: the setting core_count,\n"
    "                         or else one for each CPU, the last for long statements only.\n"
    "  --store-key KEY        Encrypt the store. KEY is file:PATH or command:LINE, and must\n"
    "                         yield 64 hexadecimal digits. With \"none\", a node without a key\n"
    "                         may join nodes that have one.\n"
    "  --names NAME,...       More host names for the certificate, such as a load balancer's.\n"
    "  --certs DIR            Use your own certificates: ca.crt, node.crt and node.key.\n"
    "  --socket-dir DIR       The directory of the Unix socket.\n"
    "                         Default: /var/run/postgresql if possible, or else the store.\n"
    "  --proxy-from ADDRESS[/BITS],...\n"
    "                         The load balancers that name their clients with the PROXY\n"
    "                         protocol. Their SQL and HTTP connections must all use it.\n"
    "  --insecure             Disable TLS and passwords. Anyone who reaches a port gets in.\n"
    "  --init-command LINE    A shell command that a new cluster runs once, on node 1, before\n"
    "                         it accepts other clients. Give it to all nodes.\n"
    "  --shutdown-delay SECONDS\n"
    "                         After SIGTERM, keep serving this long while /ready answers 503,\n"
    "                         so that load balancers can react. Default: 0\n"
    "  --on-removal ACTION    What a decommissioned or replaced node does. exit is the default.\n"
    "                         wait keeps the process alive. rejoin does too, and the next\n"
    "                         start ERASES the store and joins as a new node.\n"
    "  --accept-loss          Start a single-node cluster although its write-ahead log is\n"
    "                         corrupt. Transactions committed after the corrupt record are\n"
    "                         lost. The node first reports what is lost.\n"
    "  --recover plan         After a permanent loss of quorum, print a plan to continue with\n"
    "                         this node alone, and exit. Apply it with --recover PLAN_ID.\n"
    "\n"
    "Options of demo\n"
    "  --nodes N              The number of nodes. Default: 3\n"
    "  --dir DIR              The directory for their data, which is kept. Default: cairn-demo\n"
    "  --sql-port PORT        The SQL port of the first node. The others follow. Default: 7432\n"
    "  --zones NAME,...       Assign these zones to the nodes in turn.\n"
    "  --regions NAME,...     Simulate up to five regions. Each has three nodes in three zones,\n"
    "                         unless --nodes is given. A region is cut off while the file\n"
    "                         DIR/cut-NAME exists.\n"
    "  --delays MS,...        The round trip between regions: one for all pairs, or one for\n"
    "                         each pair, in the order 1-2, 1-3, 2-3. Default: 30\n"
    "  --no-shell             Do not open a SQL shell. Stop the demo with SIGTERM or Ctrl-C.\n"
    "  --settings, --cores, --store-key and --insecure apply to all nodes, as with start.\n"
    "  Several nodes share the machine, so each of them has one core unless --cores is given.\n"
    "\n"
    "A switch can take a value, as in --insecure=false. Repeated lists, such as --join, add up.\n"
    "\n"
    "Environment\n"
    "  Each option of start is also a variable and a line of the settings file. For example,\n"
    "  --token-file is CAIRN_TOKEN_FILE and token_file. CAIRN_SET_NAME sets the setting NAME.\n"
    "  A flag overrides a variable, which overrides the file.\n"
    "\n"
    "Examples\n"
    "  Start a single node, and connect to it:\n"
    "    cairnd start --store /var/lib/cairn\n"
    "    psql -h 127.0.0.1 -p 7432 -U cairn cairn\n"
    "  Form a cluster. Run this on h1, h2 and h3, each with its own name and the same token:\n"
    "    cairnd start --store DIR --sql h1:7432 --rpc h1:7500 --http h1:7480 \\\n"
    "        --join h1:7500,h2:7500,h3:7500 --token-file FILE\n"
    "\n"
    "Signals\n"
    "  SIGTERM transfers the node's leaderships and stops it. A second one stops it at once.\n"
    "  SIGHUP reloads the settings file and the certificates.\n"
    "\n"
    "Exit status\n"
    "  0 stopped, 1 could not start, 2 invalid arguments, 3 the node has left its cluster,\n"
    "  70 the store failed\n";

static int complain(const char *what, const char *of)
{
    fprintf(stderr, "cairnd: %s%s%s\nTry \"cairnd --help\".\n", what, of ? " " : "", of ? of : "");
    return 2;
}

/* ---- start ---- */

struct server {
    struct node node;
    int exit_code;
    _Atomic bool ended;
    _Atomic bool is_announced; /* systemd was told that the node has started. */
};

static void say_ready(void *arg)
{
    struct server *server = arg;
    fprintf(stderr, "ready: sql %s  http %s  store %s\n", server->node.config.sql,
            server->node.config.http, server->node.config.store);
    if (server->node.config.is_secure)
        fprintf(stderr,
                "  connect locally        psql postgresql://cairn@%s/cairn\n"
                "  add a remote user      cairnctl user add NAME --url %s\n",
                server->node.config.sql, server->node.config.http);
    fflush(stderr);
    atomic_store(&server->is_announced, true);
    env_uv_notify("READY=1\nSTATUS=Accepting connections");
}

static void say_line(void *arg, const char *line)
{
    fprintf(stderr, "cairnd: %s\n", line);
}

static void say_why(const struct err *err)
{
    struct buf text = {0};
    fprintf(stderr, "cairnd: %s\n", err_text_get(err, ERR_FIELD_MESSAGE, &text));
    if (err->detail[0])
        fprintf(stderr, "        %s\n", err_text_get(err, ERR_FIELD_DETAIL, &text));
    if (err->hint[0])
        fprintf(stderr, "        %s\n", err_text_get(err, ERR_FIELD_HINT, &text));
    buf_done(&text);
}

static void note_failed(void *arg, const struct err *err)
{
    struct server *server = arg;
    server->exit_code = server->node.failed_for_good ? 3 : 1;
    say_why(err);
}

static void end_at_once(void *arg, const struct err *err)
{
    say_why(err);
    fprintf(stderr, "cairnd: the store has failed; restart the node to recover\n");
    _exit(70);
}

static void note_ended(void *arg)
{
    atomic_store(&((struct server *)arg)->ended, true);
    kill(getpid(), SIGUSR1);
}

static void block_signals(sigset_t *set)
{
    sigemptyset(set);
    sigaddset(set, SIGTERM);
    sigaddset(set, SIGINT);
    sigaddset(set, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, set, NULL);
}

/* Returns the next signal. Meanwhile, a node that has waited 10 seconds for its peers tells systemd
 * that it has started. Otherwise a script that starts the machines in turn would hang. */
static int await_signal(struct server *server, const sigset_t *signals)
{
    int signal = 0;
    while (!atomic_load(&server->is_announced)) {
        signal = sigtimedwait(signals, NULL, &(struct timespec){.tv_sec = 10});
        if (signal > 0)
            return signal;
        if (atomic_load(&server->node.has_peers) && !atomic_exchange(&server->is_announced, true))
            env_uv_notify("READY=1");
    }
    sigwait(signals, &signal);
    return signal;
}

/* Until the node has ended. PostgreSQL's meanings: SIGHUP reads the settings again, SIGTERM and
 * SIGINT stop; the second one at once, as kill -9 does, which loses nothing either: the log has it
 * all. */
static void obey_signals(struct server *server, const sigset_t *signals)
{
    int asked = 0;
    while (!atomic_load(&server->ended)) {
        int signal = await_signal(server, signals);
        if (signal == SIGHUP) {
            node_reload(&server->node);
        } else if (signal != SIGUSR1 && asked++ == 0) {
            env_uv_notify("STOPPING=1\nSTATUS=Transferring leaderships and stopping");
            node_stop(&server->node);
        } else if (signal != SIGUSR1) {
            fprintf(stderr, "cairnd: received a second stop signal; stopping immediately\n");
            _exit(0);
        }
    }
}

/* Its first bytes, with a NUL behind them; none where it cannot be read. */
static size_t read_small_file(const char *path, char *text, size_t size)
{
    FILE *f = path ? fopen(path, "re") : NULL;
    size_t n = f ? fread(text, 1, size - 1, f) : 0;
    if (f)
        fclose(f);
    text[n] = 0;
    return n;
}

/* The configuration as the process found it when it started. */
struct startup {
    struct arena arena;
    struct options command_line;
    struct config config;
    struct session_settings *settings;
    struct zone_cache *zones;
    struct env *env;
};

/* Adds the environment and the settings files to the command line. Returns an exit status. */
static int load_config(struct startup *s)
{
    struct err err;
    struct task task;
    struct env_uv_config env_config = {.root = ".", .source_host = s->command_line.source_host};
    int rc = env_uv_create(&env_config, &s->env, &err);
    if (!rc) {
        task_init_thread(&task, s->env);
        s->zones = zone_cache_create(s->env);
        s->settings = session_settings_create();
        rc = config_load(&task, &s->config, &s->command_line, &s->settings, s->zones, &err);
    }
    if (rc || addresses_complete(&s->config.options, &s->arena, &err) ||
        optimization_configure(s->settings->s.debug_optimizations, &err)) {
        say_why(&err);
        return 1;
    }
    mem_trim_open(memory_watch_read_limit(s->env, s->settings));
    return 0;
}

static void warn_of_insecure(const struct options *o)
{
    const char *reached = !addresses_is_loopback(o->sql)   ? o->sql
                          : !addresses_is_loopback(o->rpc) ? o->rpc
                                                           : NULL;
    if (reached || !addresses_is_loopback(o->http))
        fprintf(stderr, "cairnd: warning: --insecure on %s: anyone who can reach this address %s\n",
                reached ? reached : o->http,
                reached ? "has full access" : "can see the node's status");
}

static bool has_file(const char *dir, const char *name)
{
    char path[1024];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return access(path, F_OK) == 0;
}

/* Returns whether the node issues its own certificate, and thus chooses its host names. */
static bool signs_own_certificate(const char *certs)
{
    return !certs || (has_file(certs, "ca.key") && !has_file(certs, "node.crt") &&
                      !has_file(certs, "tls.crt"));
}

static int read_security(const struct options *o, struct node_config *config)
{
    static struct token token;
    char text[2 * TOKEN_TEXT_BYTES];
    const char *word = o->token;
    if (o->token_file && o->given[OPTION_ID_token].source == o->given[OPTION_ID_token_file].source)
        flag_warn_unused("cairnd", "--token", "with --token-file");
    if (o->token_file && !read_small_file(o->token_file, text, sizeof text))
        return complain("could not read a token from", o->token_file);
    word = o->token_file ? text : word && *word ? word : NULL;
    if (word && !token_parse(word, &token))
        return complain(
            "the join token is invalid or incomplete; create one with cairnctl token new", NULL);
    if (o->insecure && (o->socket_dir || (o->names && !word && !o->join_secret_file)))
        return complain(
            "--socket-dir and --names apply only to secure nodes and cannot be combined with",
            "--insecure");
    if (o->join_secret_file && (word || o->certs))
        return complain("--join-secret-file cannot be combined with",
                        word ? "a join token" : "--certs");
    if (o->names && !signs_own_certificate(o->certs))
        return complain("with --certs, the host names come from the certificate; omit", "--names");
    if (o->insecure)
        warn_of_insecure(o);
    config->local = &env_uv_local;
    config->is_secure = !o->insecure;
    config->is_demo = o->of_demo;
    config->token = word ? &token : NULL;
    config->token_file = o->token_file;
    config->join_secret_file = o->join_secret_file;
    config->certs = o->certs;
    config->names = o->names;
    config->socket_dir = o->socket_dir;
    config->tell = say_line;
    return 0;
}

static struct encryption_config read_store_key(const struct options *o)
{
    if (o->store_key && strcmp(o->store_key, "none") == 0)
        return (struct encryption_config){.is_declined = true};
    return (struct encryption_config){o->store_key, key_source_read};
}

static int check_zone(const char *zone)
{
    if (zone_name_is_valid(zone))
        return 0;
    return complain("a zone name has 1 to 63 letters, digits, dots, underscores or hyphens, unlike",
                    *zone ? zone : "an empty one");
}

static int read_life_cycle(const struct options *o, struct node_config *config)
{
    config->init_command = o->init_command;
    config->run_command = env_uv_shell_run;
    config->shutdown_delay_s = (uint32_t)o->shutdown_delay;
    if (!o->on_removal || strcmp(o->on_removal, "exit") == 0)
        config->on_removal = REMOVAL_EXIT;
    else if (strcmp(o->on_removal, "wait") == 0)
        config->on_removal = REMOVAL_WAIT;
    else if (strcmp(o->on_removal, "rejoin") == 0)
        config->on_removal = REMOVAL_REJOIN;
    else
        return complain("--on-removal must be exit, wait or rejoin, not", o->on_removal);
    if (config->on_removal == REMOVAL_REJOIN && (!o->join || !*o->join))
        return complain("--on-removal rejoin needs", "--join");
    return 0;
}

static int read_proxies(const struct options *o, struct node_config *config)
{
    static struct proxy_list proxies = {.local = &env_uv_local, .set_proxied = env_uv_proxy_set};
    struct err err;
    if (o->proxy_from && proxy_list_parse(o->proxy_from, &proxies, &err)) {
        say_why(&err);
        return 2;
    }
    config->proxies = proxies.count ? &proxies : NULL;
    return 0;
}

/* Checks the options against each other. Returns an exit status. */
static int check_options(const struct startup *s, struct node_config *config)
{
    const struct options *o = &s->config.options;
    int64_t core_count = s->settings->s.core_count;
    if (o->cores && core_count && o->cores != core_count)
        flag_warn_unused("cairnd", "core_count in the settings file", "with --cores");
    if (o->accept_loss && o->given[OPTION_ID_accept_loss].source != CONFIG_COMMAND_LINE)
        say_line(NULL, "warning: accept_loss applies to every start; remove it after the recovery");
    if (read_life_cycle(o, config) || read_proxies(o, config))
        return 2;
    if (o->region && !zone_name_is_valid(o->region))
        return complain("a region name has 1 to 63 letters, digits, dots, underscores or hyphens, "
                        "unlike",
                        *o->region ? o->region : "an empty one");
    return o->zone && check_zone(o->zone) ? 2 : read_security(o, config);
}

/* Replaces the process, which keeps its ID and its pending signals. */
static int start_again(char **argv)
{
    execvp(argv[0], argv);
    fprintf(stderr, "cairnd: could not start %s again: %s\n", argv[0], strerror(errno));
    return 1;
}

static int start_server(struct startup *s, char **argv)
{
    /* Threads inherit the signal mask, so it is set before the first one starts. */
    sigset_t signals;
    block_signals(&signals);
    sigaddset(&signals, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    mem_reserve_open();
    library_memory_open();
    mem_trim_set_exemption(memory_defense_spares);
    if (load_config(s))
        return 1;
    const struct options *o = &s->config.options;
    static struct server server;
    server.node.env = s->env;
    server.node.config = (struct node_config){.store = o->store,
                                              .build = env_uv_build(),
                                              .open_files_max = env_uv_table_files_max(s->env),
                                              .sql = o->sql,
                                              .extra_sql = o->extra_sql,
                                              .rpc = o->rpc,
                                              .http = o->http,
                                              .advertised_sql = o->advertise_sql,
                                              .advertised_rpc = o->advertise_rpc,
                                              .advertised_http = o->advertise_http,
                                              .join = o->join,
                                              .region = o->region,
                                              .zone = o->zone,
                                              .command_line = &s->command_line,
                                              .options = o,
                                              .store_key = read_store_key(o),
                                              .accept_loss = o->accept_loss,
                                              .recover = o->recover,
                                              .ready = say_ready,
                                              .fail = note_failed,
                                              .fatal = end_at_once,
                                              .ended = note_ended,
                                              .arg = &server};
    if (check_options(s, &server.node.config))
        return 2;
    if (!o->store)
        return complain("--store DIR is missing", NULL);
    struct err err;
    struct runtime_config runtime_config = {
        .core_count = (uint32_t)(o->cores ? o->cores : s->settings->s.core_count),
        .stall_ns = (uint64_t)s->settings->s.core_stall_ms * 1000000};
    struct runtime *runtime;
    if (server.node.config.store_key.source)
        keyring_install(server.node.env);
    crash_handler_open(server.node.env, (struct crash_config){o->store, statement_log_crash,
                                                              job_crash_find, job_crash_announce});
    env_uv_notify("STATUS=Opening the store and waiting for a quorum");
    if (runtime_start(server.node.env, &runtime_config, node_run, &server.node, &runtime, &err)) {
        say_why(&err);
        return 1;
    }
    obey_signals(&server, &signals);
    runtime_join(runtime);
    crash_handler_close();
    keyring_remove(server.node.env);
    env_uv_destroy(server.node.env);
    if (o->recover && !server.exit_code)
        fputs(buf_text(&server.node.report), stdout);
    buf_done(&server.node.report);
    if (server.node.wants_restart && !atomic_load(&server.node.stop_asked))
        return start_again(argv);
    return server.exit_code;
}

/* ---- config check ---- */

static void warn_no_effect(void *arg, const char *name, const char *reason)
{
    fprintf(stderr, "cairnd: warning: %s has no effect here: %s\n", name, reason);
}

static int check_config(struct startup *s)
{
    if (load_config(s) || check_options(s, &(struct node_config){0}))
        return 1;
    config_warn(&s->config, warn_no_effect, NULL);
    if (!s->config.options.settings)
        say_line(NULL, "note: no settings file was given, so only flags and variables are checked");
    struct buf text = {0};
    config_describe(&s->config, &text);
    printf("%s# The configuration is valid.\n", buf_text(&text));
    buf_done(&text);
    env_uv_destroy(s->env);
    return 0;
}

/* ---- demo ---- */

struct demo_node {
    pid_t pid;
    char store[600], sql[64], rpc[64], http[64], zone[2 * STORE_ZONE_MAX];
    /* With regions, the node listens at proxied_rpc, and the simulated network at rpc. */
    char *region, proxied_rpc[64], source_host[DEMO_HOST_BYTES];
};

struct demo {
    int n;
    struct demo_node nodes[DEMO_NODES_MAX];
    char join[16 * 40];
    char dir[512];
    char *mode; /* the option that tells its nodes how secure they are */
    struct demo_network network;
};

/* The demo chooses the options of its nodes. They must not inherit those of a real node, with which
 * they could join its cluster. Returns an exit status. */
static int isolate_demo(struct startup *s)
{
    unsetenv("NOTIFY_SOCKET");
    for (size_t i = 0; environ[i];) {
        const char *name = arena_strndup(&s->arena, environ[i], strcspn(environ[i], "="));
        bool is_removed = strchr(environ[i], '=') && config_reads_variable(name) && !unsetenv(name);
        i = is_removed ? 0 : i + 1;
    }
    s->command_line.environment = NULL;
    if (load_config(s))
        return 1;
    for (const struct config_entry *e = s->config.entries; e; e = e->next)
        if (option_find(e->name) >= 0)
            return complain("the settings file of a demo cannot contain the option", e->name);
    return 0;
}

static void plan_demo(struct demo *d, const struct options *o)
{
    struct token token;
    char word[TOKEN_TEXT_BYTES];
    token_make_first(&token);
    token_format(&token, word);
    setenv("CAIRN_TOKEN", o->insecure ? "" : word, true); /* others could read a command line */
    d->mode = o->insecure ? "--insecure" : "--of-demo";
    bool is_default = o->given[OPTION_ID_nodes].source == CONFIG_DEFAULT;
    d->n = is_default && o->regions ? 3 * d->network.region_count : o->nodes;
    snprintf(d->dir, sizeof d->dir, "%s", o->dir ? o->dir : "cairn-demo");
    for (int i = 0; i < d->n; i++) {
        struct demo_node *n = &d->nodes[i];
        snprintf(n->store, sizeof n->store, "%s/n%d", d->dir, i + 1);
        snprintf(n->sql, sizeof n->sql, "127.0.0.1:%d", o->sql_port + i);
        snprintf(n->rpc, sizeof n->rpc, "127.0.0.1:%d", o->sql_port + 100 + i);
        snprintf(n->http, sizeof n->http, "127.0.0.1:%d", o->sql_port + 200 + i);
        snprintf(d->join + strlen(d->join), sizeof d->join - strlen(d->join), "%s%s", i ? "," : "",
                 n->rpc);
    }
}

/* Gives the nodes the zones of a comma-separated list in turn. */
static int assign_zones(struct demo *d, const char *list)
{
    const char *next = list;
    for (int i = 0; list && i < d->n; i++) {
        size_t len = strcspn(next, ",");
        snprintf(d->nodes[i].zone, sizeof d->nodes[i].zone, "%.*s", (int)len, next);
        if (check_zone(d->nodes[i].zone))
            return 2;
        next = next[len] ? next + len + 1 : list;
    }
    return 0;
}

/* Gives each region consecutive nodes, which are in different zones unless --zones says otherwise.
 */
static int assign_regions(struct demo *d, const struct options *o)
{
    struct demo_network *network = &d->network;
    if (d->n < network->region_count)
        return complain("--nodes must be at least the number of", "--regions");
    network->node_count = d->n;
    network->dir = d->dir;
    network->first_port = (uint16_t)(o->sql_port + 100);
    for (int i = 0; o->regions && i < d->n; i++) {
        struct demo_node *n = &d->nodes[i];
        int region = demo_network_region_of(network, i);
        /* The copies keep GCC from taking the texts below for overlapping ones. */
        char name[STORE_ZONE_MAX], host[DEMO_HOST_BYTES];
        memcpy(name, network->regions[region], sizeof name);
        demo_network_host_of(region, host);
        n->region = network->regions[region];
        memcpy(n->source_host, host, sizeof host);
        snprintf(n->proxied_rpc, sizeof n->proxied_rpc, "%s:%d", host, network->first_port + i);
        if (!o->zones)
            snprintf(n->zone, sizeof n->zone, "%s-%c", name, 'a' + i % 3);
    }
    return 0;
}

static pid_t spawn_node(const char *program, struct demo *d, struct demo_node *n, const char *cores,
                        const struct options *o)
{
    char log[640];
    snprintf(log, sizeof log, "%s.log", n->store);
    pid_t pid = fork();
    if (pid)
        return pid;
    int fd = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
    int null = open("/dev/null", O_RDONLY);
    if (fd < 0 || null < 0 || dup2(null, 0) < 0 || dup2(fd, 1) < 0 || dup2(fd, 2) < 0)
        _exit(1);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    /* The kernel shares the CPU among sessions, and nodes must not starve the demo's links. */
    if (!n->region || setsid() < 0)
        setpgid(0, 0); /* Ctrl-C reaches the demo alone, which stops the nodes in order */
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    char *rpc = n->region ? n->proxied_rpc : n->rpc;
    char *args[32] = {(char *)program, "start", "--store", n->store, "--sql", n->sql,
                      "--rpc",         rpc,     "--http",  n->http,  d->mode};
    size_t n_args = 0;
    while (args[n_args])
        n_args++;
    if (o->cores || d->n > 1) {
        args[n_args++] = "--cores";
        args[n_args++] = (char *)cores;
    }
    if (o->settings) {
        args[n_args++] = "--settings";
        args[n_args++] = (char *)o->settings;
    }
    if (o->store_key) {
        args[n_args++] = "--store-key";
        args[n_args++] = (char *)o->store_key;
    }
    if (*n->zone) {
        args[n_args++] = "--zone";
        args[n_args++] = n->zone;
    }
    if (n->region) {
        args[n_args++] = "--region";
        args[n_args++] = (char *)n->region;
        args[n_args++] = "--advertise-rpc";
        args[n_args++] = n->rpc;
        args[n_args++] = "--source-host";
        args[n_args++] = n->source_host;
    }
    if (d->n > 1) {
        args[n_args++] = "--join";
        args[n_args++] = d->join;
    }
    execv(program, args);
    _exit(1);
}

enum knock { NOBODY, SOMEBODY, READY };

/* Who listens there? `ask`: at an http address, its /ready too. */
static enum knock knock(const char *address, bool ask)
{
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_port = htons((uint16_t)atoi(strchr(address, ':') + 1)),
                            .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool open = fd >= 0 && connect(fd, (struct sockaddr *)&a, sizeof a) == 0;
    char answer[32] = "";
    static const char request[] = "GET /ready HTTP/1.1\r\nHost: demo\r\n\r\n";
    if (open && ask && write(fd, request, sizeof request - 1) > 0 &&
        read(fd, answer, sizeof answer - 1) < 12)
        answer[0] = 0;
    if (fd >= 0)
        close(fd);
    return !open ? NOBODY : strncmp(answer, "HTTP/1.1 200", 12) == 0 ? READY : SOMEBODY;
}

/* Another demo's nodes would answer in the place of ours, which cannot start: look first. */
static bool are_ports_free(const struct demo *d)
{
    for (int i = 0; i < d->n * 3; i++) {
        const struct demo_node *n = &d->nodes[i / 3];
        const char *address = i % 3 == 0 ? n->sql : i % 3 == 1 ? n->rpc : n->http;
        if (knock(address, false) == NOBODY)
            continue;
        fprintf(
            stderr,
            "cairnd: %s is in use, possibly by another demo. Choose other ports with --sql-port "
            "PORT (the demo uses three ports each from PORT, PORT + 100 and PORT + 200)\n",
            address);
        return false;
    }
    return true;
}

static void sleep_ms(long ms)
{
    struct timespec t = {ms / 1000, ms % 1000 * 1000000};
    nanosleep(&t, NULL);
}

static void print_log_tail(const struct demo_node *n)
{
    char log[640], line[512], last[512] = "";
    snprintf(log, sizeof log, "%s.log", n->store);
    FILE *f = fopen(log, "r");
    while (f && fgets(line, sizeof line, f))
        if (strncmp(line, "cairnd:", 7) == 0)
            memcpy(last, line, sizeof last);
    if (f)
        fclose(f);
    fprintf(stderr,
            "cairnd: node with store %s exited; its log is %s\n"
            "%s",
            n->store, log, last);
}

static void stop_demo(struct demo *d)
{
    for (int i = 0; i < d->n; i++)
        if (d->nodes[i].pid > 0)
            kill(d->nodes[i].pid, SIGTERM);
    for (int i = 0; i < d->n; i++)
        if (d->nodes[i].pid > 0)
            waitpid(d->nodes[i].pid, NULL, 0);
}

static bool asked_to_stop(void)
{
    sigset_t pending;
    sigpending(&pending);
    return sigismember(&pending, SIGTERM) || sigismember(&pending, SIGINT);
}

/* 0 when all are ready. */
static int wait_for_all(struct demo *d)
{
    for (int i = 0; i < d->n; i++) {
        while (knock(d->nodes[i].http, true) != READY) {
            for (int k = 0; k < d->n; k++) {
                if (d->nodes[k].pid > 0 &&
                    waitpid(d->nodes[k].pid, NULL, WNOHANG) == d->nodes[k].pid) {
                    d->nodes[k].pid = 0;
                    print_log_tail(&d->nodes[k]);
                    return 1;
                }
            }
            if (atomic_load(&d->network.has_failed)) {
                say_why(&d->network.failure);
                return 1;
            }
            if (asked_to_stop())
                return 1;
            sleep_ms(20);
        }
    }
    return 0;
}

static pid_t spawn_shell(const char *program, const char *port)
{
    char shell[600];
    const char *slash = strrchr(program, '/');
    snprintf(shell, sizeof shell, "%.*scairnsql", slash ? (int)(slash - program + 1) : 0, program);
    const char *name = access(shell, X_OK) == 0 ? shell : "psql";
    pid_t pid = fork();
    if (pid)
        return pid;
    /* A group of its own, in the foreground: Ctrl-C is the shell's alone, and libedit, which passes
     * a signal on to its whole group, harms nobody. SIGTTOU is still blocked here. */
    setpgid(0, 0);
    tcsetpgrp(0, getpgrp());
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execlp(name, name, "-h", "127.0.0.1", "-p", port, "-U", "cairn", "cairn", (char *)NULL);
    fprintf(stderr,
            "cairnd: no SQL shell found; connect with psql -h 127.0.0.1 -p %s -U cairn cairn\n",
            port);
    _exit(127);
}

/* Until the shell ends, or SIGTERM ends both. */
static void run_shell(const char *program, const struct demo *d, const sigset_t *signals)
{
    sigset_t awaited = *signals;
    sigaddset(&awaited, SIGCHLD);
    sigaddset(&awaited, SIGTTOU); /* never waited for: see spawn_shell */
    pthread_sigmask(SIG_BLOCK, &awaited, NULL);
    struct termios terminal;
    bool has_terminal = tcgetattr(0, &terminal) == 0;
    pid_t pid = spawn_shell(program, strchr(d->nodes[0].sql, ':') + 1);
    int status = 0, signal = 0;
    while (signal != SIGTERM && waitpid(pid, &status, WNOHANG) == 0)
        sigwait(&awaited, &signal);
    if (signal == SIGTERM) {
        kill(pid, SIGTERM);
        waitpid(pid, NULL, 0);
    }
    tcsetpgrp(0, getpgrp());
    if (has_terminal)
        tcsetattr(0, TCSANOW, &terminal);
    if (signal != SIGTERM && WIFEXITED(status) && WEXITSTATUS(status) == 127)
        sigwait(signals, &signal);
}

static void print_demo(const struct demo *d)
{
    const struct demo_network *network = &d->network;
    for (int i = 0; i < d->n; i++) {
        const struct demo_node *n = &d->nodes[i];
        printf("node %d pid=%d sql=postgresql://cairn@%s/cairn rpc=%s http=%s store=%s%s%s\n",
               i + 1, (int)n->pid, n->sql, n->rpc, n->http, n->store, n->region ? " region=" : "",
               n->region ? n->region : "");
    }
    for (int a = 0; a < network->region_count; a++)
        for (int b = a + 1; b < network->region_count; b++)
            printf("round trip from %s to %s: %u ms\n", network->regions[a], network->regions[b],
                   network->round_trip_ms[a][b]);
    if (network->region_count > 1)
        printf("to cut a region off, create the file %s/cut-%s, and delete it to reconnect\n",
               d->dir, network->regions[0]);
    printf("ready\n");
    fflush(stdout);
}

static int run_demo(const char *argv0, const struct options *o, struct env *env)
{
    static struct demo d;
    struct err err;
    char program[512];
    ssize_t n = readlink("/proc/self/exe", program, sizeof program - 1);
    snprintf(program + (n > 0 ? n : 0), sizeof program - (size_t)(n > 0 ? n : 0), "%s",
             n > 0 ? "" : argv0);
    if (o->dir && strlen(o->dir) >= sizeof d.dir)
        return complain("the path of --dir is too long", NULL);
    if (o->delays && !o->regions)
        return complain("--delays needs", "--regions");
    if (o->regions && demo_network_parse(&d.network, o->regions, o->delays, &err))
        return complain(err.message, NULL);
    plan_demo(&d, o);
    if (assign_zones(&d, o->zones) || assign_regions(&d, o))
        return 2;
    if (!are_ports_free(&d))
        return 1;
    if (mkdir(d.dir, 0700) && errno != EEXIST) {
        fprintf(stderr, "cairnd: could not create directory %s: %s\n", d.dir, strerror(errno));
        return 1;
    }
    sigset_t signals;
    block_signals(&signals);
    if (!o->regions) {
        env_uv_destroy(env);
    } else if (demo_network_start(&d.network, env, &env_uv_local, &err)) {
        say_why(&err);
        return 1;
    }
    char cores[16];
    snprintf(cores, sizeof cores, "%d", o->cores ? o->cores : 1);
    for (int i = 0; i < d.n; i++)
        d.nodes[i].pid = spawn_node(program, &d, &d.nodes[i], cores, o);
    int rc = wait_for_all(&d);
    if (!rc) {
        print_demo(&d);
        int signal;
        if (!o->no_shell && isatty(0))
            run_shell(program, &d, &signals);
        else
            sigwait(&signals, &signal);
    }
    stop_demo(&d);
    return rc;
}

static int read_flags(struct startup *s, const char *command, char **args)
{
    struct err err;
    arena_init(&s->arena, NULL);
    if (options_parse(&s->command_line, command, args, &s->arena, &err))
        return complain(err.message, NULL);
    s->command_line.environment = environ;
    return 0;
}

/* `args` are the arguments after "config". */
static int run_config(struct startup *s, char **args)
{
    if (!args[0] || strcmp(args[0], "check") != 0)
        return complain("expected \"check\" after \"config\"", NULL);
    if (args[1] && args[1][0] != '-')
        args[0] = "--settings"; /* "check FILE" is short for "check --settings FILE". */
    else
        args++;
    return read_flags(s, "start", args) ? 2 : check_config(s);
}

int main(int argc, char **argv)
{
    static struct startup startup;
    if (argc < 2 || strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 ||
        strcmp(argv[1], "help") == 0) {
        fputs(help_text, argc < 2 ? stderr : stdout);
        return argc < 2 ? 2 : 0;
    }
    if (strcmp(argv[1], "version") == 0 || strcmp(argv[1], "--version") == 0) {
        printf("cairnd %s (PostgreSQL protocol 3.0, server_version %s), commit %s\n", CAIRN_VERSION,
               PG_15_TEXT, version_commit());
        return 0;
    }
    for (int i = 2; i < argc; i++)
        if (strcmp(argv[i], "--help") == 0) {
            fputs(help_text, stdout);
            return 0;
        }
    if (strcmp(argv[1], "config") == 0)
        return run_config(&startup, argv + 2);
    bool is_start = strcmp(argv[1], "start") == 0;
    if (!is_start && strcmp(argv[1], "demo") != 0)
        return complain("unknown command", argv[1]);
    if (read_flags(&startup, argv[1], argv + 2))
        return 2;
    if (is_start)
        return start_server(&startup, argv);
    int rc = isolate_demo(&startup);
    return rc ? rc : run_demo(argv[0], &startup.command_line, startup.env);
}
