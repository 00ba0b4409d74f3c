// SPDX-License-Identifier: MPL-2.0
// Tests exec sessions over a WebSocket: Nomad's messages, close codes and rejected requests.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Allocations_Exec, type ExecInput } from '@serai/api';
import { WebSocket } from 'ws';
import { AppError, nullLogger, systemClock } from '#base';
import { LocalCaller, Router, type RpcStream } from '#rpc';
import { testHttp } from '#testing';

type Serve = (args: Record<string, unknown>, stream: RpcStream, signal: AbortSignal) => Promise<void>;

async function setUp(t: TestContext, serve: Serve) {
  const router = new Router();
  router.handleStream(Allocations_Exec, (args, stream, context) => serve(args, stream, context.signal));
  const rpc = new LocalCaller({}, { router, clock: systemClock, log: nullLogger });
  t.after(() => rpc.stop());
  const http = await testHttp(t, { dependencies: { rpc } });
  const open = (query: string, headers: Record<string, string> = {}): Conversation =>
    new Conversation(
      new WebSocket(`ws://127.0.0.1:${http.port}/v1/client/allocation/a1/exec?${query}`, { headers }),
    );
  return { http, open };
}

class Conversation {
  readonly socket: WebSocket;
  readonly messages: unknown[] = [];
  readonly closed: Promise<{ code: number; reason: string }>;
  /** The HTTP status and body if the WebSocket upgrade failed. */
  readonly refused: Promise<string>;
  constructor(socket: WebSocket) {
    this.socket = socket;
    socket.on('error', () => {});
    socket.on('message', (data, binary) => {
      assert.equal(binary, false, 'messages are texts');
      this.messages.push(JSON.parse(String(data)));
    });
    this.closed = new Promise((resolve) =>
      socket.on('close', (code, reason) => resolve({ code, reason: reason.toString() })),
    );
    this.refused = new Promise((resolve) =>
      socket.on('unexpected-response', (_, response) => {
        let text = `${response.statusCode} `;
        response.on('data', (chunk: Buffer) => {
          text += chunk.toString();
        });
        response.on('end', () => resolve(text));
      }),
    );
  }
  async opened(): Promise<this> {
    if (this.socket.readyState !== WebSocket.OPEN)
      await new Promise((resolve) => this.socket.once('open', resolve));
    return this;
  }
  send(message: unknown): void {
    this.socket.send(typeof message === 'string' ? message : JSON.stringify(message));
  }
}

const command = `command=${encodeURIComponent('["sh","-c","x"]')}`;
const payload = (value: unknown) => ({ Error: null, Payload: Buffer.from(JSON.stringify(value)) });
const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Echoes what it receives, and exits at the end of the input. */
const echo: Serve = async (_, stream) => {
  for await (const frame of stream.frames()) {
    const { Stdin, TtySize } = frame as ExecInput;
    if (TtySize) await stream.send(payload({ size: [TtySize.Height, TtySize.Width] }));
    if (Stdin?.Data?.length)
      await stream.send(payload({ stdout: { data: base64(Buffer.from(Stdin.Data).toString()) } }));
    if (Stdin?.Close) break;
  }
  await stream.send(payload({ exited: true, result: { exit_code: 3 } }));
};

test("messages use Nomad's format in both directions, and the session ends with a normal close", async (t) => {
  let seen: Record<string, unknown> = {};
  const { open } = await setUp(t, async (args, stream, signal) => {
    seen = args;
    await echo(args, stream, signal);
  });
  const talk = await open(`task=web&tty=true&namespace=apps&${command}`, {
    'x-nomad-token': 'secret',
  }).opened();
  talk.send({ tty_size: { height: 40, width: 120 } });
  talk.send({});
  talk.send({ stdin: { data: base64('ls') } });
  talk.send({ stdin: { close: true } });
  assert.deepEqual(await talk.closed, { code: 1000, reason: '' });
  assert.deepEqual(talk.messages, [
    { size: [40, 120] },
    { stdout: { data: base64('ls') } },
    { exited: true, result: { exit_code: 3 } },
  ]);
  const { AllocID, Task, Tty, Cmd, Namespace, AuthToken, Region } = seen;
  assert.deepEqual(
    { AllocID, Task, Tty, Cmd, Namespace, AuthToken, Region },
    {
      AllocID: 'a1',
      Task: 'web',
      Tty: true,
      Cmd: ['sh', '-c', 'x'],
      Namespace: 'apps',
      AuthToken: 'secret',
      Region: 'global',
    },
  );
});

test('a browser sends its token in the first message', async (t) => {
  const tokens: unknown[] = [];
  const { open } = await setUp(t, async ({ AuthToken }) => {
    tokens.push(AuthToken);
  });
  const good = await open(`task=web&ws_handshake=true&${command}`).opened();
  good.send({ version: 1, auth_token: 'secret' });
  assert.equal((await good.closed).code, 1000);
  assert.deepEqual(tokens, ['secret']);
  for (const first of [{ version: 2 }, { auth_token: 'x' }, 'nonsense', { version: 1, auth_token: 7 }]) {
    const bad = await open(`task=web&ws_handshake=true&${command}`).opened();
    bad.send(first);
    assert.equal((await bad.closed).code, 1008);
  }
  assert.equal(tokens.length, 1);
});

test('a denial includes the request ID for acl explain', async (t) => {
  const { open } = await setUp(t, async () => {
    throw new AppError('denied', 'Permission denied', { context: { requestId: '08210b2c17e985f7' } });
  });
  assert.deepEqual(await open(`task=web&${command}`).closed, {
    code: 1008,
    reason: 'Permission denied (serai acl explain 08210b2c17e985f7 says why)',
  });
});

test('a failure is reported in the close code and reason', async (t) => {
  const { open } = await setUp(t, async ({ Task }) => {
    if (Task === 'internal') throw new AppError('internal', 'the disk is gone');
    if (Task === 'long') throw new AppError('not-found', 'ü'.repeat(200));
    throw new AppError('not-found', 'task "web" is not running.');
  });
  assert.deepEqual(await open(`task=web&${command}`).closed, {
    code: 1008,
    reason: 'task "web" is not running.',
  });
  assert.deepEqual(await open(`task=internal&${command}`).closed, { code: 1011, reason: 'the disk is gone' });
  assert.deepEqual(await open(`task=long&${command}`).closed, { code: 1008, reason: 'ü'.repeat(61) });
});

test('a clean or abrupt client disconnect terminates the command', async (t) => {
  const ended: Promise<void>[] = [];
  const { open } = await setUp(t, async (_, stream, signal) => {
    const end = Promise.withResolvers<void>();
    ended.push(end.promise);
    for await (const _frame of stream.frames());
    assert.equal(signal.aborted, true);
    end.resolve();
  });
  const polite = await open(`task=web&${command}`).opened();
  polite.socket.close();
  const rude = await open(`task=web&${command}`).opened();
  rude.socket.terminate();
  await polite.closed;
  while (ended.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
  await Promise.all(ended);
});

test('a malformed or oversized message ends the session and the command', async (t) => {
  const { open } = await setUp(t, echo);
  for (const nonsense of [
    'no json',
    '[]',
    '7',
    '{"stdin":7}',
    '{"stdin":{"data":7}}',
    '{"tty_size":{"height":-1}}',
  ]) {
    const talk = await open(`task=web&${command}`).opened();
    talk.send(nonsense);
    assert.equal((await talk.closed).code, 1008, nonsense);
  }
  const talk = await open(`task=web&${command}`).opened();
  talk.send({ stdin: { data: 'x'.repeat(300 * 1024) } });
  assert.equal((await talk.closed).code, 1009);
});

test('cross-origin requests are rejected', async (t) => {
  const { open, http } = await setUp(t, echo);
  assert.match(
    await open(`task=web&${command}`, { origin: 'https://evil.example' }).refused,
    /^403 cross-origin requests/,
  );
  assert.match(await open(`task=web&${command}`, { 'sec-fetch-site': 'cross-site' }).refused, /^403 /);
  const own = await open(`task=web&${command}`, { origin: `http://127.0.0.1:${http.port}` }).opened();
  own.send({ stdin: { close: true } });
  assert.equal((await own.closed).code, 1000);
});

test('a request that cannot be upgraded to a WebSocket is rejected with the reason', async (t) => {
  const { open, http } = await setUp(t, echo);
  assert.match(await open(command).refused, /^400 must provide task name/);
  for (const bad of ['', 'command=ls', 'command=[]', 'command=[7]', 'command={}'])
    assert.match(await open(`task=web&${bad}`).refused, /^400 command must be a JSON array/, bad);
  assert.match(await open(`task=web&tty=maybe&${command}`).refused, /^400 /);
  const path = `/v1/client/allocation/a1/exec?task=web&${command}`;
  const plain = await http.ask(`GET ${path}`);
  assert.deepEqual([plain.status, /needs a WebSocket/.test(plain.text)], [400, true]);
  const old = { connection: 'Upgrade', upgrade: 'websocket', 'sec-websocket-version': '8' };
  assert.match((await http.ask(`GET ${path}`, { headers: old })).text, /version 13/);
  const keyless = { ...old, 'sec-websocket-version': '13', 'sec-websocket-key': 'x' };
  assert.match((await http.ask(`GET ${path}`, { headers: keyless })).text, /Sec-WebSocket-Key/);
  const other = { connection: 'Upgrade', upgrade: 'h2c' };
  assert.equal((await http.ask('GET /v1/agent/self', { headers: other })).status, 200);
  assert.equal((await http.ask('GET /v1/nothing', { headers: old })).status, 404);
  assert.equal((await http.ask('POST /v1/client/allocation/a1/exec')).status, 405);
});

test('a stopping agent closes the session with code 1001 without waiting for the client', async (t) => {
  const { open, http } = await setUp(t, async (_, stream) => {
    for await (const _frame of stream.frames());
  });
  const talk = await open(`task=web&${command}`).opened();
  await http.server.stop();
  assert.equal((await talk.closed).code, 1001);
});

test('large output arrives intact, and a slow reader applies backpressure', async (t) => {
  const frames = 200;
  let sent = 0;
  const { open } = await setUp(t, async (_, stream) => {
    for (; sent < frames; sent++) await stream.send(payload({ stdout: { data: 'x'.repeat(60_000) } }));
  });
  const talk = await open(`task=web&${command}`).opened();
  talk.socket.pause();
  await new Promise((resolve) => setTimeout(resolve, 200));
  assert.ok(sent < frames, 'nobody reads');
  talk.socket.resume();
  await talk.closed;
  assert.equal(talk.messages.length, frames);
});
