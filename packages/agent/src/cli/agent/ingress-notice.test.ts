// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missingIngressNotice } from './ingress-notice.ts';

const layout = { dataDir: '/my data', configFile: '/my data/serai.hcl' };
const fix =
  "echo 'ingress { enabled = true }' >> '/my data/serai.hcl' && serai down -data-dir='/my data' && serai up -data-dir='/my data'";

test('a node without the ingress is warned if other nodes run it, with the command that enables it', () => {
  const notice = missingIngressNotice(layout, true);
  assert.match(notice, /WARNING: other nodes run the ingress, but this one does not/);
  assert.ok(notice.endsWith(fix), notice);
});

test('a node that cannot ask the cluster gets the command without a warning', () => {
  const notice = missingIngressNotice(layout, undefined);
  assert.doesNotMatch(notice, /WARNING|other nodes/);
  assert.ok(notice.endsWith(fix), notice);
});

test('there is no notice in a cluster without the ingress', () => {
  assert.equal(missingIngressNotice(layout, false), '');
});
