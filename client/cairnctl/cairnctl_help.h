/* cairnctl_help.h: prints help from the table of commands. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_HELP_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_HELP_H

/* Explains the command or the family that `words` name, or the program if they are NULL. If help
 * was not requested, the words name no command, which is an error. Returns the exit status. */
int ctl_help(const char *const words[2], bool is_requested);
/* Runs `cairnctl help`. */
int ctl_help_main(int argc, char **argv);

#endif
