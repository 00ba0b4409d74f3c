// SPDX-License-Identifier: MPL-2.0
// The display names of object fields in a job diff, and how their elements are matched.

/** Keys are `Struct.Field`. Without an entry an object is called like its field. */
const names: Readonly<Record<string, string>> = {
  Constraints: 'Constraint',
  Affinities: 'Affinity',
  Spreads: 'Spread',
  Templates: 'Template',
  Artifacts: 'Artifact',
  Services: 'Service',
  Checks: 'Check',
  Networks: 'Network',
  ReservedPorts: 'Static Port',
  DynamicPorts: 'Dynamic Port',
  Devices: 'Device',
  VolumeMounts: 'VolumeMount',
  Volumes: 'Volume',
  Identities: 'Identity',
  Actions: 'Action',
  Secrets: 'Secret',
  Links: 'Link',
  ScalingPolicies: 'Scaling',
  Regions: 'Region',
  Connect: 'ConsulConnect',
  Upstreams: 'ConsulUpstreams',
  Proxy: 'ConsulProxy',
  Expose: 'ConsulExposeConfig',
  Gateway: 'Gateway',
};

const matchingKeys: Readonly<Record<string, string>> = {
  Services: 'Name',
  Checks: 'Name',
  Identities: 'Name',
  Actions: 'Name',
  Secrets: 'Name',
  Regions: 'Name',
  Templates: 'DestPath',
  Artifacts: 'RelativeDest',
  Devices: 'Name',
  Upstreams: 'DestinationName',
  VolumeMounts: 'Destination',
};

/** Returns the title under which a job diff shows a field's objects, such as `Constraint` for `Constraints`. */
export function objectName(field: string): string {
  return names[field] ?? field;
}

/**
 * Returns the field by which a job diff pairs the elements of a list, or undefined if they are added and deleted whole.
 */
export function matchingKeyOf(list: string): string | undefined {
  return matchingKeys[list];
}

/** Fields that servers set or that the diff shows elsewhere, by struct name. */
const ignored: Readonly<Record<string, ReadonlySet<string>>> = {
  Job: new Set([
    'ID',
    'Status',
    'StatusDescription',
    'Version',
    'VersionTag',
    'Origin',
    'ConfinedAs',
    'ConfinedUsers',
    'OneOff',
    'OneOffMode',
    'Release',
    'Stable',
    'CreateIndex',
    'ModifyIndex',
    'JobModifyIndex',
    'Update',
    'SubmitTime',
    'NomadTokenID',
    'VaultToken',
    'ConsulToken',
    'TaskGroups',
  ]),
  TaskGroup: new Set(['Name', 'Tasks']),
  Task: new Set(['Name']),
  ScalingPolicy: new Set(['ID', 'CreateIndex', 'ModifyIndex', 'Target']),
};

/** Returns the fields of a struct that job diffs leave out. */
export function ignoredFields(struct: string | undefined): ReadonlySet<string> {
  return ignored[struct ?? ''] ?? new Set();
}
