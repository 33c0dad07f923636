/* wire.c: plays messages of PostgreSQL's protocol out of files, and compares what comes back.
 *
 *   wire [--record] --url postgresql://USER@127.0.0.1:PORT/DATABASE[,...] FILE...
 *
 * What drivers send is more than statements: it is Parse, Bind, Describe and Sync in an order of
 * their own, which no program of ours that links libpq could send. --record writes PostgreSQL's
 * answers into the files.
 *
 * A file is a list of exchanges separated by blank lines; lines starting with # are comments. An
 * exchange is messages, one a line, a line "----", and the answers, one a line. All messages leave
 * at once; answers are read up to the ReadyForQuery of the last Q or S, or for a last H what the
 * message before it is answered with.
 *
 *   Q SQL                             a simple query
 *   P NAME [TYPE ...] | SQL           Parse; "-" is the unnamed one; a type is its OID
 *   B PORTAL NAME [p1] [r1] | V | V   Bind; p1, r1: binary parameters, results; ~ null, \x00 bytes;
 *                                     rr: text and binary results
 *   D S NAME, D P NAME                Describe
 *   E PORTAL ROWS                     Execute; 0 rows: all
 *   C S NAME, C P NAME                Close
 *   F OID [p1] [r1] | V | V           FunctionCall; answered up to its ReadyForQuery, by V:value
 *   S, H                              Sync, Flush
 *   d TEXT, c, f TEXT                 CopyData (a line), CopyDone, CopyFail
 *
 * A line that starts with two spaces continues the one before. "@b " before a message sends it in
 * session b; a comes first, and each session reaches the next server. An exchange is of one
 * session.
 *
 * Answers: T:name/type,name/type  t:23,25  D:value,value  C:SELECT 1  E:SQLSTATE message @ context
 * Z:I  A:channel=payload, others by their letter. A column named origin also shows the number of
 * the column that it comes from.
 */
#include "tests/support/wire.h"

enum { SESSIONS = 4, FIELDS_MAX = 64 };

struct url {
    char user[64], database[64];
    int port;
};

struct player {
    struct url urls[8];
    int n_urls;
    struct client sessions[SESSIONS];
    bool open[SESSIONS];
    bool record;
    int passed, failed;
};

/* ---- what comes back ---- */

static void say_columns(struct buf_reader *r, struct buf *out)
{
    uint16_t n = buf_take_be16(r);
    for (uint16_t i = 0; i < n; i++) {
        const char *name = (const char *)r->at;
        buf_take(r, strlen(name) + 1 + 4);
        uint16_t attnum = buf_take_be16(r);
        uint32_t type = buf_take_be32(r);
        buf_take(r, 6);
        uint16_t format = buf_take_be16(r);
        buf_printf(out, "%s%s/%u%s", i ? "," : "", name, type, format ? "/binary" : "");
        if (strcmp(name, "origin") == 0)
            buf_printf(out, "@%u", attnum);
    }
}

static void say_value(const uint8_t *value, int32_t size, struct buf *out)
{
    for (int32_t i = 0; i < size; i++) {
        if (value[i] == '\n')
            buf_put_text(out, "\\n");
        else if (value[i] < 32 || value[i] == 127)
            buf_printf(out, "\\x%02x", value[i]);
        else
            buf_put_u8(out, value[i]);
    }
}

static void say_field(struct buf_reader *r, struct buf *out)
{
    int32_t size = (int32_t)buf_take_be32(r);
    if (size < 0)
        buf_put_text(out, "~");
    else
        say_value(buf_take(r, (size_t)size), size, out);
}

static void say_row(struct buf_reader *r, struct buf *out)
{
    uint16_t n = buf_take_be16(r);
    for (uint16_t i = 0; i < n; i++) {
        buf_put_text(out, i ? "," : "");
        say_field(r, out);
    }
}

static const char *field(const uint8_t *body, char wanted)
{
    for (const char *p = (const char *)body; *p; p += strlen(p) + 1)
        if (*p == wanted)
            return p + 1;
    return "";
}

static void say(char type, const uint8_t *body, size_t len, struct buf *out)
{
    struct buf_reader r = buf_reader_of(body, len);
    buf_printf(out, "%c", type);
    if (strchr("TtDCENZSdAV", type))
        buf_put_text(out, ":");
    if (type == 'T')
        say_columns(&r, out);
    else if (type == 'D')
        say_row(&r, out);
    else if (type == 'V')
        say_field(&r, out);
    else if (type == 't')
        for (uint16_t n = buf_take_be16(&r), i = 0; i < n; i++)
            buf_printf(out, "%s%u", i ? "," : "", buf_take_be32(&r));
    else if (type == 'E' || type == 'N')
        buf_printf(out, "%s %s", field(body, 'C'), field(body, 'M'));
    else if (type == 'A') /* without the sender's number */
        buf_printf(out, "%s=%s", body + 4, body + 4 + strlen((const char *)body + 4) + 1);
    else if (type == 'S' && strcmp((const char *)body, "server_version") == 0)
        buf_put_text(out, "server_version"); /* whose value names the release */
    else if (type == 'S')
        buf_printf(out, "%s=%s", body, body + strlen((const char *)body) + 1);
    else if (type == 'C' || type == 'Z' || type == 'd')
        say_value(body, (int32_t)(type == 'C' ? len - 1 : len), out);
    if (type == 'E' && *field(body, 'W')) {
        buf_put_text(out, " @ ");
        say_value((const uint8_t *)field(body, 'W'), (int32_t)strlen(field(body, 'W')), out);
    }
    /* Drivers know this failure by the routine it comes from. */
    if (type == 'E' && strcmp(field(body, 'R'), "RevalidateCachedQuery") == 0)
        buf_put_text(out, " (RevalidateCachedQuery)");
    buf_put_text(out, "\n");
}

/* Reads until `times` messages of one of the types came. */
static void hear(struct client *c, const char *types, int times, struct buf *out)
{
    while (times > 0) {
        uint8_t head[5];
        if (!client_read(c, head, 5)) {
            buf_put_text(out, "closed\n");
            return;
        }
        size_t len = load_be32(head + 1) - 4;
        uint8_t *body = calloc(1, len + 2);
        bool whole = client_read(c, body, len);
        times = whole ? times - (strchr(types, head[0]) != NULL) : 0;
        say((char)head[0], body, len, out);
        free(body);
    }
}

/* ---- what is sent ---- */

/* "a b | c | d": words before the first bar, texts after it. */
struct line {
    char *words[FIELDS_MAX], *texts[FIELDS_MAX];
    int n_words, n_texts;
};

static void split(char *line, struct line *out)
{
    char *bar = strstr(line, " | ");
    *out = (struct line){0};
    if (bar)
        *bar = 0;
    for (char *save, *w = strtok_r(line, " ", &save); w; w = strtok_r(NULL, " ", &save))
        out->words[out->n_words++] = strcmp(w, "-") ? w : "";
    while (bar) {
        char *text = bar + 3;
        bar = strstr(text, " | ");
        if (bar)
            *bar = 0;
        out->texts[out->n_texts++] = text;
    }
}

static const char *word(const struct line *l, int i)
{
    return i < l->n_words ? l->words[i] : "";
}

static void put_parse(struct client *c, char *text)
{
    /* The statement may hold bars of its own. */
    char *sql = text + strcspn(text, "|");
    struct line l;
    if (*sql)
        *sql++ = 0;
    sql += *sql == ' ';
    split(text, &l);
    int n = l.n_words > 1 ? l.n_words - 1 : 0;
    struct buf types = {0};
    for (int i = 0; i < n; i++)
        buf_put_be32(&types, (uint32_t)strtoul(l.words[i + 1], NULL, 10));
    put_message(c, 'P', "sshb", word(&l, 0), sql, n, types.data, (int)types.len);
    buf_done(&types);
}

static void put_value(struct buf *out, const char *text)
{
    size_t at = out->len;
    buf_put_be32(out, UINT32_MAX);
    if (strcmp(text, "~") == 0)
        return;
    if (strncmp(text, "\\x", 2) == 0)
        for (unsigned byte; sscanf(text += 2, "%2x", &byte) == 1;)
            buf_put_u8(out, (uint8_t)byte);
    else
        buf_put_text(out, text);
    store_be32(out->data + at, (uint32_t)(out->len - at - 4));
}

/* Bind or FunctionCall. */
static void put_bind(struct client *c, char type, char *text)
{
    struct line l;
    split(text, &l);
    int binary = 0, results = 0, both = 0;
    for (int i = type == 'B' ? 2 : 1; i < l.n_words; i++) {
        binary |= strcmp(l.words[i], "p1") == 0;
        results |= strcmp(l.words[i], "r1") == 0;
        both |= strcmp(l.words[i], "rr") == 0;
    }
    struct buf values = {0};
    for (int i = 0; i < l.n_texts; i++)
        put_value(&values, l.texts[i]);
    if (type == 'F')
        put_message(c, type, "ihhhbh", (int)strtol(word(&l, 0), NULL, 10), 1, binary, l.n_texts,
                    values.data, (int)values.len, results);
    else
        put_message(c, type, both ? "sshhhbhhh" : "sshhhbhh", word(&l, 0), word(&l, 1), 1, binary,
                    l.n_texts, values.data, (int)values.len, 1 + both, results, 1);
    buf_done(&values);
}

/* What is waited for: so many ReadyForQuery, and behind a Flush the answer to the last message. */
struct wait {
    int ready;
    const char *answer;
    bool flush;
};

static void put_line(struct client *c, char *line, struct wait *wait)
{
    char type = line[0], *text = line[1] ? line + 2 : line + 1;
    struct line l;
    static const char *const answers[] = {"P1E", "B2E", "C3E", "DTnE", "ECsIE"};
    wait->flush = type == 'H';
    wait->ready += type == 'Q' || type == 'S' || type == 'F';
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++)
        if (answers[i][0] == type)
            wait->answer = answers[i] + 1;
    if (type == 'P') {
        put_parse(c, text);
    } else if (type == 'B' || type == 'F') {
        put_bind(c, type, text);
    } else if (type == 'D' || type == 'C') {
        split(text, &l);
        put_message(c, type, "bs", word(&l, 0), 1, word(&l, 1));
    } else if (type == 'E') {
        split(text, &l);
        put_message(c, type, "si", word(&l, 0), atoi(word(&l, 1)));
    } else if (type == 'd') {
        put_message(c, type, "bb", text, (int)strlen(text), "\n", 1);
    } else if (type == 'Q' || type == 'f') {
        put_message(c, type, "s", text);
    } else {
        put_message(c, type, "");
    }
}

/* ---- files ---- */

static struct client *session_of(struct player *p, char **line)
{
    int i = 0;
    if ((*line)[0] == '@') {
        i = ((*line)[1] - 'a') % SESSIONS;
        *line += 3;
    }
    struct client *c = &p->sessions[i];
    if (!p->open[i]) {
        const struct url *u = &p->urls[i % p->n_urls];
        if (!client_reach(c, (uint16_t)u->port)) {
            fprintf(stderr, "nobody answers on port %d\n", u->port);
            exit(2);
        }
        put_message(c, 0, "isssss", 196608, "user", u->user, "database", u->database, "");
        client_flush(c);
        read_until(c, 'Z');
        p->open[i] = true;
    }
    return c;
}

/* The messages from *at on; leaves *at behind their "----" line. */
static void play(struct player *p, char **at, struct buf *answer)
{
    struct client *c = NULL;
    struct wait wait = {0};
    struct buf line = {0};
    while (**at && strncmp(*at, "----\n", 5) != 0) {
        buf_reset(&line);
        do {
            size_t n = strcspn(*at, "\n");
            buf_put(&line, *at, n);
            *at += n + ((*at)[n] == '\n');
        } while (strncmp(*at, "  ", 2) == 0 && (buf_put_text(&line, "\n"), true));
        char *text = (char *)buf_text(&line);
        if (text[0] == '#')
            continue;
        c = session_of(p, &text);
        put_line(c, text, &wait);
    }
    *at += strcspn(*at, "\n") + (**at != 0);
    buf_done(&line);
    client_flush(c);
    hear(c, "Z", wait.ready, answer);
    if (wait.flush)
        hear(c, wait.answer, 1, answer);
}

static void show_difference(const char *file, const char *sent, size_t sent_len, const char *wanted,
                            size_t wanted_len, const struct buf *got)
{
    printf("%s:\n%.*s  wanted:\n%.*s  got:\n%.*s\n", file, (int)sent_len, sent, (int)wanted_len,
           wanted, (int)got->len, (const char *)got->data);
}

static size_t answer_length(const char *at)
{
    const char *end = strstr(at, "\n\n");
    return end ? (size_t)(end + 1 - at) : strlen(at);
}

static void play_file(struct player *p, const char *file, char *text)
{
    FILE *out = p->record ? fopen(file, "w") : NULL;
    struct buf answer = {0};
    for (char *at = text; *at;) {
        if (*at == '\n' || *at == '#') {
            size_t n = strcspn(at, "\n") + 1;
            if (out)
                fwrite(at, 1, n, out);
            at += n;
            continue;
        }
        char *sent = at;
        buf_reset(&answer);
        play(p, &at, &answer);
        size_t sent_len = (size_t)(at - sent), wanted = *at == '\n' ? 0 : answer_length(at);
        if (out) {
            fprintf(out, "%.*s%.*s", (int)sent_len, sent, (int)answer.len,
                    (const char *)answer.data);
        } else {
            bool same = answer.len == wanted && memcmp(at, answer.data, wanted) == 0;
            p->passed += same;
            p->failed += !same;
            if (!same)
                show_difference(file, sent, sent_len, at, wanted, &answer);
        }
        at += wanted;
    }
    if (out)
        fclose(out);
    buf_done(&answer);
    for (int i = 0; i < SESSIONS; i++)
        if (p->open[i])
            client_close(&p->sessions[i]);
    memset(p->open, 0, sizeof p->open);
}

static char *read_file(const char *name)
{
    FILE *f = fopen(name, "r");
    if (!f) {
        perror(name);
        exit(2);
    }
    struct buf text = {0};
    char part[4096];
    for (size_t n; (n = fread(part, 1, sizeof part, f)) > 0;)
        buf_put(&text, part, n);
    fclose(f);
    return (char *)buf_text(&text);
}

static void add_urls(struct player *p, char *list)
{
    for (char *save, *u = strtok_r(list, ",", &save); u; u = strtok_r(NULL, ",", &save)) {
        struct url *to = &p->urls[p->n_urls];
        if (p->n_urls == 8 || sscanf(u, "postgresql://%63[^@]@127.0.0.1:%d/%63s", to->user,
                                     &to->port, to->database) != 3) {
            fprintf(stderr, "not postgresql://USER@127.0.0.1:PORT/DATABASE: %s\n", u);
            exit(2);
        }
        p->n_urls++;
    }
}

int main(int argc, char **argv)
{
    struct player p = {0};
    int i = 1;
    for (; i < argc && strncmp(argv[i], "--", 2) == 0; i++) {
        if (strcmp(argv[i], "--record") == 0)
            p.record = true;
        else if (strcmp(argv[i], "--url") == 0 && i + 1 < argc)
            add_urls(&p, argv[++i]);
        else
            break;
    }
    if (!p.n_urls || i == argc || argv[i][0] == '-') {
        fprintf(stderr, "usage: wire [--record] --url URL[,URL...] FILE...\n");
        return 2;
    }
    for (; i < argc; i++) {
        char *text = read_file(argv[i]);
        play_file(&p, argv[i], text);
        free(text);
    }
    printf("%d passed, %d failed\n", p.passed, p.failed);
    return p.failed != 0;
}
