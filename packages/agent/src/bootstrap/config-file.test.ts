// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { writeFileAtomic } from '#base';
import {
  type AgentSettings,
  clientConfigHcl,
  makeDataDirectory,
  serverConfigHcl,
  withAdvertisedHost,
} from './config-file.ts';
import { currentDataDirectory, type DataDirLayout, dataDirectory, dataDirLayout } from './layout.ts';
import { agentEnvironment, plannedConfig, readLocalAgent, warningText } from './local-agent.ts';
import { systemdUnit } from './service/units.ts';

async function layout(t: TestContext): Promise<DataDirLayout> {
  const directory = await mkdtemp(join(tmpdir(), 'serai-up-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  return dataDirLayout(join(directory, 'data'));
}

const place: AgentSettings = {
  region: 'eu',
  datacenter: 'dc2',
  name: 'one',
  nodePool: 'gpu',
  bind: '127.0.0.9',
  advertise: '127.0.0.9',
  ports: { http: 14646, rpc: 14647, serf: 14648 },
  rawExec: true,
};

test("the shell's VAULT_TOKEN reaches the agent only if its configuration names a token role", async (t) => {
  const at = await layout(t);
  await makeDataDirectory(at);
  const text = serverConfigHcl({ ...place, client: true, uiAddress: '127.0.0.1:14649' }, at);
  const env = { VAULT_TOKEN: 'own' };
  const tokens = async (setting: string): Promise<unknown[]> => {
    await writeFileAtomic(at.configFile, `${text}\nvault {\n  enabled = true\n  ${setting}\n}\n`);
    const { config } = readLocalAgent(at, env);
    return [config.vault.token?.reveal(), agentEnvironment(env, config)['VAULT_TOKEN']];
  };
  assert.deepEqual(await tokens(''), [undefined, undefined]);
  assert.deepEqual(await tokens('create_from_role = "nomad-cluster"'), ['own', 'own']);
});

test('a chosen network interface is written for the agent and for its tasks', async (t) => {
  const at = await layout(t);
  await makeDataDirectory(at);
  const chosen = { bind: '0.0.0.0', advertise: '{{ GetInterfaceIP "lo" }}', networkInterface: 'lo' };
  await writeFileAtomic(
    at.configFile,
    serverConfigHcl({ ...place, ...chosen, client: true, uiAddress: '' }, at),
  );
  const { config } = readLocalAgent(at, {});
  assert.deepEqual([config.advertised.rpc, config.client.networkInterface], ['127.0.0.1:14647', 'lo']);
});

test('the configuration that "up" writes enables everything', async (t) => {
  const at = await layout(t);
  await makeDataDirectory(at);
  const text = serverConfigHcl({ ...place, client: true, uiAddress: '127.0.0.1:14649' }, at);
  await writeFileAtomic(at.configFile, text);
  const agent = readLocalAgent(at, {});
  const { config } = agent;
  assert.deepEqual(agent.warnings, []);
  assert.equal(agent.address, 'https://127.0.0.9:14646');
  assert.equal(agent.serverName, 'server.eu.nomad');
  assert.equal(agent.role, 'server');
  assert.ok(agent.ownCa);
  assert.equal(agent.files?.clientKey, join(at.dataDir, 'server', 'pki', 'key.pem'));
  assert.deepEqual([config.name, config.region, config.datacenter], ['one', 'eu', 'dc2']);
  assert.deepEqual(
    [config.server.enabled, config.client.enabled, config.client.nodePool],
    [true, true, 'gpu'],
  );
  assert.ok(
    config.tls.http && config.tls.rpc && config.tls.verifyHttpsClient && config.tls.verifyServerHostname,
  );
  assert.equal(config.tls.tlsMinVersion, 'tls13');
  assert.equal(config.ui.address, '127.0.0.1:14649');
  assert.equal(config.dataDir, at.dataDir);
  assert.equal(config.logFile, at.logFile);
  assert.ok(config.logRotateBytes > 0 && config.logRotateMaxFiles > 0);
  assert.equal(config.advertised.rpc, '127.0.0.9:14647');
  assert.equal((await stat(at.configFile)).mode & 0o777, 0o600, 'the gossip key is in it');
  assert.equal((await stat(at.dataDir)).mode & 0o777, 0o711);
});

test('the configuration that "join" writes names the server and the token file', async (t) => {
  const at = await layout(t);
  await makeDataDirectory(at);
  await writeFileAtomic(at.configFile, clientConfigHcl({ ...place, server: '10.0.0.1:4647' }, at));
  const { config, role, serverName, files } = readLocalAgent(at, {});
  assert.equal(role, 'client');
  assert.equal(serverName, 'client.eu.nomad');
  assert.deepEqual(config.client.servers, ['10.0.0.1:4647']);
  assert.equal(config.server.enabled, false);
  assert.equal(config.tls.joinTokenFile, at.tokenFile);
  assert.equal(files?.caCert, join(at.dataDir, 'client', 'pki', 'ca.pem'));
});

test('the client can be disabled, and HCL template syntax in values is escaped', async (t) => {
  const at = dataDirLayout((await layout(t)).dataDir.replace(/data$/, '$' + '{odd} "%{dir}'));
  await makeDataDirectory(at);
  const bare = { ...place, name: '', nodePool: '', bind: '0.0.0.0', advertise: '10.1.2.3' };
  await writeFileAtomic(at.configFile, serverConfigHcl({ ...bare, client: false, uiAddress: '' }, at));
  const { config, address } = readLocalAgent(at, {});
  assert.equal(config.client.enabled, false);
  assert.equal(config.dataDir, at.dataDir);
  assert.equal(address, 'https://127.0.0.1:14646', 'this machine asks itself on loopback');
  assert.equal(config.advertised.rpc, '10.1.2.3:14647');
});

test('an edited configuration causes warnings about settings that are no longer secure', async (t) => {
  const at = await layout(t);
  await makeDataDirectory(at);
  const text = serverConfigHcl({ ...place, client: true, uiAddress: '' }, at);
  await writeFileAtomic(at.configFile, text.replace(/auto = true/, 'auto = false'));
  const { address, files, ownCa } = readLocalAgent(at, {});
  assert.deepEqual([address, files, ownCa], ['http://127.0.0.9:14646', undefined, false]);
});

test('the data directory is system-wide for root and per-user for others', () => {
  const of = { cwd: '/w', env: { HOME: '/home/ann' }, isRoot: false };
  assert.equal(dataDirectory('', of), '/home/ann/.local/share/serai');
  assert.equal(dataDirectory('', { ...of, env: { XDG_DATA_HOME: '/d' } }), '/d/serai');
  assert.equal(dataDirectory('', { ...of, isRoot: true }), '/var/lib/serai');
  assert.equal(dataDirectory('x', of), '/w/x');
  assert.throws(() => dataDirectory('', { ...of, env: {} }), /give -data-dir/);
  assert.throws(() => dataDirectory('x'.repeat(300), of), /longer than/);
});

test("up and down default to the data directory of the context's agent, if up or join created it", async (t) => {
  const { dataDir, configFile } = await layout(t);
  const of = { cwd: '/w', env: {}, isRoot: true };
  assert.equal(
    currentDataDirectory('', of, dataDir),
    '/var/lib/serai',
    'it is gone, or was started otherwise',
  );
  await makeDataDirectory(dataDirLayout(dataDir));
  await writeFileAtomic(configFile, '');
  assert.equal(currentDataDirectory('', of, dataDir), dataDir);
  assert.equal(currentDataDirectory('x', of, dataDir), '/w/x');
  assert.equal(currentDataDirectory('', of, ''), '/var/lib/serai');
});

test('the systemd unit runs the agent of this directory and does not kill its tasks', () => {
  const unit = systemdUnit(dataDirLayout('/var/lib/serai'), '/opt/serai/serai');
  assert.match(unit, /^ExecStart=\/opt\/serai\/serai up -foreground -data-dir=\/var\/lib\/serai$/m);
  assert.match(unit, /^KillMode=process$/m);
  const odd = systemdUnit(dataDirLayout('/data/50% of "$HOME"'), '/opt/serai');
  assert.match(odd, /^ExecStart=\/opt\/serai up -foreground "-data-dir=\/data\/50%% of \\"\$\$HOME\\""$/m);
});

test("the agent does not inherit the CLI's environment variables, including the token", () => {
  const env = { PATH: '/bin', NOMAD_TOKEN: 's3cret', NOMAD_ADDR: 'x', SERAI_CONTEXT: 'c', LANG: 'C' };
  assert.deepEqual(agentEnvironment(env), { PATH: '/bin', LANG: 'C' });
});

test('a warning does not repeat its subject', () => {
  const detail = 'Bootstrap mode enabled!';
  assert.equal(warningText({ summary: 'Configuration', detail }), detail);
  assert.equal(
    warningText({ summary: 'Unusual option', detail: 'Remove it.' }),
    'Unusual option; Remove it.',
  );
});

test('the catalog of "up" keeps its DNS token across a restart', async (t) => {
  const at = await layout(t);
  const text = serverConfigHcl({ ...place, catalog: true, client: true, uiAddress: '127.0.0.1:14649' }, at);
  assert.match(text, /catalog \{[^}]*acl \{[^}]*enable_token_persistence = true/);
});

test('the audit log of "up" outlasts the 30 days that the check for unused permissions needs', async (t) => {
  const at = await layout(t);
  await makeDataDirectory(at);
  const text = serverConfigHcl({ ...place, client: true, uiAddress: '' }, at);
  await writeFileAtomic(at.configFile, text);
  const [sink] = Object.values(readLocalAgent(at, {}).config.audit.sink);
  assert.ok(sink && sink.rotateDurationMs * sink.rotateMaxFiles > 30 * 86_400_000);
});

test('a new address replaces the advertised one, and keeps forwarded ports and all other text', async (t) => {
  const at = await layout(t);
  const chosen = {
    bind: '0.0.0.0',
    advertise: '{{ GetInterfaceIP "lo" }}',
    client: true,
    uiAddress: '',
  };
  const text = serverConfigHcl({ ...place, ...chosen }, at).replace(/http = "\{.*/, 'http = "10.0.0.1:443"');
  const changed = withAdvertisedHost(text, plannedConfig(at, {}, text), '2001:db8::1');
  const config = plannedConfig(at, {}, changed);
  assert.deepEqual(config.advertised, {
    http: '[2001:db8::1]:443',
    rpc: '[2001:db8::1]:14647',
    serf: '[2001:db8::1]:14648',
  });
  assert.ok(changed.startsWith(serverConfigHcl({ ...place, ...chosen, advertise: '' }, at)));
  assert.equal(withAdvertisedHost(changed, config, '2001:db8::1'), changed);
});
