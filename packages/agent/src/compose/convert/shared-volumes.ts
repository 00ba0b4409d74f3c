// SPDX-License-Identifier: MPL-2.0
// A volume with a `name` is the same for all projects of a namespace, as it is for all projects of a Docker daemon. Pure.

import { externalLabelPrefix, hostVolumePrefixes, mountSources, sharedVolumePrefix } from '#model';
import type { ServiceContext } from './service-context.ts';

const exists = (name: string, { namespace, namespaceVolumes }: ServiceContext): boolean =>
  namespaceVolumes?.includes(`${namespace}/${sharedVolumePrefix}${name}`) === true;

const hasOwn = (name: string, { namespace, job, existingVolumes }: ServiceContext): boolean =>
  hostVolumePrefixes(namespace, job).some((prefix) => existingVolumes?.has(`${prefix}name.${name}`));

const hasMounted = (label: string, { earlier }: ServiceContext): boolean =>
  [...(earlier?.values() ?? [])].some(({ task }) =>
    task?.VolumeMounts?.some(({ Volume }) => Volume === label),
  );

/** Whether a project uses another's volume like an `external` one, because of `-share-data` now or earlier. */
export const isBorrowed = (name: string, context: ServiceContext): boolean =>
  exists(name, context) &&
  !hasOwn(name, context) &&
  !hasMounted(`name.${name}`, context) &&
  (context.sharesData || hasMounted(externalLabelPrefix + name, context));

/** Returns the label of an `external` volume that another project has created, or undefined for a Docker volume. */
export function externalLabelOf(name: string, context: ServiceContext): string | undefined {
  const mayHaveUsed = [...(context.earlier?.values() ?? [])].some(({ task, node }) =>
    task ? mountSources(task).includes(name) : node,
  );
  if (!exists(name, context) || mayHaveUsed) return undefined;
  return hasOwn(name, context) ? `name.${name}` : externalLabelPrefix + name;
}

/** Returns the source of the namespace's volume with this `name`, or undefined if the project has its own. */
export function sharedVolumeOf(
  name: string,
  { label, writers }: { readonly label: string; readonly writers: readonly string[] },
  context: ServiceContext,
): string | undefined {
  const { namespace, namespaceVolumes, otherWriters, remark } = context;
  if (hasOwn(name, context) || !namespaceVolumes) {
    remark(
      `the volume ${name} is this project's own, and is not shared with others that have a volume of that name`,
    );
    return undefined;
  }

  const isExternal = label.startsWith(externalLabelPrefix);
  const isNew = !hasMounted(`name.${name}`, context) && !hasMounted(externalLabelPrefix + name, context);
  const twin = otherWriters?.find(
    ({ service, source }) =>
      source === `${namespace}/${sharedVolumePrefix}${name}` && writers.includes(service),
  );
  if (isNew && twin && !isExternal) {
    remark(
      `the volume ${name} starts empty and is this project's own, since ${twin.service} of the project ${twin.project} writes to the shared one. If both can safely write there, create this project with -share-data`,
      'risk',
    );
    return undefined;
  }
  if (!isNew) return sharedVolumePrefix + name;
  const namesake = namespaceVolumes.find(
    (each) => each.endsWith(`--name.${name}`) || each.replace(/^.*\/([^/]*?)--/, '$1_') === name,
  );
  if (exists(name, context))
    remark(
      `the volume ${name} exists, and its data is shared with the other projects of this namespace: for a separate one, remove its "name"`,
      'risk',
    );
  else if (namesake)
    remark(`the volume ${name} starts empty, since ${namesake} belongs to its project alone`, 'risk');
  return sharedVolumePrefix + name;
}
