// SPDX-License-Identifier: MPL-2.0
// Messages that explain a placement failure and suggest fixes.

import { isVaultConstraintText, vaultConstraintAdvice } from '#model';
import { type CapacityReport, missingVolumes, type PlacementRemedy, type Shortage } from '#scheduler';

/** Maximum number of constraints named in a placement explanation. */
const maxRules = 3;
/** Maximum number of suggested fixes for a placement failure. */
export const maxSuggestedFixes = 3;

/** Formats an amount in MiB with a suitable unit, such as `512 MiB` or `2.1 GiB`. */
export function formatMebibytes(amount: number): string {
  const units = ['MiB', 'GiB', 'TiB'];
  let value = amount;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  // Round down, so that free capacity is never overstated.
  return `${Math.floor(value * 10) / 10} ${units[unit]}`;
}

function sizeText(name: string, amount: number): string {
  if (name === 'cpu') return `${Math.floor(amount)} MHz`;
  return name === 'cores' ? String(amount) : formatMebibytes(amount);
}

function amountText(name: string, amount: number): string {
  const what = name === 'cpu' ? 'CPU' : name === 'cores' ? 'reserved cores' : name;
  return `${sizeText(name, amount)} ${what}`;
}

const nodesText = (count: number): string => `${count} ${count === 1 ? 'node' : 'nodes'}`;

/** Explains why another allocation of a group can't be placed, or returns '' if it can. */
export function explainPlacementFailure(room: CapacityReport): string {
  if (room.waitingFor) return room.waitingFor.Message;
  if (room.quota.length > 0) return `the namespace quota is exhausted: ${room.quota.join(', ')}`;
  if (room.nodes === 0) return 'there are no nodes yet';
  if (room.free > 0) return '';
  const excluding = room.obstacles.filter(({ kind }) => kind !== 'resource');
  const rules = excluding.slice(0, maxRules).map(({ kind, text, nodes }) => obstacleText(kind, text, nodes));
  if (excluding.length > maxRules) rules.push(`and ${excluding.length - maxRules} more`);
  const lacking = room.shortages.map(shortageText);
  // Each resource is available somewhere, but no node has all of them, or lifting a rule would not be enough.
  const mixed = room.obstacles.filter(({ kind }) => kind === 'resource');
  const resources =
    lacking.length > 0 || (room.suitable === 0 && room.ways.length > 0)
      ? lacking
      : mixed.map(
          ({ text, nodes }) => `${nodesText(nodes)} ${nodes === 1 ? 'has' : 'have'} too little ${text}`,
        );
  return [...resources, ...rules].join('; ');
}

function shortageText({ name, needed, most }: Shortage): string {
  return `needs ${amountText(name, needed)}, but no node has more than ${sizeText(name, most)} free`;
}

/** Whether a node was excluded because it has the host volume, but the group can't use it. */
const isVolumeText = (text: string): boolean => text.startsWith('volume ');

function obstacleText(kind: PlacementRemedy['kind'], text: string, count: number): string {
  const nodes = nodesText(count);
  const [is, has] = count === 1 ? ['is', 'has'] : ['are', 'have'];
  switch (kind) {
    case 'status':
      return `${nodes} ${is} ${text}`;
    case 'pool':
      return `${nodes} ${is} in node pool ${text}`;
    case 'datacenter':
      return `${nodes} ${is} in datacenter ${text}`;
    case 'driver':
      return text.startsWith('driver ') ? `${nodes}: ${text}` : `${nodes} ${has} no driver ${text}`;
    default:
      if (isVaultConstraintText(text)) return `${nodes} ${has} no connection to Vault`;
      if (text === missingVolumes) return `${nodes} ${has} no compatible host volume`;
      if (isVolumeText(text)) return `${nodes}: ${text}`;
      return `${nodes} ${is} ruled out by \`${text}\``;
  }
}

/** Describes a change that would let a group be placed. `named` is whether the caller may see node names. */
export function describePlacementFix(way: PlacementRemedy, named: boolean): string {
  const { kind, text, nodes, node, needed = 0, free = 0 } = way;
  const it = named && nodes === 1 ? `on ${node.Name}` : `on ${nodesText(nodes)}`;
  switch (kind) {
    case 'resource':
      if (needed === 0) return `free a port: ${text.replace(/^network: /, '')}`;
      return free > 0
        ? `request at most ${amountText(text, free)} instead of ${sizeText(text, needed)}`
        : `free ${amountText(text, needed)}, or add a node`;
    case 'status':
      return statusChange(text, named && nodes === 1 ? node.Name : nodesText(nodes));
    case 'pool':
      return `use node pool ${text}: it fits ${it}`;
    case 'datacenter':
      return `allow datacenter ${text}: it fits ${it}`;
    case 'driver':
      return text.startsWith('driver ')
        ? `change the task configuration: ${text}`
        : `enable or fix driver ${text} ${it}`;
    default:
      if (isVaultConstraintText(text)) return vaultConstraintAdvice;
      if (text === missingVolumes || isVolumeText(text))
        return `provide a compatible host volume: it fits ${it}. A new volume is empty: to keep the data, move its volume there, or bring its node back if that is down`;
      return `without \`${text}\` it fits ${it}`;
  }
}

function statusChange(status: string, nodes: string): string {
  if (status === 'ineligible') return `mark ${nodes} eligible: it fits there`;
  if (status === 'draining') return `stop draining ${nodes}: it fits there`;
  if (status === 'unhealthy') return `fix what "serai attention" reports for ${nodes}: it fits there`;
  return `bring ${nodes} back online: it fits there`;
}
