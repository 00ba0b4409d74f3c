// SPDX-License-Identifier: MPL-2.0
// The valid values from which plans are generated. A key is the name of a struct of the job schema, or `Struct.Field`.

type Data = Record<string, unknown>;

const second = 1e9;

/** The smallest job. */
export const baseJob: Data = {
  Type: 'service',
  Name: 'job',
  Datacenters: ['plans'],
  TaskGroups: [{ Name: 'g', Tasks: [{ Name: 't', Driver: 'docker', Config: { image: 'app:1' } }] }],
};

/** Fields that Nomad lacks, and those that identify the job. */
export const notCompared: ReadonlySet<string> = new Set([
  ...['Job.ID', 'Job.Namespace', 'Job.Region', 'Job.DependsOn', 'Job.Origin', 'Job.OneOff', 'Port.Protocol'],
  ...['UpdateStrategy.Surge', 'MigrateStrategy.Surge', 'Task.PreStop', 'Task.WaitForHealthy', 'Task.Backup'],
  ...['Job.ConfinedUsers', 'Service.Role', 'Task.PostStart', 'Task.LaterPreStops'],
  'VolumeMount.Seed',
  'VolumeMount.SeedMode',
  'Job.OneOffMode',
  'TaskGroup.StoppedCount',
  'UpdateStrategy.Handover',
  ...['Job.ConfinedAs', 'NetworkResource.Networks', 'NetworkResource.Aliases', 'NetworkResource.Internal'],
  ...['TaskLifecycleConfig.After', 'TaskLifecycleConfig.IgnoreFailure', 'Task.Healthcheck'],
  ...['Job.Release', 'TaskGroup.DependsOn', 'TaskGroup.Run', 'TaskGroup.KeepImageVolumes'],
  ...[
    'UpdateStrategy.PinImages',
    'VolumeRequest.Create',
    'VolumeRequest.FromImage',
    'VolumeRequest.Replicated',
  ],
]);

/** Paths of the blocks that are only added and removed, because one of the products rejects or ignores them as a whole. */
export const unopened =
  /(Multiregion|Tasks\.Services\.Connect|Gateway(?<!MeshGateway)|SidecarTask|ScalingPolicies|Schedule|NUMA)$/;

const kernel = { LTarget: '${attr.kernel.name}', Operand: '!=', RTarget: 'windows' };
const device = { LTarget: '${device.model}', Operand: '!=', RTarget: 'old' };
const identity = { Name: 'cloud', Audience: ['cloud'], TTL: 3_600 * second, File: true };

/** A valid block of each kind. Without an entry, the block is empty. */
export const samples: Readonly<Record<string, Data>> = {
  Constraint: kernel,
  Affinity: { ...kernel, Weight: 50 },
  'RequestedDevice.Constraints': device,
  'RequestedDevice.Affinities': { ...device, Weight: 50 },
  Spread: { Attribute: '${node.datacenter}', Weight: 50 },
  SpreadTarget: { Value: 'plans', Percent: 50 },
  UpdateStrategy: { MaxParallel: 2, HealthyDeadline: 240 * second, ProgressDeadline: 500 * second },
  MigrateStrategy: { MaxParallel: 2, HealthyDeadline: 240 * second },
  ReschedulePolicy: {
    Attempts: 2,
    Interval: 3_600 * second,
    Unlimited: false,
    Delay: 10 * second,
    DelayFunction: 'exponential',
    MaxDelay: 60 * second,
  },
  RestartPolicy: { Attempts: 3, Interval: 600 * second },
  Multiregion: { Regions: [{ Name: 'global', Count: 1 }] },
  PeriodicConfig: { Enabled: true, Spec: '0 0 29 2 *', SpecType: 'cron' },
  JobUIConfig: { Description: 'text' },
  JobUILink: { Label: 'docs', URL: 'https://example.com/' },
  JobVersionTag: { Name: 'tag' },
  ScalingPolicy: { Min: 1, Max: 5, Enabled: true },
  'Task.ScalingPolicies': { Type: 'vertical_cpu', Min: 50, Max: 500 },
  DisconnectStrategy: { Replace: true, Reconcile: 'keep_original' },
  EphemeralDisk: { SizeMB: 400 },
  NetworkResource: { Mode: 'host' },
  DNSConfig: { Servers: ['10.0.0.1'] },
  CNIConfig: { Args: { key: 'value' } },
  'NetworkResource.ReservedPorts': { Label: 'fixed', Value: 8000 },
  'NetworkResource.DynamicPorts': { Label: 'free' },
  Service: { Name: 'web', PortLabel: 'http', Provider: 'consul' },
  'Service.Identity': { Audience: ['consul.io'], TTL: 3_600 * second },
  ServiceWeights: { Passing: 5, Warning: 2 },
  ServiceCheck: { Name: 'alive', Type: 'http', Path: '/', Interval: 10 * second, Timeout: 2 * second },
  CheckRestart: { Limit: 3 },
  ConsulConnect: { SidecarService: {} },
  ConsulUpstream: { DestinationName: 'db', LocalBindPort: 5432 },
  ConsulMeshGateway: { Mode: 'local' },
  ConsulExposeConfig: { Paths: [{ Path: '/', Protocol: 'http', LocalPathPort: 80, ListenerPort: 'admin' }] },
  ConsulGateway: { Mesh: {} },
  SidecarTask: { User: 'proxy' },
  VolumeRequest: { Name: 'data', Type: 'host', Source: 'shared' },
  CSIMountOptions: { FSType: 'ext4' },
  VolumeMount: { Volume: 'data', Destination: '/data' },
  Vault: { Role: 'role', Env: true },
  Template: { DestPath: 'local/file', EmbeddedTmpl: 'text' },
  ChangeScript: { Command: '/bin/reload' },
  WaitConfig: { Min: 2 * second, Max: 20 * second },
  Resources: { CPU: 200, MemoryMB: 200 },
  RequestedDevice: { Name: 'gpu', Count: 1 },
  NUMA: { Affinity: 'none' },
  DispatchPayloadConfig: { File: 'input' },
  TaskLifecycleConfig: { Hook: 'prestart' },
  LogConfig: { MaxFiles: 3, MaxFileSizeMB: 5 },
  TaskArtifact: { GetterSource: 'https://example.com/file' },
  TaskCSIPluginConfig: { ID: 'plugin', Type: 'node', MountDir: '/csi' },
  'Task.Identity': { Env: true },
  WorkloadIdentity: identity,
  Action: { Name: 'reload', Command: '/bin/reload' },
  TaskSchedule: { Cron: { Start: '0 0 8 * * * *', End: '0 18', Timezone: 'UTC' } },
  Secret: { Name: 'db', Provider: 'nomad', Path: 'nomad/jobs' },
};

/** New values for the fields that don't take just any value. */
export const changedValues: Readonly<Record<string, unknown>> = {
  'Job.Type': 'batch',
  'Job.NodePool': 'all',
  'Job.Payload': 'YQ==',
  'Constraint.Operand': 'not',
  'Affinity.Operand': 'not',
  'Constraint.LTarget': '${attr.os.name}',
  'Affinity.LTarget': '${attr.os.name}',
  'Spread.Attribute': '${meta.rack}',
  'UpdateStrategy.HealthCheck': 'task_states',
  'MigrateStrategy.HealthCheck': 'task_states',
  'ReschedulePolicy.DelayFunction': 'fibonacci',
  'RestartPolicy.Mode': 'delay',
  'PeriodicConfig.Spec': '1 0 29 2 *',
  'PeriodicConfig.Specs': ['1 0 29 2 *'],
  'PeriodicConfig.TimeZone': 'Europe/Berlin',
  'ParameterizedJobConfig.Payload': 'required',
  'ScalingPolicy.Min': 0,
  'DisconnectStrategy.Reconcile': 'best_score',
  'NetworkResource.Mode': 'bridge',
  'DNSConfig.Servers': ['10.0.0.2'],
  'Port.HostNetwork': 'public',
  'Service.TaskName': 't',
  'Service.PortLabel': 'admin',
  'Service.AddressMode': 'host',
  'Service.Kind': 'api-gateway',
  'Service.OnUpdate': 'ignore',
  'Service.Provider': 'nomad',
  'ServiceCheck.Type': 'tcp',
  'ServiceCheck.Protocol': 'https',
  'ServiceCheck.PortLabel': 'admin',
  'ServiceCheck.AddressMode': 'host',
  'ServiceCheck.InitialStatus': 'passing',
  'ServiceCheck.Method': 'POST',
  'ServiceCheck.TaskName': 't',
  'ServiceCheck.OnUpdate': 'ignore',
  'ConsulMeshGateway.Mode': 'remote',
  'ConsulUpstream.LocalBindAddress': '127.0.0.2',
  'ConsulProxy.LocalServiceAddress': '127.0.0.2',
  'ConsulExposePath.Protocol': 'http2',
  'ConsulExposePath.ListenerPort': 'http',
  'ConsulSidecarService.Port': 'admin',
  'ConsulTransparentProxy.UID': '102',
  'ConsulTransparentProxy.ExcludeUIDs': ['103'],
  'ConsulTransparentProxy.ExcludeInboundPorts': ['22'],
  'ConsulTransparentProxy.ExcludeOutboundCIDRs': ['10.0.0.0/8'],
  'SidecarTask.Driver': 'podman',
  'SidecarTask.KillSignal': 'SIGHUP',
  'VolumeRequest.Type': 'csi',
  'VolumeRequest.AccessMode': 'single-node-writer',
  'VolumeRequest.AttachmentMode': 'file-system',
  'VolumeMount.Volume': 'more',
  'VolumeMount.PropagationMode': 'host-to-task',
  'VolumeMount.SELinuxLabel': 'Z',
  'Task.Driver': 'podman',
  'Task.Config': { image: 'app:2', args: ['a'], labels: [{ key: 'value' }] },
  'Task.KillSignal': 'SIGHUP',
  'Vault.ChangeMode': 'noop',
  'Vault.ChangeSignal': 'SIGUSR1',
  'Template.ChangeMode': 'noop',
  'Template.ChangeSignal': 'SIGHUP',
  'Template.Perms': '0600',
  'Resources.MemoryMaxMB': 500,
  'RequestedDevice.Name': 'nvidia/gpu',
  'TaskLifecycleConfig.Hook': 'poststart',
  'TaskArtifact.GetterMode': 'file',
  'TaskCSIPluginConfig.Type': 'monolith',
  'TaskCSIPluginConfig.StagePublishBaseDir': '/stage',
  'WorkloadIdentity.ChangeMode': 'restart',
  'WorkloadIdentity.ChangeSignal': 'SIGHUP',
  'Secret.Provider': 'vault',
  'Secret.Config': { namespace: 'default' },
};

const ports = [{ Label: 'http' }, { Label: 'admin' }];
const csi = { Type: 'csi', AccessMode: 'single-node-writer', AttachmentMode: 'file-system' };
const volume = samples['VolumeRequest'];

/** What else a job needs, by the path of the field that changes. */
export const contexts: readonly (readonly [RegExp, Data])[] = [
  [/^(Periodic|ParameterizedJob)|DispatchPayload|MaxRunDuration/, { Type: 'batch' }],
  [/^Periodic\.Specs/, { 'Periodic.Spec': '', 'Periodic.Specs': ['0 0 29 2 *'] }],
  [/Migrate\b/, { 'TaskGroups.Count': 3 }],
  [/Scaling/, { 'TaskGroups.Count': 1 }],
  [/Secrets.Provider/, { 'TaskGroups.Tasks.Vault.Role': 'role' }],
  [/AutoPromote/, { 'Update.Canary': 1 }],
  [/^TaskGroups.ReschedulePolicy.Unlimited/, { 'TaskGroups.ReschedulePolicy.Attempts': 0 }],
  [/^Reschedule.Unlimited/, { 'Reschedule.Attempts': 0 }],
  [/Services/, { 'TaskGroups.Networks.DynamicPorts': ports }],
  [/Connect|Expose|CNI|Hostname|Ports\.To/, { 'TaskGroups.Networks.Mode': 'bridge' }],
  [
    /^TaskGroups.Services.Checks.Expose/,
    { 'TaskGroups.Services.Connect.Native': false, 'TaskGroups.Services.PortLabel': '80' },
  ],
  [/MountOptions/, { 'TaskGroups.Volumes': { data: { ...volume, ...csi } } }],
  [/VolumeMounts/, { 'TaskGroups.Volumes': { data: volume, more: { ...volume, Name: 'more' } } }],
  [/Tasks.Resources.Cores/, { 'TaskGroups.Tasks.Resources': { Cores: 1 } }],
  [/ChangeScript\./, { 'TaskGroups.Tasks.Templates.ChangeMode': 'script' }],
  [
    /Identities.ChangeSignal/,
    {
      'TaskGroups.Tasks.Identities.ChangeMode': 'signal',
      'TaskGroups.Tasks.Identities.ChangeSignal': 'SIGUSR1',
    },
  ],
  [
    /Lifecycle/,
    {
      'TaskGroups.Tasks': ['t', 'main'].map((Name) => ({
        Name,
        Driver: 'docker',
        Config: { image: 'app:1' },
      })),
    },
  ],
];
