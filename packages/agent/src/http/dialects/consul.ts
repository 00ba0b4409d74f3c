// SPDX-License-Identifier: MPL-2.0
// The wire conventions of Consul's HTTP API.

import type { IncomingHttpHeaders } from 'node:http';
import { DecodeError } from '@serai/api';
import { AppError } from '#base';
import type { Failure } from '../response/failure.ts';
import type { Meta } from '../response/outcome.ts';
import type { Dialect, PlainResponse } from './dialect.ts';

/** The token header, metadata headers and error format of Consul's HTTP API. */
export const consulDialect: Dialect = {
  tokenHeader: 'X-Consul-Token',
  token: (headers, search) => search.get('token') || readToken(headers),
  namespace: (headers, search) => search.get('ns') || String(headers['x-consul-namespace'] ?? ''),
  meta: metaHeaders,
  failure: describe,
  withWarnings: (value) => value,
  unknownPath,
  missingSlash: (path, search) => ({
    status: 301,
    text: '',
    headers: ['Location', `${encodeURI(path)}/${search === '' ? '' : `?${search}`}`],
  }),
  wrongMethod: (method, methods) => {
    const headers = [
      'Allow',
      ['OPTIONS', ...methods.toSorted((a, b) => Number(b === 'GET') - Number(a === 'GET'))].join(','),
    ];
    if (method === 'OPTIONS') return { status: 200, text: '', headers };
    return { status: 405, text: `method ${method} not allowed`, headers };
  },
};

function readToken(headers: IncomingHttpHeaders): string {
  const own = headers['x-consul-token'];
  if (typeof own === 'string' && own !== '') return own;
  return /^bearer +(\S+)/i.exec(headers.authorization ?? '')?.[1] ?? '';
}

/** An index of 0 would turn a wait into a busy loop. */
function metaHeaders(meta: Meta | undefined): string[] {
  if (!meta) return [];
  const headers = ['X-Consul-Index', String(Math.max(1, meta.Index))];
  if (meta.KnownLeader !== undefined) headers.push('X-Consul-KnownLeader', String(meta.KnownLeader));
  if (meta.LastContact !== undefined)
    headers.push('X-Consul-LastContact', String(Math.floor(meta.LastContact / 1e6)));
  return headers;
}

const pathless: ReadonlyMap<string, string> = new Map([
  ['No path to region', 'No path to datacenter'],
  ['request body is too large', 'Request body too large'],
]);

function describe(error: unknown): Failure {
  if (error instanceof DecodeError) return { status: 400, text: error.message, bug: undefined };
  if (!(error instanceof AppError))
    return { status: 500, text: 'internal error: the log of the agent has the details', bug: error };
  const { message, status, context } = error;
  const known = [...pathless].find(([text]) => message.startsWith(text));
  const meta = context['meta'] as Meta | undefined;
  const isError = Number.isInteger(status) && status >= 400 && status <= 599;
  return {
    status: isError ? status : 500,
    text: known ? known[1] + message.slice(known[0].length) : message,
    bug: undefined,
    ...(meta && { meta }),
  };
}

function unknownPath(path: string): PlainResponse {
  if (path === '/')
    return {
      status: 200,
      text: 'Consul Agent: UI disabled. The UI of this agent is at the port of its own API, under /ui/.',
      headers: [],
    };
  const text = path.startsWith('/v1/')
    ? 'Invalid URL path: not a recognized HTTP API endpoint\n'
    : "Invalid URL path: if attempting to use the HTTP API, ensure the path starts with '/v1/'\n";
  return { status: 404, text, headers: [] };
}
