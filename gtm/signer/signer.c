/* SPDX-License-Identifier: Apache-2.0
 *
 * See signer.h.
 */
#include "gtm/signer/signer.h"
