// SPDX-License-Identifier: MPL-2.0
// Finds out which node a Compose command means, and whether it runs on that node or on a laptop.

import { hostname, networkInterfaces } from 'node:os';
import { type Node, type NodeListStub, routes, unlessStatus } from '@serai/api';
import type { NodePin } from '../convert/service-context.ts';
import type { ComposeSession } from './session.ts';

/** Maximum number of nodes that `compose up -hostname` reads. Beyond them, it constrains the job by host name. */
const maxSearchedNodes = 200;

/** Where a project's Docker volumes and host paths would be. */
export interface TargetNode {
  /** The node that `-hostname` names, or else this machine's, or else the only one. */
  readonly pin: NodePin | undefined;
  readonly isThisMachine: boolean;
  /** Whether it lets jobs mount Docker volumes and host paths. Undefined if that is unknown. */
  readonly allowsPaths: boolean | undefined;
}

/** Returns the nodes, or undefined if the token may not read them. It asks first, since the servers log every denial. */
export async function readableNodes({
  client,
}: ComposeSession): Promise<readonly NodeListStub[] | undefined> {
  const body = { Actions: ['read on node'] };
  const may = await unlessStatus([400, 403, 404, 500, 501], client.value(routes.aclExplain.may, { body }));
  if (may?.Answers?.[0]?.Allowed === false) return undefined;
  const stubs = await unlessStatus([403], client.value(routes.nodes.list, {}));
  return stubs === null ? [] : stubs;
}

/**
 * Returns the `named` node, or else this machine's, or else the only one. A laptop may have a node's host name, so a
 * node counts as this machine only if it also has one of its addresses.
 */
export async function findTargetNode(session: ComposeSession, named: string): Promise<TargetNode> {
  const { client, address } = session;
  const own = new Set(
    Object.values(networkInterfaces()).flatMap((list) => list?.map((each) => each.address) ?? []),
  );

  const stubs = await readableNodes(session);
  if (stubs === undefined) {
    const host = URL.parse(address)?.hostname.replace(/[[\]]/g, '') ?? '';
    const isThisMachine = named === '' ? host === 'localhost' || own.has(host) : named === hostname();
    const name = named || (isThisMachine ? hostname() : '');
    return { pin: name === '' ? undefined : { hostname: name }, isThisMachine, allowsPaths: undefined };
  }

  const hostOf = (node: Node): string => node.Attributes?.['unique.hostname'] ?? node.Name;
  const isHere = (node: Node): boolean =>
    hostOf(node) === hostname() && own.has(node.Attributes?.['unique.network.ip-address'] ?? '');
  const live = stubs.filter(({ Status }) => Status !== 'down');
  const wanted = named || hostname();
  const candidates = live
    .filter(({ Name, Address }) => named !== '' || live.length === 1 || Name === wanted || own.has(Address))
    .toSorted((a, b) => Number(b.Name === wanted) - Number(a.Name === wanted));

  for (const { ID: id } of candidates.slice(0, maxSearchedNodes)) {
    const node = await client.value(routes.nodes.get, { params: { id } });
    if (named === '' ? !isHere(node) && live.length > 1 : hostOf(node) !== named && node.Name !== named)
      continue;
    const allowsPaths = node.Attributes?.['driver.docker.volumes.enabled'] === 'true';
    return { pin: { id, hostname: hostOf(node) }, isThisMachine: isHere(node), allowsPaths };
  }
  return {
    pin: named === '' ? undefined : { hostname: named },
    isThisMachine: false,
    allowsPaths: undefined,
  };
}
