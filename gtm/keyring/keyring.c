/* SPDX-License-Identifier: Apache-2.0
 *
 * See keyring.h.
 */
#include "gtm/base/err.h"
