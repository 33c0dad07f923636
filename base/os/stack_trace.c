/* stack_trace.c: unwinds the stack, and finds names in the symbol table of the executable. */
#include "base/os/stack_trace.h"

#include <dlfcn.h>
#include <execinfo.h>
#include <fcntl.h>
#include <link.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { FRAMES_MAX = 48 };

void stack_trace_prepare(void)
{
    void *frame;
    backtrace(&frame, 1);
}

/* The dynamic linker knows only exported functions, so this searches the whole file. */
static const char *find_function(const char *file, uintptr_t offset)
{
    const ElfW(Ehdr) *header = (const void *)file;
    const ElfW(Shdr) *sections = (const void *)(file + header->e_shoff);
    for (size_t i = 0; i < header->e_shnum; i++) {
        if (sections[i].sh_type != SHT_SYMTAB)
            continue;
        const ElfW(Sym) *symbols = (const void *)(file + sections[i].sh_offset);
        const char *names = file + sections[sections[i].sh_link].sh_offset;
        for (size_t k = 0; k < sections[i].sh_size / sizeof *symbols; k++)
            if (ELF64_ST_TYPE(symbols[k].st_info) == STT_FUNC &&
                offset - symbols[k].st_value < symbols[k].st_size)
                return names + symbols[k].st_name;
    }
    return NULL;
}

static void *map_executable(size_t *size)
{
    int fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    *size = (size_t)lseek(fd, 0, SEEK_END);
    void *file = mmap(NULL, *size, PROT_READ, MAP_PRIVATE, fd, 0);
    close(fd);
    return file == MAP_FAILED ? NULL : file;
}

void stack_trace_format(char *out, size_t size)
{
    void *frames[FRAMES_MAX];
    int count = backtrace(frames, FRAMES_MAX);
    size_t file_size = 0, len = 0;
    void *file = map_executable(&file_size);
    Dl_info own = {0};
    dladdr((const void *)stack_trace_format, &own);

    *out = 0;
    for (int i = 1; i < count && len < size; i++) {
        const char *address = (const char *)frames[i] - 1; /* It is within the call. */
        Dl_info info = {.dli_fname = ""};
        dladdr(address, &info);
        uintptr_t offset = (uintptr_t)address - (uintptr_t)info.dli_fbase;
        bool is_own = file && info.dli_fbase == own.dli_fbase;
        const char *name = is_own ? find_function(file, offset) : info.dli_sname;
        len += (size_t)snprintf(out + len, size - len, "%s%s (%s+%#lx)", len ? ", " : "",
                                name ? name : "?", basename(info.dli_fname), offset);
    }
    if (file)
        munmap(file, file_size);
}
