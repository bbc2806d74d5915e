// SPDX-License-Identifier: Apache-2.0
//
// Finds the commands in a problem's hint, so that each can be copied. As in tests/e2e/ctl/test_hints.py, a command ends at
// punctuation or at the first word of prose. Pure.
const PROGRAM = /(?<![\w/-])(?:(?:gtmctl|etcdctl|journalctl|systemctl|apt) (?=[a-z-])|\/usr\/libexec\/gtm\/[a-z])/;
const END = /[,;:.](?: |$)|[)`]/;
const PLAIN_WORD = /^[\w@%+=:,./-]+$/;
const PROSE = new Set(
  `accepts again and before begins changes deletes ends first for has if in is keeps lacks lets lists makes must names once or
   overrides prints removes replaces restores retries returns reverts says sends shows starts stops takes then to when which
   with works`.split(/\s+/),
);

export interface HintPiece {
  text: string;
  command: boolean;
}

/** "on" is an argument at the end of a command, and prose in "on each node". */
const isProse = (word: string, last: boolean): boolean => PROSE.has(word) || (word === 'on' && !last);

/** The pieces add up to the hint. names: arguments that may look like prose. What a shell would interpret stays prose. */
export function commandsIn(hint: string, names: string[] = []): HintPiece[] {
  const found = PROGRAM.exec(hint);
  if (!found) return hint ? [{text: hint, command: false}] : [];
  const words = (hint.slice(found.index).split(END)[0] ?? '').trimEnd().split(' ');
  const end = words.findIndex((word, i) => isProse(word, i === words.length - 1) && !names.includes(word));
  const taken = end < 0 ? words : words.slice(0, end);
  const text = taken.join(' ');
  const command = taken.every((word) => PLAIN_WORD.test(word)) && (taken.length > 1 || text.startsWith('/'));
  return [
    ...(found.index ? [{text: hint.slice(0, found.index), command: false}] : []),
    {text, command},
    ...commandsIn(hint.slice(found.index + text.length), names),
  ];
}
