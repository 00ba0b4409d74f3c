// SPDX-License-Identifier: MPL-2.0
// Rounds floats to decimal digits as Go does: an exact tie goes to the even digit, where `toFixed` and `toExponential`
// round away from zero.

/** Returns the exact magnitude of a finite float as `digits / 10^scale`. */
function exactDecimal(value: number): { readonly digits: string; readonly scale: number } {
  let whole = Math.abs(value);
  let scale = 0;
  for (; !Number.isInteger(whole); scale++) whole *= 2;
  return { digits: String(BigInt(whole) * 5n ** BigInt(scale)), scale };
}

/** Rounds away the last `count` digits of an integer. A negative count appends zeros. */
function dropDigits(digits: string, count: number): string {
  if (count <= 0) return digits + '0'.repeat(-count);
  const unit = 10n ** BigInt(count);
  const kept = BigInt(digits) / unit;
  const rest = BigInt(digits) % unit;
  const roundsUp = rest * 2n > unit || (rest * 2n === unit && kept % 2n === 1n);
  return String(roundsUp ? kept + 1n : kept);
}

function withPoint(value: number, digits: string, decimals: number): string {
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  if (decimals === 0) return sign + digits;
  const padded = digits.padStart(decimals + 1, '0');
  return `${sign}${padded.slice(0, -decimals)}.${padded.slice(-decimals)}`;
}

/** Formats a finite float with a fixed number of decimals, like Go's `%f`. */
export function fixedDecimal(value: number, decimals: number): string {
  const { digits, scale } = exactDecimal(value);
  return withPoint(value, dropDigits(digits, scale - decimals), decimals);
}

/** Returns the mantissa and the power of ten of a finite float, as in Go's `%e`. */
export function scientificDecimal(
  value: number,
  decimals: number,
): { readonly mantissa: string; readonly power: number } {
  const { digits, scale } = exactDecimal(value);
  const dropped = digits.length - decimals - 1;
  // Rounding can add a digit, as from 9.5 to 10.
  const rounded = dropDigits(digits, dropped);
  return {
    mantissa: withPoint(value, rounded.slice(0, decimals + 1), decimals),
    power: rounded.length - 1 + dropped - scale,
  };
}
