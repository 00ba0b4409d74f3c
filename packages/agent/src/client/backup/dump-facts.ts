// SPDX-License-Identifier: MPL-2.0
// Facts that a database states about itself, such as its tables' rows. They end its dump as a comment, so that a rehearsal
// can find what the dump tool has left out. Pure.

const marker = '\n-- Facts for a rehearsal: ';

/** Returns an SQL comment with the facts, such as row counts, that were equal before and after a dump, and so hold for it. */
export function factsComment(before: string, after: string): Buffer {
  const earlier = new Set(before.split('\n'));
  const stable = after.split('\n').filter((line) => line !== '' && earlier.has(line));
  // Encoded, so that a table's name can't end the comment.
  const encoded = Buffer.from(stable.join('\n'), 'latin1').toString('base64');
  return Buffer.from(encoded && `${marker}${encoded}\n`);
}

/** Returns the facts, such as row counts, in the comment that may end a dump, and that comment's size in bytes. */
export function parseFactsComment(end: string): { readonly facts: string; readonly bytes: number } {
  const comment = end.slice(Math.max(0, end.lastIndexOf(marker)));
  const encoded = comment.slice(marker.length, -1);
  if (!comment.startsWith(marker) || encoded.includes('\n')) return { facts: '', bytes: 0 };
  return { facts: Buffer.from(encoded, 'base64').toString('latin1'), bytes: comment.length };
}

function countsOf(facts: string): Map<string, number> {
  const matches = facts
    .split('\n')
    .map((line) => /^(.+)\|(\d+)\|[^|]*$/s.exec(line))
    .filter((match) => match !== null);
  return new Map(matches.map(([, name = '', count]) => [name, Number(count)]));
}

/** Compares the facts (named counts, such as a table's rows) of a database and its restored copy, and lists shortfalls. */
export function compareFacts(
  source: string,
  restored: string,
): { readonly count: number; readonly lacking: string[] } {
  const wanted = countsOf(source);
  const found = countsOf(restored);
  const lacking = [...wanted]
    .filter(([name, count]) => (found.get(name) ?? -1) < count)
    .map(
      ([name, count]) => `${name}: ${found.has(name) ? `${found.get(name)} instead of ${count}` : 'missing'}`,
    );
  return { count: wanted.size, lacking };
}
