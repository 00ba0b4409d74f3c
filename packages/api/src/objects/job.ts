// SPDX-License-Identifier: MPL-2.0
// Jobs: the desired state that a user submits. Field names and order follow Nomad's nomad/structs. See the job
// specification reference for meanings and defaults.

import {
  any,
  bool,
  bytes,
  duration,
  int,
  list,
  map,
  opt,
  ptr,
  type Static,
  str,
  struct,
  uint,
} from '../schema.ts';

/** In `extra_hosts` and `local_service_address`: the allocation's own address, which is then the source address too. */
export const allocAddressKeyword = 'alloc-address';

/** A placement constraint: an attribute, an operator and a value. */
export const Constraint = struct('Constraint', { LTarget: str, RTarget: str, Operand: str });
export interface Constraint extends Static<typeof Constraint> {}

/** A placement preference. Weight is from -100 to 100, and not 0. */
export const Affinity = struct('Affinity', { LTarget: str, RTarget: str, Operand: str, Weight: int });
export interface Affinity extends Static<typeof Affinity> {}

/** The desired percentage of allocations for one attribute value in a `spread` block. */
export const SpreadTarget = struct('SpreadTarget', { Value: str, Percent: uint });
/** The desired percentage of allocations for one attribute value in a `spread` block. */
export interface SpreadTarget extends Static<typeof SpreadTarget> {}

/** A `spread` block, which distributes allocations across the values of a node attribute. */
export const Spread = struct('Spread', { Attribute: str, Weight: int, SpreadTarget: list(SpreadTarget) });
/** A `spread` block, which distributes allocations across the values of a node attribute. */
export interface Spread extends Static<typeof Spread> {}

/** The `dns` block of a job's network: name servers, search domains and resolver options. */
export const DNSConfig = struct('DNSConfig', { Servers: list(str), Searches: list(str), Options: list(str) });
export interface DNSConfig extends Static<typeof DNSConfig> {}

/**
 * A port of a network block. Value is the host port, and To the port inside the network namespace (-1 for the same as
 * the host port).
 */
export const Port = struct('Port', {
  Label: str,
  Value: int,
  To: int,
  HostNetwork: str,
  IgnoreCollision: opt(bool),
  Protocol: opt(str),
});
export interface Port extends Static<typeof Port> {}

/** The arguments that a `network` block passes to CNI plugins. */
export const CNIConfig = struct('CNIConfig', { Args: map(str) });
export interface CNIConfig extends Static<typeof CNIConfig> {}

/** A requested or assigned network: its mode, address, DNS settings and ports. */
export const NetworkResource = struct('NetworkResource', {
  Mode: str,
  Device: str,
  CIDR: str,
  IP: str,
  Hostname: opt(str),
  MBits: int,
  DNS: ptr(DNSConfig),
  ReservedPorts: list(Port),
  DynamicPorts: list(Port),
  CNI: opt(ptr(CNIConfig)),
  /** Serai extension, for the mode `cluster`: the named networks whose groups may connect to each other. */
  Networks: opt(list(str)),
  /** Serai extension, for the mode `cluster`: further names of the group, besides those of its services. */
  Aliases: opt(list(str)),
  /** Serai extension, for the mode `cluster`: blocks connections to anything outside the cluster network. */
  Internal: opt(bool),
});
export interface NetworkResource extends Static<typeof NetworkResource> {}

/** A `device` block: the devices, such as GPUs, that a task needs. */
export const RequestedDevice = struct('RequestedDevice', {
  Name: str,
  Count: uint,
  Constraints: list(Constraint),
  Affinities: list(Affinity),
});
export interface RequestedDevice extends Static<typeof RequestedDevice> {}

/** A task's `numa` block. */
export const NUMA = struct('NUMA', { Affinity: str, Devices: list(str) });
/** A task's `numa` block. */
export interface NUMA extends Static<typeof NUMA> {}

/** The resources that a task requests: CPU in MHz, memory and disk in MiB. */
export const Resources = struct('Resources', {
  CPU: int,
  Cores: int,
  MemoryMB: int,
  MemoryMaxMB: int,
  DiskMB: int,
  IOPS: int,
  Networks: list(NetworkResource),
  Devices: list(RequestedDevice),
  NUMA: opt(ptr(NUMA)),
  SecretsMB: opt(int),
});
export interface Resources extends Static<typeof Resources> {}

/** A `check_restart` block, which restarts a task whose health check keeps failing. */
export const CheckRestart = struct('CheckRestart', { Limit: int, Grace: duration, IgnoreWarnings: bool });
/** A `check_restart` block, which restarts a task whose health check keeps failing. */
export interface CheckRestart extends Static<typeof CheckRestart> {}

/** A service's health check, as defined in a job. */
export const ServiceCheck = struct('ServiceCheck', {
  Name: str,
  Type: str,
  Command: str,
  Args: list(str),
  Path: str,
  Protocol: str,
  PortLabel: str,
  Expose: bool,
  AddressMode: str,
  Interval: duration,
  Timeout: duration,
  InitialStatus: str,
  TLSServerName: str,
  TLSSkipVerify: bool,
  Method: str,
  Header: map(list(str)),
  CheckRestart: ptr(CheckRestart),
  GRPCService: str,
  GRPCUseTLS: bool,
  TaskName: str,
  SuccessBeforePassing: int,
  FailuresBeforeCritical: int,
  FailuresBeforeWarning: opt(int),
  Body: str,
  OnUpdate: str,
  Notes: opt(str),
  /** The address registered in Consul instead of the allocation's. */
  Advertise: opt(str),
});
export interface ServiceCheck extends Static<typeof ServiceCheck> {}

/** How an upstream's traffic is routed through Consul mesh gateways. */
export const ConsulMeshGateway = struct('ConsulMeshGateway', { Mode: str });
/** A service that a Connect sidecar proxy makes available on a local port. */
export const ConsulUpstream = struct('ConsulUpstream', {
  DestinationName: str,
  DestinationNamespace: str,
  DestinationPeer: str,
  DestinationPartition: opt(str),
  DestinationType: str,
  LocalBindPort: int,
  Datacenter: str,
  LocalBindAddress: str,
  LocalBindSocketPath: str,
  LocalBindSocketMode: str,
  MeshGateway: ConsulMeshGateway,
  Config: map(any),
});
export interface ConsulUpstream extends Static<typeof ConsulUpstream> {}

/** An HTTP path that a Connect proxy exposes without mTLS. */
export const ConsulExposePath = struct('ConsulExposePath', {
  Path: str,
  Protocol: str,
  LocalPathPort: int,
  ListenerPort: str,
});
/** The HTTP paths that a Connect proxy exposes without mTLS. */
export const ConsulExposeConfig = struct('ConsulExposeConfig', { Paths: list(ConsulExposePath) });
/** A `transparent_proxy` block, which redirects a group's traffic through its Consul Connect sidecar proxy. */
export const ConsulTransparentProxy = struct('ConsulTransparentProxy', {
  UID: str,
  OutboundPort: uint,
  ExcludeInboundPorts: list(str),
  ExcludeOutboundPorts: list(uint),
  ExcludeOutboundCIDRs: list(str),
  ExcludeUIDs: list(str),
  NoDNS: bool,
});
/** The configuration of a Connect sidecar proxy. */
export const ConsulProxy = struct('ConsulProxy', {
  LocalServiceAddress: str,
  LocalServicePort: int,
  Upstreams: list(ConsulUpstream),
  Expose: ptr(ConsulExposeConfig),
  TransparentProxy: opt(ptr(ConsulTransparentProxy)),
  Config: map(any),
});
export interface ConsulProxy extends Static<typeof ConsulProxy> {}

/** A `sidecar_service` block, which registers a Consul Connect sidecar proxy for a service. */
export const ConsulSidecarService = struct('ConsulSidecarService', {
  Tags: list(str),
  Port: str,
  Proxy: ptr(ConsulProxy),
  DisableDefaultTCPCheck: bool,
  Meta: map(str),
});

/** A task's log rotation settings. */
export const LogConfig = struct('LogConfig', { MaxFiles: int, MaxFileSizeMB: int, Disabled: bool });
export interface LogConfig extends Static<typeof LogConfig> {}

/** A task's `volume_mount` block, which mounts one of its group's volumes at a path. */
export const VolumeMount = struct('VolumeMount', {
  Volume: str,
  Destination: str,
  ReadOnly: bool,
  PropagationMode: str,
  SELinuxLabel: opt(str),
  /** A file or directory of the task, with which a created volume is filled and updated. */
  Seed: opt(str),
  /** Which later changes of the seed are applied: all that no task has preempted (`files`), or none (`data`). */
  SeedMode: opt(str),
});
export interface VolumeMount extends Static<typeof VolumeMount> {}

/** A task's `identity` block. File and Env say where the token is exposed. The other fields exist since Nomad 1.7. */
export const WorkloadIdentity = struct('WorkloadIdentity', {
  Name: opt(str),
  Audience: opt(list(str)),
  ChangeMode: opt(str),
  ChangeSignal: opt(str),
  Env: bool,
  File: bool,
  Filepath: opt(str),
  ServiceName: opt(str),
  TTL: opt(duration),
  ExtraClaims: opt(map(str)),
});
export interface WorkloadIdentity extends Static<typeof WorkloadIdentity> {}

/** A `sidecar_task` block, which overrides the settings of a Consul Connect proxy task. */
export const SidecarTask = struct('SidecarTask', {
  Name: str,
  Driver: str,
  User: str,
  Config: map(any),
  Env: map(str),
  Resources: ptr(Resources),
  Meta: map(str),
  KillTimeout: ptr(duration),
  LogConfig: ptr(LogConfig),
  ShutdownDelay: ptr(duration),
  KillSignal: str,
  VolumeMounts: opt(list(VolumeMount)),
  Identities: opt(list(WorkloadIdentity)),
});

/** A named address and port on which a Consul gateway's Envoy proxy listens. */
export const ConsulGatewayBindAddress = struct('ConsulGatewayBindAddress', {
  Name: str,
  Address: str,
  Port: int,
});
/** The `proxy` block of a Consul Connect gateway, with its Envoy settings. */
export const ConsulGatewayProxy = struct('ConsulGatewayProxy', {
  ConnectTimeout: ptr(duration),
  EnvoyGatewayBindTaggedAddresses: bool,
  EnvoyGatewayBindAddresses: map(ConsulGatewayBindAddress),
  EnvoyGatewayNoDefaultBind: bool,
  EnvoyDNSDiscoveryType: str,
  Config: map(any),
});
/** Where a gateway gets its certificate through Envoy's secret discovery service (SDS). */
export const ConsulGatewayTLSSDSConfig = struct('ConsulGatewayTLSSDSConfig', {
  ClusterName: str,
  CertResource: str,
});
/** The `tls` block of a Consul ingress gateway: protocol versions, cipher suites and certificate source. */
export const ConsulGatewayTLSConfig = struct('ConsulGatewayTLSConfig', {
  Enabled: bool,
  TLSMinVersion: str,
  TLSMaxVersion: str,
  CipherSuites: list(str),
  SDS: opt(ptr(ConsulGatewayTLSSDSConfig)),
});
/** The HTTP headers that a Consul ingress gateway adds, sets or removes for a service. */
export const ConsulHTTPHeaderModifiers = struct('ConsulHTTPHeaderModifiers', {
  Add: map(str),
  Set: map(str),
  Remove: list(str),
});
/** A service exposed by a Consul ingress gateway. Fields other than Name and Hosts exist since Nomad 1.7. */
export const ConsulIngressService = struct('ConsulIngressService', {
  Name: str,
  Hosts: list(str),
  TLS: opt(ptr(ConsulGatewayTLSConfig)),
  RequestHeaders: opt(ptr(ConsulHTTPHeaderModifiers)),
  ResponseHeaders: opt(ptr(ConsulHTTPHeaderModifiers)),
  MaxConnections: opt(ptr(uint)),
  MaxPendingRequests: opt(ptr(uint)),
  MaxConcurrentRequests: opt(ptr(uint)),
});
/** A port on which a Consul ingress gateway listens, with its protocol and the services that it exposes. */
export const ConsulIngressListener = struct('ConsulIngressListener', {
  Port: int,
  Protocol: str,
  Services: list(ConsulIngressService),
});
/** The `ingress` block of a Consul Connect gateway: its TLS settings and listeners. */
export const ConsulIngressConfigEntry = struct('ConsulIngressConfigEntry', {
  TLS: ptr(ConsulGatewayTLSConfig),
  Listeners: list(ConsulIngressListener),
});
/** An external service behind a Consul terminating gateway. */
export const ConsulLinkedService = struct('ConsulLinkedService', {
  Name: str,
  CAFile: str,
  CertFile: str,
  KeyFile: str,
  SNI: str,
});
/** The services that a Consul terminating gateway links to. */
export const ConsulTerminatingConfigEntry = struct('ConsulTerminatingConfigEntry', {
  Services: list(ConsulLinkedService),
});
/** Marks a Consul gateway as a mesh gateway. It has no settings. */
export const ConsulMeshConfigEntry = struct('ConsulMeshConfigEntry', {});
/** A `gateway` block, which makes a service a Consul Connect ingress, terminating or mesh gateway. */
export const ConsulGateway = struct('ConsulGateway', {
  Proxy: ptr(ConsulGatewayProxy),
  Ingress: ptr(ConsulIngressConfigEntry),
  Terminating: ptr(ConsulTerminatingConfigEntry),
  Mesh: ptr(ConsulMeshConfigEntry),
});
/** A service's `connect` block, which configures Consul's service mesh. */
export const ConsulConnect = struct('ConsulConnect', {
  Native: bool,
  SidecarService: ptr(ConsulSidecarService),
  SidecarTask: ptr(SidecarTask),
  Gateway: ptr(ConsulGateway),
});
export interface ConsulConnect extends Static<typeof ConsulConnect> {}

/** A service instance's load balancing weights while its checks are passing or warning. */
export const ServiceWeights = struct('ServiceWeights', { Passing: int, Warning: int });

/** A `service` block, which registers a task or group for service discovery. */
export const Service = struct('Service', {
  Name: str,
  TaskName: str,
  PortLabel: str,
  AddressMode: str,
  Address: str,
  EnableTagOverride: bool,
  Tags: list(str),
  CanaryTags: list(str),
  Checks: list(ServiceCheck),
  Connect: ptr(ConsulConnect),
  Meta: map(str),
  CanaryMeta: map(str),
  TaggedAddresses: map(str),
  Namespace: str,
  OnUpdate: str,
  Provider: str,
  Cluster: opt(str),
  Identity: opt(ptr(WorkloadIdentity)),
  Weights: opt(ptr(ServiceWeights)),
  Kind: opt(str),
  /** Serai extension: `primary` or `replica`. The service's checks then say which instances have that role. */
  Role: opt(str),
});
export interface Service extends Static<typeof Service> {}

/** The script that a template runs after it changes. */
export const ChangeScript = struct('ChangeScript', {
  Command: str,
  Args: list(str),
  Timeout: duration,
  FailOnError: bool,
  RunOnFirstRender: opt(bool),
});
/** The minimum and maximum time that a template waits for changes to settle before rendering. */
export const WaitConfig = struct('WaitConfig', { Min: ptr(duration), Max: ptr(duration) });

/** A task's `template` block, which renders a file or environment variables. */
export const Template = struct('Template', {
  SourcePath: str,
  DestPath: str,
  EmbeddedTmpl: str,
  ChangeMode: str,
  ChangeSignal: str,
  ChangeScript: ptr(ChangeScript),
  Once: opt(bool),
  Splay: duration,
  Perms: str,
  Uid: ptr(int),
  Gid: ptr(int),
  LeftDelim: str,
  RightDelim: str,
  Envvars: bool,
  VaultGrace: duration,
  Wait: ptr(WaitConfig),
  ErrMissingKey: bool,
});
export interface Template extends Static<typeof Template> {}

/** A file or repository that is downloaded before a task starts. */
export const TaskArtifact = struct('TaskArtifact', {
  GetterSource: str,
  GetterOptions: map(str),
  GetterHeaders: map(str),
  GetterMode: str,
  GetterInsecure: opt(bool),
  RelativeDest: str,
  Chown: opt(bool),
});
export interface TaskArtifact extends Static<typeof TaskArtifact> {}

/** A task's `vault` block, which requests a Vault token. */
export const Vault = struct('Vault', {
  Policies: list(str),
  Role: opt(str),
  Namespace: str,
  Cluster: opt(str),
  Env: bool,
  DisableFile: bool,
  ChangeMode: str,
  ChangeSignal: str,
  AllowTokenExpiration: opt(bool),
});
/** A task's `vault` block, which requests a Vault token. */
export interface Vault extends Static<typeof Vault> {}

/** A task's `lifecycle` block. Hook is prestart, poststart or poststop. After, which Nomad lacks, names tasks to wait for. */
export const TaskLifecycleConfig = struct('TaskLifecycleConfig', {
  Hook: str,
  Sidecar: bool,
  After: opt(list(str)),
  IgnoreFailure: opt(bool),
});
export interface TaskLifecycleConfig extends Static<typeof TaskLifecycleConfig> {}

/** The file system type and mount flags with which a CSI volume is mounted. */
export const CSIMountOptions = struct('CSIMountOptions', { FSType: str, MountFlags: list(str) });
export interface CSIMountOptions extends Static<typeof CSIMountOptions> {}
/** A group's `volume` block, which requests a host or CSI volume. */
export const VolumeRequest = struct('VolumeRequest', {
  Name: str,
  Type: str,
  Source: str,
  ReadOnly: bool,
  Sticky: opt(bool),
  AccessMode: str,
  AttachmentMode: str,
  MountOptions: ptr(CSIMountOptions),
  PerAlloc: bool,
  /** Serai extension: the host volume is created when it is first needed. The servers put its namespace before `Source`. */
  Create: opt(bool),
  /** Serai extension: the group's tasks keep the volumes of its instances as copies of each other. */
  Replicated: opt(bool),
  /** Whether the servers added it for a `VOLUME` of a task's image. */
  FromImage: opt(bool),
});
export interface VolumeRequest extends Static<typeof VolumeRequest> {}

/** A `csi_plugin` block, which marks a task as a CSI storage plugin. */
export const TaskCSIPluginConfig = struct('TaskCSIPluginConfig', {
  ID: str,
  Type: str,
  MountDir: str,
  StagePublishBaseDir: str,
  HealthTimeout: duration,
});
export interface TaskCSIPluginConfig extends Static<typeof TaskCSIPluginConfig> {}
/** The file to which a dispatched job's payload is written for a task. */
export const DispatchPayloadConfig = struct('DispatchPayloadConfig', { File: str });

/** How a failed task is restarted in its allocation. Mode is fail or delay. */
export const RestartPolicy = struct('RestartPolicy', {
  Attempts: int,
  Interval: duration,
  Delay: duration,
  Mode: str,
  RenderTemplates: bool,
});
export interface RestartPolicy extends Static<typeof RestartPolicy> {}

/** The bounds and autoscaler settings of a `scaling` block. */
export const ScalingPolicy = struct('ScalingPolicy', {
  ID: str,
  Type: str,
  Target: map(str),
  Policy: map(any),
  Min: int,
  Max: int,
  Enabled: bool,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ScalingPolicy extends Static<typeof ScalingPolicy> {}

const backupFields = {
  /** `freeze`, `stop`, `dump`, `live` or `off`. '' is the recipe of an official database image, or else `freeze`. */
  Mode: str,
  /** Limits the block to one `volume` block or Docker volume. */
  Volume: str,
  MaxPause: duration,
  DumpCommand: list(str),
  RestoreCommand: list(str),
  /** How often the volumes are backed up, if not at the cluster's interval. */
  Interval: opt(duration),
  /** For how long the dump command may print nothing. */
  StallTimeout: opt(duration),
  /** Whether the volumes shrink in normal use, as a queue's do, so that this is not reported. */
  MayShrink: opt(bool),
  /** Whether rehearsals leave the volumes out. */
  SkipRehearsal: opt(bool),
  /** `postgres`, `mariadb` or `mysql`. Nodes know its commands. Beside the job's own, it only adds facts to the dump. */
  Recipe: opt(str),
};

/** A `for_volume` block, which takes the place of the surrounding `backup` block for one volume. */
export const TaskVolumeBackup = struct('ForVolume', backupFields);
export interface TaskVolumeBackup extends Static<typeof TaskVolumeBackup> {}

/** A task's `backup` block: how the volumes that it writes to are backed up consistently. */
export const TaskBackup = struct('Backup', { ...backupFields, ForVolumes: opt(list(TaskVolumeBackup)) });
export interface TaskBackup extends Static<typeof TaskBackup> {}

/** A task's `post_start` or `pre_stop` block: a command that runs inside the task after its start, or before its kill signal. */
export const TaskCommand = struct('TaskCommand', {
  Command: str,
  Args: list(str),
  Timeout: duration,
  /** Added to the task's environment. */
  Env: opt(map(str)),
  /** Only for Docker tasks, like `WorkDir` and `Privileged`. */
  User: opt(str),
  WorkDir: opt(str),
  Privileged: opt(bool),
});
export interface TaskCommand extends Static<typeof TaskCommand> {}
/** A task's `healthcheck` block: the timing of its container's health check. 0 means the image's value, or Docker's default. */
export const TaskHealthcheck = struct('Healthcheck', {
  Interval: duration,
  Timeout: duration,
  StartPeriod: duration,
  StartInterval: duration,
  Retries: int,
});
export interface TaskHealthcheck extends Static<typeof TaskHealthcheck> {}
/** A task's `action` block: a named command that operators can run in it. */
export const TaskAction = struct('Action', { Name: str, Command: str, Args: list(str) });
/** A job's action, with the task and group that define it. */
export const JobAction = struct('JobAction', {
  Name: str,
  Command: str,
  Args: list(str),
  TaskName: str,
  TaskGroupName: str,
});
export interface JobAction extends Static<typeof JobAction> {}
/** The cron start and end times of a task's `schedule` block. */
export const TaskScheduleCron = struct('TaskScheduleCron', { Start: str, End: str, Timezone: str });
/** A task's `schedule` block, which limits when it runs. */
export const TaskSchedule = struct('TaskSchedule', { Cron: ptr(TaskScheduleCron) });
/** A task's `secret` block, which names a secret to fetch from a provider by path. */
export const TaskSecret = struct('Secret', {
  Name: str,
  Provider: str,
  Path: str,
  Config: map(any),
  Env: map(str),
});
/** A `consul` block, which selects the Consul namespace and cluster. */
export const Consul = struct('Consul', { Namespace: str, Cluster: opt(str), Partition: opt(str) });

/** A task of a job: one workload that a driver runs. */
export const Task = struct('Task', {
  Name: str,
  Driver: str,
  User: str,
  Config: map(any),
  Env: map(str),
  Services: list(Service),
  Vault: ptr(Vault),
  Consul: opt(ptr(Consul)),
  Templates: list(Template),
  Constraints: list(Constraint),
  Affinities: list(Affinity),
  Resources: ptr(Resources),
  RestartPolicy: ptr(RestartPolicy),
  DispatchPayload: ptr(DispatchPayloadConfig),
  Lifecycle: ptr(TaskLifecycleConfig),
  Meta: map(str),
  KillTimeout: duration,
  LogConfig: ptr(LogConfig),
  Artifacts: list(TaskArtifact),
  Leader: bool,
  ShutdownDelay: duration,
  VolumeMounts: list(VolumeMount),
  ScalingPolicies: list(ScalingPolicy),
  KillSignal: str,
  Kind: str,
  CSIPluginConfig: ptr(TaskCSIPluginConfig),
  Identity: ptr(WorkloadIdentity),
  Identities: opt(list(WorkloadIdentity)),
  Actions: opt(list(TaskAction)),
  Schedule: opt(ptr(TaskSchedule)),
  Secrets: opt(list(TaskSecret)),
  PostStart: opt(list(TaskCommand)),
  PreStop: opt(ptr(TaskCommand)),
  /** The `pre_stop` blocks after the first. */
  LaterPreStops: opt(list(TaskCommand)),
  WaitForHealthy: opt(list(str)),
  Backup: opt(ptr(TaskBackup)),
  Healthcheck: opt(ptr(TaskHealthcheck)),
});
export interface Task extends Static<typeof Task> {}

/** A task group's scratch disk, and whether its data is kept for a replacement allocation. */
export const EphemeralDisk = struct('EphemeralDisk', { Sticky: bool, SizeMB: int, Migrate: bool });
export interface EphemeralDisk extends Static<typeof EphemeralDisk> {}

/** How a new job version is rolled out (the `update` block). HealthCheck is checks, task_states or manual. */
export const UpdateStrategy = struct('UpdateStrategy', {
  Stagger: duration,
  MaxParallel: int,
  HealthCheck: str,
  MinHealthyTime: duration,
  HealthyDeadline: duration,
  ProgressDeadline: duration,
  AutoRevert: bool,
  AutoPromote: bool,
  Canary: int,
  Surge: opt(int),
  /**
   * Serai extension: a new allocation starts on the node of the old one, which keeps their static ports until the new
   * one is healthy. It is `ports`, or `ports_and_volumes` if both may write to the group's volumes meanwhile.
   */
  Handover: opt(str),
  /** Serai extension: images are pulled before anything stops, and every allocation runs the digest that was pulled. */
  PinImages: opt(bool),
});
export interface UpdateStrategy extends Static<typeof UpdateStrategy> {}

/** A group's `migrate` block, which controls how allocations move off a draining node. */
export const MigrateStrategy = struct('MigrateStrategy', {
  MaxParallel: int,
  HealthCheck: str,
  MinHealthyTime: duration,
  HealthyDeadline: duration,
  Surge: opt(int),
});
export interface MigrateStrategy extends Static<typeof MigrateStrategy> {}

/** How a failed allocation is replaced. DelayFunction is constant, exponential or fibonacci. */
export const ReschedulePolicy = struct('ReschedulePolicy', {
  Attempts: int,
  Interval: duration,
  Delay: duration,
  DelayFunction: str,
  MaxDelay: duration,
  Unlimited: bool,
});
export interface ReschedulePolicy extends Static<typeof ReschedulePolicy> {}

/** A group's `disconnect` block, which controls what happens when its node disconnects. */
export const DisconnectStrategy = struct('DisconnectStrategy', {
  LostAfter: duration,
  StopOnClientAfter: ptr(duration),
  Replace: ptr(bool),
  Reconcile: str,
});
export interface DisconnectStrategy extends Static<typeof DisconnectStrategy> {}

/** A group's `depends_on` block: another group of the job, and `started`, `healthy` (the default) or `completed`. */
export const GroupDependency = struct('GroupDependency', {
  Name: str,
  Condition: opt(str),
  /** Whether the group restarts after a version of the job has replaced the other. */
  Restart: opt(bool),
});
export interface GroupDependency extends Static<typeof GroupDependency> {}

/** A task group: tasks that are placed together on one node. */
export const TaskGroup = struct('TaskGroup', {
  Name: str,
  Count: int,
  Update: ptr(UpdateStrategy),
  Migrate: ptr(MigrateStrategy),
  Constraints: list(Constraint),
  Scaling: ptr(ScalingPolicy),
  RestartPolicy: ptr(RestartPolicy),
  Disconnect: opt(ptr(DisconnectStrategy)),
  Tasks: list(Task),
  EphemeralDisk: ptr(EphemeralDisk),
  Meta: map(str),
  ReschedulePolicy: ptr(ReschedulePolicy),
  Affinities: list(Affinity),
  Spreads: list(Spread),
  Networks: list(NetworkResource),
  Consul: ptr(Consul),
  Services: list(Service),
  Volumes: map(VolumeRequest),
  ShutdownDelay: ptr(duration),
  StopAfterClientDisconnect: ptr(duration),
  MaxClientDisconnect: ptr(duration),
  PreventRescheduleOnLost: opt(bool),
  MaxRunDuration: opt(ptr(duration)),
  /** Serai extension: the groups that a deployment starts or updates before this one. */
  DependsOn: opt(list(GroupDependency)),
  /** Serai extension, for groups of a service job whose tasks may finish: `once` or `until_success`. */
  Run: opt(str),
  /** Serai extension: each `VOLUME` of a pinned image gets a host volume. */
  KeepImageVolumes: opt(bool),
  /** Serai extension, for a Compose service that is stopped and so has a count of 0: the count that it starts with. */
  StoppedCount: opt(int),
});
export interface TaskGroup extends Static<typeof TaskGroup> {}

/** The cron schedule on which a periodic job is launched. */
export const PeriodicConfig = struct('PeriodicConfig', {
  Enabled: bool,
  Spec: str,
  Specs: list(str),
  SpecType: str,
  ProhibitOverlap: bool,
  TimeZone: str,
});
export interface PeriodicConfig extends Static<typeof PeriodicConfig> {}

/** The payload and metadata that a parameterized job accepts when it is dispatched. */
export const ParameterizedJobConfig = struct('ParameterizedJobConfig', {
  Payload: str,
  MetaRequired: list(str),
  MetaOptional: list(str),
});
export interface ParameterizedJobConfig extends Static<typeof ParameterizedJobConfig> {}

/** How a multiregion job is rolled out across its regions. */
export const MultiregionStrategy = struct('MultiregionStrategy', { MaxParallel: int, OnFailure: str });
/** One region of a multiregion job, with its overrides. */
export const MultiregionRegion = struct('MultiregionRegion', {
  Name: str,
  Count: int,
  Datacenters: list(str),
  NodePool: str,
  Meta: map(str),
});
/** A job's `multiregion` block. */
export const Multiregion = struct('Multiregion', {
  Strategy: ptr(MultiregionStrategy),
  Regions: list(MultiregionRegion),
});
export interface Multiregion extends Static<typeof Multiregion> {}

/** A labeled link that the web UI shows for a job, from the job's `ui` block. */
export const JobUILink = struct('JobUILink', { Label: str, URL: { ...str, rpcName: 'Url' } });
/** The description and links that the web UI shows for a job. */
export const JobUIConfig = struct('JobUIConfig', { Description: str, Links: list(JobUILink) });
/** A name and description attached to a job version. */
export const JobVersionTag = struct('JobVersionTag', { Name: str, Description: str, TaggedTime: int });
export interface JobVersionTag extends Static<typeof JobVersionTag> {}

/** The source, file and Git commit that a job version was applied from. Commit is '' for a local directory. */
export const JobOrigin = struct('JobOrigin', { Source: str, Path: str, Commit: str });

/** The image that a task is pinned to. */
export const PinnedImage = struct('PinnedImage', {
  /** `repository@sha256:…`, the ID of an image that is in no registry, or '' until it has been pulled. */
  Reference: str,
  /** The paths that the image declares with `VOLUME`. */
  Volumes: opt(list(str)),
  /** The first words of the image's command. Absent in older job versions. */
  Command: opt(list(str)),
});
export interface PinnedImage extends Static<typeof PinnedImage> {}

/** What the servers record about one group in a job version. */
export const GroupRelease = struct('GroupRelease', {
  /** By task. */
  Images: opt(map(PinnedImage)),
  /** Set until its images have been pulled: `missing`, or `always` if a node's copy of a tag does not count. */
  Pull: opt(str),
  /** By task, until its images have been pulled: the pin that it keeps if its tag can't be pulled again. */
  Fallbacks: opt(map(str)),
  /** By task: why it has kept that pin. */
  PullErrors: opt(map(str)),
  /** For `run = "once"`: versions with the same ID share one successful run. */
  RunID: opt(uint),
  /** Whether that run is known to have succeeded, because the version is a rollback. */
  HasRun: opt(bool),
  /** The allocations of job versions before this one are replaced, even if their tasks are the same. */
  RecreateVersion: opt(uint),
  /** Whether their replacements start the same containers again. */
  IsRestart: opt(bool),
  /** The dependencies that cause that restart, if it was not requested. */
  RestartsAfter: opt(list(str)),
  /** Whether a Compose service has files for its volumes that no release has delivered yet. */
  HasNewSeeds: opt(bool),
  /** The job version that only changes other Compose services, and leaves this one out of its deployment. */
  HeldVersion: opt(uint),
  /** Set if it is held although its last release has not succeeded, so that its instances may differ from this version. */
  IsUnfinished: opt(bool),
  /** For a Compose service with published ports: the node that it last ran on, which the scheduler prefers. */
  NodeID: opt(str),
  /** Whether a Compose service last became healthy in the time that its check allows. Only then can it fail early. */
  StartsInTime: opt(ptr(bool)),
});
export interface GroupRelease extends Static<typeof GroupRelease> {}

/** What the servers record about a version of a job whose groups have `depends_on`, `run` or `pin_images`. */
export const JobRelease = struct('JobRelease', {
  /** The version that last started the job after a stop. */
  StartVersion: uint,
  /** Set if this version brings back one that was stable. */
  IsRollback: opt(bool),
  /** The earlier version that this one brings back, stable or not. */
  RestoredVersion: opt(ptr(uint)),
  /** Set for a Compose project whose services must pass the `HEALTHCHECK` of their images. */
  ChecksImages: opt(bool),
  /** Set if this version only stops Compose services. It has no deployment, since others may fail without them. */
  OnlyStops: opt(bool),
  Groups: map(GroupRelease),
});
export interface JobRelease extends Static<typeof JobRelease> {}

/** What the servers record about a one-off run of a Compose service. */
const OneOffMode = struct('OneOffMode', {
  /** Whose volumes it may write to while they run: those of `all` services of its project, or of the `others`. */
  SharesVolumes: str,
  /** Whether its container starts only once a session has attached to its standard streams. */
  IsAttached: bool,
});

/** A registered job. Status is pending, running or dead. SubmitTime is in Unix nanoseconds. */
export const Job = struct('Job', {
  Stop: bool,
  Region: str,
  Namespace: str,
  ID: str,
  ParentID: str,
  Name: str,
  Type: str,
  Priority: int,
  AllAtOnce: bool,
  Datacenters: list(str),
  NodePool: str,
  Constraints: list(Constraint),
  Affinities: list(Affinity),
  Spreads: list(Spread),
  TaskGroups: list(TaskGroup),
  Update: UpdateStrategy,
  Multiregion: ptr(Multiregion),
  Periodic: ptr(PeriodicConfig),
  ParameterizedJob: ptr(ParameterizedJobConfig),
  Dispatched: bool,
  DispatchIdempotencyToken: str,
  Payload: bytes,
  Meta: map(str),
  ConsulToken: str,
  ConsulNamespace: str,
  VaultToken: str,
  VaultNamespace: str,
  NomadTokenID: str,
  Status: str,
  StatusDescription: str,
  Stable: bool,
  Version: uint,
  SubmitTime: int,
  CreateIndex: uint,
  ModifyIndex: uint,
  JobModifyIndex: uint,
  /** IDs of the jobs in the same namespace that must be healthy or complete before this one starts. */
  DependsOn: opt(list(str)),
  UI: opt(ptr(JobUIConfig)),
  /** Where this version came from, if `serai apply` or a Git source submitted it. Set by the servers. */
  Origin: opt(ptr(JobOrigin)),
  /**
   * The user ID of its `raw_exec` tasks, if it is confined: its submitter had no `alloc-node-exec`. Set by the servers.
   * A job that is submitted with any value stays confined.
   */
  ConfinedAs: opt(uint),
  /** The host accounts that its `raw_exec` tasks keep although it is confined, since its namespace allowed them. Set by the servers. */
  ConfinedUsers: opt(list(str)),
  /** Whether it runs one task of its parent once, as for `job run-task`. Set by the servers. */
  OneOff: opt(bool),
  OneOffMode: opt(OneOffMode),
  /** Set by the servers, which ignore a submitted value. */
  Release: opt(ptr(JobRelease)),
  VersionTag: opt(ptr(JobVersionTag)),
});
export interface Job extends Static<typeof Job> {}

/**
 * A job as a user submits it: any field may be missing, and its job-level `reschedule` and `migrate` blocks are copied
 * into the groups.
 */
export const JobSpec = struct('Job', {
  ...Job.fields,
  Update: ptr(UpdateStrategy),
  Reschedule: ptr(ReschedulePolicy),
  Migrate: ptr(MigrateStrategy),
});
export interface JobSpec extends Static<typeof JobSpec> {}

/** The source text of a job version. Format: hcl1, hcl2 or json. */
export const JobSubmission = struct('JobSubmission', {
  Source: str,
  Format: str,
  VariableFlags: map(str),
  Variables: str,
  Namespace: str,
  JobID: str,
  Version: uint,
  JobModifyIndex: uint,
});
export interface JobSubmission extends Static<typeof JobSubmission> {}

/** A task group's allocation counts by status. */
export const TaskGroupSummary = struct('TaskGroupSummary', {
  Queued: int,
  Complete: int,
  Failed: int,
  Running: int,
  Starting: int,
  Lost: int,
  Unknown: int,
});
export interface TaskGroupSummary extends Static<typeof TaskGroupSummary> {}

/** The counts by status of the jobs launched by a periodic or parameterized job. */
export const JobChildrenSummary = struct('JobChildrenSummary', { Pending: int, Running: int, Dead: int });

/** A job's allocation counts per task group, and its child job counts. */
export const JobSummary = struct('JobSummary', {
  JobID: str,
  Namespace: str,
  Summary: map(TaskGroupSummary),
  Children: ptr(JobChildrenSummary),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface JobSummary extends Static<typeof JobSummary> {}

/** The summary of a job that lists return. */
export const JobListStub = struct('JobListStub', {
  ID: str,
  ParentID: str,
  Name: str,
  Namespace: opt(str),
  Datacenters: list(str),
  NodePool: str,
  Multiregion: ptr(Multiregion),
  Type: str,
  Priority: int,
  Periodic: bool,
  ParameterizedJob: bool,
  OneOff: opt(bool),
  Stop: bool,
  Status: str,
  StatusDescription: str,
  JobSummary: ptr(JobSummary),
  CreateIndex: uint,
  ModifyIndex: uint,
  JobModifyIndex: uint,
  SubmitTime: int,
  Meta: opt(map(str)),
});
export interface JobListStub extends Static<typeof JobListStub> {}

/** One entry in a task group's scaling history. */
export const ScalingEvent = struct('ScalingEvent', {
  Time: int,
  Count: ptr(int),
  PreviousCount: int,
  Message: str,
  Error: bool,
  Meta: map(any),
  EvalID: ptr(str),
  CreateIndex: uint,
});
export interface ScalingEvent extends Static<typeof ScalingEvent> {}
