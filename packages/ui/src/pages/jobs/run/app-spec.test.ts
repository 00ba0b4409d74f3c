// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AppForm, appJobFile, emptyAppForm, invalidAppFields } from './app-spec.ts';

const app: AppForm = { ...emptyAppForm, name: 'shop', image: 'registry.example:5000/shop@sha256:ab' };

test('a name and an image are enough, and a secret needs both a name and a value', () => {
  assert.deepEqual(invalidAppFields(emptyAppForm), ['name', 'image']);
  assert.deepEqual(invalidAppFields(app), []);
  assert.deepEqual(invalidAppFields({ ...app, secretName: 'KEY' }), ['secretValue']);
  assert.deepEqual(invalidAppFields({ ...app, secretValue: 'x' }), ['secretName']);
  assert.doesNotMatch(appJobFile({ ...app, namespace: 'default' }), /template|volume|ingress/);
});

test('no field can add HCL or template syntax to the job file', () => {
  for (const field of Object.keys(app).filter((name) => name !== 'secretValue'))
    for (const bad of ['"', '${x}', '%{x}', '{{', '\n', '\\', ',']) {
      const form = { ...app, secretName: 'KEY', secretValue: 'x', volumePath: '/data', host: 'a.test' };
      const typed = form[field as keyof AppForm] + bad;
      assert.deepEqual(invalidAppFields({ ...form, [field]: typed }), [field], typed);
    }
});

test('the job file never holds the value of the secret', () => {
  const file = appJobFile({
    ...app,
    namespace: 'default',
    secretName: 'DB_PASSWORD',
    secretValue: 'swordfish',
  });
  assert.match(file, /DB_PASSWORD=\{\{ \.db_password/);
  assert.doesNotMatch(file, /swordfish/);
});

test('apps with the same name in two namespaces get different volumes', () => {
  const file = (namespace: string): string => appJobFile({ ...app, namespace, volumePath: '/data' });
  assert.match(file('default'), /source = "shop-data"/);
  assert.match(file('b'), /source = "b--shop-data"/);
});
