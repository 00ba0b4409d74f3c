// SPDX-License-Identifier: MPL-2.0
// Describes what refers to an object.

import { type Affected, affectedBy, isStored, type Referenced, type StateReader, wasDeleted } from '#state';

/** Maximum number of objects of one kind that a preview names. It counts the rest. */
const maxNamedDependents = 20;

/** Returns one line for each kind of dependent, such as `stopped job: web, db`. */
export function describeAffected(
  affected: readonly Pick<Affected, 'what' | 'label'>[],
  most = maxNamedDependents,
): string[] {
  return [...Map.groupBy(affected, ({ what }) => what)].map(([what, all]) => {
    const more = all.length > most ? ` and ${all.length - most} more` : '';
    return `${what}: ${all
      .slice(0, most)
      .map(({ label }) => label)
      .join(', ')}${more}`;
  });
}

/** Describes what still refers to a deleted object by name, and would apply to a new one. */
export function leftovers(state: StateReader, target: Referenced): string[] {
  const exists =
    isStored(state, target) ||
    (target.kind === 'role' && state.byIndex('aclRoles', 'name', target.name).length > 0);
  return !exists && wasDeleted(state, target.kind, target.name)
    ? describeAffected(affectedBy(state, target, undefined, 'kept'))
    : [];
}

/** Maximum number of deleted objects that the posture audit checks, newest first. */
const maxAuditedDeletions = 50;

/** Returns the recently deleted objects that something still refers to. */
export function recentLeftovers(state: StateReader): { object: string; references: string[] }[] {
  return state
    .byIndex('deletions', 'named', 'yes')
    .filter(({ Kind }) => Kind !== 'user')
    .slice(-maxAuditedDeletions)
    .map(({ Kind, Name }) => ({
      object: `${Kind} ${Name}`,
      references: leftovers(state, { kind: Kind as Referenced['kind'], name: Name }),
    }))
    .filter(({ references }) => references.length > 0);
}
