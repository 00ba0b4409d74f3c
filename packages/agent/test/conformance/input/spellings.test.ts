// SPDX-License-Identifier: MPL-2.0
// Tests names in a different letter case, and numbers and booleans as forms and spreadsheets write them. Each is either
// read as the canonical value, or rejected with a message that gives the correct spelling.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePolicy } from '#acl';
import { AppError, seededRandom } from '#base';
import { parseConfig } from '#config';
import { Diagnostics } from '#hcl';
import { parseJob, parseNamespace, parseNodePool, parseQuota, parseVariable } from '#jobspec';

const random = seededRandom(1);
const document = (source: string) => ({ source, filename: 'file', json: source.startsWith('{') });
const readers = {
  job: (source: string) => parseJob({ source, filename: 'file' }, { random }).job,
  variable: (source: string) => parseVariable(document(source), random),
  namespace: (source: string) => parseNamespace(document(source), random),
  'node pool': (source: string) => parseNodePool(document(source), random),
  quota: (source: string) => parseQuota(document(source), random),
  policy: (source: string) => parsePolicy(source, { name: 'file' }).rules,
  'agent configuration': (source: string) => {
    const diagnostics = new Diagnostics();
    const node = parseConfig({ name: 'file', text: Buffer.from(source) }, diagnostics);
    diagnostics.throwIfErrors();
    return ['ports.http', 'leave_on_terminate'].map((key) => node.find(key)?.value ?? null);
  },
};

const limits = (cpu: string): string => `limit {
  region = "global"
  region_limit {
    cpu = ${cpu}
  }
}`;

/** Each row has the reader, the user's input, and the canonical value or the expected error. */
const spellings: readonly (readonly [keyof typeof readers, string, string | RegExp])[] = [
  ['job', 'Job "x" {}', /:1,1-4: .* Did you mean "job"\?/],
  ['job', 'job "x" {\n  Priority = 60\n}', /:2,3-11: .* Did you mean "priority"\?/],
  ['job', '{"id": "x", "meta": {"Owner": "a"}}', '{"ID": "x", "Meta": {"Owner": "a"}}'],
  ['job', '{"job": {"x": {"Priority": 60}}}', /Did you mean "priority"\?/],
  ['job', 'job "x" {\n  priority = "60"\n}', 'job "x" {\n  priority = 60\n}'],
  ['job', 'job "x" {\n  all_at_once = "true"\n}', 'job "x" {\n  all_at_once = true\n}'],
  ['job', 'job "x" {\n  all_at_once = "True"\n}', /use lowercase "true"/],
  ['job', '{"job": {"x": {"priority": "60"}}}', '{"job": {"x": {"priority": 60}}}'],
  [
    'job',
    '{"ID": "x", "Priority": "60"}',
    /Job\.Priority: cannot use string "60" as int; write 60 without quotes/,
  ],
  ['job', '{"ID": "x", "AllAtOnce": "true"}', /Job\.AllAtOnce: .*; write true without quotes/],
  ['variable', 'Path = "a"\nitems {\n  n = 1\n}', /:1,1-5: .* Did you mean "path"\?/],
  ['variable', '{"path": "a", "items": {"N": "1"}}', '{"Path": "a", "Items": {"N": "1"}}'],
  ['variable', 'path = "a"\nitems {\n  n = 1\n}', 'path = "a"\nitems {\n  n = "1"\n}'],
  ['namespace', 'Name = "dev"', /:1,1-5: .* Did you mean "name"\?/],
  ['node pool', 'Node_Pool "dev" {}', /:1,1-10: .* Did you mean "node_pool"\?/],
  ['quota', `name = "q"\n${limits('"100"')}`, `name = "q"\n${limits('100')}`],
  [
    'quota',
    '{"Name": "q", "Limits": [{"Region": "global", "RegionLimit": {"CPU": "100"}}]}',
    /Limits\[0\]\.RegionLimit\.CPU: .*; write 100 without quotes/,
  ],
  ['policy', 'Namespace "dev" {\n  policy = "read"\n}', /:1,1-10: .* Did you mean "namespace"\?/],
  ['policy', 'namespace "dev" {\n  policy = "Read"\n}', /:2,12-18: .* Did you mean "read"\?/],
  ['agent configuration', 'Name = "a"', /:1,1-5: .* Did you mean "name"\?/],
  ['agent configuration', 'ports {\n  http = "4646"\n}', 'ports {\n  http = 4646\n}'],
  ['agent configuration', 'leave_on_terminate = "true"', 'leave_on_terminate = true'],
];

test('names in a different case and numbers given as strings are parsed correctly or rejected', () => {
  for (const [reader, written, meant] of spellings) {
    const read = (text: string): unknown => JSON.parse(JSON.stringify(readers[reader](text)));
    if (typeof meant === 'string') assert.deepEqual(read(written), read(meant), `${reader}: ${written}`);
    else
      assert.throws(
        () => read(written),
        (error) => {
          assert.match(AppError.from(error).message, meant);
          return true;
        },
      );
  }
});

test('a number that changes when converted to a string produces a warning', () => {
  const told = (written: string, block: (line: string) => string): string =>
    parseJob({ source: block(`a = ${written}`), filename: 'file' }, { random }).warnings.join();
  const inBlock = (line: string): string => `job "x" {\n  meta {\n    ${line}\n  }\n}`;
  const inMap = (line: string): string => `job "x" {\n  meta = { ${line} }\n}`;
  for (const block of [inBlock, inMap]) {
    assert.match(told('007', block), /007 is a number here and becomes the string "7"\. Write "007"/);
    assert.match(told('1.10', block), /becomes the string "1\.1"\. Write "1\.10"/);
    for (const written of ['7', '1.1', '175928847299117063', '"007"']) assert.equal(told(written, block), '');
  }
  const heard: string[] = [];
  const source = 'path = "a"\nitems {\n  pin = 0042\n}';
  parseVariable({ ...document(source), warn: (text) => heard.push(text) }, random);
  assert.match(heard.join(), /Write "0042"/);
});
