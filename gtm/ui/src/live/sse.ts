// SPDX-License-Identifier: Apache-2.0
//
// Server-sent events (HTML, 9.2.6) from pieces of text. The browser's EventSource cannot send the session's key, nor tell why it
// was refused. Pure.

export interface Message {
  event: string;
  id: string | null;
  data: string;
}

export const MESSAGE_CHARS_MAX = 16 << 20;

/** A function that takes the next piece, and gives the messages that it completes. It throws past MESSAGE_CHARS_MAX. */
export function messages(): (piece: string) => Message[] {
  let rest = '';
  let event = '';
  let id: string | null = null;
  let data: string[] = [];
  let size = 0;
  return (piece) => {
    const done: Message[] = [];
    const lines = piece.split('\n');
    lines[0] = rest + (lines[0] ?? '');
    rest = lines.pop() ?? '';
    for (const raw of lines) {
      const line = raw.endsWith('\r') ? raw.slice(0, -1) : raw;
      const colon = line.indexOf(':');
      const field = colon < 0 ? line : line.slice(0, colon);
      const value = colon < 0 ? '' : line.slice(colon + 1).replace(/^ /, '');
      size += line.length;
      if (field === 'event') event = value;
      if (field === 'id') id = value;
      if (field === 'data') data.push(value);
      if (line) continue;
      if (event || data.length) done.push({event: event || 'message', id, data: data.join('\n')});
      [event, id, data, size] = ['', null, [], 0];
    }
    if (size + rest.length > MESSAGE_CHARS_MAX) throw new Error(`an event is longer than ${MESSAGE_CHARS_MAX} characters`);
    return done;
  };
}
