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

/** A problem that a notification target was told about and that is not resolved yet. */
export interface AnnouncedAlert
  extends Pick<AttentionItem, 'Kind' | 'Severity' | 'Object' | 'Namespace' | 'ID' | 'Name' | 'What'> {
  /** Its key without the `Part`, so that a leader of a release before 0.6.0 recognizes it. */
  readonly Key: string;
  readonly Part?: string;
  /** Releases before 0.6.0 did not store it. */
  readonly Service?: string;
  /** When it was first missing, in Unix milliseconds. It is stored, so that a new leader does not start counting again. */
  readonly AbsentSinceMs?: number;
  /** How often it has returned and was announced again. */
  readonly Repeats?: number;
  /** The command of its last alert. Releases before 0.4 did not store it. */
  readonly Command?: string;
  /** How often it was announced with another command. */
  readonly Revisions?: number;
}
