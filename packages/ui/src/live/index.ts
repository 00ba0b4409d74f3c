// SPDX-License-Identifier: MPL-2.0
// Live queries: API responses that stay current through one event stream per browser. Imports the API client but no page.

export { LiveCache } from './live-cache.ts';
export {
  LiveContext,
  type LiveResult,
  useLive,
  useLiveCache,
  useStreamState,
} from './use-live.ts';
export { usePinned } from './use-pinned.ts';
