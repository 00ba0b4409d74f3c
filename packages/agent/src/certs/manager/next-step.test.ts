// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { seededRandom } from '#base';
import { newKey, renewAtMs } from '#pki';
import {
  type CertificateManagerState,
  nextCertificateStep,
  renewalUrgency,
  rootRotationSpreadMs,
} from './next-step.ts';

const key = newKey();
const lifetime = { issuedMs: 1_000_000, notAfterMs: 2_000_000 };
const certificate = { lifetime, identity: { notBeforeMs: 700_000 } };
const held = { key, caPem: 'ca', rootId: 'r1', problems: [], certificate };

const view = (over: Partial<CertificateManagerState>): CertificateManagerState => ({
  held,
  nowMs: 1_100_000,
  hasToken: false,
  hasNewToken: false,
  renewAtMs: 1_600_000,
  activeRootId: 'r1',
  moveAtMs: 0,
  retryAtMs: 0,
  ...over,
});

test('a fresh certificate waits until its renewal time', () => {
  assert.deepEqual(nextCertificateStep(view({})), { kind: 'wait', untilMs: 1_600_000 });
  assert.deepEqual(nextCertificateStep(view({ nowMs: 1_600_000 })), { kind: 'renew', why: 'age' });
});

test('without a certificate the agent joins with its token, or is stuck if it has none', () => {
  const none = { key: undefined, caPem: undefined, rootId: '', problems: [], certificate: undefined };
  assert.deepEqual(nextCertificateStep(view({ held: none, hasToken: true })), { kind: 'join' });
  const stuck = nextCertificateStep(view({ held: none }));
  assert.equal(stuck.kind, 'stuck');
  assert.match(stuck.kind === 'stuck' ? stuck.message : '', /serai join-token create.*join_token_file/);
});

test('an agent suspended past expiry rejoins with its machine key instead of using a token', () => {
  const step = nextCertificateStep(view({ nowMs: 2_000_000, hasToken: true }));
  assert.deepEqual(step, {
    kind: 'rejoin',
    why: 'the certificate expired at 1970-01-01T00:33:20.000Z',
  });
});

test('a damaged certificate is replaced using the certified key', () => {
  const damaged = { ...held, certificate: undefined, problems: ['certificate.pem: is only half written'] };
  assert.deepEqual(nextCertificateStep(view({ held: damaged, hasToken: true })), {
    kind: 'rejoin',
    why: 'certificate.pem: is only half written',
  });
});

test('a damaged key or CA can only be replaced by joining again', () => {
  for (const part of ['key', 'caPem'] as const) {
    const damaged = { ...held, [part]: undefined, problems: [`${part} is damaged`] };
    assert.equal(nextCertificateStep(view({ held: damaged, hasToken: true })).kind, 'join');
    const stuck = nextCertificateStep(view({ held: damaged }));
    assert.match(stuck.kind === 'stuck' ? stuck.message : '', new RegExp(`${part} is damaged`));
  }
});

test('joining resumes with an uncertified key that was created before a crash', () => {
  const made = { ...held, caPem: undefined, certificate: undefined };
  assert.equal(nextCertificateStep(view({ held: made, hasToken: true })).kind, 'join');
});

test('a clock that is far behind is reported, and no certificate is requested', () => {
  const step = nextCertificateStep(view({ nowMs: 1 }));
  assert.equal(step.kind, 'clock');
  assert.match(
    step.kind === 'clock' ? step.message : '',
    /clock says 1970-01-01.*not valid before.*set the clock/,
  );
});

test("a root rotation triggers a renewal at a random time, regardless of the certificate's age", () => {
  const moving = { activeRootId: 'r2', moveAtMs: 1_200_000 };
  assert.deepEqual(nextCertificateStep(view(moving)), { kind: 'wait', untilMs: 1_200_000 });
  assert.deepEqual(nextCertificateStep(view({ ...moving, nowMs: 1_200_000 })), {
    kind: 'renew',
    why: 'rotation',
  });
});

test('no rotation starts before the servers report the active root', () => {
  assert.equal(nextCertificateStep(view({ activeRootId: '' })).kind, 'wait');
});

test('after a failure nothing is retried before the backoff ends', () => {
  const step = nextCertificateStep(view({ nowMs: 1_700_000, retryAtMs: 1_700_500 }));
  assert.deepEqual(step, { kind: 'wait', untilMs: 1_700_500 });
});

test('a wait always ends in the future, and an expired certificate never waits', () => {
  fc.assert(
    fc.property(
      fc.record({
        nowMs: fc.integer({ min: 0, max: 4_000_000 }),
        renewAtMs: fc.integer({ min: 1_500_000, max: 1_800_000 }),
        moveAtMs: fc.integer({ min: 0, max: 3_000_000 }),
        activeRootId: fc.constantFrom('', 'r1', 'r2'),
        hasToken: fc.boolean(),
        hasNewToken: fc.boolean(),
      }),
      (over) => {
        const step = nextCertificateStep(view(over));
        if (step.kind === 'wait') assert.ok(step.untilMs > over.nowMs);
        if (over.nowMs >= lifetime.notAfterMs) assert.equal(step.kind, over.hasNewToken ? 'join' : 'rejoin');
        if (step.kind === 'renew') assert.ok(over.nowMs < lifetime.notAfterMs);
      },
    ),
  );
});

test('a failed renewal is logged at a higher level as expiry approaches', () => {
  const at = (nowMs: number): string => renewalUrgency(lifetime, nowMs);
  assert.deepEqual([1_100_000, 1_600_000, 1_850_000, 1_960_000, 2_100_000].map(at), [
    'debug',
    'warn',
    'warn',
    'error',
    'error',
  ]);
});

test('renewals for a new root are spread over a twentieth of the lifetime, at most ten minutes', () => {
  assert.equal(rootRotationSpreadMs({ issuedMs: 0, notAfterMs: 60_000 }), 3_000);
  assert.equal(rootRotationSpreadMs({ issuedMs: 0, notAfterMs: 259_200_000 }), 600_000);
});

/** Returns the largest share of events that fall into one time slot, in percent. */
function peakPercent(times: readonly number[], slotMs: number): number {
  const slots = new Map<number, number>();
  for (const at of times) slots.set(Math.floor(at / slotMs), (slots.get(Math.floor(at / slotMs)) ?? 0) + 1);
  return (100 * Math.max(...slots.values())) / times.length;
}

test('renewals of 1,000 60-second certificates issued together are spread out: at most 10% in any second', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = seededRandom(seed);
    const life = { issuedMs: 0, notAfterMs: 60_000 };
    const times = Array.from({ length: 1_000 }, () => renewAtMs(life, random));
    assert.ok(times.every((at) => at >= 30_000 && at <= 48_000));
    const peak = peakPercent(times, 1_000);
    assert.ok(peak <= 10, `seed ${seed}: ${peak} % in one second`);
  }
});
