// SPDX-License-Identifier: MPL-2.0
// The wire conventions of Nomad's HTTP API.

import type { IncomingHttpHeaders } from 'node:http';
import { isSessionSecret } from '@serai/api';
import { addWarnings } from '#model';
import { requestedNamespace } from '../request/options.ts';
import { readSession } from '../request/session-cookie.ts';
import { describeFailure } from '../response/failure.ts';
import type { Meta } from '../response/outcome.ts';
import type { Dialect } from './dialect.ts';

/** The token header, metadata headers and error format of Nomad's HTTP API. */
export const nomadDialect: Dialect = {
  tokenHeader: 'X-Nomad-Token',
  token: (headers) => readToken(headers) || readSession(headers),
  namespace: (_, search) => requestedNamespace(search) || 'default',
  meta: metaHeaders,
  failure: describeFailure,
  withWarnings: (value, warnings) => {
    const answer = value as { readonly Warnings?: string };
    return { ...answer, Warnings: addWarnings(answer.Warnings ?? '', warnings) };
  },
};

/** Reads a request's ACL token from X-Nomad-Token, or else from the first word after `Authorization: Bearer`. */
export function readToken(headers: IncomingHttpHeaders): string {
  const own = headers['x-nomad-token'];
  if (typeof own === 'string' && own.trim() !== '') return tokenOnly(own.trim());
  const match = /^bearer +(\S+)/i.exec(headers.authorization ?? '');
  return tokenOnly(match?.[1] ?? '');
}

/** Ignores session secrets, which are valid only in a cookie. */
const tokenOnly = (text: string): string => (isSessionSecret(text) ? '' : text);

/**
 * Converts query metadata to X-Nomad-* response headers. LastContact is sent in milliseconds, and writes send only the
 * index.
 */
export function metaHeaders(meta: Meta | undefined): string[] {
  if (!meta) return [];
  const headers = ['X-Nomad-Index', String(meta.Index)];
  if (meta.KnownLeader !== undefined) headers.push('X-Nomad-KnownLeader', String(meta.KnownLeader));
  if (meta.LastContact !== undefined)
    headers.push('X-Nomad-LastContact', String(Math.floor(meta.LastContact / 1_000_000)));
  if (meta.NextToken) headers.push('X-Nomad-NextToken', headerValue(meta.NextToken));
  if (meta.Total !== undefined) headers.push('X-Total-Count', String(meta.Total));
  return headers;
}

/** Percent-encodes the characters of a user-supplied name that are not allowed in a header. */
function headerValue(text: string): string {
  return text.replace(/[^\x21-\x7e]/gu, (char) => encodeURIComponent(char));
}
