// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { seededRandom } from '#base';
import { validateNamespace, validateNodePool, validateQuota } from '#model';
import {
  exampleNodePoolHcl,
  exampleNodePoolJson,
  exampleQuotaHcl,
  exampleQuotaJson,
  parseNamespace,
  parseNodePool,
  parseQuota,
} from './spec-file.ts';

const random = seededRandom(1);
const hcl = (source: string) => ({ source, filename: 'x.hcl', json: false });
const json = (source: string) => ({ source, filename: 'x.json', json: true });

test('a misspelled entry of a deny list is rejected', () => {
  const denying = (lines: string) => () =>
    parseNamespace(hcl(`name = "dev"\ncapabilities {\n${lines}\n}`), random);
  assert.throws(denying('disabled_task_drivers = ["docker,exec"]'), /x.hcl: .*"docker,exec" is unknown/);
  assert.throws(denying('disabled_task_drivers = ["dokcer"]'), /Did you mean "docker"/);
  assert.throws(denying('disabled_network_modes = ["hots"]'), /Did you mean "host"/);
  denying('disabled_task_drivers = ["raw_exec", "exec2", "containerd-driver"]')();
  denying('disabled_network_modes = ["host", "cni/internal"]')();
});

test("a quota's limits for node pools are rejected, since nothing enforces them", () => {
  const Limits = [{ Region: 'global', RegionLimit: { NodePools: [{ NodePool: 'gpu' }] } }];
  assert.throws(
    () => parseQuota(json(JSON.stringify({ Name: 'q', Limits })), random),
    /NodePools is not enforced/,
  );
});

test('a misspelled field of a JSON file gets a warning, and free-form keys and empty fields get none', () => {
  const warnings: string[] = [];
  const source = JSON.stringify({
    name: 'dev',
    Meta: { owner: 'sre' },
    Future: null,
    Capabilities: { DisabledTaskDriver: ['raw_exec'] },
  });
  parseNamespace({ ...json(source), warn: (text) => warnings.push(text) }, random);
  assert.deepEqual(warnings, [
    'x.json: the unknown field "Capabilities.DisabledTaskDriver" is ignored; did you mean "DisabledTaskDrivers"?',
  ]);
});

describe('node pool files', () => {
  test('the examples are valid node pools', () => {
    const plain = parseNodePool(hcl(exampleNodePoolHcl), random);
    assert.deepEqual([plain.Name, plain.Description, plain.Meta], ['example', 'Example node pool', null]);
    const full = parseNodePool(json(exampleNodePoolJson), random);
    assert.equal(full.SchedulerConfiguration?.MemoryOversubscriptionEnabled, true);
    for (const pool of [plain, full]) assert.deepEqual(validateNodePool(pool), []);
  });

  test('the commented-out settings in the example are also valid', () => {
    const all = exampleNodePoolHcl.replaceAll(/^ {2}# (?=(meta|scheduler_config| {2}|\}))/gm, '  ');
    const pool = parseNodePool(hcl(all), random);
    assert.deepEqual(pool.Meta, { owner: 'sre', environment: 'prod' });
    assert.deepEqual(pool, { ...parseNodePool(json(exampleNodePoolJson), random), Meta: pool.Meta });
  });

  test('meta may be a map', () => {
    const pool = parseNodePool(hcl('node_pool "a" { meta = { x = "1" } }'), random);
    assert.deepEqual(pool.Meta, { x: '1' });
  });

  test('errors are reported with their position', () => {
    assert.throws(() => parseNodePool(hcl(''), random), /Missing node_pool block/);
    assert.throws(
      () => parseNodePool(hcl('node_pool "a" {}\nnode_pool "b" {}'), random),
      /x\.hcl:2.*Duplicate/,
    );
    assert.throws(() => parseNodePool(hcl('node_pool {}'), random), /name/);
    assert.throws(() => parseNodePool(hcl('job "a" {}'), random), /job/);
    assert.throws(() => parseNodePool(hcl('node_pool "a" { description = [] }'), random), /description/);
    assert.throws(() => parseNodePool(json('{'), random), /x\.json is not valid JSON/);
    assert.throws(() => parseNodePool(json('{"Name": 1}'), random), /x\.json: .*Name/);
  });
});

describe('namespace files', () => {
  test("set a namespace's quota, capabilities and node pool configuration", () => {
    const namespace = parseNamespace(
      hcl(`
        name = "dev"
        quota = "small"
        capabilities { disabled_network_modes = ["host"] }
        node_pool_config { denied = ["prod-*"] }
      `),
      random,
    );
    assert.deepEqual(namespace.Capabilities?.DisabledNetworkModes, ['host']);
    assert.equal(namespace.Capabilities?.EnabledTaskDrivers, null);
    assert.deepEqual(namespace.NodePoolConfiguration, { Default: '', Allowed: null, Denied: ['prod-*'] });
    assert.equal(namespace.Quota, 'small');
  });

  test('require a name', () => {
    assert.throws(() => parseNamespace(hcl('description = "x"'), random), /name/);
  });

  test("in JSON use the API's field names, case-insensitively", () => {
    const { Name, Meta } = parseNamespace(json('{"name": "dev", "META": {"a": "b"}, "other": 1}'), random);
    assert.deepEqual([Name, Meta], ['dev', { a: 'b' }]);
  });
});

describe('quota files', () => {
  test('the HCL and JSON examples are equivalent', () => {
    const quota = parseQuota(hcl(exampleQuotaHcl), random);
    assert.deepEqual(quota, parseQuota(json(exampleQuotaJson), random));
    assert.deepEqual([quota.Limits?.[0]?.CountLimit, quota.Limits?.[0]?.RegionLimit?.CPU], [20, 2500]);
    assert.deepEqual(validateQuota(quota), []);
  });

  test('storage is given in MiB, or with a unit', () => {
    const storage = (text: string): unknown =>
      parseQuota(
        hcl(`name = "a"\nlimit {\nregion = "global"\nregion_limit {\nstorage {\n${text}\n}\n}\n}`),
        random,
      ).Limits?.[0]?.RegionLimit?.Storage;
    assert.deepEqual(storage('variables = -1\nhost_volumes = "2 GiB"\nimages = "1kB"'), {
      VariablesMB: -1,
      HostVolumesMB: 2048,
      ImagesMB: 1,
    });
    assert.throws(() => storage('images = "much"'), /Invalid size/);
  });

  test('errors are reported', () => {
    assert.throws(() => parseQuota(hcl('name = "a"\nlimit { count = 1 }'), random), /region/);
    assert.throws(() => parseQuota(hcl('name = "a"\nlimits {}'), random), /limits/);
  });
});

describe('the examples', () => {
  const texts = (folder: string): string[] => {
    const directory = new URL(`../../../../examples/${folder}/`, import.meta.url);
    return readdirSync(directory).map((name) => readFileSync(new URL(name, directory), 'utf8'));
  };

  test('are valid node pools and namespaces', () => {
    const pools = texts('node-pools').map((source) => parseNodePool(hcl(source), random));
    const namespaces = texts('namespaces').map((source) => parseNamespace(hcl(source), random));
    assert.ok(pools.length > 0 && namespaces.length > 0);
    for (const pool of pools) assert.deepEqual(validateNodePool(pool), []);
    for (const namespace of namespaces) assert.deepEqual(validateNamespace(namespace), []);
    for (const source of texts('quotas'))
      assert.deepEqual(validateQuota(parseQuota(hcl(source), random)), []);
  });
});
