// SPDX-License-Identifier: MPL-2.0
// Tests the permissions that decide what a response contains, and the checks that back up a handler's own.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import { featureAttribute } from '@serai/api';
import { AppError, must } from '#base';
import { parseIngressDefinitions } from '#ingress';
import { frameError } from '#rpc';
import {
  type AppliedObjectRow,
  type IngressCertificateRow,
  ingressNodeAttribute,
  migrate,
  putCsiVolume,
  replaceIngressHosts,
  type Tx,
  updateIngressSettings,
} from '#state';
import {
  mockBatchJob,
  mockJob,
  mockNode,
  mockProjectJob,
  mockService,
  mockTask,
  mockTaskGroup,
  RecordedEvidence,
  seraiAttributes,
  VirtualClock,
} from '#testing';
import { AccessGuard } from '../../../src/server/authz/guard.ts';
import { managementPolicy, tokenById } from '../../../src/server/consul/acl/built-in.ts';
import { canary, ids, nodeId, type Region, region } from './region.ts';

/** Rules that must not reveal the marker, and rules that must. The latter are absent if it takes a management token. */
type Rules = readonly [lacking: string, enough?: string];

interface Case {
  readonly method: api.RpcMethod;
  readonly args: object;
  /** Text in the response, or in the error of a call that fails after it was authorized. */
  readonly marker: string;
  readonly rules: Rules;
}

const shows = <M extends api.RpcMethod>(
  method: M,
  args: Partial<api.RequestOf<M>>,
  [marker, rules]: readonly [marker: string, rules: Rules],
): Case => ({ method, args, marker, rules });

async function check({ cluster, token }: Region, cases: readonly Case[]): Promise<void> {
  const wrong: string[] = [];
  for (const { method, args, marker, rules } of cases) {
    const answer = async (as: string | undefined): Promise<string> =>
      await cluster.call(method, { Namespace: 'own', ...args, AuthToken: await token(as) } as never).then(
        (reply) => JSON.stringify(reply),
        (error: unknown) => AppError.from(error).message,
      );
    const [lacking, enough] = rules;
    if ((await answer(lacking)).includes(marker)) wrong.push(`${method.name} shows ${marker} to ${lacking}`);
    const full = await answer(enough);
    if (!full.includes(marker)) wrong.push(`${method.name} does not show ${marker}: ${full.slice(0, 500)}`);
  }
  assert.deepEqual(wrong, []);
}

const write = ({ cluster }: Region, operation: (tx: Tx) => unknown) =>
  cluster.server.context.writes.write('test', operation);

const may = (namespace: string, ...capabilities: string[]): string =>
  `namespace "${namespace}" { capabilities = ${JSON.stringify(capabilities)} }\n`;
const variablesOfOther = (...capabilities: string[]): string =>
  `namespace "other" {\n  variables { path "*" { capabilities = ${JSON.stringify(capabilities)} } }\n}\n`;
const readOwn = may('own', 'read-job');
const readOther = may('other', 'read-job');
const readNodes = 'node { policy = "read" }\n';
const readOperator = 'operator { policy = "read" }\n';
const readPlugins = 'plugin { policy = "read" }\n';
const readPools = 'node_pool "*" { policy = "read" }\n';
const inOther = (...capabilities: string[]): Rules => [
  may('own', ...capabilities),
  may('*', ...capabilities),
];
const readers = inOther('read-job');
const readerWith = (rules: string): Rules => [readOwn, readOwn + rules];

const own = ids('own');
const other = ids('other');
const everywhere = { Namespace: '*' };
/** Marks the response to a write that was carried out. */
const written = '"Index"';

const gitSource = (fields: Partial<api.GitSource>) => ({ ...api.make(api.GitSource, fields), Sealed: '' });

const listCases: readonly Case[] = [
  shows(api.Namespace_GetNamespaces, { Namespaces: ['other'] }, [canary, readers]),
  shows(api.GitSource_List, everywhere, [canary, readers]),
  shows(api.Image_List, everywhere, [canary, readers]),
  shows(api.Eval_Count, { ...everywhere, Prefix: other.EvalID.slice(0, 8) }, ['"Count":1', readers]),
  shows(api.Job_LaunchTimes, everywhere, [canary, inOther('list-jobs')]),
  shows(api.NodePool_ListJobs, { ...everywhere, Name: 'default' }, [
    canary,
    [may('own', 'list-jobs') + readPools, may('*', 'list-jobs') + readPools],
  ]),
  shows(api.Quota_ListQuotaSpecs, {}, ['unused-quota', readerWith('quota { policy = "read" }\n')]),
  shows(api.Quota_ListQuotaSpecs, {}, [canary, readers]),
  shows(api.Mesh_GetGraph, everywhere, [canary, readers]),
  shows(api.Mesh_GetGraph, {}, [nodeId, readerWith(readNodes)]),
  shows(api.Operator_UpgradeCheckVaultWorkloadIdentity, {}, [
    canary,
    [readOperator + readNodes + readOwn, readOperator + readNodes + readOther],
  ]),
  shows(api.Operator_UpgradeCheckVaultWorkloadIdentity, {}, [
    nodeId,
    [readOperator + readOther, readOperator + readNodes + readOther],
  ]),
  // The node is not connected, so it counts as missing if it runs an allocation that the caller may see.
  shows(api.Usage_TopWorkloads, { ...everywhere, Sort: 'memory', Limit: 10 }, [
    '"MissingNodes":1',
    [may('default', 'read-job'), readOther],
  ]),
  shows(api.Usage_Allocation, { ID: other.AllocID, Range: 'hour' }, ['"MissingNodes"', readers]),
  shows(api.ServiceRegistration_List, { ...everywhere, Provider: 'all' }, [canary, readers]),
  shows(api.Alloc_GetServiceRegistrations, { AllocID: other.AllocID }, ['"Services":[', readers]),
  shows(api.ServiceRegistration_DeleteByID, { Namespace: 'other', ID: other.ID }, [
    written,
    inOther('submit-job'),
  ]),
];

test('lists and reports contain only what the caller may read', async (t) => {
  const all = await region(t);
  await write(all, (tx) => {
    const Namespace = 'other';
    tx.put('gitSources', gitSource({ Name: `${canary}-source`, Namespace, Paused: true }));
    tx.put('images', {
      Namespace,
      ID: 'sha256:1',
      Names: [],
      LastName: `${canary}:1`,
      Platform: 'files',
      Blobs: [],
      ModifyTime: 0,
      CreateIndex: tx.index,
      ModifyIndex: tx.index,
    });
    const Periodic = api.make(api.PeriodicConfig, { Enabled: true, SpecType: 'cron', Spec: '0 0 * * *' });
    tx.put('jobs', mockBatchJob({ Namespace, ID: `${canary}-nightly`, Periodic }));
    const TaskGroups = [mockTaskGroup({ Tasks: [mockTask({ Vault: api.make(api.Vault, {}) })] })];
    tx.put('jobs', mockJob({ Namespace, ID: `${canary}-vault`, TaskGroups }));
    for (const Name of ['unused-quota', `${canary}-quota`])
      tx.put('quotaSpecs', api.make(api.QuotaSpec, { Name, Limits: [] }));
    tx.put('namespaces', { ...must(tx.namespace(Namespace), 'namespace'), Quota: `${canary}-quota` });
  });
  const pair = { Source: `other/${other.JobID}`, Destination: `other/${other.ServiceName}` };
  const Traffic = [api.make(api.MeshTraffic, { ...pair, Direction: 'inbound' })];
  await all.cluster.call(api.Mesh_Report, { NodeID: nodeId, Allocations: 1, Traffic });
  await check(all, listCases);
});

const variable = (value: string) =>
  api.make(api.Variable, { Namespace: 'other', Path: other.Path, Items: { password: value } });
const listsVariables = readerWith(variablesOfOther('list'));

const searchCases: readonly Case[] = [
  shows(api.Search_PrefixSearch, { Context: 'nodes' }, [nodeId, readerWith(readNodes)]),
  shows(api.Search_PrefixSearch, { Context: 'node_pools' }, [canary, readerWith(readPools)]),
  shows(api.Search_PrefixSearch, { Context: 'namespaces' }, ['"other"', readers]),
  shows(api.Search_PrefixSearch, { ...everywhere, Context: 'jobs' }, [
    canary,
    inOther('list-jobs', 'read-job'),
  ]),
  shows(api.Search_PrefixSearch, { Context: 'vars' }, ['"Matches"', [readOwn]]),
  shows(api.Search_PrefixSearch, { ...everywhere, Context: 'vars' }, [other.Path, listsVariables]),
  shows(api.Variables_List, everywhere, [other.Path, listsVariables]),
  shows(api.Variables_Apply, { Namespace: 'other', Op: 'cas', Var: variable('guess') }, [
    'stored-secret',
    [variablesOfOther('write'), variablesOfOther('write', 'read')],
  ]),
];

test('searches and variables reveal only what the caller may read', async (t) => {
  const all = await region(t);
  await write(all, (tx) => tx.put('nodePools', api.make(api.NodePool, { Name: `${canary}-pool` })));
  await all.cluster.call(api.Variables_Apply, {
    Namespace: 'other',
    Op: 'set',
    Var: variable('stored-secret'),
    AuthToken: await all.token(undefined),
  });
  await check(all, searchCases);
});

const certificate = (ID: string, fields: Partial<IngressCertificateRow>): IngressCertificateRow => ({
  ID,
  Source: 'local',
  Directory: '',
  Names: [],
  CertificatePEM: '',
  SealedKey: '',
  Serial: '01',
  NotBeforeMs: 0,
  NotAfterMs: Date.UTC(2100, 0),
  RenewAtMs: 0,
  CheckAtMs: 0,
  RetryAtMs: 0,
  Failures: 0,
  Refusals: 0,
  Problem: '',
  FailingSinceMs: 0,
  Challenge: '',
  CreateIndex: 1,
  ModifyIndex: 1,
  ...fields,
});
const UIHost = 'ui.example.com';

test('the ingress status contains only the routes, certificates and nodes that the caller may read', async (t) => {
  const all = await region(t);
  await write(all, (tx) => {
    const Services = [mockService({ Tags: [`ingress.host=${canary}.test`] })];
    const TaskGroups = [mockTaskGroup({ Services })];
    tx.put('jobs', mockJob({ Namespace: 'other', ID: 'site', TaskGroups }));
    tx.put('nodes', mockNode({ Name: 'edge-node', Attributes: { [ingressNodeAttribute]: 'true' } }));
    tx.put('ingressCertificates', certificate('supplied:bought', { Source: 'supplied' }));
    updateIngressSettings(tx, { Settings: api.make(api.IngressSettings, { UIHost }) });
  });
  await check(all, [
    shows(api.Ingress_Status, everywhere, [canary, readers]),
    shows(api.Ingress_Status, {}, [UIHost, readerWith(readOperator)]),
    shows(api.Ingress_Status, {}, ['bought', readerWith(readOperator)]),
    shows(api.Ingress_Status, {}, ['edge-node', readerWith(readNodes)]),
  ]);
});

test('the preview of a stop lists only the closed routes that the caller may read', async (t) => {
  const all = await region(t);
  const Definitions = parseIngressDefinitions(`http:
  middlewares: { sso: { forwardAuth: { address: "https://own.test/" } } }
  routers: { nas: { rule: "Host(\`nas.test\`)", service: nas, middlewares: [sso] } }
  services: { nas: { loadBalancer: { servers: [{ url: "https://192.0.2.7" }] } } }`);
  await write(all, (tx) => {
    updateIngressSettings(tx, {
      Settings: api.make(api.IngressSettings, {
        TraefikTags: true,
        Definitions,
        Reservations: { 'own.test': 'own' },
      }),
    });
    const publish = (Namespace: string, middlewares: string) => {
      const { JobID, ServiceName } = ids(Namespace);
      const Name = `${Namespace}.test`;
      const Tags = [
        'traefik.enable=true',
        `traefik.http.routers.r.rule=Host(\`${Name}\`)`,
        `traefik.http.routers.r.middlewares=${middlewares}`,
      ];
      const TaskGroups = [mockTaskGroup({ Services: [mockService({ Name: ServiceName, Tags })] })];
      tx.put('jobs', mockJob({ Namespace, ID: JobID, TaskGroups }));
      return [Name, { Name, Namespace, JobID }] as const;
    };
    replaceIngressHosts(tx, new Map([publish('own', ''), publish('other', 'sso@file')]));
  });
  const stop = { Action: 'stop', JobID: own.JobID };
  await check(all, [
    shows(api.Overview_Impact, stop, [canary, readers]),
    shows(api.Overview_Impact, stop, ['nas.test', readerWith(readOperator)]),
  ]);
});

const callInOther = (Operation: string, name: string, Time: string): api.AuditEvent =>
  api.make(api.AuditEvent, { ID: Operation, Time, Operation, Object: name, Namespace: 'other', Status: 200 });

test('the overview names only the nodes, volumes, hosts and changes that the caller may read', async (t) => {
  const serverEvidence = new RecordedEvidence(new VirtualClock());
  const all = await region(t, { serverEvidence });
  const { cluster, token } = all;
  const now = cluster.clock.nowIso();
  serverEvidence.recent.add(callInOther('variable.put', other.Path, now));
  serverEvidence.recent.add(callInOther('job.dispatch', other.JobID, now));
  await write(all, (tx) => {
    tx.put('nodes', mockNode({ Name: 'giraffe', Datacenter: 'dc2', SchedulingEligibility: 'ineligible' }));
    tx.put('nodes', mockNode({ Name: 'okapi', Datacenter: 'dc3' }));
    const down = mockNode({ Datacenter: 'dc4', Status: 'down' });
    tx.put('nodes', down);
    tx.put(
      'hostVolumes',
      api.make(api.HostVolume, { Namespace: 'other', ID: other.ID, Name: canary, NodeID: down.ID }),
    );
    // Without an ingress node, nothing is ordered from this directory.
    const Settings = api.make(api.IngressSettings, { UIHost, ACMEDirectory: 'https://ca.invalid/directory' });
    updateIngressSettings(tx, { Settings });
    tx.put('ingressCertificates', certificate(UIHost, { Problem: 'the order was refused' }));
  });
  const AuthToken = await token(undefined);
  const TaskGroups = [mockTaskGroup({ Count: 1 })];
  for (const [ID, datacenter] of Object.entries({ stuck: 'dc2', placed: 'dc3' }))
    await cluster.register(mockJob({ Namespace: 'own', ID, Datacenters: [datacenter], TaskGroups }), {
      AuthToken,
    });
  await cluster.settle();
  const AllocID = must(cluster.state.allocsByJob('own', 'placed')[0], 'allocation').ID;
  await check(all, [
    shows(api.Overview_Attention, {}, [UIHost, readerWith(readOperator)]),
    shows(api.Overview_Attention, {}, ['mark giraffe eligible', readerWith(readNodes)]),
    shows(api.Overview_Attention, {}, [canary, [readNodes + readOwn, readNodes + readOther]]),
    shows(api.Job_Placement, { JobID: 'stuck' }, ['mark giraffe eligible', readerWith(readNodes)]),
    shows(api.Overview_Changes, everywhere, [other.Path, listsVariables]),
    shows(api.Overview_Changes, everywhere, [other.JobID, readers]),
    shows(api.Overview_Impact, { Action: 'stop', AllocID }, ['"To":"okapi"', readerWith(readNodes)]),
    shows(api.Overview_Impact, { Action: 'drain', NodeID: nodeId }, [
      canary,
      [readNodes + readOwn, readNodes + readOther],
    ]),
  ]);
});

const mode = { AccessMode: 'single-node-writer', AttachmentMode: 'file-system' };
const csiVolume = (Namespace: string, ID: string) =>
  api.make(api.CSIVolume, {
    Namespace,
    ID,
    Name: ID,
    PluginID: 'disks',
    ExternalID: 'external',
    RequestedCapabilities: [mode],
  });
const disk = csiVolume('other', `${canary}-disk`);
/** A volume that a node offers, but that the servers have no record of. */
const orphan = api.make(api.HostVolume, {
  ID: '44444444-aaaa-4aaa-8aaa-444444444444',
  Name: 'orphan',
  NodeID: nodeId,
  HostPath: '/srv/orphan',
  RequestedCapabilities: [mode],
});
const hostVolumeWriters = inOther('host-volume-write');
const restoreOfOther = { Restore: { VolumeID: other.ID, Node: '', Backup: '' } };

const volumeCases: readonly Case[] = [
  shows(api.CSIVolume_List, everywhere, [canary, inOther('csi-list-volume')]),
  shows(api.CSIVolume_Get, { Namespace: 'other', ID: disk.ID }, [
    other.JobID,
    [may('other', 'csi-read-volume') + readPlugins, readOther + readPlugins],
  ]),
  shows(api.CSIPlugin_Get, { ID: 'disks' }, [other.JobID, [readOwn + readPlugins, readOther + readPlugins]]),
  shows(
    api.CSIVolume_Unpublish,
    { Namespace: 'other', VolumeID: disk.ID, Claim: api.make(api.CSIVolumeClaim, { NodeID: 'elsewhere' }) },
    ['is not attached', inOther('csi-write-volume')],
  ),
  shows(api.HostVolume_Get, { ID: other.ID }, [canary, hostVolumeWriters]),
  shows(api.HostVolume_List, everywhere, [canary, hostVolumeWriters]),
  shows(api.Backup_List, everywhere, [canary, inOther('host-volume-read')]),
  shows(api.Backup_List, everywhere, ['cluster state', [may('*', 'host-volume-read'), readOperator]]),
  shows(api.Backup_GetOperation, { ID: 'other' }, [canary, inOther('host-volume-read')]),
  shows(api.Backup_GetOperation, { ID: 'all' }, [canary, [may('*', 'host-volume-read'), readOperator]]),
  ...[api.Backup_Run, api.Backup_Verify].flatMap((method: api.RpcMethod): Case[] => {
    const of = (VolumeIDs: string[], rules: Rules): Case => ({
      method,
      rules,
      marker: 'has no backup target',
      args: { Selection: { VolumeIDs } },
    });
    return [
      of([other.ID], inOther('host-volume-create')),
      of([], [may('*', 'host-volume-write'), 'operator { capabilities = ["snapshot-save"] }']),
    ];
  }),
  shows(api.Backup_Rehearse, { Selection: { VolumeIDs: [other.ID] } }, [
    'has no backup target',
    [may('*', 'host-volume-create'), may('*', 'host-volume-create', 'submit-job')],
  ]),
  shows(api.Backup_RestoreVolume, restoreOfOther, ['has no backup', hostVolumeWriters]),
  // The volume has no plugin, so its directory is an operator's.
  shows(api.Backup_RestoreVolume, restoreOfOther, [
    'has no backup',
    [may('*', 'host-volume-create', 'host-volume-delete'), may('*', 'host-volume-write')],
  ]),
  shows(api.Backup_Clone, { Clone: { ...restoreOfOther.Restore, As: 'copy' } }, [
    'has no backup',
    [may('*', 'host-volume-write'), `${may('*', 'host-volume-write')}\nhost_volume "*" { policy = "read" }`],
  ]),
  ...[
    { Namespace: 'own', FromNamespace: 'other' },
    { Namespace: 'other', FromNamespace: 'own' },
  ].map(({ Namespace, FromNamespace }) =>
    shows(
      api.Backup_Seed,
      { Namespace, Seed: { JobID: 'absent', FromJobID: 'absent', FromNamespace, AsIs: [] } },
      [
        'has no project or job',
        [may('own', 'host-volume-write') + may('other', 'host-volume-read'), may('*', 'host-volume-write')],
      ],
    ),
  ),
  shows(api.Backup_Drain, { Drain: api.make(api.VolumeDrain, { NodeID: 'removed' }) }, [
    canary,
    [
      `node { policy = "write" }\n${may('*', 'host-volume-register')}`,
      `node { policy = "write" }\n${may('*', 'host-volume-write')}`,
    ],
  ]),
  shows(api.Backup_Dismiss, { VolumeID: other.ID }, [written, hostVolumeWriters]),
  shows(api.Backup_MoveVolume, { Move: { VolumeID: other.ID, Node: '' } }, [canary, hostVolumeWriters]),
  shows(api.TaskGroupHostVolumeClaim_List, everywhere, [canary, hostVolumeWriters]),
  shows(api.TaskGroupHostVolumeClaim_Delete, { ClaimID: 'claim' }, [written, hostVolumeWriters]),
  shows(api.HostVolume_Delete, { VolumeID: other.ID, Force: true }, [written, hostVolumeWriters]),
  // Only a management token gets as far as asking the node, which is not connected.
  shows(api.HostVolume_Register, { Volume: orphan }, [
    'could not provide the volume',
    [may('own', 'host-volume-write')],
  ]),
];

test('volumes, their claims and their allocations need a permission in their own namespace', async (t) => {
  const all = await region(t);
  await write(all, (tx) => {
    const Namespace = 'other';
    const { ID, JobID, AllocID } = other;
    const CSINodePlugins = { disks: api.make(api.CSIInfo, { PluginID: 'disks', AllocID }) };
    const HostVolumes = { orphan: { ID: orphan.ID, Name: 'orphan', Path: orphan.HostPath, ReadOnly: false } };
    tx.put('nodes', { ...must(tx.node(nodeId), 'node'), CSINodePlugins, HostVolumes });
    putCsiVolume(tx, { Namespace, ID: disk.ID, Volume: disk, SealedSecrets: '' });
    tx.put('csiClaims', {
      ...mode,
      ReadOnly: false,
      Namespace,
      VolumeID: disk.ID,
      AllocID,
      NodeID: nodeId,
      ExternalNodeID: '',
      CreateIndex: tx.index,
      ModifyIndex: tx.index,
      State: 'published',
    });
    tx.put('hostVolumes', api.make(api.HostVolume, { Namespace, ID, Name: canary, NodeID: 'removed' }));
    const ended = { Kind: 'backup', Subject: canary, Status: 'failed' };
    tx.put('backupOperations', api.make(api.BackupOperation, { ...ended, ID: 'other', Namespace }));
    tx.put('backupOperations', api.make(api.BackupOperation, { ...ended, ID: 'all' }));
    // Makes operations of them.
    tx.delete('schema', 'version');
    migrate(tx);
    tx.put('volumeClaims', api.make(api.TaskGroupHostVolumeClaim, { Namespace, ID: 'claim', JobID }));
  });
  await check(all, volumeCases);
});

test("a project, its volumes and a run's streams each need their own permission", async (t) => {
  const all = await region(t);
  const job = { ...mockProjectJob('one'), Namespace: 'own' };
  await write(all, (tx) => {
    const Tasks = [mockTask({ VolumeMounts: [api.make(api.VolumeMount, { Volume: 'data' })] })];
    const Volumes = { data: api.make(api.VolumeRequest, { Type: 'host', Source: 'data' }) };
    tx.put('jobs', job);
    tx.put('jobs', {
      ...job,
      Namespace: 'other',
      ID: canary,
      TaskGroups: [mockTaskGroup({ Tasks, Volumes })],
    });
    tx.put('hostVolumes', api.make(api.HostVolume, { Namespace: 'other', ID: other.ID, Name: 'data' }));
    tx.put('nodes', mockNode({ Attributes: { ...seraiAttributes, ...featureAttribute('attach') } }));
  });
  const submitterWith = (capability: string): Rules => [
    may('own', 'read-job', 'submit-job') + may('other', capability),
    may('own', 'read-job', 'submit-job', capability),
  ];
  const Run = api.make(api.ServiceRun, { Service: 'web', Attach: true });
  await check(all, [
    shows(api.Project_List, everywhere, [canary, readers]),
    shows(api.Project_Get, { Namespace: 'other', JobID: canary }, [
      other.ID,
      [readOther + may('own', 'host-volume-read'), may('other', 'read-job', 'host-volume-read')],
    ]),
    shows(api.Project_Run, { JobID: job.ID, Run }, ['"IsAttached":true', submitterWith('alloc-exec')]),
    shows(api.Project_Down, { JobID: job.ID, Purge: true }, [
      'Delete the volumes',
      submitterWith('host-volume-read'),
    ]),
  ]);
});

/** The intention that the namespace `own` already has. */
const intention = api.make(api.MeshIntention, {
  SourceName: own.JobID,
  DestinationName: own.ServiceName,
  Action: 'allow',
});
const applying = (Source: string, object: Partial<api.ApplyObject>, DryRun = true) => ({
  Apply: api.make(api.ApplyRequest, {
    Source,
    Objects: [api.make(api.ApplyObject, { Path: 'object.hcl', ...object })],
    DryRun,
  }),
});
const createdByFirst = (
  object: Pick<AppliedObjectRow, 'Kind' | 'Namespace' | 'ID' | 'CreatedAt'>,
): AppliedObjectRow => ({
  Owner: 'own/first',
  Declared: true,
  RanDigest: '',
  RolledBack: [],
  CreateIndex: 1,
  ModifyIndex: 1,
  ...object,
});

test('a plan reveals neither unreadable objects to prune nor, to a reader, differing mount options', async (t) => {
  const all = await region(t);
  const volume = csiVolume('own', 'data');
  await write(all, (tx) => {
    const CreatedAt = must(tx.job('other', other.JobID), 'job').CreateIndex;
    tx.put('appliedObjects', createdByFirst({ Kind: 'job', Namespace: 'other', ID: other.JobID, CreatedAt }));
    const Volume = { ...volume, MountOptions: { FSType: 'ext4', MountFlags: ['password=secret'] } };
    putCsiVolume(tx, { Namespace: 'own', ID: volume.ID, Volume, SealedSecrets: '' });
  });
  await check(all, [
    shows(api.Apply_Run, applying('first', { Kind: 'intention', Spec: intention }), [canary, readers]),
    shows(api.Apply_Run, applying('second', { Kind: 'csi-volume', Spec: volume }), [
      'MountOptions changed',
      [readOwn + readPlugins, may('own', 'read-job', 'csi-write-volume') + readPlugins],
    ]),
  ]);
});

test('a reader cannot keep an object from being pruned by declaring it in another source', async (t) => {
  const all = await region(t);
  const { cluster, token } = all;
  await write(all, (tx) => {
    const CreatedAt = must(tx.get('meshIntentions', own.ID), 'intention').CreateIndex;
    const ID = `${own.ServiceName} from own/${own.JobID}`;
    tx.put('appliedObjects', createdByFirst({ Kind: 'intention', Namespace: 'own', ID, CreatedAt }));
  });
  const recordsAfter = async (rules: string): Promise<number> => {
    const args = applying('second', { Kind: 'intention', Spec: intention }, false);
    await cluster.call(api.Apply_Run, { ...args, Namespace: 'own', AuthToken: await token(rules) });
    return cluster.state.byIndex('appliedObjects', 'owner', 'own/second').length;
  };
  assert.equal(await recordsAfter(readOwn), 0);
  assert.equal(await recordsAfter(may('own', 'read-job', 'submit-job')), 1);
});

test('a sync does not return a Git source that replaced its own in another namespace meanwhile', async (t) => {
  const all = await region(t);
  const { cluster, token } = all;
  let Namespace = 'own';
  const put = async (): Promise<void> => {
    await write(all, (tx) => tx.put('gitSources', gitSource({ Name: 'apps', Namespace })));
  };
  await put();
  t.mock.method(cluster.server.context, 'syncGitSource', put);
  const args = { Name: 'apps', Namespace, AuthToken: await token(may('own', 'read-job', 'submit-job')) };
  assert.equal((await cluster.call(api.GitSource_Sync, args)).Source.Namespace, 'own');
  Namespace = 'other';
  await assert.rejects(cluster.call(api.GitSource_Sync, args), /Git source "apps" not found/);
});

test("the catalog's anonymous token grants no access to intentions through the main API", async (t) => {
  const all = await region(t);
  const { cluster } = all;
  await write(all, (tx) => {
    const Policies = [{ ID: managementPolicy.ID, Name: managementPolicy.Name }];
    tx.put('catalogTokens', { ...must(tokenById(tx, api.consulAnonymousTokenId), 'token'), Policies });
    tx.put('aclPolicies', api.make(api.ACLPolicy, { Name: 'anonymous', Rules: readOwn }));
  });
  const destinations = ({ Intentions }: { readonly Intentions: readonly api.MeshIntention[] | null }) =>
    Intentions?.map(({ DestinationNS }) => DestinationNS).sort();
  assert.deepEqual(destinations(await cluster.call(api.Mesh_ListIntentions, everywhere)), ['other', 'own']);
  assert.deepEqual(destinations(await cluster.call(api.Mesh_ReadIntentions, everywhere)), ['own']);
  const change = { Namespace: 'own', Mode: 'upsert', Intentions: [intention] };
  await assert.rejects(cluster.call(api.Mesh_WriteIntentions, change), /Permission denied/);
});

test('a blocking query of the catalog ends as soon as its token is deleted', async (t) => {
  const all = await region(t);
  const { cluster, token } = all;
  const AuthToken = await token(undefined);
  let outcome = 'waiting';
  void cluster.call(api.KVS_Read, { Key: 'key', MinQueryIndex: 1_000_000, AuthToken }).then(
    () => {
      outcome = 'answered';
    },
    (error: unknown) => {
      outcome = AppError.from(error).message;
    },
  );
  await cluster.settle();
  assert.match(outcome, /^waiting$/);
  await write(all, (tx) => tx.delete('aclTokens', AuthToken));
  await cluster.settle();
  assert.match(outcome, /ACL not found/);
});

test('a response or a frame is withheld if its handler checked no permission', async (t) => {
  const { cluster, token } = await region(t);
  const args = { ...everywhere, Region: 'global', AuthToken: await token(readOwn) };
  const openStream = async (): Promise<void> => {
    const request = api.make(api.Event_Stream.request, { ...args, Topics: { Job: ['*'] } });
    const stream = await cluster.rpc.stream(api.Event_Stream, request);
    const first = await stream.frames()[Symbol.asyncIterator]().next();
    stream.close();
    const error = first.done ? undefined : frameError(first.value);
    if (error) throw error;
  };
  await cluster.call(api.Eval_Count, args);
  await openStream();
  t.mock.method(AccessGuard.prototype, 'listFilter', () => () => true);
  t.mock.method(AccessGuard.prototype, 'require', () => undefined);
  await assert.rejects(cluster.call(api.Eval_Count, args), /did not check the permissions/);
  await assert.rejects(openStream(), /did not check the permissions/);
});

test("the cluster network explains another namespace's names only to its readers, and tries any port only with alloc-exec", async (t) => {
  const all = await region(t);
  await write(all, (tx) => {
    const Blocks = ['10.56.0.0/26'];
    tx.put('networkMembers', {
      ID: nodeId,
      PublicKey: '',
      Endpoints: [],
      Relay: false,
      Observed: '',
      Paths: [],
      Blocks,
    });
    for (const [at, Namespace] of ['own', 'other'].entries())
      tx.put('networkAddresses', {
        Namespace,
        AllocID: ids(Namespace).AllocID,
        NodeID: nodeId,
        Address: `10.56.0.${at + 5}`,
        Networks: ['default'],
        Services: [],
        Aliases: [`db-of-${Namespace}`],
        CreateIndex: 1,
      });
  });
  const question = { AllocID: ids('own').AllocID, Target: 'db-of-other' };
  await check(all, [
    shows(api.Network_Explain, question, ['it is in namespace', readers]),
    // The node is not connected, so a trial gets no response.
    shows(api.Network_Explain, { ...question, Target: '10.56.0.5:22' }, [
      'did not respond',
      [readOwn + may('other', 'alloc-exec'), may('own', 'read-job', 'alloc-exec')],
    ]),
  ]);
});

test('only a management token turns the confinement of tenants off', async (t) => {
  const Config = api.make(api.SchedulerConfiguration, { ConfineTenants: false });
  const rules: Rules = ['operator { policy = "write" }'];
  await check(await region(t), [
    shows(api.Operator_SchedulerSetConfiguration, { Config }, ['"Index"', rules]),
  ]);
});
