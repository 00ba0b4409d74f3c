// SPDX-License-Identifier: MPL-2.0
// Runs the challenge's simulated clients in a separate process, so that the server's CPU usage can be measured.

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { setPriority } from 'node:os';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { must, nullLogger, nullMetrics, Semaphore, systemClock, systemRandom, TaskSet } from '#base';
import {
  ConnectionPool,
  clientPool,
  type Dial,
  Router,
  type RpcCaller,
  ServersCaller,
  tcpDial,
  tlsSelector,
} from '#rpc';
import { SimulatedClient } from './simulated-client.ts';
import { simulatedNode } from './world.ts';

/** Number of concurrent registrations. */
const registering = 16;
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

/** The servers' RPC addresses, which must accept one connection per node, and the PEM files for mutual TLS. */
export interface RpcServers {
  readonly addresses: readonly string[];
  /** Whether a client changes to another server if its own fails. Otherwise the load stays evenly spread. */
  readonly failsOver?: boolean;
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

type OnRunning = (jobs: readonly string[]) => void;

type Message =
  | { readonly ready: true }
  | { readonly running: readonly string[]; readonly cpuSeconds: number };

/** Starts the clients, spread evenly over the servers, and resolves when all nodes are ready. */
export async function clientsApart(
  nodes: number,
  servers: RpcServers,
  onRunning: OnRunning,
): Promise<Clients> {
  const child: ChildProcess = fork(import.meta.filename, [String(nodes), JSON.stringify(servers)], {
    execArgv: clientFlags,
  });
  // Agents have ten times the usual CPU weight. Clients that get no CPU time would take healthy servers for dead.
  if (servers.failsOver) setPriority(must(child.pid, 'the process of the clients'), -10);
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

function dialOf({ tls }: RpcServers): Dial {
  const plain = tcpDial(systemClock);
  if (!tls) return plain;
  const secureContext = createSecureContext(tls);
  return async (address, signal) => {
    const socket = await plain(address, signal);
    socket.write(Buffer.from([tlsSelector]));
    const secure = connectTls({ socket, secureContext, servername: 'server.global.nomad' });
    await once(secure, 'secureConnect');
    return secure;
  };
}

/** Limits the concurrent handshakes with each server. One process that made hundreds at once would finish none in time. */
function inTurns(dial: Dial, { addresses }: RpcServers): Dial {
  const turns = new Map(addresses.map((address) => [address, new Semaphore(registering)]));
  return (address, signal) => must(turns.get(address), address).run(signal, () => dial(address, signal));
}

async function connect(
  address: string,
  { addresses, failsOver }: RpcServers,
  dial: Dial,
): Promise<RpcCaller> {
  const dependencies = { clock: systemClock, log: nullLogger };
  const pool = new ConnectionPool(clientPool, {
    ...dependencies,
    metrics: nullMetrics,
    dial,
    reverse: new Router(),
  });
  const servers = { servers: failsOver ? addresses : [address], region: 'global' };
  const rpc = new ServersCaller(servers, { ...dependencies, pool, random: systemRandom });
  rpc.servers.prefer(address);
  await rpc.start();
  return rpc;
}

if (process.argv[1] === import.meta.filename && process.send) {
  const [nodes = '0', json = ''] = process.argv.slice(2);
  const servers: RpcServers = JSON.parse(json);
  const dial = inTurns(dialOf(servers), servers);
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
      const address = servers.addresses[next % servers.addresses.length] ?? '';
      const node = simulatedNode(next++);
      await new SimulatedClient(node, {
        rpc: await connect(address, servers, dial),
        clock: systemClock,
        tasks,
        onRunning,
      }).start();
    }
  };
  await Promise.all(Array.from({ length: registering }, lane));
  tell({ ready: true });
}
