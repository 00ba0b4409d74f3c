// SPDX-License-Identifier: MPL-2.0
// The command that runs inside the throw-away machine: `nomad-main.ts PROGRAM PART` starts a Nomad server without a client,
// and writes what it did to /var/lib/seen.json.

import { spawn } from 'node:child_process';
import { openSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { nullLogger, nullMetrics, systemClock } from '#base';
import { ConnectionPool, clientPool, Router, tcpDial } from '#rpc';
import { until } from '../nomad/machine/agent.ts';
import { type Cluster, httpOn } from './cluster.ts';
import { observers, type Part } from './parts.ts';

/** Milliseconds without a write after which Nomad counts as idle. Its drainer collects changes for a second. */
const quietMs = 2_500;

const configuration = `data_dir = "/run/nomad"
bind_addr = "127.0.0.1"
disable_update_check = true
log_level = "warn"
advertise {
  http = "127.0.0.1"
  rpc = "127.0.0.1"
  serf = "127.0.0.1"
}
server {
  enabled = true
  bootstrap_expect = 1
  num_schedulers = 1
  min_heartbeat_ttl = "24h"
  # Some objects have no timestamps, so that only a threshold before 1970 keeps them.
${['job', 'eval', 'batch_eval', 'deployment'].map((kind) => `  ${kind}_gc_threshold = "900000h"`).join('\n')}
}
consul {
  auto_advertise = false
  server_auto_join = false
  client_auto_join = false
}
vault {
  enabled = true
  default_identity {
    aud = ["vault.io"]
    ttl = "1h"
  }
}
`;

const [program = '', part] = process.argv.slice(2) as [string, Part];
writeFileSync('/run/nomad.hcl', configuration);
const log = openSync('/var/lib/nomad.log', 'w');
spawn(program, ['agent', '-config', '/run/nomad.hcl'], { stdio: ['ignore', log, log], env: {} }).unref();

const http = httpOn(4646);
const pool = new ConnectionPool(clientPool, {
  clock: systemClock,
  log: nullLogger,
  metrics: nullMetrics,
  dial: tcpDial(systemClock),
  reverse: new Router(),
});

async function idle(): Promise<void> {
  let last = '';
  let sinceMs = Date.now();
  for (; Date.now() - sinceMs < quietMs; await sleep(250)) {
    const { value } = await http<{ stats: { raft: { last_log_index: string } } }>('GET agent/self');
    const index = value?.stats.raft.last_log_index ?? '';
    if (index !== last) [last, sinceMs] = [index, Date.now()];
  }
}

const cluster: Cluster = {
  http,
  idle,
  nowMs: () => Date.now(),
  rpc: { call: (method, args) => pool.call('127.0.0.1:4647', { method, args }) },
};
await until('the keyring', async () => (await http<unknown[]>('GET operator/keyring/keys')).value?.[0]);
await idle();
writeFileSync('/var/lib/seen.json', JSON.stringify(await observers[part](cluster)));
// Nomad is killed when the machine shuts down.
process.exit(0);
