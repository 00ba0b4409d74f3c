// SPDX-License-Identifier: MPL-2.0
// `consul operator …` and `consul keyring`

import { any, bool, float, list, map, opt, str, struct } from '@serai/api';
import { UsageError } from '#base';
import { attempting } from '../../failure.ts';
import { consulCommand } from '../api.ts';
import { columns } from '../format.ts';

const RaftServer = struct('RaftServer', {
  ID: str,
  Node: str,
  Address: str,
  Leader: bool,
  Voter: bool,
  ProtocolVersion: str,
});

/** The `serai consul operator raft list-peers` command. */
export const listPeers = consulCommand({
  usage: 'operator raft list-peers',
  help: 'Lists the servers that hold the state.',
  run: async ({ api, print }) => {
    const found = api.read(struct('Response', { Servers: list(RaftServer) }), 'operator/raft/configuration');
    const { Servers } = await attempting('Error getting peers', found);
    const rows = (Servers ?? []).map((each) => [
      each.Node,
      each.ID,
      each.Address,
      each.Leader ? 'leader' : 'follower',
      String(each.Voter),
      each.ProtocolVersion,
    ]);
    print(columns([['Node', 'ID', 'Address', 'State', 'Voter', 'RaftProtocol'], ...rows]));
    return 0;
  },
});

/** The `serai consul operator raft remove-peer` command. */
export const removePeer = consulCommand({
  usage: 'operator raft remove-peer -id=<id>|-address=<address>',
  help: 'Removes a permanently failed server from the peer set.',
  flags: {
    id: { kind: 'text', hint: 'id', help: 'ID of the server.' },
    address: { kind: 'text', hint: 'address', help: 'Its address, ip:port.' },
  },
  run: async ({ api, flags, print }) => {
    const id = flags.text('id');
    const address = flags.text('address');
    if ((id === '') === (address === ''))
      throw new UsageError('An address or id is required for the peer to remove');
    await attempting('Error removing peer', api.delete('operator/raft/peer', { query: { id, address } }));
    print(
      id === ''
        ? `Removed peer with address ${JSON.stringify(address)}`
        : `Removed peer with id ${JSON.stringify(id)}`,
    );
    return 0;
  },
});

/** The `serai consul operator autopilot get-config` command. */
export const getAutopilot = consulCommand({
  usage: 'operator autopilot get-config',
  help: 'Shows the Autopilot configuration.',
  run: async ({ api, print }) => {
    const found = await attempting(
      'Error querying Autopilot configuration',
      api.read(map(any), 'operator/autopilot/configuration'),
    );
    const shown = [
      'CleanupDeadServers',
      'LastContactThreshold',
      'MaxTrailingLogs',
      'MinQuorum',
      'ServerStabilizationTime',
      'RedundancyZoneTag',
      'DisableUpgradeMigration',
      'UpgradeVersionTag',
    ];
    print(
      shown
        .map(
          (name) =>
            `${name} = ${name.endsWith('Tag') ? JSON.stringify(found?.[name] ?? '') : (found?.[name] ?? false)}`,
        )
        .join('\n'),
    );
    return 0;
  },
});

const Ring = struct('Ring', {
  WAN: bool,
  Datacenter: str,
  Keys: map(float),
  PrimaryKeys: opt(map(float)),
  NumNodes: float,
});

const changes = [
  { flag: 'install', method: 'POST', doing: 'Installing new gossip encryption key...' },
  { flag: 'use', method: 'PUT', doing: 'Changing primary gossip encryption key...' },
  { flag: 'remove', method: 'DELETE', doing: 'Removing gossip encryption key...' },
] as const;

/** The `serai consul keyring` command. */
export const keyring = consulCommand({
  usage: 'keyring -list|-install=<key>|-use=<key>|-remove=<key>',
  help: `
Manages the gossip encryption keys. To rotate the key without downtime, install the new one, use it, then remove the old one.`,
  flags: {
    list: { kind: 'bool', help: 'List the keys, and how many agents know them.' },
    'list-primary': { kind: 'bool', help: 'List the keys that agents encrypt with.' },
    install: { kind: 'text', hint: 'key', help: 'Install a new key on all agents.' },
    use: { kind: 'text', hint: 'key', help: 'Make this installed key the primary key.' },
    remove: { kind: 'text', hint: 'key', help: 'Remove this key. It must not be the primary key.' },
  },
  run: async ({ api, flags, print }) => {
    const actions = [
      ...changes.map(({ flag }) => flags.has(flag)),
      flags.bool('list') || flags.bool('list-primary'),
    ];
    if (actions.filter(Boolean).length > 1) throw new UsageError('Only a single action is allowed');
    const change = changes.find(({ flag }) => flags.has(flag));
    if (change) {
      print(`==> ${change.doing}`);
      await attempting(
        'error',
        api.send(change.method, 'operator/keyring', { body: { Key: flags.text(change.flag) } }),
      );
      return 0;
    }
    const primary = flags.bool('list-primary');
    if (!primary && !flags.bool('list'))
      throw new UsageError('specify one of -list, -install, -use or -remove');
    print(`==> Gathering installed ${primary ? 'primary ' : ''}encryption keys...`);
    for (const ring of (await attempting('error', api.read(list(Ring), 'operator/keyring'))) ?? []) {
      const keys = Object.entries((primary ? ring.PrimaryKeys : ring.Keys) ?? {});
      print(`\n${ring.WAN ? 'WAN' : `${ring.Datacenter} (LAN)`}:`);
      for (const [key, count] of keys) print(`  ${key} [${count}/${ring.NumNodes}]`);
    }
    return 0;
  },
});
