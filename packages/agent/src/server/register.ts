// SPDX-License-Identifier: MPL-2.0
// All endpoints of a server, in one list.

import type { CatalogTask, ReplyOf, RequestOf, RpcMethod } from '@serai/api';
import { AppError } from '#base';
import { hasRole } from '#pki';
import type { Router, RpcStream } from '#rpc';
import { accessEndpoints } from './acl/access-endpoints.ts';
import { aclEndpoints } from './acl/acl-endpoints.ts';
import { allocEndpoints } from './allocs/alloc-endpoints.ts';
import { clientForwardEndpoints, clientForwardStreams } from './allocs/client-forward.ts';
import { dependencyEndpoint } from './allocs/dependency-endpoint.ts';
import { gitSourceEndpoints } from './apply/git-endpoints.ts';
import { applyEndpoint } from './apply/run.ts';
import { auditEndpoints } from './audit/endpoints.ts';
import { auditDeniedCall, withAudit, withSource } from './authz/audit-calls.ts';
import { AccessGuard } from './authz/guard.ts';
import type { IncomingCall } from './authz/incoming-call.ts';
import { nodeSecretError, peerCertificateError } from './authz/peer-access.ts';
import { withoutStaleSecrets } from './authz/secret-reads.ts';
import { backupEndpoints, backupStream } from './backup/endpoints.ts';
import { agentEndpoints, agentStreams } from './cluster/agent-endpoints.ts';
import { etcdUpgradeEndpoints } from './cluster/etcd-upgrade.ts';
import { raftPeerEndpoints } from './cluster/raft-peer-endpoints.ts';
import { statusEndpoints } from './cluster/status-endpoints.ts';
import { withCatalogRegion } from './consul/datacenters.ts';
import { catalogEndpoints } from './consul/endpoints.ts';
import type { ServerContext } from './context.ts';
import type { Endpoint, StreamEndpoint } from './core/endpoint.ts';
import { namespaceOf } from './core/query.ts';
import { deploymentReadEndpoints } from './deployments/deployment-reads.ts';
import { deploymentWriteEndpoints } from './deployments/deployment-writes.ts';
import { jobRestartEndpoint } from './deployments/restart-endpoint.ts';
import { drainEndpoints } from './drain/endpoints.ts';
import { evalEndpoints } from './evals/eval-endpoints.ts';
import { eventEndpoints } from './events/event-stream.ts';
import { imageEndpoints, imageUploadEndpoint } from './images/endpoints.ts';
import { ingressEndpoints } from './ingress/endpoints.ts';
import { jobActionEndpoints } from './jobs/job-actions.ts';
import { jobPlanEndpoints } from './jobs/job-plan.ts';
import { jobReadEndpoints } from './jobs/job-reads.ts';
import { jobStatusesEndpoints } from './jobs/job-statuses.ts';
import { jobTagEndpoints } from './jobs/job-tag.ts';
import { jobWriteEndpoints } from './jobs/job-writes.ts';
import { launchEndpoints } from './jobs/launch/launch-endpoints.ts';
import { scalingEndpoints } from './jobs/scaling.ts';
import { keyringEndpoints } from './keyring/keyring-endpoints.ts';
import { logSearchEndpoint } from './logs/endpoints.ts';
import { machineEndpoints } from './machines/endpoints.ts';
import { meshEndpoints } from './mesh/endpoints.ts';
import { importEndpoints } from './migrate/import-endpoint.ts';
import { hasJwt, withNodeSecret } from './migrate/node-identity.ts';
import { downloadEndpoint } from './moves/download.ts';
import { moveEndpoints } from './moves/endpoints.ts';
import { namespaceEndpoints } from './namespaces/namespace-endpoints.ts';
import { networkEndpoints } from './network/endpoints.ts';
import { explainEndpoint } from './network/explain-endpoint.ts';
import { incomingEndpoints } from './network/incoming.ts';
import { nodePoolEndpoints } from './node-pools/node-pool-endpoints.ts';
import { introductionEndpoints } from './nodes/node-introduction.ts';
import { nodeOperationEndpoints } from './nodes/node-operations.ts';
import { nodeReadEndpoints } from './nodes/node-reads.ts';
import { nodeRegistrationEndpoints } from './nodes/node-registration.ts';
import { nodeReportEndpoints } from './nodes/node-reports.ts';
import { notifyEndpoints } from './notify/endpoints.ts';
import { operationEndpoints } from './operations/endpoints.ts';
import { operatorEndpoints, snapshotEndpoints } from './operator/operator-endpoints.ts';
import { overviewEndpoints } from './overview/endpoints.ts';
import { caEndpoints } from './pki/endpoints/ca-endpoints.ts';
import { certificateEndpoints } from './pki/endpoints/certificate-endpoints.ts';
import { joinCheckEndpoints } from './pki/endpoints/join-check-endpoints.ts';
import { joinEndpoints } from './pki/endpoints/join-endpoints.ts';
import { serverJoinEndpoints } from './pki/endpoints/server-join-endpoints.ts';
import { joinTokenEndpoints } from './pki/endpoints/token-endpoints.ts';
import { postureEndpoints } from './posture/endpoints.ts';
import { projectEndpoints } from './projects/endpoints.ts';
import { quotaEndpoints } from './quotas/quota-endpoints.ts';
import { rebalanceEndpoints } from './rebalance/endpoints.ts';
import { rebootEndpoints } from './reboot/endpoints.ts';
import { retirementEndpoints } from './retirement/endpoints.ts';
import { searchEndpoints } from './search/search-endpoints.ts';
import { sentinelEndpoints } from './sentinel/endpoints.ts';
import { serviceEndpoints } from './services/service-endpoints.ts';
import { stolenEndpoints } from './stolen/endpoints.ts';
import { usageEndpoints } from './usage/endpoints.ts';
import { variableEndpoints } from './variables/variable-endpoints.ts';
import { vaultEndpoints } from './vault/derive-tokens.ts';
import { csiEndpoints } from './volumes/csi/endpoints.ts';
import { volumeEndpoints } from './volumes/volume-endpoints.ts';

/** Returns all request-response RPC endpoints of a server. */
export function serverEndpoints(context: ServerContext): readonly Endpoint[] {
  return [
    ...statusEndpoints(context),
    ...accessEndpoints(context),
    ...namespaceEndpoints(context),
    ...nodePoolEndpoints(context),
    ...quotaEndpoints(context),
    ...sentinelEndpoints(context),
    ...postureEndpoints(context),
    ...auditEndpoints(context),
    ...overviewEndpoints(context),
    ...rebalanceEndpoints(context),
    ...usageEndpoints(context),
    logSearchEndpoint(context),
    ...jobReadEndpoints(context),
    ...jobWriteEndpoints(context),
    ...jobActionEndpoints(context),
    ...jobStatusesEndpoints(context),
    ...jobTagEndpoints(context),
    ...jobPlanEndpoints(context),
    ...launchEndpoints(context),
    ...evalEndpoints(context),
    ...allocEndpoints(context),
    ...deploymentReadEndpoints(context),
    ...deploymentWriteEndpoints(context),
    jobRestartEndpoint(context),
    ...nodeReadEndpoints(context),
    ...nodeRegistrationEndpoints(context),
    ...nodeReportEndpoints(context),
    ...introductionEndpoints(context),
    ...nodeOperationEndpoints(context),
    ...machineEndpoints(context),
    ...rebootEndpoints(context),
    ...retirementEndpoints(context),
    ...operatorEndpoints(context),
    ...raftPeerEndpoints(context),
    ...etcdUpgradeEndpoints(context),
    ...searchEndpoints(context),
    ...scalingEndpoints(context),
    ...serviceEndpoints(context),
    ...certificateEndpoints(context),
    ...caEndpoints(context),
    ...stolenEndpoints(context),
    ...joinTokenEndpoints(context),
    ...projectEndpoints(context),
    ...variableEndpoints(context),
    ...volumeEndpoints(context),
    ...csiEndpoints(context),
    ...operationEndpoints(context),
    ...backupEndpoints(context),
    ...moveEndpoints(context),
    ...drainEndpoints(context),
    ...keyringEndpoints(context),
    ...vaultEndpoints(context),
    ...clientForwardEndpoints(context),
    dependencyEndpoint(context),
    ...agentEndpoints(context),
    ...serverJoinEndpoints(context),
    ...aclEndpoints(context),
    ...catalogEndpoints(context),
    ...meshEndpoints(context),
    ...ingressEndpoints(context),
    ...networkEndpoints(context),
    ...incomingEndpoints(context),
    explainEndpoint(context),
    ...imageEndpoints(context),
    ...notifyEndpoints(context),
    applyEndpoint(context),
    ...gitSourceEndpoints(context),
  ];
}

/** Returns all streaming RPC endpoints of a server. */
export function serverStreams(context: ServerContext): readonly StreamEndpoint[] {
  return [
    ...snapshotEndpoints(context),
    ...importEndpoints(context),
    imageUploadEndpoint(context),
    ...clientForwardStreams(context),
    backupStream(context),
    downloadEndpoint(context),
    ...eventEndpoints(context),
    ...agentStreams(context),
  ];
}

/** Registers every endpoint on the router, wrapped with peer checks, forwarding, auditing, ACLs and rate limits. */
export function registerEndpoints(router: Router, context: ServerContext): void {
  for (const { method, handler } of serverEndpoints(context)) {
    const metric = metricName(method.name);
    router.handle(method, async (request, rpc) => {
      const startMs = context.clock.monotonicMs();
      try {
        if (context.oldCopy.isInUse) await context.oldCopy.admit(method, rpc.signal);
        const given = hasJwt(request)
          ? await withNodeSecret(context, { method, request, signal: rpc.signal })
          : request;
        const sent = { method, args: withCatalogRegion(context, method, given), rpc };
        const args = admittedArgs(context, sent);
        const of = { method, args, rpc };
        checkPeer(context, of);
        const answer = async (guard: AccessGuard): Promise<unknown> => {
          guard.enter();
          context.rates.check(of, guard);
          const reply = waits(args)
            ? await context.reauthorizer.run(guard, rpc.signal, async (signal) =>
                handler(args, { ...rpc, signal, guard }),
              )
            : await handler(args, { ...rpc, guard });
          guard.leave();
          return reply;
        };
        return (await context.servers.dispatch(of, () =>
          withAudit(context, { ...of, guard: guardOf(context, of) }, answer),
        )) as ReplyOf<RpcMethod>;
      } finally {
        context.metrics.sample(metric, context.clock.monotonicMs() - startMs);
      }
    });
  }
  for (const { method, handler } of serverStreams(context)) {
    router.handleStream(method, async (request, stream, rpc) => {
      if (context.oldCopy.isInUse) await context.oldCopy.admit(method, rpc.signal);
      const sent = { method, args: request, rpc };
      const args = admittedArgs(context, sent);
      const of = { method, args, rpc };
      checkPeer(context, of);
      const answer = async (guard: AccessGuard, running: Running): Promise<void> => {
        guard.enter();
        context.rates.check(of, guard);
        await context.reauthorizer.run(guard, rpc.signal, async (signal) => {
          await handler(args, guardedStream(stream, guard, running), { ...rpc, signal, guard });
        });
      };
      await context.servers.dispatchStream({ ...of, stream }, () =>
        withAudit(context, { ...of, guard: guardOf(context, of) }, answer),
      );
    });
  }
}

/** Returns a call's arguments without what its caller may not decide: a stale read of a secret, and its own source. */
function admittedArgs<Args>(context: ServerContext, call: IncomingCall & { readonly args: Args }): Args {
  const args = withoutStaleSecrets<Args>(call, () => guardOf(context, call));
  return withSource(call, args, isFromServer(context, call));
}

const isFromServer = (context: ServerContext, { rpc }: IncomingCall): boolean =>
  rpc.peer !== undefined && context.verifyNames() && hasRole(rpc.peer, 'server', context.options.region);

function guardOf(context: ServerContext, { method, args, rpc }: IncomingCall): AccessGuard {
  const {
    AuthToken = '',
    Namespace = '',
    Task,
  } = args as {
    readonly AuthToken?: string;
    readonly Namespace?: string;
    /** Other methods use this field for a task's name. */
    readonly Task?: CatalogTask | string;
  };
  // The caller of a catalog read for a task is that task, not the agent whose default token accompanies it.
  const token = (typeof Task === 'object' && Task?.Identity) || AuthToken;
  const fromServer = isFromServer(context, { method, args, rpc });
  const namespace = namespaceOf({ Namespace });
  return new AccessGuard({ method, token, namespace, rpc, fromServer }, context);
}

/** Whether the call is a blocking query, during which the caller's permissions can change. */
function waits(args: unknown): boolean {
  return ((args as { MinQueryIndex?: number }).MinQueryIndex ?? 0) > 0;
}

type Running = (frame: unknown) => Promise<void> | undefined;

/** Wraps a stream so that no frame is sent before the handler has checked permissions, and the call is recorded. */
function guardedStream(stream: RpcStream, guard: AccessGuard, running: Running): RpcStream {
  return {
    send: (frame) => {
      guard.leave();
      return running(frame)?.then(() => stream.send(frame)) ?? stream.send(frame);
    },
    frames: () => stream.frames(),
    close: () => stream.close(),
  };
}

/**
 * Registers the RPC endpoints with which a machine that joins the cluster gets its certificate. They are the only ones
 * available on its connection, which has no client certificate.
 */
export function registerJoin(router: Router, context: ServerContext): void {
  for (const { method, handler } of [...joinEndpoints(context), ...joinCheckEndpoints(context)]) {
    router.handle(method, async (args, rpc) => {
      const startMs = context.clock.monotonicMs();
      try {
        // A joining agent may not know the region yet.
        if ((args as { Region?: string }).Region !== '') checkRegion(context, args);
        const of = { method, args: withSource({ method, rpc }, args, false), rpc };
        const answer = async (guard: AccessGuard): Promise<unknown> => handler(args, { ...rpc, guard });
        const local = () => withAudit(context, { ...of, guard: guardOf(context, of) }, answer);
        return (await (method.access.place === 'here'
          ? local()
          : context.servers.atLeader(of, local))) as ReplyOf<RpcMethod>;
      } finally {
        context.metrics.sample(metricName(method.name), context.clock.monotonicMs() - startMs);
      }
    });
  }
}

/** Throws if the peer's certificate or node secret doesn't allow the call. */
function checkPeer(context: ServerContext, call: IncomingCall): void {
  const denial = peerError(context, call);
  if (!denial) return;
  context.log.warn('rpc call refused', {
    method: call.method.name,
    remote: call.rpc.remoteAddress,
    reason: denial.message,
  });
  auditDeniedCall(context, call, denial);
  throw denial;
}

function peerError(context: ServerContext, { method, args, rpc }: IncomingCall): AppError | undefined {
  const { peer } = rpc;
  const call = { method, args, boundNode: rpc.boundNode?.() };
  const rules = {
    region: context.options.region,
    nodeSecret: (nodeId: string) => context.store.snapshot().node(nodeId)?.SecretID,
    nodeOf: (allocId: string) => context.store.snapshot().alloc(allocId)?.NodeID,
  };
  if (peer && context.verifyNames()) return peerCertificateError({ ...call, peer }, rules);
  return context.authorizer.enabled && rpc.origin === 'network' ? nodeSecretError(call, rules) : undefined;
}

function checkRegion(context: ServerContext, args: unknown): void {
  const { Region: region } = args as Partial<RequestOf<RpcMethod> & { Region: string }>;
  if (region === undefined || region === context.options.region) return;
  if (region === '') throw new AppError('invalid', 'missing region for target RPC', { status: 500 });
  throw new AppError('unavailable', 'No path to region');
}

/** Where Nomad's metric is not named for the method. */
const otherNames: Readonly<Record<string, string>> = {
  'ACL.DeleteAuthMethods': 'ACL.DeleteAuthMethodsByName',
  'ACL.DeleteRolesByID': 'ACL.DeleteRoles',
  'ACL.GetAuthMethod': 'ACL.GetAuthMethodName',
  'ACL.GetRoleByID': 'ACL.GetRoleID',
  'ACL.GetRoleByName': 'ACL.GetRoleName',
  'ACL.GetRolesByID': 'ACL.GetRolesID',
  'Allocations.Exec': 'Alloc.Exec',
  'Job.Summary': 'JobSummary.GetJobSummary',
  'Namespace.ListNamespaces': 'Namespace.ListNamespace',
  'NodeMeta.Apply': 'ClientMeta.Apply',
  'NodeMeta.Read': 'ClientMeta.Read',
  'ServiceRegistration.DeleteByID': 'ServiceRegistration.DeleteID',
  'ServiceRegistration.DeleteByNodeID': 'ServiceRegistration.DeleteNodeID',
};

/** Returns an RPC method's timing metric, such as `nomad.nomad.job.get_job_versions` for `Job.GetJobVersions`. */
export function metricName(method: string): string {
  const [service = '', name = ''] = (otherNames[method] ?? method).split('.');
  const snake = (text: string): string => text.replace(/([a-z0-9])([A-Z])/g, '$1_$2').toLowerCase();
  return `nomad.nomad.${service === 'Node' ? 'client' : snake(service)}.${snake(name)}`;
}
