// SPDX-License-Identifier: MPL-2.0
// Every command is declared as destructive, in `cli/destructive-commands.ts`, or as harmless, here.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandName } from '../../src/cli/command.ts';
import { commandTable } from '../../src/cli/command-table.ts';
import { destructiveCommands } from '../../src/cli/destructive-commands.ts';

const list = (text: string): string[] => text.trim().split(/,\s*/);

/** The commands that read, add, set what their arguments say, or whose effect can be reversed or repeated without loss. */
const harmlessCommands = list(`
  acl auth-method info, acl auth-method list, acl auth-method update, acl binding-rule create, acl binding-rule info,
  acl binding-rule list, acl binding-rule update, acl bootstrap, acl explain, acl policy generate, acl policy info,
  acl policy list, acl policy self, acl policy test, acl policy validate, acl role info, acl role list,
  acl role update, acl session end, acl session list, acl status, acl token create, acl token info, acl token list,
  audit credentials, machine add, machine list, machine upgrade,
  acl token self, acl token update, acl who, agent, agent-info, alloc checks, alloc exec, alloc fs, alloc logs,
  alloc port-forward, alloc restart, alloc signal, alloc status, alloc stop, attention, audit posture, audit search,
  audit verify, backup cp, backup list, backup run, backup verify, ca import, ca status, cert list, check, completion,
  compose build, compose config, compose cp, compose exec, compose logs, compose ls, compose ps, compose pull,
  compose env export, compose env get, compose env list, compose env set, compose env unset,
  compose run, compose scale, compose start, compose up, compose kill, compose version,
  config validate, consul acl auth-method create, consul acl auth-method list, consul acl auth-method read,
  consul acl auth-method update, consul acl binding-rule create, consul acl binding-rule list,
  consul acl binding-rule read, consul acl binding-rule update, consul acl bootstrap, consul acl explain,
  consul acl policy create, consul acl policy list, consul acl policy read, consul acl policy update,
  consul acl role create, consul acl role list, consul acl role read, consul acl role update,
  consul acl set-agent-token, consul acl token clone, consul acl token create, consul acl token list,
  consul acl token read, consul acl token update, consul acl translate-rules, consul agent,
  consul catalog datacenters, consul catalog nodes, consul catalog services, consul config list, consul config read,
  consul config write, consul debug, consul event, consul force-leave, consul info, consul intention check,
  consul intention create, consul intention get, consul intention list, consul intention match, consul join,
  consul keygen, consul keyring, consul kv export, consul kv get, consul kv import, consul kv put, consul leave,
  consul lock, consul login, consul logout, consul maint, consul members, consul monitor,
  consul operator autopilot get-config, consul operator raft list-peers, consul reload, consul rtt,
  consul services deregister, consul services register, consul snapshot inspect, consul snapshot save,
  consul tls ca create, consul tls cert create, consul validate, consul version, consul watch, context create,
  context invite, context join, deployment fail, deployment list, deployment pause, deployment promote,
  deployment resume, deployment status, deployment unblock, eval list, eval status, fmt, git status, git sync,
  image list, image push, import client, import compose, ingress ca, ingress certificate put,
  ingress certificate renew, ingress password, ingress status, job action,
  job allocs, job deployments, job dispatch, job eval, job history, job init, job inspect, job logs, job overview,
  job periodic force, job periodic times, job placement, job plan, job promote, job restart, job revert, job run,
  job run-task, job scaling-events, job start, job status, job tag apply, job tag unset, job validate, join,
  join-token create, join-token delete, join-token list, login, mesh allow, mesh ca lifetime, mesh ca status,
  mesh deny, mesh explain, mesh intentions, mesh status, monitor, monitor export, namespace inspect, namespace list,
  namespace status, network configure, network explain, network status, node config, node eligibility,
  network close, network limit-api, network open, network ports, namespace egress,
  node identity get, node identity renew, node intro create, node meta apply, node meta read, node pool apply,
  node pool info, node pool init, node pool jobs, node pool list, node pool nodes, node status, notify create,
  notify list, notify test, operation cancel, operation follow, operation list, operation resolve, operation status,
  operator api, operator autopilot get-config, operator autopilot health, operator autopilot set-config,
  operator changes, operator debug, operator etcd status, operator etcd upgrade, operator gossip keyring generate,
  operator gossip keyring install, operator gossip keyring list, operator gossip keyring remove,
  operator gossip keyring use, operator impact, operator keyring, operator metrics,
  operator raft list-peers, operator raft transfer-leadership, operator root keyring list,
  operator root keyring rotate, operator scheduler get-config, operator scheduler set-config, operator snapshot agent,
  operator snapshot inspect, operator snapshot save, plugin status, quota apply, quota init, quota inspect,
  quota list, quota status, scaling policy info, scaling policy list, sentinel list, sentinel read, sentinel test,
  server force-leave, server join, server members, server migrate-state, service delete, service info, service list,
  status, system reconcile summaries, tls ca create, tls ca info, tls cert create, tls cert info,
  tls migrate, tls status, top, ui, var get, var init, var list, var lock, var patch, version,
  volume claim delete, volume claim list, volume detach, volume init, volume move, volume register,
  volume snapshot create, volume snapshot list, volume status`);

const commands = new Map(
  (await Promise.all(commandTable.map(({ load }) => load()))).map((each) => [commandName(each), each]),
);

test('every command declares whether it destroys something', () => {
  assert.deepEqual(
    [...commands.keys()].sort(),
    [...harmlessCommands, ...Object.keys(destructiveCommands)].sort(),
  );
});

test('every destructive command has the flag that skips its question, and the one that its loss depends on', () => {
  for (const [name, loss] of Object.entries(destructiveCommands)) {
    const flags = commands.get(name)?.flags ?? {};
    assert.ok(flags[{ 'var put': 'force', 'setup consul': 'y' }[name] ?? 'yes'], name);
    if (loss !== 'computed' && loss.flag) assert.equal(flags[loss.flag]?.kind, 'bool', name);
  }
});
