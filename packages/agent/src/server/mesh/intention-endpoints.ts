// SPDX-License-Identifier: MPL-2.0
// The RPCs that read, change and evaluate mesh intentions.

import {
  Mesh_ApplyIntentions,
  Mesh_Check,
  Mesh_ListIntentions,
  Mesh_ReadIntentions,
  Mesh_WriteIntentions,
  MeshIntention,
  make,
} from '@serai/api';
import { AppError } from '#base';
import {
  byPrecedence,
  describeDecision,
  intentionBetween,
  intentionDestination,
  intentionSource,
  type MeshIdentity,
  meshKey,
  parseMeshIdentity,
  parseSpiffeId,
  splitMeshKey,
} from '#mesh';
import {
  deleteIntention,
  intentionOfPair,
  putIntention,
  type StateReader,
  type Tx,
  type WatchSet,
} from '#state';
import { enforcedDenials, unenforcedDenials } from '../admission/unenforced-denials.ts';
import type { AccessGuard } from '../authz/guard.ts';
import { parseServiceName } from '../consul/service-owners.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { configuredTrustDomain, meshTrust } from './authority.ts';
import type { MeshContext } from './context.ts';
import { decideForVersions, meshRuleSets } from './lookups.ts';
import { MeshPermissions, meshAllowsByDefault } from './permissions.ts';
import { auditMeshDenial } from './reports.ts';
import { declaredIntentionsIn, meshVersionsOfAlloc } from './versions.ts';

/** Maximum size in characters of a mesh intention's description and metadata together, as JSON. A larger one is rejected. */
const maxIntentionTextLength = 4_096;
/** Maximum number of mesh intentions in one request. A larger request is rejected. */
const maxIntentionsPerRequest = 500;

/** Returns the RPC endpoints for mesh intentions. */
export function meshIntentionEndpoints(context: MeshContext): readonly Endpoint[] {
  return [
    endpoint(Mesh_ListIntentions, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const permissions = new MeshPermissions(context, args);
        const { index, intentions } = readable(snapshot, watch, permissions);
        return { index, value: { Intentions: intentions, DefaultNamespace: permissions.defaultNamespace } };
      }),
    ),
    endpoint(Mesh_ReadIntentions, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const { index, intentions } = readable(snapshot, watch, new MeshPermissions(context, args));
        const includes = rpc.guard.listFilter();
        const Intentions = intentions.filter(({ SourceNS, DestinationNS }) =>
          [SourceNS, DestinationNS].some((Namespace) => Namespace === '*' || includes({ Namespace })),
        );
        return { index, value: { Intentions } };
      }),
    ),
    endpoint(Mesh_ApplyIntentions, (args) => write(context, args)),
    endpoint(Mesh_WriteIntentions, (args, { guard }) => write(context, args, guard)),
    endpoint(Mesh_Check, (args, rpc) =>
      query(context, { args: { ...args, MinQueryIndex: 0 }, rpc }, (snapshot) => ({
        index: snapshot.index,
        value: check(context, snapshot, { args, address: rpc.remoteAddress }),
      })),
    ),
  ];
}

/** Returns the stored and job-declared intentions that a caller may read, by precedence. */
function readable(
  state: StateReader,
  watch: WatchSet,
  permissions: MeshPermissions,
): { index: number; intentions: MeshIntention[] } {
  const declared = [...state.namespaces()].flatMap(({ Name }) => declaredIntentionsIn(state, Name, watch));
  watch.table('meshIntentions', 'namespaces');
  const visible = [...state.list('meshIntentions'), ...declared].filter(
    (each) => permissions.mayRead(intentionDestination(each)) || permissions.mayRead(intentionSource(each)),
  );
  return {
    index: state.tableIndex('meshIntentions', 'jobs', 'services', 'allocs'),
    intentions: byPrecedence(visible),
  };
}

/** Returns one side of an intention as `name` or `namespace/name`. */
const serviceText = (namespace: string, name: string): string =>
  namespace === '' || name.includes('/') ? name : `${namespace}/${name}`;

/** Returns the destinations that a request names, without validating them. It always has one, so that none goes unauthorized. */
function namedDestinations(args: Args<typeof Mesh_ApplyIntentions>, home: string): MeshIdentity[] {
  const given = args.Mode === 'replace' ? [] : (args.Intentions ?? []);
  const texts = given.map(({ DestinationNS, DestinationName }) =>
    serviceText(DestinationNS, DestinationName),
  );
  return (texts.length > 0 ? texts : [args.Destination]).map((text) => {
    const { namespace, name } = splitMeshKey(text.slice(0, 300), home);
    return { namespace, name: name.toLowerCase() };
  });
}

async function write(
  context: MeshContext,
  args: Args<typeof Mesh_ApplyIntentions>,
  guard?: AccessGuard,
): Promise<Reply<typeof Mesh_ApplyIntentions>> {
  const permissions = new MeshPermissions(context, args);
  const requireWrite = (destination: MeshIdentity): void => {
    permissions.requireWrite(destination);
    guard?.require('submit-job', destination.namespace);
  };
  // The main API authorizes before it validates. Consul's API can name an intention by its ID alone.
  if (guard) for (const destination of namedDestinations(args, permissions.home)) requireWrite(destination);
  if ((args.Intentions?.length ?? 0) > maxIntentionsPerRequest)
    throw new AppError('limit', `a request may have at most ${maxIntentionsPerRequest} intentions`);
  const home = args.Namespace === '*' ? '*' : permissions.home;
  const writer = { context, permissions: { home, requireWrite } };
  const { index, result } = await context.writes.write('apply intentions', (tx) => {
    const allows = args.Mode !== 'delete' && args.Intentions?.some(({ Action }) => Action === 'allow');
    const enforced = allows ? enforcedDenials(tx, () => true) : [];
    const written = apply(tx, args, writer);
    checkStillEnforced(tx, enforced, permissions);
    const stored = args.Mode === 'delete' ? [] : (written ?? []);
    return { written, Warnings: stored.flatMap((each) => checkEnforcement(tx, each, permissions)) };
  });
  const { written, Warnings } = result;
  return {
    Applied: written !== undefined,
    Intentions: written ?? [],
    ...(Warnings.length > 0 && { Warnings }),
    Index: index,
  };
}

/**
 * Rejects a denial for a named service that would not be enforced. One for a wildcard destination is a default that
 * protects other services, so its gaps are returned instead.
 */
function checkEnforcement(
  state: StateReader,
  intention: MeshIntention,
  permissions: MeshPermissions,
): string[] {
  if (intention.Action !== 'deny') return [];
  const problems = unenforcedDenials(state, intention, (of) => permissions.mayRead(of));
  if (problems.length === 0 || intention.DestinationName === '*') return problems;
  throw new AppError(
    'invalid',
    `the denial was not stored, because it can't be enforced: ${problems.join('; ')}`,
  );
}

/** Rejects a change after which one of the `denials` remains, but is no longer enforced. */
function checkStillEnforced(
  state: StateReader,
  denials: readonly MeshIntention[],
  permissions: MeshPermissions,
): void {
  const problems = denials
    .filter(({ ID }) => state.get('meshIntentions', ID)?.Action === 'deny')
    .flatMap((denial) => unenforcedDenials(state, denial, (of) => permissions.mayRead(of)));
  if (problems.length > 0)
    throw new AppError(
      'invalid',
      `nothing was stored, because a denial would no longer be enforced: ${problems.join('; ')}`,
    );
}

function check(
  context: MeshContext,
  state: StateReader,
  { args, address }: { readonly args: Args<typeof Mesh_Check>; readonly address: string },
): { Allowed: boolean; Reason: string } {
  const permissions = new MeshPermissions(context, args);
  const destination = parseMeshIdentity(args.Destination, permissions.home);
  const isReal = args.ClientURI !== '';
  if (isReal) permissions.requireIdentity(destination);
  else if (!permissions.mayRead(destination))
    throw new AppError(
      'denied',
      `Permission denied: the token may not read the intentions of ${meshKey(destination)}`,
    );
  const source = isReal
    ? parseSpiffeId(
        args.ClientURI,
        meshTrust(state, context.clock.nowMs()).TrustDomain || configuredTrustDomain(context),
      )
    : parseMeshIdentity(args.Source, permissions.home);
  // A task that authorizes a connection is one instance. Any other caller that does so could be any of them.
  const own =
    isReal && permissions.allocId !== undefined
      ? meshVersionsOfAlloc(state.alloc(permissions.allocId)).filter(
          ({ service }) => service.Name === destination.name,
        )
      : undefined;
  const decision =
    source &&
    decideForVersions(meshRuleSets(state, destination, own), source, {
      defaultAllow: meshAllowsByDefault(context),
      needs: isReal ? 'every' : 'some',
    });
  if (isReal && !decision?.allowed)
    auditMeshDenial(context, {
      Source: source ? meshKey(source) : '',
      Destination: meshKey(destination),
      LastAddress: address,
    });
  if (!decision) return { Allowed: false, Reason: 'the certificate names no service of this mesh' };
  // Without an intention, the reason is Consul's text.
  return {
    Allowed: decision.allowed,
    Reason: decision.intention ? describeDecision(decision) : 'Default behavior configured by ACLs',
  };
}

interface Writer {
  readonly context: MeshContext;
  readonly permissions: Pick<MeshPermissions, 'home' | 'requireWrite'>;
}

/** Returns the intentions that were written or deleted, or undefined if CheckIndex does not match. */
function apply(tx: Tx, args: Args<typeof Mesh_ApplyIntentions>, writer: Writer): MeshIntention[] | undefined {
  const { Mode: mode } = args;
  const given = args.Intentions ?? [];
  const put = (intention: MeshIntention, ID = writer.context.random.uuid()): MeshIntention =>
    putIntention(tx, { ...validated(tx, intention), ID });
  const upsert = (intention: MeshIntention): MeshIntention =>
    put(intention, intentionOfPair(tx, intention)?.ID);
  if (mode === 'create') return given.map((each) => put(authorized(each, writer)));
  if (mode === 'upsert') return given.map((each) => upsert(authorized(each, writer)));
  if (mode === 'update')
    return given.map((each) => put(authorized(each, writer), existing(tx, each, writer).ID));
  if (mode === 'delete')
    return given.map((each) => {
      const row = existing(tx, each, writer);
      deleteIntention(tx, row);
      return row;
    });
  if (mode !== 'replace') throw new AppError('invalid', `unknown mode ${JSON.stringify(mode)}`);
  const destination = parseMeshIdentity(args.Destination, writer.permissions.home, { wildcards: true });
  writer.permissions.requireWrite(destination);
  const wanted = given.map((each) =>
    authorized({ ...each, DestinationNS: destination.namespace, DestinationName: destination.name }, writer),
  );
  const sources = new Set(wanted.map((each) => meshKey(intentionSource(each))));
  if (sources.size < wanted.length) throw new AppError('invalid', 'a source is defined more than once');
  const rows = [...tx.byIndex('meshIntentions', 'destination', meshKey(destination))];
  if (
    typeof args.CheckIndex === 'number' &&
    args.CheckIndex !== Math.max(0, ...rows.map(({ ModifyIndex }) => ModifyIndex))
  )
    return undefined;
  for (const row of rows)
    if (!sources.has(meshKey(intentionSource(row)))) tx.delete('meshIntentions', row.ID);
  return wanted.map((each) => upsert({ ...each, EntryMeta: each.Meta ?? {} }));
}

/** Resolves an intention's services, and requires permission to change those of its destination. */
function authorized(given: MeshIntention, { context, permissions }: Writer): MeshIntention {
  const parse = (namespace: string, name: string) =>
    parseMeshIdentity(serviceText(namespace, name), permissions.home, { wildcards: true });
  const destination = parse(given.DestinationNS, given.DestinationName);
  permissions.requireWrite(destination);
  const { Action, Description, Meta } = given;
  const pair = intentionBetween(parse(given.SourceNS, given.SourceName), destination);
  return make(MeshIntention, { ...pair, Action, Description, Meta, UpdatedAt: context.clock.nowIso() });
}

function validated(state: StateReader, intention: MeshIntention): MeshIntention {
  for (const text of [intention.SourceName, intention.DestinationName]) {
    const service = parseServiceName(state, text);
    if (service.namespace !== '')
      throw new AppError('invalid', `"${text}" is only a catalog alias: write "${meshKey(service)}"`);
  }
  if (intention.Action !== 'allow' && intention.Action !== 'deny')
    throw new AppError('invalid', "Action must be set to 'allow' or 'deny'");
  if (JSON.stringify([intention.Description, intention.Meta]).length > maxIntentionTextLength)
    throw new AppError(
      'invalid',
      `Description and Meta may have at most ${maxIntentionTextLength} characters together`,
    );
  return intention;
}

/** Finds a stored intention by its ID, or else by its services, for a caller that may change it. */
function existing(tx: Tx, given: MeshIntention, writer: Writer): MeshIntention {
  const pair = given.ID === '' ? authorized(given, writer) : undefined;
  const row = pair ? intentionOfPair(tx, pair) : tx.get('meshIntentions', given.ID);
  if (row) {
    writer.permissions.requireWrite(intentionDestination(row));
    return row;
  }
  const declared =
    pair &&
    meshRuleSets(tx, intentionDestination(pair))
      .flatMap(({ intentions }) => intentions)
      .find(
        ({ JobID, SourceNS, SourceName }) =>
          JobID && SourceNS === pair.SourceNS && SourceName === pair.SourceName,
      );
  if (declared)
    throw new AppError(
      'invalid',
      `job "${declared.JobID}" declares this intention in its mesh_allow: remove it there, or override it with a deny intention`,
    );
  throw new AppError('not-found', 'Intention not found');
}
