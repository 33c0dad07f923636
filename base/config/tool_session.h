/* tool_session.h: how Cairn's own programs keep users' objects and settings out of their SQL.
 *
 * A database's owner chooses the settings with which sessions start there, and can define functions
 * and operators that match better than the built-in ones. A tool therefore names the kind of its
 * session in a startup option. server/session/start_settings.c applies it.
 *
 *     administrative   The search path has only pg_catalog, there are no time limits, and the
 *                      settings of the role and the database do not apply.
 *     data             The same, except for the settings that give the user's names and values
 *                      their meaning. The search path is the usual one, with pg_catalog first.
 *
 * In a data session and in a user's session, each query of a tool must have BUILTIN_NAMES, or
 * else qualify every function, operator and type.
 */
#ifndef CAIRN_BASE_CONFIG_TOOL_SESSION_H
#define CAIRN_BASE_CONFIG_TOOL_SESSION_H

#include <string.h>

#define TOOL_SESSION_SETTING "cairn.tool_session"

/* A tool sets this to "on" before it plans the statements of other roles. Planning then fails where
 * it would evaluate a domain's constraint, which is the only code of users that it can run. */
#define TOOL_SESSION_PLANS_ONLY "cairn.plans_only"

/* A standby's follower sets this before it terminates the sessions that block it. They then report
 * a conflict with recovery. */
#define TOOL_SESSION_RECOVERY "cairn.recovery"

/* These are values for libpq's parameter "options". The further settings are for a node of an older
 * version, which takes the first one for a custom setting. */
#define TOOL_SESSION_ADMINISTRATIVE                                                                \
    "-c " TOOL_SESSION_SETTING "=administrative -c statement_timeout=0 -c lock_timeout=0"          \
    " -c search_path=pg_catalog"
#define TOOL_SESSION_DATA "-c " TOOL_SESSION_SETTING "=data -c statement_timeout=0"

/* If this comment follows a query's first word, the query's names are not looked up on the search
 * path. Functions that it calls, such as to_regclass, still use the path. */
#define BUILTIN_NAMES " /*+ builtin_names */ "

static inline bool tool_session_wants_builtin_names(const char *query, size_t len)
{
    const char *gap = len ? memchr(query, ' ', len) : NULL;
    return gap && len - (size_t)(gap - query) >= strlen(BUILTIN_NAMES) &&
           strncmp(gap, BUILTIN_NAMES, strlen(BUILTIN_NAMES)) == 0;
}

#endif
