// SPDX-License-Identifier: MPL-2.0
// Security posture checks: pure functions that turn facts about a cluster into security findings. Must not know how the
// facts are gathered.

export * from './check.ts';
export { tokenRotationAdvice } from './checks/access.ts';
export {
  abbreviateNames,
  confineTenantsCommand,
  disableRawExecCommand,
  vaultRoleCheck,
} from './checks/tenants.ts';
export * from './report.ts';
export * from './usage.ts';
