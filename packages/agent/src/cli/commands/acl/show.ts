// SPDX-License-Identifier: MPL-2.0
// Formats ACL tokens, roles, policies, binding rules and auth methods for the terminal.

import {
  type ACLAuthMethodResponse,
  type ACLBindingRule,
  type ACLPolicy,
  type ACLRole,
  type ACLTokenResponse,
  zeroTime,
} from '@serai/api';
import { formatTime } from '../../output/format.ts';
import { formatKeyValue, formatList, heading } from '../../output/ui.ts';
import type { Ui } from '../../terminal.ts';

/** Returns the "Create Index" and "Modify Index" rows for the CLI's key-value display of an ACL object. */
export const indexRows = (object: {
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}): readonly (readonly [string, string])[] => [
  ['Create Index', String(object.CreateIndex)],
  ['Modify Index', String(object.ModifyIndex)],
];

/** Formats an API timestamp in local time. Returns '' for null or Go's zero time. */
export const formatApiTime = (time: string | null): string =>
  time === null || time === zeroTime ? '' : formatTime(Date.parse(time));

/** Formats an ACL token for the terminal, with its policies and roles. */
export function tokenText(token: ACLTokenResponse, ui: Pick<Ui, 'color'>): string {
  const management = token.Type === 'management';
  const rows = formatKeyValue([
    ['Accessor ID', token.AccessorID],
    ['Secret ID', token.SecretID || 'shown only when the token is created'],
    ['Name', token.Name],
    ['Type', token.Type],
    ['Global', String(token.Global)],
    ['Create Time', formatApiTime(token.CreateTime)],
    ...(token.RotateTime ? [['Rotate Time', formatApiTime(token.RotateTime)] as const] : []),
    ['Expiry Time', formatApiTime(token.ExpirationTime)],
    ...indexRows(token),
    ['Policies', management ? 'n/a' : `[${(token.Policies ?? []).join(' ')}]`],
  ]);
  if (management) return rows;
  const roles = (token.Roles ?? []).map(({ ID, Name }) => [ID, Name]);
  return `${rows}\n\n${heading(ui, 'Roles')}\n${roles.length === 0 ? '<none>' : formatList([['ID', 'Name'], ...roles])}`;
}

/** Returns the names of a role's policies, separated by commas. */
export const policyNames = ({ Policies }: Pick<ACLRole, 'Policies'>): string =>
  (Policies ?? []).map(({ Name }) => Name).join(',');

/** Formats an ACL role for the terminal. */
export function roleText(role: ACLRole): string {
  return formatKeyValue([
    ['ID', role.ID],
    ['Name', role.Name],
    ['Description', role.Description],
    ['Policies', policyNames(role)],
    ...indexRows(role),
  ]);
}

/** Formats an ACL policy for the terminal, with its workload and rules. */
export function policyText(policy: ACLPolicy, ui: Pick<Ui, 'color'>): string {
  const parts = [
    formatKeyValue([
      ['Name', policy.Name],
      ['Description', policy.Description],
      ['CreateIndex', String(policy.CreateIndex)],
      ['ModifyIndex', String(policy.ModifyIndex)],
    ]),
  ];
  const { JobACL: workload } = policy;
  if (workload) {
    const rows = formatKeyValue([
      ['Namespace', workload.Namespace],
      ['JobID', workload.JobID],
      ['Group', workload.Group],
      ['Task', workload.Task],
    ]);
    parts.push(`${heading(ui, 'Associated Workload')}\n${rows}`);
  }
  parts.push(`${heading(ui, 'Rules')}\n\n${policy.Rules.trimEnd()}`);
  return parts.join('\n\n');
}

/** Formats an ACL binding rule for the terminal. */
export function bindingRuleText(rule: ACLBindingRule): string {
  return formatKeyValue([
    ['ID', rule.ID],
    ['Description', rule.Description],
    ['Auth Method', rule.AuthMethod],
    ['Selector', rule.Selector],
    ['Bind Type', rule.BindType],
    ['Bind Name', rule.BindName],
    ['Create Time', formatApiTime(rule.CreateTime)],
    ['Modify Time', formatApiTime(rule.ModifyTime)],
    ...indexRows(rule),
  ]);
}

/** Formats an ACL auth method and its configuration for the terminal. */
export function authMethodText(method: ACLAuthMethodResponse, ui: Pick<Ui, 'color'>): string {
  const rows = formatKeyValue([
    ['Name', method.Name],
    ['Type', method.Type],
    ['Locality', method.TokenLocality],
    ['Max Token TTL', method.MaxTokenTTL],
    ['Token Name Format', method.TokenNameFormat],
    ['Default', String(method.Default)],
    ...indexRows(method),
  ]);
  const config = Object.entries(method.Config ?? {}).flatMap(([name, value]): [string, string][] => {
    const text = configText(value);
    return text === '' || text === '0s' ? [] : [[wordsOf(name), text]];
  });
  return `${rows}\n\n${heading(ui, 'Auth Method Config')}\n\n${formatKeyValue(config)}`;
}

function configText(value: unknown): string {
  if (Array.isArray(value)) return value.map((each) => String(each).trim()).join(',');
  if (value === null || value === false) return '';
  if (typeof value !== 'object') return String(value);
  return Object.entries(value)
    .map(([claim, name]) => `${claim}: ${String(name)}`)
    .join('; ');
}

/** `OIDCDiscoveryURL` → `OIDC Discovery URL`, `AllowedRedirectURIs` → `Allowed Redirect URIs` */
const wordsOf = (name: string): string =>
  name.replace(/([a-z])([A-Z])/g, '$1 $2').replace(/([A-Z])([A-Z][a-z]{2})/g, '$1 $2');
