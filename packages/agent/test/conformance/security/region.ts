// SPDX-License-Identifier: MPL-2.0
// A server with ACLs and one object of every kind in the namespaces `own` and `other`. The objects in `other` have
// distinctive names, so that any leak into a response is detectable.

import type { TestContext } from 'node:test';
import {
  ACLPolicy,
  ACLToken,
  Deployment,
  MeshIntention,
  make,
  Namespace,
  NodePool,
  type RequestOf,
  type RpcMethod,
  ScalingPolicy,
  ServiceRegistration,
  Variable,
} from '@serai/api';
import { noAcls, type ServerDependencies } from '#server';
import { secretHash, type Tx, upsertAclTokens } from '#state';
import { mockAlloc, mockEval, mockJob, mockNode, TestCluster } from '#testing';

/** Appears in the name of every object in the namespace `other`. */
export const canary = 'zebra';

export const ids = (namespace: string) => {
  const digit = namespace === 'own' ? '1' : '2';
  const uuid = (kind: number): string => `${digit.repeat(8)}-aaaa-4aaa-8aaa-${String(kind).repeat(12)}`;
  const mark = namespace === 'own' ? 'horse' : canary;
  return {
    JobID: `${mark}-job`,
    AllocID: uuid(1),
    EvalID: uuid(2),
    DeploymentID: uuid(3),
    ID: uuid(4),
    ServiceName: `${mark}-service`,
    Path: `${mark}/variable`,
  };
};

export const nodeId = '33333333-aaaa-4aaa-8aaa-333333333333';

function fill(tx: Tx, namespace: string): void {
  const { JobID, AllocID, EvalID, DeploymentID, ID, ServiceName } = ids(namespace);
  const of = { Namespace: namespace, JobID };
  tx.put('namespaces', make(Namespace, { Name: namespace, Description: `of ${JobID}` }));
  const job = mockJob({ Namespace: namespace, ID: JobID, Name: JobID });
  tx.put('jobs', job);
  tx.put('evals', mockEval({ ...of, ID: EvalID }));
  const alloc = {
    ...of,
    ID: AllocID,
    EvalID,
    DeploymentID,
    Job: job,
    NodeID: nodeId,
    Name: `${JobID}.web[0]`,
  };
  tx.put('allocs', mockAlloc(alloc));
  tx.put('deployments', make(Deployment, { ...of, ID: DeploymentID, Status: 'running' }));
  const Target = { Namespace: namespace, Job: JobID };
  tx.put('scalingPolicies', make(ScalingPolicy, { ID, Target }));
  tx.put('services', make(ServiceRegistration, { ...of, ID, ServiceName, AllocID, NodeID: nodeId }));
  const source = { SourceNS: namespace, SourceName: JobID };
  const destination = { DestinationNS: namespace, DestinationName: ServiceName };
  tx.put('meshIntentions', make(MeshIntention, { ID, ...source, ...destination, Action: 'allow' }));
}

export interface Region {
  readonly cluster: TestCluster;
  /** Returns the secret of a token with these rules, or of a management token if they are undefined. */
  token(rules: string | undefined): Promise<string>;
}

export async function region(
  t: TestContext,
  dependencies: Pick<ServerDependencies, 'serverEvidence'> = {},
): Promise<Region> {
  const options = { acl: { ...noAcls, enabled: true } };
  const cluster = await TestCluster.start(t, { options, dependencies });
  const write = (operation: (tx: Tx) => unknown) => cluster.server.context.writes.write('test', operation);
  await write((tx) => {
    tx.put('nodes', mockNode({ ID: nodeId, Name: 'node' }));
    fill(tx, 'own');
    fill(tx, 'other');
  });
  let made = 0;
  return {
    cluster,
    token: async (rules) => {
      const name = `token-${made++}`;
      const rights = rules === undefined ? { Type: 'management' } : { Type: 'client', Policies: [name] };
      const { SecretID: _, ...row } = make(ACLToken, { AccessorID: name, Name: name, ...rights });
      await write((tx) => {
        if (rules !== undefined) tx.put('aclPolicies', make(ACLPolicy, { Name: name, Rules: rules }));
        upsertAclTokens(tx, [{ ...row, SecretHash: secretHash(name) }]);
      });
      return name;
    },
  };
}

/** Returns arguments that identify a namespace's objects in every way that a request can. */
export function argsFor<M extends RpcMethod>(
  method: M,
  of: { readonly objects: string; readonly namespace: string; readonly token: string },
): RequestOf<M> {
  const known = ids(of.objects);
  const all: Record<string, unknown> = {
    ...known,
    Region: 'global',
    Namespace: of.namespace,
    AuthToken: of.token,
    NodeID: nodeId,
    NodeIDs: [nodeId],
    Job: mockJob({ ID: known.JobID, Namespace: of.objects }),
    Jobs: [{ Namespace: of.objects, ID: known.JobID }],
    Names: ['default'],
    Name: of.objects,
    Namespaces: [make(Namespace, { Name: of.objects })],
    NodePools: [make(NodePool, { Name: 'pool' })],
    Var: make(Variable, { Namespace: of.objects, Path: known.Path }),
    Source: `${of.objects}/${known.JobID}`,
    Destination: `${of.objects}/${known.ServiceName}`,
    Op: 'delete',
    Text: 'zeb',
    Context: 'all',
    Target: { Group: 'web' },
    Topics: { Job: ['*'], Allocation: ['*'], Evaluation: ['*'], Deployment: ['*'], Service: ['*'] },
  };
  const empty = make(method.request, {}) as Readonly<Record<string, unknown>>;
  const fitting = Object.entries(all).filter(([name, value]) => {
    if (!(name in empty)) return false;
    const zero = empty[name];
    return zero === null || typeof zero === typeof value;
  });
  return make(method.request, Object.fromEntries(fitting) as never) as RequestOf<M>;
}
