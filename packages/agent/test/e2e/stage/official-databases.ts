// SPDX-License-Identifier: MPL-2.0
// Real databases in images that have the configuration of the official ones, and start as they do.

import { execFileSync } from 'node:child_process';
import { existsSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { must } from '#base';
import type { DockerDaemon } from '../../integration/docker/docker-box.ts';
import { images, writeRoot } from '../machines/stage/tutorial-docker.ts';
import { peerProgram } from './peers.ts';

const startPostgres = `if [ ! -e $PGDATA/PG_VERSION ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  initdb --no-sync --locale=C -E UTF8 --pwfile=/tmp/password --auth-local=trust --auth-host=scram-sha-256
fi
exec postgres -F -h 0.0.0.0 -c jit=off "$@"`;

const startMariadb = `options='--no-defaults --datadir=/var/lib/mysql --innodb-log-file-size=8M --user=root'
if [ ! -e /var/lib/mysql/mysql ]; then
  cd /usr/share/mysql
  { echo 'CREATE DATABASE mysql;'; echo 'USE mysql;'; echo 'SET @auth_root_socket = NULL;'; cat mysql_system_tables.sql mysql_system_tables_data.sql;
    echo "DELETE FROM global_priv WHERE Host <> 'localhost';"; } |
    mariadbd $options --bootstrap
fi
exec mariadbd $options --socket=/tmp/socket`;

const startMysql = `options='--no-defaults --datadir=/var/lib/mysql --user=root --performance-schema=OFF --innodb-buffer-pool-size=16M --innodb-redo-log-capacity=8M'
[ -e /var/lib/mysql/mysql ] || mysqld $options --initialize-insecure
exec mysqld $options --socket=/tmp/socket --mysqlx=OFF`;

function definitionOf(name: 'postgres' | 'mariadb' | 'mysql') {
  if (name === 'postgres') {
    const { programs, files } = must(images()[1], 'image');
    const libraries = `${dirname(programs[0] ?? '')}/../lib/{pg_cron,cube,earthdistance,utf8_and_iso8859_1}.so`;
    const changes = ['USER postgres', 'ENV PG_MAJOR=15 PGDATA=/var/lib/postgresql/data'];
    return { start: startPostgres, programs, files: [...files, libraries], changes };
  }
  if (name === 'mariadb')
    return {
      start: startMariadb,
      programs: ['/usr/sbin/mariadbd', '/usr/bin/mariadb', '/usr/bin/mariadb-dump'],
      files: ['/usr/share/mysql'],
      changes: ['ENV MARIADB_VERSION=1:10.11 MYSQL_UNIX_PORT=/tmp/socket'],
    };
  const bin = dirname(realpathSync(must(peerProgram('mysqld'), 'MySQL')));
  return {
    start: startMysql,
    programs: ['mysqld', 'mysql', 'mysqldump'].map((program) => join(bin, program)),
    files: [join(bin, '../share/mysql')],
    changes: ['ENV MYSQL_MAJOR=innovation MYSQL_UNIX_PORT=/tmp/socket'],
  };
}

/** Imports an image as `official/NAME`. */
export function importOfficialImage(daemon: DockerDaemon, name: Parameters<typeof definitionOf>[0]): void {
  const image = definitionOf(name);
  const root = daemon.directory(`official-${name}`);
  writeRoot(root, image);
  for (const tool of ['find', 'dirname'])
    if (!existsSync(join(root, 'bin', tool))) symlinkSync('busybox', join(root, 'bin', tool));
  writeFileSync(join(root, 'bin/docker-entrypoint.sh'), `#!/bin/sh -e\n${image.start}\n`, { mode: 0o755 });
  const changes = [...image.changes, 'ENTRYPOINT ["docker-entrypoint.sh"]'].map(
    (line) => `--change '${line}'`,
  );
  const script = `tar -C '${root}' -c . | docker -H ${daemon.endpoint} import ${changes.join(' ')} - official/${name}`;
  execFileSync('sh', ['-c', script], { stdio: ['ignore', 'ignore', 'inherit'] });
}
