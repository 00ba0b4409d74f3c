// SPDX-License-Identifier: MPL-2.0
// Every command is declared as destructive, in `cli/destructive-commands.ts`, or as harmless, here.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandName } from '../../src/cli/command.ts';
import { commandTable } from '../../src/cli/command-table.ts';
import { destructiveCommands } from '../../src/cli/destructive-commands.ts';

const list = (text: string): string[] => text.trim().split(/,\s*/);

/** The last words of commands that read, add, or set what their arguments say. */
const harmlessVerbs = list(`
  action, agent, agent-info, allocs, allow, api, apply, attention, bootstrap, ca, changes, check, checks, clone, completion,
  config, configure, create, datacenters, debug, deny, deployments, dispatch, eligibility, eval, event, exec, explain, export,
  fmt, follow, fs, generate, get, get-config, health, history, info, init, inspect, install, intentions, invite, jobs,
  join, keygen, lifetime, list, list-peers, lock, login, logs, maint, match, members, metrics, monitor, nodes, overview,
  password, patch, pause, placement, plan, port-forward, posture, promote, ps, push, put, read, register, reload, renew,
  reserve, restart, resume, rtt, run, run-task, save, scaling-events, search, self, services, set-agent-token, set-config,
  signal, start, status, test, times, top, translate-rules, ui, unblock, up, update, use, validate, verify, version, watch,
  who, write`);

/** Commands whose effect can be reversed or repeated without loss, although their verb or a flag may suggest otherwise. */
const harmlessCommands = list(`
  acl session end, alloc stop, ca import, compose build, compose cp, compose ls, compose pull, compose rollback,
  compose scale, compose stop, consul force-leave, consul keyring,
  consul kv import, consul leave, consul logout, consul services deregister, deployment fail, git sync,
  import client, import compose, import nomad, ingress configure, job periodic force, job revert, job tag unset,
  join-token delete, operation cancel, operation resolve, operator etcd upgrade, operator gossip keyring remove,
  operator gossip keyring rotate, operator impact, operator keyring, operator raft transfer-leadership, operator root keyring rotate,
  server force-leave, server migrate-state, service delete, system gc, system reconcile summaries, tls migrate,
  volume claim delete, volume detach, volume move`);

const commands = new Map(
  (await Promise.all(commandTable.map(({ load }) => load()))).map((each) => [commandName(each), each]),
);

test('every command declares whether it destroys something', () => {
  const undeclared = [...commands].filter(([name, { flags }]) => {
    if (name in destructiveCommands || harmlessCommands.includes(name)) return false;
    const hasRiskyFlag = ['purge', 'prune', 'force', 'destroy', 'cascade'].some((flag) => flag in flags);
    return hasRiskyFlag || !harmlessVerbs.includes(name.split(' ').at(-1) ?? '');
  });
  assert.deepEqual(
    undeclared.map(([name]) => name),
    [],
  );
  assert.deepEqual(
    harmlessCommands.filter((name) => !commands.has(name) || name in destructiveCommands),
    [],
  );
});

test('every destructive command has the flag that skips its question, and the one that its loss depends on', () => {
  for (const [name, loss] of Object.entries(destructiveCommands)) {
    const flags = commands.get(name)?.flags ?? {};
    assert.ok(flags[{ 'var put': 'force', 'setup consul': 'y' }[name] ?? 'yes'], name);
    if (loss !== 'computed' && loss.flag) assert.equal(flags[loss.flag]?.kind, 'bool', name);
  }
});
