import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { must } from '#base';
import type { DockerDaemon } from '../../integration/docker/docker-box.ts';
import { images, writeRoot } from '../machines/stage/tutorial-docker.ts';

const startPostgis = `export PGDATA=/var/lib/postgresql/data
if [ ! -e $PGDATA/PG_VERSION ]; then
  initdb --no-sync --locale=C -E UTF8 -A trust
  echo 'host all all all trust' >>$PGDATA/pg_hba.conf
  pg_ctl -w -o "-h ''" start
  psql -c 'CREATE DATABASE template_postgis IS_TEMPLATE true'
  [ ! -e /init/script ] || . /init/script
  pg_ctl -w stop
fi
exec postgres -F -h 0.0.0.0 -c jit=off`;

const startMariadb = `options='--no-defaults --datadir=/data --innodb-log-file-size=8M'
if [ ! -e /data/mysql ]; then
  cd /usr/share/mysql
  { echo 'CREATE DATABASE mysql;'; echo 'USE mysql;'; echo 'SET @auth_root_socket = NULL;'; cat mysql_system_tables.sql mysql_system_tables_data.sql; } |
    mariadbd $options --user=root --bootstrap
fi
exec mariadbd $options --user=root --socket=/tmp/socket`;

/** Imports `postgis:test` and `mariadb:test`. */
export function importDatabaseImages(daemon: DockerDaemon): void {
  const postgres = must(images()[1], 'image');
  const bin = dirname(postgres.programs[0] ?? '');
  const all = {
    postgis: {
      start: startPostgis,
      programs: [...postgres.programs, `${bin}/pg_ctl`],
      files: [...postgres.files, `${dirname(bin)}/lib/postgis-3.so`, '/etc/alternatives/*postgis*'],
    },
    mariadb: {
      start: startMariadb,
      programs: ['/usr/sbin/mariadbd', '/usr/bin/mariadb', '/usr/bin/mariadb-dump'],
      files: ['/usr/share/mysql'],
    },
  };

  for (const [name, image] of Object.entries(all)) {
    const root = daemon.directory(name);
    writeRoot(root, image);
    writeFileSync(join(root, 'bin/start'), `#!/bin/sh -e\n${image.start}\n`, { mode: 0o755 });
    daemon.import(root, `${name}:test`, ['start']);
  }
}
