// SPDX-License-Identifier: MPL-2.0
// Generates requests for each route in the route table in turn, so that new routes are covered automatically.

import { allRoutes, type Route } from '@serai/api';
import type { Random } from '#base';
import { bodyText, damaged, oneOf, parameterValue, plausible } from './mutation.ts';

export interface FuzzRequest {
  readonly route: Route;
  readonly method: string;
  /** The path as it appears in the request line. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer | undefined;
}

/** Existing objects, so that requests get past "not found". */
export interface KnownIds {
  readonly jobs: readonly string[];
  /** IDs of allocations, nodes, evaluations, deployments and policies, and prefixes of them. */
  readonly ids: readonly string[];
  /** A job that the server accepts. */
  readonly job: Readonly<Record<string, unknown>>;
}

const commonParameters: readonly string[] = [
  'region',
  'namespace',
  'index',
  'wait',
  'stale',
  'consistent',
  'prefix',
  'filter',
  'per_page',
  'next_token',
  'reverse',
  'pretty',
  'nope',
];

const oddHeaders: readonly (readonly [string, string])[] = [
  ['X-Nomad-Token', 'not-a-token'],
  ['X-Nomad-Token', 'a'.repeat(4_000)],
  ['Authorization', 'Bearer x'],
  ['Authorization', 'Basic Og=='],
  ['Accept-Encoding', 'gzip;q=0, *;q=0.5'],
  ['Content-Type', 'text/plain'],
  ['Content-Encoding', 'gzip'],
  ['Origin', 'https://elsewhere.example'],
  ['Range', 'bytes=0-1'],
  ['If-None-Match', '*'],
  ['X-Forwarded-For', '::ffff:10.0.0.1'],
  ['Connection', 'upgrade'],
  ['Upgrade', 'websocket'],
  ['Sec-WebSocket-Key', 'dGhlIHNhbXBsZSBub25jZQ=='],
];

export function requestFor(route: Route, known: KnownIds, random: Random): FuzzRequest {
  const usual = random.int(10) > 0;
  const method = usual
    ? oneOf(random, route.methods)
    : oneOf(random, ['GET', 'PUT', 'POST', 'DELETE', 'HEAD', 'PATCH', 'OPTIONS', 'TRACE']);
  const body = route.request.kind === 'none' && usual ? undefined : bodyFor(route, known, random);
  return {
    route,
    method,
    path: pathOf(route, known, random) + queryOf(route, random),
    headers: random.int(4) === 0 ? Object.fromEntries([oneOf(random, oddHeaders)]) : {},
    // The body of a GET request is never read.
    body: method === 'GET' || method === 'HEAD' ? undefined : body,
  };
}

export function nextRoute(at: number): Route {
  return allRoutes[at % allRoutes.length] as Route;
}

function bodyFor(route: Route, known: KnownIds, random: Random): Buffer {
  if (route.request.kind !== 'json') return bodyText(damaged({ a: [1, 'x'] }, random), random);
  const base = plausible(route.request.schema, random) as Record<string, unknown>;
  const fields = route.request.schema.fields ?? {};
  const withJob = 'Job' in fields && random.int(4) > 0 ? { ...base, Job: known.job } : base;
  const withIds = 'JobID' in fields ? { ...withJob, JobID: oneOf(random, known.jobs) } : withJob;
  let value: unknown = withIds;
  for (let i = random.int(4); i > 0; i--) value = damaged(value, random);
  return bodyText(value, random);
}

function pathOf(route: Route, known: KnownIds, random: Random): string {
  const path = route.path.replace(/:\w+/g, () => {
    const kind = random.int(5);
    if (kind < 2) return encodeURIComponent(oneOf(random, known.jobs));
    if (kind < 4) return oneOf(random, known.ids);
    return escaped(parameterValue(undefined, random));
  });
  return random.int(30) === 0 ? `${path}/${escaped(parameterValue(undefined, random))}` : path;
}

function queryOf(route: Route, random: Random): string {
  const pairs: string[] = [];
  const own = Object.keys(route.query);
  // A blocking query without a wait limit would hold its slot for minutes.
  if (route.blocking && random.int(2) === 0) pairs.push('wait=20ms');
  for (let i = random.int(4); i > 0; i--) {
    const name = oneOf(random, random.int(2) === 0 && own.length > 0 ? own : commonParameters);
    if (name === 'wait' && pairs.length > 0) continue;
    pairs.push(`${escaped(name)}=${escaped(parameterValue(route.query[name], random))}`);
  }
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`;
}

/** Escapes characters that no client can put in a request line, but keeps deliberate errors such as a lone '%'. */
function escaped(text: string): string {
  return text.toWellFormed().replace(/[^!-~]|[#?&/]/gu, (char) => encodeURIComponent(char));
}
