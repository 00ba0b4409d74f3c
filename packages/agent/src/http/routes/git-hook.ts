// SPDX-License-Identifier: MPL-2.0
// Passes a forge's webhook on to the leader, which alone can verify it.

import { buffer } from 'node:stream/consumers';
import { GitSource_Hook, type routes } from '@serai/api';
import { AppError } from '#base';
import { hasReason } from '#rpc';
import type { HandlersOf } from '../request/call.ts';
import { ConcurrencyLimiter } from '../request/rates.ts';
import { empty } from '../response/outcome.ts';

/** Maximum number of webhooks that an agent receives at once. Further ones get a 429, so that they can't crowd out the API's writes. */
const maxConcurrentGitHooks = 16;

const receiving = new ConcurrencyLimiter({ read: 0, write: maxConcurrentGitHooks, expensive: 0, stream: 0 });

/** HTTP handler for the webhooks of Git sources. */
export const gitSourceHandlers: HandlersOf<typeof routes.gitSources> = {
  hook: async (call) => {
    const header = (name: string): string => String(call.head.headers[name] ?? '');
    receiving.enter('write');
    try {
      const Delivery = {
        Body: (await buffer(call.bodyStream())).toString('base64'),
        HubSignature: header('x-hub-signature-256'),
        Token: header('x-gitlab-token'),
        MessageID: header('webhook-id'),
        Timestamp: header('webhook-timestamp'),
        Signatures: header('webhook-signature'),
      };
      const args = { ...call.write(), Name: call.params.name, Delivery };
      await call.services.rpc.call(GitSource_Hook, args, { signal: call.signal });
      return empty();
    } catch (error) {
      // Only the secret authenticates a forge, and no permission would help it.
      if (!hasReason(error, 'rule-refused')) throw error;
      throw new AppError('unauthenticated', "the request does not prove a webhook's secret", { status: 401 });
    } finally {
      receiving.leave('write');
    }
  },
};
