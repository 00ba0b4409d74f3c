// SPDX-License-Identifier: MPL-2.0
// `consul members`, `consul join`, `consul leave`, `consul force-leave`

import { float, list, map, type Static, str, struct } from '@serai/api';
import { compileRe2, UsageError } from '#base';
import { attempting } from '../../failure.ts';
import { consulCommand } from '../api.ts';
import { columns } from '../format.ts';

const Member = struct('Member', {
  Name: str,
  Addr: str,
  Port: float,
  Tags: map(str),
  Status: float,
  ProtocolCur: float,
});
type Member = Static<typeof Member>;

const states = ['none', 'alive', 'leaving', 'left', 'failed'];
const noMembers = 2;

const address = ({ Addr, Port }: Member): string =>
  Addr.includes(':') ? `[${Addr}]:${Port}` : `${Addr}:${Port}`;

function standardRow(member: Member): string[] {
  const tags = member.Tags ?? {};
  const isServer = tags['role'] === 'consul';
  return [
    member.Name,
    address(member),
    states[member.Status] ?? 'unknown',
    isServer ? 'server' : tags['role'] === 'node' ? 'client' : 'unknown',
    (tags['build'] ?? '').split(':')[0] || '< 0.3',
    tags['vsn'] ?? String(member.ProtocolCur),
    tags['dc'] ?? '',
    tags['ap'] || 'default',
    isServer ? '<all>' : tags['segment'] || '<default>',
  ];
}

const tagText = ({ Tags: tags }: Member): string =>
  Object.entries(tags ?? {})
    .map(([key, value]) => `${key}=${key === 'segment' && value === '' ? '<all>' : value}`)
    .sort()
    .join(',');

/** The `serai consul members` command. */
export const members = consulCommand({
  usage: 'members [options]',
  help: 'Lists the catalog’s agents as seen by the queried agent. Exits with 2 if there are none.',
  flags: {
    detailed: { kind: 'bool', help: 'Print all tags.' },
    segment: { kind: 'text', default: '_all', hint: 'name', help: 'Only those of this network segment.' },
    status: {
      kind: 'text',
      default: '.*',
      hint: 'regex',
      help: 'Only those whose state this expression matches.',
    },
    wan: { kind: 'bool', help: 'The servers of all datacenters.' },
  },
  run: async ({ api, flags, print }) => {
    const query = { segment: flags.text('segment'), wan: flags.bool('wan') ? '1' : undefined };
    const all =
      (await attempting('Error retrieving members', api.read(list(Member), 'agent/members', { query }))) ??
      [];
    const state = compileRe2(flags.text('status'));
    const found = all
      .filter(({ Status }) => state.matcher(states[Status] ?? 'unknown').find())
      .sort((a, b) => (a.Name < b.Name ? -1 : 1));
    if (found.length === 0) return noMembers;
    if (flags.bool('detailed')) {
      const rows = found.map((each) => [
        each.Name,
        address(each),
        states[each.Status] ?? 'unknown',
        tagText(each),
      ]);
      print(columns([['Node', 'Address', 'Status', 'Tags'], ...rows]));
      return 0;
    }
    const head = ['Node', 'Address', 'Status', 'Type', 'Build', 'Protocol', 'DC', 'Partition', 'Segment'];
    print(columns([head, ...found.map(standardRow)]));
    return 0;
  },
});

/** The `serai consul join` command. */
export const join = consulCommand({
  usage: 'join [options] <address> …',
  help: 'Joins the agent to a cluster. The address of one member is enough.',
  flags: { wan: { kind: 'bool', help: 'Servers of another datacenter.' } },
  run: async ({ api, flags, args, print, context }) => {
    if (args.length === 0) throw new UsageError('At least one address to join must be specified.');
    let joined = 0;
    for (const each of args) {
      try {
        await api.put(`agent/join/${encodeURIComponent(each)}`, {
          query: { wan: flags.bool('wan') ? '1' : undefined },
        });
        joined += 1;
      } catch (error) {
        context.ui.error(
          `Error joining address '${each}': ${error instanceof Error ? error.message : String(error)}`,
        );
      }
    }
    if (joined === 0) throw new Error('Failed to join any nodes.');
    print(`Successfully joined cluster by contacting ${joined} nodes.`);
    return 0;
  },
});

/** The `serai consul leave` command. */
export const leave = consulCommand({
  usage: 'leave',
  help: 'Makes the agent leave the cluster gracefully and shut down.',
  run: async ({ api, print }) => {
    await attempting('Error leaving', api.put('agent/leave'));
    print('Graceful leave complete');
    return 0;
  },
});

/** The `serai consul force-leave` command. */
export const forceLeave = consulCommand({
  usage: 'force-leave [options] <node>',
  help: 'Marks a failed node as having left the cluster.',
  flags: { prune: { kind: 'bool', help: 'Also remove it from the member list.' } },
  run: async ({ api, flags, args }) => {
    if (args.length !== 1) throw new UsageError('A single node name must be specified to force leave.');
    const query = { prune: flags.bool('prune') };
    await attempting(
      'Error force leaving',
      api.put(`agent/force-leave/${encodeURIComponent(args[0] ?? '')}`, { query }),
    );
    return 0;
  },
});
