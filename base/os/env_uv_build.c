/* env_uv_build.c: which build this program is, from the note the linker left in it. */
#include <link.h>
#include <string.h>

#include "base/buf.h"
#include "base/os/env_uv.h"

enum { NOTE_BUILD_ID = 3 };

static uint64_t read_notes(const uint8_t *at, size_t len)
{
    while (len >= sizeof(ElfW(Nhdr))) {
        ElfW(Nhdr) note;
        memcpy(&note, at, sizeof note);
        size_t name = (note.n_namesz + 3u) & ~3u, data = (note.n_descsz + 3u) & ~3u;
        if (sizeof note + name + data > len)
            return 0;
        const uint8_t *id = at + sizeof note + name;
        if (note.n_type == NOTE_BUILD_ID && note.n_descsz >= 8)
            return load_le64(id);
        at = id + data;
        len -= sizeof note + name + data;
    }
    return 0;
}

/* The program itself comes first; libraries are of no interest. */
static int look_at(struct dl_phdr_info *info, size_t size, void *out)
{
    for (size_t i = 0; i < info->dlpi_phnum && !*(uint64_t *)out; i++)
        if (info->dlpi_phdr[i].p_type == PT_NOTE)
            *(uint64_t *)out =
                read_notes((const uint8_t *)info->dlpi_addr + info->dlpi_phdr[i].p_vaddr,
                           info->dlpi_phdr[i].p_memsz);
    return 1;
}

uint64_t env_uv_build(void)
{
    uint64_t id = 0;
    dl_iterate_phdr(look_at, &id);
    return id;
}
