// SPDX-License-Identifier: MPL-2.0
// The API client's transport in the browser. It calls the agent that served the page, including behind a proxy prefix.

import type { ApiResponse, ApiTransport } from '@serai/api';
import { updateServerTime } from '../../design/index.ts';
import { takePrefetched } from './early.ts';

/** Creates an API transport on `fetch`. `root` is the agent's path prefix without a trailing slash. `answered` receives each status code. */
export function fetchTransport(root: string, answered: (status: number) => void): ApiTransport {
  return async (request) => {
    const abort = new AbortController();
    if (request.signal?.aborted) abort.abort();
    request.signal?.addEventListener('abort', () => abort.abort(), { once: true });
    const early = request.method === 'GET' ? takePrefetched(request.path) : undefined;
    const response = await (early ??
      fetch(root + request.path, {
        method: request.method,
        headers: request.headers,
        cache: 'no-store',
        credentials: 'same-origin',
        signal: abort.signal,
        ...(typeof request.body === 'string' ? { body: request.body } : {}),
      }));
    updateServerTime(response.headers.get('date'));
    answered(response.status);
    return answerOf(response, abort);
  };
}

function answerOf(response: Response, abort: AbortController): ApiResponse {
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    const reader = response.body?.getReader();
    for (let piece = await reader?.read(); piece && !piece.done; piece = await reader?.read())
      yield piece.value;
  };
  return {
    status: response.status,
    headers: Object.fromEntries(response.headers),
    text: () => response.text(),
    chunks,
    async *textChunks() {
      const decoder = new TextDecoder();
      for await (const chunk of chunks()) yield decoder.decode(chunk, { stream: true });
    },
    close: () => abort.abort(),
  };
}
