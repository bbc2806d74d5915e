/* SPDX-License-Identifier: Apache-2.0
 *
 * Streams of commands. An append-only file has the writes of the stream of replication, byte for
 * byte; they differ in all that is no write. See formats.h.
 */
#include "replication/driver/redis/formats.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define SELECT     "*2\r\n$6\r\nSELECT\r\n"
#define SET_STAMP  "*3\r\n$3\r\nSET\r\n$9\r\n" RD_EPOCH_KEY "\r\n"
#define DECOYS_MAX 16u /* values that look like a SELECT */

struct piece {
    const char *at;
    size_t len;
};

/* "*3\r\n", "$5\r\n": a number that is no larger than what is left. */
static bool take_head(struct piece *rest, char mark, size_t *ret)
{
    size_t i = 1;
    *ret = 0;
    if (!rest->len || rest->at[0] != mark)
        return false;
    while (i < rest->len && rest->at[i] >= '0' && rest->at[i] <= '9' && *ret <= rest->len)
        *ret = *ret * 10 + (size_t)(rest->at[i++] - '0');
    if (i == 1 || i + 2 > rest->len || memcmp(rest->at + i, "\r\n", 2) != 0)
        return false;
    *rest = (struct piece){rest->at + i + 2, rest->len - i - 2};
    return *ret <= rest->len;
}

static bool is_word(struct piece piece, const char *word)
{
    return piece.len == strlen(word) && strncasecmp(piece.at, word, piece.len) == 0;
}

enum command_kind { FILLER, SELECTION, STAMP, WRITE };
struct command {
    enum command_kind kind;
    struct piece all, words[3];
};

static enum command_kind kind_of(const struct piece words[3])
{
    if (is_word(words[0], "select"))
        return SELECTION;
    if (is_word(words[1], RD_EPOCH_KEY))
        return is_word(words[0], "set") ? STAMP : FILLER;
    return is_word(words[0], "ping") || is_word(words[0], "replconf") ||
                   is_word(words[0], "publish") || is_word(words[0], "spublish")
               ? FILLER
               : WRITE;
}

static bool take_command(struct piece *rest, struct command *ret)
{
    size_t count, len;
    *ret = (struct command){FILLER, *rest, {{"", 0}, {"", 0}, {"", 0}}};
    const char *end = rest->len && rest->at[0] == '#' ? memchr(rest->at, '\n', rest->len) : NULL;
    if (end) { /* aof-timestamp-enabled */
        *rest = (struct piece){end + 1, rest->len - (size_t)(end + 1 - rest->at)};
        return true;
    }
    if (!take_head(rest, '*', &count) || !count)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (!take_head(rest, '$', &len) || len + 2 > rest->len)
            return false;
        if (i < 3)
            ret->words[i] = (struct piece){rest->at, len};
        *rest = (struct piece){rest->at + len + 2, rest->len - len - 2};
    }
    ret->all.len -= rest->len;
    ret->kind = kind_of(ret->words);
    return true;
}

static bool is_whole(struct piece rest)
{
    struct command command;
    while (rest.len)
        if (!take_command(&rest, &command))
            return false;
    return true;
}

/* One inside a value is told by the end of that value, which is no command. */
static struct piece last_select(const char *stream, size_t len)
{
    struct command command;
    unsigned decoys = 0;
    for (size_t at = len; at-- > 0 && decoys < DECOYS_MAX;) {
        struct piece rest = {stream + at, len - at};
        if (*rest.at != '*' || rest.len < strlen(SELECT) ||
            memcmp(rest.at, SELECT, strlen(SELECT)) != 0)
            continue;
        if (take_command(&rest, &command) && is_whole(rest))
            return command.all;
        decoys++;
    }
    return (struct piece){"", 0};
}

int64_t rd_extract_writes(const char *stream, size_t len, size_t from, struct gtm_buf *out)
{
    struct piece select = last_select(stream, from);
    struct command command;
    bool in_multi = false;
    int64_t count = 0;
    for (struct piece rest = {len ? stream + from : "", len - from}; rest.len;) {
        if (!take_command(&rest, &command))
            return -1;
        select = command.kind == SELECTION ? command.all : select;
        if (command.kind != WRITE)
            continue;
        count += !in_multi;
        in_multi =
            is_word(command.words[0], "multi") || (in_multi && !is_word(command.words[0], "exec"));
        gtm_buf_add(out, select.at, select.len);
        gtm_buf_add(out, command.all.at, command.all.len);
        select.len = 0;
    }
    return out->failed ? -1 : count;
}

int64_t rd_bytes_after_stamp(const char *stream, size_t len)
{
    struct command command;
    int64_t bytes = -1;
    for (struct piece rest = {stream, len}; rest.len;) {
        if (!take_command(&rest, &command))
            return -1;
        if (command.kind == STAMP)
            bytes = 0;
        else if (command.kind == WRITE && bytes >= 0)
            bytes += (int64_t)command.all.len;
    }
    return bytes;
}

static struct rd_stamp stamp_of(const struct command *command)
{
    const struct piece *value = &command->words[2];
    char text[RD_STAMP_BYTES];
    struct rd_stamp stamp;
    snprintf(text, sizeof(text), "%.*s", (int)(value->len < sizeof(text) ? value->len : 0),
             value->at);
    rd_parse_stamp(text, &stamp);
    return stamp;
}

/* From that epoch key on. len 0: it is not there. */
static struct piece find_stamp(const char *file, size_t len, const struct rd_fork *fork)
{
    for (const char *at = file;
         len && (at = memmem(at, len - (size_t)(at - file), SET_STAMP, strlen(SET_STAMP))); at++) {
        struct piece rest = {at, len - (size_t)(at - file)}, all = rest;
        struct command command;
        if (!take_command(&rest, &command))
            continue;
        struct rd_stamp stamp = stamp_of(&command);
        if (stamp.timeline == fork->timeline && stamp.offset == fork->offset)
            return all;
    }
    return (struct piece){"", 0};
}

int64_t rd_find_fork(const char *file, size_t len, const struct rd_fork *fork, bool *ret_whole)
{
    struct command command;
    uint64_t bytes = 0;
    int64_t found = -1;
    *ret_whole = true;
    for (struct piece rest = find_stamp(file, len, fork); fork->timeline && rest.len;) {
        if (!take_command(&rest, &command))
            return -1;
        if (command.kind == STAMP)
            *ret_whole &= stamp_of(&command).disk == RD_DISK_ALL;
        bytes += command.kind == WRITE ? command.all.len : 0;
        if (found < 0 && bytes == fork->bytes)
            found = rest.at - file;
    }
    return found;
}
