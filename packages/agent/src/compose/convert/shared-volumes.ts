// SPDX-License-Identifier: MPL-2.0
// A volume with a `name` is the same for all projects of a namespace, as it is for all projects of a Docker daemon. Pure.

import { hostVolumePrefixes, mountSources, sharedVolumePrefix } from '#model';
import type { ServiceContext } from './service-context.ts';

const exists = (name: string, { namespace, namespaceVolumes }: ServiceContext): boolean =>
  namespaceVolumes?.includes(`${namespace}/${sharedVolumePrefix}${name}`) === true;

/** Whether an `external` volume is one that another project has created, and not a Docker volume that this one has used. */
export function isSharedExternal(name: string, context: ServiceContext): boolean {
  const mayHaveUsed = [...(context.earlier?.values() ?? [])].some(({ task, node }) =>
    task ? mountSources(task).includes(name) : node,
  );
  return exists(name, context) && !mayHaveUsed;
}

/** Returns the source of the namespace's volume with this `name`, or undefined if the project has its own. */
export function sharedVolumeOf(name: string, context: ServiceContext): string | undefined {
  const { namespace, job, existingVolumes, namespaceVolumes, earlier, remark } = context;
  const hasOwn = hostVolumePrefixes(namespace, job).some((prefix) =>
    existingVolumes?.has(`${prefix}name.${name}`),
  );
  if (hasOwn || !namespaceVolumes) {
    remark(
      `the volume ${name} is this project's own, and is not shared with others that have a volume of that name`,
    );
    return undefined;
  }
  const isNew = ![...(earlier?.values() ?? [])].some(({ task }) =>
    task?.VolumeMounts?.some(({ Volume }) => Volume === `name.${name}`),
  );
  const namesake = namespaceVolumes.find(
    (each) => each.endsWith(`--name.${name}`) || each.replace(/^.*\/(.*?)--/, '$1_') === name,
  );
  if (isNew && exists(name, context))
    remark(
      `the volume ${name} exists, and its data is shared with the other projects of this namespace: for a separate one, remove its "name"`,
      'risk',
    );
  else if (isNew && namesake)
    remark(`the volume ${name} starts empty, since ${namesake} belongs to its project alone`, 'risk');
  return sharedVolumePrefix + name;
}
