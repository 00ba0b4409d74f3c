// SPDX-License-Identifier: MPL-2.0
// Runs the challenge's simulated clients in a separate process, so that the server's CPU usage can be measured.

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { nullLogger, nullMetrics, systemClock, systemRandom, TaskSet } from '#base';
import { ConnectionPool, clientPool, Router, type RpcCaller, ServersCaller, tcpDial } from '#rpc';
import { SimulatedClient } from './simulated-client.ts';
import { simulatedNode } from './world.ts';

/** Number of concurrent registrations. */
const registering = 64;
/** Reports of running allocations are batched into one message per this many milliseconds. */
const tellMs = 10;

/** These keep garbage collection in the simulated clients rare and on one thread, so that it leaves the server its core. */
const clientFlags = [
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--external-memory-accounted-in-global-limit',
  '--single-threaded-gc',
];

export interface Clients {
  /** Returns the CPU time of the clients' process so far, in seconds. */
  readonly cpuSeconds: () => number;
  readonly stop: () => Promise<void>;
}

type OnRunning = (jobs: readonly string[]) => void;

type Message =
  | { readonly ready: true }
  | { readonly running: readonly string[]; readonly cpuSeconds: number };

/**
 * Starts the clients, and resolves when all nodes are ready. `address` is the server's RPC address, which must accept
 * one connection per node.
 */
export async function clientsApart(nodes: number, address: string, onRunning: OnRunning): Promise<Clients> {
  const child: ChildProcess = fork(import.meta.filename, [String(nodes), address], {
    execArgv: clientFlags,
  });
  let cpuSeconds = 0;
  const ready = Promise.withResolvers<void>();
  child.once('exit', () => ready.reject(new Error('the process of the clients has ended')));
  child.on('message', (message: Message) => {
    if ('ready' in message) return ready.resolve();
    cpuSeconds = message.cpuSeconds;
    onRunning(message.running);
  });
  await ready.promise;
  const stop = async (): Promise<void> => {
    const ended = once(child, 'exit');
    child.kill();
    await ended;
  };
  return { cpuSeconds: () => cpuSeconds, stop };
}

async function connect(address: string): Promise<RpcCaller> {
  const dependencies = { clock: systemClock, log: nullLogger };
  const pool = new ConnectionPool(clientPool, {
    ...dependencies,
    metrics: nullMetrics,
    dial: tcpDial(systemClock),
    reverse: new Router(),
  });
  const servers = { servers: [address], region: 'global' };
  const rpc = new ServersCaller(servers, { ...dependencies, pool, random: systemRandom });
  await rpc.start();
  return rpc;
}

if (process.argv[1] === import.meta.filename && process.send) {
  const [nodes = '0', address = ''] = process.argv.slice(2);
  const tell = (message: Message): void => void process.send?.(message);
  process.once('disconnect', () => process.exit());
  const running: string[] = [];
  setInterval(() => {
    const { user, system } = process.cpuUsage();
    if (running.length > 0) tell({ running: running.splice(0), cpuSeconds: (user + system) / 1e6 });
  }, tellMs);
  const onRunning: OnRunning = (jobs) => void running.push(...jobs);
  const tasks = new TaskSet(nullLogger);
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < Number(nodes)) {
      const node = simulatedNode(next++);
      await new SimulatedClient(node, {
        rpc: await connect(address),
        clock: systemClock,
        tasks,
        onRunning,
      }).start();
    }
  };
  await Promise.all(Array.from({ length: registering }, lane));
  tell({ ready: true });
}
