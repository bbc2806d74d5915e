/* SPDX-License-Identifier: Apache-2.0
 *
 * XML to JSON, by libexpat, so that all of AWS's answers are read in one way. See read.h.
 * What an element is shows with its first child or its end; only then is it added to its parent.
 */
#include "gtm/base/mem.h"
#include "gtm/providers/aws/client/read.h"

#include <expat.h>
#include <stdio.h>
#include <string.h>

#if XML_MAJOR_VERSION * 100 + XML_MINOR_VERSION < 209 /* 2.9 deprecates the old call */
#define XML_GetCurrentLineNumber64 XML_GetCurrentLineNumber
#endif

struct reading {
    XML_Parser parser;
    struct {
        char name[64];
        struct gtm_json *value; /* NULL: it has no child so far */
    } open[AWS_XML_DEPTH];
    unsigned depth, elements;
    struct gtm_json *root;
    struct gtm_buf text;
    const char *refused;
};

static void refuse(struct reading *r, const char *why)
{
    r->refused = why;
    XML_StopParser(r->parser, XML_FALSE);
}

static struct gtm_json *container(struct reading *r, bool list)
{
    struct gtm_json *parent = r->open[r->depth - 2].value;
    const char *name = r->open[r->depth - 1].name;
    if (gtm_json_type(parent) == GTM_JSON_ARRAY)
        return gtm_json_append_object(parent);
    return list ? gtm_json_add_array(parent, name) : gtm_json_add_object(parent, name);
}

static void on_start(void *arg, const char *name, const char **attributes)
{
    struct reading *r = arg;
    (void)attributes;
    if (r->refused)
        return;
    if (r->depth == AWS_XML_DEPTH || ++r->elements > AWS_XML_ELEMENTS) {
        refuse(r, "too many elements, or too deep");
        return;
    }
    if (r->depth > 0 && !r->open[r->depth - 1].value)
        r->open[r->depth - 1].value =
            container(r, strcmp(name, "member") == 0 || strcmp(name, "item") == 0);
    snprintf(r->open[r->depth].name, sizeof(r->open[0].name), "%s", name);
    r->open[r->depth].value = r->depth == 0 ? r->root : NULL;
    r->depth++;
    r->text.len = 0;
}

static void on_text(void *arg, const char *text, int len)
{
    struct reading *r = arg;
    if (r->refused || r->depth == 0 || r->open[r->depth - 1].value)
        return;
    if ((size_t)len > AWS_XML_TEXT - r->text.len)
        refuse(r, "a text is too long");
    else
        gtm_buf_add(&r->text, text, (size_t)len);
}

static void on_end(void *arg, const char *name)
{
    struct reading *r = arg;
    if (r->refused || r->open[--r->depth].value)
        return;
    struct gtm_json *parent = r->open[r->depth - 1].value;
    const char *text = r->text.len ? r->text.data : "";
    if (gtm_json_type(parent) == GTM_JSON_ARRAY)
        gtm_json_append_str(parent, text);
    else
        gtm_json_add_str(parent, name, text);
}

static void on_doctype(void *arg, const char *name, const char *system_id, const char *public_id,
                       int subset)
{
    (void)name;
    (void)system_id;
    (void)public_id;
    (void)subset;
    refuse(arg, "it has a document type");
}

/* Builders drop what they have no memory for, and a tag that is missing would mean something. */
static bool whole(const struct reading *r)
{
    char *text = r->text.failed ? NULL : gtm_json_print(r->root, false);
    bool is = text != NULL;
    gtm_free(text);
    return is;
}

static int read_all(struct reading *r, const char *text, size_t len, struct gtm_error *err)
{
    if (len > AWS_ANSWER_BYTES)
        return gtm_error_set(err, GTM_EPARSE, "it is too long");
    if (!r->parser || !r->root)
        return gtm_error_nomem(err);
    XML_SetUserData(r->parser, r);
    XML_SetElementHandler(r->parser, on_start, on_end);
    XML_SetCharacterDataHandler(r->parser, on_text);
    XML_SetStartDoctypeDeclHandler(r->parser, on_doctype);
    if (XML_Parse(r->parser, text, (int)len, XML_TRUE) != XML_STATUS_OK || r->refused)
        return gtm_error_set(
            err, GTM_EPARSE, "line %lu: %s", (unsigned long)XML_GetCurrentLineNumber64(r->parser),
            r->refused ? r->refused : XML_ErrorString(XML_GetErrorCode(r->parser)));
    return whole(r) ? GTM_OK : gtm_error_nomem(err);
}

struct gtm_json *gtm_aws_xml_parse(const char *text, size_t len, struct gtm_error *err)
{
    static const XML_Memory_Handling_Suite memory = {gtm_malloc, gtm_realloc, gtm_free};
    struct reading r = {.parser = XML_ParserCreate_MM(NULL, &memory, NULL),
                        .root = gtm_json_object()};
    int rc = read_all(&r, text, len, err);
    XML_ParserFree(r.parser);
    gtm_buf_fini(&r.text);
    if (rc == GTM_OK)
        return r.root;
    gtm_json_free(r.root);
    return NULL;
}
