// SPDX-License-Identifier: MPL-2.0
// The Compose project that both teams release, under the same name. Red's is served by the ingress, and its database is
// dumped. Blue's is called by name from nginx, and its database is frozen.

import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunicornImages, images } from '../../stage/tutorial-docker.ts';
import type { Team } from './steps.ts';

/** Every secret starts with this, so that one search finds them on a disk. */
export const secretMark = 'month-secret-';
export const keyOf = (number: number): string => `${secretMark}key-${number}`;
export const keystoreOf = (number: number): string => `${secretMark}keystore-${number}`;

/** The flaws that must fail a release, and what its output must say. */
export const fatalFlaws: Readonly<Record<string, RegExp>> = {
  crash: /crashed/,
  unhealthy: /unhealthy|not healthy/,
  'unhealthy-image': /unhealthy|not healthy/,
  'bad-migration': /"missing" does not exist/,
};

/** A commit of the project, and the version of its secrets. */
export interface Files {
  readonly code: number;
  readonly flaw: string;
  readonly secrets: number;
  /** Blue's service that no commit changes. A `broken` one fails its check from half a minute after each start. */
  readonly mail?: 'healthy' | 'broken';
}

/** The app's base image is pushed after each purge, so it has only what the app needs. `pg_isready` brings libpq. */
export function projectImages(): ReturnType<typeof images> {
  const [python = assert.fail()] = images();
  const needed = [
    '*.py',
    '{__pycache__,collections,ctypes,email,encodings,html,http,importlib,json,re,urllib}',
    'lib-dynload/_ctypes.*.so',
  ];
  const files = needed.map((name) => join(dirname(python.files[0] ?? ''), name));
  const programs = python.programs.filter((path) => /python3|pg_isready/.test(path));
  return [{ ...python, programs, files }, ...gunicornImages().slice(1)];
}

/** A cluster that `initdb` has not finished would never start, so it is renamed into place. */
const startDatabase = `cd /var/lib/postgresql/data
if [ ! -e ready ]; then
  busybox rm -rf new
  echo "$$POSTGRES_PASSWORD" | initdb -D new --no-sync --locale=C --wal-segsize=1 --pwfile=/dev/stdin --auth-local=trust --auth-host=scram-sha-256
  echo 'host all all all scram-sha-256' >>new/pg_hba.conf
  busybox mv new ready
fi
exec postgres -D ready -h 0.0.0.0`;

function composeFile(team: Team, { flaw, mail: health }: Files): object {
  const route = {
    'traefik.enable': 'true',
    'traefik.http.routers.shop.rule': `Host(\`${team}.example.com\`)`,
    'traefik.http.services.shop.loadbalancer.server.port': '8000',
  };
  const labels = (service: string): object => ({
    team,
    service,
    ...(service === (team === 'red' ? 'web' : 'front') && route),
  });
  const timing = { interval: '10s', retries: 2, start_period: '1m', start_interval: '1s' };
  const test = 'wget -qO- http://127.0.0.1:8000/health';
  const database = { PGHOST: 'db', PGUSER: 'postgres', PGPASSWORD: '${DB_PASSWORD}' };
  const checks: Record<string, object | undefined> = {
    unhealthy: { test, interval: '2s', retries: 2 },
    'unhealthy-image': undefined,
  };
  const web = {
    build: 'web',
    restart: 'always',
    environment: { ...database, TEAM: team, API_KEY: '${API_KEY}' },
    secrets: ['keystore'],
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
    healthcheck: flaw in checks ? checks[flaw] : { test, ...timing },
    labels: labels('web'),
  };
  const migrate = {
    build: 'web',
    command: 'python3 /app/app.py migrate',
    environment: database,
    depends_on: { db: { condition: 'service_healthy' } },
    healthcheck: { disable: true },
    labels: labels('migrate'),
  };
  const db = {
    image: 'postgres:17',
    restart: 'always',
    command: ['sh', '-ec', startDatabase],
    environment: { POSTGRES_PASSWORD: '${DB_PASSWORD}' },
    volumes: ['data:/var/lib/postgresql/data'],
    healthcheck: { test: 'pg_isready -h 127.0.0.1', ...timing },
    labels: labels('db'),
  };
  const front = { build: 'front', restart: 'always', depends_on: ['web'], labels: labels('front') };
  const mail = {
    build: 'mail',
    restart: 'always',
    init: true,
    command: [
      'sh',
      '-c',
      `: >/ok; busybox sleep 30; ${health === 'broken' ? 'busybox rm /ok;' : ''} exec busybox sleep 999999`,
    ],
    healthcheck: { test: 'test -e /ok', ...timing },
    labels: labels('mail'),
  };
  return {
    name: 'shop',
    services: team === 'red' ? { web, migrate, db } : { front, web, migrate, db, ...(health && { mail }) },
    volumes: { data: team === 'red' ? { 'x-serai-backup': 'postgres' } : {} },
    secrets: { keystore: { file: './keystore' } },
  };
}

/** Writes a fresh checkout, as a pipeline has one. */
export function checkOut(directory: string, team: Team, files: Files): void {
  const { code, flaw, secrets } = files;
  cpSync(join(import.meta.dirname, 'project'), directory, { recursive: true });
  const write = (name: string, text: string): void => writeFileSync(join(directory, name), text, 'latin1');
  write('compose.yaml', JSON.stringify(composeFile(team, files), undefined, 2));
  write('web/code', `${code} ${flaw || 'none'}`);
  write('.env', `DB_PASSWORD=${secretMark}${team}\nAPI_KEY=${keyOf(secrets)}\n`);
  write('keystore', `\x30\x82\xff\x00${keystoreOf(secrets)}`);
}

/** The smallest policy for the project, from the Compose guide. */
export const policyOf = (team: Team): string => `namespace "${team}" {
  capabilities = ["submit-job", "list-jobs", "read-job", "read-logs", "alloc-exec", "host-volume-read", "host-volume-create", "host-volume-delete"]
  variables {
    path "nomad/jobs/shop" {
      capabilities = ["read", "write", "destroy"]
    }
  }
}`;

/** A job without a `network` block that reaches the laptop, and then says whether it reaches a database. */
export const neighborJob = (name: string, address: string): string => `job "${name}" {
  type = "batch"
  group "probe" {
    task "probe" {
      driver = "exec"
      config {
        command = "/bin/busybox"
        args    = ["sh", "-c", "busybox nc -w 60 10.0.0.50 8099 -e busybox true || exit; busybox nc -w 2 ${address} 5432 -e busybox true && echo reached || echo denied"]
      }
    }
  }
}`;
