// SPDX-License-Identifier: MPL-2.0
import { textOfBytes } from './bytes.ts';

/**
 * Decodes base64 for template functions, as strictly as Go does: padding is required, and only the alphabet and line
 * breaks are allowed.
 */
export function fromBase64(text: string, alphabet: 'base64' | 'base64url'): string {
  const plain = text.replace(/[\r\n]/g, '');
  const allowed = alphabet === 'base64' ? /^[A-Za-z0-9+/]*={0,2}$/ : /^[A-Za-z0-9_-]*={0,2}$/;
  if (plain.length % 4 !== 0 || !allowed.test(plain)) throw new Error('the text is not valid base64');
  return textOfBytes(Buffer.from(plain, alphabet));
}
