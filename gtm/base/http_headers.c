/* SPDX-License-Identifier: Apache-2.0
 *
 * Headers that mean something to the client itself: Retry-After, and a request's signature.
 */
#include "gtm/base/clock.h"
#include "gtm/base/http_int.h"

#include <stdio.h>
#include <string.h>

#define RETRY_AFTER_MAX_S 86400
#define SCOPE_PART_MAX    63

static const char *header_of(CURL *easy, const char *name)
{
    struct curl_header *header = NULL;
    return curl_easy_header(easy, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value
                                                                                   : NULL;
}

/* A date counts from the answer's own Date, so that a clock that is off changes nothing. */
uint64_t http__retry_after_ms(CURL *easy)
{
    const char *text = header_of(easy, "Retry-After");
    int64_t seconds = 0;
    if (!text)
        return 0;
    if (text[strspn(text, "0123456789")] == 0) {
        for (; *text && seconds <= RETRY_AFTER_MAX_S; text++)
            seconds = seconds * 10 + (*text - '0');
    } else {
        int64_t then = curl_getdate(text, NULL);
        const char *date = header_of(easy, "Date");
        int64_t now = date ? curl_getdate(date, NULL) : -1;
        seconds = then - (now >= 0 ? now : gtm_wall_ms(gtm_clock_system()) / 1000);
    }
    if (seconds <= 0)
        return 0;
    return (uint64_t)(seconds < RETRY_AFTER_MAX_S ? seconds : RETRY_AFTER_MAX_S) * 1000u;
}

static bool scope_part_good(const char *part)
{
    size_t len = part ? strspn(part, "abcdefghijklmnopqrstuvwxyz0123456789-") : 0;
    return len > 0 && len <= SCOPE_PART_MAX && part[len] == 0;
}

bool http__sign_good(const struct gtm_http_ask *ask)
{
    const struct gtm_http_sign *sign = ask->sign;
    return strcmp(ask->method, "POST") == 0 && !strchr(ask->url, '?') &&
           scope_part_good(sign->region) && scope_part_good(sign->service) && sign->key_id &&
           sign->secret && !strpbrk(sign->key_id, " \r\n");
}

/* All four parts: curl would guess the last two from the host's name. */
bool http__sign(CURL *easy, const struct gtm_http_ask *ask)
{
    const struct gtm_http_sign *sign = ask->sign;
    char parts[2 * SCOPE_PART_MAX + 16];
    snprintf(parts, sizeof(parts), "aws:amz:%s:%s", sign->region, sign->service);
    return curl_easy_setopt(easy, CURLOPT_AWS_SIGV4, parts) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_USERNAME, sign->key_id) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_PASSWORD, sign->secret) == CURLE_OK;
}
