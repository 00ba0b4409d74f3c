// SPDX-License-Identifier: MPL-2.0
// Finds the ID of the user that an image runs as. Its container is never started, so it may have any platform.

import { AppError } from '#base';
import { type EngineOptions, readText, run, runningEngine } from './engine.ts';

/** Returns the ID of `user`, or else of the image's own. A missing image is pulled. @throws AppError if it is unknown */
export async function imageUserId(image: string, user: string, options: EngineOptions): Promise<number> {
  const engine = await runningEngine(options);
  const ask = async (words: string[], signal = options.signal): Promise<string> =>
    (await run(engine, words, { ...options, signal, read: readText })).trim();

  const container = await ask(['create', '--entrypoint=/never-started', '--', image]);
  try {
    const [name] = (user || (await ask(['inspect', '--format={{.Config.User}}', container]))).split(':');
    if (/^\d*$/.test(name ?? '')) return Number(name);

    // The output is a tar archive, in which zero bytes surround the file's lines.
    const lines = (await ask(['cp', `${container}:/etc/passwd`, '-'])).replaceAll('\0', '\n').split('\n');
    const id = lines.find((line) => line.startsWith(`${name}:`))?.split(':')[2] ?? '';
    if (!/^\d+$/.test(id)) throw new AppError('not-found', `the image has no user "${name}"`);
    return Number(id);
  } finally {
    // It also runs after an interrupt.
    await ask(['rm', '--volumes', container], new AbortController().signal);
  }
}
