// SPDX-License-Identifier: MPL-2.0
// Writes the files of a debug bundle, and records which could not be captured.

import { open, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ApiClient, ApiResponse } from '@serai/api';
import { isCanceled, makeDirectory } from '#base';
import type { Redactor } from './redact.ts';

/** Maximum number of bytes captured from one log stream in a debug bundle. The rest is omitted, which is reported. */
export const maxLogBytes = 64 * 1024 * 1024;
/** Maximum length in characters of an error message in a debug bundle's index. Longer ones are truncated. */
const maxErrorLength = 300;

/** A file that could not be captured for a debug bundle, and why. */
interface DebugBundleError {
  readonly file: string;
  readonly error: string;
}

/** The result of capturing a profile. `busy` means that the agent was already taking one. */
type ProfileOutcome = 'saved' | 'refused' | 'busy' | 'failed';

async function succeeded(response: ApiResponse): Promise<ApiResponse> {
  if (response.status < 300) return response;
  throw new Error(`${response.status}: ${(await response.text()).slice(0, maxErrorLength)}`);
}

/** The directory of a debug bundle. Saves API responses into it with secrets redacted. */
export class DebugBundle {
  readonly #directory: string;
  readonly #client: ApiClient;
  readonly #redactor: Redactor;
  readonly files: string[] = [];
  readonly errors: DebugBundleError[] = [];
  /** The files that an agent denied to this caller. */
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

  /** Saves a response as redacted JSON, or records the failure. Returns the unredacted response. */
  async json(file: string, path: string, signal: AbortSignal): Promise<string | undefined> {
    return await this.#noted(file, signal, async () => {
      const response = await this.#get(path, signal);
      const text = await response.text();
      await this.write(file, this.#redactor.json(text));
      return text;
    });
  }

  /** Saves a profile. A denial or a busy agent is not recorded as an error. */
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

  /** Saves a streamed response line by line until the signal aborts. */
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
            if (written >= maxLogBytes) {
              response.close();
              throw new Error(`truncated after ${maxLogBytes / 2 ** 20} MiB`);
            }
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
      // The capture has ended or was interrupted.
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
