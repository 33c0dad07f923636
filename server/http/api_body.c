#include "server/http/api_body.h"

#include <stdlib.h>

#include "base/json/json.h"
#include "base/quote.h"
#include "types/type/scalar/text.h"

enum { STATEMENTS_MAX = 10000, PARAMS_MAX = 250000, SETTINGS_MAX = 100 };

struct parser {
    struct json_reader json;
    struct arena *arena;
    struct api_body body;
    struct api_statement single; /* The members "sql" and "params" of the outermost object. */
    struct buf statements, params, settings; /* The arrays that are being read. */
    uint32_t param_count;                    /* The total of all statements. */
    struct err *err;
};

enum member {
    USER,
    PASSWORD,
    DATABASE,
    STATEMENTS,
    SETTINGS,
    MAX_ROWS,
    FORMAT,
    SQL,
    PARAMS,
    REDIRECT_URI,
    CODE,
    VERIFIER,
    ID_TOKEN,
    MEMBER_COUNT
};
#define HAS(member) (1U << (member))

static const struct {
    const char *name;
    enum json_event type;
} members[] = {
    [USER] = {"user", JSON_STRING},         [PASSWORD] = {"password", JSON_STRING},
    [DATABASE] = {"database", JSON_STRING}, [STATEMENTS] = {"statements", JSON_ARRAY},
    [SETTINGS] = {"settings", JSON_OBJECT}, [MAX_ROWS] = {"max_rows", JSON_NUMBER},
    [FORMAT] = {"format", JSON_STRING},     [SQL] = {"sql", JSON_STRING},
    [PARAMS] = {"params", JSON_ARRAY},      [REDIRECT_URI] = {"redirect_uri", JSON_STRING},
    [CODE] = {"code", JSON_STRING},         [VERIFIER] = {"verifier", JSON_STRING},
    [ID_TOKEN] = {"id_token", JSON_STRING},
};

/* The members of the bodies that have no statements. */
static const struct {
    uint32_t required, optional;
} login_bodies[] = {
    [API_BODY_LOGIN] = {HAS(USER), HAS(PASSWORD) | HAS(DATABASE)},
    [API_BODY_OIDC_START] = {HAS(REDIRECT_URI), 0},
    [API_BODY_OIDC_REDEEM] = {HAS(REDIRECT_URI) | HAS(CODE) | HAS(VERIFIER), HAS(DATABASE)},
    [API_BODY_OIDC_LOGIN] = {HAS(ID_TOKEN) | HAS(VERIFIER) | HAS(USER), HAS(DATABASE)},
};

static uint32_t read_object(struct parser *p, uint32_t allowed, struct api_statement *statement);

/* Records an error unless there is one already. After an error, `advance` returns false. */
static void fail(struct parser *p, const char *message)
{
    if (!p->err->code)
        err_set(p->err, ERR_PROTOCOL_VIOLATION, "%s", message);
}

static void check_limit(struct parser *p, uint32_t count, uint32_t limit, const char *what)
{
    if (count > limit)
        err_set(p->err, ERR_PROGRAM_LIMIT_EXCEEDED, "a request can have at most %u %s", limit,
                what);
}

/* Reads the next event. Returns false on an error and at the end of a container or the text. */
static bool advance(struct parser *p)
{
    return !p->err->code && !json_next(&p->json, p->err) && p->json.event != JSON_ARRAY_END &&
           p->json.event != JSON_OBJECT_END && p->json.event != JSON_DONE;
}

/* Returns the content of the current string or key, or the JSON text of any other value. */
static const char *take_text(struct parser *p)
{
    struct json_reader *json = &p->json;
    const uint8_t *start = json->token;
    if (json->event == JSON_STRING || json->event == JSON_KEY)
        return arena_strdup(p->arena, buf_text(&json->value));
    if ((json->event == JSON_ARRAY || json->event == JSON_OBJECT) && json_skip(json, p->err))
        return "";
    return arena_strndup(p->arena, (const char *)start, (size_t)(json->token_end - start));
}

static const void *take_array(struct parser *p, struct buf *items)
{
    const void *copy = items->len ? arena_memdup(p->arena, items->data, items->len) : NULL;
    buf_done(items);
    return copy;
}

static void read_params(struct parser *p, struct api_statement *statement)
{
    while (advance(p)) {
        struct api_param param = {.is_array = p->json.event == JSON_ARRAY};
        param.text = p->json.event == JSON_NULL ? NULL : take_text(p);
        buf_put(&p->params, &param, sizeof param);
        check_limit(p, ++statement->param_count, UINT16_MAX, "parameters for each statement");
        check_limit(p, ++p->param_count, PARAMS_MAX, "parameters");
    }
    statement->params = take_array(p, &p->params);
}

static void read_statements(struct parser *p)
{
    while (advance(p)) {
        struct api_statement statement = {0};
        if (p->json.event == JSON_OBJECT)
            read_object(p, HAS(SQL) | HAS(PARAMS), &statement);
        if (!statement.sql)
            fail(p, "each element of \"statements\" must be an object with the member \"sql\"");
        buf_put(&p->statements, &statement, sizeof statement);
        check_limit(p, ++p->body.statement_count, STATEMENTS_MAX, "statements");
    }
    p->body.statements = take_array(p, &p->statements);
}

static void read_settings(struct parser *p)
{
    while (advance(p)) {
        const char *name = take_text(p);
        if (!advance(p) || p->json.event < JSON_FALSE || p->json.event > JSON_STRING) {
            fail(p, "the value of a setting must be a string, a number or a boolean");
            break;
        }
        const char *pair[] = {name, take_text(p)};
        buf_put(&p->settings, pair, sizeof pair);
        check_limit(p, ++p->body.setting_count, SETTINGS_MAX, "settings");
    }
    p->body.settings = take_array(p, &p->settings);
}

static void read_member(struct parser *p, enum member member, struct api_statement *statement)
{
    const char *text = members[member].type <= JSON_STRING ? take_text(p) : "";
    switch (member) {
    case USER:
        p->body.user = text;
        break;
    case PASSWORD:
        p->body.password = text;
        break;
    case DATABASE:
        p->body.database = text;
        break;
    case STATEMENTS:
        read_statements(p);
        break;
    case SETTINGS:
        read_settings(p);
        break;
    case MAX_ROWS:
        p->body.rows_max = strtoull(text, NULL, 10);
        if (!p->body.rows_max || text[strspn(text, "0123456789")])
            fail(p, "member \"max_rows\" must be a positive integer");
        break;
    case FORMAT:
        p->body.wants_text = strcmp(text, "text") == 0;
        if (!p->body.wants_text && strcmp(text, "json") != 0)
            fail(p, "member \"format\" must be \"json\" or \"text\"");
        break;
    case SQL:
        statement->sql = text;
        break;
    case PARAMS:
        read_params(p, statement);
        break;
    case REDIRECT_URI:
        p->body.redirect_uri = text;
        break;
    case CODE:
        p->body.code = text;
        break;
    case VERIFIER:
        p->body.verifier = text;
        break;
    case ID_TOKEN:
        p->body.id_token = text;
        break;
    case MEMBER_COUNT:
        break;
    }
}

/* Reads an object that may have the `allowed` members, and returns those that have a value. */
static uint32_t read_object(struct parser *p, uint32_t allowed, struct api_statement *statement)
{
    uint32_t present = 0;
    for (uint32_t seen = 0; advance(p);) {
        const char *name = buf_text(&p->json.value);
        enum member member = USER;
        while (member < MEMBER_COUNT && strcmp(members[member].name, name) != 0)
            member++;
        if (!(allowed & ~seen & HAS(member))) {
            err_set(p->err, ERR_PROTOCOL_VIOLATION, "%s member \"%.63s\" in the request body",
                    seen & HAS(member) ? "repeated" : "unknown", name);
            err_hint(p->err, "GET /api/v1/openapi.json describes the requests.");
            break;
        }
        seen |= HAS(member);
        if (!advance(p) || p->json.event == JSON_NULL)
            continue;
        present |= HAS(member);
        if (p->json.event == members[member].type)
            read_member(p, member, statement);
        else
            err_set(p->err, ERR_PROTOCOL_VIOLATION, "member \"%s\" must be of type %s",
                    members[member].name, json_event_name(members[member].type));
    }
    return present;
}

static void read_login_body(struct parser *p, enum api_body_kind kind)
{
    uint32_t required = login_bodies[kind].required;
    uint32_t present = read_object(p, required | login_bodies[kind].optional, &p->single);
    for (enum member member = USER; member < MEMBER_COUNT && !p->err->code; member++)
        if (required & ~present & HAS(member))
            err_set(p->err, ERR_PROTOCOL_VIOLATION, "the request body must have the member \"%s\"",
                    members[member].name);
}

static void read_sql_body(struct parser *p)
{
    read_object(p,
                HAS(DATABASE) | HAS(STATEMENTS) | HAS(SETTINGS) | HAS(MAX_ROWS) | HAS(FORMAT) |
                    HAS(SQL) | HAS(PARAMS),
                &p->single);
    if (p->body.statements ? p->single.sql || p->single.params : !p->single.sql)
        fail(p, "the request body must have either \"sql\" with its \"params\", or \"statements\"");
    if (p->body.statements)
        return;
    p->body.statements = arena_memdup(p->arena, &p->single, sizeof p->single);
    p->body.statement_count = 1;
    p->body.is_script = !p->single.param_count;
}

int api_body_parse(enum api_body_kind kind, const struct buf *text, struct arena *arena,
                   struct api_body *out, struct err *err)
{
    struct parser p = {.arena = arena, .err = err};
    if (!text->len)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "the request has no body");
    if (text_check(text->data, text->len, err))
        return err->code;
    err->code = 0;
    json_open(&p.json, text->data, text->len, true);
    if (!advance(&p) || p.json.event != JSON_OBJECT)
        fail(&p, "the request body must be a JSON object");
    if (kind == API_BODY_SQL)
        read_sql_body(&p);
    else
        read_login_body(&p, kind);
    advance(&p); /* This fails if text follows the object. */
    json_close(&p.json);
    if (!err->code)
        *out = p.body;
    return err->code;
}

int api_body_convert_array(const char *json, struct buf *out, struct err *err)
{
    struct json_reader r;
    bool is_first = true;
    int rc = 0;
    json_open(&r, json, strlen(json), true);
    while (!rc && !(rc = json_next(&r, err)) && r.event != JSON_DONE) {
        const uint8_t *start = r.token;
        if (!is_first && r.event != JSON_ARRAY_END)
            buf_put_u8(out, ',');
        is_first = r.event == JSON_ARRAY;
        if (r.event == JSON_OBJECT)
            rc = json_skip(&r, err);
        if (r.event == JSON_ARRAY || r.event == JSON_ARRAY_END)
            buf_put_u8(out, is_first ? '{' : '}');
        else if (r.event == JSON_NULL)
            buf_put_text(out, "NULL");
        else if (r.event == JSON_STRING)
            quote_put(out, r.value.data, r.value.len, '"', '\\');
        else if (!rc)
            quote_put(out, start, (size_t)(r.token_end - start), '"', '\\');
    }
    json_close(&r);
    return rc;
}
