/* flag.h: warnings about command-line flags that have no effect, for all programs.
 *
 * The warnings go to standard error. They never show a flag's value, which may be a secret.
 */
#ifndef CAIRN_BASE_CONFIG_FLAG_H
#define CAIRN_BASE_CONFIG_FLAG_H

/* Prints a warning that a flag is unused. `reason` completes the sentence "FLAG has no effect ...",
 * for example with "with --json". */
void flag_warn_unused(const char *program, const char *flag, const char *reason);
/* Stores the value of a flag that takes one value. Warns if that replaces a different value. */
void flag_store(const char *program, const char *flag, const char **slot, const char *value);
/* Warns that an earlier value of the flag was replaced. */
void flag_warn_repeated(const char *program, const char *flag);

#endif
