// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectFiles } from '../read/project.ts';
import { convertCompose } from './convert.ts';
import { serviceVariables } from './environment.ts';

// The expected values are those of Docker Compose 5.5.1.
test("an env_file can refer to the service's environment and to earlier files", (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-env-file-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'a.env'), 'USR=bob\nBOTH=file\nLAST=a\n');
  writeFileSync(join(directory, 'b.env'), 'LAST=b\nALL=$USR ${HOST:-localhost} $BOTH $SH $LAST\n');
  const values = serviceVariables(
    { env_file: ['a.env', 'b.env'], environment: { HOST: 'db', BOTH: 'service', SH: 'service' } },
    { ...projectFiles(directory, { SH: 'shell' }), remark: () => {} },
  );
  assert.equal(values.get('ALL'), 'bob db service shell b');
});

test('env and label files see the project name, and an interpolated password stays out of the job file', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-env-file-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'a'), 'DB_PASSWORD=swordfish\n');
  writeFileSync(join(directory, 'b'), 'CONN=db $DB_PASSWORD\nDATA=/srv/$COMPOSE_PROJECT_NAME\n');
  writeFileSync(join(directory, 'c'), 'TEAM=sales\n');
  writeFileSync(join(directory, 'd'), 'OWNER=team-$TEAM\n');
  const { hcl, secrets = '' } = convertCompose({
    text: 'name: shop\nservices: {app: {image: "app:1", env_file: [a, b], label_file: [c, d]}}',
    files: projectFiles(directory, {}),
  });
  assert.match(secrets, /\/srv\/shop/);
  assert.match(secrets, /team-sales/);
  assert.match(hcl, /CONN=/);
  assert.doesNotMatch(hcl, /swordfish|team-sales/);
});

test('an unset variable in an env_file is reported without quoting the value', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-env-file-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'a'), "DB_PASSWORD=sword$fish\nHOST=${NONE:-db}\nRAW='$none'\n");
  const { findings, hcl } = convertCompose({
    text: 'name: shop\nservices: {app: {image: "app:1", env_file: a}}',
    files: projectFiles(directory, {}),
  });
  assert.match(
    findings.map((each) => each.text).join('\n'),
    /app: in a, an unset variable is empty in the value of DB_PASSWORD;/,
  );
  assert.doesNotMatch(findings.map((each) => each.text).join() + hcl, /fish/);
});
