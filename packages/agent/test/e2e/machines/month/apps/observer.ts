// SPDX-License-Identifier: MPL-2.0
// Looks at the site without changing it: through the ingress, through the API, and at each machine's Docker and disk.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import {
  type Attention,
  type AttentionItem,
  type BackupOverview,
  type BackupSource,
  isOperationOpen,
  type Operation,
} from '@serai/api';
import { startOn } from '../../stage/ingress.ts';
import type { AlertMessage } from './outages.ts';
import { secretMark } from './project.ts';
import type { Site } from './site.ts';
import { machineNames, type Team } from './steps.ts';

/** A request that takes longer has failed. In milliseconds. */
const responseMs = 15_000;
const apiMs = 4_000;

export interface Container {
  readonly id: string;
  readonly machine: string;
  readonly team: string;
  readonly service: string;
}

type Rows<Key extends string> = readonly Readonly<Record<Key, string>>[];

async function send<T>(options: RequestOptions, timeoutMs: number): Promise<T> {
  const signal = AbortSignal.timeout(timeoutMs);
  const call = (options.ca ? request : httpRequest)({ ...options, agent: false, signal });
  // An error after the head also fails the body.
  call.on('error', () => undefined).end();
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode !== 200)
    throw new Error(`${response.statusCode} ${body.replace(/\s+/g, ' ').slice(0, 200)}`);
  return JSON.parse(body);
}

export class Observer {
  /** The CA of the ingress, which exists once a site is published. */
  ingressCa = '';
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
    const { visitor, nodes } = site.machines;
    for (const { name, address } of nodes)
      for (const port of [443, 4646])
        startOn(visitor, [
          'socat',
          `UNIX-LISTEN:${this.#socket(name, port)},fork,backlog=64`,
          `TCP:${address}:${port},connect-timeout=5,nodelay`,
        ]);
  }

  /** A socket that the first laptop relays to a machine's port. */
  #socket(machine: string, port: number): string {
    return join(this.#site.machines.visitor.home, `${machine}-${port}.sock`);
  }

  /** Sends a request to a team's app. The ingress does not repeat a POST that an instance may have seen. */
  app<T>(team: Team, path: string, machine = 'm1'): Promise<T> {
    const host = `${team}.example.com`;
    const socketPath = this.#socket(machine, 443);
    return send({ socketPath, host, servername: host, path, method: 'POST', ca: this.ingressCa }, responseMs);
  }

  /** Reads from the first server that responds, as the operator. */
  async api<T>(path: string, machines: readonly string[] = machineNames): Promise<T> {
    const [machine = '', ...others] = machines;
    const read = (name: string): string =>
      readFileSync(join(this.#site.machines.visitor.home, 'context-operator', name), 'utf8');
    const tls = {
      servername: 'localhost',
      ca: read('ca.pem'),
      cert: read('cli.pem'),
      key: read('cli-key.pem'),
    };
    const headers = { 'X-Nomad-Token': read('token').trim() };
    try {
      return await send({ ...tls, headers, path, socketPath: this.#socket(machine, 4646) }, apiMs);
    } catch (error) {
      if (others.length === 0) throw error;
      return this.api(path, others);
    }
  }

  async attention(): Promise<readonly AttentionItem[]> {
    return (await this.api<Attention>('/v1/operator/attention?namespace=*')).Items ?? [];
  }

  alerts(): AlertMessage[] {
    return this.#site.machines.alerts
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line));
  }

  nodes(): Promise<Rows<'ID' | 'Name' | 'Status' | 'Drain'>> {
    return this.api('/v1/nodes');
  }

  /** Returns the times at which the servers marked a machine's node down. */
  async timesDown(machine: string): Promise<number[]> {
    const id = (await this.nodes()).find(({ Name }) => Name === machine)?.ID;
    const { Events } = await this.api<{ Events: Rows<'Message' | 'Timestamp'> }>(`/v1/node/${id}`);
    const missed = Events.filter(({ Message }) => Message === 'Node heartbeat missed');
    return missed.map(({ Timestamp }) => Date.parse(Timestamp));
  }

  /** Whether a team has had an allocation on a machine at some point since a time. */
  async hasHosted(machine: string, team: Team, sinceMs: number): Promise<boolean> {
    const allocs = await this.api<Rows<'NodeName' | 'ClientStatus' | 'ModifyTime'>>(
      `/v1/allocations?namespace=${team}`,
    );
    return allocs.some(
      ({ NodeName, ClientStatus, ModifyTime }) =>
        NodeName === machine && (ClientStatus === 'running' || Number(ModifyTime) / 1e6 >= sinceMs),
    );
  }

  /** Returns a team's volumes. A deleted one has no node. */
  async volumes(team: Team): Promise<BackupSource[]> {
    const { Sources } = await this.api<BackupOverview>(`/v1/backups?namespace=${team}`);
    return (Sources ?? []).filter(({ Namespace }) => Namespace === team);
  }

  /** Lists what the cluster says that it is still doing. */
  async unfinished(): Promise<string[]> {
    const all = <T>(name: string): Promise<T> => this.api(`/v1/${name}?namespace=*`);
    const operations = await all<Operation[]>('operations');
    const open = operations.filter(isOperationOpen);
    if (open.length > 0) return open.map(({ Kind, ID, Status }) => `${Kind} ${ID} is ${Status}`);
    const deployments = await all<Rows<'ID' | 'Status'>>('deployments');
    const allocs = await all<Rows<'ID' | 'Name' | 'ClientStatus' | 'DesiredStatus'>>('allocations');
    const volumes = await this.api<Rows<'Name' | 'State'> | null>('/v1/volumes?type=host&namespace=*');
    const isChanging = /^(\w+ (pending|unknown)|(stop|evict) running)$/;
    return [
      ...(await this.nodes())
        .filter((node) => node.Status !== 'ready' || node.Drain)
        .map(({ Name }) => `node ${Name} is down or draining`),
      ...(volumes ?? [])
        .filter(({ State }) => State === 'unavailable')
        .map(({ Name }) => `volume ${Name} is unavailable`),
      ...deployments.filter(({ Status }) => Status === 'running').map(({ ID }) => `deployment ${ID} runs`),
      ...allocs
        .filter((alloc) => isChanging.test(`${alloc.DesiredStatus} ${alloc.ClientStatus}`))
        .map(({ ID, Name, ClientStatus }) => `${Name} ${ID} is ${ClientStatus}`),
    ];
  }

  /** Lists the teams' containers, as each machine's Docker sees them. */
  async containers(): Promise<Container[]> {
    const found: Container[] = [];
    for (const { name, machine } of this.#site.machines.nodes.filter((node) => node.machine.alive)) {
      const options = {
        socketPath: join(`/proc/${machine.pid}`, 'root', 'run/docker.sock'),
        path: '/containers/json',
      };
      const listed = await send<{ Id: string; Labels: Record<string, string> }[]>(options, responseMs);
      for (const { Id, Labels } of listed) {
        const { team, service } = Labels;
        if (team && service) found.push({ id: Id.slice(0, 12), machine: name, team, service });
      }
    }
    return found;
  }

  /**
   * Returns each secret that a machine's disk or the backup target has as text, Base64 or gzip, after its path. From
   * here, what a machine has mounted in memory is not visible.
   */
  async plainSecrets(): Promise<string[]> {
    const encoded = [0, 1, 2].map((at) => btoa(secretMark.slice(at, at + 9)));
    const pattern = `'${secretMark}(red|blue|canary|key(store)?-[0-9]+)|${encoded.join('|')}'`;
    // Files disappear during the search.
    const search = `export LC_ALL=C; grep -raoEs ${pattern} "$@"
      find "$@" -type f -size -2048k -path '*/serai/*image*' -exec zgrep -HaoEs ${pattern} {} + ; true`;
    const disks = this.#site.machines.nodes.map(({ home }) => join(home, 'lib'));
    await this.#site.on('m2', `echo ${secretMark}canary >/var/lib/canary`);
    const { stdout } = await promisify(execFile)('sh', ['-c', search, 'sh', ...disks]);
    const ofTarget = await this.#site.on('storage', `set +e; set -- backups; ${search}`);
    assert.match(stdout, /canary$/m, 'the search does not work');
    return [...new Set(`${stdout}${ofTarget}`.match(/.+/g))].filter((line) => !line.endsWith('canary'));
  }
}
