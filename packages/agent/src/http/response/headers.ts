// SPDX-License-Identifier: MPL-2.0
// Content types and security headers of responses.

/** The Content-Type of plain-text responses. */
export const textType = 'text/plain; charset=utf-8';
/** The Content-Type of JSON responses. */
export const jsonType = 'application/json';

/** Response headers for content that a task wrote, which keep a browser from executing it or sniffing its type. */
export const untrustedHeaders: Readonly<Record<string, string>> = {
  'Content-Security-Policy': "default-src 'none'; style-src 'unsafe-inline'; sandbox",
  'X-Content-Type-Options': 'nosniff',
  'X-XSS-Protection': '1; mode=block',
};
