// SPDX-License-Identifier: MPL-2.0
// The HTTP API of Nomad as plain JSON: most of what it says goes on as it is.

import { type ApiClient, ApiError, type ApiResponse, readMeta } from '@serai/api';
import { AppError } from '#base';

/** Maximum number of concurrent requests to the cluster that is being migrated. Further ones wait. */
const maxOpen = 16;
/**
 * Timeout in milliseconds for one response from the cluster that is being migrated, whose agent may hang while still
 * accepting connections. After it, the request fails.
 */
const answerTimeoutMs = 60_000;

export type Json = Readonly<Record<string, unknown>>;

export class OldApi {
  readonly #client: ApiClient;
  /** newest index that an answer had */
  index = 0;

  readonly #timeoutMs: number;

  constructor(client: ApiClient, { timeoutMs = answerTimeoutMs }: { readonly timeoutMs?: number } = {}) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
  }

  /** undefined: there is no such thing, or no such route. @throws ApiError */
  async find<T>(path: string): Promise<T | undefined> {
    const { response, text } = await this.#ask({ method: 'GET', path: `/v1/${path}` });
    if (response.status === 404) return undefined;
    if (response.status >= 300) throw new ApiError(response.status, text.slice(0, 500), '');
    this.index = Math.max(this.index, readMeta(response.headers).Index);
    return text === '' ? undefined : (JSON.parse(text) as T);
  }

  /** Nothing where the version does not know it yet. */
  async list(path: string): Promise<readonly Json[]> {
    return (await this.find<readonly Json[]>(path)) ?? [];
  }

  async put(path: string, body?: object): Promise<void> {
    const { response, text } = await this.#ask({
      method: 'PUT',
      path: `/v1/${path}`,
      ...(body ? { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } } : {}),
    });
    if (response.status >= 300) throw new ApiError(response.status, text.slice(0, 500), '');
  }

  async #ask(
    request: Parameters<ApiClient['raw']>[0],
  ): Promise<{ readonly response: ApiResponse; readonly text: string }> {
    const signal = AbortSignal.timeout(this.#timeoutMs);
    try {
      const response = await this.#client.raw({ ...request, signal });
      return { response, text: await response.text() };
    } catch (error) {
      if (!signal.aborted) throw error;
      throw new AppError('timeout', `no answer within ${this.#timeoutMs / 1000} s`);
    }
  }
}

/** Some at a time; in the order of the items. */
export async function inParallel<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let at = next++; at < items.length; at = next++) results[at] = await work(items[at] as T);
  };
  await Promise.all(Array.from({ length: Math.min(maxOpen, items.length) }, worker));
  return results;
}

export const text = (value: unknown): string => (typeof value === 'string' ? value : '');

export const part = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null ? (value as Json)[name] : undefined;

export const pathPart = (name: string): string => encodeURIComponent(name);
