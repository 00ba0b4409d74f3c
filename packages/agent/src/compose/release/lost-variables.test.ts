// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ComposeProject, convertCompose } from '../convert/convert.ts';
import { checkLostVariables, withVariableRecord } from './lost-variables.ts';

const environment = { A: '${PW}', B: '${OPTIONAL}', C: '${OPTIONAL:-x}', D: '${MODE:-live}' };
const project = (variables: Record<string, string>): ComposeProject => ({
  text: JSON.stringify({ services: { db: { image: 'db:1', environment } } }),
  variables,
  envPaths: ['/shop/.env'],
});

test('a release is refused if it would empty a variable of the running release by accident', async () => {
  const running = convertCompose(project({ PW: 'hunter2', MODE: 'test' }));
  const Source = withVariableRecord(running.hcl, running);
  assert.doesNotMatch(Source, /hunter2/);
  const check = (variables: Record<string, string>, { Stop = false, stored = Source } = {}) => {
    const session = { client: { value: async () => ({ Source: stored }) } };
    const seen = { job: { ID: 'shop', Version: 3, Stop }, source: project(variables) };
    return checkLostVariables(session as never, seen as never, convertCompose(seen.source));
  };
  await assert.rejects(check({}), /the variable PW is unset, .* in \/shop\/\.env or .* set PW=$/);
  await check({ PW: 'other' });
  await check({ PW: '' });
  await check({}, { Stop: true });
  await check({}, { stored: running.hcl });
});
