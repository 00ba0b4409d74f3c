// SPDX-License-Identifier: MPL-2.0
// The rows of notifications.

import type { AttentionItem, NotifyTarget } from '@serai/api';

/** A notification target with its encrypted secrets, and the problems that it was told about. */
export interface NotifyTargetRow extends Omit<NotifyTarget, 'Firing' | 'Queued'> {
  /** Its URL and signing secret as JSON, encrypted with a root key. */
  readonly Sealed: string;
  readonly Announced: readonly (Pick<
    AttentionItem,
    'Kind' | 'Severity' | 'Object' | 'Namespace' | 'ID' | 'Name' | 'What'
  > & {
    readonly Key: string;
    /** Tells the entries with one key apart, if several services of a job fail. */
    readonly Part?: string;
    /** Releases before 0.6.0 did not store it. */
    readonly Service?: string;
    /** When it was first missing, in Unix milliseconds. */
    readonly AbsentSinceMs?: number;
    /** How often it has returned and was announced again. */
    readonly Repeats?: number;
    /** The command of its last alert. */
    readonly Command?: string;
    /** How often it was announced with another command. */
    readonly Revisions?: number;
  })[];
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
