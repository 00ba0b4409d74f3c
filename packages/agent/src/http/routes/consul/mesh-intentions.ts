// SPDX-License-Identifier: MPL-2.0
// Consul's routes for intentions, by ID and by source and destination.

import {
  any,
  int,
  list,
  Mesh_ApplyIntentions,
  Mesh_Check,
  Mesh_ListIntentions,
  MeshIntention,
  make,
  map,
  str,
  struct,
} from '@serai/api';
import { AppError } from '#base';
import {
  coversIdentity,
  intentionDestination,
  intentionSource,
  type MeshIdentity,
  meshKey,
  splitMeshKey,
} from '#mesh';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { jsonBody } from './body.ts';
import { get, post, put, remove, requiredParam } from './entry.ts';
import { json, read, readResponse, writeArgs } from './rpc-call.ts';
import { requestedNamespace } from './scope.ts';
import { filtered } from './select.ts';

const intentionBody = struct('Intention', {
  ID: str,
  Description: str,
  SourceNS: str,
  SourceName: str,
  DestinationNS: str,
  DestinationName: str,
  SourcePartition: str,
  DestinationPartition: str,
  SourcePeer: str,
  SourceSamenessGroup: str,
  SourceType: str,
  Action: str,
  Permissions: list(any),
  JWT: any,
  Meta: map(str),
  Precedence: int,
  DefaultAddr: str,
  DefaultPort: int,
  CreatedAt: any,
  UpdatedAt: any,
  Hash: any,
  CreateIndex: int,
  ModifyIndex: int,
});

/** Rejects the fields of a Consul intention that the mesh does not implement, since ignoring one would allow too much. */
export function rejectUnsupportedIntention(fields: Readonly<Record<string, unknown>>): void {
  const isSet = (value: unknown): boolean =>
    Array.isArray(value) ? value.length > 0 : Boolean(value) && value !== 'default';
  const [name] = Object.entries(fields).find(([, value]) => isSet(value)) ?? [];
  if (name !== undefined)
    throw new AppError(
      'invalid',
      `intentions with ${name} are not supported: the mesh allows or denies whole connections within one region`,
    );
}

async function bodyOf(call: Call): Promise<MeshIntention> {
  const body = await jsonBody(call, intentionBody);
  const { Permissions, JWT, SourcePeer, SourceSamenessGroup, SourcePartition, DestinationPartition } = body;
  rejectUnsupportedIntention({
    Permissions,
    JWT,
    SourcePeer,
    SourceSamenessGroup,
    SourcePartition,
    DestinationPartition,
  });
  const { Description, SourceNS, SourceName, DestinationNS, DestinationName, Action, Meta } = body;
  return make(MeshIntention, {
    Description,
    SourceNS,
    SourceName,
    DestinationNS,
    DestinationName,
    Action,
    Meta,
  });
}

/**
 * Makes the RPC that creates, updates or deletes service mesh intentions for a Consul API request. `Mode` selects the
 * change (see `Mesh_ApplyIntentions`).
 */
export async function applyIntentions(
  call: Call,
  Mode: string,
  Intentions: readonly MeshIntention[],
  replacing: { readonly Destination: string; readonly CheckIndex?: number } = { Destination: '' },
) {
  const args = { ...writeArgs(call), Namespace: requestedNamespace(call), Mode, Intentions, ...replacing };
  return await call.services.rpc.call(Mesh_ApplyIntentions, args, call);
}

/** Reads the mesh intentions that a Consul API request may see. */
export async function readIntentions(call: Call) {
  const Namespace = requestedNamespace(call);
  const found = await read(call, Mesh_ListIntentions, { Namespace });
  const home = (Namespace !== '*' && Namespace) || found.reply.DefaultNamespace;
  return { found, all: found.reply.Intentions ?? [], home };
}

function view({ JobID, Meta, EntryMeta: _entryMeta, ...intention }: MeshIntention) {
  const origin = { 'external-source': 'nomad', 'nomad-job': JobID };
  return {
    ...intention,
    SourceType: 'consul',
    DefaultAddr: '',
    DefaultPort: 0,
    Meta: JobID === undefined ? Meta : { ...Meta, ...origin },
  };
}

function required(call: Call, name: string): string {
  const value = call.search.get(name) ?? '';
  if (value === '') throw new AppError('invalid', `required query parameter '${name}' not set`);
  return value;
}

const pairOf = (call: Call) => ({
  SourceNS: '',
  SourceName: required(call, 'source'),
  DestinationNS: '',
  DestinationName: required(call, 'destination'),
});

async function one(call: Call, isIt: (intention: MeshIntention, home: string) => boolean): Promise<Outcome> {
  const { found, all, home } = await readIntentions(call);
  const intention = all.find((each) => isIt(each, home));
  if (!intention) throw new AppError('not-found', 'Intention not found');
  return readResponse(view(intention), found);
}

async function match(call: Call): Promise<Outcome> {
  const by = required(call, 'by');
  if (by !== 'source' && by !== 'destination')
    throw new AppError('invalid', "'by' parameter must be one of 'source' or 'destination'");
  required(call, 'name');
  const { found, all, home } = await readIntentions(call);
  const side = by === 'source' ? intentionSource : intentionDestination;
  const matches = call.search.getAll('name').map((name) => {
    const matching = all.filter((each) => coversIdentity(side(each), splitMeshKey(name, home)));
    return [name, matching.length > 0 ? matching.map(view) : null];
  });
  return readResponse(Object.fromEntries(matches), found);
}

const isNamed = (identity: MeshIdentity, text: string, home: string): boolean =>
  meshKey(identity) === meshKey(splitMeshKey(text, home));

function idOf(call: Call): string {
  const id = requiredParam(call, 'Missing intention ID', 'id');
  if (/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(id)) return id.toLowerCase();
  throw new AppError('invalid', 'Bad request: the ID of an intention must be a UUID');
}

/** The routes under Consul's /v1/connect/intentions. */
export const meshIntentionEntries: readonly Entry[] = [
  ...get('/v1/connect/intentions', async (call) => {
    const { found, all } = await readIntentions(call);
    return readResponse(filtered(call, all.map(view), intentionBody), found);
  }),
  ...post('/v1/connect/intentions', async (call) =>
    json({ ID: (await applyIntentions(call, 'create', [await bodyOf(call)])).Intentions?.[0]?.ID }),
  ),
  ...get('/v1/connect/intentions/match', match),
  ...get('/v1/connect/intentions/check', async (call) => {
    const own = {
      Source: required(call, 'source'),
      Destination: required(call, 'destination'),
      ClientURI: '',
    };
    const found = await read(call, Mesh_Check, { ...own, Namespace: requestedNamespace(call) });
    return readResponse({ Allowed: found.reply.Allowed }, found);
  }),
  ...get('/v1/connect/intentions/exact', (call) => {
    const { SourceName, DestinationName } = pairOf(call);
    return one(
      call,
      (each, home) =>
        isNamed(intentionSource(each), SourceName, home) &&
        isNamed(intentionDestination(each), DestinationName, home),
    );
  }),
  ...put('/v1/connect/intentions/exact', async (call) => {
    await applyIntentions(call, 'upsert', [{ ...(await bodyOf(call)), ...pairOf(call) }]);
    return json(true);
  }),
  ...remove('/v1/connect/intentions/exact', async (call) => {
    await applyIntentions(call, 'delete', [make(MeshIntention, pairOf(call))]);
    return json(true);
  }),
  ...get('/v1/connect/intentions/:id', (call) => {
    const id = idOf(call);
    return one(call, ({ ID }) => ID === id);
  }),
  ...put('/v1/connect/intentions/:id', async (call) => {
    await applyIntentions(call, 'update', [{ ...(await bodyOf(call)), ID: idOf(call) }]);
    return json({ ID: idOf(call) });
  }),
  ...remove('/v1/connect/intentions/:id', async (call) => {
    await applyIntentions(call, 'delete', [make(MeshIntention, { ID: idOf(call) })]);
    return json(true);
  }),
];
