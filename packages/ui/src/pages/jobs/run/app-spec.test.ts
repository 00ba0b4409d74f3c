// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AppForm, appComposeFile, appEnvFile, emptyAppForm, invalidAppFields } from './app-spec.ts';

const app: AppForm = { ...emptyAppForm, name: 'shop', image: 'registry.example:5000/shop@sha256:ab' };

test('a name and an image are enough, and a secret needs both a name and a value', () => {
  assert.deepEqual(invalidAppFields(emptyAppForm), ['name', 'image']);
  assert.deepEqual(invalidAppFields(app), []);
  assert.deepEqual(invalidAppFields({ ...app, secretName: 'KEY' }), ['secretValue']);
  assert.deepEqual(invalidAppFields({ ...app, secretValue: 'x' }), ['secretName']);
  assert.doesNotMatch(appComposeFile(app), /environment|volume|traefik/);
});

test('no field can add YAML or interpolation to the Compose file', () => {
  for (const field of Object.keys(app).filter((name) => name !== 'secretValue'))
    for (const bad of ['"', '${x}', '%{x}', '{{', '\n', '\\', ',']) {
      const form = { ...app, secretName: 'KEY', secretValue: 'x', volumePath: '/data', host: 'a.test' };
      const typed = form[field as keyof AppForm] + bad;
      assert.deepEqual(invalidAppFields({ ...form, [field]: typed }), [field], typed);
    }
});

test('only the .env file holds the value of the secret', () => {
  const form = { ...app, secretName: 'DB_PASSWORD', secretValue: 'sword$fish' };
  assert.match(appComposeFile(form), /"DB_PASSWORD=\$\{DB_PASSWORD\}"/);
  assert.doesNotMatch(appComposeFile(form), /sword/);
  assert.equal(appEnvFile(form), "DB_PASSWORD='sword$fish'\n");
});
