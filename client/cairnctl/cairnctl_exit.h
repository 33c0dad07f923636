/* cairnctl_exit.h: the exit statuses of all cairnctl commands. Scripts rely on these numbers, so
 * they must not change. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_EXIT_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_EXIT_H

enum ctl_exit {
    CTL_DONE = 0,
    CTL_NO_ANSWER = 1,
    CTL_WRONG_ARGUMENTS = 2,
    CTL_NOT_HEALTHY = 3,
    CTL_UNAVAILABLE = 4,
    CTL_REFUSED = 5,
    CTL_NOT_YET = 6,
};

#endif
