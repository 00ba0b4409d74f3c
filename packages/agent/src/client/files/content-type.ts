// SPDX-License-Identifier: MPL-2.0

/** Number of bytes at the start of a file that are used to detect its content type. */
export const sniffBytes = 512;

/** Classifies a file as plain text or binary. A task's files never get a type that a browser would execute. */
export function sniffContentType(head: Uint8Array): string {
  const text = new TextDecoder('utf-8', { fatal: true });
  if (head.includes(0)) return 'application/octet-stream';
  try {
    // A character that is cut off at the end of the sample is not an error.
    text.decode(head, { stream: true });
    return 'text/plain; charset=utf-8';
  } catch {
    return 'application/octet-stream';
  }
}
