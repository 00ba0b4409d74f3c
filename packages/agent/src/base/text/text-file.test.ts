// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTextFile, stripEnvCarriageReturns } from './text-file.ts';

test('a UTF-8 file loses its byte order mark, and nothing else', () => {
  for (const text of ['', 'a', 'name = "Jörg"\n', 'a\r\nb\r\n', 'a\rb']) {
    assert.equal(decodeTextFile(Buffer.from(text)), text);
    assert.equal(decodeTextFile(Buffer.from(`\u{feff}${text}`)), text);
  }
});

test('other encodings are reported with the file, the line, the cause and the fix', () => {
  assert.throws(() => decodeTextFile(Buffer.from('a\nbé "Jörg"\n', 'latin1'), 'web.hcl'), {
    code: 'invalid',
    message:
      'web.hcl is not valid UTF-8: line 2 has another encoding, such as UTF-16 or Windows-1252; save the file as UTF-8',
  });
  const afterValidLines = Buffer.concat([Buffer.from('grün\n\u{fffd}\n'), Buffer.from([0xff])]);
  assert.throws(() => decodeTextFile(afterValidLines), /it is not valid UTF-8: line 3 /);
  const utf16 = Buffer.from('\u{feff}a = 1\n', 'utf16le');
  assert.throws(() => decodeTextFile(utf16), /line 1 .* UTF-16/);
  assert.throws(() => decodeTextFile(utf16.swap16()), /line 1 .* UTF-16/);
});

test('trailing carriage returns are stripped from Nomad and Serai environment variables', () => {
  const env = { NOMAD_TOKEN: 'secret\r', SERAI_CONTEXT: 'home', OTHER: 'x\r' };
  assert.deepEqual(stripEnvCarriageReturns(env), {
    NOMAD_TOKEN: 'secret',
    SERAI_CONTEXT: 'home',
    OTHER: 'x\r',
  });
  const clean = { NOMAD_TOKEN: 'secret' };
  assert.equal(stripEnvCarriageReturns(clean), clean);
});
