/* helper_process.c: exchanges one request with a helper, and watches its memory and time. */
#include "base/os/helper_process.h"

#include <errno.h>
#include <poll.h>
#include <sys/wait.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/os/helper_int.h"
#include "base/runtime/compute.h"
#include "base/runtime/fair_queue.h"

enum {
    GRACE_NS = 50 * 1000 * 1000,
    SLOT_NS_MAX = 100 * 1000 * 1000,
    DEMOTION_CPU_NS = 300 * 1000 * 1000,
    FIRST_READ_BYTES = 2048,
    PIECE_BYTES = 256 * 1024,
};

enum outcome { GOES_ON, CANCELED, OUT_OF_MEMORY, HELPER_ENDED };

struct exchange {
    struct task *fiber; /* NULL if the caller blocks. */
    struct helper *helper;
    struct arena *arena;
    struct core_timer timer;
    mono_ns started_at;
    uint64_t first_cpu_ns;
    uint64_t uncharged_bytes, charged_bytes;
    bool has_sent;
    enum outcome outcome;
    struct err *err;
};

/* ---- memory and time ---- */

static void charge_memory(struct exchange *x)
{
    uint64_t resident = helper_read_resident_bytes(x->helper->pid);
    uint64_t covered = x->uncharged_bytes + x->charged_bytes;
    if (resident > covered && x->arena->account && x->outcome == GOES_ON) {
        if (mem_charge(x->arena->account, resident - covered)) {
            x->charged_bytes += resident - covered;
        } else {
            x->outcome = OUT_OF_MEMORY;
            kill(x->helper->pid, SIGKILL);
        }
    }
    helper_pool_set_resident(x->helper, resident);
}

static void charge_time(struct exchange *x, uint64_t total_cpu_ns)
{
    struct task *fiber = x->fiber;
    if (total_cpu_ns <= x->helper->cpu_ns)
        return;
    if (fiber && fiber->tenant)
        fair_queue_charge(fiber->core->fair, fiber, total_cpu_ns - x->helper->cpu_ns,
                          fiber->core->now);
    x->helper->cpu_ns = total_cpu_ns;
}

/* A timer does this, because the fiber may have to wait long for its share of the core. */
static void supervise(struct core *core, struct core_timer *timer)
{
    struct exchange *x = container_of(timer, struct exchange, timer);
    struct helper *helper = x->helper;
    charge_memory(x);

    if (core->now - x->started_at > SLOT_NS_MAX) {
        clockid_t clock;
        helper_pool_free_slot(helper);
        if (clock_getcpuclockid(helper->pid, &clock) == 0)
            charge_time(x, helper_read_clock_ns(clock));
    }
    if (!helper->is_demoted && helper->cpu_ns - x->first_cpu_ns > DEMOTION_CPU_NS)
        helper_pool_demote(helper);
    core_timer_start(core, timer, core->now + HELPER_MEASURE_NS);
}

/* ---- the socket ---- */

static void stop(struct exchange *x, enum outcome outcome)
{
    if (x->outcome == GOES_ON)
        x->outcome = outcome;
}

/* A LIMIT often cancels work. Letting a brief call finish is cheaper than replacing its helper. */
static void await_canceled(struct exchange *x)
{
    mono_ns until = x->started_at + GRACE_NS;
    if (x->fiber->core->now >= until) {
        task_cancel_error(x->fiber, x->err);
        stop(x, CANCELED);
        return;
    }
    task_mask(x->fiber);
    (void)task_park(x->fiber, until);
    task_unmask(x->fiber);
}

/* Waits until the socket may be ready for POLLIN or POLLOUT. */
static void await(struct exchange *x, short event)
{
    struct helper *helper = x->helper;
    if (!x->fiber) {
        if (poll(&(struct pollfd){helper->fd, event}, 1, HELPER_MEASURE_MS) == 0)
            charge_memory(x);
        struct task *job = task_running();
        if (job && !job->core && task_check(job, x->err))
            stop(x, CANCELED);
        return;
    }

    helper_pool_watch(helper, event == POLLOUT ? UV_WRITABLE : UV_READABLE);
    helper->waiter = x->fiber;
    if (task_park(x->fiber, TASK_FOREVER) == PARK_CANCELED)
        await_canceled(x);
    helper->waiter = NULL;
}

/* Handles the result of a system call on the socket, and returns the number of bytes it moved. */
static size_t note_transfer(struct exchange *x, ssize_t result, short event)
{
    if (result < 0 && errno == EAGAIN)
        await(x, event);
    else if (result <= 0)
        stop(x, HELPER_ENDED);
    else if (x->fiber)
        task_tick(x->fiber, TASK_BYTES(result));
    return result > 0 ? (size_t)result : 0;
}

static void send_request(struct exchange *x, const struct helper_request *request)
{
    struct helper_header header = {request->len, helper_process_offset((const void *)request->fn)};
    struct iovec parts[] = {
        {optimization_values, x->helper->has_served ? 0 : sizeof optimization_values},
        {&header, sizeof header},
        {(void *)request->data, request->len}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = sizeof parts / sizeof *parts};

    while (x->outcome == GOES_ON && parts[1].iov_len + parts[2].iov_len) {
        ssize_t result = sendmsg(x->helper->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
        size_t sent = note_transfer(x, result, POLLOUT);
        x->has_sent |= sent > 0;
        for (size_t i = 0; i < message.msg_iovlen; i++) {
            size_t len = sent < parts[i].iov_len ? sent : parts[i].iov_len;
            parts[i] = (struct iovec){(char *)parts[i].iov_base + len, parts[i].iov_len - len};
            sent -= len;
        }
    }
}

/* Reads from `least` to `most` bytes unless the exchange stops, and returns their number. */
static size_t receive(struct exchange *x, uint8_t *to, size_t least, size_t most)
{
    size_t len = 0;
    while (x->outcome == GOES_ON && len < least) {
        size_t piece = most - len < PIECE_BYTES ? most - len : PIECE_BYTES;
        len += note_transfer(x, recv(x->helper->fd, to + len, piece, MSG_DONTWAIT), POLLIN);
    }
    return len;
}

static void receive_response(struct exchange *x, struct buf_reader *response)
{
    struct helper_header header;
    uint8_t first[FIRST_READ_BYTES];
    if (x->outcome == GOES_ON)
        await(x, POLLIN);
    size_t len = receive(x, first, sizeof header, sizeof first);
    if (x->outcome != GOES_ON)
        return;
    memcpy(&header, first, sizeof header);
    len -= sizeof header;
    if (len > header.body_bytes) {
        stop(x, HELPER_ENDED);
        return;
    }

    helper_pool_set_resident(x->helper, header.resident_bytes);
    charge_time(x, header.cpu_ns);
    if (header.body_bytes > PIECE_BYTES && compute_reserve(header.body_bytes, x->err)) {
        stop(x, CANCELED);
        return;
    }
    uint8_t *body = len == header.body_bytes ? arena_alloc(x->arena, len)
                                             : arena_try_alloc(x->arena, header.body_bytes);
    if (!body) {
        stop(x, OUT_OF_MEMORY);
        return;
    }

    memcpy(body, first + sizeof header, len);
    receive(x, body + len, header.body_bytes - len, header.body_bytes - len);
    *response = buf_reader_of(body, header.body_bytes);
}

/* ---- calls ---- */

static void run_exchange(struct exchange *x, const struct helper_request *request,
                         struct buf_reader *response)
{
    struct core *core = x->helper->core;
    x->uncharged_bytes = x->helper->resident_bytes + HELPER_ALLOWANCE_BYTES;
    x->first_cpu_ns = x->helper->cpu_ns;
    if (core) {
        x->started_at = core->now;
        core_timer_init(&x->timer, supervise);
        core_timer_start(core, &x->timer, core->now + HELPER_MEASURE_NS);
    }

    send_request(x, request);
    receive_response(x, response);

    if (core)
        core_timer_stop(core, &x->timer);
    if (x->charged_bytes)
        mem_release(x->arena->account, x->charged_bytes);
}

static int refuse_memory(const struct mem_account *account, struct err *err)
{
    if (account && mem_blame_owner(account, err))
        return err->code;
    err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    return err_hint(err, "Raise statement_mem_limit, or raise node_mem_limit if concurrent "
                         "statements are using the memory.");
}

static int report_crash(const char *name, int status, struct err *err)
{
    err_set(err, ERR_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION, "function %s has crashed", name);
    if (WIFSIGNALED(status))
        err_detail(err, "Its helper process was terminated by signal %d: %s.", WTERMSIG(status),
                   strsignal(WTERMSIG(status)));
    else
        err_detail(err, "Its helper process exited with exit code %d.", WEXITSTATUS(status));

    const struct task *task = task_running();
    if (task)
        log_event(task->env->log, LOG_WARN, "helper_crashed", LOG_TEXT("function", name),
                  LOG_TEXT("reason", err->detail));
    return err->code;
}

int helper_process_call(const struct helper_request *request, struct arena *arena,
                        struct buf_reader *response, struct err *err)
{
    struct task *task = task_running();
    bool may_sleep = task && task->core && task->env->ops->mono_ns == env_uv_ops.mono_ns;
    for (;;) {
        struct exchange x = {.fiber = may_sleep ? task : NULL, .arena = arena, .err = err};
        if (task && task_check(task, err))
            return err->code;
        x.helper = helper_pool_take(x.fiber, err);
        if (!x.helper)
            return err->code;

        run_exchange(&x, request, response);
        if (x.outcome == GOES_ON) {
            x.helper->has_served = true;
            helper_pool_release(x.helper);
            return task ? task_check(task, err) : 0;
        }

        bool has_ended_while_idle = x.helper->has_served && !x.has_sent;
        int status = helper_pool_discard(x.fiber, x.helper);
        if (x.outcome == CANCELED)
            return err->code;
        if (x.outcome == OUT_OF_MEMORY)
            return refuse_memory(arena->account, err);
        if (!has_ended_while_idle)
            return report_crash(request->name, status, err);
    }
}
