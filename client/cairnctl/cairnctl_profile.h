/* cairnctl_profile.h: saved connection profiles.
 *
 * A profile is a file of "name=value" lines in the directory cairn/profiles of the user's
 * configuration. The symbolic link ".default" names the default profile. A profile takes effect by
 * setting the environment variables that cairnctl and libpq read.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_PROFILE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_PROFILE_H

#include "client/cairnctl/cairnctl_exit.h"

/* Applies the profile `name`, or else $CAIRN_PROFILE, or else the default. The default is not used
 * if an address was given, so that its password never goes to another cluster. Prints its error. */
enum ctl_exit ctl_profile_apply(const char *name, bool has_url, bool has_password);

int ctl_profile_set_main(int argc, char **argv);
int ctl_profile_list_main(int argc, char **argv);
int ctl_profile_use_main(int argc, char **argv);
int ctl_profile_remove_main(int argc, char **argv);

#endif
