// SPDX-License-Identifier: MPL-2.0
// Finds a stolen machine, and works out what it held.

import type { Job, Node, TaskGroup } from '@serai/api';
import { AppError } from '#base';
import { findTaskGroup } from '#model';
import {
  type CertSubjectRow,
  type Exposure,
  exposureOfGroup,
  ingressNodeAttribute,
  ingressOrderKeyName,
  isExposureComplete,
  machineTokenId,
  mergeExposures,
  meshAuthorityKey,
  operatorToken,
  type StateReader,
  type Theft,
  variableKey,
} from '#state';
import { literalSecretPaths } from '#vault';
import { nodeOfServer } from '../cluster/node-server.ts';
import { type Machine, matchingMachines } from '../machines/machine.ts';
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

/** Adds the paths in Vault, which records leave out, to what a node gets with a task group. */
function ofGroup(job: Job, group: TaskGroup): Exposure {
  const paths = (group.Tasks ?? []).flatMap(({ Templates }) => (Templates ?? []).flatMap(literalSecretPaths));
  return mergeExposures([
    exposureOfGroup(job, group),
    { Secrets: paths.map((path) => `Vault secret ${path}`) },
  ]);
}

/** Returns what a machine holds and has held. Without its whole history, that includes every job. */
function heldBy(state: StateReader, { holder, node }: CertifiedMachine, isKnown: boolean): Exposure {
  const ofAllocs = state.allocsByNode(node?.ID ?? holder.Holder).flatMap(({ Job: job, TaskGroup: name }) => {
    const group = findTaskGroup(job, name);
    return job && group ? ofGroup(job, group) : [];
  });
  const recorded = state.get('exposures', holder.ID)?.Held ?? {};
  const ofJobs = [...state.list('jobs')]
    .filter(({ Namespace, ID }) => !isKnown || recorded.IdentityJobs?.includes(`${Namespace}/${ID}`))
    .flatMap((job) => (job.TaskGroups ?? []).map((group) => ofGroup(job, group)));
  return mergeExposures([...ofAllocs, recorded, ...ofJobs]);
}

/** The secrets that the tasks of `<namespace>/<job>` may read because of that name. */
function secretsOf(state: StateReader, job: string): string[] {
  const [namespace = ''] = job.split('/');
  const own = `nomad/jobs${job.slice(namespace.length)}`;
  const variables = [
    state.get('variables', variableKey(namespace, 'nomad/jobs')),
    state.get('variables', variableKey(namespace, own)),
    ...state.list('variables', { prefix: variableKey(namespace, `${own}/`) }),
  ];
  return [
    ...variables.flatMap((each) => (each ? `variable ${each.Path} in namespace ${namespace}` : [])),
    `the volumes of job ${job}, and any secret in its specification`,
  ];
}

const missingHistory =
  'The servers have no complete record of what ran on this machine: it joined before an upgrade or a restore, or ran too many jobs. They assume that it ran every job, and take every step.';

/** The secrets in the state that only an operator can replace. */
function storedSecrets(state: StateReader, server: CertSubjectRow): string[] {
  const held = [machineTokenId(server.Holder), operatorToken(state, server)];
  const sealedTokens = [
    ...state
      .list('aclTokens')
      .filter(
        ({ SealedSecret, CreatorSecret, Issuers }) =>
          SealedSecret || (CreatorSecret && Issuers?.some((id) => held.includes(id))),
      ),
    ...state.list('catalogTokens').filter(({ SealedSecret }) => SealedSecret),
  ];
  return [
    ...[...state.list('gitSources')].map(
      ({ Name, Webhook }) =>
        `the credentials of Git source ${Name}; "serai git update ${Name}" also gives it a new token${Webhook ? ', and -rotate-webhook a new webhook secret' : ''}`,
    ),
    ...[...state.list('backupSettings')].map(
      () =>
        'the credentials of the backup target, and the recovery key; "serai backup setup -new-key" with another path replaces it',
    ),
    ...restLogin(state),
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
  [...state.list('backupSettings')]
    .map(
      ({ NodeURL }) =>
        `the credentials of the backup target, if it ${NodeURL ? 'had a volume before -node-target was set' : 'ever had a volume'}; "serai backup setup" takes new ones`,
    )
    .concat(restLogin(state));

const restLogin = (state: StateReader): string[] =>
  [...state.list('backupSettings')]
    .filter(({ NodeURL }) => NodeURL)
    .map(
      ({ NodeURL }) =>
        `the login of the backups' REST server; replace it there, then run "serai backup setup -node-target=${NodeURL}"`,
    );

/** Works out the steps that replace what a machine held, and the secrets that the operator has to replace. */
export function exposureOf({ store, vaults }: StolenContext, machine: CertifiedMachine): Theft {
  const { holder, name, node } = machine;
  const state = store.snapshot();
  const isServer = holder.Role === 'server';
  const holdsAll = isServer || !isExposureComplete(state, holder.ID);
  const { Jobs = [], IdentityJobs = [], Secrets = [], Access = [] } = heldBy(state, machine, !holdsAll);
  const hasIdentities = holdsAll || IdentityJobs.length > 0;
  const hasMesh = Access.includes('mesh');
  const isIngress =
    holdsAll || Access.includes('ingress') || node?.Attributes?.[ingressNodeAttribute] === 'true';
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
      ...(isServer ? storedSecrets(state, holder) : backupCredentials(state)),
      ...Secrets,
      ...Jobs.flatMap((job) => secretsOf(state, job)),
    ]),
  ];
  const more = secrets.length > maxListedSecrets ? [`and ${secrets.length - maxListedSecrets} more`] : [];
  return {
    Name: name,
    NodeID: node?.ID ?? '',
    Steps: Object.entries(steps).flatMap(([step, isNeeded]) => (isNeeded ? step : [])),
    VaultJobs: holdsAll ? ['*'] : IdentityJobs,
    ...(holdsAll && !isServer && { MissingHistory: missingHistory }),
    Remaining: [...secrets.slice(0, maxListedSecrets), ...more],
  };
}
