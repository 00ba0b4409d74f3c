// SPDX-License-Identifier: MPL-2.0
// Tests each check with a correctly configured cluster, with the fault that it detects, and with that fault fixed.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLToken,
  AgentFacts,
  AgentTlsStatus,
  conditionAttributes,
  make,
  Namespace,
  Node,
  type NodeCondition,
  QuotaSpec,
  SentinelPolicy,
  TaskArtifact,
  TlsCertificateDetails,
  TlsPortStatus,
} from '@serai/api';
import { parsePolicy } from '#acl';
import { dayMs } from '#base';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import type { CatalogFacts, ClusterFacts } from './check.ts';
import { postureChecks, postureReport } from './report.ts';
import { unusedPermissionFindings } from './usage.ts';

const nowMs = Date.parse('2026-06-01T12:00:00Z');
const inDays = (days: number): string => new Date(nowMs + days * dayMs).toISOString();

const certificate = (fields: Partial<TlsCertificateDetails> = {}): TlsCertificateDetails =>
  make(TlsCertificateDetails, {
    NotBefore: inDays(-1),
    NotAfter: inDays(90),
    Names: ['server.global.nomad'],
    ...fields,
  });
const tls = (fields: Partial<AgentTlsStatus> = {}): AgentTlsStatus =>
  make(AgentTlsStatus, {
    Auto: true,
    OnDisk: certificate(),
    CAs: [certificate({ NotAfter: inDays(900) })],
    ...fields,
  });

function driverNode(driver: string, attributes: Readonly<Record<string, string>>): Partial<ClusterFacts> {
  const own = Object.entries(attributes).map(([name, value]) => [`driver.${driver}.${name}`, value]);
  return {
    nodes: [make(Node, { Name: 'a', Attributes: { [`driver.${driver}`]: '1', ...Object.fromEntries(own) } })],
  };
}

function withCondition(kind: NodeCondition['kind']): Partial<ClusterFacts> {
  const Attributes = conditionAttributes([{ kind, id: 'a', what: 'something is off', fix: 'turn it on' }]);
  return { nodes: [make(Node, { Name: 'a', Status: 'ready', Attributes })] };
}

/** Returns the facts of an agent as `serai up` configures it. */
const agent = (fields: Partial<AgentFacts> = {}): AgentFacts =>
  make(AgentFacts, {
    Name: 'a',
    NodeID: 'n1',
    Server: true,
    Version: '0.2.0',
    Now: new Date(nowMs).toISOString(),
    LogLevel: 'INFO',
    HTTPOpen: true,
    HTTPS: true,
    RPCTls: true,
    RPCServerNames: true,
    TLSMinVersion: 'tls12',
    ACL: true,
    Audit: true,
    RateLimits: true,
    DeniedUsers: ['root'],
    TLS: tls(),
    ...fields,
  });

const token = (fields: Partial<ACLToken>): ACLToken =>
  make(ACLToken, {
    AccessorID: 'c3a1b2d4-0000-0000-0000-000000000000',
    Type: 'client',
    Policies: ['dev'],
    CreateTime: inDays(-1),
    ...fields,
  });
const policy = (Name: string, Rules: string): ClusterFacts['policies'][number] => ({
  ...make(ACLPolicy, { Name, Rules }),
  parsed: parsePolicy(Rules, { name: Name }).rules,
});
const dev = policy('dev', 'namespace "dev" { policy = "write" }');

const serialized: ClusterFacts = {
  region: 'global',
  nowMs,
  agents: [agent()],
  silent: [],
  tokens: [token({}), token({ Type: 'management', Policies: null })],
  policies: [dev],
  roles: [],
  authMethods: [],
  bindingRules: [],
  namespaces: [make(Namespace, { Name: 'default' })],
  nodes: [],
  jobs: [],
  sentinelPolicies: [make(SentinelPolicy, { Name: 'rule' })],
  cas: [{ name: 'root', notAfterMs: nowMs + 900 * dayMs, isActive: true }],
  joinTokens: [{ name: 't', expiresMs: nowMs + dayMs / 24, usesLeft: 1 }],
  gossipKeyMs: nowMs - 10 * dayMs,
  rootKeyMs: nowMs - 10 * dayMs,
};

const agents = (fields: Partial<AgentFacts>): Partial<ClusterFacts> => ({ agents: [agent(fields)] });
const catalog = (fields: Partial<CatalogFacts>): Partial<ClusterFacts> => ({
  catalog: { anonymousPrivileges: [], privilegedTokens: [], ...fields },
});
const byHand = (fields: Partial<AgentTlsStatus>): Partial<ClusterFacts> =>
  agents({ TLS: tls({ Auto: false, ...fields }) });
const files = (Kind: string, Mode: number): Partial<ClusterFacts> =>
  agents({ Files: [{ Kind, Path: '/x', Mode, UserID: 0 }] });
const withPolicy = (name: string, rules: string): Partial<ClusterFacts> => ({
  policies: [dev, policy(name, rules)],
  tokens: [token({ Policies: ['dev', name] })],
});
const task = (fields: Parameters<typeof mockTask>[0]): Partial<ClusterFacts> => ({
  jobs: [mockJob({ TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Driver: 'docker', ...fields })] })] })],
});
const config = (Config: Readonly<Record<string, unknown>>): Partial<ClusterFacts> =>
  task({ Config: { image: 'web:1.2', ...Config } });
const many = (count: number): readonly Node[] =>
  Array.from({ length: count }, () => make(Node, { NodePool: 'default' }));
const manager = (fields: Partial<ACLToken> = {}): ACLToken =>
  token({ Type: 'management', Policies: null, ...fields });
const binding = (fields: Partial<ACLBindingRule>): Partial<ClusterFacts> => ({
  bindingRules: [
    make(ACLBindingRule, { ID: 'b', BindType: 'policy', BindName: 'dev', Selector: 'x == y', ...fields }),
  ],
});

const runningTask = (fields: { Denied: boolean; JobID?: string }): Partial<ClusterFacts> =>
  agents({ Tasks: [{ AllocID: 'a1', Namespace: 'b', JobID: 'web', Task: 'web', Reason: 'no', ...fields }] });

/** The fault that each check detects. */
const faults: Readonly<Record<string, Partial<ClusterFacts>>> = {
  'tls-http': agents({ HTTPS: false }),
  'lockout-unfinished': {
    unfinishedLockouts: [
      { name: 'lockout of machine a', why: 'it was interrupted', command: 'serai node revoke -stolen a' },
    ],
  },
  'ca-rotation-unfinished': {
    unfinishedRotations: [
      { name: 'rotation of the root CA', why: 'the old root is trusted', command: 'serai ca rotate -finish' },
    ],
  },
  'tls-rpc': agents({ RPCTls: false }),
  'tls-server-names': agents({ RPCServerNames: false }),
  'tls-client-certificates': agents({ ACL: false }),
  'tls-version': agents({ TLSMinVersion: 'tls11' }),
  'tls-upgrade-mode': agents({ TLSUpgradeMode: true }),
  'tls-problems': agents({ TLS: tls({ Problems: ['the key belongs to another certificate'] }) }),
  'certificate-expiry': byHand({ OnDisk: certificate({ NotAfter: inDays(5) }) }),
  'certificate-renewal': agents({ TLS: tls({ RenewalError: 'no server' }) }),
  'certificate-life': byHand({ OnDisk: certificate({ NotAfter: inDays(3650) }) }),
  'certificate-wildcard': agents({ TLS: tls({ OnDisk: certificate({ Names: ['*.example.com'] }) }) }),
  'certificate-serving': agents({
    TLS: tls({ Ports: [make(TlsPortStatus, { Served: certificate({ Fingerprint: 'old' }) })] }),
  }),
  'ca-expiry': { cas: [{ name: 'root', notAfterMs: nowMs + 5 * dayMs, isActive: true }] },
  'ca-expiry-manual': byHand({ CAs: [certificate({ NotAfter: inDays(5) })] }),
  'join-tokens': { joinTokens: [{ name: 't', expiresMs: nowMs + dayMs, usesLeft: 1 }] },
  'join-token-uses': { joinTokens: [{ name: 't', expiresMs: nowMs + 1000, usesLeft: 1000 }] },
  'gossip-key-age': { gossipKeyMs: nowMs - 400 * dayMs },
  'root-key-age': { rootKeyMs: nowMs - 400 * dayMs },
  'acl-off': agents({ ACL: false }),
  'anonymous-writes': withPolicy('anonymous', 'namespace "default" { policy = "write" }'),
  'anonymous-reads': withPolicy('anonymous', 'namespace "default" { policy = "read" }'),
  'management-tokens': { tokens: [manager(), manager(), manager(), manager()] },
  'management-token-age': { tokens: [manager({ CreateTime: inDays(-400) }), token({})] },
  'token-without-end': { tokens: [token({ CreateTime: inDays(-400) })] },
  'token-without-rights': { tokens: [token({}), token({ Policies: [] })] },
  'token-lost-policy': { tokens: [token({ Policies: ['dev', 'gone'] })] },
  'policy-every-namespace': withPolicy('all', 'namespace "*" { policy = "write" }'),
  'policy-every-variable': withPolicy(
    'all',
    'namespace "*" { variables { path "*" { capabilities = ["read"] } } }',
  ),
  'policy-host-paths': withPolicy('paths', 'namespace "dev" { capabilities = ["host-volume-write"] }'),
  'policy-host-shell': withPolicy('shell', 'namespace "dev" { capabilities = ["alloc-node-exec"] }'),
  'policy-operator': withPolicy('ops', 'operator { policy = "write" }'),
  'policy-override': withPolicy('over', 'namespace "dev" { capabilities = ["sentinel-override"] }'),
  'policy-unused': { policies: [dev, policy('old', 'node { policy = "read" }')] },
  'login-management': binding({ BindType: 'management' }),
  'login-for-everybody': binding({ Selector: '' }),
  'login-long': { authMethods: [make(ACLAuthMethod, { Name: 'sso', MaxTokenTTL: 30 * dayMs * 1e6 })] },
  'token-secrets': agents({ TokenSecretsReadable: true }),
  'token-life': agents({ TokenMaxTTL: 4000 * dayMs * 1e6 }),
  'audit-off': agents({ Audit: false }),
  'audit-best-effort': agents({ AuditBestEffort: true }),
  'audit-filters': agents({ AuditFilters: 1 }),
  'agent-silent': { silent: [{ name: 'b', error: 'no answer' }] },
  'config-pending': agents({ PendingRestart: ['acl.enabled'] }),
  'security-downgrade': agents({ AllowedDowngrades: ['tls.http'] }),
  clock: agents({ Now: new Date(nowMs - 90_000).toISOString() }),
  version: { agents: [agent(), agent({ Name: 'b', Version: '0.1.0' })] },
  'server-root': agents({ NodeID: '', UserID: 0 }),
  'server-with-tasks': { agents: [1, 2, 3, 4].map((i) => agent({ Name: `${i}` })) },
  debug: agents({ Debug: true, ACL: false }),
  'log-level': agents({ LogLevel: 'debug' }),
  'metrics-open': agents({ Metrics: true, ACL: false }),
  'rate-limits': agents({ RateLimits: false }),
  'file-keys': files('tls key', 0o644),
  'file-state': files('state', 0o755),
  'file-configuration': files('configuration', 0o664),
  'file-secrets': files('configuration with secrets', 0o644),
  'file-audit': files('audit log', 0o644),
  'file-owner': agents({ Files: [{ Kind: 'state', Path: '/x', Mode: 0o700, UserID: 1000 }] }),
  'listens-everywhere': agents({
    HTTPSClientCertificates: false,
    TLS: tls({ Ports: [make(TlsPortStatus, { Port: 'http', Address: '0.0.0.0:4646' })] }),
  }),
  'vault-open': agents({ OpenVaults: ['default'] }),
  'vault-token': agents({ VaultToken: true }),
  'gossip-key-file': agents({ GossipKeyInFile: true }),
  'raw-exec': agents({ RawExec: true, ACL: false }),
  'namespace-raw-exec': {
    ...agents({ RawExec: true }),
    rawExecGrants: [{ namespace: 'dev', withdrawal: 'serai namespace apply dev' }],
  },
  privileged: agents({ Privileged: true }),
  'host-paths': agents({ HostPaths: true }),
  capabilities: agents({ Capabilities: ['sys_admin'] }),
  'root-tasks': agents({ DeniedUsers: ['nobody'] }),
  'host-protections': withCondition('protection'),
  'firewall-bypassed': withCondition('exposure'),
  'host-setup': withCondition('operation'),
  'sandbox-outdated': driverNode('exec', {}),
  'sandbox-users': driverNode('java', { 'users.allowed': 'nobody,*' }),
  'sandbox-host-namespaces': driverNode('exec', { 'host_namespaces.default': 'true' }),
  'qemu-sandbox': driverNode('qemu', { sandbox: 'false' }),
  'qemu-args': driverNode('qemu', { args_allowlist: '*' }),
  'sandbox-defaults': agents({ ChangedSandboxSettings: ['docker pids_limit = -1'] }),
  'templates-confined': agents({ TemplatesEverywhere: true }),
  'artifacts-confined': agents({ ArtifactsUnconfined: true }),
  'host-volume-machine': agents({ Volumes: [{ Name: 'etc', Path: '/etc', ReadOnly: false }] }),
  'tenant-raw-exec': {
    rawExecExposures: [{ namespace: 'dev', submitters: ['token c3a1b2d4'], nodes: ['a'] }],
  },
  'namespace-exempt': { exemptNamespaces: { dev: 'confine-tenants' } },
  'egress-unenforced': {
    unenforcedEgress: [{ namespace: 'dev', job: 'web', node: 'a', reason: 'its node needs nftables' }],
  },
  'tenant-network': { openNetworkJobs: ['dev/web'] },
  'deleted-references': { leftovers: [{ object: 'policy old', references: ['token c3a1b2d4'] }] },
  'open-ports': { openPorts: [{ Namespace: 'dev', JobID: 'web', Labels: ['http'], Static: null }] },
  'ingress-reservation': { unreservedHosts: [{ Name: 'shop.example.com', Namespace: 'dev' }] },
  'quota-region': {
    namespaces: [make(Namespace, { Name: 'dev', Quota: 'q' })],
    quotas: [make(QuotaSpec, { Name: 'q' })],
  },
  'catalog-bootstrap': catalog({ openBootstrap: { accessorId: undefined } }),
  'catalog-management-token': catalog({ privilegedTokens: [{ accessorId: 'c3a1b2d4', description: '' }] }),
  'catalog-anonymous': catalog({ anonymousPrivileges: ['key:write'] }),
  'vault-role': { identityVaults: [{ name: 'default', address: 'https://vault.example.com' }] },
  'catalog-default-token': agents({ CatalogDefaultGrants: ['key:read'] }),
  'catalog-plaintext': agents({ CatalogPlaintext: ['0.0.0.0:8500'] }),
  'catalog-script-checks': agents({ CatalogScriptChecks: true }),
  'task-denied': runningTask({ Denied: true }),
  'task-host-access': runningTask({ Denied: false }),
  'job-denied': { deniedJobs: [{ job: 'web', namespace: 'a', reason: 'node pool "all" is not allowed' }] },
  'alloc-node-pool': {
    misplacedAllocs: [
      { id: 'a1', job: 'web', namespace: 'a', jobPool: 'team-a', node: 'n', nodePool: 'default' },
    ],
  },
  'job-secrets': task({ Env: { DB_PASSWORD: 'hunter2' } }),
  'job-privileged': config({ privileged: 'true' }),
  'job-host-network': config({ network_mode: 'host' }),
  'job-host-processes': config({ pid_mode: 'host' }),
  'job-runtime-socket': config({ volumes: ['/var/run/docker.sock:/var/run/docker.sock'] }),
  'job-latest': config({ image: 'ghcr.io:443/a/web' }),
  'job-root': task({ User: 'root' }),
  'job-raw-exec': task({ Driver: 'raw_exec' }),
  'compose-secrets': {
    exposedValues: [{ job: 'shop', namespace: 'default', place: 'tags', names: ['users'] }],
  },
  'mesh-bypass': { meshBypasses: [{ job: 'shop', namespace: 'default', service: 'api', label: 'http' }] },
  'job-rules': { sentinelPolicies: [make(SentinelPolicy, { Name: 'rule', EnforcementLevel: 'advisory' })] },
  namespaces: { jobs: Array.from({ length: 25 }, () => mockJob()) },
  'node-pools': { nodes: many(12) },
};

const found = (facts: Partial<ClusterFacts>): readonly string[] =>
  (postureReport({ ...serialized, ...facts }).Findings ?? []).map(({ Check }) => Check);

test('a hardened cluster has no findings', () => {
  const { Findings, Score } = postureReport(serialized);
  assert.deepEqual([Findings, Score], [[], 100]);
});

test('every check detects its issue and reports the location, reason and fix', () => {
  assert.deepEqual(Object.keys(faults).sort(), postureChecks.map(({ id }) => id).sort());
  assert.ok(postureChecks.length >= 60);
  for (const [id, fault] of Object.entries(faults)) {
    const finding = (postureReport({ ...serialized, ...fault }).Findings ?? []).find(
      ({ Check }) => Check === id,
    );
    assert.ok(finding, id);
    for (const text of [finding.Where, finding.What, finding.Why, finding.Fix])
      assert.ok(text.length > 3, id);
  }
});

test('secrets in an env block are recognized by their name, or as the password of a URL', () => {
  const isReported = (Env: Readonly<Record<string, string>>): boolean =>
    found(task({ Env })).includes('job-secrets');
  for (const env of [
    { DB_PASS: 'x' },
    { MYSQL_PWD: 'x' },
    { RAILS_MASTER_KEY: 'x' },
    { APP_KEY: 'x' },
    { DATABASE_URL: 'postgres://u:pw@db/app' },
  ])
    assert.ok(isReported(env), JSON.stringify(env));
  for (const env of [
    { PWD: '/srv' },
    { S3_KEY: 'in/a.csv', PRIMARY_KEY: 'id', SSH_KEY: '/secrets/id_rsa', USE_VALKEY: 'on' },
    { STRIPE_PUBLIC_KEY: 'x' },
    { TLS_KEY: 'secrets/tls.pem' },
    { PROXY_PASS: 'http://web:80/a@b' },
    { TOKEN_TTL: '3600' },
    { DATABASE_URL: 'postgres://u:${NOMAD_META_pw}@db/app' },
  ])
    assert.ok(!isReported(env), JSON.stringify(env));
});

test('registry and artifact credentials are secrets, unless they are interpolated', () => {
  const artifact = (fields: Partial<TaskArtifact>): Partial<ClusterFacts> =>
    task({ Artifacts: [make(TaskArtifact, { GetterSource: 'https://host/app', ...fields })] });
  for (const value of ['hunter2', '${secret.s.value}'])
    for (const facts of [
      config({ auth: [{ username: 'u', password: value }] }),
      config({ auth: { password: value } }),
      artifact({ GetterSource: `https://u:${value}@host/app` }),
      artifact({ GetterOptions: { aws_access_key_secret: value } }),
      artifact({ GetterOptions: { sshkey: value } }),
      artifact({ GetterHeaders: { Authorization: `Bearer ${value}` } }),
    ])
      assert.equal(found(facts).includes('job-secrets'), value === 'hunter2');
  assert.ok(!found(artifact({ GetterOptions: { checksum: 'md5:00' } })).includes('job-secrets'));
});

test('a sandboxed driver that user.checked_drivers omits allows root', () => {
  const isReported = (driver: string, denied: string): boolean =>
    found({
      nodes: [make(Node, { ID: 'n1', Attributes: { [`driver.${driver}.users.denied`]: denied } })],
    }).includes('root-tasks');
  assert.deepEqual(
    [isReported('exec', ''), isReported('exec', 'root'), isReported('raw_exec', '')],
    [true, false, false],
  );
});

test('every agent that opens the catalog to requests without a token is reported', () => {
  const { Findings } = postureReport({
    ...serialized,
    ...catalog({}),
    agents: [
      agent(),
      agent({ Name: 'open', CatalogOpen: true }),
      agent({ Name: 'outage', CatalogOpenWhenDown: true }),
      agent({ Name: 'client', Server: false, CatalogDefaultPrivileges: ['key:write'] }),
    ],
  });
  assert.deepEqual(
    Findings?.filter(({ Check }) => Check === 'catalog-anonymous').map((each) => [each.Where, each.Severity]),
    [
      ['agent open', 'high'],
      ['agent outage', 'high'],
      ['agent client', 'high'],
    ],
  );
  assert.ok(!found(agents({ ACL: false, CatalogOpen: true })).includes('catalog-anonymous'));
});

test('images with a version or a digest count as pinned, even with a port in their name', () => {
  const digest = `web@sha256:${'0'.repeat(64)}`;
  for (const image of ['web:1', 'ghcr.io:443/a/web:1.2', digest])
    assert.ok(!found(config({ image })).includes('job-latest'), image);
  for (const image of ['web', 'web:latest'])
    assert.ok(found(config({ image })).includes('job-latest'), image);
});

test('stopped jobs produce no findings, and an issue on many agents counts once in the score', () => {
  const { jobs = [] } = config({ privileged: true });
  assert.deepEqual(found({ jobs: jobs.map((job) => ({ ...job, Stop: true })) }), []);
  const one = postureReport({ ...serialized, ...agents({ HTTPS: false }) }).Score;
  const all = postureReport({
    ...serialized,
    agents: [1, 2, 3].map((i) => agent({ Name: `${i}`, HTTPS: false })),
  });
  assert.deepEqual([all.Score, all.Findings?.length], [one, 3]);
});

test('permissions unused for 30 days and unnecessary management tokens are reported', () => {
  const rules = parsePolicy('namespace "dev" { policy = "write" }\nnode { policy = "read" }', {
    name: 'dev',
  });
  const tokens = [
    { AccessorID: 'a', Type: 'client', Policies: ['dev'] },
    { AccessorID: 'm', Type: 'management', Policies: null },
  ];
  const submit = { on: 'namespace', namespace: 'dev', capability: 'submit-job' } as const;
  const rights = new Map([
    ['a', [submit]],
    ['m', [submit]],
  ]);
  const findings = unusedPermissionFindings(rights, { tokens, policies: [rules] });
  assert.deepEqual(
    findings.map(({ Check, Where, What }) => [Check, Where, What]),
    [
      ['policy-wider-than-used', 'policy dev', 'no token used node in 30 days'],
      ['management-token-in-use', 'token m', 'what it did in 30 days needs no management token'],
    ],
  );
});

test('fixes stop the job, enforce their policy and quote job IDs', () => {
  const fix = (facts: Partial<ClusterFacts>): string =>
    postureReport({ ...serialized, ...facts }).Findings?.[0]?.Fix ?? '';
  assert.match(fix(config({ privileged: true })), /-level hard-mandatory .* && serai job stop -namespace=/);
  assert.equal(fix(runningTask({ Denied: true, JobID: "a;b'c" })), `serai job stop -namespace=b 'a;b'\\''c'`);
});

test('job-host-processes names the namespaces that a task shares with the host', () => {
  const finding = (options: Record<string, string>): string => {
    const found = postureReport({ ...serialized, ...config(options) }).Findings?.[0];
    return `${found?.What}; ${found?.Fix}`;
  };
  assert.equal(finding({ ipc_mode: 'host' }), "it shares the host's IPC namespace; remove ipc_mode");
  assert.equal(
    finding({ pid_mode: 'host', ipc_mode: 'host' }),
    "it shares the host's PID namespace and IPC namespace; remove pid_mode and ipc_mode",
  );
});

test('the root user is reported with or without a group', () => {
  for (const User of ['root', '0', 'root:root', '0:0', '0:1000'])
    assert.deepEqual(found(task({ User })), ['job-root'], User);
  for (const User of ['', 'rootless', '1000:0']) assert.deepEqual(found(task({ User })), [], User);
});

test('a check with too many findings keeps the most severe ones', () => {
  const { Findings, Score } = postureReport({
    ...serialized,
    deniedJobs: Array.from({ length: 100 }, (_, i) => ({
      job: `job-${i}`,
      namespace: 'a',
      reason: 'denied',
    })),
    lingeringAllocs: [{ id: 'a1', job: 'shell', namespace: 'a', denial: 'denied', usesRawExec: true }],
  });
  assert.deepEqual(
    [Findings?.at(0), Findings?.at(-1)].map((each) => [each?.Where, each?.Severity]),
    [
      ['job shell (a), allocation a1', 'high'],
      ['1 more', 'medium'],
    ],
  );
  assert.equal(Score, 80);
});

test('a token or signing key that others can read is reported', () => {
  assert.deepEqual(found(files('secret', 0o644)), ['file-keys']);
  assert.deepEqual(found(files('secret', 0o600)), []);
});

test('repeated wildcards match every namespace and variable', () => {
  const rules =
    'namespace "**" {\n policy = "write"\n variables {\n path "**" { capabilities = ["read"] }\n }\n}';
  const checks = found(withPolicy('all', rules));
  assert.ok(checks.includes('policy-every-namespace') && checks.includes('policy-every-variable'));
});

test('a policy that an interpolated bind name can match is in use', () => {
  const isUnused = (name: string): boolean =>
    found({
      ...binding({ BindType: 'policy', BindName: `team-\${value.team}` }),
      policies: [dev, policy(name, 'node { policy = "read" }')],
    }).includes('policy-unused');
  assert.deepEqual([isUnused('team-a'), isUnused('other')], [false, true]);
});

test('a policy that an open invitation grants is in use', () => {
  const invitation = { name: 't', expiresMs: nowMs + 1000, usesLeft: 1, policies: ['viewer'] };
  const policies = [dev, policy('viewer', 'node { policy = "read" }')];
  assert.ok(!found({ policies, joinTokens: [invitation] }).includes('policy-unused'));
});

test('every capability of the anonymous policy is reported', () => {
  for (const [block, capability, check] of [
    ['namespace "a"', 'read-logs', 'anonymous-reads'],
    ['namespace "a"', 'host-volume-read', 'anonymous-reads'],
    ['namespace "a"', 'alloc-lifecycle', 'anonymous-writes'],
    ['namespace "a"', 'host-volume-delete', 'anonymous-writes'],
    ['host_volume "a"', 'mount-readwrite', 'anonymous-writes'],
    ['operator', 'snapshot-save', 'anonymous-writes'],
  ]) {
    const rules = `${block} { capabilities = ["${capability}"] }`;
    assert.deepEqual(found(withPolicy('anonymous', rules)), [check], rules);
  }
});

test('an anonymous policy that only denies is not reported', () => {
  for (const rules of [
    'namespace "a" { policy = "deny" }',
    'namespace "a" { capabilities = ["deny"] }',
    'node { policy = "deny" }',
  ])
    assert.deepEqual(found(withPolicy('anonymous', rules)), [], rules);
  for (const rules of [
    'namespace "a" { policy = "read" }',
    'node { policy = "read" }',
    'plugin { policy = "list" }',
  ])
    assert.deepEqual(found(withPolicy('anonymous', rules)), ['anonymous-reads'], rules);
});

test('notes report pending reboots and old software, and change nothing else in the report', () => {
  const reportOf = (fields: Partial<AgentFacts>) => postureReport({ ...serialized, ...agents(fields) });
  const { Notes: few, ...current } = reportOf({ BuildDate: '2026-01-01', NodeJSVersion: '22.18.0' });
  const { Notes: all, ...old } = reportOf({
    BuildDate: '2025-11-01',
    NodeJSVersion: '23.1.0',
    PendingReboot: 'kernel',
  });

  assert.deepEqual(
    few?.map(({ Check }) => Check),
    ['server-disk', 'egress-grants'],
  );
  assert.deepEqual(
    all?.map(({ Check }) => Check),
    ['server-disk', 'egress-grants', 'reboot-pending', 'build-age', 'nodejs-age'],
  );
  assert.deepEqual(old, current);
  assert.deepEqual(
    reportOf({ Server: false }).Notes?.map(({ Check }) => Check),
    ['egress-grants'],
    'a client of an earlier release reports none of this',
  );
});

test("the note on a server's disk says what that server keeps there", () => {
  const Files = [{ Kind: 'secret', Path: '/data/operator-token', Mode: 0o600, UserID: 0 }];
  const plain = ['b', 'a'].map((Name) => agent({ Name, Files, SealingKeyInFile: true }));
  const { Notes } = postureReport({ ...serialized, agents: [...plain, agent({ Name: 'c' })] });

  const [first = '', second = ''] = (Notes ?? []).map(({ Where, What }) => `${Where}: ${What}`);
  assert.match(first, /^agents a, b: .*a management token.*opens all variables/);
  assert.match(second, /^agent c: .*KV values and .*stay encrypted/);
});

test('a mandatory Sentinel policy counts only if its namespace exists', () => {
  const finds = (scope: string): boolean =>
    found({
      namespaces: [make(Namespace, { Name: 'prod' })],
      sentinelPolicies: [make(SentinelPolicy, { EnforcementLevel: 'hard-mandatory', Namespace: scope })],
    }).includes('job-rules');
  assert.deepEqual(['', 'prod', 'prdo'].map(finds), [false, false, true]);
});
