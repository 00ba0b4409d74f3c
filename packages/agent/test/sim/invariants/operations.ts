// SPDX-License-Identifier: MPL-2.0
// Every operation ends, and one that succeeds has had its effect on the machines at that moment. Only the request and the
// outcome are taken from its record, which also covers operations whose caller got no response.

import { type BackupOperation, isOperationOpen } from '@serai/api';
import { must } from '#base';
import { findProject, type OperationRow, type ProjectRow } from '#state';
import type { ParentData } from '../../../src/server/backup/child-operations.ts';
import { type Files, isGood, projectId, volumeName } from '../projects/files.ts';
import type { Project, World } from '../projects/world.ts';
import { short } from '../trace.ts';

/** Maximum duration of an operation, including its time in the queue. No fault lasts longer than four minutes. */
const endWithinMs = 20 * 60_000;

interface Request {
  readonly Release: number;
  readonly Counts: readonly (readonly [string, number])[];
  readonly OnlyVolumes: boolean;
  readonly Listing: BackupOperation;
}

/** Takes an operation that has ended, and returns what it has failed to do. */
type Verdict = (ended: OperationRow) => string | undefined | false;

/** A release that only reports another service's trouble must have had its whole effect. */
const succeeded = ({ Status, Data }: OperationRow): boolean =>
  Status === 'succeeded' || (Status === 'failed' && Data.Cause === 'others-unhealthy');

/** Returns the commit of the release that a rollback has named to its user. */
function announcedCommit(project: ProjectRow | undefined, { Log }: OperationRow): string | undefined {
  const [number] =
    Log?.flatMap(({ Text }) => /(?:Rolling back to|already runs) release (\d+)/.exec(Text)?.[1] ?? []) ?? [];
  return project?.Releases.find((release) => String(release.Number) === number)?.Commit;
}

export class OperationChecks {
  readonly ended = new Map<string, OperationRow>();
  /** The ended releases whose containers never work. */
  readonly #bad = new Set<string>();
  readonly #open = new Map<string, { readonly sinceMs: number; readonly verdict: Verdict | undefined }>();
  /** The operation that has started each part, by the part's ID. */
  readonly #parents = new Map<string, string>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Call it when operations have changed, and every few seconds. */
  look(): void {
    const { time, trace, violation } = this.#world.deps;
    for (const row of this.#world.state.list('operations')) {
      if (this.ended.has(row.ID)) continue;
      for (const { ID } of (row.Data as Partial<ParentData>).Open ?? []) this.#parents.set(ID, row.ID);
      const name = `operation ${short(row.ID)} (${row.Namespace} ${row.Description})`;
      if (!this.#open.has(row.ID)) trace.add(`${name} is recorded`);
      const open = this.#open.get(row.ID) ?? { sinceMs: time.nowMs, verdict: this.#begin(row) };
      this.#open.set(row.ID, open);
      if (time.nowMs - open.sinceMs > endWithinMs) violation('endless', `${name} is still ${row.Status}`);
      if (isOperationOpen(row)) continue;
      this.#open.delete(row.ID);
      this.ended.set(row.ID, row);
      trace.add(`${name} ${row.Status} ${row.Error} ${row.UndoError} [${row.Log?.at(-1)?.Text ?? ''}]`);
      const missing = open.verdict?.(row);
      if (missing) violation('effect', `${name} ${row.Status}: ${missing}`);
    }
  }

  /** Whether an operation has succeeded or, for a bad release, has failed because of its containers. */
  isAsIntended(row: OperationRow): boolean {
    if (!this.#bad.has(row.ID)) return succeeded(row);
    return row.Status === 'failed' && (row.Data as { readonly Outcome?: string }).Outcome === 'failed';
  }

  /** Whether a part of a requested backup gave way, or ended with that request, which is judged itself. */
  isLeftToParent({ ID, Kind, IsPreempted, Error: error }: OperationRow): boolean {
    const isCanceled = IsPreempted || error === 'the operation that started it has failed';
    return this.#parents.has(ID) && Kind.startsWith('backup') && isCanceled;
  }

  /** Whether an operation has failed only because parts of its own, which are among `canceled`, were canceled. */
  hasFailedByCancel(id: string, canceled: readonly string[]): boolean {
    const row = this.ended.get(id);
    if (row?.Status !== 'failed') return false;
    const parts = canceled
      .flatMap((each) => this.ended.get(each) ?? [])
      .filter(({ ID, Status }) => Status === 'canceled' && this.#parents.get(ID) === id);
    const { Errors = [] } = row.Data as Partial<ParentData>;
    return Errors.length > 0 && Errors.every((error) => parts.some((part) => error.includes(part.Error)));
  }

  #begin(row: OperationRow): Verdict | undefined {
    const args = row.Args as Request;
    if (row.Namespace === '') return undefined;
    const project = this.#world.project(row.Namespace);
    const { model } = project;
    switch (row.Kind) {
      case 'project-release':
        return this.#release(project, this.#world.state.get('releaseDrafts', row.ID)?.Options.Commit);
      case 'project-rollback':
        return args.Release
          ? this.#release(project, project.rollbacks.get(args.Release))
          : this.#plainRollback(project);
      case 'project-scale':
        return this.#scale(project, must(args.Counts[0], 'count')[1]);
      case 'project-environment':
        return (ended) =>
          succeeded(ended)
            ? model.onEdited() && this.#missing(project)
            : void this.#isUndecided(project, ended);
      case 'project-down':
        return this.#down(project, row);
      case 'volume-restore':
        return this.#restore(project, row);
      case 'volume-move':
        return (ended) => succeeded(ended) && this.#misplaced(project, ended);
      case 'backup-run':
        return this.#backup(project, args.Listing);
      default:
        return undefined;
    }
  }

  /** Returns whether a failed rollout has not promised the earlier state. */
  #isUndecided(project: Project, { Error: error, Log, Status }: OperationRow): boolean {
    if (Log?.some(({ Text }) => Text.startsWith('The previous release is not serving either'))) {
      if (this.#world.disturbed.size > 0) project.needsRelease = 'the way back failed too';
      else
        this.#world.deps.violation(
          'outcome',
          `${project.namespace}: the way back failed on undisturbed machines`,
        );
    } else if (!project.model.good && Status === 'failed') project.needsRelease = 'no earlier release';
    return project.needsRelease !== undefined || error.includes('The change takes effect when one can');
  }

  #release(project: Project, commit = ''): Verdict {
    const { model, started } = project;
    const files: Files = must(model.commits.get(commit), 'commit');
    return (ended) => {
      if (!isGood(files)) this.#bad.add(ended.ID);
      if (!succeeded(ended)) return this.#isUndecided(project, ended) && void model.onUndecided(files);
      model.onReleased(files, ended.Kind === 'project-rollback');
      project.needsRelease = undefined;
      if (!isGood(files)) return 'its containers never work';
      const hasMigrated = started.some(
        ({ container, exit }) => container?.image === files.migrate && exit === 'complete',
      );
      return files.migrate && !hasMigrated ? 'its migration has not run' : this.#missing(project);
    };
  }

  /** It goes to the previous commit. If it was requested during a release that then failed, it only undoes that one. */
  #plainRollback(project: Project): Verdict {
    const { namespace, model, openAtRollback } = project;
    const openWhenRecorded = [...this.#open.keys()];
    const isFailedRelease = (id: string): boolean => {
      const row = this.ended.get(id);
      return row?.Kind === 'project-release' && !succeeded(row) && 'Written' in row.Data;
    };
    return (ended) => {
      // The release may have ended while the request was under way, or have failed without being undone.
      const expected = [openAtRollback, openWhenRecorded].map((open) =>
        open.some(isFailedRelease) ? model.good : model.previous,
      );
      if (model.files.size > 1 || model.mayHaveReplacedEdit) expected.push(...model.files);
      const commit = announcedCommit(findProject(this.#world.state, namespace, projectId), ended);
      if (commit === undefined) return succeeded(ended) && 'it names no release';
      if (expected.some((files) => files?.secret === commit)) return this.#release(project, commit)(ended);
      return `it chose ${commit} instead of ${expected[0]?.secret}`;
    };
  }

  #scale(project: Project, count: number): Verdict {
    const { model } = project;
    return (ended) => {
      if (!succeeded(ended)) return this.#isUndecided(project, ended) && void model.counts.add(count);
      model.counts = new Set([count]);
      return !model.isUp.has(false) && this.#missing(project);
    };
  }

  /** The server can't know yet what has become of a container on a disturbed machine. */
  #missing({ namespace, model, started }: Project): string | false {
    const running = this.#world.running(namespace);
    const { disturbed, exitedEarlier } = this.#world;
    const counted = started.filter(
      (each) =>
        model.expects(each) &&
        (running.includes(each) || (disturbed.has(each.machine) && !exitedEarlier.has(each))),
    );
    return (
      counted.filter(({ group }) => group === 'web').length < Math.min(...model.counts) &&
      model.describe(running)
    );
  }

  #request({ ledger }: Project, id: string, rows: readonly number[]): void {
    ledger.request(id, { rows, isEarly: () => this.#world.state.get('operations', id)?.Cancelable === true });
  }

  #down(project: Project, { ID, Args }: OperationRow): Verdict {
    const { namespace, model, ledger } = project;
    const isPurge = !(Args as Request).OnlyVolumes;
    if (isPurge) this.#request(project, ID, []);
    return (ended) => {
      const begun = ended.Steps?.slice(0, ended.Position + 1).map(({ Name }) => Name) ?? [];
      if (isPurge && !begun.includes('volumes')) ledger.withdraw(ID);
      if (ended.Position === 0) return undefined;
      // Its steps can't be undone, so a failure leaves those that it has taken.
      if (!succeeded(ended)) return void model.isUp.add(false);
      model.isUp = new Set([false]);
      project.needsRelease = undefined;
      if (isPurge) {
        model.onPurged();
        ledger.fulfill(ID);
      }
      const left = this.#world
        .running(namespace)
        .filter(
          ({ machine }) => !ended.Log?.some(({ Text }) => Text.startsWith(`Node ${machine.name} went down`)),
        );
      return left.length > 0 && model.describe(left);
    };
  }

  #restore(project: Project, { ID, Args }: OperationRow): Verdict {
    const { Backup } = (Args as Request).Listing;
    this.#request(
      project,
      ID,
      Backup === 'empty' ? [] : must(this.#world.target.history.get(Backup), 'snapshot'),
    );
    return (ended) => {
      // With an `UndoError`, it has reported that the data may have been replaced.
      if (!succeeded(ended)) return ended.UndoError === '' && void project.ledger.withdraw(ID);
      project.ledger.fulfill(ID);
      return this.#misplaced(project, ended);
    };
  }

  #misplaced({ namespace, ledger }: Project, { Data }: OperationRow): string | false {
    const { NodeID } = (Data as { readonly Node: BackupOperation }).Node;
    const host = this.#world.hosts.find(({ machine }) => machine.node.ID === NodeID);
    const rows = host?.volumes.live.get(volumeName(namespace))?.rows;
    return (
      host !== undefined && !(rows && ledger.accepts(rows)) && `${host.machine.name} does not have the rows`
    );
  }

  /** The newest backup has every row that was acknowledged before the request, and that no restore has dropped since. */
  #backup({ ledger }: Project, { VolumeIDs }: BackupOperation): Verdict {
    const before = [...ledger.acknowledged];
    return (ended) => {
      const { state, target } = this.#world;
      const rows = target.history.get(state.get('backupSources', VolumeIDs?.[0] ?? '')?.Backups[0]?.ID ?? '');
      const isComplete =
        rows && before.every((row) => rows.includes(row) || !ledger.acknowledged.includes(row));
      return succeeded(ended) && !isComplete && 'the newest backup lacks acknowledged rows';
    };
  }
}
