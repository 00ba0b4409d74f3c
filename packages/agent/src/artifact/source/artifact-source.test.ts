// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { AppError } from '#base';
import { parseArtifactSource } from './artifact-source.ts';
import { findChecksum } from './checksum-text.ts';

const read = (source: string, options: Record<string, string> = {}): string => {
  const { getter, url, subdirectory, archive, fileName } = parseArtifactSource(source, options);
  const kind = archive ? ` [${archive.container} ${archive.compression}]` : '';
  return `${getter} ${url.href}${subdirectory === '' ? '' : ` > ${subdirectory}`} = ${fileName}${kind}`;
};

test('artifact sources are parsed in their common forms', () => {
  const cases: readonly [string, string][] = [
    ['https://x.test/a/app', 'http https://x.test/a/app = app'],
    [
      ' https://x.test/a/app.tar.gz?token=1 ',
      'http https://x.test/a/app.tar.gz?token=1 = app.tar.gz [tar gz]',
    ],
    ['https://x.test/a.ZIP//bin', 'http https://x.test/a.ZIP > bin = a.ZIP [zip none]'],
    ['https://x.test/a.zip?archive=false', 'http https://x.test/a.zip = a.zip'],
    ['https://x.test/get?archive=tgz&v=2', 'http https://x.test/get?v=2 = get [tar gz]'],
    ['https://x.test/one%20two?filename=three', 'http https://x.test/one%20two = three'],
    ['https://x.test//double/slash', 'http https://x.test//double/slash = slash'],
    ['github.com/who/what', 'git https://github.com/who/what.git = what.git'],
    ['github.com/who/what//sub?ref=v1', 'git https://github.com/who/what.git > sub = what.git'],
    ['github.com/who/what/sub/deep', 'git https://github.com/who/what.git > sub/deep = what.git'],
    ['git@host.test:org/repo.git', 'git ssh://git@host.test/org/repo.git = repo.git'],
    ['git::git@host.test:org/repo.git//sub', 'git ssh://git@host.test/org/repo.git > sub = repo.git'],
    ['git::ssh://git@host.test:22/repo', 'git ssh://git@host.test:22/repo = repo'],
    ['https://host.test/org/repo.git', 'git https://host.test/org/repo.git = repo.git'],
    ['s3::https://store.test/bucket/a/key.jar', 's3 https://store.test/bucket/a/key.jar = key.jar'],
    ['bucket.s3.amazonaws.com/key.zip', 's3 https://bucket.s3.amazonaws.com/key.zip = key.zip [zip none]'],
  ];
  for (const [source, expected] of cases) assert.equal(read(source), expected);
});

test('options are equivalent to query parameters in the source', () => {
  const git = parseArtifactSource('github.com/a/b?ref=v1', { sshkey: 'k', depth: '1' });
  assert.deepEqual(
    [...git.options],
    [
      ['ref', 'v1'],
      ['sshkey', 'k'],
      ['depth', '1'],
    ],
  );
  const digest = 'A'.repeat(64);
  const { checksum } = parseArtifactSource('https://x.test/a', { checksum: `sha256:${digest}` });
  assert.deepEqual(checksum, { kind: 'value', hash: 'sha256', digest: digest.toLowerCase() });
  assert.equal(read('https://x.test/a?x=1', { y: '2 3' }), 'http https://x.test/a?x=1&y=2+3 = a');
});

test('an unsupported source is rejected with the supported form, and without leaking secrets', () => {
  const refusals: readonly [string, RegExp][] = [
    ['hg::https://x.test/r', /Mercurial/],
    ['gcs::https://www.googleapis.com/storage/v1/b/k', /s3::https:\/\/storage.googleapis.com/],
    ['file:///etc/shadow', /host volume/],
    ['/etc/shadow', /host volume/],
    ['../x', /host volume/],
    ['ftp://x.test/a', /use https:/],
    ['x.test/a', /use https:/],
    ['https://x.test/a?archive=rar', /tar\.gz/],
    ['https://x.test/a?checksum=sha256:12', /checksum "sha256:12"/],
    ['https://x.test/a?filename=../b', /name/],
    ['github.com/who', /<repository>/],
  ];
  for (const [source, expected] of refusals)
    assert.throws(() => parseArtifactSource(source), expected, source);
  assert.throws(
    () => parseArtifactSource('ftp://user:hush@x.test/a?key=hush'),
    (error: Error) => !error.message.includes('hush'),
  );
});

test('a checksum is found in common checksum file formats', () => {
  const one = '1'.repeat(64);
  const two = '2'.repeat(64);
  for (const list of [
    `${two}  other.zip\n${one}  app.zip\n`,
    `\uFEFF# sums\r\n${one} *./dist/app.zip\r\n`,
    `SHA256 (other.zip) = ${two}\nSHA256 (app.zip) = ${one}\n`,
    `${one.toUpperCase()}\n`,
  ])
    assert.deepEqual(findChecksum(list, 'app.zip'), { hash: 'sha256', digest: one }, list);
  assert.equal(findChecksum(`${two}  other.zip\n${one}  third.zip`, 'app.zip'), undefined);
  assert.equal(findChecksum('<html>', 'app.zip'), undefined);
});

test('any string is either parsed as a source or rejected', () => {
  const part = fc.oneof(
    fc.string(),
    fc.constantFrom(
      'git::',
      's3::',
      'https://',
      'x.test',
      '//',
      '/',
      '?',
      '&',
      '=',
      '%',
      'ref',
      'github.com/',
      '@',
      ':',
    ),
  );
  fc.assert(
    fc.property(fc.array(part), fc.dictionary(fc.string(), fc.string()), (parts, options) => {
      try {
        assert.doesNotMatch(parseArtifactSource(parts.join(''), options).fileName, /^(\.\.?)?$|[/\0]/);
      } catch (error) {
        assert.ok(error instanceof AppError, String(error));
      }
    }),
  );
});
