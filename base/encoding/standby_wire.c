/* standby_wire.c: encodes and decodes the state of a standby cluster. */
#include "base/encoding/standby_wire.h"

void standby_state_put(struct buf *out, const struct standby_state *state)
{
    const uint64_t numbers[] = {state->is_standby, state->is_demoted,    state->generation,
                                state->delay_s,    state->applied_ts,    state->position,
                                state->goal,       state->query_wait_ms, state->answered,
                                state->epoch};
    const char *texts[] = {state->source, state->progress, state->note, state->error,
                           state->answer};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        buf_put_le64(out, numbers[i]);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        buf_put_sized(out, texts[i], strlen(texts[i]));
    buf_put_sized(out, state->prepared.at, buf_reader_left(&state->prepared));

    buf_put_le64(out, state->is_detached);
    buf_put_le64(out, state->is_source_standby);
    buf_put_le64(out, state->is_source_final);
    buf_put_le64(out, state->primary_ts);
    buf_put_le64(out, state->lease_ms);
    buf_put_sized(out, state->successor, strlen(state->successor));
}

uint8_t standby_take_option(struct buf_reader *in)
{
    return buf_reader_left(in) ? buf_take_u8(in) : 0;
}

bool standby_error_is_other_history(const char *error)
{
    return strncmp(error, STANDBY_OTHER_HISTORY, strlen(STANDBY_OTHER_HISTORY)) == 0;
}

struct buf_reader standby_take_list(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *bytes = buf_take_sized(in, &len);
    return in->bad || !len ? buf_reader_of("", 0) : buf_reader_of(bytes, len);
}

void standby_take_text(struct buf_reader *in, char *out, size_t size)
{
    struct buf_reader text = standby_take_list(in);
    size_t len = buf_reader_left(&text);
    in->bad |= len >= size || memchr(text.at, 0, len);
    len = in->bad ? 0 : len;
    memcpy(out, text.at, len);
    out[len] = 0;
}

bool standby_state_take(struct buf_reader in, struct standby_state *out)
{
    *out = (struct standby_state){0};
    out->is_standby = buf_take_le64(&in);
    out->is_demoted = buf_take_le64(&in);
    out->generation = buf_take_le64(&in);
    out->delay_s = buf_take_le64(&in);
    out->applied_ts = buf_take_le64(&in);
    out->position = buf_take_le64(&in);
    out->goal = buf_take_le64(&in);
    out->query_wait_ms = buf_take_le64(&in);
    out->answered = buf_take_le64(&in);
    out->epoch = buf_take_le64(&in);
    standby_take_text(&in, out->source, sizeof out->source);
    standby_take_text(&in, out->progress, sizeof out->progress);
    standby_take_text(&in, out->note, sizeof out->note);
    standby_take_text(&in, out->error, sizeof out->error);
    standby_take_text(&in, out->answer, sizeof out->answer);
    out->prepared = standby_take_list(&in);
    if (in.bad || !buf_reader_left(&in))
        return !in.bad;

    out->is_detached = buf_take_le64(&in);
    out->is_source_standby = buf_take_le64(&in);
    out->is_source_final = buf_take_le64(&in);
    out->primary_ts = buf_take_le64(&in);
    out->lease_ms = buf_take_le64(&in);
    standby_take_text(&in, out->successor, sizeof out->successor);
    return !in.bad;
}

bool standby_state_is_promotable(const struct standby_state *state, hlc_time until)
{
    return state->applied_ts && state->applied_ts <= until &&
           !standby_error_is_other_history(state->error);
}
