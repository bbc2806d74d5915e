/* SPDX-License-Identifier: Apache-2.0
 *
 * The language of gdnsd's configuration, as gdnsd.config(5) describes it. See syntax_int.h.
 */
#include "gtm/ctl/import/syntax_int.h"

#include <ctype.h>

struct parser {
    struct draft *d;
    const char *p;
    struct place at;
    unsigned depth;
};

static void value(struct parser *s, struct node *node);
static void file(struct draft *d, struct place from, struct node *node, const char *path,
                 unsigned depth);

static void fail(struct parser *s, const char *expected)
{
    if (!import__failed(s->d))
        import__say(s->d, IMPORT_ERROR, s->at, "expected %s%s", expected,
                    *s->p == 0 ? ", but the file ends: is it cut off?" : "");
    s->p = "";
}

static char peek(struct parser *s)
{
    for (;; s->p++) {
        if (*s->p == '#' || *s->p == ';')
            s->p += strcspn(s->p, "\n");
        if (!isspace((unsigned char)*s->p))
            return *s->p;
        s->at.line += *s->p == '\n';
    }
}

static bool take(struct parser *s, const char *text)
{
    if (peek(s) == 0 || strncmp(s->p, text, strlen(text)) != 0)
        return false;
    s->p += strlen(text);
    return true;
}

static const char *string(struct parser *s, const char *what)
{
    bool quoted = take(s, "\"");
    const char *start = s->p;

    for (; *s->p != 0 && strchr(quoted ? "\"" : "][}{;#,\"= \t\n", *s->p) == NULL; s->p++) {
        s->p += *s->p == '\\' && s->p[1] != 0;
        s->at.line += *s->p == '\n';
    }
    size_t len = (size_t)(s->p - start);
    gtm_buf_clear(s->d->scratch);
    if (quoted ? *s->p != '"' : len == 0 || *start == '$')
        fail(s, quoted ? "a closing quote" : what);
    else if (!import__unescape(s->d->scratch, start, len))
        fail(s, "\\001 to \\255, or a character, behind a backslash");
    else
        s->p += quoted;
    return import__copy(s->d, import__str(s->d, s->d->scratch), s->d->scratch->len);
}

/* Behind "$include{": adds what the files have to node. */
static void include(struct parser *s, struct node *node, bool as_value)
{
    struct draft *d = s->d;
    const char *path = import__join(d, import__folder(d, s->at.file), string(s, "a path"));

    if (!take(s, "}"))
        fail(s, "'}'");
    if (import__failed(d))
        return;
    bool pattern = strpbrk(path, "*?[") != NULL && d->files->look(path) == IMPORT_ABSENT;
    const struct node *paths = (pattern ? import__match : import__files)(d, s->at, path);
    if (pattern && paths->first == NULL)
        import__say(d, IMPORT_ERROR, s->at, "no file matches %s", path);
    for (const struct node *one = paths->first; one != NULL; one = one->next)
        file(d, s->at, node, one->text, s->depth + 1);
    if (node->kind == NODE_LIST && !as_value)
        fail(s, "keys in the file that is included, not a list");
}

static void members(struct parser *s, struct node *hash, char end)
{
    while (!import__failed(s->d) && peek(s) != end) {
        if (take(s, "$include{")) {
            include(s, hash, false);
        } else {
            struct node *member = import__node(s->d, hash, NODE_TEXT, s->at);
            member->key = string(s, end != 0 ? "a key or '}'" : "a key");
            if (!take(s, "=>") && !take(s, "="))
                fail(s, "'=>'");
            value(s, member);
        }
        (void)take(s, ",");
    }
}

static void value(struct parser *s, struct node *node)
{
    if (++s->depth > IMPORT_DEPTH_MAX) {
        fail(s, "less than 32 levels of brackets and includes");
    } else if (take(s, "{")) {
        node->kind = NODE_HASH;
        members(s, node, '}');
        (void)take(s, "}");
    } else if (take(s, "[")) {
        node->kind = NODE_LIST;
        while (!import__failed(s->d) && !take(s, "]")) {
            value(s, import__node(s->d, node, NODE_TEXT, s->at));
            (void)take(s, ",");
        }
    } else if (take(s, "$include{")) {
        node->kind = NODE_HASH;
        include(s, node, true);
    } else {
        node->text = string(s, "a value");
    }
    s->depth--;
}

static void file(struct draft *d, struct place from, struct node *node, const char *path,
                 unsigned depth)
{
    if (import__failed(d))
        return;
    if (depth > IMPORT_DEPTH_MAX) {
        import__say(d, IMPORT_ERROR, from, "%s includes itself, or includes nest too deep", path);
        return;
    }
    struct parser s = {d, import__file(d, from, path), {path, 1}, depth};
    if (s.p != NULL && peek(&s) == '[')
        value(&s, node);
    else if (s.p != NULL)
        members(&s, node, 0);
    if (s.p != NULL && peek(&s) != 0)
        fail(&s, "the end of the file");
}

struct node *import__vscf(struct draft *d, struct place from, const char *path)
{
    struct node *top = import__node(d, NULL, NODE_HASH, from);

    file(d, from, top, path, 0);
    if (top->kind != NODE_HASH)
        import__say(d, IMPORT_ERROR, (struct place){path, 1}, "expected keys, not a list");
    return top;
}
