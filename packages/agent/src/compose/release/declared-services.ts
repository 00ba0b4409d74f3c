// SPDX-License-Identifier: MPL-2.0
// What a project's files say about a service, whatever its profile: what it depends on, and whether it writes data. Pure.

import { UsageError } from '#base';
import { type ComposeProject, resolveCompose } from '../convert/convert.ts';
import { isOptionalDependency } from '../convert/dependencies.ts';
import { networkOwnerOf } from '../convert/network.ts';
import { dependenciesOf } from '../convert/restart.ts';
import { declaredMounts } from '../convert/volumes.ts';
import type { ComposeFile } from '../read/document.ts';
import { mappingOf } from '../read/values.ts';

/** Returns the services of a project's files, whatever their profiles. */
export const declaredServices = (source: ComposeProject): ComposeFile['services'] =>
  resolveCompose({ ...source, profiles: ['*'] }).file.services;

/** Whether a service can write to a named volume or a path, which all its instances would share, and which may hold data. */
export function writesSharedData(source: ComposeProject, name: string): boolean {
  const all = declaredServices(source);
  return declaredMounts(mappingOf(all[name]), all).some(
    (mount) => mount.type !== 'tmpfs' && mount.source !== '' && !mount.readOnly && mount.holds !== 'files',
  );
}

/** Returns these services, and on request all that they depend on. @throws UsageError if the files lack one */
export function selectServices(
  source: ComposeProject,
  names: readonly string[],
  { withDependencies = false } = {},
): string[] {
  const all = declaredServices(source);
  const unknown = names.find((name) => !Object.hasOwn(all, name));
  if (unknown !== undefined)
    throw new UsageError(`there is no service "${unknown}": the project has ${Object.keys(all).join(', ')}`);
  const { leftOut } = resolveCompose({ ...source, named: names }).file;
  const selected = new Set(names);
  for (const name of withDependencies ? selected : []) {
    const service = mappingOf(all[name]);
    // An optional dependency does not turn its profile on.
    const isOptional = (other: string): boolean =>
      isOptionalDependency(service, other) && leftOut.includes(other);
    for (const other of [...dependenciesOf(service).keys(), networkOwnerOf(service) ?? ''])
      if (Object.hasOwn(all, other) && !isOptional(other)) selected.add(other);
  }
  return [...selected];
}
