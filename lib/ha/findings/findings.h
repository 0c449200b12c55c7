// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A finding is a problem that an agent, a daemon or a rule of `redis-ha` has recognized. It
 * consists of an ID and named arguments. Everything that an operator reads about it comes from
 * table.def, so no program depends on its wording. README.md describes the template syntax.
 */
#ifndef RHA_LIB_HA_FINDINGS_FINDINGS_H
#define RHA_LIB_HA_FINDINGS_FINDINGS_H

#include "lib/base/strlist.h"

enum finding_id {
#define FINDING(constant, ...) FINDING_##constant,
#include "lib/ha/findings/table.def"
#undef FINDING
    FINDING_ID_COUNT
};

enum finding_severity {
    SEVERITY_NOTE,    /* Nothing fails because of it. */
    SEVERITY_WARNING, /* Redundancy or a safeguard is missing. */
    SEVERITY_ERROR,   /* Writes are, or would be, unavailable or lost. */
};

/* `check` shows both kinds. Of the second, `status` shows only the errors. */
enum finding_time {
    APPLIES_NOW,
    APPLIES_AT_NEXT_FAILURE,
};

/* The values are the exit codes of `redis-ha status`, which are those of a monitoring plugin. */
enum service_state {
    SERVICE_OK,
    SERVICE_DEGRADED, /* Clients can write, but something needs attention. */
    SERVICE_DOWN,     /* Clients cannot write. */
    SERVICE_UNKNOWN,  /* This node cannot determine the state. */
};

enum finding_label {
    LABEL_NONE, /* Ends a list of steps. */
    LABEL_CAUSE,
    LABEL_ACTION,
    LABEL_ALTERNATIVE,
    LABEL_FOLLOW_UP,
    LABEL_NOTE,
    LABEL_LOST, /* `status` prints this directly below its first line. */
};

/* One paragraph of advice. All texts are templates. */
struct finding_step {
    enum finding_label label;
    const char *text;   /* NULL if the step consists of commands only. */
    const char *run;    /* Commands, one per line, that depend on neither pcs nor crmsh. */
    const char *pcs;    /* Commands for pcs. A step has either `run`, or both of these. */
    const char *crmsh;  /* The same commands for crmsh. */
    const char *only;   /* If set, the step applies only if this argument is not empty. */
    const char *unless; /* If set, the step applies only if this argument is empty. */
};

#define FINDING_STEPS_MAX 10

/* The first line of `status` when nothing worse than a missing replica was found. */
#define FINDING_HEADLINE_WRITABLE                                                                  \
    "Clients can write. Primary: {primary}.[[ {linked} of {replicas} replicas connected.]]"

/* One entry of the table. */
struct finding_type {
    const char *id; /* Stable, in kebab case. It appears in JSON, metrics and exit reasons. */
    enum finding_severity severity;
    enum finding_time time;
    enum service_state state; /* The state that `status` reports at least. */
    const char *text;         /* The statement of the problem. */
    const char *brief;        /* The clause that completes the first line of `status`. */
    const char *headline;     /* The whole first line. If it is empty, `brief` is used. */
    const char *reason;       /* The exit reason, for a finding that an agent or daemon raises. */
    const char *tag;          /* The arguments that the reason's tag carries, space-separated. */
    /*
     * The IDs of the symptoms that this finding explains, separated by spaces. The first list
     * applies to symptoms that concern the same node, and the second to those of any node. A rule
     * sets the argument "serves_all" if the node is one that all others depend on, and a symptom's
     * "depends_on_all" if a fault of any node can cause it.
     */
    const char *explains, *explains_anywhere;
    struct finding_step steps[FINDING_STEPS_MAX];
    const char *explanation; /* For the reference. It has no placeholders. */
    const char *section;     /* If set, a section of the reference begins with this entry. */
};

static inline bool finding_is_in_status(const struct finding_type *type)
{
    return type->time == APPLIES_NOW || type->severity == SEVERITY_ERROR;
}

/* This is indexed by enum finding_id. It is a pointer so that tests can substitute the wording. */
extern const struct finding_type *finding_table;

/* Returns the entry with this ID, or FINDING_ID_COUNT if there is none. */
enum finding_id finding_lookup(const char *id);

/*
 * Returns the condition of a step in English, such as "if the node is offline". Returns NULL if the
 * step always applies, or if table.c has no description of its condition.
 */
const char *finding_step_condition(const struct finding_step *step);

/* The names of the enumerators above, as they are printed. */
extern const char *const finding_severity_names[], *const finding_label_names[];

/* ---- template.c ---- */

enum template_mode {
    TEMPLATE_TEXT,    /* Arguments are inserted as they are. */
    TEMPLATE_COMMAND, /* Arguments are shell-quoted. */
};

/*
 * Fills the placeholders of `template` from `args`, a list of NAME=VALUE. A placeholder without an
 * argument stays as it is. The caller frees the result.
 */
char *template_expand(const char *template, const struct strlist *args, enum template_mode mode);

/* The markup that template_describe() puts around placeholders and optional parts. */
struct template_markup {
    const char *placeholder; /* On both sides, unless the placeholder is already in backticks. */
    const char *optional_begin;
    const char *optional_end;
};

/*
 * Returns the number of forms that a template has, which is at least 1. Optional parts that are
 * directly adjacent count as alternatives, each of which makes one form.
 */
size_t template_count_forms(const char *template);

/*
 * Returns one form of the template, counted from 0, as the documentation shows it. Placeholders are
 * in capitals. The caller frees the result.
 */
char *template_describe(const char *template, size_t form, const struct template_markup *markup);

/* ---- reason.c ---- */

/*
 * Returns the exit reason for a finding: "[id name=value] text". The arguments are pairs of a name
 * and a value, and a NULL value counts as empty. The caller frees the result. The tag is recognized
 * only at the start of a reason, so nothing may be put in front of it.
 */
#define finding_reason(id, ...)                                                                    \
    finding_format_reason(id, (const char *const[]){__VA_ARGS__, nullptr})
char *finding_format_reason(enum finding_id id, const char *const *pairs);

/*
 * Parses an exit reason, which may be truncated or come from another release. Adds the arguments of
 * its tag to `args`, unless that is NULL, and points *text to what follows the tag. Without a tag
 * of a known finding, it returns FINDING_ID_COUNT and *text is the whole reason.
 */
enum finding_id finding_parse_reason(const char *reason, struct strlist *args, const char **text);

/* Returns true if the exit reason is tagged with this finding. */
bool finding_reason_is(const char *reason, enum finding_id id);

/*
 * This command changes a reloadable parameter of one of our resources, without a restart. The
 * arguments are string literals, and `id` appears twice. docs/dev/pacemaker.md says why it is not
 * pcs.
 */
#define RELOAD_COMMAND(id, name, value)                                                            \
    "redis-ha prepare-reload " id "; crm_resource -r " id " -p " name " -v " value

#endif
