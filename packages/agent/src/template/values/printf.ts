// SPDX-License-Identifier: MPL-2.0
// Go's formatted printing.

import { bytesOfText } from './bytes.ts';
import { fixedDecimal, scientificDecimal } from './decimal.ts';
import { maxPrintWidth } from './limits.ts';
import { formatExponent, formatGoFloat, formatGoValue, goQuote, isPrintable } from './print.ts';
import { GoDuration, GoFloat, GoMap, GoNumber, GoStruct, isList, typeName, type Value } from './value.ts';

interface Spec {
  readonly minus: boolean;
  readonly plus: boolean;
  readonly sharp: boolean;
  readonly space: boolean;
  readonly zero: boolean;
  readonly width: number | undefined;
  readonly precision: number | undefined;
}

class Arguments {
  readonly #values: readonly Value[];
  next = 0;
  reordered = false;

  constructor(values: readonly Value[]) {
    this.#values = values;
  }

  get left(): readonly Value[] {
    return this.reordered ? [] : this.#values.slice(this.next);
  }

  /** `[2]`: which argument is taken next; false when there is no such */
  choose(number: number): boolean {
    this.reordered = true;
    if (number < 1 || number > this.#values.length) return false;
    this.next = number - 1;
    return true;
  }

  take(): { readonly value: Value } | undefined {
    if (this.next >= this.#values.length) return undefined;
    return { value: this.#values[this.next++] };
  }
}

/** Go's `fmt.Sprintf`, including its inline errors for mismatched arguments, such as `%!d(string=x)`. */
export function sprintf(format: string, values: readonly Value[]): string {
  const args = new Arguments(values);
  const directive = /%([-+# 0]*)(\[\d+\])?(\*|\d+)?(?:\.(\[\d+\])?(\*|\d+)?)?(\[\d+\])?([\s\S]|$)/uy;
  let out = '';
  for (let at = 0; at < format.length; ) {
    const percent = format.indexOf('%', at);
    if (percent < 0) {
      out += format.slice(at);
      break;
    }
    out += format.slice(at, percent);
    directive.lastIndex = percent;
    const match = directive.exec(format);
    out += match ? one(match, args) : '';
    at = match ? directive.lastIndex : format.length;
  }
  const extra = args.left.map((value) =>
    value === undefined || value === null ? '<nil>' : `${typeName(value)}=${formatGoValue(value)}`,
  );
  return extra.length === 0 ? out : `${out}%!(EXTRA ${extra.join(', ')})`;
}

function one(match: RegExpExecArray, args: Arguments): string {
  const [whole, flags = '', first, width, second, precision, third, verb = ''] = match;
  let ok = true;
  const choose = (index: string | undefined): void => {
    if (index !== undefined) ok = args.choose(Number(index.slice(1, -1))) && ok;
  };
  choose(first);
  const given = number(width, args);
  choose(second);
  const digits = whole.includes('.') ? (number(precision, args) ?? 0) : undefined;
  choose(third);
  if (verb === '') return '%!(NOVERB)';
  if (verb === '%') return '%';
  if (!ok) return `%!${verb}(BADINDEX)`;
  const value = args.take();
  if (!value) return `%!${verb}(MISSING)`;
  const spec: Spec = {
    minus: flags.includes('-') || (given ?? 0) < 0,
    plus: flags.includes('+'),
    sharp: flags.includes('#'),
    space: flags.includes(' '),
    zero: flags.includes('0') && !flags.includes('-'),
    width: given === undefined ? undefined : checkedWidth(Math.abs(given)),
    precision: digits === undefined ? undefined : checkedWidth(Math.max(0, digits)),
  };
  return formatted(value.value, verb, spec);
}

function checkedWidth(width: number): number {
  if (width > maxPrintWidth) throw new Error(`a width or precision must not exceed ${maxPrintWidth}`);
  return width;
}

function number(text: string | undefined, args: Arguments): number | undefined {
  if (text === undefined) return undefined;
  if (text !== '*') return Number(text);
  const value = args.take()?.value;
  return typeof value === 'number' ? value : undefined;
}

function formatted(value: Value, verb: string, spec: Spec): string {
  if (verb === 'T') return pad(typeName(value), spec);
  if (value === undefined || value === null) return verb === 'v' ? pad('<nil>', spec) : `%!${verb}(<nil>)`;
  if (
    value instanceof GoNumber ||
    (value instanceof GoStruct && value.text !== undefined && 'vsqxX'.includes(verb))
  )
    return (
      stringText(formatGoValue(value), verb, spec) ?? `%!${verb}(${typeName(value)}=${formatGoValue(value)})`
    );
  if (isList(value)) {
    if (verb === 'v' || verb === 's' || verb === 'd' || verb === 'q')
      return `[${value.map((item) => formatted(item, verb, spec)).join(' ')}]`;
  } else if (value instanceof GoMap) {
    const pairs = [...value.entries].map(
      ([key, item]) => `${formatted(key, verb, spec)}:${formatted(item, verb, spec)}`,
    );
    return `map[${pairs.join(' ')}]`;
  } else if (value instanceof GoStruct) {
    const named = verb === 'v' && (spec.plus || spec.sharp);
    const parts = [...value.fields].map(
      ([name, item]) => `${named ? `${name}:` : ''}${formatted(item, verb, spec)}`,
    );
    return `{${parts.join(' ')}}`;
  }
  // %+v and %#v are about fields and types
  const text = scalar(value, verb, verb === 'v' ? { ...spec, plus: false } : spec);
  return text ?? `%!${verb}(${typeName(value)}=${formatGoValue(value)})`;
}

function scalar(value: Value, verb: string, spec: Spec): string | undefined {
  if (typeof value === 'string') return stringText(value, verb, spec);
  if (typeof value === 'boolean') return verb === 'v' || verb === 't' ? pad(String(value), spec) : undefined;
  if (typeof value === 'number' || typeof value === 'bigint') return integerText(value, verb, spec);
  if (value instanceof GoFloat) return floatingText(value.value, verb, spec);
  if (value instanceof GoDuration) {
    if (verb === 'v' || verb === 's') return pad(formatGoValue(value), spec);
    return integerText(value.nanoseconds, verb, spec);
  }
  return undefined;
}

function stringText(value: string, verb: string, spec: Spec): string | undefined {
  const cut = spec.precision === undefined ? value : [...value].slice(0, spec.precision).join('');
  const hex = (): string => {
    const bytes = bytesOfText(value).subarray(0, spec.precision ?? Number.POSITIVE_INFINITY);
    const separator = spec.space ? ' ' : '';
    return [...bytes]
      .map((byte) => `${spec.sharp && spec.space ? '0x' : ''}${byte.toString(16).padStart(2, '0')}`)
      .join(separator);
  };
  switch (verb) {
    case 'v':
      return spec.sharp ? pad(goQuote(cut), spec) : pad(cut, spec);
    case 's':
      return pad(cut, spec);
    case 'q':
      return pad(spec.sharp && !cut.includes('`') ? `\`${cut}\`` : goQuote(cut, spec.plus), spec);
    case 'x':
      return pad(spec.sharp && !spec.space ? `0x${hex()}` : hex(), spec);
    case 'X':
      return pad((spec.sharp && !spec.space ? `0x${hex()}` : hex()).toUpperCase(), spec);
    default:
      return undefined;
  }
}

const bases: Readonly<Record<string, readonly [number, string]>> = {
  v: [10, ''],
  d: [10, ''],
  b: [2, '0b'],
  o: [8, '0'],
  O: [8, ''],
  x: [16, '0x'],
  X: [16, '0X'],
};

function integerText(value: number | bigint, verb: string, spec: Spec): string | undefined {
  if (verb === 'c' || verb === 'q' || verb === 'U') return characterText(Number(value), verb, spec);
  const base = bases[verb];
  if (!base) return undefined;
  const [radix, prefix] = base;
  let digits = value.toString(radix).replace('-', '');
  if (verb === 'X') digits = digits.toUpperCase();
  if (spec.precision === 0 && Number(value) === 0) digits = '';
  digits = digits.padStart(spec.precision ?? 0, '0');
  const mark = verb === 'O' ? '0o' : spec.sharp && !(verb === 'o' && digits.startsWith('0')) ? prefix : '';
  const sign = value < 0 ? '-' : spec.plus ? '+' : spec.space ? ' ' : '';
  if (spec.zero && spec.precision === undefined && spec.width !== undefined)
    digits = digits.padStart(spec.width - sign.length, '0');
  return pad(sign + mark + digits, { ...spec, zero: false });
}

function characterText(value: number, verb: string, spec: Spec): string {
  const valid = value >= 0 && value <= 0x10ffff && !(value >= 0xd800 && value <= 0xdfff);
  const character = valid ? String.fromCodePoint(value) : '\ufffd';
  if (verb === 'c') return pad(character, spec);
  if (verb === 'U') {
    const code = `U+${Math.max(0, value).toString(16).toUpperCase().padStart(4, '0')}`;
    return pad(spec.sharp && isPrintable(character) ? `${code} '${character}'` : code, {
      ...spec,
      zero: false,
    });
  }
  const body = goQuote(character).slice(1, -1);
  return pad(`'${character === '"' ? '"' : character === "'" ? "\\'" : body}'`, spec);
}

function floatingText(value: number, verb: string, spec: Spec): string | undefined {
  const text = Number.isFinite(value) ? finiteText(value, verb, spec) : formatGoFloat(value).replace('+', '');
  if (text === undefined) return undefined;
  const negative = text.startsWith('-');
  const sign = negative ? '-' : spec.plus ? '+' : spec.space ? ' ' : '';
  let digits = negative ? text.slice(1) : text;
  if (spec.zero && spec.width !== undefined && Number.isFinite(value))
    digits = digits.padStart(spec.width - sign.length, '0');
  return pad(sign + digits, { ...spec, zero: false });
}

function finiteText(value: number, verb: string, spec: Spec): string | undefined {
  const digits = spec.precision ?? 6;
  switch (verb) {
    case 'v':
      return spec.precision === undefined ? formatGoFloat(value) : generalText(value, digits, 'e');
    case 'g':
    case 'G':
      return spec.precision === undefined
        ? formatGoFloat(value).replace('e', verb === 'G' ? 'E' : 'e')
        : generalText(value, digits, verb === 'G' ? 'E' : 'e');
    case 'f':
    case 'F':
      return fixedDecimal(value, digits);
    case 'e':
    case 'E':
      return exponential(value, digits, verb);
    default:
      return undefined;
  }
}

function exponential(value: number, digits: number, letter: string): string {
  const { mantissa, power } = scientificDecimal(value, digits);
  return `${mantissa}${letter}${formatExponent(power)}`;
}

/** %g with a precision: significant digits, without trailing zeros. */
function generalText(value: number, precision: number, letter: string): string {
  const significant = Math.max(1, precision);
  const { mantissa, power } = scientificDecimal(value, significant - 1);
  const trim = (text: string): string => (text.includes('.') ? text.replace(/\.?(?<!0)0+$/, '') : text);
  if (power >= -4 && power < significant)
    return trim(fixedDecimal(value, Math.max(0, significant - 1 - power)));
  return `${trim(mantissa)}${letter}${formatExponent(power)}`;
}

function pad(text: string, spec: Spec): string {
  const missing = (spec.width ?? 0) - [...text].length;
  if (missing <= 0) return text;
  if (spec.minus) return text + ' '.repeat(missing);
  return (spec.zero ? '0' : ' ').repeat(missing) + text;
}
