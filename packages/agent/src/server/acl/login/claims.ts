// SPDX-License-Identifier: MPL-2.0
// Maps an identity provider's claims to the names that binding rules use.

import type { ACLAuthMethod } from '@serai/api';

/** The verified claims of a JWT or OIDC login. */
export type Claims = Readonly<Record<string, unknown>>;

/** Login claims after the auth method's claim mappings, as binding rule selectors and templates see them. */
export interface MappedClaims {
  readonly value: Readonly<Record<string, string>>;
  readonly list: Readonly<Record<string, readonly string[]>>;
}

/** Looks up a claim by name or by a JSON pointer such as `/realm_access/roles`. Reads own properties only. */
function claimAt(claims: Claims, path: string): unknown {
  if (!path.startsWith('/')) return own(claims, path);
  const parts = path.slice(1).split('/');
  return parts
    .map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~'))
    .reduce<unknown>((value, part) => own(value, part), claims);
}

function own(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, name)
    ? (value as Record<string, unknown>)[name]
    : undefined;
}

const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean'
    ? String(value)
    : undefined;

/** Applies an auth method's `ClaimMappings` and `ListClaimMappings` to verified claims. */
export function mapClaims(claims: Claims, { Config }: Pick<ACLAuthMethod, 'Config'>): MappedClaims {
  const value: [string, string][] = [];
  for (const [claim, name] of Object.entries(Config?.ClaimMappings ?? {})) {
    const text = textOf(claimAt(claims, claim));
    if (text !== undefined) value.push([name, text]);
  }
  const list: [string, readonly string[]][] = [];
  for (const [claim, name] of Object.entries(Config?.ListClaimMappings ?? {})) {
    const found = claimAt(claims, claim);
    const items: readonly unknown[] = Array.isArray(found) ? found : [found];
    const texts = items.flatMap((item) => textOf(item) ?? []);
    if (texts.length > 0) list.push([name, texts]);
  }
  return { value: Object.fromEntries(value), list: Object.fromEntries(list) };
}

/** Returns an object's own property as a string, or undefined unless it is a string, number or boolean. */
export const ownStringProperty = (values: object, name: string): string | undefined =>
  textOf(own(values, name));
