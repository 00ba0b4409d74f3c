// SPDX-License-Identifier: MPL-2.0
// What the Docker or Podman of this machine knows about the images that a Compose project names.

import { AppError } from '#base';
import {
  checkInRegistry,
  type EngineOptions,
  type ImageEngine,
  inspectImage,
  isLocalOnly,
  nodePlatforms,
  runningEngine,
} from '#images';
import type { LocalImages } from './image-sources.ts';
import type { ComposeSession } from './session.ts';

/** Milliseconds that `compose up` waits for the local engine or a registry to respond. Then it goes on without. */
const imageLookupTimeoutMs = 15_000;

/** Returns the images of this machine. One without a running engine has none. */
export function localImages(session: ComposeSession): LocalImages {
  const { env, signal, clock } = session;
  const attempt = async <T>(
    what: string,
    ask: (options: EngineOptions) => Promise<T>,
  ): Promise<T | undefined> => {
    const late = new AbortController();
    const timer = clock.after(imageLookupTimeoutMs, () => late.abort());
    try {
      return await ask({ env, signal: AbortSignal.any([signal, late.signal]) });
    } catch {
      signal.throwIfAborted();
      if (late.signal.aborted) session.warn(`Ignoring ${what}, which does not respond.`);
      return undefined;
    } finally {
      timer.cancel();
    }
  };
  const own = "this machine's container engine";
  let running: Promise<ImageEngine | undefined> | undefined;
  return {
    find: async (name) => {
      running ??= attempt(own, runningEngine);
      const engine = await running;
      return engine && (await attempt(own, (options) => inspectImage(name, { ...options, engine })));
    },
    isLocalOnly: (image) =>
      isLocalOnly(image, { env, signal }).catch((error: unknown) => {
        signal.throwIfAborted();
        session.warn(`Ignoring an image of this machine: ${AppError.from(error).message}`);
        return false;
      }),
    isInRegistry: async (tag, { engine }) =>
      (await attempt(`the registry of ${tag}`, (options) =>
        checkInRegistry(engine, tag, options).then(() => true),
      )) ?? false,
    fitsNodes: async ({ platform }) => (await nodePlatforms(session)).includes(platform),
  };
}
