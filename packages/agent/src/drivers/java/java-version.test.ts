// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseJavaVersion } from './java-version.ts';

test("version, runtime and VM are parsed from several vendors' output, ignoring extra text", () => {
  const openJdk = `openjdk version "17.0.15" 2025-04-15
OpenJDK Runtime Environment (build 17.0.15+6-Debian-1deb12u1)
OpenJDK 64-Bit Server VM (build 17.0.15+6-Debian-1deb12u1, mixed mode, sharing)
`;
  assert.deepEqual(parseJavaVersion(openJdk), {
    version: '17.0.15',
    runtime: 'OpenJDK Runtime Environment (build 17.0.15+6-Debian-1deb12u1)',
    vm: 'OpenJDK 64-Bit Server VM (build 17.0.15+6-Debian-1deb12u1, mixed mode, sharing)',
  });
  const openJ9 = `Picked up JAVA_TOOL_OPTIONS: -Dx=y\r
java version "1.8.0_351"\r
IBM Semeru Runtime Environment (build 1.8.0_351)\r
Eclipse OpenJ9 VM (build openj9-0.35.0, JRE 1.8.0 Linux amd64-64-Bit Compressed References\r
OpenJ9   - e04a7f6c1\r
OMR      - 85a21674f\r
JCL      - 32d2c409a33)\r
`;
  const found = parseJavaVersion(openJ9);
  assert.equal(found?.version, '1.8.0_351');
  assert.match(found?.runtime ?? '', /^IBM Semeru Runtime Environment/);
  assert.match(found?.vm ?? '', /^Eclipse OpenJ9 VM/);
});

test('output without a version is not detected as Java', () => {
  for (const text of ['', 'java: command not found', 'Error: could not find libjava.so'])
    assert.equal(parseJavaVersion(text), undefined);
});
