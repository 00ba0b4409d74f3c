// SPDX-License-Identifier: MPL-2.0
// Two tenants run jobs that were written for Traefik, and one setting moves them to the ingress.

import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { curlOn, publishedGroup } from './stage/ingress.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { assertUnprivileged, holds, meshTenant, shellTask } from './stage/mesh.ts';

/** Admits the cookie that has the name of its own namespace, and hangs on the cookie `slow`. */
const check = `#!/bin/busybox sh
[ "$HTTP_COOKIE" = slow ] && /bin/busybox sleep 60
[ "$HTTP_COOKIE" = NAMESPACE ] && printf "X-User: ann\\r\\n\\r\\n" || printf "Status: 401 Unauthorized\\r\\n\\r\\n"`;
const user = '#!/bin/busybox sh\nprintf "\\r\\nuser $HTTP_X_USER"';

/** A group whose service has Traefik's tags, which are given without their prefix. */
function site(name: string, provider: string, tags: readonly string[]): string {
  const script = [
    `cd /local; mkdir cgi-bin; echo "${name} of $NOMAD_NAMESPACE" >index.html`,
    `echo ${btoa(check)} | busybox base64 -d | busybox sed s/NAMESPACE/$NOMAD_NAMESPACE/ >cgi-bin/check`,
    `echo ${btoa(user)} | busybox base64 -d >cgi-bin/user`,
    'busybox chmod +x cgi-bin/*; exec busybox httpd -f -p $NOMAD_PORT_http',
  ];
  return `group "${name}" {
    update { min_healthy_time = "0s" }
    network {
      port "http" {}
    }
    service {
      name     = "${name}"
      provider = "${provider}"
      port     = "http"
      tags     = ${JSON.stringify(['traefik.enable=true', ...tags.map((tag) => `traefik.http.${tag}`)])}
    }
    ${shellTask(name, script.join('; '))}
  }`;
}

const rule = (name: string): string => `routers.${name}.rule=Host(\`${name}.\${NOMAD_META_domain}\`)`;
const jobOf = (namespace: string, ...more: readonly string[]): string[] => [
  `meta { domain = "${namespace}.test" }`,
  site('auth', 'nomad', [
    rule('auth'),
    'middlewares.sso.forwardauth.address=http://${NOMAD_IP_http}:${NOMAD_PORT_http}/cgi-bin/check',
    'middlewares.sso.forwardauth.authResponseHeaders=X-User',
  ]),
  site('web', 'consul', [rule('web'), 'routers.web.middlewares=sso']),
  ...more,
];

const definitions = `http:
  middlewares:
    admins:
      basicAuth: { usersVariable: ingress/admins }
`;

test('jobs are served from their Traefik tags, with their logins', {
  skip: skipWithoutMachines(),
}, async (t) => {
  const server = await (await lanOf(t)).bootUser('server', '10.77.0.1');
  const responds = (url: string, expected: RegExp, ...options: string[]): Promise<true> =>
    holds(`${url} responds with ${expected}`, async () => {
      const to = ['-k', '--connect-to', `::${server.address}:`, '-w', ' %{http_code} %{redirect_url}'];
      assert.match(await curlOn(server, [...to, ...options, `https://${url}`]), expected);
    });
  try {
    await server.ok(['up', '-ingress', ...server.place()]);
    const red = await meshTenant(server, 'red', 'red.test');
    const blue = await meshTenant(server, 'blue', 'blue.test');
    const admin = site('admin', 'nomad', [
      ...[rule('admin'), 'routers.admin.middlewares=admins@file,moved'],
      ...[
        'middlewares.moved.redirectregex.regex=/old/(.*)',
        'middlewares.moved.redirectregex.replacement=/$1',
      ],
    ]);
    await Promise.all([red.run(jobOf('red', admin)), blue.run(jobOf('blue'))]);
    assert.match((await red.serai('ingress', 'configure', '-traefik-tags')).stderr, /403/);
    assert.match(await server.ok(['ingress', 'configure', '-traefik-tags']), /Traefik tags += true/);

    await responds('web.red.test/', /^web of red\s+200/, '-H', 'Cookie: red');
    await responds('web.blue.test/', /^web of blue\s+200/, '-H', 'Cookie: blue');
    await responds('web.red.test/', / 401/, '-H', 'Cookie: blue', '-H', 'X-User: root');
    await responds('web.red.test/cgi-bin/user', /^user ann 200/, '-H', 'Cookie: red', '-H', 'X-User: root');

    await responds('admin.red.test/', /route is closed.* 503/s);
    const reason = /admin\.red\.test\/? is closed: the middleware admins@file is not defined/;
    assert.match(await red.ok('ingress', 'status'), reason);
    assert.doesNotMatch(await blue.ok('ingress', 'status'), /red\.test/);
    const plan = await red.serai('job', 'plan', join(server.home, 'red.hcl'));
    assert.match(plan.stdout + plan.stderr, reason);

    const file = join(server.home, 'definitions.yml');
    const define = ['ingress', 'configure', `-definitions=${file}`];
    writeFileSync(file, definitions.padEnd(256 * 1024 + 1));
    assert.match((await server.serai(define)).stderr, /definitions\.yml": it is larger than 262144 bytes/);
    writeFileSync(file, definitions);
    await server.ok(['var', 'put', 'ingress/admins', `ann=${hashSync('secret', 4)}`]);
    assert.match(await server.ok(define), /admins@file/);
    await responds('admin.red.test/', /^admin of red\s+200/, '-u', 'ann:secret');
    await responds('admin.red.test/', / 401/, '-u', 'ann:wrong');
    await responds('admin.red.test/old/page', / 302 https:\/\/admin.red.test\/page$/, '-u', 'ann:secret');

    const published = (host: string): string => publishedGroup({ tags: [`host=${host}`], node: 'server' });
    await t.test("a tenant can't publish an address or a port that it was not allocated", async () => {
      const group = published('new.blue.test');
      await assert.rejects(
        blue.run([group.replace('port = "http"', `$&\naddress = "${server.address}"`)]),
        /remove "address"/,
      );
      await assert.rejects(
        blue.run([group.replace('port "http" {}', 'port "http" { static = 8080 }')]),
        /port "http" is static/,
      );
    });
    await t.test("a tenant can't publish below another namespace's host", () =>
      assert.rejects(
        blue.run([published('new.web.red.test')]),
        /new\.web\.red\.test is reserved for another namespace/,
      ),
    );
    await t.test('a tenant sees its certificates, but not their keys', async () => {
      const status = await blue.ok('ingress', 'status', '-json');
      assert.match(JSON.stringify(JSON.parse(status).Certificates), /web\.blue\.test/);
      assert.doesNotMatch(status, /PRIVATE KEY/);
    });
    await t.test("forward authentication does not reach another namespace's instance", async () => {
      const [{ Address, Port }] = JSON.parse(await red.ok('service', 'info', '-json', 'auth'));
      const foreign = site('foreign', 'nomad', [
        rule('foreign'),
        'routers.foreign.middlewares=other',
        `middlewares.other.forwardauth.address=http://${Address}:${Port}/cgi-bin/check`,
      ]);
      await assert.rejects(blue.run(jobOf('blue', foreign)), /Not in effect: .*foreign\.blue\.test/);
      const denied = /authentication server has no healthy instance.* 503/s;
      await responds('foreign.blue.test/', denied, '-H', 'Cookie: red');
    });
    await t.test('a slow authentication server denies the request', async () => {
      await responds('web.red.test/', / 504 $/, '-H', 'Cookie: slow');
    });
    await t.test('the ingress is unprivileged', () => assertUnprivileged(server, 'ingress-worker', 65_529));

    await holds('the job is deployed and scaled', () =>
      red.ok('job', 'scale', '-detach', 'app', 'auth', '0'),
    );
    await responds(
      'web.red.test/',
      /authentication server has no healthy instance.* 503/s,
      '-H',
      'Cookie: red',
    );
    await responds('web.blue.test/', /^web of blue\s+200/, '-H', 'Cookie: blue');

    await t.test('logins stay in force without the agent', async () => {
      server.killAgent();
      await responds('admin.red.test/', /^admin of red\s+200/, '-u', 'ann:secret');
      await responds('admin.red.test/', / 401/, '-u', 'ann:wrong');
      await responds('web.blue.test/', /^web of blue\s+200/, '-H', 'Cookie: blue');
      await responds('web.blue.test/', / 401/, '-H', 'Cookie: red');
    });
  } catch (error) {
    for (const log of globSync(join(server.data, '{log/*.log,*/ingress/worker.log}')))
      t.diagnostic(`${log}:\n${readFileSync(log, 'utf8').slice(-20_000)}`);
    throw error;
  }
});
