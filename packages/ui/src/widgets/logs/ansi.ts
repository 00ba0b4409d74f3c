// SPDX-License-Identifier: MPL-2.0
// Parses ANSI escape sequences in log lines. Colors and text styles are kept; other sequences are dropped. Pure.

import Anser from 'anser';

/** A run of log text with one ANSI style. */
export interface AnsiSpan {
  readonly text: string;
  /** CSS classes, or '' for plain text. */
  readonly style: string;
}

/** Matches a control character other than tab. */
const control = /[\x00-\x08\x0a-\x1f\x7f-\x9f]/;
/**
 * Matches an escape sequence: `ESC [` up to its final letter, a window title, link or image up to `BEL` or `ESC \`, or a
 * short one. An unterminated one extends to the end of the line.
 */
const escapeSequence = /\x1b(?:\[[^@-~]*.?|[\]PX^_].*?(?:\x07|\x1b\\|$)|[ -/]*.?)/gs;
const styleSequence = /^\x1b\[[\d;:]*m$/;

/** Removes escape sequences and control characters from a log line. */
export function plainText(line: string): string {
  return control.test(line) ? parseAnsi(line).reduce((all, { text }) => all + text, '') : line;
}

/** Splits a log line into styled spans according to its ANSI escape sequences. */
export function parseAnsi(line: string): readonly AnsiSpan[] {
  if (!control.test(line)) return [{ text: line, style: '' }];
  // Anser prints some other sequences as text, loses the style after the rest, and knows no colons between codes.
  const styled = line.replace(escapeSequence, (found) =>
    styleSequence.test(found) ? found.replaceAll(':', ';') : '',
  );

  const spans: AnsiSpan[] = [];
  let hasReturned = false;
  for (const chunk of Anser.ansiToJson(styled, { use_classes: true })) {
    for (const [at, text] of chunk.content.split('\r').map(withoutControls).entries()) {
      hasReturned ||= at > 0;
      if (text === '') continue;
      // Progress bars overwrite the line after a carriage return, so keep only the last state.
      if (hasReturned) spans.length = 0;
      hasReturned = false;
      spans.push({ text, style: classesOf(chunk) });
    }
  }
  return spans;
}

/** Drops control characters. A backspace takes the character before it along. */
function withoutControls(text: string): string {
  const kept: string[] = [];
  for (const character of text) {
    if (character === '\b') kept.pop();
    else if (!control.test(character)) kept.push(character);
  }
  return kept.join('');
}

function classesOf({ fg, fg_truecolor, bg, bg_truecolor, decorations }: Anser.AnserJsonEntry): string {
  const classes = [
    fg && `ink-${themeColor(fg, fg_truecolor)}`,
    bg && `ground-${themeColor(bg, bg_truecolor)}`,
    decorations.includes('bold') && 'bold',
    decorations.includes('dim') && 'dim',
    decorations.includes('italic') && 'italic',
    decorations.includes('underline') && 'under',
  ];
  return classes.filter(Boolean).join(' ');
}

const names = ['black', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', 'white'] as const;

/** Maps one of Anser's colors, such as `ansi-bright-red` or `ansi-palette-46`, to one of eight that suit both themes. */
function themeColor(anserClass: string, rgb: string): string {
  const name = anserClass.slice(anserClass.lastIndexOf('-') + 1);
  if (name === 'truecolor') return nearestColor(rgb.split(',').map(Number));
  if (!anserClass.includes('palette')) return name;

  // The palette has 16 named colors, then a cube with 6 levels each of red, green and blue, then grays.
  const index = Number(name);
  if (index > 231) return index > 243 ? 'white' : 'black';
  return nearestColor([36, 6, 1].map((step) => (Math.floor((index - 16) / step) % 6) * 51));
}

/** Returns the named color that is closest to levels of red, green and blue from 0 to 255. */
function nearestColor(levels: readonly number[]): string {
  const most = Math.max(...levels);
  if (most < 48) return 'black';
  const [red = 0, green = 0, blue = 0] = levels.map((level) => Number(level > most * 0.6));
  return names[red + green * 2 + blue * 4] ?? '';
}

/** A styled span of log text that is either inside or outside a search match. */
export interface MatchedSpan extends AnsiSpan {
  readonly hit: boolean;
}

/** Splits styled spans at the boundaries of the pattern's matches and flags the matching parts. */
export function splitAtMatches(spans: readonly AnsiSpan[], pattern: RegExp): readonly MatchedSpan[] {
  const text = spans.map((span) => span.text).join('');
  const all = new RegExp(pattern.source, `${pattern.flags}g`);
  const hits = [...text.matchAll(all)].filter(([found]) => found !== '');
  const edges = hits.flatMap(({ index, 0: found }) => [index, index + found.length]);
  let start = 0;
  return spans.flatMap((span) => {
    const end = start + span.text.length;
    const cuts = [start, ...edges.filter((edge) => edge > start && edge < end), end];
    const parts = cuts.slice(1).map((to, i) => {
      const from = cuts[i] ?? 0;
      const isHit = hits.some(({ index, 0: found }) => from >= index && to <= index + found.length);
      return { text: text.slice(from, to), style: span.style, hit: isHit };
    });
    start = end;
    return parts;
  });
}
