// SPDX-License-Identifier: MPL-2.0
// The configuration of a JWT auth method of the catalog in the terms of the region's own auth methods, which check the proofs.

import {
  ACLAuthMethod,
  ACLAuthMethodConfig,
  type CatalogAuthMethod,
  DecodeError,
  decode,
  make,
} from '@serai/api';
import { AppError } from '#base';
import { wrongConfig } from '../../acl/login/auth-method-config.ts';

/** Consul's names for what has another one here. */
const renamed: Readonly<Record<string, string>> = {
  OIDCDiscoveryCACert: 'DiscoveryCaPem',
  JWTSupportedAlgs: 'SigningAlgs',
};
const lists = new Set(['BoundIssuer', 'DiscoveryCaPem']);

/** @throws AppError that says what is wrong, or missing */
export function jwtConfig(method: CatalogAuthMethod): ACLAuthMethod {
  const config: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(method.Config ?? {})) {
    const name = Object.hasOwn(renamed, key) ? (renamed[key] ?? key) : key;
    if (!Object.hasOwn(ACLAuthMethodConfig.fields ?? {}, name)) throw refuse(`Config has no ${key}`);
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
    if (error instanceof DecodeError) throw refuse(error.message);
    throw error;
  }
  const [wrong] = wrongConfig(known);
  if (wrong !== undefined) throw refuse(wrong);
  return known;
}

const refuse = (text: string): AppError =>
  new AppError('invalid', `Invalid Auth Method: ${text}`, { status: 500 });
