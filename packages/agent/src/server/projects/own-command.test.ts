// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { isOwnCommand } from './own-command.ts';

test("a service's own command is recognized with other options, from its task or its image", () => {
  for (const [Config, ofImage, line, expected] of [
    [{}, ['postgres'], '/usr/bin/postgres -c x=1', true],
    [{ command: '-c', args: ['x=1'] }, ['postgres'], 'postgres', true],
    [{}, ['postgres'], 'psql', false],
    [{}, ['python', 'app.py'], 'python -m alembic upgrade head', false],
    [{}, ['python', 'app.py'], 'python3 -u app.py', true],
    [{}, ['python', 'manage.py', 'runserver'], 'python manage.py migrate', false],
    [{ command: '/bin/server' }, [], '/bin/server migrate', false],
    [{}, ['node', 'app.js'], 'node app.js db:migrate', false],
    [{}, ['redis-server'], 'redis-server redis.conf', true],
    [{}, ['python', '-m', 'app'], 'python -m alembic upgrade head', false],
    [{}, ['python', '-m', 'app'], 'python3 -u -m app --debug', true],
    [{}, ['java', '-jar', '/app.jar'], 'java -jar tool.jar', false],
    [{}, ['java', '-jar', '/app.jar'], 'java -Xmx1g -jar app.jar', true],
    [{}, [], 'psql', undefined],
    [
      { command: 'sh', args: ['-c', 'prepare && exec redis-server /conf'] },
      [],
      'redis-server --save 1',
      true,
    ],
    [{ command: 'sh', args: ['-c', 'serve'] }, [], 'sh -c ls', false],
    [{ command: 'node', args: ['server.js'] }, ['node'], 'node migrate.js', false],
  ] as const) {
    const TaskGroups = [mockTaskGroup({ Name: 'db', Tasks: [mockTask({ Name: 'db', Config })] })];
    const Release = {
      StartVersion: 0,
      Groups: { db: { Images: { db: { Reference: '', Command: ofImage } } } },
    };
    assert.equal(
      isOwnCommand(
        { ...mockJob({ TaskGroups }), Release },
        { Service: 'db', Entrypoint: null, Command: line.split(' ') },
      ),
      expected,
      line,
    );
  }
});
