// SPDX-License-Identifier: MPL-2.0
// What the audit log says about a call's object, and about what the call has changed. Pure.

import {
  Allocations_Exec,
  Apply_Run,
  FileSystem_Stream,
  GitSource_Hook,
  GitSource_SetWebhook,
  Job_Register,
  Job_Revert,
  Job_Scale,
  Job_Validate,
  Machine_SetContacts,
  Node_Remove,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  Overview_Impact,
  Project_Control,
  Project_Env,
  type ReplyOf,
  type RequestOf,
  Sentinel_UpsertPolicies,
  Txn_Apply,
  Variables_Apply,
  Variables_Read,
} from '@serai/api';
import { projectVariablePath } from '#model';
import { hasReason } from '#rpc';
import { accessDescribers } from './access.ts';
import {
  type Describer,
  describer,
  type Facts,
  named,
  type Subject,
  sentence,
  stringsAt,
} from './describer.ts';
import { namespaceDescribers } from './namespaces.ts';

/** The request fields that identify an object. The first that is set counts. */
const objectFields = [
  ...['Job.ID', 'AllocID', 'JobID', 'NodeID', 'EvalID', 'EvalIDs', 'DeploymentID', 'OperationID', 'Machine'],
  ...['AccessorID', 'AccessorIDs', 'Tokens.AccessorID', 'Policies.Name', 'ACLRoles.Name', 'ACLRoleIDs'],
  ...['AuthMethods.Name', 'AuthMethodName', 'ACLBindingRules.ID', 'ACLBindingRuleIDs', 'Namespaces.Name'],
  ...['Namespaces', 'NodePools.Name', 'Quotas.Name', 'Volume.Name', 'Volumes.ID', 'VolumeID', 'VolumeIDs'],
  ...['Restore.VolumeID', 'Move.VolumeID'],
  ...['Var.Path', 'Pair.Key', 'Key', 'Name', 'Names', 'Label', 'Path', 'TokenID', 'Serial', 'Holder'],
].map((path) => path.split('.'));

function transactionSubject({
  args: { Ops },
  reply,
}: Facts<RequestOf<typeof Txn_Apply>, ReplyOf<typeof Txn_Apply>>): Subject {
  const at = (...paths: readonly string[]): string[] =>
    paths.flatMap((path) => stringsAt(Ops, path.split('.')));
  const verbs = at('KV.Verb', 'Node.Verb', 'Service.Verb', 'Check.Verb');
  const errors = reply?.Errors ?? [];
  const isDenied = errors.some(({ What }) => hasReason(new Error(What), 'permission-denied'));
  return {
    object: [...new Set(at('KV.Key', 'Node.Node.Node', 'Service.Service.ID', 'Check.Check.CheckID'))].join(
      ' ',
    ),
    ...(verbs.every((verb) => /^(get|check)/.test(verb)) && { kind: 'read' }),
    ...(errors.length > 0 && {
      failure: isDenied ? { failure: 'denied', deniedBy: "the catalog's policies" } : { failure: 'conflict' },
    }),
  };
}

const describers: ReadonlyMap<string, Describer> = new Map([
  ...accessDescribers,
  ...namespaceDescribers,
  describer(Txn_Apply, transactionSubject),
  // Its steps have events of their own, and a Git source applies every minute.
  describer(Apply_Run, ({ args, reply }) => ({ object: args.Apply.Source, ...(reply && { kind: 'read' }) })),
  // It only causes a fetch, and whoever has seen it can repeat it.
  describer(GitSource_Hook, ({ args, reply }) => ({
    object: args.Name.slice(0, 64),
    ...(reply && { kind: 'read' }),
  })),
  describer(GitSource_SetWebhook, ({ args, reply }) => ({
    detail: sentence(args.Change.Enabled ? 'on' : 'off', reply?.Webhook.Secret && 'new secret'),
  })),
  describer(Sentinel_UpsertPolicies, ({ args }) => ({
    detail: sentence(...(args.Policies ?? []).map(({ EnforcementLevel }) => EnforcementLevel)),
  })),
  describer(Variables_Read, ({ reply }) =>
    // A variable that does not exist gives nothing away.
    reply && !reply.Data
      ? { kind: 'read' }
      : { detail: reply?.Data ? `index ${reply.Data.ModifyIndex}` : '' },
  ),
  describer(Variables_Apply, ({ args, reply }) => {
    // A conflict returns the stored variable, and so does a lock.
    const isLock = args.Op.startsWith('lock');
    const stored = reply?.Conflict ?? (isLock ? reply?.Output : undefined);
    const isShown = Object.keys(stored?.Items ?? {}).length > 0;
    const read = {
      kind: 'secret',
      operation: 'variable.get',
      detail: `index ${stored?.ModifyIndex}`,
    } as const;
    return {
      detail: sentence(isLock && args.Op, reply?.Output && `index ${reply.Output.ModifyIndex}`),
      effects: isShown ? [read] : [],
    };
  }),
  describer(Project_Env, ({ args }) => ({
    objectName: projectVariablePath(args.JobID),
    detail: sentence(named('sets', Object.keys(args.Items ?? {})), named('unsets', args.Unset)),
  })),
  describer(Project_Control, ({ args }) => ({
    detail: sentence(args.Action, named('services', args.Services)),
  })),
  describer(Overview_Impact, ({ args }) => ({ detail: `preview of ${args.Action.slice(0, 64)}` })),
  describer(Allocations_Exec, ({ args: { Cmd, Container, Action, Port, Task } }) => ({
    program: Action || (Container?.Cmd ?? Cmd)?.[0],
    detail: sentence(
      Task && `task ${Task}`,
      Port && `port ${Port}`,
      Container?.User && `as ${Container.User}`,
    ),
  })),
  describer(FileSystem_Stream, ({ args }) => ({ detail: `file ${args.Path}` })),
  describer(Job_Register, ({ args, reply }) => ({
    detail: sentence(
      reply && `index ${reply.JobModifyIndex}`,
      args.PolicyOverride && 'overrides soft-mandatory policies',
    ),
  })),
  describer(Job_Validate, ({ reply }) =>
    reply?.DeniedBy ? { failure: { failure: 'denied', deniedBy: reply.DeniedBy } } : {},
  ),
  describer(Job_Revert, ({ args }) => ({ detail: `to version ${args.JobVersion}` })),
  describer(Job_Scale, ({ args }) => ({
    detail: args.Count === null ? '' : `group ${args.Target?.['Group']} to ${args.Count}`,
  })),
  describer(Node_UpdateDrain, ({ args }) => ({
    detail: args.DrainStrategy ? 'starts the drain' : 'ends the drain',
  })),
  describer(Machine_SetContacts, ({ args }) => ({
    detail: sentence(
      ...(args.Contacts ?? []).map(({ ID, Destination }) => `${ID.slice(0, 8)} at ${Destination}`),
    ),
  })),
  describer(Node_Remove, ({ reply }) => (reply ? { objectName: reply.Name } : {})),
  describer(Node_UpdateEligibility, ({ args }) => ({ detail: args.Eligibility })),
]);

/** Describes what a call acts on, and what it has granted or changed. */
export function subjectOf(method: string, facts: Facts<unknown, unknown>): Subject {
  const { args, before } = facts;
  const field = (...path: readonly string[]): string => stringsAt(args, path)[0] ?? '';
  const nodeId = field('NodeID');
  const namespace = field('Job', 'Namespace');
  // These are found by their ID alone, whichever namespace the request names.
  const ofJob = before.alloc(field('AllocID')) ?? before.get('deployments', field('DeploymentID'));
  const object = objectFields
    .values()
    .map((path) => stringsAt(args, path))
    .find((ids) => ids.length > 0)
    ?.join(' ');
  const volume = before.hostVolume(object ?? '');
  const own = ownSubject(method, facts);
  return {
    ...(namespace && { namespace }),
    ...(ofJob && { namespace: ofJob.Namespace, job: ofJob.JobID }),
    ...(object === nodeId && { objectName: before.node(nodeId)?.Name }),
    ...(volume && { objectName: volume.Name }),
    ...((args as { readonly Purge?: unknown }).Purge === true && { purge: true }),
    ...own,
    object: own.object || object || '',
  };
}

/** Describes a call's object for the audit log. Errors, as from a policy that no longer parses, must not fail the call. */
function ownSubject(method: string, facts: Facts<unknown, unknown>): Subject {
  try {
    return describers.get(method)?.(facts as Facts<never, never>) ?? {};
  } catch {
    return {};
  }
}
