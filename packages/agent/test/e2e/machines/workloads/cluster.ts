// SPDX-License-Identifier: MPL-2.0
// Servers that a release has set up, and a laptop with an operator's context and a deploy token.

import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import type { TestContext } from 'node:test';
import { type lastRelease, oldProgram } from '../../../released/old-program.ts';
import { root } from '../../stage/program.ts';
import type { MachineUser } from '../stage/machine-user.ts';
import { holds } from '../stage/mesh.ts';
import { TutorialMachines } from '../stage/tutorial.ts';
import { images, startDocker } from '../stage/tutorial-docker.ts';

export type Release = typeof lastRelease | 'current';

/** Returns the directory with a release's `serai`, manual and examples. */
export const directoryOf = (release: Release): string =>
  release === 'current' ? root : dirname(realpathSync(oldProgram(release)));

const deployPolicy = `namespace "team" {
  policy = "write"
  variables {
    path "nomad/jobs/*" { capabilities = ["write", "read", "list"] }
  }
}
node { policy = "read" }
host_volume "team*" { policy = "write" }`;

export interface ClusterLayout {
  readonly servers: number;
  /** The number of further nodes, which are no servers. */
  readonly clients?: number;
  /** Whether to leave out the tutorial's images and backup target, which take a while to make. */
  readonly onlyBusybox?: boolean;
}

const busybox = { name: 'busybox:1', programs: [], files: [], changes: [] };

export class ReleaseCluster {
  readonly machines: TutorialMachines;
  /** The release of the laptop's CLI. */
  cli: Release;
  readonly #installed = new Map<string, Release>();
  #deployToken = '';

  private constructor(machines: TutorialMachines, release: Release) {
    this.machines = machines;
    this.cli = release;
    for (const { name } of machines.nodes) this.#installed.set(name, release);
  }

  static async start(t: TestContext, release: Release, layout: ClusterLayout): Promise<ReleaseCluster> {
    const { servers, clients = 0, onlyBusybox } = layout;
    const machines = await TutorialMachines.boot(t, {
      nodes: servers + clients,
      hasBackupTarget: servers > 1 && !onlyBusybox,
    });
    // The nodes don't get the first image of the list.
    await startDocker(t, machines, [...(onlyBusybox ? [busybox] : images()), busybox]);

    const cluster = new ReleaseCluster(machines, release);
    await cluster.#on('m1', 'serai up -ingress');
    for (const { name } of machines.nodes.slice(1, servers)) await cluster.#join(name, 'server');
    for (const { name } of machines.nodes.slice(servers)) await cluster.#join(name, 'client');

    const invitation = await cluster.#on('m1', 'serai context invite -management laptop');
    await cluster.operator(/serai context join .*/.exec(invitation)?.[0] ?? assert.fail(invitation));
    await cluster.operator(
      `serai namespace apply team; serai ingress reserve -namespace=team example.com; echo '${deployPolicy}' | serai acl policy apply deploy -`,
    );
    const token = await cluster.operator("serai acl token create -policy=deploy -t '{{.SecretID}}'");
    cluster.#deployToken = token.trim();
    return cluster;
  }

  async #join(name: string, role: 'server' | 'client'): Promise<void> {
    const admission = this.#installed.get('m1') === 'current' ? '-ingress' : '';
    const token = /^serai-1-\S+$/m.exec(
      await this.#on('m1', `serai join-token create ${admission} -role=${role}`),
    );
    await this.#on(name, `serai join ${role === 'server' ? '-server' : ''} -ingress ${token?.[0]}@10.0.0.1`);
  }

  #on(name: string, script: string): Promise<string> {
    const directory = directoryOf(this.#installed.get(name) ?? this.cli);
    return this.machines.shell(`PATH=${directory}:$PATH; exec </dev/null; ${script}`, name);
  }

  /** Runs commands as root on a machine. */
  root(name: string, script: string): Promise<string> {
    return this.#on(name, script);
  }

  /** Runs commands on the laptop with a management token. */
  operator(script: string): Promise<string> {
    return this.#on('laptop', script);
  }

  /** Runs commands on the laptop with the deploy token of the namespace `team`, in the directory of that name. */
  deployer(script: string): Promise<string> {
    return this.operator(`export NOMAD_TOKEN=${this.#deployToken} NOMAD_NAMESPACE=team; cd team; ${script}`);
  }

  /** Replaces a machine's agent, as the upgrade guide says for an archive. */
  async install({ name }: MachineUser, release: Release): Promise<void> {
    await this.#on(name, 'serai down');
    this.#installed.set(name, release);
    await this.#on(name, 'serai up');
    await holds('all servers are healthy', async () =>
      assert.match(await this.operator('serai operator autopilot health'), /^Healthy\W+true/m),
    );
    await holds('the ingress of that release serves', () =>
      this.#on(name, `ps -eo args | grep '${directoryOf(release)}/*dist/.*[i]ngress-worker'`),
    );
  }

  /** Lists the containers and the tasks' server processes, as Docker and the kernel see them. */
  async processes(): Promise<string[]> {
    const found: string[] = [];
    for (const { name } of this.machines.nodes) {
      const containers = await this.#on(
        name,
        "docker ps -q | xargs -r docker inspect -f '{{.State.Pid}} {{.Name}}'",
      );
      const listing = await this.#on(name, 'ps -eo pid,ppid,args');
      const servers = [...listing.matchAll(/^ *(\d+) +(\d+) (\/bin\/busybox httpd .*|postgres -h .*)/gm)];
      const parents = servers.filter(([, , parent]) => !servers.some(([, pid]) => pid === parent));
      const lines = [
        ...(containers.match(/.+/g) ?? []),
        ...parents.map(([, pid, , args]) => `${pid} ${args}`),
      ];
      found.push(...lines.map((line) => `${name}: ${line}`));
    }
    return found.sort();
  }
}
