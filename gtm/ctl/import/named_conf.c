/* SPDX-License-Identifier: Apache-2.0
 *
 * The language of named.conf. No message quotes the text, which has secrets. See syntax_int.h.
 */
#include "gtm/ctl/import/syntax_int.h"

#include <ctype.h>

struct parser {
    struct draft *d;
    const char *p, **folder;
    struct place at;
};

static void statements(struct parser *s, struct node *block, char end, unsigned depth);

static void fail(struct parser *s, const char *expected)
{
    if (!import__failed(s->d))
        import__say(s->d, IMPORT_ERROR, s->at, "expected %s%s", expected,
                    *s->p == 0 ? ", but the file ends: is it cut off?" : "");
    s->p = "";
}

static void pass(struct parser *s, size_t len)
{
    for (; len > 0; len--)
        s->at.line += *s->p++ == '\n';
}

static bool at_comment(const char *p)
{
    return *p == '#' || (*p == '/' && (p[1] == '/' || p[1] == '*'));
}

static char peek(struct parser *s)
{
    while (isspace((unsigned char)*s->p) || at_comment(s->p)) {
        bool block = *s->p == '/' && s->p[1] == '*';
        const char *end = block ? strstr(s->p + 2, "*/") : NULL;
        if (block && end == NULL)
            fail(s, "the end of this comment");
        else if (block)
            pass(s, (size_t)(end + 2 - s->p));
        else
            pass(s, at_comment(s->p) ? strcspn(s->p, "\n") : 1);
    }
    return *s->p;
}

static const char *word(struct parser *s)
{
    size_t quoted = *s->p == '"', len = 1;

    if (quoted != 0)
        while (s->p[len] != 0 && s->p[len] != '"')
            len += s->p[len] == '\\' && s->p[len + 1] != 0 ? 2 : 1;
    else if (*s->p != '!')
        while (s->p[len] != 0 && strchr("{};\" \t\n", s->p[len]) == NULL && !at_comment(s->p + len))
            len++;
    if (quoted != 0 && s->p[len] == 0) {
        fail(s, "a closing quote");
        return "";
    }
    const char *text = import__copy(s->d, s->p + quoted, len - quoted);
    pass(s, len + quoted);
    return text;
}

static void file(struct parser *from, struct node *block, const char *path, unsigned depth)
{
    struct parser s = {from->d, import__file(from->d, from->at, path), from->folder, {path, 1}};

    if (s.p != NULL)
        statements(&s, block, 0, depth);
}

static void include(struct parser *s, struct node *block, const char *name, unsigned depth)
{
    const char *path = import__join(s->d, *s->folder, name);

    if (strpbrk(name, "*?[") == NULL) {
        file(s, block, path, depth + 1);
        return;
    }
    const struct node *paths = import__match(s->d, s->at, path);
    if (paths->first == NULL)
        import__say(s->d, IMPORT_ERROR, s->at, "no file matches %s", path);
    for (const struct node *n = paths->first; n != NULL; n = n->next)
        file(s, block, n->text, depth + 1);
}

static void statements(struct parser *s, struct node *block, char end, unsigned depth)
{
    if (depth > IMPORT_DEPTH_MAX)
        fail(s, "less than 32 levels of braces and includes: does a file include itself?");
    while (!import__failed(s->d) && peek(s) != end) {
        struct node all = {.kind = NODE_CALL, .at = s->at, .text = ""};
        while (!import__failed(s->d) && peek(s) != ';') {
            if (*s->p == 0 || *s->p == '}') {
                fail(s, all.first != NULL ? "';'" : end != 0 ? "'}'" : "a statement");
            } else if (*s->p == '{') {
                s->p++;
                statements(s, import__node(s->d, &all, NODE_LIST, s->at), '}', depth + 1);
                s->p += *s->p == '}';
            } else {
                import__node(s->d, &all, NODE_TEXT, s->at)->text = word(s);
            }
        }
        s->p += *s->p == ';';
        if (all.first == NULL || import__failed(s->d))
            continue;
        all.key = import__lower(s->d, all.first->text); /* BIND reads keywords in any case */
        all.text = all.first->next != NULL ? all.first->next->text : "";
        if (same(all.key, "directory"))
            *s->folder = import__join(s->d, *s->folder, all.text);
        if (same(all.key, "include"))
            include(s, block, all.text, depth);
        else
            *import__node(s->d, block, NODE_CALL, all.at) = all;
    }
}

struct node *import__named_conf(struct draft *d, const char *path, const char **folder)
{
    struct parser start = {d, "", folder, {path, 0}};
    struct node *top = import__node(d, NULL, NODE_LIST, start.at);

    *folder = import__folder(d, path);
    file(&start, top, path, 0);
    return top;
}
