// SPDX-License-Identifier: MPL-2.0
// Node keeps a signal from `AbortSignal.any` for as long as it has a listener. A killed process never removes its
// listeners, so each run with a crash would stay in memory.

import { getEventListeners } from 'node:events';

/** Records the combined signals from now on. Disposing the result removes their listeners. */
export function trackSignals(): Disposable {
  const { any } = AbortSignal;
  const signals: WeakRef<AbortSignal>[] = [];
  AbortSignal.any = (sources) => {
    const signal = any.call(AbortSignal, sources);
    signals.push(new WeakRef(signal));
    return signal;
  };
  return {
    [Symbol.dispose]: () => {
      AbortSignal.any = any;
      for (const signal of signals.flatMap((each) => each.deref() ?? []))
        for (const listener of getEventListeners(signal, 'abort'))
          signal.removeEventListener('abort', listener as () => void);
    },
  };
}
