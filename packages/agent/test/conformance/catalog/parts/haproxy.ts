// SPDX-License-Identifier: MPL-2.0
// HAProxy discovers a job's tasks through SRV records. No request fails during a rolling update of the job.

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '#testing';
import { eventually, waitTimeoutMs } from '../../../e2e/stage/program.ts';
import { Stage } from '../../../e2e/stage/stage.ts';
import { mustHave, type Part } from './part.ts';

/** The number of concurrent clients, and the delay between each client's requests in milliseconds. */
const users = 4;
const pauseMs = 5;

const config = (port: number, dns: string): string => `
defaults
  mode http
  timeout connect 2s
  timeout client  10s
  timeout server  10s
  option redispatch
  # A connection that a task closes for being idle says nothing about the catalog.
  option http-server-close

resolvers catalog
  nameserver agent ${dns}
  accepted_payload_size 8192
  timeout resolve 200ms
  timeout retry   200ms
  hold valid      200ms

frontend shop
  bind 127.0.0.1:${port}
  default_backend tasks

backend tasks
  balance roundrobin
  server-template task 6 _shop._tcp.service.consul resolvers catalog resolve-prefer ipv4 init-addr none
`;

const server = `
const { createServer } = require('node:http');
createServer((_, response) => response.end(process.env.VERSION)).listen(process.env.NOMAD_PORT_http);
`;

/** A task is deregistered from the catalog first, and stops only after the change has propagated. */
const job = (script: string, version: string): string => `
job "shop" {
  group "web" {
    count          = 3
    shutdown_delay = "3s"
    update {
      max_parallel     = 1
      min_healthy_time = "1s"
    }
    network {
      port "http" {}
    }
    service {
      name = "shop"
      port = "http"
      check {
        type     = "http"
        path     = "/"
        interval = "1s"
        timeout  = "5s"
      }
    }
    task "server" {
      driver = "raw_exec"
      config {
        command = "${process.execPath}"
        args    = ["${script}"]
      }
      env {
        VERSION = "${version}"
      }
      resources {
        cpu    = 50
        memory = 64
      }
    }
  }
}
`;

/** Runs `work` with HAProxy, and kills HAProxy before the stage checks for leftover processes. */
async function withProxy(file: string, work: (proxy: ChildProcess) => Promise<void>): Promise<void> {
  const proxy = spawn('haproxy', ['-db', '-f', file], { stdio: 'inherit' });
  const ended = new Promise((resolve) => proxy.once('close', resolve));
  try {
    await work(proxy);
  } finally {
    proxy.kill('SIGKILL');
    await ended;
  }
}

/** Sends requests until aborted, and counts how often each response occurs. */
async function ask(url: string, signal: AbortSignal, answers: Map<string, number>): Promise<void> {
  while (!signal.aborted) {
    const said = await fetch(url).then(
      async (answer) => (answer.ok ? await answer.text() : `status ${answer.status}`),
      (error: Error) => `failed: ${String(error.cause ?? error)}`,
    );
    answers.set(said, (answers.get(said) ?? 0) + 1);
    await sleep(pauseMs);
  }
}

export const haproxy: Part = {
  name: 'HAProxy follows a job through a rolling update without a failed request',
  id: 'haproxy',
  limitMs: 10 * 60_000,
  run: async ({ t, tell }) => {
    await mustHave('haproxy', '-v', 'apt-get install haproxy');
    const stage = new Stage(t);
    const address = stage.address();
    const addresses = `addresses {\n    http = "${address}"\n    dns  = "${address}"\n  }`;
    const agent = await stage.agent({ address, hcl: `catalog {\n  enabled = true\n  ${addresses}\n}` });
    await agent.ready();
    const script = stage.file('server.js', server);
    await agent.ok(`job run ${stage.file('one.nomad.hcl', job(script, 'one'))}`);

    const [port = 0] = await freePorts(1);
    const url = `http://127.0.0.1:${port}/`;
    await withProxy(stage.file('haproxy.cfg', config(port, `${address}:8600`)), async (proxy) => {
      await eventually('HAProxy has found a task', waitTimeoutMs, async () =>
        (await fetch(url)).ok ? true : undefined,
      );
      const answers = new Map<string, number>();
      const over = new AbortController();
      const asking = Array.from({ length: users }, () => ask(url, over.signal, answers));
      try {
        await agent.ok(`job run ${stage.file('two.nomad.hcl', job(script, 'two'))}`);
        // The old version stops responding once its last task is gone.
        await eventually('the new version answers alone', waitTimeoutMs, async () => {
          const before = answers.get('one');
          await sleep(1_000);
          return answers.get('one') === before ? true : undefined;
        });
      } finally {
        over.abort();
        await Promise.all(asking);
      }
      tell(`answers: ${[...answers].map(([said, times]) => `${times} times ${said}`).join(', ')}`);
      assert.deepEqual([...answers.keys()].sort(), ['one', 'two']);
      assert.equal(proxy.exitCode, null);
    });
  },
};
