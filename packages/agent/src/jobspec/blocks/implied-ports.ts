// SPDX-License-Identifier: MPL-2.0
// Adds dynamic ports to a group whose containers use port labels but that has no `network` block. Tutorials show such
// jobs, which Nomad starts and lets fail.

import type { Block } from '#hcl';
import type { Fields } from '../decode/block-spec.ts';

/**
 * Adds a dynamic port for each port label that a group's containers use. A group or task with a `network` block is
 * unchanged, since a missing port there is a mistake.
 */
export function withImpliedPorts(group: Fields, block: Block | undefined): Fields {
  const tasks = (group['Tasks'] ?? []) as readonly Fields[];
  const hasNetwork = [group, ...tasks.map(({ Resources }) => Resources as Fields | undefined)].some(
    (each) => each?.['Networks'] != null,
  );
  if (hasNetwork || !block) return group;
  const labels = [...new Set(tasks.flatMap(portsOf))];
  if (labels.length === 0) return group;
  const ports = labels.map((label) => `port ${JSON.stringify(label)} {}`).join(' ');
  block.body.scope.diagnostics.warning(
    'Ports without a network',
    `Each instance gets a free port for ${labels.join(', ')}, with the same number in the container. Add this to the group: network { ${ports} }, with to = 8080 for a port whose container listens on 8080.`,
    block.headRange,
  );
  return { ...group, Networks: [{ DynamicPorts: labels.map((Label) => ({ Label })) }] };
}

function portsOf({ Driver, Config }: Fields): readonly string[] {
  if (Driver !== 'docker' && Driver !== 'podman') return [];
  const ports = (Config as Fields | undefined)?.['ports'];
  const isLabel = (each: unknown): each is string => typeof each === 'string' && /^\w+$/.test(each);
  return Array.isArray(ports) ? ports.filter(isLabel) : [];
}
