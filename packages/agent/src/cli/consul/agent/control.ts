// SPDX-License-Identifier: MPL-2.0
// `consul info`, `consul reload`, `consul maint`, `consul monitor`, `consul event`, `consul rtt`

import { float, list, map, type Static, str, struct } from '@serai/api';
import { UsageError } from '#base';
import { attempting } from '../../failure.ts';
import { consulCommand } from '../api.ts';

/** The `serai consul info` command. */
export const info = consulCommand({
  usage: 'info',
  help: 'Prints diagnostic information about the agent.',
  run: async ({ api, print }) => {
    const Agent = struct('Agent', { Stats: map(map(str)) });
    const { Stats } = await attempting('Error querying agent', api.read(Agent, 'agent/self'));
    const lines = Object.keys(Stats ?? {})
      .sort()
      .flatMap((group) => {
        const values = Object.entries(Stats?.[group] ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
        return [`${group}:`, ...values.map(([key, value]) => `\t${key} = ${value}`)];
      });
    print(lines.join('\n'));
    return 0;
  },
});

/** The `serai consul reload` command. */
export const reload = consulCommand({
  usage: 'reload',
  help: 'Reloads the agent’s configuration, like SIGHUP.',
  run: async ({ api, print }) => {
    await attempting('Error reloading', api.put('agent/reload'));
    print('Configuration reload triggered');
    return 0;
  },
});

const Check = struct('Check', { CheckID: str, Node: str, Notes: str, ServiceID: str, ServiceName: str });
const nodeMaintenance = '_node_maintenance';
const serviceMaintenance = '_service_maintenance:';

/** The `serai consul maint` command. */
export const maint = consulCommand({
  usage: 'maint [options]',
  help: 'Controls maintenance mode, which excludes the node or a service from query results. Without options, lists what is in maintenance.',
  flags: {
    enable: { kind: 'bool', help: 'Enable maintenance mode.' },
    disable: { kind: 'bool', help: 'Disable maintenance mode.' },
    reason: { kind: 'text', hint: 'text', help: 'Reason for the maintenance.' },
    service: { kind: 'text', hint: 'id', help: 'This service instead of the whole node.' },
  },
  run: async ({ api, flags, print }) => {
    const enable = flags.bool('enable');
    const disable = flags.bool('disable');
    const service = flags.text('service');
    if (enable && disable) throw new UsageError('Only one of -enable or -disable may be provided');
    if (!enable && !disable && (flags.has('reason') || service !== ''))
      throw new UsageError('-reason and -service need -enable or -disable');
    if (enable || disable) {
      const path =
        service === '' ? 'agent/maintenance' : `agent/service/maintenance/${encodeURIComponent(service)}`;
      await api.put(path, {
        query: { enable: String(enable), reason: enable ? flags.text('reason') : undefined },
      });
      const what = service === '' ? 'Node maintenance' : `Service maintenance for ${JSON.stringify(service)}`;
      print(`${what} is now ${enable ? 'enabled' : 'disabled'}`);
      return 0;
    }
    const checks = Object.values((await api.read(map(Check), 'agent/checks')) ?? {});
    for (const check of checks) {
      if (check.CheckID === nodeMaintenance)
        print(`Node:\n  Name:   ${check.Node}\n  Reason: ${check.Notes}\n`);
      else if (check.CheckID.startsWith(serviceMaintenance))
        print(`Service:\n  ID:     ${check.ServiceID}\n  Reason: ${check.Notes}\n`);
    }
    return 0;
  },
});

/** The `serai consul monitor` command. */
export const monitor = consulCommand({
  usage: 'monitor [options]',
  endsWithReader: true,
  help: 'Prints the log of the agent until it is interrupted.',
  flags: {
    'log-level': { kind: 'text', default: 'INFO', hint: 'level', help: 'Lines of this level and above.' },
    'log-json': { kind: 'bool', help: 'Each line as JSON.' },
  },
  run: async ({ api, flags, context }) => {
    const query = { loglevel: flags.text('log-level'), logjson: flags.bool('log-json') };
    const response = await attempting('Error starting monitor', api.send('GET', 'agent/monitor', { query }));
    for await (const chunk of response.chunks()) await context.ui.write(chunk);
    return 0;
  },
});

/** The `serai consul event` command. */
export const event = consulCommand({
  usage: 'event -name=<name> [options] [payload]',
  help: 'Fires an event in the datacenter. Watches of type event receive it.',
  flags: {
    name: { kind: 'text', hint: 'name', help: 'Name of the event.' },
    node: { kind: 'text', hint: 'regex', help: 'Only for nodes whose name this expression matches.' },
    service: { kind: 'text', hint: 'regex', help: 'Only for nodes with a matching service.' },
    tag: { kind: 'text', hint: 'regex', help: 'Only for services with a matching tag. Requires -service.' },
  },
  run: async ({ api, flags, args, print }) => {
    const name = flags.text('name');
    if (name === '') throw new UsageError('Event name must be specified');
    if (flags.has('tag') && !flags.has('service'))
      throw new UsageError('Cannot provide tag filter without service filter.');
    if (args.length > 1) throw new UsageError('Too many command line arguments');
    const query = { node: flags.text('node'), service: flags.text('service'), tag: flags.text('tag') };
    const fired = api.write(struct('Response', { ID: str }), `event/fire/${encodeURIComponent(name)}`, {
      query,
      body: args[0] ?? '',
    });
    print(`Event ID: ${(await attempting('Error firing event', fired)).ID}`);
    return 0;
  },
});

const Coordinate = struct('Coordinate', { Vec: list(float), Adjustment: float, Height: float });
type Coordinate = Static<typeof Coordinate>;

/** Seconds, as Serf estimates them. */
function distance(a: Coordinate, b: Coordinate): number {
  const plain = Math.hypot(...(a.Vec ?? []).map((each, i) => each - (b.Vec?.[i] ?? 0))) + a.Height + b.Height;
  const adjusted = plain + a.Adjustment + b.Adjustment;
  return adjusted > 0 ? adjusted : plain;
}

/** The `serai consul rtt` command. */
export const rtt = consulCommand({
  usage: 'rtt <node> [node]',
  help: 'Estimates the round-trip time between two nodes, or between a node and the agent.',
  run: async ({ api, args, print }) => {
    if (args.length < 1 || args.length > 2) throw new UsageError('One or two node names must be specified');
    const NodeCoordinate = struct('NodeCoordinate', { Node: str, Coord: Coordinate });
    const self = async (): Promise<string> =>
      (await api.read(struct('Response', { Config: struct('Config', { NodeName: str }) }), 'agent/self'))
        .Config.NodeName;
    const names = [args[0] ?? '', args[1] ?? (await self())];
    const all = (await api.read(list(NodeCoordinate), 'coordinate/nodes')) ?? [];
    const [a, b] = names.map((name) => {
      const found = all.find(({ Node }) => Node === name);
      if (!found) throw new Error(`Could not find a coordinate for node ${JSON.stringify(name)}`);
      return found.Coord;
    });
    if (a && b)
      print(
        `Estimated ${names[0]} <-> ${names[1]} rtt: ${(distance(a, b) * 1_000).toFixed(3)} ms (using LAN coordinates)`,
      );
    return 0;
  },
});
