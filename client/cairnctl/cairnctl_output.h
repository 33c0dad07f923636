/* cairnctl_output.h: keeps control characters out of everything that cairnctl prints.
 *
 * The administrator reads names and messages that other roles have chosen. The escape \u009b is
 * also valid inside a JSON string, so the output of --json keeps its meaning.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_OUTPUT_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_OUTPUT_H

/* Replaces stdout and stderr with streams that escape control characters other than tabs and
 * newlines. Code that means to control the terminal writes to the file descriptor. */
void ctl_output_escape_controls(void);

#endif
