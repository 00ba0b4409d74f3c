// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, QuotaLimit, QuotaSpec, QuotaUsage, Resources } from '@serai/api';
import { unlimitedMemoryMb } from '#model';
import { quotaLimitsText } from './limits.ts';

test('the usage of a task without a memory limit is shown as unlimited, not as a number', () => {
  const limitOf = (resources: Partial<Resources>): QuotaLimit =>
    make(QuotaLimit, { Region: 'global', Hash: 'aGFzaA==', RegionLimit: make(Resources, resources) });
  const spec = make(QuotaSpec, { Limits: [limitOf({ MemoryMB: 256 })] });
  const Used = { 'aGFzaA==': limitOf({ MemoryMB: 128, MemoryMaxMB: unlimitedMemoryMb + 64 }) };
  assert.match(quotaLimitsText(spec, make(QuotaUsage, { Used })), /128 \/ 256 +inf \/ inf /);
});
