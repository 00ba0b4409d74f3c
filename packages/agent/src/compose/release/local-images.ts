// SPDX-License-Identifier: MPL-2.0
// What the Docker or Podman of this machine knows about the images that a Compose project names.

import { AppError } from '#base';
import {
  type EngineOptions,
  type ImageEngine,
  inspectImage,
  isInRegistry,
  isLocalOnly,
  needsOwnLogin,
  nodePlatforms,
  runningEngine,
} from '#images';
import type { LocalImages } from './image-sources.ts';
import type { ComposeSession } from './session.ts';

/** Milliseconds that `compose up` waits for the local engine or a registry to respond. Then it goes on without. */
const imageLookupTimeoutMs = 15_000;
/** The same, for a question that makes the engine export the whole image. */
const imageExportTimeoutMs = 600_000;

/** Returns the images of this machine. One without a running engine has none. */
export function localImages(session: ComposeSession): LocalImages {
  const { env, signal, clock } = session;
  const attempt = async <T>(
    what: string,
    ask: (options: EngineOptions) => Promise<T>,
    timeoutMs = imageLookupTimeoutMs,
  ): Promise<T | undefined> => {
    const late = new AbortController();
    const timer = clock.after(timeoutMs, () => late.abort());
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
  const engineOf = (): Promise<ImageEngine | undefined> => {
    running ??= attempt(own, runningEngine);
    return running;
  };
  return {
    find: async (name) => {
      const engine = await engineOf();
      return engine && (await attempt(own, (options) => inspectImage(name, { ...options, engine })));
    },
    isLocalOnly: async (image) => {
      const isLocal = await attempt(own, (options) => isLocalOnly(image, options), imageExportTimeoutMs);
      if (isLocal === undefined)
        session.warn(`Ignoring the image ${image.id.slice(7, 19)} of this machine, which could not be read.`);
      return isLocal ?? false;
    },
    isInRegistry: async (tag) => {
      const engine = await engineOf();
      return (
        engine !== undefined &&
        (await attempt(`the registry of ${tag}`, (options) => isInRegistry(engine, tag, options)))
      );
    },
    needsOwnLogin: async (tag) => {
      const engine = await engineOf();
      if (!engine) return false;
      return await attempt(`the registry of ${tag}`, (options) =>
        needsOwnLogin(engine, tag, options).catch((error: unknown) => {
          options.signal.throwIfAborted();
          session.warn(`Can't tell whether ${tag} needs your login: ${AppError.from(error).message}`);
          return undefined;
        }),
      );
    },
    fitsNodes: async ({ platform }) => (await nodePlatforms(session)).includes(platform),
  };
}
