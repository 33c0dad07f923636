/* api_body.h: parses the JSON bodies of the API routes, which openapi.json describes. Unknown and
 * repeated members are errors. A member whose value is null counts as missing. */
#ifndef CAIRN_SERVER_HTTP_API_BODY_H
#define CAIRN_SERVER_HTTP_API_BODY_H

#include "base/arena.h"
#include "base/buf.h"

struct api_param {
    const char *text; /* The content of a string, NULL for null, and otherwise the JSON text. */
    bool is_array;
};

struct api_statement {
    const char *sql;
    const struct api_param *params;
    uint32_t param_count;
};

struct api_body {
    const char *user, *password, *database; /* NULL if missing. */
    const char *redirect_uri, *code, *verifier, *id_token;
    const struct api_statement *statements;
    uint32_t statement_count;
    bool is_script; /* The only entry has no parameters, and may hold several statements. */
    bool wants_text;
    uint64_t rows_max;           /* 0 means no limit. */
    const char *const *settings; /* Alternating names and values. */
    uint32_t setting_count;      /* The number of pairs. */
};

enum api_body_kind {
    API_BODY_LOGIN,
    API_BODY_SQL,
    API_BODY_OIDC_START,
    API_BODY_OIDC_REDEEM,
    API_BODY_OIDC_LOGIN,
};

/* Parses `text` into the arena. Fails with protocol_violation (08P01), with program_limit_exceeded
 * (54000), or with the error of the type json. */
MUST_CHECK int api_body_parse(enum api_body_kind kind, const struct buf *text, struct arena *arena,
                              struct api_body *out, struct err *err);
/* Appends a JSON array in the text form of a SQL array. */
MUST_CHECK int api_body_convert_array(const char *json, struct buf *out, struct err *err);

#endif
