/* SPDX-License-Identifier: Apache-2.0
 *
 * See parent.h.
 */
#include "gtm/base/err.h"
