/* sqlstate.h: error codes by their SQLSTATE, also those that users make up (RAISE ... ERRCODE).
 *
 * One that err.def lacks is kept in the code itself: its five characters, six bits each, above a
 * bit that no line of err.def reaches. err_sqlstate spells both kinds; its text of this kind is
 * good until the thread asks again.
 */
#ifndef CAIRN_BASE_SQLSTATE_H
#define CAIRN_BASE_SQLSTATE_H

/* sqlstate: five digits or capital letters. */
int sqlstate_code(const char *sqlstate);

#endif
