/* key_watch.c: attaches a watch to an execution. write/key_report.c calls the watch. */
#include "executor/key_watch.h"

#include "executor/exec_int.h"

void key_watch_attach(struct exec *x, const struct key_watch *watch)
{
    x->key_watch = watch;
}
