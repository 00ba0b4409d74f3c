// SPDX-License-Identifier: MPL-2.0

/** Percent-encodes the spaces and non-ASCII characters of an HTTP request's path and query, and keeps existing escapes. */
export const escapeRequestPath = (path: string): string =>
  path.toWellFormed().replace(/[^\x21-\x7e]+/g, (text) => encodeURIComponent(text));
