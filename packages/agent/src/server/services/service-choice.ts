// SPDX-License-Identifier: MPL-2.0
// The `choose=<n>|<key>` parameter selects a stable subset of a service's instances. With rendezvous hashing, adding or
// removing an instance only affects the keys that select it.

import { createHash } from 'node:crypto';
import type { ServiceRegistration } from '@serai/api';
import { AppError } from '#base';

/** A parsed `choose` parameter: how many service instances to select, and the hash key. */
interface InstanceChoice {
  readonly count: number;
  readonly key: string;
}

/** Maximum length of the `choose` parameter, in characters. */
const maxChoiceLength = 1_024;

/**
 * Parses the `choose` parameter of a service lookup, which selects a stable subset of instances. Returns undefined if
 * it is empty.
 * @throws AppError unless it is `<number>|<key>`
 */
export function parseChoice(text: string): InstanceChoice | undefined {
  if (text === '') return undefined;
  const match = text.length > maxChoiceLength ? null : /^(\d{1,9})\|(.+)$/s.exec(text);
  const count = Number(match?.[1] ?? 0);
  if (!match || count < 1)
    throw new AppError('invalid', 'malformed choose parameter, must be in the form "<number>|<key>"');
  return { count, key: match[2] ?? '' };
}

/** Selects `count` service instances by rendezvous hashing with `key`. */
export function chooseInstances(
  services: readonly ServiceRegistration[],
  { count, key }: InstanceChoice,
): ServiceRegistration[] {
  const ranked = services.map((service) => ({ service, rank: rankOf(service, key) }));
  ranked.sort((a, b) => (a.rank < b.rank ? -1 : 1));
  return ranked.slice(0, count).map(({ service }) => service);
}

/** The same hash as Nomad's, so that templates keep their instances when a cluster is imported. It protects nothing. */
function rankOf(
  { Port, AllocID, ID, Namespace, Address, ServiceName, Tags }: ServiceRegistration,
  key: string,
): string {
  const port = Buffer.alloc(8);
  port.writeBigInt64BE(BigInt(Port));
  const text = [AllocID, ID, Namespace, Address, ServiceName, ...(Tags ?? []), key].join('');
  return createHash('md5').update(port).update(text).digest('hex');
}
