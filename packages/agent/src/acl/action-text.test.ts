// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeAction, parseAction } from './action-text.ts';

const forms: Readonly<Record<string, string>> = {
  'submit-job': 'submit-job on namespace "default"',
  'submit-job on namespace prod': 'submit-job on namespace "prod"',
  'submit-job namespace prod': 'submit-job on namespace "prod"',
  'list-jobs on any namespace': 'list-jobs on any namespace',
  'any capability on namespace prod': 'any capability on namespace "prod"',
  'read variable app/db': 'read on variable "app/db" of namespace "default"',
  'read on variable app/db of namespace "prod"': 'read on variable "app/db" of namespace "prod"',
  'list on any variable of any namespace': 'list on any variable of any namespace',
  'write node_pool gpu': 'write on node pool "gpu"',
  'read on node pool gpu': 'read on node pool "gpu"',
  'read on node': 'read on node',
  'mount-readonly on host volume data': 'mount-readonly on host volume "data"',
  'list on plugin': 'list on plugin',
  management: 'a management token',
  'a management token': 'a management token',
};

test('an action is parsed from its short form and described in full', () => {
  for (const [text, full] of Object.entries(forms)) {
    assert.equal(describeAction(parseAction(text)), full);
    assert.deepEqual(parseAction(full), parseAction(text));
  }
  assert.equal(describeAction(parseAction('read-job', 'prod')), 'read-job on namespace "prod"');
});

const mistakes: Readonly<Record<string, RegExp>> = {
  '': /a capability is missing\. Write it as one of/,
  'submitjob on namespace x': /namespace has no capability "submitjob"\. Did you mean "submit-job"\?/,
  'read on namespace x': /namespace has no capability "read"/,
  'submit-job on agent': /agent has no capability "submit-job"\. Valid capabilities: read, write\./,
  'read on moon': /"moon" is not a resource type/,
  'read on node x': /unexpected "x" at the end/,
  'read on node pool': /the name of the node pool is missing/,
  'read on variable x of y': /"namespace" is expected, not "y"/,
  'read on any node': /"any" must be followed by/,
  'read on variable "a\\q"': /is not a valid quoted string/,
};

test('an invalid action is rejected with the accepted forms', () => {
  for (const [text, expected] of Object.entries(mistakes)) {
    assert.throws(() => parseAction(text), expected, text);
  }
});
