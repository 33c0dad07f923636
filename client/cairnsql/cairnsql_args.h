/* cairnsql_args.h: the arguments behind a backslash command, as psql reads them: 'quoted' with
 * backslash escapes, "names", :variables, `commands`; up to the line's end or the next backslash.
 */
#ifndef CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_ARGS_H
#define CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_ARGS_H

#include "client/cairnsql/cairnsql.h"

struct cairnsql_args {
    struct cairnsql *shell;
    const char *line;
    size_t at;
};

/* The next one, malloc'ed; NULL when there is none. */
char *cairnsql_take_arg(struct cairnsql_args *args);
/* The same for names, paths and switches: without the semicolons behind it. */
char *cairnsql_take_name(struct cairnsql_args *args);
/* The same for a SQL identifier, which is unquoted and folded to lower case as in a statement. */
char *cairnsql_take_identifier(struct cairnsql_args *args);
/* Everything to the end of the line, malloc'ed; nothing in it stands for something else. */
char *cairnsql_take_rest(struct cairnsql_args *args);
/* A name without the double quotes that mark it as one, in place. */
char *cairnsql_unquoted(char *text);
/* "~/x" with the home directory for its ~, malloc'ed; text is freed. */
char *cairnsql_expand_home(char *text);

/* ---- commands in files of their own: run with what is behind their name ---- */
enum cairnsql_meta cairnsql_meta_if(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_elif(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_else(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_endif(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_include(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_include_here(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_output(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_copy(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_password(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_pset(struct cairnsql *shell, struct cairnsql_args *args);
enum cairnsql_meta cairnsql_meta_show_definition(struct cairnsql *shell,
                                                 struct cairnsql_args *args);
/* Appends the definition of the function or view that the rest of the line names, or nothing if it
 * is empty. Returns false after printing an error. */
bool cairnsql_definition_read(struct cairnsql *shell, struct cairnsql_args *args, bool is_view,
                              struct buf *out);

#endif
