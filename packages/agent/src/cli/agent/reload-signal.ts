// SPDX-License-Identifier: MPL-2.0
// SIGHUP for an agent's process. Node's default is to exit, so the signal is held while no agent can reload.

const state: { isPending: boolean; reload: (() => void) | undefined } = {
  isPending: false,
  reload: undefined,
};

function onSignal(): void {
  if (state.reload) state.reload();
  else state.isPending = true;
}

/**
 * Keeps SIGHUP from ending the agent's process from now on. A signal that arrives is remembered until a configuration
 * reload handler is registered.
 */
export function deferReloadSignal(): void {
  if (!process.listeners('SIGHUP').includes(onSignal)) process.on('SIGHUP', onSignal);
}

/**
 * Calls `reload` for each SIGHUP, and immediately if one arrived earlier. The returned function unregisters it, after
 * which signals are remembered again.
 */
export function onReloadSignal(reload: () => void): () => void {
  deferReloadSignal();
  state.reload = reload;
  if (state.isPending) reload();
  state.isPending = false;
  return () => {
    state.reload = undefined;
  };
}
