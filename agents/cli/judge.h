// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * From facts to a verdict: can clients write, and what is to be done now? Pure.
 */
#ifndef RHA_CLI_JUDGE_H
#define RHA_CLI_JUDGE_H

#include "cli/facts.h"

enum verdict_state { /* also the exit code, as monitoring plugins have it */
    VERDICT_OK,
    VERDICT_DEGRADED, /* clients can write, and something needs a look */
    VERDICT_DOWN,     /* they cannot */
    VERDICT_UNKNOWN,  /* nobody here can tell */
};
extern const char *const verdict_names[]; /* "OK", ... */

enum verdict_table { /* what is worth to be shown of the nodes */
    VERDICT_NO_TABLE,
    VERDICT_LINKS, /* who follows the primary */
    VERDICT_DATA,  /* the dataset of each */
};

#define VERDICT_SAID_MAX 12

/* Marks the rest of a line as a command, which is never wrapped so that it can be pasted. */
#define COMMAND "\t"

struct verdict {
    enum verdict_state state;
    uint64_t off_s;       /* since when clients cannot write; 0: they can, or not known */
    const char *headline; /* after the state's word */
    const char *below;    /* in the next line; NULL: nothing */
    const char *lost;     /* by the last promotion, in the line after that; NULL: nothing */
    enum verdict_table table;
    bool is_about[FACTS_NODES_MAX]; /* by the place in facts->nodes */
    size_t said_count;
    struct {
        const char *label; /* "": a sentence of its own */
        const char *text;
    } said[VERDICT_SAID_MAX];
};

void judge(const struct facts *facts, struct verdict *verdict);

/* ---- between the files of the judgement ---- */

void judge_led(const struct facts *facts, struct verdict *verdict); /* there is a primary */
/* False: some clients, or all, do not come to the primary. The verdict says why, as it does if one
 * of several ways is closed. `has_moved`: a moment ago, so that the ways have yet to follow.
 * *reached becomes true if a client has just come through. */
bool judge_ways(const struct facts *facts, struct verdict *verdict, bool has_moved, bool *reached);
/* False: nothing is known that keeps clients from the HAProxy of that node. */
bool explain_haproxy(const struct facts *facts, struct verdict *verdict,
                     const struct facts_node *node);
void say_ways(const struct facts *facts, struct verdict *verdict); /* all is well with them */

#define verdict_set(verdict, state, ...) verdict_begin(verdict, state, text_format(__VA_ARGS__))
void verdict_begin(struct verdict *verdict, enum verdict_state state, const char *headline);
#define verdict_say(verdict, label, ...) verdict_add(verdict, label, text_format(__VA_ARGS__))
void verdict_add(struct verdict *verdict, const char *label, const char *text);
/* "n1, n2 and n3". */
const char *name_nodes(const struct facts *facts,
                       bool (*wanted)(const struct facts *facts, const struct facts_node *node));
/* Returns the command line that forces the promotion of `node`, ready to be pasted. */
const char *force_promote_command(const struct facts *facts, const char *node);
/* Pacemaker leaves that resource alone, because an operator wanted it so: what ends that. */
const char *manage_command(const struct facts *facts, const char *id, const char **why);
void say_manage(const struct facts *facts, struct verdict *verdict, const char *id);
/* Constraints are why Redis does not run, or nobody leads. */
void say_rules(const struct facts *facts, struct verdict *verdict);
void say_device(struct verdict *verdict, const struct facts_node *node); /* it is disabled */
void say_held(const struct facts *facts, struct verdict *verdict);
/* What the operator does about a trouble that was named, and how the cluster learns of it. */
void say_mend(struct verdict *verdict, const struct facts_trouble *trouble);
/* Redis should run there, and does not. */
void say_down(const struct facts *facts, struct verdict *verdict, const struct facts_node *node);
void say_where_to_ask(const struct facts *facts, struct verdict *verdict);

/* ---- print.c, json.c, metrics.c: on a terminal of 80 columns, as JSON, and for Prometheus ---- */

/* On a terminal the state's word has a colour. */
void print_headline(FILE *out, const struct verdict *verdict, const char *name);
/* All that comes below. */
void print_details(FILE *out, const struct facts *facts, const struct verdict *verdict);
/* Prints the keys and the replication position of every node, and marks those that are set in
 * `is_about`, which is indexed like `facts->nodes`. */
void print_datasets(FILE *out, const struct facts *facts, const bool *is_about);
/* All that is known, for a bug report: a column for each node. */
void print_all(FILE *out, const struct facts *facts);
/* Words up to the last column, from `indent` on, where the cursor is. Lines of `text` stay lines.
 */
void print_wrapped(FILE *out, const char *text, int indent);
/* An object, without a newline at its end. */
void print_json(FILE *out, const struct facts *facts, const struct verdict *verdict);
/* Of `count` resources, in Prometheus' text format. */
void print_metrics(FILE *out, struct facts *const facts[], const struct verdict verdicts[],
                   size_t count);

/* What stands before a value of JSON, and the value. "" is null. Prometheus quotes alike. */
void print_json_text(FILE *out, const char *before, const char *text);
/* Less than 0 is null. */
void print_json_number(FILE *out, const char *before, int64_t number);

#endif
