// SPDX-License-Identifier: MPL-2.0
// The services and checks defined in an agent's configuration files, which it registers at startup.

import { decodeKnown } from './decode.ts';
import { CheckDefinition, ServiceDefinition } from './definitions.ts';

/** The services and checks defined in an agent's configuration files. */
export interface ConfiguredRegistrations {
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly CheckDefinition[];
}

/**
 * Decodes and validates the services and checks from configuration files, given with the API's field names.
 * @throws AppError `invalid` that names the invalid one
 */
export function parseConfiguredRegistrations(written: {
  readonly services: readonly { readonly [key: string]: unknown }[];
  readonly checks: readonly { readonly [key: string]: unknown }[];
}): ConfiguredRegistrations {
  const name = (each: { readonly [key: string]: unknown }): string =>
    JSON.stringify(each['Name'] ?? each['ID'] ?? '');
  return {
    services: written.services.map((each) => decodeKnown(ServiceDefinition, each, `service ${name(each)}`)),
    checks: written.checks.map((each) => decodeKnown(CheckDefinition, each, `check ${name(each)}`)),
  };
}
