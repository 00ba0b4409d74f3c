// SPDX-License-Identifier: MPL-2.0
// The values in a Compose project's variable. It stores those of all kept job versions, each under a key that never gets
// another value, and the project's tasks read it that way. Everyone else sees one value for each name: the live one.

import type { Job, ValueSpan } from '@serai/api';
import { AppError } from '#base';
import {
  bindingsOf,
  type FilledValue,
  interpolatedKeysIn,
  isInterpolatedKey,
  isTerminal,
  projectVariablePath,
  runItemPrefix,
  spanTexts,
  unversionedKey,
} from '#model';
import {
  clusterKeys,
  currentRelease,
  findProject,
  findVariable,
  isSuccessfulRelease,
  type NameEditRow,
  type ProjectRow,
  type ReleaseRow,
  type StateReader,
  setVariable,
  type Tx,
  visibleKeys,
} from '#state';
import { storageCheck } from '../admission/storage-quota.ts';
import { variablePurpose } from '../keyring/sealed-fields.ts';
import type { JobContext } from './context.ts';

/** Maximum size in bytes of the values that a Compose project keeps. Beyond it, its oldest releases can't be rolled back to. */
const maxProjectValueBytes = 768 * 1024;

type Context = Pick<JobContext, 'keyring' | 'options' | 'clock'>;

const keysOfEdit = ({ Key, OldKey }: NameEditRow): string[] => [Key ?? OldKey, OldKey];

/** The decrypted items of a project's variable. The project need not exist yet. */
export class ProjectValues {
  /** The values by their stored keys. */
  readonly stored: Map<string, string>;
  /** The names that have filled each stored key. A literal has none, and a value of unknown origin has no entry. */
  readonly spans: Map<string, readonly ValueSpan[]>;
  readonly nameEdits: readonly NameEditRow[];
  /** The copies of values that the current release has. */
  readonly copies: NonNullable<ReleaseRow['Inputs']['Copies']>;
  /** See `ProjectRow.Refilled`. */
  readonly refilled: Set<string>;
  readonly #context: Context;
  readonly #job: Pick<Job, 'Namespace' | 'ID'>;
  readonly #text: string;
  readonly #keys: Set<string>;
  readonly #names: ReadonlySet<string>;
  readonly #visible: ReadonlyMap<string, string>;

  constructor(context: Context, state: StateReader, job: Pick<Job, 'Namespace' | 'ID'>) {
    const row = findVariable(state, { namespace: job.Namespace, path: projectVariablePath(job.ID) });
    const project = findProject(state, job.Namespace, job.ID);
    this.#context = context;
    this.#job = job;
    this.#text = row ? context.keyring.open(row.Sealed, variablePurpose(row)) : '{}';
    this.stored = new Map(Object.entries<string>(JSON.parse(this.#text)));
    const spans = project?.Spans?.filter(([key, length]) => this.stored.get(key)?.length === length);
    this.spans = new Map(spans?.map(([key, , own]) => [key, own]));

    // Edits of names apply only if all their values are stored. Otherwise each edited item is overridden as a whole.
    const named = project?.NameEdits?.flatMap(keysOfEdit) ?? [];
    const intact = named.every((key) => this.stored.has(key)) ? project : undefined;
    this.nameEdits = intact?.NameEdits ?? [];
    this.copies = currentRelease(project)?.Inputs.Copies ?? [];
    this.refilled = new Set(intact?.Refilled);
    this.#keys = new Set([...(project?.Keys ?? []), ...named]);
    // Anyone who submits the job can make it name a key.
    this.#names = new Set(project?.Keys.filter((key) => this.stored.has(key)).map(unversionedKey));
    this.#visible = project ? visibleKeys(state, project) : new Map();
  }

  /** Whether the project has values of this name. Any other item is the user's own, and is stored as it is. */
  owns(name: string): boolean {
    return isInterpolatedKey(name) || this.#names.has(unversionedKey(name));
  }

  /** Returns the stored key of the value that users see under a name, if there is one. */
  keyOf(name: string): string | undefined {
    const key = this.owns(name) ? this.#visible.get(name) : name;
    if (key === undefined || this.stored.has(key)) return key;
    return this.owns(name)
      ? [...this.stored.keys()].findLast((each) => unversionedKey(each) === name)
      : undefined;
  }

  /** Returns the items as users see them. */
  view(): Map<string, string> {
    const view = new Map<string, string>();
    for (const name of [...this.#visible.keys(), ...this.stored.keys()]) {
      const value = this.stored.get(this.keyOf(name) ?? '');
      if (value !== undefined) view.set(name, value);
    }
    return view;
  }

  /** Returns a stored value with its spans, which say where `.env` names were interpolated. */
  filled(key = ''): FilledValue {
    return { value: this.stored.get(key) ?? '', spans: this.spans.get(key) ?? [] };
  }

  /** Returns the texts that each name has in some stored values. */
  textsIn(keys: Iterable<string>): Map<string, string[]> {
    const uses = [...keys].flatMap((key) => [...spanTexts(this.filled(key))]);
    const byName = Map.groupBy(uses, ([name]) => name);
    return new Map([...byName].map(([name, own]) => [name, own.map(([, text]) => text)]));
  }

  /** Returns the key that holds this value of a name, and adds one if there is none. */
  add(name: string, value: string, spans?: readonly ValueSpan[] | null): string {
    const holdsIt = (key: string): boolean => this.stored.get(key) === value && unversionedKey(key) === name;
    const live = this.keyOf(name) ?? name;
    const same = holdsIt(live) ? live : this.stored.keys().find(holdsIt);
    let key = same ?? name;
    for (let version = 2; !same && (this.stored.has(key) || this.#keys.has(key)); version++)
      key = `${name}__v${version}`;
    this.stored.set(key, value);
    this.#keys.add(key);
    if (spans) this.spans.set(key, spans);
    return key;
  }

  /** Whether all values that a job version reads are stored. */
  hasAllOf(job: Job): boolean {
    return bindingsOf(job)
      .values()
      .every((key) => this.stored.has(key));
  }

  /** Writes the variable with the values in use, and those of earlier versions that fit. Call it last in `tx`. */
  save(tx: Tx): void {
    const project = findProject(tx, this.#job.Namespace, this.#job.ID);
    if (!project) return;

    const isStored = (key: string): boolean => this.stored.has(key);
    const NameEdits = project.NameEdits?.filter((edit) => keysOfEdit(edit).every(isStored)) ?? [];
    const { needed, earlier } = keysInUse(tx, { ...project, NameEdits });
    const optional = earlier.union(new Set(interpolatedKeysIn(this.stored, needed.union(earlier))));

    // A job that reads a key without a value must not cost its name the values that it has.
    const lacking = new Set([...needed.difference(this.stored)].map(unversionedKey));
    const kept = new Map(
      [...this.stored].filter(
        ([key]) => needed.has(key) || !this.owns(key) || lacking.has(unversionedKey(key)),
      ),
    );

    let bytes = Buffer.byteLength(JSON.stringify([...kept]));
    if (bytes > maxProjectValueBytes)
      throw new AppError(
        'invalid',
        `the values that the project uses exceed ${maxProjectValueBytes} bytes: mount large ones as files`,
      );
    for (const key of optional) {
      const value = this.stored.get(key);
      if (value === undefined || kept.has(key)) continue;
      bytes += Buffer.byteLength(JSON.stringify([key, value]));
      if (bytes <= maxProjectValueBytes) kept.set(key, value);
    }

    const FileKeys = (project.FileKeys ?? []).filter(([, key]) => kept.has(key));
    const Spans = [...kept].flatMap(([key, { length }]) => {
      const spans = this.spans.get(key);
      return spans ? [[key, length, spans] as const] : [];
    });
    const Refilled = [...this.refilled.intersection(kept)];
    const Keys = [...needed.union(optional)];
    tx.put('projects', { ...project, FileKeys, Spans, NameEdits, Refilled, Keys });
    this.#writeVariable(
      tx,
      [...this.stored].filter(([key]) => kept.has(key)),
    );
  }

  /** Leaves an ordinary variable with the live values, for when the project ends without it. Every name keeps a value. */
  flatten(tx: Tx): void {
    const isInternal = (key: string): boolean =>
      isInterpolatedKey(key) || (key.startsWith(runItemPrefix) && this.owns(key));
    const last = [...this.stored]
      .filter(([key]) => !isInternal(key))
      .map(([key, value]) => [this.owns(key) ? unversionedKey(key) : key, value] as const);
    this.#writeVariable(tx, [...last, ...this.view()]);
  }

  #writeVariable(tx: Tx, items: readonly (readonly [string, string])[]): void {
    const text = JSON.stringify(Object.fromEntries(items));
    if (text === this.#text) return;
    const { keyring, clock, options } = this.#context;
    const namespace = this.#job.Namespace;
    const path = projectVariablePath(this.#job.ID);
    const sealed = keyring.seal(text, variablePurpose({ Namespace: namespace, Path: path }));
    const before = findVariable(tx, { namespace, path });
    storageCheck(tx, { namespace, region: options.region, kind: 'variables' })(
      sealed.length - (before?.Sealed.length ?? 0),
    );

    const nowNs = clock.nowNs();
    if (before) tx.put('variables', { ...before, Sealed: sealed, ModifyIndex: tx.index, ModifyTime: nowNs });
    else setVariable(tx, { namespace, path }, { sealed, lockId: '', nowNs });
  }
}

/** Returns the keys that are or may soon be read, and those of all other job versions, the newest first. */
function keysInUse(
  state: StateReader,
  project: ProjectRow,
): { readonly needed: Set<string>; readonly earlier: Set<string> } {
  const { Namespace, ID, Edits, Kept = [], Unread = [], FileKeys = [] } = project;
  const keysOf = (job: Job | null | undefined): string[] => [...bindingsOf(job ?? undefined).values()];
  const versions = state.jobVersions(Namespace, ID);
  const active = new Set([
    versions[0],
    versions.find(({ Stable }) => Stable),
    ...state
      .activeAllocsIncludingPurged(Namespace, ID)
      .flatMap((alloc) => (isTerminal(alloc) ? [] : alloc.Job)),
    ...state.jobsByParent(Namespace, ID).filter(({ Status }) => Status !== 'dead'),
  ]);

  const set = clusterKeys(project);
  const ofNames = project.NameEdits?.flatMap(keysOfEdit) ?? [];
  const refillable = bindingsOf(ofNames.length > 0 ? versions[0] : undefined);
  const overridden = [...FileKeys, ...(currentRelease(project)?.Files?.Keys ?? [])].filter(
    ([name]) => set.has(name) || refillable.has(name),
  );
  const inUse = [currentRelease(project), project.Releases.findLast(isSuccessfulRelease)];
  const givenTo = (release: ReleaseRow | undefined): string[] =>
    release?.Inputs.Values?.map(([, key]) => key) ?? [];
  const named = [...Edits, ...Kept, ...Unread, ...overridden].map(([, key]) => key);
  return {
    needed: new Set([...named, ...ofNames, ...inUse.flatMap(givenTo), ...[...active].flatMap(keysOf)]),
    earlier: new Set([...versions.flatMap(keysOf), ...project.Releases.toReversed().flatMap(givenTo)]),
  };
}
