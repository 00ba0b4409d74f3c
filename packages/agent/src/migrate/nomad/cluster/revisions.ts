// SPDX-License-Identifier: MPL-2.0
// Detects changes to a Nomad cluster after its export. Nomad cannot block writes to variables and ACLs, nor any write
// with a management token. Pure.

import type { ImportKind } from '@serai/api';
import { type Json, stringOf } from './nomad-api.ts';

/** The Raft index of each object that users edit, by the object's description, such as `variable dev/app`. */
export type Revisions = Readonly<Record<string, number>>;

/** How the objects of one kind are described, and which of their indexes only a user's change raises. */
interface TrackedKind {
  readonly label: string;
  readonly nameFields: readonly string[];
  readonly indexField?: string;
}

const trackedKinds: Readonly<Partial<Record<ImportKind, TrackedKind>>> = {
  job: { label: 'job', nameFields: ['Namespace', 'ID'], indexField: 'JobModifyIndex' },
  variable: { label: 'variable', nameFields: ['Namespace', 'Path'] },
  namespace: { label: 'namespace', nameFields: ['Name'] },
  nodePool: { label: 'node pool', nameFields: ['Name'] },
  policy: { label: 'ACL policy', nameFields: ['Name'] },
  role: { label: 'ACL role', nameFields: ['Name'] },
  token: { label: 'ACL token', nameFields: ['AccessorID'] },
  authMethod: { label: 'auth method', nameFields: ['Name'] },
  bindingRule: { label: 'binding rule', nameFields: ['ID'] },
  csiVolume: { label: 'CSI volume', nameFields: ['Namespace', 'ID'], indexField: 'CreateIndex' },
  hostVolume: { label: 'dynamic host volume', nameFields: ['Namespace', 'ID'], indexField: 'CreateIndex' },
};

/** Returns the revisions of the objects in the JSON lines of a Nomad cluster's export. */
export function revisionsOf(lines: readonly Uint8Array[]): Revisions {
  const revisions: Record<string, number> = {};
  const decoder = new TextDecoder();
  for (const line of lines) {
    const [kind, object] = JSON.parse(decoder.decode(line)) as [ImportKind, Json];
    const tracked = trackedKinds[kind];
    if (!tracked) continue;
    const name = tracked.nameFields.map((field) => stringOf(object[field])).join('/');
    // A frozen cluster still creates the children of periodic jobs, but does not schedule them.
    if (kind === 'job' && object['ParentID'] && name.includes('/periodic-')) continue;
    revisions[`${tracked.label} ${name}`] = Number(object[tracked.indexField ?? 'ModifyIndex'] ?? 0);
  }
  return revisions;
}

/** Describes each object that was created, changed or deleted between two exports of a Nomad cluster. */
export function changesBetween(before: Revisions, after: Revisions): string[] {
  return Object.keys({ ...before, ...after })
    .filter((name) => before[name] !== after[name])
    .map((name) => `${name} was ${name in before ? (name in after ? 'changed' : 'deleted') : 'created'}`)
    .sort();
}
