// SPDX-License-Identifier: MPL-2.0
// ACL.ListPolicies, ACL.GetPolicy, ACL.GetPolicies, ACL.UpsertPolicies, ACL.DeletePolicies.

import {
  ACL_DeletePolicies,
  ACL_GetPolicies,
  ACL_GetPolicy,
  ACL_ListPolicies,
  ACL_UpsertPolicies,
  type ACLPolicy,
  type ACLPolicyListStub,
} from '@serai/api';
import { parsePolicy } from '#acl';
import { AppError } from '#base';
import { validateAclPolicy } from '#model';
import { aclPolicy, deleteAclPolicies, upsertAclPolicies } from '#state';
import { anonymousId } from '../authz/principal.ts';
import { cascadeOf } from '../core/cascade.ts';
import { contentHash } from '../core/content-hash.ts';
import type { CoreContext } from '../core/context.ts';
import type { Endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { aclEndpoint, requireAclObjects, throwIfAclObjectInvalid } from './acl-endpoint.ts';
import { callerGrants } from './caller-grants.ts';
import { rawExecWarnings } from './raw-exec.ts';
import { rulesJson } from './rules-json.ts';

const manage = { on: 'management' } as const;

/** Returns the RPC endpoints that read and write ACL policies. */
export function aclPolicyEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    ...readEndpoints(context),
    aclEndpoint(context, ACL_UpsertPolicies, async (args) => {
      const admissions = requireAclObjects(args.Policies, 'policy').map(admitted);
      const policies = admissions.map(({ policy }) => policy);
      const { index, result: reattached } = await context.writes.write('upsert ACL policies', (tx) => {
        const warnings = policies.flatMap((policy) => attachmentWarning(aclPolicy(tx, policy.Name), policy));
        upsertAclPolicies(tx, policies);
        return warnings;
      });
      const state = context.store.snapshot();
      const exposing = policies.flatMap(({ Name }) =>
        rawExecWarnings(state, `Policy ${JSON.stringify(Name)}`, [Name]),
      );
      return {
        Index: index,
        Warnings: [...admissions.flatMap(({ warnings }) => warnings), ...reattached, ...exposing],
      };
    }),
    aclEndpoint(context, ACL_DeletePolicies, async (args, { guard }) => {
      const names = requireAclObjects(args.Names, 'policy');
      const { index } = await context.writes.write('delete ACL policies', (tx) =>
        deleteAclPolicies(tx, names, cascadeOf(context, args, guard)),
      );
      return { Index: index };
    }),
  ];
}

function readEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    aclEndpoint(context, ACL_ListPolicies, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('aclPolicies', 'aclTokens', 'aclRoles');
        const { management: all, policies } = callerGrants(snapshot, rpc);
        const visible = [...snapshot.list('aclPolicies', { prefix: args.Prefix })].filter(
          ({ Name }) => all || policies.has(Name),
        );
        return { index: snapshot.tableIndex('aclPolicies'), value: { Policies: visible.map(stub) } };
      }),
    ),
    aclEndpoint(context, ACL_GetPolicy, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('aclPolicies', args.Name);
        const { management: all, policies } = callerGrants(snapshot, rpc);
        if (!all && !policies.has(args.Name) && args.Name !== anonymousId) rpc.guard.demand(manage);
        const found = aclPolicy(snapshot, args.Name);
        const Policy = found ? { ...found, RulesJSON: rulesJson(found) } : null;
        return { index: found?.ModifyIndex ?? snapshot.tableIndex('aclPolicies'), value: { Policy } };
      }),
    ),
    aclEndpoint(context, ACL_GetPolicies, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('aclPolicies');
        const names = args.Names ?? [];
        const { management: all, policies } = callerGrants(snapshot, rpc);
        if (!all && names.some((name) => !policies.has(name))) rpc.guard.demand(manage);
        const found = names.flatMap((name) => aclPolicy(snapshot, name) ?? []);
        const Policies = Object.fromEntries(found.map((policy) => [policy.Name, policy]));
        return { index: snapshot.tableIndex('aclPolicies'), value: { Policies } };
      }),
    ),
  ];
}

/** Describes the workloads that a policy is attached to. */
export function attachedTo({ JobACL }: ACLPolicy): string {
  if (!JobACL?.Namespace) return 'no workload';
  const { Namespace: namespace, JobID: job, Group: group, Task: task } = JobACL;
  return Object.entries({ task, group, job, namespace })
    .filter(([, name]) => name !== '')
    .map(([kind, name]) => `${kind} ${JSON.stringify(name)}`)
    .join(' of ');
}

/** Policy names are global, so a policy for a job can replace that of another namespace's job by accident. */
function attachmentWarning(before: ACLPolicy | undefined, after: ACLPolicy): string[] {
  if (!before || attachedTo(before) === attachedTo(after)) return [];
  return [
    `Replaced policy ${JSON.stringify(after.Name)}, which was attached to ${attachedTo(before)} and is now attached to ${attachedTo(after)}. To keep both, give them different names.`,
  ];
}

const stub = ({ Rules: _, ...shown }: ACLPolicy): ACLPolicyListStub => shown;

interface Admission {
  readonly policy: ACLPolicy;
  readonly warnings: readonly string[];
}

function admitted(submitted: ACLPolicy, at: number): Admission {
  const { RulesJSON: _, ...policy } = submitted;
  const { warnings, errors } = checkedRules(policy);
  throwIfAclObjectInvalid('policy', at, [...validateAclPolicy(policy), ...errors]);
  return { policy: { ...policy, Hash: contentHash(policy) }, warnings };
}

function checkedRules({ Name, Rules }: ACLPolicy): Record<'warnings' | 'errors', readonly string[]> {
  try {
    const parsed = parsePolicy(Rules, { name: Name });
    return { warnings: parsed.warnings, errors: [] };
  } catch (error) {
    return { warnings: [], errors: [`failed to parse rules: ${AppError.from(error).message}`] };
  }
}
