// SPDX-License-Identifier: MPL-2.0
// Compares the command table with Nomad's: commands, flags with their kinds and defaults, aliases and exit codes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apiFlags } from '../../../src/cli/api-flags.ts';
import type { Command } from '../../../src/cli/command.ts';
import { type CommandEntry, commandTable } from '../../../src/cli/command-table.ts';
import { destructiveCommands } from '../../../src/cli/destructive-commands.ts';
import type { FlagSpec, FlagSpecs } from '../../../src/cli/flags.ts';
import { type ExpectedFlag, readContract } from './fixture.ts';
import { commandsNotYet, flagsNotYet, underWay } from './not-yet.ts';

const contract = readContract();
const entries = new Map(commandTable.map((entry) => [entry.name, entry]));

const covers = (row: string, name: string): boolean => name === row || name.startsWith(`${row} `);
const excused = (name: string): boolean =>
  [...Object.keys(commandsNotYet), ...Object.keys(underWay)].some((row) => covers(row, name));

async function loaded(): Promise<{ name: string; entry: CommandEntry; command: Command }[]> {
  const all = contract.commands.flatMap(({ name }) => entries.get(name) ?? []);
  return Promise.all(all.map(async (entry) => ({ name: entry.name, entry, command: await entry.load() })));
}

function find(specs: FlagSpecs, name: string): FlagSpec | undefined {
  return specs[name] ?? Object.values(specs).find((spec) => spec.alias === name);
}

/**
 * Returns whether two flag kinds are compatible. A boolean flag that takes a value may be parsed as a string, to
 * distinguish unset from false.
 */
function sameKind(wanted: string, kind: string): boolean {
  const texts = ['text', 'bool', 'int', 'duration'];
  return (
    wanted === kind || (kind === 'text' && texts.includes(wanted)) || (wanted === 'text' && kind !== 'bool')
  );
}

function flagFaults(name: string, specs: FlagSpecs, wanted: readonly ExpectedFlag[]): string[] {
  return wanted.flatMap((flag) => {
    const key = `${name} -${flag.name}`;
    if (flagsNotYet[key] !== undefined || excused(name) || underWay[key] !== undefined) return [];
    const spec = find(specs, flag.name);
    if (!spec) return [`${key} is missing`];
    if (!sameKind(flag.kind, spec.kind)) return [`${key} is ${spec.kind}, not ${flag.kind}`];
    if (flag.default === undefined || spec.default === undefined) return [];
    const same = String(spec.default) === flag.default;
    return same ? [] : [`${key} defaults to ${String(spec.default)}, not ${flag.default}`];
  });
}

test('the CLI contract loads with its commands, aliases and general flags', () => {
  assert.ok(contract.commands.length >= 160, `${contract.commands.length} commands`);
  assert.ok(contract.aliases.length >= 18);
  assert.ok(contract.general.length >= 12);
});

test('every command in the contract exists or is listed as missing', () => {
  const missing = contract.commands.filter(({ name }) => !entries.has(name) && !excused(name));
  assert.deepEqual(
    missing.map(({ name }) => name),
    [],
  );
});

test('no implemented command is listed as missing', () => {
  const present = Object.keys(commandsNotYet).filter((row) =>
    commandTable.some(({ name }) => covers(row, name)),
  );
  assert.deepEqual(present, []);
});

test('every flag in the contract exists with the same type and default', async () => {
  const wanted = new Map(contract.commands.map(({ name, flags }) => [name, flags]));
  const faults = (await loaded()).flatMap(({ name, command }) =>
    flagFaults(name, command.flags, wanted.get(name) ?? []),
  );
  assert.deepEqual(faults, []);
});

test('every command has the general flags, except those that contact no agent', async () => {
  const missing = contract.general.filter(({ name }) => !(apiFlags as FlagSpecs)[name]);
  assert.deepEqual(missing, []);
  const wrong = (await loaded())
    // `job init` queries the available drivers.
    .filter(({ name }) => name !== 'agent' && name !== 'job init')
    .filter(({ name, command }) => command.usesApi === contract.local.includes(name));
  assert.deepEqual(
    wrong.map(({ name }) => name),
    [],
  );
});

test('aliases resolve to the same command, and are hidden or deprecated as the contract specifies', () => {
  for (const { name, of, how } of contract.aliases) {
    const entry = entries.get(name);
    if (!entry) {
      assert.ok(excused(name), `alias ${name} is missing`);
      continue;
    }
    assert.equal(entry.load, entries.get(of)?.load, name);
    assert.equal(entry.listed, how === 'shown', `${name} is listed`);
    assert.equal(entry.deprecated !== undefined, how === 'warning', `${name} warns`);
  }
});

test('exit codes other than 0 and 1 are documented in the help text', async () => {
  for (const [name, codes] of contract.exits) {
    const entry = entries.get(name);
    if (!entry) {
      assert.ok(excused(name), name);
      continue;
    }
    const { help } = await entry.load();
    for (const code of codes) assert.match(help, new RegExp(`\\b${code}\\b`), `${name} exits with ${code}`);
  }
});

/** Commands and flags that Nomad 1.6 does not have, each for a reason. */
const ours: Readonly<Record<string, string>> = {
  'job dispatch -priority': 'Nomad 1.10',
  'job dispatch -policy-override': 'Sentinel policies are checked, as in job run',
  'job revert -policy-override': 'Sentinel policies are checked, as in job run',
  'job scale -policy-override': 'Sentinel policies are checked, as in job run',
  'job start -policy-override': 'Sentinel policies are checked, as in job run',
  'job run -preserve-resources': 'Nomad 1.11',
  'job run -pull': 'pins the images of a job again',
  ...Object.fromEntries(
    Object.keys(destructiveCommands).map((name) => [`${name} -yes`, 'skips the question about a loss']),
  ),
  'job plan -json-output': 'Nomad 2.0',
  'operator debug -log-file-export': 'Nomad 1.10',
  'operator debug -log-lookback': 'Nomad 1.10',
  'operator debug -log-service-name': 'the unit may be named serai or nomad',
  'alloc exec -it': 'Nomad 2.0',
  'job action -it': 'as alloc exec',
  'operator autopilot get-config -json': 'Nomad 2.0',
  'operator autopilot get-config -t': 'as the other commands with -json',
  'job plan -t': 'Nomad 2.0',
  'job history -diff-version': 'Nomad 1.9',
  'job history -diff-tag': 'Nomad 1.9',
  'job inspect -hcl': 'Nomad 1.8',
  'job inspect -with-vars': 'Nomad 1.8',
  'deployment status -filter': 'it lists as well',
  'job status -json': 'Nomad 1.7.6',
  'job status -t': 'Nomad 1.7.6',
  'node drain -m': 'in Nomad undocumented: the message',
  'operator snapshot inspect -json': 'Nomad 1.8',
  'operator snapshot inspect -key-file': 'encrypted snapshots',
  'operator snapshot restore -key-file': 'encrypted snapshots',
  'operator snapshot save -encrypt': 'encrypted snapshots',
  'operator snapshot save -key-file': 'encrypted snapshots',
  'operator root keyring remove -force': 'Nomad 1.9',
  'operator root keyring rotate -now': 'Nomad 1.8',
  'operator root keyring rotate -prepublish': 'Nomad 1.8',
  'operator root keyring rotate -sealing-key': 'also replaces the key that wraps the root keys',
  'status -json': 'as the commands it leads to',
  'status -short': 'as the commands it leads to',
  'job scale -check-index': 'Nomad 1.8',
  'alloc fs -group': 'Nomad 1.10',
  'alloc logs -group': 'Nomad 1.10',
  'alloc exec -group': 'Nomad 1.10',
  'tls ca create -intermediate': 'intermediate CAs',
  'tls ca create -ca': 'intermediate CAs',
  'tls ca create -key': 'intermediate CAs',
  'acl auth-method create -token-name-format': 'Nomad 1.7',
  'acl auth-method update -token-name-format': 'Nomad 1.7',
  'acl policy info -json': 'as the other info commands',
  'acl policy info -t': 'as the other info commands',
  'acl token info -json': 'as the other info commands',
  'acl token info -t': 'as the other info commands',
  'acl token self -json': 'as the other info commands',
  'acl token self -t': 'as the other info commands',
  'acl token list -filter': 'the API has pages',
  'acl token list -per-page': 'the API has pages',
  'acl token list -page-token': 'the API has pages',
  'acl token update -role-id': 'Nomad 1.8',
  'acl token update -role-name': 'Nomad 1.8',
  'acl token update -json': 'as acl token create',
  'acl token update -t': 'as acl token create',
  ...Object.fromEntries(
    [
      'install -key',
      'install -type',
      'list -type',
      'remove -key',
      'remove -type',
      'use -key',
      'use -type',
    ].map((flag) => [`operator gossip keyring ${flag}`, 'guides write it so']),
  ),
  ...Object.fromEntries(
    [
      'create -json',
      'create -detach',
      'create -verbose',
      'delete -force',
      'delete -type',
      'init -type',
      'register -json',
      'register -detach',
      'register -verbose',
      'status -filter',
      'status -per-page',
      'status -page-token',
      'status -node',
      'status -node-pool',
      'status -plugin-id',
    ].map((flag) => [`volume ${flag}`, 'Nomad 1.10']),
  ),
  'agent -host-volume-plugin-dir': 'Nomad 1.10',
  'agent -host-volumes-dir': 'Nomad 1.10',
  'agent -preferred-address-family': 'Nomad 1.8',
  'agent -allow-security-downgrade': 'opens secured data without ACLs or TLS, which Nomad does unasked',
  'service list -provider': 'both providers are listed',
  'service info -provider': 'both providers are listed',
  'service info -passing': 'the servers know the health of instances',
  'ui -proxy': 'browsers have no client certificate',
  'tls migrate': 'the steps of a guide as one command',
  'sentinel apply -enforcement-level': 'guides write it so',
  'sentinel apply -builtin': 'policies that come with the program',
  'sentinel apply -registry': 'policies that come with the program',
  'sentinel list -builtin': 'policies that come with the program',
  'sentinel list -json': 'as the other lists',
  'sentinel list -t': 'as the other lists',
  'volume create -id': 'updates a host volume, as in Nomad 1.10',
  'volume register -id': 'updates a host volume, as in Nomad 1.10',
  'acl auth-method create -yes': 'skips the question about a loss',
  'acl auth-method delete -yes': 'skips the question about a loss',
  'acl binding-rule create -yes': 'skips the question about a loss',
  'acl binding-rule update -yes': 'skips the question about a loss',
  'acl binding-rule delete -yes': 'skips the question about a loss',
  'acl policy apply -yes': 'skips the question about a loss',
  'acl policy delete -yes': 'skips the question about a loss',
  'acl role create -yes': 'skips the question about a loss',
  'acl role delete -yes': 'skips the question about a loss',
  'acl token delete -yes': 'skips the question about a loss',
  'namespace apply -yes': 'skips the question about a loss',
  'namespace delete -yes': 'skips the question about a loss',
  'node pool delete -yes': 'skips the question about a loss',
  'sentinel apply -yes': 'skips the question about a loss',
  'var purge -yes': 'skips the question about a loss',
  'acl policy delete -cascade': 'also removes what depends on it',
  'acl token delete -cascade': 'also removes what depends on it',
  'namespace delete -cascade': 'also removes what depends on it',
  'acl token delete -user': 'off-boards a person',
  'acl token delete -full-access': 'off-boards a person of whom there is no record',
  'namespace apply -enabled-task-drivers': 'allows raw_exec in confined jobs without a file',
  'namespace apply -allowed-users': 'lists the accounts that confined tasks may use',
  'operator scheduler set-config -confine-tenants': 'confines the jobs of tenants',
  'operator scheduler set-config -confine-network': 'keeps confined tasks out of other namespaces',
  'operator scheduler set-config -confine-namespace': "ends an older namespace's exemption",
  'operator scheduler set-config -compose-defaults': 'names the upgrade steps for a removed setting',
  'operator scheduler set-config -auto-rebalance': 'moves allocations to nodes that return or join',
  'node drain -move-volumes': 'moves host volumes with their allocations',
  'tls cert create -exact-region': 'a certificate that region global does not accept',
};

test('every flag that Nomad lacks has a documented reason', async () => {
  const wanted = new Map(contract.commands.map(({ name, flags }) => [name, flags.map((flag) => flag.name)]));
  const extra = (await loaded()).flatMap(({ name, command }) =>
    Object.entries(command.flags)
      .filter(([flag, spec]) => {
        const known = wanted.get(name) ?? [];
        return !known.includes(flag) && !(spec.alias !== undefined && known.includes(spec.alias));
      })
      .map(([flag]) => `${name} -${flag}`),
  );
  const unexplained = extra.filter((flag) => ours[flag] === undefined && !flag.startsWith('agent -dev'));
  assert.deepEqual(unexplained, []);
});
