// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The codes that erase a bar are left in the buffer of standard output. They reach the terminal
 * with the next line, whoever prints it.
 */
#include "lib/ha/text/progress.h"

#include "lib/ha/text/format.h"
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

constexpr int BAR_INTERVAL_MS = 250;
constexpr int LINE_INTERVAL_MS = 3000;
constexpr int BAR_WIDTH = 20;
constexpr int RATE_MS = 200; /* A rate needs updates that are this far apart. */

/* Returns the columns of the terminal, or 0 if standard output is none, or its size is unknown. */
static int terminal_width(void)
{
    struct winsize size = {};

    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

static int64_t interval_ms(void)
{
    return terminal_width() ? BAR_INTERVAL_MS : LINE_INTERVAL_MS;
}

struct progress progress_start(void)
{
    int64_t now = clock_ms();

    fflush(stdout);
    return (struct progress){.begun_ms = now, .next_ms = now + interval_ms()};
}

struct progress progress_begin(const char *step)
{
    printf("%s ...\n", step);
    return progress_start();
}

static const char *describe(const struct progress *progress, int64_t now, int64_t done,
                            int64_t total)
{
    const char *elapsed = format_duration((uint64_t)(now - progress->begun_ms)), *amount;
    int64_t span_ms = now - progress->first_ms;
    int64_t rate = span_ms < RATE_MS ? 0 : (done - progress->first_done) * 1000 / span_ms;

    if (done < 0)
        return text_format("still in progress after %s", elapsed);
    amount = total <= 0 ? format_bytes(done)
                        : text_format("%s of %s (%d %%)", format_bytes(done), format_bytes(total),
                                      (int)(100 * done / total));
    if (rate <= 0)
        return text_format("%s after %s", amount, elapsed);
    if (total <= 0)
        return text_format("%s, %s/s", amount, format_bytes(rate));
    return text_format("%s, %s/s, about %s left", amount, format_bytes(rate),
                       format_age((uint64_t)((total - done) / rate + 1)));
}

static void draw_bar(const char *text, int64_t done, int64_t total)
{
    char bar[BAR_WIDTH + 1] = "";

    if (done >= 0 && total > 0) {
        for (int i = 0; i < BAR_WIDTH; i++)
            bar[i] = i < BAR_WIDTH * done / total ? '#' : '-';
        text = text_format("[%s] %s", bar, text);
    }
    printf("  %.*s", MAX(terminal_width() - 3, 0), text);
    fflush(stdout);
    fputs("\r\033[K", stdout);
}

void progress_update(struct progress *progress, int64_t done, int64_t total)
{
    int64_t now = clock_ms();
    const char *text;

    if (total > 0)
        done = MIN(done, total);
    /* The count begins again with each file of an AOF, and with each phase of a full sync. */
    if (done >= 0 && (!progress->first_ms || done < progress->first_done)) {
        progress->first_ms = now;
        progress->first_done = done;
    }
    if (now < progress->next_ms)
        return;
    progress->next_ms = now + interval_ms();
    text = describe(progress, now, done, total);
    if (terminal_width()) {
        draw_bar(text, done, total);
        return;
    }
    printf("  %s\n", text);
    fflush(stdout);
}
