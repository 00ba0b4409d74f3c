// SPDX-License-Identifier: MPL-2.0
// What a machine needs to run Compose projects: images, volumes, and containers that get their address and secret from
// the servers. It holds the truth about what runs on which data.

import * as api from '@serai/api';
import { AppError, must } from '#base';
import {
  allocVolumeUses,
  bindingsOf,
  computeNodeClass,
  conflictingVolume,
  pinnedReference,
  writerOf,
} from '#model';
import { LocalCaller, Router } from '#rpc';
import { mockNodeResources } from '#testing';
import { serveOrder } from '../../../src/client/backup/session.ts';
import type { Agent, Container, ContainerRuntime, Machine, Process } from '../machine.ts';
import type { ServerProcess } from '../server-process.ts';
import { crashes, isUnhealthy, secretItem, variablePath } from './files.ts';
import { Link } from './link.ts';
import type { Target } from './target.ts';
import { Volumes } from './volumes.ts';

/** How long an allocation waits for its volume before it fails, as in the client. */
const volumeWaitMs = 120_000;

/** A digest spells out its image, so a container runs what the servers have pinned. */
const digestOf = (image: string): string => `sha256:${Buffer.from(image.padEnd(32)).toString('hex')}`;
const imageOf = (digest = ''): string => Buffer.from(digest.slice(-64), 'hex').toString().trim();

export class DockerHost implements ContainerRuntime {
  readonly machine: Machine;
  readonly onStart: (process: Process) => void;
  volumes: Volumes;
  readonly #target: Target;
  #link: Link | undefined;
  #handlers: LocalCaller | undefined;
  #hasJoined = false;

  constructor(machine: Machine, target: Target, onStart: (process: Process) => void) {
    this.machine = machine;
    this.#target = target;
    this.onStart = onStart;
    this.volumes = this.install();
    machine.runtime = this;
  }

  install(): Volumes {
    const { machine } = this;
    const { Attributes, Drivers } = machine.node;
    const resources = mockNodeResources();
    const network = must(resources.Networks?.[0], 'network');
    const node = {
      ...machine.node,
      Attributes: {
        ...Attributes,
        'serai.version': '0.6.0',
        'driver.docker': '1',
        'plugins.host_volume.mkdir.version': '1',
      },
      Drivers: { docker: must(Drivers?.['raw_exec'], 'driver') },
      NodeResources: { ...resources, Networks: [network, { ...network, Mode: 'cluster' }] },
    };
    machine.node = { ...node, ComputedClass: computeNodeClass(node) };
    this.#hasJoined = false;
    this.volumes = new Volumes(this.#target, (HostVolumes) => {
      machine.node = { ...machine.node, HostVolumes };
      machine.agent?.nodeChanged();
    });
    return this.volumes;
  }

  /** Lets the server call this node, unless it already can. */
  connect({ server, clock }: ServerProcess): void {
    const { agent, node } = this.machine;
    if (!agent || !server || !clock || this.checkLink()) return;
    this.#handlers = this.#endpoints(agent);
    const link = new Link(agent, this.#handlers, clock);
    this.#link = link;
    server.context.nodes.bind(node.ID, link, () => link.check());
  }

  async stop(): Promise<void> {
    await this.#handlers?.stop();
  }

  checkLink(): boolean {
    return this.#link?.check() ?? false;
  }

  async prepare(agent: Agent, alloc: api.Allocation, signal: AbortSignal): Promise<Container> {
    const { clock, random } = agent;
    const isEarlierWriter = (other: api.Allocation): boolean =>
      other.CreateIndex < alloc.CreateIndex &&
      conflictingVolume(writerOf(alloc), writerOf(other)) !== undefined;
    while (agent.allocs.values().some((each) => !each.isOver && isEarlierWriter(each.alloc)))
      await clock.sleep(1_000, signal);
    const secret = await this.#fromServers(agent, alloc, signal);
    await clock.sleep(20 + random.int(1_000), signal);
    const volume = allocVolumeUses(alloc)[0]?.name;
    for (let waitedMs = 0; volume && !this.volumes.live.has(volume); waitedMs += 1_000) {
      if (waitedMs >= volumeWaitMs) throw new AppError('timeout', `volume "${volume}" is not available`);
      await clock.sleep(1_000, signal);
    }
    const service = alloc.TaskGroup;
    const image = imageOf(pinnedReference(alloc.Job, service, service));
    const ownExit = service === 'migrate' ? 'complete' : undefined;
    const exit = crashes(image) ? 'failed' : ownExit;
    return {
      image,
      secret,
      exit,
      isHealthy: !isUnhealthy(image),
      rows: this.volumes.live.get(volume ?? '')?.rows,
    };
  }

  /** Gets an address, and reads the secret with the task's workload identity. It retries until the servers respond. */
  async #fromServers({ rpc, clock }: Agent, alloc: api.Allocation, signal: AbortSignal) {
    const { ID: NodeID, SecretID: AuthToken } = this.machine.node;
    const { ID: AllocID, Namespace } = alloc;
    const call = <M extends api.RpcMethod>(method: M, args: Partial<api.RequestOf<M>>) =>
      rpc.call(
        method,
        api.make(method.request, { Region: 'global', AuthToken, Namespace, ...args }) as api.RequestOf<M>,
        { signal },
      );
    for (;;) {
      try {
        if (!this.#hasJoined) await call(api.Network_Join, { NodeID });
        this.#hasJoined = true;
        await call(api.Network_Attach, { NodeID, AllocID });
        if (alloc.TaskGroup !== 'web') return '';
        const Identities = [{ AllocID, WorkloadIdentifier: 'web', IdentityName: 'default' }];
        const request = api.decode(api.Alloc_SignIdentities.request, {
          Region: 'global',
          AuthToken,
          Identities,
        });
        const identity = (await call(api.Alloc_SignIdentities, request)).SignedIdentities?.[0]?.JWT ?? '';
        const { Data } = await call(api.Variables_Read, { Path: variablePath, AuthToken: identity });
        return must(Data?.Items?.[bindingsOf(alloc.Job ?? undefined).get(secretItem) ?? ''], 'secret');
      } catch (error) {
        this.machine.deps.trace.add(
          `${this.machine.name} prepares alloc ${AllocID.slice(0, 8)}: ${AppError.from(error).message}`,
        );
        await clock.sleep(3_000, signal);
      }
    }
  }

  #endpoints(agent: Agent): LocalCaller {
    const { clock } = agent;
    const { volumes } = this;
    const router = new Router()
      .handle(api.NodeMeta_Read, async () => api.make(api.NodeMeta_Read.reply, {}))
      .handle(api.ClientHostVolume_Create, async (order) => volumes.put(order))
      .handle(api.ClientHostVolume_Delete, async ({ ID }) => {
        volumes.delete(ID);
        return {};
      })
      .handle(api.ClientAllocations_PullImage, async ({ Config, Pinned }) => ({
        References: [Pinned || digestOf(String(Config?.['image']))],
        Volumes: null,
        Error: '',
      }))
      .handleStream(api.ClientBackup_Run, (order, stream, { signal: gone }) =>
        serveOrder(order, { stream, clock, gone }, async (session) => [
          api.make(api.BackupOrderResult, await volumes.carryOut(session, agent)),
        ]),
      );
    return new LocalCaller({}, { router, clock, log: this.machine.deps.log });
  }
}
