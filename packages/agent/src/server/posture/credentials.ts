// SPDX-License-Identifier: MPL-2.0
// Lists each kind of credential that a region has, with its age, its next rotation and the command that rotates it.

import { X509Certificate } from 'node:crypto';
import { type CredentialSummary, consulAnonymousTokenId } from '@serai/api';
import { maxMeshLeafMs } from '#mesh';
import { maxTunnelKeyAgeMs } from '#network';
import { backdateMs } from '#pki';
import { tokenRotationAdvice } from '#posture';
import {
  activeCa,
  activeRootKey,
  backupSettings,
  clusterMetadata,
  gossipRotation,
  isCatalogTokenExpired,
  isTokenExpired,
  liveCertSubjects,
  machineSecretAgeMs,
  meshAuthorityKey,
  rootKeys,
  type StateReader,
} from '#state';
import { sealingKeyAdvice } from '../keyring/sealing-key-advice.ts';
import { invitedContexts, tokenOfContext } from '../pki/context-holder.ts';
import type { PostureContext } from './context.ts';

/** One credential. Times are Unix milliseconds. */
interface Credential {
  readonly kind: string;
  /** Undefined if it was not recorded. */
  readonly sinceMs: number | undefined;
  /** Undefined if it rotates only on request. */
  readonly nextMs?: number | undefined;
  readonly command: string;
}

const createdMs = (state: StateReader): number => (clusterMetadata(state)?.CreateTime ?? 0) / 1e6;
const halfwayMs = (from: string, to: string): number => (Date.parse(from) + Date.parse(to)) / 2;

/** Returns when the gossip key and the root key were last replaced, in Unix milliseconds. */
export function keyTimes(state: StateReader): { readonly gossipKeyMs: number; readonly rootKeyMs: number } {
  const rotation = gossipRotation(state);
  const rootKey = activeRootKey(state);
  return {
    gossipKeyMs: rotation ? rotation.StartTime / 1e6 : createdMs(state),
    rootKeyMs: rootKey ? rootKey.CreateTime / 1e6 : createdMs(state),
  };
}

/** Summarizes the region's credentials by kind. A kind of which it has none is left out. */
export function credentialSummaries(context: PostureContext): CredentialSummary[] {
  const state = context.store.snapshot();
  const nowMs = context.clock.nowMs();
  const all = [
    ...certificates(state, nowMs),
    ...keys(state, context),
    ...tokens(state, nowMs),
    ...ofFeatures(state),
  ];

  const iso = (ms = Infinity): string | null => (ms === Infinity ? null : new Date(ms).toISOString());
  return [...Map.groupBy(all, ({ kind }) => kind)].map(([Kind, ofKind]) => {
    const oldest = ofKind.reduce((a, b) => ((b.sinceMs ?? 0) < (a.sinceMs ?? 0) ? b : a));
    const nextMs = ofKind.reduce((soonest, each) => Math.min(soonest, each.nextMs ?? Infinity), Infinity);
    return {
      Kind,
      Count: ofKind.length,
      Oldest: iso(oldest.sinceMs),
      NextRotation: iso(nextMs),
      Command: oldest.command,
    };
  });
}

function* certificates(state: StateReader, nowMs: number): Generator<Credential> {
  const root = activeCa(state, 'root');
  const signing = activeCa(state, 'signing');
  if (!root || !signing) return;

  const command = 'serai ca rotate';
  const isRenewed = signing.SignedBy || (root.SealedKey !== '' && signing.NotAfter < root.NotAfter);
  const nextMs = isRenewed ? halfwayMs(signing.Created, signing.NotAfter) : undefined;
  yield { kind: 'Root CA', sinceMs: Date.parse(root.Created), command };
  yield { kind: 'Signing CA', sinceMs: Date.parse(signing.Created), nextMs, command };

  for (const { Role, Serial, NotAfter } of liveCertSubjects(state, nowMs)) {
    const issued = state.get('pkiCertificates', Serial)?.Issued;
    const kind = Role === 'cli' ? 'CLI certificates' : 'Agent certificates';
    if (issued) yield { kind, sinceMs: Date.parse(issued), nextMs: halfwayMs(issued, NotAfter), command };
  }
}

function* keys(state: StateReader, { options, keyring }: PostureContext): Generator<Credential> {
  const { gossipKeyMs, rootKeyMs } = keyTimes(state);
  yield {
    kind: 'Gossip key',
    sinceMs: gossipKeyMs,
    nextMs: options.gossipKeyRotationMs ? gossipKeyMs + options.gossipKeyRotationMs : undefined,
    command: 'serai operator gossip keyring rotate',
  };

  const waiting = rootKeys(state).find(({ State }) => State === 'prepublished');
  const nextMs = waiting ? waiting.PublishTime / 1e6 : rootKeyMs + keyring.options.rotationThresholdMs;
  yield { kind: 'Root key', sinceMs: rootKeyMs, nextMs, command: 'serai operator root keyring rotate -full' };

  const { wrapping } = keyring.options;
  const sinceMs =
    wrapping.kind === 'transit' ? undefined : (activeRootKey(state)?.SealingKeyMs ?? createdMs(state));
  yield { kind: 'Sealing key', sinceMs, command: sealingKeyAdvice(wrapping) };
}

function* tokens(state: StateReader, nowMs: number): Generator<Credential> {
  const renewals = new Map<string | undefined, number>();
  for (const { Holder, Serial, NotAfter } of state.list('pkiHolders')) {
    const issued = state.get('pkiCertificates', Serial)?.Issued ?? NotAfter;
    renewals.set(tokenOfContext(state, Holder)?.AccessorID, halfwayMs(issued, NotAfter));
  }

  const invited = invitedContexts(state);
  for (const token of state.list('aclTokens').filter((each) => !isTokenExpired(each, nowMs))) {
    const { AccessorID, Type, CreateTime, RotateTime, RotatesOnRenewal } = token;
    const common = {
      sinceMs: Date.parse(RotateTime ?? CreateTime),
      command: tokenRotationAdvice(token, invited),
    };
    if (token.ServerID)
      yield {
        kind: 'Machine tokens',
        nextMs: common.sinceMs + machineSecretAgeMs,
        sinceMs: common.sinceMs,
        command: `serai acl token delete ${AccessorID}`,
      };
    else if (RotatesOnRenewal)
      yield {
        kind: 'Self-rotating tokens',
        nextMs: renewals.get(AccessorID),
        ...common,
        command: 'any command of its context, once it is due',
      };
    else yield { kind: Type === 'management' ? 'Management tokens' : 'Client tokens', ...common };
  }

  for (const token of state.list('catalogTokens')) {
    const { AccessorID, AuthMethod, CreateTime } = token;
    if (AccessorID === consulAnonymousTokenId || AuthMethod || isCatalogTokenExpired(token, nowMs)) continue;
    const command = `serai consul acl token clone -id ${AccessorID}, then delete it`;
    yield { kind: 'Catalog tokens', sinceMs: Date.parse(CreateTime), command };
  }
}

function* ofFeatures(state: StateReader): Generator<Credential> {
  const meshRoot = state.get('meshAuthority', meshAuthorityKey)?.Trust.Roots?.at(-1);
  if (meshRoot) {
    const { validFromDate, validToDate } = new X509Certificate(meshRoot.CertificatePEM);
    const nextMs = validToDate.getTime() - maxMeshLeafMs;
    yield {
      kind: 'Mesh CA',
      sinceMs: validFromDate.getTime() + backdateMs,
      nextMs,
      command: 'serai mesh ca rotate',
    };
  }

  for (const { KeyMs } of state
    .list('networkMembers')
    .filter(({ ID, PublicKey }) => PublicKey && state.node(ID))) {
    const nextMs = KeyMs && KeyMs + maxTunnelKeyAgeMs;
    yield {
      kind: 'Cluster network keys',
      sinceMs: KeyMs,
      nextMs,
      command: 'serai network configure -rotate-keys',
    };
  }

  for (const { ID, Source, CertificatePEM, NotBeforeMs: sinceMs, RenewAtMs } of state.list(
    'ingressCertificates',
  )) {
    if (CertificatePEM === '') continue;
    const command = 'serai ingress certificate';
    if (Source === 'supplied')
      yield { kind: 'Your ingress certificates', sinceMs, command: `${command} put` };
    else
      yield { kind: 'Ingress certificates', sinceMs, nextMs: RenewAtMs, command: `${command} renew '${ID}'` };
  }

  const backups = backupSettings(state);
  if (backups)
    yield {
      kind: 'Recovery key',
      sinceMs: backups.KeyMs,
      command: 'serai backup setup -new-key <new target>',
    };
}
