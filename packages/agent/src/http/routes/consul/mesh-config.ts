// SPDX-License-Identifier: MPL-2.0
// Consul's configuration entries. `service-intentions` is another view of the stored intentions. The other kinds configure
// Envoy and HTTP routing, so their lists are empty and writing one is an error.

import { any, int, list, MeshIntention, make, map, type Static, str, struct } from '@serai/api';
import { AppError } from '#base';
import { decodeKnown, decodeStrict } from '#consul';
import { intentionDestination, meshKey, splitMeshKey } from '#mesh';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { rawBody } from './body.ts';
import { get, put, remove, requiredParam } from './entry.ts';
import { applyIntentions, readIntentions, rejectUnsupportedIntention } from './mesh-intentions.ts';
import { json, readResponse } from './rpc-call.ts';
import { requestedNamespace } from './scope.ts';

const intentionsKind = 'service-intentions';

const entryBody = struct('ServiceIntentionsConfigEntry', {
  Kind: str,
  Name: str,
  Namespace: str,
  Partition: str,
  JWT: any,
  Meta: map(str),
  CreateIndex: int,
  ModifyIndex: int,
  Sources: list(
    struct('SourceIntention', {
      Name: str,
      Namespace: str,
      Action: str,
      Description: str,
      Precedence: int,
      Type: str,
      Permissions: list(any),
      Peer: str,
      Partition: str,
      SamenessGroup: str,
      LegacyID: str,
      LegacyMeta: map(str),
      LegacyCreateTime: any,
      LegacyUpdateTime: any,
    }),
  ),
});

const unsupported = (what: string): AppError =>
  new AppError(
    'unsupported',
    `${what} not supported: the mesh has no HTTP routing rules, gateways or Envoy settings`,
    { status: 501 },
  );

/**
 * Returns a destination's intentions as an entry that can be written back. The namespace is left out, as Consul without
 * namespaces does, only if both the entry and the request are in `default`.
 */
function entryView([first, ...others]: readonly MeshIntention[], home: string) {
  const all = first ? [first, ...others] : [];
  const namespace = (name = home) => (name === 'default' && home === 'default' ? {} : { Namespace: name });
  const Meta = first?.EntryMeta ?? {};
  return {
    Kind: intentionsKind,
    Name: first?.DestinationName,
    ...namespace(first?.DestinationNS),
    Sources: all.map(({ SourceName: Name, SourceNS, Action, Precedence, Description }) => ({
      Name,
      ...(SourceNS !== first?.DestinationNS && { Namespace: SourceNS }),
      Action,
      Precedence,
      Type: 'consul',
      ...(Description !== '' && { Description }),
    })),
    ...(Object.keys(Meta).length > 0 && { Meta }),
    CreateIndex: Math.min(...all.map(({ CreateIndex }) => CreateIndex)),
    ModifyIndex: Math.max(...all.map(({ ModifyIndex }) => ModifyIndex)),
  };
}

function pathOf(call: Call): { readonly kind: string; readonly name: string } {
  const [kind = '', name = ''] = requiredParam(call, 'Must provide a kind', 'kind').split(/\/(.*)/s);
  return { kind, name };
}

async function readEntries(call: Call): Promise<Outcome> {
  const { kind, name } = pathOf(call);
  const { found, all, home } = await readIntentions(call);
  const stored = kind === intentionsKind ? all.filter(({ JobID }) => JobID === undefined) : [];
  const entries = Map.groupBy(stored, (each) => meshKey(intentionDestination(each)));
  if (name === '') {
    const scope = requestedNamespace(call) || '*';
    const listed = [...entries.values()].filter(([first]) => scope === '*' || first?.DestinationNS === scope);
    return readResponse(
      listed.map((each) => entryView(each, home)),
      found,
    );
  }
  const entry = entries.get(meshKey(splitMeshKey(name, home)));
  if (entry) return readResponse(entryView(entry, home), found);
  const { Index, KnownLeader, LastContact } = found.reply;
  throw new AppError(
    'not-found',
    `Config entry not found for ${JSON.stringify(kind)} / ${JSON.stringify(name)}`,
    {
      context: { meta: { Index, KnownLeader, LastContact } },
    },
  );
}

async function writeEntry(call: Call): Promise<Outcome> {
  const body = decodeStrict(map(any), await rawBody(call)) ?? {};
  const kind = body['Kind'] ?? body['kind'] ?? '';
  if (kind !== intentionsKind) throw unsupported(`config entries of kind ${JSON.stringify(kind)} are`);
  const { Name, Namespace, Partition, JWT, Meta, Sources }: Static<typeof entryBody> = decodeKnown(
    entryBody,
    body,
  );
  rejectUnsupportedIntention({ Partition, JWT });
  if (!Sources?.length) throw new AppError('invalid', 'At least one source is required');
  const intentions = Sources.map(
    ({ Name: SourceName, Namespace: SourceNS, Action, Description, ...source }) => {
      const { Permissions, Peer, Partition, SamenessGroup } = source;
      rejectUnsupportedIntention({ Permissions, Peer, Partition, SamenessGroup });
      return make(MeshIntention, { SourceName, SourceNS: SourceNS || Namespace, Action, Description, Meta });
    },
  );
  return await replace(call, Namespace === '' ? Name : `${Namespace}/${Name}`, intentions);
}

async function replace(
  call: Call,
  destination: string,
  intentions: readonly MeshIntention[],
): Promise<Outcome> {
  const cas = call.search.get('cas');
  if (cas !== null && !/^\d{1,15}$/.test(cas)) throw new AppError('invalid', 'Invalid cas index');
  const { Applied } = await applyIntentions(call, 'replace', intentions, {
    Destination: destination,
    ...(cas !== null && { CheckIndex: Number(cas) }),
  });
  return json(cas === null && intentions.length === 0 ? {} : Applied);
}

/**
 * The routes of Consul's API for configuration entries (/v1/config), and stubs for mesh features that Serai lacks, such
 * as peerings and discovery chains.
 */
export const meshConfigEntries: readonly Entry[] = [
  ...put('/v1/config', writeEntry),
  ...get('/v1/config/:kind', readEntries),
  ...remove('/v1/config/:kind', (call) => {
    const { kind, name } = pathOf(call);
    return kind === intentionsKind ? replace(call, name, []) : json({});
  }),
  ...get('/v1/peerings', () => json([])),
  ...get('/v1/exported-services', () => json([])),
  ...get('/v1/discovery-chain/:name', () => {
    throw unsupported('discovery chains are');
  }),
  ...get('/v1/internal/ui/oidc-auth-methods', () => json([])),
];
