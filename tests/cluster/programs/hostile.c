/* hostile.c: what no driver would send, to the nodes of a running cluster in turn.
 *
 *   hostile [--only NAME] PORT...
 *
 * Every case says what the server must answer; after each, a new session of every node must read
 * the same rows of the table `keep` (id int, made by the caller). Ends with "N passed, N failed".
 * The SQLSTATEs are PostgreSQL 15's; where it gives up earlier than this server (its parser's stack
 * holds 10,000 tokens) a comment says so.
 */
#include "tests/support/wire.h"

struct hostile {
    uint16_t ports[16];
    int n_ports, turn;
    const char *only;
    char rows[80]; /* what every node must answer */
    int passed, failed;
};

static bool open_session(struct client *c, uint16_t port)
{
    if (!client_reach(c, port))
        return false;
    put_message(c, 0, "isssss", 196608, "user", "cairn", "database", "cairn", "");
    client_flush(c);
    return strstr(read_until(c, 'Z'), "Z:I") != NULL;
}

static bool ask(uint16_t port, const char *sql, char *out, size_t size)
{
    struct client c;
    bool open = open_session(&c, port);
    if (open) {
        put_message(&c, 'Q', "s", sql);
        client_flush(&c);
        snprintf(out, size, "%s", read_until(&c, 'Z'));
    }
    client_close(&c);
    return open;
}

static bool all_nodes_serve(struct hostile *h, const char *name)
{
    for (int i = 0; i < h->n_ports; i++) {
        char said[80];
        if (!ask(h->ports[i], "select count(*), sum(id) from keep", said, sizeof said) ||
            strcmp(said, h->rows) != 0) {
            printf("%s: afterwards port %u says %s, not %s\n", name, h->ports[i], said, h->rows);
            return false;
        }
    }
    return true;
}

static void judge(struct hostile *h, const char *name, const char *said, const char *expected)
{
    if (strncmp(said, "T ", 2) == 0)
        said += 2; /* when columns are described, before or after a failure, is not the matter */
    bool good = strcmp(said, expected) == 0;
    if (!good)
        printf("%s: %.300s\n    expected %s\n", name, said, expected);
    good &= all_nodes_serve(h, name);
    h->passed += good;
    h->failed += !good;
}

static bool begin(struct hostile *h, const char *name, struct client *c)
{
    if (h->only && strcmp(h->only, name) != 0)
        return false;
    if (!open_session(c, h->ports[h->turn++ % h->n_ports])) {
        printf("%s: could not connect\n", name);
        h->failed++;
        client_close(c);
        return false;
    }
    return true;
}

/* ---- statements ---- */

/* start, open n times, middle, close n times, end. */
struct statement {
    const char *name, *start, *open;
    int n;
    const char *middle, *close, *end, *expected;
};

static const struct statement statements[] = {
    {"division by zero", "select 1/0", "", 0, "", "", "", "E:22012 Z:I"},
    {"overflow", "select 2147483647 + 1", "", 0, "", "", "", "E:22003 Z:I"},
    {"unknown table", "select * from nowhere", "", 0, "", "", "", "E:42P01 Z:I"},
    {"invalid UTF-8", "select '\xff'", "", 0, "", "", "", "E:22021 Z:I"},
    {"half a character", "select '\xe2\x82'", "", 0, "", "", "", "E:22021 Z:I"},
    {"100 MB statement", "select length('", "xxxxxxxxxx", 10000000, "')", "", "",
     "D:100000000 C:SELECT 1 Z:I"},
    /* PostgreSQL's own limits end the next four with 42601 or 54001. */
    {"parentheses 10,000 deep", "select ", "(", 10000, "1", ")", "", "D:1 C:SELECT 1 Z:I"},
    {"parentheses never closed", "select ", "(", 10000, "1", "", "", "E:42601 Z:I"},
    {"1+1+... 20,000 long", "select 1", "+1", 19999, "", "", "", "D:20000 C:SELECT 1 Z:I"},
    {"NOT 10,000 deep", "select ", "not ", 10000, "true", "", "", "E:54001 Z:I"},
    {"calls 5,000 deep", "select ", "abs(", 5000, "1", ")", "", "E:54001 Z:I"},
    {"OR of 50,000 terms", "select count(*) from keep where id = 1", " or id = 7", 49999, "", "",
     "", "D:2 C:SELECT 1 Z:I"},
    {"queries 400 deep", "select ", "(select ", 400, "1", ")", "", "D:1 C:SELECT 1 Z:I"},
    {"FROM 400 deep", "select * from ", "(select * from ", 400, "keep where id = 7", ") x", "",
     "D:7 C:SELECT 1 Z:I"},
    {"FROM 2,000 deep", "select * from ", "(select * from ", 2000, "keep", ") x", "",
     "E:54001 Z:I"},
    {"UNION of 20,000", "select 1", " union all select 1", 20000, "", "", "", "E:54001 Z:I"},
    {"2,000 columns", "select 1", ",1", 1999, "", "", "", "E:54011 Z:I"},
    {"an automaton without end", "select 'a' ~ '((((a{1,99}){1,99}){1,99}){1,99})'", "", 0, "", "",
     "", "E:2201B Z:I"},
    {"a value of 5 GB", "select length(repeat('xxxxx', 1000000000))", "", 0, "", "", "",
     "E:54000 Z:I"},
};

static void put_times(struct buf *out, const char *text, int n)
{
    size_t len = strlen(text);
    for (int i = 0; len && i < n; i++)
        buf_put(out, text, len);
}

static void send_statement(struct hostile *h, const struct statement *s)
{
    struct client c;
    if (!begin(h, s->name, &c))
        return;
    struct buf text = {0};
    put_times(&text, s->start, 1);
    put_times(&text, s->open, s->n);
    put_times(&text, s->middle, 1);
    put_times(&text, s->close, s->n);
    put_times(&text, s->end, 1);
    put_message(&c, 'Q', "s", buf_text(&text));
    buf_done(&text);
    client_flush(&c);
    judge(h, s->name, read_until(&c, 'Z'), s->expected);
    client_close(&c);
}

/* ---- messages ---- */

/* Bytes of a session, and what they bring. */
struct bytes_case {
    const char *name, *bytes;
    size_t len;
    const char *expected;
};
#define BYTES(text) text, sizeof text - 1

static const struct bytes_case messages[] = {
    {"unknown message", BYTES("\1\0\0\0\4"), "E:08P01 EOF"},
    {"length below its own size", BYTES("Q\0\0\0\3"), "E:08P01 EOF"},
    {"2 GB announced", BYTES("Q\x7f\xff\xff\xff"), "E:08P01 EOF"},
    {"text without its end", BYTES("Q\0\0\0\6ab"), "E:08P01 Z:I"},
    {"Bind shorter than it says", BYTES("B\0\0\0\x0c\0\0\0\0\0\x7f\0\0S\0\0\0\4"), "E:08P01 Z:I"},
    {"Execute without Bind", BYTES("E\0\0\0\x09\0\0\0\0\0S\0\0\0\4"), "E:34000 Z:I"},
    {"Describe of nothing", BYTES("D\0\0\0\6S\0S\0\0\0\4"), "E:26000 Z:I"},
    {"COPY data outside of COPY", BYTES("d\0\0\0\6abc\0\0\0\4S\0\0\0\4"), "Z:I"},
    {"Flush alone, then Sync", BYTES("H\0\0\0\4H\0\0\0\4S\0\0\0\4"), "Z:I"},
};

static void send_bytes(struct hostile *h, const struct bytes_case *m)
{
    struct client c;
    if (!begin(h, m->name, &c))
        return;
    client_send(&c, m->bytes, m->len);
    judge(h, m->name, read_until(&c, 'Z'), m->expected);
    client_close(&c);
}

/* Half a message, and the connection is gone; in a transaction that holds a lock. */
static void leave_midway(struct hostile *h)
{
    static const char name[] = "truncated message";
    struct client c;
    if (!begin(h, name, &c))
        return;
    put_message(&c, 'Q', "s", "begin; delete from keep");
    client_flush(&c);
    char said[80];
    snprintf(said, sizeof said, "%.70s", read_until(&c, 'Z'));
    client_send(&c, "Q\0\0\1\0commit", 11);
    struct linger reset = {.l_onoff = 1};
    setsockopt(c.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    client_close(&c);
    judge(h, name, said, "C:BEGIN C:DELETE 100 Z:T");
}

/* Connections that begin and never say who they are; others that are reset at once. */
static void crowd(struct hostile *h)
{
    enum { SILENT = 500, RESET = 500 };
    static const char name[] = "500 silent connections, 500 resets";
    if (h->only && strcmp(h->only, name) != 0)
        return;
    static struct client silent[SILENT];
    int open = 0;
    for (int i = 0; i < SILENT; i++) {
        open += client_reach(&silent[i], h->ports[i % h->n_ports]);
        client_send(&silent[i], "\0\0\0", (size_t)i % 4);
    }
    for (int i = 0; i < RESET; i++) {
        struct client c;
        open += client_reach(&c, h->ports[i % h->n_ports]);
        struct linger reset = {.l_onoff = 1};
        setsockopt(c.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
        client_close(&c);
    }
    judge(h, name, open == SILENT + RESET ? "all open" : "refused", "all open");
    for (int i = 0; i < SILENT; i++)
        client_close(&silent[i]);
}

int main(int argc, char **argv)
{
    struct hostile h = {0};
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--only") == 0 && i + 1 < argc)
            h.only = argv[++i];
        else if (h.n_ports < 16)
            h.ports[h.n_ports++] = (uint16_t)atoi(argv[i]);
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (!h.n_ports ||
        !ask(h.ports[0], "select count(*), sum(id) from keep", h.rows, sizeof h.rows)) {
        fprintf(stderr, "usage: hostile [--only NAME] PORT...   (a cluster that serves)\n");
        return 2;
    }
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
        send_statement(&h, &statements[i]);
    for (size_t i = 0; i < sizeof messages / sizeof *messages; i++)
        send_bytes(&h, &messages[i]);
    leave_midway(&h);
    crowd(&h);
    printf("%d passed, %d failed\n", h.passed, h.failed);
    return h.failed != 0;
}
