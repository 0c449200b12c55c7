// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs many schedules in parallel. Forked workers take ranges of seeds from a shared counter and
 * store their results in shared memory. The lowest failing seed is reported, so the result does not
 * depend on the number of workers.
 */
#include "sim.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define RANGE          64 /* Seeds taken at a time */
#define PROGRESS_S     5
#define SEEDS_PER_HASH 1000 /* Seeds per action hash */

static const int stop_signals[] = {SIGINT, SIGTERM, SIGHUP};
#define STOP_SIGNALS (sizeof(stop_signals) / sizeof(stop_signals[0]))

struct worker {
    _Atomic uint64_t seed; /* The running seed, or the first one not run */
    _Atomic uint64_t run, broken, events;
    struct sim_totals totals; /* Read only after the worker has exited */
};

struct shared {
    _Atomic uint64_t next;   /* First seed not yet taken */
    _Atomic uint64_t lowest; /* Lowest failing seed, or NEVER */
    _Atomic bool stop;
    struct worker worker[SIM_JOBS];
    _Atomic uint64_t action_hash[]; /* Sum of the hashes of each block of seeds */
};

struct campaign {
    const struct sim_campaign *config;
    struct shared *shared;
    struct timespec begun;
    sigset_t signals, before;
    pid_t worker[SIM_JOBS]; /* 0 after it has exited */
    int alive, signal;      /* Running workers; the interrupting signal */
    bool died;
};

static double seconds_since(const struct timespec *then)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)(now.tv_sec - then->tv_sec) + (double)(now.tv_nsec - then->tv_nsec) / 1e9;
}

static void record_failure(struct shared *shared, uint64_t seed)
{
    uint64_t lowest = shared->lowest;

    while (seed < lowest && !atomic_compare_exchange_weak(&shared->lowest, &lowest, seed))
        ;
}

/* Runs the schedule of one seed and adds its results to the worker's totals. */
static void run_one(const struct sim_campaign *config, struct shared *shared, struct worker *own,
                    uint64_t seed)
{
    static struct sim sim;

    own->seed = seed;
    sim_run(&sim, seed, &config->options, nullptr, 0);
    own->run++;
    shared->action_hash[(seed - config->from) / SEEDS_PER_HASH] += sim.action_hash;
    own->events += sim.events;
    totals_add(&own->totals, &sim.totals);
    if (!sim.violation)
        return;
    own->broken++;
    record_failure(shared, seed);
    if (config->keep_going) {
        printf("seed %llu, %d nodes, Redis on %d: %s, %s\n", (unsigned long long)seed, sim.nodes,
               sim_servers(&sim), sim.violation, sim.detail);
        fflush(stdout);
    }
}

/* Returns true if this seed still needs to be run. */
static bool is_wanted(const struct sim_campaign *config, const struct shared *shared, uint64_t seed)
{
    if (seed > config->to || shared->stop)
        return false;
    return config->keep_going || seed < shared->lowest;
}

/* Takes ranges of seeds and runs them until none is left or the campaign stops. */
static void work(const struct sim_campaign *config, struct shared *shared, struct worker *own)
{
    for (;;) {
        uint64_t seed = atomic_fetch_add(&shared->next, RANGE), end = seed + RANGE;
        while (seed < end && is_wanted(config, shared, seed))
            run_one(config, shared, own, seed++);
        own->seed = seed;
        if (seed < end)
            return;
    }
}

/* Forks a worker, which dies with its parent and leaves terminal signals to it. */
static void start_worker(struct campaign *campaign, int number)
{
    struct worker *own = &campaign->shared->worker[number];
    pid_t parent = getpid(), pid;

    own->seed = campaign->config->from;
    pid = fork();
    if (pid < 0) {
        perror("sim: fork");
        campaign->shared->stop = campaign->died = true;
        return;
    }
    if (pid > 0) {
        campaign->worker[number] = pid;
        campaign->alive++;
        return;
    }
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(1);
    for (size_t i = 0; i < STOP_SIGNALS; i++)
        signal(stop_signals[i], SIG_IGN);
    sigprocmask(SIG_SETMASK, &campaign->before, nullptr);
    work(campaign->config, campaign->shared, own);
    _exit(0);
}

/* Returns the number of schedules that all workers have completed. */
static uint64_t count_run(const struct shared *shared)
{
    uint64_t run = 0;

    for (int i = 0; i < SIM_JOBS; i++)
        run += shared->worker[i].run;
    return run;
}

/* Prints the progress and an estimate of the remaining time. */
static void progress(const struct campaign *campaign)
{
    const struct sim_campaign *config = campaign->config;
    uint64_t run = count_run(campaign->shared), all = config->to - config->from + 1;
    double elapsed = seconds_since(&campaign->begun), speed = (double)run / elapsed;

    fprintf(stderr, "%llu of %llu schedules, %.0f schedules/s, %.0f s left\n",
            (unsigned long long)run, (unsigned long long)all, speed,
            run ? (double)(all - run) / speed : 0.0);
}

/* Records that a worker has exited. An abnormal exit stops the campaign. */
static void on_worker_exit(struct campaign *campaign, int number, int status)
{
    unsigned long long seed = campaign->shared->worker[number].seed;

    campaign->worker[number] = 0;
    campaign->alive--;
    if (status == 0)
        return;
    campaign->shared->stop = campaign->died = true;
    fprintf(stderr,
            "sim: seed %llu terminated its worker with %s %d: reproduce with --schedule %llu\n",
            seed, WIFSIGNALED(status) ? "signal" : "code",
            WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status), seed);
}

/* Collects all workers that have exited, without blocking. */
static void reap(struct campaign *campaign)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
        for (int i = 0; i < campaign->config->jobs; i++)
            if (campaign->worker[i] == pid)
                on_worker_exit(campaign, i, status);
}

/* Blocks the signals to wait for. Signals that are ignored, as under nohup, stay ignored. */
static void catch_signals(struct campaign *campaign)
{
    struct sigaction now;

    sigemptyset(&campaign->signals);
    sigaddset(&campaign->signals, SIGCHLD);
    for (size_t i = 0; i < STOP_SIGNALS; i++)
        if (sigaction(stop_signals[i], nullptr, &now) == 0 && now.sa_handler != SIG_IGN)
            sigaddset(&campaign->signals, stop_signals[i]);
    sigprocmask(SIG_BLOCK, &campaign->signals, &campaign->before);
}

/* Waits until all workers have exited, printing progress and handling signals. */
static void wait_for_workers(struct campaign *campaign)
{
    while (campaign->alive) {
        int signal = sigtimedwait(&campaign->signals, nullptr, &(struct timespec){PROGRESS_S, 0});
        if (signal < 0 && errno == EAGAIN) {
            progress(campaign);
        } else if (signal > 0 && signal != SIGCHLD) {
            campaign->signal = signal;
            campaign->shared->stop = true;
        }
        reap(campaign);
    }
}

/* Returns the seed below which all have been run. */
static uint64_t first_unfinished(const struct campaign *campaign)
{
    uint64_t first = campaign->shared->next;

    for (int i = 0; i < campaign->config->jobs; i++)
        if (campaign->shared->worker[i].seed < first)
            first = campaign->shared->worker[i].seed;
    return first;
}

/* Prints the totals of all workers, and how to resume an interrupted campaign. */
static void print_summary(const struct campaign *campaign)
{
    const struct sim_campaign *config = campaign->config;
    double elapsed = seconds_since(&campaign->begun);
    uint64_t run = count_run(campaign->shared), broken = 0, events = 0;
    struct sim_totals totals = {};
    struct rusage used;

    for (int i = 0; i < config->jobs; i++) {
        const struct worker *worker = &campaign->shared->worker[i];
        broken += worker->broken;
        events += worker->events;
        totals_add(&totals, &worker->totals);
    }
    getrusage(RUSAGE_CHILDREN, &used);
    double cpu = (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
                 (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
    printf("%llu schedules, %llu failed, %.0f schedules/s (%.0f a second of CPU), "
           "%.0f events each; %llu promotions, %llu entries into an interim ring\n",
           (unsigned long long)run, (unsigned long long)broken, (double)run / elapsed,
           (double)run / cpu, (double)events / (run ? (double)run : 1.0),
           (unsigned long long)totals.promotions, (unsigned long long)totals.interim_rings);
    if (totals.ended_waits)
        printf("%llu promotions at the end of startup_wait\n",
               (unsigned long long)totals.ended_waits);
    if (totals.reached_limit)
        printf("%llu schedules reached the limit\n", (unsigned long long)totals.reached_limit);
    report_losses(&totals, config->options.expected);
    if (campaign->signal)
        printf("interrupted: resume with --seeds %llu-%llu\n",
               (unsigned long long)first_unfinished(campaign), (unsigned long long)config->to);
}

static void print_hashes(const struct sim_campaign *config, const struct shared *shared)
{
    for (uint64_t from = config->from; from <= config->to; from += SEEDS_PER_HASH)
        printf("from seed %llu on: %016llx\n", (unsigned long long)from,
               (unsigned long long)shared->action_hash[(from - config->from) / SEEDS_PER_HASH]);
}

/* Returns the exit code: 0 on success, 1 for a violation, 2 if a worker died, or 128 + signal. */
int campaign_run(const struct sim_campaign *config)
{
    static struct sim sim;
    struct campaign campaign = {.config = config};
    size_t size = sizeof(struct shared) +
                  ((config->to - config->from) / SEEDS_PER_HASH + 1) * sizeof(_Atomic uint64_t);
    struct shared *shared =
        mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (shared == MAP_FAILED) {
        perror("sim: mmap");
        return 2;
    }
    campaign.shared = shared;
    shared->next = config->from;
    shared->lowest = NEVER;
    clock_gettime(CLOCK_MONOTONIC, &campaign.begun);
    catch_signals(&campaign);
    fflush(stdout);
    for (int i = 0; i < config->jobs && !shared->stop; i++)
        start_worker(&campaign, i);
    wait_for_workers(&campaign);
    sigprocmask(SIG_SETMASK, &campaign.before, nullptr);
    if (shared->lowest != NEVER && !config->keep_going) {
        sim_run(&sim, shared->lowest, &config->options, nullptr, 0);
        report_violation(&sim, shared->lowest, &config->options);
    }
    if (config->action_hash)
        print_hashes(config, shared);
    print_summary(&campaign);
    if (campaign.died)
        return 2;
    if (shared->lowest != NEVER)
        return 1;
    return campaign.signal ? 128 + campaign.signal : 0;
}
