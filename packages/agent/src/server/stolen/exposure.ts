// SPDX-License-Identifier: MPL-2.0
// Finds a stolen machine, and works out what it held.

import type { Allocation, Job, Node, Task } from '@serai/api';
import { AppError } from '#base';
import { findTaskGroup } from '#model';
import {
  type CertSubjectRow,
  ingressNodeAttribute,
  ingressOrderKeyName,
  meshAuthorityKey,
  type StateReader,
  type Theft,
  variableKey,
} from '#state';
import { literalSecretPaths } from '#vault';
import { type Machine, matchingMachines } from '../machines/machine.ts';
import { nodeOfServer } from '../nodes/node-server.ts';
import type { StolenContext } from './context.ts';

/** Maximum number of a stolen machine's secrets that are listed. The rest is counted. */
const maxListedSecrets = 1_000;

/** A machine with a certificate of the built-in CA. */
interface CertifiedMachine {
  readonly holder: CertSubjectRow;
  readonly name: string;
  readonly node: Node | undefined;
}

/** Finds a machine by its name, its holder, or a prefix of its node or server ID. @throws AppError unless exactly one matches */
export function findMachine({ store, gossip, options }: StolenContext, input: string): CertifiedMachine {
  const state = store.snapshot();
  const members = gossip?.membership.members() ?? [];
  const holders = [...state.list('pkiHolders')].filter(({ Role, Serial }) => Role !== 'cli' && Serial !== '');
  const machines = holders.map((holder): CertifiedMachine & Machine => {
    const { Role, Holder, Theft: theft, NodeName } = holder;
    if (Role === 'client') {
      const node = state.node(Holder);
      return {
        holder,
        name: theft?.Name ?? node?.Name ?? NodeName,
        node,
        serverId: undefined,
        nodeId: Holder,
      };
    }
    const member = members.find(({ tags }) => tags['id'] === Holder);
    const name = theft?.Name ?? member?.name.slice(0, -`.${options.region}`.length) ?? NodeName;
    const node = theft ? state.node(theft.NodeID) : nodeOfServer(state, { id: Holder, name });
    return { holder, name, node, serverId: Holder, nodeId: node?.ID };
  });
  const held = machines.filter(({ holder }) => holder.ID === input);
  const found = held.length > 0 ? held : matchingMachines(machines, input, options.region);
  const [only, other] = found;
  if (only && !other) return only;
  if (!only)
    throw new AppError('not-found', `no machine matches ${JSON.stringify(input)}: see "serai cert list"`);
  throw new AppError(
    'invalid',
    `${JSON.stringify(input)} matches several machines: ${found.map(({ holder }) => holder.ID).join(', ')}`,
  );
}

interface RanTask {
  readonly job: Job;
  readonly task: Task;
}

const tasksOf = ({ Job: job, TaskGroup }: Allocation): RanTask[] =>
  job ? (findTaskGroup(job, TaskGroup)?.Tasks ?? []).map((task) => ({ job, task })) : [];

const jobName = ({ Namespace, ParentID, ID }: Job): string => `${Namespace}/${ParentID || ID}`;

/** The secrets that a task may read by its name, and those that its job names. */
function secretsOf(state: StateReader, { job, task }: RanTask): string[] {
  const own = `nomad/jobs/${job.ParentID || job.ID}`;
  const templates = task.Templates ?? [];
  const variables = [
    ...[...state.list('variables', { prefix: variableKey(job.Namespace, 'nomad/jobs') })]
      .map(({ Path }) => Path)
      .filter((path) => path === 'nomad/jobs' || `${path}/`.startsWith(`${own}/`)),
    ...templates.flatMap(({ EmbeddedTmpl }) =>
      Array.from(EmbeddedTmpl.matchAll(/\bnomadVar\s{1,8}"([^"]{1,200})"/g), ([, path]) => path),
    ),
  ];
  return [
    ...variables.map((path) => `variable ${path} in namespace ${job.Namespace}`),
    ...(task.Vault ? [`Vault secrets of job ${jobName(job)}`] : []),
    ...templates.flatMap(literalSecretPaths).map((path) => `Vault secret ${path}`),
    ...(task.Secrets ?? []).map(({ Provider, Path }) => `secret ${Path} of provider ${Provider}`),
    `the volumes of job ${jobName(job)}, and any secret in its specification`,
  ];
}

/** The secrets in the state that only an operator can replace. */
function storedSecrets(state: StateReader): string[] {
  const sealedTokens = [...state.list('aclTokens'), ...state.list('catalogTokens')].filter(
    ({ SealedSecret }) => SealedSecret,
  );
  return [
    ...[...state.list('gitSources')].map(
      ({ Name }) =>
        `the credentials of Git source ${Name}; "serai git update ${Name}" also gives it a new token`,
    ),
    ...[...state.list('backupSettings')].map(
      () =>
        'the credentials of the backup target, and the recovery key; "serai backup setup -new-key" with another path replaces it',
    ),
    ...[...state.list('notifyTargets')].map(({ Name }) => `the URL of notification target ${Name}`),
    ...[...state.list('aclAuthMethods')]
      .filter(({ Type }) => Type === 'OIDC')
      .map(({ Name }) => `the client secret of auth method ${Name}`),
    ...[...state.list('ingressSecrets')]
      .filter(({ Name }) => Name !== 'authority' && !Name.startsWith(ingressOrderKeyName('')))
      .map(({ Name }) => `the ingress's ${Name}`),
    ...sealedTokens.map(({ AccessorID }) => `token ${AccessorID}, whose secret is readable`),
    "tokens in the server's configuration or environment, and secrets in jobs, CSI volumes and catalog keys",
    ...[...state.list('variables')].map(
      ({ Namespace, Path }) => `variable ${Path} in namespace ${Namespace}`,
    ),
  ];
}

/** A client gets the target's credentials with any volume that it backs up, including one that has since left it. */
const backupCredentials = (state: StateReader): string[] =>
  [...state.list('backupSettings')].map(
    () =>
      'the credentials of the backup target, if it ever had a volume; "serai backup setup" takes new ones',
  );

/** Works out the steps that replace what a machine held, and the secrets that the operator has to replace. */
export function exposureOf(
  { store, vaults }: StolenContext,
  { holder, name, node }: CertifiedMachine,
): Theft {
  const state = store.snapshot();
  const isServer = holder.Role === 'server';
  const allocs = node ? state.allocsByNode(node.ID) : [];
  const tasks = allocs.flatMap(tasksOf);
  const hasIdentities = isServer || tasks.some(({ task }) => task.Vault || task.Identities?.length);
  const hasMesh = allocs.some(({ Job: job, TaskGroup }) => {
    const group = findTaskGroup(job, TaskGroup);
    return [group, ...(group?.Tasks ?? [])].some((each) => each?.Services?.some(({ Connect }) => Connect));
  });
  const isIngress = isServer || node?.Attributes?.[ingressNodeAttribute] === 'true';
  const certificates = isIngress ? [...state.list('ingressCertificates')] : [];
  const steps = {
    revoke: true,
    tokens: isServer,
    gossip: isServer,
    sealing: isServer,
    identity: hasIdentities,
    mesh: (isIngress || hasMesh) && state.get('meshAuthority', meshAuthorityKey) !== undefined,
    ingress: certificates.length > 0,
    ca: isServer,
    vault: hasIdentities && vaults.all.length > 0,
    oldKeys: isServer,
    oldRoot: isServer,
  };
  const secrets = [
    ...new Set([
      ...certificates
        .filter(({ Source }) => Source !== 'local')
        .map(
          ({ ID, Source }) =>
            `${Source === 'supplied' ? 'replace and ' : ''}revoke the old ingress certificate ${ID} at its CA`,
        ),
      ...(isServer ? storedSecrets(state) : backupCredentials(state)),
      ...tasks.flatMap((task) => secretsOf(state, task)),
    ]),
  ];
  const more = secrets.length > maxListedSecrets ? [`and ${secrets.length - maxListedSecrets} more`] : [];
  return {
    Name: name,
    NodeID: node?.ID ?? '',
    Steps: Object.entries(steps).flatMap(([step, isNeeded]) => (isNeeded ? step : [])),
    VaultJobs: isServer
      ? ['*']
      : [
          ...new Set(
            tasks.filter(({ task }) => task.Vault || task.Identities?.length).map(({ job }) => jobName(job)),
          ),
        ],
    Remaining: [...secrets.slice(0, maxListedSecrets), ...more],
  };
}
