// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatLogText, LogHub } from '#base';
import { VirtualClock } from '#testing';
import { maxTaskMessage, Redactor } from './redactor.ts';
import { taskEvents } from './task-events.ts';

function redactorOf(...secrets: readonly string[]): Redactor {
  const redactor = new Redactor(() => 'job web in namespace prod');
  redactor.add(secrets);
  return redactor;
}

test('a secret is redacted when it is quoted, encoded, split into lines or truncated', () => {
  const secret = 'first "line" of it\nsecond/line';
  const redactor = redactorOf(secret);
  const once = JSON.stringify(secret);
  assert.equal(redactor.text(`a ${once} b`), 'a "[redacted]" b');
  assert.equal(redactor.text(JSON.stringify(once)), '"\\"[redacted]\\""');
  for (const form of [secret, encodeURIComponent(secret), 'second/line', secret.slice(0, 17)])
    assert.equal(redactor.text(`<${form}>`), '<[redacted]>');
  assert.match(redactor.text('x'.repeat(maxTaskMessage - 3) + secret), /x\[redacted\]…$/);
});

test('values that the job shows anyway, and details that programs parse, stay readable', () => {
  const redactor = redactorOf('prod', 'true', 'canary');
  const { fields } = redactor.event(taskEvents.givenUp('canary in prod'));
  assert.equal(fields.KillReason, '[redacted] in prod');
  assert.deepEqual(fields.Details, { kill_reason: '[redacted] in prod', fails_task: 'true' });
});

test('log fields are redacted, including errors and those of child loggers', () => {
  const hub = new LogHub(new VirtualClock(), 'debug');
  let written = '';
  hub.addSink((entry) => {
    written += formatLogText(entry);
  });
  const log = redactorOf('canary').logger(hub.logger('task'));
  log.warn('failed', { error: new Error('no canary') });
  log.child('hook').debug('failed', () => ({ reason: 'canary' }));
  assert.equal(written.match(/\[redacted\]/g)?.length, 2);
  assert.doesNotMatch(written, /canary/);
});

test('a short word stays inside a longer one, but not by itself, after a flag or beside another secret', () => {
  const redactor = redactorOf('crash', 'blue', 'swordfish');
  assert.equal(redactor.text('worker crashed 9 times'), 'worker crashed 9 times');
  assert.equal(
    redactor.text('crash -pcrash crashblue crash9 myswordfish'),
    '[redacted] -p[redacted] [redacted] [redacted]9 my[redacted]',
  );
});
