/* SPDX-License-Identifier: Apache-2.0
 *
 * TLS on rd->link, for a drill's ledger in a group with tls-replication. It uses the files that the
 * server of this host replicates with, and checks the other's chain but not its name, as Redis
 * does. Debian's hiredis has no TLS, so it only formats commands and parses answers here.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

void rd_end_tls(struct rd *rd)
{
    SSL_free(rd->tls);
    rd->tls = NULL;
}

void rd_free_tls(struct rd *rd)
{
    rd_end_tls(rd);
    SSL_CTX_free(rd->tls_files);
    rd->tls_files = NULL;
}

void rd_name_tls_files(const struct rd *rd, struct repl_tls_files *ret)
{
    const struct rd_conf *conf = &rd->conf;
    *ret = (struct repl_tls_files){.known = true};
    if (!rd_number(rd, "tls-port") && !conf->tls_replication)
        return;
    snprintf(ret->server.cert, sizeof(ret->server.cert), "%.255s", conf->identities[0].cert);
    snprintf(ret->server.ca, sizeof(ret->server.ca), "%.255s", conf->ca_file);
    snprintf(ret->client.cert, sizeof(ret->client.cert), "%.255s", conf->identities[1].cert);
}

static bool load_files(struct rd *rd, SSL_CTX *ctx)
{
    struct rd_conf *conf = &rd->conf;
    struct rd_identity *own = &conf->identities[conf->identities[1].cert[0] != '\0'];
    char *cert = gtm_fs_join(rd->data, own->cert), *key = gtm_fs_join(rd->data, own->key);
    char *file = gtm_fs_join(rd->data, conf->ca_file), *dir = gtm_fs_join(rd->data, conf->ca_dir);
    SSL_CTX_set_default_passwd_cb_userdata(ctx, own->passphrase); /* never NULL: it would prompt */
    bool good = cert && key && file && dir && SSL_CTX_use_certificate_chain_file(ctx, cert) == 1 &&
                SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM) == 1 &&
                SSL_CTX_load_verify_locations(ctx, conf->ca_file[0] ? file : NULL,
                                              conf->ca_dir[0] ? dir : NULL) == 1;
    gtm_free(cert);
    gtm_free(key);
    gtm_free(file);
    gtm_free(dir);
    return good;
}

bool rd_start_tls(struct rd *rd, const char *peer)
{
    ERR_clear_error();
    if (!rd->tls_files) { /* loading them costs more than many handshakes */
        rd->tls_files = SSL_CTX_new(TLS_client_method());
        if (rd->tls_files && !load_files(rd, rd->tls_files))
            rd_free_tls(rd);
    }
    rd->tls = rd->tls_files ? SSL_new(rd->tls_files) : NULL;
    if (rd->tls) {
        SSL_set_verify(rd->tls, SSL_VERIFY_PEER, NULL);
        if (SSL_set_fd(rd->tls, rd->link->fd) == 1 && SSL_connect(rd->tls) == 1)
            return true;
    }
    const char *why = ERR_reason_error_string(ERR_peek_last_error());
    rd_fail(rd, GTM_EIO, "the agent cannot speak TLS to %s (%s): check the tls- settings in %s",
            peer, why ? why : "no answer", rd->member->config);
    ERR_clear_error();
    rd_end_tls(rd);
    rd_disconnect(&rd->link);
    return false;
}

redisReply *rd_tls_read_reply(struct rd *rd)
{
    redisContext *link = rd->link;
    char chunk[16384];
    void *reply = NULL;
    size_t done = 0, queued = sdslen(link->obuf);
    bool good = !queued || SSL_write_ex(rd->tls, link->obuf, queued, &done) == 1;
    sdsclear(link->obuf);
    while (good && redisReaderGetReply(link->reader, &reply) == REDIS_OK && !reply)
        good = SSL_read_ex(rd->tls, chunk, sizeof(chunk), &done) == 1 &&
               redisReaderFeed(link->reader, chunk, done) == REDIS_OK;
    ERR_clear_error();
    return reply;
}
