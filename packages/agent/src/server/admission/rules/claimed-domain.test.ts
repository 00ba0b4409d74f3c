// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Service } from '@serai/api';
import { ingressSettingsRow, replaceIngressHosts, updateIngressSettings } from '#state';
import { mockJob, mockTaskGroup, TestState } from '#testing';
import type { AdmissionInput, AdmissionResult } from '../rule.ts';
import { claimedDomainRule } from './claimed-domain.ts';

// maxReportedHosts
test("a confined job can't publish below another namespace's host without a reservation", () => {
  const state = new TestState();
  const held = { 'example.com': 'shop', 'old.example.com': 'default', com: 'shop' };
  state.write((tx) => {
    const rows = Object.entries(held).map(([Name, Namespace]) => ({ Name, Namespace, JobID: 'web' }));
    replaceIngressHosts(tx, new Map(rows.map((row) => [row.Name, row])));
    const Settings = { ...ingressSettingsRow(tx).Settings, Reservations: { 'blog.example.com': 'default' } };
    updateIngressSettings(tx, { Settings });
  });
  const errors = (hosts: readonly string[], Namespace = 'default', ConfinedAs = 7): readonly string[] => {
    const Services = hosts.map((host, i) => make(Service, { Name: `s${i}`, Tags: [`ingress.host=${host}`] }));
    const job = mockJob({ Namespace, ConfinedAs, TaskGroups: [mockTaskGroup({ Services })] });
    const input = { state: state.snapshot } as unknown as AdmissionInput;
    return (claimedDomainRule.check(job, input) as AdmissionResult).errors ?? [];
  };
  assert.match(
    errors(['login.example.com']).join(),
    /is below example.com.*ingress reserve -namespace=default/,
  );
  assert.deepEqual(errors(['blog.example.com', 'old.example.com', 'a.old.example.com', 'other.com']), []);
  assert.deepEqual(
    [errors(['login.example.com'], 'shop'), errors(['login.example.com'], 'default', 0)],
    [[], []],
  );
  assert.equal(errors(Array.from({ length: 11 }, (_, i) => `h${i}.example.com`)).length, 10);
});
