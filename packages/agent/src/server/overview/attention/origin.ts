// SPDX-License-Identifier: MPL-2.0
// Marks the problems of a cluster that has a twin with the same names and IDs, where their advice would do harm.

import type { AttentionItem } from '@serai/api';
import { isSupersededCluster, isTrialCluster, type StateReader } from '#state';

/** Returns a problem that says so if it is of a trial or superseded cluster. */
export function withOrigin<Item extends AttentionItem>(state: StateReader, item: Item): Item {
  const origin = isTrialCluster(state) ? 'trial' : isSupersededCluster(state) ? 'superseded' : undefined;
  if (!origin) return item;
  return {
    ...item,
    What: `[${origin} cluster] ${item.What}`,
    Next: item.Next && `in the ${origin} cluster only: ${item.Next}`,
  };
}
