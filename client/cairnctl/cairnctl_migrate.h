/* cairnctl_migrate.h: the command `cairnctl import postgresql://...`. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_MIGRATE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_MIGRATE_H

int ctl_migrate_main(int argc, char **argv);

#endif
