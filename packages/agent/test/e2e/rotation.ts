// SPDX-License-Identifier: MPL-2.0
// Rotates the credentials of running servers under load, as the hardening page describes.

import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Newcomer } from './stage/newcomer.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8').trim();

/** Writes a variable with the files of a CLI context, and returns the status or the error. */
function write({ address }: Newcomer, context: string, token = read(context, 'token')): Promise<string> {
  const [cert, key, ca] = ['cli.pem', 'cli-key.pem', 'ca.pem'].map((name) => read(context, name));
  const target = {
    host: address,
    port: 14646,
    servername: 'server.global.nomad',
    method: 'PUT',
    path: '/v1/var/nomad/jobs/load',
  };
  return new Promise((resolve) => {
    request({ ...target, ca, cert, key, agent: false, headers: { 'x-nomad-token': token } }, (response) => {
      response
        .toArray()
        .then(
          (body) => resolve(response.statusCode === 200 ? 'ok' : `${response.statusCode} ${body.join('')}`),
          resolve,
        );
    })
      .on('error', ({ message }) => resolve(message))
      .end(JSON.stringify({ Items: { at: String(Date.now()) } }));
  });
}

/** Nothing fails meanwhile, everyone keeps their access, and the old credentials are refused afterward. */
export async function checkRotations(servers: readonly [Newcomer, Newcomer, Newcomer]): Promise<void> {
  const [first, second] = servers;
  const invited = join(first.directory, 'invited');
  const asInvited = async (...args: string[]) => {
    const { code, stderr } = await first.serai(args, { SERAI_CONTEXT: invited });
    assert.equal(code, 0, stderr);
  };
  const invitation = (await first.ok('context invite -deployer=default -rotate-token ci')).stdout;
  await asInvited(...invitation.trim().split(' ').slice(1));
  const copy = `${invited}-copy`;
  cpSync(invited, copy, { recursive: true });
  const keysOf = ({ data }: Newcomer) => [
    read(data, 'server/serf.keyring'),
    read(data, 'server/pki/sealing.key').split('\n')[0],
  ];
  const bootstrap = JSON.parse((await first.ok('acl bootstrap -json')).stdout);
  const old = { keys: keysOf(first), token: bootstrap.SecretID };
  const startedMs = Date.now();

  let isDone = false;
  const results = new Set<string>();
  const load = servers.map(async (server) => {
    for (; !isDone; await sleep(100)) results.add(await write(server, invited));
  });
  try {
    await first.ok('operator gossip keyring rotate');
    await second.ok('operator root keyring rotate -full -sealing-key');
    await second.ok(`acl token rotate -overlap=0s ${bootstrap.AccessorID}`);
    assert.match((await first.serai(['acl', 'token', 'rotate', 'self'])).stderr, /rotates it by itself/);

    await first.ok('ca rotate');
    await eventually('all contexts have followed the new root', waitTimeoutMs, async () => {
      await asInvited('job', 'status');
      return (await first.serai(['ca', 'rotate', '-finish'])).code === 0 || undefined;
    });
    for (const server of servers)
      await eventually(
        'its etcd has restarted for both steps',
        waitTimeoutMs,
        () =>
          read(server.data, 'log/serai.log').split('CAs changed: restarting')[2]?.includes('started etcd') ||
          undefined,
      );
    for (const server of servers) await server.ok('var get app/db');
  } finally {
    isDone = true;
    await Promise.all(load);
  }

  assert.deepEqual([...results], ['ok']);
  const ownCa = read(first.directory, 'home/.config/serai/ca.pem');
  assert.ok(!ownCa.includes(read(copy, 'ca.pem')), 'the CLI still trusts the old root');
  assert.notEqual(read(invited, 'token'), read(copy, 'token'));
  cpSync(join(invited, 'ca.pem'), join(copy, 'ca.pem'));
  for (const server of servers) {
    assert.match(await write(server, invited, old.token), /^403/);
    assert.match(await write(server, copy), /alert|hang up|ECONNRESET/);
    assert.deepEqual(keysOf(server), keysOf(first));
    assert.ok(keysOf(server).every((key) => !old.keys.includes(key)));
  }
  const kinds: { Kind: string; Oldest: string }[] = JSON.parse(
    (await first.ok('audit credentials -json')).stdout,
  );
  assert.equal(kinds.length, 10);
  assert.deepEqual(
    kinds.filter(
      ({ Kind, Oldest }) => Kind !== 'Machine tokens' && !(Date.parse(Oldest) >= startedMs - 1_000),
    ),
    [],
  );
}
