// SPDX-License-Identifier: MPL-2.0
// Reads unquoted numbers and dates as Compose does. It passes them to containers in Go's format, not as they are written,
// so a database may have been created with the password 1.23456789e+08 for `0123456789`. Pure.

/** Returns an unquoted number or date as a value that converts to Compose's text, or undefined for anything else. */
export function plainScalarValue(source: string): number | string | undefined {
  const plain = /^[-+\d]/.test(source) ? source.replaceAll('_', '') : source;
  const text = integerText(plain) ?? floatText(plain);
  if (text === undefined) return timestampText(source);
  return String(Number(text)) === text ? Number(text) : text;
}

/** A leading 0 means octal, as in the file mode 0440. An integer of more than 64 bits is none. */
function integerText(plain: string): string | undefined {
  const [, sign, digits] =
    /^([-+]?)(0x[\da-f]{1,64}|0o?[0-7]{1,64}|0b[01]{1,64}|0|[1-9]\d{0,19})$/i.exec(plain) ?? [];
  if (digits === undefined) return undefined;
  const size = BigInt(digits.replace(/^0(?=\d)/, '0o'));
  const value = sign === '-' ? -size : size;
  return value >= -(2n ** 63n) && value < 2n ** 64n ? String(value) : undefined;
}

function floatText(plain: string): string | undefined {
  const value = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(plain) ? Number(plain) : Number.NaN;
  if (!Number.isFinite(value)) return undefined;
  const size = Math.abs(value);
  const isShort = size === 0 || (size >= 1e-4 && size < 1e6);
  return isShort ? String(value) : value.toExponential().replace(/(?<=e[-+])\d$/, '0$&');
}

const timestamp =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:([Tt ])(\d\d?):(\d\d?):(\d\d?)(\.\d{1,9})?(Z|[+-]\d\d:\d\d)?)?$/;

/** Compose reads an unquoted date as a time, and passes it on in Go's format. Returns that text, if `source` is one. */
function timestampText(source: string): string | undefined {
  const [, year, month, day, separator = ' ', hour, minute, second, fraction = '', zone] =
    timestamp.exec(source) ?? [];
  if (year === undefined || (separator === ' ') !== (zone === undefined)) return undefined;
  const padded = (parts: readonly (string | undefined)[]): string[] =>
    parts.map((part = '0') => part.padStart(2, '0'));
  const date = padded([year, month, day]).join('-');
  const time = padded([hour, minute, second]).join(':');
  if (new Date(`${date}T${time}Z`).toJSON() !== `${date}T${time}.000Z`) return undefined;
  const offset = zone === undefined || !/[1-9]/.test(zone) ? undefined : zone.replace(':', '');
  return `${date} ${time}${fraction.replace(/(\.|(?<=[1-9]))0*$/, '')} ${offset ?? '+0000'} ${offset ?? 'UTC'}`;
}
