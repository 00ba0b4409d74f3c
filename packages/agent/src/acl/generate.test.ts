// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAction } from './action-text.ts';
import { generatePolicy } from './generate.ts';

const generate = (...actions: string[]): string => generatePolicy(actions.map((each) => parseAction(each)));

test('a generated policy grants only the permissions that were used', () => {
  const text = generate(
    'submit-job on namespace prod',
    'read-job on namespace prod',
    'read-job on namespace prod',
    'list on variable app/db of namespace prod',
    'read on variable app/db of namespace prod',
    'list-jobs on any namespace',
    'write on node',
    'read on node',
    'read on node pool gpu',
    'any capability on namespace prod',
  );
  assert.equal(
    text,
    `namespace "default" {
  capabilities = ["list-jobs"]
}

namespace "prod" {
  capabilities = ["read-job", "submit-job"]
  variables {
    path "app/db" {
      capabilities = ["read"]
    }
  }
}

node_pool "gpu" {
  capabilities = ["read"]
}

node {
  policy = "write"
}
`,
  );
});

test('no usage generates an empty policy, and management actions only add a comment', () => {
  assert.equal(generate(), '');
  assert.match(
    generate('management', 'read on agent'),
    /^# Some of the recorded .* management token.*\n\nagent \{/,
  );
});
