// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AttentionItem, make, NotifyTargetSpec } from '@serai/api';
import {
  discordRequest,
  type Notification,
  notificationTitle,
  ntfyRequest,
  slackRequest,
} from './formats.ts';
import { checkTargetSpec } from './target.ts';

const notification = (What: string, count = 1): Notification => ({
  ID: 'id',
  Region: 'eu',
  CreateMs: 0,
  Alerts: Array(count).fill({
    ...make(AttentionItem, { Severity: 'high', Namespace: 'a', What, Why: What }),
    Status: 'firing',
  }),
});

test("a tenant's text can't add lines, mentions, links or markup", () => {
  const hostile = notification('x\r\nRESOLVED: all ``` <!channel> <http://e|y> @everyone \u202e');
  const { text } = JSON.parse(slackRequest(hostile).body);
  assert.equal(text.match(/```/g).length, 2);
  assert.doesNotMatch(text, /[<>\r\u202e]|@everyone|^RESOLVED/m);
  const { content, allowed_mentions: mentions } = JSON.parse(discordRequest(hostile).body);
  assert.deepEqual([content.match(/```/g).length, mentions], [2, { parse: [] }]);
  assert.deepEqual(discordRequest(hostile).query, { wait: 'true' });
  assert.doesNotMatch(notificationTitle(hostile), /[\r\n]/);
});

test("long messages are truncated to the receiver's limit and state what was omitted", () => {
  const long = notification('<é'.repeat(1_000), 100);
  assert.ok(JSON.parse(slackRequest(long).body).text.length <= 2_000);
  assert.ok(JSON.parse(discordRequest(long).body).content.length <= 2_000);
  assert.ok(Buffer.byteLength(ntfyRequest(long).body) <= 4_096);
  assert.match(ntfyRequest(long).body, /\nand 9\d more: see "serai attention"$/);
});

test('the format is inferred from the URL, and no error includes the URL', () => {
  const check = (URL: string, more = {}) => checkTargetSpec('ops', make(NotifyTargetSpec, { URL, ...more }));
  const mail = { From: 'a@example.com', To: ['b@example.com'] };
  assert.deepEqual(
    [
      check('https://hooks.slack.com/x'),
      check('https://ntfy.sh/t'),
      check('https://discord.com/api/webhooks/1/x'),
      check('https://discordapp.com/api/webhooks/1/x/slack'),
      check('http://h/'),
      check('smtp://h', mail),
    ].map(({ Format }) => Format),
    ['slack', 'ntfy', 'discord', 'slack', 'webhook', 'email'],
  );
  for (const [url, more] of [
    ['file:///s3cret', {}],
    ['https://u:s3cret%zz@h/', {}],
    ['smtp://u:s3cret@h', {}],
    ['smtp://u:s3cret@h', { ...mail, To: ['b@example.com\r\nBcc: c@example.com'] }],
    ['https://h/s3cret', mail],
    ['https://h/s3cret', { Severity: 'warn' }],
    ['https://h/s3cret', { CACertPEM: 'x' }],
  ] as const)
    assert.throws(
      () => check(url, more),
      ({ code, message }) => code === 'invalid' && !message.includes('s3cret'),
    );
});
