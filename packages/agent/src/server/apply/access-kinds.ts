// SPDX-License-Identifier: MPL-2.0
// How `serai apply` manages namespaces, ACL policies and mesh intentions.

import {
  ACL_DeletePolicies,
  ACL_UpsertPolicies,
  ACLPolicy,
  decode,
  Mesh_WriteIntentions,
  MeshIntention,
  make,
  Namespace,
  Namespace_DeleteNamespaces,
  Namespace_UpsertNamespaces,
} from '@serai/api';
import { parsePolicy } from '#acl';
import { intentionBetween, meshKey, parseMeshIdentity } from '#mesh';
import { validateAclPolicy, validateNamespace } from '#model';
import { aclPolicy, imagesOf, intentionOfPair } from '#state';
import { cascadeOf } from '../core/cascade.ts';
import { unnamedLosses } from '../overview/impact/change.ts';
import {
  type Difference,
  fieldDifference,
  type ObjectKind,
  type ObjectName,
  type Planning,
  rejectInvalidObject,
  requireForApply,
  requirePlannedNamespace,
} from './kind.ts';

/** Holds back a Git source's write that loses or weakens something, which `serai apply` would ask a person to confirm. */
function holdForConsent(
  { state, commit }: Planning,
  Kind: 'namespace' | 'policy',
  wanted: Namespace | ACLPolicy,
): Difference | undefined {
  const isFromGit = commit !== '';
  if (!isFromGit) return undefined;
  const losses = unnamedLosses(state, {
    Kind,
    Name: wanted.Name,
    Cascade: false,
    Spec: JSON.stringify(wanted),
  });
  if (losses.length === 0) return undefined;
  const command = Kind === 'policy' ? `acl policy apply ${wanted.Name}` : 'namespace apply';
  return { Action: 'hold', Details: [`${losses.join('; ')}. To accept this, run "serai ${command} <file>"`] };
}

/** Rejects a deletion that also removes or weakens other objects. Call it when its step runs: earlier ones prune those. */
function rejectUnnamedLosses({ context, guard }: Planning, Kind: 'namespace' | 'policy', Name: string): void {
  const deletion = { Kind, Name, Cascade: false, Spec: '' };
  const losses = unnamedLosses(
    context.store.snapshot(),
    deletion,
    cascadeOf(context, { Cascade: true }, guard),
  );
  const command = Kind === 'policy' ? 'acl policy delete' : 'namespace delete';
  if (losses.length > 0)
    rejectInvalidObject([`${losses.join('; ')}. To accept this, run "serai ${command} ${Name}"`]);
}

/** Namespaces as objects of `serai apply`. */
export const namespaceKind: ObjectKind = {
  reads: 'management',
  find: (state, { ID }) => state.namespace(ID),
  declare: ({ Spec }, planning) => {
    const { state, namespaces } = planning;
    const wanted = decode(Namespace, Spec);
    return {
      Namespace: '',
      ID: wanted.Name,
      compare: () => {
        rejectInvalidObject(validateNamespace(wanted));
        if (wanted.Quota !== '' && !state.get('quotaSpecs', wanted.Quota))
          rejectInvalidObject([`quota ${JSON.stringify(wanted.Quota)} does not exist`]);
        const hold = holdForConsent(planning, 'namespace', wanted);
        if (hold) return hold;
        namespaces.set(wanted.Name, wanted);
        const fields = ['Description', 'Quota', 'Capabilities', 'NodePoolConfiguration', 'Meta'] as const;
        return fieldDifference(
          {
            stored: state.namespace(wanted.Name),
            wanted,
            fields: wanted.Egress ? [...fields, 'Egress'] : fields,
          },
          { run: (call) => call(Namespace_UpsertNamespaces, { Namespaces: [wanted] }).then(() => ({})) },
        );
      },
    };
  },
  whyKept: (state, { ID }) =>
    imagesOf(state, ID).length > 0 || state.list('backupSources').some((row) => row.Namespace === ID)
      ? `it has pushed images, or records of volumes and their backups; "serai namespace delete ${ID}" discards them`
      : undefined,
  remove: ({ ID }, planning) => ({
    run: async (call) => {
      rejectUnnamedLosses(planning, 'namespace', ID);
      await call(Namespace_DeleteNamespaces, { Namespaces: [ID], References: true });
      return {};
    },
  }),
};

/** ACL policies as objects of `serai apply`. A file holds only the rules, so the other fields are kept. */
export const policyKind: ObjectKind = {
  reads: 'management',
  find: (state, { ID }) => aclPolicy(state, ID),
  declare: ({ Spec }, planning) => {
    const { state, context } = planning;
    const { Name, Rules } = decode(ACLPolicy, Spec);
    return {
      Namespace: '',
      ID: Name,
      compare: () => {
        const stored = aclPolicy(state, Name);
        if (stored?.Rules === Rules) return undefined;
        const wanted = make(ACLPolicy, { ...stored, Name, Rules });
        rejectInvalidObject(context.options.acl.enabled ? validateAclPolicy(wanted) : ['ACLs are disabled']);
        parsePolicy(Rules, { name: Name });
        const hold = holdForConsent(planning, 'policy', wanted);
        if (hold) return hold;
        return {
          Action: stored ? 'update' : 'create',
          Details: stored
            ? [...linesOnlyIn(stored.Rules, Rules, '-'), ...linesOnlyIn(Rules, stored.Rules, '+')]
            : null,
          run: async (call) => ({
            warnings: (await call(ACL_UpsertPolicies, { Policies: [wanted] })).Warnings ?? [],
          }),
        };
      },
    };
  },
  remove: ({ ID }, planning) => ({
    run: async (call) => {
      rejectUnnamedLosses(planning, 'policy', ID);
      await call(ACL_DeletePolicies, { Names: [ID], Cascade: true });
      return {};
    },
  }),
};

/** Returns the lines of a text between the beginning and the end that it shares with another. */
function linesOnlyIn(text: string, other: string, mark: string): string[] {
  const lines = text.split('\n');
  const others = other.split('\n');
  const shortest = Math.min(lines.length, others.length);
  let head = 0;
  let tail = 0;
  while (head < shortest && lines[head] === others[head]) head += 1;
  while (head + tail < shortest && lines.at(-1 - tail) === others.at(-1 - tail)) tail += 1;
  return lines.slice(head, lines.length - tail).map((line) => `${mark} ${line}`);
}

/** An intention belongs to its destination's namespace, and its ID is `destination from namespace/source`. */
export function pairOf({ Namespace: namespace, ID }: Omit<ObjectName, 'Kind'>): MeshIntention {
  const [name = '', source = ''] = ID.split(' from ');
  return make(
    MeshIntention,
    intentionBetween(parseMeshIdentity(source, namespace, { wildcards: true }), { namespace, name }),
  );
}

/** Service mesh intentions as objects of `serai apply`. */
export const intentionKind: ObjectKind = {
  reads: 'read-job',
  find: (state, name) => intentionOfPair(state, pairOf(name)),
  declare: ({ Spec }, planning) => {
    const { SourceNS, SourceName, DestinationNS, DestinationName, Action, Description, Meta } = decode(
      MeshIntention,
      Spec,
    );
    const service = (namespace: string, name: string) =>
      parseMeshIdentity(name, namespace || planning.namespace, { wildcards: true });
    const { namespace, name } = service(DestinationNS, DestinationName);
    const named = { Namespace: namespace, ID: `${name} from ${meshKey(service(SourceNS, SourceName))}` };
    const wanted = { ...pairOf(named), Action, Description, Meta };
    return {
      ...named,
      compare: () => {
        if (Action !== 'allow' && Action !== 'deny')
          rejectInvalidObject(['action must be "allow" or "deny"']);
        if (namespace !== '*') requirePlannedNamespace(planning, namespace);
        return fieldDifference(
          {
            stored: intentionOfPair(planning.state, wanted),
            wanted,
            fields: ['Action', 'Description', 'Meta'],
          },
          {
            authorize: () =>
              requireForApply(planning.guard, namespace === '*' ? 'management' : 'submit-job', namespace),
            run: (call) =>
              call(Mesh_WriteIntentions, { Mode: 'upsert', Intentions: [wanted] }).then(({ Warnings }) => ({
                warnings: Warnings ?? [],
              })),
          },
        );
      },
    };
  },
  remove: (name, { guard }) => ({
    authorize: () => requireForApply(guard, 'submit-job', name.Namespace),
    run: (call) =>
      call(Mesh_WriteIntentions, { Mode: 'delete', Intentions: [pairOf(name)] }).then(() => ({})),
  }),
};
