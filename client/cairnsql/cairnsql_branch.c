/* cairnsql_branch.c: \if, \elif, \else, \endif. */
#include <stdlib.h>
#include <string.h>

#include "base/config/setting.h"
#include "base/mem.h"
#include "client/cairnsql/cairnsql_args.h"

bool cairnsql_branch_active(const struct cairnsql *shell)
{
    const struct cairnsql_branch *b = shell->source ? shell->source->branch : NULL;
    return !b || b->state == BRANCH_TAKEN;
}

static bool take_condition(struct cairnsql *shell, struct cairnsql_args *args, const char *what)
{
    struct buf text;
    char *part;
    buf_init(&text);
    while ((part = cairnsql_take_arg(args)) != NULL) {
        if (text.len)
            buf_put_text(&text, " ");
        buf_put_text(&text, part);
        free(part);
    }
    bool value = false;
    if (!setting_read_bool(buf_text(&text), &value))
        (void)cairnsql_refuse_value(shell, what, buf_text(&text), NULL);
    buf_done(&text);
    return value;
}

/* What was typed in a branch that is not taken is no part of the statement. */
static void drop_typed(struct cairnsql *shell, const struct cairnsql_branch *b)
{
    if (b->state == BRANCH_TAKEN)
        return;
    if (shell->query.len > b->query_len)
        shell->query.len = b->query_len;
    shell->split.paren_depth = b->paren_depth;
}

enum cairnsql_meta cairnsql_meta_if(struct cairnsql *shell, struct cairnsql_args *args)
{
    bool active = cairnsql_branch_active(shell);
    struct cairnsql_branch *b = mem_zalloc(1, sizeof *b);
    b->query_len = shell->query.len;
    b->paren_depth = shell->split.paren_depth;
    b->state = !active                                          ? BRANCH_DONE
               : take_condition(shell, args, "\\if expression") ? BRANCH_TAKEN
                                                                : BRANCH_SKIPPED;
    b->outer = shell->source->branch;
    shell->source->branch = b;
    return META_OK;
}

static struct cairnsql_branch *need_branch(struct cairnsql *shell, const char *name, bool last)
{
    struct cairnsql_branch *b = shell->source->branch;
    if (!b)
        cairnsql_error(shell, "\\%s: no matching \\if", name);
    else if (b->has_else && !last)
        cairnsql_error(shell, "\\%s: cannot occur after \\else", name);
    else
        return b;
    return NULL;
}

enum cairnsql_meta cairnsql_meta_elif(struct cairnsql *shell, struct cairnsql_args *args)
{
    struct cairnsql_branch *b = need_branch(shell, "elif", false);
    if (!b)
        return META_ERROR;
    drop_typed(shell, b);
    b->query_len = shell->query.len;
    if (b->state == BRANCH_TAKEN)
        b->state = BRANCH_DONE;
    else if (b->state == BRANCH_SKIPPED && take_condition(shell, args, "\\elif expression"))
        b->state = BRANCH_TAKEN;
    return META_OK;
}

enum cairnsql_meta cairnsql_meta_else(struct cairnsql *shell, struct cairnsql_args *args)
{
    struct cairnsql_branch *b = need_branch(shell, "else", false);
    if (!b)
        return META_ERROR;
    drop_typed(shell, b);
    b->query_len = shell->query.len;
    b->state = b->state == BRANCH_SKIPPED ? BRANCH_TAKEN : BRANCH_DONE;
    b->has_else = true;
    return META_OK;
}

enum cairnsql_meta cairnsql_meta_endif(struct cairnsql *shell, struct cairnsql_args *args)
{
    struct cairnsql_branch *b = need_branch(shell, "endif", true);
    if (!b)
        return META_ERROR;
    drop_typed(shell, b);
    shell->source->branch = b->outer;
    free(b);
    return META_OK;
}

bool cairnsql_branch_close(struct cairnsql *shell, struct cairnsql_source *source)
{
    bool open = source->branch != NULL;
    if (open)
        cairnsql_error(shell, "reached EOF without finding closing \\endif(s)");
    while (source->branch) {
        struct cairnsql_branch *b = source->branch;
        source->branch = b->outer;
        free(b);
    }
    return !open;
}
