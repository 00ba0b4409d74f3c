// SPDX-License-Identifier: MPL-2.0
// Converts a Consul JWT auth method to the region's own auth method type, whose code verifies the JWTs.

import {
  ACLAuthMethod,
  ACLAuthMethodConfig,
  type CatalogAuthMethod,
  DecodeError,
  decode,
  make,
} from '@serai/api';
import { AppError } from '#base';
import { validateAuthMethodConfig } from '../../acl/login/auth-method-config.ts';

/** Consul's configuration keys that have a different name in Nomad. */
const renamed: Readonly<Record<string, string>> = {
  OIDCDiscoveryCACert: 'DiscoveryCaPem',
  JWTSupportedAlgs: 'SigningAlgs',
};
const lists = new Set(['BoundIssuer', 'DiscoveryCaPem']);

/** Converts a Consul JWT auth method to a Nomad one. @throws AppError if its configuration is invalid */
export function jwtConfig(method: CatalogAuthMethod): ACLAuthMethod {
  const config: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(method.Config ?? {})) {
    const name = Object.hasOwn(renamed, key) ? (renamed[key] ?? key) : key;
    if (!Object.hasOwn(ACLAuthMethodConfig.fields ?? {}, name)) throw invalidRequest(`Config has no ${key}`);
    config[name] = lists.has(name) && typeof value === 'string' ? (value === '' ? [] : [value]) : value;
  }
  let known: ACLAuthMethod;
  try {
    known = make(ACLAuthMethod, {
      Name: method.Name,
      Type: 'JWT',
      Config: decode(ACLAuthMethodConfig, config),
    });
  } catch (error) {
    if (error instanceof DecodeError) throw invalidRequest(error.message);
    throw error;
  }
  const [wrong] = validateAuthMethodConfig(known);
  if (wrong !== undefined) throw invalidRequest(wrong);
  return known;
}

const invalidRequest = (text: string): AppError =>
  new AppError('invalid', `Invalid Auth Method: ${text}`, { status: 500 });
