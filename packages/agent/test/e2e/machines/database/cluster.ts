// SPDX-License-Identifier: MPL-2.0
// Three servers on which a deployer runs examples/postgres and a Compose app. Facts about the database come from
// PostgreSQL itself, through Docker.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { peerProgram } from '../../stage/peers.ts';
import { root } from '../../stage/program.ts';
import type { MachineUser } from '../stage/machine-user.ts';
import { holds } from '../stage/mesh.ts';
import { SmallDisk } from '../stage/small-disk.ts';
import { databaseGuide, skipWithoutTutorialMachines, TutorialMachines } from '../stage/tutorial.ts';
import { images, patroniImage, startDocker } from '../stage/tutorial-docker.ts';
import { Ledger } from './ledger.ts';

const patroni = peerProgram('patroni') ?? '';

/** Returns the reason to skip a test of the database, or false. */
export const skipWithoutDatabase = (): string | false =>
  skipWithoutTutorialMachines('dockerd', 'python3', 'openssl') || (patroni === '' && 'needs Patroni');

export class DatabaseCluster {
  readonly machines: TutorialMachines;
  readonly ledger: Ledger;
  /** The addresses of the machines with a writer. */
  writers: string[] = [];
  readonly #disks: Map<string, SmallDisk> | undefined;
  #startDocker = async (_node: MachineUser): Promise<void> => {};
  #operatorToken = '';

  private constructor(machines: TutorialMachines, hasDisks: boolean) {
    this.machines = machines;
    this.ledger = new Ledger(machines.visitor);
    this.#disks = hasDisks ? new Map() : undefined;
  }

  /** Starts the servers. `isFull` adds the shop's images, a backup target, and disks that lose unsynced writes. */
  static async start(t: TestContext, { isFull = false } = {}): Promise<DatabaseCluster> {
    const machines = await TutorialMachines.boot(t, { hasBackupTarget: isFull });
    const cluster = new DatabaseCluster(machines, isFull);
    const { visitor, nodes } = machines;
    for (const name of ['shop', 'postgres'])
      cpSync(join(root, 'examples', name), join(visitor.home, name), { recursive: true });
    cpSync(join(import.meta.dirname, 'app'), join(visitor.home, 'ledger'), { recursive: true });
    for (const node of nodes) await cluster.#mountDisk(node);
    const all = [...(isFull ? images() : []), patroniImage(patroni)];
    cluster.#startDocker = await startDocker(t, machines, all, { keepsData: isFull });
    await machines.shell('serai up -ingress; serai namespace apply shop');
    // The writers are a deployer's tasks, which reach the ledger on the laptop only with a grant.
    await machines.shell(`serai namespace egress -allow=${visitor.address}:8098 shop`);
    cluster.#operatorToken = (
      await machines.shell("serai acl token create -type=management -t '{{.SecretID}}'")
    ).trim();
    for (const node of nodes.slice(1)) await cluster.join(node);
    await cluster.inviteDeployer();
    return cluster;
  }

  /** The machines that are on. */
  get nodes(): MachineUser[] {
    return this.machines.nodes.filter(({ machine }) => machine.alive);
  }

  /** Runs commands on the laptop, in `shop`. */
  deployer(script: string): Promise<string> {
    return this.machines.shell(`cd shop; ${script}`, 'laptop');
  }

  /** Runs commands on the oldest server, with the management token. */
  operator(script: string): Promise<string> {
    return this.machines.shell(`export NOMAD_TOKEN=${this.#operatorToken}; ${script}`, this.nodes[0]?.name);
  }

  /** Gives the laptop a new context with the deployer's role. */
  async inviteDeployer(): Promise<void> {
    const printed = await this.operator(
      `serai context invite -deployer=shop laptop${this.machines.nodes.length}`,
    );
    await this.deployer(
      `rm -rf ../.config/serai; ${/^serai context join .*/m.exec(printed)?.[0] ?? assert.fail(printed)}`,
    );
  }

  async join({ name }: MachineUser): Promise<void> {
    const token = /^serai-1-server-\S+$/m.exec(await this.operator('serai join-token create -role=server'));
    await this.machines.shell(`serai join -server -ingress ${token?.[0]}@${this.nodes[0]?.address}`, name);
  }

  /** Runs the commands of a section of the guide, and returns the last one's output. */
  async follow(section: string): Promise<string> {
    const steps = databaseGuide.steps.filter((step) => step.section === section);
    assert.ok(steps.length > 0, `the guide has no commands in "${section}"`);
    let printed = '';
    for (const step of steps) printed = await this.deployer(`exec </dev/null; ${step.command}`);
    return printed;
  }

  /** Deploys the database with a changed setting, and writers with a role and a database of their own. */
  async deploy(): Promise<void> {
    await this.deployer("sed -i 's/^  parameters:/&\\n    work_mem: 8MB/' ../postgres/patroni.yml");
    await this.follow('');
    await this.sql("CREATE ROLE ledger LOGIN PASSWORD 'ledger'");
    await this.sql('CREATE DATABASE ledger OWNER ledger');
    await this.sql('SET ROLE ledger; CREATE TABLE ledger (id text PRIMARY KEY)', 'ledger');
    await this.placeWriters();
  }

  /** Runs a writer on each of two machines, so that one outlives any failure. */
  async placeWriters(): Promise<void> {
    const chosen = this.nodes.slice(-2);
    await this.deployer(
      `cd ../ledger; ${chosen.map(({ name }, at) => `NODE${at}=${name}`).join(' ')} serai compose up`,
    );
    this.writers = chosen.map(({ address }) => address);
    await this.pauseSince(Date.now());
  }

  /** Waits for the writers on all machines but one, and returns their longest pause since a time, in seconds. */
  pauseSince(sinceMs: number, except?: MachineUser): Promise<number> {
    return this.ledger.pauseSince(
      sinceMs,
      this.writers.filter((address) => address !== except?.address),
    );
  }

  async #query({ name }: MachineUser, query: string, database = 'postgres'): Promise<string> {
    const psql = `psql -d ${database} -Atc "${query}"`;
    return (await this.machines.shell(`docker exec $(docker ps -qf name=patroni) ${psql}`, name)).trim();
  }

  /** Waits until exactly one machine has a primary, and returns it. */
  async primary(): Promise<MachineUser> {
    let found: MachineUser[] = [];
    await holds('there is one primary', async () => {
      const { nodes } = this;
      const states = await Promise.all(
        nodes.map((node) => this.#query(node, 'SELECT pg_is_in_recovery()').catch(String)),
      );
      found = nodes.filter((_, at) => states[at] === 'f');
      assert.equal(found.length, 1, states.join());
    });
    return found[0] ?? assert.fail();
  }

  async sql(query: string, database?: string): Promise<string> {
    return await this.#query(await this.primary(), query, database);
  }

  /** Changes the superuser's password behind Patroni's back, and makes it log in again on every member. */
  async changeSuperuserPassword(): Promise<void> {
    await this.sql("ALTER ROLE postgres PASSWORD 'changed'");
    const query =
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'Patroni%'";
    for (const node of this.nodes) assert.match(await this.#query(node, query), /^t/);
  }

  /** Returns PostgreSQL's timeline, which each promotion raises by one. */
  async timeline(): Promise<number> {
    return Number.parseInt((await this.sql('SELECT pg_walfile_name(pg_current_wal_lsn())')).slice(0, 8), 16);
  }

  async untilThreeMembers(): Promise<void> {
    const query =
      "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'";
    await holds('two standbys follow', async () => assert.equal(await this.sql(query), '2'));
  }

  /** Checks that the database has every acknowledged row, and returns their number. */
  async checkRows(): Promise<number> {
    const { rows } = this.ledger;
    const stored = new Set<string>();
    // In two parts, to stay within the limit on a command's output.
    for (const part of ["< '8'", ">= '8'"])
      for (const id of (await this.sql(`SELECT id FROM ledger WHERE id ${part}`, 'ledger')).split('\n'))
        stored.add(id);
    assert.deepEqual(
      rows.filter(({ id }) => !stored.has(id)),
      [],
    );
    return rows.length;
  }

  /** Cuts the power of machines. Their links go first, so that no peer learns of the closed sockets. */
  async cutPower(nodes: readonly MachineUser[]): Promise<void> {
    for (const { machine } of nodes) machine.ip('link set eth0 down');
    for (const { name } of nodes) {
      const disk = this.#disks?.get(name);
      if (disk) await this.machines.shell('echo written >/var/lib/unsynced-$$', name);
      disk?.dropUnsynced();
    }
    await Promise.all(nodes.map(({ machine }) => machine.off()));
  }

  /** Boots a machine again, and runs `atBoot` before its agent. */
  async powerOn(old: MachineUser, atBoot = 'true'): Promise<void> {
    const node = await this.#equip(await this.machines.reboot(old));
    assert.equal(
      await this.machines.shell('cat /var/lib/unsynced-* || true', node.name),
      '',
      'an unsynced write survived',
    );
    await this.machines.shell(`${atBoot}; serai up`, node.name);
  }

  /** Boots an empty machine with Docker. */
  async addMachine(): Promise<MachineUser> {
    return await this.#equip(await this.machines.add());
  }

  async #equip(node: MachineUser): Promise<MachineUser> {
    await this.#mountDisk(node);
    await this.#startDocker(node);
    return node;
  }

  async #mountDisk({ name, home, machine }: MachineUser): Promise<void> {
    if (!this.#disks) return;
    const disk = this.#disks.get(name) ?? new SmallDisk({ image: join(home, 'disk'), place: '/var/lib' });
    this.#disks.set(name, disk);
    await disk.mount(machine);
    // Images outlast a power cut, but don't fit on that disk.
    const store = join(home, 'docker');
    await this.machines.shell(
      `mkdir -p ${store} /var/lib/docker; mount --bind ${store} /var/lib/docker`,
      name,
    );
  }

  /** Runs a scenario, and prints the logs of the agents, members and writers if it fails. */
  async withLogs(t: TestContext, scenario: () => Promise<void>): Promise<void> {
    await this.machines.withLogs(t, scenario).catch(async (error: unknown) => {
      const logs =
        'tail -n 40 /var/lib/serai/alloc/*/alloc/logs/patroni.stderr.0 /var/lib/serai/alloc/*/alloc/logs/writer?.stdout.0';
      for (const { name } of this.nodes) t.diagnostic(await this.machines.shell(`${logs} || true`, name));
      throw error;
    });
  }
}
