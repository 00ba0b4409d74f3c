// SPDX-License-Identifier: MPL-2.0
// What the manual says that a team's app is after its commands. Concurrent commands may take effect in any order, and an
// interrupted one may or may not have, so the model keeps every state that is still possible.

import { type Gap, gapsAfterRestore, type Span } from './rows.ts';

/** What an instance reports about itself. */
export interface Version {
  readonly code: number;
  readonly key: string;
  readonly keystore: string;
}

export interface App {
  readonly isRunning: boolean;
  readonly replicas: number;
  /** The last is the current one. There is none after a purge. */
  readonly releases: readonly Version[];
  /** The key in the files of the last `compose up`. */
  readonly filesKey: string;
  /** A key that was set in the cluster, and outlasts releases. */
  readonly editedKey: string | undefined;
  /** The times whose rows a restore or purge has given up. */
  readonly gaps: readonly Gap[];
  /** The backup that its data was last restored from, or ''. */
  readonly origin: string;
  readonly backups: Readonly<Record<string, { readonly span: Span; readonly gaps: readonly Gap[] }>>;
}

export const noApp: App = {
  isRunning: false,
  replicas: 1,
  releases: [],
  filesKey: '',
  editedKey: undefined,
  gaps: [],
  origin: '',
  backups: {},
};

export type Effect =
  | { readonly kind: 'release'; readonly version: Version }
  | { readonly kind: 'secret'; readonly key: string }
  | { readonly kind: 'scale'; readonly replicas: number }
  | { readonly kind: 'rollback' | 'down' | 'purge' }
  | { readonly kind: 'backup' | 'restore'; readonly id: string };

export interface Change {
  readonly effect: Effect;
  readonly span: Span;
  /** Whether it must have had its effect. Otherwise it may have. */
  readonly isCertain: boolean;
}

export const isSameBuild = (one: Version, other: Version | undefined): boolean => one.code === other?.code;

/** Returns the states that a command can lead to. There is none if it must be refused. */
export function apply(app: App, effect: Effect, span: Span): App[] {
  const current = app.releases.at(-1);
  const released = (version: Version): App => ({ ...app, releases: [...app.releases, version] });
  switch (effect.kind) {
    case 'release': {
      const filesKey = effect.version.key;
      const editedKey = filesKey === app.filesKey ? app.editedKey : undefined;
      const next = released({ ...effect.version, key: editedKey ?? filesKey });
      return [{ ...next, filesKey, editedKey, isRunning: true }];
    }
    case 'secret':
      return current ? [{ ...released({ ...current, key: effect.key }), editedKey: effect.key }] : [];
    case 'scale':
      return current ? [{ ...app, replicas: effect.replicas }] : [];
    case 'rollback': {
      const earlier = app.releases.findLast((each) => !isSameBuild(each, current));
      return earlier
        ? [{ ...released({ ...earlier, key: app.editedKey ?? earlier.key }), isRunning: true }]
        : [];
    }
    case 'down':
      return [{ ...app, isRunning: false }];
    case 'purge':
      return [{ ...noApp, backups: app.backups, gaps: gapsAfterRestore([], { from: 0, to: 0 }, span) }];
    case 'backup':
      return [{ ...app, backups: { ...app.backups, [effect.id]: { span, gaps: app.gaps } } }];
    case 'restore': {
      const backup = app.backups[effect.id];
      return backup
        ? [{ ...app, origin: effect.id, gaps: gapsAfterRestore(backup.gaps, backup.span, span) }]
        : [];
    }
  }
}

/** Returns the states after the changes, in every order in which none comes before one that had ended at its start. */
export function possibleAfter(apps: readonly App[], changes: readonly Change[]): App[] {
  if (changes.length === 0) return [...apps];
  const all = changes
    .filter(({ span }) => changes.every((other) => other.span.to >= span.from))
    .flatMap((first) => {
      const next = apps.flatMap((app) => apply(app, first.effect, first.span));
      const rest = changes.filter((change) => change !== first);
      return possibleAfter(first.isCertain ? next : [...next, ...apps], rest);
    });
  return [...new Map(all.map((app) => [JSON.stringify(app), app])).values()];
}

export const versionText = ({ code, key, keystore }: Version): string => `code ${code}, ${key}, ${keystore}`;

/** Describes what can be seen of an app from outside, except for its rows. */
export function appText({
  isRunning,
  replicas,
  releases,
}: Pick<App, 'isRunning' | 'replicas' | 'releases'>): string {
  const current = releases.at(-1);
  return isRunning && current ? `${replicas} × ${versionText(current)}` : 'stopped';
}
