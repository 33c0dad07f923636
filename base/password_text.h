/* password_text.h: recognizes a command that may contain a password, and hides the password.
 *
 * The text is not parsed. A password can stand at any depth of quoting, far from the word PASSWORD,
 * or in a statement with a syntax error. These forms count:
 *
 * - the word "password" before a string, a placeholder of format() or an assignment
 * - that word anywhere in a text that creates or alters a role
 * - a statement that creates or alters a role and has a string where none but a password belongs
 * - a URI with a password
 * - a login rule with the option ldapbindpasswd, or with an issuer's URL and client_secret
 */
#ifndef CAIRN_BASE_PASSWORD_TEXT_H
#define CAIRN_BASE_PASSWORD_TEXT_H

#include <stddef.h>

/* Returns true if the first 256 kB of `text` have one of these forms. */
bool password_text_is_secret(const char *text, size_t len);
/* Truncates a secret text, or the start of one, in place. It then ends with `?` at its first string
 * or after the word "password", whichever comes first. */
void password_text_hide(char *text);

#endif
