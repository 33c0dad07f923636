/* sqlstate.h: converts an SQLSTATE to an error code, including user-defined SQLSTATEs (RAISE ...
 * ERRCODE).
 *
 * An SQLSTATE that is not in err.def is packed into the error code itself. Its five characters take
 * six bits each, and a flag bit keeps the code apart from all codes of err.def. err_sqlstate
 * converts both kinds of code back to text. For a packed code, the text is valid only until the
 * same thread calls err_sqlstate again.
 */
#ifndef CAIRN_BASE_SQLSTATE_H
#define CAIRN_BASE_SQLSTATE_H

/* Returns the error code for `sqlstate`, which must consist of five digits or capital letters. */
int sqlstate_code(const char *sqlstate);

#endif
