// SPDX-License-Identifier: MPL-2.0
// The results of the checks that run before a Nomad cluster is migrated, and helpers for their messages.

/** The result of one check that runs before a Nomad cluster is migrated to Serai. */
export interface PreflightFinding {
  /** `stop` blocks the migration. */
  readonly level: 'ok' | 'note' | 'stop';
  readonly text: string;
}

/** Creates a preflight finding that blocks a migration. */
export const stop = (text: string): PreflightFinding => ({ level: 'stop', text });
/** Creates a preflight finding about something that behaves differently after a migration. */
export const note = (text: string): PreflightFinding => ({ level: 'note', text });
/** Creates a preflight finding for a check that passed. */
export const ok = (text: string): PreflightFinding => ({ level: 'ok', text });

/** Creates a preflight note that lists the affected objects, or none if there are none. */
export function noteOn(what: string, names: Iterable<string>, advice: string): PreflightFinding[] {
  const sorted = [...new Set(names)].sort();
  return sorted.length === 0 ? [] : [note(`${what} (${sorted.join(', ')}): ${advice}`)];
}
