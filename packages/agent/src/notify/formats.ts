// SPDX-License-Identifier: MPL-2.0
// The request bodies and texts of notifications. Names and task errors come from tenants, so they must stay plain text. Pure.

import { createHmac } from 'node:crypto';
import type { Secret } from '#base';
import type { AlertChange } from './alerts.ts';

/** One message to a notification target. */
export interface Notification {
  /** The same in every attempt, so that a receiver can recognize a repeated delivery. */
  readonly ID: string;
  readonly Region: string;
  readonly CreateMs: number;
  readonly Alerts: readonly AlertChange[];
}

/** The parts of an HTTP request that delivers a notification. */
export interface NotificationRequest {
  readonly headers: Readonly<Record<string, string>>;
  readonly query?: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Maximum size in bytes of a chat message. Discord takes 2,000 characters. */
const maxChatBytes = 1_900;
/** Maximum size in bytes of an ntfy message. ntfy turns one of more than 4,096 into an attachment. */
const maxNtfyBytes = 4_000;
/** Maximum number of characters of one field of a problem in a text notification. */
const maxFieldLength = 300;

/** Removes line breaks, other control characters and direction overrides, with which a field could imitate other lines. */
function oneLine(text: string): string {
  const characters = [...text.slice(0, 2 * maxFieldLength + 2).replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, ' ')];
  return characters.length > maxFieldLength
    ? `${characters.slice(0, maxFieldLength).join('')}…`
    : characters.join('');
}

function headline({ Status, Severity, Namespace, What }: AlertChange): string {
  const label = Status === 'resolved' ? 'RESOLVED' : Severity.toUpperCase();
  return `${label}: ${Namespace === '' ? '' : `[${Namespace}] `}${oneLine(What)}`;
}

/** Returns a notification's title: its first problem, and the number of others. */
export function notificationTitle({ Region, Alerts: [first, ...rest] }: Notification): string {
  return `Serai ${Region}: ${first ? headline(first) : ''}${rest.length > 0 ? ` (and ${rest.length} more)` : ''}`;
}

/** Returns a notification as plain text. Problems that don't fit into `maxBytes` after `escape` are only counted. */
export function notificationText(
  { Alerts }: Notification,
  maxBytes = Number.POSITIVE_INFINITY,
  escapeText = (text: string): string => text,
): string {
  const fits = (text: string): boolean => Buffer.byteLength(text) <= maxBytes;
  const headlines = Alerts.map((alert) => escapeText(headline(alert)));
  const full = Alerts.map((alert, at) => {
    const details = [
      alert.Why,
      alert.Next && `Next: ${alert.Next}`,
      alert.LastLines?.Command ?? alert.Command,
    ].filter(Boolean);
    return [headlines[at], ...details.map((line) => `  ${escapeText(oneLine(line))}`)].join('\n');
  }).join('\n');
  if (fits(full)) return full;
  for (let shown = headlines.length; ; shown--) {
    const more =
      shown < headlines.length ? [`and ${headlines.length - shown} more: see "serai attention"`] : [];
    const text = [...headlines.slice(0, shown), ...more].join('\n');
    if (shown === 0 || fits(text)) return text;
  }
}

/** Returns a JSON webhook request, signed as the Standard Webhooks specification defines. */
export function webhookRequest(
  notification: Notification,
  secret: Secret,
  nowMs: number,
): NotificationRequest {
  const { ID, Region, CreateMs, Alerts } = notification;
  const data = { Region, Title: notificationTitle(notification), Alerts };
  const body = JSON.stringify({ type: 'serai.alerts', timestamp: new Date(CreateMs).toISOString(), data });
  const timestamp = String(Math.floor(nowMs / 1_000));
  const key = Buffer.from(secret.reveal().replace(/^whsec_/, ''), 'base64');
  const signature = createHmac('sha256', key).update(`${ID}.${timestamp}.${body}`).digest('base64');
  const headers = {
    'webhook-id': ID,
    'webhook-timestamp': timestamp,
    'webhook-signature': `v1,${signature}`,
  };
  return { headers: { 'content-type': 'application/json', ...headers }, body };
}

const slackEscapes: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '`': "'",
  '@': '@\u200b',
};

/** Returns a notification as a chat message. A code block keeps links, mentions and markup inert. */
function chatMessage(notification: Notification, escapeText: (text: string) => string): string {
  const heading = escapeText(oneLine(`Serai ${notification.Region}`));
  const block = notificationText(notification, maxChatBytes - heading.length, escapeText);
  return `${heading}\n\`\`\`\n${block}\n\`\`\``;
}

/** Returns a request for a Slack-compatible incoming webhook. */
export function slackRequest(notification: Notification): NotificationRequest {
  const text = chatMessage(notification, (plain) =>
    plain.replace(/[&<>`@]/g, (character) => slackEscapes[character] ?? ''),
  );
  return {
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ text, unfurl_links: false, unfurl_media: false }),
  };
}

/** Returns a request for a Discord webhook, which notifies nobody that the text mentions. Without `wait`, it reports no failure. */
export function discordRequest(notification: Notification): NotificationRequest {
  const content = chatMessage(notification, (plain) => plain.replaceAll('`', "'"));
  return {
    headers: { 'content-type': 'application/json' },
    query: { wait: 'true' },
    body: JSON.stringify({ content, allowed_mentions: { parse: [] } }),
  };
}

/** Returns a request that publishes a notification to an ntfy topic. */
export function ntfyRequest(notification: Notification): NotificationRequest {
  const firing = notification.Alerts.filter(({ Status }) => Status === 'firing');
  const priority = firing.some(({ Severity }) => Severity === 'high') ? 'high' : 'default';
  return {
    headers: { 'content-type': 'text/plain; charset=utf-8' },
    query: {
      title: notificationTitle(notification),
      priority,
      tags: firing.length > 0 ? 'warning' : 'white_check_mark',
    },
    body: notificationText(notification, maxNtfyBytes),
  };
}
