// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTextFile, stripEnvCarriageReturns } from './text-file.ts';

const utf16be = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

test('a file decodes to the same text however it was saved', () => {
  const text = 'name = "Jörg"\n';
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(`\u{feff}${text}`),
    Buffer.from(`\u{feff}${text}`, 'utf16le'),
    Buffer.from(text, 'utf16le'),
    utf16be(`\u{feff}${text}`),
    utf16be(text),
  ])
    assert.equal(decodeTextFile(bytes), text);
  for (const short of ['', 'a', 'ab', 'abc']) assert.equal(decodeTextFile(Buffer.from(short)), short);
});

test('other encodings are reported with the line, the character and the fix', () => {
  assert.throws(() => decodeTextFile(Buffer.from('a\nbé "Jörg"\n', 'latin1')), {
    message:
      'it is not valid UTF-8: line 2 contains the byte 0xE9 ("é" in Latin-1 and Windows-1252); save the file as UTF-8',
  });
  assert.throws(
    () => decodeTextFile(Buffer.concat([Buffer.from('grün '), Buffer.from([0xff])])),
    /line 1 contains the byte 0xFF/,
  );
  assert.throws(() => decodeTextFile(Buffer.from([0xff, 0xfe, 0x00, 0xd8])), /UTF-16 text, but is damaged/);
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
