// SPDX-License-Identifier: MPL-2.0
// Three machines, two laptops and an SFTP server, set up with the tutorial's commands.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { startSftp } from '../../../stage/backup-targets.ts';
import type { MachineUser } from '../../stage/machine-user.ts';
import { holds } from '../../stage/mesh.ts';
import { TutorialMachines } from '../../stage/tutorial.ts';
import { startDocker } from '../../stage/tutorial-docker.ts';
import { directoryOf, type Release } from '../../workloads/cluster.ts';
import type { StageSetup } from '../track.ts';
import { policyOf, projectImages } from './project.ts';
import type { Span } from './rows.ts';
import { machineNames, type Part, teams } from './steps.ts';

/** A command that takes longer does not end. */
export const commandSeconds = 420;
const targetSize = '2g';

export interface Exit extends Span {
  readonly code: number;
  readonly output: string;
}

/** Who runs a command, and where. */
export interface User {
  /** The name of the CLI's context. */
  readonly context: string;
  readonly namespace?: string | undefined;
  readonly laptop?: Part['laptop'];
  readonly directory?: string;
  /** Sends this signal to the command after some seconds. */
  readonly interruption?: { readonly signal: string; readonly seconds: number } | undefined;
}

export const operator: User = { context: 'operator' };

export class Site {
  readonly machines: TutorialMachines;
  readonly #setup: StageSetup;
  /** The release on each machine and laptop. */
  readonly #installed = new Map<string, Release>();
  readonly #first: Release;
  #startDocker: (node: MachineUser) => Promise<void> = () => assert.fail('Docker has not been set up');

  constructor(machines: TutorialMachines, setup: StageSetup, release: Release) {
    this.machines = machines;
    this.#setup = setup;
    this.#first = release;
  }

  static async open(setup: StageSetup, release: Release): Promise<Site> {
    const machines = await TutorialMachines.boot(setup, { hasBackupTarget: false });
    const site = new Site(machines, setup, release);
    await site.#installDocker();
    await site.#formCluster();
    await site.#inviteTeams();
    await site.#setUpBackups();
    return site;
  }

  async #installDocker(): Promise<void> {
    const second = await this.machines.addOutsider('second', '10.0.0.51');
    this.#startDocker = await startDocker(this.#setup, this.machines, projectImages(), { keepsData: true });
    await this.#startDocker(second);
    const base = join(second.home, 'base.tar');
    await this.on('laptop', `docker save -o ${base} python:3.13-alpine`);
    await this.on('second', `docker load -i ${base}; rm ${base}`);
    // As with an image from a registry, only the nodes have it.
    for (const name of ['laptop', 'second'])
      await this.on(name, 'docker container prune -f; docker rmi postgres:17');
  }

  async #formCluster(): Promise<void> {
    await this.on('m1', 'serai up -ingress');
    const printed = await this.on('m1', 'serai join-token create -role=server -uses=2');
    for (const name of machineNames.slice(1))
      await this.on(
        name,
        `serai join -server -ingress ${/^serai-1-server-\S+$/m.exec(printed)?.[0]}@10.0.0.1`,
      );
    await this.accept(operator, await this.on('m1', 'serai context invite -management operator'));
    await this.must(
      operator,
      `serai notify create -name=ops -url=http://${this.machines.visitor.address}:8099/`,
    );
  }

  async #inviteTeams(): Promise<void> {
    for (const team of teams) {
      await this.must(operator, `serai namespace apply ${team}`);
      await this.must(operator, `serai ingress reserve -namespace=${team} ${team}.example.com`);
      await this.must(operator, `echo '${policyOf(team)}' | serai acl policy apply ${team} -`);
      for (const laptop of ['first', 'second'] as const) {
        const invitation = await this.must(
          operator,
          `serai context invite -policy=${team} ${team}-${laptop}`,
        );
        await this.accept({ context: team, laptop }, invitation);
      }
    }
  }

  async #setUpBackups(): Promise<void> {
    const { home, address, machine } = await this.machines.addOutsider('storage', '10.0.0.60');
    await this.on('storage', `mkdir backups; mount -t tmpfs -o size=${targetSize} backups backups`);
    const target = await startSftp(home, { address, enter: machine.enter() });
    await this.must(
      operator,
      `serai backup setup -interval=15m -keep-last=200 -first-backup=false ${target}`,
    );
  }

  /** Runs the command that an invitation has printed. */
  async accept(user: User, invitation: string): Promise<void> {
    await this.must(user, /serai context join .*/.exec(invitation)?.[0] ?? assert.fail(invitation));
  }

  releaseOn(name: string): Release {
    return this.#installed.get(name) ?? this.#first;
  }

  /** Runs a script as root on a machine. Rejects if it fails. */
  on(name: string, script: string): Promise<string> {
    return this.machines.shell(
      `PATH=${directoryOf(this.releaseOn(name))}:$PATH; exec </dev/null; ${script}`,
      name,
    );
  }

  /** Runs a user's command, and logs it. */
  async run(user: User, command: string): Promise<Exit> {
    const { context, namespace = '', laptop = 'first', directory = '.' } = user;
    const { signal, seconds } = user.interruption ?? { signal: 'KILL', seconds: commandSeconds };
    const script = [
      `export SERAI_CONTEXT=$HOME/context-${context} NOMAD_NAMESPACE=${namespace}; cd ${directory}; set +e`,
      `timeout --preserve-status -k ${commandSeconds} -s ${signal} ${seconds} ${command} 2>&1; printf '\\n%s' $?`,
    ];
    const from = Date.now();
    const lines = (await this.on(laptop === 'first' ? 'laptop' : 'second', script.join('; '))).split('\n');
    const exit = { from, to: Date.now(), code: Number(lines.pop()), output: lines.join('\n').trim() };
    this.#setup.log(
      `${context}@${laptop}$ ${command}\n${exit.output}\nexit ${exit.code} after ${exit.to - from} ms`,
    );
    return exit;
  }

  async must(user: User, command: string): Promise<string> {
    const { code, output } = await this.run(user, command);
    if (code !== 0) throw new Error(`${command} exited with ${code}: ${output}`);
    return output;
  }

  /** Follows the upgrade guide. */
  async upgrade(): Promise<void> {
    for (const name of machineNames) {
      await this.on(name, 'serai down');
      this.#installed.set(name, 'current');
      await this.on(name, 'serai up');
      await holds('all servers are healthy', async () =>
        assert.match(await this.must(operator, 'serai operator autopilot health'), /^Healthy\W+true/m),
      );
    }
    for (const name of ['laptop', 'second']) this.#installed.set(name, 'current');
  }

  node(name: string): MachineUser {
    return (
      this.machines.nodes.find((node) => node.name === name) ?? assert.fail(`there is no machine ${name}`)
    );
  }

  /** Each of the following methods returns the function that ends its fault. */
  cut(name: string): () => void {
    const { address } = this.node(name);
    this.machines.network.pull(address);
    return () => this.machines.network.plug(address);
  }

  async powerOff(name: string): Promise<() => Promise<unknown>> {
    // A killed process closes its connections, but a machine that loses power does not.
    this.cut(name);
    await this.node(name).machine.off();
    return async () => {
      await this.#startDocker(await this.machines.reboot(this.node(name)));
      await this.on(name, 'serai up');
    };
  }

  async killAgent(name: string): Promise<() => Promise<unknown>> {
    await this.on(name, 'kill -KILL $(head -n 1 /var/lib/serai/serai.pid)');
    return () => this.on(name, 'serai up');
  }

  async hangTarget(): Promise<() => Promise<unknown>> {
    const rule =
      'add table ip hang; add chain ip hang input { type filter hook input priority 0; policy drop; }';
    await this.on('storage', `nft '${rule}'`);
    return () => this.on('storage', 'nft delete table ip hang');
  }

  async fillTarget(): Promise<() => Promise<unknown>> {
    const shrink = 'mount -o remount,size=$(($(df --output=used backups | tail -n 1) + 50000))k backups';
    await this.on('storage', `${shrink}; cat /dev/zero >backups/filler || true`);
    return () => this.on('storage', `rm backups/filler; mount -o remount,size=${targetSize} backups`);
  }
}
