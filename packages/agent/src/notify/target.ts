// SPDX-License-Identifier: MPL-2.0
// Validates the settings of a notification target. No message repeats its URL, which is a secret.

import { X509Certificate } from 'node:crypto';
import type { NotifyTargetSpec } from '@serai/api';
import { AppError, isLoopbackHost, type Random } from '#base';

/** Maximum length of a notification target's URL. */
const maxNotifyUrlLength = 2_048;
/** Maximum number of recipients, and of namespaces, of a notification target. */
const maxNotifyListLength = 50;
/** Maximum size in bytes of the CA certificates of a notification target. */
const maxNotifyCaBytes = 64 * 1024;

const httpFormats = ['webhook', 'slack', 'discord', 'ntfy', 'ping'];
const emailAddress = /^[^\s@<>,;:"()\p{Cc}]{1,64}@[^\s@<>,;:"()\p{Cc}]{1,255}$/u;

function demand(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AppError('invalid', message);
}

/** Checks a notification target's name and settings, and returns the settings with their defaults. @throws AppError */
export function checkTargetSpec(name: string, spec: NotifyTargetSpec): NotifyTargetSpec {
  demand(/^[\w-]{1,64}$/.test(name), 'the name must be 1 to 64 letters, digits, dashes and underscores');
  demand(spec.URL.length <= maxNotifyUrlLength, `the URL may have at most ${maxNotifyUrlLength} characters`);
  const url = URL.parse(spec.URL.trim());
  demand(
    url?.hostname && /^(http|smtp)s?:$/.test(url.protocol) && url.hash === '' && isDecodable(url),
    'the URL must begin with https://, http://, smtp:// or smtps:// and a host; percent-encode special characters in a password',
  );
  demand(
    url.protocol !== 'http:' || url.username + url.password === '' || isLoopbackHost(url.hostname),
    "the URL's credentials would cross the network unencrypted: use https://",
  );
  const isEmail = url.protocol.startsWith('smtp');
  const Format = spec.Format || (isEmail ? 'email' : formatOfUrl(url));
  demand(
    [...httpFormats, 'email'].includes(Format),
    'the format must be webhook, slack, discord, ntfy, email or ping',
  );
  demand(
    isEmail === (Format === 'email'),
    'the email format, and no other, takes an smtp:// or smtps:// URL',
  );
  demand(Format !== 'ntfy' || url.pathname.length > 1, 'an ntfy URL must end with the topic');
  const Severity = spec.Severity || 'medium';
  demand(['high', 'medium', 'low'].includes(Severity), 'the severity must be high, medium or low');
  const To = spec.To ?? [];
  const Namespaces = [...new Set(spec.Namespaces)];
  demand(
    Math.max(To.length, Namespaces.length) <= maxNotifyListLength,
    `a target has at most ${maxNotifyListLength} recipients and as many namespaces`,
  );
  demand(
    Format !== 'ping' || Namespaces.length === 0,
    'a ping is about the whole region, so it takes no namespaces',
  );
  if (isEmail) {
    demand(url.search === '' && url.pathname.length <= 1, 'an SMTP URL has no path or query');
    demand(spec.From !== '' && To.length > 0, 'email needs a sender (-from) and a recipient (-to)');
    for (const address of [spec.From, ...To])
      demand(
        emailAddress.test(address),
        `${JSON.stringify(address.slice(0, 80))} is not a plain email address`,
      );
  } else demand(spec.From === '' && To.length === 0, 'a sender and recipients apply only to email');
  demand(spec.CACertPEM === '' || isCertificate(spec.CACertPEM), 'the CA is not a PEM certificate');
  return { ...spec, URL: url.href, Format, Severity, Namespaces };
}

function formatOfUrl({ hostname, pathname }: URL): string {
  if (/^((ptb|canary)\.)?discord(app)?\.com$/.test(hostname))
    return pathname.endsWith('/slack') ? 'slack' : 'discord';
  if (hostname === 'hooks.slack.com') return 'slack';
  return hostname === 'ntfy.sh' ? 'ntfy' : 'webhook';
}

function isDecodable({ username, password }: URL): boolean {
  try {
    return decodeURIComponent(`${username}:${password}`) !== '';
  } catch {
    return false;
  }
}

function isCertificate(pem: string): boolean {
  try {
    return (
      pem.length <= maxNotifyCaBytes &&
      !pem.includes('PRIVATE KEY') &&
      new X509Certificate(pem).raw.length > 0
    );
  } catch {
    return false;
  }
}

/** Whether a target gets no alerts, but a periodic request whose absence an outside monitor can notice. */
export const isPingTarget = ({ Format }: Pick<NotifyTargetSpec, 'Format'>): boolean => Format === 'ping';

/** Returns the part of a notification target's URL that is not secret: its scheme, host and port. */
export function destinationOf(url: string): string {
  const { protocol, host } = new URL(url);
  return `${protocol}//${host}`;
}

/** Returns a new secret for signing webhook requests, in the form that Standard Webhooks libraries take. */
export function newSigningSecret(random: Random): string {
  return `whsec_${Buffer.from(random.bytes(32)).toString('base64')}`;
}
