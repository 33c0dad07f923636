/* cairnctl_output.c: output streams that escape control characters. */
#include "client/cairnctl/cairnctl_output.h"

#include <stdio.h>
#include <unistd.h>

#include "base/control_character.h"

struct output {
    FILE *file;
    /* The last write ended with 0xC2, the first byte of U+0080 to U+00BF, which is held back. */
    bool has_lead_byte;
};

static ssize_t write_escaped(void *cookie, const char *data, size_t len)
{
    struct output *output = cookie;
    struct buf text = {0};
    struct buf escaped = {0};
    buf_put_text(&text, output->has_lead_byte ? "\xc2" : "");
    buf_put(&text, data, len);
    output->has_lead_byte = text.len && text.data[text.len - 1] == 0xc2;
    control_character_escape(buf_text(&text), text.len - output->has_lead_byte, &escaped);
    bool is_written = fwrite(buf_text(&escaped), 1, escaped.len, output->file) == escaped.len &&
                      fflush(output->file) == 0;
    buf_done(&text);
    buf_done(&escaped);
    return is_written ? (ssize_t)len : 0;
}

static FILE *wrap_stream(struct output *output, FILE *file, int buffering)
{
    output->file = file;
    FILE *stream = fopencookie(output, "w", (cookie_io_functions_t){.write = write_escaped});
    if (!stream || setvbuf(stream, NULL, buffering, BUFSIZ) != 0) {
        perror("cairnctl: could not set up the output");
        _exit(1);
    }
    return stream;
}

void ctl_output_escape_controls(void)
{
    static struct output out;
    static struct output err;
    stdout = wrap_stream(&out, stdout, isatty(STDOUT_FILENO) ? _IOLBF : _IOFBF);
    stderr = wrap_stream(&err, stderr, _IONBF);
}
