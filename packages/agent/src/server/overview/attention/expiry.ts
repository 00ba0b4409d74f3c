// SPDX-License-Identifier: MPL-2.0
// What ends soon: tokens, certificates that were not renewed, authorities.

import type { PkiCertificate } from '@serai/api';
import { shellQuote } from '#base';
import type { StateReader } from '#state';
import type { Concern } from './concern.ts';

const dayMs = 86_400_000;
/** A token that lives for days at most is meant to end. */
const longLivedMs = 14 * dayMs;
const tokenWarningMs = 7 * dayMs;
const authorityWarningMs = 30 * dayMs;
const authorityAlarmMs = 7 * dayMs;
/** Agents renew long before: a certificate in this last part of its life was not renewed. */
const lastPart = 0.25;
/** A machine that was switched off is no news for ever. */
const forgottenMs = 7 * dayMs;

export function tokenConcerns(state: StateReader): readonly Concern[] {
  return state.byIndex('aclTokens', 'expires', 'yes').flatMap((token) => {
    const untilMs = Date.parse(token.ExpirationTime ?? '');
    const createdMs = Date.parse(token.CreateTime);
    if (!(untilMs - createdMs > longLivedMs)) return [];
    const name = token.Name || token.AccessorID.slice(0, 8);
    const concern: Concern = {
      kind: 'token-expires',
      object: 'token',
      severity: 'low',
      id: token.AccessorID,
      name,
      what: `Token ${name} ends soon`,
      why: 'whoever works with it is refused from then on',
      next: 'make a new one and hand it over',
      command: `serai acl token info ${token.AccessorID}`,
      sinceMs: createdMs,
      untilMs,
      fromMs: untilMs - tokenWarningMs,
      goneMs: untilMs,
    };
    return [concern];
  });
}

export function certificateConcerns(state: StateReader): readonly Concern[] {
  return [...authorities(state), ...leaves(state)];
}

function authorities(state: StateReader): Concern[] {
  return [...state.list('pkiAuthorities')]
    .filter(({ State }) => State === 'active')
    .flatMap(({ ID, Kind, Created, NotAfter }) => {
      const untilMs = Date.parse(NotAfter);
      const base: Omit<Concern, 'severity'> = {
        kind: 'authority-expires',
        object: 'authority',
        id: ID,
        name: `${Kind} ${ID.slice(0, 8)}`,
        what: `The ${Kind} certificate of the cluster ends`,
        why: 'no agent is trusted without it',
        next: 'replace it: agents get new certificates by themselves',
        command: 'serai ca rotate',
        sinceMs: Date.parse(Created),
        untilMs,
      };
      return [
        {
          ...base,
          severity: 'medium',
          fromMs: untilMs - authorityWarningMs,
          goneMs: untilMs - authorityAlarmMs,
        },
        { ...base, severity: 'high', fromMs: untilMs - authorityAlarmMs },
      ];
    });
}

/** The newest certificate of each machine; those of people end when they end. */
function leaves(state: StateReader): Concern[] {
  return [...state.list('pkiHolders')].flatMap((holder) => {
    const certificate = state.get('pkiCertificates', holder.Serial);
    if (!certificate || holder.Role === 'cli' || Date.parse(holder.Revoked) > 0) return [];
    return [notRenewed(certificate, holder.NodeName || certificate.Name)];
  });
}

function notRenewed({ Serial, Role, Holder, Issued, NotAfter }: PkiCertificate, name: string): Concern {
  const [issuedMs, untilMs] = [Date.parse(Issued), Date.parse(NotAfter)];
  return {
    kind: 'certificate-not-renewed',
    object: 'certificate',
    severity: Role === 'server' ? 'high' : 'medium',
    id: Serial,
    name,
    what: `The certificate of ${Role} ${name} was not renewed`,
    why: 'its agent does that by itself as long as it reaches a server',
    next: 'look at its agent; if the machine is gone for good, revoke its certificate',
    command: `serai cert revoke ${shellQuote(`${Role}/${Holder}`)}`,
    sinceMs: issuedMs,
    untilMs,
    fromMs: untilMs - (untilMs - issuedMs) * lastPart,
    goneMs: untilMs + forgottenMs,
  };
}
