/* cairnctl_extension.h: `cairnctl extension`, which manages the files of extensions in SQL. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_EXTENSION_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_EXTENSION_H

int ctl_extension_install_main(int argc, char **argv);
int ctl_extension_uninstall_main(int argc, char **argv);
int ctl_extension_list_main(int argc, char **argv);

#endif
