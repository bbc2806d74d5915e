/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl zone sign, ds, keys, roll, unsign, cancel, vouch and backup, and node forget: the keys of
 * signed zones. Exit codes as in commands.h.
 */
#ifndef GTM_CTL_CMD_KEYS_H
#define GTM_CTL_CMD_KEYS_H

#include "gtm/ctl/commands.h"

#define CTL_OPT_SIGN   (UINT64_C(1) << 41)
#define CTL_OPT_VOUCH  (UINT64_C(1) << 42)
#define CTL_OPT_CDS    (UINT64_C(1) << 43)
#define CTL_OPT_ANYWAY (UINT64_C(1) << 45)
#define CTL_KEYS_ORDER (CTL_OPT_OUTPUT | CTL_OPT_DRY_RUN | CTL_OPT_REASON)

int ctl_zone_sign(struct ctl *ctl);
int ctl_zone_ds(struct ctl *ctl);
int ctl_zone_keys(struct ctl *ctl);
int ctl_zone_roll(struct ctl *ctl);
int ctl_zone_unsign(struct ctl *ctl);
int ctl_zone_cancel(struct ctl *ctl);
int ctl_zone_vouch(struct ctl *ctl);
int ctl_zone_backup(struct ctl *ctl);
int ctl_node_forget(struct ctl *ctl);

/* Rows of ctl_commands. */
/* clang-format off */
#define CTL_ZONE_KEY_COMMANDS                                                                      \
    {"zone", "sign", "ZONE", 1, 1, CTL_KEYS_ORDER | CTL_OPT_SIGN, "give a zone its DNSSEC keys",   \
     "  Makes one ECDSA P-256 key for all nodes. The zone is signed once it also has\n"            \
     "  dnssec: {sign: true}, in either order. Repeating it changes nothing.\n"                    \
     "  --import FILE takes BIND's files instead, once for each key: name the K*.key or the\n"     \
     "  K*.private.\n"                                                                             \
     "  Example:\n"                                                                                \
     "    gtmctl zone sign example.com\n",                                                         \
     ctl_zone_sign},                                                                               \
    {"zone", "ds", "ZONE", 1, 1, CTL_OPT_OUTPUT | CTL_OPT_WAIT,                                    \
     "the DS record for the registrar, once it is safe",                                           \
     "  Until every name server has served the signed zone for its longest TTL it says what it\n"  \
     "  waits for, with exit 7. --wait waits for that, with --timeout at most so long.\n",         \
     ctl_zone_ds},                                                                                 \
    {"zone", "keys", "[ZONE]", 0, 1, CTL_OPT_OUTPUT | CTL_OPT_WATCH,                               \
     "a zone's keys, what they wait for, and what each node serves", NULL, ctl_zone_keys},         \
    {"zone", "roll", "ZONE [zsk|ksk]", 1, 2, CTL_KEYS_ORDER | CTL_OPT_SIGN,                        \
     "replace a key by a new one",                                                                 \
     "  Without zsk or ksk: the zsk, or else the only key. It goes on by itself, step by step. A\n"\
     "  roll of the ksk, or of the only key, waits until the parent has the new DS instead of\n"   \
     "  the old: zone ds shows it. Another --algorithm replaces all keys, --import gives them.\n", \
     ctl_zone_roll},                                                                               \
    {"zone", "unsign", "ZONE", 1, 1, CTL_KEYS_ORDER | CTL_OPT_YES | CTL_OPT_CDS | CTL_OPT_ANYWAY,  \
     "go back to unsigned answers",                                                                \
     "  Refused while the parent is seen to have a DS. The zone stays signed until no cache can\n" \
     "  have one. Then its keys are destroyed. Keys that all nodes have lost take --anyway.\n",    \
     ctl_zone_unsign},                                                                             \
    {"zone", "cancel", "ZONE", 1, 1, CTL_KEYS_ORDER,                                               \
     "end a roll that has not switched, or the way back to unsigned", NULL, ctl_zone_cancel},      \
    {"zone", "vouch", "ZONE", 1, 1, CTL_KEYS_ORDER | CTL_OPT_YES | CTL_OPT_VOUCH | CTL_OPT_ANYWAY, \
     "say that a parent which cannot be asked has done what is waited for",                        \
     "  The TTL of the DS is still waited for. If the word is wrong, validating resolvers lose\n"  \
     "  the zone. When the opposite is seen it takes --anyway.\n",                                 \
     ctl_zone_vouch},                                                                              \
    {"zone", "backup", "ZONE", 1, 1, CTL_KEYS_ORDER,                                               \
     "have gtmd write a zone's private keys as BIND's files",                                      \
     "  Into a new folder in its data_dir, and only when asked over its socket.\n"                 \
     "  zone sign --import reads them again.\n",                                                   \
     ctl_zone_backup}
#define CTL_NODE_FORGET_COMMAND                                                                    \
    {"node", "forget", "NODE", 1, 1, CTL_KEYS_ORDER | CTL_OPT_YES,                                 \
     "keys wait no more for a name server that is gone",                                           \
     "  Only for one that answers no more: it would go on with old keys, or with none.\n",         \
     ctl_node_forget}
/* clang-format on */

#endif
