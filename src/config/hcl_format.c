/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hcl_format.c — first all words, comments among them; then each body and list is read whole and written, the inner
 * ones first, since how wide its keys are must be known.
 *
 * The text has been parsed before, so its grammar, depth and size are not checked here again.
 */
#include "config/hcl_format.h"

#include <string.h>

#include "config/hcl.h"
#include "config/hcl_lex.h"

#define INDENT 2

struct word {
    enum hcl_token_kind kind;
    bool is_comment; /* then kind says nothing */
    const char *text;
    int line, last_line;
};

/* `key "label" = value` in a body, a value alone in a list, or neither: comments before the closing bracket. */
struct entry {
    const struct word *const *before; /* comments above it, n_before of them */
    size_t n_before;
    const char *key;     /* with its labels; NULL in lists */
    const char *value;   /* its first line without indentation, the others with theirs; NULL: no value either */
    const char *comment; /* behind it on its line, or NULL */
    int line;
    bool is_assigned;
};

struct entries {
    struct entry *list;
    size_t n;
};

struct formatter {
    struct arena *arena;
    struct buf words;      /* struct word */
    const struct word *at; /* the next one */
};

/* ---- Words ---- */

/* Without blanks at the ends of its lines, whatever ends them. */
static const char *tidy(struct arena *arena, const char *text, size_t len)
{
    char *copy = arena_alloc(arena, len + 1), *out = copy;
    for (size_t i = 0; i <= len; i++) {
        if (i < len && text[i] != '\n') {
            *out++ = text[i];
            continue;
        }
        while (out > copy && strchr(" \t\r", out[-1]) != NULL)
            out--;
        *out++ = i < len ? '\n' : '\0';
    }
    return copy;
}

static int count_breaks(const char *text)
{
    int n = 0;
    for (; *text != '\0'; text++)
        n += *text == '\n';
    return n;
}

static void add_comment(void *arg, const char *source, size_t len, int line)
{
    struct formatter *f = arg;
    struct word word = {.is_comment = true, .text = tidy(f->arena, source, len), .line = line};
    word.last_line = line + count_breaks(word.text);
    buf_put(&f->words, &word, sizeof word);
}

/* A here-document ends in its marker, which may have blanks behind it; else a token has none at its end. */
static const char *token_text(struct arena *arena, const char *from, const char *to)
{
    while (to > from && strchr(" \t\r", to[-1]) != NULL)
        to--;
    return arena_strndup(arena, from, (size_t)(to - from));
}

/* Commas are left out: nothing needs them to be told apart. */
static int read_words(struct formatter *f, const char *text, size_t len, struct err *err)
{
    struct hcl_lexer lexer;
    struct hcl_token token = {.kind = HCL_COMMA};
    int rc = OK;
    hcl_lexer_init(&lexer, text, len, f->arena, err);
    lexer.on_comment = add_comment;
    lexer.on_comment_arg = f;
    while (rc == OK && token.kind != HCL_END) {
        rc = hcl_lexer_next(&lexer, &token);
        if (rc != OK || token.kind == HCL_COMMA)
            continue;
        struct word word = {.kind = token.kind,
                            .text = token_text(f->arena, token.source, lexer.at),
                            .line = token.line,
                            .last_line = lexer.line};
        buf_put(&f->words, &word, sizeof word);
    }
    hcl_lexer_close(&lexer);
    f->at = (const struct word *)f->words.data;
    return rc;
}

static bool at_kind(const struct formatter *f, enum hcl_token_kind kind)
{
    return !f->at->is_comment && f->at->kind == kind;
}

/* ---- Entries ---- */

static void take_comments(struct formatter *f, struct buf *before)
{
    for (; f->at->is_comment; f->at++)
        buf_put(before, &f->at, sizeof f->at);
}

/* What stands behind the entry on its line, and is the line's last word. */
static void take_line_comment(struct formatter *f, struct entry *entry)
{
    int line = f->at[-1].last_line;
    bool is_last = f->at->is_comment && f->at->line == line && f->at->last_line == line &&
                   (f->at[1].line != line || (!f->at[1].is_comment && f->at[1].kind == HCL_END));
    if (is_last)
        entry->comment = f->at++->text;
}

/* Names, labels and `=`. Comments among them go above. */
static void take_key(struct formatter *f, struct entry *entry, struct buf *before)
{
    while (at_kind(f, HCL_NAME) || at_kind(f, HCL_STRING)) {
        entry->key = entry->key == NULL ? f->at->text : arena_printf(f->arena, "%s %s", entry->key, f->at->text);
        f->at++;
        take_comments(f, before);
    }
    if (!at_kind(f, HCL_EQUALS))
        return;
    entry->is_assigned = true;
    f->at++;
    take_comments(f, before);
}

static const char *take_value(struct formatter *f, int depth);

static struct entry take_entry(struct formatter *f, int depth, enum hcl_token_kind end)
{
    struct buf before = BUF_INIT;
    struct entry entry = {0};
    take_comments(f, &before);
    entry.line = f->at->line;
    if (!at_kind(f, end)) {
        if (end != HCL_CLOSE_BRACKET)
            take_key(f, &entry, &before);
        entry.value = take_value(f, depth);
        take_line_comment(f, &entry);
    }
    entry.n_before = before.len / sizeof f->at;
    entry.before = arena_dup(f->arena, before.data, before.len);
    buf_close(&before);
    return entry;
}

/* Up to the closing word, which is taken too. */
static struct entries take_entries(struct formatter *f, int depth, enum hcl_token_kind end)
{
    struct buf list = BUF_INIT;
    struct entries entries;
    while (!at_kind(f, end)) {
        struct entry entry = take_entry(f, depth, end);
        buf_put(&list, &entry, sizeof entry);
    }
    f->at++;
    entries.n = list.len / sizeof *entries.list;
    entries.list = arena_dup(f->arena, list.data, list.len);
    buf_close(&list);
    return entries;
}

/* ---- Writing ---- */

static void put_blanks(struct buf *out, size_t n)
{
    buf_printf(out, "%*s", (int)n, "");
}

/* Lines that were empty between comments, or below them, stay; several become one. */
static void put_comments(struct buf *out, const struct entry *entry, int depth)
{
    for (size_t i = 0; i < entry->n_before; i++) {
        const struct word *comment = entry->before[i];
        bool is_last = i + 1 == entry->n_before;
        int next_line = is_last ? entry->line : entry->before[i + 1]->line;
        put_blanks(out, (size_t)depth * INDENT);
        buf_printf(out, "%s\n", comment->text);
        if (next_line > comment->last_line + 1 && !(is_last && entry->value == NULL))
            buf_puts(out, "\n");
    }
}

static bool is_one_line(const struct entry *entry)
{
    return entry->value != NULL && strchr(entry->value, '\n') == NULL;
}

/* Whether an entry goes with the one above: `=` below `=`, without an empty line between. */
static bool belongs_to(const struct entry *entry, const struct entry *above)
{
    bool is_above_short =
        above->n_before == 0 || (above->n_before == 1 && above->before[0]->line == above->before[0]->last_line);
    return entry->line == above->line + 1 && entry->n_before == 0 && is_one_line(entry) && is_one_line(above) &&
           is_above_short && strchr(above->key, '\n') == NULL;
}

struct widths {
    size_t key, value;
};

static struct widths measure(const struct entry *from, const struct entry *to)
{
    struct widths widths = {0};
    for (; from < to; from++) {
        if (from->is_assigned && strlen(from->key) > widths.key)
            widths.key = strlen(from->key);
        if (is_one_line(from) && strlen(from->value) > widths.value)
            widths.value = strlen(from->value);
    }
    return widths;
}

static void put_line_comment(struct buf *out, const struct entry *entry, const struct widths *widths)
{
    size_t len = is_one_line(entry) ? strlen(entry->value) : widths->value;
    if (entry->comment == NULL)
        return;
    put_blanks(out, 1 + (len < widths->value ? widths->value - len : 0));
    buf_puts(out, entry->comment);
}

static void put_item(struct buf *out, const struct entry *entry, const struct widths *widths, int depth)
{
    put_comments(out, entry, depth);
    if (entry->value == NULL)
        return;
    put_blanks(out, (size_t)depth * INDENT);
    buf_printf(out, "%-*s %s%s", entry->is_assigned ? (int)widths->key : 0, entry->key, entry->is_assigned ? "= " : "",
               entry->value);
    put_line_comment(out, entry, widths);
    buf_puts(out, "\n");
}

static void put_body(struct buf *out, const struct entries *entries, int depth)
{
    const struct entry *at = entries->list, *end = at + entries->n, *next;
    for (; at < end; at = next) {
        for (next = at + 1; next < end && belongs_to(next, next - 1); next++)
            ;
        struct widths widths = measure(at, next);
        if (at > entries->list)
            buf_puts(out, "\n");
        for (; at < next; at++)
            put_item(out, at, &widths, depth);
    }
}

static void put_element(struct buf *out, const struct entry *entry, const struct widths *widths, int depth)
{
    put_comments(out, entry, depth);
    if (entry->value == NULL)
        return;
    put_blanks(out, (size_t)depth * INDENT);
    buf_puts(out, entry->value);
    if (strncmp(entry->value, "<<", 2) == 0) { /* nothing may stand behind its marker */
        buf_puts(out, "\n");
        put_blanks(out, (size_t)depth * INDENT);
    }
    buf_puts(out, ",");
    put_line_comment(out, entry, widths);
    buf_puts(out, "\n");
}

static void put_long_list(struct buf *out, const struct entries *entries, int depth)
{
    struct widths widths = measure(entries->list, entries->list + entries->n);
    for (size_t i = 0; i < entries->n; i++) {
        if (i > 0 && (entries->list[i].n_before > 0 || entries->list[i - 1].n_before > 0))
            buf_puts(out, "\n");
        put_element(out, &entries->list[i], &widths, depth);
    }
}

/* Whether a list fits on the line of its bracket: it did before, and has no comments. */
static bool is_short_list(const struct entries *entries, int line)
{
    for (size_t i = 0; i < entries->n; i++) {
        const struct entry *entry = &entries->list[i];
        if (entry->line != line || entry->n_before > 0 || entry->comment != NULL || !is_one_line(entry))
            return false;
    }
    return true;
}

static void put_list(struct buf *out, const struct entries *entries, int line, int depth)
{
    bool is_short = is_short_list(entries, line);
    buf_puts(out, is_short ? "[" : "[\n");
    if (!is_short) {
        put_long_list(out, entries, depth + 1);
        put_blanks(out, (size_t)depth * INDENT);
    }
    for (size_t i = 0; is_short && i < entries->n; i++)
        buf_printf(out, "%s%s", i > 0 ? ", " : "", entries->list[i].value);
    buf_puts(out, "]");
}

static void put_object(struct buf *out, const struct entries *entries, int depth)
{
    buf_puts(out, entries->n > 0 ? "{\n" : "{");
    put_body(out, entries, depth + 1);
    if (entries->n > 0)
        put_blanks(out, (size_t)depth * INDENT);
    buf_puts(out, "}");
}

static const char *take_value(struct formatter *f, int depth)
{
    const struct word *first = f->at++;
    struct buf out = BUF_INIT;
    struct entries entries;
    if (first->kind != HCL_OPEN_BRACE && first->kind != HCL_OPEN_BRACKET)
        return first->text;
    if (first->kind == HCL_OPEN_BRACE) {
        entries = take_entries(f, depth + 1, HCL_CLOSE_BRACE);
        put_object(&out, &entries, depth);
    } else {
        entries = take_entries(f, depth + 1, HCL_CLOSE_BRACKET);
        put_list(&out, &entries, first->line, depth);
    }
    const char *text = arena_strndup(f->arena, buf_str(&out), out.len);
    buf_close(&out);
    return text;
}

/* ---- The door ---- */

static int check(const char *text, size_t len, struct err *err)
{
    struct hcl *hcl;
    int rc = hcl_parse(text, len, &hcl, err);
    if (rc != OK)
        return rc;
    if (hcl_is_json(hcl))
        rc = err_set(err, ERR_INVALID, "this is JSON, and only HCL is formatted");
    hcl_free(hcl);
    return rc;
}

int hcl_format(const char *text, size_t len, struct buf *ret, struct err *err)
{
    struct arena arena;
    struct formatter f = {.arena = &arena, .words = BUF_INIT};
    int rc = check(text, len, err);
    if (rc != OK)
        return rc;
    arena_init(&arena);
    rc = read_words(&f, text, len, err);
    if (rc == OK) {
        struct entries entries = take_entries(&f, 0, HCL_END);
        put_body(ret, &entries, 0);
    }
    buf_close(&f.words);
    arena_close(&arena);
    return rc;
}
