// SPDX-License-Identifier: MPL-2.0
// Every archive format and transfer form of `artifact`, and the files that they are downloaded from.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Facts } from '../compare.ts';

/** Fills `directory/www` with what the cases download. */
export function makeDownloads(directory: string): void {
  const script = `umask 022; mkdir -p www/bucket/dir/sub tree/app/bin tree/app/empty links odd one; W=$PWD/www
    printf hello >www/file.txt; : >www/empty; printf hello >'www/a b.txt'; printf hello >one/only
    printf a >www/bucket/dir/a; printf b >www/bucket/dir/sub/b; printf hello >www/bucket/file.txt
    cd tree; printf run >app/bin/run; printf key >app/key; printf top >top; chmod 755 app/bin/run; chmod 600 app/key
    tar -cf $W/t.tar app top; zip -qr $W/t.zip app top; zip -qr0 $W/stored.zip app top; zip -qrD -fz $W/zip64.zip app top
    zip -qr - app top | cat >$W/streamed.zip; zip -qr -Z bzip2 $W/bzip2.zip app top; zip -qr -P secret $W/encrypted.zip top
    tar -cf $W/dot.tar .; tar -cf $W/no-directories.tar app/bin/run; tar -cPf $W/absolute.tar --transform 's,^,/,' top
    tar -cPf $W/parent.tar --transform 's,^,../,' top; tar -cf $W/twice.tar top app/key --transform 's,app/key,top,'
    tar -cf $W/empty.tar -T /dev/null; tar -C ../one -czf $W/one.tar.gz only
    cd ../links; printf target >file; ln -s file soft; tar -cf $W/symlink.tar file soft; zip -qy $W/symlink.zip file soft
    ln file hard; tar -cf $W/hardlink.tar file hard; ln -s /etc/hostname out; tar -cf $W/outside.tar file out
    cd ../odd; long=$(printf 'é%.0s' $(seq 60)); printf long >$long; printf x >setuid; printf x >open; mkfifo fifo
    chmod 4755 setuid; chmod 666 open; truncate -s 1M sparse; printf end >>sparse
    for format in gnu pax; do tar -H $format -cf $W/$format.tar $long; tar -H $format -Scf $W/sparse-$format.tar sparse; done
    tar -cf $W/modes.tar setuid open; zip -q $W/modes.zip setuid open; tar -cf $W/fifo.tar fifo open; zip -q $W/unicode.zip $long
    cd $W; for f in t.tar file.txt; do gzip -kn $f; bzip2 -k $f; xz -k $f; zstd -q $f; done
    cp t.tar.gz t.tgz; cp t.tar.bz2 t.tbz2; cp t.tar.xz t.txz; cp t.tar.zst t.tzst; cp t.tar.gz unnamed; cp t.zip T.ZIP
    cp t.tar.gz bucket/; cp file.txt text.tar.gz; head -c 120 t.tar.gz >cut.tar.gz
    for c in gz bz2 xz zst; do cat file.txt.$c file.txt.$c >members.$c; done
    sha256sum file.txt t.zip >SUMS; sha256sum --tag file.txt >BSD; sha256sum -b ./file.txt >BINARY; sha256sum t.zip >OTHER
    cd ../tree; export GIT_CONFIG_GLOBAL=/dev/null; git init -qb main; git config user.name a; git config user.email a@a.test
    git add .; git commit -qm 1; git tag v1; git branch old; printf new >top; git commit -qam 2
    git clone -q --bare . $W/repo.git; git -C $W/repo.git update-server-info`;
  execFileSync('sh', ['-ec', script], { cwd: directory, stdio: 'pipe' });
}

/** One `artifact` block. `@` in its source or options stands for the file server's host and port. */
export interface ArtifactCase {
  readonly source: string;
  readonly mode?: 'file' | 'dir';
  readonly destination?: string;
  readonly options?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
}

const digest = (hash: string): string => createHash(hash).update('hello').digest('hex');
const served = (paths: string): ArtifactCase[] =>
  paths
    .trim()
    .split(/\s+/)
    .map((path) => ({ source: `http://@/${path}` }));
const checked = (checksum: string): ArtifactCase => ({ source: 'http://@/file.txt', options: { checksum } });
const keys = { aws_access_key_id: 'id', aws_access_key_secret: 'secret' };

/** All artifact cases. */
export const artifactCases: readonly ArtifactCase[] = [
  ...served(`t.tar t.tar.gz t.tar.bz2 t.tar.xz t.tar.zst t.tgz t.tbz2 t.txz t.tzst t.zip T.ZIP
    stored.zip zip64.zip streamed.zip bzip2.zip encrypted.zip unicode.zip modes.zip symlink.zip
    dot.tar no-directories.tar absolute.tar parent.tar twice.tar empty.tar symlink.tar hardlink.tar outside.tar
    gnu.tar pax.tar sparse-gnu.tar sparse-pax.tar modes.tar fifo.tar text.tar.gz cut.tar.gz
    file.txt file.txt.gz empty a%20b.txt none file.txt?filename=renamed
    unnamed?archive=tar.gz t.zip?archive=false t.zip?archive=rar t.zip?archive=true
    t.zip//app t.zip//app/bin t.zip//a* t.zip//* t.zip//none t.zip//top
    ~gzip/file.txt ~gzip/t.tar.gz ~labeled/t.tar.gz ~chunked/file.txt ~cut/file.txt ~named/file.txt
    ~301/file.txt ~302/t.zip ~307/file.txt ~308/file.txt ~loop/file.txt ~204/file.txt ~403/file.txt ~500/file.txt
    ~echo/q?b=1&a=x%2By+z&a=2&flag ~echo/a%2Fb ~echo/q?b=1&a=%7E,&archive=false`),
  ...served(`file.txt file.txt.gz file.txt.bz2 file.txt.xz file.txt.zst members.gz members.bz2 members.xz members.zst
    one.tar.gz t.zip`).map((of) => ({ ...of, mode: 'file' as const, destination: 'local/sub/name' })),
  ...served('file.txt t.zip').map((of) => ({ ...of, mode: 'dir' as const, destination: 'local/sub' })),
  ...['local/a/b', 'secrets/s', '${NOMAD_TASK_DIR}/x', '${NOMAD_ALLOC_DIR}/data', '../alloc/data/x'].map(
    (destination) => ({ source: 'http://@/file.txt', destination }),
  ),
  { source: 'http://@/file.txt', mode: 'file' },
  ...['md5', 'sha1', 'sha256', 'sha512'].map((hash) => checked(`${hash}:${digest(hash)}`)),
  ...['SUMS', 'BSD', 'BINARY', 'OTHER'].map((name) => checked(`file:http://@/${name}`)),
  ...[digest('sha256'), `sha256:${digest('sha256').toUpperCase()}`, `md5:${'0'.repeat(32)}`].map(checked),
  { source: 'http://@/t.zip?checksum=file:http://@/SUMS' },
  { source: 'http://@/~echo/q', headers: { 'X-Token': '${NOMAD_TASK_NAME}' }, options: { extra: 'a b' } },
  { source: 'http://user:p%40ss@@/~echo/q' },
  { source: 'http::http://@/file.txt' },
  { source: 'file:///etc/hostname' },
  ...['', '?ref=v1', '?ref=old', '?ref=none', '//app', '//app?ref=v1'].map((rest) => ({
    source: `git::http://@/repo.git${rest}`,
    destination: 'local/repo',
  })),
  { source: 'git::http://@/repo.git' },
  ...['file.txt', 't.tar.gz', 'dir', 'none'].map((key) => ({
    source: `s3::http://@/bucket/${key}`,
    options: keys,
  })),
];

/** The name of an artifact case in results. */
export function artifactCaseName({ source, ...rest }: ArtifactCase): string {
  const settings = JSON.stringify(rest)
    .replace(/["{}]/g, '')
    .replace(/([0-9a-f]{8})[0-9a-f]+/gi, '$1');
  return `${source.replace(/^http:\/\/@/, '')} ${settings}`.trim();
}

/** Converts a case to the API's `TaskArtifact`, for a file server at `host`. */
export function taskArtifact(of: ArtifactCase, host: string): object {
  const artifact = {
    GetterSource: of.source,
    GetterOptions: of.options,
    GetterHeaders: of.headers,
    GetterMode: of.mode ?? 'any',
    RelativeDest: of.destination ?? 'local/',
  };
  return JSON.parse(JSON.stringify(artifact).replaceAll('@/', `${host}/`));
}

function describe(path: string): string {
  const stat = lstatSync(path);
  const mode = (stat.mode & 0o7777).toString(8);
  if (stat.isSymbolicLink()) return `link to ${readlinkSync(path)}`;
  if (!stat.isFile()) return `${stat.isDirectory() ? 'directory' : 'special'} ${mode}`;
  const bytes = readFileSync(path);
  return `${mode} ${bytes.length > 80 ? `${bytes.length > 2 ** 20 ? bytes.length : 'many'} bytes` : bytes.toString()}`;
}

/** Lists what the artifact of the task "t" has left in an allocation's directory. */
export function downloadedFacts(allocDir: string): Facts {
  const paths = ['t/local', 't/secrets', 'alloc/data'].flatMap((top) =>
    readdirSync(join(allocDir, top), { recursive: true, encoding: 'utf8' }).map((path) => join(top, path)),
  );
  const own = paths.filter((path) => !/\/\.git\/|\/(api\.sock|\.nomad-mount)$/.test(path)).sort();
  return {
    result:
      own.map((path) => `${path.replace('t/local/', '')}: ${describe(join(allocDir, path))}`).join('; ') ||
      'nothing',
  };
}
