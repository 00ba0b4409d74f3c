// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root, sources } from './sources.ts';

/**
 * Lines of code, excluding blank lines and comments, above which a file is reported. Data tables may opt out with `// size: <reason>` in their
 * header.
 */
const advisedSourceLines = 400;
const advisedTestLines = 800;

const codeLines = (code: string): number => code.split('\n').filter((line) => line.trim() !== '').length;
const lineOf = (text: string, index: number): number => text.slice(0, index).split('\n').length;

// A warning only: a long file is a reason to look for a second responsibility, not to cut it anywhere.
test('long source files are reported', (t) => {
  for (const { path, text, code, isTest } of sources()) {
    const lines = codeLines(code);
    const advised = isTest ? advisedTestLines : advisedSourceLines;
    if (lines > advised && !/^\/\/ size: \S/m.test(text))
      t.diagnostic(`warning: ${path} has ${lines} lines of code; split it if it has two responsibilities`);
  }
});

test('every file has the license header', () => {
  const wrong = sources().filter((s) => !s.text.startsWith('// SPDX-License-Identifier: MPL-2.0\n'));
  assert.deepEqual(
    wrong.map((s) => s.path),
    [],
  );
});

test("each module's index has a header comment and contains only exports", () => {
  const wrong: string[] = [];
  for (const source of sources()) {
    const parts = source.path.split('/');
    if (parts.length !== 2 || parts[1] !== 'index.ts') continue;
    if (!/^\/\/ SPDX[^\n]*\n(\/\/ \S|\/\*\*)/.test(source.text)) wrong.push(`${source.path}: no comment`);
    const rest = source.code
      .replace(/export\s+(type\s+)?(\*( as \w+)?|\{[^}]*\})\s+from\s+'[^']+';/g, '')
      .trim();
    if (rest !== '') wrong.push(`${source.path}: more than exports: ${rest.slice(0, 60)}`);
  }
  assert.deepEqual(wrong, []);
});

interface Ban {
  readonly what: string;
  readonly pattern: RegExp;
  readonly except: readonly string[];
}

const bans: readonly Ban[] = [
  { what: 'Date.now', pattern: /\bDate\.now\(/g, except: ['base/time/clock.ts'] },
  { what: 'new Date()', pattern: /\bnew Date\(\s*\)/g, except: ['base/time/clock.ts'] },
  { what: 'performance.now', pattern: /\bperformance\.(now|timeOrigin)/g, except: ['base/time/clock.ts'] },
  { what: 'setTimeout', pattern: /(?<![.\w])set(Timeout|Interval)\(/g, except: ['base/time/clock.ts'] },
  { what: 'node:timers', pattern: /['"]node:timers/g, except: ['base/time/clock.ts'] },
  { what: 'Math.random', pattern: /\bMath\.random\(/g, except: ['base/random.ts'] },
  { what: 'crypto randomness', pattern: /\brandom(UUID|Bytes|FillSync|Int)\b/g, except: ['base/random.ts'] },
  {
    what: 'process.platform (use localPlatform)',
    pattern: /\bprocess\.platform\b/g,
    except: [
      'base/platform.ts',
      // Only an agent runs these.
      'agent/agent-info.ts',
      'consul/dns/address-sockets.ts',
      'supervisor/helper-binary.ts',
      'supervisor/keeper/keeper-directory.ts',
    ],
  },
  { what: 'V8 flags changed at run time', pattern: /\bsetFlagsFromString\b/g, except: [] },
  { what: 'execFile (use runProgram)', pattern: /\bexecFile(Sync)?\b/g, except: [] },
  {
    what: "a search in an error's text (add a reason to the table of its source)",
    pattern:
      /\b(error|failure|cause)\)?\.(message|text)\.(includes|endsWith)\(|\.test\((AppError\.from\()?(error|failure|cause)\)?\.(message|text)\)/g,
    except: ['audit/sinks/sink-queue.ts', 'engine/etcd/client/etcd-errors.ts', 'vault/error-reason.ts'],
  },
  {
    what: "a read of a volume's lifecycle field (use volumeState)",
    // Matches property accesses and destructuring, but not the `Field: value` of a write.
    pattern:
      /(?<!Transition)\.(HeldBy|AwaitsDump|DeferredDump|IsIncomplete|IsOutdated)\b|[{,]\s*(HeldBy|AwaitsDump|DeferredDump|IsIncomplete|IsOutdated)\s*[,}=]/g,
    except: [
      'model/volume-state.ts',
      // These read the `AwaitsDump` of an allocation or of an API response.
      'cli/commands/backup/backup.ts',
      'cli/commands/backup/list.ts',
      'state/operations/alloc/alloc.ts',
      'state/tables/alloc-codec.ts',
    ],
  },
  { what: 'eval', pattern: /\beval\(|\bnew Function\(/g, except: [] },
  { what: 'global fetch', pattern: /(?<![.\w])fetch\(/g, except: [] },
  {
    what: 'node:http2 (use #grpc)',
    pattern: /['"]node:http2['"]/g,
    except: [
      'grpc/grpc-session.ts',
      'mesh/proxy/exposed.ts',
      'mesh/certificates/workload-api.ts',
      ...['backend', 'exchange', 'forwarding', 'front'].map((name) => `ingress/proxy/${name}.ts`),
    ],
  },
  { what: 'a spread object literal (list its fields)', pattern: /\.\.\.\{/g, except: [] },
  { what: 'TypeScript enum', pattern: /\benum\s+\w+\s*\{/g, except: [] },
  { what: 'left-over mark', pattern: /\b(TODO|FIXME|XXX)\b/g, except: [] },
];

test('source files contain no banned calls', () => {
  const wrong: string[] = [];
  for (const source of sources()) {
    if (source.isTest) continue;
    for (const ban of bans) {
      if (ban.except.includes(source.path)) continue;
      const text = ban.what === 'left-over mark' ? source.text : source.code;
      for (const match of text.matchAll(ban.pattern)) {
        wrong.push(`${source.path}:${lineOf(text, match.index)}: ${ban.what}`);
      }
    }
  }
  assert.deepEqual(wrong, []);
});

/**
 * Returns whether code can send requests with node:http or node:https. Type imports and server-side names do not count.
 */
function usesHttpClient(code: string): boolean {
  const serverNames = /^(type .+|createServer|Server|ServerResponse|STATUS_CODES|)$/;
  const rest = code.replace(/import (type )?\{([^}]*)\} from 'node:https?'/g, (whole, type, names: string) =>
    type || names.split(',').every((name) => serverNames.test(name.trim())) ? '' : whole,
  );
  return /'node:https?'/.test(rest);
}

test('only the HTTP client of base sends requests with node:http or node:https', () => {
  assert.ok(usesHttpClient("import { createServer, request as send } from 'node:https';"));
  assert.ok(usesHttpClient("import * as http from 'node:http';"));
  const found = sources().filter((source) => !source.isTest && usesHttpClient(source.code));
  assert.deepEqual(
    found.map((source) => source.path),
    ['base/net/http-client.ts'],
  );
});

/**
 * The files that may rename files, each with its reason. Anything that replaces a file's content uses
 * `writeFileAtomic`.
 */
const renamers: Readonly<Record<string, string>> = {
  'base/fs/atomic-write.ts': 'the atomic write itself',
  'base/safe-dir/safe-dir.ts': 'works through directory descriptors, because a task can swap paths',
  'base/safe-dir/remove.ts': 'moves deep trees up to remove them',
  'engine/embedded/disk.ts': 'the disk interface of the embedded engine',
  'engine/embedded/embedded-engine.ts': 'publishes a synced checkpoint only after its log exists',
  'engine/etcd/managed/member-file.ts': 'moves a data directory aside',
  'images/push/exports.ts': 'takes a cached directory for one command; its content is verified by digest',
  'storage/migrate-state.ts': 'moves a data directory aside',
  'storage/recover-state.ts': 'moves a data directory aside',
  'migrate/nomad/client/client-migration.ts': "moves Nomad's database aside",
  'migrate/nomad/client/client-rollback.ts': "moves Nomad's database back",
  'backup/volume-store.ts': "swaps a volume's directory",
  'agent/servers/restore-server.ts': 'moves restored images and the audit log into place',
  'agent/reset.ts': "moves a server's audit log aside",
  'runtime/log-file.ts': 'log rotation',
  'audit/sinks/file-sink.ts': 'log rotation',
  'client/logs/archive.ts': 'publishes a complete directory of retained logs',
  'client/store/alloc-store.ts': 'moves a corrupt record aside',
  'artifact/fetch/fetch.ts': 'moves a download within its staging directory',
  'client/artifacts/install.ts': 'moves a download into the task directory',
  'client/task/alloc-dir.ts': "moves the previous allocation's data",
  'client/volumes/seed.ts': 'streams a file into a volume that tasks can write to',
  'volumes/host/seed-record.ts': 'moves a record into and out of its volume',
  'drivers/build/build-disk.ts': 'marks a disk as in use while it is mounted',
  'drivers/docker/container/new-volumes.ts': "moves an image's directories into a new volume",
};

test('only the listed files rename; all others replace files with writeFileAtomic', () => {
  const renames = /\brename(Sync)?\(|\brename(Sync)?\b[^;]*from 'node:fs/;
  const found = sources().filter((source) => !source.isTest && renames.test(source.code));
  assert.deepEqual(found.map((source) => source.path).sort(), Object.keys(renamers).sort());
});

test('file names are kebab-case, and none is generic such as utils or helpers', () => {
  const wrong = sources()
    .map((s) => s.path)
    .filter((path) => {
      const name = path.split('/').at(-1) ?? '';
      return (
        !/^[a-z0-9-]+(\.property)?(\.test)?\.ts$/.test(name) ||
        /^(utils?|helpers?|types|misc|common)\.ts$/.test(name)
      );
    });
  assert.deepEqual(wrong, []);
});

test('no file contains a registry host or a machine-specific path', () => {
  const files = globSync('{*.md,*.json,docs/**/*.md,scripts/*,packages/*/{src,test}/**/*.{ts,tsx,json,md}}', {
    cwd: root,
  }).filter((file) => statSync(join(root, file)).isFile());
  assert.ok(files.length > 100);
  const hosts = ['registry.npmjs', 'registry.yarnpkg', 'deb.debian'].map((host) => `${host}.`);
  const wrong = files.filter((file) => {
    const text = readFileSync(join(root, file), 'utf8');
    return hosts.some((host) => text.includes(host)) || /(?<![\w.])\/(work|root)\//.test(text);
  });
  assert.deepEqual(wrong, []);
});
