// SPDX-License-Identifier: MPL-2.0
// Changes the release of a cluster whose apps are under load. Each step checks from outside what it has disturbed.

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { lastRelease } from '../../../released/old-program.ts';
import { holds } from '../stage/mesh.ts';
import { skipWithoutTutorialMachines } from '../stage/tutorial.ts';
import { deployApps } from './apps.ts';
import { type ClusterLayout, type Release, ReleaseCluster } from './cluster.ts';
import { ingressCaFile, Visitors } from './visitors.ts';

/** Returns the reason to skip a trial, or false. */
export const skipWithoutWorkloads = (): string | false =>
  skipWithoutTutorialMachines('dockerd', 'redis-server', 'redis-cli', 'python3');

/** How many allowed failures a step may have. Each app gets up to five requests per second. */
const maxFailures = 200;

/** What a step may disturb. */
interface Allowance {
  readonly processes?: RegExp;
  readonly failures?: RegExp | undefined;
}

/** Matches the failures of apps whose tasks are replaced. A page may lack its store's part, but not its secret or version. */
const outageOf = (...apps: string[]): RegExp =>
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

  /** Deploys the apps with the last release, runs `steps` under load, and checks the acknowledged rows. */
  static async run(
    t: TestContext,
    layout: ClusterLayout,
    steps: (trial: UpgradeTrial) => Promise<void>,
  ): Promise<void> {
    const cluster = await ReleaseCluster.start(t, lastRelease, layout);
    await cluster.machines.withLogs(t, async () => {
      const apps = await deployApps(cluster, !layout.onlyBusybox);
      await cluster.operator(`serai ingress ca >${ingressCaFile}`);
      const visitors = apps.map((app) => new Visitors(cluster.machines, app));
      const trial = new UpgradeTrial(t, cluster, visitors);
      await Promise.all(visitors.map((each) => each.failures()));
      trial.#processes = await cluster.processes();
      for (const task of [
        ...(layout.onlyBusybox ? [] : ['postgres -h']),
        '/store-',
        '/web-',
        ':9001',
        ':8080',
        '-p 8089',
      ])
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
      ...(failures.length > maxFailures ? [`${failures.length} failed requests`] : []),
    ];
    await this.#t.test(name, (t) =>
      this.#cluster.machines.withLogs(t, async () => assert.deepEqual(disturbed, [])),
    );
  }

  /** Replaces the agents of these machines, or of all, one at a time. */
  async install(release: Release, names?: readonly string[]): Promise<void> {
    if (release === lastRelease)
      assert.ok(!(await this.#hasNewSchema()), 'the schema version is already raised');
    for (const node of this.#cluster.machines.nodes.filter(({ name }) => names?.includes(name) ?? true))
      await this.#step(`${node.name} changes to ${release}`, () => this.#cluster.install(node, release));
  }

  /** Makes a server the leader. */
  lead(name: string): Promise<void> {
    const { address } = this.#cluster.machines.nodes.find((each) => each.name === name) ?? assert.fail(name);
    return this.#step(`${name} leads`, () =>
      holds(`${name} leads`, () =>
        this.#cluster.operator(`serai operator raft transfer-leadership -peer-address=${address}:4647
          serai operator raft list-peers | grep ' ${address}:4647 .* leader '
          serai job status`),
      ),
    );
  }

  /** Waits until the leader has raised the schema version. There is then no way back. */
  finishMigrations(): Promise<void> {
    return this.#step('the schema version is raised', () =>
      holds('the leader logs it', () => this.#hasNewSchema()),
    );
  }

  /** Returns the secrets in these servers' `operator-token` files, and checks that root's CLI works there. */
  operatorTokens(names: readonly string[]): Promise<string[]> {
    const script = 'serai var list >/dev/null && cat /var/lib/serai/operator-token';
    return Promise.all(names.map(async (name) => (await this.#cluster.root(name, script)).trim()));
  }

  /** Checks that these servers have deleted their former tokens from their disks, and that nobody is locked out. */
  async checkMachineTokens(names: readonly string[], former: readonly string[]): Promise<void> {
    for (const [at, name] of names.entries()) {
      const root = (script: string) => this.#cluster.root(name, script);
      await holds(`${name} has no operator-token`, () => root('! test -e /var/lib/serai/operator-token'));
      assert.match(await root('serai acl token self'), new RegExp(`Name += Machine ${name}`));
      assert.equal(
        await root(`grep -rlF -D skip ${former[at]} ~/.config /var/lib/serai --exclude-dir=alloc || true`),
        '',
      );
      await this.#cluster.operator(`serai acl token list -token=${former[at]}`);
    }
  }

  async #hasNewSchema(): Promise<boolean> {
    const { machines } = this.#cluster;
    const logs = await Promise.all(
      machines.nodes.map(({ name }) => machines.shell('cat /var/lib/serai/log/serai.log', name)),
    );
    return logs.some((log) => log.includes('the state has a new schema version'));
  }

  /** Starts a task on every node, reads its secret with `alloc exec`, and stops it. */
  probe(cli: Release): Promise<void> {
    const cluster = this.#cluster;
    const running = `serai job allocs -t '{{range .}}{{if eq .ClientStatus "running"}}{{.ID}} {{end}}{{end}}' probe`;
    return this.#step(`the ${cli} CLI runs a task on every node`, async () => {
      cluster.cli = cli;
      await cluster.deployer(
        `serai var put -force nomad/jobs/probe key=${cli}; serai job run -detach probe.nomad.hcl`,
      );
      await holds('every node runs it', async () =>
        assert.equal(
          await cluster.deployer(
            `for id in $(${running}); do serai alloc exec $id /bin/busybox cat /local/key; done`,
          ),
          `${cli}\n`.repeat(cluster.machines.nodes.length),
        ),
      );
      await cluster.deployer('serai job stop -detach probe');
      await holds('it has stopped', async () => assert.equal((await cluster.deployer(running)).trim(), ''));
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
    return this.#step(`the ${cli} CLI changes ${names.join(', ')}`, () => this.#submit(cli, chosen), {
      processes: /\/(web|worker|serai-network)-|:8080|-p 8089/,
      failures: outageOf('relay'),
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
