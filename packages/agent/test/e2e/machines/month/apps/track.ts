// SPDX-License-Identifier: MPL-2.0
// A month of two teams' releases, backups and moves on three machines, with faults in between. After each step, the
// promises of docs/reliability.md are checked from outside.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { lastRelease } from '../../../../released/old-program.ts';
import { eventually } from '../../../stage/program.ts';
import { holds } from '../../stage/mesh.ts';
import { skipWithoutTutorialMachines } from '../../stage/tutorial.ts';
import type { Stage, StageSetup, Track } from '../track.ts';
import { hireContractors, prepareAction } from './actions.ts';
import { AttentionCheck } from './attention-check.ts';
import { prepareDisturbance } from './disturbances.ts';
import { generate } from './generate.ts';
import { Ledger } from './ledger.ts';
import { noApp } from './model.ts';
import { Observer } from './observer.ts';
import type { Allowance, Event, Prepared, Scene, TeamRecord } from './scene.ts';
import { commandSeconds, operator, Site } from './site.ts';
import {
  isAction,
  isDisturbance,
  kinds,
  otherTeam,
  type Part,
  parsePart,
  parseStep,
  type Team,
  teams,
} from './steps.ts';
import { TeamCheck } from './team-check.ts';
import { isRefused, isUpset, wrongExit, wronglyReplaced } from './verdicts.ts';

/** The disks are searched after this many steps, and at the end. */
const stepsPerSearch = 8;

export const appsTrack: Track = {
  name: 'apps',
  summary: "two teams' releases, backups and moves, with faults in between",
  size: { unit: 'actions', usual: 70 },
  kinds,
  kindOf: (part) => parsePart(part).kind,
  missing: () => skipWithoutTutorialMachines('dockerd', 'python3', 'nginx', 'sshd', 'nft') || undefined,
  generate,
  open: async (setup) => {
    const upgrades = setup.steps.flatMap(parseStep).some(({ kind }) => kind === 'upgrade');
    return new AppsStage(await Site.open(setup, upgrades ? lastRelease : 'current'), setup);
  },
};

class AppsStage implements Stage {
  readonly #scene: Scene;
  readonly #checks: readonly TeamCheck[];
  readonly #attention: AttentionCheck;
  #steps = 0;

  constructor(site: Site, setup: StageSetup) {
    const observer = new Observer(site);
    let number = 0;
    const mail = ([false, 'broken', 'healthy'] as const)[setup.seed % 3];
    const record = (name: Team): TeamRecord => ({
      name,
      ledger: new Ledger(observer, name),
      apps: [noApp],
      files: { code: 0, flaw: '', secrets: 0, ...(name === 'blue' && mail && { mail }) },
      contents: undefined,
      hasFailedRelease: false,
      contractors: [],
      restored: new Set(),
      downtimes: [{ from: 0, to: Number.POSITIVE_INFINITY, isWanted: true }],
    });
    const records = { red: record('red'), blue: record('blue') };
    this.#scene = {
      setup,
      site,
      observer,
      teams: records,
      nextNumber: () => ++number,
      containers: [],
      exposed: new Set(),
    };
    this.#checks = teams.map((name) => new TeamCheck(this.#scene, records[name]));
    this.#attention = new AttentionCheck(this.#scene);
    for (const name of teams) setup.after(() => records[name].ledger.stop());
  }

  async take(step: string): Promise<void> {
    const { setup } = this.#scene;
    if (this.#steps === 0) {
      await this.#deploy();
      await hireContractors(this.#scene, setup.steps.flatMap(parseStep));
    }
    const events = await this.#play(step);
    for (const { exit } of events) setup.count(exit ? 'Generated actions' : 'Disturbances', 1);
    await this.#check(events);
    if (++this.#steps % stepsPerSearch === 0) await this.#searchDisks();
  }

  async #deploy(): Promise<void> {
    const { site, observer } = this.#scene;
    const events = await this.#play('red.up,blue.up');
    for (const { exit } of events) assert.equal(exit?.code, 0, exit?.output);
    observer.ingressCa = await site.must(operator, 'serai ingress ca');
    await this.#check(events);
    for (const { ledger } of Object.values(this.#scene.teams)) ledger.start();
  }

  async #play(step: string): Promise<Event[]> {
    const { setup } = this.#scene;
    const parts = parseStep(step);
    const ready = new Map<Part, Prepared>();
    for (const part of parts) {
      const prepared = isDisturbance(part)
        ? await prepareDisturbance(this.#scene, part)
        : isAction(part) && (await prepareAction(this.#scene, part, parts));
      if (prepared) ready.set(part, prepared);
      else setup.count('Actions that had nothing to act on', 1);
    }
    const start = Date.now();
    const play = async ([part, prepared]: [Part, Prepared]): Promise<Event> => {
      await sleep(part.delayMs);
      setup.log(`${part.text} begins`);
      const exit = await prepared.run();
      const from = start + part.delayMs;
      const to = Date.now();
      const outcome = exit?.code === 0 ? '' : prepared.mustFail ? ', rejected' : ', failed or interrupted';
      setup.record(exit ? `Action: ${part.kind}${outcome}` : `Disturbance: ${part.kind}`, to - from);
      setup.say(
        `  ${part.text}: ${exit ? `exit code ${exit.code}` : 'over'} after ${Math.round((to - from) / 1_000)} s`,
      );
      return { ...prepared, ...(await prepared.observedAllowance?.(from)), part, exit, from, to };
    };
    const playing = [...ready].map(play);
    // A machine must not boot after the stage has been closed.
    await Promise.allSettled(playing);
    return Promise.all(playing);
  }

  async #check(step: Event[]): Promise<void> {
    const scene = this.#scene;
    const { setup } = scene;
    for (const event of step) {
      const finding = wrongExit(event, step, event.part.team ? scene.teams[event.part.team].apps : []);
      if (finding) setup.find(finding);
    }
    try {
      await this.#settle();
      if (step.some((event) => isUpset(event, step))) step.push(...(await this.#attention.repeatRestores()));
      await Promise.all(this.#checks.map((check) => check.afterStep(step)));
    } finally {
      await this.#attention.checkOutages();
    }
    await this.#checkRestarts(step.filter((event) => !isRefused(event, step)));
    for (const { part, exit, verify, cleanUp } of step) {
      const wrong = exit?.code === 0 && (await verify?.(exit));
      if (wrong) setup.find({ promise: 'effect', text: `${part.text} exited with 0, but ${wrong}` });
      await cleanUp?.();
    }
    await Promise.all(teams.map((team) => this.#checkIsolation(team)));
    if (await this.#attention.followAdvice(step)) {
      await this.#settle();
      // A rebalance moves instances.
      await this.#checkRestarts([{ replaces: ({ service }) => service === 'web' }]);
    }
  }

  async #checkRestarts(allowed: readonly Allowance[]): Promise<void> {
    const { setup, observer, containers: before } = this.#scene;
    const containers = await observer.containers();
    for (const { team, service, machine, id } of wronglyReplaced(before, containers, allowed))
      setup.find({
        promise: 'restarts',
        text: `${team}: the unchanged ${service} ${id} on ${machine} was stopped`,
      });
    this.#scene.containers = containers;
    setup.log(`containers: ${containers.map((each) => Object.values(each).join(' ')).join(', ')}`);
  }

  async #settle(): Promise<void> {
    await eventually('every operation ends', commandSeconds * 1_000, async () => {
      await sleep(500);
      const unfinished = await this.#scene.observer.unfinished();
      assert.ok(unfinished.length === 0, unfinished.join(', '));
      return true;
    });
  }

  async #checkIsolation(team: Team): Promise<void> {
    const { setup, observer, teams: records } = this.#scene;
    const own = records[team].contents;
    const other = records[otherTeam(team)].contents;
    if (!own || !other) return;
    await holds(`${team} reaches its own database by its address`, async () => {
      if (await observer.app(team, `/reach/${other.address}/0.3`))
        setup.find({ promise: 'isolation', text: `${team} reaches the other team's database` });
      return observer.app(team, `/reach/${own.address}/0.3`);
    });
  }

  async #searchDisks(): Promise<void> {
    for (const line of await this.#scene.observer.plainSecrets()) {
      const secret = line.slice(line.lastIndexOf(':') + 1);
      if (!this.#scene.exposed.has(secret))
        this.#scene.setup.find({ promise: 'secrets', text: `in plain text: ${line}` });
      this.#scene.exposed.add(secret);
    }
  }

  async finish(): Promise<void> {
    await this.#searchDisks();
    await this.#restoreAllBackups();
    await this.#attention.finish();
    for (const { ledger } of Object.values(this.#scene.teams)) {
      ledger.stop();
      await holds('the last requests end', () => ledger.isIdle);
    }
    for (const check of this.#checks) check.checkVisits();
  }

  /** Restores each listed backup that no step has, and checks its rows. That of a deleted volume needs a purge first. */
  async #restoreAllBackups(): Promise<void> {
    const { setup, observer, teams: records } = this.#scene;
    const due = teams.flatMap((team) => Object.keys(records[team].apps[0]?.backups ?? {}));
    const nextPart = async (team: Team): Promise<string[]> => {
      const { restored, contents } = records[team];
      const volumes = await observer.volumes(team);
      const untried = volumes.filter(({ Backups }) =>
        Backups?.some(({ ID }) => due.includes(ID) && !restored.has(ID)),
      );
      if (untried.length === 0) return contents ? [] : [`${team}.up`];
      if (!contents) return [volumes.some(({ NodeID }) => NodeID) ? `${team}.up` : `${team}.restore`];
      return [untried.some(({ NodeID }) => NodeID) ? `${team}.restore` : `${team}.purge`];
    };
    for (let left = 3 * due.length + 3; ; left--) {
      const step = (await Promise.all(teams.map(nextPart))).flat().join(',');
      if (step === '') break;
      assert.ok(left > 0, "some backups can't be restored");
      setup.say(`at the end: ${step}`);
      await this.#check(await this.#play(step));
    }
    const gone = due.filter((id) => teams.every((team) => !records[team].restored.has(id)));
    if (gone.length > 0) setup.find({ promise: 'backups', text: `no longer listed: ${gone.join(', ')}` });
    setup.count('Backups that were restored and compared', due.length - gone.length);
  }

  async logs(): Promise<Record<string, string>> {
    const { site, observer } = this.#scene;
    const logs: Record<string, string> = { alerts: site.machines.alerts };
    for (const { name, home } of site.machines.nodes)
      logs[name] = readFileSync(join(home, 'lib/serai/log/serai.log'), 'utf8');
    for (const name of ['operations', 'deployments', 'allocations', 'evaluations', 'backups'])
      logs[name] = JSON.stringify(await observer.api(`/v1/${name}?namespace=*`).catch(String), undefined, 1);
    return logs;
  }
}
