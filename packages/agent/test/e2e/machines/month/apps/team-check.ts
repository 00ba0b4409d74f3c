// SPDX-License-Identifier: MPL-2.0
// Compares what a team's app reports after a step with the model and the ledger.

import assert from 'node:assert/strict';
import { defaultDrainTimeoutMs } from '#ingress';
import { eventually, waitTimeoutMs } from '../../../stage/program.ts';
import type { Visit } from './ledger.ts';
import { type App, appText, type Change, possibleAfter, type Version, versionText } from './model.ts';
import { overlaps, timesText, wrongRows } from './rows.ts';
import type { Contents, Event, Scene, TeamRecord } from './scene.ts';
import { changesOf, isRefused, isUpset, recoveryMs } from './verdicts.ts';

/** Enough requests for three instances behind each of three machines. */
const probes = 9;
/** How long an app that serves the wrong thing gets to change, once the cluster has settled. In milliseconds. */
const lateEffectMs = 15_000;

/** An app as the outside sees it. */
interface Seen extends Pick<App, 'isRunning' | 'replicas' | 'releases'> {
  readonly contents?: Contents;
  /** The writes that had been acknowledged when the contents were read. */
  readonly writes: readonly Visit[];
}

export class TeamCheck {
  readonly #scene: Scene;
  readonly #team: TeamRecord;
  /** The rows and migrations that have been judged, and are not reported again. */
  readonly #judged = new Set<number | string>();
  /** The code of every release that was meant to serve. */
  readonly #goodCodes = new Set<number>();

  constructor(scene: Scene, team: TeamRecord) {
    this.#scene = scene;
    this.#team = team;
  }

  #find(promise: string, text: string): void {
    this.#scene.setup.find({ promise, text: `${this.#team.name}: ${text}` });
  }

  /** Call it once the cluster has settled. @throws if the app neither serves nor has stopped */
  async afterStep(step: readonly Event[]): Promise<void> {
    const team = this.#team;
    const changes = [...changesOf(team.name, step, Date.now()), ...(await this.#newBackups())];
    const possible = possibleAfter(team.apps, changes);
    assert.ok(possible.length > 0, `${team.name}: a command that had to be refused exited with 0`);
    const seen = await this.#look(possible);
    const own = step.filter(({ part, exit }) => part.team === team.name && exit);
    const elsewhere = await this.#faultsElsewhere(step);
    this.#noteDowntime(step, seen, elsewhere);
    for (const { diverges, from } of own)
      for (const write of seen.writes)
        if (write.machine === diverges && write.to > from) this.#judged.add(write.row);
    team.apps = this.#matchRows(this.#matchVersion(possible, seen), seen);
    team.contents = seen.contents;
    for (const { effect, exit, mustFail } of own) {
      if (effect?.kind === 'release') this.#goodCodes.add(effect.version.code);
      if (exit?.code !== 0 && (mustFail || effect)) team.hasFailedRelease = true;
      else if (own.length === 1 && own[0]?.part.kind === 'release') team.hasFailedRelease = false;
    }
    const [first] = team.apps;
    if (seen.contents && first && team.apps.every(({ origin }) => origin === first.origin))
      team.restored.add(first.origin);
    if (seen.contents)
      this.#checkMigrations(
        step.filter((event) => !elsewhere.has(event)),
        seen.contents,
      );
    if (own.length === 1) this.#checkPromptness(own[0] as Event, step, seen.releases.at(-1));
    this.checkVisits();
  }

  async #newBackups(): Promise<Change[]> {
    const backups = (await this.#scene.observer.volumes(this.#team.name)).flatMap(
      ({ Backups }) => Backups ?? [],
    );
    return backups
      .filter(({ ID }) => !this.#team.apps[0]?.backups[ID])
      .map(({ ID, Time }) => {
        const span = { from: Date.parse(Time), to: Date.now() };
        return { effect: { kind: 'backup', id: ID }, span, isCertain: true };
      });
  }

  #look(possible: readonly App[]): Promise<Seen> {
    let wrongSince: number | undefined;
    return eventually(`${this.#team.name}'s app serves or has stopped`, waitTimeoutMs, async () => {
      const seen = await this.#lookOnce();
      if (possible.some((app) => appText(app) === appText(seen))) return seen;
      wrongSince ??= Date.now();
      return Date.now() - wrongSince > lateEffectMs ? seen : undefined;
    });
  }

  async #lookOnce(): Promise<Seen> {
    const { observer } = this.#scene;
    const { name, ledger } = this.#team;
    const services = (await observer.containers())
      .filter(({ team }) => team === name)
      .map(({ service }) => service);
    if (services.length === 0) return { isRunning: false, replicas: 0, releases: [], writes: [] };
    const others = services.filter((service) => service !== 'web').sort();
    assert.ok(
      others.join() === (name === 'red' ? 'db' : `db,front${this.#team.files.mail ? ',mail' : ''}`),
      `its containers are ${services.join(', ')}`,
    );
    const releases: Version[] = [];
    while (releases.length < probes) {
      const { reply, error, machine } = await ledger.visit();
      releases.push(reply ?? assert.fail(`${machine}: ${error}`));
    }
    const versions = new Set(releases.map(versionText));
    assert.ok(versions.size === 1, `it serves ${[...versions].join(' and ')}`);
    assert.ok(
      (await observer.volumes(name)).some(({ NodeID }) => NodeID),
      'its volume is not listed',
    );
    const writes = ledger.visits.filter(({ reply }) => reply);
    const contents = await observer.app<Contents>(name, '/contents');
    return { isRunning: true, replicas: services.length - others.length, releases, writes, contents };
  }

  /** Returns the faults of machines on which the team has had nothing since they began. */
  async #faultsElsewhere(step: readonly Event[]): Promise<Set<Event>> {
    const found = new Set<Event>();
    for (const event of step)
      if (event.hits && !(await this.#scene.observer.hasHosted(event.hits, this.#team.name, event.from)))
        found.add(event);
    return found;
  }

  #noteDowntime(step: readonly Event[], seen: Seen, elsewhere: ReadonlySet<Event>): void {
    const { name, downtimes } = this.#team;
    const to = Date.now();
    const stop = downtimes.find((each) => each.to > to);
    if (stop) stop.to = to;
    for (const event of step) {
      const { stops, stopsFrom: from = event.from, effect, exit } = event;
      const hasFailed = exit !== undefined && exit.code !== 0;
      const staleFrom = event.from + defaultDrainTimeoutMs;
      if (event.staleIngress && staleFrom < event.to)
        downtimes.push({ from: staleFrom, to: event.to, isWanted: false, ingress: event.staleIngress });
      if (!stops?.includes(name) || isRefused(event, step)) continue;
      if (event.isBlackout) downtimes.push({ from, to: event.to, isWanted: true });
      const isWanted = effect?.kind === 'down' || effect?.kind === 'purge';
      // The servers go on without an interrupted command.
      downtimes.push({
        from,
        to: isWanted || hasFailed ? to : Math.min(to, event.to + recoveryMs),
        isWanted,
        ingress: elsewhere.has(event) ? event.hits : undefined,
      });
    }
    if (!seen.isRunning) downtimes.push({ from: to, to: Number.POSITIVE_INFINITY, isWanted: true });
  }

  /** Returns the states that agree with the app. If there is none, the model follows the app, so that the run can go on. */
  #matchVersion(possible: readonly App[], seen: Seen): App[] {
    const matching = possible.filter((app) => appText(app) === appText(seen));
    if (matching.length > 0) return matching;
    const expected = [...new Set(possible.map(appText))].join(' or ');
    this.#find('effect', `the app is ${appText(seen)}, but must be ${expected}`);
    return possible.map((app) => {
      const [version] = seen.releases;
      if (!version) return { ...app, isRunning: false };
      const editedKey = version.key === app.editedKey ? app.editedKey : undefined;
      return {
        ...app,
        isRunning: true,
        replicas: seen.replicas,
        releases: [...app.releases, version],
        editedKey,
      };
    });
  }

  #matchRows(possible: readonly App[], { contents, writes }: Seen): App[] {
    if (!contents) return [...possible];
    const stored = new Set(contents.rows);
    const open = writes.filter(({ row }) => !this.#judged.has(row));
    const verdicts = possible.map((app) => {
      const { lost, kept } = wrongRows(open, stored, app.gaps);
      return { app, lost, kept, count: lost.length + kept.length };
    });
    const [{ lost, kept, count } = assert.fail()] = verdicts.sort((a, b) => a.count - b.count);
    if (lost.length > 0)
      this.#find('rows', `${lost.length} acknowledged rows are missing, ${timesText(lost)}`);
    if (kept.length > 0)
      this.#find('effect', `${kept.length} rows outlived a restore or purge, ${timesText(kept)}`);
    for (const { row } of [...lost, ...kept]) this.#judged.add(row);
    return verdicts.filter((each) => each.count === count).map(({ app }) => app);
  }

  /** A restore or purge takes the record of a migration away, and a lost machine may end one. */
  #checkMigrations(step: readonly Event[], { migrations }: Contents): void {
    const { name } = this.#team;
    const fresh = migrations.filter(({ run }) => !this.#judged.has(run));
    for (const { run } of fresh) this.#judged.add(run);
    const stops = step.filter((each) => each.stops?.includes(name));
    if (stops.some(({ effect }) => effect?.kind === 'restore' || effect?.kind === 'purge')) return;
    const mayEnd = stops.some(({ exit }) => !exit);
    for (const { effect, exit, part } of step) {
      if (part.team !== name || part.kind === 'up' || effect?.kind !== 'release') continue;
      const runs = fresh.filter(({ code }) => code === effect.version.code);
      if (!mayEnd && runs.some(({ done }) => !done))
        this.#find('effect', `the migration of ${part.text} was stopped halfway`);
      else if (exit?.code === 0 && !runs.some(({ done }) => done))
        this.#find('effect', `${part.text} completed no migration`);
    }
  }

  /** Once a release or rollback has exited with 0, every request gets its version. */
  #checkPromptness(event: Event, step: readonly Event[], version: Version | undefined): void {
    const { effect, exit, part } = event;
    const { name, ledger } = this.#team;
    if (!version || exit?.code !== 0 || (effect?.kind !== 'release' && effect?.kind !== 'rollback')) return;
    if (isUpset(event, step) || step.some(({ stops }) => stops?.includes(name))) return;
    const late = ledger.visits.filter(
      ({ from, reply }) => from > exit.to && (!reply || versionText(reply) !== versionText(version)),
    );
    const [first] = late;
    if (first)
      this.#find(
        'effect',
        `after ${part.text} had exited, ${late.length} requests got ${first.error ?? 'another version'}, ${timesText(late)}`,
      );
  }

  checkVisits(): void {
    const { name, ledger, downtimes } = this.#team;
    const visits = ledger.takeNew();
    const failed = visits.filter(({ error }) => error !== undefined);
    const unexplained = failed.filter(
      (visit) =>
        !downtimes.some((span) => overlaps(span, visit) && (span.ingress ?? visit.machine) === visit.machine),
    );
    this.#scene.setup.count('Acknowledged rows', visits.length - failed.length);
    this.#scene.setup.count(
      'Requests that failed in a disturbance or stop',
      failed.length - unexplained.length,
    );
    for (const visit of failed)
      this.#scene.setup.log(`  ${name} ${visit.machine} ${timesText([visit])}: ${visit.error}`);
    const errors = [...new Set(unexplained.map(({ machine, error }) => `${machine}: ${error}`))].slice(0, 3);
    if (unexplained.length > 0)
      this.#find(
        'requests',
        `${unexplained.length} requests failed, ${timesText(unexplained)}: ${errors.join('; ')}`,
      );
    if (visits.some(({ reply }) => reply && reply.team !== name))
      this.#find('isolation', "the other team's app responded");
    const bad = visits.filter(({ reply }) => reply && !this.#goodCodes.has(reply.code));
    if (bad.length > 0) this.#find('requests', `a bad release got ${bad.length} requests, ${timesText(bad)}`);
  }
}
