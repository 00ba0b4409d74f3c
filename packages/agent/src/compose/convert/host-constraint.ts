// SPDX-License-Identifier: MPL-2.0
// Keeps a group on the node that has its Docker volumes or host paths, or that was chosen for its ports. Pure.

import { pinnedHostKey } from '#model';
import { mappingOf, stringList } from '../read/values.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import type { ComposeService, GroupData, NodePin } from './service-context.ts';

/** Whether a Compose service uses fixed ports of its node. */
export const hasStaticPorts = ({ ports, network }: ComposeService): boolean =>
  network === 'host' || ports.some(({ published }) => published);

const placementRules = ({ section }: ComposeService): string[] =>
  stringList(mappingOf(mappingOf(section['deploy'])['placement'])['constraints']);

/** Returns why a group must stay on one node, or undefined if the scheduler may choose. */
export function reasonToPin(
  owner: ComposeService,
  { data, hasPortHost }: { readonly data: GroupData; readonly hasPortHost: boolean },
): string | undefined {
  const rules = placementRules(owner);
  if (rules.some((rule) => /^\s*node\.hostname\s*==/.test(rule))) return undefined;
  if (data.isLocal) return 'where its data is';
  if (owner.isBesideProxy) return 'because Traefik sees only the containers of its machine';
  if (!hasPortHost || rules.length > 0) return undefined;
  if (data.volumes.size > 0) return 'where its volumes are';
  const hasPorts = owner.network === 'host' || owner.ports.length > 0;
  return hasPorts && owner.count === 1 ? 'where its ports are published' : undefined;
}

/** Returns the blocks that keep a group on a node. Its ID outlasts a change of its host name. */
export function pinBlocks({ id, hostname }: NodePin): HclNode[] {
  const only = (target: string, value: string): HclNode =>
    block('constraint', [], [...attribute('attribute', target), ...attribute('value', value)]);
  return id === undefined
    ? [only('${attr.unique.hostname}', hostname)]
    : [...attribute('meta', { [pinnedHostKey]: hostname }), only('${node.unique.id}', id)];
}
