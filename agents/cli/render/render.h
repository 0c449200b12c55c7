// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Presents facts and findings as text for a terminal of 80 columns, as JSON, and for Prometheus.
 * The findings must be sorted. Returned strings belong to the text pool.
 */
#ifndef RHA_CLI_RENDER_RENDER_H
#define RHA_CLI_RENDER_RENDER_H

#include "agents/cli/facts/facts.h"
#include "lib/ha/findings/list.h"
#include <jansson.h>

#define TERMINAL_MARGIN 2 /* Columns. */

/* The cluster shell for which remedies are written. */
enum remedy_tool {
    TOOL_PCS,
    TOOL_CRMSH,
};

/* Everything that is rendered about one Redis resource. */
struct view {
    const struct facts *facts;
    const struct findings *findings;
    enum remedy_tool tool;
    bool shows_all; /* No finding is folded into another, or left out for lack of room. */
};

/* ---- advice.c: the texts of one finding ---- */

/* Returns the tool that --pcs or --crmsh selects. The default is pcs, if it is installed. */
enum remedy_tool select_remedy_tool(const struct strlist *options);
/* Returns whichever form of a command suits the default tool. */
const char *for_default_tool(const char *pcs, const char *crmsh);

/* Iterates over the steps that apply to a finding. */
#define for_each_step(step, finding)                                                               \
    for (const struct finding_step *step = next_step(finding, nullptr); step;                      \
         step = next_step(finding, step))
const struct finding_step *next_step(const struct finding *finding,
                                     const struct finding_step *step);

/* Fills a text of the table with the finding's arguments. Returns "" for NULL. */
const char *fill_text(const struct finding *finding, const char *template);
/* Returns the commands of a step, one per line, or "" if it has none. */
const char *step_commands(const struct finding *finding, const struct finding_step *step,
                          enum remedy_tool tool);
/* Returns the finding's text, followed by its further causes. */
const char *finding_description(const struct finding *finding);
/*
 * Returns the finding's advice as a shell script. Only the commands of its actions are active: all
 * prose, and the commands of alternatives and notes, are comments.
 */
const char *finding_remedy(const struct finding *finding, enum remedy_tool tool);
/* Returns the command line that forces the promotion of `node`, ready to be pasted. */
const char *force_promote_command(const struct facts *facts, const char *node);

/* ---- groups.c: the findings that a terminal shows as one ---- */

/* Equal findings of several nodes, and the symptoms that they explain. */
struct group {
    const struct finding *members[NODES_MAX]; /* The first stands for all of them. */
    size_t count;
    const char *nodes;    /* As in "n1, n2 and n3"; empty for a finding about the cluster. */
    const char *symptoms; /* Their IDs in the same form, or "". */
    const char *any_node; /* As in "n1, n2 or n3", if there are several. */
};

/* Returns false if `finding` is shown as part of another group, and otherwise fills in its own. */
bool group_of(const struct view *view, const struct finding *finding, struct group *group);

/* Does what fill_text() does, and names all nodes of the group. */
const char *group_text(const struct group *group, const char *template);

/* Does the same for a step, except that a further cause is that of the first member alone. */
const char *group_step_text(const struct group *group, const struct finding_step *step);

/* Does what step_commands() does for all members. Equal commands appear once. */
const char *group_commands(const struct group *group, const struct finding_step *step,
                           enum remedy_tool tool);

/* ---- terminal.c ---- */

/* Prints text that begins at column `indent`, where the cursor is, wrapping it at 80 columns. */
void print_wrapped(FILE *out, const char *text, int indent);
/* Prints each command on a line of its own, or breaks it after `||`, so that it can be pasted. */
void print_commands(FILE *out, const char *commands, int indent);
/* Prints a paragraph and its commands, either of which may be empty, behind a label. */
void print_labelled(FILE *out, const char *label, const char *text, const char *commands);
/* Returns the width of a column that has the names of all nodes. */
int node_column_width(const struct facts *facts);

/* ---- tables.c ---- */

/* These print one row per node. `is_marked` is indexed like `facts->nodes`. */
void print_replication(FILE *out, const struct facts *facts, const bool *is_marked);
void print_datasets(FILE *out, const struct facts *facts, const bool *is_marked);
/* Prints nothing if there are no proxy nodes. */
void print_proxies(FILE *out, const struct facts *facts, const bool *is_marked);
/* Prints everything that is known, with one column per node, for a bug report. */
void print_all_facts(FILE *out, const struct facts *facts);

/* ---- status.c and check.c ---- */

/* Returns the first line of `status` without the name of the state. */
const char *status_headline(const struct view *view);

/* Prints the first line of `status`, with `name` before the text unless that is empty. */
void print_headline(FILE *out, const struct view *view, const char *name);
/* Prints the rest of `status`: the table of nodes, and the findings. */
void print_details(FILE *out, const struct view *view);
/* Prints the findings, the nodes that have none, and a summary. */
void print_check(FILE *out, const struct view *view);

/* ---- reference.c ---- */

/* Prints one line for each finding of the table. */
void print_finding_index(FILE *out);
void print_finding_reference(FILE *out, enum finding_id id, enum remedy_tool tool);
/* Prints the reference page of the documentation. */
void print_findings_markdown(FILE *out);

/* ---- json.c and metrics.c ---- */

/* These return a new reference. An empty text becomes null, and a byte of invalid UTF-8 a "?". */
json_t *view_to_json(const struct view *view);
json_t *text_to_json(const char *text);
/* These append a key. Its value is null if it is empty or negative. */
void object_add_text(json_t *object, const char *key, const char *text);
void object_add_number(json_t *object, const char *key, int64_t number);
/* Appends a key with an empty array, and returns the array, which belongs to the object. */
json_t *object_add_array(json_t *object, const char *key);
/* Prints an object as one line, and releases it. */
void print_json(FILE *out, json_t *document);
/* Prints the metrics of `count` resources in Prometheus's text format. */
void print_metrics(FILE *out, const struct view *views, size_t count);

#endif
