// SPDX-License-Identifier: MPL-2.0
// Shell quoting for user-chosen names in commands that people copy into a shell.

/** Quotes a string, if necessary, so that a POSIX shell reads it as one literal word. */
export function shellQuote(text: string): string {
  return /^[\w@%+:,./][\w@%+=:,./-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
