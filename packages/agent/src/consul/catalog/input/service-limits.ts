// SPDX-License-Identifier: MPL-2.0
// Validates the weights and metadata of services that are registered over HTTP, with Consul's error messages. Pure.

import { AppError } from '#base';
import type { ServiceDefinition } from './definitions.ts';

/** Maximum number of metadata pairs of a service that is registered through the catalog's API. */
const maxMetaPairs = 64;
/** Maximum length in bytes of a metadata key of a service that is registered through the catalog's API. */
const maxMetaKeyBytes = 128;
/** Maximum length in bytes of a metadata value of a service that is registered through the catalog's API. */
const maxMetaValueBytes = 512;

/** Returns why a service's metadata is invalid, or undefined. */
export function serviceMetaProblem(meta: Readonly<Record<string, string>> | null): string | undefined {
  const pairs = Object.entries(meta ?? {});
  if (pairs.length > maxMetaPairs)
    return `Node metadata cannot contain more than ${maxMetaPairs} key/value pairs`;
  for (const [key, value] of pairs) {
    const problem = pairProblem(key, value);
    if (problem !== undefined) return `Couldn't load metadata pair ('${key}', '${value}'): ${problem}`;
  }
  return undefined;
}

function pairProblem(key: string, value: string): string | undefined {
  if (key === '') return 'Key cannot be blank';
  if (!/^[\w-]+$/.test(key)) return 'Key contains invalid characters';
  if (key.length > maxMetaKeyBytes) return `Key is too long (limit: ${maxMetaKeyBytes} characters)`;
  if (key.startsWith('consul-')) return "Key prefix 'consul-' is reserved for internal use";
  if (Buffer.byteLength(value) > maxMetaValueBytes)
    return `Value is too long (limit: ${maxMetaValueBytes} characters)`;
  return undefined;
}

function weightsProblem({ Passing, Warning }: NonNullable<ServiceDefinition['Weights']>): string | undefined {
  if (Passing < 1) return 'Passing must be greater than 0';
  if (Warning < 0) return 'Warning must be greater or equal than 0';
  return Math.max(Passing, Warning) > 0xffff ? 'DNS Weight must be between 0 and 65535' : undefined;
}

/** Validates the weights and metadata of a service that is registered at an agent. @throws AppError `invalid` */
export function validateWeightsAndMeta({ Weights, Meta }: ServiceDefinition): void {
  const ofWeights = Weights ? weightsProblem(Weights) : undefined;
  if (ofWeights !== undefined) throw new AppError('invalid', `Invalid Weights: ${ofWeights}`);
  const ofMeta = serviceMetaProblem(Meta);
  if (ofMeta !== undefined) throw new AppError('invalid', `Invalid Service Meta: ${ofMeta}`);
}
