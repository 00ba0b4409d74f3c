// SPDX-License-Identifier: MPL-2.0
// Verifies the sender of a webhook. The payload is never parsed. Pure.

import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import type { GitDelivery } from '@serai/api';

/** Maximum number of signatures in a `webhook-signature` header that are compared. */
const maxSignatures = 8;

const digest = (text: string): Buffer => createHash('sha256').update(text).digest();

/** Compares digests, so that the time depends on neither the expected text nor its length. */
const isSame = (given: string, expected: string): boolean => timingSafeEqual(digest(given), digest(expected));

/**
 * Whether a delivery proves that its sender has the secret. Its age is not checked: GitHub and Gitea sign no time, and
 * a replay only causes a fetch.
 */
export function provesSecret(delivery: GitDelivery, secret: string): boolean {
  const { HubSignature, Token, MessageID, Timestamp, Signatures } = delivery;
  const body = Buffer.from(delivery.Body ?? '', 'base64');
  const hub = createHmac('sha256', secret).update(body).digest('hex');
  const key = Buffer.from(secret.replace(/^whsec_/, ''), 'base64');
  const standard = createHmac('sha256', key)
    .update(`${MessageID}.${Timestamp}.`)
    .update(body)
    .digest('base64');
  const proofs = [
    isSame(HubSignature, `sha256=${hub}`),
    isSame(Token, secret),
    ...Signatures.split(' ', maxSignatures).map((each) => isSame(each, `v1,${standard}`)),
  ];
  return proofs.includes(true) && secret !== '';
}
