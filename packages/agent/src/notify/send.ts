// SPDX-License-Identifier: MPL-2.0
// Delivers one notification over HTTP or SMTP. Redirects are not followed, and response bodies are not read.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { NotifyTarget } from '@serai/api';
import { AppError, type Clock, openHttp, parseIp, type Secret, systemCaCertificates } from '#base';
import {
  type Notification,
  notificationText,
  notificationTitle,
  ntfyRequest,
  slackRequest,
  webhookRequest,
} from './formats.ts';

/** A notification target with its decrypted secrets. */
export interface Receiver extends Pick<NotifyTarget, 'Format' | 'From' | 'To' | 'CACertPEM'> {
  readonly url: Secret;
  readonly signingSecret: Secret;
}

/** Why a notification target did not accept a message, and whether and when to try again. */
export class DeliveryError extends AppError {
  /** The receiver rejects this message, so that another attempt is pointless. */
  readonly isPermanent: boolean;
  readonly retryAfterMs: number;

  constructor(message: string, { isPermanent = false, retryAfterMs = 0 } = {}) {
    super('invalid', message);
    this.isPermanent = isPermanent;
    this.retryAfterMs = retryAfterMs;
  }
}

interface SendContext {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Time that a notification target has to accept a message, in milliseconds. */
const notifyTimeoutMs = 15_000;
/** Maximum number of characters of a delivery error. */
const maxErrorLength = 300;

/** Sends a notification to a target once. @throws DeliveryError */
export async function sendNotification(
  receiver: Receiver,
  notification: Notification,
  context: SendContext,
): Promise<void> {
  const send = receiver.Format === 'email' ? sendEmail : post;
  try {
    await send(receiver, notification, context);
  } catch (error) {
    if (error instanceof DeliveryError) throw error;
    const { message, code } = error as NodeJS.ErrnoException;
    const [cause = ''] = (message || code || 'the connection failed').split('; if the root CA');
    const advice = /unable to (verify|get).*certificate|self[- ]signed certificate/.test(cause)
      ? '; name its CA with -receiver-ca'
      : '';
    throw new DeliveryError(cause.replace(/\p{Cc}+/gu, ' ').slice(0, maxErrorLength) + advice);
  }
}

const trustedCas = ({ CACertPEM }: Receiver): string[] =>
  CACertPEM === '' ? systemCaCertificates() : [CACertPEM];

async function post(
  receiver: Receiver,
  notification: Notification,
  { clock, signal }: SendContext,
): Promise<void> {
  const {
    headers,
    query = {},
    body,
  } = receiver.Format === 'webhook'
    ? webhookRequest(notification, receiver.signingSecret, clock.nowMs())
    : (receiver.Format === 'slack' ? slackRequest : ntfyRequest)(notification);
  const url = new URL(receiver.url.reveal());
  for (const [name, value] of Object.entries(query))
    if (!url.searchParams.has(name)) url.searchParams.set(name, value);
  const credentials = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`;
  const auth =
    credentials === ':' ? {} : { authorization: `Basic ${Buffer.from(credentials).toString('base64')}` };
  [url.username, url.password] = ['', ''];
  const response = await openHttp({
    target: url,
    method: 'POST',
    headers: { ...headers, ...auth, 'user-agent': 'Serai', 'content-length': Buffer.byteLength(body) },
    body,
    tls: url.protocol === 'https:' ? { ca: trustedCas(receiver) } : undefined,
    connection: 'proxy',
    signal,
    timeout: {
      clock,
      ms: notifyTimeoutMs,
      error: () => new Error(`no response within ${notifyTimeoutMs / 1_000} s`),
    },
  });
  response.destroy();
  const status = response.statusCode ?? 0;
  if (status >= 200 && status < 300) return;
  throw new DeliveryError(`HTTP status ${status}${status < 400 ? '; redirects are not followed' : ''}`, {
    isPermanent: [400, 413, 422].includes(status),
    retryAfterMs: (Number(response.headers['retry-after']) || 0) * 1_000,
  });
}

/** Connects with the system's resolver. Nodemailer's own queries DNS before it reads the hosts file. */
async function connectToMailServer(host: string, port: number): Promise<Socket> {
  const socket = connect({ host, port, timeout: notifyTimeoutMs });
  const giveUp = () => socket.destroy(new Error(`no connection within ${notifyTimeoutMs / 1_000} s`));
  // Nodemailer adds its own error listener only once it has composed the message.
  socket.once('timeout', giveUp).on('error', () => {});
  await once(socket, 'connect');
  return socket.off('timeout', giveUp);
}

async function sendEmail(receiver: Receiver, notification: Notification): Promise<void> {
  // Loaded on demand, since most clusters send no email.
  const { createTransport } = await import('nodemailer');
  const url = new URL(receiver.url.reveal());
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const secure = url.protocol === 'smtps:';
  const isLocal =
    host === 'localhost' || (parseIp(host) !== undefined && (host === '::1' || host.startsWith('127.')));
  const hasLogin = url.username !== '';
  const auth = { user: decodeURIComponent(url.username), pass: decodeURIComponent(url.password) };
  const port = Number(url.port) || (secure ? 465 : 587);
  const connection = await connectToMailServer(host, port);
  const transport = createTransport({
    connection,
    host,
    port,
    secure,
    // A password never crosses a network unencrypted. A local relay often has a certificate that nobody can verify.
    requireTLS: (hasLogin && !isLocal) || receiver.CACertPEM !== '',
    ignoreTLS: isLocal && receiver.CACertPEM === '',
    ...(hasLogin ? { auth } : {}),
    tls: { ca: trustedCas(receiver) },
    connectionTimeout: notifyTimeoutMs,
    greetingTimeout: notifyTimeoutMs,
    socketTimeout: notifyTimeoutMs,
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  try {
    const { rejected } = await transport.sendMail({
      from: receiver.From,
      to: [...(receiver.To ?? [])],
      subject: notificationTitle(notification),
      text: notificationText(notification),
      messageId: `<${notification.ID}@${receiver.From.split('@')[1]}>`,
      headers: { 'Auto-Submitted': 'auto-generated' },
    });
    // The other recipients have it, so it is not sent again.
    if (rejected?.length)
      throw new DeliveryError(`the mail server rejected ${rejected.join(', ')}`, { isPermanent: true });
  } finally {
    transport.close();
    connection.destroy();
  }
}
