// SPDX-License-Identifier: MPL-2.0
// Decodes the text files that users supply. They must be UTF-8, with or without a byte order mark.

import { isUtf8 } from 'node:buffer';
import { AppError } from '../errors.ts';

/**
 * Decodes a user's file as UTF-8, without its byte order mark. Omit `name` only if the caller's error names the file.
 * @throws AppError `invalid` with the first invalid line
 */
export function decodeTextFile(bytes: Uint8Array, name = 'it'): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    const lines = Buffer.from(bytes).toString('binary').split('\n');
    const line = 1 + lines.findIndex((each) => !isUtf8(Buffer.from(each, 'binary')));
    throw new AppError(
      'invalid',
      `${name} is not valid UTF-8: line ${line} has another encoding, such as UTF-16 or Windows-1252; save the file as UTF-8`,
    );
  }
}

/** Removes a leading byte order mark from text that arrives as a string, such as a file in an API request. */
export function stripBom(text: string): string {
  return text.startsWith('\u{feff}') ? text.slice(1) : text;
}

/**
 * Removes the trailing carriage return from the values of Serai's environment variables. Sourcing a file with Windows
 * line endings (`source .env`) leaves one.
 */
export function stripEnvCarriageReturns(
  env: Readonly<Record<string, string | undefined>>,
): Readonly<Record<string, string | undefined>> {
  const ours = Object.entries(env).filter(
    ([name, value]) => /^(?:NOMAD|SERAI)_/.test(name) && value?.endsWith('\r'),
  );
  if (ours.length === 0) return env;
  return { ...env, ...Object.fromEntries(ours.map(([name, value]) => [name, value?.replace(/\r+$/, '')])) };
}
