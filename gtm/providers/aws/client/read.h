/* SPDX-License-Identifier: Apache-2.0
 *
 * Reading what AWS and its users write: answers, refusals, credentials and names of regions. Pure,
 * thread-safe. Sources: botocore's service models and partitions; the AWS CLI guide.
 */
#ifndef GTM_PROVIDERS_AWS_CLIENT_READ_H
#define GTM_PROVIDERS_AWS_CLIENT_READ_H

#include "gtm/base/json.h"

#define AWS_ANSWER_BYTES (8u << 20)
#define AWS_XML_DEPTH    32
#define AWS_XML_ELEMENTS 200000
#define AWS_XML_TEXT     16384 /* bytes of one element */
#define AWS_TEXT_BYTES   400
#define AWS_TOKEN_BYTES  8192
#define AWS_URL_BYTES    160

/* What is inside the root element, as JSON: an element with <member>s or <item>s is an array, one
 * with other elements an object, any other a text. No document type, and so no entities of its own.
 * NULL with err: GTM_EPARSE, GTM_ENOMEM. */
struct gtm_json *gtm_aws_xml_parse(const char *text, size_t len, struct gtm_error *err);

struct aws_fault {
    int code;      /* a GTM_E* code */
    bool again;    /* worth another try in a moment */
    bool keys;     /* the credentials were not taken */
    char word[64]; /* AWS's: "Throttling"; "" = none */
    char text[AWS_TEXT_BYTES];
};
/* Of an answer that is no 2xx, in XML or JSON. right: "autoscaling:DeleteTags". */
void gtm_aws_fault_read(int status, const char *body, size_t len, const char *right,
                        struct aws_fault *ret);

struct aws_keys {
    char id[129], secret[257], token[AWS_TOKEN_BYTES]; /* token "" = none */
    int64_t ends_wall_ms;                              /* 0 = never */
};
/* A credentials file with profiles, or the JSON of credential_process. GTM_EPARSE, GTM_ENOTFOUND
 * (the profile), GTM_ENOMEM, with err, which quotes nothing of the text. */
int gtm_aws_keys_parse(const char *text, const char *profile, struct aws_keys *ret,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* The same for the answer of STS to AssumeRoleWithWebIdentity, or of a container's agent. */
int gtm_aws_role_keys_parse(const char *text, size_t len, bool sts, struct aws_keys *ret,
                            struct gtm_error *err) GTM_MUST_CHECK;

bool gtm_aws_region_good(const char *region);
/* AWS's own address of a service; returns out. */
const char *gtm_aws_address(const char *service, const char *region, char out[AWS_URL_BYTES]);

#endif
