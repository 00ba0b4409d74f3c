// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/event, /v1/coordinate and /v1/status routes.

import {
  Catalog_ServiceInstances,
  Coordinate,
  Coordinate_List,
  Coordinate_Update,
  make,
  Status_Leader,
  Status_Peers,
  str,
  struct,
  UserEvent,
  UserEvent_Fire,
  UserEvent_List,
} from '@serai/api';
import { AppError } from '#base';
import { eventFilterProblem, isEventForAgent } from '#consul';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { jsonBody, rawBody } from './body.ts';
import { get, put, requiredParam } from './entry.ts';
import { agentOf, done, json, read, readArgs, readResponse, writeArgs } from './rpc-call.ts';

async function fire(call: Call): Promise<Outcome> {
  const Name = requiredParam(call, 'Missing name');
  const filter = (name: string): string => {
    const text = call.search.get(name) ?? '';
    const problem = eventFilterProblem(text);
    if (problem) throw new AppError('invalid', `Invalid ${name} filter: ${problem}`);
    return text;
  };
  const payload = await rawBody(call);
  const Event = make(UserEvent, {
    Name,
    Payload: payload.length === 0 ? null : payload.toString('base64'),
    NodeFilter: filter('node'),
    ServiceFilter: filter('service'),
    TagFilter: filter('tag'),
    Version: 1,
  });
  if (Event.TagFilter !== '' && Event.ServiceFilter === '')
    throw new AppError('invalid', 'Cannot provide tag filter without service filter');
  const { ID } = await call.services.rpc.call(UserEvent_Fire, { ...writeArgs(call), Event }, call);
  return json({ ...Event, ID });
}

async function events(call: Call): Promise<Outcome> {
  const Name = call.search.get('name') ?? '';
  const known = call.search.get('index') ?? '';
  // The list's index derives from its newest event's ID, so block only while that is unchanged.
  const after = async (
    MinQueryIndex: number,
  ): Promise<{ readonly index: number; readonly own: UserEvent[] }> => {
    const { reply } = await read(call, UserEvent_List, { Name, MinQueryIndex });
    const { local } = agentOf(call);
    const services = local.services();
    return {
      index: reply.Index,
      own: (reply.Events ?? []).filter((event) => isEventForAgent(event, local.options.node, services)),
    };
  };
  const now = await after(0);
  const { own } = indexOf(now.own) === known ? await after(now.index) : now;
  return { kind: 'json', value: own, headers: { 'X-Consul-Index': indexOf(own) } };
}

/** Computes the index as Consul's clients do: the XOR of the two halves of the newest event's ID. */
function indexOf(events: readonly UserEvent[] | null): string {
  const hex = events?.at(-1)?.ID.replaceAll('-', '');
  if (!hex) return '1';
  return String(BigInt(`0x${hex.slice(0, 16)}`) ^ BigInt(`0x${hex.slice(16)}`));
}

const nowhere = make(Coordinate, { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Height: 1e-5 });

async function datacenters(call: Call): Promise<Outcome> {
  const own = { ...readArgs(call), ServiceName: 'consul', Tags: null, Passing: false, Connect: false };
  const { Instances } = await call.services.rpc.call(Catalog_ServiceInstances, own, call);
  const Coordinates = (Instances ?? []).map(({ Node }) => ({ Node: Node.Node, Segment: '', Coord: nowhere }));
  return json([{ Datacenter: agentOf(call).local.options.datacenter, AreaID: 'wan', Coordinates }]);
}

async function coordinates(call: Call, Node: string): Promise<Outcome> {
  const found = await read(call, Coordinate_List, { Node });
  const segment = call.search.get('segment');
  const all = (found.reply.Coordinates ?? []).filter(
    ({ Segment }) => segment === null || Segment === segment,
  );
  if (Node !== '' && all.length === 0) {
    const { Index, KnownLeader, LastContact } = found.reply;
    return { kind: 'empty', status: 404, meta: { Index, KnownLeader, LastContact } };
  }
  return readResponse(all, found);
}

const updateBody = struct('Coordinate', {
  Node: str,
  Segment: str,
  Datacenter: str,
  Partition: str,
  Coord: Coordinate,
});

async function update(call: Call): Promise<Outcome> {
  const { Node, Segment, Coord, Datacenter } = await jsonBody(call, updateBody);
  const args = { ...writeArgs(call, Datacenter), Coordinate: { Node, Segment, Coord } };
  await call.services.rpc.call(Coordinate_Update, args, call);
  return done;
}

/** The routes under Consul's /v1/event, /v1/coordinate and /v1/status. */
export const regionEntries: readonly Entry[] = [
  ...put('/v1/event/fire/:name', fire),
  ...get('/v1/event/list', events),
  ...get('/v1/coordinate/datacenters', datacenters),
  ...get('/v1/coordinate/nodes', (call) => coordinates(call, '')),
  ...get('/v1/coordinate/node/:name', (call) => coordinates(call, requiredParam(call, 'Missing node name'))),
  ...put('/v1/coordinate/update', update),
  ...get('/v1/status/leader', async (call) =>
    json(await call.services.rpc.call(Status_Leader, readArgs(call), call)),
  ),
  ...get('/v1/status/peers', async (call) =>
    json(await call.services.rpc.call(Status_Peers, readArgs(call), call)),
  ),
];
