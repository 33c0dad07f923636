/* cairnctl_files.h: the commands "import FILE" and "export". */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_FILES_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_FILES_H

int ctl_import_file_main(int argc, char **argv);
int ctl_export_main(int argc, char **argv);

#endif
