// SPDX-License-Identifier: MPL-2.0
// The commands that the teams and their operator run. An action that has nothing to act on is skipped.

import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupSource } from '@serai/api';
import { eventually, waitTimeoutMs } from '../../../stage/program.ts';
import { holds } from '../../stage/mesh.ts';
import { ofCut, ofPowerCut } from './disturbances.ts';
import { isSameBuild } from './model.ts';
import type { Container } from './observer.ts';
import { checkOut, type Files, fatalFlaws, keyOf, keystoreOf, neighborJob } from './project.ts';
import { prepareRotation } from './rotations.ts';
import { machineOf, type Prepared, type Scene, type TeamRecord } from './scene.ts';
import { type Exit, operator, type User } from './site.ts';
import { type ActionKind, interrupts, machineNames, otherTeam, type Part, teams } from './steps.ts';

/** The shortest lifetime that a token can have, in milliseconds. */
const shortestTokenMs = 60_000;

/** `step` has all parts of the action's step. */
export async function prepareAction(
  scene: Scene,
  part: Part<ActionKind>,
  step: readonly Part[],
): Promise<Prepared | undefined> {
  if (part.kind === 'drain')
    return drain(scene, await machineOf(scene, part.argument), interruptionOf(part, step));
  if (part.kind === 'upgrade') return upgrade(scene);
  if (part.kind === 'credential') return prepareRotation(scene, part.argument);
  return new TeamActions(scene, part, step)[part.kind]();
}

function interruptionOf(part: Part, step: readonly Part[]): User['interruption'] {
  const kill = step.find((each) => interrupts(each, part));
  return kill && { signal: kill.argument, seconds: (kill.delayMs - part.delayMs) / 1_000 };
}

async function drain(
  { site, observer }: Scene,
  name: string,
  interruption: User['interruption'],
): Promise<Prepared> {
  const id = (await observer.nodes()).find(({ Name }) => Name === name)?.ID;
  const volumes = (await Promise.all(teams.map((team) => observer.volumes(team)))).flat();
  return {
    run: () => site.run({ ...operator, interruption }, `serai node drain -enable -move-volumes -yes ${id}`),
    stops: teams.filter((team) => volumes.some((each) => each.Namespace === team && each.NodeName === name)),
    replaces: ({ machine }) => machine === name,
    verify: async () =>
      (await observer.containers()).some(({ machine }) => machine === name) && `${name} still has containers`,
    cleanUp: () => site.must(operator, `serai node eligibility -enable ${id}`),
  };
}

function upgrade({ site }: Scene): Prepared {
  const run = async (): Promise<Exit> => {
    const from = Date.now();
    await site.upgrade();
    return { from, to: Date.now(), code: 0, output: '' };
  };
  return { run, upsets: () => true };
}

/** Creates the tokens that will have expired when their owners are off-boarded. */
export async function hireContractors(
  { site, setup, teams: records }: Scene,
  parts: readonly Part[],
): Promise<void> {
  for (const [at, { team, kind, argument }] of parts.entries()) {
    if (!team || kind !== 'off-board' || argument !== 'expired') continue;
    const name = `contractor-${setup.seed}-${at}`;
    await site.must(
      operator,
      `serai acl token create -name=${name} -policy=${team} -ttl=${shortestTokenMs}ms`,
    );
    records[team].contractors.push({ name, expiresAt: Date.now() + shortestTokenMs });
  }
}

class TeamActions {
  readonly #scene: Scene;
  readonly #team: TeamRecord;
  readonly #argument: string;
  /** The team's other parts of this step, and those for the whole cluster. */
  readonly #others: readonly Part[];
  readonly #user: User & { readonly directory: string };

  constructor(scene: Scene, part: Part, step: readonly Part[]) {
    const { team = assert.fail(), laptop, argument } = part;
    this.#scene = scene;
    this.#team = scene.teams[team];
    this.#argument = argument;
    this.#others = step.filter((each) => each !== part && each.team !== otherTeam(team));
    const interruption = interruptionOf(part, step);
    const directory = join(scene.site.machines.visitor.home, 'checkouts', String(scene.nextNumber()));
    this.#user = { context: team, namespace: team, laptop, directory, interruption };
    checkOut(directory, team, this.#team.files);
  }

  #command(line: string): () => Promise<Exit> {
    return () => this.#scene.site.run(this.#user, `serai ${line}`);
  }

  /** Runs a command that prepares or checks the action. */
  #must(line: string): Promise<string> {
    return this.#scene.site.must({ ...this.#user, interruption: undefined }, `serai ${line}`);
  }

  #own(service?: string): (container: Container) => boolean {
    return (each) => each.team === this.#team.name && each.service === (service ?? each.service);
  }

  #isBeside(...kinds: readonly string[]): boolean {
    return this.#others.some(({ kind }) => kinds.includes(kind));
  }

  get #exists(): boolean {
    return this.#team.apps.every(({ releases }) => releases.length > 0);
  }

  async #volume(): Promise<BackupSource | undefined> {
    return (await this.#scene.observer.volumes(this.#team.name)).find(({ NodeID }) => NodeID);
  }

  #up(files: Files): Prepared | undefined {
    checkOut(this.#user.directory, this.#team.name, files);
    const run = async (): Promise<Exit> => {
      const exit = await this.#command('compose up')();
      // The release must have its effect all the same.
      const onlyReportsMail =
        files.mail === 'broken' &&
        /Not all services .*(healthy|but mail is (unhealthy|crashing|degraded))$/m.test(exit.output);
      return onlyReportsMail ? { ...exit, code: 0 } : exit;
    };
    const mustFail = fatalFlaws[files.flaw];
    // A failed first start has nothing to go back to, and leaves some services running.
    if (mustFail)
      return this.#team.contents && !this.#isBeside('down', 'purge') ? { run, mustFail } : undefined;
    this.#team.files = files;
    const { code, secrets } = files;
    const version = { code, key: keyOf(secrets), keystore: keystoreOf(secrets) };
    const current = this.#team.apps.map(({ releases }) => releases.at(-1));
    const isUnchanged = current.every((each) => isSameBuild(version, each));
    return {
      run,
      effect: { kind: 'release', version },
      replaces: isUnchanged ? () => false : this.#own('web'),
    };
  }

  release(secrets = this.#team.files.secrets): Prepared | undefined {
    return this.#up({ ...this.#team.files, code: this.#scene.nextNumber(), flaw: this.#argument, secrets });
  }

  rotate(): Prepared | undefined {
    return this.release(this.#scene.nextNumber());
  }

  up(): Prepared | undefined {
    if (this.#argument !== 'no-env') return this.#up(this.#team.files);
    rmSync(join(this.#user.directory, '.env'));
    return this.#exists && !this.#isBeside('purge')
      ? { run: this.#command('compose up'), mustFail: /DB_PASSWORD/ }
      : undefined;
  }

  secret(): Prepared {
    const key = keyOf(this.#scene.nextNumber());
    const run = this.#command(`var patch nomad/jobs/shop web__API_KEY=${key}`);
    return { run, effect: { kind: 'secret', key }, replaces: this.#own('web') };
  }

  scale(): Prepared {
    const replicas = Number(this.#argument);
    const shrinks = this.#team.apps.some((app) => app.replicas > replicas);
    const run = this.#command(`compose scale web=${replicas}`);
    return { run, effect: { kind: 'scale', replicas }, replaces: shrinks ? this.#own('web') : () => false };
  }

  rollback(): Prepared {
    return {
      run: this.#command('compose rollback'),
      effect: { kind: 'rollback' },
      replaces: this.#own('web'),
    };
  }

  down(kind: 'down' | 'purge' = 'down'): Prepared | undefined {
    if (!this.#exists) return undefined;
    const { name } = this.#team;
    const run = this.#command(kind === 'down' ? 'compose down' : 'compose down -purge');
    return { run, effect: { kind }, stops: [name], replaces: this.#own() };
  }

  purge(): Prepared | undefined {
    return this.down('purge');
  }

  async backup(): Promise<Prepared | undefined> {
    const volume = await this.#volume();
    if (!volume) return undefined;
    if (volume.AwaitsDump && !this.#isBeside('up', 'release'))
      return { run: this.#command('backup run shop--data'), mustFail: /start the job first/ };
    const verify = async ({ from }: Exit): Promise<string | false> => {
      const volumes = await this.#scene.observer.volumes(this.#team.name);
      return (
        volumes.flatMap(({ Backups }) => Backups ?? []).every(({ Time }) => Date.parse(Time) < from) &&
        'no new backup is listed'
      );
    };
    return { run: this.#command('backup run shop--data'), verify };
  }

  /** After a purge, it brings a deleted volume back. */
  async restore(): Promise<Prepared | undefined> {
    const { name, restored, apps } = this.#team;
    const live = await this.#volume();
    const backups = (live ? [live] : await this.#scene.observer.volumes(name))
      .flatMap((volume) => (volume.Backups ?? []).map(({ ID }) => ({ id: ID, volume: volume.ID })))
      .filter(({ id }) => apps[0]?.backups[id]);
    const { id, volume } = backups.find((each) => !restored.has(each.id)) ?? backups[0] ?? {};
    if (!id) return undefined;
    const run = this.#command(`volume restore -yes -backup=${id} ${volume}`);
    return { run, effect: { kind: 'restore', id }, stops: [name], replaces: this.#own('db') };
  }

  async move(): Promise<Prepared | undefined> {
    const volume = await this.#volume();
    if (!volume) return undefined;
    const to =
      machineNames[(machineNames.indexOf(volume.NodeName) + Number(this.#argument)) % machineNames.length];
    const verify = async (): Promise<string | false> => {
      const database = (await this.#scene.observer.containers()).find(this.#own('db'));
      const machine = database?.machine ?? (await this.#volume())?.NodeName;
      return (
        machine !== to &&
        !this.#isBeside('move', 'drain', 'purge') &&
        `the database is on ${machine}, not on ${to}`
      );
    };
    const run = this.#command(`volume move -node=${to} shop--data`);
    return { run, verify, stops: [this.#team.name], replaces: this.#own('db') };
  }

  async rescue(): Promise<Prepared | undefined> {
    const { site, observer } = this.#scene;
    const { name: team, contents, ledger } = this.#team;
    if (!contents) return undefined;
    await this.#must('backup run shop--data');
    const { NodeName: machine, Backups } = (await this.#volume()) ?? assert.fail('the volume is not listed');
    const seen = observer.alerts().length;
    const isCut = this.#argument === 'cut';
    const advice = (): string | undefined =>
      observer
        .alerts()
        .slice(seen)
        .flatMap(({ data }) => data.Alerts)
        .find(
          (each) =>
            each.Status === 'firing' &&
            each.Namespace === team &&
            /^serai volume restore \S+ \w+$/.test(each.Command),
        )?.Command;
    const run = async (): Promise<Exit> => {
      const end = isCut ? site.cut(machine) : await site.powerOff(machine);
      const exit = await site.run(
        this.#user,
        await eventually('an alert advises a restore', waitTimeoutMs, advice),
      );
      assert.equal(exit.code, 0, `the alert's command failed: ${exit.output}`);
      await holds(
        'the app serves without the machine',
        async () => (await ledger.visit()).reply !== undefined,
      );
      await end();
      return exit;
    };
    const verify = async (): Promise<string | false> =>
      !(await observer.attention()).some(
        ({ Kind, Namespace }) => Kind === 'volume-diverged' && Namespace === team,
      ) && `the newer rows on ${machine} are not reported`;
    const fault = isCut ? ofCut(machine) : ofPowerCut([machine]);
    const replaces = (each: Container): boolean => this.#own('db')(each) || fault.replaces?.(each) === true;
    return {
      ...fault,
      run,
      verify,
      replaces,
      diverges: isCut ? machine : undefined,
      effect: { kind: 'restore', id: Backups?.[0]?.ID ?? '' },
    };
  }

  async 'off-board'(): Promise<Prepared | undefined> {
    const { site, nextNumber } = this.#scene;
    if (!this.#exists || this.#isBeside('purge')) return undefined;
    const contractor = this.#argument === 'expired' ? this.#team.contractors.shift() : undefined;
    const name = contractor?.name ?? `colleague-${nextNumber()}`;
    const colleague: User = { context: name, namespace: this.#team.name, laptop: 'second' };
    const read = 'serai var get nomad/jobs/shop';
    if (contractor) {
      await sleep(Math.max(0, contractor.expiresAt - Date.now()));
      await site.must(operator, 'serai system gc');
    } else {
      await site.accept(
        colleague,
        await site.must(operator, `serai context invite -policy=${this.#team.name} ${name}`),
      );
      await site.must(colleague, read);
    }
    const user = { ...operator, interruption: this.#user.interruption };
    const verify = async ({ output }: Exit): Promise<string | false> => {
      if (!contractor && (await site.run(colleague, read)).code === 0)
        return `${name} still reads the secrets`;
      return !output.includes('nomad/jobs/shop') && `the secrets that ${name} could read are not listed`;
    };
    return { run: () => site.run(user, `serai acl token delete -cascade -yes -user ${name}`), verify };
  }

  neighbor(): Prepared | undefined {
    const { site, setup, teams: records, nextNumber } = this.#scene;
    const { name: other, contents } = records[otherTeam(this.#team.name)];
    // A collection or a lost machine would take the job's output.
    if (!contents || this.#isBeside('gc', 'power')) return undefined;
    const job = `neighbor-${nextNumber()}`;
    writeFileSync(join(this.#user.directory, 'job.hcl'), neighborJob(job, contents.address));
    const verify = async (): Promise<false> => {
      const said = await eventually(
        'the job reports',
        waitTimeoutMs,
        async () => /reached|denied$/.exec(await this.#must(`alloc logs -job ${job}`))?.[0],
      );
      const { code } = await site.run(
        { context: this.#team.name, namespace: other },
        'serai var get nomad/jobs/shop',
      );
      if (records[other].contents?.address === contents.address)
        setup.count("Jobs that tried the other team's live database", 1);
      if (said === 'reached')
        setup.find({
          promise: 'isolation',
          text: `a job without a network block reaches ${other}'s database`,
        });
      if (code === 0)
        setup.find({ promise: 'isolation', text: `${this.#team.name} reads ${other}'s secrets` });
      return false;
    };
    return { run: this.#command('job run job.hcl'), verify };
  }
}
