/* SPDX-License-Identifier: Apache-2.0
 *
 * See chain.h.
 */
#include "dns/proof/chain.h"
