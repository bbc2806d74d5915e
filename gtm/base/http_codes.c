/* SPDX-License-Identifier: Apache-2.0
 *
 * The error codes that libcurl's results and HTTP's statuses stand for.
 */
#include "gtm/base/http_int.h"

#include <string.h>

/* curl has one code for a handshake that was refused and for one whose connection broke. It names
 * OpenSSL's error in the first case, and the system's error or the early end in the second. */
static bool handshake_was_cut(const char *error)
{
    return !strstr(error, "SSL routines") || strstr(error, "unexpected eof");
}

int http__code_of(CURLcode code, const char *error)
{
    switch (code) {
    case CURLE_OK:
        return GTM_OK;
    case CURLE_OPERATION_TIMEDOUT:
        return GTM_ETIMEOUT;
    case CURLE_COULDNT_CONNECT:
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_RESOLVE_PROXY:
        return GTM_EUNREACHABLE;
    case CURLE_OUT_OF_MEMORY:
        return GTM_ENOMEM;
    case CURLE_SSL_CONNECT_ERROR:
        return handshake_was_cut(error) ? GTM_EIO : GTM_EDENIED;
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CERTPROBLEM:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_CIPHER:
    case CURLE_SSL_ISSUER_ERROR:
        return GTM_EDENIED;
    case CURLE_RECV_ERROR: /* TLS 1.3: our certificate is judged after the handshake */
        return strstr(error, "alert") ? GTM_EDENIED : GTM_EIO;
    default:
        return GTM_EIO;
    }
}

int gtm_http_code_of_status(int status)
{
    switch (status) {
    case 401:
    case 403:
        return GTM_EDENIED;
    case 404:
        return GTM_ENOTFOUND;
    case 408:
    case 504:
        return GTM_ETIMEOUT;
    case 409:
    case 410:
        return GTM_ECONFLICT;
    case 429:
        return GTM_ELIMIT;
    default:
        return status / 100 == 2 ? GTM_OK : status >= 500 ? GTM_EIO : GTM_EINVAL;
    }
}
