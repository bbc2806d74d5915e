/* SPDX-License-Identifier: Apache-2.0
 *
 * See sign.h.
 */
#include "dns/sign/sign.h"
