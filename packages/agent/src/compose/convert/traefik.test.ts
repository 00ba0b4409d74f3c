// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectFiles } from '../read/project.ts';
import { convertCompose } from './convert.ts';

test('Traefik settings in a label_file or env_file count like those in the Compose file', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-traefik-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const hclWith = (fileLabels: string, variables = ''): string => {
    writeFileSync(join(directory, 'labels'), `traefik.enable=true\n${fileLabels}\n`);
    writeFileSync(join(directory, 'env'), variables);
    const labels = { 'traefik.http.routers.app.rule': 'Host(`app.test`)' };
    const services = {
      app: { image: 'app:1', expose: [81], label_file: 'labels', labels },
      proxy: { image: 'traefik:3', ports: ['80:80'], env_file: 'env' },
    };
    return convertCompose({ text: JSON.stringify({ services }), files: projectFiles(directory, {}) }).hcl;
  };
  assert.match(hclWith('traefik.http.routers.app.rule=Host(`old.test`)'), /ingress\.host=app\.test/);
  assert.doesNotMatch(hclWith('traefik.http.routers.app.middlewares=auth@file'), /ingress\.host/);
  for (const name of ['WEB', 'W'.repeat(200)])
    assert.doesNotMatch(
      hclWith('', `TRAEFIK_ENTRYPOINTS_${name}_HTTP_MIDDLEWARES=auth@file`),
      /ingress\.host/,
    );
});
