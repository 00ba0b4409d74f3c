// SPDX-License-Identifier: MPL-2.0
// Notifications: decides when a problem is announced or resolved, formats messages, and sends them to webhooks, chat
// rooms and mailboxes. Must not know where problems come from or how targets are stored.

export type { Alert } from './alert.ts';
export { type AlertChange, AlertTracker, isFailedDeploymentAlert, withOverflow } from './alerts.ts';
export type { Notification } from './formats.ts';
export { isFailingKind, isRequestKind } from './job-alerts.ts';
export { DeliveryError, type Receiver, sendNotification } from './send.ts';
export { checkTargetSpec, destinationOf, isPingTarget, newSigningSecret } from './target.ts';
