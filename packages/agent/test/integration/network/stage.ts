// SPDX-License-Identifier: MPL-2.0
// A network namespace with a process that opens sockets for a test.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { Machine } from '../../e2e/machines/stage/machine.ts';

const program = `
  const { once } = events;
  /** Replies with a word to everything on TCP and UDP port 80. "bye" ends a connection, and "flood" leaves data unsent. */
  const serve = (word) => {
    const udp = dgram.createSocket('udp4').on('message', (_, from) => udp.send(word, from.port, from.address)).bind(80);
    const reply = (s) => (data) => data == 'bye' ? s.end(word) : data == 'flood' ? (s.write(Buffer.alloc(3e7)), s.destroy()) : s.write(word);
    return once(net.createServer((s) => s.on('error', () => {}).on('data', reply(s))).listen(80), 'listening');
  };
  const ask = (s) => s.errored?.code ?? (s.write('x'), once(s, 'data').then(String));
  const open = (host, port = 80) => net.connect(port, host).on('error', () => {});
  const udpTo = async (host) => { const s = dgram.createSocket('udp4'); s.connect(80, host); await once(s, 'connect'); return s; };
  const askUdp = (s) => (s.send('x'), once(s, 'message').then(([data]) => String(data)));
  readline.createInterface({ input: process.stdin }).on('close', process.exit).on('line', (line) =>
    (async () => eval(JSON.parse(line)))().catch((error) => error.code ?? error).then((value) => console.log(String(value))));`;

/** Boots a machine. `run` evaluates JavaScript there, and returns its result or error code. */
export async function bootWithSockets(t: TestContext) {
  const machine = await Machine.boot('sockets');
  const [command = '', ...enter] = machine.enter('network');
  const child = spawn(command, [...enter, process.execPath, '-e', program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.after(() => {
    child.kill();
    return machine.off();
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const run = async (code: string): Promise<string> => {
    child.stdin.write(`${JSON.stringify(code)}\n`);
    return String((await lines.next()).value);
  };
  return { machine, run, path: `/proc/${machine.pid}/ns/net` };
}
