// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Clock, systemClock } from '#base';
import { type DnsQueries, waitForTxtRecord } from './dns-propagation.ts';

const record = { fqdn: '_acme-challenge.wiki.example.com.', value: 'proof' };
const zones = {
  'resolver NS example.com': ['ns1.example.com', 'ns2.example.com'],
  'resolver NS other.net': ['ns.other.net'],
  'resolver A ns1.example.com': ['one'],
  'resolver A ns2.example.com': ['two'],
  'resolver A ns.other.net': ['other'],
};

/** Returns how long the wait takes. `records` gives those at a time, by `<server> <type> <name>`; 'down' times out. */
async function waitMs(
  t: TestContext,
  records: (nowMs: number) => Record<string, readonly string[]>,
): Promise<number> {
  let nowMs = 0;
  const sleep = async (ms: number): Promise<void> => {
    nowMs += ms;
    assert.ok(nowMs < 3_600_000, 'the wait never ends');
  };
  const clock: Clock = Object.create(systemClock, {
    monotonicMs: { value: () => nowMs },
    sleep: { value: sleep },
  });
  const open = ([server]: readonly string[]): DnsQueries => {
    const query = (type: string) => async (name: string) => {
      const all = records(nowMs);
      const found = all[`${server} ${type} ${name.replace(/\.$/, '')}`];
      if (all[`${server} down`]) throw Object.assign(new Error('timeout'), { code: 'ETIMEOUT' });
      if (!found) throw Object.assign(new Error('no data'), { code: 'ENODATA' });
      return [...found];
    };
    return {
      resolveCname: query('CNAME'),
      resolveNs: query('NS'),
      resolve4: query('A'),
      resolve6: query('AAAA'),
      resolveTxt: async (name) => (await query('TXT')(name)).map((text) => [text]),
    };
  };
  await waitForTxtRecord(record, { resolvers: ['resolver'], clock, signal: t.signal }, open);
  return nowMs;
}

const onFirst = { ...zones, 'one TXT _acme-challenge.wiki.example.com': ['stale', 'proof'] };

test('the wait ends when the last name server has the record', async (t) => {
  const records = (nowMs: number) => ({
    ...onFirst,
    // The host is an alias of another zone, which has nothing to do with its challenge.
    'resolver CNAME wiki.example.com': ['other.net'],
    'resolver NS wiki.example.com': ['ns.other.net'],
    'two TXT _acme-challenge.wiki.example.com': [nowMs < 30_000 ? 'stale' : 'proof'],
  });
  assert.equal(await waitMs(t, records), 30_000);
});

test('a challenge that is delegated by CNAME is awaited in the other zone', async (t) => {
  const records = (nowMs: number) => ({
    ...zones,
    'one CNAME _acme-challenge.wiki.example.com': ['wiki.other.net'],
    'two CNAME _acme-challenge.wiki.example.com': ['wiki.other.net'],
    'other TXT wiki.other.net': nowMs < 10_000 ? [] : ['proof'],
  });
  assert.equal(await waitMs(t, records), 10_000);
});

// dnsPropagationTimeoutMs
test("DNS that this host can't see doesn't hold up an order", async (t) => {
  assert.equal(await waitMs(t, () => ({ 'resolver down': [] })), 0);
  assert.equal(await waitMs(t, () => ({ ...onFirst, 'two down': [] })), 0);
  assert.equal(await waitMs(t, () => onFirst), 300_000);
});
