/* SPDX-License-Identifier: Apache-2.0
 *
 * See key.h.
 */
#include "dns/key/key.h"
