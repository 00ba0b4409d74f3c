// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convertCompose } from '../convert/convert.ts';
import { checkoutOf } from './checkout.ts';
import { composeConfig } from './config.ts';
import { composeJobOf } from './converted-job.ts';
import { runDependencies, unreleasedImage, whyRunFromFiles } from './run-plan.ts';

const text = `
services:
  web: { image: "app:\${TAG:-latest}", environment: { PW: "\${PW}" } }
  tool: { image: x, profiles: [tools], depends_on: [web, cache] }
  cache: { image: x, profiles: [tools] }
`;
const { job } = composeJobOf(convertCompose({ text, variables: { TAG: '1', PW: 'x' } }), '.');
const basis = (service: string, variables: Record<string, string>, Checkout = 'other') => ({
  service,
  job,
  record: { Release: 1, Variables: ['TAG', 'PW'], NewImages: [{ Service: 'web', Source: 'pull', Checkout }] },
  source: { text, variables },
});

test('a run has the released service, unless this checkout has pulled a new image', () => {
  for (const variables of [{ TAG: '1', PW: 'other' }, { PW: 'x' }, { TAG: '2' }, { TAG: '2', PW: 'x' }])
    assert.equal(whyRunFromFiles(basis('web', variables)), undefined);
  assert.match(unreleasedImage(basis('web', { TAG: '2', PW: 'x' })) ?? '', /app:2/);
  assert.match(whyRunFromFiles(basis('web', {}, checkoutOf({ text }))) ?? '', /compose pull/);
  assert.match(whyRunFromFiles(basis('tool', {})) ?? '', /no release/);
  assert.deepEqual(runDependencies(basis('tool', {}), true).missing, ['cache']);
});

test('the output of "config" means the same as its input', () => {
  const first = composeConfig({ text, variables: { PW: '0123$x' } }, []);
  assert.equal(composeConfig({ text: first.yaml }, []).json, first.json);
});

test('after "down", released dependencies are started, and not released again', () => {
  const { stopped, missing } = runDependencies({ ...basis('tool', {}), job: { ...job, Stop: true } }, true);
  assert.deepEqual([stopped, missing], [['web'], ['cache']]);
});
