// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Job_Register, Status_Leader } from '@serai/api';
import { denyAll, managementAcl } from '#acl';
import { nullMetrics } from '#base';
import { VirtualClock } from '#testing';
import { TokenRateLimiter } from './token-rates.ts';

const call = { method: Job_Register, rpc: { origin: 'network' } } as const;
const token = { caller: { kind: 'token', id: 'a', name: '', acl: denyAll } } as const;
const make = (exemptManagement = false): TokenRateLimiter =>
  new TokenRateLimiter(
    { perToken: 1, exemptManagement },
    { clock: new VirtualClock(), metrics: nullMetrics },
  );

test("a token's rate limit also applies to calls forwarded by other agents", () => {
  const rates = make();
  rates.check(call, token);
  rates.check(call, token);
  assert.throws(() => rates.check(call, token), { code: 'limit' });
  rates.check({ ...call, rpc: { origin: 'local' } }, token);
  rates.check(call, { caller: { ...token.caller, kind: 'node' } });
});

test('the caller is not resolved for methods that are not rate limited', () => {
  make().check(
    { ...call, method: Status_Leader },
    {
      get caller(): never {
        return assert.fail('asked');
      },
    },
  );
});

test('management tokens are exempt from rate limits only if configured', () => {
  const management = { caller: { ...token.caller, acl: managementAcl } };
  const spend = (rates: TokenRateLimiter): void => {
    for (let i = 0; i < 3; i++) rates.check(call, management);
  };
  assert.throws(() => spend(make()), /try again/);
  spend(make(true));
});
