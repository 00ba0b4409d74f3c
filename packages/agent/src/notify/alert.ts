// SPDX-License-Identifier: MPL-2.0
// A problem before and after it is announced.

import type { AttentionItem } from '@serai/api';

/** A problem in the cluster that may be announced to notification targets. */
export interface Alert {
  /** Stays the same for as long as the problem lasts. */
  readonly key: string;
  /** The end of the key, if that tells the services of one job apart. */
  readonly part?: string;
  readonly item: AttentionItem;
  /** It is not announced now. If it was announced earlier, it is not resolved either. */
  readonly isHeld?: boolean;
  /** Its command only shows the problem's latest stage, so a different one is not announced. */
  readonly isStaged?: boolean;
  /** Computes details that are too expensive to know for every problem. */
  readonly explain?: (() => Partial<AttentionItem>) | undefined;
}
