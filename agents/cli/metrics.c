// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Facts and their verdicts in Prometheus' text format. The verb `metrics` itself is in status.c.
 */
#include "cli/judge.h"

#include <math.h>

#define LOST_FOR_S 3600

enum metric {
    STATE,
    OFF,
    CHANGED,
    CHANGE_OFF,
    LOST,
    BACKUP,
    CERTIFICATE,
    PRIMARY, /* this and those below have a sample for each node */
    LINKED,
    BEHIND,
    METRICS
};

static const struct {
    const char *name, *help;
} metrics[METRICS] = {
    [STATE] = {"redis_ha_state", "0: clients can write; 1: they can, and something needs a look; "
                                 "2: they cannot; 3: not known."},
    [OFF] = {"redis_ha_writes_off_seconds",
             "How long clients have not been able to write; 0: they can."},
    [CHANGED] = {"redis_ha_last_change_time_seconds", "When the primary changed last."},
    [CHANGE_OFF] = {"redis_ha_last_change_writes_off_seconds",
                    "How long nobody took writes at that change."},
    [LOST] = {"redis_ha_lost_bytes", "Bytes of writes that the last hour's changes lost at least."},
    [BACKUP] = {"redis_ha_last_backup_time_seconds", "When redis-ha backup was last done."},
    [CERTIFICATE] = {"redis_ha_certificate_end_time_seconds",
                     "When the certificate of this node's Redis ends."},
    [PRIMARY] = {"redis_ha_primary", "1: the primary is on this node."},
    [LINKED] = {"redis_ha_replica_linked", "1: the replica on this node follows the primary."},
    [BEHIND] = {"redis_ha_replica_behind_bytes", "What the replica on this node lacks."},
};

static double known(bool is_known, double value)
{
    return is_known ? value : NAN;
}

/*
 * Sums the known losses of the last hour, so that a later switchover hides none. Returns NAN if no
 * loss is known but one is possible.
 */
static double find_lost(const struct facts *facts)
{
    bool is_possible = false;
    double lost = 0;

    for (size_t i = 0; i < facts->report.promotion_count; i++) {
        const struct report_promotion *promotion = &facts->report.promotions[i];

        if (facts->now_s >= promotion->when_s + LOST_FOR_S)
            continue;
        if (promotion->lost > 0)
            lost += (double)promotion->lost;
        else if (promotion->lost < 0 && *promotion->from)
            is_possible = true;
    }
    return known(lost > 0 || !is_possible, lost);
}

/* NAN: not known, or it does not apply. */
static double find_value(enum metric metric, const struct facts *facts,
                         const struct verdict *verdict, const struct facts_node *node)
{
    const struct report_promotion *last = facts_last_change(&facts->report);
    uint64_t off_s = verdict->off_s;
    bool is_off_known = facts->watch == FACTS_ANSWERS && (off_s || verdict->state != VERDICT_DOWN);
    int64_t behind = node ? facts_lag_bytes(facts, node) : -1;
    const double values[METRICS] = {
        [STATE] = verdict->state,
        [OFF] = known(is_off_known, off_s ? (double)facts->now_s - (double)off_s : 0),
        [CHANGED] = known(last->when_s, (double)last->when_s),
        [CHANGE_OFF] = known(last->downtime_ms, last->downtime_ms / 1000.0),
        [LOST] = known(last->when_s, find_lost(facts)),
        [BACKUP] = known(facts->backup_s, (double)facts->backup_s),
        [CERTIFICATE] = known(facts->report.certificate_s, (double)facts->report.certificate_s),
        [PRIMARY] = node == facts_primary(facts),
        [LINKED] = known(node != facts_primary(facts), node && facts_is_replicating(node)),
        [BEHIND] = known(behind >= 0, (double)behind),
    };

    return values[metric];
}

static void print_samples(FILE *out, enum metric metric, const struct facts *facts,
                          const struct verdict *verdict)
{
    const char *name = metrics[metric].name;
    double value = metric < PRIMARY ? find_value(metric, facts, verdict, NULL) : NAN;

    if (!isnan(value)) {
        fprintf(out, "%s{resource=\"%s\"", name, facts->resource);
        if (metric == CERTIFICATE && *facts->report.certificate)
            print_json_text(out, ",file=", facts->report.certificate);
        fprintf(out, "} %.15g\n", value);
    }
    for_each_node (node, facts) {
        value =
            metric >= PRIMARY && node->has_redis ? find_value(metric, facts, verdict, node) : NAN;
        if (!isnan(value))
            fprintf(out, "%s{resource=\"%s\",node=\"%s\"} %.15g\n", name, facts->resource,
                    node->name, value);
    }
}

/* Prometheus rejects the whole file if a label has a control character other than a newline. */
static const char *without_command_marks(const char *text)
{
    char *copy = xstrdup(text), *end = copy;

    for (; *text; text++) {
        if (*text != *COMMAND)
            *end++ = *text;
    }
    *end = '\0';
    return text_own(copy);
}

/* For the texts of alerts. There is none while all is well. */
static void print_words(FILE *out, const struct facts *facts, const struct verdict *verdict)
{
    const char *remedy = "redis-ha";

    if (verdict->state == VERDICT_OK)
        return;
    for (size_t i = verdict->said_count; i > 0; i--)
        if (str_eq(verdict->said[i - 1].label, "Do now"))
            remedy = verdict->said[i - 1].text;
    fprintf(out, "redis_ha_says{resource=\"%s\"", facts->resource);
    print_json_text(out, ",says=", verdict->headline);
    print_json_text(out, ",do_now=", without_command_marks(remedy));
    fputs("} 1\n", out);
}

void print_metrics(FILE *out, struct facts *const facts[], const struct verdict verdicts[],
                   size_t count)
{
    for (enum metric metric = 0; metric < METRICS; metric++) {
        fprintf(out, "# HELP %s %s\n# TYPE %s gauge\n", metrics[metric].name, metrics[metric].help,
                metrics[metric].name);
        for (size_t i = 0; i < count; i++)
            print_samples(out, metric, facts[i], &verdicts[i]);
    }
    fputs("# HELP redis_ha_says The first line of redis-ha, and what to do.\n"
          "# TYPE redis_ha_says gauge\n",
          out);
    for (size_t i = 0; i < count; i++)
        print_words(out, facts[i], &verdicts[i]);
}
