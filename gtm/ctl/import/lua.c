/* SPDX-License-Identifier: Apache-2.0
 *
 * As much of Lua as the usual records of PowerDNS have. Nothing is run. See syntax_int.h.
 */
#include "gtm/ctl/import/syntax_int.h"

#include <ctype.h>

#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

struct parser {
    struct draft *d;
    struct place at;
    const char *p;
};

static bool expression(struct parser *s, struct node *parent, unsigned depth);

static bool take(struct parser *s, const char *text)
{
    size_t len = strlen(text);

    s->p += strspn(s->p, " \t\n");
    if (strncmp(s->p, text, len) != 0 ||
        (isalpha((unsigned char)*text) && strspn(s->p, WORD) > len))
        return false;
    s->p += len;
    return true;
}

static bool items(struct parser *s, struct node *node, const char *end, unsigned depth)
{
    while (!take(s, end)) {
        size_t len = strspn(s->p, WORD), blanks = strspn(s->p + len, " ");
        const char *key = "";
        if (len > 0 && s->p[len + blanks] == '=') {
            key = import__copy(s->d, s->p, len);
            s->p += len + blanks + 1;
        }
        if (!expression(s, node, depth + 1))
            return false;
        node->last->key = key;
        if (!take(s, ",") && !take(s, ";"))
            return take(s, end);
    }
    return true;
}

static bool expression(struct parser *s, struct node *parent, unsigned depth)
{
    if (depth > IMPORT_DEPTH_MAX)
        return false;
    if (take(s, "("))
        return expression(s, parent, depth + 1) && take(s, ")");
    struct node *node = import__node(s->d, parent, NODE_TEXT, s->at);
    if (take(s, "{")) {
        node->kind = NODE_LIST;
        return items(s, node, "}", depth);
    }
    if (take(s, "'") || take(s, "\"")) {
        size_t len = strcspn(s->p, s->p[-1] == '"' ? "\"\\" : "'\\");
        if (s->p[len] != s->p[-1])
            return false;
        node->text = import__copy(s->d, s->p, len);
        s->p += len + 1;
        return true;
    }
    size_t len = strspn(s->p, WORD);
    node->text = import__copy(s->d, s->p, len);
    s->p += len;
    if (len == 0 || isdigit((unsigned char)node->text[0]) ||
        import__among(node->text, "true false"))
        return len > 0;
    node->kind = NODE_CALL;
    return take(s, "(") && items(s, node, ")", depth);
}

static bool result(struct parser *s, struct node *chain)
{
    if (!take(s, "return") || !expression(s, chain, 0))
        return false;
    (void)take(s, ";");
    return true;
}

static bool statements(struct parser *s, struct node *chain)
{
    while (take(s, "if")) {
        do {
            if (!expression(s, chain, 0) || !take(s, "then") || !result(s, chain))
                return false;
        } while (take(s, "elseif"));
        if (take(s, "else"))
            return result(s, chain) && take(s, "end");
        if (!take(s, "end"))
            return false;
        (void)take(s, ";");
    }
    return result(s, chain);
}

struct node *import__lua(struct draft *d, struct place at, const char *text)
{
    struct parser s = {d, at, text};
    struct node *chain = import__node(d, NULL, NODE_CALL, at);

    chain->text = "if";
    if (!(take(&s, ";") ? statements(&s, chain) : expression(&s, chain, 0)))
        return NULL;
    (void)take(&s, ";");
    if (s.p[strspn(s.p, " \t\n")] != 0)
        return NULL;
    return chain->first == chain->last ? chain->first : chain;
}
