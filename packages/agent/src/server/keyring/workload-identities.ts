// SPDX-License-Identifier: MPL-2.0
// Signs and verifies workload identities. They are never stored.

import {
  type Alloc_SignIdentities,
  type Allocation,
  make,
  type Node,
  type ReplyOf,
  type RequestOf,
  WorkloadIdentity,
  zeroTime,
} from '@serai/api';
import { AppError } from '#base';
import { hasTaskEnded } from '#model';
import {
  defaultAudience,
  defaultIdentityName,
  identitiesOf,
  serviceClaimsOf,
  serviceIdentitiesOf,
  signToken,
  verifyToken,
  type WorkloadClaims,
  workloadClaimsOf,
  workloadIdentityName,
} from '#secrets';
import { rootKeys, type StateReader } from '#state';
import { operatorClaims } from '#vault';
import type { VerifiedWorkload as ProvenWorkload } from '../authz/authorizer.ts';
import type { KeyringContext } from './context.ts';

/** Maximum number of workload identities in one signing request. */
const maxIdentitiesPerRequest = 1_000;

type Wanted = NonNullable<RequestOf<typeof Alloc_SignIdentities>['Identities']>[number];
type SignReply = ReplyOf<typeof Alloc_SignIdentities>;

/** The result of verifying a workload identity JWT. */
type WorkloadCheck =
  | { readonly kind: 'valid'; readonly claims: WorkloadClaims; readonly alloc: Allocation }
  /** `reason` is for the log only */
  | { readonly kind: 'refused'; readonly reason: string };

/** Verifies a workload identity JWT and checks that its allocation exists and is not terminal. */
export function verifyWorkload(
  context: Pick<KeyringContext, 'store' | 'clock'>,
  token: string,
): WorkloadCheck {
  const state = context.store.snapshot();
  const checked = verifyToken(token, {
    key: (id) => findPublicKey(state, id),
    nowMs: context.clock.nowMs(),
    audience: defaultAudience,
  });
  if (checked.kind === 'refused') return checked;
  const alloc = state.alloc(checked.claims.nomad_allocation_id);
  if (!alloc) return { kind: 'refused', reason: 'allocation does not exist' };
  if (hasTaskEnded(alloc, checked.claims.nomad_task ?? '', state.node(alloc.NodeID)))
    return { kind: 'refused', reason: 'allocation is terminal' };
  return { ...checked, alloc };
}

/** Returns the task that a workload identity JWT authenticates, or undefined if the token is not valid. */
export function authenticateWorkload(
  context: Pick<KeyringContext, 'store' | 'clock'>,
  token: string,
): ProvenWorkload | undefined {
  const checked = verifyWorkload(context, token);
  if (checked.kind === 'refused') return undefined;
  const { claims, alloc } = checked;
  return {
    allocId: alloc.ID,
    claims: {
      namespace: claims.nomad_namespace,
      jobId: claims.nomad_job_id,
      group: alloc.TaskGroup,
      task: claims.nomad_task ?? '',
    },
    expiresMs: claims.exp === undefined ? undefined : claims.exp * 1000,
  };
}

/** Finds a root key's public key by key ID. */
export function findPublicKey(
  state: StateReader,
  id: string,
): ReturnType<Parameters<typeof verifyToken>[1]['key']> {
  for (const { PublicKeys, Rejected } of rootKeys(state)) {
    const found = PublicKeys.find((each) => each.id === id);
    if (found && !Rejected) return found;
  }
  return undefined;
}

/** Signs the requested workload identities for the node that authenticates with its secret. */
export function signIdentities(
  context: Pick<KeyringContext, 'store' | 'clock' | 'random' | 'keyring' | 'options' | 'vaults'>,
  args: RequestOf<typeof Alloc_SignIdentities>,
): Pick<SignReply, 'SignedIdentities' | 'Rejections'> {
  const state = context.store.snapshot();
  const wanted = args.Identities ?? [];
  const node = state.nodeBySecret(args.AuthToken);
  if (!node) throw new AppError('denied', 'Permission denied');
  if (wanted.length === 0) throw new AppError('invalid', 'no identities requested');
  if (wanted.length > maxIdentitiesPerRequest) {
    throw new AppError(
      'limit',
      `too many identities in one request: ${wanted.length} (the limit is ${maxIdentitiesPerRequest})`,
    );
  }
  const signed: NonNullable<SignReply['SignedIdentities']>[number][] = [];
  const rejected: NonNullable<SignReply['Rejections']>[number][] = [];
  for (const each of wanted) {
    const alloc = state.alloc(each.AllocID);
    // Other nodes' allocations are reported as not found.
    const result =
      alloc?.NodeID !== node.ID
        ? 'allocation not found'
        : hasTaskEnded(alloc, each.WorkloadIdentifier, node)
          ? 'allocation is terminal'
          : sign(context, { alloc, node }, each);
    if (typeof result === 'string') rejected.push({ ...each, Reason: result });
    else signed.push({ ...each, ...result });
  }
  return { SignedIdentities: signed, Rejections: rejected };
}

/**
 * Signs a task's default identity for clients that receive it with the allocation, as Nomad up to 1.6 does. The token is
 * identical on every call until the root key changes.
 */
export function signStableIdentity(
  { keyring, options }: Pick<KeyringContext, 'keyring' | 'options'>,
  alloc: Allocation,
  taskName: string,
): { readonly token: string; readonly keyId: string } {
  const identity = make(WorkloadIdentity, { Name: defaultIdentityName });
  const claims = workloadClaimsOf(
    { alloc, taskName, identity, region: options.region },
    {
      nowMs: alloc.CreateTime / 1e6,
      tokenId: `${alloc.ID}/${taskName}`,
      issuer: keyring.options.issuer,
    },
  );
  const key = keyring.ring.signingKey('EdDSA');
  return { token: signToken(claims, key), keyId: key.id };
}

const taskIdentity = (alloc: Allocation, wanted: Wanted): WorkloadIdentity | undefined =>
  identitiesOf(alloc, wanted.WorkloadIdentifier).find(
    (each) => workloadIdentityName(each) === wanted.IdentityName,
  );

/** Finds a service's identity. Names can collide: the service `a-b` of a group, and the service `b` of its task `a`. */
function serviceIdentity(alloc: Allocation, wanted: Wanted): WorkloadIdentity | undefined {
  const named = serviceIdentitiesOf(alloc).filter(({ Name }) => Name === wanted.IdentityName);
  return named.find(({ ServiceName }) => ServiceName === wanted.WorkloadIdentifier) ?? named[0];
}

function sign(
  context: Pick<KeyringContext, 'clock' | 'random' | 'keyring' | 'options' | 'vaults'>,
  { alloc, node }: { readonly alloc: Allocation; readonly node: Node },
  wanted: Wanted,
): { readonly JWT: string; readonly Expiration: string } | string {
  const { keyring, options, clock, random } = context;
  const taskName = wanted.WorkloadIdentifier;
  const ofTask = taskIdentity(alloc, wanted);
  const identity = ofTask ?? serviceIdentity(alloc, wanted);
  if (!identity) return 'identity not found';
  const claims = (ofTask ? workloadClaimsOf : serviceClaimsOf)(
    {
      alloc,
      taskName,
      identity,
      region: options.region,
      node,
      operatorClaims: operatorClaims(context.vaults.all, workloadIdentityName(identity)),
    },
    { nowMs: clock.nowMs(), tokenId: random.uuid(), issuer: keyring.options.issuer },
  );
  // Third parties may only support RSA. The default identity is verified by this cluster, and EdDSA costs a tenth.
  const key = keyring.ring.signingKey(
    workloadIdentityName(identity) === defaultIdentityName ? 'EdDSA' : 'RS256',
  );
  const expires = claims.exp === undefined ? zeroTime : new Date(claims.exp * 1000).toISOString();
  return { JWT: signToken(claims, key), Expiration: expires };
}
