// SPDX-License-Identifier: MPL-2.0
// Consul's `http_config`: endpoints that are blocked entirely, and networks from which writes are allowed.

import { AppError } from '#base';
import { Networks } from '../dns/networks.ts';

/** The access restrictions of Consul's `http_config`. */
export interface HttpAccessOptions {
  /** Path prefixes that are blocked for everyone, such as `/v1/agent`. */
  readonly blocked: readonly string[];
  /** Networks from which writes are allowed. Empty means all. */
  readonly writers: readonly string[];
}

/**
 * The path, write flag and client address of a Consul HTTP API request, which are checked against the restrictions in
 * `http_config`.
 */
export interface HttpAccessRequest {
  readonly path: string;
  readonly writes: boolean;
  /** The client's IP address. */
  readonly from: string;
}

/**
 * Returns a function that throws an AppError `denied` for a request that `http_config` forbids.
 * @throws Error for an invalid CIDR
 */
export function httpAccess({ blocked, writers }: HttpAccessOptions): (asked: HttpAccessRequest) => void {
  const networks = new Networks(writers);
  return ({ path, writes, from }) => {
    if (blocked.some((start) => path.startsWith(start)))
      throw new AppError('denied', 'Endpoint is blocked by agent configuration');
    if (writes && writers.length > 0 && !networks.has(from))
      throw new AppError('denied', 'Access is restricted');
  };
}
