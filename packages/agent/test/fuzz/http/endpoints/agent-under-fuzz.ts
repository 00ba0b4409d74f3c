// SPDX-License-Identifier: MPL-2.0
// A full agent (server and client) that receives malformed requests. Only the mock driver is enabled, because a fuzzer
// must not start processes.

import { mkdtemp, rm } from 'node:fs/promises';
import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import { tmpdir } from 'node:os';
import { Agent } from '#agent';
import { heapInUse, mockJob, mockTask, mockTaskGroup } from '#testing';
import { testAgentOptions } from '../../../../src/testing/agent-options.ts';
import type { FuzzRequest, KnownIds } from './request.ts';

export interface FuzzAnswer {
  /** 0 if the request timed out. */
  readonly status: number;
  readonly text: string;
}

/** Timeout for blocking queries and streams, which don't finish on their own, in milliseconds. */
const waitTimeoutMs = 150;
/** Timeout for requests that must get a response, in milliseconds. Allows for a busy machine. */
const longWaitTimeoutMs = 30_000;
/** Maximum number of bytes to read from the response to a malformed request. */
const maxAnswerBytes = 256 * 1024;

const endlessRates: ReadonlySet<string> = new Set(['stream', 'expensive']);

export class AgentUnderFuzz {
  /** Lines in the agent's log that indicate a bug. */
  readonly bugs: string[] = [];
  readonly #agent: Agent;
  readonly #directory: string;
  readonly #sockets = new HttpAgent({ keepAlive: true, maxSockets: 16 });
  #port = 0;

  private constructor(directory: string) {
    this.#directory = directory;
    const options = testAgentOptions(directory, {
      drivers: { plugins: { mock_driver: { enabled: true } } },
      log: { level: 'error', json: true, file: '', rotateBytes: 0, rotateMs: 0, maxFiles: 0 },
    });
    this.#agent = new Agent(options, (line) => {
      if (/request failed|background work failed|processing an evaluation failed/.test(line))
        this.bugs.push(line);
    });
  }

  static async start(): Promise<AgentUnderFuzz> {
    const fuzzed = new AgentUnderFuzz(await mkdtemp(`${tmpdir()}/serai-fuzz-`));
    await fuzzed.#agent.start();
    fuzzed.#port = fuzzed.#agent.httpAddresses[0]?.port ?? 0;
    return fuzzed;
  }

  async stop(): Promise<void> {
    this.#sockets.destroy();
    await this.#agent.stop();
    await rm(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }

  ask(asked: FuzzRequest): Promise<FuzzAnswer> {
    const { blocking, response, security } = asked.route;
    const endless = blocking || response.kind === 'stream' || endlessRates.has(security.rate);
    return this.#send(asked, endless ? waitTimeoutMs : longWaitTimeoutMs, maxAnswerBytes);
  }

  async json(method: string, path: string, body?: unknown): Promise<unknown> {
    const text = body === undefined ? undefined : Buffer.from(JSON.stringify(body));
    const answer = await this.#send({ method, path, headers: {}, body: text }, longWaitTimeoutMs);
    if (answer.status !== 200) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
    return answer.text === '' ? undefined : JSON.parse(answer.text);
  }

  /** Registers a job and returns the IDs of existing objects. */
  async known(): Promise<KnownIds> {
    // An earlier request may have disabled job registration or disallowed the driver.
    await this.json('PUT', '/v1/operator/scheduler/configuration', {});
    await this.json('PUT', '/v1/namespace/default', { Name: 'default' });
    const task = mockTask({ Config: { run_for: '1h' } });
    const group = mockTaskGroup({ Count: 2, Networks: null, Tasks: [task] });
    const job = mockJob({
      ID: 'web',
      Name: 'web',
      Datacenters: ['*'],
      TaskGroups: [group],
      Constraints: null,
    });
    const plain = JSON.parse(JSON.stringify(job)) as Record<string, unknown>;
    await this.json('PUT', '/v1/jobs', { Job: plain });
    const ids = ['00000000-0000-4000-8000-000000000000', 'deadbeef', 'default'];
    for (const list of ['nodes', 'allocations', 'evaluations', 'deployments']) {
      for (const row of (await this.json('GET', `/v1/${list}`)) as { ID: string }[]) ids.push(row.ID);
    }
    const jobs = ((await this.json('GET', '/v1/jobs')) as { ID: string }[]).map(({ ID }) => ID);
    return { jobs: ['web', ...jobs.slice(0, 20)], ids: ids.slice(0, 40), job: plain };
  }

  /** Purges all jobs, runs garbage collection and returns the heap in use, in bytes. */
  async restingHeap(): Promise<number> {
    const jobs = (await this.json('GET', '/v1/jobs?namespace=*')) as { ID: string; Namespace: string }[];
    for (const { ID, Namespace } of jobs) {
      const id = encodeURIComponent(ID);
      await this.json('DELETE', `/v1/job/${id}?purge=true&namespace=${encodeURIComponent(Namespace)}`);
    }
    for (let i = 0; i < 3; i++) await this.json('PUT', '/v1/system/gc');
    return await heapInUse();
  }

  #send(
    asked: Omit<FuzzRequest, 'route'>,
    withinMs: number,
    maxBytes = Number.POSITIVE_INFINITY,
  ): Promise<FuzzAnswer> {
    return new Promise((resolve, reject) => {
      const length = asked.body === undefined ? {} : { 'Content-Length': String(asked.body.length) };
      const request = httpRequest({
        agent: this.#sockets,
        host: '127.0.0.1',
        port: this.#port,
        method: asked.method,
        path: asked.path,
        headers: { ...length, ...asked.headers },
      });
      let text = '';
      let status = 0;
      const finish = (error?: Error): void => {
        clearTimeout(timer);
        if (error && status === 0) reject(error);
        else resolve({ status, text });
      };
      const timer = setTimeout(() => {
        finish();
        request.destroy();
      }, withinMs);
      request.on('upgrade', (response, socket) => {
        status = response.statusCode ?? 0;
        socket.destroy();
        finish();
      });
      request.on('response', (response) => {
        status = response.statusCode ?? 0;
        response.setEncoding('utf8');
        response.on('data', (part: string) => {
          if (text.length < maxBytes) text += part;
        });
        response.on('error', () => finish());
        response.on('end', () => finish());
      });
      request.on('error', finish);
      request.end(asked.body);
    });
  }
}
