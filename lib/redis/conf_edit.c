// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The subject of a line is the canonical key of its setting, or "user NAME", or "role NAME".
 */
#include "lib/redis/conf_edit.h"

#include "lib/base/str.h"
#include "lib/redis/conf_text.h"
#include <search.h>
#include <string.h>

#define BLANKS " \t\r\n"

struct change {
    char *subject;
    struct strlist lines;
    bool is_acl;
    /* The line of a setting that is in effect. A user or a role can have only one. */
    struct redis_conf_line place;
    bool is_applied;
    struct change *next;
};

struct conf_edit {
    const struct redis_conf *conf;
    void *tree; /* The changes by subject, for tsearch(3). */
    struct change *first, *last;
};

/* ---- Lines ---- */

static bool has_acl_file(const struct redis_conf *conf)
{
    return redis_conf_value(conf, "aclfile");
}

static bool is_the_acl_file(const struct redis_conf *conf, size_t file)
{
    return has_acl_file(conf) && file + 1 == redis_conf_files(conf)->count;
}

/* Returns the next line with its line end, or NULL. The caller frees it with secret_free(). */
static char *next_line(const char **text)
{
    const char *line = *text, *end = strchrnul(line, '\n');

    *text = end + (*end != '\0');
    return *line ? xstrndup(line, (size_t)(*text - line)) : nullptr;
}

/* A comment has no words. An ACL file has no quoting, and only its first two words matter here. */
static void split(const char *line, bool is_acl_file, struct strlist *words)
{
    line += strspn(line, BLANKS);
    if (*line == '#')
        return;
    if (!is_acl_file) {
        (void)redis_conf_split_line(line, words);
        return;
    }
    while (*line && words->count < 2) {
        size_t length = strcspn(line, BLANKS);

        strlist_add(words, xstrndup(line, length));
        line += length + strspn(line + length, BLANKS);
    }
}

static bool is_acl_key(const char *key)
{
    return str_eq(key, "user") || str_eq(key, "role");
}

/* The caller frees the result. */
static char *subject_of(const struct strlist *words)
{
    cleanup_free char *key = redis_conf_canonical_key(words->item[0]);

    if (is_acl_key(key) && words->count > 1)
        return xasprintf("%s %s", key, words->item[1]);
    return steal_pointer(&key);
}

/* Returns NULL if a word cannot be written. The caller frees the line with secret_free(). */
static char *join(const struct strlist *words, bool is_acl_file)
{
    cleanup_secrets struct strlist written = {};

    for (size_t i = 0; i < words->count; i++) {
        const char *word = words->item[i];
        cleanup_secret char *quoted = redis_conf_quote(word);
        bool is_one_word = *word && !strpbrk(word, BLANKS);
        bool is_plain = is_one_word && !strchr(word, '\'') && strlen(quoted) == strlen(word) + 2;

        if (is_acl_file && !is_one_word)
            return nullptr;
        strlist_append(&written, is_acl_file || is_plain ? word : quoted, nullptr);
    }
    return strlist_join((const char *const *)written.item, " ", " ");
}

/* ---- The changes ---- */

static int compare_subjects(const void *a, const void *b)
{
    return strcmp(((const struct change *)a)->subject, ((const struct change *)b)->subject);
}

static struct change *find_change(const struct conf_edit *edit, const struct strlist *words)
{
    cleanup_free char *subject = words->count ? subject_of(words) : nullptr;
    struct change *const *found =
        subject ? tfind(&(struct change){.subject = subject}, &edit->tree, compare_subjects)
                : nullptr;

    return found ? *found : nullptr;
}

struct conf_edit *conf_edit_new(const struct redis_conf *conf)
{
    struct conf_edit *edit = xcalloc(1, sizeof(*edit));

    edit->conf = conf;
    return edit;
}

static void change_free(void *data)
{
    struct change *change = data;

    free(change->subject);
    strlist_wipe(&change->lines);
    free(change);
}

void conf_edit_free(struct conf_edit **edit)
{
    if (*edit)
        tdestroy((*edit)->tree, change_free);
    free(steal_pointer(edit));
}

static struct change *add_change(struct conf_edit *edit, const struct strlist *words)
{
    struct change *change = xcalloc(1, sizeof(*change));

    change->subject = subject_of(words);
    change->is_acl = is_acl_key(words->item[0]);
    change->place = redis_conf_last_line(edit->conf, change->subject);
    if (!tsearch(change, &edit->tree, compare_subjects))
        abort();
    *(edit->last ? &edit->last->next : &edit->first) = change;
    edit->last = change;
    return change;
}

bool conf_edit_add(struct conf_edit *edit, const struct strlist *words)
{
    cleanup_secret char *line = nullptr;
    struct change *change;

    if (words->count < 2)
        return false;
    line = join(words, is_acl_key(words->item[0]) && has_acl_file(edit->conf));
    if (!line)
        return false;
    change = find_change(edit, words);
    if (!change)
        change = add_change(edit, words);
    if (!change->is_acl || words->count > 2)
        strlist_add(&change->lines, steal_pointer(&line));
    return true;
}

/* ---- The new texts ---- */

struct output {
    FILE *out;
    const char *line_end;
    bool lacks_line_end;
    struct strlist *changes;
};

static void write_change(struct output *output, struct change *change)
{
    for (size_t i = 0; i < change->lines.count; i++) {
        fprintf(output->out, "%s%s%s", output->lacks_line_end ? output->line_end : "",
                change->lines.item[i], output->line_end);
        output->lacks_line_end = false;
        strlist_add(output->changes, xasprintf("+%s", change->lines.item[i]));
    }
    change->is_applied = true;
}

/* Every line of these settings counts, and not only the last. */
static bool adds_up(const struct change *change)
{
    return str_eq(change->subject, "save") || str_eq(change->subject, "client-output-buffer-limit");
}

static void edit_line(const struct conf_edit *edit, struct output *output,
                      struct redis_conf_line place, const char *line)
{
    cleanup_secrets struct strlist words = {};
    struct change *change;
    bool is_in_effect;

    split(line, is_the_acl_file(edit->conf, place.file), &words);
    change = find_change(edit, &words);
    is_in_effect = change && (change->is_acl || (change->place.file == place.file &&
                                                 change->place.number == place.number));
    if (!change || (!is_in_effect && !adds_up(change))) {
        fputs(line, output->out);
        output->lacks_line_end = !strchr(line, '\n');
        return;
    }
    strlist_add(output->changes, xasprintf("-%.*s", (int)strcspn(line, "\r\n"), line));
    if (is_in_effect)
        write_change(output, change);
}

char *conf_edit_apply(struct conf_edit *edit, size_t file, const char *text,
                      struct strlist *changes)
{
    struct redis_conf_line place = {.file = file};
    char *result = nullptr;
    size_t size;
    struct output output = {.out = xopen_memstream(&result, &size),
                            .line_end = strstr(text, "\r\n") ? "\r\n" : "\n",
                            .changes = changes};

    for (char *line; (line = next_line(&text)); secret_free(line)) {
        place.number++;
        edit_line(edit, &output, place, line);
    }
    for (struct change *change = edit->first; change; change = change->next) {
        bool belongs_here = change->is_acl && is_the_acl_file(edit->conf, file);

        if (!change->is_applied && (belongs_here || file == 0))
            write_change(&output, change);
    }
    xclose_memstream(output.out);
    return result;
}

/* ---- Copies ---- */

/* Two lines may have the same argument, so the files of only one are taken. */
static void write_includes(const struct redis_conf *conf, size_t parent, const char *argument,
                           const char *directory, FILE *out)
{
    const struct strlist *files = redis_conf_files(conf);
    cleanup_strlist struct strlist seen = {};

    for (size_t i = parent + 1; i < files->count; i++) {
        if (!str_eq(redis_conf_includes(conf)->item[i], argument) ||
            strlist_contains(&seen, files->item[i]))
            continue;
        strlist_append(&seen, files->item[i], nullptr);
        fprintf(out, "include %s/%zu\n", directory, i);
    }
}

char *conf_edit_redirect(const struct redis_conf *conf, size_t file, const char *text,
                         const char *directory)
{
    bool is_acl_file = is_the_acl_file(conf, file);
    char *result = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&result, &size);

    for (char *line; (line = next_line(&text)); secret_free(line)) {
        cleanup_secrets struct strlist words = {};

        split(line, is_acl_file, &words);
        if (words.count == 2 && strcasecmp(words.item[0], "include") == 0)
            write_includes(conf, file, words.item[1], directory, out);
        else
            fputs(line, out);
    }
    if (file == 0 && has_acl_file(conf))
        fprintf(out, "\naclfile %s/%zu\n", directory, redis_conf_files(conf)->count - 1);
    xclose_memstream(out);
    return result;
}
