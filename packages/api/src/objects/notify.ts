// SPDX-License-Identifier: MPL-2.0
// Notification targets: webhooks, chat rooms and mailboxes that are told about problems in the cluster.

import { bool, int, list, type Static, str, struct, time, uint } from '../schema.ts';
import type { AttentionItem } from './attention.ts';

const settings = {
  /** `webhook`, `slack`, `discord`, `ntfy` or `email`; or `ping`, for a periodic request instead of alerts. */
  Format: str,
  /** Only the jobs of these namespaces are reported. Without any, everything in the region is. */
  Namespaces: list(str),
  /** The lowest severity that is reported: `high`, `medium` or `low`. */
  Severity: str,
  /** The sender and recipients of an email. */
  From: str,
  To: list(str),
  /** The CA that signed the receiver's certificate. Without it, the server's own CAs are trusted. */
  CACertPEM: str,
} as const;

/** The settings with which a notification target is created or replaced. */
export const NotifyTargetSpec = struct('NotifyTargetSpec', {
  /** Stored encrypted and never returned. When a target is replaced, '' keeps its URL. */
  URL: str,
  ...settings,
  /** Whether an existing target of that name is replaced, instead of being an error. */
  Replace: bool,
});
/** The settings with which a notification target is created or replaced. */
export interface NotifyTargetSpec extends Static<typeof NotifyTargetSpec> {}

/** A receiver of notifications, without its secrets, and the state of its deliveries. */
export const NotifyTarget = struct('NotifyTarget', {
  Name: str,
  /** The scheme, host and port of its URL. */
  Destination: str,
  ...settings,
  /** The number of problems that were announced and are not resolved. */
  Firing: int,
  /** The number of messages that wait for delivery. */
  Queued: int,
  /** The number of messages that were given up. */
  Dropped: int,
  LastSent: time,
  /** Why the last attempt failed, or '' if it succeeded. */
  LastError: str,
  CreateIndex: uint,
  ModifyIndex: uint,
});
/** A receiver of notifications, without its secrets, and the state of its deliveries. */
export interface NotifyTarget extends Static<typeof NotifyTarget> {}

/** The response to creating a notification target. The secret that signs a webhook's requests is returned only once. */
export const NotifyTargetCreated = struct('NotifyTargetCreated', { SigningSecret: str });

/** A problem that a notification target was told about and that is not resolved yet. */
export interface AnnouncedAlert
  extends Pick<AttentionItem, 'Kind' | 'Severity' | 'Object' | 'Namespace' | 'ID' | 'Name' | 'What'> {
  /** Its key without the `Part`. */
  readonly Key: string;
  /** Tells the entries with one key apart, if several services of a job fail. */
  readonly Part?: string;
  /** Absent in older entries. */
  readonly Service?: string;
  /** When it was first missing, in Unix milliseconds. It is stored, so that a new leader does not start counting again. */
  readonly AbsentSinceMs?: number;
  /** How often it has returned and was announced again. */
  readonly Repeats?: number;
  /** The command of its last alert. Absent in older entries. */
  readonly Command?: string;
  /** How often it was announced with another command. */
  readonly Revisions?: number;
  /** Set if the current receiver did not get its last alert. */
  readonly IsUndelivered?: boolean;
  /** How often it was announced again for that reason since the target was saved. */
  readonly Resends?: number;
}
