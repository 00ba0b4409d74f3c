// SPDX-License-Identifier: MPL-2.0

import { ApiError, decode, OperatorHealthResponse, routes, type Static } from '@serai/api';
import type { Api } from './api.ts';

/** Fetches the leader's report on the servers. An unhealthy cluster returns it with status 429. */
export async function fetchServerHealth({
  client,
}: Pick<Api, 'client'>): Promise<Static<typeof OperatorHealthResponse>> {
  try {
    return await client.value(routes.operator.autopilotHealth, {});
  } catch (error) {
    if (error instanceof ApiError && error.status === 429 && error.text.startsWith('{'))
      return decode(OperatorHealthResponse, JSON.parse(error.text));
    throw error;
  }
}
