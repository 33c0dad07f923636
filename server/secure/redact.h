/* redact.h: keeps passwords out of the texts of statements that are shown or logged. */
#ifndef CAIRN_SERVER_SECURE_REDACT_H
#define CAIRN_SERVER_SECURE_REDACT_H

/* Ends the text where a string follows the word PASSWORD, with "***" where there is room. It goes
 * by words and not by the parser: the text may be cut short, be malformed, or stand in a DO block's
 * string, and nobody can tell then where the password ends. */
void redact_passwords(char *text);

#endif
