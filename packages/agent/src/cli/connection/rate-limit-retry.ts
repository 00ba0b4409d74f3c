// SPDX-License-Identifier: MPL-2.0
// Retries rate-limited requests after the delay in their Retry-After header.

import type { ApiRequest, ApiResponse, ApiTransport } from '@serai/api';
import type { CommandContext } from '../command.ts';

/** Maximum number of retries of a request after a 429 response with Retry-After. After that, the 429 is reported. */
export const maxBusyRetries = 5;
/**
 * Maximum Retry-After delay in milliseconds that the CLI honors. If the agent requests more, the command fails
 * immediately.
 */
export const maxBusyWaitMs = 60_000;

/** Wraps a transport to retry 429 responses after their Retry-After delay. Streamed bodies are not retried. */
export function withRateLimitRetries(
  send: ApiTransport,
  {
    clock,
    signal,
    ui,
  }: Pick<CommandContext, 'clock' | 'signal'> & { readonly ui: Pick<CommandContext['ui'], 'warn'> },
): ApiTransport {
  return async (request) => {
    for (let attempt = 0; ; attempt++) {
      const response = await send(request);
      const waitMs = attempt < maxBusyRetries ? retryAfterMs(request, response) : undefined;
      if (waitMs === undefined) return response;
      response.close();
      if (attempt === 0) ui.warn(`Rate limit reached: retrying in ${waitMs / 1000} s`);
      await clock.sleep(waitMs, signal);
    }
  };
}

function retryAfterMs({ body }: ApiRequest, { status, headers }: ApiResponse): number | undefined {
  const seconds = headers['retry-after'] ?? '';
  if (status !== 429 || !/^\d+$/.test(seconds)) return undefined;
  if (body !== undefined && typeof body !== 'string' && !(body instanceof Uint8Array)) return undefined;
  const waitMs = Number(seconds) * 1000;
  return waitMs <= maxBusyWaitMs ? waitMs : undefined;
}
