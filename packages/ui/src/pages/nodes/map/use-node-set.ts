// SPDX-License-Identifier: MPL-2.0
// Keeps the node map's data current.

import { routes } from '@serai/api';
import { useEffect, useState } from 'preact/hooks';
import { client } from '../../../app/index.ts';
import { applyNodeChanges, type NodeSet } from './node-set.ts';

/** Minimum time between two requests, in milliseconds. */
const gapMs = 1_000;

/** The client nodes that the web UI has read for its grid of nodes, and the latest error. */
export interface NodeSetState {
  /** Undefined while loading. */
  readonly nodes: NodeSet | undefined;
  readonly error: unknown;
}

/**
 * Hook that returns all client nodes for the web UI's grid of nodes, following their changes with a blocking query while the
 * tab is visible.
 */
export function useNodeSet(): NodeSetState {
  const [found, set] = useState<NodeSetState>({ nodes: undefined, error: undefined });
  useEffect(() => {
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let since = 0;
    const ask = async (): Promise<void> => {
      try {
        if (!document.hidden) {
          const { value, meta } = await client().request(routes.overview.nodeMap, {
            query: { since },
            ...(since > 0 && { options: { index: since } }),
            signal: abort.signal,
          });
          since = meta.Index;
          set((now) => {
            const nodes = applyNodeChanges(now.nodes ?? new Map(), value);
            return nodes === now.nodes && now.error === undefined ? now : { nodes, error: undefined };
          });
        }
      } catch (error) {
        if (!abort.signal.aborted) set(({ nodes }) => ({ nodes, error }));
      }
      if (!abort.signal.aborted) timer = setTimeout(() => void ask(), gapMs);
    };
    void ask();
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, []);
  return found;
}
