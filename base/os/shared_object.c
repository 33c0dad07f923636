/* shared_object.c: calls the dynamic linker of glibc. */
#include "base/os/shared_object.h"

#include <dlfcn.h>
#include <sys/statvfs.h>

struct shared_object *shared_object_find(const char *name)
{
    return dlopen(name, RTLD_LAZY | RTLD_NOLOAD);
}

int shared_object_open(const char *const *names, size_t count, bool is_isolated,
                       struct shared_object **out, struct err *err)
{
    Lmid_t space = LM_ID_NEWLM;
    void *last = NULL;
    for (size_t i = 0; i < count; i++) {
        void *next = is_isolated ? dlmopen(space, names[i], RTLD_NOW) : dlopen(names[i], RTLD_NOW);
        if (next)
            dlinfo(next, RTLD_DI_LMID, &space);
        else
            err_set(err, ERR_IO_ERROR, "could not load library \"%s\": %s", names[i], dlerror());
        if (last) /* It stays loaded while the next library needs it. */
            dlclose(last);
        if (!next)
            return err->code;
        last = next;
    }
    *out = last;
    return 0;
}

bool shared_object_is_forbidden_in(const char *directory)
{
    struct statvfs volume;
    return statvfs(directory, &volume) == 0 && (volume.f_flag & ST_NOEXEC);
}

void shared_object_close(struct shared_object *object)
{
    dlclose(object);
}

void *shared_object_symbol(struct shared_object *object, const char *name)
{
    return dlsym(object, name);
}

const char *shared_object_path(const void *address)
{
    Dl_info info;
    return address && dladdr(address, &info) ? info.dli_fname : NULL;
}
