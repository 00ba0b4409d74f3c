// SPDX-License-Identifier: MPL-2.0
// Consul's service mesh routes. There is no mesh: routine reads get the responses of an empty one, and everything else
// gets a clear error.

import { Catalog_ListNodes } from '@serai/api';
import { AppError } from '#base';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { get, pathParam, post, put, remove, requiredParam } from './entry.ts';
import { json, read, readResponse } from './rpc-call.ts';

const noMesh = (): never => {
  throw new AppError(
    'unsupported',
    'this agent runs no service mesh: services, checks, DNS, keys and sessions work without one',
    { status: 501 },
  );
};

/** Creates a handler that returns a constant value with index 1. */
const empty =
  (value: unknown) =>
  async (call: Call): Promise<Outcome> => {
    const found = await read(call, Catalog_ListNodes, { MinQueryIndex: 0 });
    return readResponse(value, { ...found, reply: { ...found.reply, Index: 1 } });
  };

async function entry(call: Call): Promise<Outcome> {
  const [kind = '', name = ''] = requiredParam(call, 'Must provide a kind', 'kind').split(/\/(.*)/s);
  if (name === '') return await empty([])(call);
  throw new AppError(
    'not-found',
    `Config entry not found for ${JSON.stringify(kind)} / ${JSON.stringify(name)}`,
    { context: { meta: { Index: 1, KnownLeader: true, LastContact: 0 } } },
  );
}

function match(call: Call): Outcome {
  const by = call.search.get('by');
  if (by !== 'source' && by !== 'destination')
    throw new AppError('invalid', "'by' parameter must be one of 'source' or 'destination'");
  const names = call.search.getAll('name');
  if (names.length === 0) throw new AppError('invalid', "required query parameter 'name' not set");
  return json(Object.fromEntries(names.map((name) => [name, null])));
}

/** The routes of Consul's service mesh API, which respond as if the mesh were empty, or with a 501. */
export const meshEntries: readonly Entry[] = [
  ...get('/v1/connect/ca/roots', empty({ ActiveRootID: '', TrustDomain: '', Roots: [] })),
  ...get('/v1/agent/connect/ca/roots', empty({ ActiveRootID: '', TrustDomain: '', Roots: [] })),
  ...get('/v1/agent/connect/ca/leaf/:name', noMesh),
  ...post('/v1/agent/connect/authorize', noMesh),
  ...get('/v1/connect/ca/configuration', noMesh),
  ...put('/v1/connect/ca/configuration', noMesh),
  ...get('/v1/connect/intentions', empty([])),
  ...post('/v1/connect/intentions', noMesh),
  ...get('/v1/connect/intentions/match', match),
  ...get('/v1/connect/intentions/check', noMesh),
  ...get('/v1/connect/intentions/exact', () => {
    throw new AppError('not-found', 'Intention not found');
  }),
  ...put('/v1/connect/intentions/exact', noMesh),
  ...remove('/v1/connect/intentions/exact', noMesh),
  ...put('/v1/config', noMesh),
  ...get('/v1/config/:kind', entry),
  ...remove('/v1/config/:kind', (call) => (pathParam(call, 'kind') === '' ? noMesh() : json({}))),
  ...get('/v1/peerings', () => json([])),
  ...get('/v1/exported-services', () => json([])),
  ...get('/v1/discovery-chain/:name', noMesh),
  ...get('/v1/internal/ui/oidc-auth-methods', () => json([])),
];
