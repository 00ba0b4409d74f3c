// SPDX-License-Identifier: MPL-2.0
// Changes the release of a cluster whose apps are under load. Each step checks from outside what it has disturbed.

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { holds } from '../stage/mesh.ts';
import { skipWithoutTutorialMachines } from '../stage/tutorial.ts';
import { deployApps } from './apps.ts';
import { type OldRelease, type Release, ReleaseCluster } from './cluster.ts';
import { ingressCaFile, Visitors } from './visitors.ts';

/** Returns the reason to skip a trial, or false. */
export const skipWithoutWorkloads = (): string | false =>
  skipWithoutTutorialMachines('dockerd', 'redis-server', 'redis-cli', 'python3');

/** What a step may disturb. */
interface Allowance {
  readonly processes?: RegExp;
  readonly failures?: RegExp | undefined;
  /** How many of those may occur. Each app gets up to five requests per second. */
  readonly maxFailures?: number;
}

/** Matches the failures of apps whose tasks are replaced. A page may lack its store's part, but not its secret or version. */
export const outageOf = (...apps: string[]): RegExp =>
  new RegExp(`^(${apps.join('|')}): (?!blog(?! secret-\\d)|relay(?! \\d))`);

export class UpgradeTrial {
  readonly #t: TestContext;
  readonly #cluster: ReleaseCluster;
  readonly #visitors: readonly Visitors[];
  #processes: readonly string[] = [];

  private constructor(t: TestContext, cluster: ReleaseCluster, visitors: readonly Visitors[]) {
    this.#t = t;
    this.#cluster = cluster;
    this.#visitors = visitors;
  }

  /** Deploys the apps with a release, runs `steps` under load, and checks the acknowledged rows. */
  static async run(
    t: TestContext,
    { from, servers }: { readonly from: OldRelease; readonly servers: number },
    steps: (trial: UpgradeTrial) => Promise<void>,
  ): Promise<void> {
    const cluster = await ReleaseCluster.start(t, from, { servers });
    await cluster.machines.withLogs(t, async () => {
      const apps = await deployApps(cluster, from);
      await cluster.operator(`serai ingress ca >${ingressCaFile}; serai operator snapshot save before.snap`);
      const visitors = Object.values(apps).map((app) => new Visitors(cluster.machines, app));
      const trial = new UpgradeTrial(t, cluster, visitors);
      await Promise.all(visitors.map((each) => each.failures()));
      trial.#processes = await cluster.processes();
      for (const task of ['postgres -h', '/store-', '/web-', ':9001', ':8080', '-p 8089'])
        assert.ok(trial.#processes.join().includes(task), `${task} is not among ${trial.#processes}`);
      await steps(trial);
      for (const each of visitors) t.diagnostic(`${each.app.name}: ${await each.leave()} good responses`);
    });
  }

  /** A step that disturbs too much fails, and the trial goes on. */
  async #step(name: string, action: () => Promise<unknown>, allowed: Allowance = {}): Promise<void> {
    const startedMs = Date.now();
    await action();
    const failures = (await Promise.all(this.#visitors.map((each) => each.failures()))).flat();
    const before = this.#processes;
    this.#processes = await this.#cluster.processes();
    const changed = [...new Set(before).symmetricDifference(new Set(this.#processes))];
    console.log(
      `${name}: ${Math.round((Date.now() - startedMs) / 1_000)} s, ${failures.length} failed requests`,
    );
    const disturbed = [
      ...changed.filter((line) => !allowed.processes?.test(line)),
      ...failures.filter((line) => !allowed.failures?.test(line)),
      ...(failures.length > (allowed.maxFailures ?? 200) ? [`${failures.length} failed requests`] : []),
    ];
    await this.#t.test(name, (t) =>
      this.#cluster.machines.withLogs(t, async () => assert.deepEqual(disturbed, [])),
    );
  }

  /** Replaces the agents one at a time. */
  async install(release: Release): Promise<void> {
    // The ingress of 0.4.0 starts to serve a moment before it has its certificate for the mesh.
    const failures = release === '0.4.0' ? /^site: 502 / : undefined;
    for (const node of this.#cluster.machines.nodes)
      await this.#step(`${node.name} changes to ${release}`, () => this.#cluster.install(node, release), {
        failures,
        maxFailures: 50,
      });
  }

  /** Turns on the filter of new clusters, which adds routing rules that 0.4.0 doesn't know. */
  confineNetwork(): Promise<void> {
    return this.#step('the network is confined', async () => {
      await this.#cluster.machines.shell('serai operator scheduler set-config -confine-network=true');
      await holds('the node filters', () => this.#cluster.machines.shell('ip rule | grep uidrange'));
    });
  }

  /** Leaves time for late effects, such as those of checks, templates and repairs. */
  waitAMinute(): Promise<void> {
    return this.#step('a minute passes', () => sleep(60_000));
  }

  /** Submits all apps as they are. */
  resubmit(cli: Release, allowed?: Allowance): Promise<void> {
    return this.#step(
      `the ${cli} CLI submits unchanged files`,
      () => this.#submit(cli, this.#visitors),
      allowed,
    );
  }

  /** Releases the next version of these apps. */
  change(cli: Release, names: readonly string[]): Promise<void> {
    const chosen = this.#visitors.filter(({ app }) => names.includes(app.name));
    for (const each of chosen) each.version += 1;
    // 0.3.0 runs a project's services in one group.
    const services = cli === '0.3.0' ? 'web|store' : 'web|worker';
    return this.#step(`the ${cli} CLI changes ${names.join(', ')}`, () => this.#submit(cli, chosen), {
      processes: new RegExp(`/(${services}|serai-network)-|:8080|-p 8089`),
      // Only the current release's projects keep a published port open while its task is replaced.
      failures: cli === 'current' ? outageOf('relay') : outageOf('relay', 'blog'),
    });
  }

  /** Sets up the tutorial's backups, or makes another. */
  backUp(command: 'setup' | 'run'): Promise<void> {
    const setup = `AWS_ACCESS_KEY_ID=my-key-id AWS_SECRET_ACCESS_KEY=my-secret serai backup setup ${this.#cluster.machines.target}`;
    return this.#step(`the ${this.#cluster.cli} CLI makes a backup`, () =>
      this.#cluster.operator(command === 'setup' ? setup : 'serai backup run'),
    );
  }

  /** Adds an instance to the deployer's site, and removes it again. */
  scale(cli: Release): Promise<void> {
    const count = (lines: readonly string[]): number => lines.filter((line) => line.includes(':8080')).length;
    const action = async (): Promise<void> => {
      this.#cluster.cli = cli;
      for (const extra of [1, 0]) {
        await this.#cluster.deployer(`serai job scale site front ${1 + extra}`);
        await holds('the instances run', async () =>
          assert.equal(count(await this.#cluster.processes()), count(this.#processes) + extra),
        );
      }
    };
    return this.#step(`the ${cli} CLI scales a job`, action);
  }

  async #submit(cli: Release, chosen: readonly Visitors[]): Promise<void> {
    this.#cluster.cli = cli;
    await Promise.all(chosen.map(({ app, version }) => app.submit(version)));
    await holds('replaced instances have stopped', async () => {
      const listed = await this.#cluster.operator("serai operator api -X GET '/v1/allocations?namespace=*'");
      const allocs: Record<'DesiredStatus' | 'ClientStatus', string>[] = JSON.parse(listed);
      return allocs.every(({ DesiredStatus, ClientStatus }) =>
        ClientStatus === 'running' ? DesiredStatus === 'run' : ClientStatus !== 'pending',
      );
    });
  }
}
