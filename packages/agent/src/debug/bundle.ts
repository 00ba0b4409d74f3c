// SPDX-License-Identifier: MPL-2.0
// The directory of a debug bundle: files by their place in it, what could not be had, an index.

import { open, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ApiClient, ApiResponse } from '@serai/api';
import { isCanceled, makeDirectory } from '#base';
import type { Redactor } from './redact.ts';

/** Maximum number of bytes captured from one log stream in a debug bundle. The rest is omitted. */
export const maxLogBytes = 64 * 1024 * 1024;
/** Maximum length in characters of an error message in a debug bundle's index. Longer ones are truncated. */
const maxErrorLength = 300;

export interface BundleError {
  readonly file: string;
  readonly error: string;
}

/** `busy`: the agent takes one profile at a time */
export type ProfileOutcome = 'saved' | 'refused' | 'busy' | 'failed';

async function succeeded(response: ApiResponse): Promise<ApiResponse> {
  if (response.status < 300) return response;
  throw new Error(`${response.status}: ${(await response.text()).slice(0, maxErrorLength)}`);
}

export class Bundle {
  readonly #directory: string;
  readonly #client: ApiClient;
  readonly #redactor: Redactor;
  readonly files: string[] = [];
  readonly errors: BundleError[] = [];
  /** files that an agent does not give to this caller */
  readonly refused: string[] = [];

  constructor(directory: string, dependencies: { readonly client: ApiClient; readonly redactor: Redactor }) {
    this.#directory = directory;
    this.#client = dependencies.client;
    this.#redactor = dependencies.redactor;
  }

  async write(file: string, data: string | Uint8Array): Promise<void> {
    await writeFile(await this.#path(file), data, { mode: 0o600 });
    this.files.push(file);
  }

  /** The answer as JSON without secrets; a failure is noted. Returns the answer as it came. */
  async json(file: string, path: string, signal: AbortSignal): Promise<string | undefined> {
    return await this.#noted(file, signal, async () => {
      const response = await this.#get(path, signal);
      const text = await response.text();
      await this.write(file, this.#redactor.json(text));
      return text;
    });
  }

  /** A profile. That the agent gives none is no failure, nor that it is taking another one just now. */
  async profile(file: string, path: string, signal: AbortSignal): Promise<ProfileOutcome> {
    const done = await this.#noted(file, signal, async (): Promise<ProfileOutcome> => {
      const response = await this.#client.raw({ method: 'GET', path, signal });
      if (response.status === 429) {
        response.close();
        return 'busy';
      }
      if (response.status === 403 || response.status === 404) {
        response.close();
        this.refused.push(file);
        return 'refused';
      }
      await this.write(file, this.#redactor.text(await (await succeeded(response)).text()));
      return 'saved';
    });
    return done ?? 'failed';
  }

  /** Lines as they come, until the signal aborts. */
  async follow(file: string, path: string, signal: AbortSignal): Promise<void> {
    await this.#noted(file, signal, async () => {
      const out = await open(await this.#path(file), 'wx', 0o600);
      this.files.push(file);
      try {
        const response = await this.#get(path, signal);
        let rest = '';
        let written = 0;
        for await (const piece of response.textChunks()) {
          const lines = (rest + piece).split('\n');
          rest = lines.pop() ?? '';
          for (const line of lines) {
            if (written >= maxLogBytes) return response.close();
            const clean = `${this.#line(line)}\n`;
            written += clean.length;
            await out.write(clean);
          }
        }
      } finally {
        await out.close();
      }
    });
  }

  #line(line: string): string {
    return line.startsWith('{')
      ? this.#redactor.json(line).replace(/\n\s*/g, ' ').trimEnd()
      : this.#redactor.text(line);
  }

  async #get(path: string, signal: AbortSignal): Promise<ApiResponse> {
    return await succeeded(await this.#client.raw({ method: 'GET', path, signal }));
  }

  async #noted<T>(file: string, signal: AbortSignal, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      // The time is over, or the user gave up.
      if (signal.aborted || isCanceled(error)) return undefined;
      const text = error instanceof Error ? error.message : String(error);
      this.errors.push({ file, error: this.#redactor.text(text.slice(0, maxErrorLength)) });
      return undefined;
    }
  }

  async #path(file: string): Promise<string> {
    const path = join(this.#directory, file);
    makeDirectory(dirname(path), 0o700);
    return path;
  }
}
