// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { testConfig, VirtualClock } from '#testing';
import { agentOptions } from '../from-config.ts';
import { checkStart } from './start-check.ts';

test('a typo that would leave a driver enabled is an error, and Nomad plugins cause a warning', async () => {
  const from = { version: { serai: '0', nomad: '0' }, random: seededRandom(1), cpus: 1 };
  const dataDir = join(tmpdir(), 'serai-never-created');
  for (const [text, error, warning] of [
    ['plugin "raw-exec" { config { enabled = false } }', /did you mean "raw_exec"/, /^$/],
    ['plugin "exec" { config { enabeld = false } }', /enabeld/, /^$/],
    ['client { options = { "driver.denylist" = "java, dokcer" } }', /did you mean "docker"/, /^$/],
    ['client { options = { "user.checked_drivers" = "Exec,java" } }', /did you mean "exec"/, /^$/],
    ['client { options = { "driver.denylist" = "docker exec" } }', /write "docker,exec"/, /^$/],
    ['client { options = { "driver.denylist" = "nomad-driver-podman" } }', /write "podman"/, /^$/],
    ['client { options = { "driver.denylist" = "docker, exec2, nomad-driver-virt" } }', /^$/, /^$/],
    ['client { options = { "user.checked_drivers" = "exec;java" } }', /write "exec,java"/, /^$/],
    ['client { options = { "user.denylist" = "root daemon" } }', /write "root,daemon"/, /^$/],
    ['client { options = { "user.denylist" = "root, Local Service" } }', /^$/, /^$/],
    ['client { options = { "driver.deny_list" = "docker" } }', /^$/, /did you mean "driver\.denylist"/],
    ['client { options = { "user.allowlist" = "app", "disk_pressure.evict" = "false" } }', /^$/, /^$/],
    ['client { options = { "user.allow_list" = "app" } }', /^$/, /did you mean "user\.allowlist"/],
    ['client { options = { "docker.caps.whitelist" = "CHOWN" } }', /^$/, /no effect; use plugin "docker"/],
    ['client { options = { "driver.raw_exec.enable" = "1" } }', /^$/, /"raw_exec" .+ enabled = true /],
    ['client { options = { "docker.cleanup.image" = "false" } }', /^$/, /gc \{ image = false \}/],
    ['client { chroot_env { "/usr" = "/" } }', /^$/, /will be unhealthy: .* can't be mounted at \//],
    ['plugin "nomad-driver-virt" {}\nplugin "exec2" {}', /^$/, /virt" has no effect.*exec2" has no/],
    ['plugin "nomad-driver-podman" { config { recover_stopped = true } }', /^$/, /^"recover_stopped" of/],
    ['plugin "nomad-driver-podman" { config { socket_path = "tcp://x" } }', /"socket_path" in/, /^$/],
    ['acl { enabled = true }\nallow_security_downgrade = ["acl.enabled"]', /^$/, /which is on/],
  ] as const) {
    const found = await checkStart(agentOptions(testConfig(text, { dataDir }), from), new VirtualClock());
    assert.match(found.errors.join(), error, text);
    assert.match(found.warnings.join(), warning, text);
  }
});

test('new servers that have only tls.auto are rejected unless they are alone or join with a token', async () => {
  const from = { version: { serai: '0', nomad: '0' }, random: seededRandom(1), cpus: 1 };
  const dataDir = join(tmpdir(), 'serai-never-created');
  const rejected = /tls\.auto cannot issue the first certificates/;
  for (const [server, more, error] of [
    ['bootstrap_expect = 3', '', rejected],
    ['bootstrap_expect = 0\nserver_join { retry_join = ["192.0.2.1"] }', '', rejected],
    ['bootstrap_expect = 1', '', /^$/],
    ['bootstrap_expect = 1\nstate { engine = "etcd" }\nserver_join { retry_join = ["192.0.2.1"] }', '', /^$/],
    ['bootstrap_expect = 0', 'client { servers = ["192.0.2.1"] }', /^$/],
  ] as const) {
    const text = `tls { auto = true }\nserver {\nencrypt = "pVejSYRVGQzFBvXzR8+3jQ=="\n${server}\n}\n${more}`;
    const found = await checkStart(agentOptions(testConfig(text, { dataDir }), from), new VirtualClock());
    assert.match(found.errors.join(), error, text);
  }
});
