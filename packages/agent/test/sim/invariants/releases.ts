// SPDX-License-Identifier: MPL-2.0
// What a project must run, given the reported outcomes of its operations. Each property is a set, because a few outcomes
// leave two possibilities. The next settled state decides between them.

import type { Process } from '../machine.ts';
import { type Files, isGood } from '../projects/files.ts';

export class ReleaseModel {
  /** Every commit that was submitted, by name. */
  readonly commits = new Map<string, Files>();
  /** The commit of the last successful release or rollback, unless the project was purged since. */
  good: Files | undefined;
  /** The other commit that was `good` before it. */
  previous: Files | undefined;
  /** Whether the last release may have only replaced an edit, which a rollback brings back with the same commit. */
  mayHaveReplacedEdit = false;
  files = new Set<Files>();
  secrets = new Set<string>();
  counts = new Set([1]);
  isUp = new Set([false]);
  /** The values that were written to the project's variable. A release of known files, or a rollback, may keep one. */
  readonly #edits = new Set<string>();
  /** Those of this step, which may come before or after its other action. */
  #newEdits: string[] = [];
  #hasRollout = false;
  /** The files of the last release. Others have another value, which replaces an edit, also after a rollback to them. */
  #lastUp: Files | undefined;
  readonly #released = new Set<Files>();

  beginStep(): void {
    this.#newEdits = [];
    this.#hasRollout = false;
  }

  edit(value: string): void {
    this.#edits.add(value);
    this.#newEdits.push(value);
    this.secrets.add(value);
  }

  /** Returns whether the edit must be running now. */
  onEdited(): boolean {
    if (this.#hasRollout || this.isUp.has(false) || this.#newEdits.length !== 1) return false;
    this.secrets = new Set(this.#newEdits);
    return true;
  }

  onReleased(files: Files, isRollback: boolean): void {
    const isSame = !isRollback && this.files.size === 1 && this.good === files && this.#lastUp === files;
    if (!isRollback) this.#lastUp = files;
    if (!isSame) {
      this.mayHaveReplacedEdit = files === this.good && this.#edits.size > 0;
      this.secrets = new Set(this.#secretsOf(files));
    }
    this.#released.add(files);
    this.#hasRollout = true;
    this.#setGood(files);
    this.files = new Set([files]);
    this.isUp = new Set([true]);
  }

  /** A release or rollback has failed, and has not promised the earlier state. */
  onUndecided(files: Files): void {
    for (const secret of this.#secretsOf(files)) this.secrets.add(secret);
    this.#released.add(files);
    this.#hasRollout = true;
    this.files.add(files);
    this.isUp.add(true);
  }

  onPurged(): void {
    this.good = undefined;
    this.previous = undefined;
    this.files.clear();
    this.counts = new Set([1]);
  }

  #setGood(files: Files | undefined): void {
    if (files !== this.good) this.previous = this.good;
    this.good = files;
  }

  #secretsOf(files: Files): string[] {
    return [files.secret, ...(this.#released.has(files) ? this.#edits : this.#newEdits)];
  }

  /** Whether a container runs an expected image with an expected secret. */
  expects({ group, container }: Process): boolean {
    const isOfFiles = [...this.files].some(
      (files) => isGood(files) && files[group as keyof Files] === container?.image,
    );
    return isOfFiles && (group !== 'web' || this.secrets.has(container?.secret ?? ''));
  }

  /** Whether the running containers are exactly the expected ones. */
  matches(running: readonly Process[]): boolean {
    if (running.length === 0) return this.isUp.has(false);
    const web = running.filter(({ group }) => group === 'web');
    return (
      this.isUp.has(true) &&
      running.every((each) => this.expects(each)) &&
      running
        .filter(({ group }) => group !== 'web')
        .map(({ group }) => group)
        .join() === 'db' &&
      this.counts.has(web.length) &&
      new Set(web.map(describeContainer)).size === 1
    );
  }

  /** Drops the possibilities that a settled state has ruled out. */
  narrow(running: readonly Process[]): void {
    const web = running.flatMap(({ group, container }) => (group === 'web' && container) || []);
    this.isUp = new Set([web.length > 0]);
    if (!web[0]) return;
    this.counts = new Set([web.length]);
    this.secrets = new Set([web[0].secret]);
    this.files = new Set([...this.files].filter((files) => files.web === web[0]?.image));
    this.#setGood([...this.files][0]);
  }

  describe(running: readonly Process[]): string {
    const or = (values: Iterable<unknown>): string => [...values].join('|');
    const images = or(this.files.values().map(({ web, db }) => `${web}+${db}`));
    const wanted = `up ${or(this.isUp)}, ${or(this.counts)} × ${images} with ${or(this.secrets)}`;
    return `expected ${wanted}, but the machines run [${running.map(describeContainer).join(', ')}]`;
  }
}

const describeContainer = ({ container }: Process): string =>
  `${container?.image} ${container?.secret}`.trim();
