// SPDX-License-Identifier: MPL-2.0
// The rows of notifications.

import type { AnnouncedAlert, AttentionItem, NotifyTarget } from '@serai/api';

/** A notification target with its encrypted secrets, and the problems that it was told about. */
export interface NotifyTargetRow extends Omit<NotifyTarget, 'Firing' | 'Queued'> {
  /** Its URL and signing secret as JSON, encrypted with a root key. */
  readonly Sealed: string;
  readonly Announced: readonly AnnouncedAlert[];
}

/** A notification that waits for delivery. */
export interface NotifyMessageRow {
  readonly Target: string;
  readonly ID: string;
  readonly CreateMs: number;
  readonly Alerts: readonly (AttentionItem & { readonly Status: 'firing' | 'resolved' })[];
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** Returns the key of a queued notification. The keys of a target sort from oldest to newest. */
export const notifyMessageKey = ({ Target, CreateIndex }: NotifyMessageRow): string =>
  `${Target}/${String(CreateIndex).padStart(16, '0')}`;
