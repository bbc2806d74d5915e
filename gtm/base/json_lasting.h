/* SPDX-License-Identifier: Apache-2.0
 *
 * For a command that reads a large JSON text, prints it and exits. A third of its time would go to
 * allocating and freeing the values one by one.
 */
#ifndef GTM_BASE_JSON_LASTING_H
#define GTM_BASE_JSON_LASTING_H

/* From now on, values take the next bytes of one region of 1 GiB, and their memory is not used
 * again when they are freed. Beyond that, or if the system refuses the region, they are allocated
 * as before. No other thread may use JSON during this call or after it. */
void gtm_json_keep_until_exit(void);

#endif
