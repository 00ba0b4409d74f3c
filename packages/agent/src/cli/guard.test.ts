// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { impactLines } from './guard.ts';
import { dispatch } from './run.ts';

test('a cascade asks the operator to delete only what it can not stop', () => {
  const lines = (Cascade: boolean, ...InUse: string[]): string[] =>
    impactLines(
      { Removed: null, Kept: null, Weakened: null, InUse },
      { Kind: 'namespace', Name: 'acme', Spec: '', Cascade },
    );
  assert.deepEqual(lines(true, 'running job: web'), ['This stops:', '  running job: web']);
  assert.deepEqual(lines(true, 'running job: web', 'host volume: v').slice(2), [
    'These keep it until you delete them:',
    '  host volume: v',
  ]);
  assert.deepEqual(lines(false, 'running job: web'), ['Still in use by:', '  running job: web']);
});

test("a person's cascade lists the secrets to replace, and counts the tasks that restart", () => {
  const lines = impactLines(
    { Removed: null, Kept: null, Weakened: null, InUse: null, Exposed: ['variable: a/b'], Restarts: 2 },
    { Kind: 'user', Name: 'bob', Spec: '', Cascade: true },
  );
  assert.match(lines.join('\n'), /have to replace:\n {2}variable: a\/b\n2 running tasks restart/);
});

/** Runs a command against a server that fails every request. Without an answer, it is a script. */
async function run(
  t: TestContext,
  line: string,
  answer?: string,
): Promise<{ deletes: boolean; err: string }> {
  const ui = new FakeTerminal();
  let deletes = false;
  const server = createServer((request, response) => {
    deletes ||= request.method === 'DELETE';
    response.writeHead(500).end('broken');
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  await dispatch(line.split(' '), {
    ui,
    cwd: '/',
    clock: systemClock,
    signal: t.signal,
    stdinIsPiped: false,
    env: { NOMAD_ADDR: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    ask: answer === undefined ? undefined : async () => answer,
    readInput: async () => '',
    readBytes: async () => Buffer.alloc(0),
  });
  return { deletes, err: ui.err };
}

for (const command of ['var purge', 'sentinel delete'])
  test(`${command} needs a person's consent even without a preview, and a script goes on`, async (t) => {
    const declined = await run(t, `${command} a`, 'n');
    assert.match(declined.err, /Canceled/);
    const others = [
      await run(t, `${command} a`, 'y'),
      await run(t, `${command} -yes a`, 'n'),
      await run(t, `${command} a`),
    ];
    assert.deepEqual(
      [declined, ...others].map(({ deletes }) => deletes),
      [false, true, true, true],
    );
  });

for (const command of ['acl policy delete', 'namespace delete'])
  test(`${command} needs consent if its preview fails, in a script too`, async (t) => {
    const refused = await run(t, `${command} a`);
    assert.match(refused.err, /Could not determine.*pass -yes/s);
    const others = [
      await run(t, `${command} a`, 'n'),
      await run(t, `${command} a`, 'y'),
      await run(t, `${command} -yes a`),
    ];
    assert.deepEqual(
      [refused, ...others].map(({ deletes }) => deletes),
      [false, false, true, true],
    );
  });
