/* SPDX-License-Identifier: Apache-2.0
 *
 * The ids of an operation's trace (W3C Trace Context 3.2.2), as lower-case hex. They follow from
 * the operation's id alone, so every node and every version comes to the same. A parent has no
 * parent: whoever begins a part of a part names the first operation. Any thread.
 */
#ifndef GTM_MODEL_TRACE_H
#define GTM_MODEL_TRACE_H

#define GTM_TRACE_ID_BYTES 33 /* with the NUL */
#define GTM_SPAN_ID_BYTES  17

/* parent: "" = none. Pure. False: out of memory. */
bool gtm_trace_id(const char *operation, const char *parent, char out[GTM_TRACE_ID_BYTES]);
/* part: "" for the operation itself. The same. */
bool gtm_span_id(const char *operation, const char *part, char out[GTM_SPAN_ID_BYTES]);
/* So that log lines of this operation can name its trace. */
void gtm_trace_tell_log(const char *operation, const char *parent);

#endif
