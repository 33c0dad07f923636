/* subscription_option.c: reads the parameters, and checks that they fit together. */
#include "server/schema/subscription/subscription_option.h"

#include <stdio.h>
#include <strings.h>

#include "server/session/option.h"
#include "server/subscription/subscription.h"

enum { CREATE = 1, SET = 2, EDIT_PUBLICATIONS = 4, REFRESH = 8, SKIP = 16 };
enum kind {
    COMMAND_FLAG,
    STORED_FLAG,
    UNSUPPORTED_FLAG,
    STREAMING,
    SLOT_NAME,
    SYNCHRONOUS_COMMIT,
    ORIGIN,
    LSN
};

static const struct {
    const char *name;
    int statements;
    enum kind kind;
} parameters[] = {
    {"connect", CREATE, COMMAND_FLAG},
    {"enabled", CREATE, COMMAND_FLAG},
    {"create_slot", CREATE, COMMAND_FLAG},
    {"copy_data", CREATE | EDIT_PUBLICATIONS | REFRESH, COMMAND_FLAG},
    {"refresh", EDIT_PUBLICATIONS, COMMAND_FLAG},
    {"disable_on_error", CREATE | SET, STORED_FLAG},
    {"password_required", CREATE | SET, STORED_FLAG},
    {"run_as_owner", CREATE | SET, STORED_FLAG},
    {"binary", CREATE | SET, STORED_FLAG},
    {"streaming", CREATE | SET, STREAMING},
    {"two_phase", CREATE | SET, UNSUPPORTED_FLAG},
    {"failover", CREATE | SET, UNSUPPORTED_FLAG},
    {"slot_name", CREATE | SET, SLOT_NAME},
    {"synchronous_commit", CREATE | SET, SYNCHRONOUS_COMMIT},
    {"origin", CREATE | SET, ORIGIN},
    {"lsn", SKIP, LSN},
};

static int set_slot_name(struct subscription_draft *draft, const char *name, struct err *err)
{
    if (!*name)
        return err_set(err, ERR_INVALID_NAME, "replication slot name \"\" is too short");
    if (strlen(name) >= sizeof draft->control.slot)
        return err_set(err, ERR_NAME_TOO_LONG, "replication slot name \"%s\" is too long", name);
    if (name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")]) {
        err_set(err, ERR_INVALID_NAME, "replication slot name \"%s\" contains invalid character",
                name);
        return err_hint(err, "Replication slot names may only contain lower case letters, numbers, "
                             "and the underscore character.");
    }
    (void)snprintf(draft->control.slot, sizeof draft->control.slot, "%s",
                   strcmp(name, "none") == 0 ? "" : name);
    if (!*draft->control.slot && draft->control.is_enabled)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot set slot_name = NONE for enabled subscription");
    return 0;
}

static int set_skip_lsn(struct subscription_progress *progress, const char *text, struct err *err)
{
    progress->skip_lsn = 0;
    if (strcmp(text, "none") == 0)
        return 0;
    if (!subscription_parse_lsn(text, &progress->skip_lsn))
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                       "invalid input syntax for type pg_lsn: \"%s\"", text);
    if (!progress->skip_lsn)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid WAL location (LSN): %s", text);
    if (progress->skip_lsn >= progress->lsn)
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "skip WAL location (LSN " LSN_FORMAT
                   ") must be greater than origin LSN " LSN_FORMAT,
                   LSN_PARTS(progress->skip_lsn), LSN_PARTS(progress->lsn));
}

static bool set_choice(struct cat_object *obj, const char *name, const char *value,
                       const char *const *choices)
{
    while (*choices && strcasecmp(*choices, value) != 0)
        choices++;
    cat_set_attribute(obj, name, *choices);
    return *choices != NULL;
}

static int set_text(struct subscription_draft *draft, enum kind kind, const char *name,
                    const char *value, struct err *err)
{
    /* Every commit is durable on a majority, which satisfies each of these levels. */
    static const char *const levels[] = {
        "local", "remote_write", "remote_apply", "on", "off", "true",
        "false", "yes",          "no",           "1",  "0",   NULL};
    static const char *const origins[] = {"any", "none", NULL};
    if (!value)
        return err_set(err, ERR_SYNTAX_ERROR, "%s requires a parameter", name);
    if (kind == SLOT_NAME)
        return set_slot_name(draft, value, err);
    if (kind == LSN)
        return set_skip_lsn(&draft->progress, value, err);
    if (set_choice(draft->obj, name, value, kind == ORIGIN ? origins : levels))
        return 0;
    if (kind == ORIGIN)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized origin value: \"%s\"",
                       value);
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%s\"", name,
            value);
    return err_hint(err, "Available values: local, remote_write, remote_apply, on, off.");
}

/* The parameter changes no result, and the pg_dump of PostgreSQL 18 always writes it. */
static int set_streaming(struct subscription_draft *draft, const struct ast_def_elem *option,
                         const char *value, struct err *err)
{
    bool is_parallel = value && strcasecmp(value, "parallel") == 0, is_on = is_parallel;
    if (!is_parallel && option_read_bool(option, &is_on, err))
        return err->code;
    cat_set_attribute(draft->obj, "streaming", is_parallel ? "p" : is_on ? "t" : NULL);
    if (is_on)
        session_notice(draft->d->s, "WARNING", ERR_WARNING,
                       "parameter \"streaming\" has no effect here: each transaction is received "
                       "after it has committed");
    return 0;
}

static int set_parameter(struct subscription_draft *draft, int statement,
                         const struct ast_def_elem *option, struct err *err)
{
    const char *name = option->name, *value = option_value(option, draft->d->arena);
    for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++) {
        enum kind kind = parameters[i].kind;
        if (strcmp(parameters[i].name, name) != 0 || !(parameters[i].statements & statement))
            continue;
        if (kind == STREAMING)
            return set_streaming(draft, option, value, err);
        if (kind > UNSUPPORTED_FLAG)
            return set_text(draft, kind, name, value, err);
        bool is_on = false;
        if (option_read_bool(option, &is_on, err))
            return err->code;
        if (kind == UNSUPPORTED_FLAG && is_on)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "subscription parameter \"%s\" is not supported", name);
        if (kind == STORED_FLAG)
            cat_set_attribute(draft->obj, name, is_on ? "t" : NULL);
        return 0;
    }
    return err_set(err, ERR_SYNTAX_ERROR, "unrecognized subscription parameter: \"%s\"", name);
}

static int check_creation(const struct subscription_draft *draft, const struct ast_list *options,
                          struct err *err)
{
    static const char *const flags[] = {"enabled", "create_slot", "copy_data"};
    bool is_offline = option_is_off(options, "connect");
    int excluded_count = is_offline ? 3 : *draft->control.slot ? 0 : 2;
    for (int i = 0; i < excluded_count; i++) {
        if (option_is_on(options, flags[i]))
            return err_set(err, ERR_SYNTAX_ERROR, "%s and %s = true are mutually exclusive options",
                           is_offline ? "connect = false" : "slot_name = NONE", flags[i]);
        if (!is_offline && !option_is_off(options, flags[i]))
            return err_set(err, ERR_SYNTAX_ERROR,
                           "subscription with slot_name = NONE must also set %s = false", flags[i]);
    }
    return 0;
}

int subscription_option_apply(struct subscription_draft *draft,
                              const struct ast_subscription_stmt *stmt, struct err *err)
{
    int statement = stmt->action == AST_REPLICATION_CREATE    ? CREATE
                    : stmt->publications                      ? EDIT_PUBLICATIONS
                    : stmt->action == AST_REPLICATION_REFRESH ? REFRESH
                    : stmt->action == AST_REPLICATION_SKIP    ? SKIP
                                                              : SET;
    int rc = option_check_unique(stmt->options, err);
    for (uint32_t i = 0; !rc && i < ast_count(stmt->options); i++)
        rc = set_parameter(draft, statement, ast_to(def_elem, stmt->options->items[i]), err);
    return rc || statement != CREATE ? rc : check_creation(draft, stmt->options, err);
}
