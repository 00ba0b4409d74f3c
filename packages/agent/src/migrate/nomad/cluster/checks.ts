// SPDX-License-Identifier: MPL-2.0
// What speaks against taking a cluster over, and what will be different after it. Pure: from what was read to sentences.

import { isIP } from 'node:net';
import type { OldFacts, OldNode } from './inventory.ts';
import { type Json, part, text } from './nomad-api.ts';

export interface Finding {
  /** `stop`: nothing begins before it is mended */
  readonly level: 'ok' | 'mind' | 'stop';
  readonly text: string;
}

/** The region that takes over. */
export interface NewFacts {
  readonly region: string;
  readonly acls: boolean;
  readonly rpcTls: 'off' | 'both' | 'required';
  /** `host:port` of the servers' RPC */
  readonly rpc: readonly string[];
}

/** How the agent of a client can be told where its servers are. */
export interface Reach {
  readonly node: OldNode;
  /** undefined: it can; else why not */
  readonly problem: string | undefined;
}

export interface CheckOptions {
  /** those that can't be told are pointed at the new servers by hand */
  readonly byHand: boolean;
  readonly hasRootKeys: boolean;
}

const stop = (line: string): Finding => ({ level: 'stop', text: line });
const mind = (line: string): Finding => ({ level: 'mind', text: line });
const ok = (line: string): Finding => ({ level: 'ok', text: line });

export function checksOf(
  old: OldFacts,
  own: NewFacts,
  reach: readonly Reach[],
  options: CheckOptions,
): readonly Finding[] {
  return [
    ...versionFindings(old),
    ...stateFindings(old),
    ...ownFindings(old, own),
    ...clientFindings(old, own, reach, options),
    ...jobFindings(old, options),
  ];
}

/** Nomad's of which the wire is known here. */
const newest = [1, 6] as const;
/** The first that keeps services and variables. */
const oldest = [1, 4] as const;

function versionFindings({ servers, nodes }: OldFacts): Finding[] {
  const all = [
    ...servers.map(({ name, version }) => ({ name: `server ${name}`, version })),
    ...nodes.map(({ name, version }) => ({ name: `client ${name}`, version })),
  ];
  const wrong = all.filter(({ version }) => {
    const [major = 0, minor = 0] = version.split('.').map(Number);
    return major !== newest[0] || minor > newest[1] || minor < oldest[1];
  });
  if (wrong.length > 0)
    return wrong.map(({ name, version }) =>
      stop(`${name} runs Nomad ${version || 'of an unknown version'}: 1.4 to 1.6 can be taken over`),
    );
  return [ok(`Nomad ${[...new Set(all.map(({ version }) => version))].sort().join(', ')}`)];
}

function stateFindings({ servers, acls, tokenType, jobs, running }: OldFacts): Finding[] {
  const found: Finding[] = [];
  for (const { name, status } of servers)
    if (status === 'failed') found.push(mind(`server ${name} has failed; the others know as much`));
  if (acls && tokenType !== 'management')
    found.push(stop('the token is none of a manager: not all could be read. Give one with -token'));
  const tasks = [...running.values()].flat().length;
  found.push(ok(`${counted(jobs.length, 'job')}, ${counted(tasks, 'allocation')} running`));
  return found;
}

function ownFindings(old: OldFacts, own: NewFacts): Finding[] {
  const found: Finding[] = [];
  if (own.region !== old.region)
    found.push(
      stop(
        `the new servers are of region "${own.region}", the old cluster is "${old.region}": set region = "${old.region}" for the new ones`,
      ),
    );
  if (old.acls && !own.acls)
    found.push(stop('the old cluster has ACLs, the new servers have none: set acl { enabled = true } there'));
  if (!old.acls && own.acls)
    found.push(
      mind('the new servers have ACLs, the old cluster has none: from now on requests need a token'),
    );
  if (old.tls && own.rpcTls === 'off')
    found.push(
      stop('the old clients speak TLS, the new servers do not: give them the tls block of the old servers'),
    );
  if (!old.tls && own.rpcTls === 'required')
    found.push(
      stop(
        'the old clients speak no TLS, the new servers demand it: set tls { rpc_upgrade_mode = true } there until all clients are replaced',
      ),
    );
  return found;
}

const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? '' : 's'}`;

const isLocal = (address: string): boolean => /^(127\.|\[?::1|localhost)/.test(address);

function clientFindings(
  old: OldFacts,
  own: NewFacts,
  reach: readonly Reach[],
  { byHand }: CheckOptions,
): Finding[] {
  const found: Finding[] = [];
  const local = own.rpc.filter(isLocal);
  if (local.length > 0 && old.nodes.some(({ address }) => !isLocal(address)))
    found.push(
      stop(
        `the new servers say that they are at ${local.join(', ')}, where no other machine finds them: set advertise { rpc = "…" }`,
      ),
    );
  const down = old.nodes.flatMap(({ name, status }) => (status === 'down' ? [name] : []));
  if (down.length > 0)
    found.push(
      mind(`${counted(down.length, 'client')} down (${shortList(down)}): nothing there can be taken over`),
    );
  for (const { node, problem } of reach) {
    if (problem === undefined) continue;
    const how = `serai import nomad -by-hand goes on without it; within five minutes of the switch point it at ${own.rpc.join(', ')} yourself`;
    found.push(
      byHand
        ? mind(`client ${node.name}: ${problem}; it has to be moved by hand`)
        : stop(`client ${node.name} would be left behind: ${problem}. ${how}`),
    );
  }
  const told = reach.filter(({ problem }) => problem === undefined).length;
  if (told > 0) found.push(ok(`${counted(told, 'client')} can be told where the new servers are`));
  return found;
}

function jobFindings({ jobs, csiVolumes }: OldFacts, { hasRootKeys }: CheckOptions): Finding[] {
  const found: Finding[] = [];
  const using = (what: string, has: (job: Json) => boolean, then: string): void => {
    const names = jobs.filter((job) => job['Stop'] !== true && has(job)).map((job) => text(job['ID']));
    if (names.length > 0) found.push(mind(`${what} (${shortList(names)}): ${then}`));
  };
  using(
    'jobs with Consul Connect',
    (job) => says(job, 'Connect'),
    'they run on, but can not be placed anew here',
  );
  using(
    'jobs with drivers of plugins',
    (job) => driversOf(job).some((name) => !ownDrivers.has(name)),
    'they run on under clients of Nomad, which have to stay for them',
  );
  using(
    'jobs with Vault',
    (job) => says(job, 'Vault'),
    'the new servers and clients need the vault block, too; tokens that tasks have end by their own time, not with their tasks',
  );
  if (csiVolumes > 0)
    found.push(
      mind(
        `${counted(csiVolumes, 'CSI volume')}: Nomad tells nobody their secrets and mount flags; where a volume has some, give them again with "serai volume register"`,
      ),
    );
  using(
    'jobs whose tasks have an identity',
    (job) => says(job, 'Identity') || /nomadVar|nomadService/.test(JSON.stringify(job)),
    hasRootKeys
      ? 'their tokens stay valid'
      : 'their tokens become worthless until the tasks start anew: give -keystore=<server/keystore of an old server>, and they stay valid',
  );
  return found;
}

/** Those that come with Serai. */
export const ownDrivers: ReadonlySet<string> = new Set(['docker', 'exec', 'java', 'qemu', 'raw_exec']);

function driversOf(job: Json): readonly string[] {
  const list = (of: unknown, name: string): readonly unknown[] =>
    (part(of, name) ?? []) as readonly unknown[];
  return list(job, 'TaskGroups').flatMap((group) =>
    list(group, 'Tasks').map((task) => text(part(task, 'Driver'))),
  );
}

/** A member of this name somewhere below that is not null. */
function says(value: unknown, name: string): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).some(([key, below]) => (key === name && below !== null) || says(below, name));
}

function shortList(names: readonly string[]): string {
  const shown = names.slice(0, 5).join(', ');
  return names.length > 5 ? `${shown} and ${names.length - 5} more` : shown;
}

/** `[::1]:4646` → the URL of that agent. */
export function urlOf({ address, secure }: Pick<OldNode, 'address' | 'secure'>): string {
  const host = isIP(address) === 6 ? `[${address}]` : address;
  return `${secure ? 'https' : 'http'}://${host}`;
}
