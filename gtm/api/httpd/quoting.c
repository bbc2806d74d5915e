/* SPDX-License-Identifier: Apache-2.0
 *
 * To whom an error may quote a file of this host. A configuration can name any file that gtmd may
 * read, so a quotation must not give callers more than their own rights do. See httpd.h.
 */
#include "gtm/api/httpd/httpd_int.h"

#include <event2/bufferevent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define GROUPS_MAX 256 /* a caller with more gets no quotations */

struct caller {
    struct ucred cred;
    gid_t groups[GROUPS_MAX];
    socklen_t groups_bytes;
};

bool gtm_api_hides_files(const struct gtm_api_req *req)
{
    return gtm_api_is_remote(req) || req->role != GTM_API_BREAKGLASS;
}

static bool identify(const struct gtm_api_req *req, struct caller *ret)
{
    struct evhttp_connection *con = evhttp_request_get_connection(req->http);
    int fd = con ? bufferevent_getfd(evhttp_connection_get_bufferevent(con)) : -1;
    socklen_t len = sizeof(ret->cred);
    ret->groups_bytes = sizeof(ret->groups);
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &ret->cred, &len) == 0 &&
           getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, ret->groups, &ret->groups_bytes) == 0;
}

/* The bits of the mode that apply to the caller, as S_IROTH, S_IWOTH and S_IXOTH. */
static mode_t rights_of(const struct caller *who, const struct stat *st)
{
    bool member = who->cred.gid == st->st_gid;
    for (size_t i = 0; i < who->groups_bytes / sizeof(gid_t); i++)
        member |= who->groups[i] == st->st_gid;
    return st->st_mode >> (member ? 3 : 0);
}

/* The file was parsed some time ago. So nothing counts that the caller could have swapped since:
 * links, what the caller owns, folders that the caller may change. ACLs are not evaluated. */
static bool is_open_to(const struct caller *who, const char *path, bool folder)
{
    struct stat st;
    if (lstat(path, &st) != 0 || st.st_uid == who->cred.uid ||
        lgetxattr(path, "system.posix_acl_access", NULL, 0) > 0)
        return false;
    mode_t rights = rights_of(who, &st);
    if (!folder)
        return S_ISREG(st.st_mode) && st.st_nlink == 1 && (rights & S_IROTH);
    return S_ISDIR(st.st_mode) && (rights & S_IXOTH) &&
           (!(rights & S_IWOTH) || (st.st_mode & S_ISVTX));
}

bool gtm_api__may_quote(const struct gtm_api_req *req, const char *file)
{
    struct caller who;
    char path[PATH_MAX] = "";
    if (!gtm_api_hides_files(req))
        return true;
    if (gtm_api_is_remote(req) || !identify(req, &who) ||
        (file[0] != '/' && !getcwd(path, sizeof(path))))
        return false;
    size_t used = strlen(path), left = sizeof(path) - used;
    if ((size_t)snprintf(path + used, left, "/%s", file) >= left)
        return false;
    for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (!is_open_to(&who, path, true))
            return false;
        *slash = '/';
    }
    return is_open_to(&who, path, false);
}
