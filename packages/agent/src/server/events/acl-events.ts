// SPDX-License-Identifier: MPL-2.0
// Stream events for ACL objects. Secrets and their hashes are never published.

import type { ACLAuthMethod, ACLBindingRule, ACLPolicy, ACLRole } from '@serai/api';
import { type AclTokenRow, type RowChange, withoutTokenSecrets } from '#state';
import type { Event } from './event.ts';

const event = (
  topic: string,
  about: { readonly key: string; readonly filterKeys?: readonly string[] },
  payload: Event['payload'],
): Omit<Event, 'type'> => ({
  topic,
  key: about.key,
  namespace: '',
  filterKeys: about.filterKeys ?? null,
  payload,
});

/** Builds the stream event for a changed ACL row, without its type. Returns undefined for other tables. */
export function aclEventOf(change: RowChange): Omit<Event, 'type'> | undefined {
  const row = change.after ?? change.before;
  switch (change.table) {
    case 'aclTokens': {
      const token = withoutTokenSecrets(row as AclTokenRow);
      const payload = { ACLToken: { ...token, SecretID: '' } };
      return event('ACLToken', { key: token.AccessorID }, () => payload);
    }
    case 'aclPolicies': {
      const policy = row as ACLPolicy;
      return event('ACLPolicy', { key: policy.Name }, () => ({ ACLPolicy: policy }));
    }
    case 'aclRoles': {
      const role = row as ACLRole;
      return event('ACLRole', { key: role.ID, filterKeys: [role.Name] }, () => ({ ACLRole: role }));
    }
    case 'aclAuthMethods': {
      const method = row as ACLAuthMethod;
      const Config = method.Config && { ...method.Config, OIDCClientSecret: '' };
      return event('ACLAuthMethod', { key: method.Name }, () => ({ AuthMethod: { ...method, Config } }));
    }
    case 'aclBindingRules': {
      const rule = row as ACLBindingRule;
      const about = { key: rule.ID, filterKeys: [rule.AuthMethod] };
      return event('ACLBindingRule', about, () => ({ ACLBindingRule: rule }));
    }
    default:
      return undefined;
  }
}

/** The event type prefix of each ACL table, such as `ACLToken` in `ACLTokenUpserted`. */
export const aclEventNames: Readonly<Partial<Record<RowChange['table'], string>>> = {
  aclTokens: 'ACLToken',
  aclPolicies: 'ACLPolicy',
  aclRoles: 'ACLRole',
  aclAuthMethods: 'ACLAuthMethod',
  aclBindingRules: 'ACLBindingRule',
};
