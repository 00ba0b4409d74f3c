// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AnnouncedAlert, AttentionItem, make } from '@serai/api';
import type { Alert } from './alert.ts';
import { AlertTracker, withOverflow } from './alerts.ts';

const alert = (key: string, fields: Partial<AttentionItem> = {}, isHeld = false): Alert => ({
  key,
  isHeld,
  item: make(AttentionItem, { Severity: 'medium', Object: 'job', Namespace: 'a', What: key, ...fields }),
});

/**
 * Runs a tracker once a second, and returns each message as `second: status what, …`. The leader changes after every
 * `termSeconds`.
 */
function messages(
  seconds: number,
  at: (second: number) => Alert[],
  Namespaces: string[] = [],
  termSeconds = seconds,
  stored: readonly AnnouncedAlert[] = [],
): string[] {
  let tracker = new AlertTracker();
  let Announced = stored;
  const sent: string[] = [];
  for (let second = 0; second < seconds; second++) {
    const current = new Map(at(second).map((each) => [each.key, each]));
    if (second % termSeconds === 0) tracker = new AlertTracker();
    const clock = { nowMs: () => second * 1_000, monotonicMs: () => (second % termSeconds) * 1_000 };
    const due = tracker.next(current, { Namespaces, Severity: 'medium', Announced }, clock);
    if (!due) continue;
    Announced = due.announced;
    if (due.changes.length === 0) continue;
    sent.push(`${second}: ${due.changes.map(({ Status, What }) => `${Status} ${What}`).join(', ')}`);
  }
  return sent;
}

test('a flapping problem triggers one alert and one resolution', () => {
  const flapping = (second: number): Alert[] => (second < 300 && second % 40 < 10 ? [alert('crash')] : []);
  assert.deepEqual(messages(600, flapping), ['2: firing crash', '352: resolved crash']);
});

const down = (key: string, fields: Partial<AttentionItem> = {}): Alert =>
  alert(key, { Severity: 'high', ...fields });

test('leader changes do not delay a resolution', () => {
  const outage = (second: number): Alert[] => (second < 10 ? [down('db')] : []);
  assert.deepEqual(messages(200, outage, [], 15), ['2: firing db', '72: resolved db']);
});

test('an outage that returns before it is resolved is announced again, also by another leader', () => {
  const twice = (second: number): Alert[] => (second < 10 || second >= 32 ? [down('db')] : []);
  for (const term of [200, 15])
    assert.deepEqual(messages(200, twice, [], term), ['2: firing db', '34: firing db']);
});

test('a new outage is announced even if it begins with a low severity, but a short gap is no new outage', () => {
  const slow = (second: number): Alert[] =>
    second >= 10 && second < 30 ? [] : [down('db', second >= 30 && second < 50 ? { Severity: 'low' } : {})];
  assert.deepEqual(messages(200, slow), ['2: firing db', '52: firing db']);
  const gap = (second: number): Alert[] => (second >= 10 && second < 15 ? [] : [down('db')]);
  assert.deepEqual(messages(200, gap), ['2: firing db']);
});

test('a flapping outage is announced only a few times', () => {
  const flapping = (second: number): Alert[] => (second % 40 < 10 ? [down('db')] : []);
  assert.deepEqual(messages(600, flapping), ['2: firing db', '42: firing db', '82: firing db']);
});

/** An outage whose command is among its expensive details. */
const unplaced = (Command: string): Alert => ({ ...down('db'), explain: () => ({ Command }) });

test('an outage is announced again once another command has applied for 10 seconds', () => {
  const drained = (second: number): Alert[] =>
    second >= 20 && second < 25 ? [] : [unplaced(second < 20 ? 'serai up' : 'serai volume move')];
  assert.deepEqual(messages(600, drained), ['2: firing db', '37: firing db']);
  assert.equal(messages(600, drained, [], 30).length, 2, 'the sent command outlasts a leader');
  const brief = (second: number): Alert[] => [unplaced(second >= 20 && second < 28 ? 'b' : 'a')];
  assert.deepEqual(messages(600, brief), ['2: firing db']);
});

test('a flapping command is announced only a few times, and the stages of a crash loop once', () => {
  const flapping = (second: number): Alert => down('db', { Command: second % 60 < 30 ? 'a' : 'b' });
  assert.deepEqual(
    messages(900, (second) => [flapping(second)]),
    ['2: firing db', '42: firing db', '82: firing db'],
  );
  assert.deepEqual(
    messages(900, (second) => [{ ...flapping(second), isStaged: true }]),
    ['2: firing db'],
  );
});

// maxRechecked
test('the details of many announced problems are computed in turns, and a change in any is found', () => {
  const computed = new Map<number, number>();
  const many = (second: number): Alert[] =>
    Array.from({ length: 30 }, (_, i) => ({
      ...down(`p${i}`, { Command: 'a' }),
      explain: () => {
        if (second > 2) computed.set(second, (computed.get(second) ?? 0) + 1);
        return { Command: i === 29 && second >= 20 ? 'b' : 'a' };
      },
    }));
  assert.match(messages(100, many).slice(1).join(), /^\d+: firing p29$/);
  assert.equal(Math.max(...computed.values()), 2);
});

test('nodes that are lost over 15 seconds and their jobs are grouped into one message', () => {
  const node = (name: string): Alert => alert(name, { Object: 'node', Namespace: '', Severity: 'high' });
  const rack = (second: number): Alert[] => [node('n1'), ...(second >= 15 ? [alert('web'), node('n2')] : [])];
  assert.deepEqual(messages(200, rack), ['20: firing n1, firing n2, firing web']);
});

test('a steady stream of new problems does not hold a message back for more than 20 seconds', () => {
  const stream = (second: number): Alert[] => Array.from({ length: second + 1 }, (_, i) => alert(`p${i}`));
  assert.match(messages(21, stream).join(), /^20: firing p0, /);
});

test('a rising severity triggers another alert, and a falling or held one is not resolved', () => {
  const stages = [
    alert('x'),
    alert('x', { Severity: 'high' }),
    alert('x', { Severity: 'low' }),
    alert('x', {}, true),
  ];
  const staged = (second: number): Alert[] => stages.slice(Math.floor(second / 100)).slice(0, 1);
  assert.deepEqual(messages(400, staged), ['2: firing x', '102: firing x']);
});

test('a target gets only its namespaces and severities', () => {
  const all = [
    alert('own'),
    alert('low', { Severity: 'low' }),
    alert('other', { Namespace: 'b' }),
    alert('region', { Namespace: '' }),
  ];
  assert.deepEqual(
    messages(100, () => all, ['a']),
    ['2: firing own'],
  );
});

test("one namespace's flood does not crowd out another's problem", () => {
  const flood = Array.from({ length: 5_000 }, (_, i) => alert(`p${i}`));
  const limited = withOverflow([...flood, alert('mine', { Namespace: 'b' })]);
  const [message = '', ...more] = messages(10, () => limited);
  assert.deepEqual([message.split(', ').length, more], [52, []]);
  assert.match(message, /4950 more problems are not announced one by one, firing mine$/);
});

const shopKey = '["failing","job","a","shop",""]';
/** An alert of the job `shop`. Without `isOwn`, it is the one that the job's services share. */
const ofShop = (Service: string, isOwn = true, fields: Partial<AttentionItem> = {}): Alert => ({
  ...down(shopKey + (isOwn ? Service : ''), {
    Kind: 'task-crashing',
    ID: 'shop',
    Service,
    What: Service,
    ...fields,
  }),
  part: isOwn ? Service : '',
});
const during = (second: number, from: number, to: number, each: Alert): Alert[] =>
  second >= from && second < to ? [each] : [];

test('no alert of a job is resolved while one of its services fails, and one that fails again is announced', () => {
  const at = (second: number): Alert[] => [
    ...during(second, 0, 10, ofShop('mailer', true, { Severity: 'medium' })),
    ...during(second, 200, 210, ofShop('mailer', true, { Severity: 'medium' })),
    // The gap is too short to end this one.
    ...during(second, 5, 100, ofShop('db')),
    ...during(second, 105, 300, ofShop('db')),
  ];
  for (const term of [400, 15])
    assert.deepEqual(messages(400, at, [], term), [
      '2: firing mailer',
      '7: firing db',
      '202: firing mailer',
      '360: resolved mailer, resolved db',
    ]);
});

test("a service's failure is announced once, although its cause is found later", () => {
  const at = (second: number): Alert[] => during(second, 0, 90, ofShop('db', second >= 30 && second < 60));
  assert.deepEqual(messages(200, at), ['2: firing db', '152: resolved db']);
});

test('a new leader waits for the ingress before it takes a failing route for a new outage', () => {
  const alert = ofShop('web', true, { Kind: 'ingress-route-unreachable' });
  const stored = [{ ...alert.item, Key: shopKey, Part: 'web' }];
  assert.deepEqual(
    messages(200, (second) => during(second, 20, 999, alert), [], 200, stored),
    [],
  );
});

// maxWaitingResolutions
test('the alerts that wait for another service are limited, and keep the key of their job', () => {
  const Announced = Array.from({ length: 60 }, (_, at) => ({
    ...ofShop(`s${at}`).item,
    Key: shopKey,
    Part: `s${at}`,
    ...(at > 0 && { AbsentSinceMs: 0 }),
  }));
  const clock = { nowMs: () => 100_000, monotonicMs: () => 0 };
  const current = new Map([[`${shopKey}s0`, ofShop('s0')]]);
  const due = new AlertTracker().next(current, { Namespaces: [], Severity: 'medium', Announced }, clock);
  assert.deepEqual([due?.changes, due?.announced.map(({ Key }) => Key)], [[], Array(51).fill(shopKey)]);
});

test('no alert of a job is resolved while a failed deployment leaves it down, or its scheduled run has failed', () => {
  for (const fields of [
    { Kind: 'deployment-failed' },
    { Kind: 'scheduled-run-failed', Severity: 'medium' },
  ]) {
    const at = (second: number): Alert[] => [
      ...during(second, 0, 10, ofShop('db')),
      down('other', { ID: 'shop', ...fields }),
    ];
    assert.deepEqual(messages(200, at), ['2: firing db, firing other']);
  }
});
