// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Join_Claim, Join_Rejoin, make } from '@serai/api';
import { AppError, nullLogger, systemRandom } from '#base';
import { createJoinToken, formatJoinToken, newKey, verifyKeyProof } from '#pki';
import { connectionError } from '#rpc';
import { FakeRpc, VirtualClock } from '#testing';
import { Enrollment, isRetryableEnrollmentError, type JoinDialer, readJoinTokenFile } from './enrollment.ts';

const key = newKey();
const pin = 'a'.repeat(52);
const token = createJoinToken('client', pin, systemRandom);
const { signal } = new AbortController();
const issued = { CertificatePEM: 'c', Serial: 'S', Bundle: null };

function stage(answers: Readonly<Record<string, FakeRpc | AppError>>) {
  const dialled: string[] = [];
  let closed = 0;
  const dial: JoinDialer = async ({ address, trust }) => {
    dialled.push(`${address} ${'pin' in trust ? 'pin' : 'ca'}`);
    const rpc = answers[address];
    if (!(rpc instanceof FakeRpc)) throw rpc ?? connectionError('dial', 'connection refused');
    return {
      server: {
        names: [],
        roles: [],
        certified: undefined,
        serial: '',
        keyId: '',
        issuer: '',
        notBeforeMs: 0,
        notAfterMs: 0,
      },
      binding: Buffer.from('binding'),
      call: (method, args, options) => rpc.call(method, args, options),
      stream: (method, args, options) => rpc.stream(method, args, options),
      close: () => {
        closed += 1;
      },
    };
  };
  const enrollment = new Enrollment(
    {
      role: 'client',
      region: 'global',
      holder: 'n1',
      nodeName: 'node',
      nodePool: 'gpu',
      names: { dns: ['host'], ip: ['10.0.0.1'] },
    },
    { clock: new VirtualClock(), log: nullLogger, servers: () => Object.keys(answers), dial },
  );
  return { enrollment, dialled, closed: () => closed };
}

test("a claim sends the holder's details to the first reachable server and closes the channel", async () => {
  const good = new FakeRpc().on(Join_Claim, () => make(Join_Claim.reply, { Issued: issued }));
  const { enrollment, dialled, closed } = stage({ a: connectionError('dial', 'refused'), b: good });
  assert.equal((await enrollment.claim(token, key, signal)).Serial, 'S');
  assert.deepEqual(dialled, ['a pin', 'b pin']);
  assert.equal(closed(), 1);
  const args = good.last(Join_Claim);
  assert.deepEqual(
    [args['TokenID'], args['Secret'], args['Holder'], args['NodePool'], args['DNSNames']],
    [token.id, token.secret.reveal(), 'n1', 'gpu', ['host']],
  );
});

test('a server that does not match the pin receives nothing, and no other server is tried', async () => {
  const { enrollment, dialled } = stage({ a: new AppError('denied', 'other CA'), b: new FakeRpc() });
  await assert.rejects(enrollment.claim(token, key, signal), /a: other CA/);
  assert.deepEqual(dialled, ['a pin']);
});

test('a rejoin proves possession of the key, bound to the current connection', async () => {
  const good = new FakeRpc().on(Join_Rejoin, () => make(Join_Rejoin.reply, { Issued: issued }));
  const { enrollment, dialled } = stage({ a: good });
  await enrollment.rejoin(key, 'ca', signal);
  assert.deepEqual(dialled, ['a ca']);
  const { Proof: proof, Holder: holder } = good.last(Join_Rejoin) as { Proof: string; Holder: string };
  assert.ok(verifyKeyProof(key, { holder, binding: Buffer.from('binding'), proof }));
  assert.ok(!verifyKeyProof(key, { holder, binding: Buffer.from('another'), proof }));
});

test('a client cannot join with a server token', async () => {
  const { enrollment, dialled } = stage({ a: new FakeRpc() });
  const wrong = createJoinToken('server', pin, systemRandom);
  await assert.rejects(enrollment.claim(wrong, key, signal), /is for a server, and this agent is a client/);
  assert.deepEqual(dialled, []);
});

test('without servers, the error explains where to configure them', async () => {
  await assert.rejects(stage({}).enrollment.claim(token, key, signal), /client \{ servers = /);
});

test('transient errors are retryable, and rejections are not', () => {
  assert.ok(isRetryableEnrollmentError(connectionError('dial', 'refused')));
  assert.ok(isRetryableEnrollmentError(new AppError('unavailable', 'No cluster leader')));
  assert.ok(isRetryableEnrollmentError(new AppError('limit', 'too many joins')));
  assert.ok(!isRetryableEnrollmentError(new AppError('denied', 'used up')));
  assert.ok(!isRetryableEnrollmentError(new AppError('invalid', 'bad request')));
});

test('a missing, oversized or invalid token file is reported without showing its content', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-token-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const path = join(directory, 'token');
  await assert.rejects(readJoinTokenFile(path), /tls\.join_token_file: .*token does not exist/);
  const text = formatJoinToken(token).reveal();
  await writeFile(path, `${text}\n`);
  assert.equal((await readJoinTokenFile(path)).id, token.id);
  await writeFile(path, text.slice(0, -5));
  await assert.rejects(readJoinTokenFile(path), (error: Error) => {
    assert.match(error.message, /not a join token/);
    return !error.message.includes(text.slice(-26, -5));
  });
  await writeFile(path, 'x'.repeat(5_000));
  await assert.rejects(readJoinTokenFile(path), /too large/);
});
