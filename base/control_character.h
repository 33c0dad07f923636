/* control_character.h: finds and escapes the characters that a terminal interprets as commands.
 *
 * These are U+0001 to U+001F, U+007F, and U+0080 to U+009F. U+009B, for example, starts a control
 * sequence just as ESC [ does. Names and messages can contain any of them.
 */
#ifndef CAIRN_BASE_CONTROL_CHARACTER_H
#define CAIRN_BASE_CONTROL_CHARACTER_H

#include "base/buf.h"

/* Returns the size in bytes of the control character at the start of UTF-8 text, or 0 if there is
 * none. The last of those bytes is the character's code point. */
size_t control_character_size(const void *text, size_t len);
/* Appends the text with its control characters, except tabs and newlines, written as \u009b. */
void control_character_escape(const char *text, size_t len, struct buf *out);

#endif
