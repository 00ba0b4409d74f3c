// SPDX-License-Identifier: MPL-2.0
// Parses ANSI escape sequences in log lines. Colors and text styles are kept; other sequences are dropped. Pure.

/** A run of log text with one ANSI style. */
export interface AnsiSpan {
  readonly text: string;
  /** CSS classes, or '' for plain text. */
  readonly style: string;
}

const esc = '\u001b';
const bell = '\u0007';

/** Removes escape sequences and control characters from a log line. */
export function plainText(line: string): string {
  if (!hasControls(line)) return line;
  let text = '';
  for (const span of parseAnsi(line)) text += span.text;
  return text;
}

/** Whether the line contains a control character other than tab. */
function hasControls(line: string): boolean {
  for (let i = 0; i < line.length; i++) {
    const code = line.charCodeAt(i);
    if ((code < 32 && code !== 9) || (code >= 127 && code < 160)) return true;
  }
  return false;
}

/** Splits a log line into styled spans according to its ANSI escape sequences. */
export function parseAnsi(line: string): readonly AnsiSpan[] {
  if (!hasControls(line)) return [{ text: line, style: '' }];
  const spans: AnsiSpan[] = [];
  let style: AnsiStyle = defaultStyle;
  let text = '';
  const flush = (): void => {
    if (text !== '') spans.push({ text, style: classesOf(style) });
    text = '';
  };
  for (let at = 0; at < line.length; ) {
    const sign = line.charAt(at);
    if (sign === esc) {
      const end = endOfSequence(line, at);
      if (line.charAt(at + 1) === '[' && line.charAt(end - 1) === 'm') {
        flush();
        style = applySgr(style, line.slice(at + 2, end - 1));
      }
      at = end;
      continue;
    }
    // Progress bars overwrite the line after a carriage return, so keep only the last state.
    if (sign === '\r' && at < line.length - 1) {
      text = '';
      spans.length = 0;
    } else if (sign === '\b') text = text.slice(0, -1);
    else if (sign >= ' ' || sign === '\t') text += isHidden(sign) ? '' : sign;
    at += 1;
  }
  flush();
  return spans;
}

const isHidden = (sign: string): boolean => sign >= '\u007f' && sign < '\u00a0';

/** Returns the offset after the escape sequence at `at`. An unterminated one extends to the end of the line. */
function endOfSequence(line: string, at: number): number {
  const kind = line.charAt(at + 1);
  if (kind === '[') {
    let end = at + 2;
    while (end < line.length && !isWithin(line.charAt(end), '@', '~')) end += 1;
    return Math.min(line.length, end + 1);
  }
  // Window titles, links and images end with BEL or ESC \.
  if (kind !== '' && ']PX^_'.includes(kind)) {
    const ends = [line.indexOf(bell, at) + 1, line.indexOf(`${esc}\\`, at) + 2].filter((end) => end > 2);
    return ends.length === 0 ? line.length : Math.min(...ends);
  }
  let end = at + 1;
  while (end < line.length && isWithin(line.charAt(end), ' ', '/')) end += 1;
  return Math.min(line.length, end + 1);
}

const isWithin = (sign: string, from: string, to: string): boolean => sign >= from && sign <= to;

interface AnsiStyle {
  readonly color: string;
  readonly background: string;
  readonly bold: boolean;
  readonly dim: boolean;
  readonly italic: boolean;
  readonly under: boolean;
}

const defaultStyle: AnsiStyle = {
  color: '',
  background: '',
  bold: false,
  dim: false,
  italic: false,
  under: false,
};
const names = ['black', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', 'white'] as const;

function classesOf({ color, background, bold, dim, italic, under }: AnsiStyle): string {
  const classes = [
    color && `ink-${color}`,
    background && `ground-${background}`,
    bold && 'bold',
    dim && 'dim',
    italic && 'italic',
    under && 'under',
  ];
  return classes.filter(Boolean).join(' ');
}

function applySgr(before: AnsiStyle, parameters: string): AnsiStyle {
  const codes = parameters.split(/[;:]/).map((text) => Number(text) || 0);
  let style = before;
  for (let i = 0; i < codes.length; i++) {
    const code = codes[i] ?? 0;
    if (code === 38 || code === 48) {
      const { name, length } = wideColor(codes.slice(i + 1));
      style = code === 38 ? { ...style, color: name } : { ...style, background: name };
      i += length;
    } else style = withCode(style, code);
  }
  return style;
}

function withCode(style: AnsiStyle, code: number): AnsiStyle {
  if (code === 0) return defaultStyle;
  if (code === 1) return { ...style, bold: true };
  if (code === 2) return { ...style, dim: true };
  if (code === 3) return { ...style, italic: true };
  if (code === 4) return { ...style, under: true };
  if (code === 22) return { ...style, bold: false, dim: false };
  if (code === 23) return { ...style, italic: false };
  if (code === 24) return { ...style, under: false };
  if (code === 39) return { ...style, color: '' };
  if (code === 49) return { ...style, background: '' };
  const name = names[code % 10] ?? '';
  const tens = Math.floor(code / 10);
  if (tens === 3 || tens === 9) return { ...style, color: name };
  if (tens === 4 || tens === 10) return { ...style, background: name };
  return style;
}

/** Maps 256-color and 24-bit codes to the nearest of eight colors that are readable in both themes. */
function wideColor(rest: readonly number[]): { readonly name: string; readonly length: number } {
  const [kind, a = 0, b = 0, c = 0] = rest;
  if (kind === 2) return { name: nearest(a, b, c), length: 4 };
  if (kind !== 5) return { name: '', length: 1 };
  if (a < 16) return { name: names[a % 8] ?? '', length: 2 };
  if (a > 231) return { name: a > 243 ? 'white' : 'black', length: 2 };
  const cube = a - 16;
  const level = (value: number): number => (value % 6) * 51;
  return { name: nearest(level(Math.floor(cube / 36)), level(Math.floor(cube / 6)), level(cube)), length: 2 };
}

function nearest(red: number, green: number, blue: number): string {
  const most = Math.max(red, green, blue);
  if (most < 48) return 'black';
  const bits = [red, green, blue].map((value) => Number(value > most * 0.6));
  return names[(bits[0] ?? 0) + (bits[1] ?? 0) * 2 + (bits[2] ?? 0) * 4] ?? '';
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
