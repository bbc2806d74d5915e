/* SPDX-License-Identifier: Apache-2.0
 *
 * See guard_link.h. A request is one packet of words, each ended by a NUL; the answer one packet:
 * "ok", or why not.
 */
#include "gtm/base/guard_link.h"

#include "gtm/base/buf.h"
#include "gtm/base/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static int ask(int fd, const char *path, const struct gtm_buf *request, unsigned timeout_ms,
               struct gtm_error *err)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    char answer[GTM_ERROR_TEXT_BYTES] = "";
    if (strlen(path) >= sizeof(to.sun_path))
        return gtm_error_set(err, GTM_ELIMIT, "%s is too long for a socket: shorten it", path);
    memcpy(to.sun_path, path, strlen(path));
    if (connect(fd, (const struct sockaddr *)&to, sizeof(to)) != 0)
        return gtm_error_set(err,
                             errno == ENOENT || errno == ECONNREFUSED ? GTM_ENOTFOUND : GTM_EIO,
                             "its watchdog at %s: %s", path, strerror(errno));
    if (send(fd, request->data, request->len, MSG_NOSIGNAL) < 0 ||
        poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)timeout_ms) != 1 ||
        recv(fd, answer, sizeof(answer) - 1, 0) <= 0)
        return gtm_error_set(err, GTM_EIO, "its watchdog at %s does not answer: see its log", path);
    return strcmp(answer, "ok") == 0 ? GTM_OK : gtm_error_set(err, GTM_ESTATE, "%s", answer);
}

static bool agrees(const char *path, const char *word, unsigned timeout_ms)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    char answer[4] = "";
    if (strlen(path) >= sizeof(to.sun_path))
        return false;
    memcpy(to.sun_path, path, strlen(path));
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool answered = connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0 &&
                    send(fd, word, strlen(word) + 1, MSG_NOSIGNAL) > 0 &&
                    poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)timeout_ms) == 1 &&
                    recv(fd, answer, sizeof(answer) - 1, 0) > 0;
    close(fd);
    return answered && strcmp(answer, "ok") == 0;
}

bool gtm_guard_answers(const char *path, unsigned timeout_ms)
{
    return agrees(path, "ping", timeout_ms);
}

bool gtm_guard_enter(const char *path, unsigned timeout_ms)
{
    return agrees(path, "enter", timeout_ms);
}

static int send_request(const struct gtm_guard *guard, const char *verb, uint64_t ms,
                        const char *last, unsigned timeout_ms, struct gtm_error *err)
{
    struct gtm_buf request = {0};
    gtm_buf_addf(&request, "%s%c%" PRIu64 "%c%s%c%s%c%" PRIu64 "%c%s%c", verb, 0, gtm_boot_ns(), 0,
                 guard->data, 0, guard->service ? guard->service : "", 0, ms, 0, last, 0);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int rc = fd < 0 || request.failed
                 ? gtm_error_set(err, GTM_ENOMEM, "out of memory or descriptors")
                 : ask(fd, guard->socket, &request, timeout_ms, err);
    if (fd >= 0)
        close(fd);
    gtm_buf_fini(&request);
    return rc;
}

int gtm_guard_hold(const struct gtm_guard *guard, uint64_t until_ms, unsigned timeout_ms,
                   struct gtm_error *err)
{
    if (guard->standbys && !until_ms) {
        int rc = send_request(guard, "watch", GTM_GUARD_WATCH_MS, guard->standbys, timeout_ms, err);
        if (rc != GTM_ESTATE) /* a guard that refuses it must still let go of its deadline */
            return rc;
        *err = (struct gtm_error){0};
    }
    return send_request(guard, "hold", until_ms, guard->needed ? "1" : "0", timeout_ms, err);
}
