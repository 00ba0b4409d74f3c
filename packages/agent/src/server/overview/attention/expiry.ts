// SPDX-License-Identifier: MPL-2.0
// Attention issues for expiring tokens, certificates and CAs.

import type { PkiCertificate } from '@serai/api';
import { dayMs, shellQuote } from '#base';
import type { StateReader } from '#state';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';

/** Tokens with a shorter lifetime are meant to expire and are not reported. */
const longLivedMs = 14 * dayMs;
const tokenWarningMs = 7 * dayMs;
const caWarningMs = 30 * dayMs;
const caAlarmMs = 7 * dayMs;
/** Agents renew much earlier, so a certificate in this last fraction of its lifetime has failed to renew. */
const lastPart = 0.25;
/** How long an expired certificate is still reported, in milliseconds. */
const forgottenMs = 7 * dayMs;

/** Returns problems for the operator's attention list: long-lived ACL tokens that expire within a week. */
export function tokenIssues(state: StateReader): readonly Issue[] {
  return state.byIndex('aclTokens', 'expires', 'yes').flatMap((token) => {
    const untilMs = Date.parse(token.ExpirationTime ?? '');
    const createdMs = Date.parse(token.CreateTime);
    if (!(untilMs - createdMs > longLivedMs)) return [];
    const name = token.Name || token.AccessorID.slice(0, 8);
    const issue: Issue = {
      ...ofKind('token-expires'),
      object: 'token',
      id: token.AccessorID,
      name,
      what: `Token ${name} expires soon`,
      why: 'requests that use it will be denied',
      next: 'create a new token and distribute it',
      command: `serai acl token info ${token.AccessorID}`,
      sinceMs: createdMs,
      untilMs,
      fromMs: untilMs - tokenWarningMs,
      goneMs: untilMs,
    };
    return [issue];
  });
}

/**
 * Returns problems for the operator's attention list: CAs that expire soon and agent certificates that were not
 * renewed.
 */
export function certificateIssues(state: StateReader): readonly Issue[] {
  return [...caIssues(state), ...leaves(state)];
}

function caIssues(state: StateReader): Issue[] {
  return [...state.list('pkiAuthorities')]
    .filter(({ State }) => State === 'active')
    .flatMap(({ ID, Kind, Created, NotAfter }) => {
      const untilMs = Date.parse(NotAfter);
      const base: Omit<Issue, 'severity'> = {
        kind: 'authority-expires',
        object: 'authority',
        id: ID,
        name: `${Kind} ${ID.slice(0, 8)}`,
        what: `The cluster's ${Kind} certificate expires soon`,
        why: 'agents cannot authenticate without it',
        next: 'rotate the CA: agents get new certificates automatically',
        command: 'serai ca rotate',
        sinceMs: Date.parse(Created),
        untilMs,
      };
      return [
        {
          ...base,
          severity: 'medium',
          fromMs: untilMs - caWarningMs,
          goneMs: untilMs - caAlarmMs,
        },
        { ...base, severity: 'high', fromMs: untilMs - caAlarmMs },
      ];
    });
}

/** Checks each agent's newest certificate. CLI certificates are not reported. */
function leaves(state: StateReader): Issue[] {
  return [...state.list('pkiHolders')].flatMap((holder) => {
    const certificate = state.get('pkiCertificates', holder.Serial);
    if (!certificate || holder.Role === 'cli' || Date.parse(holder.Revoked) > 0) return [];
    return [notRenewed(certificate, holder.NodeName || certificate.Name)];
  });
}

function notRenewed({ Serial, Role, Holder, Issued, NotAfter }: PkiCertificate, name: string): Issue {
  const issuedMs = Date.parse(Issued);
  const untilMs = Date.parse(NotAfter);
  return {
    kind: 'certificate-not-renewed',
    object: 'certificate',
    severity: Role === 'server' ? 'high' : 'medium',
    id: Serial,
    name,
    what: `The certificate of ${Role} ${name} was not renewed`,
    why: 'its agent renews it automatically while it can reach a server',
    next: 'check the agent; if the machine was decommissioned, revoke its certificate',
    command: `serai cert revoke ${shellQuote(`${Role}/${Holder}`)}`,
    sinceMs: issuedMs,
    untilMs,
    fromMs: untilMs - (untilMs - issuedMs) * lastPart,
    goneMs: untilMs + forgottenMs,
  };
}
