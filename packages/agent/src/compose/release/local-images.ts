// SPDX-License-Identifier: MPL-2.0
// What the Docker or Podman of this machine knows about the images that a Compose project names.

import { AppError } from '#base';
import {
  canPull,
  type EngineOptions,
  type ImageEngine,
  inspectImage,
  isInRegistry,
  isLocalOnly,
  isUnreachable,
  needsOwnLogin,
  nodePlatforms,
  runningEngine,
} from '#images';
import type { LocalImages } from './image-sources.ts';
import type { ComposeSession } from './session.ts';

/** Milliseconds that `compose up` waits for the local engine or a registry to respond. Then it goes on without. */
const imageLookupTimeoutMs = 15_000;
/** Milliseconds that `compose up` waits for the local engine to export or pull an image. Then it goes on without. */
const imageExportTimeoutMs = 600_000;

/** Returns a function that asks the engine or a registry, and gives undefined if that fails or takes too long. */
function bestEffortCaller(session: ComposeSession) {
  const { env, signal, clock } = session;
  return async <T>(
    what: string,
    ask: (options: EngineOptions) => Promise<T>,
    timeoutMs = imageLookupTimeoutMs,
  ): Promise<T | undefined> => {
    const timeout = new AbortController();
    const timer = clock.after(timeoutMs, () => timeout.abort());
    try {
      return await ask({ env, signal: AbortSignal.any([signal, timeout.signal]) });
    } catch {
      signal.throwIfAborted();
      if (timeout.signal.aborted) session.warn(`Ignoring ${what}, which does not respond.`);
      return undefined;
    } finally {
      timer.cancel();
    }
  };
}

/** Whether an image must be pulled on this machine, or undefined if that is unknown. */
async function needsLocalPull(
  session: ComposeSession,
  engine: ImageEngine,
  tag: string,
): Promise<boolean | undefined> {
  const attempt = bestEffortCaller(session);
  const what = `the registry of ${tag}`;
  const answer = await attempt(what, (options) =>
    needsOwnLogin(engine, tag, options).catch((error: unknown) => {
      options.signal.throwIfAborted();
      return { error };
    }),
  );
  if (typeof answer !== 'object') return answer;

  // A registry may need a CA, a client certificate or a route that only the engine has.
  const pull = (options: EngineOptions): Promise<boolean> => canPull(engine, tag, options);
  if (isUnreachable(answer.error) && (await attempt(what, pull, imageExportTimeoutMs))) return true;
  session.warn(`Can't tell whether ${tag} needs your login: ${AppError.from(answer.error).message}`);
  return undefined;
}

/** Returns a function that asks once for each name. Services often share an image, and each question starts a command. */
function oncePerName<T>(ask: (name: string) => Promise<T>): (name: string) => Promise<T> {
  const answers = new Map<string, Promise<T>>();
  return (name) => {
    const answer = answers.get(name) ?? ask(name);
    answers.set(name, answer);
    return answer;
  };
}

/** Returns the images of this machine, as they are when first asked for. One without a running engine has none. */
export function localImages(session: ComposeSession): LocalImages {
  const attempt = bestEffortCaller(session);
  const own = "this machine's container engine";
  let running: Promise<ImageEngine | undefined> | undefined;
  const engineOf = (): Promise<ImageEngine | undefined> => {
    running ??= attempt(own, runningEngine);
    return running;
  };
  return {
    find: oncePerName(async (name) => {
      const engine = await engineOf();
      return engine && (await attempt(own, (options) => inspectImage(name, { ...options, engine })));
    }),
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
      return await needsLocalPull(session, engine, tag);
    },
    fitsNodes: async ({ platform }) => (await nodePlatforms(session)).includes(platform),
  };
}
